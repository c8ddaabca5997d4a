# Which parts of delayed Nesterov with DyLU matter? Changes one thing at a time (arXiv 2401.09135: c, N, grace, shards, H).
#   skein lab peers/ablations.yaml          # about 20 minutes on 2 free cores; --quick: a few
name: ablations
run:
  recipe: off
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 4 }
  inner: { batch: 8 }
  outer: { bufferSize: 4 }
  localSteps: 50
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 3200 }
clusters: [{ name: lab }]
devices: { count: 4, secondsPerStep: [0.58, 0.75, 1.51, 3.33] }
sweep:
  seeds: [1, 2, 3]
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11] }                             # each change gets its own learning rate
  baseline: { change: none }
  quick: { run.stop.steps: 800 }
  vary:
    method:
      dn-dylu: { run.outer.learningRate: { tune: [0.7, 0.5, 1] } }
    change:
      none: {}                                      # c 0, N 4, grace as measured, H 50
      c 0.1: { run.outer.activation: 0.1 }
      c 0.25: { run.outer.activation: 0.25 }        # 1/N, the maximum
      N 1: { run.outer.bufferSize: 1 }              # Nesterov at every arrival
      N 2: { run.outer.bufferSize: 2 }
      N 8: { run.outer.bufferSize: 8 }
      grace 0 s: { run.grace: 0 }
      grace 0.5 s: { run.grace: 0.5 }
      grace 10 s: { run.grace: 10 }
      H 25: { run.localSteps: 25 }
      H 100: { run.localSteps: 100 }
      rounds that end together: { run.align: true } # not in the papers
      PALSGD:                                       # a tenth of the steps pull back to the start of the round (arXiv 2504.18454)
        run.inner.pull.probability: 0.1
        run.inner.pull.strength: { tune: [0.1, 0.02] }
      shards by size: { run.data.sampling: size }   # regardless of how much of each shard was used before
      from scratch: { run.warmStart: null }
