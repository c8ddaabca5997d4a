// Parses a swarm file: returns a validated configuration, or reports every problem at once.
import { UserError } from '../../base/user-error.js'
import { withRecipe } from '../recipe/optimizer.js'
import { crossChecks } from './checks/cross-checks.js'
import { withCountedPeers } from './devices.js'
import { SwarmDocument } from './document.js'
import { withDrawnSwarm } from './drawn-swarm.js'
import { type Problem, problemsOf } from './issues.js'
import { withRecipeDefaults } from './recipe-defaults.js'
import { type SwarmFile, swarmFileSchema } from './schema.js'
import { group } from './unvalidated.js'

/** Further checks of a file whose values are each valid on their own. */
export type Checks = (file: SwarmFile) => readonly Problem[]

/**
 * Parses `text` with defaults and `--set` assignments applied. `source` names the file in messages.
 * Throws a `UserError` of kind `config` that lists every problem with its line.
 */
export function parseSwarmFile(text: string, source: string, assignments: readonly string[] = []): SwarmFile {
  return validated(new SwarmDocument(text, source, assignments))
}

/**
 * The configuration that a document describes.
 *
 * @param extraChecks further requirements of the intended use
 * @throws UserError as `parseSwarmFile` does
 */
export function validated(document: SwarmDocument, extraChecks: Checks = () => []): SwarmFile {
  if (document.value.sweep !== undefined) throw sweepError(document.source)
  const { swarm, problems } = checked(document.value)
  document.refuseIfAny([...problems, ...(swarm === null ? [] : extraChecks(swarm))])
  return swarm as SwarmFile
}

/** Validates a file as written; `swarm` is null if values are invalid. */
export function checked(written: unknown): {
  readonly swarm: SwarmFile | null
  readonly problems: readonly Problem[]
} {
  const value = withRecipeDefaults(group(withCountedPeers(withDrawnSwarm(written))))
  const parsed = swarmFileSchema.safeParse(value, { reportInput: true })
  const own = parsed.success ? [] : parsed.error.issues.flatMap(problemsOf)
  const problems = [...own, ...crossChecks(value)]
  if (!parsed.success || problems.length > 0) return { swarm: parsed.data ?? null, problems }
  const run = withRecipe(parsed.data.run, value.run)
  const { outer, data } = group(value.run)
  const swarm: SwarmFile = {
    ...parsed.data,
    run,
    ...((run.recipe ?? group(outer).bufferSize) === undefined && { fitsBufferSize: true }),
    ...(group(data).corpus === 'builtin' && { asksForBuiltin: true }),
  }
  return { swarm, problems }
}

const sweepError = (source: string): UserError =>
  new UserError(
    'config',
    `${source} has a \`sweep\`: it describes many runs, not one`,
    `run them all with skein lab ${source}, choose one with --row NAME, or ignore the sweep with --set sweep=null`,
  )
