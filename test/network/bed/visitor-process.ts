// Opens a link in a browser on the test bed and trains, until its standard input ends. Usage: `node
// visitor-process.js BROWSER LINK NAME`.
import assert from 'node:assert/strict'
import { chromium, firefox } from 'playwright-core'
import { chromiumFlags, firefoxUserPrefs, programFor } from '../../views/web/browsers.js'

const [, , kind, link, name] = process.argv
const executablePath = programFor(kind === 'firefox' ? 'FIREFOX' : 'CHROMIUM')
const browser =
  kind === 'firefox'
    ? await firefox.launch({ executablePath, channel: 'moz-firefox', firefoxUserPrefs, timeout: 60_000 })
    : await chromium.launch({ executablePath, args: [...chromiumFlags, '--ignore-certificate-errors'] })
process.stdin.resume().on('end', async () => {
  await browser.close()
  process.exit()
})
const page = await browser.newPage({ ignoreHTTPSErrors: true })
page.setDefaultTimeout(60_000)
await page.goto(link)
await Promise.race([
  page.getByRole('textbox').fill(name),
  page
    .getByRole('alert')
    .innerText({ timeout: 0 })
    .then((text) => assert.fail(`the page says: ${text}`)),
])
await page.getByRole('button', { name: 'Train with us' }).click()
