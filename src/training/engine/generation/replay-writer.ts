// Lets the base write the conversations to replay: it makes up a question, and answers it greedily.
import { randomStream } from '../../../base/random-stream.js'
import { idOf } from '../../../base/tokens.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { ReplayScript } from '../../../protocol/inner/replay.js'
import type { Engine } from '../engine.js'
import { Lanes, laneCount, type Prediction } from './lanes.js'
import { sample } from './sampling.js'

/** The share of questions that begin like one in the dataset. A fine-tune affects similar wordings the most. */
const SIMILAR_SHARE = 0.75
/** A prefix counts as general wording, without a subject, if at least this many different questions share it. */
const COMMON = 4
/** Tokens are drawn among those whose logit is within this of the largest (min-p sampling). */
const LOGIT_RANGE = 4

/**
 * @param onShare receives the progress before every forward pass; may throw to stop
 * @param isCutShort whether to return at once, with the conversations that are complete
 */
export function generateReplay(
  engine: Engine,
  script: ReplayScript,
  onShare: (done: number) => void,
  isCutShort: () => boolean = () => false,
): Promise<ReplaySample[]> {
  const { count, start, length, seed, chat } = script
  const known = new Set(chat?.questions.flatMap(pairsIn))
  const openings = openingsOf(chat?.questions ?? [])
  const shared = start.slice(0, -1)
  const atOnce = laneCount(engine, count, length)
  const write = async (lanes: Lanes) => {
    const written: Draft[] = []
    while (written.length < count && !isCutShort()) {
      const drafts = Array.from(
        { length: Math.min(atOnce, count - written.length) },
        (_, lane) => new Draft(script, openings, randomStream(seed, written.length + lane)),
      )
      for (let index = 0; index < length && drafts.some(({ isOver }) => !isOver); index++) {
        if (isCutShort()) break
        onShare((written.length + (drafts.length * index) / length) / count)
        const predictions = await lanes.read(
          drafts.map(({ last }) => last),
          index,
        )
        for (const [lane, draft] of drafts.entries()) draft.continue(predictions[lane])
      }
      written.push(...(isCutShort() ? drafts.filter(({ isOver }) => isOver) : drafts))
    }
    // On a question of the dataset itself, the base would contradict what is to be learned.
    const isNew = ({ question }: Draft) =>
      chat === undefined || pairsIn(question).some((pair) => !known.has(pair))
    return written.filter(isNew).map((draft) => draft.finished())
  }
  return Lanes.with(engine, shared, length, write, atOnce)
}

const pairsIn = (tokens: readonly number[]): string[] =>
  tokens.slice(1).map((token, i) => `${tokens[i]} ${token}`)

/**
 * Each question up to where its subject begins. The base then asks the same about something else, so the model has to
 * recognize the dataset by its subjects, and not by its wordings.
 */
function openingsOf(questions: readonly (readonly number[])[]): (readonly number[])[] {
  const prefixesOf = (question: readonly number[]) => question.map((_, i) => question.slice(0, i + 1))
  const distinct = [...new Map(questions.map((one) => [one.join(), one])).values()]
  const counts = new Map<string, number>()
  for (const prefix of distinct.flatMap(prefixesOf))
    counts.set(prefix.join(), (counts.get(prefix.join()) ?? 0) + 1)
  return distinct.map(
    (one) => prefixesOf(one).findLast((prefix) => counts.get(prefix.join())! >= COMMON) ?? one.slice(0, 1),
  )
}

/** A conversation while it is being written. */
class Draft {
  readonly question: number[] = []
  isOver = false
  /** The tokens so far. Only the answer's are targets; the others are stored as -1 - id. */
  readonly #tokens: number[]
  readonly #means: Float32Array[] = []
  /** Tokens that come next, whatever the base predicts. */
  #given: number[] = []
  #isAsking: boolean

  constructor(
    private readonly script: ReplayScript,
    openings: readonly (readonly number[])[],
    private readonly uniform: () => number,
  ) {
    this.#tokens = script.start.map((id) => -1 - id)
    this.#isAsking = script.chat !== undefined
    if (openings.length > 0 && uniform() < SIMILAR_SHARE)
      this.#given = [...openings[Math.floor(uniform() * openings.length)]]
  }

  get last(): number {
    return idOf(this.#tokens.at(-1)!)
  }

  continue({ logits, means }: Prediction): void {
    if (this.isOver) return
    const { chat, ends } = this.script
    const unlearned = (this.#isAsking ? this.#ask(logits) : undefined) ?? this.#given.shift()
    if (unlearned !== undefined) {
      this.#tokens.push(-1 - unlearned)
      return
    }
    const token = drawn(logits, chat === undefined ? LOGIT_RANGE : 0, this.uniform())
    this.#tokens.push(token)
    this.#means.push(means.slice())
    this.isOver = ends.includes(token)
  }

  /** The next token of the question; undefined once that is complete. */
  #ask(logits: Float32Array): number | undefined {
    const { toAnswer, questionMarks, questionLength, firstWords } = this.script.chat!
    const token = this.#given.shift() ?? drawn(logits, LOGIT_RANGE, this.uniform(), questionMarks)
    const isComplete = this.question.length >= questionLength || questionMarks.includes(this.last)
    if (!isComplete && !this.script.ends.includes(token)) {
      this.question.push(token)
      return token
    }
    this.#isAsking = false
    // Forces the first word. Training on the base's own would suppress learned answers to reworded questions.
    const first = Math.floor(this.uniform() * firstWords.length)
    this.#given = [...toAnswer, ...firstWords.slice(first, first + 1)]
    return undefined
  }

  finished(): ReplaySample {
    return {
      tokens: Int32Array.from(this.#tokens),
      means: Float32Array.from(this.#means.flatMap((one) => [...one])),
    }
  }
}

/** The tokens whose logit is within a range of the largest. Sorting them all would take as long as the forward pass. */
function within(logits: Float32Array, range: number): number[] {
  let largest = Number.NEGATIVE_INFINITY
  for (let id = 0; id < logits.length; id++) if (logits[id] > largest) largest = logits[id]
  const ids: number[] = []
  for (let id = 0; id < logits.length; id++) if (logits[id] >= largest - range) ids.push(id)
  return ids
}

/** @param preferred taken whenever it is in range */
function drawn(logits: Float32Array, range: number, draw: number, preferred: readonly number[] = []): number {
  const ids = within(logits, range)
  const own = Float32Array.from(ids, (id) => logits[id])
  return preferred.find((id) => ids.includes(id)) ?? ids[sample(own, { temperature: 1 }, draw)]
}
