// Names of the codecs for pseudo-gradients, as used in manifests and run files.

/** Ordered from the most exact to the most compact. */
export const codecNames = ['fp32', 'bf16', 'int8', 'int4', 'int2', 'topk'] as const
export type CodecName = (typeof codecNames)[number]
