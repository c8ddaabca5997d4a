# Do two and four clusters keep up with data-parallel training, over a thirtyfold range of sizes (arXiv 2409.13198)?
# It needs text that is not repeated: see "Results of the papers" in docs/experiments.md.
#   skein lab scaling --corpus gcide.txt    # about 30 minutes on 2 free cores; --quick: a few
#   skein scaling runs/scaling              # power laws, a held-out size, and when another cluster pays off
name: scaling
run:
  recipe: off
  apart: wait
  compression: { codec: fp32 }
  model: { kind: llama, preset: nano, context: 64 }
  inner: { shareSteps: false }                      # each device stands for a cluster
  localSteps: 25
  replicas: 1
  validation: { everyVersions: 80 }
  checkpoints: { everyVersions: 1000 }
clusters: [{ name: lab }]
devices: { count: 4 }
sweep:
  seeds: [1]
  baseline: { clusters: one }
  except: [{ tokens: 0.75M, clusters: [two, four] }]
  quick:
    sweep.except: [{ parameters: [52k, 175k] }, { method: recipe }, { clusters: two }]
  vary:
    parameters:                                     # without embeddings
      6k: { run.model.width: 16, run.model.hidden: 44 }
      17k: { run.model.width: 28, run.model.hidden: 76 }
      52k: { run.model.width: 48, run.model.hidden: 132 }
      175k: { run.model.width: 88, run.model.hidden: 244 }
    tokens:
      0.75M: { run.stop.tokens: 768000 }
      3M: { run.stop.tokens: 3072000 }
    # They share a batch of 32 sequences, and validate on the same 1,024. The learning rates and momenta are the best for
    # the published method at 17k parameters and 4M tokens, with another seed.
    clusters:
      one:                                          # data-parallel training, whose mean gradient is that of one batch
        devices.count: 1
        run.data.shards: 1
        run.inner.batch: 32
        devices.batch: 32
        run.validation.batches: 32
        run.outer.method: sgd
        run.outer.learningRate: 1
        run.inner.learningRate: 0.01
      two:
        devices.count: 2
        run.startPeers: 2
        run.data.shards: 2
        run.outer.bufferSize: 2
        run.inner.batch: 16
        devices.batch: 16
        run.validation.batches: 64
        run.inner.learningRate: 0.02
        run.outer.momentum: 0.35
      four:
        run.startPeers: 4
        run.data.shards: 4
        run.outer.bufferSize: 4
        run.inner.batch: 8
        run.validation.batches: 128
        run.inner.learningRate: 0.02
        run.outer.momentum: 0.19
    method:
      published:                                    # AdamW, and Nesterov momentum on the mean of synchronous rounds
        run.grace: all
        run.dylu: false
        run.inner.warmupSteps: 60
        run.outer.learningRate: 1
      recipe: { run.recipe: auto, run.inner.method: muon, run.inner.learningRate: null, run.outer.momentum: null }
