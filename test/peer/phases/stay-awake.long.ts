// Keeping the machine awake, with stand-ins for the systems' programs.
import assert from 'node:assert/strict'
import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer, type Socket } from 'node:net'
import { delimiter, join } from 'node:path'
import { awakeSwitch, sleepInhibitor, stayAwake } from '../../../src/peer/phases/stay-awake.js'
import { realMain, start, Workplace } from '../../cli/processes.js'
import { fakeLoop } from '../../training/external/fakes.js'

describe('A machine that trains', () => {
  const place = new Workplace()
  /** Each stand-in is connected to it for as long as it lives. */
  const server = createServer((socket) => socket.resume())
  const connected = async (): Promise<Socket> => (await once(server, 'connection'))[0]
  before(async function () {
    if (process.platform === 'win32') this.skip()
    await once(server.listen(0, '127.0.0.1'), 'listening')
    const standIn = `#!${process.execPath}
      require('net').connect(${(server.address() as AddressInfo).port}, '127.0.0.1', () =>
        process.exit(require('child_process').spawnSync(process.argv.at(-1), { stdio: 'inherit' }).status))`
    for (const name of ['caffeinate', 'gnome-session-inhibit', 'systemd-inhibit'])
      writeFileSync(join(place.folder, name), standIn, { mode: 0o755 })
  })
  after(() => {
    server.close()
    return place.leave()
  })

  const env = { PATH: `${place.folder}${delimiter}${process.env.PATH}`, XDG_CURRENT_DESKTOP: 'GNOME' }
  const skein = (...args: string[]) =>
    start(realMain, [...args, '--listen', '127.0.0.1', '--', ...fakeLoop()], place.folder, env)

  for (const [platform, desktop, expected] of [
    ['darwin', '', 'caffeinate'],
    ['linux', 'ubuntu:GNOME', 'gnome-session-inhibit'],
    ['linux', 'KDE', 'systemd-inhibit'],
  ] as const)
    it(`runs ${expected} until it may sleep again`, async () => {
      const [program, ...args] = sleepInhibitor(platform, desktop, true) ?? []
      assert.equal(program, expected)
      const release = stayAwake(assert.fail, [join(place.folder, program), ...args])
      const inhibitor = await connected()
      release()
      await once(inhibitor, 'close')
    })

  it('may sleep during a pause, and stays awake again after it', async () => {
    const keepAwake = awakeSwitch(assert.fail, [join(place.folder, 'caffeinate'), 'cat'])
    for (let pause = 0; pause < 2; pause++) {
      keepAwake(true)
      const inhibitor = await connected()
      keepAwake(true)
      keepAwake(false)
      await once(inhibitor, 'close')
    }
  })

  it('asks PowerShell on Windows, and nobody in a container', () => {
    assert.match(
      String(sleepInhibitor('win32', '', false)),
      new RegExp(`^powershell.*State\\(${0x8000_0001}\\)`),
    )
    assert.equal(sleepInhibitor('linux', '', false), null)
  })

  it('says why it cannot stay awake', async () => {
    const warning = (...command: string[]) => new Promise<string>((warn) => stayAwake(warn, command))
    assert.match(await warning('sh', '-c', 'echo Access denied >&2'), /\(sh: Access denied\).*--allow-sleep/)
    assert.match(await warning(join(place.folder, 'missing')), /missing: not installed/)
    assert.match(await warning(join(place.folder, 'caffeinate', 'below')), /ENOTDIR/)
  })

  it('may sleep again once its peer is killed', async () => {
    const peer = skein('peer', 'solo', '--name', 'wren', '--for', '2m')
    const ended = peer.ended.then(({ stderr }) => assert.fail(stderr))
    const [inhibitor] = await Promise.race([Promise.all([connected(), peer.shows('abacus')]), ended])
    const wasAwake = !inhibitor.closed
    peer.process.kill('SIGKILL')
    assert.ok(wasAwake)
    await once(inhibitor, 'close')
  })

  it('is left alone with --allow-sleep', async () => {
    let inhibitors = 0
    server.on('connection', () => inhibitors++)
    const { code, stderr } = await skein('up', '--allow-sleep', '--stop-after', '1').ended
    assert.deepEqual([code, inhibitors], [0, 0], stderr)
  })
})
