// The plots of a report, as Vega-Lite specifications. Colours and fonts come from the theme.
import type { TopLevelSpec } from 'vega-lite'
import { bytes } from '../../views/format/format.js'
import type { Amount } from '../experiments/curve.js'
import type { LossPoint } from './losses.js'
import type { TrainedRound } from './rounds.js'
import { peerRing, type Topology } from './topology.js'

export interface Chart {
  /** Name of the file, without its extension. */
  readonly name: string
  readonly title: string
  readonly spec: TopLevelSpec
}

/** Data of one method or run, in one of several panels. */
export interface Series<What> {
  readonly method: string
  /** What the lines in a panel have in common; empty if there is only one panel. */
  readonly panel: string
  readonly of: What
}

const amountTitles: Readonly<Record<Amount, string>> = {
  updates: 'local updates',
  tokens: 'tokens',
  seconds: 'seconds',
  bytes: 'bytes of contributions',
}

const [plotWidth, plotHeight] = [380, 240]

/** The place of a change in a run. */
export interface Mark {
  readonly x: number
  readonly label: string
}

/** @param whatLoss name of the loss */
export function lossChart(
  lines: readonly Series<readonly LossPoint[]>[],
  amount: Amount,
  marks: readonly Mark[],
  whatLoss = 'validation loss',
): Chart {
  const values = lines.flatMap(({ method, panel, of }) => of.map((point) => ({ method, panel, ...point })))
  const highestStart = Math.max(...lines.flatMap(({ of }) => of[0]?.mean ?? []))
  const isAnyLower = values.some(({ mean }) => mean < highestStart)
  const x = {
    field: 'x',
    type: 'quantitative',
    title: amountTitles[amount],
    axis: { labelExpr: "format(datum.value, '~s')" },
  } as const
  // Anything above the highest starting value is cut off; otherwise, a diverging run would flatten all other lines.
  const scale = isAnyLower ? { zero: false, domainMax: highestStart } : { zero: false }
  const y = (field: 'mean' | 'low') =>
    ({ field, type: 'quantitative', title: `${whatLoss}, nats`, scale }) as const
  const color = colorsOf(lines)
  return {
    name: `loss-by-${amount}`,
    title: `${whatLoss[0].toUpperCase()}${whatLoss.slice(1)} against ${amountTitles[amount]}`,
    spec: inPanels(values, {
      width: plotWidth,
      height: plotHeight,
      layer: [
        {
          mark: { type: 'area', opacity: 0.18, clip: true },
          encoding: { x, y: y('low'), y2: { field: 'high' }, color },
        },
        { mark: { type: 'line', clip: true }, encoding: { x, y: y('mean'), color } },
        ...(marks.length === 0
          ? []
          : [
              { mark: { type: 'rule', strokeDash: [4, 4], color: 'gray' }, encoding: { x } },
              { mark: { type: 'text', y: -6 }, encoding: { x, text: { field: 'label' } } },
            ].map((layer) => ({ ...layer, data: { values: marks } }))),
      ],
    }),
  }
}

export function stalenessChart(shares: readonly Series<readonly number[]>[]): Chart {
  const values = shares.flatMap(({ method, panel, of }) =>
    of.map((share, staleness) => ({ method, panel, share, staleness })),
  )
  return {
    name: 'staleness',
    title: 'How stale contributions were when they were applied',
    spec: inPanels(values, {
      width: plotWidth,
      height: plotHeight / 2,
      mark: 'bar',
      encoding: {
        x: {
          field: 'staleness',
          type: 'ordinal',
          title: 'versions applied in the meantime',
          axis: { labelAngle: 0 },
        },
        xOffset: { field: 'method', sort: methodsOf(shares) },
        y: { field: 'share', type: 'quantitative', title: 'share', axis: { format: '%' } },
        color: colorsOf(shares),
      },
    }),
  }
}

/** Maximum number of rounds per worker that can be told apart. */
const roundsShown = 24

/** The first rounds as bars, from the assignment until the contribution arrived. */
export function timelineChart(name: string, whose: string, rounds: readonly TrainedRound[]): Chart {
  const workers = new Set(rounds.map(({ worker }) => worker))
  const shown = rounds.slice(0, roundsShown * workers.size)
  const some = shown.length < rounds.length ? `, the first ${shown.length} of ${rounds.length} rounds` : ''
  const y = { field: 'worker', type: 'nominal', title: null } as const
  const outcomes = { domain: ['applied', 'not applied'], range: [0.85, 0.2] }
  const toldByLeader = {
    color: { field: 'shard', type: 'nominal', title: 'shard' },
    opacity: {
      field: 'outcome',
      type: 'ordinal',
      title: null,
      scale: outcomes,
    },
  } as const
  return {
    name,
    title: `Who trained what, and when: ${whose}${some}`,
    spec: {
      data: { values: shown.map((round) => ({ ...round, outcome: outcomeOf(round) })) },
      width: 2 * plotWidth,
      height: { step: 22 },
      layer: [
        {
          mark: { type: 'bar', height: { band: 0.8 }, stroke: 'white', strokeWidth: 1 },
          encoding: {
            y,
            x: { field: 'from', type: 'quantitative', title: 'seconds since the first assignment' },
            x2: { field: 'to' },
            ...(rounds.some(({ shard }) => shard !== null) && toldByLeader),
          },
        },
      ],
    },
  }
}

const outcomeOf = ({ staleness }: TrainedRound): string => (staleness === null ? 'not applied' : 'applied')

/** Space around a cluster for its peers and all names. */
const clusterMargin = peerRing + 0.3
/** Distance in pixels from the centre of a cluster to the centre of the plot. */
const clusterDistance = 130

type Coordinates = { readonly x: number; readonly y: number }

/** The peers around their clusters, sized by their share of the local steps. */
export function topologyChart({ clusters, peers }: Topology): Chart {
  const line = (a: Coordinates, b: Coordinates) => ({ x: a.x, y: a.y, x2: b.x, y2: b.y })
  const lines = clusters.flatMap((cluster, at) => [
    ...clusters.slice(at + 1).map((other) => line(cluster, other)),
    ...peers.filter((peer) => peer.cluster === cluster.name).map((peer) => line(cluster, peer)),
  ])
  const along = (field: 'x' | 'y') => {
    const places = clusters.map((cluster) => cluster[field])
    const domain = [Math.min(...places) - clusterMargin, Math.max(...places) + clusterMargin]
    const size = clusterDistance * (domain[1] - domain[0])
    return {
      size,
      place: { field, type: 'quantitative', axis: null, scale: { domain, nice: false } } as const,
    }
  }
  const [across, up] = [along('x'), along('y')]
  const places = { x: across.place, y: up.place }
  return {
    name: 'topology',
    title: 'Clusters, with peers sized by their share of the local steps',
    spec: {
      width: across.size,
      height: up.size,
      view: { stroke: null },
      layer: [
        {
          data: { values: lines },
          mark: { type: 'rule', opacity: 0.25, strokeWidth: 2 },
          encoding: { ...places, x2: { field: 'x2' }, y2: { field: 'y2' } },
        },
        {
          data: { values: peers.map((peer) => ({ ...peer, role: peer.leads ? 'last leader' : 'worker' })) },
          mark: { type: 'circle', opacity: 1 },
          encoding: {
            ...places,
            size: {
              field: 'share',
              type: 'quantitative',
              legend: null,
              scale: { domainMin: 0, range: [20, 900] },
            },
            color: { field: 'role', type: 'nominal', title: null },
          },
        },
        {
          data: { values: [...peers] },
          mark: { type: 'text', dy: 24 },
          encoding: { ...places, text: { field: 'name' } },
        },
        {
          data: { values: clusters.map((cluster) => ({ ...cluster, text: clusterText(cluster) })) },
          mark: { type: 'text', dy: -clusterDistance * (clusterMargin - 0.1) },
          encoding: { ...places, text: { field: 'text' } },
        },
      ],
    },
  }
}

const clusterText = ({ name, bytes: sent }: Topology['clusters'][number]): string =>
  sent === 0 ? name : `${name}, ${bytes(sent)} to others`

const methodsOf = (all: readonly Series<unknown>[]): string[] => [...new Set(all.map(({ method }) => method))]

/** Gives each method the same colour in every plot, in the order of the table. */
function colorsOf(all: readonly Series<unknown>[]) {
  const domain = methodsOf(all)
  // The theme has ten colours.
  const scale = domain.length > 10 ? { domain, scheme: 'tableau20' } : { domain }
  // A single colour needs no legend, which leaves more room for the plot.
  const legend = domain.length > 1 ? { symbolOpacity: 1 } : null
  return { field: 'method', type: 'nominal', title: null, scale, legend } as const
}

/** Arranges one plot per panel in a grid; a single panel needs none. */
function inPanels(values: readonly { readonly panel: string }[], spec: object): TopLevelSpec {
  const data = { values: [...values] }
  const panels = [...new Set(values.map(({ panel }) => panel))]
  if (panels.length < 2) return { data, ...spec } as TopLevelSpec
  return {
    data,
    columns: 2,
    facet: { field: 'panel', type: 'nominal', title: null, sort: panels },
    spec,
    resolve: { scale: { x: 'independent', xOffset: 'independent' } },
  } as TopLevelSpec
}
