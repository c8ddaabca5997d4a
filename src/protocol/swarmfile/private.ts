// A federated run: each peer, a site, trains on a dataset of its own, which it gives to nobody.
import type { RunConfig } from './run-schema.js'

type Run = Pick<RunConfig, 'data'>

export const isPrivate = ({ data }: Run): boolean => data.at === 'home'

/** An update from one small batch gives that batch away. One from more tokens than the model is wide is harder to read. */
export const leastTokensOf = ({ data }: Run): number => data.leastTokens ?? 1_024

/** The table of all sites has to fit in a message. */
export const maxSites = 64
