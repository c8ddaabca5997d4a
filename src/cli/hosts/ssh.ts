// A connection to a host through the system's ssh, over which functions are called there.

import { type ChildProcessWithoutNullStreams, execFile, spawn } from 'node:child_process'
import { createInterface } from 'node:readline'
import { promisify } from 'node:util'
import { UserError } from '../../base/user-error.js'
import { commandLine } from '../command-line.js'
import { nodeVersionProblem, oldestNode } from '../node-version.js'
import { type Bootstrap, MARK, remoteCommand, startScript } from './bootstrap.js'
import type * as agent from './host-agent.js'
import { type Host, labelOf, parseHosts } from './host-list.js'

type Functions = Bootstrap & typeof agent

const sshOptions = [
  // The questions of many connections cannot share a terminal, and nobody is there when one is made again.
  'BatchMode=yes',
  'ConnectTimeout=20',
  'ServerAliveInterval=10',
  // What the user has configured for interactive sessions would be in the way.
  'RequestTTY=no',
  'RemoteCommand=none',
  'ClearAllForwardings=yes',
].flatMap((option) => ['-o', option])

/** For logging in and the shell's start-up files, which are slow on the network disks of a cluster. */
const LOGIN_MS = 120_000
/** A shared connection (ControlPersist) may keep ssh's output open after its exit. */
const LAST_OUTPUT_MS = 1_000
const KEPT_CHARACTERS = 4_096

const destinationOf = ({ user, hostname, port, jumps = [] }: Host): readonly string[] => [
  ...(jumps.length === 0 ? [] : ['-J', jumps.map(labelOf).join(',')]),
  ...(port === undefined ? [] : ['-p', String(port)]),
  user === undefined ? hostname : `${user}@${hostname}`,
]

/** What ssh's configuration says about a host: its real name, and the last jump host before it. */
export async function configOf(
  host: Host,
): Promise<{ readonly hostname: string; readonly jump: Host | null }> {
  const { stdout } = await promisify(execFile)('ssh', ['-G', ...destinationOf(host)])
  const value = (key: string) => new RegExp(`^${key} (\\S+)`, 'm').exec(stdout)?.[1]
  const jumps = parseHosts((value('proxyjump') ?? '').replaceAll('ssh://', ''), ' of ProxyJump')
  const last = jumps.pop()
  return {
    hostname: value('hostname') ?? host.hostname,
    jump: last === undefined ? null : { ...last, jumps },
  }
}

export class SshConnection {
  readonly #ssh: ChildProcessWithoutNullStreams
  readonly #pending = new Map<number, { resolve(value: unknown): void; reject(error: UserError): void }>()
  #calls = 0
  #end: UserError | null = null
  /** Resolves once Node runs on the host. @throws UserError */
  readonly ready: Promise<unknown>

  constructor(private readonly host: Host) {
    // In a process group of its own, so that Ctrl-C leaves it open to stop the host's peer.
    const ssh = spawn('ssh', [...sshOptions, ...destinationOf(host), remoteCommand], {
      detached: true,
      windowsHide: true,
    })
    this.#ssh = ssh
    let output = ''
    ssh.stderr.on('data', (text) => {
      output = (output + text).slice(-KEPT_CHARACTERS)
    })
    const ended = (code: number | null) => this.#fail(sshError(host, code, output))
    ssh.on('close', ended).on('exit', (code) => setTimeout(ended, LAST_OUTPUT_MS, code).unref())
    ssh.on('error', ({ message }) =>
      this.#fail(new UserError('network', `ssh cannot be started (${message})`, "install OpenSSH's client")),
    )
    // The exit of ssh says why its input was closed.
    ssh.stdin.on('error', () => {})
    createInterface({ input: ssh.stdout }).on('line', (line) => this.#onLine(line))
    const silence = new UserError('network', `no answer within ${LOGIN_MS / 1000} s`, noQuestions(host))
    const timer = setTimeout(() => this.#fail(silence), LOGIN_MS)
    this.ready = this.#send(startScript()).finally(() => clearTimeout(timer))
  }

  get isOpen(): boolean {
    return this.#end === null
  }

  /** @throws UserError if the function fails, or the connection ends */
  call<Name extends keyof Functions>(name: Name, ...args: Parameters<Functions[Name]>) {
    const request = JSON.stringify({ call: this.#calls, name, args })
    return this.#send(request) as Promise<Awaited<ReturnType<Functions[Name]>>>
  }

  close(): void {
    this.#fail(new UserError('network', 'the connection was closed', 'run the command again'))
  }

  #send(line: string): Promise<unknown> {
    if (this.#end !== null) return Promise.reject(this.#end)
    this.#ssh.stdin.write(`${line}\n`)
    return new Promise((resolve, reject) => this.#pending.set(this.#calls++, { resolve, reject }))
  }

  #onLine(line: string): void {
    const answer = answerIn(line)
    if (answer === null) return
    const { call, value, error } = answer
    const pending = this.#pending.get(call)
    this.#pending.delete(call)
    if (error === undefined) pending?.resolve(value)
    else pending?.reject(call === 0 ? nodeError(this.host, error) : hostError(this.host, error))
  }

  #fail(error: UserError): void {
    this.#end ??= error
    for (const { reject } of this.#pending.values()) reject(error)
    this.#pending.clear()
    this.#ssh.stdin.destroy()
    this.#ssh.kill()
  }
}

/** Null for other output, and for an answer that the end of the connection has cut short. */
function answerIn(line: string): { call: number; value?: unknown; error?: string } | null {
  const at = line.indexOf(MARK)
  try {
    return at < 0 ? null : JSON.parse(line.slice(at + MARK.length))
  } catch {
    return null
  }
}

const login = (host: Host): string => `\`${commandLine(destinationOf(host), 'ssh')}\``
const noQuestions = (host: Host): string => `check that ${login(host)} logs in without asking anything`

/** @param found the version and path of a Node that did not pass the check */
export function nodeError(host: Host, found: string): UserError {
  const [version, ...path] = found.split(' ')
  if (nodeVersionProblem(version.slice(1)) === null)
    return new UserError(
      'config',
      `Node ${version} is installed, but does not start`,
      `log in with ${login(host)}, and run \`node -e 0\` to see why`,
    )
  return new UserError(
    'config',
    version === ''
      ? 'Node is not installed, or not in the PATH'
      : `Node ${version} is too old (${path.join(' ')})`,
    `install Node ${oldestNode} or newer, for example with nvm; if a login there has one, skein could not follow the start-up files, so add its folder to PATH in ~/.profile`,
  )
}

const hostError = (host: Host, message: string): UserError =>
  new UserError(
    'storage',
    message,
    `log in with ${login(host)}, and check that ~/.cache/skein and ~/.local/state/skein are writable and have room; XDG_CACHE_HOME and XDG_STATE_HOME choose other places`,
  )

/** The exit code of ssh for its own errors; any other is that of the remote command. */
const SSH_FAILED = 255

function sshError(host: Host, code: number | null, output: string): UserError {
  const error = (message: string, remedy: string) => new UserError('network', message, remedy)
  // After the cause, ssh adds that its connection through a jump host has ended.
  const last = output
    .match(/\S.*/g)
    ?.findLast((line) => !/^(kex_exchange_identification|stdio forwarding)|UNKNOWN port/.test(line))
  if (code !== SSH_FAILED && code !== null)
    return error(
      last ?? `its shell ended with exit code ${code}`,
      `check that ${login(host)} gives a Unix shell; on Windows, use the SSH server of WSL2, or \`skein join\``,
    )
  if (output.includes('IDENTIFICATION HAS CHANGED'))
    return error(
      'its host key has changed',
      `${login(host)} shows the new key, and what to do if it is right`,
    )
  if (output.includes('Host key verification failed'))
    return error('its host key is not known', `log in once with ${login(host)}, and check the key`)
  if (output.includes('Permission denied ('))
    return error(
      'the login was refused',
      `${noQuestions(host)}: use ssh-copy-id and ssh-add, or ControlMaster if it needs a password`,
    )
  return error(last ?? 'the connection has ended', noQuestions(host))
}
