# Does every added machine pay on swarms that nobody tuned for, and does the leader choose well? Each row is a drawn swarm.
#   skein lab field --corpus gcide.txt    # about half an hour on 2 free cores
# Figures are reported on these seeds. To choose a rule, take others, from 101 on.
name: field
run:
  recipe: auto
  model: { kind: llama, preset: nano, width: 64, context: 64 }   # 75k parameters
  validation: { batches: 64 }
  checkpoints: { everyVersions: 1000 }
  stop: { minutes: 1.2 }
devices:
  secondsPerStep: [0.07]                            # 0.09 s with Muon
  draw: { seed: 1, bytesPerSecond: [10e3, 1e6] }    # 0.1 to 10 bits for each parameter and step
sweep:
  seeds: [1]
  sooner: { axis: time, than: { the fastest machine: { swarm: alone, rule: default } } }
  except:
    - { swarm: alone, rule: [shared, separate, overlap, waiting] }
    - { swarm: [s1, s2, s3, s4, s5, s6, s7, s8, s9, s10, s11, s12, s13, s14, s15, s16, s17, s18, s19, s20, s21, s22, s23, s24],
        time: [eighth, quarter, half, double, fourfold, eightfold] }
  quick:
    run.stop.minutes: 0.3
    sweep.vary.swarm: { alone: { devices.draw: null, devices.count: 1, clusters: [{ name: home }] }, s1: {}, s2: { devices.draw.seed: 2 } }
    sweep.vary.rule: { default: {} }
    sweep.vary.time: { all: {}, quarter: { run.stop.minutes: 0.075 }, fourfold: { run.stop.minutes: 1.2 } }
    sweep.except: [{ swarm: [s1, s2], time: [quarter, fourfold] }]
  vary:
    swarm:
      alone: { devices.draw: null, devices.count: 1, clusters: [{ name: home }] }
      s1: { devices.draw.seed: 1 }
      s2: { devices.draw.seed: 2 }
      s3: { devices.draw.seed: 3 }
      s4: { devices.draw.seed: 4 }
      s5: { devices.draw.seed: 5 }
      s6: { devices.draw.seed: 6 }
      s7: { devices.draw.seed: 7 }
      s8: { devices.draw.seed: 8 }
      s9: { devices.draw.seed: 9 }
      s10: { devices.draw.seed: 10 }
      s11: { devices.draw.seed: 11 }
      s12: { devices.draw.seed: 12 }
      s13: { devices.draw.seed: 13 }
      s14: { devices.draw.seed: 14 }
      s15: { devices.draw.seed: 15 }
      s16: { devices.draw.seed: 16 }
      s17: { devices.draw.seed: 17 }
      s18: { devices.draw.seed: 18 }
      s19: { devices.draw.seed: 19 }
      s20: { devices.draw.seed: 20 }
      s21: { devices.draw.seed: 21 }
      s22: { devices.draw.seed: 22 }
      s23: { devices.draw.seed: 23 }
      s24: { devices.draw.seed: 24 }
    rule:
      default: {}
      shared: { run.inner.shareSteps: true }
      separate: { run.inner.shareSteps: false }
      overlap: { run.inner.overlap: true }
      waiting: { run.inner.overlap: false }
    time:
      all: {}
      eighth: { run.stop.minutes: 0.15 }
      quarter: { run.stop.minutes: 0.3 }
      half: { run.stop.minutes: 0.6 }
      double: { run.stop.minutes: 2.4 }
      fourfold: { run.stop.minutes: 4.8 }
      eightfold: { run.stop.minutes: 9.6 }
