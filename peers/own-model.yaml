# Three unequal peers train a language model that is defined in a file of your own.
#   skein up peers/own-model.yaml
# Other machines join with a copy of the file: skein join TICKET --model own-model.mjs
name: own-model

run:
  model: { kind: own, module: peers/own-model.mjs, preset: mini, width: 128, layers: 5 }
  inner: { learningRate: 3e-3 }
  outer: { bufferSize: 3, learningRate: 0.7, momentum: 0.5 }
  localSteps: 100
  align: true                      # rounds end at the same time
  compression: { codec: int4 }     # 4 bits per value
  apart: train                     # keep training while there is no leader
  startPeers: 3
  stop: { versions: 24 }

clusters:
  - name: north
  - name: south

peers:
  - { name: anser, cluster: north }
  - { name: branta, cluster: north, slowdown: 1.5 }
  - { name: cygnus, cluster: south, slowdown: 2.5 }
