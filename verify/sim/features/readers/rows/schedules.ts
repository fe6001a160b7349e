// Scheduled delivery, with the topic as its target.

import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { produceAll, scheduleConfigs, scheduleOf } from '#node/server/testing/schedules.ts'
import { tolerate } from '../drivers/application.ts'
import { TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, type WriterRow } from '../row.ts'

export const scheduledDelivery: WriterRow = {
  kind: 'writer',
  name: 'scheduled delivery',
  cells: ALWAYS_EXACT,
  staleMsMax: 0,
  async prepare(context) {
    const { site } = context
    const topic = scheduleTopicOf(TOPIC)
    await site.cluster.create(topic, { configs: scheduleConfigs(TOPIC) })
    return {
      async send(records) {
        const dueMs = Math.floor(site.operator.env.clock.nowMs())
        const schedules = records.map(({ key, value }) => ({ ...scheduleOf(value, dueMs, { targetKey: key }), topic }))
        return (await tolerate(context, produceAll(site.operator, ...schedules))) ? records : []
      },
    }
  },
}
