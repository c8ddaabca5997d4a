// The storms whose seeds follow those of protocol/swarm/storms.long.ts.
import { testStorms } from '../../protocol/swarm/storm-series.js'

describe('1,200 further storms, in half of which each cluster is one worker', () => testStorms(600, 300))
