// What skein found when it read a corpus, before any training.

import type { ChatFacts } from '../swarmfile/data-schema.js'

export interface LeftOut {
  readonly path: string
  readonly why: string
  readonly bytes?: number
  /** How to get its text, if it has any. */
  readonly remedy?: string
  /** Set if only a section of a streamed file is known to be damaged. */
  readonly inPart?: true
}

/** The files with one ending that are read, or those that are skipped. */
export interface FileKind {
  readonly ending: string
  readonly isRead: boolean
  readonly count: number
  readonly bytes: number
  /** The first hundred. */
  readonly paths: readonly string[]
}

/** Parts of files that are dropped, all of one kind. */
export interface Noise {
  /** In the singular, for example `base64 block`. */
  readonly what: string
  readonly count: number
  readonly bytes: number
}

/** Conversations that nothing is learned from, all for the same reason. */
export interface Dropped {
  /** Fits one of them or many, for example `there is no answer`. */
  readonly why: string
  readonly count: number
}

/** A field or a part of conversations that is not learned, although the rest of its row is. */
export interface UnusedPart extends Dropped {
  readonly what: string
}

/** A key of `run.data` that was set, but applies to none of the files. */
export interface IdleKey {
  readonly key: 'column' | 'promptColumn' | 'answerColumn' | 'speaker'
  readonly why: string
}

export interface ColumnPair {
  readonly promptColumn: string
  readonly answerColumn: string
}

/** Counts of conversations, short documents, and passages of long ones. */
export interface ValidationFiles {
  readonly examples: number
  /** Fewer than all if the validation set is a sample of them. */
  readonly kept: number
  /** Those that are also in the training files. */
  readonly overlap: number
}

/** How much of the validation set each validation measures. */
export interface ValidationSize {
  readonly measured: number
  readonly of: number
  readonly unit: 'conversations' | 'sequences' | 'samples'
}

/** A source of a streamed dataset, with its share of the training tokens. */
export interface SourceShare {
  readonly name: string
  readonly share: number
  /** The estimated number of its tokens. */
  readonly tokens: number
  /** Its subfolders or series of files, if it has a few. Their shares are estimated from their sizes. */
  readonly parts: readonly { readonly name: string; readonly share: number }[]
}

export interface CorpusSummary {
  /** Path or name that the corpus was read from. */
  readonly source: string
  /** Number of files in each format, most frequent first. */
  readonly files: readonly { readonly as: string; readonly count: number }[]
  /** Rows of tables, records in JSON, or whole files. */
  readonly documents: number
  /** Rows without text. */
  readonly blank: number
  readonly bytes: number
  readonly trainTokens: number
  readonly heldOutTokens: number
  /** How many are in each part, if a run keeps them apart. */
  readonly conversations?: { readonly train: number; readonly heldOut: number }
  readonly chats?: ChatFacts
  /** Files that are held out because of their names, such as a test set. */
  readonly heldOutFiles?: readonly string[]
  /** What those files contain. */
  readonly validationFiles?: ValidationFiles
  /**
   * Set if documents, unknown tokens and what is left out were counted in the validation set only; the rest is read
   * when it is needed.
   */
  readonly isPart?: true
  /** Set if the dataset is streamed. What `isPart` names was then counted in a sample. */
  readonly sources?: readonly SourceShare[]
  /**
   * Share of the tokens that are learned, if others are only read, such as the questions in conversations.
   */
  readonly learned?: number
  /** Share of the tokens that stand for characters unknown to the tokenizer. */
  readonly unknown: number
  /** Files that are not read. */
  readonly leftOut: readonly LeftOut[]
  /** The largest first. */
  readonly kinds?: readonly FileKind[]
  readonly noise?: readonly Noise[]
  readonly dropped?: readonly Dropped[]
  readonly unused?: readonly UnusedPart[]
  /** Set if a table is read as plain text, but looks like inputs and labels. */
  readonly suggested?: ColumnPair
  readonly idle?: readonly IdleKey[]
  /** The beginning of the text as the model sees it. */
  readonly example: string
  /** Possible problems, each with a remedy. */
  readonly warnings: readonly string[]
}
