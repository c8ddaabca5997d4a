// Where skein's Python package is, and how people install it.
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../base/node/package-root.js'
import { pathFromHere } from '../engine/path-from-here.js'

export const packageFolder = fileURLToPath(new URL('src/training/external/python', packageRoot))

/** @param command one that needs the package; if it names a Python, that is the one to install into */
export function packageInstallation([program]: readonly string[] = []): string {
  const pip = /^[\w./-]*python[\d.]*$/.test(program ?? '') ? `${program} -m pip` : 'pip'
  return `${pip} install ${pathFromHere(packageFolder)}`
}
