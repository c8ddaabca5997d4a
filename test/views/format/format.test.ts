// Formatting numbers and texts for people.
import assert from 'node:assert/strict'
import { bytes, clean, count, cut, duration, perplexity, width } from '../../../src/views/format/format.js'

describe('Formats', () => {
  it('show bytes with three digits, and never as 1000 of a unit', () => {
    assert.deepEqual([0, 1.73, 999, 1000, 12_345, 999_499, 999_500, 3.2e9].map(bytes), [
      '0 B',
      '2 B',
      '999 B',
      '1.00 kB',
      '12.3 kB',
      '999 kB',
      '1.00 MB',
      '3.20 GB',
    ])
  })

  it('show counts the way people quote them', () => {
    assert.deepEqual([999, 9_999, 30_346, 99_949, 370_000, 12.9e6, 1.5e9].map(count), [
      '999',
      '9999',
      '30.3k',
      '99.9k',
      '0.37M',
      '12.9M',
      '1.50B',
    ])
  })

  it('show durations like a clock', () => {
    assert.deepEqual([0, 59_400, 60_000, 3_607_000].map(duration), ['0:00', '0:59', '1:00', '1:00:07'])
  })

  it('show perplexities without meaningless digits', () => {
    assert.deepEqual([12.184, 244.69, 123_456].map(perplexity), ['12.18', '244.7', '1.23e+5'])
  })

  it('remove control characters, and measure widths without colour codes', () => {
    assert.equal(clean('a\u001b[31mb\u001b[0m\r\nc\u0007'), 'ab c ')
    assert.equal(width('\u001b[1mgänse\u001b[22m'), 5)
    assert.deepEqual([cut('goose', 5), cut('goose', 4), cut('goose', 0)], ['goose', 'goo…', ''])
  })

  it('count two columns for a Chinese character, and none for an accent', () => {
    assert.deepEqual([width('大雁'), width('ga\u0308nse')], [4, 5])
    assert.deepEqual(
      [cut('大雁南飞', 8), cut('大雁南飞', 7), cut('大雁南飞', 6)],
      ['大雁南飞', '大雁南…', '大雁…'],
    )
  })
})
