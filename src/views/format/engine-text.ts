// Describes the engine that a peer trains on, and the memory that it needs.

import type { MemoryReport } from '../../protocol/ports/trainer.js'
import type { RecordOf } from '../../protocol/records.js'
import { bytes, speed } from './format.js'
import { several } from './numbers.js'

/** The parts of an engine's `reason` that only say how it was chosen. */
const howChosen = /^(requested|passed its self-check|the fastest in a trial step)/

/** @param isVerbose adds how the engine was chosen, and what its memory is for */
export function engineLines(record: RecordOf<'engine'>, isVerbose: boolean): readonly string[] {
  const { engine, reason, threads, stepsPerSecond, memory } = record
  const plan = isVerbose && memory ? [memoryLine(memory)] : []
  if (engine === 'external' || stepsPerSecond === null) return [`trains with ${reason}`, ...plan]
  const trains = `trains on ${engine} with ${several(threads, 'thread')}, ${speed(stepsPerSecond)} steps/s`
  if (isVerbose) return [`${trains} (${reason})`, ...plan]
  const [ofChosen, others] = reason.split('; ruled out: ')
  const facts = ofChosen.split('; ').filter((part) => !howChosen.test(part))
  // Missing engines are normal, but broken ones are not. A GPU that cannot be used also has a warning of its own.
  if (others !== undefined && (engine === 'wasm' || others.includes('(failed')))
    facts.push(`ruled out: ${others}`)
  const needs = memory ? `, in ${bytes(Math.round(memory.total))} of memory` : ''
  return [`${trains}${needs}${facts.length === 0 ? '' : ` (${facts.join('; ')})`}`]
}

function memoryLine(memory: MemoryReport): string {
  const { total, available, rows, microBatch } = memory
  const cut =
    microBatch < rows ? `, gradient accumulation with ${microBatch} of ${rows} sequences at once` : ''
  const twice = memory.recomputes ? ', with activation checkpointing' : ''
  const of = available === null ? 'of memory' : `of the ${bytes(available)} of memory available`
  return `needs ${bytes(Math.round(total))} ${of}${cut}${twice}: ${memoryBreakdown(memory)}`
}

export function memoryBreakdown(memory: MemoryReport): string {
  const { parameters, optimizer, gradient, activations, runtime, state } = memory
  const parts = Object.entries({
    'frozen base': memory.base,
    'int8 matrices': memory.int8,
    ...{ parameters, optimizer, gradient, activations, runtime },
    "the run's state": state,
    'exchanging updates': memory.exchange,
    validation: memory.validation,
    program: memory.program,
  })
  return parts
    .flatMap(([name, size]) => (size === undefined ? [] : `${name} ${bytes(Math.round(size))}`))
    .join(', ')
}
