# Should each cluster send one average when the links between clusters are slow?
#   skein lab peers/clusters.yaml           # about an hour on 2 free cores; --quick: a few
# All rows run for the same time, not for the same number of steps.
name: clusters
run:
  recipe: off
  model: { preset: nano, width: 32, context: 64 }   # 36k parameters
  data: { shards: 8 }
  inner: { batch: 8, scheduleSteps: 2500 }          # the steps that eight such devices take in that time
  localSteps: 25
  startPeers: 8
  replicas: 1
  validation: { everyVersions: 8, batches: 32 }
  stop: { minutes: 6 }
clusters: [{ name: north }, { name: south }]
links: [{ between: all, bytesPerSecond: 625000, latencyMs: 40 }]
devices: { count: 8, secondsPerStep: [1, 1.1, 1.2, 1.4] }
sweep:
  seeds: [1, 2, 3]
  warmStart:
    run.stop: { steps: 800 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    run.inner.scheduleSteps: null
    devices.count: 1
    clusters: [{ name: north }]
    links: []
  tune: { seeds: [11] }
  baseline: { method: sync }
  quick:
    run.stop.minutes: 4
    run.inner.scheduleSteps: 1700
    sweep.except: [{ clusters: four }, { method: [aligned, aggregated in 32 bits, sync-short, no-grace] }]
  vary:
    clusters:                                       # eight peers in all
      two: { run.outer.bufferSize: 2 }
      four: { run.outer.bufferSize: 4, clusters: [{ name: north }, { name: south }, { name: east }, { name: west }] }
    line:
      5 Mbit/s: {}
      1 Mbit/s: { links.0.bytesPerSecond: 125000 }
      0.1 Mbit/s: { links.0.bytesPerSecond: 12500 }
    method:
      sync:
        run.outer.bufferSize: 8
        run.grace: all
        run.dylu: false
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      flat:                                         # delayed Nesterov with DyLU, across all clusters
        run.outer.bufferSize: 8
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      aligned:                                      # flat, with fewer steps for peers on slow links
        run.outer.bufferSize: 8
        run.align: true
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      aggregated:                                   # each cluster is one worker, and sends and receives 4 bits a value
        run.align: true
        run.outer.aggregate: true
        run.outer.learningRate: 1
        run.compression: { codec: int4, downlink: int4 }
      aggregated in 32 bits:                        # control: uncompressed, like all other rows
        run.align: true
        run.outer.aggregate: true
        run.outer.learningRate: 1
      sync-short:                                   # control: synchronous rounds as short as those of flat
        run.outer.bufferSize: 8
        run.grace: all
        run.dylu: false
        run.localSteps: { meanStepsOf: { method: flat } }
        run.outer.learningRate: { tune: [0.7, 0.5, 1] }
      no-grace:                                     # control: flat, but workers never share a version
        run.outer.bufferSize: 8
        run.grace: 0
        run.outer.learningRate: { tune: [0.35, 0.5] }
