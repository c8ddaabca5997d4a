// Tells the user of a loss spike, and keeps the checkpoint from before it.

import { existsSync, readdirSync } from 'node:fs'
import { markFinished } from '../../peer/checkpoints/finished-versions.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { versionsAmong } from '../../peer/store/versioned-files.js'
import { spikeIn, spikeText } from '../../views/state/spike.js'
import type { SwarmState } from '../../views/state/swarm-state.js'
import { commandLine } from '../command-line.js'

export class SpikeWatch {
  /** Set during a spike, with the command that goes back if this folder can. */
  #known: { readonly command?: string } | null = null

  constructor(
    private readonly folder: string,
    private readonly note: (text: string) => void,
  ) {}

  /** Undefined unless the loss is still high. */
  get command(): string | undefined {
    return this.#known?.command
  }

  /** Called after each validation. */
  look(state: SwarmState): void {
    const spike = spikeIn(state)
    if (spike === null) this.#known = null
    if (spike === null || this.#known !== null) return
    const { checkpoints, given } = runPaths(this.folder)
    const files = versionsAmong(checkpoints, existsSync(checkpoints) ? readdirSync(checkpoints) : [])
    const before = files.find(({ version }) => version <= spike.lowest.version)?.version
    // Only `skein up` stores its options there.
    const command =
      before !== undefined && existsSync(given)
        ? commandLine(['up', '--resume', '--out', this.folder, '--checkpoint', `${before}`])
        : undefined
    this.#known = { command }
    if (command === undefined) return this.note(spikeText(spike))
    markFinished(checkpoints, before!).catch((error: Error) => this.note(error.message))
    this.note(
      `${spikeText(spike)}\nto go back, stop the run and give this, perhaps with a lower --set run.inner.learningRate or another --corpus:\n  ${command}`,
    )
  }
}
