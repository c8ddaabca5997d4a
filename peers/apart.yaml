# What does it cost if a link fails for a while, and how should the two sides be merged? Two sites train for 60 rounds.
# The second is cut off from the first, where the leader is.
#   skein lab peers/apart.yaml           # about 25 minutes on 2 free cores; --quick: two
# Its peers wait for a leader, or keep training as a branch (run.apart) that is merged by one of four rules (run.merge).
name: apart
run:
  recipe: off
  model: { preset: nano, width: 32, context: 32 }   # 35k parameters
  data: { shards: 8 }
  inner: { batch: 4 }
  outer: { bufferSize: 4, momentum: 0.5 }
  localSteps: 20                                    # a round takes a minute
  align: true                                       # otherwise peers that return stay out of step
  startPeers: 4
  replicas: 1                                       # the founder always leads
  validation: { everyVersions: 24, batches: 32 }
  stop: { minutes: 60 }
clusters: [{ name: home }, { name: away }]
devices: { secondsPerStep: [3, 3, 3, 3] }
peers:
  - { name: alice, cluster: home }
  - { name: bob, cluster: home }
  - { name: carol, cluster: away }
  - { name: dave, cluster: away }
sweep:
  seeds: [4, 5, 6]                                  # the limits of `auto` were chosen with 1, 2 and 3
  warmStart:
    run.stop: { steps: 1000 }
    run.outer: { method: sgd, learningRate: 1 }
    run.startPeers: 1
    peers: [{ name: alice, cluster: home }]
    devices.secondsPerStep: [3]
  except:
    - { parted: never, meanwhile: [auto, better, average, sum] }
    - { parted: 1 round, meanwhile: [better, average, sum] }      # too short to finish a round without a leader
  baseline: { parted: never, meanwhile: waits }
  quick:
    sweep.vary.swarm: null
    sweep.except: [{ parted: never, meanwhile: auto }, { parted: 1 round }, { meanwhile: [better, average, sum] }]
  vary:
    swarm:
      1 and 1:
        run.startPeers: 2
        run.outer.bufferSize: 2
        peers: [{ name: alice, cluster: home }, { name: carol, cluster: away }]
        devices.secondsPerStep: [3, 3]
      2 and 2: {}
      1 and 3:
        peers:
          - { name: alice, cluster: home }
          - { name: bob, cluster: away }
          - { name: carol, cluster: away }
          - { name: dave, cluster: away }
      4 and 4:
        run.startPeers: 8
        run.outer.bufferSize: 8
        devices.secondsPerStep: [3, 3, 3, 3, 3, 3, 3, 3]
        peers:
          - { name: alice, cluster: home }
          - { name: bob, cluster: home }
          - { name: erin, cluster: home }
          - { name: frank, cluster: home }
          - { name: carol, cluster: away }
          - { name: dave, cluster: away }
          - { name: grace, cluster: away }
          - { name: heidi, cluster: away }
    parted:
      never: {}
      1 round:
        faults: { kills: 0, pauses: 0, partitions: 0, parting: { cluster: away, afterSeconds: 120, forSeconds: 60 } }
      10 rounds:
        faults: { kills: 0, pauses: 0, partitions: 0, parting: { cluster: away, afterSeconds: 120, forSeconds: 600 } }
      50 rounds:
        faults: { kills: 0, pauses: 0, partitions: 0, parting: { cluster: away, afterSeconds: 120, forSeconds: 3000 } }
    meanwhile:
      waits: { run.apart: wait }
      auto: { run.apart: train, run.merge: auto }
      better: { run.apart: train, run.merge: better }
      average: { run.apart: train, run.merge: average }
      sum: { run.apart: train, run.merge: sum }
