// Runs command lines in real processes.
import assert from 'node:assert/strict'
import { type ChildProcess, type ChildProcessByStdio, spawn } from 'node:child_process'
import type { EventEmitter } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Readable } from 'node:stream'
import { fileURLToPath } from 'node:url'

export const script = (path: string) => fileURLToPath(new URL(path, import.meta.url))
export const realMain = script('../../bin/main.js')
export const withFakes = script('./fixtures/skein-with-fakes.js')
/** The fake that `up` forks instead of a real peer. */
export const fakePeer = script('./fixtures/fake-peer.js')

/** Options for a peer that listens only on this machine, and prints its records. */
export const onLoopback = ['--listen', '127.0.0.1', '--threads', '1', '--json']
/** Options for a run that costs almost nothing, makes a version every second, and does not end. */
export const endlessToy = [
  'run.model.kind=quadratic',
  'run.stop={versions: 1000000}',
  'devices.secondsPerStep=[0.25]',
  'run.localSteps=4',
].flatMap((one) => ['--set', one])

export interface Ended {
  readonly code: number | null
  readonly stdout: string
  readonly stderr: string
}

export interface Heard {
  readonly ended: Promise<Ended>
  /** Waits until stdout contains `text` or matches it. @returns stdout so far */
  shows(text: string | Pick<RegExp, 'test'>): Promise<string>
}

export interface Running extends Heard {
  readonly process: ChildProcess
}

type Speaker = Pick<ChildProcessByStdio<null, Readable, Readable>, 'stdout' | 'stderr'> & EventEmitter

/** Starts `node main ARGS` in `folder`. */
export function start(
  main: string,
  args: readonly string[],
  folder: string,
  env: NodeJS.ProcessEnv = {},
): Running {
  return watched(
    spawn(process.execPath, [main, ...args], {
      cwd: folder,
      env: { ...process.env, ...env },
      stdio: ['ignore', 'pipe', 'pipe'],
    }),
  )
}

export const watched = (child: ChildProcessByStdio<null, Readable, Readable>): Running => ({
  process: child,
  ...hear(child),
})

/** Collects the output of a process, or of a fake one, and how it ends. */
export function hear(child: Speaker): Heard {
  let stdout = ''
  let stderr = ''
  child.stdout.on('data', (chunk) => {
    stdout += chunk
  })
  child.stderr.on('data', (chunk) => {
    stderr += chunk
  })
  const ended = new Promise<Ended>((resolve) => {
    child.on('close', (code) => resolve({ code, stdout, stderr }))
  })
  const shows = (text: string | Pick<RegExp, 'test'>) =>
    new Promise<string>((resolve, reject) => {
      const look = () => {
        if (typeof text === 'string' ? stdout.includes(text) : text.test(stdout)) resolve(stdout)
      }
      child.stdout.on('data', look)
      child.on('close', () => reject(new Error(`ended without showing ${text}:\n${stdout}\n${stderr}`)))
      look()
    })
  return { ended, shows }
}

export const run = (
  main: string,
  args: readonly string[],
  folder: string,
  env?: NodeJS.ProcessEnv,
): Promise<Ended> => start(main, args, folder, env).ended

/** A new folder for swarm files, with the processes started in it. The first of the given peers is the founder. */
export class Workplace {
  readonly folder = mkdtempSync(join(tmpdir(), 'skein-cli-'))
  readonly #started: Running[] = []

  swarm(peers: readonly string[], run = ''): string {
    const lines = [
      'name: fake',
      'clusters: [{ name: a }, { name: b }]',
      'peers:',
      ...peers.map((name) => `  - { name: ${name}, cluster: a }`),
      run,
    ]
    writeFileSync(join(this.folder, 'fake.yaml'), lines.join('\n'))
    return 'fake.yaml'
  }

  /** Writes a small dataset, which is faster to read than the built-in stories. @returns its name */
  text(): string {
    writeFileSync(join(this.folder, 'text.txt'), 'one goose follows another. '.repeat(1_000))
    return 'text.txt'
  }

  /** Starts `skein ARGS` here; it is killed when the folder is removed. */
  start(...args: readonly string[]): Running {
    const running = start(realMain, args, this.folder)
    this.#started.push(running)
    return running
  }

  /** Runs `skein ARGS` here until it ends. */
  run(...args: readonly string[]): Promise<Ended> {
    return run(realMain, args, this.folder)
  }

  /** Like `run`, for a command that has to succeed. @returns what it printed */
  async succeed(...args: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.run(...args)
    assert.equal(code, 0, stdout + stderr)
    return stdout.trim()
  }

  /** Kills peers of a run in this folder, by the process ids in their status files. */
  killPeers(runFolder: string, names: readonly string[]): void {
    for (const name of names) {
      const status = readFileSync(join(this.folder, runFolder, 'peers', name, 'status.json'), 'utf8')
      const { pid } = JSON.parse(status) as { pid: number }
      process.kill(pid, 'SIGKILL')
    }
  }

  /** Kills all processes still running here, and removes the folder. */
  async leave(): Promise<void> {
    for (const { process } of this.#started) process.kill('SIGKILL')
    await Promise.all(this.#started.map(({ ended }) => ended))
    this.remove()
  }

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true })
  }
}
