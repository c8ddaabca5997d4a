// Says what a path or address is, if it was given as a trained model and skein cannot read it as one.
import { existsSync, readdirSync, statSync } from 'node:fs'
import { basename, dirname, join } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { type DataFile, localFile } from '../../data/corpus/data-file.js'
import {
  asGguf,
  isPeftAmong,
  isWhole,
  peftFiles,
  type Refusal,
  unsupportedFormat,
  weightsAmong,
} from '../../data/hub/model-formats.js'
import { runPaths } from '../store/run-paths.js'

/** Leaves everything that it does not recognise to whoever reads the model. @throws UserError */
export async function refuseUnsupportedModel(place: string): Promise<void> {
  const refusal = await refusalOf(place).catch((error) => {
    // The reader says better why a file cannot be read.
    if (error instanceof UserError || 'syscall' in error) return null
    throw error
  })
  if (refusal !== null) throw new UserError('storage', refusal.message, refusal.remedy)
}

async function refusalOf(place: string): Promise<Refusal | null> {
  if (!existsSync(place)) return ofAddress(place)
  return statSync(place).isDirectory() ? ofFolder(place) : ofFile(place)
}

const webPage =
  /^(?:https?:\/\/)?(?:www\.)?(?:huggingface\.co|hf\.co)\/(datasets\/)?([\w.-]+\/[\w.-]+)(?:\/(?:tree|blob|resolve|commit)\/([\w.-]+))?(.*)$/

function ofAddress(place: string): Refusal | null {
  const [, dataset, name, revision = 'main', rest] = webPage.exec(place) ?? []
  if (name === undefined) return ofBareName(place)
  const address = `hf://${name}${revision === 'main' ? '' : `@${revision}`}`
  if (dataset !== undefined)
    return {
      message: `${place} is the page of a dataset, not a model`,
      remedy: `to train on it, use --corpus ${address}`,
    }
  // Ollama puts the quantization after a colon.
  if (/^:|\.gguf(\?|$)/i.test(rest)) return asGguf(`${place} is a GGUF file`)
  return { message: `${place} is a web page of Hugging Face`, remedy: `give the model as ${address}` }
}

function ofBareName(place: string): Refusal | null {
  const [, owner] = /^(\w[\w.-]*)\/[\w.-]+(?:@.+)?$/.exec(place) ?? []
  if (owner === undefined || owner === 'runs' || existsSync(owner)) return null
  return {
    message: `the folder ${place} does not exist`,
    remedy: `for the model of this name on Hugging Face, give hf://${place}; otherwise check the path`,
  }
}

async function ofFolder(folder: string): Promise<Refusal | null> {
  const { genesis, checkpoints } = runPaths(folder)
  if (existsSync(genesis) || existsSync(checkpoints)) return null
  const names = readdirSync(folder)
  const files = await Promise.all(
    names
      .filter((name) => statSync(join(folder, name), { throwIfNoEntry: false })?.isFile())
      .map(async (name) => ({ ...(await localFile(join(folder, name))), name })),
  )
  const read = [...weightsAmong(names), ...peftFiles, 'tokenizer.json']
  for (const file of files.filter(({ name }) => read.includes(name)))
    if (await isPointer(file)) return asPointer(join(folder, file.name))
  const refusal = await unsupportedFormat({ name: folder, source: folder, files })
  return refusal ?? (names.includes('config.json') ? null : ofParent(folder, names))
}

/** The cache of Hugging Face's libraries and the output of their trainers have models one or two levels down. */
function ofParent(folder: string, names: readonly string[]): Refusal | null {
  const [, owner, name] = /^models--(.+?)--(.+)$/.exec(basename(folder)) ?? []
  if (name !== undefined)
    return {
      message: `${folder} is a folder of Hugging Face's cache`,
      remedy: `give the model as hf://${owner}/${name}, which uses the files there`,
    }
  const steps = names.flatMap((one) => /^checkpoint-(\d+)$/.exec(one)?.[1] ?? []).map(Number)
  if (steps.length === 0) return null
  return {
    message: `${folder} holds the checkpoints of another trainer, but no model of its own`,
    remedy: `give one of them, such as ${join(folder, `checkpoint-${Math.max(...steps)}`)}`,
  }
}

async function ofFile(path: string): Promise<Refusal | null> {
  const file = await localFile(path)
  if (await isPointer(file)) return asPointer(path)
  if (await beginsWith(file, 'GGUF')) return asGguf(`${path} is a GGUF file`)
  const [folder, name] = [dirname(path), basename(path)]
  const isPickle =
    /\.(bin|pth?|ckpt)$/.test(name) && (await beginsWith(file, 'PK\x03\x04', '\x80\x02}', '\x80\x02\x8a'))
  const names = readdirSync(folder)
  const isPart = /^(adapter_|pytorch_)(model|config)|^config\.json$/.test(name)
  const isWeights = weightsAmong(names).includes(name) && isWhole(names)
  if (isPart || isWeights) {
    const refusal = await ofFolder(folder)
    if (refusal !== null) return refusal
    if (isWhole(names) || isPeftAmong(names))
      return { message: `${path} is only one file of a model`, remedy: `give its folder, ${folder}` }
  }
  if (!isPickle) return null
  return {
    message: `${path} was saved by PyTorch, in a format that skein does not read because it may contain code`,
    remedy: 'load the model with transformers, call model.save_pretrained(FOLDER), and give that folder',
  }
}

async function beginsWith({ read, bytes }: DataFile, ...marks: readonly string[]): Promise<boolean> {
  const start = Buffer.from(await read(0, Math.min(bytes, 64))).toString('latin1')
  return marks.some((mark) => start.startsWith(mark))
}

const isPointer = (file: DataFile): Promise<boolean> => beginsWith(file, 'version https://git-lfs')

const asPointer = (path: string): Refusal => ({
  message: `${path} is only a Git LFS pointer: the repository was cloned without its large files`,
  remedy: `install Git LFS and run \`git lfs install\` and \`git lfs pull\` in ${dirname(path)}, or give the model as hf://OWNER/NAME`,
})
