"""The engine `torch`: skein's models in PyTorch, on the GPU that PyTorch finds or on the CPU.

Needs only torch 2.1 or later. It reads requests from standard input. Each is a line of JSON, followed by the raw bytes
of the arrays whose types and lengths the line lists. It answers them in order and in the same format. The first answer
describes the device. The process exits when its input ends. If it fails, its last answer is {"error": "..."}.

A model's parameters are one flat vector, and so are the moments of AdamW and the gradient. `layout` lists the position
of each tensor. Weights are [in, out]. Shapes: B sequences, n tokens, D residual width, h heads of size k, V vocabulary.
"""

import contextlib
import importlib.util
import json
import math
import os
import signal
import sys

requests = sys.stdin.buffer
answers = os.fdopen(os.dup(sys.stdout.fileno()), "wb")

# Other programs import only the models.
if __name__ == "__main__":
    # Ctrl-C is handled by the peer, which ends this process after saving its state.
    signal.signal(signal.SIGINT, signal.SIG_IGN)
    # Keeps anything that libraries print out of the answers.
    os.dup2(sys.stderr.fileno(), sys.stdout.fileno())
    if importlib.util.find_spec("torch") is None:
        answers.write(json.dumps({"missing": sys.executable}).encode() + b"\n")
        answers.flush()
        sys.exit(0)

import torch
import torch.nn.functional as F
from torch.utils.checkpoint import checkpoint

TYPES = {"float32": torch.float32, "int32": torch.int32}


def read_request():
    """The next request and its arrays; None at the end of the input."""
    line = requests.readline()
    if not line:
        return None
    request = json.loads(line)
    arrays = []
    for kind, length in request.pop("arrays", []):
        buffer = bytearray(4 * length)
        if requests.readinto(buffer) < len(buffer):
            return None
        arrays.append(torch.frombuffer(buffer, dtype=TYPES[kind]) if length else torch.empty(0))
    return request, arrays


def is_not_finite(value):
    return isinstance(value, float) and not math.isfinite(value)


def reply(answer, *vectors):
    # JSON can only express finite numbers.
    fields = {key: None if is_not_finite(value) else value for key, value in answer.items()}
    answers.write(json.dumps({**fields, "floats": [vector.numel() for vector in vectors]}).encode() + b"\n")
    for vector in vectors:
        buffer = bytearray(4 * vector.numel())
        torch.frombuffer(buffer, dtype=torch.float32).copy_(vector.detach().flatten())
        answers.write(buffer)
    answers.flush()


def widened(values: torch.Tensor, scales: torch.Tensor | None) -> torch.Tensor:
    """A matrix of a base in float32. Its format is in src/training/model/adapters/quantize.ts."""
    if scales is None:
        return values.float()
    if values.shape[1] < 32 * scales.shape[1]:
        values = torch.stack((values << 4 >> 4, values >> 4), -1)
    return (values.reshape(*scales.shape, 32) * scales.float()[..., None]).flatten(1)


class FrozenProduct(torch.autograd.Function):
    """Widens the matrix again for the gradient, instead of keeping it in float32."""

    @staticmethod
    def forward(ctx, x: torch.Tensor, values: torch.Tensor, scales: torch.Tensor | None, turned: bool) -> torch.Tensor:
        ctx.matrix = values, scales, turned
        weight = widened(values, scales)
        return x @ (weight.T if turned else weight)

    @staticmethod
    def backward(ctx, dy: torch.Tensor) -> tuple[torch.Tensor, None, None, None]:
        values, scales, turned = ctx.matrix
        weight = widened(values, scales).to(dy.dtype)
        return dy @ (weight if turned else weight.T), None, None, None


class Base:
    """The frozen weights under adapters, by the names of skein's parameters. On a CPU they stay in their file."""

    def __init__(self, device: torch.device, path: str, size: int, scale: float, tensors: list[dict]):
        file = torch.from_file(path, size=size, dtype=torch.uint8)
        self.scale = scale
        self.matrices: dict[str, list[dict]] = {}
        self.others: dict[str, torch.Tensor] = {}
        for tensor in tensors:
            name, shape, bits = tensor["name"], tensor["shape"], tensor["bits"]
            count = math.prod(shape)
            rest = file[tensor["offset"] :]
            kind = {32: torch.float32, 16: torch.float16}.get(bits, torch.int8)
            values = rest[: count * bits // 8].view(kind).view(*shape[:-1], -1).to(device)
            if len(shape) == 1 or name == "embedding.positions":
                self.others[name] = torch.cat([self.others[name], values]) if name in self.others else values.float()
                continue
            scales = None
            if bits < 16:
                scales = rest[count * bits // 8 :][: count // 16].view(torch.float16).view(shape[0], -1).to(device)
            self.matrices.setdefault(name, []).append({**tensor, "values": values, "scales": scales})

    def product(self, name: str, x: torch.Tensor, adapters: dict[str, torch.Tensor]) -> torch.Tensor:
        parts = []
        for layer in self.matrices[name]:
            y = FrozenProduct.apply(x, layer["values"], layer["scales"], layer["turned"])
            if layer.get("a") in adapters:
                y = y + F.linear(F.linear(x, adapters[layer["a"]]) * self.scale, adapters[layer["b"]])
            parts.append(y)
        return torch.cat(parts, -1)

    def table(self, name: str) -> torch.Tensor:
        return self.matrices.get(name, self.matrices["embedding.tokens"])[0]["values"]

    def logits(self, x: torch.Tensor) -> torch.Tensor:
        return torch.cat([FrozenProduct.apply(x, part, None, True) for part in self.table("embedding.head").split(4096)], -1)

    def mean_embedding(self, logits: torch.Tensor) -> torch.Tensor:
        """The rows of the head, averaged by their probabilities."""
        parts = zip(logits.float().softmax(-1).split(4096, -1), self.table("embedding.head").split(4096))
        # Replay takes the small difference of two such means, which bfloat16 would round away.
        with torch.autocast("cuda" if logits.is_cuda else "cpu", enabled=False):
            return sum(probabilities @ rows.float() for probabilities, rows in parts)


class Decoder:
    """GPT-2, GPT-Neo and the Llama family. Their parameters are defined in src/training/model/gpt.ts and llama.ts."""

    def __init__(self, sizes, parameters, base: Base | None = None):
        self.p = parameters if base is None else {**parameters, **base.others}
        self.base, self.recomputes = base, sizes.get("recomputes", False)
        self.layers, self.epsilon, self.scale = sizes["layers"], sizes["epsilon"], sizes["scale"]
        self.heads, self.key_heads, self.head_size = sizes["heads"], sizes["keyHeads"], sizes["headSize"]
        # GPT-Neo: number of positions that every second layer sees.
        self.window = sizes["window"]
        self.device = self.p["norm.gain"].device
        # Of a packed row, which src/protocol/inner/packed-row.ts describes; None if a row is one text.
        self.slots, self.predictions, self.replay = sizes["slots"], sizes["predictions"], sizes.get("replay")
        self.turns = None
        if sizes["frequencies"] is not None:
            frequencies = torch.tensor(sizes["frequencies"], dtype=torch.float64)
            angles = torch.outer(torch.arange(sizes["context"], dtype=torch.float64), frequencies)
            self.turns = [turn.to(self.device, torch.float32) for turn in (angles.cos(), angles.sin())]

    def read(self, tokens, text=None, tree: tuple[torch.Tensor, torch.Tensor] | None = None):
        """Maps ids [B, n] to the normalised residual stream [B, n, D] of the last layer. With `text`, they continue it.

        `tree` has the positions and the reaches of packed rows.
        """
        first = 0 if text is None else text.length
        places = slice(first, first + tokens.shape[1]) if tree is None else tree[0]
        windows = (None, self.window)
        masks = [attention_mask(places, one, tokens.device) if tree is None else tree_attention_mask(*tree, one) for one in windows]
        return self.decode(tokens, places, masks, text)

    def decode(self, tokens: torch.Tensor, places: slice | torch.Tensor, masks: list, text: "KeyValueCache | None") -> torch.Tensor:
        """`masks` has that of the even layers and that of the odd ones."""
        x = F.embedding(tokens, self.base.table("embedding.tokens") if self.base else self.p["embedding.tokens"]).float()
        if "embedding.positions" in self.p:
            x = x + self.p["embedding.positions"][places]
        for layer in range(self.layers):
            given = f"block.{layer}", x, places, masks[layer % 2], text
            is_twice = self.recomputes and torch.is_grad_enabled()
            x = checkpoint(self.block, *given, use_reentrant=False) if is_twice else self.block(*given)
        return self.norm("norm", x)

    def block(self, name: str, x: torch.Tensor, places, mask: torch.Tensor | None, text) -> torch.Tensor:
        x = x + self.attend(f"{name}.attention", x, places, mask, text)
        return x + self.expand(f"{name}.mlp", x)

    def logits(self, x: torch.Tensor) -> torch.Tensor:
        return self.base.logits(x) if self.base else x @ self.p.get("embedding.head", self.p["embedding.tokens"]).T

    def attend(self, name, x, places, mask, text):
        widths = [heads * self.head_size for heads in (self.heads, self.key_heads, self.key_heads)]
        parts = self.linear(f"{name}.in", self.norm(f"{name}.norm", x)).split(widths, -1)
        q, k, v = (part.unflatten(-1, (-1, self.head_size)).transpose(1, 2) for part in parts)
        if f"{name}.query.gain" in self.p:
            q, k = self.norm(f"{name}.query", q), self.norm(f"{name}.key", k)
        if self.turns is not None:
            cos, sin = (turn[places].unsqueeze(-3) for turn in self.turns)
            q, k = apply_rope(q, cos, sin), apply_rope(k, cos, sin)
        if text is not None:
            k, v = text.remember(name, k, v)
        if self.key_heads < self.heads:
            k, v = (part.repeat_interleave(self.heads // self.key_heads, 1) for part in (k, v))
        y = F.scaled_dot_product_attention(q, k, v, mask, is_causal=mask is None, scale=self.scale)
        return self.linear(f"{name}.out", y.transpose(1, 2).flatten(2))

    def expand(self, name, x):
        hidden = self.linear(f"{name}.in", self.norm(f"{name}.norm", x))
        if self.turns is None:
            return self.linear(f"{name}.out", F.gelu(hidden, approximate="tanh"))
        gate, up = hidden.chunk(2, -1)
        return self.linear(f"{name}.out", F.silu(gate) * up)

    def linear(self, name, x):
        y = self.base.product(f"{name}.weight", x, self.p) if self.base else x @ self.p[f"{name}.weight"]
        bias = self.p.get(f"{name}.bias")
        return y if bias is None else y + bias

    def norm(self, name, x):
        gain, offset = self.p[f"{name}.gain"], self.p.get(f"{name}.offset")
        x = x.float()
        if offset is not None:
            return F.layer_norm(x, gain.shape, gain, offset, self.epsilon)
        return x * torch.rsqrt(x.square().mean(-1, keepdim=True) + self.epsilon) * gain

    def predict(self, rows: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor, torch.Tensor]:
        """The residual stream, logits and targets. A token t < 0 stands for the id -1 - t, which is read but not predicted."""
        if self.slots is None:
            x = self.read(torch.where(rows < 0, -1 - rows, rows)[:, :-1])
            return x, self.logits(x.flatten(0, 1)), rows[:, 1:].flatten()
        ids, positions, reaches = rows[:, : 3 * self.slots].chunk(3, 1)
        sources, targets = rows[:, -2 * self.predictions :].chunk(2, 1)
        # Padding is skipped: the slots after the last one that predicts, and the targets that do not count.
        replayed = rows[:, 3 * self.slots :][:, : self.replay["targets"] if self.replay else 0]
        used = int(torch.cat([sources, replayed], 1).max()) + 1
        x = self.read(ids[:, :used], tree=(positions[:, :used], reaches[:, :used]))
        return x, self.logits(x.take_along_dim(sources[..., None], 1)[targets >= 0]), targets[targets >= 0]

    def losses(self, rows: torch.Tensor) -> torch.Tensor:
        """The summed loss of rows. Replay adds only a gradient, as in src/training/model/operations/replay-divergence.ts."""
        x, logits, targets = self.predict(rows)
        loss = summed_loss(logits, targets)
        if self.replay is None:
            return loss
        count, width, units = (self.replay[key] for key in ("targets", "width", "units"))
        sources, weights, means = rows[:, 3 * self.slots : -2 * self.predictions].split([count, count, count * width], 1)
        x = x.take_along_dim(sources[..., None], 1)
        with torch.no_grad():
            dx = self.base.mean_embedding(self.logits(x)) - means.reshape(x.shape) * units["mean"]
        return loss + ((x - x.detach()) * dx * weights[..., None] * units["weight"]).sum()


def summed_loss(logits: torch.Tensor, targets: torch.Tensor) -> torch.Tensor:
    return F.cross_entropy(logits, targets.clamp(min=-1), ignore_index=-1, reduction="sum")


def apply_rope(x, cos, sin):
    """Rotary positions: rotates each value of the first half with its counterpart in the second half."""
    a, b = x.chunk(2, -1)
    return torch.cat((a * cos - b * sin, b * cos + a * sin), -1)


def attention_mask(places, window, device):
    """The mask [n, keys] of keys that each query sees. None means plain causal attention, which is faster in PyTorch."""
    if places.start == 0 and (window is None or places.stop <= window):
        return None
    queries = torch.arange(places.start, places.stop, device=device)[:, None]
    keys = torch.arange(places.stop, device=device)
    near = keys <= queries
    return near if window is None else near & (keys > queries - window)


def tree_attention_mask(positions: torch.Tensor, reaches: torch.Tensor, window: int | None) -> torch.Tensor:
    """The mask [B, 1, n, n] that lets a query see only the keys of its own conversation."""
    slots = torch.arange(positions.shape[1], device=positions.device)
    back = slots[:, None] - slots
    own = (back >= 0) & (back <= reaches[:, None])
    return (own if window is None else own & (positions[:, :, None] - positions[:, None] < window))[:, None]


class KeyValueCache:
    """The tokens of a text that have been read, with the cached keys and values of every layer."""

    def __init__(self):
        self.tokens = []
        self.kept = {}

    @property
    def length(self):
        return len(self.tokens)

    def cut(self, length):
        self.tokens = self.tokens[:length]
        self.kept = {name: [part[:, :, :length] for part in parts] for name, parts in self.kept.items()}

    def remember(self, name, k, v):
        if name in self.kept:
            k, v = (torch.cat(pair, 2) for pair in zip(self.kept[name], (k, v)))
        self.kept[name] = [k, v]
        return k, v


class Model:
    """The data that sessions share: sizes, options, and the position of each tensor."""

    def __init__(self, device, threads, sizes, layout, decayed, options, muon=None, bf16=False, base=None):
        torch.set_num_threads(threads)
        self.bf16 = bf16
        self.device, self.sizes, self.layout = device, sizes, layout
        self.decayed, self.options = decayed, options
        # The range of the flat vector that Muon updates, and the tensors in it; None with AdamW alone.
        self.muon = muon
        self.base = base and Base(device, **base)

    def tensors(self, flat):
        """Named views of a flat vector."""
        return {
            tensor["name"]: flat[tensor["offset"] :][: tensor["size"]].view(tensor["shape"]) for tensor in self.layout
        }

    def precision(self):
        """The context of a forward pass in training. Only products are rounded; all that is kept stays in float32."""
        return torch.autocast(self.device.type, torch.bfloat16) if self.bf16 else contextlib.nullcontext()

    def parts(self, tokens, most):
        """A batch in parts of at most `most` rows, and the number of its targets that count, at least 1."""
        rows = tokens.view(-1, self.sizes["rowLength"])
        predicted = int((rows[:, -self.sizes["predictions"] :] >= 0).sum())
        return rows.to(self.device).long().split(most), max(1, predicted)


def orthogonalized(x: torch.Tensor) -> torch.Tensor:
    """Five Newton-Schulz steps on matrices [G, rows, columns], as in src/training/model/newton-schulz.ts but without its scale."""
    if x.shape[1] > x.shape[2]:
        return orthogonalized(x.mT).mT
    x = x / torch.linalg.matrix_norm(x, keepdim=True).clamp(min=1e-7)
    for _ in range(5):
        gram = x @ x.mT
        x = torch.baddbmm(x, torch.baddbmm(gram, gram, gram, beta=-4.775, alpha=2.0315), x, beta=3.4445)
    return x


class Training:
    def __init__(self, model, updates, theta, m, v):
        self.model, self.updates = model, updates
        self.theta, self.m, self.v = (vector.to(model.device, copy=True) for vector in (theta, m, v))
        self.gradient = torch.zeros_like(self.theta)
        # Backward passes accumulate into views of this one vector.
        leaves = {name: view.detach().requires_grad_() for name, view in model.tensors(self.theta).items()}
        for name, view in model.tensors(self.gradient).items():
            leaves[name].grad = view
        self.decoder = Decoder(model.sizes, leaves, model.base)

    def differentiate(self, tokens, most):
        """Returns the mean loss and the norm of its gradient, which it stores in `gradient`."""
        parts, predicted = self.model.parts(tokens, most)
        self.gradient.zero_()
        total = 0.0
        for part in parts:
            with self.model.precision():
                loss = self.decoder.losses(part) / predicted
            loss.backward()
            total += loss.item()
        return {"loss": total, "norm": torch.linalg.vector_norm(self.gradient).item()}

    def step(self, tokens: torch.Tensor, most: int, rate: float, adamw: dict[str, float]) -> dict[str, float]:
        """Takes a step as in src/training/model/step.ts. If loss or gradient is not finite, nothing changes."""
        metrics = self.differentiate(tokens, most)
        if not all(map(math.isfinite, metrics.values())):
            return metrics
        o = self.model.options | adamw
        self.updates += 1
        if metrics["norm"] > o["clip"]:
            self.gradient *= o["clip"] / metrics["norm"]
        self.m.lerp_(self.gradient, 1 - o["beta1"])
        self.theta[: self.model.decayed] *= 1 - rate * o["weightDecay"]
        muon = self.model.muon
        if muon is None:
            self.adamw(slice(None), rate, o)
        else:
            self.adamw(slice(muon["first"]), rate, o)
            self.muon(slice(muon["first"], muon["end"]), rate)
            self.adamw(slice(muon["end"], None), rate, o)
        return metrics

    def adamw(self, part: slice, rate: float, o: dict) -> None:
        gradient = self.gradient[part]
        v = self.v[part].mul_(o["beta2"]).addcmul_(gradient, gradient, value=1 - o["beta2"])
        deviation = (v / (1 - o["beta2"] ** self.updates)).sqrt_().add_(o["epsilon"])
        self.theta[part].addcdiv_(self.m[part], deviation, value=-rate / (1 - o["beta1"] ** self.updates))

    def muon(self, part: slice, rate: float) -> None:
        """All blocks have the same layout, so each matrix is processed together with its like in the other blocks."""
        layers, tensors = self.model.sizes["layers"], self.model.muon["tensors"]
        block = tensors[: len(tensors) // layers]

        def matrices(flat: torch.Tensor) -> list[torch.Tensor]:
            fused = flat.view(layers, -1).split([tensor["size"] for tensor in block], 1)
            return [
                matrix
                for values, tensor in zip(fused, block)
                for matrix in values.unflatten(1, tensor["shape"]).split(tensor["columns"], 2)
            ]

        ahead = self.gradient[part].lerp_(self.m[part], self.model.options["beta1"])
        for weights, momenta in zip(matrices(self.theta[part]), matrices(ahead)):
            weights.sub_(orthogonalized(momenta), alpha=rate * 0.2 * math.sqrt(max(weights.shape[1:])))


class Inference:
    """Evaluates and generates, without gradients."""

    def __init__(self, model, theta):
        self.model = model
        self.decoder = Decoder(model.sizes, model.tensors(theta.to(model.device)), model.base)
        self.text = KeyValueCache()

    def evaluate(self, tokens, most):
        parts, predicted = self.model.parts(tokens, most)
        total, likeliest = 0.0, []
        for part in parts:
            _, logits, targets = self.decoder.predict(part)
            total += summed_loss(logits, targets).item()
            likeliest += logits.argmax(-1)[targets >= 0].tolist()
        return {"loss": total / predicted, "likeliest": likeliest}

    def logits(self, tokens):
        """Logits of the token after these. A prefix shared with the previous call is not read again."""
        known = [one == other for one, other in zip(tokens, self.text.tokens)] + [False]
        self.text.cut(min(known.index(False), len(tokens) - 1))
        new = tokens[self.text.length :]
        x = self.decoder.read(torch.tensor([new], device=self.model.device), self.text)
        self.text.tokens = tokens
        return self.decoder.logits(x[0, -1])


class BaseReading:
    """Reads several texts side by side, without adapters: BaseSession in src/training/engine/engine.ts."""

    def __init__(self, model: Model):
        self.model = model
        self.decoder = Decoder(model.sizes, {}, model.base)
        self.text = KeyValueCache()

    def read(self, at: int, *piece: torch.Tensor) -> tuple[torch.Tensor, torch.Tensor]:
        tokens, places, distances = (one.to(self.model.device) for one in piece)
        lanes, context = len(tokens), self.model.sizes["context"]
        distances = distances.view(lanes, -1)
        distances = torch.cat((distances[:, :at], distances[:, -lanes:]), 1)
        masks = [distances < window for window in (context, self.decoder.window or context)]
        self.text.cut(at)
        logits = self.decoder.logits(self.decoder.decode(tokens.long()[None], places.long()[None], masks, self.text)[0])
        return logits, self.model.base.mean_embedding(logits)


def best_device(index):
    """The GPU with this index, None if it does not exist; or the best device. In PyTorch, `cuda` includes AMD's GPUs."""
    if torch.cuda.is_available() and (index or 0) < torch.cuda.device_count():
        return torch.device("cuda", index or 0)
    if index is not None:
        return None
    if torch.backends.mps.is_available():
        return torch.device("mps")
    return torch.device("cpu")


def describe_device(device):
    if device.type == "cuda":
        free, _ = torch.cuda.mem_get_info(device)
        # NVIDIA's GPUs multiply in bfloat16 since Ampere. Older ones only emulate it.
        fast = torch.version.hip is None and torch.cuda.get_device_capability(device)[0] >= 8
        return {"device": torch.cuda.get_device_name(device), "free": free, "hasBf16": fast}
    return {"device": "Apple's GPU" if device.type == "mps" else "the CPU", "free": None, "hasBf16": False}


def main():
    request, _ = read_request()
    device = best_device(request["device"])
    if device is None:
        return reply({"gpus": torch.cuda.device_count()})
    reply({"torch": torch.__version__, "onGpu": device.type != "cpu", **describe_device(device)})
    models, sessions = {}, {}
    while (heard := read_request()) is not None:
        request, arrays = heard
        do, session = request["do"], sessions.get(request.get("session"))
        if do == "model":
            models[request["id"]] = Model(device, **request["model"])
            reply({})
        elif do == "train":
            sessions[request["session"]] = Training(models[request["model"]], request["updates"], *arrays)
            reply({})
        elif do == "infer":
            sessions[request["session"]] = Inference(models[request["model"]], *arrays)
            reply({})
        elif do == "base":
            sessions[request["session"]] = BaseReading(models[request["model"]])
            reply({})
        elif do == "lanes":
            with torch.inference_mode():
                reply({}, *session.read(request["at"], *arrays))
        elif do == "step":
            reply(session.step(*arrays, request["most"], request["rate"], request.get("adamw", {})))
        elif do == "gradient":
            reply(session.differentiate(*arrays, request["most"]), session.gradient)
        elif do == "pull":
            session.theta.lerp_(arrays[0].to(device), request["share"])
            reply({})
        elif do == "read":
            reply({"updates": session.updates}, session.theta, session.m, session.v)
        elif do == "evaluate":
            with torch.inference_mode():
                reply(session.evaluate(*arrays, request["most"]))
        elif do == "logits":
            with torch.inference_mode():
                reply({}, session.logits(request["tokens"]))
        elif do == "end":
            del sessions[request["session"]], session
            reply({})


if __name__ == "__main__":
    try:
        main()
    except Exception as error:  # reported to the peer, whatever it is
        reply({"error": f"{type(error).__name__}: {error}"})
        sys.exit(1)
