// How each feature is turned on, and how a run shows that it acted. The same for simulated and real peers.

import assert from 'node:assert/strict'
import { Contributions } from '../../../src/peer/runtime/contributions.js'
import { ReplicaDuties } from '../../../src/peer/runtime/replica-duties.js'
import {
  type Assignment,
  type Entry,
  type EntryOf,
  verdictsOf,
} from '../../../src/protocol/core/ledger/entries.js'
import { type Part, partsOf } from '../../../src/protocol/core/ledger/manifest.js'
import type { Manifest } from '../../../src/protocol/core/messages.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import type { FeatureId } from '../../../src/protocol/swarmfile/features.js'
import { rulesAmong } from '../../protocol/swarmfile/pairs.js'

export const settings: Partial<Record<FeatureId, readonly string[]>> = {
  recipe: ['recipe=auto'],
  private: ['data.at=home', 'data.leastTokens=1'],
  loop: ['model={kind: loop}'],
  transformers: ['model={kind: transformers}'],
  adapters: ['adapter.rank=2'],
  apart: ['apart=train', 'merge=average'],
  fragments: ['fragments.count=2'],
  ahead: ['roundsAhead=1'],
  // In a run of unknown length, equal machines keep whole batches.
  split: ['inner.split=true', 'stop={steps: 160}'],
  overlap: ['inner.overlap=true'],
  sharedSteps: ['inner.shareSteps=true', 'outer.aggregate=true'],
  replay: ['inner.replay=1'],
  downlink: ['compression.downlink=int8'],
  gradient: ['inner.method=gradient', 'localSteps=1'],
  aggregate: ['outer.aggregate=true'],
}

/** Rank 2 on the seven linear layers in each of the base's two blocks. */
const adapterParameters = 2 * 2 * (2 * (32 + 32) + 2 * (32 + 16) + 3 * (32 + 88))

/**
 * `worker` is the peer whose rounds count: it is not a replica, and in a run with tabs it is the tab. `faulty` negates
 * its updates, and `holder` does not train.
 */
const signs: Partial<Record<FeatureId, (run: Evidence) => boolean>> = {
  recipe: (run) =>
    run.entries('tune').length > 0 &&
    run.rounds.some(({ plan }) => plan !== undefined) &&
    run.rounds.some(({ plan }) => plan?.forMs !== undefined) !== run.has('private', 'ahead', 'gradient') &&
    run.applied.some(({ tuned }) => tuned !== undefined) !== run.has('fragments', 'gradient'),
  private: (run) => run.entries('validate').some(({ homes = [] }) => homes.length > 1),
  loop: ({ engine }) => engine.includes('your program'),
  transformers: ({ engine }) => engine.includes('transformers'),
  adapters: ({ parameters }) => parameters === adapterParameters,
  tabs: ({ engine }) => engine.includes('onnx-wasm'),
  holders: (run) =>
    run.reports.some((one) => one.peer === 'holder' && one.type === 'digest' && one.version > 4) &&
    run.entries('assign').every(({ assignment }) => assignment.worker !== run.idOf('holder')),
  apart: (run) => run.entries('apply').some(({ apart }) => apart !== undefined),
  fragments: ({ applied }) => [0, 1].every((at) => applied.some(({ fragment }) => fragment === at)),
  ahead: ({ rounds }) => rounds.some(({ after }) => after !== null),
  probes(run) {
    const isRefused = run
      .entries('refuse')
      .some(({ worker, reason }) => worker === run.idOf('faulty') && /differs from the others/.test(reason))
    const isReported = run.reports.some(
      (one) => one.type === 'warning' && / of faulty point/.test(one.message),
    )
    return isRefused || (run.isOff('probes') && isReported)
  },
  best: (run) => run.entries('validate').some(({ candidate }) => candidate !== undefined),
  // Real speeds vary, and a tab that happens to be the fastest keeps a whole batch.
  split: ({ reports, has }) =>
    reports
      .flatMap((one) => (one.type === 'applied' ? [one, ...(one.parts ?? [])] : []))
      .some((one) => (one.worker === 'worker' || has('tabs')) && (one.batchShare ?? 1) < 1),
  // A loop takes steps ahead without being asked.
  overlap: (run) =>
    run.rounds.some(({ plan }) => plan?.ahead !== undefined) &&
    (run.has('loop') || run.parts.some(({ aheadMs = 0 }) => aheadMs > 0)),
  sharedSteps: (run) =>
    run.has('tabs') || run.parts.some(({ shared }) => shared !== undefined && !shared.isBroken),
  replay: ({ hasReplayed }) => hasReplayed,
  downlink: ({ rounds }) => rounds.filter(({ broadcast }) => broadcast !== undefined).length > 1,
  gradient: ({ applied }) =>
    applied.every(({ steps, learningRate = 1, tuned }) => steps === 1 && learningRate <= 0.002 && !tuned),
  aggregate(run) {
    const teams = run
      .entries('apply')
      .map(verdictsOf)
      .filter(({ length }) => length > 1)
    const own = teams.flat().filter(({ worker }) => worker === run.idOf('worker'))
    return run.has('tabs')
      ? teams.length > 0 && own.length === 0
      : new Set(own.map(({ assignment }) => assignment)).size > 2
  },
}

export class Evidence {
  reports: (Report & { readonly peer: string })[] = []
  engine = ''
  parameters = 0
  hasReplayed = false
  #entries: Entry[] = []
  #manifests: Manifest[] = []

  constructor(readonly ids: readonly FeatureId[]) {}

  /** Collects what the replicas in this process store and receive. */
  watch(): void {
    const [entries, manifests] = [this.#entries, this.#manifests]
    const [{ persist }, { arrived }] = [ReplicaDuties.prototype, Contributions.prototype]
    ReplicaDuties.prototype.persist = function (effect) {
      entries.push(...effect.entries)
      persist.call(this, effect)
    }
    Contributions.prototype.arrived = function (from, manifest, payload) {
      manifests.push(manifest)
      return arrived.call(this, from, manifest, payload)
    }
    this.close = () => {
      ReplicaDuties.prototype.persist = persist
      Contributions.prototype.arrived = arrived
    }
  }

  close = (): void => {}

  has = (...any: FeatureId[]): boolean => any.some((id) => this.ids.includes(id))
  isOff = (id: FeatureId): boolean => rulesAmong(this.ids, 'disables').some(({ of }) => of === id)
  idOf = (name: string) => this.entries('admit').find((entry) => entry.name === name)?.peer

  entries<Kind extends Entry['kind']>(kind: Kind): EntryOf<Kind>[] {
    return this.#entries.filter((entry): entry is EntryOf<Kind> => entry.kind === kind)
  }

  /** The worker's contributions that were applied, each once. */
  get applied(): readonly EntryOf<'apply'>[] {
    const id = this.idOf('worker')
    const own = this.entries('apply')
      .flatMap(verdictsOf)
      .filter((entry) => entry.kind === 'apply')
      .filter(({ worker }) => worker === id)
    return [...new Map(own.map((entry) => [entry.assignment, entry])).values()]
  }

  get rounds(): readonly Assignment[] {
    const all = this.entries('assign').map(({ assignment }) => assignment)
    return this.applied.flatMap(
      ({ assignment, worker }) => all.find((one) => one.id === assignment && one.worker === worker) ?? [],
    )
  }

  /** What the worker said about its rounds, also through the head of its team. */
  get parts(): readonly Part[] {
    const own = this.applied.map(({ assignment }) => assignment)
    return this.#manifests.flatMap(partsOf).filter(({ assignment }) => own.includes(assignment))
  }

  /** The features that did not act, or acted although the table says that they are off. */
  lacking(ids = this.ids): readonly string[] {
    if (this.applied.length < 4) return ['contributions of the worker']
    return ids.filter(
      (id) => (signs[id] ?? assert.fail(`how does ${id} show in a run?`))(this) === this.isOff(id),
    )
  }
}
