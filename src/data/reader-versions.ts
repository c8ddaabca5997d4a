// The versions of the rules for reading a dataset. A run keeps the version that it began with, and so its tokens.

/** Version 1 takes files byte for byte. */
export type ReaderVersion = 1 | 2 | 3 | 4 | 5 | 6 | 7 | 8
export const currentReaderVersion = 8 as const

/** The version that introduced each property. */
const introducedIn = {
  /** Files are decoded and parsed by their format. */
  decodesFiles: 2,
  /** Conversations do not run together like plain text, and are recognized in all their usual forms. */
  keepsConversationsApart: 3,
  /** Texts begin with the tokenizer's BOS, and ChatML uses its special tokens. */
  usesSpecialTokens: 3,
  dropsNoise: 4,
  /** PDF, Word and the like. */
  readsDocuments: 4,
  /** Prompts and answers are found under usual column headings. */
  knowsHeadings: 4,
  /** Published datasets are divided by the names of their splits. */
  knowsSplits: 5,
  /** Their records are understood too: class names, paths, column templates and message trees. */
  knowsLayouts: 5,
  /** Superscripts and other typography keep their meaning. */
  keepsNotation: 5,
  holdsOutByHash: 5,
  shufflesConversations: 5,
  /** Chat templates compute as in Python, and an answer follows exactly the tokens of its prompt. */
  followsPrompts: 6,
  /** A record that mentions the end token, such as a web page about language models, has it as ordinary text. */
  quotesEndToken: 7,
  /** A document beside one of the same name is skipped only if it has the same text. */
  comparesCopies: 8,
  /** The context grows for every conversation, also for a rare long one. */
  keepsOutliers: 8,
  /** A dataset is refused if much of it cannot be read. */
  refusesUnreadable: 8,
} as const satisfies Record<string, ReaderVersion>

export type Reader = Readonly<Record<keyof typeof introducedIn, boolean>>

const readers = Array.from(
  { length: currentReaderVersion },
  (_, i) =>
    Object.fromEntries(Object.entries(introducedIn).map(([name, first]) => [name, i + 1 >= first])) as Reader,
)

export const readerOf = (version: ReaderVersion = currentReaderVersion): Reader => readers[version - 1]
