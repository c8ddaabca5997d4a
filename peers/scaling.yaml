# Does a swarm scale as data-parallel training does? Four sizes, three lengths, 1, 2 and 4 clusters (arXiv 2409.13198, 2503.09799).
#   skein lab peers/scaling.yaml            # about 35 minutes on 2 free cores; --quick: a few
#   skein scaling runs/scaling              # power laws, a held-out point, and when another cluster pays off
name: scaling
run:
  model: { preset: nano, context: 64 }
  data: { shards: 4 }
  inner: { warmupSteps: 60 }                        # with 20, learning rates that work on one seed are too high on another
  outer: { bufferSize: 4 }
  grace: all
  dylu: false
  localSteps: 25
  replicas: 1
  validation: { everyVersions: 40, batches: 64 }
clusters: [{ name: lab }]
devices: { count: 4 }
sweep:
  seeds: [1, 2, 3]
  tune: { seeds: [11, 12, 13], at: { tokens: 0.5M } }   # each size separately
  quick:
    sweep.except: [{ parameters: [36k, 149k] }, { tokens: 1M }, { clusters: two }]
  vary:
    parameters:
      22k: { run.model.width: 24 }
      36k: { run.model.width: 32 }
      72k: { run.model.width: 48 }
      149k: { run.model.width: 72 }
    tokens:
      0.26M: { run.stop.tokens: 256000 }
      0.5M: { run.stop.tokens: 512000 }
      1M: { run.stop.tokens: 1024000 }
    clusters:                                       # clusters share a batch of 8 sequences
      one:                                          # data-parallel training, whose mean gradient is that of one batch
        devices.count: 1
        run.inner.batch: 8
        run.inner.learningRate: { tune: [6e-3, 3e-3, 1.2e-2] }
        run.outer: { method: sgd, learningRate: 1 }
      two:
        devices.count: 2
        run.startPeers: 2
        run.outer.bufferSize: 2
        run.inner.batch: 4
        run.inner.learningRate: { tune: [6e-3, 3e-3] }
        run.outer.learningRate: { tune: [0.7, 1] }
      four:
        run.startPeers: 4
        run.inner.batch: 2
        run.inner.learningRate: { tune: [3e-3, 1.5e-3] }
        run.outer.learningRate: { tune: [0.7, 1] }
