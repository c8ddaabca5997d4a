// Loaded by mocha into each of its processes, so that garbage is collected as seldom as in a peer.
import { setFlagsFromString } from 'node:v8'

setFlagsFromString('--heap-growing-percent=400')
