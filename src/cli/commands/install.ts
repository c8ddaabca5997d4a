// `skein install torch`: sets up the PyTorch that fits this machine, for all folders and shells.

import { Argument, type Command, InvalidArgumentError } from 'commander'
import { quoted } from '../../base/node/shell.js'
import { installationPaths } from '../../training/engine/torch/installation.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { findPython, installTorch } from '../install/install-torch.js'
import { chooseBuild, indexOf, isCudaOnLinux, isOutdated, type TorchBuild } from '../install/torch-build.js'
import type { Io } from '../io.js'

interface InstallOptions {
  readonly build?: string
  readonly python?: string
  readonly dryRun: boolean
}

export function addInstall(program: Command, { io }: CommandContext): void {
  program
    .command('install')
    .addArgument(new Argument('<package>', 'what to install').choices(['torch']))
    .summary('installs PyTorch, for GPUs and for more architectures')
    .description(
      "Installs the build of PyTorch that fits this machine's GPU and driver into skein's cache, with transformers and PEFT, in versions that skein is tested with. This needs Python, and downloads up to several gigabytes. skein then finds it from any folder and shell. To upgrade, stop this machine's peers and run it again.",
    )
    .option(
      '--build <name>',
      "build to install: pypi for the one in pip's usual index, or one of pytorch.org, such as cpu, cu126 or rocm7.14; example: --build pypi (default: the one for this machine)",
      parseBuild,
    )
    .option(
      '--python <command>',
      'Python to install it for; example: --python python3.15 (default: one on the PATH that is recent enough)',
    )
    .option('--dry-run', 'only says what it would install; example: --dry-run', false)
    .addHelpText('after', '\nExample:\n  skein install torch')
    .action((_: string, options: InstallOptions) => install(options, io))
}

function parseBuild(name: string): string {
  if (/^(pypi|cpu|cu\d+|rocm[\d.]+)$/.test(name)) return name
  throw new InvalidArgumentError('Expected pypi, cpu, or a name like cu126 or rocm7.14.')
}

async function install({ build, python, dryRun }: InstallOptions, io: Io): Promise<void> {
  const say = (line: string) => io.stdout.write(`${line}\n`)
  const { name, gpu, advice }: TorchBuild = build === undefined ? chooseBuild() : { name: build, gpu: null }
  const base = findPython(python, name, io.env)
  say(`${dryRun ? 'Would install' : 'Installing'} PyTorch, transformers and PEFT with ${base}`)
  if (build === undefined) say(`  for   ${gpu ?? 'the CPU, as no supported GPU was found'}`)
  say(`  from  ${indexOf(name) ?? 'PyPI'}`)
  say(`  into  ${installationPaths(io.env).root}`)
  if (advice !== undefined) say(advice)
  if (isOutdated(name)) say(`The build ${name} has only versions of PyTorch that skein is not tested with.`)
  if (dryRun) return
  const installed = await installTorch(name, base, io)
  say(`\nInstalled PyTorch ${installed.version} for ${installed.python}`)
  if (installed.findsGpu)
    say(`It multiplies correctly on the GPU. To test training there: ${commandLine(['doctor', '--gpu'])}`)
  else if (gpu === null) say('It finds no GPU, so it runs on the CPU.')
  else say(`It cannot use ${gpu}. Update the driver, or choose another build with --build.`)
  if (installed.findsGpu && isCudaOnLinux(name))
    say(
      `Qwen3.5 trains faster with flash-linear-attention, which needs a C compiler and Python's headers. To add it:\n  ${quoted(installed.python)} -m pip install flash-linear-attention==0.6.0`,
    )
  if (io.env.SKEIN_PYTHON) say(`To use it, unset SKEIN_PYTHON, which names ${io.env.SKEIN_PYTHON}.`)
}
