# Which outer optimizer goes with which inner one, synchronously or asynchronously? (arXiv 2401.09135, outer x inner optimizers)
#   skein lab peers/optimizers.yaml         # about 30 minutes on 2 free cores; --quick: a few
name: optimizers
run:
  recipe: off
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 4 }
  inner: { batch: 8 }
  outer: { bufferSize: 4 }
  dylu: false
  localSteps: 25
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 1200 }
clusters: [{ name: lab }]
devices: { count: 4, secondsPerStep: [0.58, 0.75, 1.51, 3.33] }
sweep:
  seeds: [1, 2, 3]
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11] }
  baseline: { method: diloco }
  quick: { run.stop.steps: 800 }
  vary:
    inner:
      adamw: {}
      # With an epsilon this large, the second moment has no effect. This is plain SGD with 1/1000 of the learning rate given.
      sgd:
        run.inner.epsilon: 1000
        run.inner.beta1: 0
        run.inner.weightDecay: 0
        run.inner.learningRate: { tune: [300, 100, 1000] }
    method:
      fedavg: { run.grace: all, run.outer.method: buffered-sgd, run.outer.learningRate: 1 }
      diloco:
        run.grace: all
        run.outer.method: buffered-nesterov
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      async-sgd: { run.outer.method: sgd, run.outer.learningRate: { tune: [0.5, 0.35, 0.7] } }
      async-momentum: { run.outer.method: momentum, run.outer.learningRate: { tune: [0.07, 0.05, 0.1] } }
      async-nesterov: { run.outer.method: nesterov, run.outer.learningRate: { tune: [0.07, 0.05, 0.1] } }
      async-adam: { run.outer.method: adam, run.outer.learningRate: { tune: [1e-3, 7e-4, 1.4e-3] } }
      fedbuff: { run.outer.method: buffered-nesterov, run.outer.learningRate: { tune: [0.35, 0.25, 0.5] } }
      dn: { run.outer.learningRate: { tune: [0.7, 0.5, 1] } }
      poly:                                         # async-nesterov, with less weight for stale contributions
        run.outer.method: nesterov
        run.outer.staleness: poly
        run.outer.learningRate: { tune: [0.07, 0.05, 0.1] }
      polythres:
        run.outer.method: nesterov
        run.outer.staleness: polythres
        run.outer.learningRate: { tune: [0.07, 0.05, 0.1] }
      compensation:
        run.outer.method: nesterov
        run.outer.compensation: { tune: [10, 100] }
        run.outer.learningRate: { tune: [0.07, 0.05, 0.1] }
