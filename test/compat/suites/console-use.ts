// Tests common console tasks: create, produce, search and delete, keyboard-only use, light and dark themes, and token or password login.

import type { RecordPage, TopicDetail } from '../../../console/api/types.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { withSecuredConsole, SASL_WITH_ACLS_SETTINGS } from './console-guarded.ts'
import type { ConsoleFixture } from './console.ts'

export function consoleWorkflowTests(bench: ConsoleFixture): readonly Test[] {
  return [
    { name: 'create a topic, write, find, delete', run: () => wholeLife(bench.console) },
    { name: 'messages by offset, time, key and text', run: () => searches(bench.console) },
    { name: 'the live view of a topic that changes', run: () => changingTopic(bench.console) },
    { name: 'drain a node, and undo it', run: () => drains(bench.console) },
    { name: 'by keys alone', run: () => keys(bench.console) },
    { name: 'light and dark', run: () => themes(bench) },
    { name: 'a token is asked for', run: () => token(bench) },
    { name: 'log in, see what one may, log out', run: () => login(bench) },
  ]
}

async function wholeLife(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.go('topics')
  await console.press('Create topic')
  await console.fill('Name', 'life')
  await console.fill('Partitions', '2')
  await console.press('Add config')
  await console.fill('Name of config 1', 'retention.ms')
  await console.fill('Value of config 1', '3600000')
  await console.press(/^Create$/)
  await page.getByRole('main').getByRole('link', { name: 'Messages' }).click()
  await console.shows('There are no messages here')
  await console.press('Produce message')
  await console.fill('Key', 'k1')
  await console.fill('Value', '{"city":"Lyon","n":[1,2]}')
  await page.getByRole('dialog').getByRole('combobox', { name: 'Partition' }).selectOption('1')
  await console.press('Add header')
  await console.fill('Name of header 1', 'trace:id')
  await console.fill('Value of header 1', ' a:b')
  await console.press(/^Produce$/)
  await console.shows(/^Produced to partition 1 at offset 0\.$/)
  await page.locator('td', { hasText: 'k1' }).click()
  await console.shows('"city": "Lyon"')
  const { records } = await console.api<RecordPage>('/topics/life/records')
  equal(records[0]?.headers, [{ key: 'trace:id', value: { text: ' a:b' } }], 'the headers')
  equal((await console.api<TopicDetail>('/topics/life')).configs, { 'retention.ms': '3600000' }, 'the configs')
  await page.getByText('Hex', { exact: true }).click()
  await console.shows(/^000000 {2}7b 22 63 69/)
  // The view is live: records from other producers appear automatically.
  await console.press('Resume')
  await console.api('/topics/life/records', 'POST', { key: 'k2', value: 'from elsewhere' })
  await console.shows('from elsewhere')
  await console.go('topics/life')
  await console.press('Delete topic')
  const last = page.getByRole('button', { name: 'Delete permanently' })
  check(await last.isDisabled(), 'a topic can be deleted without its name')
  await console.fill('Type life to confirm', 'life')
  await last.click()
  await console.shows('Deleted topic life.')
  const { topics } = await console.api<{ topics: readonly { name: string }[] }>('/topics?search=life')
  equal(topics, [], 'what is left')
}

async function searches(console: ConsolePage): Promise<void> {
  await console.api('/topics', 'POST', { name: 'search', partitions: 1 })
  const times: number[] = []
  for (let i = 0; i < 120; i++) {
    const body = { key: `key-${i % 10}`, value: `value ${i}` }
    const { timestampMs } = await console.api<{ timestampMs: number }>('/topics/search/records', 'POST', body)
    times.push(timestampMs)
  }
  const offsets = async (): Promise<number[]> => (await console.rows('Messages')).map((cells) => Number(cells[2]))
  const expect = (what: string, wanted: readonly number[]): Promise<void> =>
    console.same(what, offsets, async () => wanted)
  const from = (first: number, length: number, step = 1): number[] => Array.from({ length }, (_, i) => first + i * step)
  await console.go('messages/search')
  await expect('the newest', from(119, 50, -1))
  await console.page.getByLabel('Start from').selectOption('offset')
  await console.fill('Offset', '90')
  await expect('from an offset on', from(90, 30))
  await console.go('messages/search?from=oldest')
  await expect('from the oldest on', from(0, 50))
  await console.press('Show more')
  await expect('more', from(0, 100))
  await console.fill('Key', 'key-3')
  await expect('by key', from(3, 12, 10))
  await console.go('messages/search?from=oldest&contains=value%2011')
  await expect('by text', [11, ...from(110, 10)])
  // Find the first record with this timestamp, because several records may share it.
  const first = times.indexOf(times[100] ?? 0)
  const at = new Date(times[first] ?? 0).toISOString()
  await console.go(`messages/search?from=time&at=${encodeURIComponent(at)}`)
  await expect('from a time on', from(first, 120 - first))
  await console.fill('Time', '01.12.2026')
  await console.shows(/2026-12-01 or 2026-01-12/)
  await console.fill('Time', '-1h')
  await expect('of the last hour', from(0, 50))
}

async function changingTopic(console: ConsolePage): Promise<void> {
  const produce = (value: string, partition = 0) =>
    console.api('/topics/changing/records', 'POST', { value, partition })
  await console.api('/topics', 'POST', { name: 'changing', partitions: 1 })
  await produce('of the old topic')
  await console.go('messages/changing')
  await console.shows('of the old topic')
  await console.api('/topics/changing/partitions', 'POST', { total: 2 })
  await produce('of an added partition', 1)
  await console.shows('of an added partition')
  await console.press('Pause')
  await console.api('/topics/changing', 'DELETE')
  await console.api('/topics', 'POST', { name: 'changing', partitions: 1 })
  for (const value of ['first of the new topic', 'second of the new topic']) await produce(value)
  await console.press('Resume')
  await console.shows(/The topic has changed while this list was open: the topic was deleted and created again/)
  await console.shows('first of the new topic')
  equal((await console.rows('Messages')).length, 2, 'the rows')
}

async function drains(console: ConsolePage): Promise<void> {
  const draining = async (): Promise<unknown> =>
    (await console.api<{ nodes: readonly { draining: boolean }[] }>('/cluster')).nodes.map((node) => node.draining)
  await console.go('')
  await console.press('Drain node 2')
  await console.press(/^Drain$/)
  await console.shows('Node 2 is drained')
  equal(await draining(), [false, true, false], 'who is drained')
  await console.press('Undo drain node 2')
  await console.press(/^Undo$/)
  await console.page.getByText('Node 2 is drained').waitFor({ state: 'detached' })
  equal(await draining(), [false, false, false], 'who is drained')
}

async function keys(console: ConsolePage): Promise<void> {
  const { keyboard } = console.page
  const heading = (name: string | RegExp) => console.page.getByRole('heading', { name, level: 1 }).waitFor()
  await console.go('')
  await heading('Overview')
  await keyboard.press('g')
  await keyboard.press('t')
  await heading('Topics')
  await keyboard.press('/')
  await keyboard.type('search')
  await console.same(
    'what is found by keys',
    async () => (await console.rows('Topics')).length,
    async () => 1,
  )
  // Move from the search field to the topic with the Tab key only.
  const focused = console.page.locator(':focus')
  for (let i = 0; i < 12 && (await focused.innerText()) !== 'search'; i++) await keyboard.press('Tab')
  const outline = await console.page.evaluate('getComputedStyle(document.activeElement).outlineStyle')
  equal(outline, 'solid', 'the line around what has the focus')
  await keyboard.press('Enter')
  await heading(/search$/)
  await keyboard.press('?')
  await console.page.getByRole('dialog', { name: 'Keyboard shortcuts' }).waitFor()
  await keyboard.press('Escape')
  await console.page.getByRole('dialog').waitFor({ state: 'detached' })
}

async function themes({ open, cluster }: ConsoleFixture): Promise<void> {
  const console = await open(cluster.httpPort(2), { colorScheme: 'dark' })
  const brightness = async (): Promise<number> => {
    const colour = await console.page.evaluate<string>('getComputedStyle(document.documentElement).backgroundColor')
    return Number(/\d+/.exec(colour)?.[0])
  }
  await console.shows('3 of 3 nodes are up')
  check((await brightness()) < 60, 'it is not dark where the system is')
  await console.page.getByText('Light', { exact: true }).click()
  check((await brightness()) > 200, 'it is not light when asked to be')
  await console.page.reload()
  await console.shows('3 of 3 nodes are up')
  check((await brightness()) > 200, 'the choice was forgotten')
  equal(console.complaints(), [], 'complaints of the page')
  await console.page.close()
}

function token(bench: ConsoleFixture): Promise<void> {
  const secret = 'open-sesame-123456'
  const given = { name: 'with-token', secret, settings: ['http.token.file=FILE'] }
  return withSecuredConsole(bench, given, async (console) => {
    await console.shows('This node requires a token')
    await console.fill('Token', 'wrong')
    await console.press('Continue')
    await console.shows('Authentication failed.')
    await console.fill('Token', secret)
    await console.press('Continue')
    await console.shows('The node is up')
  })
}

function login(bench: ConsoleFixture): Promise<void> {
  const user = '<b>admin</b>'
  const given = { name: 'with-login', secret: `${user}:right`, settings: SASL_WITH_ACLS_SETTINGS }
  return withSecuredConsole(bench, given, async (console) => {
    await console.fill('User', user)
    await console.fill('Password', 'wrong')
    await console.press(/^Log in$/)
    await console.shows(/^The login failed/)
    await console.fill('Password', 'right')
    await console.press(/^Log in$/)
    await console.shows(user)
    await console.shows('Not authorized')
    await console.page.reload()
    await console.press('Log out')
    await console.fill('User', user)
  })
}
