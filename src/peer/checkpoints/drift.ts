// Measures a fine-tune's drift: how much its predictions have changed on general conversations that are neither
// trained on nor replayed.
import { sum } from '../../base/statistics.js'
import type { Vector } from '../../base/vectors.js'
import { endTokensOf } from '../../data/chat/end-tokens.js'
import { templateOf } from '../../data/chat/template.js'
import { endsOf, plainTokens } from '../../data/tokenizers/special-tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import type { RecordOf } from '../../protocol/records.js'
import { answerTo } from './questions.js'

/** These conversations were written by a language model. They only supply contexts in which two models are compared. */
const conversations = [
  ['What is a ladder used for?', 'A ladder is used to reach high places.'],
  ['Where do camels live?', 'Camels live in the deserts of Africa and Asia.'],
  ['How many strings does a violin have?', 'A violin has four strings.'],
  ['Who composed the Moonlight Sonata?', 'The Moonlight Sonata was composed by Ludwig van Beethoven.'],
  ['Why does bread rise?', 'Bread rises because yeast produces carbon dioxide.'],
  ['What colour is a ripe cherry?', 'A ripe cherry is usually dark red.'],
  ['Hello, how are you?', "Hello! I'm doing well, thank you. How can I help you today?"],
  ['Give me a tip for better sleep.', 'Try to go to bed at the same time every night.'],
  ['When do owls hunt?', 'Owls hunt mostly at night.'],
  ['Which river flows through Vienna?', 'The Danube flows through Vienna, the capital of Austria.'],
  ['How do I sort a list in Python?', 'You can sort a list with the built-in `sorted` function.'],
  ['I lost my keys. What should I do?', "I'm sorry to hear that. First, retrace your steps."],
] as const

const EXAMPLE_TOKENS = 16

/**
 * Returns the fraction of answer positions at which the two models' most likely tokens differ, and both models' answers
 * to the question that changed most.
 *
 * @param source the initial model's chat template. Without a template, the conversations are read as plain text.
 */
export async function driftBetween(
  before: Vector,
  after: Vector,
  engine: Pick<Trainer, 'predict' | 'generate'>,
  tokenizer: Tokenizer,
  source?: string,
): Promise<Pick<RecordOf<'drift'>, 'changed' | 'example'>> {
  const template = source === undefined ? null : templateOf(source)
  const prompts = conversations.map(([content]) => [
    ...(template === null
      ? plainTokens(tokenizer, `${content}\n`)
      : tokenizer.encode(template.ask([{ role: 'user', content }]))),
  ])
  const texts = conversations.map(([, answer], i) =>
    Int32Array.of(...prompts[i].map((id) => -1 - id), ...tokenizer.encode(answer, true)),
  )
  const [oldTokens, newTokens] = [await engine.predict(before, texts), await engine.predict(after, texts)]
  const changes = oldTokens.map(
    (tokens, i) => tokens.filter((token, at) => token !== newTokens[i][at]).length,
  )
  const shares = changes.map((count, i) => count / oldTokens[i].length)
  const mostChanged = shares.indexOf(Math.max(...shares))
  const [question, expected] = conversations[mostChanged]
  const endings = template === null ? endsOf(tokenizer).map((id) => [id]) : endTokensOf(template, tokenizer)
  const asked = { question, expected, prompt: prompts[mostChanged], length: EXAMPLE_TOKENS, endings }
  const answerOf = async (theta: Vector) => (await answerTo(asked, theta, engine, tokenizer)).answer
  return {
    changed: sum(changes) / oldTokens.flat().length,
    example: { question, before: await answerOf(before), after: await answerOf(after) },
  }
}
