// Produces one message.

import { useState } from 'preact/hooks'
import { useApp } from '../live/app.ts'
import type { RecordSearch } from '../live/records.ts'
import { Field, FormDialog, MAY_BE_STORED } from './dialog.tsx'
import { type KeyValueEditorRow, KeyValueEditor } from './pairs.tsx'
import { PartitionSelect } from './partition-select.tsx'
import { EncodingFields, useEncodings } from './produce-encoding.tsx'

export function ProduceDialog(props: {
  readonly search: RecordSearch
  readonly onWritten: () => void
  readonly onClose: () => void
}) {
  const { search, onWritten, onClose } = props
  const { topic } = search
  const { api, done } = useApp()
  const [key, setKey] = useState('')
  const [value, setValue] = useState('')
  const [chosen, setChosen] = useState('')
  const [headers, setHeaders] = useState<readonly KeyValueEditorRow[]>([])
  const [isTombstone, setTombstone] = useState(false)
  const encodings = useEncodings(search)
  const produce = async (): Promise<void> => {
    const { partition, offset } = await api.send('POST', '/topics/{name}/records', {
      name: topic,
      ...(chosen === '' ? {} : { partition: Number(chosen) }),
      key: key === '' ? null : key,
      value: isTombstone ? null : value,
      headers,
      ...encodings.requestFields,
    })
    done.say(`Produced to partition ${partition} at offset ${offset}.`)
    onWritten()
  }
  return (
    <FormDialog
      title={`Produce to ${topic}`}
      action="Produce"
      wide
      ready={encodings.isReady}
      act={produce}
      ifOutcomeUnknown={MAY_BE_STORED}
      onClose={onClose}
    >
      <Field label="Key" help="Leave it empty for a null key.">
        <input autofocus value={key} onInput={(event) => setKey(event.currentTarget.value)} />
      </Field>
      <Field label="Value">
        <textarea
          spellcheck={false}
          disabled={isTombstone}
          value={value}
          onInput={(event) => setValue(event.currentTarget.value)}
        />
      </Field>
      <EncodingFields encodings={encodings} given={{ key: key !== '', value: !isTombstone }} />
      <label class="check">
        <input type="checkbox" checked={isTombstone} onChange={(event) => setTombstone(event.currentTarget.checked)} />
        Tombstone (null): deletes the key in a compacted topic
      </label>
      <Field label="Partition" help="Automatic partitioning sends messages with the same key to the same partition.">
        <PartitionSelect topic={topic} none="Automatic" value={chosen} onChange={setChosen} />
      </Field>
      <KeyValueEditor noun="header" title="Headers" pairs={headers} onChange={setHeaders} />
    </FormDialog>
  )
}
