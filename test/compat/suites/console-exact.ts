// The console shows, copies and exports data exactly, says what it leaves out, and opens every name that the API lists.

import { readFileSync } from 'node:fs'
import kafkajs, { type Message } from 'kafkajs'
import { UNKNOWN_VERDICT } from '#foundation/base/features/group-progress.ts'
import type { GroupDetail, GroupPage } from '../../../console/api/types.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

export function dataFidelityTests(bench: ConsoleFixture): readonly Test[] {
  return [
    { name: 'an opened record is whole and exact', run: () => wholeRecord(bench) },
    { name: 'large records can all be reached', run: () => largeRecords(bench) },
    { name: 'filter by header and JSON field, and export', run: () => filterAndExport(bench) },
    { name: 'groups with odd names', run: () => oddNames(bench.console) },
    { name: 'reset offsets per partition', run: () => resetPartitions(bench.console) },
    { name: 'an incomplete or outdated list says so', run: () => incomplete(bench) },
    { name: 'the overview names the groups that need attention', run: () => troubledGroups(bench) },
  ]
}

/** Creates the topic, produces each message separately, and opens the topic's messages view. */
async function showTopic(
  { console, cluster }: ConsoleFixture,
  topic: string,
  messages: readonly Message[],
): Promise<void> {
  await console.api('/topics', 'POST', { name: topic, partitions: 1 })
  const { Kafka, logLevel } = kafkajs
  const kafka = new Kafka({ brokers: cluster.bootstrap().split(','), logLevel: logLevel.NOTHING })
  const producer = kafka.producer()
  await producer.connect()
  try {
    for (const message of messages) await producer.send({ topic, messages: [message] })
  } finally {
    await producer.disconnect()
  }
  await console.go(`messages/${topic}`)
}

function showsOffsets(console: ConsolePage, wanted: readonly number[]): Promise<void> {
  const shown = async (): Promise<number[]> => (await console.rows('Messages')).map((cells) => Number(cells[2]))
  return console.same('the offsets', shown, async () => wanted)
}

async function wholeRecord(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const { page } = console
  const key = `${'k'.repeat(400)}END`
  const headers = { trace: `${'x  '.repeat(200)}\nCAUSE`, binary: Buffer.alloc(40, 0xff) }
  await showTopic(bench, 'exact', [{ key, value: '{"id":1234567890123456789,"n":1.0}', headers }])
  await page.locator('.opener').click()
  const fields = await page.locator('.headers dd bdi').allInnerTexts()
  equal(fields, [key, headers.trace, Array(40).fill('ff').join(' ')], 'key and headers')
  const value = '{\n  "id": 1234567890123456789,\n  "n": 1.0\n}'
  equal(await page.locator('pre').innerText(), value, 'the value')
  await page.context().grantPermissions(['clipboard-read', 'clipboard-write'])
  await console.press('Copy value')
  await console.shows('Copied')
  equal(await page.evaluate('navigator.clipboard.readText()'), value, 'the copy')
}

async function largeRecords(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  await showTopic(
    bench,
    'large',
    Array.from({ length: 6 }, () => ({ value: 'y '.repeat(450_000) })),
  )
  await console.shows('4 messages; the topic has older ones')
  await console.press('Show older messages')
  await showsOffsets(console, [5, 4, 3, 2, 1, 0])
  await console.shows(/^6 messages$/)
}

async function filterAndExport(bench: ConsoleFixture): Promise<void> {
  const { console } = bench
  const { page } = console
  const order = (id: string): string => `{"order":{"id":123456789012345678${id}}}`
  await showTopic(bench, 'filtered', [
    { key: '=1+1', value: order('9'), headers: { source: 'web' } },
    { key: 'b', value: order('8'), headers: { source: 'web' } },
    { key: 'c', value: order('9'), headers: { source: 'app' } },
    { key: 'd', value: order('9'), headers: { source: 'web' } },
  ])
  await console.press('More filters')
  await console.fill('Header name', 'source')
  await console.fill('Header value', 'web')
  await showsOffsets(console, [3, 1, 0])
  await console.fill('JSON field', 'order.id')
  await console.fill('JSON field value', '1234567890123456789')
  await showsOffsets(console, [3, 0])
  const exported = async (format: string): Promise<string[]> => {
    const [download] = await Promise.all([page.waitForEvent('download'), console.press(`Export ${format}`)])
    return readFileSync(await download.path(), 'utf8')
      .trimEnd()
      .split('\n')
  }
  const lines = (await exported('JSON lines')).map((line) => JSON.parse(line) as Record<string, unknown>)
  equal(
    lines.map(({ key, value }) => [key, value]),
    [
      ['=1+1', order('9')],
      ['d', order('9')],
    ],
    'the JSON lines',
  )
  const [, , oldest = '', ...rest] = await exported('CSV')
  check(oldest.includes(`,"'=1+1",`) && rest.length === 0, `the CSV has ${oldest}`)
}

async function oddNames(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.api('/topics', 'POST', { name: 'odd', partitions: 1 })
  const shownAs = { '': '(empty)', '.': '.', '..': '..', 'a/b%?#': 'a/b%?#', 'x\u001b ': 'x\\u{1b}␣' }
  for (const [id, name] of Object.entries(shownAs)) {
    await console.api(`/groups/-/offsets?id=${encodeURIComponent(id)}`, 'POST', { topic: 'odd', to: 'latest' })
    await console.go('groups')
    await page
      .locator('td a')
      .filter({ hasText: new RegExp(`^${name.replace(/[\\.?(){}]/g, '\\$&')}$`) })
      .click()
    await page.getByRole('table', { name: 'Offsets' }).getByText('odd').waitFor()
    await console.press('Delete group')
    await console.press(/^Delete$/)
    await console.shows(`Deleted group ${name}.`)
    await page.getByRole('heading', { name: 'Consumer groups', exact: true }).waitFor()
  }
  equal((await console.api<GroupPage>('/groups?topic=odd')).groups, [], 'the groups that are left')
  // The page may still poll the group while it is being deleted, which causes a 404.
  equal(console.complaints(/status of 404/), [], 'complaints of the page')
}

async function resetPartitions(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.api('/topics', 'POST', { name: 'reset', partitions: 3 })
  for (let i = 0; i < 9; i++) await console.api('/topics/reset/records', 'POST', { partition: i % 3, value: 'v' })
  await console.api('/groups/resetting/offsets', 'POST', { topic: 'reset', to: 'latest' })
  await console.go('groups/resetting')
  const resetTo = async (previewed: readonly string[], wanted: readonly number[]): Promise<void> => {
    await console.same(
      'the dry run',
      async () => (await console.rows('New offsets')).map((cells) => cells.at(-1)),
      async () => previewed,
    )
    await console.press(/^Reset$/)
    await page.getByRole('dialog').waitFor({ state: 'detached' })
    const { offsets } = await console.api<GroupDetail>('/groups/resetting')
    equal(
      offsets.map(({ committed }) => committed),
      wanted,
      'the committed offsets',
    )
  }
  await console.press('Reset offsets')
  await page.getByLabel('Reset to').selectOption('earliest')
  await page.getByLabel('Partition 1', { exact: true }).uncheck()
  await resetTo(['0', '–', '0'], [0, 3, 0])
  await console.press('Reset offsets')
  await page.getByLabel('Reset to').selectOption('offset')
  await console.fill('Offset of partition 1', '1')
  await console.fill('Offset of partition 2', '99')
  await resetTo(['–', '1', '3'], [0, 1, 3])
}

/** Mocks the responses of a node that has lost its quorum. */
async function incomplete({ open, cluster }: ConsoleFixture): Promise<void> {
  const console = await open(cluster.httpPort(1))
  const { page } = console
  await console.api('/topics', 'POST', { name: 'outage', partitions: 1 })
  const json = { groups: [], next: null, total: 0, complete: false }
  await page.route('**/api/v1/groups?*', (route) => route.fulfill({ json }))
  for (const place of ['groups', 'topics/outage']) {
    await console.go(place)
    await page.getByRole('heading', { level: 1, name: place === 'groups' ? 'groups' : 'outage' }).waitFor()
    await console.shows('This list is incomplete')
    equal(await page.locator('.empty').count(), 0, 'claims that there are no groups')
  }
  await page.getByRole('table', { name: 'Partitions' }).waitFor()
  const error = { code: 'NO_LEADER', message: 'no leader' }
  await page.route('**/api/v1/topics/outage', (route) => route.fulfill({ status: 503, json: { error } }))
  await console.shows('This may be out of date')
  await page.close()
}

/** Mocks the list, because a group takes a minute to count as stuck. */
async function troubledGroups({ open, cluster }: ConsoleFixture): Promise<void> {
  const { page } = await open(cluster.httpPort(1))
  const groups = ['ok', 'stuck', 'unknown', 'missed'].map((status) => ({ ...UNKNOWN_VERDICT, id: status, status }))
  await page.route('**/api/v1/groups?*', (route) => route.fulfill({ json: { groups, next: null, complete: true } }))
  await page.reload()
  const panel = page.getByRole('region', { name: '2 groups need attention' })
  await panel.waitFor()
  equal(await panel.locator('p a').allInnerTexts(), ['stuck', 'missed'], 'the groups, stuck ones first')
  await page.close()
}
