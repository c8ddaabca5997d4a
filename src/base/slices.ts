// Processes large arrays in slices, so that the thread can do other work in between.

/** Values processed without a pause: a millisecond or two. A multiple of every codec's block size. */
export const sliceValues = 2 ** 18

/** @param slice the length of a slice, by default one of whole codec blocks */
export async function inSlices(
  { yieldToEventLoop }: { readonly yieldToEventLoop: () => Promise<void> },
  length: number,
  work: (from: number, to: number) => void | Promise<void>,
  slice = sliceValues,
): Promise<void> {
  for (let from = 0; from < length; from += slice) {
    if (from > 0) await yieldToEventLoop()
    await work(from, Math.min(from + slice, length))
  }
}
