# Do pulls towards the start of a round allow longer rounds? PALSGD, DiLoCo and DDP, H 25, 100 and 400 (arXiv 2504.18454).
#   skein lab peers/palsgd.yaml             # about 30 minutes on 2 free cores; --quick: a few
# "To its loss" is the time to reach DDP's final loss, on links of 100 Mbit/s with steps of one second.
name: palsgd
run:
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 4 }
  inner: { batch: 8 }
  outer: { bufferSize: 4 }
  grace: all
  dylu: false
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 4, batches: 32 }
  stop: { steps: 6400 }
clusters: [{ name: lab }]
links: [{ within: lab, bytesPerSecond: 12500000, latencyMs: 5 }]
devices: { count: 4 }
sweep:
  seeds: [1, 2, 3]
  warmStart:                                        # PALSGD begins with this data-parallel phase
    run.stop: { steps: 800 }
    run.localSteps: 1
    run.inner.method: gradient
    run.outer: { method: adamw, bufferSize: 4, beta2: 0.95 }
    run.validation.everyVersions: 100
  tune: { seeds: [11] }
  baseline: { method: ddp }
  quick:
    run.stop.steps: 1600
    sweep.except: [{ rounds: H 100 }]
  vary:
    rounds:
      H 25: { run.localSteps: 25 }
      H 100: { run.localSteps: 100 }
      H 400: { run.localSteps: 400 }
    method:
      ddp:                                          # each worker sends a gradient; one AdamW step on the mean; H is always 1
        run.localSteps: 1
        run.inner.method: gradient
        run.inner.learningRate: { tune: [3e-3, 1.5e-3, 6e-3] }
        run.outer: { method: adamw, bufferSize: 4, beta2: 0.95 }
        run.validation.everyVersions: 100
      diloco:
        run.inner.learningRate: { tune: [3e-3, 6e-3] }
        run.outer.learningRate: { tune: [0.7, 1] }
      palsgd:
        run.inner.pull.probability: 0.1
        run.inner.pull.strength: { tune: [0.1, 0.02] }
        run.inner.learningRate: { tune: [3e-3, 6e-3] }
        run.outer.learningRate: { tune: [0.7, 1] }
