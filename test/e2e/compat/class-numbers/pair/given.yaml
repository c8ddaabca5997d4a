name: pair
run:
  model: { kind: llama, preset: nano, width: 16, heads: 1, layers: 1 }
  data: { shards: 2, promptColumn: text, answerColumn: label }
  inner: { batch: 4 }
  localSteps: 5
  replicas: 1
  startPeers: 2
  validation: { everyVersions: 2, batches: 2 }
  checkpoints: { everyVersions: 4, keep: 1 }
  stop: { versions: 4 }
clusters: [{ name: home }]
peers: [{ name: wren, cluster: home }, { name: rook, cluster: home }]
