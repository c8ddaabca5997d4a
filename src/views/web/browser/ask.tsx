// A box to ask the model, with the answer of its base beside it.
import { useState } from 'preact/hooks'
import { type AnswerPart, askLimits, ownerOnly } from '../../questions.js'
import { failureText, ownerKey, post } from './owner.js'

interface AskOptions {
  readonly isLive: boolean
  /** Whether the model answers questions. Otherwise it continues a text. */
  readonly chats: boolean
}

export function Ask({ isLive, chats }: AskOptions) {
  const [question, setQuestion] = useState('')
  const [parts, setParts] = useState<readonly AnswerPart[]>([])
  const [asking, setAsking] = useState<AbortController | null>(null)
  if (ownerKey() === null) return <p class="none">{ownerOnly}</p>
  const canAsk = isLive && asking === null && question.trim() !== ''
  const ask = async (event: Event) => {
    event.preventDefault()
    if (!canAsk) return
    const stop = new AbortController()
    setAsking(stop)
    setParts([{ by: 'trained' }])
    await readAnswers(question, stop.signal, (part) => setParts((all) => [...all, part])).catch((error) => {
      const problem = stop.signal.aborted ? 'Stopped.' : failureText(error)
      setParts((all) => [...all, { by: all[all.length - 1].by, problem }])
    })
    setAsking(null)
  }
  const label = chats ? 'Your question' : 'A text to continue'
  return (
    <>
      <form class="ask" onSubmit={ask}>
        <textarea
          aria-label={label}
          placeholder={label}
          rows={2}
          maxLength={askLimits.characters}
          value={question}
          onInput={({ currentTarget }) => setQuestion(currentTarget.value)}
          onKeyDown={(event) => event.key === 'Enter' && !event.shiftKey && !event.isComposing && ask(event)}
        />
        {asking === null ? (
          <button key="ask" type="submit" class="action" disabled={!canAsk}>
            Ask
          </button>
        ) : (
          <button key="stop" type="button" class="action" onClick={() => asking.abort()}>
            Stop
          </button>
        )}
      </form>
      {!isLive && <p>While the run is not live, use skein sample{chats && ' --chat'} with its folder.</p>}
      <div class="replies" aria-live="polite" aria-busy={asking !== null}>
        {[...new Set(parts.map(({ by }) => by))].map((by) => (
          <Reply
            key={by}
            parts={parts.filter((part) => part.by === by)}
            isOpen={asking !== null && parts.at(-1)?.by === by}
          />
        ))}
      </div>
    </>
  )
}

function Reply({ parts, isOpen }: { readonly parts: readonly AnswerPart[]; readonly isOpen: boolean }) {
  const [{ by }] = parts
  const name = parts.find((part) => part.name)?.name
  const problem = parts.find((part) => part.problem)?.problem
  const text = parts
    .map((part) => part.text ?? '')
    .join('')
    .trim()
  const waiting = by === 'trained' && name === undefined ? 'Loading the model…' : 'Generating…'
  return (
    <article aria-label={`${by} model`}>
      <h3>{name === undefined ? `${by} model` : `${by}, ${name}`}</h3>
      {text !== '' && <blockquote>{text}</blockquote>}
      {problem !== undefined && <p class="bad">{problem}</p>}
      {text === '' && problem === undefined && <p>{isOpen ? waiting : '(no answer)'}</p>}
    </article>
  )
}

async function readAnswers(
  question: string,
  stop: AbortSignal,
  show: (part: AnswerPart) => void,
): Promise<void> {
  const { body } = await post('ask', question, stop)
  const reader = body!.pipeThrough(new TextDecoderStream()).getReader()
  let rest = ''
  for (let read = await reader.read(); !read.done; read = await reader.read()) {
    const lines = (rest + read.value).split('\n')
    rest = lines.pop()!
    for (const line of lines) show(JSON.parse(line))
  }
}
