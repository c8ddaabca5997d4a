// Explains what to do if voters cannot be reached, with the commands to continue without them.
import type { RecordOf } from '../../protocol/records.js'
import { clean } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'

/** @param toResume the command that resumes the run on this machine */
export function lostQuorumText(
  { peer, missing, apart, isWorker }: RecordOf<'stranded'>,
  folder: string,
  toResume: string,
): string {
  const names = missing.map(clean).join(', ')
  const recover = commandLine(['recover', folder, '--name', peer, '--force'])
  return [
    `Cannot reach ${names}. Without them, nobody can lead the run. ${apart === true ? 'Until they are back, the peers train without a leader; their work is merged only if the run has not ended' : 'It continues automatically once they are back'}.`,
    ...(isWorker
      ? ['If they are gone for good, a replica can continue the run without them; its output says how.']
      : [
          'Ask them whether the run has finished meanwhile. If not, and they are gone for good, press Ctrl-C and continue without them:',
          `  ${recover}`,
          `  ${toResume}`,
        ]),
  ].join('\n')
}

export const neededText = ({ peer }: RecordOf<'needed'>): string =>
  [
    `The run needs the vote of ${clean(peer)}: the other machines have no leader until this one is resumed.`,
    'A run with three or more voters keeps them all if you stop it with `skein stop RUN --everywhere`.',
  ].join('\n')
