// Loaded by mocha into each of its processes: appends what each test costs to the file that SKEIN_TIMES names.
import { appendFileSync, readFileSync } from 'node:fs'
import { relative } from 'node:path'

/** A line of that file. It covers the time since the process's last line, so a test pays for the hooks before it. */
export interface Cost {
  readonly mode: string
  readonly file: string
  readonly title: string
  readonly processorSeconds: number
  readonly wallSeconds: number
}

/** Of all threads, and on Linux of all descendants that have ended and whose parents waited for them. */
function processorSeconds(): number {
  const { user, system } = process.cpuUsage()
  const own = (user + system) / 1e6
  if (process.platform !== 'linux') return own
  const afterName = readFileSync('/proc/self/stat', 'utf8').replace(/^.*\) /s, '')
  const [userTicks, systemTicks] = afterName.split(' ').slice(13, 15).map(Number)
  return own + (userTicks + systemTicks) / 100
}

const { SKEIN_TIMES: path, SKEIN_TEST_MODE: mode = 'quick' } = process.env
const compiled = `${process.cwd()}/dist`
let last = { processor: 0, wall: 0 }

function record(file: string | undefined, title: string): void {
  if (!path || !file) return
  const now = { processor: processorSeconds(), wall: process.uptime() }
  const cost: Cost = {
    mode,
    file: relative(compiled, file).replace(/js$/, 'ts'),
    title,
    processorSeconds: now.processor - last.processor,
    wallSeconds: now.wall - last.wall,
  }
  last = now
  appendFileSync(path, `${JSON.stringify(cost)}\n`)
}

export const mochaHooks = {
  beforeAll(this: Mocha.Context) {
    const groups = this.test?.parent?.suites ?? []
    record(groups[0]?.file, '(loading)')
    for (const group of groups) group.afterAll(() => record(group.file, '(cleaning up)'))
  },
  afterEach(this: Mocha.Context) {
    record(this.currentTest?.file, this.currentTest?.fullTitle() ?? '')
  },
}
