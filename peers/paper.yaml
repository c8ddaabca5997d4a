# The main result of Asynchronous Local-SGD (arXiv 2401.09135), with the depth and width of its smallest model and its
# most unequal devices. It needs tens of megabytes of text: see "Unequal devices" in docs/experiments.md.
#   skein lab paper --corpus gcide.txt --set run.data.tokenizer=gcide.json
name: paper
run:
  recipe: off
  model: { preset: paper-20m, context: 64 }         # 6 layers of width 256
  data: { shards: 4 }
  inner: { batch: 8, learningRate: 0.001, minLearningRate: 0.0001 }
  outer: { momentum: 0.9, bufferSize: 4 }
  localSteps: 50
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 2400 }
clusters: [{ name: lab }]
devices: { count: 4, secondsPerStep: [0.58, 0.75, 1.51, 3.33] }
sweep:
  seeds: [1]
  warmStart:
    run.seed: 100                                   # so that the runs after it read other passages
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  baseline: { method: diloco }
  quick:
    run.model.preset: nano
    run.stop.steps: 400
    sweep.warmStart: null
    sweep.except: [{ method: one-worker-4x }]
  vary:
    method:                                         # each has the learning rate that is best in heterogeneity.yaml
      diloco: { run.grace: all, run.dylu: false, run.outer.learningRate: 1 }
      async-nesterov: { run.dylu: false, run.outer.method: nesterov, run.outer.learningRate: 0.05 }
      dn-dylu: { run.outer.learningRate: 1 }
      one-worker:                                   # the fastest, on as many tokens
        devices: { count: 1, secondsPerStep: [0.58] }
        run.startPeers: 1
        run.data.shards: 1
        run.outer: { method: sgd, learningRate: 1 }
      one-worker-4x:                                # the same with four times the batch size, as in data-parallel training
        devices: { count: 1, secondsPerStep: [2.32] }
        run.startPeers: 1
        run.data.shards: 1
        run.outer: { method: sgd, learningRate: 1 }
        run.inner.batch: 32
        run.validation: { everyVersions: 2, batches: 8 }
        run.stop.steps: 600
