// Takes secrets out of this process's entry in the process list, which every account of the machine can read.

/** A ticket, the address of a relay, or a URL with a password or a signature. */
const SECRET = /skein1|\/secret\/|:\/\/.*[@?]/

export function hideSecrets(): void {
  const args = process.argv.slice(2)
  const shown = args.map((text) => (SECRET.test(text) ? '...' : text))
  if (shown.some((text, at) => text !== args[at])) process.title = ['skein', ...shown].join(' ')
}
