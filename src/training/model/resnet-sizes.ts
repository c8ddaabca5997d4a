// The sizes of a small residual network for images, and its parameters (He et al., arXiv 1512.03385, section 4.2).

import { fillNormal } from '../../base/random-stream.js'
import { UserError } from '../../base/user-error.js'
import type { ModelChoice, presetNames } from '../../protocol/swarmfile/model-schema.js'
import { elements, layOut, type TensorSpec, viewOf } from '../../protocol/vectors/layout.js'
import type { Architecture } from './architecture.js'
import { presetOf } from './preset.js'

export interface ResnetConfig {
  /** Height, width and channels of an image. */
  readonly image: readonly number[]
  readonly classes: number
  /** Channels of the first stage. Each later stage has twice as many, at half the height and width. */
  readonly width: number
  /** Residual blocks of each stage. */
  readonly blocks: number
}

export const STAGES = 3

/** Height and width of every filter. */
const FILTER = 3

/** `micro` is the paper's network of 20 layers, 0.27M parameters; `mini` has 8 layers. */
const presets: Readonly<Record<(typeof presetNames.resnet)[number], { width: number; blocks: number }>> = {
  nano: { width: 8, blocks: 1 },
  mini: { width: 16, blocks: 1 },
  micro: { width: 16, blocks: 3 },
}

/** @throws UserError if the images cannot be halved between stages */
export function resolveResnet(choice: ModelChoice, classes: number, image: readonly number[]): ResnetConfig {
  const { width, blocks } = presetOf(presets, choice.preset, 'resnet')
  const [height, breadth] = image
  const side = 2 ** (STAGES - 1)
  if (image.length !== 3 || height % side !== 0 || breadth % side !== 0)
    throw new UserError(
      'data',
      `a resnet halves its images twice, but these are ${image.join(' x ')}`,
      `scale or pad them to a height and width that are multiples of ${side}`,
    )
  return { image, classes, width: choice.width ?? width, blocks: choice.layers ?? blocks }
}

export function resnetArchitecture(config: ResnetConfig): Architecture {
  const layout = layOut(tensorsOf(config))
  return {
    layout,
    rowLength: elements(config.image) + 1,
    predictions: 1,
    vocabulary: config.classes,
    initial: (seed) => {
      const theta = new Float32Array(layout.size)
      const blocks = STAGES * config.blocks
      for (const [index, tensor] of layout.tensors.entries()) {
        const values = viewOf(theta, tensor)
        if (tensor.name.endsWith('.gain')) values.fill(1)
        if (!tensor.decayed) continue
        // Keeps the variance through a ReLU (arXiv 1502.01852), and that of the residual stream through all blocks.
        const [inputs, relu] =
          tensor.name === 'head.weight' ? [tensor.shape[1], 1] : [tensor.size / tensor.shape[3], 2]
        const toResidual = tensor.name.endsWith('.out.weight')
        fillNormal(values, Math.sqrt(relu / inputs / (toResidual ? blocks : 1)), seed, index)
      }
      return theta
    },
  }
}

function tensorsOf({ image, classes, width, blocks }: ResnetConfig): TensorSpec[] {
  const filters = (name: string, from: number, to: number): TensorSpec => ({
    name: `${name}.weight`,
    shape: [FILTER, FILTER, from, to],
    decayed: true,
  })
  const norm = (name: string, channels: number): TensorSpec[] =>
    ['gain', 'offset'].map((what) => ({ name: `${name}.${what}`, shape: [channels], decayed: false }))
  const stages = Array.from({ length: STAGES }, (_, stage) => {
    const channels = width * 2 ** stage
    return Array.from({ length: blocks }, (_, block) => {
      const name = `stage.${stage}.block.${block}`
      return [
        ...norm(`${name}.in.norm`, channels),
        filters(`${name}.in`, channels, channels),
        ...norm(`${name}.out.norm`, channels),
        filters(`${name}.out`, channels, channels),
      ]
    })
  })
  const features = width * 2 ** (STAGES - 1)
  return [
    filters('stem', image[2], width),
    ...stages.flat(2),
    ...norm('norm', features),
    { name: 'head.weight', shape: [classes, features], decayed: true },
  ]
}
