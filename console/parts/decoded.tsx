// Shows the schema or format of a decoded key or value, or why it was not decoded.

import type { RecordRow } from '../api/types.ts'
import { href } from '../live/route.ts'
import { ClientSuppliedName } from './name.tsx'

export function SchemaNote(props: { readonly label: string; readonly decoded: RecordRow['valueDecoded'] }) {
  if (props.decoded === undefined) return null
  const { id, guid, format, type, subject, version, message, warning, error } = props.decoded
  return (
    <div>
      <dt>
        {props.label} {format === undefined ? 'schema' : 'format'}
      </dt>
      <dd>
        {type !== undefined && <span class="badge">{type}</span>}
        {subject !== undefined && (
          <>
            <a href={href(['schemas', subject], { version: String(version) })}>
              <ClientSuppliedName text={subject} />, version {version}
            </a>
            {', '}
          </>
        )}
        {format ?? (id !== undefined ? `id ${id}` : guid !== undefined ? `GUID ${guid}` : 'no schema id')}
        {message !== undefined && `, message ${message}`}
        {warning !== undefined && `. Warning: ${warning}`}
        {error !== undefined && (
          <>
            . Not decoded: <bdi>{error}</bdi>
          </>
        )}
      </dd>
    </div>
  )
}
