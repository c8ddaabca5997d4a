# Computes outer steps in fp32 on whole vectors, with rounding after each operation. Prints the digest for each method, which
# ../paper/bits.test.ts compares with skein's own.
import hashlib
import json

import numpy as np

f = np.float32
N, STEPS, LENGTH, SEED = 3, 11, 257, 20240113
eps, beta, c = 0.7, 0.9, 0.2
beta2, epsilon, decay = 0.99, 1e-8, 0.1


def made_vectors(word):
    def vector(length, scale):
        nonlocal word
        values = []
        for _ in range(length):
            word = (1664525 * word + 1013904223) % 2**32
            values.append(((word >> 8) - 2**23) / 2**23 * scale)
        return np.array(values, f)

    return vector


def power(base, exponent):
    if exponent == 0:
        return 1.0
    half = power(base, exponent // 2)
    return half * half if exponent % 2 == 0 else half * half * base


def zeros():
    return np.zeros(LENGTH, f)


def adam_step(theta, first, second, g, t):
    rest1, rest2 = f(1 - beta), f(1 - beta2)
    unbiased1, unbiased2 = f(1 / (1 - power(beta, t))), f(1 / (1 - power(beta2, t)))
    first = f(beta) * first + rest1 * g
    second = f(beta2) * second + rest2 * g * g
    theta = theta - f(eps) * (unbiased1 * first) / (np.sqrt(unbiased2 * second) + f(epsilon))
    return theta, first, second


def run(method):
    vector = made_vectors(SEED)
    theta = vector(LENGTH, 1)
    momentum, buffer, first, second = zeros(), zeros(), zeros(), zeros()
    for step in range(STEPS):
        g = vector(LENGTH, 1 / 16)
        last = step % N == N - 1
        if method == "sgd":
            theta = theta - f(eps) * g
        elif method == "momentum":
            momentum = f(beta) * momentum + g
            theta = theta - f(eps) * momentum
        elif method == "nesterov":
            momentum = f(beta) * momentum + g
            theta = theta - f(eps) * (g + f(beta) * momentum)
        elif method == "adam":
            theta, first, second = adam_step(theta, first, second, g, step + 1)
        elif method == "delayed-nesterov":
            if last:
                momentum = f(beta) * momentum + (buffer + g) / f(N)
                theta = theta - f(eps) * (f((1 - c * (N - 1)) * beta) * momentum + g / f(N))
                buffer = zeros()
            else:
                theta = theta - f(eps) * (f(c * beta) * momentum + g / f(N))
                buffer = buffer + g
        elif not last:
            buffer = buffer + g
        else:
            mean, buffer = (buffer + g) / f(N), zeros()
            if method == "buffered-sgd":
                theta = theta - f(eps) * mean
            elif method == "buffered-nesterov":
                momentum = f(beta) * momentum + mean
                theta = theta - f(eps) * (mean + f(beta) * momentum)
            elif method == "adamw":
                theta = f(1 - eps * decay) * theta
                theta, first, second = adam_step(theta, first, second, mean, step // N + 1)
    slots = {
        "sgd": [],
        "momentum": [momentum],
        "nesterov": [momentum],
        "adam": [first, second],
        "adamw": [first, second, buffer],
        "buffered-sgd": [buffer],
        "buffered-nesterov": [momentum, buffer],
        "delayed-nesterov": [momentum, buffer],
    }
    return hashlib.sha256(b"".join(v.astype("<f4").tobytes() for v in [theta, *slots[method]])).hexdigest()


methods = ["sgd", "momentum", "nesterov", "adam", "adamw", "buffered-sgd", "buffered-nesterov", "delayed-nesterov"]
print(json.dumps({method: run(method) for method in methods}, indent=2))
