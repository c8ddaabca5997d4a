# Three unequal peers train a small residual network on images.
#   skein up peers/images.yaml
#   skein up peers/images.yaml --corpus cifar-10-batches-bin      # CIFAR-10 (binary version), or a folder with MNIST
name: images

run:
  recipe: off
  # Without --corpus, skein draws small images of eight patterns itself.
  model: { kind: resnet, preset: mini }
  inner: { batch: 32, learningRate: 3e-3 }
  outer: { bufferSize: 3, learningRate: 0.7, momentum: 0.5 }
  localSteps: 30
  startPeers: 3
  stop: { versions: 24 }

clusters:
  - name: north
  - name: south

peers:
  - { name: anser, cluster: north }
  - { name: branta, cluster: north, slowdown: 1.5 }
  - { name: cygnus, cluster: south, slowdown: 2.5 }
