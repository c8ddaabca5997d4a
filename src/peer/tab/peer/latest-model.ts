// Lets the user try the tab's newest version: it continues a text or answers a question, and can be downloaded.
import { hash } from '../../../base/ids.js'
import { sha256 } from '../../../base/node/sha256.js'
import { shownAnswer } from '../../../data/chat/reasoning.js'
import { TOKENIZER_BYTES } from '../../../data/tokenizers/bounds.js'
import { isBuiltinTokenizer, openRunTokenizer } from '../../../data/tokenizers/open-tokenizer.js'
import { withSpecialTokens } from '../../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import type { Trainer, TrainerSetup } from '../../../protocol/ports/trainer.js'
import { runIdOf } from '../../../protocol/swarmfile/genesis.js'
import { openTrainer } from '../../../training/engine/threads/thread-trainer.js'
import { isOfLanguage } from '../../../training/model/config.js'
import { metadataOf, templateOfRun } from '../../checkpoints/checkpoint-metadata.js'
import { checkpointBytes } from '../../checkpoints/checkpoints.js'
import { type FoundRun, modelIn } from './find-run.js'
import { loadJinja, requestFor } from './prompt.js'
import type { HeldTheta } from './thetas.js'

/** Long enough to judge the model, short enough not to wait long. */
const sampling = { length: 200, temperature: 0.8 } as const

export interface SavedFile {
  readonly name: string
  readonly content: Blob
}

/** Opens the run's tokenizer; null if the model does not generate text. */
export async function tokenizerOf({ genesis, mesh, member }: FoundRun): Promise<Tokenizer | null> {
  const { run, data } = genesis
  if (!isOfLanguage(run.model)) return null
  // The page's server may be gone by the time of the first question.
  if (templateOfRun(genesis, null) !== undefined) await loadJinja()
  if (data.tokenizer === undefined) return openRunTokenizer(run.data)
  const bytes = await mesh.fetch({ kind: 'tokenizer' }, [member], hash(data.tokenizer), {
    atMost: TOKENIZER_BYTES,
  })
  const { tokenizerIn } = await import('../../../data/tokenizers/file.js')
  const tokenizer = tokenizerIn("the run's tokenizer", new TextDecoder().decode(bytes))
  return withSpecialTokens(tokenizer, run.data.specialTokens)
}

/** A setup without the training text, which generating does not need. */
function withoutText({ tokens, ...setup }: TrainerSetup): TrainerSetup {
  const none = new Uint16Array(0)
  const empty = { ...tokens, train: none, heldOut: none }
  return { ...setup, tokens: empty, shards: 1, scheduleSteps: [1], onlyReads: true }
}

export class LatestModel {
  /** A second engine next to the one that trains, opened when the user first asks for a text. */
  #writer: Trainer | null = null
  #retired: Trainer | null = null

  /** @param hasRoom whether the page has the memory for a second engine now */
  constructor(
    private readonly found: FoundRun,
    private readonly setup: TrainerSetup,
    private readonly tokenizer: Tokenizer | null,
    private readonly newest: () => HeldTheta | null,
    private readonly hasRoom: () => boolean,
  ) {}

  /** Takes over the engine that has trained. Another could not be loaded once the page's server has gone. */
  takeOver(trainer: Trainer): void {
    this.#retired = trainer
  }

  /** One at a time. @param show is called with the whole text so far, after every token */
  async write(prompt: string, show: (text: string) => void): Promise<void> {
    const { tokenizer } = this
    const held = this.newest()
    if (tokenizer === null || held === null) return
    if (this.#retired === null && !this.hasRoom())
      throw new Error(
        'This machine has too little memory to run the model while it trains. Try again when the run is over, or click Stop first.',
      )
    const template = templateOfRun(this.found.genesis, tokenizer)
    const request = await requestFor(prompt, tokenizer, template, this.found.genesis.data.chats?.system)
    if (this.#retired === null) this.#writer ??= await openTrainer(withoutText(this.setup), () => {})
    const writer = (this.#writer ?? this.#retired) as Trainer
    const written: number[] = []
    const text = (isComplete: boolean) =>
      template === undefined ? tokenizer.decode(written) : shownAnswer(tokenizer.decode(written), isComplete)
    try {
      await writer.generate(held.theta, { ...sampling, ...request, seed: Date.now() % 2 ** 31 }, (token) => {
        written.push(token)
        // A character may take several tokens, so the last one is hidden while it may be incomplete.
        show(text(false).replace(/\uFFFD$/, ''))
      })
    } finally {
      // Only the end of its thread gives back the memory for its copy of the base.
      if (this.setup.adapted !== undefined && writer === this.#writer) {
        this.#writer = null
        await writer.close()
      }
    }
    show(text(true))
  }

  /** A checkpoint like those in a run folder, and its tokenizer if needed. Empty until there is a version. */
  files(): readonly SavedFile[] {
    const held = this.newest()
    if (held === null) return []
    const { found, tokenizer } = this
    const { genesis } = found
    const model = modelIn(genesis)
    const run = { id: runIdOf(genesis, sha256), genesis, figures: { model }, tokenizer }
    const bytes = checkpointBytes(held.theta, model.layout, metadataOf(run, held.version, null))
    const checkpoint = { name: `${genesis.name}.safetensors`, content: new Blob([...bytes] as BlobPart[]) }
    if (tokenizer === null || isBuiltinTokenizer(tokenizer.name)) return [checkpoint]
    return [checkpoint, { name: 'tokenizer.json', content: new Blob([tokenizer.json()]) }]
  }
}
