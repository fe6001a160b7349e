// Saves the records that are shown as a file.

import { useState } from 'preact/hooks'
import type { RecordRow } from '../api/types.ts'
import { download } from '../live/download.ts'
import { csvLines, jsonLines, withoutDecodedFields } from '../words/export.ts'

/**
 * Buttons that save the list. CSV has its order and its fields. JSON lines has whole records, oldest first, because it is
 * meant to be produced again.
 */
export function ExportRecords(props: {
  readonly topic: string
  readonly records: readonly RecordRow[]
  readonly fields: readonly string[]
  readonly isNewestFirst: boolean
}) {
  const { topic, records, fields } = props
  const [isRaw, setRaw] = useState(false)
  const hasDecoded = records.some((record) => (record.keyDecoded?.json ?? record.valueDecoded?.json) !== undefined)
  const exported = (): readonly RecordRow[] => (isRaw ? records.map(withoutDecodedFields) : records)
  const save = (extension: string, type: string, lines: string[]): void =>
    download(`${topic}.${extension}`, new Blob(lines, { type }))
  return (
    <span class="export">
      {hasDecoded && (
        <label class="check">
          <input type="checkbox" checked={isRaw} onChange={(event) => setRaw(event.currentTarget.checked)} />
          Export raw bytes
        </label>
      )}
      <button
        type="button"
        title="Whole messages, oldest first, for chronik produce --json"
        onClick={() =>
          save(
            'jsonl',
            'application/x-ndjson',
            jsonLines(topic, props.isNewestFirst ? exported().toReversed() : exported()),
          )
        }
      >
        Export JSON lines
      </button>
      <button
        type="button"
        title="The list's fields, in its order"
        onClick={() => save('csv', 'text/csv', csvLines(topic, exported(), fields))}
      >
        Export CSV
      </button>
    </span>
  )
}
