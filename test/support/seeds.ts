// Loaded by mocha into each of its processes: laws draw the same cases in every run, others with SKEIN_SEED=2.
import * as fc from 'fast-check'

export const seed = Number(process.env.SKEIN_SEED ?? 1)

fc.configureGlobal({ seed })
