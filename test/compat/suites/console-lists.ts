// The message list and the produce dialog skip and assume nothing in silence.

import type { RecordPage } from '../../../console/api/types.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { createTopic, ownPageTest, produce, registerSchema, showsValues } from './console-own-page.ts'
import type { ConsoleFixture } from './console.ts'

export function listTests(bench: ConsoleFixture): readonly Test[] {
  return [
    ownPageTest(bench, 'lists: a burst is shown whole, or announced', burst),
    ownPageTest(bench, 'lists: deleted messages and added partitions', changedElsewhere, { expected: /status of 404/ }),
    ownPageTest(bench, 'lists: the search of the whole topic keeps the key', searchedKey),
    ownPageTest(bench, 'lists: a list from a timestamp also pages backwards', backwards),
    ownPageTest(bench, "lists: a CSV export has the list's fields and order", exported),
    ownPageTest(bench, 'produce: a topic of plain JSON gets plain JSON', plainJson),
    ownPageTest(bench, 'produce: a lost response is admitted', lostResponse, { expected: /ERR_FAILED|status of 502/ }),
  ]
}

const numbers = (from: number, length: number): string[] => Array.from({ length }, (_, i) => String(from + i))

async function burst(console: ConsolePage): Promise<void> {
  await createTopic(console, 'burst', ['0'])
  await console.go('messages/burst')
  await produce(console, 'burst', ['1'])
  await showsValues(console, ['1', '0'])
  await produce(console, 'burst', numbers(2, 210))
  await showsValues(console, numbers(0, 212).toReversed())
  await Promise.all([212, 712, 1212, 1712].map((from) => produce(console, 'burst', numbers(from, 500))))
  await console.shows('so it skipped to the newest')
  await console.press('Show older messages')
  await console.page.getByText('so it skipped to the newest').waitFor({ state: 'detached' })
}

async function changedElsewhere(console: ConsolePage): Promise<void> {
  await createTopic(console, 'emptied', ['a', 'b'])
  await console.go('messages/emptied')
  await showsValues(console, ['b', 'a'])
  await console.api('/topics/emptied/records?consent=true', 'DELETE')
  await console.api('/topics/emptied/partitions', 'POST', { total: 2, consent: true })
  await showsValues(console, [])
  await console.shows('2 messages of this list have been deleted.')
  await console.page.getByLabel('Partition', { exact: true }).selectOption('1')
  await console.go('topics/emptied')
  await console.shows('High watermark')
  await console.api('/topics/emptied?consent=true', 'DELETE')
  await console.shows('Not found')
  equal(await console.rows('Partitions'), [], 'the partitions of the deleted topic')
}

async function searchedKey(console: ConsolePage): Promise<void> {
  await createTopic(console, 'keyed')
  for (const key of ['order 7', '7 order'])
    await console.api('/topics/keyed/records', 'POST', { key, value: `of ${key}` })
  await console.go('messages/keyed')
  await console.fill('Key', 'order 7')
  await console.page.getByRole('link', { name: 'Search whole topic' }).click()
  await console.page.waitForURL(/search\?words=%22order\+7%22/)
  await console.shows('of order 7')
  equal(await console.page.getByText('of 7 order').count(), 0, 'the hits of the other key')
}

async function backwards(console: ConsolePage): Promise<void> {
  await createTopic(console, 'timed', numbers(0, 60))
  const { records } = await console.api<RecordPage>('/topics/timed/records?latest=1')
  const afterMs = records[0]!.timestampMs + 1
  await console.go(`messages/timed?from=time&at=${new Date(afterMs).toISOString()}`)
  await console.shows('There are no messages here')
  await produce(console, 'timed', ['60'])
  await console.page.reload()
  await showsValues(console, ['60'])
  await console.press('Show earlier messages')
  await showsValues(console, numbers(10, 51))
  await console.press('Show earlier messages')
  await showsValues(console, numbers(0, 61))
  equal(await console.page.getByText('Show earlier messages').count(), 0, 'the button at the start of the topic')
}

async function exported(console: ConsolePage): Promise<void> {
  await createTopic(console, 'chosen', ['{"id":1,"note":"=1+1"}', '{"id":2}'])
  await console.go('messages/chosen?fields=value.note,value.id')
  await showsValues(console, ['2', '1'])
  const lines = (await console.exported('CSV')).trim().split('\r\n')
  const cells = lines.map((line) => line.split(',').slice(4).join())
  equal(cells, ['"value.note","value.id"', ',"2"', `"'=1+1","1"`], 'the chosen columns')
}

async function plainJson(console: ConsolePage): Promise<void> {
  for (const topic of ['declared', 'in-use']) await registerSchema(console, `${topic}-value`, { type: 'object' })
  await createTopic(console, 'declared', [], { configs: { 'chronik.value.schema.subject': 'declared-value' } })
  await createTopic(console, 'in-use', ['{"amount":4}'])
  for (const topic of ['declared', 'in-use']) {
    await console.go(`messages/${topic}`)
    await console.page.getByRole('heading', { name: topic }).waitFor()
    await console.press('Produce message')
    await console.fill('Value', '{"amount":5}')
    await console.page.getByRole('button', { name: 'Produce', exact: true, disabled: false }).waitFor()
    equal(await console.page.getByText('consumers may fail').count(), 0, `the warnings for ${topic}`)
    await console.submit('Produce')
    const { records } = await console.api<RecordPage>(`/topics/${topic}/records?latest=1`)
    equal(records[0]?.value, { text: '{"amount":5}' }, `the value in ${topic}`)
  }
}

async function lostResponse(console: ConsolePage): Promise<void> {
  const { page } = console
  await createTopic(console, 'doubtful')
  await console.go('messages/doubtful')
  await console.press('Produce message')
  await console.fill('Value', 'stored')
  await page.route('**/doubtful/records', (route) => route.fetch().then(() => route.abort()), { times: 1 })
  await console.press(/^Produce$/)
  await console.shows('The message may have been stored')
  await console.submit('Cancel')
  await showsValues(console, ['stored'])

  // Any other change, whose response a proxy has lost.
  await console.go('topics/doubtful')
  await console.press('Delete messages')
  const errorPage = { status: 502, contentType: 'text/html', body: '<html><h1>Bad Gateway</h1></html>' }
  await page.route('**/doubtful/records*', (route) => route.fulfill(errorPage), { times: 1 })
  await console.press('Delete permanently')
  const problem = await page.getByRole('dialog').getByRole('alert').innerText()
  check(/^The change may have been made.*status 502/.test(problem), problem)
}
