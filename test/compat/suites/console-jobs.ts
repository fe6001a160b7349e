// Tests the pages of queues in the console: their counts, settings, blocked keys and actions. The command line is the
// judge of every count and setting.

import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import type { QueueStatus, TopicDetail } from '../../../console/api/types.ts'
import { CHRONIK } from '../../../harness/paths.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

const MARKUP = '<img src=x onerror=alert(1)>'
const HOUR_MS = 3_600_000
const COUNTED = ['waiting', 'active', 'retrying', 'scheduled', 'repeating', 'dead'] as const
const ORDERED = { 'chronik.share.ordering': 'key', 'chronik.queue.backoff.ms': `${HOUR_MS}` }
const OWN_OPTIONS = [
  { key: 'chronik-attempts', value: '500' },
  { key: 'chronik-backoff', value: `fixed:${24 * HOUR_MS}` },
]

export function jobTests(fixture: ConsoleFixture): readonly Test[] {
  return Object.entries({
    "counts equal the command line's through a redrive, a cancellation and a failover": counts,
    "the settings that apply, and where each comes from, equal the command line's through a failover": settings,
    'the Back button returns to the group that was shown': otherGroup,
    'blocked keys, with their errors': blockedKeys,
    'a key is released although its job has its own options': release,
    'one dead job is redriven, errors of several lines unfold, and scheduled jobs have values': oneDeadJob,
    'priorities, progress, results and the pause': results,
    "with the keyboard alone, at a phone's width": keyboardOnPhone,
  }).map(([name, run]) => ({ name: `queues: ${name}`, timeoutMs: 150_000, run: () => run(fixture) }))
}

/** A queue and its workers, which use the HTTP API. */
class TestQueue {
  readonly #fixture: ConsoleFixture
  readonly name: string
  readonly group: string

  constructor(fixture: ConsoleFixture, name: string) {
    this.#fixture = fixture
    this.name = name
    this.group = `${name}-workers`
  }

  #post<T>(path: string, body: object): Promise<T> {
    return this.#fixture.console.api<T>(path, 'POST', body)
  }

  async create(configs: object, records: readonly object[]): Promise<this> {
    await this.#post('/topics', {
      name: this.name,
      partitions: 1,
      configs: { 'chronik.queue.enable': 'true', ...configs },
    })
    await this.#fixture.console.api(`/groups/${this.group}/configs`, 'PATCH', {
      set: { 'share.record.lock.duration.ms': '60000' },
    })
    await this.#post(`/topics/${this.name}/records/batch`, { records })
    return this
  }

  /** Returns the receipts. */
  async receive(limit: number): Promise<string[]> {
    const request = { topic: this.name, limit, waitMs: 20_000 }
    const { records } = await this.#post<{ records: { receipt: string }[] }>(`/groups/${this.group}/receive`, request)
    equal(records.length, limit, 'the received jobs')
    return records.map(({ receipt }) => receipt)
  }

  acknowledge(body: object): Promise<void> {
    return this.#post(`/groups/${this.group}/acknowledge`, body)
  }

  /** Fails the next jobs, each with its error. */
  async fail(how: 'release' | 'reject', errors: readonly string[]): Promise<void> {
    const receipts = await this.receive(errors.length)
    await this.acknowledge({
      [how]: receipts,
      errors: Object.fromEntries(receipts.map((receipt, i) => [receipt, errors[i]])),
    })
  }

  schedule(job: object): Promise<void> {
    return this.#post(`/topics/${this.name}/schedules`, { delayMs: HOUR_MS, value: '{}', ...job })
  }

  async byCommandLine(): Promise<QueueStatus> {
    return JSON.parse(await this.#describe('--json')) as QueueStatus
  }

  /** The cells of the table of settings that the command line prints. */
  async printedSettings(): Promise<string[][]> {
    const [, ...rows] = (await this.#describe()).split('\n\n')[1]!.trim().split('\n')
    return rows.map((row) => row.split(/ {2,}/))
  }

  async #describe(...options: string[]): Promise<string> {
    const bootstrap = this.#fixture.cluster.bootstrap()
    const words = ['queue', 'describe', this.name, '--group', this.group, ...options, '--bootstrap', bootstrap]
    return (await promisify(execFile)(CHRONIK, words)).stdout
  }
}

const jobsOf = (keys: string, more: object = {}) =>
  Array.from(keys, (key, n) => ({ key, value: `{"n":${n}}`, ...more }))

/** Waits until the table has these cells in the named columns. */
async function showsRows(
  console: ConsolePage,
  table: string,
  titles: readonly string[],
  wanted: readonly string[],
): Promise<void> {
  const seen = async (): Promise<string[]> => {
    const rows = console.page.getByRole('table', { name: table, exact: true }).locator('tbody tr')
    const cellsOf = titles.map((title) => rows.locator(`td[data-title="${title}"]`).allInnerTexts())
    const columns = await Promise.all(cellsOf)
    return columns[0]!.map((_, row) => columns.map((cells) => cells[row]?.replaceAll('\n', ' ').trim()).join(' | '))
  }
  await console.same(table, seen, async () => wanted)
}

const openState = (console: ConsolePage, title: string): Promise<void> =>
  console.page
    .getByRole('navigation', { name: 'States' })
    .getByRole('link', { name: new RegExp(`^${title}`) })
    .click()

async function act(console: ConsolePage, button: string, submit: string, notice: string | RegExp): Promise<void> {
  await console.page.getByRole('button', { name: button, exact: true }).first().click()
  await console.submit(submit)
  await console.shows(notice)
}

async function counts(fixture: ConsoleFixture): Promise<void> {
  const { console, cluster } = fixture
  const queue = await new TestQueue(fixture, 'emails').create(
    { 'chronik.queue.backoff.ms': `${HOUR_MS}` },
    jobsOf('abcdefg'),
  )
  await queue.fail('reject', ['x', 'y', 'z'])
  await queue.fail('release', ['later', 'later'])
  for (const id of ['s1', 's2', 's3', { base64: '/wA=' }]) await queue.schedule({ id })
  const agree = async (wanted: readonly number[]): Promise<void> => {
    const row = wanted.toSpliced(COUNTED.indexOf('repeating'), 1).join(' | ')
    for (const place of ['queues?search=emails', `groups/${queue.group}`]) {
      await console.go(place)
      await showsRows(console, 'Queues', ['Waiting', 'Active', 'Retrying', 'Scheduled', 'Dead'], [row])
    }
    await console.page.getByRole('table', { name: 'Queues' }).getByRole('link', { name: 'emails', exact: true }).click()
    const shown = async () => (await console.page.locator('.queue-states strong').allInnerTexts()).map(Number)
    await console.same('the counts', shown, async () => wanted)
    const { counts: printed } = await queue.byCommandLine()
    equal(
      COUNTED.map((state) => printed[state]),
      wanted,
      "the command line's counts",
    )
  }
  await agree([2, 0, 2, 4, 0, 3])

  await console.press('Redrive all')
  await console.shows('3 jobs will be sent.')
  await console.fill('Only where', 'n>0')
  const dialog = console.page.getByRole('dialog')
  check(await dialog.getByRole('button', { name: 'Redrive' }).isDisabled(), 'a redrive is offered without its preview')
  await dialog.getByRole('button', { name: 'Preview' }).click()
  await console.shows('2 jobs will be sent. 1 job does not meet the condition.')
  await console.submit('Redrive')
  await console.shows('Redrove 2 jobs.')
  await act(console, 'Redrive all', 'Redrive', 'Redrove 1 job.')
  await console.shows('No dead jobs')
  await openState(console, 'Scheduled')
  await act(console, 'Cancel: ff 00', 'Cancel the job', /Job ff 00 is cancelled\./i)
  await openState(console, 'Retrying')
  await act(console, 'Cancel: 0:3', 'Cancel the job', 'Job 0:3 is cancelled.')
  await agree([5, 0, 1, 3, 0, 0])

  const { leader } = (await console.api<TopicDetail>('/topics/emails')).partitionsDetail[0]!
  await console.go('')
  await cluster.kill(leader!)
  await cluster.start(leader!)
  await agree([5, 0, 1, 3, 0, 0])
  await showsRows(console, 'Retrying jobs', ['Job', 'Attempts', 'Error'], ['0:4 | 1 | later'])
  equal(console.complaints(/net::ERR_|50[34]/), [], 'complaints of the page')
}

async function settings(fixture: ConsoleFixture): Promise<void> {
  const { console, cluster } = fixture
  const configs = { 'chronik.queue.backoff.ms': '600000', 'chronik.queue.attempts': '100' }
  const queue = await new TestQueue(fixture, 'tuned').create(configs, jobsOf('a'))
  await queue.receive(1)
  await console.go(`groups/${queue.group}`)
  const valueOf = (name: string) =>
    console.page
      .locator('.configs li', { has: console.page.getByText(name, { exact: true }) })
      .locator('.value strong')
      .innerText()
  const names = ['chronik.share.retry.backoff.ms', 'share.delivery.count.limit', 'errors.deadletterqueue.topic.name']
  await console.same(
    "the group's configs",
    () => Promise.all(names.map(valueOf)),
    async () => ['600000', '100', 'dlq.tuned'],
  )

  const agree = async (attempts: string, backoffMs: number, tab = console): Promise<void> => {
    const printed = async () => (await queue.printedSettings()).map((cells) => cells.join(' | '))
    const shown = async () =>
      (await tab.rows('Settings')).map(([name, value, source, config]) =>
        [name, value!.replace(/ \(.*/, ''), source!.replace('the ', ''), config].join(' | '),
      )
    const first = [`attempts | ${attempts}`, `back-off | ${backoffMs} ms | topic | chronik.queue.backoff.ms`]
    await tab.same(
      'the first settings',
      async () => (await shown()).slice(0, first.length),
      async () => first,
    )
    await tab.same('the settings', shown, printed)
  }
  await console.go('queues/tuned')
  await agree('100 | topic | chronik.queue.attempts', 600_000)
  await console.api(`/groups/${queue.group}/configs`, 'PATCH', { set: { 'share.delivery.count.limit': '3' } })
  const ofGroup = '3 | group | share.delivery.count.limit'
  await agree(ofGroup, 600_000)

  // A setting changes while the queue's leader is down, so that node returns with a stale one.
  const { leader } = (await console.api<TopicDetail>('/topics/tuned')).partitionsDetail[0]!
  const survivor = await fixture.open(cluster.httpPort(leader === 1 ? 2 : 1))
  await survivor.go('queues/tuned')
  await console.go('')
  await cluster.kill(leader!)
  try {
    const change = ['topic', 'alter', 'tuned', '--config', 'chronik.queue.backoff.ms=700000']
    await promisify(execFile)(CHRONIK, [...change, '--bootstrap', cluster.bootstrap()])
    await agree(ofGroup, 700_000, survivor)
  } finally {
    await survivor.page.close()
    await cluster.start(leader!)
  }
  const returned = await fixture.open(cluster.httpPort(leader!))
  try {
    await returned.go('queues/tuned')
    await agree(ofGroup, 700_000, returned)
  } finally {
    await returned.page.close()
  }
  equal(console.complaints(/net::ERR_|50[34]/), [], 'complaints of the page')
}

async function otherGroup(fixture: ConsoleFixture): Promise<void> {
  const { console } = fixture
  const queue = await new TestQueue(fixture, 'fanout').create({}, jobsOf('abc'))
  await queue.acknowledge({ accept: await queue.receive(2) })
  const shows = (waiting: readonly string[]) => showsRows(console, 'Waiting jobs', ['Job'], waiting)
  await console.go('queues/fanout?state=waiting')
  await shows(['0:2'])
  await console.page.evaluate(`location.hash += '&group=push.other'`)
  await shows(['0:2', '0:1', '0:0'])
  await console.shows("the endpoint's file has its attempts and back-off, and no process runs it")
  await console.page.goBack()
  await shows(['0:2'])
}

async function blockedKeys(fixture: ConsoleFixture): Promise<void> {
  const { console } = fixture
  const queue = await new TestQueue(fixture, 'accounts').create(ORDERED, jobsOf('abcabbc'))
  await queue.fail('release', ['account a is frozen', MARKUP])
  for (let i = 0; i < 2; i++) await queue.acknowledge({ accept: await queue.receive(1) })
  await console.go('queues?search=accounts')
  await showsRows(console, 'Queues', ['Status'], ['2 keys blocked'])
  await console.go('queues/accounts')
  const wanted = [`b | 2 | 0:1 | ${MARKUP}`, 'a | 1 | 0:0 | account a is frozen']
  await showsRows(console, 'Blocked keys', ['Key', 'Jobs behind', 'Blocked by', 'Error'], wanted)
  equal(await console.page.locator('main :is(img, .mark.good)').count(), 0, 'elements from markup, and green marks')
  const overlaps = `[...document.querySelectorAll('td')].some((cell) => cell.scrollWidth > cell.clientWidth + 1)`
  equal(await console.page.evaluate(overlaps), false, 'cells that overlap')
  const printed = (await queue.byCommandLine()).blocking.map(({ key, behind, id, error }) =>
    [key !== null && 'text' in key && key.text, behind, id, error].join(' | '),
  )
  equal(printed, wanted, "the command line's blocked keys")
}

async function release(fixture: ConsoleFixture): Promise<void> {
  const { console } = fixture
  const queue = await new TestQueue(fixture, 'stubborn').create(ORDERED, jobsOf('abab', { headers: OWN_OPTIONS }))
  await queue.fail('release', ['bad data', 'an outage'])
  await console.go('queues/stubborn')
  await act(console, 'Give up: 0:0', 'Give up', 'Job 0:0 is given up.')
  await queue.acknowledge({ accept: await queue.receive(1) })
  await act(console, 'Retry now: 0:1', 'Retry now', 'Job 0:1 is due now.')
  for (let i = 0; i < 2; i++) await queue.acknowledge({ accept: await queue.receive(1) })
  await console.page.getByRole('table', { name: 'Blocked keys' }).waitFor({ state: 'detached' })
  await openState(console, 'Dead')
  await showsRows(console, 'Dead jobs', ['Job', 'Key', 'Error'], ['0:0 | a | Given up by an operator: bad data'])
}

async function oneDeadJob(fixture: ConsoleFixture): Promise<void> {
  const { console } = fixture
  const queue = await new TestQueue(fixture, 'hooks').create({}, [{ value: 'same' }, { value: 'same' }])
  await queue.fail('reject', ['Error: refused\n    at send (hook.js:7)\n    at run (worker.js:9)', 'other'])
  await queue.schedule({ id: `${MARKUP}\u202e`, value: 'a reminder' })
  await queue.schedule({
    id: 'yearly',
    key: 'ada',
    delayMs: undefined,
    repeat: { pattern: '0 9 29 2 *', tz: 'Asia/Tokyo' },
  })
  await console.go('queues/hooks')
  await showsRows(
    console,
    'Dead jobs',
    ['Job', 'Value', 'Error'],
    ['0:0 | same | Error: refused', '0:1 | same | other'],
  )
  await console.page.getByText('Error: refused').click()
  equal(
    await console.page.locator('.job-error pre').innerText(),
    '    at send (hook.js:7)\n    at run (worker.js:9)',
    'the trace',
  )
  await act(console, 'Redrive: 0:1', 'Redrive', 'Redrove 1 job.')
  await showsRows(console, 'Dead jobs', ['Job'], ['0:0'])
  await openState(console, 'Waiting')
  await showsRows(console, 'Waiting jobs', ['Job', 'Value'], ['0:2 | same'])
  await openState(console, 'Repeating')
  await showsRows(console, 'Repeating jobs', ['Job', 'Repeats'], ['yearly | 0 9 29 2 * (Asia/Tokyo)'])
  await console.page.getByRole('button', { name: 'Cancel: yearly' }).click()
  await console.shows(/It has the key ada, and is due at/)
  await console.page.keyboard.press('Escape')
  await openState(console, 'Scheduled')
  await showsRows(console, 'Scheduled jobs', ['Value'], ['a reminder', '{}'])
  equal(await console.page.locator('main img').count(), 0, 'elements from markup')
  await console.fill('Job ID', 'absent')
  await console.page.keyboard.press('Enter')
  await console.shows('No pending job has this ID')
}

async function results(fixture: ConsoleFixture): Promise<void> {
  const { console } = fixture
  const urgent = { value: 'urgent', headers: [{ key: 'chronik-priority', value: '7' }] }
  const queue = await new TestQueue(fixture, 'reports').create({ 'chronik.queue.results': 'true' }, [
    ...jobsOf('ab'),
    urgent,
  ])
  const [done] = await queue.receive(2)
  await queue.acknowledge({ accept: [done], results: { [done!]: [MARKUP] } })
  await console.go('queues/reports?state=completed')
  await showsRows(console, 'Completed jobs', ['Job', 'Result', 'Attempts'], [`0:0 | ["${MARKUP}"] | 1`])
  await console.api(`/groups/${queue.group}/jobs/progress`, 'POST', {
    topic: 'reports',
    partition: 0,
    offset: 1,
    progress: 40,
  })
  await openState(console, 'Waiting')
  await showsRows(console, 'Waiting jobs', ['Value', 'Priority'], ['urgent | 7'])
  await openState(console, 'Active')
  await showsRows(console, 'Active jobs', ['Job', 'Progress'], ['0:1 | 40'])
  await act(console, 'Cancel: 0:1', 'Cancel the job', 'No active jobs')
  await act(console, 'Pause', 'Pause the queue', 'This queue is paused, so its workers get no jobs.')
  equal((await queue.byCommandLine()).paused, true, 'the pause on the command line')
  await act(console, 'Resume', 'Resume the queue', 'Queue reports is resumed.')
}

async function keyboardOnPhone(fixture: ConsoleFixture): Promise<void> {
  const queue = await new TestQueue(fixture, 'handheld').create(ORDERED, jobsOf('aa'))
  await queue.fail('release', [`a long error ${'x'.repeat(200)}`])
  const phone = await fixture.open(fixture.cluster.httpPort(1), { viewport: { width: 360, height: 740 } })
  const { page } = phone
  const enter = async (name: RegExp): Promise<void> => {
    const focused = () => page.evaluate('document.activeElement.ariaLabel ?? document.activeElement.innerText')
    for (let presses = 0; !name.test(String(await focused())); presses++) {
      check(presses < 80, `the Tab key does not reach ${name}`)
      await page.keyboard.press('Tab')
    }
    await page.keyboard.press('Enter')
  }
  const overflows = () =>
    page.evaluate(
      `[document.documentElement, ...document.querySelectorAll('.scroll, main')].some((e) => e.scrollWidth > e.clientWidth)`,
    )
  try {
    await phone.go('queues/handheld')
    await page.getByRole('table', { name: 'Retrying jobs' }).waitFor()
    equal(await overflows(), false, 'scrolling sideways')
    await enter(/^Give up: 0:0$/)
    await page.getByRole('dialog').waitFor()
    await enter(/^Give up$/)
    await phone.shows('Job 0:0 is given up.')
    await enter(/^Dead\s/)
    await page.getByRole('table', { name: 'Dead jobs' }).waitFor()
    equal(await overflows(), false, 'scrolling sideways')
    await enter(/^Redrive: 0:0$/)
    await phone.shows('1 job will be sent.')
    await enter(/^Redrive$/)
    await phone.shows('No dead jobs')
    equal(phone.complaints(), [], 'complaints of the page')
  } finally {
    await page.close()
  }
}
