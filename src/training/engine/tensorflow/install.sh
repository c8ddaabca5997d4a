#!/bin/sh
# Installs native TensorFlow for Linux in a new folder: sh install.sh FOLDER
# Then set SKEIN_TENSORFLOW to that folder.
#
# The Node binding comes from the npm registry and is compiled against the library in TensorFlow's Python package, because
# the binding's own install step would download an older library from another host. With an NVIDIA GPU, pip also installs CUDA.
set -eu

python=${SKEIN_PYTHON:-python3}

fail() {
  echo "$1" >&2
  exit 1
}

[ $# -eq 1 ] || fail "name the folder to create, for example: sh $0 tensorflow"
"$python" -m pip --version >/dev/null 2>&1 || fail \
  "$python has no pip: install it (on Debian and Ubuntu \`sudo apt install python3-pip\`), or set SKEIN_PYTHON to a Python that has it"

folder=$1
name=@tensorflow/tfjs-node
# The other dependencies of the package are needed only from Python.
library='--no-deps tensorflow==2.22.1'
if [ "$(uname -m)" = x86_64 ]; then
  if nvidia-smi -L >/dev/null 2>&1; then
    name=@tensorflow/tfjs-node-gpu
    library='tensorflow[and-cuda]==2.22.1'
  else
    library='--no-deps tensorflow-cpu==2.22.1'
  fi
fi

mkdir -p "$folder"
echo '{ "private": true }' >"$folder/package.json"
npm install --prefix "$folder" --ignore-scripts --no-audit --no-fund "$name@4.22.0" node-api-headers@1.9.0
# The library is the same for every version of Python.
"$python" -m pip install --target "$folder/library" --upgrade --only-binary=:all: --python-version 3.12 $library

compile() { ${CXX:-c++} "$@"; }
if [ -z "${CXX:-}" ] && ! c++ --version >/dev/null 2>&1; then
  echo 'No C++ compiler found: downloading one'
  "$python" -m pip install --target "$folder/compiler" --upgrade ziglang==0.17.1
  compile() { "$folder/compiler/ziglang/zig" c++ "$@"; }
fi

echo 'Compiling the binding'
binding=$folder/node_modules/$name
tensorflow=$folder/library/tensorflow
mkdir -p "$binding/lib/napi-v8"
compile -shared -fPIC -O2 -std=c++17 -DNAPI_VERSION=8 -o "$binding/lib/napi-v8/tfjs_binding.node" "$binding"/binding/*.cc \
  -I "$folder/node_modules/node-api-headers/include" -I "$tensorflow/include" \
  -L "$tensorflow" -l:libtensorflow_cc.so.2 -l:libtensorflow_framework.so.2 \
  -Wl,-rpath,'$ORIGIN/../../../../../library/tensorflow'

cd "$folder"
version=$(TF_CPP_MIN_LOG_LEVEL=2 node -p "require('$name').backend().binding.TF_Version")
echo "TensorFlow $version is ready: export SKEIN_TENSORFLOW='$PWD'"
