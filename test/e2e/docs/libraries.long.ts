// Uses every library once through the installed command. Commands load their libraries on demand, and one that works
// in the other tests may still fail in the bundle, or need a file that the package lacks.
import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { tableFromArrays, tableToIPC } from '@uwdata/flechette'
import { run } from '../../cli/processes.js'
import { mail, pdfOf, xlsxOf } from '../../data/documents/written.js'
import { parquetOf, zstdOf } from '../../data/files.js'
import { HubServer } from '../../data/hub/hub-server.js'
import { chatModel, saveModel } from '../../peer/pretrained/model-folder.js'
import { shell } from './installed.js'
import type { libraryUses } from './library-uses.js'
import { address } from './shell.js'

const sentence = 'Geese fly south in autumn.'
const text = `${sentence}\n`.repeat(2_000)
const tinyRun = 'solo --corpus text.txt --set run.model.preset=nano --set run.localSteps=10'

/** Each test has a folder of its own. */
let folder: string
const write = (name: string, content: string | Uint8Array) => writeFileSync(join(folder, name), content)
const startInBackground = (line: string) => shell.start(`exec ${line}`, folder)
const inTerminal = (line: string) =>
  `env TERM=xterm NO_COLOR= script -qec 'stty cols 200 rows 60; exec ${line}' /dev/null`

async function outputOf(line: string, expectedCode = 0): Promise<string> {
  const { code, stdout, stderr } = await shell.start(line, folder).ended
  assert.equal(code, expectedCode, `${line}\n${stdout}\n${stderr}`)
  return stdout + stderr
}

const tests: Record<keyof typeof libraryUses, () => Promise<void>> = {
  async 'reads every format of documents and tables'() {
    const russian = Buffer.from('c3f3f1e820ebe5f2fff220ede020fee320eef1e5edfcfe2e20'.repeat(20), 'hex')
    const sheet = '<row><c r="A1" t="s"><v>0</v></c></row><row><c r="A2" s="2"><v>0.25</v></c></row>'
    const files: Record<string, readonly [content: string | Uint8Array, shown: string]> = {
      'a.arrow': [tableToIPC(tableFromArrays({ text: [sentence] }), {}) as Uint8Array, sentence],
      'a.parquet': [parquetOf({ text: [sentence] }), sentence],
      'a.csv': [`id,text\n1,"${sentence}"\n`, sentence],
      'a.xlsx': [xlsxOf({ sheet }, ['text']), '25%'],
      'a.html': ['<html><p>Geese &amp; <b>swans</b></p></html>', 'Geese & swans'],
      'a.pdf': [pdfOf([[sentence]]), sentence],
      'a.eml': [mail, 'Grüße'],
      'a.txt.zst': [zstdOf(Buffer.from(sentence)), sentence],
      'windows-1251.txt': [russian, 'Гуси летят'],
    }
    for (const [i, [name, [content, shown]]] of Object.entries(files).entries()) {
      mkdirSync(join(folder, `${i}`))
      write(`${i}/${name}`, content)
      // One sentence would be too little for a dataset.
      write(`${i}/zeros.txt`, 'zero '.repeat(100))
      const output = await outputOf(`skein data '${i}/*'`)
      assert.ok(output.includes(shown), `${name}:\n${output}`)
    }
  },

  async 'downloads a dataset through a proxy'() {
    const hub = new HubServer({
      name: 'geese/stories',
      revisions: { main: 'a'.repeat(40) },
      files: { 'chosen/a.txt': text },
      card: { configs: [{ config_name: 'default', data_files: [{ split: 'train', path: 'chosen/*' }] }] },
    })
    // The server is its own proxy. It is on this process's loopback, so the command runs outside the namespace.
    const endpoint = await hub.open()
    const env = { http_proxy: endpoint, no_proxy: '', HF_ENDPOINT: endpoint, XDG_CACHE_HOME: folder }
    const skein = join(shell.home, 'global/bin/skein')
    const { stdout, stderr } = await run(skein, ['data', 'hf://geese/stories'], folder, env)
    await hub.close()
    assert.ok(stdout.includes(sentence), stdout + stderr)
  },

  async 'suggests the key that was meant'() {
    assert.match(await outputOf('skein up solo --set run.localStep=5', 3), /localSteps/)
  },

  async 'trains a tokenizer, and counts tokens with it'() {
    await outputOf('skein tokenizer train text.txt --vocabulary 270 --out own.json')
    for (const tokenizer of ['own.json', 'gpt2'])
      assert.match(
        await outputOf(`skein data text.txt --tokenizer ${tokenizer}`),
        /^tokens +[12]\d\.\dk to train on/m,
      )
  },

  async 'chats with a model on each engine, and exports it'() {
    await saveModel(join(folder, 'model'), chatModel)
    const ask = (engine: string) =>
      outputOf(`skein sample model --chat Hello --temperature 0 --length 4 --engine ${engine} 2>/dev/null`)
    const answer = await ask('onnx-cpu')
    assert.deepEqual([await ask('wasm'), await ask('cpu')], [answer, answer])
    await outputOf('skein export model --gguf --out exported')
    assert.equal(readFileSync(join(folder, 'exported/model-f16.gguf')).toString('latin1', 0, 4), 'GGUF')
  },

  async 'looks for a router that forwards ports'() {
    const { stdout } = await shell.start('skein doctor --upnp --engine onnx-cpu --json', folder).ended
    assert.match(stdout, /none answered within/)
  },

  async 'trains in a private network, with a relay and secure WebSockets on port 443'() {
    write('swarm.key', `/key/swarm/psk/1.0.0/\n/base16/\n${'5a'.repeat(32)}\n`)
    const relayAddress = new RegExp(`/ip4/${address}/tcp/443/tls/ws/secret/\\w+/p2p/\\w+(?=\\s)`)
    const relay = startInBackground('skein relay --psk swarm.key --listen /ip4/0.0.0.0/tcp/443/tls/ws')
    const [through] = relayAddress.exec(await relay.shows(relayAddress)) ?? []
    const network = `--psk swarm.key --upnp --relay ${through} --listen /ip4/0.0.0.0/tcp/8443/tls/ws`
    const founder = startInBackground(`skein up ${tinyRun} --for 1h --set run.startPeers=2 ${network} --json`)
    const [ticket] = /skein1\w+/.exec(await founder.shows(/skein1\w+"/)) ?? []
    const friend = startInBackground(
      `skein join ${ticket} --psk swarm.key --name friend --out friend --verbose`,
    )
    await friend.shows(/enters run/)
    await founder.shows(/"type":"applied"[^\n]*"worker":"friend"/)
    await shell.interrupt()
    assert.match((await friend.ended).stderr, /"msg":"contributed"/)
  },

  async 'is found by its key in a private DHT'() {
    const network = `--internet ${await shell.startDht()}`
    const founder = startInBackground(
      `skein up ${tinyRun} --for 1h --set peers.0.slowdown=10 ${network} --json`,
    )
    const [byKey] = /\/hyperdht\/[^"]+/.exec(await founder.shows(/"type":"assigned"/)) ?? []
    // It gets as far as being refused, as it has no ticket.
    assert.match(await outputOf(`skein doctor ${byKey}`, 1), /\(punched\) answers/)
    await shell.interrupt()
  },

  async 'shows a run for browsers in a terminal, as a QR code, as metrics and as plots'() {
    const founder = startInBackground(
      inTerminal(`skein up ${tinyRun} --for 1h --listen 127.0.0.1 --link --web`),
    )
    // The axis of the loss chart.
    await founder.shows(/\d ┤/)
    assert.match(readFileSync(join(folder, 'runs/solo/events.jsonl'), 'utf8'), /webrtc-direct\/certhash/)
    assert.match(await outputOf(inTerminal('skein ticket runs/solo --link')), /[█▀▄]{20}/)
    assert.match(await outputOf('curl -s --noproxy 127.0.0.1 http://127.0.0.1:7070/metrics'), /^skein_/m)
    await outputOf('skein stop runs/solo')
    await founder.ended
    await outputOf('skein report runs/solo --out report')
    assert.ok(readdirSync(join(folder, 'report/plots')).some((name) => name.endsWith('.png')))
  },
}

describe('The installed command', () => {
  beforeEach(() => {
    folder = mkdtempSync(join(shell.home, 'libraries-'))
    write('text.txt', text)
  })
  afterEach(() => shell.interrupt())

  for (const [title, test] of Object.entries(tests)) it(title, test)
})
