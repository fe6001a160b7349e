// A table of records. Each row expands to show the full record.

import { useState } from 'preact/hooks'
import type { KeyOrValueData, RecordRow } from '../api/types.ts'
import { previewKeyOrValue, decodedOrRaw } from '../words/data.ts'
import { count, formatDateTime } from '../words/format.ts'
import { Icon } from './icons.tsx'
import { RecordDetail } from './record-detail.tsx'

const NO_TIMESTAMP = -1

export function RecordTable(props: {
  readonly records: readonly RecordRow[]
  /** Called when the user expands a record. */
  readonly onOpen: () => void
}) {
  const [open, setOpen] = useState<string | undefined>(undefined)
  const toggle = (id: string): void => {
    setOpen(id === open ? undefined : id)
    if (id !== open) props.onOpen()
  }
  return (
    <div class="scroll">
      <table class="records" aria-label="Messages">
        <thead>
          <tr>
            <th>Timestamp</th>
            <th class="number">Partition</th>
            <th class="number">Offset</th>
            <th>Key</th>
            <th class="wide">Value</th>
          </tr>
        </thead>
        <tbody>
          {props.records.map((record) => {
            const id = `${record.partition}:${record.offset}`
            const isOpen = id === open
            return [
              <Line key={id} record={record} open={isOpen} toggle={() => toggle(id)} />,
              isOpen && (
                <tr key={`${id} whole`} class="whole">
                  <td colSpan={5}>
                    <RecordDetail record={record} />
                  </td>
                </tr>
              ),
            ]
          })}
        </tbody>
      </table>
    </div>
  )
}

function Line(props: { readonly record: RecordRow; readonly open: boolean; readonly toggle: () => void }) {
  const { record, open, toggle } = props
  return (
    <tr class={open ? 'open' : ''} onClick={toggle}>
      <td class="time">
        <button
          type="button"
          class="opener"
          aria-expanded={open}
          aria-label={`Message ${record.offset} of partition ${record.partition}`}
          onClick={(event) => {
            event.stopPropagation() // otherwise the row's click handler would toggle a second time
            toggle()
          }}
        >
          <Icon name="open" />
        </button>
        <Time record={record} />
      </td>
      <td class="number">{record.partition}</td>
      <td class="number">{count(record.offset)}</td>
      <td class="data">
        <Short data={decodedOrRaw(record.key, record.keyDecoded)} none="null" />
      </td>
      <td class="data wide">
        <Short data={decodedOrRaw(record.value, record.valueDecoded)} none="null (tombstone)" />
      </td>
    </tr>
  )
}

function Time({ record }: { readonly record: RecordRow }) {
  const { timestampMs: atMs, exactTimestamp } = record
  if (atMs === NO_TIMESTAMP) return <i class="quiet">none</i>
  // A producer may set any 64-bit timestamp, even one outside the range of `Date`.
  if (Number.isNaN(new Date(atMs).getTime())) return <>{exactTimestamp ?? atMs} ms</>
  const [date, time] = formatDateTime(atMs).split(' ')
  return (
    <>
      <span class="day">{date} </span>
      {time}
    </>
  )
}

function Short({ data, none }: { readonly data: KeyOrValueData; readonly none: string }) {
  if (data === null) return <i class="quiet">{none}</i>
  const text = previewKeyOrValue(data)
  if (text === '') return <i class="quiet">empty</i>
  return (
    <>
      {'base64' in data && <span class="badge">hex</span>}
      {text}
    </>
  )
}
