// Chooses the build of PyTorch that supports this machine's GPU and its driver.
import { existsSync, readdirSync } from 'node:fs'
import { readText } from '../../base/node/control-groups.js'
import { UserError } from '../../base/user-error.js'
import { askDriver } from '../../training/engine/gpus.js'

/** The build in pip's usual index. It supports CUDA 13 on Linux, Metal on macOS, and only the CPU on Windows. */
export const PYPI = 'pypi'

export interface TorchBuild {
  /** PYPI, or the name of one of PyTorch's own indexes. */
  readonly name: string
  /** The GPU that it was chosen for, if any. */
  readonly gpu: string | null
  /** What the user should know about the choice. */
  readonly advice?: string
}

/** The oldest drivers for these versions of CUDA. */
const drivers = { cuda12: 525, cuda13: 580 }
/** Compute capabilities. The builds for CUDA 13 begin with Turing, and those for 12.6 end before Blackwell. */
const capabilities = { turing: 7.5, blackwell: 10 }

const ROCM = 'rocm7.14'
/** The architectures that PyTorch has kernels for. The integrated graphics of most Ryzens is not among them. */
const ROCM_TARGETS = /^gfx(90[068a]|942|950|1030|110[0-3]|115[01]|120[01])$/

/** The architectures of the GPUs that AMD's compute driver for Linux knows, such as gfx1100. */
export function amdTargets(nodes = '/sys/class/kfd/kfd/topology/nodes'): string[] {
  return (existsSync(nodes) ? readdirSync(nodes) : []).flatMap((node) => {
    // The version has two decimal digits each for minor and stepping. It is 0 for a processor.
    const [, major, ...others] =
      /^gfx_target_version (\d+)(\d\d)(\d\d)$/m.exec(readText(`${nodes}/${node}/properties`) ?? '') ?? []
    return major === undefined ? [] : `gfx${major}${others.map((one) => Number(one).toString(16)).join('')}`
  })
}

function withoutNvidia(platform: NodeJS.Platform, amd: readonly string[]): TorchBuild {
  const supported = amd.find((target) => ROCM_TARGETS.test(target))
  if (supported !== undefined) return { name: ROCM, gpu: `AMD's ${supported}` }
  const advice = `PyTorch is not known to support AMD's ${amd[0]}. To try it anyway, add --build ${ROCM}.`
  return { name: platform === 'linux' ? 'cpu' : PYPI, gpu: null, ...(amd.length > 0 && { advice }) }
}

/**
 * @param ask runs `nvidia-smi`
 * @param amd the architectures of AMD's GPUs. A container may list them without being given their device.
 * @throws UserError if NVIDIA's driver is too old
 */
export function chooseBuild(
  platform = process.platform,
  ask = askDriver,
  amd = existsSync('/dev/kfd') ? amdTargets() : [],
): TorchBuild {
  if (platform === 'darwin') return { name: PYPI, gpu: "Apple's GPU" }
  const query = (field: string): string[] => {
    try {
      return ask([`--query-gpu=${field}`, '--format=csv,noheader']).match(/\S.*\S/g) ?? []
    } catch {
      return []
    }
  }
  const driver = Number.parseInt(query('driver_version')[0], 10)
  if (Number.isNaN(driver)) return withoutNvidia(platform, amd)
  const gpu = `${[...new Set(query('name'))].join(' and ')} with driver ${driver}`
  const found = query('compute_cap').map(Number)
  // No build supports both the oldest and the newest GPUs, so the newest win.
  const hasNewest = found.some((one) => one >= capabilities.blackwell)
  const hasOldest = found.some((one) => one < capabilities.turing)
  const needed = hasNewest ? drivers.cuda13 : drivers.cuda12
  if (driver < needed)
    throw new UserError(
      'engine',
      `the tested versions of PyTorch need NVIDIA's driver ${needed} or later for this GPU, but this machine has ${driver}`,
      `update the driver${hasNewest ? ', or install an older, untested PyTorch with `skein install torch --build cu128`' : ''}`,
    )
  if (hasOldest && !hasNewest) return { name: 'cu126', gpu }
  if (driver < drivers.cuda13) {
    const advice = `This build ends with PyTorch 2.14. For a newer one, update NVIDIA's driver to ${drivers.cuda13} or later.`
    return { name: 'cu126', gpu, advice }
  }
  return { name: platform === 'linux' ? PYPI : 'cu130', gpu }
}

/** Whether PyTorch dropped this build before the oldest version that skein is tested with. */
export const isOutdated = (build: string): boolean => /^(cu1(1\d|2[^6])|rocm([1-6]\.|7\.[01]$))/.test(build)

/** Whether PyTorch dropped this build before it supported Python 3.15. */
export const hasEnded = (build: string): boolean => build === 'cu126' || isOutdated(build)

/** Whether the kernels of flash-linear-attention are an option. */
export const isCudaOnLinux = (build: string): boolean =>
  process.platform === 'linux' && (build === PYPI || build.startsWith('cu'))

/** Null for pip's usual index, which may be the user's mirror. */
export const indexOf = (build: string): string | null =>
  build === PYPI ? null : `https://download.pytorch.org/whl/${build}`
