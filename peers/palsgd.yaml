# Does PALSGD save time over data-parallel training, and allow longer rounds than DiLoCo (arXiv 2504.18454)?
# It needs text that is not repeated: see "Results of the papers" in docs/experiments.md.
#   skein lab palsgd --corpus gcide.txt     # about 10 minutes on 2 free cores; --quick: a few
name: palsgd
run:
  recipe: off
  model: { kind: llama, preset: nano, context: 64 } # 31k parameters
  data: { shards: 4 }
  inner: { batch: 8, learningRate: 0.04 }           # the best of 0.02 to 0.08 for diloco-19
  outer: { bufferSize: 4, learningRate: 1, momentum: 0.5 }
  grace: all
  dylu: false
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 32, batches: 64 }
  checkpoints: { everyVersions: 10000 }
clusters: [{ name: lab }]
# Data-parallel training spends a quarter of its time on these links.
links: [{ within: lab, bytesPerSecond: 1600000, latencyMs: 2 }]
devices: { count: 4 }
sweep:
  seeds: [1, 2]
  warmStart:                                        # PALSGD begins with a data-parallel phase, here on one machine
    run.stop: { steps: 200 }
    run.inner: { batch: 32, learningRate: 0.01 }
    run.outer: { method: sgd, learningRate: 1 }
    run.data.shards: 1
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11] }
  baseline: { method: ddp }
  quick: { sweep.except: [{ method: [diloco-19, palsgd-19] }], run.model.width: 16, run.model.hidden: 44 }
  vary:
    # Every worker computes 1,216 gradients. Pulls read no tokens, so PALSGD has more steps in a round.
    method:
      ddp:                                          # each worker sends a gradient; one AdamW step on the mean
        run.localSteps: 1
        run.stop.versions: 4864
        run.inner.method: gradient
        run.inner.learningRate: 0.08                # the best of 0.01 to 0.08, and level with 0.04
        run.outer: { method: adamw, bufferSize: 4, beta2: 0.95 }
        run.validation.everyVersions: 512
      diloco-19:
        run.localSteps: 19
        run.stop.versions: 256
      palsgd-19:
        run.localSteps: 21
        run.stop.versions: 256
        run.inner.pull: { probability: 0.1, strength: 0.02 }
      diloco-64:
        run.localSteps: 64
        run.stop.versions: 76
      palsgd-64:
        run.localSteps: 71
        run.stop.versions: 76
        run.inner.pull.probability: 0.1
        run.inner.pull.strength: { tune: [0.1, 0.02] }
