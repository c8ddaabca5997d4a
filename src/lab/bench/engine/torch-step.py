"""A training step of skein's GPT or Llama in PyTorch, for comparison in `skein bench engine --against torch`.

The models are the same as in src/training/model/gpt.ts and llama.ts, parameter for parameter. The step is the fastest plain
PyTorch we know: compiled as a whole, with fused attention and fused AdamW, and in bfloat16 on hardware that has it.
TORCH_COMPILE_DISABLE=1 does without a compiler. With torchrun's variables, it is a rank of DistributedDataParallel.

Requests and answers are lines of JSON. The program starts with
  {"ready": true, "torch": "2.6.0", "device": "AMD EPYC", "blas": "OpenBLAS", "parameters": 5904384}
and answers each line of its input, until the input ends:
  {"run": "steps", "count": 3}    -> {"ms": [101.2, 99.8, 100.1]}   steps, each timed
  {"run": "sgemm", "size": 2048}  -> {"gflops": 215.3}              fastest square product, in the step's precision
  {"run": "memory"}               -> {"peakBytes": 1203765248}      of the process, or allocated on the GPU
After an error, it prints a line {"error": "..."} and exits with code 1.

MKL does not use its AVX-512 kernels on AMD processors, which shows in the sgemm figure of float32.
"""

from __future__ import annotations

import argparse
import functools
import json
import math
import os
import platform
import sys
import time
from collections.abc import Callable
from typing import Any, NoReturn

# The same values as in src/training/model/parameters.ts and layer-norm.ts.
MLP_EXPANSION = 4
WEIGHT_DEVIATION = 0.02
LAYER_NORM_EPSILON = 1e-5
ROTATION_BASE = 10_000

LEARNING_RATE = 3e-4
BETAS = (0.9, 0.95)
EPSILON = 1e-8
WEIGHT_DECAY = 0.1
CLIP = 1.0

SGEMM_SECONDS = 0.2


def say(answer: dict[str, Any]) -> None:
    print(json.dumps(answer), flush=True)


def fail(message: str) -> NoReturn:
    say({"error": message})
    sys.exit(1)


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        fail(message)


def parse_arguments() -> argparse.Namespace:
    parser = Parser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    for name in ("width", "layers", "heads", "head-size", "context", "batch", "vocabulary", "threads"):
        parser.add_argument(f"--{name}", type=int, required=True)
    parser.add_argument("--key-heads", type=int, help="of a Llama")
    parser.add_argument("--hidden", type=int, help="hidden units of an MLP; makes the model a Llama")
    parser.add_argument("--device", choices=("cpu", "cuda"), default="cpu")
    return parser.parse_args()


options = parse_arguments()
# BLAS libraries read these when torch loads them; torch.set_num_threads does not reach all of them.
for variable in ("OMP_NUM_THREADS", "MKL_NUM_THREADS", "OPENBLAS_NUM_THREADS"):
    os.environ[variable] = str(options.threads)
try:
    import torch
    import torch.nn.functional as F
    from torch import Tensor, nn
except ImportError as error:
    fail(f"torch failed to load: {error} (in {sys.executable})")


class Block(nn.Module):
    """Causal attention and an MLP. Each has a normalised input, and adds its output to the residual stream."""

    def __init__(self, width: int, heads: int, head_size: int) -> None:
        super().__init__()
        self.heads, self.head_size = heads, head_size
        self.attention_norm = nn.LayerNorm(width, eps=LAYER_NORM_EPSILON)
        self.attention_in = nn.Linear(width, 3 * heads * head_size)
        self.attention_out = nn.Linear(heads * head_size, width)
        self.mlp_norm = nn.LayerNorm(width, eps=LAYER_NORM_EPSILON)
        self.mlp_in = nn.Linear(width, MLP_EXPANSION * width)
        self.mlp_out = nn.Linear(MLP_EXPANSION * width, width)

    def forward(self, x: Tensor) -> Tensor:
        x = x + self.attention_out(self.attend(self.attention_in(self.attention_norm(x))))
        out: Tensor = x + self.mlp_out(F.gelu(self.mlp_in(self.mlp_norm(x)), approximate="tanh"))
        return out

    def attend(self, qkv: Tensor) -> Tensor:
        batch, context, _ = qkv.shape
        heads = qkv.view(batch, context, 3, self.heads, self.head_size)
        q, k, v = (part.transpose(1, 2) for part in heads.unbind(2))
        y = F.scaled_dot_product_attention(q, k, v, is_causal=True)
        return y.transpose(1, 2).reshape(batch, context, self.heads * self.head_size)


class LlamaBlock(nn.Module):
    """The same with rotary positions, shared keys and values, a gated MLP, and no biases."""

    def __init__(self, width: int, heads: int, key_heads: int, head_size: int, hidden: int, context: int) -> None:
        super().__init__()
        self.heads, self.head_size = (heads, key_heads, key_heads), head_size
        self.attention_norm = nn.RMSNorm(width, eps=LAYER_NORM_EPSILON)
        self.attention_in = nn.Linear(width, sum(self.heads) * head_size, bias=False)
        self.attention_out = nn.Linear(heads * head_size, width, bias=False)
        self.mlp_norm = nn.RMSNorm(width, eps=LAYER_NORM_EPSILON)
        self.mlp_gate = nn.Linear(width, hidden, bias=False)
        self.mlp_in = nn.Linear(width, hidden, bias=False)
        self.mlp_out = nn.Linear(hidden, width, bias=False)
        frequencies = ROTATION_BASE ** (-torch.arange(0, head_size, 2) / head_size)
        angles = torch.outer(torch.arange(context), frequencies)
        self.cos, self.sin = angles.cos(), angles.sin()

    def forward(self, x: Tensor) -> Tensor:
        x = x + self.attention_out(self.attend(self.attention_in(self.attention_norm(x))))
        normed = self.mlp_norm(x)
        out: Tensor = x + self.mlp_out(F.silu(self.mlp_gate(normed)) * self.mlp_in(normed))
        return out

    def attend(self, qkv: Tensor) -> Tensor:
        q, k, v = qkv.unflatten(-1, (-1, self.head_size)).transpose(1, 2).split(self.heads, 1)
        y = F.scaled_dot_product_attention(self.rotated(q), self.rotated(k), v, is_causal=True, enable_gqa=True)
        return y.transpose(1, 2).flatten(2)

    def rotated(self, x: Tensor) -> Tensor:
        a, b = x.chunk(2, -1)
        return torch.cat((a * self.cos - b * self.sin, b * self.cos + a * self.sin), -1)


class Decoder(nn.Module):
    """A pre-norm decoder with a head tied to the token embedding. A GPT has learned positions."""

    def __init__(self, sizes: argparse.Namespace) -> None:
        super().__init__()
        width, heads, head_size, context = sizes.width, sizes.heads, sizes.head_size, sizes.context
        self.tokens = nn.Embedding(sizes.vocabulary, width)
        block: Callable[[], nn.Module]
        self.positions: nn.Parameter | None
        self.norm: nn.Module
        if sizes.hidden is None:
            block = functools.partial(Block, width, heads, head_size)
            self.positions = nn.Parameter(torch.empty(context, width))
            self.norm = nn.LayerNorm(width, eps=LAYER_NORM_EPSILON)
        else:
            block = functools.partial(LlamaBlock, width, heads, sizes.key_heads, head_size, sizes.hidden, context)
            self.positions = None
            self.norm = nn.RMSNorm(width, eps=LAYER_NORM_EPSILON)
        self.blocks = nn.ModuleList(block() for _ in range(sizes.layers))
        self.initialise()

    def initialise(self) -> None:
        for name, parameter in self.named_parameters():
            if parameter.dim() == 2:
                to_residual = name.endswith("_out.weight")
                shrink = math.sqrt(2 * len(self.blocks)) if to_residual else 1
                nn.init.normal_(parameter, std=WEIGHT_DEVIATION / shrink)
            elif name.endswith("bias"):
                nn.init.zeros_(parameter)

    def forward(self, inputs: Tensor, targets: Tensor) -> Tensor:
        """Mean cross-entropy in nats per token."""
        x = self.tokens(inputs)
        if self.positions is not None:
            x = x + self.positions
        for block in self.blocks:
            x = block(x)
        logits = F.linear(self.norm(x), self.tokens.weight)
        return F.cross_entropy(logits.flatten(0, 1), targets.flatten())


def adamw(model: nn.Module) -> torch.optim.AdamW:
    """Decays only matrices."""
    parameters = list(model.parameters())
    groups = [
        {"params": [p for p in parameters if p.dim() == 2], "weight_decay": WEIGHT_DECAY},
        {"params": [p for p in parameters if p.dim() < 2], "weight_decay": 0.0},
    ]
    return torch.optim.AdamW(groups, LEARNING_RATE, BETAS, EPSILON, fused=True)


class Bench:
    def __init__(self) -> None:
        torch.set_num_threads(options.threads)
        self.device = torch.device(options.device)
        with torch.device(self.device):
            self.model = Decoder(options)
        self.optimiser = adamw(self.model)
        is_cuda = self.device.type == "cuda"
        self.has_bf16 = torch.cuda.is_bf16_supported(False) if is_cuda else torch.cpu._is_avx512_bf16_supported()
        if is_rank := "WORLD_SIZE" in os.environ:
            torch.distributed.init_process_group("nccl" if is_cuda else "gloo")
        parallel = functools.partial(nn.parallel.DistributedDataParallel, gradient_as_bucket_view=True)
        self.loss = torch.compile(parallel(self.model) if is_rank else self.model)

    def ready(self) -> dict[str, Any]:
        return {
            "ready": True,
            "torch": torch.__version__,
            "device": device_name(self.device),
            "blas": blas_name(self.device),
            "parameters": sum(p.numel() for p in self.model.parameters()),
        }

    def steps(self, count: int) -> dict[str, Any]:
        return {"ms": [1e3 * self.timed(self.step, self.batch()) for _ in range(count)]}

    def batch(self) -> Tensor:
        shape = (options.batch, options.context + 1)
        return torch.randint(options.vocabulary, shape, device=self.device)

    def step(self, tokens: Tensor) -> None:
        self.optimiser.zero_grad(set_to_none=True)
        with torch.autocast(self.device.type, torch.bfloat16, self.has_bf16):
            loss = self.loss(tokens[:, :-1], tokens[:, 1:])
        loss.backward()
        # By default, this uses foreach kernels wherever they are available.
        nn.utils.clip_grad_norm_(self.model.parameters(), CLIP)
        self.optimiser.step()

    def sgemm(self, size: int) -> dict[str, Any]:
        a, b = torch.randn(2, size, size, device=self.device, dtype=torch.bfloat16 if self.has_bf16 else None)
        product = functools.partial(torch.mm, a, b, out=torch.empty_like(a))
        self.timed(product)
        best, spent = math.inf, 0.0
        while spent < SGEMM_SECONDS:
            seconds = self.timed(product)
            best, spent = min(best, seconds), spent + seconds
        return {"gflops": 2 * size**3 / best / 1e9}

    def memory(self) -> dict[str, Any]:
        if self.device.type == "cuda":
            return {"peakBytes": torch.cuda.max_memory_allocated()}
        return {"peakBytes": peak_resident_bytes()}

    def timed(self, work: Callable[..., object], *arguments: Tensor) -> float:
        self.synchronise()
        start = time.perf_counter()
        work(*arguments)
        self.synchronise()
        return time.perf_counter() - start

    def synchronise(self) -> None:
        if self.device.type == "cuda":
            torch.cuda.synchronize()


def device_name(device: torch.device) -> str:
    if device.type == "cuda":
        return torch.cuda.get_device_name()
    return field_of("/proc/cpuinfo", "model name") or platform.processor() or platform.machine()


def blas_name(device: torch.device) -> str:
    if device.type == "cuda":
        return f"cuBLAS of CUDA {torch.version.cuda}"
    if torch.backends.mkl.is_available():
        return "MKL"
    # Some builds name their BLAS, others link the one that the system has.
    traces = (torch.__config__.show() + contents("/proc/self/maps")).lower()
    return next((name for name in ("OpenBLAS", "Accelerate", "BLIS") if name.lower() in traces), "unknown")


def peak_resident_bytes() -> int:
    status = field_of("/proc/self/status", "VmHWM")
    if status:
        return int(status.split()[0]) * 1024
    import resource  # not on Windows

    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss
    return peak if sys.platform == "darwin" else peak * 1024


def field_of(path: str, name: str) -> str:
    """The value of the first `name: value` line in a file of /proc; empty if there is none."""
    lines = contents(path).splitlines()
    return next((line.partition(":")[2].strip() for line in lines if line.startswith(name)), "")


def contents(path: str) -> str:
    try:
        with open(path) as file:
            return file.read()
    except OSError:
        return ""


def answer(bench: Bench, request: dict[str, Any]) -> dict[str, Any]:
    run = request.get("run")
    if run == "steps":
        return bench.steps(request["count"])
    if run == "sgemm":
        return bench.sgemm(request["size"])
    if run == "memory":
        return bench.memory()
    raise ValueError(f"cannot run {run!r}")


def main() -> None:
    bench = Bench()
    say(bench.ready())
    for line in sys.stdin:
        say(answer(bench, json.loads(line)))


if __name__ == "__main__":
    try:
        main()
    except Exception as error:  # noqa: BLE001 - reported to the bench, whatever it is
        fail(f"{type(error).__name__}: {error}")
