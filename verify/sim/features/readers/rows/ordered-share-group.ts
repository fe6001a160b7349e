// A share group on a topic that is ordered by key. Its consumer releases some records once, so that later ones could pass them. The
// topic refuses further partitions, so the operator removes the order for that event.

import { alterConfig } from '#clients/client/admin/configs.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import { POLL_MS, runApplication } from '../drivers/application.ts'
import { textOf, TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, type ReaderRow, type RowContext } from '../row.ts'
import { readWarnings } from './share-groups.ts'

/** The key of each accepted value, in the order in which they were first accepted. */
type Accepted = Map<string, string>

export const orderedShareGroup: ReaderRow = {
  kind: 'reader',
  name: 'share group, ordered by key',
  topicConfigs: { [SHARE_ORDERING_CONFIG]: 'key' },
  cells: { ...ALWAYS_EXACT, trimmed: 'tells' },
  lives: ['running', 'paused', 'stopped'],
  // That also keeps the config from the other rows of share groups.
  isSlow: true,
  async prepare(context) {
    const { site, id, account } = context
    readWarnings(context)
    const changes = { 'share.auto.offset.reset': 'earliest' }
    await site.settle(site.retry((operator) => alterConfig(operator, { type: 'group', name: id }, changes)))
    const accepted: Accepted = new Map()
    return () => ({
      ...runApplication(context, (client) => {
        const consumer = new ShareConsumer(client, { groupId: id, topics: [TOPIC] })
        const step = async (): Promise<void> => {
          const handled = (await consumer.poll(POLL_MS)).map(async (record) => {
            const value = textOf(record.value)
            if (record.deliveryCount === 1 && Number(value) % 5 === 0)
              return void (await consumer.acknowledge(record, 'release'))
            const placed = [{ partition: record.partition, offset: record.offset, value }]
            accepted.set(value, textOf(record.key))
            account.receive(placed)
            if ((await consumer.acknowledge(record, 'accept')).kind === 'confirmed') account.confirm(placed)
          })
          await Promise.all(handled)
        }
        return { step, close: () => consumer.close() }
      }),
      look: () => Promise.resolve(checkOrder(context, accepted)),
    })
  },
}

function checkOrder({ site, id }: RowContext, accepted: Accepted): void {
  const places = new Map(
    site.model.records.filter(({ isTrimmed }) => !isTrimmed).map((record) => [record.value, record]),
  )
  const highest = new Map<string, number>()
  for (const [value, key] of accepted) {
    const place = Number(value) > site.unorderedUpTo ? places.get(value) : undefined
    if (place === undefined) continue
    const name = `"${key}" in partition ${place.partition}`
    const before = highest.get(name) ?? -1
    if (before > place.offset)
      site.world.report({
        name: 'key-overtaken',
        where: id,
        text: `offset ${before} of ${name} came before ${place.offset}`,
      })
    highest.set(name, Math.max(before, place.offset))
  }
}
