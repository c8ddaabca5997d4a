// Shows the ticket on request, so that it is on no screenshot by accident.
import { useState } from 'preact/hooks'
import { commandHeader } from '../../questions.js'
import { failureText, post } from './owner.js'

const none = { text: '', command: '' }

export function Invite() {
  const [{ text, command }, setInvitation] = useState(none)
  const load = () =>
    post('ticket')
      .then(async (response) => ({
        text: await response.text(),
        command: decodeURI(response.headers.get(commandHeader) ?? ''),
      }))
      .catch((error) => ({ ...none, text: failureText(error) }))
      .then(setInvitation)
  const [before, after] = command === '' ? [text] : text.split(command)
  return (
    <details
      class="invite"
      onToggle={({ currentTarget }) => (currentTarget.open ? load() : setInvitation(none))}
    >
      <summary>Invite a machine</summary>
      <p>
        {before}
        {after !== undefined && <code>{command}</code>}
        {after}
      </p>
    </details>
  )
}
