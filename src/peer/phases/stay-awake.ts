// Keeps the machine from falling asleep while a peer runs. Systems go by the user's idleness, not the processor's.
import { spawn } from 'node:child_process'
import { existsSync } from 'node:fs'

const reason = 'Training a model'

/** 2147483649 is ES_CONTINUOUS | ES_SYSTEM_REQUIRED, which holds until the calling thread ends. */
const powerShell = [
  "$ErrorActionPreference = 'Stop'",
  `$power = Add-Type -PassThru -Name Power -MemberDefinition '[DllImport("kernel32.dll")] public static extern uint SetThreadExecutionState(uint flags);'`,
  'if ($power::SetThreadExecutionState(2147483649) -eq 0) { exit 1 }',
  '[void][Console]::In.ReadToEnd()',
].join('; ')

/**
 * A command that prevents sleep until its input ends, so that it cannot outlive even a peer that is killed. The screen
 * still locks. Null where there is no power manager to ask, as in a container.
 */
export function sleepInhibitor(
  platform = process.platform,
  desktop = process.env.XDG_CURRENT_DESKTOP ?? '',
  hasSystemd = existsSync('/run/systemd/system'),
): readonly string[] | null {
  if (platform === 'darwin') return ['caffeinate', '-i', 'cat']
  if (platform === 'win32') return ['powershell', '-NoProfile', '-NonInteractive', '-Command', powerShell]
  // GNOME suspends as the user, whose own inhibitors many versions of systemd ignore.
  if (desktop.split(':').includes('GNOME'))
    return ['gnome-session-inhibit', '--app-id', 'skein', '--reason', reason, '--inhibit', 'suspend', 'cat']
  return hasSystemd ? ['systemd-inhibit', '--who=skein', `--why=${reason}`, '--what=sleep', 'cat'] : null
}

/** @returns a function that lets the machine sleep again */
export function stayAwake(warn: (message: string) => void, command = sleepInhibitor()): () => void {
  if (command === null) return () => {}
  const [program, ...args] = command
  let isNeeded = true
  const fail = (why: string) => {
    if (isNeeded)
      warn(
        `Cannot keep this machine awake (${program}: ${why}). If it sleeps when idle, turn that off in its power settings; --allow-sleep hides this warning.`,
      )
    isNeeded = false
  }
  try {
    // Without the terminal it gets no Ctrl-C, and cannot ask for a password.
    const detached = process.platform !== 'win32'
    const child = spawn(program, args, { stdio: ['pipe', 'ignore', 'pipe'], detached, windowsHide: true })
    let said = ''
    child.on('error', ({ code, message }: NodeJS.ErrnoException) =>
      fail(code === 'ENOENT' ? 'not installed' : message),
    )
    child.on('close', (code, signal) => fail(said.trim().split(/\r?\n/)[0] || `ended with ${signal ?? code}`))
    child.stderr.on('data', (text) => {
      said += text
    })
    return () => {
      isNeeded = false
      child.stdin.destroy()
      child.stderr.destroy()
      child.unref()
    }
  } catch (error) {
    // Node throws if a policy of Windows forbids the program.
    fail((error as Error).message)
    return () => {}
  }
}

/** @returns a function that starts or stops keeping the machine awake, and ignores repeated requests */
export function awakeSwitch(
  warn: (message: string) => void,
  command = sleepInhibitor(),
): (isOn: boolean) => void {
  let release: (() => void) | null = null
  return (isOn) => {
    if (isOn) release ??= stayAwake(warn, command)
    else {
      release?.()
      release = null
    }
  }
}
