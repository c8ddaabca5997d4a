// What the test bed requires from the machine: root, network namespaces, `ip`, `tc` and `nft`.
import { spawnSync } from 'node:child_process'

/**
 * Runs a program and waits for it.
 * @throws Error with its command line and its output on stderr
 */
export function run(program: string, args: readonly string[], input?: string): string {
  const { status, stdout, stderr, error } = spawnSync(program, args, { encoding: 'utf8', input })
  if (error !== undefined) throw new Error(`${program}: ${error.message}`)
  if (status === 0) return stdout
  throw new Error(`${[program, ...args].join(' ')}: ${stderr.trim() || `exit code ${status}`}`)
}

/** Runs a program that may fail, for example because there is nothing to do. Returns its output. */
export function attempt(program: string, args: readonly string[]): string {
  return spawnSync(program, args, { encoding: 'utf8' }).stdout ?? ''
}

/** For conditions that only time can change, such as an unplugged cable, and for polling. */
export const passes = (seconds: number): Promise<void> =>
  new Promise((resolve) => setTimeout(resolve, seconds * 1000))

let known: string | null | undefined

/** Why the scenarios cannot run here; null if they can. */
export function whyNoBed(): string | null {
  known ??= probe() ?? ''
  return known === '' ? null : known
}

function probe(): string | null {
  if (process.platform !== 'linux') return 'network namespaces exist only on Linux'
  if (process.getuid?.() !== 0) return 'network namespaces need root'
  const packages = { ip: 'iproute2', tc: 'iproute2', nft: 'nftables' }
  for (const [program, name] of Object.entries(packages)) {
    if (spawnSync(program, ['-V']).error !== undefined)
      return `${program} is not installed (Debian package ${name})`
  }
  const name = `skein-${process.pid}-probe`
  try {
    run('ip', ['netns', 'add', name])
    run('ip', ['netns', 'exec', name, 'nft', '-f', '-'], natRules('preserving', 'lo'))
    return null
  } catch (error) {
    return (error as Error).message
  } finally {
    attempt('ip', ['netns', 'del', name])
  }
}

/**
 * How a router changes source ports. `preserving` keeps them, so others can reach the peer where a STUN
 * server saw it. `symmetric` picks a new one for each destination.
 */
export type NatKind = 'preserving' | 'symmetric'

/** The router forwards all outgoing traffic, and only the answers to it. */
export function natRules(kind: NatKind, outside: string): string {
  const ports = kind === 'symmetric' ? ' fully-random' : ''
  return `
    table ip router {
      chain out {
        type nat hook postrouting priority 100
        oifname "${outside}" masquerade${ports}
      }
      chain through {
        type filter hook forward priority 0; policy drop
        ct state established,related accept
        ct status dnat accept
        iifname != "${outside}" accept
      }
      chain itself {
        type filter hook input priority 0
        iifname "${outside}" ct state new drop
      }
    }`
}
