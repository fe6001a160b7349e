// A @platformatic/kafka group member that reports its events. See workers.ts for the arguments and events.
//
// The library does not recover when a node disappears from Metadata. A fetch from that node ends the stream. If the node was the
// coordinator, the library does not find the new one, and keeps consuming after its session has expired. In both cases the worker
// replaces the consumer, which is the remedy in harness/docs/client-defects.ts.

import { inspect } from 'node:util'
import { Consumer } from '@platformatic/kafka'

/** How long without progress counts as a stall. It is well below the session timeout. */
const STALL_MS = 5_000
const COMMIT_EVERY_MS = 500

const [bootstrap = '', topic = '', groupId = ''] = process.argv.slice(3)
const inputEnded = process.stdin.toArray().then(() => 'stop' as const)

function report(event: string, partition: number, offset = -1): void {
  console.log(`${Date.now()} ${event} ${partition} ${offset}`)
}

async function runConsumer(): Promise<'stop' | 'replace'> {
  const consumer = new Consumer({
    clientId: 'platformatic',
    bootstrapBrokers: bootstrap.split(','),
    groupId,
    groupProtocol: 'consumer',
    heartbeatStallTimeout: STALL_MS,
    retries: 200,
    retryDelay: 300,
    maxWaitTime: 500,
  })
  const ended = Promise.withResolvers<'replace'>()
  consumer.on('consumer:heartbeat:stalled', () => ended.resolve('replace'))
  const onError = (error: unknown): void => {
    if (inspect(error, { depth: 5 }).includes('Cannot find broker')) ended.resolve('replace')
    else ended.reject(error)
  }

  let owned: readonly number[] = []
  const own = (now: readonly number[]): void => {
    for (const partition of owned) if (!now.includes(partition)) report('revoked', partition)
    for (const partition of now) if (!owned.includes(partition)) report('assigned', partition)
    owned = now
  }
  // The library has no rebalance listener, so report the current assignment just before each heartbeat.
  consumer.on('consumer:heartbeat:start', () =>
    own(consumer.assignments?.flatMap(({ partitions }) => partitions) ?? []),
  )

  // Track and commit offsets manually. The library's auto-commit runs before records are processed, so a kill would lose records.
  const nextOffsets = new Map<number, bigint>()
  consumer
    .consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest', autocommit: false })
    .then((stream) => {
      stream.on('error', onError).on('data', ({ partition, offset }) => {
        report('read', partition, Number(offset))
        nextOffsets.set(partition, offset + 1n)
      })
    })
    .catch(onError)
  const committing = setInterval(() => {
    const offsets = [...nextOffsets]
      .filter(([partition]) => owned.includes(partition))
      .map(([partition, offset]) => ({ topic, partition, offset, leaderEpoch: -1 }))
    nextOffsets.clear()
    if (offsets.length > 0) consumer.commit({ offsets }).catch(console.error)
  }, COMMIT_EVERY_MS)

  const outcome = await Promise.race([inputEnded, ended.promise])
  clearInterval(committing)
  consumer.removeAllListeners('consumer:heartbeat:start')
  own([])
  // Await the close only on a normal stop. A consumer that is being replaced may have lost its coordinator and be unable to leave the
  // group.
  const closing = consumer.close(true).catch(console.error)
  if (outcome === 'stop') await closing
  return outcome
}

while ((await runConsumer()) === 'replace') console.error('replacing the consumer')
process.exit()
