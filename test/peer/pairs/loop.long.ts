import { fakeLoop } from '../../training/external/fakes.js'
import { ticketOf } from '../peers.js'
import { runReal } from './real.js'
import { itRunsPairs } from './runs.js'

const optionsOf = (name: string) => ({
  command: fakeLoop({ shape: [2, 256], drift: name === 'faulty' ? -0.001 : 0.001 }),
  corpus: null,
  engine: 'auto',
})

describe("Pairs with a user's own loop", () => {
  itRunsPairs('loop', (file, evidence, nest) =>
    runReal(file, evidence, nest, optionsOf, async (founder) =>
      nest.start({ name: 'worker', role: 'worker', ...optionsOf('worker'), ...(await ticketOf(founder)) }),
    ),
  )
})
