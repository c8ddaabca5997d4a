# What speedup do more machines give a fine-tune, and is the model as good? Each row takes as long as one run.
#   skein lab peers/speedup.yaml --from hf://HuggingFaceTB/SmolLM2-135M-Instruct --corpus chats.jsonl
name: speedup
run:                                                # as in finetune.yaml
  adapter: {}
  recipe: auto
  compression: { codec: int4 }
  apart: wait
  checkpoints: { everyVersions: 1000 }
clusters: [{ name: home }]
links: [{ within: home, bytesPerSecond: 125e6, latencyMs: 1 }]
devices: { count: 1, secondsPerStep: [2] }          # that model on one core, with eight short conversations
sweep:
  seeds: [1]
  baseline: { machines: one }
  quick:
    sweep.except: [{ machines: [four, four at 10 Mbit/s, eight at 100 Mbit/s, two clusters of four, three unequal] }]
  vary:
    machines:
      one: {}
      two: { devices.count: 2, run.startPeers: 2 }
      four: { devices.count: 4, run.startPeers: 4 }
      four at 10 Mbit/s:
        { devices.count: 4, run.startPeers: 4, links: [{ within: home, bytesPerSecond: 1.25e6, latencyMs: 40 }] }
      eight at 100 Mbit/s:
        { devices.count: 8, run.startPeers: 8, links: [{ within: home, bytesPerSecond: 12.5e6, latencyMs: 1 }] }
      two clusters of four:
        devices.count: 8
        run.startPeers: 8
        run.outer.aggregate: true
        clusters: [{ name: north }, { name: south }]
        links:
          - { within: north, bytesPerSecond: 125e6, latencyMs: 1 }
          - { within: south, bytesPerSecond: 125e6, latencyMs: 1 }
          - { between: all, bytesPerSecond: 1.25e6, latencyMs: 40 }
      three unequal: { devices: { count: 3, secondsPerStep: [2, 5, 10] }, run.startPeers: 3 }
