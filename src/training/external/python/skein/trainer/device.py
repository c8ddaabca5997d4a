"""The device of this rank, and what the ranks of several GPUs do together."""

import gc
import os
import re
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager

import torch
import torch.distributed as dist
from torch import Tensor

from skein.link import Message, rank, ranks
from skein.trainer.group import backend_for

# Only CUDA's allocator has an exception of its own. Metal, cuBLAS and the CPU raise a RuntimeError.
OUT_OF_MEMORY = re.compile(r"out of memory|not enough memory|can't allocate memory|ALLOC_FAILED|Invalid buffer size")
# Vega, and the Radeon RX 5000 and 6000 series. PyTorch would emulate it there.
AMD_WITHOUT_BF16 = re.compile(r"gfx(90[0-69c]|10)")


def gpu_count() -> int:
    """PyTorch alone would also count GPUs whose driver is too old for it."""
    return torch.cuda.device_count() if torch.cuda.is_available() else 0


class NoGpuError(RuntimeError):
    """The requested GPU does not exist. The peer recognizes this exception by its name."""


def open_device(needs_gpu: bool) -> torch.device:
    """In PyTorch, `cuda` includes AMD's GPUs."""
    if rank() < gpu_count():
        device = torch.device("cuda", rank())
        torch.cuda.set_device(device)
        if sys.platform == "win32":
            # The driver would spill into main memory, which is far slower than a smaller micro-batch.
            free, total = torch.cuda.mem_get_info(device)
            torch.cuda.set_per_process_memory_fraction(free / total, device)
    elif needs_gpu:
        raise NoGpuError(f"PyTorch {torch.__version__} finds no GPU for --device")
    else:
        # Metal has no variable that hides its GPU, so the one for CUDA applies to it too.
        is_hidden = os.environ.get("CUDA_VISIBLE_DEVICES") == "-1"
        device = torch.device("mps" if torch.backends.mps.is_available() and ranks() == 1 and not is_hidden else "cpu")
    return device


def has_bf16(device: torch.device) -> bool:
    """NVIDIA's GPUs compute in bfloat16 since Ampere, Apple's since macOS 14, and AMD's since CDNA and RDNA 3."""
    if device.type == "mps":
        return torch.backends.mps.is_macos_or_newer(14, 0)
    if device.type != "cuda":
        # Other processors would emulate it, more slowly than they compute in float32.
        return device.type == "cpu" and torch.cpu._is_avx512_bf16_supported()
    if torch.version.hip is not None:
        return not AMD_WITHOUT_BF16.match(torch.cuda.get_device_properties(device).gcnArchName)
    return torch.cuda.get_device_capability(device)[0] >= 8


def product_speed(device: torch.device, dtype: torch.dtype, size: int) -> float:
    """Operations per second in the fastest of a few products of square matrices."""
    matrix, seconds = torch.ones(size, size, dtype=dtype, device=device), []
    for _ in range(3):
        start = time.perf_counter()
        (matrix @ matrix)[0, 0].item()
        seconds.append(time.perf_counter() - start)
    return 2 * size**3 / min(seconds)


def upload(tensor: Tensor, device: torch.device) -> Tensor:
    """Copies to the device without waiting for its queued work. On Metal, the source could be freed too early."""
    source = tensor.contiguous().pin_memory() if device.type == "cuda" else tensor
    return source.to(device, non_blocking=device.type != "mps")


def describe(device: torch.device) -> Message:
    """`free` includes what this process holds, as a plan does. It is None if the device uses main memory."""
    is_nvidia = device.type == "cuda" and torch.version.hip is None
    name, free = "Apple's GPU" if device.type == "mps" else "the CPU", None
    if device.type == "cuda":
        name = torch.cuda.get_device_name(device)
        free = min(of_all_ranks(torch.cuda.mem_get_info(device)[0] + torch.cuda.memory_reserved(device)))
    return {
        "torch": torch.__version__,
        "name": name,
        "isGpu": device.type != "cpu",
        "gpus": gpu_count(),
        "free": free,
        "hasBf16": all(of_all_ranks(has_bf16(device))),
        # A team's meeting has to list the entries of a store, which a user's own PyTorch may be unable to do.
        "backend": backend_for(device) if dist.is_available() and hasattr(dist.Store, "list_keys") else None,
        "fusesAttention": is_nvidia or device.type == "cpu",
    }


def peak_bytes(device: torch.device) -> int | None:
    """The most that this process has taken from its GPU."""
    if device.type == "cuda":
        return torch.cuda.max_memory_reserved(device)
    return torch.mps.driver_allocated_memory() if device.type == "mps" else None


def release(device: torch.device) -> None:
    """Frees the memory that is no longer used, such as what a failed step has left."""
    gc.collect()
    if device.type in ("cuda", "mps"):
        getattr(torch, device.type).empty_cache()


def of_all_ranks[Value](value: Value) -> list[Value]:
    """These pass through the processor, so they do not wait for a GPU."""
    values = [value] * ranks()
    if ranks() > 1:
        dist.all_gather_object(values, value)
    return values


@contextmanager
def together() -> Iterator[None]:
    """Waits for all ranks. If one has run out of memory, all raise MemoryError, so that none waits for it later."""
    fits = True
    try:
        yield
    except (MemoryError, RuntimeError) as error:
        if isinstance(error, RuntimeError) and not OUT_OF_MEMORY.search(str(error)):
            raise
        print(error, file=sys.stderr)
        fits = False
    if not all(of_all_ranks(fits)):
        raise MemoryError("out of memory")
