// Finds labels, tags or choices in an answer, whether it is one of them or a sentence that names them.
import { wordsIn } from './text-scores.js'

/** The same for all spellings of a name, such as `Card arrival` and `card_arrival`. */
export const folded = (name: string): string =>
  name
    .normalize('NFKC')
    .toLowerCase()
    .replace(/[\s_]+/g, ' ')
    .trim()

const clauseBreak = /[,;:.!?](?=\s|$)|[\n，。；：！？]|\s(?:but|[-–—])\s/
const negation = /^(not?|never|neither|nor|non|without|cannot|nicht|kein\w*|pas|não|не|[不没无未非])$/

/** Contractions and Japanese endings become `not`. The Chinese word for "very" only looks like a negation. */
const wordsOf = (text: string): string[] =>
  wordsIn(
    folded(text)
      .replace(/n['’]t\b|ない|ません/g, ' not ')
      .replaceAll('非常', '很很'),
  )

export interface Mention {
  readonly name: string
  /** Whether a negation precedes it in its clause, and whether there is one anywhere in that clause. */
  readonly isDenied: boolean
  readonly isDoubtful: boolean
}

export class Vocabulary {
  readonly #bySpelling = new Map<string, string>()
  /** The names by their first words, the longest first. */
  readonly #phrases = new Map<string, { readonly words: readonly string[]; readonly name: string }[]>()

  /** @param names of several spellings, the first stands for all */
  constructor(names: Iterable<string>) {
    for (const name of names) this.#bySpelling.getOrInsert(folded(name), name)
    const phrases = this.names.map((name) => ({ words: wordsOf(name), name }))
    for (const phrase of phrases.sort((a, b) => b.words.length - a.words.length))
      this.#phrases.getOrInsert(phrase.words[0], []).push(phrase)
  }

  get names(): string[] {
    return [...this.#bySpelling.values()].sort()
  }

  /** The name that the text is, apart from its case and punctuation. */
  find(text: string): string | undefined {
    const words = wordsOf(text)
    return (
      this.#bySpelling.get(folded(text)) ??
      this.#phrases.get(words[0])?.find((one) => one.words.join(' ') === words.join(' '))?.name
    )
  }

  /** The names in a text, in their order, and the number of its other words. */
  mentionsIn(text: string): { mentions: Mention[]; otherWords: number } {
    // `card_arrival_late` does not name `card_arrival`.
    const words = text
      .replace(/\b[^\W_]+_\w+/g, (joined) =>
        this.#bySpelling.has(folded(joined)) ? joined : joined.replaceAll('_', ''),
      )
      .split(clauseBreak)
      .flatMap((part, clause) => wordsOf(part).map((word) => ({ word, clause })))
    const found: { name: string; clause: number; isDenied: boolean }[] = []
    const negated = new Set<number>()
    let otherWords = 0
    for (let at = 0; at < words.length;) {
      const { word, clause } = words[at]
      const isArticle = /^[ai]$/.test(word) && words[at + 1]?.clause === clause
      const phrase = this.#phrases
        .get(word)
        ?.find(
          (one) =>
            !(isArticle && one.words.length === 1) &&
            one.words.every((next, i) => words[at + i]?.word === next),
        )
      if (phrase === undefined) otherWords++
      if (phrase === undefined && negation.test(word)) negated.add(clause)
      if (phrase !== undefined) found.push({ name: phrase.name, clause, isDenied: negated.has(clause) })
      at += phrase?.words.length ?? 1
    }
    return {
      mentions: found.map(({ clause, ...one }) => ({ ...one, isDoubtful: negated.has(clause) })),
      otherWords,
    }
  }
}
