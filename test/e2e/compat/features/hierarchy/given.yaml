name: hierarchy
run:
  model: { preset: nano, width: 16, heads: 1, layers: 1, context: 16 }
  inner: { batch: 4, learningRate: 0.003, warmupSteps: 5 }
  localSteps: 5
  compression: { codec: int4 }
  hierarchy: { contributions: 2, codec: int4 }
  validation: { everyVersions: 2, batches: 2 }
  checkpoints: { everyVersions: 4, keep: 1 }
  stop: { versions: 100 }
clusters: [{ name: north }, { name: south }]
peers:
  - { name: anser, cluster: north, slowdown: 20 }
  - { name: anas, cluster: north, slowdown: 20 }
  - { name: branta, cluster: south, slowdown: 20 }
