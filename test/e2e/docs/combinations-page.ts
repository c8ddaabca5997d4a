// Generates docs/reference/combinations.md from the table of features.
import { type Rule, rules } from '../../../src/protocol/swarmfile/combinations.js'
import { type FeatureId, features } from '../../../src/protocol/swarmfile/features.js'
import { named } from '../../protocol/swarmfile/pairs.js'

/** Where the key alone does not say how a feature is turned on. */
const spelled: Partial<Record<FeatureId, string>> = {
  private: '`--private`',
  loop: '`-- PROGRAM`',
  tabs: '`--link`',
  holders: '`--role holder`',
  fixedGrace: '`run.grace` in seconds',
  unaligned: '`run.align: false`',
  feedback: '`run.compression.feedback` below 1',
}

function settingOf(id: FeatureId): string {
  const { key, when } = features[id]
  const values = Array.isArray(when) ? `: ${when.join('` or `')}` : ''
  return spelled[id] ?? (key === undefined ? 'default' : `\`run.${key}${values}\``)
}

const nameOf = (id: FeatureId): string => features[id].name ?? features[id].label ?? settingOf(id)

const table = (head: readonly string[], rows: readonly (readonly string[])[]): string =>
  [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`).join('\n')

/** Rules with the same cause and reason share a row. */
function rowsOf(...kinds: Rule['kind'][]): string[][] {
  const rows = new Map<string, Rule[]>()
  for (const rule of rules.filter(({ kind }) => kinds.includes(kind)))
    rows.set(rule.by + rule.reason, [...(rows.get(rule.by + rule.reason) ?? []), rule])
  return [...rows.values()].map((same) => [
    nameOf(same[0].by),
    same.map(({ of }) => nameOf(of)).join(', '),
    same[0].reason.replace(/run(\.\w+)+/g, '`$&`'),
  ])
}

const settings = table(
  ['feature', 'turned on by'],
  named.map((id) => [nameOf(id), settingOf(id)]),
)

export const combinationsPage = (): string => `# Which features combine

Any two of these features work together, unless the pair is [refused](#refused), or one of them is [off](#off) or
[reduced](#reduced). This page is generated from the table that skein checks every run against.

${settings}

Fragments and rounds ahead are [research features](../swarms.md#research-features).

## Refused

The error names the setting to remove, as in \`--set run.fragments=null\`. The recipe turns on downlink compression by
itself, and for adapters also batch splitting, overlap and replay. Unless you set their keys, a conflict only turns
these off. Likewise, \`-- PROGRAM\` turns off the \`run.apart\` of a swarm file.

${table(['with', 'you cannot use', 'because'], rowsOf('refuses'))}

A run has one kind of model. A feature is also refused if the run lacks what it needs:

${table(['feature', 'needs', 'because'], rowsOf('needs'))}

## Off

${table(['with', 'this is off', 'because'], rowsOf('disables'))}

\`skein lab\` keeps no best version in virtual time either.

## Reduced

${table(['with', 'this is reduced', 'how'], rowsOf('reduces'))}

A run reports those at its start, but not the following, which apply to the default runs:

${table(['with', 'this is reduced', 'how'], rowsOf('affects'))}
`
