# The question of palsgd.yaml, for a residual network on images (arXiv 2504.18454).
#   skein lab palsgd-images --corpus fashion-mnist    # a folder in MNIST's format; about 10 minutes on 2 free cores
name: palsgd-images
run:
  recipe: off
  model: { kind: resnet, preset: nano }             # 25k parameters
  data: { shards: 4 }
  inner: { batch: 16 }
  outer: { bufferSize: 4, learningRate: 1, momentum: 0.5 }
  grace: all
  dylu: false
  startPeers: 4
  replicas: 1
  validation: { everyVersions: 10000, batches: 128 }
  checkpoints: { everyVersions: 10000 }
  stop: { versions: 64 }
clusters: [{ name: lab }]
# Data-parallel training spends a quarter of its time on these links.
links: [{ within: lab, bytesPerSecond: 1270000, latencyMs: 2 }]
devices: { count: 4 }
sweep:
  seeds: [1, 2]
  warmStart:                                        # PALSGD begins with a data-parallel phase, here on one machine
    run.stop: { steps: 60 }
    run.inner: { batch: 64, learningRate: 0.01 }
    run.outer: { method: sgd, learningRate: 1 }
    run.validation.batches: 1
    run.data.shards: 1
    run.startPeers: 1
    devices.count: 1
  tune: { seeds: [11] }
  baseline: { method: ddp }
  quick: { run.inner.batch: 4 }
  vary:
    # Every worker computes 304 gradients. Pulls read no images, so PALSGD has more steps in a round.
    method:
      ddp:
        run.localSteps: 1
        run.stop.versions: 1216
        run.inner.method: gradient
        run.inner.learningRate: { tune: [0.01, 0.02] }
        run.outer: { method: adamw, bufferSize: 4, beta2: 0.95 }
      diloco:
        run.localSteps: 19
        run.inner.learningRate: { tune: [0.01, 0.02] }
      palsgd:
        run.localSteps: 21
        run.inner.pull: { probability: 0.1, strength: 0.02 }
        run.inner.learningRate: { tune: [0.01, 0.02] }
