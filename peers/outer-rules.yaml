# Which outer optimizer works best? Four unequal devices take the same steps, from scratch and from a trained model.
#   skein lab peers/outer-rules.yaml --corpus tinyshakespeare.txt     # about 12 minutes on 2 free cores
name: outer-rules
run:
  recipe: off
  apart: wait
  # The devices stand for separate places, so each takes its own steps.
  inner: { shareSteps: false }
  model: { kind: llama, preset: nano, width: 64, context: 64 }
  startPeers: 4
  validation: { everyVersions: 24, batches: 48 }
  checkpoints: { everyVersions: 1000 }
  stop: { steps: 1800 }
clusters: [{ name: home }]
devices: { count: 4, secondsPerStep: [1, 1.3, 1.8, 2.5] }
sweep:
  seeds: [1, 2, 3]
  # By one machine with AdamW. Other shards, so that the rows do not read the dataset in the same order again.
  warmStart:
    run.stop: { steps: 1500 }
    run.outer: { method: sgd, learningRate: 1 }
    run.data.shards: 5
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11] }
  baseline: { method: diloco }
  quick: { run.stop.steps: 360 }
  vary:
    start:
      scratch: { run.warmStart: null }
      trained: {}
    method:                                         # the papers' rules have a shard for each worker, and AdamW inside
      diloco:
        run.data.shards: 4
        run.grace: all
        run.dylu: false
        run.outer.method: buffered-nesterov
        run.outer.learningRate: { tune: [0.35, 0.2, 0.7] }
      dn-dylu:
        run.data.shards: 4
        run.outer.learningRate: { tune: [0.35, 0.2, 0.7] }
      sparseloco:                                   # no outer momentum; error feedback that decays
        run.data.shards: 4
        run.grace: all
        run.dylu: false
        run.localSteps: 15
        run.compression: { codec: topk, density: 0.03125, feedback: 0.95 }
        run.outer.method: buffered-sgd
        run.outer.learningRate: { tune: [1, 0.5, 2] }
      recipe with AdamW: { run.recipe: auto, run.inner.method: adamw, run.compression.codec: int4 }
      recipe: { run.recipe: auto, run.compression.codec: int4 }
