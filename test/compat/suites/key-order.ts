// Twenty workers of five kinds take the records of 1,000 keys, in every codec, from an ordered queue on three nodes. They release and
// reject records, are suspended until their locks expire, and are killed, as are the nodes. The order is judged by the workers' own
// reports and the dead letters. COMPAT_ORDER_KILLS says how many nodes are killed (default 6).

import { sleep } from '#commands/testbed/processes/process.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { CODECS } from '#foundation/records/codecs.ts'
import { check } from '../clients/host.ts'
import { DEAD_LETTERS, GROUP, GroupFixture, recordKey, TIMEOUT_MS, TOPIC } from '../groups/trial.ts'
import { assertNoViolations, orderViolations, recordKeysWithEvent, unfinishedRecords } from '../groups/verdicts.ts'
import type { Library, Worker } from '../groups/workers.ts'
import type { Suite, SuiteContext } from '../suite.ts'

const LIBRARIES: readonly Library[] = ['chronik-queue', 'java', 'http', 'franz-go', 'librdkafka']
const KEYS = 1000
const BATCH_RECORDS = 50
const BATCH_EVERY_MS = 250
/** One record of each batch has the hot key, up to this many. Each of them takes a worker's whole round. */
const HOT_RECORDS = 150
const LOCK_MS = 4000
const ROUND_MS_MAX = 60_000

export const keyOrderSuite: Suite = {
  name: 'key-order',
  needs: ['java', 'python-newest', 'go'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const kills = Number(process.env['COMPAT_ORDER_KILLS'] ?? 6)
    check(Number.isInteger(kills) && kills >= 1, 'COMPAT_ORDER_KILLS must be a whole number of at least 1')
    return [
      {
        name: 'without the config, the check finds records that overtake others',
        run: async () => {
          const overtaking = await runTrial(context, { ordering: 'none', workers: LIBRARIES.length, kills: 1 })
          check(overtaking.length > 0, 'the check found nothing')
        },
      },
      {
        name: 'no record starts before the previous one of its key has finished, and none is lost',
        run: async () => assertNoViolations(await runTrial(context, { ordering: 'key', workers: 20, kills })),
      },
    ].map((test) => ({ ...test, timeoutMs: kills * ROUND_MS_MAX + 4 * TIMEOUT_MS }))
  },
}

/** Throws if a record is lost. Returns the violations of the order. */
async function runTrial(
  context: SuiteContext,
  { ordering, workers: count, kills }: { ordering: string; workers: number; kills: number },
): Promise<string[]> {
  const trial = await GroupFixture.open(context, `key-order-${ordering}`, 1, {
    'chronik.queue.enable': 'true',
    'chronik.queue.backoff.ms': '100',
    'chronik.share.ordering': ordering,
  })
  const { cluster, workers, nodes } = trial
  const configs = { 'errors.deadletterqueue.group.enable': 'true', 'message.timestamp.type': 'LogAppendTime' }
  await createTopic(cluster, { name: DEAD_LETTERS, partitions: 1, replicationFactor: 3, configs })
  await alterConfig(cluster, { type: 'group', name: GROUP }, { 'share.record.lock.duration.ms': `${LOCK_MS}` })
  for (let i = 0; i < count; i++) workers.start(LIBRARIES[i % LIBRARIES.length]!, 'share')
  const stop = new AbortController()
  context.afterSuite(async () => stop.abort())
  const [produced] = await Promise.all([produce(trial, stop.signal), disturb().finally(() => stop.abort())])

  async function disturb(): Promise<void> {
    const hasAccepted = (library: Library): boolean =>
      workers.events.some(({ worker, type }) => type === 'accepted' && worker.startsWith(library))
    await trial.until('each kind of worker to accept a record', () => LIBRARIES.every(hasAccepted))
    for (let round = 0; round < kills; round++) {
      await workers.pause(await holderOfRecords(trial, LIBRARIES[round % LIBRARIES.length]!), 1.5 * LOCK_MS)
      await workers.replace(await holderOfRecords(trial, LIBRARIES[(round + 2) % LIBRARIES.length]!))
      // Every other kill is that of the queue's leader. The rest go round, and so reach the coordinators.
      await cluster.refresh([TOPIC])
      const leader = cluster.topic(TOPIC)!.partitions[0]!.leader
      await trial.crash(round % 2 === 0 && leader >= 0 ? leader : nodes.ids[round % nodes.ids.length]!)
    }
  }

  await trial.untilShareGroupHasNoLag(1)
  await Promise.all(workers.running.map((worker) => workers.stop(worker)))
  const records = await trial.readRecords({ topic: TOPIC, partition: 0 })
  const deadLetters = await trial.readDeadLetterTimes()
  assertNoViolations(unfinishedRecords(produced, workers.events, new Set(deadLetters.keys())))
  const violations = orderViolations(records, workers.events, deadLetters)
  const deliveries = workers.events.filter(({ type }) => type === 'read').length
  console.log(
    `        ${produced.length} records, ${deliveries} deliveries, ${recordKeysWithEvent('accepted', workers.events).size} ` +
      `confirmed acceptances, ${deadLetters.size} dead letters, ${violations.length} records out of order`,
  )
  return violations
}

/** Waits for the moment at which a worker of this kind has received records, and has not acknowledged them. */
async function holderOfRecords({ workers }: GroupFixture, library: Library): Promise<Worker> {
  const untilMs = Date.now() + TIMEOUT_MS
  for (let seen = workers.events.length; Date.now() < untilMs; await sleep(5)) {
    const readers = workers.events.slice(seen).flatMap(({ type, worker }) => (type === 'read' ? worker : []))
    const holder = workers.running.find((one) => one.library === library && readers.includes(one.name))
    if (holder !== undefined) return holder
    seen = workers.events.length
  }
  throw new Error(`no ${library} worker has received a record for ${TIMEOUT_MS} ms`)
}

function verdictOf(index: number): string {
  if (index % 101 === 100) return 'REJECT'
  if (index % 397 === 396) return 'RELEASE'
  return index % 13 === 12 ? 'RETRY' : 'ACCEPT'
}

/** A key comes three times in a row, so that its records share a batch. Returns the `recordKey` of each record. */
async function produce({ cluster }: GroupFixture, signal: AbortSignal): Promise<string[]> {
  const producers = CODECS.map((codec) => new Producer(cluster, { codec, deliveryTimeoutMs: TIMEOUT_MS }))
  const produced: string[] = []
  for (let batch = 0; !signal.aborted; batch++) {
    const sends = Array.from({ length: BATCH_RECORDS }, (_, at) => {
      const index = batch * BATCH_RECORDS + at
      const key = at === 0 && batch < HOT_RECORDS ? 'hot' : `customer-${(Math.floor(index / 3) * 7919) % KEYS}`
      const record = { topic: TOPIC, key: Buffer.from(key), value: Buffer.from(verdictOf(index)) }
      return producers[batch % producers.length]!.send(record)
    })
    produced.push(...(await Promise.all(sends)).map(recordKey))
    await sleep(BATCH_EVERY_MS)
  }
  for (const producer of producers) producer.abort()
  return produced
}
