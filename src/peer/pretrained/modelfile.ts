// Ollama's Modelfile, which names the model's file, and says how to prompt it, parse its answers and sample from it.
// The names of renderers and parsers are those of model/renderers and model/parsers in Ollama 0.24 and 0.40.
import { lostInOllama } from '../../data/chat/ollama/differences.js'
import { layoutOf, type PromptLayout } from '../../data/chat/ollama/layout.js'
import { goTemplate, ollamaPrompt } from '../../data/chat/ollama/translation.js'
import { templateOf } from '../../data/chat/template.js'
import type { ChatFacts } from '../../protocol/swarmfile/data-schema.js'
import { exportedSampling, type TokenConventions } from './exported-tokens.js'

export interface Modelfile {
  readonly text: string
  /** What works differently in Ollama. */
  readonly warnings: readonly string[]
}

/**
 * @param model the name of the GGUF file
 * @param bos the token that Ollama itself puts before every prompt; '' if none
 */
export function modelfile(model: string, speech: Omit<TokenConventions, 'tokenizer'>, bos = ''): Modelfile {
  const { lines, warnings } =
    speech.template == null ? unframed : ofChats(speech.template, speech.chats ?? {}, bos)
  // Ollama 0.24 penalizes repetition by default, which changes answers that repeat words of the question.
  const { repetition_penalty: repeat_penalty = 1, ...sampling } = exportedSampling(speech)
  const parameters = Object.entries({ ...sampling, repeat_penalty }).map(
    ([name, value]) => `PARAMETER ${name} ${value}`,
  )
  return { text: [`FROM ./${model}`, ...lines, ...parameters, ''].join('\n'), warnings }
}

const unframed = { lines: ['TEMPLATE "{{ .Prompt }}"'], warnings: [] }

/** Values have no escapes: three quotes end one, and Ollama drops what Go cannot print. */
const canBeValue = (text: string): boolean => !/"""|(?![ \n\r\t])[\p{C}\p{Z}]/u.test(text)

function ofChats(
  source: string,
  chats: ChatFacts,
  bos: string,
): Record<'lines' | 'warnings', readonly string[]> {
  const template = templateOf(source)
  const layout = layoutOf(template)
  const { ending } = template
  const { system = '' } = chats
  const line = (command: string, value: string) =>
    value !== '' && canBeValue(value) ? [`${command} """${value}"""`] : []
  const parser = parserFor(layout, chats)
  const lines = [
    ...(layout.isTranslatable ? line('TEMPLATE', goTemplate(layout, bos)) : unframed.lines),
    // That renderer reorders the keys of tools, so a model that was trained on some keeps the translated template.
    ...(parser === 'qwen3.5' && !chats.hasTools && rendersLikeQwen35(layout) ? ['RENDERER qwen3.5'] : []),
    ...(parser === undefined ? [] : [`PARSER ${parser}`]),
    ...line('SYSTEM', system),
    ...line('PARAMETER stop', ending),
  ]
  const warnings = [
    lostInOllama(layout),
    !canBeValue(ending) &&
      'A Modelfile cannot name the text that ends an answer, because that has three quotes or a control character. Ollama may write on past it.',
    !canBeValue(system) &&
      "A Modelfile cannot hold the dataset's system prompt, because that has three quotes or an invisible character. Send it to Ollama as the first message of each conversation.",
  ]
  return { lines, warnings: warnings.filter((warning) => typeof warning === 'string') }
}

/** A parser that knows thinking takes all text for reasoning until it sees the closing tag. */
function parserFor({ parsing, thinks }: PromptLayout, { hasReasoning }: ChatFacts): string | undefined {
  if (thinks && parsing?.parser === 'qwen3-coder') return 'qwen3.5'
  return thinks && hasReasoning && parsing?.parser === 'lfm2' ? 'lfm2-thinking' : parsing?.parser
}

/** A run may have changed the template, for example its end token. */
function rendersLikeQwen35(layout: PromptLayout): boolean {
  const messages = ['user', 'assistant', 'user'].map((role) => ({ role, content: 'a' }))
  const turns = messages.map(({ role }) => `<|im_start|>${role}\na<|im_end|>\n`).join('')
  return ollamaPrompt(layout, { messages }) === `${turns}<|im_start|>assistant\n<think>\n`
}
