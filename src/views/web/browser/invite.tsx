// Shows the ticket on request, so that it is on no screenshot by accident.
import { useState } from 'preact/hooks'
import { failureText, post } from './owner.js'

export function Invite() {
  const [text, setText] = useState('')
  const load = () =>
    post('ticket')
      .then((response) => response.text())
      .catch(failureText)
      .then(setText)
  const [before, command, after] = text.split(/(skein join [^,\n]+)/)
  return (
    <details class="invite" onToggle={({ currentTarget }) => (currentTarget.open ? load() : setText(''))}>
      <summary>Invite a machine</summary>
      <p>
        {before}
        <code>{command}</code>
        {after}
      </p>
    </details>
  )
}
