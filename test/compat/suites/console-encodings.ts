// Tests that the console's filters and forms handle schemas, binary keys and JSON escapes, or report what they skipped.

import type { RecordPage } from '../../../console/api/types.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

export function encodingTests({ console }: ConsoleFixture): readonly Test[] {
  return [
    { name: 'encodings: produce and export with a schema', run: () => withSchema(console) },
    { name: 'encodings: binary keys are shown and found', run: () => binaryKeys(console) },
    { name: 'encodings: filters say what they could not test', run: () => filters(console) },
    { name: 'the message list shows the chosen fields', run: () => chosenFields(console) },
    { name: 'lag names the partitions without a commit', run: () => uncommitted(console) },
  ]
}

function showsColumn(console: ConsolePage, column: number, wanted: readonly string[]): Promise<void> {
  const shown = async (): Promise<unknown[]> => (await console.rows('Messages')).map((cells) => cells[column])
  return console.same(`column ${column}`, shown, async () => wanted)
}

const [KEY, VALUE] = [3, 4]

async function withSchema(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.api('/topics', 'POST', { name: 'sales', partitions: 1 })
  const schema = JSON.stringify({ type: 'record', name: 'Sale', fields: [{ name: 'id', type: 'long' }] })
  await fetch(`${console.origin}/schema-registry/subjects/sales-value/versions`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ schema }),
  })
  await console.go('messages/sales')
  await console.press('Produce message')
  await console.fill('Value', '{"id":"x"}')
  await console.press(/^Produce$/)
  await console.shows('does not match sales-value version 1: field id')
  equal(console.complaints(/status of 400/), [], 'complaints of the page')
  await page.getByLabel('Value encoding').selectOption('string')
  await console.shows('Its consumers may fail on a value')
  await page.getByLabel('Value encoding').selectOption('schema')
  const value = '{"id":9007199254740993}'
  await console.fill('Value', value)
  await console.press(/^Produce$/)
  await showsColumn(console, VALUE, [value])
  const { records } = await console.api<RecordPage>('/topics/sales/records?decode=true')
  equal(
    records.map(({ valueDecoded }) => valueDecoded?.type),
    ['AVRO'],
    'the stored records',
  )
  check((await console.exported('JSON lines')).includes(`"value":${value},`), 'decoded JSON lines')
  check((await console.exported('CSV')).includes('""id"":9007199254740993'), 'decoded CSV')
  await page.getByLabel('Export raw bytes').check()
  check((await console.exported('JSON lines')).includes('"valueBase64"'), 'raw JSON lines')
}

async function chosenFields(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.api('/topics', 'POST', { name: 'events', partitions: 1 })
  const values = ['plain', '{"id":9007199254740993,"user":{"name":"<b>Ann</b>"}}', '{"id":2}']
  const headers = [{ key: 'trace.id', value: 'abc' }]
  for (const value of values) await console.api('/topics/events/records', 'POST', { key: 'k', value, headers })
  await console.go('messages/events?from=oldest')
  await showsColumn(console, VALUE, values)
  await console.press('Choose fields')
  for (const name of ['key', 'value', 'value.id', 'value.user.name', 'headers["trace.id"]']) {
    await page.getByRole('checkbox', { name, exact: true }).click()
  }
  await console.fill('Find or add a field', 'later.field')
  await page.keyboard.press('Enter')
  await console.submit('Show')
  await page.reload()
  const cells = async (): Promise<unknown> => (await console.rows('Messages')).map((row) => row.slice(KEY))
  await console.same('the chosen fields', cells, async () => [
    ['no fields', 'no fields', 'abc', 'no fields'],
    ['9007199254740993', '<b>Ann</b>', 'abc', 'absent'],
    ['2', 'absent', 'abc', 'absent'],
  ])
  await console.press('Choose fields')
  await console.press('Reset')
  await console.submit('Show')
  await showsColumn(console, VALUE, values)
}

async function binaryKeys(console: ConsolePage): Promise<void> {
  await console.api('/topics', 'POST', { name: 'longs', partitions: 1 })
  for (const key of ['4711', '1769860800000'])
    await console.api('/topics/longs/records', 'POST', { key, keyFormat: 'int64', value: 'v' })
  await console.go('messages/longs?key=4711')
  await console.shows('2 with a binary key (select a key format)')
  await console.fill('Key', '')
  await console.press('Show keys as int64')
  await showsColumn(console, KEY, ['1769860800000', '4711'])
  await console.press('Produce message')
  await console.fill('Key', '-5')
  await console.press(/^Produce$/)
  await showsColumn(console, KEY, ['-5', '1769860800000', '4711'])
  await console.fill('Key', '4711')
  await showsColumn(console, KEY, ['4711'])
}

async function filters(console: ConsolePage): Promise<void> {
  await console.api('/topics', 'POST', { name: 'people', partitions: 1 })
  const values = ['{"name":"M\\u00fcller","total":900}', '{"total":5}', 'plain']
  for (const value of values) await console.api('/topics/people/records', 'POST', { value })
  await console.go('messages/people?contains=Müller')
  await showsColumn(console, VALUE, [values[0]!])
  await console.go('messages/people?jsonValue=<890')
  await console.shows('is not applied until you name the JSON field')
  await console.fill('JSON field', 'totl')
  await console.shows('2 without that field (did you mean total?)')
  await console.fill('JSON field', 'total')
  await showsColumn(console, VALUE, [values[1]!])
  await console.shows('1 whose value is not JSON')
}

async function uncommitted(console: ConsolePage): Promise<void> {
  await console.api('/topics', 'POST', { name: 'partly', partitions: 3 })
  await console.api('/topics/partly/records', 'POST', { partition: 1, value: 'v' })
  await console.api('/groups/partial/offsets', 'POST', { topic: 'partly', to: 'latest', partitions: [0] })
  await console.go('groups')
  await console.shows('without 2 uncommitted partitions')
  await console.go('groups/partial')
  await console.shows('leaves out 2 partitions without a committed offset, with up to 1 message')
  equal((await console.rows('Offsets')).length, 3, 'the rows')
}
