// Which Python skein uses, and the commands that give people one with PyTorch.

/** The command that starts Python. */
export const pythonOf = ({ SKEIN_PYTHON }: NodeJS.ProcessEnv): string =>
  SKEIN_PYTHON ?? (process.platform === 'win32' ? 'python' : 'python3')

/** The command that creates a Python environment with PyTorch and other packages, and points SKEIN_PYTHON to it. */
export function torchInstallationWith(others: readonly string[], platform = process.platform): string {
  if (platform !== 'win32')
    return `\`python3 -m venv torch && torch/bin/pip install ${['torch', ...others].join(' ')} && export SKEIN_PYTHON=torch/bin/python\``
  const install = 'torch\\Scripts\\pip install'
  const steps = [
    'python -m venv torch',
    // PyPI's build for Windows has no CUDA.
    `${install} torch --index-url https://download.pytorch.org/whl/cu130`,
    ...(others.length === 0 ? [] : [`${install} ${others.join(' ')}`]),
    '$env:SKEIN_PYTHON = "torch\\Scripts\\python"',
  ]
  return `\`${steps.join('; ')}\``
}

export const torchInstallation = torchInstallationWith([])

/** For a PyTorch that finds no GPU. */
export const otherBuilds =
  'install the build of PyTorch for this GPU and its driver from https://pytorch.org/get-started/locally/; that of PyPI needs a driver for CUDA 13 on Linux, and has no support for AMD (ROCm) or, on Windows, for any GPU'
