# Do unequal devices call for asynchrony? Four workers, from equal to very unequal, with four methods.
#   skein lab peers/heterogeneity.yaml
name: heterogeneity
run:
  recipe: off
  model: { preset: nano, width: 64, context: 64 }   # 121k parameters
  data: { shards: 4 }
  inner: { batch: 8 }
  outer: { momentum: 0.9, bufferSize: 4 }
  localSteps: 50
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 6000 }
clusters: [{ name: lab }]
devices: { count: 4 }
sweep:
  seeds: [1, 2, 3]
  # Every run continues from 800 steps by a single worker. To train from scratch: --set sweep.warmStart=null
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  # Tunes each row separately, and beyond the grid if its edge is best.
  tune: { seeds: [11], changes: { run.stop.steps: 4000 } }
  baseline: { method: sync }
  except: [{ method: [sync-short, no-grace], devices: [none, slight, moderate] }]
  quick:
    run.stop.steps: 1000
    sweep.except: [{ devices: [slight, moderate] }, { method: [sync-short, no-grace], devices: none }]
  vary:
    devices:                                        # seconds per local step
      none: { devices.secondsPerStep: [1, 1, 1, 1] }
      slight: { devices.secondsPerStep: [1, 1.1, 1.2, 1.4] }
      moderate: { devices.secondsPerStep: [1, 1.3, 1.8, 2.5] }
      very: { devices.secondsPerStep: [0.58, 0.75, 1.51, 3.33] }
    method:                                         # --quick uses the first value of each grid
      sync:                                         # DiLoCo: all workers wait for each other; one Nesterov step on the mean
        run.grace: all
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      async-nesterov:
        run.dylu: false
        run.outer.method: nesterov
        run.outer.learningRate: { tune: [0.05, 0.035, 0.07] }
      dn:                                           # delayed Nesterov
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      dn-dylu:                                      # dn, with fewer steps for slower workers
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      sync-short:                                   # control: synchronous rounds as short as those of dn-dylu
        run.grace: all
        run.dylu: false
        run.localSteps: { meanStepsOf: { method: dn-dylu } }
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      no-grace:                                     # control: dn-dylu, but workers never share a version
        run.grace: 0
        run.outer.learningRate: { tune: [0.35, 0.5] }
