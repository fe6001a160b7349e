// A table of records. Each row expands to show the full record.

import { useMemo, useState } from 'preact/hooks'
import type { KeyOrValueData, RecordRow } from '../api/types.ts'
import { previewKeyOrValue } from '../words/data.ts'
import { count, formatDateTime, formatZone } from '../words/format.ts'
import { DEFAULT_FIELDS, type FieldCell, fieldCells } from '../words/record-fields.ts'
import { escapeInvisibleCharacters } from '../words/visible.ts'
import { Icon } from './icons.tsx'
import { ClientSuppliedName } from './name.tsx'
import { RecordDetail } from './record-detail.tsx'

const NO_TIMESTAMP = -1
/** The timestamp, the partition and the offset. */
const FIXED_COLUMNS = 3

const titleOf = (field: string): string =>
  field === 'key' ? 'Key' : field === 'value' ? 'Value' : escapeInvisibleCharacters(field)

export function RecordTable(props: {
  readonly records: readonly RecordRow[]
  /** The paths of the columns after the offset. */
  readonly fields: readonly string[]
  /** Called when the user expands a record. */
  readonly onOpen: () => void
  readonly onResend: (record: RecordRow) => void
}) {
  const { fields } = props
  const [open, setOpen] = useState<string | undefined>(undefined)
  const toggle = (id: string): void => {
    setOpen(id === open ? undefined : id)
    if (id !== open) props.onOpen()
  }
  return (
    <div class="scroll">
      <table class="records" aria-label="Messages" style={{ '--fields': fields.length }}>
        <thead>
          <tr>
            <th>Timestamp</th>
            <th class="number">Partition</th>
            <th class="number">Offset</th>
            {fields.map((field) => (
              <th key={field} class={DEFAULT_FIELDS.includes(field) ? field : 'path'}>
                <ClientSuppliedName text={titleOf(field)} />
              </th>
            ))}
          </tr>
        </thead>
        <tbody>
          {props.records.map((record) => {
            const id = `${record.partition}:${record.offset}`
            const isOpen = id === open
            return [
              <Line key={id} record={record} fields={fields} open={isOpen} toggle={() => toggle(id)} />,
              isOpen && (
                <tr key={`${id} whole`} class="whole">
                  <td colSpan={FIXED_COLUMNS + fields.length}>
                    <RecordDetail record={record} onResend={() => props.onResend(record)} />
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

function Line(props: {
  readonly record: RecordRow
  readonly fields: readonly string[]
  readonly open: boolean
  readonly toggle: () => void
}) {
  const { record, fields, open, toggle } = props
  const cells = useMemo(() => fieldCells(record, fields), [record, fields.join()])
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
      {fields.map((field, i) => (
        <td key={field} class="data" data-field={DEFAULT_FIELDS.includes(field) ? undefined : titleOf(field)}>
          <Short cell={cells[i]!} />
        </td>
      ))}
    </tr>
  )
}

function Time({ record }: { readonly record: RecordRow }) {
  const { timestampMs: atMs, exactTimestamp } = record
  if (atMs === NO_TIMESTAMP) return <i class="quiet">none</i>
  // A producer may set any 64-bit timestamp, even one outside the range of `Date`.
  if (Number.isNaN(new Date(atMs).getTime())) return <>{exactTimestamp ?? atMs} ms</>
  const zone = formatZone(atMs)
  const [date, time] = formatDateTime(atMs).slice(0, -zone.length).split(' ')
  return (
    <>
      {date} {time}
      <span class="zone quiet">{zone}</span>
    </>
  )
}

function Short({ cell }: { readonly cell: FieldCell }) {
  if ('note' in cell) return <i class="quiet">{cell.note}</i>
  return <DataPreview data={cell.data} />
}

export function DataPreview({ data }: { readonly data: KeyOrValueData }) {
  if (data === null) return <i class="quiet">null</i>
  const text = previewKeyOrValue(data)
  if (text === '') return <i class="quiet">empty</i>
  return (
    <>
      {'base64' in data && <span class="badge">hex</span>}
      {text}
    </>
  )
}
