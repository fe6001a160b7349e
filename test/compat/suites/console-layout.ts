// Tests what the console shows and what it folds away: the message filters, the menu, and the axes of charts.

import type { StatsHistory } from '../../../console/api/types.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

export function layoutTests(bench: ConsoleFixture): readonly Test[] {
  const test = (
    name: string,
    [width, height]: [number, number],
    use: (console: ConsolePage) => Promise<void>,
  ): Test => ({
    name: `layout: ${name}`,
    run: async () => {
      const console = await bench.open(bench.cluster.httpPort(1), { viewport: { width, height } })
      try {
        await use(console)
        equal(await console.page.evaluate('document.documentElement.scrollWidth'), width, "the page's width")
        equal(console.complaints(), [], 'complaints of the page')
      } finally {
        await console.page.close()
      }
    },
  })
  return [
    test('rare filters are shown on demand, and active ones always', [360, 740], filters),
    test('the menu has groups, and scrolls in a low window', [1280, 500], menuGroups),
    test('the whole menu fits a window of 700 px', [1280, 700], wholeMenu),
    test('the menu at phone width, by keyboard', [360, 740], phoneMenu),
    test('the axis of a chart covers an old peak, and a single value is drawn', [1280, 860], axes),
  ]
}

const COMMON = ['Start from', 'Partition', 'Key', 'Find text in messages']

async function filters(console: ConsolePage): Promise<void> {
  const { page } = console
  const fields = page.locator('main :is(input, select):visible')
  const labels = async (): Promise<unknown[]> =>
    Promise.all((await fields.all()).map((field) => field.getAttribute('aria-label')))
  const showsMore = (...more: string[]) => console.same('the filters', labels, async () => [...COMMON, ...more])
  await console.api('/topics', 'POST', { name: 'folded', partitions: 1 })
  await console.go('messages/folded')
  await showsMore()
  await console.press('More filters')
  await console.fill('Header value', 'web')
  await page.waitForURL(/headerValue=web/)
  await console.press('Fewer filters')
  await showsMore('Header name', 'Header value')
  await console.fill('Header value', '')
  await page.waitForURL((url) => !url.hash.includes('headerValue'))
  await page.keyboard.type('app')
  await page.waitForURL(/headerValue=app/)
  await console.press('Clear filters')
  await showsMore()
  const given = {
    'Header name': ['headerKey', 'a'],
    'JSON field': ['jsonPath', 'b'],
    'JSON field value': ['jsonValue', 'c'],
    'Search in': ['jsonIn', 'key'],
    'Isolation level': ['isolation', 'read_uncommitted'],
    'Key format': ['keyFormat', 'int64'],
    'Value format': ['valueFormat', 'hex'],
    'Protobuf subject': ['valueSchema', 'd'],
    'Protobuf message': ['valueMessage', 'E'],
  }
  for (const [label, [name, value]] of Object.entries(given)) {
    // Leave the view, so that it forgets which groups were shown.
    await console.go('nowhere')
    await console.shows('Page not found')
    await console.go(`messages/folded?${name}=${value}`)
    equal(await page.locator(`[aria-label="${label}"]:visible`).inputValue(), value, label)
  }
  await console.go('messages/folded?partition=7')
  await console.shows('folded has partition 0 alone')
  equal(await page.getByLabel('Partition').inputValue(), '7', 'a partition that does not exist')
  equal(console.complaints(/status of 404/), [], 'complaints of the page')
}

async function menuGroups(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.shows('3 of 3 nodes are up')
  const security = page.getByRole('list', { name: 'Security' }).getByRole('link')
  equal(await security.allInnerTexts(), ['Users', 'ACLs', 'Quotas'], 'a group')
  await page.keyboard.type('gx')
  await page.getByRole('heading', { name: 'Chaos reports', level: 1 }).waitFor()
  const isInSight = async (selector: string): Promise<boolean> => {
    const { y, height } = (await page.locator(selector).boundingBox())!
    return y + height <= page.viewportSize()!.height
  }
  const both = () => Promise.all(['.menu [aria-current]', '.rail-foot'].map(isInSight))
  await console.same('whether the current entry and the foot are in sight', both, async () => [true, true])
}

async function wholeMenu(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.shows('3 of 3 nodes are up')
  const menu = (await page.locator('.menu').boundingBox())!
  const last = (await page.locator('.menu a').last().boundingBox())!
  const foot = (await page.locator('.rail-foot').boundingBox())!
  check(last.y + last.height <= menu.y + menu.height, 'the last entry is cut off')
  check(foot.y - (menu.y + menu.height) >= 24, 'there is no room for the name of a user')
}

async function phoneMenu(console: ConsolePage): Promise<void> {
  const { page } = console
  const press = async (...keys: string[]): Promise<void> => {
    for (const key of keys) await page.keyboard.press(key)
  }
  const isFolded = () => page.locator('[aria-expanded=false]:focus', { hasText: 'Menu' }).waitFor()
  const links = page.locator('.menu a:visible')
  await console.shows('3 of 3 nodes are up')
  equal(await links.count(), 0, 'the entries of the folded menu')
  await press('Tab', 'Tab', 'Tab', 'Enter')
  await links.first().waitFor()
  equal(await links.count(), 18, 'the entries')
  for (const link of await links.all()) {
    const { x, y, width, height } = (await link.boundingBox())!
    check(x >= 0 && x + width <= 360 && y + height <= 740, `${await link.innerText()} is outside the screen`)
  }
  await press('Tab', 'Escape')
  await isFolded()
  await press('Enter', 'Tab', 'Tab', 'Enter')
  await page.getByRole('heading', { name: 'Topics', level: 1 }).waitFor()
  await isFolded()
}

/** Keeps the y-axis labels of each canvas's last drawing in its `data-labels`. A label that is cut off at the left is left out. */
const RECORD_LABELS = `{
  const { clearRect, fillText } = CanvasRenderingContext2D.prototype
  CanvasRenderingContext2D.prototype.clearRect = function (...args) {
    this.canvas.dataset.labels = ''
    clearRect.apply(this, args)
  }
  CanvasRenderingContext2D.prototype.fillText = function (text, x, y) {
    if (this.textAlign === 'right' && x >= this.measureText(text).width) this.canvas.dataset.labels += text + '|'
    fillText.call(this, text, x, y)
  }
}`

/** The grid and the labels are grey. */
const HAS_LATENCY_POINT = `(() => {
  const canvas = document.querySelector('[aria-label^="Produce latency"] canvas')
  const { data } = canvas.getContext('2d').getImageData(canvas.width / 4, 0, canvas.width / 2, canvas.height)
  return data.some((green, i) => i % 4 === 1 && data[i + 2] > 100 && data[i + 1] - green > 60)
})()`

async function axes(console: ConsolePage): Promise<void> {
  const { page } = console
  const { nodes, ...history } = await console.api<StatsHistory>('/stats/history')
  const last = nodes[0]!.samples.findLast((sample) => sample.up)!
  // Ten minutes of 12 B/s, with 22 kB/s in the second one. The counter is so high that the live samples look like a restart.
  const samples = Array.from({ length: 121 }, (_, i) => ({
    ...last,
    produceMs: { ...last.produceMs, p50: null, p99: i === 60 ? 500 : null },
    atMs: last.atMs - (120 - i) * 5000,
    producedBytes: 5 * (12 * i + 21_988 * Math.min(12, Math.max(0, i - 12))) + 1e12,
  }))
  const json = { ...history, nodes: [{ nodeId: last.nodeId, samples }] }
  await page.route('**/stats/history*', (route) => route.fulfill({ json }))
  await page.addInitScript(RECORD_LABELS)
  await page.reload()
  const labels = (): Promise<unknown> => page.locator('.chart canvas').first().getAttribute('data-labels')
  await console.shows(/peak 22 kB\/s/)
  await console.same('the throughput axis', labels, async () => '0 B/s|10 kB/s|20 kB/s|30 kB/s|')
  await console.same(
    'whether a single latency is drawn',
    () => page.evaluate(HAS_LATENCY_POINT),
    async () => true,
  )
  const sql = "SELECT TIMESTAMP '2026-01-01' + to_minutes(range) AS t, range * 1010 - 400 AS n FROM range(3)"
  await console.go(`query?sql=${encodeURIComponent(sql)}`)
  await console.press(/^Run/)
  await console.same("the axis of a query's chart", labels, async () => '-1K|0|1K|2K|')
}
