// `skein install torch`, with stand-ins for Python and for NVIDIA's driver. Nothing is downloaded.
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { tested } from '../../src/cli/install/install-torch.js'
import { amdTargets, chooseBuild } from '../../src/cli/install/torch-build.js'
import { installationPaths, pythonOf } from '../../src/training/engine/torch/installation.js'
import { withFiles } from '../data/files.js'
import { answer } from './answers.js'

describe('The build of PyTorch', () => {
  const nvidia =
    (driver: string, capabilities: readonly string[]) =>
    ([query]: readonly string[]) =>
      capabilities
        .map((one) => `${/driver/.test(query) ? driver : /name/.test(query) ? 'RTX' : one}\r\n`)
        .join('')

  for (const [platform, driver, capabilities, name] of [
    ['linux', 580, ['8.9'], 'pypi'],
    ['win32', 580, ['7.5'], 'cu130'],
    ['linux', 580, ['8.6', '6.1'], 'cu126'],
    ['linux', 580, ['6.1', '12.0'], 'pypi'],
  ] as const)
    it(`is ${name} on ${platform} with driver ${driver} and compute capability ${capabilities.join(' and ')}`, () =>
      assert.deepEqual(chooseBuild(platform, nvidia(`${driver}.95.05`, capabilities), ['gfx1100']), {
        name,
        gpu: `RTX with driver ${driver}`,
      }))

  it('follows the system without a GPU of NVIDIA', () => {
    const on = (platform: NodeJS.Platform, amd: string[] = []) =>
      chooseBuild(platform, () => assert.fail('there is no nvidia-smi'), amd).name
    assert.deepEqual(
      [on('linux', ['gfx1036', 'gfx1100']), on('linux'), on('win32'), on('darwin')],
      ['rocm7.14', 'cpu', 'pypi', 'pypi'],
    )
  })

  it('is refused for a driver before CUDA 12', () =>
    assert.throws(() => chooseBuild('linux', nvidia('470.1', ['7.5'])), { remedy: /^update the driver/ }))

  it('comes with advice if a newer driver would get a newer PyTorch, and is refused if none is tested', () => {
    const { name, advice } = chooseBuild('linux', nvidia('550.1', ['8.9']))
    assert.equal(name, 'cu126')
    assert.match(advice!, /driver to 580/)
    assert.throws(() => chooseBuild('linux', nvidia('570.1', ['12.0'])), {
      message: /driver 580 or later/,
      remedy: /^update the driver.*--build cu128/,
    })
  })

  it("is for the CPU if AMD's GPU is a Ryzen's without kernels", () =>
    withFiles(
      Object.fromEntries(
        [0, 100306, 90010].map((version, node) => [
          `${node}/properties`,
          `simd_count 4\ngfx_target_version ${version}\n`,
        ]),
      ),
      async (nodes) => {
        assert.deepEqual(amdTargets(nodes), ['gfx1036', 'gfx90a'])
        const { name, advice } = chooseBuild('linux', () => '', ['gfx1036'])
        assert.equal(name, 'cpu')
        assert.match(advice!, /gfx1036.*--build rocm/)
      },
    ))

  it('has the versions that the tests run with', () => {
    const pinned = readFileSync('test/e2e/reference/requirements.txt', 'utf8').split('\n')
    for (const one of tested.others) assert.ok(pinned.includes(one.replace('~=', '==')), one)
    assert.equal(`2.${Number(/^torch==2\.(\d+)/.exec(pinned[0])?.[1]) + 1}`, tested.torch.before)
    assert.ok(readFileSync('.ci/programs.sh', 'utf8').includes(`torch==${tested.torch.from}.`))
  })
})

const standIn = `#!/bin/sh
echo "$*" >> "$XDG_CACHE_HOME/calls"
case "$*" in
  *"$FAILING"*) echo 'it broke' >&2; exit 1 ;;
  *version_info*) echo 14 ;;
  *'-m venv'*) /bin/mkdir "$4/bin" && /bin/ln -s "$0" "$4/bin/python" ;;
  *'import torch'*) echo 2.16.0 True ;;
esac
`

if (process.platform !== 'win32')
  describe('skein install torch', () => {
    const { env } = process
    let folder: string
    beforeEach(() => {
      folder = mkdtempSync(join(tmpdir(), 'skein-install-'))
      writeFileSync(join(folder, 'python3'), '#!/bin/sh\necho 9\n', { mode: 0o755 })
      writeFileSync(join(folder, 'python3.14'), standIn, { mode: 0o755 })
      process.env = { PATH: folder, XDG_CACHE_HOME: folder, FAILING: 'no step' }
    })
    afterEach(() => {
      process.env = env
      rmSync(folder, { recursive: true })
    })
    const install = (...args: string[]) => answer(['install', 'torch', '--build', 'cu126', ...args])
    const root = () => installationPaths(process.env).root
    const found = () => pythonOf({ XDG_CACHE_HOME: folder })

    it('installs with a recent Python into the cache, where any shell finds it', async () => {
      assert.equal(found(), 'python3')
      const { code, stdout, stderr } = await install()
      assert.equal(code, 0, stderr)
      assert.ok(found().startsWith(root()) && existsSync(found()))
      assert.ok(
        stdout.includes(`Installed PyTorch 2.16.0 for ${found()}\nIt multiplies correctly on the GPU.`),
        stdout,
      )
      assert.match(
        readFileSync(join(folder, 'calls'), 'utf8'),
        / torch>=[\d.]+,<[\d.]+ --index-url \S+\/cu126\n.* transformers~=\S+ peft~=\S+\n/,
      )
      assert.equal(stdout.includes('pip install flash-linear-attention'), process.platform === 'linux')
    })

    it('installs an older PyTorch only from a build that has no other, and says so', async () => {
      assert.match((await install('--build', 'cu128')).stdout, /not tested with/)
      assert.match(readFileSync(join(folder, 'calls'), 'utf8'), / torch<[\d.]+ --index-url \S+\/cu128\n/)
    })

    it('prefers Python 3.14 only for a build that has none for a newer one', async () => {
      writeFileSync(join(folder, 'python3'), '#!/bin/sh\necho 15\n')
      assert.match((await install('--dry-run')).stdout, /with python3\.14\n/)
      assert.match((await install('--dry-run', '--build', 'cu130')).stdout, /with python3\n/)
    })

    it('says that SKEIN_PYTHON comes first', async () => {
      process.env.SKEIN_PYTHON = 'own'
      assert.match((await install()).stdout, /unset SKEIN_PYTHON/)
      assert.equal(pythonOf(process.env), 'own')
    })

    it('replaces an earlier and an interrupted installation', async () => {
      await install()
      const earlier = found()
      mkdirSync(join(root(), 'env-interrupted'))
      await install()
      assert.deepEqual(
        [existsSync(earlier), existsSync(found()), readdirSync(root()).length],
        [false, true, 2],
      )
    })

    it('keeps the earlier installation if any step fails, and says what to do', async () => {
      await install()
      const before = [found(), readdirSync(root())]
      for (const [step, advice] of [
        ['version_info', /install Python 3\.14 or later/],
        ['-m venv', /it broke.*python3-venv/s],
        ['--index-url', /it broke.*--build pypi/s],
        ['transformers~=', /it broke.*check the network/s],
        ['ones @ ones', /does not work.*it broke/],
      ] as const) {
        process.env.FAILING = step
        const { code, stderr } = await install()
        assert.match(stderr, advice)
        assert.deepEqual([code, found(), readdirSync(root())], [7, ...before])
      }
    })

    it('changes nothing with --dry-run', async () => {
      assert.match((await install('--dry-run')).stdout, /^Would install .* with python3\.14\n.*cu126\n/)
      assert.ok(!existsSync(root()))
    })
  })
