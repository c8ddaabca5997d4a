# Does it hold for larger models? Three sizes on very unequal devices (arXiv 2401.09135, its table over 20M, 60M and 150M).
#   skein lab peers/model-size.yaml         # about 10 minutes on 2 free cores; --quick: a few
# The paper's own sizes are presets: paper-20m, paper-60m and paper-150m.
name: model-size
run:
  recipe: off
  model: { preset: nano, context: 64 }
  data: { shards: 4 }
  inner: { batch: 8 }                               # the same learning rate for all sizes
  outer: { bufferSize: 4 }
  localSteps: 50
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 1600 }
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
  baseline: { method: sync }
  quick:
    run.stop.steps: 1000
    sweep.except: [{ method: [sync-short, no-grace] }]
  vary:
    parameters:
      12k: { run.model.width: 16 }
      36k: { run.model.width: 32 }
      121k: { run.model.width: 64 }
    method:
      sync:
        run.grace: all
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      async-nesterov:
        run.dylu: false
        run.outer.method: nesterov
        run.outer.learningRate: { tune: [0.05, 0.035, 0.07] }
      dn-dylu:
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      sync-short:                                   # control: synchronous rounds as short as those of dn-dylu
        run.grace: all
        run.dylu: false
        run.localSteps: { meanStepsOf: { method: dn-dylu } }
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      no-grace:                                     # control: dn-dylu, but workers never share a version
        run.grace: 0
        run.outer.learningRate: { tune: [0.35, 0.5] }
