// Trained models as arguments of commands: those on Hugging Face, hf://OWNER/NAME, are downloaded first.
import type { CheckpointChoice } from '../../peer/checkpoints/chosen-checkpoint.js'
import type { BaseListener } from '../../peer/checkpoints/frozen-base.js'
import { loadTrainedModel, type TrainedModel } from '../../peer/checkpoints/trained-model.js'
import { ensureLocalModel } from '../../peer/pretrained/hub-model.js'
import { fetchPeftBase, isPeft } from '../../peer/pretrained/peft.js'
import { bytes as size } from '../../views/format/format.js'
import type { Io } from '../io.js'
import { noteOn, warningOn, withProgress } from '../output/progress.js'

/** Describes the argument in the help of commands that use a trained model. */
export const MODEL_ARGUMENT_HELP =
  'folder of a run, as in runs/trio, even while it trains, or one of its checkpoints; or a model saved by transformers or PEFT, or hf://OWNER/NAME from Hugging Face'

/** Shows the progress of fetching or rounding a model. */
export const withModelProgress = <Result>(
  io: Pick<Io, 'stderr'>,
  doing: string,
  work: (listener: BaseListener) => Promise<Result>,
): Promise<Result> =>
  withProgress(io, doing, (progress) =>
    work({
      warn: warningOn(io),
      fetching: (what, bytes, total) => progress(bytes / total, `fetching ${what}, ${size(total)}`),
      rounding: (share) => progress(share, 'quantizing the base model'),
    }),
  )

/** @returns the path of the model on this machine, where the base of adapters then is too @throws UserError */
export const fetchModelArgument = (
  place: string,
  io: Pick<Io, 'stderr'>,
  accept?: BaseListener['accept'],
): Promise<string> =>
  withModelProgress(io, `looking for ${place}`, async (listener) => {
    const path = await ensureLocalModel(place, { ...listener, accept })
    if (isPeft(path)) await fetchPeftBase(path, listener)
    return path
  })

/** @throws UserError */
export async function loadModelArgument(
  place: string,
  choice: CheckpointChoice | undefined,
  io: Io,
): Promise<TrainedModel> {
  const path = await fetchModelArgument(place, io)
  const notes: string[] = []
  const trained = await withModelProgress(io, `reading ${place}`, (listener) =>
    loadTrainedModel(path, choice, (note) => notes.push(note), listener),
  )
  notes.slice(-1).forEach(noteOn(io))
  return trained
}
