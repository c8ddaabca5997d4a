// Valid peer ids, in ascending order.
import { peerId } from '../../src/base/ids.js'

export const [LOW, MIDDLE, HIGH] = [
  '12D3KooW9pNAk8aiBuGVQtWRdbkLmo5qVL3e2h5UxbN2Nz9ttwiw',
  '12D3KooWGRUyYqJuKZbGYnVAGNvKYcWv6ATVK8fmCm3V4mT1mWcL',
  '12D3KooWSoLzampfxc4t3sy9z7yq1Cgzbi7zGXpV7nvt5hfeKUhR',
].map(peerId)
