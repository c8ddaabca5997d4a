# How few bytes are enough? Codecs and fragments, loss against bytes (arXiv 2501.18512, Streaming DiLoCo).
#   skein lab peers/compression.yaml        # about 15 minutes on 2 free cores; --quick: a few
name: compression
run:
  recipe: off
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 4 }
  inner: { batch: 8 }
  outer: { bufferSize: 4 }
  grace: all
  dylu: false
  localSteps: 48
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { steps: 3840 }
clusters: [{ name: lab }]
devices: { count: 4 }
sweep:
  seeds: [1, 2, 3, 4, 5]
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11] }
  baseline: { contribution: fp32 }
  quick: { run.stop.steps: 960 }
  vary:
    method:
      diloco: { run.outer.learningRate: { tune: [0.7, 0.5, 1] } }
    contribution:
      fp32: {}
      bf16: { run.compression.codec: bf16 }
      int8: { run.compression.codec: int8 }
      int4: { run.compression.codec: int4 }
      top 1/8: { run.compression.codec: topk, run.compression.density: 0.125 }
      top 1/32: { run.compression.codec: topk, run.compression.density: 0.03125 }
      # A quarter of the parameters, four times as often.
      quarters: { run.fragments.count: 4, run.localSteps: 12 }
      quarters, int4: { run.fragments.count: 4, run.localSteps: 12, run.compression.codec: int4 }
