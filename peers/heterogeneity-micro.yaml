# The question of heterogeneity.yaml with a model seven times as large, on very unequal devices.
#   skein lab peers/heterogeneity-micro.yaml
name: heterogeneity-micro
run:
  recipe: off
  model: { preset: micro }                          # 0.84M parameters
  data: { shards: 4 }
  inner: { batch: 8 }
  outer: { momentum: 0.9, bufferSize: 4, learningRate: 1 }
  localSteps: 50
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8 }
  stop: { steps: 4000 }
clusters: [{ name: lab }]
devices: { count: 4, secondsPerStep: [0.58, 0.75, 1.51, 3.33] }
sweep:
  seeds: [1, 2, 3]
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  baseline: { method: sync }
  quick: { run.stop.steps: 400, sweep.warmStart: null }
  vary:
    method:                                         # learning rates as chosen by 6,000 steps of heterogeneity.yaml
      sync: { run.grace: all, run.dylu: false }
      async-nesterov: { run.dylu: false, run.outer.method: nesterov, run.outer.learningRate: 0.05 }
      dn: { run.dylu: false, run.outer.learningRate: 0.5 }
      dn-dylu: {}
      # control: synchronous rounds as short as those of dn-dylu
      sync-short:
        run.grace: all
        run.dylu: false
        run.localSteps: { meanStepsOf: { method: dn-dylu } }
        run.outer.learningRate: 0.7
