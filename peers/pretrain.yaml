# Pretrains a language model from scratch: a Llama of 135M parameters, on 20 tokens for each of them. It needs GPUs.
#   skein up pretrain --corpus hf://allenai/c4/en
# docs/pretraining.md explains how to plan it, spread it over machines, and score the result.
name: pretrain

run:
  model: { kind: llama, preset: smol-135m, context: 1024 }
  # The dataset is streamed. Each worker reads a shard of its own, so there should be one for each.
  data: { tokenizer: gpt2, shards: 32 }
  recipe: auto
  compression: { codec: auto }
  apart: train
  stop: { tokens: 2.7e9 }

clusters:
  - name: home

peers:
  - { name: wren, cluster: home }
