# Does it hold with more workers? 4, 8 and 16 of them, very unequal (arXiv 2401.09135, its table over the number of workers).
#   skein lab peers/workers.yaml            # about 15 minutes on 2 free cores; --quick: a few
name: workers
run:
  recipe: off
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  inner: { batch: 8 }
  localSteps: 25
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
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
    sweep.except: [{ workers: sixteen }, { method: [sync-short, no-grace] }]
    sweep.vary.workers.four: { run.stop.steps: 1000 }
    sweep.vary.workers.eight:
      { devices.count: 8, run.startPeers: 8, run.outer.bufferSize: 8, run.stop.steps: 2000 }
  vary:
    workers:                                        # 300 steps per worker on average
      four: { run.startPeers: 4, run.outer.bufferSize: 4, run.stop.steps: 1200 }
      eight: { devices.count: 8, run.startPeers: 8, run.outer.bufferSize: 8, run.stop.steps: 2400 }
      sixteen:
        devices.count: 16
        run.startPeers: 16
        run.data.shards: 16
        run.outer.bufferSize: 16
        run.stop.steps: 4800
    method:
      sync:
        run.grace: all
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      async-nesterov:
        run.dylu: false
        run.outer.method: nesterov
        run.outer.learningRate: { tune: [0.05, 0.035] }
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
