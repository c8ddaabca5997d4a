// Compares the engine `tensorflow` with the compiled one, for every kind of model.
import { mlp } from '../../../src/training/model/mlp.js'
import { resnet } from '../../../src/training/model/resnet.js'
import { describeEngine } from '../../training/engine/conformance.js'
import { computesAsCompiled, decoders, trainsBesideCompiled } from './beside-compiled.js'
import { missingTensorflow } from './native-tensorflow.js'

const models = {
  ...decoders,
  'a residual network': resnet({ image: [8, 8, 1], classes: 64, width: 4, blocks: 1 }),
  'a perceptron': mlp({ inputs: 16, classes: 64, width: 32 }),
}

await describeEngine('tensorflow')

describe('The engine tensorflow', function () {
  this.timeout(300_000)
  before(function () {
    if (missingTensorflow !== null) this.skip()
  })

  for (const [name, model] of Object.entries(models))
    it(`computes ${name} as the compiled engine does`, () => computesAsCompiled('tensorflow', model))

  it('trains in the same run as a peer with another engine', () => trainsBesideCompiled('tensorflow'))
})
