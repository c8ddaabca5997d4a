// Checks that the live page is readable: contrasts according to WCAG 2.2, level AA.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { strengthOf } from '../../../src/views/web/bars.js'

type Colour = readonly [red: number, green: number, blue: number]

const css = readFileSync(fileURLToPath(new URL('src/views/web/browser/page.css', packageRoot)), 'utf8')
const schemes = { light: coloursAfter(':root {'), dark: coloursAfter('prefers-color-scheme: dark') }

function coloursAfter(words: string): ReadonlyMap<string, Colour> {
  const [block] = css.slice(css.indexOf(words)).split('}')
  return new Map(
    [...block.matchAll(/--([\w-]+): #(\w\w)(\w\w)(\w\w);/g)].map(([, name, ...parts]) => {
      const [red, green, blue] = parts.map((part) => Number.parseInt(part, 16))
      return [name, [red, green, blue]]
    }),
  )
}

/** https://www.w3.org/TR/WCAG22/#dfn-relative-luminance */
function luminance(colour: Colour): number {
  const [red, green, blue] = colour.map((part) => {
    const share = part / 255
    return share <= 0.04045 ? share / 12.92 : ((share + 0.055) / 1.055) ** 2.4
  })
  return 0.2126 * red + 0.7152 * green + 0.0722 * blue
}

function contrast(a: Colour, b: Colour): number {
  const [dark, light] = [luminance(a), luminance(b)].sort((one, other) => one - other)
  return (light + 0.05) / (dark + 0.05)
}

/** The colour that results from drawing one over another. */
const over = (top: Colour, ground: Colour, strength: number): Colour => {
  const [red, green, blue] = top.map((part, at) => strength * part + (1 - strength) * ground[at])
  return [red, green, blue]
}

for (const [scheme, colours] of Object.entries(schemes))
  describe(`The colours of the live page in ${scheme}`, () => {
    const of = (name: string): Colour => colours.get(name) ?? assert.fail(`there is no --${name}`)

    for (const ground of ['sheet', 'ground'])
      for (const text of ['text', 'dim', 'applied', 'expired'])
        it(`make --${text} readable on --${ground}`, () => {
          assert.ok(contrast(of(text), of(ground)) >= 4.5, String(contrast(of(text), of(ground))))
        })

    for (const line of ['accent', 'training', 'green', 'magenta', 'way', 'open', 'applied', 'expired'])
      it(`make a line of --${line} visible`, () => {
        assert.ok(contrast(of(line), of('sheet')) >= 3)
      })

    it('tell the first four curves of a plot apart', () => {
      const curves = ['accent', 'training', 'green', 'magenta'].map(of)
      for (const [at, one] of curves.entries())
        for (const other of curves.slice(0, at))
          assert.ok(
            Math.hypot(...one.map((part, channel) => part - other[channel])) > 130,
            `${one} and ${other}`,
          )
    })

    it('make a connection visible inside its cluster', () => {
      assert.ok(contrast(of('way'), of('ground')) >= 3)
    })

    it('make text readable on the darkest bar of the timeline', () => {
      const strongest = strengthOf({ outcome: 'applied', staleness: 0 })
      assert.ok(contrast(of('text'), over(of('applied'), of('sheet'), strongest)) >= 4.5)
    })
  })
