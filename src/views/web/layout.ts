// Positions of clusters and their peers on the live page, with as many clusters side by side as fit.

import type { PeerNode } from './connections.js'
import { naturally } from './order.js'

export interface PlacedNode extends PeerNode {
  readonly x: number
  readonly y: number
}

export interface Box {
  readonly cluster: string
  readonly x: number
  readonly y: number
  readonly width: number
  readonly height: number
}

export interface Layout {
  readonly height: number
  readonly boxes: readonly Box[]
  /** By name. */
  readonly spots: ReadonlyMap<string, PlacedNode>
  /** Whether there is room for the peers' names. */
  readonly hasNames: boolean
}

/** px */
const minWidth = 150
const gap = 12
/** Beside a ring, for names. */
const margin = 38
export const nameHeight = 17
const labelHeight = 28
/** Distance between peers when there are too many to show names. */
const pitch = 18
/** The most peers of one cluster that are drawn in a ring, with names. */
const maxNamed = 10

/** @param width available px */
export function layoutOf(places: readonly PeerNode[], width: number): Layout {
  const byName = places.toSorted((a, b) => naturally(a.name, b.name))
  const inCluster = Map.groupBy(byName, ({ cluster }) => cluster)
  const clusters = [...inCluster.keys()].sort(naturally)
  const most = Math.max(0, ...[...inCluster.values()].map(({ length }) => length))
  const hasNames = most <= maxNamed
  const fullRadius = 26 + 9 * most
  const wanted = hasNames && most > 1 ? 2 * (fullRadius + margin) : minWidth
  const columns = Math.max(1, Math.min(clusters.length, Math.floor((width + gap) / (wanted + gap))))
  const boxWidth = (width - gap * (columns - 1)) / columns
  const inRow = Math.max(1, Math.floor((boxWidth - pitch) / pitch))
  const radius = most < 2 ? 0 : Math.min(boxWidth / 2 - margin, fullRadius)
  const boxHeight = labelHeight + (hasNames ? 2 * radius + 64 : Math.ceil(most / inRow) * pitch + pitch)

  const boxes = clusters.map((cluster, at) => ({
    cluster,
    x: (at % columns) * (boxWidth + gap),
    y: Math.floor(at / columns) * (boxHeight + gap),
    width: boxWidth,
    height: boxHeight,
  }))
  const spots = boxes.flatMap(({ cluster, x, y }, boxIndex) =>
    (inCluster.get(cluster) ?? []).map((place, at, { length }): PlacedNode => {
      if (!hasNames)
        return {
          ...place,
          x: x + pitch * (1 + (at % inRow)),
          y: y + labelHeight + pitch * (0.5 + Math.floor(at / inRow)),
        }
      // Each ring is rotated a little more. Otherwise lines would run through peers that they do not connect.
      const angle = (2 * Math.PI * at) / length - Math.PI / 2 + boxIndex / 3
      const reach = length === 1 ? 0 : radius
      return {
        ...place,
        x: x + boxWidth / 2 + reach * Math.cos(angle),
        y: y + labelHeight + 20 + radius + reach * Math.sin(angle),
      }
    }),
  )
  const rows = Math.ceil(clusters.length / columns)
  return {
    height: rows * (boxHeight + gap) - gap,
    boxes,
    spots: new Map(spots.map((spot) => [spot.name, spot])),
    hasNames,
  }
}

/** The stretch under a peer in which its name touches neither another name nor the edge of its cluster. */
export function roomForName(spot: PlacedNode, { spots, boxes }: Layout): { x: number; width: number } {
  const box = boxes.find(({ cluster }) => cluster === spot.cluster)!
  const beside = [...spots.values()].filter(
    (other) => other !== spot && Math.abs(other.y - spot.y) < 2 * nameHeight,
  )
  const half = Math.min(
    spot.x - box.x,
    box.x + box.width - spot.x,
    ...beside.map(({ x }) => Math.abs(x - spot.x) / 2),
  )
  return { x: spot.x - half, width: 2 * half }
}
