// The state of a share group, read by a share consumer and by a worker of `chronik/queue`.

import { alterConfig } from '#clients/client/admin/configs.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { JobWorker } from '#clients/queue/worker.ts'
import { QuietLog } from '#foundation/env/quiet-log.ts'
import { replaceMethod } from '../../../world/replace.ts'
import { POLL_MS, runApplication } from '../drivers/application.ts'
import { textOf, TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, type ReaderRow, type RowContext } from '../row.ts'

/** A share group has no position in its clients, so the partition's leader reports what it skips. */
export function readWarnings({ site, id, account }: RowContext): void {
  account.startsAtLogStart()
  site.world.instrument(
    replaceMethod(QuietLog.prototype, 'warn', (_self, original, [message, fields]) => {
      if (message.includes('deleted') && fields?.group === id) account.missed(Number(fields.offsets))
      return original(message, fields)
    }),
  )
}

export const shareGroup: ReaderRow = {
  kind: 'reader',
  name: 'share group',
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  lives: ['running', 'paused', 'stopped'],
  async prepare(context) {
    const { site, id, account } = context
    readWarnings(context)
    const changes = { 'share.auto.offset.reset': 'earliest' }
    await site.settle(site.retry((operator) => alterConfig(operator, { type: 'group', name: id }, changes)))
    return () =>
      runApplication(context, (client) => {
        const consumer = new ShareConsumer(client, { groupId: id, topics: [TOPIC] })
        const step = async (): Promise<void> => {
          const accepted = (await consumer.poll(POLL_MS)).map(async (record) => {
            const placed = [{ partition: record.partition, offset: record.offset, value: textOf(record.value) }]
            account.receive(placed)
            if ((await consumer.acknowledge(record, 'accept')).kind === 'confirmed') account.confirm(placed)
          })
          await Promise.all(accepted)
        }
        return { step, close: () => consumer.close() }
      })
  },
}

export const queueWorker: ReaderRow = {
  kind: 'reader',
  name: 'worker of `chronik/queue`',
  topicConfigs: { 'chronik.queue.enable': 'true' },
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  lives: ['running', 'paused', 'stopped'],
  prepare(context) {
    const { site, id, account } = context
    readWarnings(context)
    return () => {
      const { host, client } = site.boot(id)
      const note = (text: unknown): void => site.world.note(`${id}: ${String(text)}`)
      const placed = ({ partition, offset, data }: { partition: number; offset: number; data: unknown }) => [
        { partition, offset, value: String(data) },
      ]
      const options = { bootstrap: site.bootstrap, group: id, concurrency: 50, deadLetterTopic: null }
      const worker = new JobWorker({ ...client.env, warn: note }, TOPIC, (job) => account.receive(placed(job)), options)
      worker.on('completed', (job) => account.confirm(placed(job)))
      // A worker that starts while its topic is deleted would create it.
      return { host, ready: worker.waitUntilReady().catch(note), stop: () => worker.close() }
    }
  },
}
