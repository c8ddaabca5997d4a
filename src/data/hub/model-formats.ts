// Names the forms of a model that skein does not read, on disk or on the hub, and says how to get one that it does.
import * as z from 'zod'
import { asJson } from '../chat/values.js'
import type { DataFile } from '../corpus/data-file.js'

/** What is wrong with a model, and what to do. */
export interface Refusal {
  readonly message: string
  readonly remedy: string
}

export interface ModelFiles {
  /** What the user calls it. */
  readonly name: string
  /** What `from_pretrained` calls it. */
  readonly source: string
  /** Its commit, if it is on the hub. */
  readonly revision?: string
  /** Named by their paths within it. */
  readonly files: readonly DataFile[]
}

const CONFIG = 'config.json'
const ADAPTER = 'adapter_config.json'
/** The files of a PEFT adapter, with its configuration last. */
export const peftFiles: readonly string[] = ['adapter_model.safetensors', ADAPTER]
/** Files that reveal a quantization method, for tools that leave config.json unchanged. */
const besideConfig = new Map([
  ['quantize_config.json', 'gptq'],
  ['quant_config.json', 'awq'],
  ['hf_quant_config.json', 'modelopt'],
])
const pickled = /^pytorch_model(-\d+-of-\d+)?\.bin$/
const gguf = /\.gguf$/i

/** The files with the parameters, among those of a folder that transformers saved. */
export function weightsAmong(paths: readonly string[]): readonly string[] {
  if (paths.includes('model.safetensors')) return ['model.safetensors']
  return paths.filter((path) => /^model-[^/]*\.safetensors$|^model\.safetensors\.index\.json$/.test(path))
}

/** Whether a folder with these files looks like a model that skein reads. */
export const isWhole = (paths: readonly string[]): boolean =>
  paths.includes(CONFIG) && weightsAmong(paths).length > 0

/** Whether a folder with these files has adapters that PEFT saved, and no model of its own. */
export const isPeftAmong = (paths: readonly string[]): boolean =>
  !isWhole(paths) && peftFiles.every((file) => paths.includes(file))

/** The few files besides the weights by which `unsupportedFormat` tells what a folder is. */
export const formatMarkersAmong = (paths: readonly string[]): readonly string[] => [
  ...paths.filter((path) => [CONFIG, ADAPTER].includes(path) || besideConfig.has(path)),
  ...(isWhole(paths) ? [] : [pickled, gguf]).flatMap((form) => paths.find((path) => form.test(path)) ?? []),
]

/** Says why skein cannot read a model's format; null if it seems readable. Reads only configurations and headers. */
export async function unsupportedFormat(model: ModelFiles): Promise<Refusal | null> {
  const paths = model.files.map(({ name }) => name)
  if (isPeftAmong(paths)) return null
  if (!isWhole(paths) && paths.includes(ADAPTER)) return asAdapter(model)
  const hasWeights = weightsAmong(paths).length > 0
  if (!hasWeights && !paths.some((path) => pickled.test(path)) && paths.some((path) => gguf.test(path)))
    return asGguf(`${model.name} holds only GGUF files`)
  const method = await quantization(model)
  if (method !== null && (!hasWeights || (await hasPackedWeights(model))))
    return {
      message: `${model.name} is quantized (${method}), and skein reads only weights of 16 or 32 bits`,
      remedy:
        'give the model that it was made from, in 16 bits; its model card usually names that as the base model',
    }
  return !hasWeights && paths.some((path) => pickled.test(path)) ? asPickle(model) : null
}

/** @param what the first half of the message */
export const asGguf = (what: string): Refusal => ({
  message: `${what}, a format for llama.cpp and Ollama that skein writes but does not read`,
  remedy:
    'give the transformers folder that it was converted from (with config.json and model.safetensors), or hf://OWNER/NAME of that model; if skein exported it, give the run folder',
})

const asPickle = (model: ModelFiles): Refusal => ({
  message: `${model.name} has no safetensors weights, only pytorch_model.bin, which skein does not read because it may contain code`,
  remedy: inPython('convert it', 'converted', [
    'from transformers import AutoModelForCausalLM, AutoTokenizer',
    `AutoModelForCausalLM.from_pretrained(${argumentsOf(model)}).save_pretrained("converted")`,
    `AutoTokenizer.from_pretrained(${argumentsOf(model)}).save_pretrained("converted")`,
  ]),
})

const adapterSchema = z.object({ peft_type: z.string(), base_model_name_or_path: z.string().min(1).max(500) })

export async function asAdapter(model: ModelFiles): Promise<Refusal> {
  const base = adapterSchema.safeParse(await jsonIn(model, ADAPTER)).data?.base_model_name_or_path
  const message = `${model.name} is an adapter${base === undefined ? '' : ` for ${base}`}, not a whole model`
  if (base === undefined)
    return {
      message,
      remedy:
        'merge it into its base model with the program that trained it, and give the folder of the result',
    }
  // An adapter that added tokens comes with its own tokenizer.
  const hasTokenizer = model.files.some(({ name }) => name === 'tokenizer.json')
  return {
    message,
    remedy: inPython('merge it into its base model', 'merged', [
      'from peft import AutoPeftModelForCausalLM',
      'from transformers import AutoTokenizer',
      `AutoPeftModelForCausalLM.from_pretrained(${argumentsOf(model)}).merge_and_unload().save_pretrained("merged")`,
      `AutoTokenizer.from_pretrained(${hasTokenizer ? argumentsOf(model) : JSON.stringify(base)}).save_pretrained("merged")`,
    ]),
  }
}

const inPython = (task: string, folder: string, lines: readonly string[]): string =>
  [`${task} with these lines of Python, then give the folder ${folder}:`, ...lines].join('\n  ')

const argumentsOf = ({ source, revision }: ModelFiles): string =>
  `${JSON.stringify(source)}${revision === undefined ? '' : `, revision="${revision}"`}`

const methodSchema = z.object({ quant_method: z.string().max(40).optional().catch(undefined) }).loose()
const configSchema = z.object({
  quantization_config: methodSchema.optional().catch(undefined),
  compression_config: methodSchema.optional().catch(undefined),
  quantization: methodSchema.optional().catch(undefined),
})

/** The method that the model's files name; null if they name none. */
async function quantization(model: ModelFiles): Promise<string | null> {
  const config = configSchema.safeParse(await jsonIn(model, CONFIG)).data ?? {}
  const said = config.quantization_config ?? config.compression_config
  if (said?.quant_method !== undefined) return said.quant_method
  if (config.quantization !== undefined) return 'MLX'
  if (said !== undefined) return said.load_in_4bit || said.load_in_8bit ? 'bitsandbytes' : 'method not named'
  return model.files.flatMap(({ name }) => besideConfig.get(name) ?? [])[0] ?? null
}

/** The most that is read of any file: more than the descriptions and headers of real models take. */
const maxBytes = 2 ** 22

const startOf = async ({ read, bytes }: DataFile): Promise<Buffer> =>
  Buffer.from(await read(0, Math.min(bytes, maxBytes)))

/** Whether any tensor really has a quantized type. A dequantized model often keeps its quantization settings. */
async function hasPackedWeights({ files }: ModelFiles): Promise<boolean> {
  const weights = weightsAmong(files.map(({ name }) => name))
  for (const file of files.filter(({ name }) => weights.includes(name) && name.endsWith('.safetensors'))) {
    const start = await startOf(file)
    const header = start.length < 8 ? '' : start.toString('latin1', 8, 8 + start.readUInt32LE())
    if (/"dtype"\s*:\s*"(?!(?:F32|B?F16|BOOL)")/.test(header)) return true
  }
  return false
}

/** Parses one of the model's JSON files; null if it is missing or invalid, which the loader reports later. */
async function jsonIn({ files }: ModelFiles, path: string): Promise<unknown> {
  const file = files.find(({ name }) => name === path)
  return file === undefined ? null : asJson((await startOf(file)).toString())
}

/** The settings for preprocessing images, video or audio. skein only copies them to exports. */
export const processorFiles = [
  'preprocessor_config.json',
  'processor_config.json',
  'video_preprocessor_config.json',
]
