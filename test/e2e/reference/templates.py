"""Tokenizes prompts as transformers does. Each line of input is a JSON request, and gets one line of output."""

import json
import sys

from transformers import PreTrainedTokenizerFast

for line in sys.stdin:
    request = json.loads(line)
    tokenizer = PreTrainedTokenizerFast.from_pretrained(request["folder"])
    prompts = [
        tokenizer.apply_chat_template(
            one["messages"],
            tools=one.get("tools"),
            chat_template=request["template"],
            add_generation_prompt=True,
            return_dict=False,
        )
        for one in request["prompts"]
    ]
    print(json.dumps(prompts), flush=True)
