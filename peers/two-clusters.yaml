# Two clusters of two peers. The slow link between them is emulated, and the bytes that cross it are counted.
#   skein up peers/two-clusters.yaml
name: two-clusters

run:
  model: { kind: llama, preset: mini }
  recipe: auto
  # Each cluster sends one average per round, so a round makes two versions.
  outer: { aggregate: true }
  compression: { codec: auto }
  apart: train
  startPeers: 4
  stop: { versions: 72 }

clusters:
  - name: harbour
  - name: island

links:
  # A link of 20 Mbit/s with 40 ms each way. Peers in the same cluster communicate at full speed.
  - between: [harbour, island]
    bytesPerSecond: 2500000
    latencyMs: 40

peers:
  - { name: heron, cluster: harbour }
  - { name: stork, cluster: harbour, slowdown: 1.5 }
  - { name: tern, cluster: island }
  - { name: gull, cluster: island, slowdown: 2 }
