# Three peers of unequal speed, in two clusters, train a small model together.
#   skein up peers/trio.yaml
# keys.md lists every key and its default.
name: trio

run:
  model: { kind: llama, preset: mini }
  # The leader chooses optimizer, learning rates and the length of rounds, and follows who trains.
  recipe: auto
  # Sends 4 bits per value: an eighth of the bytes, at no cost here.
  compression: { codec: int4 }
  # Peers without a leader train on together. The run merges the result once there is a leader again.
  apart: train
  # Waits for all three before the first assignment, so that speeds are compared from the start.
  startPeers: 3
  stop: { versions: 144 }

clusters:
  - name: north
  - name: south

peers:
  # The first peer founds the run and leads it.
  - { name: anser, cluster: north }
  # `slowdown` stretches every step, so that one machine can emulate unequal devices.
  - { name: branta, cluster: north, slowdown: 1.5 }
  - { name: cygnus, cluster: south, slowdown: 2.5 }
