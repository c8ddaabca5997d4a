// As many peers as a leader admits. The run takes minutes.
import { maxMembers } from '../../../src/protocol/core/ledger/crowd.js'
import { describeGrowth } from '../../protocol/swarm/crowds.js'

describeGrowth(50, maxMembers, 6)
