// The reasoning that a model may write between two tags, before its answer.

export const thinkTags = { open: '<think>', close: '</think>' } as const

/** Whether a prompt has begun the reasoning, or has ended it so that the model answers at once. */
export const opensReasoning = (prompt: string): boolean => prompt.trimEnd().endsWith(thinkTags.open)
export const closesReasoning = (prompt: string): boolean => prompt.trimEnd().endsWith(thinkTags.close)

/**
 * An answer as people should see it, without the tags of empty reasoning.
 *
 * @param isComplete if false, a text that may still turn into such tags is held back
 */
export function shownAnswer(text: string, isComplete = true): string {
  const { open, close } = thinkTags
  const answer = text.trimStart()
  const inside = answer.startsWith(open) ? answer.slice(open.length).trimStart() : answer
  if (inside.startsWith(close)) return inside.slice(close.length).trimStart()
  return !isComplete && (open.startsWith(answer) || close.startsWith(inside)) ? '' : text
}
