// Checks that the settings of a run allow each peer to keep its text at home.
import type { Problem } from '../issues.js'
import { dotted } from '../schema-keys.js'
import { group, list, type Unvalidated } from '../unvalidated.js'

export function privateRun(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  const data = group(run.data)
  if (data.at !== 'home')
    return [
      ...['shares', 'homeSteps', 'leastTokens'].flatMap((key) =>
        data[key] === undefined ? [] : [['run', 'data', key]],
      ),
      ...list(file.peers).flatMap((peer, at) =>
        group(peer).corpus === undefined ? [] : [['peers', at, 'corpus']],
      ),
    ].map((path) => ({
      path,
      text: `${dotted(path)} only applies to a private run; add --private, or remove it`,
    }))
  const { kind } = group(run.model)
  const obstacles: [applies: boolean, why: string][] = [
    [run.hierarchy !== undefined, 'run.hierarchy gives each cluster a fixed part of one text; remove it'],
    [
      run.recipe === undefined && run.hierarchy === undefined,
      'only the recipe can follow texts that are not known at the start; set run.recipe: auto',
    ],
    [
      kind === 'resnet' || kind === 'mlp',
      `run.model.kind: ${kind} does not learn from text; choose a language model`,
    ],
    [
      group(run.inner).method === 'gradient',
      'run.inner.method: gradient sends the gradient of one batch, from which its text can be read; remove it',
    ],
    [
      Number(run.roundsAhead) > 0,
      "with run.roundsAhead, rounds are assigned before a home's share is known; remove it",
    ],
    [
      run.fragments !== undefined,
      'run.fragments needs every worker in every round, but homes rest; remove it',
    ],
    [group(run.validation).by !== undefined, 'no peer can validate for the others; remove run.validation.by'],
    [
      run.merge !== undefined && run.merge !== 'average',
      "one home's text cannot judge a merge, so it is always an average; remove run.merge",
    ],
    [data.tokens !== undefined, 'run.data.tokens would cut every text to the same size; remove it'],
  ]
  return obstacles
    .filter(([applies]) => applies)
    .map(([, why]) => ({
      path: ['run', 'data', 'at'],
      text: `the texts of this run stay at home, but ${why}`,
    }))
}
