"""A run's checkpoints in a user's model. They hold only float32, so the package needs no library for safetensors."""

import json
import math
import mmap
import os
from contextlib import nullcontext
from pathlib import Path

import torch
from torch import Tensor, nn

from skein.link import Message, rank
from skein.theta import assign, bytes_of, digests, gathered, parameters_of


@torch.no_grad()
def load(model: nn.Module, path: str | os.PathLike[str]) -> None:
    """Loads a checkpoint, or the newest of a run folder. The model may be compiled, wrapped or sharded.

    Raises:
        ValueError: names a tensor in which the model is not the run's. Nothing is loaded then.
    """
    file = newest_in(Path(path)) if Path(path).is_dir() else Path(path)
    stored, own = read(file), parameters_of(model)
    listing = file.with_name("tensors.json")
    listed = json.loads(listing.read_bytes()) if listing.exists() else []
    if problem := difference(own, stored, {one["name"]: one for one in listed if "frozen" in one}):
        raise ValueError(f"{file} is of another model: {problem}. Build the model as the run's program does")
    for name, values in stored.items():
        assign(own[name], values)


def difference(own: dict[str, Tensor], stored: dict[str, Tensor], frozen: dict[str, Message]) -> str | None:
    for name in [*stored, *frozen]:
        if name not in own:
            return f"this one has no tensor {name}"
    for name, one in own.items():
        if name in stored:
            if one.shape != stored[name].shape:
                return f"{name} has the shape {list(one.shape)} here and {list(stored[name].shape)} there"
        elif name in frozen:
            if all(frozen[name].get(key) != value for key, value in digests(gathered(one)).items()):
                return f"the frozen tensor {name} has other values here than in the run"
        elif one.requires_grad or frozen:
            return f"it lacks {name}"
    return None


def newest_in(folder: Path) -> Path:
    files = [*folder.glob("checkpoints/version-*.safetensors"), *folder.glob("version-*.safetensors")]
    if not files:
        raise FileNotFoundError(f"{folder} has no checkpoint: give the folder of a run that has finished a round")
    return max(files, key=lambda file: (len(file.name), file.name))


def read(path: Path) -> dict[str, Tensor]:
    tensors = {}
    try:
        with path.open("rb") as file:
            content = mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_COPY)
        start = 8 + int.from_bytes(content[:8], "little")
        if start > len(content):
            raise ValueError("it has no header")
        for name, one in json.loads(content[8:start]).items():
            if name == "__metadata__":
                continue
            if one["dtype"] != "F32":
                raise ValueError(f"{name} is not in float32")
            count, at = math.prod(one["shape"]), start + one["data_offsets"][0]
            flat = torch.frombuffer(content, dtype=torch.float32, count=count, offset=at) if count else torch.empty(0)
            tensors[name] = flat.view(one["shape"])
    except ValueError as error:
        raise ValueError(f"{path} is not a complete skein checkpoint ({error}): give the run's folder") from error
    return tensors


@torch.no_grad()
def save(tensors: dict[str, Tensor], path: Path) -> None:
    """All ranks call it, and rank 0 writes."""
    entries, end = {}, 0
    for name, one in tensors.items():
        start, end = end, end + 4 * one.numel()
        entries[name] = {"dtype": "F32", "shape": list(one.shape), "data_offsets": [start, end]}
    header = json.dumps(entries).encode()
    header += b" " * (-len(header) % 8)
    with path.open("wb") if rank() == 0 else nullcontext() as file:
        if file:
            file.write(len(header).to_bytes(8, "little") + header)
        for whole in map(gathered, tensors.values()):
            if file and whole.numel():
                file.write(bytes_of(whole.flatten().float()))
