// Adds up what test/support/record-times.ts has recorded: node .ci/times.mjs FILE [NUMBER OF ROWS]
import { readFileSync } from 'node:fs'

const [path, rows = 30] = process.argv.slice(2)
const costs = readFileSync(path, 'utf8')
  .split('\n')
  .filter(Boolean)
  .map((line) => JSON.parse(line))

function printSums(heading, nameOf, count) {
  const sums = new Map()
  for (const cost of costs) {
    const [processor, wall] = sums.get(nameOf(cost)) ?? [0, 0]
    sums.set(nameOf(cost), [processor + cost.processorSeconds, wall + cost.wallSeconds])
  }
  console.log(`\n processor      wall  ${heading}`)
  for (const [name, seconds] of [...sums].sort(([, [a]], [, [b]]) => b - a).slice(0, count))
    console.log(`${seconds.map((one) => `${one.toFixed(1)} s`.padStart(10)).join('')}  ${name}`)
}

printSums('costliest tests', ({ file, title }) => `${file}: ${title}`, Number(rows))
printSums('costliest files', ({ file }) => file, Number(rows))
printSums('modes', ({ mode }) => mode)
printSums('total', () => 'all tests')
