// Real OpenSSH on the test bed. Keys, configuration, accounts and homes are the test's own: each server and each command
// has a mount namespace with another /etc/passwd, so the machine's ~/.ssh is never read.

import assert from 'node:assert/strict'
import type { ChildProcess } from 'node:child_process'
import { appendFileSync, chmodSync, existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { quoted } from '../../../src/base/node/shell.js'
import { type Running, realMain, watched } from '../../cli/processes.js'
import type { Bed, Host } from './bed.js'
import { attempt, run } from './tools.js'

const SSHD = '/usr/sbin/sshd'
const USER_ID = 4321

export interface Account {
  /** Hosts with the same name here share their home. */
  readonly home: string
  readonly shell?: string
  /** Files in the home. Node is not in the PATH unless one of them adds `nodeFolder`. */
  readonly files?: Readonly<Record<string, string>>
  /** Whether the home is mounted so that nothing in it can be executed. */
  readonly isNoexec?: boolean
}

/** Where the hosts have Node. */
export const nodeFolder = '/run/node'

/** Where they have this build of skein, as if npm had installed it. */
export const skeinFolder = '/run/skein'

export class SshBed {
  readonly #client: string

  constructor(
    private readonly bed: Bed,
    private readonly folder: string,
    private readonly main = realMain,
  ) {
    assert.ok(existsSync(SSHD), 'install the Debian packages openssh-server and openssh-client')
    chmodSync(folder, 0o755)
    this.#client = join(folder, 'client')
    this.#write('client/.ssh/config', 'User ada\nIdentityAgent none\nGlobalKnownHostsFile /dev/null\n')
    for (const key of ['client/.ssh/id_ed25519', 'host-key'])
      run('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(folder, key)])
  }

  /** The path has a space and a quote, which a shell must not get to see. */
  home(name: string): string {
    return join(this.folder, `ada's ${name}`)
  }

  /** Starts a server for the user ada, and adds the host's name to the client's configuration. */
  async serve(
    host: Host,
    { home, shell = '/bin/sh', files = {}, isNoexec }: Account,
    config = '',
  ): Promise<void> {
    const { name, address } = host
    assert.ok(existsSync(shell), `install ${shell}`)
    mkdirSync(this.home(home), { recursive: true })
    for (const [path, text] of Object.entries(files)) this.#write(`ada's ${home}/${path}`, text)
    run('chown', ['-R', `${USER_ID}`, this.home(home)])
    const key = join(this.folder, 'host-key')
    this.alias(name, host, config)
    appendFileSync(join(this.#client, '.ssh/known_hosts'), `${address} ${readFileSync(`${key}.pub`)}`)
    const settings = [
      `HostKey ${key}`,
      `AuthorizedKeysFile ${this.#client}/.ssh/id_ed25519.pub`,
      'StrictModes no',
      'PidFile none',
      // Some builds of Node read this file from where they were installed, which ada may not be allowed to.
      'SetEnv OPENSSL_CONF=/dev/null',
      'KexAlgorithms curve25519-sha256',
    ]
    const setup = [
      `hostname ${name}`,
      `mount -t tmpfs -o mode=755 none /run; mkdir /run/sshd ${nodeFolder}; touch ${nodeFolder}/node`,
      `mount --bind ${quoted(process.execPath)} ${nodeFolder}/node`,
      // Some builds of Node load shared libraries from beside their folder.
      `mount --mkdir --bind ${quoted(join(process.execPath, '../../lib'))} ${join(nodeFolder, '../lib')}`,
      `cd ${quoted(fileURLToPath(packageRoot))}; mkdir ${skeinFolder}; cp package.json ${skeinFolder}`,
      `for part in dist node_modules peers; do mount --mkdir --bind $part ${skeinFolder}/$part; done`,
      `ln -s dist/bin/main.js ${skeinFolder}/skein`,
      'for node in /usr/bin/node /usr/local/bin/node; do [ ! -e $node ] || mount --bind /dev/null $node; done',
      'mount -t tmpfs none /etc/profile.d',
      ...(isNoexec ? [`mount --bind -o noexec ${quoted(this.home(home))} ${quoted(this.home(home))}`] : []),
    ]
    const users = `sshd:*:100:65534::/run/sshd:/bin/false\nada:*:${USER_ID}:${USER_ID}::${this.home(home)}:${shell}\n`
    const sshd = this.#start(host, users, setup, [
      SSHD,
      '-D',
      '-e',
      '-f',
      this.#write(`${name}.conf`, settings.join('\n')),
    ])
    let log = ''
    await new Promise((resolve, reject) => {
      sshd.once('close', () => reject(new Error(`sshd has ended: ${log}`)))
      sshd.stderr?.on('data', (text) => {
        log += text
        if (log.includes('Server listening')) resolve(null)
      })
    })
  }

  alias(name: string, { address }: Host, config = ''): void {
    appendFileSync(join(this.#client, '.ssh/config'), `Host ${name}\nHostName ${address}\n${config}\n`)
  }

  /** Runs a command of skein as the owner of the client's key. */
  skein(host: Host, ...args: string[]): Running {
    const child = this.#start(host, '', [`cd ${quoted(this.folder)}`], [process.execPath, this.main, ...args])
    return watched(child as Parameters<typeof watched>[0])
  }

  /** The processes of a host whose command line matches. */
  processes({ space }: Host, pattern: RegExp): readonly number[] {
    const pids = attempt('ip', ['netns', 'pids', space]).match(/\d+/g) ?? []
    return pids
      .filter((pid) => pattern.test(attempt('cat', [`/proc/${pid}/cmdline`]).replaceAll('\0', ' ')))
      .map(Number)
  }

  /** Resets a host's SSH connections and refuses new ones. @returns a function that lets them in again */
  block({ space }: Host): () => void {
    const nft = (rules: string) => void run('ip', ['netns', 'exec', space, 'nft', '-f', '-'], rules)
    nft(
      'table inet ssh {\nchain in {\ntype filter hook input priority 0\ntcp dport 22 reject with tcp reset\n}\n}',
    )
    return () => nft('delete table inet ssh')
  }

  #start(host: Host, users: string, setup: readonly string[], command: readonly string[]): ChildProcess {
    const passwd = join(this.folder, `${host.name}.passwd`)
    if (!existsSync(passwd)) writeFileSync(passwd, `root:*:0:0::${this.#client}:/bin/sh\n${users}`)
    const script = [
      `mount --bind ${quoted(passwd)} /etc/passwd`,
      `export HOME=${quoted(this.#client)}`,
      ...setup,
      'exec "$@"',
    ]
    return this.bed.start(host, 'unshare', [
      '--mount',
      '--uts',
      'sh',
      '-ec',
      script.join('\n'),
      'sh',
      ...command,
    ])
  }

  #write(name: string, text: string): string {
    const path = join(this.folder, name)
    mkdirSync(dirname(path), { recursive: true })
    writeFileSync(path, text)
    return path
  }
}
