// Tests a queue's page in the console: its four counts, cancelling a scheduled job, and redriving dead jobs after a preview.

import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

const MARKUP = '<img src=x onerror=alert(1)>'

export function jobTests({ console }: ConsoleFixture): readonly Test[] {
  return [
    { name: 'jobs: waiting, active, scheduled and dead, with cancel and redrive', run: () => jobs(console) },
    { name: 'queues: active, retrying and repeating jobs, and the errors of dead ones', run: () => queues(console) },
    { name: 'queues: completed jobs with their results', run: () => results(console) },
  ]
}

/** Leaves two waiting jobs, one active, two scheduled and three dead. */
async function fillQueue(console: ConsolePage): Promise<void> {
  await console.api('/topics', 'POST', { name: 'emails', partitions: 1 })
  await console.api('/topics', 'POST', {
    name: 'dlq.emails',
    configs: { 'errors.deadletterqueue.group.enable': 'true' },
  })
  await console.api('/groups/mailers/configs', 'PATCH', {
    set: {
      'errors.deadletterqueue.topic.name': 'dlq.emails',
      'errors.deadletterqueue.copy.record.enable': 'true',
      'share.record.lock.duration.ms': '60000',
    },
  })
  const records = [MARKUP, 'b@example.com', 'c@example.com', 'd', 'e', 'f'].map((to, n) => ({
    key: `user-${n}`,
    value: JSON.stringify({ n, to }),
  }))
  await console.api('/topics/emails/records/batch', 'POST', { records })
  const received = await console.api<{ records: { receipt: string }[] }>('/groups/mailers/receive', 'POST', {
    topic: 'emails',
    limit: 4,
    waitMs: 20_000,
  })
  await console.api('/groups/mailers/acknowledge', 'POST', {
    reject: received.records.slice(0, 3).map(({ receipt }) => receipt),
  })
  await console.api('/topics/emails/schedules', 'POST', {
    id: `${MARKUP}\u202e`,
    delayMs: 3_600_000,
    key: 'user-7',
    value: '{}',
  })
  await console.api('/topics/emails/schedules', 'POST', { id: { base64: '/wA=' }, delayMs: 7_200_000, value: '{}' })
}

async function jobs(console: ConsolePage): Promise<void> {
  const { page } = console
  const totals = (wanted: readonly number[]) =>
    console.same(
      'waiting, active, scheduled, dead',
      async () => (await page.locator('.totals strong').allInnerTexts()).slice(0, 4).map(Number),
      async () => wanted,
    )
  await fillQueue(console)
  await console.go('groups/mailers')
  await totals([2, 1, 2, 3])
  check((await console.rows('Scheduled jobs'))[0]![1]!.startsWith(MARKUP), 'the id is not shown as text')
  check(
    (await console.rows('Dead jobs')).some((cells) => cells[3]!.includes(MARKUP)),
    'the value is not shown as text',
  )
  equal(await page.locator('main img').count(), 0, 'elements from markup')

  await console.press(/^Cancel: ff 00/i)
  await console.submit('Cancel the job')
  await console.shows(/Job ff 00 is cancelled\./i)
  await totals([2, 1, 1, 3])
  await console.fill('Job ID', 'absent')
  await page.keyboard.press('Enter')
  await console.shows('No pending job has this ID')

  await console.press('Redrive')
  await console.shows('3 jobs will be sent.')
  await console.fill('Only where', 'n>0')
  const dialog = page.getByRole('dialog')
  check(await dialog.getByRole('button', { name: 'Redrive' }).isDisabled(), 'a redrive is offered without its preview')
  await dialog.getByRole('button', { name: 'Preview' }).click()
  await console.shows('2 jobs will be sent. 1 job does not meet the condition.')
  await totals([2, 1, 1, 3])
  await console.submit('Redrive')
  await console.shows('Redrove 2 jobs.')
  await totals([4, 1, 1, 1])
}

async function queues(console: ConsolePage): Promise<void> {
  const configs = { 'chronik.queue.enable': 'true', 'chronik.queue.backoff.ms': '60000' }
  for (const name of ['hooks', 'unread']) {
    await console.api('/topics', 'POST', { name, partitions: 1, configs })
    await console.api(`/topics/${name}/records/batch`, 'POST', {
      records: ['runs', 'waits', 'dies'].map((value) => ({ value })),
    })
  }
  const request = { topic: 'hooks', limit: 3, waitMs: 20_000 }
  const { records } = await console.api<{ records: { receipt: string }[] }>('/groups/callers/receive', 'POST', request)
  const [, waits, dies] = records.map(({ receipt }) => receipt)
  await console.api('/groups/callers/acknowledge', 'POST', {
    release: [waits],
    reject: [dies],
    errors: { [dies!]: MARKUP },
  })
  await console.api('/topics/hooks/schedules', 'POST', {
    id: 'yearly',
    value: '{}',
    repeat: { pattern: '0 9 29 2 *', tz: 'Asia/Tokyo' },
  })
  const shows = (label: string, from: number, to: number, wanted: readonly string[]) =>
    console.same(
      label,
      async () => (await console.rows(label)).map((cells) => cells.slice(from, to).join(' ')),
      async () => wanted,
    )
  await console.go('queues')
  await shows('Queues', 0, 3, ['hooks callers 0', 'unread none 3'])
  await console.page.getByRole('row', { name: 'hooks' }).locator('.mark').waitFor()
  await console.page.getByRole('link', { name: 'hooks' }).click()
  await shows('Active jobs', 0, 3, ['hooks-0@0 runs 1'])
  await shows('Retrying jobs', 0, 3, ['hooks-0@1 waits 1'])
  await shows('Repeating jobs', 1, 4, ['yearly hooks 0 9 29 2 * (Asia/Tokyo)'])
  await shows('Dead jobs', 3, 6, [`dies 1 ${MARKUP}`])
  const { page } = console
  for (const [action, state] of [
    ['Pause', 'paused'],
    ['Resume', 'running'],
  ] as const) {
    await page.getByRole('button', { name: action, exact: true }).click()
    await page.getByRole('button', { name: `${action} the queue` }).click()
    await shows('Groups', 6, 7, [state])
  }
  await page.getByRole('row', { name: 'hooks-0@0' }).getByRole('button', { name: 'Cancel' }).click()
  await page.getByRole('button', { name: 'Cancel the job' }).click()
  await page.getByText('No active jobs').waitFor()
}

async function results(console: ConsolePage): Promise<void> {
  const configs = { 'chronik.queue.enable': 'true', 'chronik.queue.results': 'true' }
  await console.api('/topics', 'POST', { name: 'reports', partitions: 1, configs })
  await console.api('/topics', 'POST', {
    name: 'dlq.reports',
    configs: { 'errors.deadletterqueue.group.enable': 'true' },
  })
  await console.api('/topics/reports/records/batch', 'POST', { records: [{ value: '1' }] })
  const request = { topic: 'reports', waitMs: 20_000 }
  const { records } = await console.api<{ records: { receipt: string }[] }>('/groups/reports/receive', 'POST', request)
  const { receipt } = records[0]!
  await console.api('/groups/reports/acknowledge', 'POST', { accept: [receipt], results: { [receipt]: [MARKUP] } })
  await console.go('queues/reports')
  await console.same(
    'Completed jobs',
    async () => (await console.rows('Completed jobs')).map((cells) => cells.slice(0, 3).join(' ')),
    async () => [`0:0 ["${MARKUP}"] 1`],
  )
}
