# Three peers of unequal speed, in two clusters, train a small model together.
#   skein up peers/trio.yaml
# keys.md lists every key and its default.
name: trio

run:
  model: { kind: llama, preset: mini }
  inner:
    batch: 8
    learningRate: 3e-3
  outer:
    # One momentum update for every three contributions, which is one per peer if all are equally fast.
    bufferSize: 3
    learningRate: 0.7
    # The best of 0.9, 0.7 and 0.5. In such a short run, stale contributions cost less with a lower momentum.
    momentum: 0.5
  # Steps per round of the fastest peer. The others take fewer, so that all finish at the same time.
  localSteps: 150
  # Peers that share their cores drift apart. This keeps them in step: they restart from the same version and learn more.
  align: true
  # Sends 4 bits per value: an eighth of the bytes, at no cost here.
  compression: { codec: int4 }
  # Peers without a leader train on together. The run merges the result once there is a leader again.
  apart: train
  # Waits for all three before the first assignment, so that speeds are compared from the start.
  startPeers: 3
  stop: { versions: 48 }

clusters:
  - name: north
  - name: south

peers:
  # The first peer founds the run and leads it.
  - { name: anser, cluster: north }
  # `slowdown` stretches every step, so that one machine can emulate unequal devices.
  - { name: branta, cluster: north, slowdown: 1.5 }
  - { name: cygnus, cluster: south, slowdown: 2.5 }
