// The hash that decides whether an example is trained on or held out.
import { createHash } from 'node:crypto'

/** A number in [0, 1) that depends only on the content. */
export const exampleHash = (content: string | Uint8Array): number =>
  createHash('sha256').update(content).digest().readUIntBE(0, 6) / 2 ** 48
