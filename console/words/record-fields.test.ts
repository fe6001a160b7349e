import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RecordRow } from '../api/types.ts'
import {
  fieldCells,
  FIELDS_MAX,
  formatFieldList,
  OFFERED_FIELDS_MAX,
  offeredFields,
  parseFieldList,
} from './record-fields.ts'

const recordOf = (text: string, more: Partial<RecordRow> = {}): RecordRow =>
  ({ key: null, value: { text }, headers: [], ...more }) as RecordRow

const shown = (record: RecordRow, list: string): string[] =>
  fieldCells(record, parseFieldList(list).fields).map((cell) =>
    'note' in cell ? `(${cell.note})` : Object.values(cell.data).join(),
  )

test('a cell has the exact text of its field, or says why it has none', () => {
  const json = '{ "id": 9007199254740993, "a": {"b": [1.10, {"c": "M\\u00fcller"}]}, "n": null, "d": 1, "d": "[2]" }'
  assert.deepEqual(shown(recordOf(json), 'id,value.a.b[0],a.b[1].c,a.b[1],n,d,d[0],a.b.length,toString,key.id'), [
    '9007199254740993',
    '1.10',
    'Müller',
    '{"c":"M\\u00fcller"}',
    '(null)',
    '[2]',
    '(absent)',
    '(absent)',
    '(absent)',
    '(null)',
  ])
  assert.deepEqual(shown(recordOf('{"id":'), 'id,value'), ['(no fields)', '{"id":'])
  assert.deepEqual(shown(recordOf('', { value: null }), 'id'), ['(null (tombstone))'])
  const binary = { value: { base64: 'AAAAAAEC' }, key: { base64: '/w==' } }
  assert.deepEqual(shown(recordOf('', { ...binary, valueDecoded: { json: '{"id":1}' } }), 'id,key.id'), [
    '1',
    '(binary)',
  ])
})

test('every offered field survives the URL, whatever its name', () => {
  const names = ['a,b', 'a.b', 'a"],b', '', ' ', 'a\nb', '\\', '7', '__proto__']
  const json = JSON.stringify(Object.fromEntries(names.map((name) => [name, `of ${name}`])))
  const record = recordOf(json, { headers: [{ key: 'trace.id', value: { text: 'abc' } }] })
  const list = formatFieldList(offeredFields([record]).slice(2))
  assert.deepEqual(shown(record, list).toSorted(), [...names.map((name) => `of ${name}`), 'abc'].toSorted())
})

test('the fields that are shown and offered are limited, and what a URL has beyond them is named', () => {
  const names = Array.from({ length: OFFERED_FIELDS_MAX + 1 }, (_, i) => `f${i}`)
  const { fields, ignored } = parseFieldList(['a..b', ...names.slice(0, FIELDS_MAX + 1)].join())
  assert.deepEqual([fields.length, ignored], [FIELDS_MAX, ['a..b', `value.f${FIELDS_MAX}`]])
  const wide = recordOf(JSON.stringify(Object.fromEntries(names.map((name) => [name, 1]))))
  assert.equal(offeredFields([wide]).length, OFFERED_FIELDS_MAX)
  assert.equal(offeredFields([recordOf(`${'['.repeat(1000)}${']'.repeat(1000)}`)]).length, 10)
})
