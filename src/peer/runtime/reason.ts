// Turns an error into a text that is short enough for messages to peers and for ledger entries.

const maxChars = 1_000

export function reasonOf(error: unknown): string {
  const text = error instanceof Error ? error.message : String(error)
  return text.length <= maxChars ? text : `${text.slice(0, maxChars)}...`
}
