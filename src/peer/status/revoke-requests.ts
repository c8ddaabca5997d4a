// Orders to a running peer, given through a file in its folder, so anyone with write access can give them.
import { readFileSync, rmSync } from 'node:fs'
import * as z from 'zod'
import type { PeerId } from '../../base/ids.js'
import { peerIdSchema, text } from '../../protocol/wire/fields.js'
import { replaceFile } from './replace-file.js'

/** The only kind of order: to revoke a peer, or everyone who joined with an invitation. */
export interface RevokeRequest {
  readonly shutOut: PeerId
  readonly reason: string
}

const orderSchema = z.strictObject({ shutOut: peerIdSchema, reason: text }) satisfies z.ZodType<RevokeRequest>

export const writeRevokeRequest = (path: string, order: RevokeRequest): void =>
  replaceFile(path, JSON.stringify(order))

/** Takes the pending order, removing it; null if there is none or it is invalid. */
export function takeRevokeRequest(path: string): RevokeRequest | null {
  let content: string
  try {
    content = readFileSync(path, 'utf8')
    rmSync(path)
  } catch {
    return null
  }
  try {
    return orderSchema.parse(JSON.parse(content))
  } catch {
    return null
  }
}
