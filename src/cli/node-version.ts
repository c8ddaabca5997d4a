// Checks the version of Node before loading anything that an older one does not support.

export const oldestNode = 26

/** @param version as in process.versions.node @returns an error message, or null if the version is new enough */
export function nodeVersionProblem(version: string): string | null {
  if (Number.parseInt(version, 10) >= oldestNode) return null
  return `error: this is Node.js ${version}, and skein needs ${oldestNode} or newer
what to do: install a newer version from https://nodejs.org, or with nvm: nvm install ${oldestNode}
`
}
