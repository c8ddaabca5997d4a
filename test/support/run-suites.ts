// Runs suites of suites.cjs: run-suites.js SUITES [MOCHA OPTION...]. In SUITES, `a,b` run in turn and `a+b` at once.
import { spawn } from 'node:child_process'
import { once } from 'node:events'

const [suites = 'quick', ...options] = process.argv.slice(2)

async function run(suite: string): Promise<void> {
  const mocha = spawn(process.execPath, ['node_modules/mocha/bin/mocha.js', ...options], {
    env: { ...process.env, SKEIN_SUITE: suite },
    stdio: 'inherit',
  })
  const [code] = await once(mocha, 'exit')
  if (code === 0) return
  console.log(`the suite ${suite} failed`)
  process.exitCode = 1
}

for (const together of suites.split(',')) await Promise.all(together.split('+').map(run))
