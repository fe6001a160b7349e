// Tests the Query page against the node's SQL route: the editor, exact results and exports, the chart, and every warning and error.

import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import { SASL_WITH_ACLS_SETTINGS, withSecuredConsole } from './console-guarded.ts'
import type { ConsoleFixture } from './console.ts'

/** A query has a low CPU priority, so on a busy machine it may take up to its time limit. */
const DESCRIBE_MS_MAX = 35_000

export function queryTests(bench: ConsoleFixture): readonly Test[] {
  const { console } = bench
  return [
    { name: 'query: the editor loads lazily, and completes names', run: () => completion(bench) },
    { name: 'query: results and exports are exact, and text stays text', run: () => exactResult(console) },
    { name: 'query: a truncated result of 10,000 rows', run: () => truncated(console) },
    { name: 'query: a time series has a chart, also on a phone', run: () => chart(bench) },
    { name: 'query: Cancel and leaving the page end the query', run: () => cancel(console) },
    { name: 'query: errors and column types', run: () => errors(console) },
    { name: 'query: undecodable records and open transactions', run: () => warnings(bench) },
    { name: 'query: a node without SQL says how to enable it', run: () => disabled(bench) },
  ]
}

async function createTopicWith(console: ConsolePage, name: string, records: readonly object[]): Promise<void> {
  await console.api('/topics', 'POST', { name, partitions: 1 })
  for (const record of records) await console.api(`/topics/${name}/records`, 'POST', record)
}

/** Waits until the result has these rows, ignoring the first cell, which holds a button. */
function showsResult(console: ConsolePage, wanted: readonly (readonly string[])[]): Promise<void> {
  const shown = async (): Promise<unknown> => (await console.rows('Result')).map((cells) => cells.slice(1))
  return console.same('the result', shown, async () => wanted)
}

const editorOf = ({ page }: ConsolePage) => page.getByRole('textbox', { name: 'SQL query' })

/** Types over the editor's text, and presses Ctrl+Enter. */
async function run(console: ConsolePage, sql: string): Promise<void> {
  const { page } = console
  if (!page.url().includes('#/query')) await console.go('query')
  await editorOf(console).press('Control+a')
  await page.keyboard.insertText(sql)
  await page.keyboard.press('Control+Enter')
}

async function completion({ open, cluster }: ConsoleFixture): Promise<void> {
  const console = await open(cluster.httpPort(1))
  const { page } = console
  const hasLoadedEditor = () =>
    page.evaluate<boolean>(`performance.getEntriesByType('resource').some(({ name }) => name.includes('/editor-'))`)
  const hasText = (sql: string) =>
    console.same(
      'the query',
      () => editorOf(console).innerText(),
      async () => sql,
    )
  const complete = async (typed: string, option: string): Promise<void> => {
    await page.keyboard.type(typed)
    await page.getByRole('option', { name: option }).click()
  }
  await createTopicWith(console, 'web.visits', [{ value: '{"order":7,"target":"/cart"}' }])
  await console.shows('Live from node 1')
  equal(await hasLoadedEditor(), false, 'the overview has loaded the editor')
  await page.keyboard.type('gy')
  await editorOf(console).waitFor()
  // The list shows only the first 100 topics, and the other tests have created more.
  const search = page.getByRole('searchbox', { name: 'Find a topic' })
  await search.fill('web.')
  await search.blur()
  await page.getByRole('button', { name: 'Columns of web.visits' }).waitFor()
  equal(await hasLoadedEditor(), true, 'the Query page has loaded the editor')
  await page.keyboard.press('/')
  await complete('sele', 'SELECT')
  await complete(' * FROM visi', 'web.visits')
  // The alias is also the start of a suggestion, and the shortcut of another page.
  await page.keyboard.type(' g')
  await page.getByRole('option', { name: 'GROUP' }).waitFor()
  await page.keyboard.press('Enter')
  await page.keyboard.type('WHERE g.ord')
  await page.getByRole('option', { name: 'order BIGINT' }).waitFor({ timeout: DESCRIBE_MS_MAX })
  // CodeMirror ignores keys for 75 ms after the list has opened.
  await page.waitForTimeout(100)
  await page.keyboard.press('Tab')
  await page.keyboard.type(' = 7 ORDER BY')
  await console.press('Columns of web.visits')
  await page.getByRole('button', { name: 'target VARCHAR' }).click({ timeout: DESCRIBE_MS_MAX })
  const sql = 'SELECT * FROM "web.visits" g\nWHERE g."order" = 7 ORDER BY target'
  await hasText(sql)
  await page.keyboard.press('Tab')
  await page.keyboard.press('Enter')
  await console.shows('1 row; scanned 1 record')
  await page.waitForURL(/BY\+target$/)
  await page.reload()
  await hasText(sql)
  await console.go('query?sql=SELECT+1')
  await hasText('SELECT 1')
  await console.shows('Every topic is a table')
  equal(console.complaints(), [], 'complaints of the page')
  await page.close()
}

async function exactResult(console: ConsolePage): Promise<void> {
  const markup = '<img src=x>'
  await createTopicWith(console, 'ledger', [
    { value: '{"id":9223372036854775807,"note":"=1+1"}' },
    { value: `{"id":-5,"note":"${markup}"}` },
    { value: '{"id":9007199254740993}' },
  ])
  await run(console, 'SELECT id, id * 0.01 AS part, note, [id] AS list FROM ledger ORDER BY _kafka_offset')
  await showsResult(console, [
    ['9223372036854775807', '92233720368547758.07', '=1+1', '[9223372036854775807]'],
    ['-5', '-0.05', markup, '[-5]'],
    ['9007199254740993', '90071992547409.93', 'null', '[9007199254740993]'],
  ])
  equal(
    (await console.exported('JSON lines')).split('\n'),
    [
      '{"id":9223372036854775807,"part":92233720368547758.07,"note":"=1+1","list":[9223372036854775807]}',
      `{"id":-5,"part":-0.05,"note":"${markup}","list":[-5]}`,
      '{"id":9007199254740993,"part":90071992547409.93,"note":null,"list":[9007199254740993]}',
      '',
    ],
    'the JSON lines',
  )
  equal(
    (await console.exported('CSV')).split('\r\n'),
    [
      '\ufeff"id","part","note","list"',
      `"'9223372036854775807","'92233720368547758.07","'=1+1","[9223372036854775807]"`,
      `-5,-0.05,"${markup}","[-5]"`,
      `"'9007199254740993","'90071992547409.93",,"[9007199254740993]"`,
      '',
    ],
    'the CSV',
  )
  await run(console, "SELECT repeat('x', 5000) || 'END' AS long")
  await showsResult(console, [[`${'x'.repeat(200)}…`]])
  await console.press('Row 1')
  equal(await console.page.locator('.whole dd').innerText(), `${'x'.repeat(5000)}END`, 'the whole value')
}

async function truncated(console: ConsolePage): Promise<void> {
  await run(console, 'SELECT range AS n FROM range(10001)')
  await console.shows('The result is truncated after 10,000 rows')
  await console.press('Last')
  await showsResult(
    console,
    Array.from({ length: 100 }, (_, i) => [String(9900 + i)]),
  )
  equal((await console.exported('JSON lines')).trimEnd().split('\n').length, 10_000, 'the exported rows')
}

/** Lines have a colour, whereas the grid and the labels are grey. */
const HAS_LINE_IN_MIDDLE = `(() => {
  const canvas = document.querySelector('.chart canvas')
  const { data } = canvas.getContext('2d').getImageData(canvas.width / 2, 0, 2, canvas.height)
  return data.some((red, i) => i % 4 === 0 && data[i + 3] > 100 && Math.abs(red - data[i + 2]) > 60)
})()`

async function chart({ open, cluster }: ConsoleFixture): Promise<void> {
  const viewport = { width: 390, height: 800 }
  const console = await open(cluster.httpPort(1), { viewport, colorScheme: 'dark', timezoneId: 'Asia/Tokyo' })
  const { page } = console
  const minute = "TIMESTAMPTZ '2026-01-01' + to_minutes(range // 2)"
  await run(console, `SELECT ${minute} AS t, ['even', 'odd'][range % 2 + 1] AS parity, range AS n FROM range(20)`)
  await page.getByRole('img', { name: 'Chart of even, odd over time' }).locator('canvas').waitFor()
  const legend = await page.locator('.legend > *').allTextContents()
  equal(legend, ['even18', 'odd19', '2026-01-01 00:09:00 UTC'], 'the legend')
  equal(await page.evaluate('document.documentElement.scrollWidth'), viewport.width, "the page's width")
  await console.same(
    'whether a line crosses the middle',
    async () => true,
    () => page.evaluate<boolean>(HAS_LINE_IN_MIDDLE),
  )
  await run(console, "SELECT TIMESTAMPTZ '2026-01-01' + to_minutes(m) AS t, 5 AS gap FROM unnest([0, 1, 51, 52]) u(m)")
  await page.getByRole('img', { name: 'Chart of gap over time' }).locator('canvas').waitFor()
  await console.same(
    'whether a line crosses the gap',
    async () => false,
    () => page.evaluate<boolean>(HAS_LINE_IN_MIDDLE),
  )
  await run(console, 'SELECT 1 AS n')
  await showsResult(console, [['1']])
  equal(await page.locator('.chart').count(), 0, 'charts of a result without a time')
  equal(console.complaints(), [], 'complaints of the page')
  await page.close()
}

async function cancel(console: ConsolePage): Promise<void> {
  // A user runs one query at a time, so another one is refused for as long as the page's query runs.
  const isBusy = (wanted: boolean) =>
    console.same(
      'whether a query is running',
      async () => wanted,
      () =>
        console.api('/sql', 'POST', { query: 'SELECT 1' }).then(
          () => false,
          (error: unknown) => {
            if (String(error).includes('TOO_MANY_QUERIES')) return true
            throw error
          },
        ),
    )
  const startEndless = async (): Promise<void> => {
    await Promise.all([console.page.waitForRequest((request) => request.method() === 'POST'), run(console, ENDLESS)])
    await console.shows('Running… 1 s')
    await isBusy(true)
  }
  await startEndless()
  await console.press('Cancel')
  await console.shows('The query was cancelled')
  await isBusy(false)
  await startEndless()
  await console.go('topics')
  await isBusy(false)
}

const ENDLESS = 'SELECT sum(hash(range)) FROM range(1000000000000000)'

async function errors(console: ConsolePage): Promise<void> {
  const failsWith = (text: string) => console.page.getByRole('alert').filter({ hasText: text }).waitFor()
  await createTopicWith(console, 'prices', [{ value: '{"amount":3}' }])
  await run(console, 'SELECT amuont + 1 FROM prices')
  await failsWith('amuont')
  await run(console, 'SELECT * FROM pricse')
  await failsWith('pricse')
  equal(console.complaints(/status of 40[04]/), [], 'complaints of the page')
  await console.fill('Column types', 'amount')
  await run(console, 'SELECT amount FROM prices')
  await failsWith('Write column types as NAME=TYPE')
  await console.fill('Column types', 'amount=DECIMAL(10,2)')
  await console.press('Run')
  await showsResult(console, [['3.00']])
  await console.fill('Column types', '')
}

async function warnings({ console, cluster }: ConsoleFixture): Promise<void> {
  const topic = 'undecided'
  await createTopicWith(console, topic, [{ value: '{"id":1}' }])
  await withClusterAt(nodeEnv(), cluster.bootstrap(), async (client) => {
    const producer = new TransactionalProducer(client, { transactionalId: topic, transactionTimeoutMs: 60_000 })
    await producer.init()
    await producer.begin()
    // The value names a schema that the registry lacks.
    await producer.send({ topic, key: null, value: Buffer.from([0, 0, 1, 2, 3, 2]) })
    await run(console, `SELECT id FROM ${topic} ORDER BY _kafka_offset, _kafka_error`)
    await showsResult(console, [['1']])
    await console.shows('leaves out: undecided partition 0 from offset 1.')
    await producer.commit()
  })
  await console.same(
    'the held-back partitions',
    async () => [],
    async () => (await console.api<{ partitions: unknown }>(`/topics/${topic}/transactions`)).partitions,
  )
  await console.press('Run')
  await showsResult(console, [['1'], ['null']])
  await console.page.getByText('1 record could not be decoded').click()
  await console.page.getByRole('link', { name: 'undecided partition 0, offset 1' }).click()
  await console.page.getByRole('button', { name: 'Message 1 of partition 0' }).waitFor()
}

function disabled(bench: ConsoleFixture): Promise<void> {
  const settings = [...SASL_WITH_ACLS_SETTINGS, 'super.users=User:admin']
  return withSecuredConsole(bench, { name: 'without-sql', secret: 'admin:right', settings }, async (console) => {
    await console.fill('User', 'admin')
    await console.fill('Password', 'right')
    await console.page.getByRole('dialog').getByRole('button', { name: 'Log in', exact: true }).click()
    for (const [place, command] of Object.entries({ query: 'chronik sql', 'messages/any/search': 'chronik search' })) {
      await console.go(place)
      await console.shows(`chronik.sql.enable=true. The command ${command} works`)
      check((await console.page.locator('main').getByRole('button').count()) === 0, `${place} offers to run a query`)
    }
  })
}
