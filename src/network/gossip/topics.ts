// Names of the gossip topics. They contain the run id, so that runs on the same network never mix.
import type { RunId } from '../../base/ids.js'
import type { Topic } from '../../protocol/core/messages.js'

export const topicName = (run: RunId, topic: Topic): string =>
  topic.kind === 'ledger' ? `skein/${run}/ledger` : `skein/${run}/${topic.kind}/${topic.cluster}`

/** The cluster whose members subscribe to this topic; null if peers of other clusters do, too. */
export const subscribingCluster = (topic: string): string | null =>
  /\/assignments\/(.+)$/.exec(topic)?.[1] ?? null

/** Whether a topic belongs to this run, or to any run while none is known. */
export function isTopicOf(run: RunId | null, topic: string): boolean {
  if (!/^skein\/[0-9a-f]{16,64}\/(ledger|(assignments|gradients)\/.{1,64})$/.test(topic)) return false
  return run === null || topic.startsWith(`skein/${run}/`)
}
