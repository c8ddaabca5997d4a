"""Compares a file of `skein export --gguf` with the folder of `skein export`: python gguf_file.py FILE FOLDER

Prints what the file says of the model, and for each tensor of the folder how far that of the file is from it, relative to
its largest value; null where the file has none of the name and shape that llama.cpp knows it by.
"""

import json
import sys
from pathlib import Path

import numpy as np
from gguf import MODEL_ARCH_NAMES, GGUFReader, get_tensor_name_map
from gguf.quants import dequantize
from safetensors.numpy import load_file

reader = GGUFReader(sys.argv[1])
folder = Path(sys.argv[2])
metadata = {name: field.contents() for name, field in reader.fields.items()}
architecture = metadata["general.architecture"]
known = next(key for key, name in MODEL_ARCH_NAMES.items() if name == architecture)
names = get_tensor_name_map(known, metadata[f"{architecture}.block_count"])


def converted(name, values):
    """The same as in llama.cpp's own converter."""
    if architecture == "gpt2" and name.endswith((".c_attn.weight", ".c_proj.weight", ".c_fc.weight")):
        return values.T
    if architecture == "llama" and name.endswith((".q_proj.weight", ".k_proj.weight")):
        heads = metadata["llama.attention.head_count" + ("_kv" if ".k_proj" in name else "")]
        rows, columns = values.shape
        return values.reshape(heads, 2, rows // heads // 2, columns).swapaxes(1, 2).reshape(rows, columns)
    return values


written = {tensor.name: tensor for tensor in reader.tensors}
differences: dict[str, float | None] = {}
for name, values in load_file(folder / "model.safetensors").items():
    tensor = written.pop(names.get_name(name, try_suffixes=(".weight", ".bias")) or "", None)
    theirs = converted(name, values)
    if tensor is None or list(reversed(tensor.shape.tolist())) != list(theirs.shape):
        differences[name] = None
        continue
    own = dequantize(tensor.data, tensor.tensor_type).reshape(theirs.shape)
    differences[name] = float(np.abs(own - theirs).max() / np.abs(theirs).max())

print(json.dumps({"metadata": metadata, "differences": differences, "others": sorted(written)}))
