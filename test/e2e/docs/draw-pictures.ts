// `npm run pictures` makes the README's screenshot from a real run, and its plot from the stored results of the race.

import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { chromium } from 'playwright-core'
import { programFor } from '../../views/web/browsers.js'

const skein = 'dist/bin/main.js'
/** Late enough to show the loss, and early enough that the run is still going. */
const shownVersion = 110

async function drawLivePage(path: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'skein-pictures-'))
  const browser = await chromium.launch({ executablePath: programFor('CHROMIUM') })
  const args = ['up', 'peers/trio.yaml', '--out', join(folder, 'trio'), '--web', '--json']
  const run = spawn(process.execPath, [skein, ...args], { stdio: ['ignore', 'pipe', 'pipe'] })
  const ended = once(run, 'close')
  const notes = once(createInterface({ input: run.stderr }), 'line')
  try {
    for await (const line of createInterface({ input: run.stdout })) {
      const { type, version } = JSON.parse(line)
      if (type === 'applied' && version >= shownVersion) break
    }
    run.stdout.resume()
    const page = await browser.newPage({ viewport: { width: 1280, height: 600 } })
    await page.goto(/http\S+/.exec((await notes)[0])![0])
    await page.getByText('cygnus').first().waitFor()
    await page.locator('canvas').first().waitFor()
    await page.screenshot({ path, fullPage: true })
  } finally {
    await browser.close()
    await ended
    rmSync(folder, { recursive: true })
  }
}

const results = ['--rounds', '0', '--into', 'test/lab/bench/results/peers.json']
rmSync('docs/beside-others.svg')
execFileSync(process.execPath, [skein, 'bench', 'peers', ...results, '--picture', 'docs/beside-others.svg'])
rmSync('docs/.skein-beside-others.svg')
await drawLivePage('docs/live-page.png')
