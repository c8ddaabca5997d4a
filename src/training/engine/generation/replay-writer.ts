// Lets the base write the conversations to replay: it makes up a question, and answers it greedily.
import { randomStream } from '../../../base/random-stream.js'
import { idOf } from '../../../base/tokens.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { ReplayScript } from '../../../protocol/inner/replay.js'
import type { Engine } from '../engine.js'
import { Lanes, laneCount, type Prediction } from './lanes.js'
import { sample } from './sampling.js'

/** The share of questions that are worded like one in the dataset. A fine-tune affects similar wordings the most. */
const SIMILAR_SHARE = 0.75
/** A prefix counts as general wording, without a subject, if at least this many different questions share it. */
const COMMON = 4
/** Tokens are drawn among those whose logit is within this of the largest (min-p sampling). */
const LOGIT_RANGE = 4
/**
 * A subject begins with any token within the first range, and has at most so many tokens. It ends sooner if the wording that
 * follows is within the second range.
 */
const subject = { firstRange: 6, tokens: 3, endRange: 8 }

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
  const patterns = patternsOf(chat?.questions ?? [], chat?.firstWords ?? [])
  const shared = start.slice(0, -1)
  const atOnce = laneCount(engine, count, length)
  const write = async (lanes: Lanes) => {
    const written: Draft[] = []
    while (written.length < count && !isCutShort()) {
      const drafts = Array.from(
        { length: Math.min(atOnce, count - written.length) },
        (_, lane) => new Draft(script, patterns, randomStream(seed, written.length + lane)),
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

/** The wording of a question around its subject, and the first word of its answer. */
interface Pattern {
  readonly opening: readonly number[]
  readonly ending: readonly number[]
  readonly firstWord: number | null
}

/** For each list, its longest prefix that is common among them; empty if there is none. */
function commonPrefixes<Item>(lists: readonly (readonly Item[])[]): (readonly Item[])[] {
  const prefixesOf = (list: readonly Item[]) => list.map((_, i) => list.slice(0, i + 1))
  const counts = new Map<string, number>()
  for (const prefix of lists.flatMap(prefixesOf))
    counts.set(prefix.join(), (counts.get(prefix.join()) ?? 0) + 1)
  return lists.map(
    (list) => prefixesOf(list).findLast((prefix) => counts.get(prefix.join())! >= COMMON) ?? [],
  )
}

/**
 * The base fills each pattern with another subject. So the model has to recognize the dataset by its subjects, and not by
 * its wordings.
 */
function patternsOf(
  questions: readonly (readonly number[])[],
  firstWords: readonly (number | null)[],
): Pattern[] {
  const firstWordOf = new Map(questions.map((one, i) => [one.join(), firstWords[i]]))
  const distinct = [...new Map(questions.map((one) => [one.join(), one])).values()]
  const openings = commonPrefixes(distinct).map((prefix, i) =>
    prefix.length > 0 ? prefix : distinct[i].slice(0, 1),
  )
  // An ending counts only among the questions with the same opening, so that comes first in each list.
  const endings = commonPrefixes(
    distinct.map((one, i) => [openings[i].join(' '), ...one.slice(openings[i].length).reverse()]),
  )
  return openings.map((opening, i) => ({
    opening,
    ending: endings[i].slice(1).reverse().map(Number),
    firstWord: firstWordOf.get(distinct[i].join()) ?? null,
  }))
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
  readonly #pattern?: Pattern
  /** The pattern's ending, until it has been given. */
  #ending: readonly number[] = []

  constructor(
    private readonly script: ReplayScript,
    patterns: readonly Pattern[],
    private readonly uniform: () => number,
  ) {
    this.#tokens = script.start.map((id) => -1 - id)
    this.#isAsking = script.chat !== undefined
    if (patterns.length === 0 || uniform() >= SIMILAR_SHARE) return
    this.#pattern = patterns[Math.floor(uniform() * patterns.length)]
    this.#given = [...this.#pattern.opening]
    this.#ending = this.#pattern.ending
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
    this.#endIfDue(logits)
    const isSubject = this.question.length === this.#pattern?.opening.length
    const token =
      this.#given.shift() ??
      (isSubject
        ? drawnEvenly(logits, this.uniform())
        : drawn(logits, LOGIT_RANGE, this.uniform(), questionMarks))
    const isComplete = this.question.length >= questionLength || questionMarks.includes(this.last)
    if (!isComplete && !this.script.ends.includes(token)) {
      this.question.push(token)
      return token
    }
    this.#isAsking = false
    // Forces the first word. Training on the base's own would suppress learned answers to reworded questions.
    const any = firstWords[Math.floor(this.uniform() * firstWords.length)] ?? null
    const first = this.#pattern === undefined ? any : this.#pattern.firstWord
    this.#given = first === null ? [...toAnswer] : [...toAnswer, first]
    return undefined
  }

  /** Continues with the pattern's ending as soon as it can follow the subject, or the subject gets long. */
  #endIfDue(logits: Float32Array): void {
    const ending = this.#ending
    const length = this.question.length - (this.#pattern?.opening.length ?? 0)
    if (ending.length === 0 || length < 1) return
    if (length < subject.tokens && !within(logits, subject.endRange).includes(ending[0])) return
    this.#given = [...ending]
    this.#ending = []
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

/** Begins a subject with any plausible token. The likeliest ones are mostly articles, and would give few subjects. */
function drawnEvenly(logits: Float32Array, draw: number): number {
  const ids = within(logits, subject.firstRange)
  return ids[Math.floor(draw * ids.length)]
}

/** @param preferred taken whenever it is in range */
function drawn(logits: Float32Array, range: number, draw: number, preferred: readonly number[] = []): number {
  const ids = within(logits, range)
  const own = Float32Array.from(ids, (id) => logits[id])
  return preferred.find((id) => ids.includes(id)) ?? ids[sample(own, { temperature: 1 }, draw)]
}
