# How little traffic, uplink and downlink, do eight workers need to match the loss of data-parallel training on as many tokens?
#   skein lab peers/thin-lines.yaml --corpus tinyshakespeare.txt     # about 20 minutes on 2 free cores; --quick: one
name: thin-lines
run:
  # The devices stand for separate places, so each takes its own steps.
  inner: { shareSteps: false }
  model: { kind: llama, preset: nano, width: 64, context: 64 }   # 75k parameters
  recipe: auto
  compression: { codec: int4 }
  apart: wait
  replicas: 1
  startPeers: 8
  validation: { batches: 48 }
  checkpoints: { everyVersions: 1000 }
  stop: { steps: 19200 }
clusters: [{ name: home }]
devices: { count: 8, secondsPerStep: [0.1] }
sweep:
  seeds: [1, 2, 3]
  baseline: { exchange: data-parallel }
  quick: { run.stop.steps: 2400, sweep.vary.exchange.data-parallel: null, sweep.baseline: null }
  vary:
    exchange:
      # Equivalent to one machine with eight times the batch size. The validation set keeps its size.
      data-parallel:
        devices.count: 1
        run.startPeers: 1
        run.inner.batch: 64
        devices.batch: 64
        run.compression.codec: fp32
        run.validation.batches: 6
        run.stop.steps: 2400
      75 steps, exact down: { run.localSteps: 75, run.compression.downlink: fp32 }
      75 steps: { run.localSteps: 75 }
      200 steps: { run.localSteps: 200 }
