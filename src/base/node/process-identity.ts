// Tells which process a pid refers to: pids are reused, after a restart of the machine or container at once.
import { execFileSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { readFileSync, readlinkSync } from 'node:fs'
import { hostname } from 'node:os'
import { readText } from './control-groups.js'

const bootId = (): string => readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim()

let scope: string | undefined

/** Eight hex digits for the machine or container in which pids mean the same as here. Others may share its folders. */
export function pidScope(): string {
  scope ??= createHash('sha256').update(scopeName()).digest('hex').slice(0, 8)
  return scope
}

function scopeName(): string {
  try {
    return `${bootId()} ${readlinkSync('/proc/self/ns/pid')}`
  } catch {
    return hostname()
  }
}

/** Whether a process with this pid is running. Zombies don't count: containers may never reap them. */
export function isRunning(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return statFields(pid)?.[0] !== 'Z'
  } catch (error) {
    // Another user's process exists, even though we may not signal it.
    return (error as NodeJS.ErrnoException).code === 'EPERM'
  }
}

/**
 * Distinguishes a process from a later one with the same pid. On Linux this is the boot id and the start time
 * in clock ticks (proc(5), field 22 of stat). Elsewhere it is the start time, which a process knows only of
 * itself without asking the system.
 */
export function processIdentity(pid: number): string | null {
  try {
    const boot = bootId()
    const fields = statFields(pid)
    return fields === null ? null : `${boot}:${fields[19]}`
  } catch {
    return pid === process.pid ? `${BEGAN}${Math.round(performance.timeOrigin)}` : null
  }
}

/** Whether the process with this pid is the one with this identity; assumed if the system cannot tell. */
export function isSameProcess(pid: number, identity: string): boolean {
  if (!identity.startsWith(BEGAN)) return identity === processIdentity(pid)
  const key = `${pid} ${identity}`
  if (!recentAnswers.has(key)) {
    recentAnswers.set(key, startedMs(pid))
    setTimeout(() => recentAnswers.delete(key), REMEMBERED_MS).unref()
  }
  const began = recentAnswers.get(key) ?? null
  return began === null || Math.abs(began - Number(identity.slice(BEGAN.length))) < SAME_MS
}

const BEGAN = 'began '
/** Tolerance for small clock adjustments, and for ps, which reports whole seconds. */
const SAME_MS = 5_000
/** PowerShell takes a second to start, longer on a busy machine. */
const ASKING_MS = 10_000
/**
 * Locks are polled ten times a second, and each question starts a program. An old answer only delays the news that a pid
 * was reused, as `isRunning` notices at once when a process has ended.
 */
const REMEMBERED_MS = 3 * ASKING_MS
const recentAnswers = new Map<string, number | null>()

/** When a process started, according to the system; null if unknown. */
export function startedMs(pid: number, platform: NodeJS.Platform = process.platform): number | null {
  const [program, args] =
    platform === 'win32'
      ? [
          'powershell',
          ['-NoProfile', '-Command', `(Get-Process -Id ${pid}).StartTime.ToUniversalTime().ToString('o')`],
        ]
      : ['ps', ['-o', 'lstart=', '-p', `${pid}`]]
  try {
    const env = { ...process.env, LC_ALL: 'C' }
    const told = execFileSync(program, args, {
      env,
      timeout: ASKING_MS,
      stdio: ['ignore', 'pipe', 'ignore'],
      windowsHide: true,
    })
    const ms = Date.parse(told.toString().trim())
    return Number.isNaN(ms) ? null : ms
  } catch {
    return null
  }
}

/** The fields of stat in proc(5) from the third, the state, onwards; null if there is no such file. */
function statFields(pid: number): readonly string[] | null {
  const stat = readText(`/proc/${pid}/stat`)
  // Field 2 is the command in parentheses, which may contain spaces and parentheses: count from the last.
  return stat?.slice(stat.lastIndexOf(')') + 2).split(' ') ?? null
}
