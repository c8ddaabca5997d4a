# A single peer: founder, leader and only worker. Others may join while it runs.
#   skein up peers/solo.yaml
name: solo

run:
  model: { kind: llama, preset: mini }
  # For friends who join over home lines: rounds end at the same time, and values are sent in 4 bits.
  align: true
  compression: { codec: int4 }
  # Peers that lose their leader train on together. What they learned is merged when it is back.
  apart: train
  stop: { versions: 24 }

clusters:
  - name: home

peers:
  - { name: wren, cluster: home }
