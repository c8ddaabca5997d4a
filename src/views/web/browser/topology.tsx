// Draws clusters, their peers, and the connections of this machine's peers.
import { bytes, milliseconds } from '../../format/numbers.js'
import type { SwarmState } from '../../state/swarm-state.js'
import type { Connections, Link } from '../connections.js'
import { layoutOf, nameHeight, type PlacedNode, roomForName } from '../layout.js'
import { useWidth } from './sizes.js'
import { type Column, Table } from './table.js'

interface TopologyOptions {
  readonly standings: Connections
  readonly state: SwarmState
}

/** Beyond this number, lines are drawn thin so that they don't hide the peers. */
const maxStrong = 60

export function Topology({ standings: { places, ways }, state }: TopologyOptions) {
  const [box, width] = useWidth<HTMLDivElement>()
  const layout = layoutOf(places, width)
  const { height, boxes, spots, hasNames } = layout
  const rank = ({ name, isHere }: PlacedNode): string => {
    if (!isHere) return 'gone'
    return name === state.leader ? 'leader' : ''
  }
  return (
    <div ref={box}>
      {places.length === 0 ? (
        <p class="none">No peer on this machine has reported its connections yet.</p>
      ) : (
        width > 0 && (
          <svg
            width={width}
            height={height}
            role="img"
            aria-label="peers by cluster; the table lists their connections"
          >
            {boxes.map(({ cluster, x, y, width, height }) => (
              <rect key={cluster} x={x} y={y} width={width} height={height} rx={8} />
            ))}
            <g class={ways.length > maxStrong ? 'ways many' : 'ways'}>
              {ways.map((way) => (
                <Line key={way.between.join(' ')} way={way} spots={spots} />
              ))}
            </g>
            {boxes.map(({ cluster, x, y, width }) => (
              <Label key={cluster} text={cluster} x={x + 10} y={y + 6} width={width - 20} />
            ))}
            {[...spots.values()].map((spot) => (
              <g key={spot.name} class={`peer ${rank(spot)}`}>
                <title>{spot.name}</title>
                <circle cx={spot.x} cy={spot.y} r={hasNames ? 7 : 5} />
                {hasNames && <Label text={spot.name} y={spot.y + 9} {...roomForName(spot, layout)} />}
              </g>
            ))}
          </svg>
        )
      )}
      {places.length > 0 && (
        <p class="key">
          <span>
            <i class="dot leader" /> leads the run
          </span>
          {places.some(({ isHere }) => !isHere) && (
            <span>
              <i class="dot gone" /> gone
            </span>
          )}
        </p>
      )}
      {ways.length > 0 && <Table label="connections" columns={columns} rows={ways.slice(0, maxRows)} />}
    </div>
  )
}

interface LineOptions {
  readonly way: Link
  readonly spots: ReadonlyMap<string, PlacedNode>
}

function Line({ way: { between, kind }, spots }: LineOptions) {
  const [from, to] = between.map((name) => spots.get(name))
  if (from === undefined || to === undefined) return null
  return <line class={kind} x1={from.x} y1={from.y} x2={to.x} y2={to.y} />
}

/** Unlike text in SVG, it can end in an ellipsis. */
const Label = ({ text, ...place }: { readonly text: string } & Record<'x' | 'y' | 'width', number>) => (
  <foreignObject {...place} height={nameHeight}>
    <div class="label" title={text}>
      {text}
    </div>
  </foreignObject>
)

const pathLabels: Record<Link['kind'], string> = {
  lan: 'LAN',
  direct: 'direct',
  punched: 'hole-punched',
  relayed: 'relayed',
}

/** Only the busiest connections are listed. */
const maxRows = 100

const columns: readonly Column<Link>[] = [
  { title: 'between', cell: ({ between }) => between.join(' – ') },
  { title: 'path', cell: ({ kind }) => pathLabels[kind] },
  { title: 'round trip', cell: ({ roundTripMs }) => (roundTripMs === null ? '' : milliseconds(roundTripMs)) },
  {
    title: 'busiest second',
    hint: 'the most bytes in any second of the last minute, in both directions together',
    cell: ({ busiestSecond }) => (busiestSecond === null ? '' : bytes(busiestSecond)),
  },
]
