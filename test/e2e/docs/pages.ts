// Reads the pages of the documentation.
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { globSync } from 'tinyglobby'
import { packageRoot } from '../../../src/base/node/package-root.js'

/** Paths of the project's Markdown files, except for the results of `skein lab`. */
export const pages: readonly string[] = globSync(['*.md', '{docs,peers,src,test}/**/*.md'], {
  cwd: fileURLToPath(packageRoot),
  ignore: ['peers/results/**'],
}).sort()

export const tutorial = 'docs/tutorial.md'

export const textOf = (path: string): string => readFileSync(new URL(path, packageRoot), 'utf8')

/** The contents of a page's code blocks in one language. */
export const blocksIn = (page: string, language: string): readonly string[] =>
  [...textOf(page).matchAll(/^```(\w+)\n(.*?)^```$/gms)]
    .filter(([, of]) => of === language)
    .map(([, , block]) => block)

/** The commands in a block, without comments. */
export const typedIn = (block: string): readonly string[] =>
  block
    .split('\n')
    .map((line) => line.replace(/ +#.*/, ''))
    .filter((line) => line !== '')

/** The cells of all table rows of a page, as written. */
export const rowsIn = (page: string): readonly (readonly string[])[] =>
  [...textOf(page).matchAll(/^\| (.*) \|$/gm)].map(([, row]) => row.split(' | '))

/** The parts of a text between backticks. */
export const quotedIn = (text: string): readonly string[] =>
  [...text.matchAll(/`([^`]+)`/g)].map(([, word]) => word)
