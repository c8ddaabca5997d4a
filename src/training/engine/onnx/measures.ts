// The outputs of an evaluation program: the loss, and a classifier's accuracy or a language model's likeliest tokens.
import type { Tensor } from 'onnxruntime-node'
import type { Model } from '../../model/model.js'
import type { Measures } from '../engine.js'

/** The outputs to fetch. */
export const fetchesOf = ({ text }: Model): Readonly<Record<string, null>> =>
  text === null ? { loss: null, accuracy: null } : { loss: null, likeliest: null }

export function measuresOf({ loss, accuracy, likeliest }: Readonly<Record<string, Tensor>>): Measures {
  const number = ({ data }: Tensor) => Number(data[0])
  return {
    loss: number(loss),
    ...(accuracy !== undefined && { accuracy: number(accuracy) }),
    ...(likeliest !== undefined && { likeliest: [...(likeliest.data as Float32Array)] }),
  }
}
