// Tests transactions and share groups in the console: records hidden by an open transaction, its abort, and the share group page.

import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ShareConsumer, type ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { check, equal } from '../clients/host.ts'
import type { ConsolePage } from '../console-page.ts'
import type { Test } from '../suite.ts'
import type { ConsoleFixture } from './console.ts'

export function transactionTests({ console, cluster }: ConsoleFixture): readonly Test[] {
  const withClient = (run: (console: ConsolePage, client: Cluster) => Promise<void>) => () =>
    withClusterAt(nodeEnv(), cluster.bootstrap(), (client) => run(console, client))
  return [
    { name: 'transactions: one holds back a topic, and is aborted', run: withClient(aborted) },
    { name: 'queues: records, configs, reset and delete', run: withClient(queue) },
  ]
}

async function aborted(console: ConsolePage, client: Cluster): Promise<void> {
  const { page } = console
  const transactionalId = '<i>billing</i>/1'
  const plain = (value: string) => console.api('/topics/invoices/records', 'POST', { value })
  await console.api('/topics', 'POST', { name: 'invoices', partitions: 1 })
  await plain('before')
  const producer = new TransactionalProducer(client, { transactionalId, transactionTimeoutMs: 600_000 })
  await producer.init()
  await producer.begin()
  await producer.send({ topic: 'invoices', key: null, value: Buffer.from('undecided') })
  await plain('behind')
  const listed = (wanted: readonly string[]) =>
    console.same(
      'the messages',
      async () => (await page.locator('main').innerText()).match(/\b(before|undecided|behind)\b/g),
      async () => wanted,
    )

  await console.go('messages/invoices')
  await console.shows('An open transaction holds back partition 0 from offset 1 on.')
  await page.getByLabel('Start from').selectOption('oldest')
  await listed(['before'])
  await console.press('More filters')
  await page.getByLabel('Isolation level').selectOption('read_uncommitted')
  await listed(['before', 'undecided', 'behind'])

  await console.go('transactions')
  await page.getByRole('link', { name: transactionalId }).click()
  await console.same(
    'the partitions of the transaction',
    () => console.rows('Partitions'),
    async () => [['invoices', '0', '1', '3', 'yes']],
  )
  await page.getByRole('link', { name: 'invoices' }).click()
  await console.same(
    'what holds the topic back',
    async () => (await console.rows('Held back partitions')).map((cells) => cells.toSpliced(3, 1)),
    async () => [['0', transactionalId, 'Ongoing', '1', '2', 'Abort']],
  )
  await console.press(/^Abort: /)
  await console.shows('The producer is fenced')
  await console.press('Abort transaction')
  await console.shows(`Aborted the transaction of ${transactionalId}.`)
  await page.getByRole('table', { name: 'Held back partitions' }).waitFor({ state: 'detached' })
  const committed = await producer.commit().then(
    () => true,
    () => false,
  )
  check(!committed, 'the fenced producer could commit')
  await console.go('messages/invoices?from=oldest')
  await listed(['before', 'behind'])
}

async function queue(console: ConsolePage, client: Cluster): Promise<void> {
  const { page } = console
  const add = (value: string) => console.api('/topics/jobs/records', 'POST', { value })
  await console.api('/topics', 'POST', { name: 'jobs', partitions: 1 })
  await console.api('/groups/workers/configs', 'PATCH', {
    set: { 'share.auto.offset.reset': 'earliest', 'share.record.lock.duration.ms': '60000' },
  })
  for (const value of ['a', 'b', 'c', 'd', 'e', 'f']) await add(value)
  const worker = new ShareConsumer(client, { groupId: 'workers', topics: ['jobs'], exact: true })
  const totals = (wanted: readonly number[]) =>
    console.same(
      'waiting, active, retrying, scheduled, dead',
      async () => (await console.rows('Queues'))[0]?.slice(2, 7).map(Number),
      async () => wanted,
    )
  try {
    const held: ShareConsumerRecord[] = []
    for (let i = 0; i < 60 && held.length < 3; i++) {
      held.push(...(await worker.poll(500, 3 - held.length)))
    }
    equal(held.length, 3, 'the records acquired')
    await worker.acknowledge(held[0]!, 'reject')
    await console.go('groups')
    await console.shows('share (queue)')
    await page.getByRole('link', { name: 'workers' }).click()
    await totals([3, 2, 0, 0, 0])
    await console.shows('1 message was archived without a dead letter.')
    equal((await console.rows('Members'))[0]?.at(-1), 'jobs 0', "the member's assignment")
    check(await page.getByRole('button', { name: 'Reset offsets' }).isDisabled(), 'reset is offered')
    await console.press('Edit share.delivery.count.limit')
    await console.fill('Value', '3')
    await console.press(/^Save$/)
    await console.same(
      'the overrides',
      () => page.getByText('group override').count(),
      async () => 3,
    )
  } finally {
    await worker.close()
  }
  await console.press('Reset offsets')
  await page.getByLabel('Reset to').selectOption('earliest')
  await console.shows('is delivered again, including accepted ones')
  await console.press(/^Reset$/)
  await totals([6, 0, 0, 0, 0])
  await console.press('Delete group')
  await console.press(/^Delete$/)
  await console.shows('Deleted group workers.')
  // The page may still poll the group while it is being deleted, which causes a 404.
  equal(console.complaints(/404/), [], 'complaints of the page')
}
