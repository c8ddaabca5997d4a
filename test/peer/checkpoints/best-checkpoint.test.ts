// The best version on disk: kept through pruning and restarts, written once, and chosen by commands.

import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { copyOf } from '../../../src/base/vectors.js'
import { Checkpointer } from '../../../src/peer/checkpoints/checkpointer.js'
import {
  apartPath,
  loadCheckpoint,
  pruneCheckpoints,
  saveCheckpoint,
  saveCheckpointAt,
} from '../../../src/peer/checkpoints/checkpoints.js'
import { chooseCheckpoint } from '../../../src/peer/checkpoints/chosen-checkpoint.js'
import { writeSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { listVersions, versionPath } from '../../../src/peer/store/versioned-files.js'
import type { Report } from '../../../src/protocol/core/reports.js'
import { layOut } from '../../../src/protocol/vectors/layout.js'
import { digestOf } from '../../protocol/core/driven.js'

const layout = layOut([
  { name: 'gain', shape: [1], decayed: false },
  { name: 'weight', shape: [2], decayed: true },
])
const thetaOf = (version: number) => Float32Array.of(version, 2, 3)
const described = { run: 'abc', model: {}, tokenizer: 'byte', template: '"loss":"1234567890123456789012345"' }

describe('The checkpoint of the best version', () => {
  let folder = ''
  let written: number[] = []
  let reports: Report[] = []
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-best-'))
    written = []
    reports = []
  })
  afterEach(() => rmSync(folder, { recursive: true, force: true }))

  const prune = (...spared: number[]) =>
    pruneCheckpoints(folder, { keep: 1, older: 0, everyVersions: 1 }, ...spared)
  const newCheckpointer = (isBestResult = true) =>
    new Checkpointer({
      ...{ folder, isBestResult, lossOf: () => null, firstLoss: () => null },
      write: (version, theta, loss, firstLoss) => {
        written.push(version)
        const metadata = { ...described, version, loss, ...(firstLoss !== null && { firstLoss }) }
        return saveCheckpoint(folder, theta, layout, metadata).finally(() => prune(version))
      },
      prune,
      report: (report) => reports.push(report),
    })
  const keepBest = (
    checkpointer: Checkpointer,
    version: number,
    { loss = 1.5, isHeld = true, isFinal = false } = {},
  ) =>
    checkpointer.keepBest(
      {
        type: 'keep-best',
        best: { version, loss, digest: digestOf(version) },
        firstLoss: 4,
        donors: isFinal ? [] : null,
      },
      async () => (isHeld ? thetaOf(version) : undefined),
    )
  const versions = async () => (await listVersions(folder)).map(({ version }) => version)
  const loaded = (version: number) => loadCheckpoint(versionPath(folder, version), () => layout)

  /** Saves the checkpoints of a run whose best version is 2 and whose last version is 9. */
  async function saveOverfittedRun(isBestResult = true, loss = 1.5): Promise<void> {
    const checkpointer = newCheckpointer(isBestResult)
    await keepBest(checkpointer, 2, { loss })
    await checkpointer.keep(9, thetaOf(9), 3)
  }

  it('survives pruning and a restart, until there is a better version', async () => {
    await saveOverfittedRun()
    const restarted = newCheckpointer()
    await restarted.keep(12, thetaOf(12), null)
    assert.deepEqual(await versions(), [12, 2])
    assert.deepEqual(await copyOf((await restarted.read(2)) ?? assert.fail()), thetaOf(2))
    await keepBest(restarted, 10)
    assert.deepEqual(await versions(), [12, 10])
    assert.equal(await restarted.read(2), undefined)
  })

  it('is not written again when its loss becomes known, by this peer or another in the folder', async () => {
    const loss = -1.2345678901234567e-100
    await newCheckpointer().keep(4, thetaOf(4), null)
    for (const isHeld of [true, false])
      assert.equal(await keepBest(newCheckpointer(), 4, { loss, isHeld }), true)
    await newCheckpointer().keep(4, thetaOf(4), loss)
    assert.deepEqual(written, [4])
    assert.deepEqual(await loaded(4), {
      theta: thetaOf(4),
      metadata: { ...described, version: 4, loss, firstLoss: 4 },
    })
    const best = {
      type: 'best',
      version: 4,
      loss,
      firstLoss: 4,
      isResult: true,
      path: versionPath(folder, 4),
    }
    assert.deepEqual(reports[1], best)
  })

  it('is not special in recording its loss: any validated checkpoint does', async () => {
    const checkpointer = newCheckpointer()
    await checkpointer.keep(4, thetaOf(4), null)
    await checkpointer.validated(4, 2.25)
    await checkpointer.validated(5, 2)
    assert.equal((await loaded(4)).metadata?.loss, 2.25)
  })

  it('replaces a file with other parameters, or without room for the loss', async () => {
    await newCheckpointer().keep(4, thetaOf(5), null)
    await keepBest(newCheckpointer(), 4)
    assert.deepEqual((await loaded(4)).theta, thetaOf(4))
    await writeSafetensors(versionPath(folder, 6), [{ name: 'all', shape: [3], data: thetaOf(6) }], {
      loss: 'null',
    })
    await keepBest(newCheckpointer(), 6)
    assert.equal((await loaded(6)).metadata?.loss, 1.5)
  })

  it('is replaced by an earlier version only at the end of the run', async () => {
    await keepBest(newCheckpointer(), 6)
    await keepBest(newCheckpointer(), 4)
    assert.deepEqual(await versions(), [6])
    await keepBest(newCheckpointer(), 4, { isFinal: true })
    assert.equal((await chooseCheckpoint(folder))?.path, versionPath(folder, 4))
  })

  it('is the default of a fine-tune, unless another checkpoint is requested', async () => {
    await saveOverfittedRun()
    const note = "Using version 2, the run's best (validation loss 1.500); the newest is version 9."
    assert.deepEqual(await chooseCheckpoint(folder), { path: versionPath(folder, 2), note })
    for (const choice of ['last', 9] as const)
      assert.deepEqual(await chooseCheckpoint(folder, choice), { path: versionPath(folder, 9), note: null })
    await assert.rejects(chooseCheckpoint(folder, 5), {
      message: /does not have version 5/,
      remedy: /2, 9, last/,
    })
  })

  it('is used by other runs only on request', async () => {
    await saveOverfittedRun(false)
    assert.deepEqual(await chooseCheckpoint(folder), { path: versionPath(folder, 9), note: null })
    assert.equal((await chooseCheckpoint(folder, 'best'))?.path, versionPath(folder, 2))
  })

  describe('beside a newer checkpoint that was trained without a leader', () => {
    async function chosen(choice?: 'last') {
      await saveCheckpointAt(apartPath(folder, 'wren'), thetaOf(0), layout, {
        ...described,
        version: 9,
        loss: null,
      })
      const { path, note } = (await chooseCheckpoint(folder, choice)) ?? assert.fail()
      assert.match(note ?? '', /without a leader and has not been validated/)
      assert.match(note ?? '', /apart-wren/)
      return path
    }

    it('is still the default of a fine-tune, unless the last checkpoint is requested', async () => {
      await saveOverfittedRun()
      assert.equal(await chosen(), versionPath(folder, 2))
      assert.match(await chosen('last'), /apart-wren/)
    })

    it('falls back to the newest version if it is missing, and to the unmerged checkpoint only if there is no version', async () => {
      await saveOverfittedRun()
      await rm(versionPath(folder, 2))
      assert.equal(await chosen(), versionPath(folder, 9))
      await rm(versionPath(folder, 9))
      assert.match(await chosen(), /apart-wren/)
    })

    it('is not the default of a run that is not a fine-tune', async () => {
      await saveOverfittedRun(false)
      assert.match(await chosen(), /apart-wren/)
    })
  })

  it('comes with a note if it is no better than the initial model', async () => {
    await saveOverfittedRun(true, 4.5)
    assert.match((await chooseCheckpoint(folder))?.note ?? '', /no better than the model .* \(4\.000\)/)
  })

  it('is reported as unknown if none is marked, and as missing if its file is absent', async () => {
    await newCheckpointer().keep(9, thetaOf(9), 3)
    await assert.rejects(chooseCheckpoint(folder, 'best'), /is known to be the best/)
    assert.equal(await keepBest(newCheckpointer(), 2, { isHeld: false }), false)
    assert.match((await chooseCheckpoint(folder))?.note ?? '', /version 9, the newest: .* not have version 2/)
    await assert.rejects(chooseCheckpoint(folder, 'best'), /does not have version 2/)
  })

  it('cannot be chosen if best.json is damaged, and the error says so', async () => {
    await saveOverfittedRun()
    const path = join(folder, 'best.json')
    writeFileSync(path, readFileSync(path).subarray(0, 9))
    await assert.rejects(chooseCheckpoint(folder), /best\.json is damaged/)
  })
})
