# What do failures cost? Goodput and loss as devices fail more often, with synchronous and with asynchronous rounds.
#   skein lab peers/failures.yaml           # about 15 minutes on 2 free cores; --quick: a few
# All rows take the same number of local steps, so more seconds mean less goodput. A device that fails is away for a minute.
name: failures
run:
  recipe: off
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 8 }
  inner: { batch: 8 }
  outer: { bufferSize: 5 }
  localSteps: 50
  startPeers: 5
  replicas: 3                                       # these vote, because the leader may fail too
  validation: { everyVersions: 10, batches: 32 }
  stop: { steps: 3000 }
clusters: [{ name: lab }]
devices: { count: 5, secondsPerStep: [1, 1.1, 1.2, 1.4] }
sweep:
  seeds: [1, 2, 3]
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    run.replicas: 1
    devices.count: 1
  tune: { seeds: [11] }
  baseline: { failures: never }
  quick:
    run.stop.steps: 1500
    sweep.except: [{ failures: every 3 minutes }, { method: [sync-short, no-grace] }]
  vary:
    failures:                                       # of each device, on average
      never: {}
      every 10 minutes: { devices.failures: { everyMinutes: 10, forSeconds: 60 } }
      every 3 minutes: { devices.failures: { everyMinutes: 3, forSeconds: 60 } }
    method:
      sync:
        run.grace: all
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      dn-dylu:
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      aligned:                                      # dn-dylu, and workers that were away get back in step
        run.align: true
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      sync-short:                                   # control: synchronous rounds as short as those of dn-dylu
        run.grace: all
        run.dylu: false
        run.localSteps: { meanStepsOf: { method: dn-dylu } }
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      no-grace:                                     # control: dn-dylu, but workers never share a version
        run.grace: 0
        run.outer.learningRate: { tune: [0.35, 0.5] }
