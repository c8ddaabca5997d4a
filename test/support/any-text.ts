// Any text for laws: what fast-check calls `binary` looks at every character there is before it draws the first.
import * as fc from 'fast-check'

/** Every character but halves of surrogate pairs, which no text in UTF-8 has. */
const character = fc
  .oneof(fc.integer({ min: 0, max: 0xd7ff }), fc.integer({ min: 0xe000, max: 0x10ffff }))
  .map((code) => String.fromCodePoint(code))

export const anyText = fc.string({ unit: character })
