// An expanded record with its full key, headers and value.

import { useMemo, useState } from 'preact/hooks'
import type { KeyOrValueData, RecordRow } from '../api/types.ts'
import {
  bestDisplayFormat,
  type DisplayFormat,
  decodedOrRaw,
  formatKeyOrValue,
  formatFullKeyOrValue,
} from '../words/data.ts'
import { bytes } from '../words/format.ts'
import { SchemaNote } from './decoded.tsx'
import { ClientSuppliedName } from './name.tsx'

const forms: readonly (readonly [DisplayFormat, string])[] = [
  ['json', 'JSON'],
  ['text', 'Text'],
  ['hex', 'Hex'],
]

export function RecordDetail({ record }: { readonly record: RecordRow }) {
  const { keyDecoded, valueDecoded, headers, compression, keyBytes, valueBytes } = record
  const [form, setForm] = useState(() => bestDisplayFormat(decodedOrRaw(record.value, valueDecoded)))
  const key = form === 'hex' ? record.key : decodedOrRaw(record.key, keyDecoded)
  const value = form === 'hex' ? record.value : decodedOrRaw(record.value, valueDecoded)
  const text = useMemo(() => formatKeyOrValue(value, form), [record, form])
  return (
    <>
      <dl class="headers">
        <div>
          <dt>Key</dt>
          <dd>
            <Bytes data={key} asHex={form === 'hex'} />
          </dd>
          {key !== null && <Copy key={form} label="Copy key" text={formatFullKeyOrValue(key, form === 'hex')} />}
        </div>
        <SchemaNote label="Key" decoded={keyDecoded} />
        <SchemaNote label="Value" decoded={valueDecoded} />
        {headers.map((header, i) => (
          <div key={i}>
            <dt>
              Header <HeaderKey header={header} />
            </dt>
            <dd>
              <Bytes data={header.value} asHex={form === 'hex'} />
            </dd>
          </div>
        ))}
      </dl>
      <div class="whole-head">
        <fieldset class="switch">
          <legend class="hidden">Show as</legend>
          {forms.map(([one, name]) => (
            <label key={one}>
              <input type="radio" name="form" checked={form === one} onChange={() => setForm(one)} />
              {name}
            </label>
          ))}
        </fieldset>
        <span class="quiet">
          key {bytes(keyBytes)}, value {bytes(valueBytes)}, compression {compression}
        </span>
        {value !== null && <Copy key={form} label="Copy value" text={text} />}
      </div>
      {value !== null && 'base64' in value && form !== 'hex' && (
        <p class="quiet">This value is binary. Only the Hex view shows it exactly.</p>
      )}
      {value !== null && <pre>{text}</pre>}
    </>
  )
}

function HeaderKey({ header }: { readonly header: RecordRow['headers'][number] }) {
  const { key, keyBase64 } = header
  return (
    <b>{keyBase64 === undefined ? <ClientSuppliedName text={key} /> : <Bytes data={{ base64: keyBase64 }} asHex />}</b>
  )
}

function Bytes({ data, asHex }: { readonly data: KeyOrValueData; readonly asHex: boolean }) {
  if (data === null) return <i class="quiet">null</i>
  const text = formatFullKeyOrValue(data, asHex)
  if (text === '') return <i class="quiet">empty</i>
  return (
    <>
      {(asHex || 'base64' in data) && <span class="badge">hex</span>}
      <bdi>{text}</bdi>
    </>
  )
}

function Copy({ label, text }: { readonly label: string; readonly text: string }) {
  const [outcome, setOutcome] = useState<string>()
  // The clipboard API is available only on localhost or over TLS.
  if (!isSecureContext) return null
  const copy = (): void => {
    navigator.clipboard.writeText(text).then(
      () => setOutcome('Copied'),
      () => setOutcome('The browser refused to copy'),
    )
  }
  return (
    <button type="button" onClick={copy}>
      {outcome ?? label}
    </button>
  )
}
