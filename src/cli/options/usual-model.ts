// Tells whether a swarm file asks for a certain model.

import { dataSchema } from '../../protocol/swarmfile/data-schema.js'
import { modelSchema } from '../../protocol/swarmfile/model-schema.js'
import { group, type Unvalidated } from '../../protocol/swarmfile/unvalidated.js'

/** Unsets keys that only repeat a default, as in the ready-made files: they are not a request for a certain model. */
export function unsetDefaultModelKeys(written: Unvalidated): readonly string[] {
  const { model, data } = group(written.run)
  const { kind, preset } = modelSchema.parse({})
  const { tokenizer } = dataSchema.parse({})
  const said = [
    { key: 'run.model.kind', is: group(model).kind, usual: [kind, 'llama'] },
    { key: 'run.model.preset', is: group(model).preset, usual: [preset] },
    { key: 'run.data.tokenizer', is: group(data).tokenizer, usual: [tokenizer] },
  ]
  return said.flatMap(({ key, is, usual }) => (usual.some((one) => one === is) ? [`${key}=null`] : []))
}
