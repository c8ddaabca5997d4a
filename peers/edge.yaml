# Can 16 weak devices on slow links replace one cluster, in the same time (arXiv 2409.13198, edge computing)?
# It needs text that is not repeated: see "Results of the papers" in docs/experiments.md.
#   skein lab edge --corpus gcide.txt       # about 10 minutes on 2 free cores; --quick: a few
name: edge
run:
  recipe: off
  apart: wait
  model: { kind: llama, preset: nano, context: 64 } # 31k parameters
  data: { shards: 16 }
  # The devices stand for separate places, so each takes its own steps.
  inner: { batch: 4, shareSteps: false }
  compression: { codec: int4, downlink: int4 }
  startPeers: 16
  replicas: 1
  validation: { everyVersions: 160, batches: 144 }
  checkpoints: { everyVersions: 10000 }
  stop: { minutes: 8 }
clusters: [{ name: homes }]
links: [{ within: homes, bytesPerSecond: 1250000 }]
devices: { count: 16, secondsPerStep: [0.5, 1, 1, 2] }
sweep:
  seeds: [1, 2]
  tune: { seeds: [11], at: { link: 10 Mbit/s } }
  baseline: { method: cluster }
  except: [{ link: 0.5 Mbit/s, method: [half a cluster, quarter of a cluster, cluster with AdamW] }]
  quick:
    run.stop.minutes: 2
    sweep.except: [{ method: [half a cluster, cluster with AdamW, Local-SGD] }]
  vary:
    link:                                           # of each device
      10 Mbit/s: { links.0.bytesPerSecond: 1250000, links.0.latencyMs: 30 }
      0.5 Mbit/s: { links.0.bytesPerSecond: 62500, links.0.latencyMs: 100 }
    method:                                         # all validate on the same 576 sequences
      skein: { run.recipe: auto, run.inner.method: muon }
      Local-SGD:                                    # as published: AdamW, and synchronous rounds
        run.grace: all
        run.dylu: false
        run.localSteps: 8
        run.inner.scheduleSteps: 3200
        run.inner.learningRate: { tune: [0.02, 0.01] }
        run.outer: { learningRate: 1, momentum: 0.5, bufferSize: 16 }
      # One machine stands for a cluster with a data-parallel batch. It reads 72 sequences a second, like all devices together.
      cluster:
        devices: { count: 1, secondsPerStep: [0.5] }
        run.startPeers: 1
        run.inner.batch: 36
        run.validation.batches: 16
        run.recipe: auto
        run.inner.method: muon
      half a cluster:
        devices: { count: 1, secondsPerStep: [0.5] }
        run.startPeers: 1
        run.inner.batch: 18
        run.validation.batches: 32
        run.recipe: auto
        run.inner.method: muon
      quarter of a cluster:
        devices: { count: 1, secondsPerStep: [0.5] }
        run.startPeers: 1
        run.inner.batch: 9
        run.validation.batches: 64
        run.recipe: auto
        run.inner.method: muon
      cluster with AdamW:
        devices: { count: 1, secondsPerStep: [0.5] }
        run.startPeers: 1
        run.inner.batch: 36
        run.validation.batches: 16
        run.data.shards: 1
        run.inner.scheduleSteps: 960
        run.inner.learningRate: { tune: [0.02, 0.01] }
        run.outer: { method: sgd, learningRate: 1 }
