// Orders to a running peer, given through a file in its folder, so anyone with write access can give them.
import { readFileSync, rmSync } from 'node:fs'
import * as z from 'zod'
import { peerIdSchema, text } from '../../protocol/wire/fields.js'
import { replaceFile } from './replace-file.js'

const orderSchema = z.strictObject({ shutOut: peerIdSchema, reason: text })

/** The only kind of order: to revoke a peer, or everyone who joined with an invitation. */
export type RevokeRequest = z.infer<typeof orderSchema>

export const writeRevokeRequest = (path: string, order: RevokeRequest): void =>
  replaceFile(path, JSON.stringify(order))

/** Takes the pending order, removing it; null if there is none or it is invalid. */
export function takeRevokeRequest(path: string): RevokeRequest | null {
  try {
    const content = readFileSync(path, 'utf8')
    rmSync(path)
    return orderSchema.parse(JSON.parse(content))
  } catch {
    return null
  }
}
