// The model that a run started from: what an export's card says of it, and its frozen weights. Neither has a path.
import * as z from 'zod'

/** Whatever does not fit is left out, because this comes from other people's files. */
const matching = (pattern: RegExp) => z.string().regex(pattern).optional().catch(undefined)

/** Settings of a `generation_config.json`. */
const samplingSchema = z
  .object({
    temperature: z.number().positive(),
    top_k: z.number().int().min(0).max(1e9),
    top_p: z.number().min(0).max(1),
    min_p: z.number().min(0).max(1),
    repetition_penalty: z.number().positive(),
  })
  .partial()
  .refine((settings) => Object.keys(settings).length > 0)

export const baseModelSchema = z.object({
  /** OWNER/NAME on Hugging Face, or else the name of its folder. Absent for a model that skein trained from scratch. */
  name: matching(/^(\w[\w.-]{0,99}\/)?[\p{L}\p{N}_][\p{L}\p{N} _.+-]{0,99}$/u),
  revision: matching(/^[0-9a-f]{40}$/),
  /** These three are the fields of its card. */
  license: matching(/^\w[\w .+-]{0,99}$/),
  licenseName: matching(/^\w[\w .+-]{0,99}$/),
  licenseLink: matching(/^https?:\/\/[\w./%#?&=~:@+-]{1,300}$/),
  sampling: samplingSchema.optional().catch(undefined),
  /** Set if another run of skein lies in between. */
  isIndirect: z.literal(true).optional(),
})

export type BaseModel = z.infer<typeof baseModelSchema>

/** The file with the frozen weights under a run's adapters. */
export const frozenBaseSchema = z.strictObject({
  content: z.string().regex(/^[0-9a-f]{64}$/),
  bytes: z.number().int().positive(),
  /** A Hugging Face model at a commit, from which every machine can make the file. */
  from: z
    .string()
    .regex(/^hf:\/\/[\w.-]+\/[\w.-]+@[0-9a-f]{40}$/)
    .optional(),
})

export type FrozenBase = z.infer<typeof frozenBaseSchema>
