// Stands in for one machine of contestants.py. It prints the same messages, but trains nothing.
import { parseArgs } from 'node:util'

const { values, positionals } = parseArgs({
  options: { worker: { type: 'string' }, join: { type: 'string' } },
  allowPositionals: true,
  strict: false,
})
const say = (type: string, more: object = {}) =>
  console.log(JSON.stringify({ type, time: Date.now(), ...more }))

// The first positional argument is the script that Python would run.
if (positionals[1] === 'dies') {
  console.error('out of cheese')
  process.exit(3)
}
console.log('a message from some library')
if (values.join === undefined) say('address', { address: 'here' })
else if (values.join !== 'here') process.exit(4)
say('began')
say('settled')
setInterval(() => say('step'), 10)
if (values.worker === '0') say('loss', { loss: 2.5 })
