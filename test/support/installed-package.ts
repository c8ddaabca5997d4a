// Installs the package as users do.

import { execFileSync } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { join } from 'node:path'

/**
 * @param folder an empty one
 * @param source what npm installs; by default the archive in SKEIN_PACKED, or else a new one
 * @returns the path of the command
 */
export function install(folder: string, source = process.env.SKEIN_PACKED): string {
  const npm = (...args: string[]) => execFileSync('npm', [...args, '--loglevel', 'error'], { stdio: 'pipe' })
  if (source === undefined) npm('pack', '--pack-destination', folder)
  npm(
    'install',
    '--prefer-offline',
    '--no-audit',
    '--prefix',
    folder,
    source ?? join(folder, readdirSync(folder)[0]),
  )
  return join(folder, 'node_modules', '.bin', 'skein')
}
