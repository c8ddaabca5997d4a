// Decides which replay conversations this peer's base model generates, and how much of each row they take.
import { openTokens } from '../../base/node/token-file.js'
import { hash32, stream } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import { idOf, type TokenArray } from '../../base/tokens.js'
import type { Message } from '../../data/chat/conversation.js'
import { endTokensOf } from '../../data/chat/end-tokens.js'
import { type ChatTemplate, templateOf } from '../../data/chat/template.js'
import { endsOf } from '../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import { shardAt } from '../../protocol/inner/batches.js'
import { sampleConversations } from '../../protocol/inner/conversations.js'
import { answerSpans } from '../../protocol/inner/exact-match.js'
import { sizesOf } from '../../protocol/inner/muon-work.js'
import { sharedSlots } from '../../protocol/inner/packed-row.js'
import { MAX_REPLAYED, type ReplayScript, type ReplaySetup } from '../../protocol/inner/replay.js'
import type { TrainerSetup } from '../../protocol/ports/trainer.js'
import { whitensAdapters } from '../../protocol/recipe/choices.js'
import { epochPlanOf } from '../../protocol/recipe/epochs.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { LANES } from '../../training/engine/generation/lanes.js'
import { predictionsOf } from '../../training/model/config.js'
import { askedIn, frameOf } from '../pretrained/chat-frame.js'

/** Forgetting shows in the first words of an answer, and many short conversations cover more than a few long ones. */
const lengths = { question: 14, withAnswer: 22 }
/** Replay gets this share of a long row, but at least two conversations and at most `most` slots. */
const room = { share: 1 / 8, most: 128 }
/** Conversations for each row of the run, and their limits. Writing one costs about as much as replaying it once. */
const pool = { perRow: 1.2, least: 4 * LANES, most: MAX_REPLAYED }
/** The share of the conversations that have another prompt than the dataset. */
const otherPromptShare = 1 / 4

/** A peer that expects to be one of several who split a batch, and so writes only its share of the conversations. */
export interface ReplayShare {
  readonly peers: number
  readonly name: string
}

/**
 * Describes the replay of a run with `inner.replay` above 0. Only the first shard has to be there.
 *
 * @param system the system prompt that all conversations of the dataset share
 */
export function replaySetup(
  run: RunConfig,
  {
    tokens: { train, packing, stream: streamed },
    scheduleSteps,
  }: Pick<TrainerSetup, 'tokens' | 'scheduleSteps'>,
  tokenizer: Tokenizer,
  system?: string,
  { peers, name }: ReplayShare = { peers: 1, name: '' },
): ReplaySetup {
  const context = predictionsOf(run.model)
  const { length: end } = shardAt(train.length, 0, run.data.shards)
  // A stream has no training conversations at hand, and held-out ones must not be trained on.
  const data =
    packing === undefined || streamed !== undefined
      ? []
      : sampleConversations(openTokens(train), context, end)
  const chats = chatWordings(run, tokenizer, data, system)
  const wordings = chats.length > 0 ? chats : [plainWording(tokenizer, context)]
  const steps = expectedSteps(run, sum(scheduleSteps), packing ?? { rows: train.length / context })
  const wanted = LANES * Math.ceil((pool.perRow * steps * run.inner.batch) / LANES)
  const all = Math.min(pool.most, Math.max(pool.least, wanted))
  const shares = wordings.length === 1 ? [1] : [1 - otherPromptShare, otherPromptShare]
  const counts = shares.map((share) => LANES * Math.max(1, Math.floor((share * all) / peers / LANES)))
  // The sites of a federated run differ in their data, and so write different conversations.
  const seed = hash32(run.seed, stream.replay, train.length, ...new TextEncoder().encode(name))

  const { slots, targets } = packing?.row ?? { slots: context, targets: context }
  const own = Math.max(
    ...wordings.map(({ length }) => 2 * length),
    Math.min(room.most, Math.round(room.share * (packing?.fill?.slots ?? slots))),
  )
  const unshared = wordings.map(({ start }) => {
    const shared = data.map((one) => sharedSlots(one, Int32Array.from(start)))
    return start.length - 1 - (data.length === 0 ? 0 : Math.min(...shared))
  })
  const replay = { targets: own, width: sizesOf(run.model).width }
  const added = Math.max(...unshared) + own
  return {
    weight: run.inner.replay ?? 0,
    scripts: wordings.map((wording, i) => ({ ...wording, count: counts[i], seed: seed + i })),
    row: { slots: slots + added, targets, replay },
    ...(packing?.fill && { slots: added }),
    ...(whitensAdapters(run) && { inEveryPart: true }),
  }
}

/** The schedule of a run that is limited only by time, or not at all, says nothing. It counts with the automatic epochs. */
export function expectedSteps(
  run: RunConfig,
  scheduled: number,
  { rows, answerTokens }: { readonly rows: number; readonly answerTokens?: number },
): number {
  const { inner, stop } = run
  const limit = inner.scheduleSteps ?? stop.steps ?? stop.tokens ?? stop.epochs ?? stop.versions
  const { steps, auto } = epochPlanOf(run, rows / inner.batch, { answerTokens })
  return limit === undefined ? auto * steps : scheduled
}

type Wording = Omit<ReplayScript, 'count' | 'seed'>

/** Stands for the question in a prompt. */
const QUESTION = 'ProbeQuestion'

/**
 * A model forgets most under the prompt that it is trained with, so replay uses the dataset's system prompt and thinking
 * mode. It also uses the prompt with thinking on, or else the one without a system prompt, if that is another.
 */
function promptsOf(template: ChatTemplate, system?: string): string[] {
  const promptAfter = (opening: readonly Message[], variables = {}) =>
    template.ask([...opening, { role: 'user', content: QUESTION }], undefined, variables)
  const opening = system === undefined ? [] : [{ role: 'system', content: system }]
  const [own, thinking] = [promptAfter(opening), promptAfter(opening, { enable_thinking: true })]
  return [...new Set([own, thinking === own ? promptAfter([]) : thinking])]
}

/**
 * The wordings of conversations for replay; empty if the base has no chat template, or none that leaves room for a
 * conversation.
 */
function chatWordings(
  run: RunConfig,
  tokenizer: Tokenizer,
  data: readonly TokenArray[],
  system?: string,
): Wording[] {
  if (run.data.template === undefined) return []
  const template = templateOf(run.data.template)
  const frame = frameOf(template)
  if (frame === null) return []
  const encoded = (text: string) => [...tokenizer.encode(text, true)]
  const single = (sequences: readonly (readonly number[])[]) =>
    sequences.filter((one) => one.length === 1).flat()
  const questions = data.flatMap((tokens) =>
    answerSpans(tokens)
      .slice(0, 1)
      .map(([from]) => askedIn(tokenizer.decode(Array.from(tokens.subarray(0, from), idOf)), frame)),
  )
  const wordings = promptsOf(template, system).map((prompt, index) => {
    const [before, after] = [prompt.slice(0, prompt.lastIndexOf(QUESTION)), prompt.split(QUESTION).at(-1)!]
    // A space before the question belongs to its first token.
    const space = before.endsWith(' ') ? ' ' : ''
    const toAnswer = encoded(after)
    return {
      start: [...tokenizer.encode(space ? before.slice(0, -1) : before)],
      length: lengths.withAnswer + toAnswer.length,
      ends: single(endTokensOf(template, tokenizer)),
      chat: {
        toAnswer,
        questionMarks: single(['?', '？'].map(encoded)),
        questionLength: lengths.question,
        questions: questions.map((question) => encoded(space + question).slice(0, lengths.question)),
        firstWords: index === 0 ? firstWordsOf(data) : [],
      },
    }
  })
  return wordings.filter(
    ({ start, length }) => start.length > 0 && start.length + length <= predictionsOf(run.model),
  )
}

/** A first word is common if a tenth of the answers have it. */
function firstWordsOf(data: readonly TokenArray[]): (number | null)[] {
  const all = data.flatMap((tokens) =>
    answerSpans(tokens)
      .slice(0, 1)
      .map(([from]) => tokens[from]),
  )
  return all.map((word) => (all.filter((one) => one === word).length >= all.length / 10 ? word : null))
}

const plainWording = (tokenizer: Tokenizer, context: number): Wording => ({
  start: [tokenizer.startOfText ?? tokenizer.endOfText ?? tokenizer.encode('\n')[0]],
  length: Math.min(context, lengths.withAnswer),
  ends: endsOf(tokenizer),
})
