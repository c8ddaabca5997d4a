// Texts for laws.
import * as fc from 'fast-check'

/** Any character, as the unit of a string. fast-check's own `binary` takes seconds to list them all beforehand. */
export const anyCharacter = fc.nat(0x10ffff).map((code) => String.fromCodePoint(code))
