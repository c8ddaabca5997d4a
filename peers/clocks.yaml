# What does jitter in step times cost? Four devices with speeds of 1 to 10 take the same steps, on exact clocks and on noisy ones.
#   skein lab peers/clocks.yaml --corpus tinyshakespeare.txt     # about 3 minutes on 2 free cores
name: clocks
run:
  # The devices stand for separate places, so each takes its own steps.
  inner: { shareSteps: false }
  model: { kind: llama, preset: nano, width: 64, context: 64 }
  recipe: auto
  compression: { codec: int4 }
  apart: wait
  startPeers: 4
  validation: { batches: 48 }
  stop: { steps: 1000 }
clusters: [{ name: home }]
devices: { count: 4, secondsPerStep: [0.5, 0.75, 1.5, 5] }
sweep:
  seeds: [1, 2, 3]
  baseline: { clocks: exact }
  quick: { run.stop.steps: 300 }
  vary:
    clocks:
      exact: {}
      noisy: { devices.jitter: 0.33 }
      noisy, peers come and go: { devices.jitter: 0.33, devices.failures: { everyMinutes: 3, forSeconds: 30 } }
      # Controls: rounds of a counted number of steps, aligned, with the same window; and a round ahead.
      noisy, counted rounds: { devices.jitter: 0.33, run.grace: 1.3 }
      noisy, a round ahead: { devices.jitter: 0.33, run.roundsAhead: 1 }
