// Names of the codecs for pseudo-gradients, as used in manifests and run files.

/** Those that a run file may name, from the most exact to the most compact. */
export const codecNames = ['fp32', 'bf16', 'int8', 'int4', 'int2', 'topk'] as const
export type GivenCodecName = (typeof codecNames)[number]

/** Only the recipe chooses `sparse`, which needs rounds and outer steps to match. */
export const allCodecNames = [...codecNames, 'sparse'] as const
export type CodecName = (typeof allCodecNames)[number]
