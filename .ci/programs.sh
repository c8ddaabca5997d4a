# The installations that test/jobs.cjs names. Debian's packages go into the system, and other programs into .programs.
programs=$PWD/.programs

debian() { # debian PACKAGE...
  dpkg -s "$@" >/dev/null 2>&1 && return
  install_lists
  DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@"
}

once() { # once FOLDER VERSION COMMAND...: runs the command unless the folder in .programs has this version already
  local folder=$programs/$1
  [ "$(cat "$folder/installed" 2>/dev/null)" = "$2" ] && return
  rm -rf "$folder"
  "${@:3}"
  echo "$2" >"$folder/installed"
}

conda() { once "$1" "$2" micromamba create -q -y -p "$programs/$1" -c conda-forge "$2"; }

# The tests for Arm download packages themselves. An unreachable source need not be one that has them.
install_lists() { apt-get update -qq || true; }

install_tools() { # for the test bed of network namespaces, and the commands that error messages suggest
  debian iproute2 nftables procps miniupnpd-nftables bzip2 xz-utils sqlite3 curl \
    openssh-client openssh-server tinyproxy-bin zsh tcsh fish vde-switch vde-wirefilter
}

install_browsers() { debian chromium firefox-esr; }
# For torch.compile.
install_compiler() { debian g++; }
install_slurm() { debian slurmctld slurmd slurm-client; }
install_llama() { conda llama.cpp 'llama.cpp=9222=cpu*'; }
install_ollama() { conda ollama 'ollama=0.24=cpu*'; }
install_archive() { npm pack --loglevel error --pack-destination "$scratch"; }

install_wine() { # from Debian 13, as Node does not start under that of Debian 12
  debian mmdebstrap
  mkdir -p "$programs"
  once wine trixie mmdebstrap --quiet --variant=essential --include=wine64 trixie "$programs/wine"
}

install_vulkan() { # a driver for the CPU that is recent enough for WebGPU
  debian libvulkan1
  conda mesa mesa-lavapipe=26.2.3
}

install_tensorflow() {
  local script=src/training/engine/tensorflow/install.sh
  python3 -m pip --version || debian python3-pip
  once tensorflow "$(cat "$script")" sh "$script" "$programs/tensorflow"
}

with_python() { # with_python VERSION FOLDER ARGUMENT...: installs that Python, and calls its pip
  micromamba create -q -y -p "$programs/$2" -c conda-forge "python=$1" pip
  "$programs/$2/bin/python" -m pip install -q --no-cache-dir "${@:3}"
}

# The oldest Python and PyTorch that skein supports. The engine torch is tested with nothing else.
install_torch() {
  local wanted=(3.14 torch torch==2.14.1 numpy)
  once torch "${wanted[*]}" with_python "${wanted[@]}"
}

install_transformers() {
  local requirements=test/e2e/reference/requirements.txt
  once transformers "$(cat $requirements)" with_python 3.15 transformers -r $requirements
}

use() { # use NAME: tells the tests where an installation is
  case $1 in
    torch) export SKEIN_PYTHON=$programs/torch/bin/python ;;
    transformers) export SKEIN_REFERENCE_VENV=$programs/transformers ;;
    wine) export SKEIN_WINE=$programs/wine ;;
    llama) export SKEIN_LLAMA_CPP=$programs/llama.cpp ;;
    ollama) export SKEIN_OLLAMA=$programs/ollama ;;
    tensorflow) export SKEIN_TENSORFLOW=$programs/tensorflow ;;
    vulkan) export VK_ICD_FILENAMES=$programs/mesa/share/vulkan/icd.d/lvp_icd.$(uname -m).json ;;
    archive) export SKEIN_PACKED=$(echo "$scratch"/skein-*.tgz) ;;
  esac
}

export NODE_COMPILE_CACHE=$scratch/compiled

# Idle threads of PyTorch and llama.cpp would spin, at the cost of the other lanes.
export OMP_WAIT_POLICY=PASSIVE

# Published files that are not part of the project are used if they lie beside it.
[ ! -d "${SKEIN_FAMILIES:=$PWD/../shared/trials/families}" ] || export SKEIN_FAMILIES
[ ! -f "${SKEIN_MAIN_CORPUS:=$PWD/../shared/data/tinyshakespeare.txt}" ] || export SKEIN_MAIN_CORPUS
