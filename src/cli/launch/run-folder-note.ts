// Chooses the run folder, and prints a note if the choice may be surprising.
import { chooseRunFolder, type RunFolderRequest } from '../../peer/store/run-folder.js'
import type { Io } from '../io.js'

/** The folder of the run. Prints it on stderr if the user did not choose it. */
export function announcedFolder(io: Io, request: RunFolderRequest): string {
  const { folder, note } = chooseRunFolder(request)
  if (note !== null) io.stderr.write(`${note}\n`)
  if (request.resume && request.out === null) io.stderr.write(`resuming the run in ${folder}\n`)
  return folder
}
