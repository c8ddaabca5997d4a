// Refuses a dataset of which much cannot be read, because a model would silently lack what it was meant to learn.
import { sum } from '../../base/statistics.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import { dataError } from '../data-error.js'

const isMuch = (lost: number, read: number): boolean => lost > (lost + read) / 4

/** The reasons that lie with the model. Other conversations are dropped because the data says so, or has no answer. */
const beyondModel = /such as an image$|reads only text$|^the chat template writes no/

/** Files count by number and by size, so that neither one large scan nor a few stubs stop a run. @throws UserError */
export function checkReadable({ source, leftOut, kinds = [], dropped = [], documents }: CorpusSummary): void {
  const unread = leftOut.filter(({ remedy, inPart }) => remedy !== undefined && !inPart)
  const read = kinds.filter(({ isRead }) => isRead)
  const files = sum(read.map(({ count }) => count))
  const [lostBytes, readBytes] = [unread, read].map((some) => sum(some.map(({ bytes = 0 }) => bytes)))
  if (isMuch(unread.length, files) && isMuch(lostBytes, readBytes)) {
    const [{ path, why, remedy }] = unread.toSorted((a, b) => (b.bytes ?? 0) - (a.bytes ?? 0))
    throw dataError(
      `${unread.length} of the ${unread.length + files} files in ${source} cannot be read, such as ${path}: ${why}`,
      `${remedy}. Convert the others too, which \`skein data\` lists, and move whatever cannot be read out of the dataset`,
    )
  }
  const unfit = dropped.filter(({ why }) => beyondModel.test(why))
  const lost = sum(unfit.map(({ count }) => count))
  if (isMuch(lost, documents))
    throw dataError(
      `${lost} of the ${lost + documents} conversations in ${source} cannot be learned: ${unfit[0].why}`,
      'remove them from the dataset, or replace their images by text; for tool calls, name a model whose chat template writes them with --from',
    )
}
