// Two hundred peers in one swarm, which takes a few seconds of processor time.
import { describeCrowd, describeGrowth } from './crowds.js'

describeCrowd(200)
describeGrowth(50, 200, 6)
