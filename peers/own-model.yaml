# Three unequal peers train a language model that is defined in a file of your own.
#   skein up peers/own-model.yaml
# Other machines join with a copy of the file: skein join TICKET --model own-model.mjs
name: own-model

run:
  model: { kind: own, module: peers/own-model.mjs, preset: mini, width: 128, layers: 5 }
  recipe: auto                     # the leader chooses learning rates and rounds
  compression: { codec: int4 }     # 4 bits per value
  apart: train                     # keep training while there is no leader
  startPeers: 3
  stop: { versions: 72 }

clusters:
  - name: north
  - name: south

peers:
  - { name: anser, cluster: north }
  - { name: branta, cluster: north, slowdown: 1.5 }
  - { name: cygnus, cluster: south, slowdown: 2.5 }
