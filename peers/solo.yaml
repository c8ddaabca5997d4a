# A single peer: founder, leader and only worker. Others may join while it runs.
#   skein up peers/solo.yaml
name: solo

run:
  model: { kind: llama, preset: mini }
  # The leader chooses optimizer, learning rates and the length of rounds, and follows who trains.
  recipe: auto
  # For friends who join over home lines: values are sent in 4 bits.
  compression: { codec: int4 }
  # Peers that lose their leader train on together. What they learned is merged when it is back.
  apart: train
  stop: { versions: 24 }

clusters:
  - name: home

peers:
  - { name: wren, cluster: home }
