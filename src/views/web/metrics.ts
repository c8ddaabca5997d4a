// The current state of a run as Prometheus metrics; for names see https://prometheus.io/docs/practices/naming
import { Counter, collectDefaultMetrics, Gauge, Registry } from 'prom-client'
import { type PeerView, takesPart } from '../state/peer-view.js'
import type { SwarmState } from '../state/swarm-state.js'

export interface Metrics {
  readonly type: string
  /** In the text format of Prometheus. */
  text(): Promise<string>
}

/** @param state returns the state at the time of a request */
export function metricsOf(state: () => SwarmState): Metrics {
  const registry = new Registry()
  collectDefaultMetrics({ register: registry })

  /** A metric of the whole run. It is left out while it has no value. */
  const ofRun = (name: string, help: string, value: (state: SwarmState) => number | undefined) =>
    new Gauge({
      name,
      help,
      registers: [registry],
      collect() {
        const now = value(state())
        // Otherwise it would be reported as 0, which is a possible loss.
        if (now === undefined) this.remove()
        else this.set(now)
      },
    })
  ofRun('skein_version', 'Outer steps taken.', ({ version }) => version)
  ofRun('skein_term', 'Term of the latest leader.', ({ term }) => term)
  ofRun(
    'skein_training_loss_nats',
    'Mean loss of the latest applied round, per token.',
    ({ training }) => training.at(-1)?.loss,
  )
  ofRun(
    'skein_validation_loss_nats',
    'Latest validation loss, per token.',
    ({ validation }) => validation.at(-1)?.loss,
  )

  const ofPeers = (name: string, help: string, value: (peer: PeerView, state: SwarmState) => number | null) =>
    new Gauge({
      name,
      help,
      labelNames: ['peer', 'cluster'],
      registers: [registry],
      collect() {
        this.reset()
        for (const peer of state().peers.filter(takesPart)) {
          const now = value(peer, state())
          if (now !== null) this.set({ peer: peer.name, cluster: peer.cluster ?? '' }, now)
        }
      },
    })
  ofPeers('skein_peer_leads', '1 for the leader.', ({ name }, { leader }) => Number(name === leader))
  ofPeers('skein_peer_steps_per_second', 'Local steps per second.', ({ speed }) => speed)
  ofPeers('skein_peer_assigned_steps', 'Local steps in the latest round.', ({ assigned }) => assigned ?? 0)
  ofPeers(
    'skein_peer_staleness_versions',
    'Versions that the latest applied contribution missed.',
    ({ staleness }) => staleness,
  )

  /** A counter whose value is kept elsewhere. */
  const counted = (
    name: string,
    help: string,
    label: 'purpose' | null,
    amounts: (peer: PeerView) => Readonly<Record<string, number>>,
  ) =>
    new Counter({
      name,
      help,
      labelNames: ['peer', 'cluster', ...(label === null ? [] : [label])],
      registers: [registry],
      collect() {
        this.reset()
        for (const peer of state().peers.filter(takesPart))
          for (const [kind, amount] of Object.entries(amounts(peer)))
            this.inc(
              { peer: peer.name, cluster: peer.cluster ?? '', ...(label !== null && { [label]: kind }) },
              amount,
            )
      },
    })
  counted('skein_peer_contributions_total', 'Contributions applied.', null, ({ contributions }) => ({
    contributions,
  }))
  counted('skein_peer_sent_bytes_total', 'Bytes sent, by purpose.', 'purpose', ({ bytesSent }) => bytesSent)
  counted(
    'skein_peer_received_bytes_total',
    'Bytes received, by purpose.',
    'purpose',
    ({ bytesReceived }) => bytesReceived,
  )

  return { type: registry.contentType, text: () => registry.metrics() }
}
