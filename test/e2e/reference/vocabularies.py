"""Trains a small tokenizer in each style, and prints its ids for some texts: python vocabularies.py FOLDER

FOLDER/given.json has the corpus, the texts, and the patterns of byte-level tokenizers. Each is saved as FOLDER/STYLE.json.
"""

import json
import sys
from pathlib import Path
from typing import Any

from tokenizers import Regex, Tokenizer, decoders, models, normalizers, pre_tokenizers, trainers

folder = Path(sys.argv[1])
given = json.loads((folder / "given.json").read_text(encoding="utf-8"))


def byte_level(pattern: str, is_inverted: bool = False) -> Any:
    tokenizer = Tokenizer(models.BPE())
    split = pre_tokenizers.Split(Regex(pattern), "removed" if is_inverted else "isolated", is_inverted)
    tokenizer.pre_tokenizer = pre_tokenizers.Sequence([split, pre_tokenizers.ByteLevel(False, use_regex=False)])
    tokenizer.decoder = decoders.ByteLevel()
    alphabet = pre_tokenizers.ByteLevel.alphabet()
    trainer = trainers.BpeTrainer(
        vocab_size=900, initial_alphabet=alphabet, special_tokens=["</s>"], show_progress=False
    )
    tokenizer.train_from_iterator(given["corpus"], trainer)
    return tokenizer


def sentence_piece(normalizer: Any, pre_tokenizer: Any) -> Any:
    """Like a converted SentencePiece model, it has a merge for every way to split a token into two others."""
    trained = Tokenizer(models.BPE())
    trained.pre_tokenizer = pre_tokenizers.Metaspace()
    first = ["<unk>", "<s>", "</s>", *(f"<0x{byte:02X}>" for byte in range(256))]
    trained.train_from_iterator(
        given["corpus"], trainers.BpeTrainer(vocab_size=900, special_tokens=first, show_progress=False)
    )
    ids = trained.get_vocab()
    pairs = [
        (token[:at], token[at:]) for token in sorted(ids, key=ids.__getitem__)[len(first) :] for at in range(len(token))
    ]
    merges = [(left, right) for left, right in pairs if left in ids and right in ids]
    tokenizer = Tokenizer(models.BPE(ids, merges, unk_token="<unk>", byte_fallback=True))
    tokenizer.normalizer, tokenizer.pre_tokenizer = normalizer, pre_tokenizer
    tokenizer.decoder = decoders.Sequence([decoders.Replace("▁", " "), decoders.ByteFallback(), decoders.Fuse()])
    tokenizer.add_special_tokens(first[:3])
    return tokenizer


replace = normalizers.Replace(" ", "▁")
patterns = {name: pattern for pattern, name in given["patterns"].items()}
styles = {name: byte_level(pattern) for name, pattern in patterns.items()} | {
    "Granite 4": byte_level(patterns["llama-bpe"], is_inverted=True),
    "Gemma": sentence_piece(replace, pre_tokenizers.Split(" ", "merged_with_previous")),
    "Phi-3": sentence_piece(normalizers.Sequence([normalizers.Prepend("▁"), replace]), None),
    "Mistral": sentence_piece(None, pre_tokenizers.Metaspace(prepend_scheme="first", split=False)),
}
for name, one in styles.items():
    one.save(str(folder / f"{name}.json"))
print(json.dumps({name: [one.encode(text).ids for text in given["texts"]] for name, one in styles.items()}))
