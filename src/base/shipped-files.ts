// The files of the package that errors and help texts refer to: the pages of the manual, and an example.

/** Their paths from the package's root. */
export const shippedFiles = [
  'docs/clusters.md',
  'docs/comparing.md',
  'docs/data.md',
  'docs/experiments.md',
  'docs/fine-tuning.md',
  'docs/friends.md',
  'docs/groups.md',
  'docs/hardware.md',
  'docs/measurements.md',
  'docs/models.md',
  'docs/operating.md',
  'docs/private.md',
  'docs/pytorch.md',
  'docs/swarms.md',
  'docs/tutorial.md',
  'docs/reference/keys.md',
  'docs/reference/operations.md',
  'peers/own-model.mjs',
] as const
export type ShippedFile = (typeof shippedFiles)[number]

/**
 * Names a file in a message. Pure code does not know where the package is, so the command line replaces this text
 * with the real path when it prints the message.
 */
export const shipped = (file: ShippedFile): string => `skein's ${file}`
