// A part of a file, as a streamed dataset reads it.

/**
 * A file can be entered only at certain places, such as the start of a line or of a Parquet page. They count its bytes.
 * A reader begins at the first such place that is not before `from`, and stops at the first one that is not wanted.
 */
export interface FilePart {
  readonly from: number
  /** Asked at each of these places in turn, before anything after it is read, and at the end of the file. */
  readonly wants: (place: number) => boolean
}

export const wholeFile: FilePart = { from: 0, wants: () => true }
