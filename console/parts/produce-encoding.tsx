// Chooses how the produce dialog encodes a key or value. It defaults to what the topic's consumers expect, and warns if
// plain text would not match.

import { useState } from 'preact/hooks'
import { PRIMITIVE_FORMATS, type PrimitiveFormat } from '#foundation/base/text/primitive-formats.ts'
import { ApiError, type Api } from '../api/client.ts'
import type { RecordSearch } from '../live/records.ts'
import { useApiQuery } from '../live/use-api-query.ts'
import { Field } from './dialog.tsx'
import {
  FORMAT_NAMES,
  parsePrimitiveFormat,
  guessSerializerFormats,
  KEY_OR_VALUE_LABELS,
  type KeyOrValue,
} from './formats.tsx'
import { WarningBanner } from './state.tsx'

type Encoding = 'schema' | PrimitiveFormat

/** The encoding that a topic's keys or values appear to use. */
interface Expected {
  /** The subject named after the topic, or else that of its newest message. None if its config asks for plain JSON. */
  readonly subject: string | undefined
  /** The Protobuf message type of the topic's newest message. */
  readonly message: string | undefined
  /** Whether there are messages, and the newest are all text without a schema id. */
  readonly isPlain: boolean
  readonly binaryFormats: readonly PrimitiveFormat[]
  /** False if the registry or the topic could not be read. */
  readonly isComplete: boolean
}

const LOOKUP_MS_MAX = 3000
const SAMPLE = 10

const PARTS: readonly KeyOrValue[] = ['key', 'value']

interface Encodings {
  /** True once the lookup of the topic's encodings has finished or failed. */
  readonly isReady: boolean
  readonly expected: Readonly<Record<KeyOrValue, Expected>> | undefined
  readonly requestFields: object
  readonly of: (part: KeyOrValue) => Encoding
  readonly choose: (part: KeyOrValue, encoding: Encoding) => void
}

export function useEncodings(search: RecordSearch): Encodings {
  const { topic } = search
  const [chosen, setChosen] = useState<{ readonly [P in KeyOrValue]?: Encoding }>({})
  const { data: expected, error } = useApiQuery(`expected ${topic}`, (api, signal) => expectedOf(api, topic, signal))
  const of = (part: KeyOrValue): Encoding => chosen[part] ?? defaultEncoding(search, part, expected?.[part])
  return {
    isReady: (expected ?? error) !== undefined,
    expected,
    requestFields: {
      ...encodingFields('key', of('key'), expected?.key),
      ...encodingFields('value', of('value'), expected?.value),
    },
    of,
    choose: (part, encoding) => setChosen({ ...chosen, [part]: encoding }),
  }
}

/** `given` says whether the key and the value are non-null. */
export function EncodingFields(props: {
  readonly encodings: Encodings
  readonly given: Readonly<Record<KeyOrValue, boolean>>
}) {
  const { expected, of, choose } = props.encodings
  return (
    <>
      <div class="columns">
        {PARTS.map((part) => (
          <EncodingField
            key={part}
            part={part}
            expected={expected?.[part]}
            value={of(part)}
            onChange={(encoding) => choose(part, encoding)}
          />
        ))}
      </div>
      {PARTS.filter((part) => props.given[part]).map((part) => (
        <EncodingWarning key={part} part={part} expected={expected?.[part]} encoding={of(part)} />
      ))}
    </>
  )
}

export async function expectedOf(
  api: Api,
  topic: string,
  gone: AbortSignal,
): Promise<Readonly<Record<KeyOrValue, Expected>>> {
  const signal = AbortSignal.any([gone, AbortSignal.timeout(LOOKUP_MS_MAX)])
  const unknown = (error: unknown): undefined => {
    if (!(error instanceof ApiError) && !signal.aborted) throw error
  }
  const [subjects, page, detail] = await Promise.all([
    api.registry<string[]>('/subjects', { subjectPrefix: `${topic}-` }, signal).catch(unknown),
    api.get('/topics/{name}/records', { name: topic, latest: SAMPLE, decode: 'true' }, signal).catch(unknown),
    api.get('/topics/{name}', { name: topic }, signal).catch(unknown),
  ])
  const records = page?.records ?? []
  const of = (part: KeyOrValue): Expected => {
    const newest = records.map((record) => record[`${part}Decoded`]).findLast((decoded) => decoded?.json !== undefined)
    const subject = subjects?.find((name) => name === `${topic}-${part}`) ?? newest?.subject
    const given = records.filter((record) => record[part] !== null)
    return {
      subject: part === 'value' && detail?.takesPlainJson ? undefined : subject,
      isPlain: given.length > 0 && given.every((record) => 'text' in record[part]! && !record[`${part}Decoded`]),
      message: newest?.message,
      binaryFormats: guessSerializerFormats(records, part),
      isComplete: subjects !== undefined && page !== undefined && detail !== undefined,
    }
  }
  return { key: of('key'), value: of('value') }
}

/**
 * The initial encoding: the format selected in the message list, else the topic's schema if its messages use one, else text.
 */
function defaultEncoding(search: RecordSearch, part: KeyOrValue, expected: Expected | undefined): Encoding {
  return search[`${part}Format`] || (expected?.subject === undefined || expected.isPlain ? 'string' : 'schema')
}

/**
 * The encoding fields of the produce request. Plain text is sent as an explicit format only if this dialog has already
 * warned about a schema. Otherwise the format is omitted, so that the node can refuse it.
 */
function encodingFields(part: KeyOrValue, encoding: Encoding, expected: Expected | undefined): object {
  const { subject, message } = expected ?? {}
  if (encoding === 'schema') return { [`${part}Schema`]: subject, [`${part}Message`]: message }
  return encoding === 'string' && subject === undefined ? {} : { [`${part}Format`]: encoding }
}

function EncodingField(props: {
  readonly part: KeyOrValue
  readonly expected: Expected | undefined
  readonly value: Encoding
  readonly onChange: (encoding: Encoding) => void
}) {
  const { part, expected, value, onChange } = props
  return (
    <Field label={`${KEY_OR_VALUE_LABELS[part]} encoding`}>
      <select value={value} onChange={(event) => onChange(parsePrimitiveFormat(event.currentTarget.value) || 'schema')}>
        {expected?.subject !== undefined && (
          <option value="schema">
            JSON, with the schema {expected.subject}
            {expected.message !== undefined && ` (${expected.message})`}
          </option>
        )}
        {PRIMITIVE_FORMATS.map((format) => (
          <option key={format} value={format}>
            {FORMAT_NAMES[format]}
          </option>
        ))}
      </select>
    </Field>
  )
}

function EncodingWarning(props: {
  readonly part: KeyOrValue
  readonly expected: Expected | undefined
  readonly encoding: Encoding
}) {
  const { part, expected, encoding } = props
  if (expected === undefined) return null
  const { subject, isPlain, binaryFormats, isComplete } = expected
  if (subject !== undefined && isPlain) {
    return (
      <WarningBanner>
        The subject {subject} exists, but this topic's newest {part}s are text without a schema id.
        {encoding === 'schema' && ' Its consumers may fail on the five bytes that the schema id adds.'}
      </WarningBanner>
    )
  }
  if (encoding === 'schema') return null
  if (subject !== undefined) {
    return (
      <WarningBanner>
        This topic's {part}s have the schema {subject}. Its consumers may fail on a {part} that is written without it.
      </WarningBanner>
    )
  }
  if (encoding !== 'string') return null
  if (binaryFormats.length > 0) {
    const names = binaryFormats.map((format) => FORMAT_NAMES[format]).join(' or ')
    return (
      <WarningBanner>
        This topic's newest {part}s are binary, perhaps {names}. Its consumers may fail on text.
      </WarningBanner>
    )
  }
  if (isComplete || part === 'key') return null
  return <WarningBanner>The console could not check whether this topic has a schema.</WarningBanner>
}
