// The Modelfile with which Ollama imports a model.
import assert from 'node:assert/strict'
import { modelfile } from '../../src/node/trained/gguf.js'

/** Like the templates of SmolLM2 and Qwen2.5, which add a default system message. */
const introduced =
  "{% for m in messages %}{% if loop.first and m.role != 'system' %}{{ '[system]I am small.[end]' }}{% endif %}{{ '[' + m.role + ']' + m.content + '[end]' }}{% endfor %}{% if add_generation_prompt %}[assistant]{% endif %}"

describe('A Modelfile', () => {
  it('starts a conversation only once, and ends an answer where the model does', () => {
    const first =
      '{{ if $.System }}[system]{{ $.System }}[end][user]{{ else }}[system]I am small.[end][user]{{ end }}{{ $asked = true }}'
    const question = `{{ if $asked }}[end][user]{{ else }}${first}{{ end }}{{ .Content }}[end][assistant]`
    assert.equal(
      modelfile('model.gguf', introduced),
      [
        'FROM ./model.gguf',
        `TEMPLATE """{{ $asked := false }}{{ range .Messages }}{{ if eq .Role "user" }}${question}{{ else if eq .Role "assistant" }}{{ .Content }}{{ end }}{{ end }}"""`,
        'PARAMETER stop "[end]"',
        'PARAMETER temperature 0.8',
        '',
      ].join('\n'),
    )
  })

  it('leaves a text unchanged for a model that has not learned conversations', () => {
    assert.match(modelfile('model.gguf', null), /^TEMPLATE "\{\{ \.Prompt \}\}"$/m)
  })
})
