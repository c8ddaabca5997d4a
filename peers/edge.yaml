# Can small devices on slow links train together? 16 of them, at home and on the move (arXiv 2409.13198, edge computing).
#   skein lab peers/edge.yaml               # about 10 minutes on 2 free cores; --quick: a few
# Training needs 20 bytes of memory per parameter (AdamW, and the parameters at the start of the round), plus the activations
# of two sequences. The event `engine` has the engine's full memory plan.
name: edge
run:
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 16 }
  inner: { batch: 2 }
  outer: { bufferSize: 16 }
  localSteps: 50
  startPeers: 16
  replicas: 1
  validation: { everyVersions: 16, batches: 32 }
  stop: { steps: 4800 }
clusters: [{ name: homes }]
links: [{ within: homes, bytesPerSecond: 1250000, latencyMs: 30 }]
devices: { count: 16, secondsPerStep: { median: 1, spread: 0.7 } }
sweep:
  seeds: [1, 2, 3]
  warmStart:
    run.stop: { steps: 800 }
    run.inner.batch: 8
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11], at: { codec: fp32 } }
  baseline: { method: sync }
  quick:
    run.stop.steps: 3200
    sweep.except: [{ method: [aligned, sync-short, no-grace] }]
  vary:
    line:
      10 Mbit/s: { links.0.bytesPerSecond: 1250000 }
      0.5 Mbit/s: { links.0.bytesPerSecond: 62500, links.0.latencyMs: 100 }
    codec:
      fp32: {}
      int4: { run.compression.codec: int4 }
    method:
      sync:
        run.grace: all
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      dn-dylu:
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      aligned:                                      # dn-dylu, with rounds that end together in spite of slow links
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
