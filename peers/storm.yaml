# Five peers in two clusters are killed, stopped and cut off from each other on purpose, and the run continues.
#   skein up peers/storm.yaml
# At the end the command says which invariants it checked. The exit code is 1 if one was violated.
name: storm

run:
  model: { preset: nano }
  recipe: auto
  inner:
    batch: 4
  startPeers: 5
  # Three of the peers vote. The run continues while two of these are there.
  replicas: 3
  checkpoints: { everyVersions: 12 }
  # Longer than the faults, so that the run has to continue after the last one.
  stop: { minutes: 1 }

faults:
  seed: 1
  kills: 3
  pauses: 2
  partitions: 3
  # Between one fault and the next.
  everySeconds: [3, 6]
  restartAfterSeconds: 4

clusters:
  - name: shore
  - name: reef

peers:
  - { name: petrel, cluster: shore }
  - { name: fulmar, cluster: shore }
  - { name: skua, cluster: shore, slowdown: 1.5 }
  - { name: tern, cluster: reef }
  - { name: gannet, cluster: reef, slowdown: 1.5 }
