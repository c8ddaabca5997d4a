// Leaves out the keys that are gone when the swarm file of a stored run is read. Its genesis overrules them anyway.

import { parseDocument } from 'yaml'
import { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import { storedGenesis } from '../join/founding.js'
import { openSwarmFile } from '../options/swarm-source.js'
import { runPaths } from '../store/run-paths.js'

/** @throws UserError like `openSwarmFile` */
export function openStoredSwarmFile(path: string, folder: string): SwarmDocument {
  const stored = openSwarmFile(path)
  const { hierarchy } = group(stored.written.run)
  if (hierarchy === undefined) return stored
  // The run goes on with the upper swarm's settings, and these were their defaults.
  const { outer = { momentum: 0.5 }, codec = 'fp32' } = group(hierarchy)
  const yaml = parseDocument(stored.text)
  // If --set had removed the hierarchy, the run was founded with the file's other settings.
  if (storedGenesis(runPaths(folder).genesis)?.continues !== undefined) {
    yaml.setIn(['run', 'outer'], outer)
    yaml.setIn(['run', 'compression', 'codec'], codec)
  }
  yaml.deleteIn(['run', 'hierarchy'])
  return new SwarmDocument(yaml.toString(), path)
}

export const withoutRetiredKeys = (assignments: readonly string[]): readonly string[] =>
  assignments.filter((assignment) => !/^run\.hierarchy\b/.test(assignment))
