// Draws the workers' rounds on a canvas, fast enough for hundreds of rows and thousands of bars several times a second.
import { type Bar, type Scale, strengthOf } from '../bars.js'
import { colour } from './colours.js'

export const rowHeight = 20
const font = '12px system-ui, sans-serif'
/** Average, in px. */
const letterWidth = 7
const maxNameWidth = 110

/** Width of the column with the workers' names, in px. */
export const namesWidth = (rows: readonly string[]): number =>
  Math.min(maxNameWidth, 14 + letterWidth * Math.max(...rows.map((name) => name.length)))

/** The visible part of the rows. */
interface Shown {
  readonly picked: Bar | null
  readonly scale: Scale
  /** Distance from the first row, in px. */
  readonly top: number
  readonly height: number
}

export function drawRounds(
  canvas: HTMLCanvasElement,
  rows: readonly string[],
  bars: readonly Bar[],
  { picked, scale, top, height }: Shown,
): void {
  const { left, right: width } = scale
  const isSeen = (row: number) => (row + 1) * rowHeight > top && row * rowHeight < top + height
  canvas.width = width * devicePixelRatio
  canvas.height = height * devicePixelRatio
  const pen = canvas.getContext('2d') as CanvasRenderingContext2D
  pen.scale(devicePixelRatio, devicePixelRatio)
  pen.translate(0, -top)
  pen.textBaseline = 'middle'
  const colours = {
    text: colour('text'),
    open: colour('open'),
    applied: colour('applied'),
    expired: colour('expired'),
  }
  pen.fillStyle = colours.text
  pen.font = font
  for (const [row, name] of rows.entries()) {
    if (!isSeen(row)) continue
    pen.fillText(name, 0, (row + 0.5) * rowHeight, left - 8)
  }
  for (const bar of bars) {
    if (!isSeen(bar.row)) continue
    const { outcome } = bar.round
    const [x, y, w, h] = [bar.left, bar.row * rowHeight + 2, bar.right - bar.left, rowHeight - 4]
    // A bar too narrow for an outline needs a stronger fill.
    pen.globalAlpha = w > 3 ? strengthOf(bar.round) : 0.8
    pen.fillStyle = colours[outcome]
    pen.fillRect(x, y, w, h)
    pen.globalAlpha = 1
    pen.strokeStyle = bar === picked ? colours.text : colours[outcome]
    pen.lineWidth = bar === picked ? 2 : 1
    // A dashed outline marks rounds that were not applied, for readers who cannot see the colours.
    pen.setLineDash(outcome === 'applied' ? [] : [4, 2])
    if (w > 3) pen.strokeRect(x + 0.5, y + 0.5, w - 1, h - 1)
    const words = wordsFor(bar, w - 8)
    if (words === undefined) continue
    pen.fillStyle = colours.text
    pen.fillText(words, x + 4, y + h / 2 + 0.5)
  }
}

/** The longest label that fits. */
function wordsFor({ round: { steps, shard } }: Bar, room: number): string | undefined {
  const all = [...(shard === null ? [] : [`${steps} of shard ${shard}`]), String(steps)]
  return all.find((words) => letterWidth * words.length <= room)
}
