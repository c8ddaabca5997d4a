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

from skein.link import Message, ranks

# Only CUDA's allocator has an exception of its own. Metal, cuBLAS and the CPU raise a RuntimeError.
OUT_OF_MEMORY = re.compile(r"out of memory|not enough memory|can't allocate memory|ALLOC_FAILED|Invalid buffer size")
# Vega, and the Radeon RX 5000 and 6000 series. PyTorch would emulate it there.
AMD_WITHOUT_BF16 = re.compile(r"gfx(90[0-69c]|10)")


def is_rank() -> bool:
    """Whether torchrun has started this process."""
    return "TORCHELASTIC_RUN_ID" in os.environ


def gpu_count() -> int:
    """PyTorch alone would also count GPUs whose driver is too old for it."""
    return torch.cuda.device_count() if torch.cuda.is_available() else 0


class NoGpuError(RuntimeError):
    """The requested GPU does not exist. The peer recognizes this exception by its name."""


def open_device(needs_gpu: bool) -> torch.device:
    """Under torchrun, this also joins the group. In PyTorch, `cuda` includes AMD's GPUs."""
    is_group = is_rank()
    index = int(os.environ["LOCAL_RANK"]) if is_group else 0
    if index < gpu_count():
        device = torch.device("cuda", index)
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
        device = torch.device("mps" if torch.backends.mps.is_available() and not (is_group or is_hidden) else "cpu")
    if is_group:
        dist.init_process_group("nccl" if device.type == "cuda" and dist.is_nccl_available() else "gloo")
    return device


def has_bf16(device: torch.device) -> bool:
    """NVIDIA's GPUs compute in bfloat16 since Ampere, Apple's since macOS 14, and AMD's since CDNA and RDNA 3."""
    if device.type == "mps":
        return torch.backends.mps.is_macos_or_newer(14, 0)
    if device.type != "cuda":
        return False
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
        free = least(torch.cuda.mem_get_info(device)[0] + torch.cuda.memory_reserved(device), device)
    return {
        "torch": torch.__version__,
        "name": name,
        "isGpu": device.type != "cpu",
        "gpus": gpu_count(),
        "free": free,
        "hasBf16": bool(least(int(has_bf16(device)), device)),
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


def summed(value: Tensor) -> Tensor:
    if ranks() > 1:
        dist.all_reduce(value)
    return value


def least(value: int, device: torch.device) -> int:
    if ranks() == 1:
        return value
    values = torch.tensor(value, device=device)
    dist.all_reduce(values, dist.ReduceOp.MIN)
    return int(values)


@contextmanager
def together(device: torch.device) -> Iterator[None]:
    """Waits for all ranks. If one has run out of memory, all raise MemoryError, so that none waits for it later."""
    fits = True
    try:
        yield
    except (MemoryError, RuntimeError) as error:
        if isinstance(error, RuntimeError) and not OUT_OF_MEMORY.search(str(error)):
            raise
        print(error, file=sys.stderr)
        fits = False
    if not least(int(fits), device):
        raise MemoryError("out of memory")
