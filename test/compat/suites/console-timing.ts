// Tests the console's timers with a fake clock: a timer must never undo something that happened after it was set.

import { equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

/** Long enough for the page to render, but shorter than any of the console's timers. */
const FRAMES_MS = 100

export function timingTests(bench: ConsoleFixture): readonly Test[] {
  const test = (name: string, topic: string, use: Use): Test => ({ name, run: () => withStillClock(bench, topic, use) })
  return [
    test("a confirmation is not cleared by the previous one's timer", 'confirmed', confirmations),
    test('typing does not undo a later choice', 'typed', laterChoice),
    test('typing does not navigate back to a view that the user has left', 'left', leftView),
    test('typing does not overwrite a link that the user has just followed', 'overtaken', pendingNavigation),
    test('the search fields follow the URL', 'followed', followedAddress),
  ]
}

type Use = (console: ConsolePage, topic: string) => Promise<void>

/** Runs `use` on the messages view of a new topic, with a paused clock that the test advances. */
async function withStillClock(bench: ConsoleFixture, topic: string, use: Use): Promise<void> {
  const console = await bench.open(bench.cluster.httpPort(1))
  const { page } = console
  try {
    await console.api('/topics', 'POST', { name: topic, partitions: 1 })
    await page.clock.install()
    await console.go(`messages/${topic}`)
    await page.reload()
    await console.shows('There are no messages here')
    await page.clock.pauseAt(Date.now() + 60_000)
    await use(console, topic)
    equal(console.complaints(), [], 'complaints of the page')
  } finally {
    await page.close()
  }
}

async function confirmations(console: ConsolePage): Promise<void> {
  const { clock } = console.page
  const said = (): Promise<string | null> => console.page.locator('.toast').textContent()
  const write = async (offset: number): Promise<string> => {
    await console.press('Produce message')
    await clock.runFor(FRAMES_MS)
    await console.press(/^Produce$/)
    const text = `Produced to partition 0 at offset ${offset}.`
    await console.shows(text)
    return text
  }
  await write(0)
  await clock.runFor(3000)
  const second = await write(1)
  // Jump ahead, so that the first confirmation's timer fires before the page renders again.
  await clock.fastForward(4000)
  equal(await said(), second, 'the confirmation after four seconds')
  await clock.runFor(3000)
  equal(await said(), '', 'the confirmation after seven seconds')
}

async function laterChoice(console: ConsolePage, topic: string): Promise<void> {
  const { page } = console
  await console.fill('Key', 'k')
  await page.clock.runFor(FRAMES_MS)
  await page.getByLabel('Start from').selectOption('oldest')
  await console.fill('Find text in messages', 'v')
  await page.clock.runFor(1000)
  equal(await placeOf(console), `#/messages/${topic}?from=oldest&key=k&contains=v`, 'the address')
}

async function leftView(console: ConsolePage): Promise<void> {
  const { page } = console
  await console.fill('Key', 'k')
  await page.clock.runFor(FRAMES_MS)
  await console.go('events')
  await page.getByRole('heading', { name: 'Events', level: 1 }).waitFor()
  await page.clock.fastForward(1000)
  equal(await placeOf(console), '#/events', 'the address')
}

/** A timer can fire after a link has changed the URL, and before the browser dispatches `hashchange`. */
async function pendingNavigation(console: ConsolePage, topic: string): Promise<void> {
  const { page } = console
  const link = `#/messages/${topic}?key=linked`
  await console.fill('Key', 'typed')
  await page.clock.runFor(FRAMES_MS)
  await page.evaluate(`history.pushState(null, '', '${link}')`)
  await page.clock.runFor(1000)
  await page.evaluate(`dispatchEvent(new HashChangeEvent('hashchange'))`)
  await page.clock.runFor(1000)
  equal(await placeOf(console), link, 'the address')
}

async function followedAddress(console: ConsolePage, topic: string): Promise<void> {
  const { page } = console
  await console.fill('Key', 'typed')
  await page.clock.runFor(1000)
  await console.go(`messages/${topic}?key=linked`)
  await console.same(
    'the key',
    () => page.getByLabel('Key', { exact: true }).inputValue(),
    async () => 'linked',
  )
}

function placeOf({ page }: ConsolePage): Promise<string> {
  return page.evaluate<string>('location.hash')
}
