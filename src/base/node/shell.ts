// Writes arguments so that users can paste them into their shell.

/** Quotes an argument for the shell: on Windows for PowerShell and, where possible, for the command prompt. */
export function quoted(text: string, platform: NodeJS.Platform = process.platform): string {
  if (platform !== 'win32') return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`
  if (/^[\w+=:./\\-]+$/.test(text)) return text
  return /["$`%]/.test(text) ? `'${text.replaceAll("'", "''")}'` : `"${text}"`
}
