// Lists the environment variables that the code uses and that users can know of.

import { readFileSync } from 'node:fs'
import { captures, files, manual } from './sources.js'

/** Variables of other programs, which users expect to work although the manual does not name each. */
const customary = /^(HF_|HUGGING_?FACE_|TRANSFORMERS_|CUDA_)/

/** `env.NAME`, `{ NAME: value }`, a constant for the name, or `read('name')`. */
const inCode = /(?:env\.|\{ (?=\w+:)|VARIABLE = '|read\(')([A-Z]+_[A-Z_]+|[a-z]+_proxy)\b/g
const inShell = /\$\{?([A-Z_]+)/g

const namesIn = (pattern: string, use: RegExp): string[] =>
  files(pattern).flatMap((path) => captures(readFileSync(path, 'utf8'), use))

export function variableInterfaces(): string[] {
  const documented = new Set(manual.match(/\b[A-Z]+_[A-Z_]+/g))
  return [...namesIn('src/**/*.ts', inCode), ...namesIn('peers/service/*', inShell)]
    .map((name) => name.toUpperCase())
    .filter((name) => documented.has(name) || customary.test(name))
    .map((name) => `variable ${name}`)
}
