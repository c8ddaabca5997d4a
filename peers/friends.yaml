# Does every machine that joins make the model better, with nothing tuned? Every row has the same five minutes.
#   skein lab peers/friends.yaml --corpus tinyshakespeare.txt     # about an hour on 2 free cores; --quick: a minute
name: friends
run:
  # The devices stand for separate places, so each takes its own steps.
  inner: { shareSteps: false }
  model: { kind: llama, preset: nano, width: 64, context: 64 }   # 75k parameters
  recipe: auto
  compression: { codec: int4 }
  apart: wait
  validation: { batches: 48 }
  checkpoints: { everyVersions: 1000 }
  stop: { minutes: 5 }
clusters: [{ name: home }]
devices: { count: 1, secondsPerStep: [0.5] }        # for a step of AdamW; the extra time of Muon is added
sweep:
  seeds: [1, 2, 3]
  # Other shards, so that the rows do not read the dataset in the same order again.
  warmStart: { run.stop: { steps: 1200 }, run.data.shards: 5 }
  tune: { seeds: [11] }
  sooner: { axis: time, than: { AdamW: { machines: one with AdamW }, one machine: { machines: one } } }
  except:
    - { machines: [one with AdamW, one], time: [half, quarter] }
    - { machines: &parallel [three in parallel, eight in parallel, sixteen in parallel], time: [half, quarter] }
    - { machines: &added [one and a slow one, one and a far one, three and a slow one, three and a far one], time: [half, quarter] }
    - { machines: *added, start: trained }
    - { machines: sixteen in parallel, start: trained }
    - { machines: two, time: quarter }
    - { job: million, start: trained }
    - { job: &larger [long, million], machines: two }
    - { job: million, machines: sixteen }
    - { job: *larger, machines: *parallel }
    - { job: *larger, machines: *added }
    - { job: long, machines: three, time: [half, quarter] }
    - { job: long, machines: &many [eight, sixteen], time: [all, half] }
    - { job: long, machines: *many, start: trained }
    - { time: eighth, job: [short, million] }
    - { time: eighth, machines: [one with AdamW, one, three] }
  quick:
    sweep.except:
      - { job: *larger }
      - { start: trained }
      - { time: [quarter, eighth] }
      - { machines: [one with AdamW, one], time: half }
      - { machines: [two, eight, sixteen] }
      - { machines: *parallel }
      - { machines: *added }
  vary:
    job:
      short: {}
      long: { devices.secondsPerStep: [0.1] }       # five times the steps
      million: { run.model: { kind: llama, preset: micro, layers: 5, context: 64 } }
    start:
      scratch: { run.warmStart: null }
      trained: {}
    machines:
      one with AdamW:                               # no outer step, no compression, and the best learning rate
        run.inner.method: adamw
        run.inner.learningRate: { tune: [0.003, 0.0015, 0.006] }
        run.compression.codec: fp32
      one: {}
      two: { devices.count: 2, run.startPeers: 2 }
      three: { devices.count: 3, run.startPeers: 3 }
      eight: { devices.count: 8, run.startPeers: 8 }
      sixteen: { devices.count: 16, run.startPeers: 16 }
      # Data-parallel training is equivalent to one machine with the global batch. Muon costs relatively less with a larger
      # batch, so these times give the rows as many steps as the others have.
      three in parallel: { run.inner.batch: 24, run.compression.codec: fp32, devices.secondsPerStep: [0.579] }
      eight in parallel: { run.inner.batch: 64, run.compression.codec: fp32, devices.secondsPerStep: [0.615] }
      sixteen in parallel: { run.inner.batch: 128, run.compression.codec: fp32, devices.secondsPerStep: [0.627] }
      # The slow one takes ten times as long for a step. The far one needs the time of 34 steps to fetch the model.
      one and a slow one: { devices: { count: 2, secondsPerStep: [0.5, 5] }, run.startPeers: 2 }
      three and a slow one: { devices: { count: 4, secondsPerStep: [0.5, 0.5, 0.5, 5] }, run.startPeers: 4 }
      one and a far one:
        clusters: &two [{ name: home }, { name: far }]
        run.outer.aggregate: false
        links: &thin [{ between: [home, far], bytesPerSecond: 20000, latencyMs: 40 }]
        devices.count: 2
        run.startPeers: 2
      three and a far one:
        clusters: *two
        run.outer.aggregate: false
        links: *thin
        devices.count: 4
        peers: [{ name: a, cluster: home }, { name: b, cluster: home }, { name: c, cluster: home }, { name: d, cluster: far }]
        run.startPeers: 4
    time:
      all: {}
      half: { run.stop.minutes: 2.5 }
      quarter: { run.stop.minutes: 1.25 }
      eighth: { run.stop.minutes: 0.625 }
