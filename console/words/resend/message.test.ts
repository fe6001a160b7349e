import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecordRow } from '../../api/types.ts'
import { dataOf, type Draft, draftOf, isEdited, opened, withEncoding } from './draft.ts'
import { editedParts, messageDraftOf, produceBodyOf } from './message.ts'
import { type ResendTarget, resendNotes } from './notes.ts'

const typed = (draft: Draft, text: string): Draft => ({ ...draft, edit: { ...draft.edit!, text } })
const AVRO = { id: 7, type: 'AVRO', subject: 's', version: 2, json: '{"id":9007199254740993}' } as const
const ANYWHERE = { partition: undefined, schemas: {} }

function recordOf(some: Partial<RecordRow>): RecordRow {
  const place = { partition: 0, offset: 0, timestampMs: 0, compression: 'none', keyBytes: 0, valueBytes: 0 } as const
  return { ...place, key: { text: 'k' }, value: { text: 'v' }, headers: [], ...some }
}

test('opening an editor, or looking at the hex digits, is no edit', () => {
  const drafts = [
    ['null', draftOf(null)],
    ['string', draftOf({ text: '' })],
    ['string', draftOf({ text: 'a\r\nb' })],
    ['hex', draftOf({ text: 'a\r\nb\n' })],
    ['hex', draftOf({ text: 'a\r' })],
    ['own-schema', draftOf({ base64: 'AAAAAAcC' }, AVRO)],
    ['hex', draftOf({ base64: 'CAE=' }, { type: 'PROTOBUF', subject: 'without-id', version: 1, json: '{"id":1}' })],
    ['int16', draftOf({ base64: 'AAE=' }, { format: 'int16', json: '1' })],
    ['hex', draftOf({ base64: 'AAE=' }, { format: 'int64', error: 'its size is 2' })],
  ] as const
  for (const [encoding, draft] of drafts) {
    assert.equal(opened(draft).edit?.encoding, encoding)
    assert.equal(isEdited(opened(draft)), false)
    if (draft.stored !== null) assert.deepEqual(dataOf(withEncoding(opened(draft), 'hex')), { data: draft.stored })
  }
})

test('an edit keeps CRLF, survives a change of encoding, and tells null from empty', () => {
  const text = typed(opened(draftOf({ text: 'a\r\nb' })), 'a\nc')
  assert.deepEqual(dataOf(text), { data: { text: 'a\r\nc' } })
  assert.equal(withEncoding(text, 'hex').edit?.text, '61 0d 0a 63')
  assert.deepEqual(dataOf(withEncoding(withEncoding(text, 'hex'), 'string')), dataOf(text))
  assert.deepEqual(dataOf(withEncoding(text, 'null')), { data: null })
  assert.deepEqual(dataOf(withEncoding(opened(draftOf(null)), 'string')), { data: { text: '' } })
})

test('bytes that are not text do not turn into their hex digits as text', () => {
  for (const stored of [{ base64: '/wA=' }, { text: 'a\r\nb\n' }]) {
    assert.equal(withEncoding(opened(draftOf(stored)), 'string').edit?.text, '')
  }
})

test('only an edited part is encoded, with the version that it had', () => {
  const framed = { base64: 'AAAAAAcC' }
  const record = recordOf({ key: framed, keyDecoded: AVRO, value: framed, valueDecoded: AVRO })
  const draft = messageDraftOf(record)
  const edited = { ...draft, key: opened(draft.key), value: typed(opened(draft.value), '{"id":1}') }
  assert.deepEqual(editedParts(edited, record.headers), ['value'])
  assert.deepEqual(produceBodyOf(edited, ANYWHERE), {
    records: [{ key: framed, value: { text: '{"id":1}' }, headers: [] }],
    valueSchema: 's',
    valueVersion: 2,
    valueMessage: undefined,
  })
  const converted = { ...edited, value: withEncoding(edited.value, 'topic-schema') }
  assert.equal(produceBodyOf(converted, ANYWHERE), 'This topic has no schema for values. Select another encoding.')
})

test('notes name what the target topic will do with the message', () => {
  const notes = (some: Partial<RecordRow>, target: Partial<ResendTarget> = {}): string =>
    resendNotes(messageDraftOf(recordOf(some)), { name: 't', cleanupPolicy: 'delete', configs: {}, ...target }, {})
      .map(({ text }) => text)
      .join('\n')
  const headers = (key: string): Partial<RecordRow> => ({ headers: [{ key, value: null }] })
  const compacted = { cleanupPolicy: 'compact' }
  const schedules = { ...compacted, name: 't-scheduled' }
  assert.equal(notes({}), '')
  assert.match(notes({}, compacted), /replaces the key's newest value/)
  assert.match(notes({ value: null }, compacted), /deletes the key/)
  assert.match(notes({ value: null }, schedules), /cancels the pending schedule/)
  assert.match(notes(headers('chronik-deduplication-id'), schedules), /window is still open/)
  assert.match(notes(headers('chronik-schedule-source')), /will skip this message/)
  assert.match(notes(headers('kafka_dlt-original-topic')), /keeps its error headers/)
  assert.match(notes({ ...headers('__dlq.errors.topic'), key: null, value: null }), /lacks the original's key/)
})
