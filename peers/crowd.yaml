# 64 peers join one after the other and train one model. In the second command they are also killed, and come back.
#   skein up peers/crowd.yaml
#   skein up peers/crowd.yaml --set 'devices.failures={everyMinutes: 10, forSeconds: 15}'
# It takes 7 GB. The model is tiny and its steps are stretched, so that two cores can stand for 64 machines.
name: crowd

run:
  model: { kind: llama, preset: nano, width: 32, heads: 2, context: 32, layers: 1 }
  recipe: auto
  compression: { codec: int4 }
  inner: { batch: 2 }
  localSteps: 20
  stop: { minutes: 9 }

clusters:
  - name: home

devices:
  count: 64
  secondsPerStep: [2, 3, 4]
