# Do two and four clusters keep up with data-parallel training, over a thirtyfold range of sizes (arXiv 2409.13198)?
# It needs text that is not repeated: see "Results of the papers" in docs/experiments.md.
#   skein lab scaling --corpus gcide.txt    # about 25 minutes on 2 free cores; --quick: a few
#   skein scaling runs/scaling              # power laws, a held-out size, and when another cluster pays off
name: scaling
run:
  model: { kind: llama, preset: nano, context: 64 }
  localSteps: 25
  replicas: 1
  validation: { everyVersions: 80 }
  checkpoints: { everyVersions: 1000 }
clusters: [{ name: lab }]
devices: { count: 4 }
sweep:
  seeds: [1]
  tune: { seeds: [11], at: { parameters: 17k, tokens: 4M } }
  baseline: { clusters: one }
  except: [{ tokens: 1M, clusters: [two, four] }]
  quick:
    sweep.vary.tokens: { 0.25M: { run.stop.tokens: 256000 }, 0.5M: { run.stop.tokens: 512000 } }
    sweep.tune.at: {}
    sweep.except: [{ parameters: 175k }, { method: recipe }, { clusters: two }]
  vary:
    method:
      published:                                    # AdamW, and Nesterov momentum on the mean of synchronous rounds
        run.grace: all
        run.dylu: false
        run.inner.warmupSteps: 60
        run.inner.learningRate: { tune: [0.02, 0.01] }
        run.outer.learningRate: 1
        run.outer.momentum: 0.25                    # at 17k, 0.35 is best for two clusters and 0.19 for four
      recipe: { run.recipe: auto, run.inner.method: muon }
    parameters:                                     # without embeddings
      6k: { run.model.width: 16, run.model.hidden: 44 }
      17k: { run.model.width: 28, run.model.hidden: 76 }
      52k: { run.model.width: 48, run.model.hidden: 132 }
      175k: { run.model.width: 88, run.model.hidden: 244 }
    tokens:
      1M: { run.stop.tokens: 1024000 }
      4M: { run.stop.tokens: 4096000 }
    clusters:                                       # they share a batch of 32 sequences, and validate on the same 1,024
      one:                                          # data-parallel training, whose mean gradient is that of one batch
        devices.count: 1
        run.data.shards: 1
        run.inner.batch: 32
        run.validation.batches: 32
        run.outer.method: sgd
        run.outer.learningRate: 1
        run.outer.momentum: 0
      two:
        devices.count: 2
        run.startPeers: 2
        run.data.shards: 2
        run.outer.bufferSize: 2
        run.inner.batch: 16
        run.validation.batches: 64
      four:
        run.startPeers: 4
        run.data.shards: 4
        run.outer.bufferSize: 4
        run.inner.batch: 8
        run.validation.batches: 128
