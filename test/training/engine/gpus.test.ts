// Selecting GPUs by index, when only some of them are visible to the process.
import assert from 'node:assert/strict'
import { emptiestGpu, freeGpuMemory, gpuName, showOnlyGpu } from '../../../src/training/engine/gpus.js'
import { providerForGpu } from '../../../src/training/engine/onnx/providers.js'
import { trainerLaunch } from '../../../src/training/external/launches.js'
import { withFiles } from '../../data/files.js'
import { threeGpus, withThreeGpus } from './three-gpus.js'

describe('A GPU selected by index', () => {
  it('is one of those visible to the process, numbered as in nvidia-smi', () => {
    assert.equal(gpuName(1, {}), '1')
    assert.equal(gpuName(1, { CUDA_VISIBLE_DEVICES: '2, GPU-7f' }), 'GPU-7f')
    const env: NodeJS.ProcessEnv = { CUDA_VISIBLE_DEVICES: '2,3' }
    showOnlyGpu(1, env)
    assert.deepEqual([env.CUDA_VISIBLE_DEVICES, env.CUDA_DEVICE_ORDER], ['3', 'PCI_BUS_ID'])
  })

  it('is the first in the order of CUDA if none was requested', () => {
    const env: NodeJS.ProcessEnv = {}
    const showAll = showOnlyGpu(null, env)
    assert.deepEqual([env.CUDA_VISIBLE_DEVICES, env.CUDA_DEVICE_ORDER], ['0', undefined])
    showAll()
    assert.ok(!('CUDA_VISIBLE_DEVICES' in env))
  })

  it('does not exist if too few GPUs are visible, or none', () => {
    for (const [visible, device] of [
      ['2,3', 2],
      ['', 0],
    ] as const) {
      const env: NodeJS.ProcessEnv = { CUDA_VISIBLE_DEVICES: visible }
      const showAll = showOnlyGpu(device, env)
      assert.equal(env.CUDA_VISIBLE_DEVICES, '')
      showAll()
      assert.equal(env.CUDA_VISIBLE_DEVICES, visible)
      assert.equal(
        freeGpuMemory(device, () => assert.fail('nobody is asked'), env),
        null,
      )
    }
  })

  it('stays the same for a thread that selects one after another thread has', () => {
    const env: NodeJS.ProcessEnv = { CUDA_VISIBLE_DEVICES: '2,3' }
    for (const _ of ['training', 'validation']) showOnlyGpu(1, env)
    assert.equal(env.CUDA_VISIBLE_DEVICES, '3')
  })
})

describe('The free memory of a GPU', () => {
  const gpus: Readonly<Record<string, string>> = { 0: '100', 1: '200', 2: '300' }
  const driver = (query: readonly string[]): string => {
    const id = query.find((option) => option.startsWith('--id='))?.slice(5)
    return `${id === undefined ? Object.values(gpus).join('\n') : gpus[id]}\n`
  }

  it('is that of the GPU in use', () => {
    assert.equal(freeGpuMemory(1, driver, {}), 200 * 2 ** 20)
    assert.equal(freeGpuMemory(1, driver, { CUDA_VISIBLE_DEVICES: '0,2' }), 300 * 2 ** 20)
    assert.equal(freeGpuMemory(null, driver, { CUDA_VISIBLE_DEVICES: '2' }), 300 * 2 ** 20)
    assert.equal(
      freeGpuMemory(null, () => '700\n', {}),
      700 * 2 ** 20,
    )
  })

  it('is unknown if the GPU may be one of several, or if nvidia-smi does not report it', () => {
    assert.equal(freeGpuMemory(null, driver, {}), null)
    assert.equal(
      freeGpuMemory(null, () => assert.fail('there is no such program'), {}),
      null,
    )
    assert.equal(
      freeGpuMemory(0, () => '[N/A]\n', {}),
      null,
    )
  })
})

describe('The emptiest GPU', () => {
  const among = (visible?: string, answer = threeGpus) =>
    emptiestGpu(() => answer, { CUDA_VISIBLE_DEVICES: visible })

  it('is counted among the visible ones', () => {
    assert.deepEqual(among(), { index: 1, count: 3, idle: [1] })
    assert.deepEqual(among('2,0'), { index: 0, count: 2, idle: [0] })
    assert.deepEqual(among('GPU-a,GPU-c3'), { index: 1, count: 2, idle: [1] })
    assert.deepEqual(among(undefined, '0, GPU-a, 80\n1, GPU-b, 30\n2, GPU-c, 45\n')?.idle, [0, 2])
  })

  it('is left to CUDA if there is no choice, or the driver does not tell', () => {
    for (const visible of ['1', '', '-1', 'MIG-1,MIG-2']) assert.equal(among(visible), null)
    for (const answer of ['0, GPU-a1, 5\n', '0, GPU-a1, [N/A]\n1, GPU-b2, 5\n'])
      assert.equal(among(undefined, answer), null)
    assert.equal(
      emptiestGpu(() => assert.fail('there is no such program'), {}),
      null,
    )
  })

  if (process.platform !== 'win32')
    it('is the one that PyTorch sees, unless others were requested', () =>
      withThreeGpus(async () => {
        const seen = ([null, [2], 'all', 'idle'] as const).map(
          (devices) => trainerLaunch(null, devices, 1, '').env!,
        )
        assert.deepEqual(
          seen.map((env) => env.CUDA_VISIBLE_DEVICES),
          ['1', '2', undefined, '1'],
        )
        assert.match(seen[0].SKEIN_SETTINGS, /"needsGpu":false/)
      }))
})

describe('The provider for a GPU on Linux', () => {
  for (const [device, arch, provider] of [
    ['nvidia0', 'x64', 'cuda'],
    ['nvidia13', 'x64', 'cuda'],
    ['nvidia5', 'arm64', 'webgpu'],
    ['dri/renderD129', 'x64', 'webgpu'],
    ['dxg', 'x64', 'webgpu'],
    ['nvidiactl', 'x64', null],
  ] as const)
    it(`is ${provider} with only /dev/${device} on ${arch}`, () =>
      withFiles({ [device]: '' }, async (devices) =>
        assert.equal(providerForGpu({ platform: 'linux', arch }, devices), provider),
      ))
})
