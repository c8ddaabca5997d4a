// Checks that the settings of a run suit a trainer in another process.
import type { Problem } from '../issues.js'
import { group, type Unvalidated } from '../unvalidated.js'

export function externalRun(file: Unvalidated): readonly Problem[] {
  const run = group(file.run)
  const { kind } = group(run.model)
  const [data, inner, stop] = [group(run.data), group(run.inner), group(run.stop)]
  const ofBoth: [applies: boolean, why: string][] = [
    [
      run.hierarchy !== undefined,
      'run.hierarchy is not supported; a group of GPUs is one peer, so remove it',
    ],
  ]
  const ofKind: Record<string, [subject: string, obstacles: typeof ofBoth]> = {
    loop: [
      'this run trains with your own loop',
      [
        [inner.method === 'gradient', 'it cannot send single gradients; remove run.inner.method'],
        [inner.pull !== undefined, 'it cannot take the steps of run.inner.pull; remove it'],
        [data.at === 'home', 'that never sends its data anyway; leave out --private'],
        [(data.corpus ?? 'builtin') !== 'builtin', 'that reads its own data; remove run.data.corpus'],
        [run.warmStart !== undefined, 'that loads its own model; leave out --from'],
        [run.apart === 'train', 'skein has no data to judge a merge by; remove run.apart'],
        [
          group(run.validation).by !== undefined,
          'skein has no data to validate on; remove run.validation.by',
        ],
        [
          stop.tokens !== undefined || stop.epochs !== undefined,
          'skein sees neither its tokens nor its passes; set run.stop.steps instead',
        ],
      ],
    ],
    transformers: [
      'this run trains with transformers',
      [
        [
          (group(run.adapter).baseBits ?? 16) !== 16,
          'that keeps the base as it is; remove run.adapter.baseBits',
        ],
      ],
    ],
  }
  if (kind !== 'loop' && kind !== 'transformers') return []
  const [subject, own] = ofKind[kind]
  return [...ofBoth, ...own]
    .filter(([applies]) => applies)
    .map(([, why]) => ({ path: ['run', 'model', 'kind'], text: `${subject}, but ${why}` }))
}
