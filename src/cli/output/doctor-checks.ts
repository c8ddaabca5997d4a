// Turns each fact found by `skein doctor` into one or more checks, with remedies.

import { isoMinute } from '../../base/iso-minute.js'
import { type Fact, type FactAbout, isProblem } from '../../peer/doctor/facts.js'
import { PLANNED_SHARE } from '../../training/engine/memory/available-memory.js'
import { otherBuilds } from '../../training/engine/torch/installation.js'
import { memoryBreakdown } from '../../views/format/engine-text.js'
import { bytes, clean, count, milliseconds, several } from '../../views/format/format.js'
import { textLines } from '../../views/terminal/corpus-text.js'
import { type Check, fail, pass, problem, skip, warn } from './doctor-check.js'
import * as joining from './join-checks.js'

/** Any earlier time means that the clock is wrong: this program did not exist then. */
const MIN_CLOCK_MS = Date.UTC(2026, 0, 1)

type Grader<Subject> = (fact: Subject) => Check | readonly Check[]

export const checksOf = (fact: Fact): readonly Check[] => [(graders[fact.about] as Grader<Fact>)(fact)].flat()

const graders: { readonly [About in Fact['about']]: Grader<FactAbout<About>> } = {
  node: nodeCheck,
  clock: ({ nowMs }) =>
    nowMs < MIN_CLOCK_MS
      ? warn(
          'clock',
          `set to ${isoMinute(nowMs)}, which is in the past`,
          'synchronise the clock with network time',
        )
      : pass('clock', `set to ${isoMinute(nowMs)}`),
  webrtc: ({ reason }) =>
    reason === null
      ? pass('webrtc', 'WebRTC works; peers behind routers use it to connect directly')
      : warn('webrtc', reason, 'install the native module, or use a relay, which works but is slower'),
  listen: ({ address, reason }) =>
    reason === null
      ? pass('listen', `can listen on ${address}`)
      : fail('listen', `cannot listen on ${address}: ${reason}`, listenRemedy),
  datagrams: ({ reason }) =>
    reason === null
      ? pass('udp', 'can send datagrams')
      : warn('udp', `cannot send datagrams: ${reason}`, 'allow UDP, which WebRTC and mDNS need'),
  mdns: mdnsCheck,
  upnp: upnpCheck,
  'gpu-machine': ({ system, hasGpu, nvidia }) => [
    pass('system', system),
    hasGpu
      ? pass('gpu', nvidia ?? 'nvidia-smi lists none; there may be one from another vendor')
      : fail(
          'gpu',
          'the system shows no GPU',
          "install the GPU's driver; in a container, pass the GPU to it",
        ),
  ],
  'gpu-engine': gpuEngineCheck,
  'trained-model': trainedModelCheck,
  unreadable: (fact) => problem(fact.name, fact.problem),
  file: ({ path, run, peers, clusters }) =>
    pass('file', `${path}: run ${run}, ${several(peers, 'peer')} in ${several(clusters, 'cluster')}`),
  ticket: joining.ticketCheck,
  relay: joining.relayCheck,
  'called-back': joining.reachableCheck,
  calls: joining.dialChecks,
  admission: joining.admissionCheck,
  version: joining.versionCheck,
  path: joining.pathCheck,
  speed: ({ echo }) =>
    isProblem(echo) ? { ...problem('speed', echo), ok: 'warn' } : joining.speedCheck(echo),
  leader: joining.leaderCheck,
  clocks: joining.clocksCheck,
  nat: joining.natCheck,
  model: (fact) =>
    fact.problem === null
      ? pass('model', `${fact.path} is the model of the run`)
      : problem('model', fact.problem),
  corpus: corpusCheck,
  engine: (fact) => [engineCheck(fact), ...gpuCheck(fact)],
  memory: memoryCheck,
  step: stepCheck,
  disk: diskCheck,
  skipped: ({ names, why }) => names.map((name) => skip(name, why)),
}

const listenRemedy =
  'stop the program that uses the port, or choose an address of this machine with a free port with --listen (port 0 takes any)'

function nodeCheck({ version, least }: FactAbout<'node'>): Check {
  const numbers = (text: string) => text.split('.').map(Number)
  const [own, needed] = [numbers(version), numbers(least)]
  const at = needed.findIndex((number, place) => number !== (own[place] ?? 0))
  const isOldEnough = at < 0 || (own[at] ?? 0) > needed[at]
  return isOldEnough
    ? pass('node', `Node ${version}; needs ${least} or newer`)
    : fail('node', `Node ${version} is too old; needs ${least} or newer`, 'install a newer version of Node')
}

function mdnsCheck({ heard, staysHere }: FactAbout<'mdns'>): Check {
  return 'ms' in heard
    ? pass(
        'mdns',
        `this machine receives its own multicast after ${milliseconds(heard.ms)}; ${staysHere ? 'give a ticket or --listen to test the network, too' : 'switches may still block it'}`,
      )
    : warn(
        'mdns',
        `this machine does not receive its own multicast: ${heard.reason}`,
        'allow UDP port 5353 to 224.0.0.251; otherwise, peers on this network need an address or a ticket to find each other',
      )
}

function upnpCheck({ found, isPrivate }: FactAbout<'upnp'>): Check {
  const otherwise =
    'forward a port on the router yourself and announce it with --announce, or use a relay with --relay'
  if ('reason' in found)
    return warn('upnp', `no router forwards ports with UPnP (gateway version 2): ${found.reason}`, otherwise)
  const what = `the router at ${clean(found.router)} forwards ports with UPnP; its external address is ${clean(found.outside)}`
  return isPrivate
    ? warn('upnp', `${what}, so it is behind another router`, otherwise)
    : pass('upnp', `${what}; start peers here with --upnp`)
}

function corpusCheck({ state }: FactAbout<'corpus'>): Check {
  switch (state.kind) {
    case 'wrong':
      return problem('corpus', state.problem)
    case 'from-members':
      return pass(
        'corpus',
        `${count(state.tokens)} tokens, which members provide (${bytes(2 * state.tokens)})`,
      )
    case 'read': {
      const { look, source, trainTokens, heldOutTokens } = state
      if (look === null)
        return pass(
          'corpus',
          `${clean(source)}: ${count(trainTokens)} tokens to train on, ${count(heldOutTokens)} held out`,
        )
      const what = textLines({ ...look, warnings: [] }, true).join('\n')
      return look.warnings.length === 0 ? pass('corpus', what) : warn('corpus', what, look.warnings.join(' '))
    }
  }
}

function engineCheck({ engine }: FactAbout<'engine'>): Check {
  if (isProblem(engine)) return problem('engine', engine)
  const { name, reason, threads, parameters, warnings } = engine
  const what = `${name} on ${several(threads, 'thread')} for ${count(parameters)} parameters: ${reason}`
  return warnings.length === 0
    ? pass('engine', what)
    : warn('engine', `${what}; ${warnings.join('; ')}`, 'use --engine to choose an engine that works')
}

/** Why the GPU is not used; nothing if it is, or if there is none. */
function gpuCheck({ engine }: FactAbout<'engine'>): Check[] {
  if (isProblem(engine) || engine.idleGpu === undefined) return []
  const { engine: name, why, remedy } = engine.idleGpu
  return [warn('gpu', `there is a GPU, but ${name} cannot use it: ${why}`, remedy)]
}

function trainedModelCheck({ place, parameters, baseBits }: FactAbout<'trained-model'>): Check {
  const what = `${clean(place)} has ${count(parameters)} parameters; skein up finetune trains adapters for it`
  return baseBits === 16
    ? pass('model', what)
    : warn(
        'model',
        `${what}, but its base does not fit in 16 bits`,
        `add --set run.adapter.baseBits=${baseBits}, as the checks below assume`,
      )
}

function memoryCheck({ plan }: FactAbout<'memory'>): Check {
  const { total, available, rows, microBatch } = plan
  const needs = `training and holding the run's state need ${bytes(Math.round(total))}, with ${microBatch} of ${rows} sequences at once${plan.recomputes ? ' and activation checkpointing' : ''}`
  const has =
    available === null
      ? 'the device does not report how much it has'
      : `${bytes(Math.round(available))} available`
  const what = `${needs}; ${has}; planned: ${memoryBreakdown(plan)}`
  return available === null || total <= available
    ? pass('memory', what)
    : fail('memory', what, 'join with --role worker, or close other programs')
}

function stepCheck({ stepsPerSecond, batch, tokens }: FactAbout<'step'>): Check {
  if (isProblem(stepsPerSecond)) return problem('step', stepsPerSecond)
  const hourly =
    tokens === undefined
      ? ''
      : `: about ${count(Number((3600 * stepsPerSecond * tokens).toPrecision(2)))} tokens an hour`
  return pass('step', `${stepsPerSecond.toPrecision(3)} steps per second, with batches of ${batch}${hourly}`)
}

function diskCheck({ folder, space }: FactAbout<'disk'>): Check {
  if (isProblem(space)) return problem('disk', space)
  const { freeBytes, neededBytes, keeps } = space
  const what = `${folder} has ${bytes(freeBytes)} free; a replica writes up to ${bytes(neededBytes)} (${keeps})`
  return neededBytes <= freeBytes
    ? pass('disk', what)
    : fail('disk', what, 'free some space, or choose another folder with --out')
}

/** Bytes allowed for the scratch space of GPU libraries, which is large compared with the trial's model. */
const WORKSPACE = 100e6

/** Grades the trial of a GPU engine. A missing engine is only a warning, because one working engine is enough. */
export function gpuEngineCheck({ engine, trial }: FactAbout<'gpu-engine'>): Check {
  if (isProblem(trial)) return warn(engine, trial.what, trial.remedy)
  const { description, isOnCpu, checks, stepMs, memory } = trial
  const failures = checks.flatMap(({ what, failure }) => (failure === null ? [] : `${what}: ${failure}`))
  if (stepMs === null)
    return fail(
      engine,
      failures.join('; '),
      'use another engine, and submit this report with the issue form "GPU report"',
    )
  const [own, cpu] = stepMs
  const what = [
    ...(description === '' ? [] : [description]),
    `correct for ${checks.map((check) => check.what).join(', ')}`,
    ...(memory === null || isOnCpu
      ? []
      : [
          `${bytes(memory.planned)} of memory planned, ${memory.used === null ? 'but the GPU does not report its use' : `${bytes(memory.used)} used`}`,
        ]),
    `a step takes ${milliseconds(own)}, and ${milliseconds(cpu)} on onnx-cpu`,
  ].join('; ')
  if (memory !== null && (memory.used ?? 0) * PLANNED_SHARE > memory.planned + WORKSPACE)
    return warn(
      engine,
      what,
      'the plan is too low, so leave more room with --max-memory, and submit this report with the issue form "GPU report"',
    )
  return isOnCpu
    ? warn(engine, what, engine === 'torch' ? otherBuilds : 'install its build for CUDA')
    : pass(engine, what)
}
