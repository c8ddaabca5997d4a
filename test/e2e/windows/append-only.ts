// Loaded before the program. Windows refuses to set the length of a file that is open for appending, but Wine does not.
import files from 'node:fs/promises'
import { syncBuiltinESMExports } from 'node:module'

const { open } = files
files.open = async (path, flags = 'r', mode = undefined) => {
  const file = await open(path, flags, mode)
  if (typeof flags === 'string' ? flags.includes('a') : flags & files.constants.O_APPEND)
    file.truncate = () => Promise.reject(Object.assign(new Error('EPERM: ftruncate'), { code: 'EPERM' }))
  return file
}
syncBuiltinESMExports()
