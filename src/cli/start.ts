// Runs the command line of this process.

import { Io } from './io.js'
import { tuneGarbageCollector } from './launch/gc-tuning.js'
import { runCommandLine } from './program.js'
import { receiveInterrupts } from './supervisor/child-channel.js'

/** @param script the script that child processes run */
export async function start(script: string): Promise<void> {
  if (process.send !== undefined && process.platform === 'win32') receiveInterrupts()
  const code = await runCommandLine(process.argv.slice(2), {
    io: new Io(process.stdout, process.stderr, process.env),
    script,
    loadPeer: async () => {
      const { runPeer } = await import('../peer/run-peer.js')
      return (options, report, stop) =>
        runPeer(
          options,
          (record) => {
            tuneGarbageCollector(record)
            report(record)
          },
          stop,
        )
    },
    loadTrial: async () => (await import('../lab/experiments/trial.js')).runTrial,
  })
  // A leaked handle must not keep a finished command alive.
  process.stdout.write('', () => process.exit(code))
}
