// The document mask, with which a token attends only to its own document. Each window of text becomes a packed row, in
// which the documents are as separate as conversations are, so every engine supports it.

import type { DataLoader } from './batches.js'
import { flatBatch, packedRow, type RowSize, rowsOfBatch } from './packed-row.js'

export const maskedRowSize = (context: number): RowSize => ({ slots: context, targets: context })

/** Splits a window at each end token, which is the last target of one document and the first input of the next. */
function documentsIn(window: Int32Array, endToken: number): Int32Array[] {
  const documents: Int32Array[] = []
  let start = 0
  for (let at = 1; at < window.length; at++) {
    if (window[at] !== endToken && at < window.length - 1) continue
    documents.push(window.subarray(start, at + 1))
    start = at
  }
  return documents
}

/** Wraps a loader of plain text so that it returns the same targets in packed rows. */
export function withDocumentMask(data: DataLoader, context: number, endToken: number): DataLoader {
  const split = (batch: Int32Array) =>
    rowsOfBatch(batch, context + 1).map((row) => documentsIn(row, endToken))
  const pack = (batch: Int32Array) =>
    flatBatch(split(batch).map((row) => packedRow(row, maskedRowSize(context))))
  return {
    shardSizes: data.shardSizes,
    batch: (...step) => pack(data.batch(...step)),
    conversations: (...step) => split(data.batch(...step)),
    heldOut: (...which) => {
      const { at, ...held } = data.heldOut(...which)
      return { ...held, at: (index) => pack(at(index)), conversationsAt: (index) => split(at(index)) }
    },
  }
}
