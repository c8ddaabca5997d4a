// Runs a peer in a child process: starts it, receives its messages, and keeps the end of its output.

import { fork } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import os from 'node:os'
import * as z from 'zod'
import { type ErrorKind, exitCodes, UserError } from '../../base/user-error.js'
import { type ChildMessage, interruptMessage } from './child-channel.js'

/** Stop gracefully, kill, pause, and continue. */
export type ChildSignal = 'SIGINT' | 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'

/** A running peer process. */
export interface Child {
  kill(signal: ChildSignal): void
  tell(message: object): void
  /** Lets other processes go first when the machine is busy. */
  giveWay(): void
}
/** How a peer process ended, and the last lines of its output. */
export interface ProcessEnd {
  readonly code: number | null
  readonly signal: string | null
  readonly lastOutput: readonly string[]
}
export interface ChildListener {
  message(message: ChildMessage): void
  /** Called once, after the last message. */
  ended(end: ProcessEnd): void
}

// Enough for an error with its cause.
const LAST_OUTPUT_LINES = 12
const LAST_OUTPUT_CHARACTERS = 8192

interface ChildOptions {
  /** Added to the environment of this process. */
  readonly env?: Readonly<Record<string, string>>
  /** Flags for Node itself. */
  readonly flags?: readonly string[]
  /** What the child reads on standard input. */
  readonly input?: string
}

/** Forks `script` with `args`. Keeps the end of its output, and passes all of it to `echo`, if given. */
export function startChild(
  script: string,
  args: readonly string[],
  listener: ChildListener,
  echo: ((text: string) => void) | null,
  { env = {}, flags = [], input }: ChildOptions = {},
): Child {
  const child = fork(script, args, {
    execArgv: [...process.execArgv, ...flags],
    env: { ...process.env, ...env },
    stdio: [input === undefined ? 'ignore' : 'pipe', 'pipe', 'pipe', 'ipc'],
    // Not in the terminal's process group, so that a peer gets Ctrl-C only once, from the command that started it.
    detached: true,
  })
  // A child that ends before it has read this is reported below.
  child.stdin?.on('error', () => {}).end(input)
  let tail = ''
  const keep = (chunk: Buffer) => {
    tail = (tail + chunk.toString()).slice(-LAST_OUTPUT_CHARACTERS)
    echo?.(chunk.toString())
  }
  child.stdout?.on('data', keep)
  child.stderr?.on('data', keep)
  child.on('message', (raw) => {
    const message = readChildMessage(raw)
    if (message !== null) listener.message(message)
  })
  const lastOutput = () => tail.trim().split('\n').filter(Boolean).slice(-LAST_OUTPUT_LINES)
  let told = false
  const ended = (code: number | null, signal: string | null, words: readonly string[]) => {
    if (told) return
    told = true
    listener.ended({ code, signal, lastOutput: words })
  }
  child.on('error', (error) => {
    if (child.pid === undefined) ended(null, null, [error.message])
  })
  child.on('close', (code, signal) => {
    const end = () => ended(code, signal, lastOutput())
    // The channel may still contain messages sent before the process ended.
    if (child.connected) child.once('disconnect', end)
    else end()
  })
  // The callback ignores errors, as the process may end at any moment.
  const tell = (message: object) => void (child.connected && child.send(message, () => {}))
  const kill = (signal: ChildSignal) =>
    process.platform === 'win32' && signal === 'SIGINT' ? tell(interruptMessage) : void child.kill(signal)
  return { kill, tell, giveWay: () => lowerPriority(child.pid) }
}

function lowerPriority(pid: number | undefined): void {
  const lower = os.constants.priority.PRIORITY_BELOW_NORMAL
  if (pid === undefined) return
  try {
    if (os.getPriority(pid) < lower) os.setPriority(pid, lower)
    // Linux may share its time among sessions first, and each peer has its own (sched(7), autogroup).
    if (process.platform === 'linux') writeFileSync(`/proc/${pid}/autogroup`, String(lower))
  } catch {
    // The process has just ended, or this kernel has no such groups.
  }
}

/** The error for a process that ended without giving a reason. @param again advice on how to get more details */
export function unexpectedEnd(
  who: string,
  { code, signal, lastOutput }: ProcessEnd,
  again: string,
): UserError {
  const how = signal === null ? `exit code ${code ?? 'unknown'}` : `killed by ${signal}`
  const words =
    lastOutput.length === 0
      ? 'no output'
      : `last output:\n${lastOutput.map((line) => `  ${line}`).join('\n')}`
  return new UserError(
    'training',
    `${who} ended unexpectedly (${how}); ${words}`,
    `if the machine ran out of memory, use a smaller model or batch size; otherwise ${again} and report what it prints`,
  )
}

const errorKinds = Object.keys(exitCodes) as [ErrorKind, ...ErrorKind[]]

// Of a record only the common fields are checked, because the child runs the same program.
const childMessageSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('record'),
    record: z.looseObject({ type: z.string(), time: z.string(), peer: z.string() }),
  }),
  z.object({
    kind: z.literal('outcome'),
    outcome: z.discriminatedUnion('kind', [
      z.object({ kind: z.literal('finished'), reason: z.string() }),
      z.object({ kind: z.literal('stopped') }),
    ]),
  }),
  z.object({ kind: z.literal('tried') }),
  z.object({
    kind: z.literal('line'),
    id: z.number(),
    from: z.string(),
    to: z.object({ name: z.string(), cluster: z.string() }),
    bytes: z.number(),
  }),
  z.object({
    kind: z.literal('failed'),
    error: z.object({ kind: z.enum(errorKinds), message: z.string(), remedy: z.string() }),
  }),
])

/** Parsed here, so that the peer need not load the schemas. Null for messages that libraries send on the channel. */
export function readChildMessage(message: unknown): ChildMessage | null {
  return (childMessageSchema.safeParse(message).data as ChildMessage | undefined) ?? null
}
