// Writes one message.

import { useState } from 'preact/hooks'
import { useApp } from '../live/app.ts'
import { headersOf } from '../words/headers.ts'
import { Field, FormDialog } from './dialog.tsx'

export function Produce(props: {
  readonly topic: string
  readonly onWritten: () => void
  readonly onClose: () => void
}) {
  const { topic, onWritten, onClose } = props
  const { api, done } = useApp()
  const [key, setKey] = useState('')
  const [value, setValue] = useState('')
  const [headers, setHeaders] = useState('')
  const [deletes, setDeletes] = useState(false)
  const write = async (): Promise<void> => {
    const { partition, offset } = await api.send('POST', '/topics/{name}/records', {
      name: topic,
      key: key === '' ? null : key,
      value: deletes ? null : value,
      headers: headersOf(headers),
    })
    done.say(`Written and safe: partition ${partition}, offset ${offset}.`)
    onWritten()
  }
  return (
    <FormDialog title={`Write to ${topic}`} action="Write" wide act={write} onClose={onClose}>
      <Field label="Key" help="Messages with the same key stay in order. Empty: none.">
        <input autofocus value={key} onInput={(event) => setKey(event.currentTarget.value)} />
      </Field>
      <Field label="Value">
        <textarea
          spellcheck={false}
          disabled={deletes}
          value={value}
          onInput={(event) => setValue(event.currentTarget.value)}
        />
      </Field>
      <label class="check">
        <input
          type="checkbox"
          checked={deletes}
          onChange={(event) => setDeletes(event.currentTarget.checked)}
        />
        No value: in a compacted topic this deletes the key
      </label>
      <Field label="Headers" help="One a line, as name: value.">
        <textarea
          class="short"
          spellcheck={false}
          value={headers}
          onInput={(event) => setHeaders(event.currentTarget.value)}
        />
      </Field>
    </FormDialog>
  )
}
