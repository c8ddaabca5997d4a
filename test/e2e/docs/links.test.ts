// Checks all links within the project.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { packaged } from './packaged.js'
import { pages, textOf } from './pages.js'

/** The anchors of a page's headings, as GitHub makes them. */
const anchorsOf = (page: string): readonly string[] =>
  [
    ...textOf(page)
      .replace(/^```.*?^```$/gms, '')
      .matchAll(/^#+ (.*)$/gm),
  ].map(([, title]) =>
    title
      .toLowerCase()
      .replace(/[^\p{L}\p{N} _-]/gu, '')
      .replaceAll(' ', '-'),
  )

/** The links of a page within the project. `target` is a path from the package's root. */
const linksIn = (page: string) =>
  [...textOf(page).matchAll(/\]\((?!https?:)([^)\s]+)\)/g)].map(([, link]) => {
    const [path, anchor] = link.split('#')
    const target = new URL(path, new URL(page, packageRoot)).href.slice(packageRoot.href.length)
    return { link, target, anchor }
  })

/** The pages that none of the given ones links to. */
function unlinked(wanted: readonly string[], from: readonly string[]): readonly string[] {
  const targets = from.flatMap(linksIn).map(({ target }) => target)
  return wanted.filter((page) => !from.includes(page) && !targets.includes(page))
}

const manual = pages.filter((page) => page.startsWith('docs/'))
const ofFolders = pages.filter((page) => /^src\/.+\//.test(page))

describe('Links', () => {
  for (const page of pages)
    it(`in ${page} have existing targets`, () => {
      for (const { link, target, anchor } of linksIn(page)) {
        assert.ok(existsSync(new URL(target, packageRoot)), `${link} does not exist`)
        if (anchor !== undefined) assert.ok(anchorsOf(target).includes(anchor), `${link}: no such heading`)
      }
    })

  for (const page of [...manual, ...[...packaged].filter((file) => /^peers\/.*\.md$/.test(file))])
    it(`in ${page} lead only to files that the package ships`, () => {
      assert.ok(packaged.has(page), `${page} is not in the package`)
      assert.deepEqual(
        linksIn(page).filter(({ target }) => !packaged.has(target)),
        [],
      )
    })

  it('lead from the index of the manual to each of its pages', () => {
    assert.deepEqual(unlinked(manual, ['docs/README.md']), [])
  })

  it('lead from the map of the code to the page of each folder', () => {
    assert.ok(ofFolders.includes('src/peer/upgrade/README.md'))
    assert.deepEqual(unlinked(ofFolders, ['src/README.md']), [])
  })

  it('lead from the front page to every other page, except for the reference and the pages of folders', () => {
    const wanted = pages.filter((page) => !page.startsWith('docs/reference/') && !ofFolders.includes(page))
    assert.deepEqual(unlinked(wanted, ['README.md']), [])
  })
})
