// Hundreds of peers in one swarm, which takes up to a minute of processor time.
import { describeCrowd, describeGrowth } from './crowds.js'

describeCrowd(200)
// More than the outer steps that a replica of a small run may queue.
describeGrowth(50, 300, 6)
