// Reproduces the defects of @platformatic/kafka's consumer.

import assert from 'node:assert/strict'
import { inspect } from 'node:util'
import { Consumer } from '@platformatic/kafka'
import { waitFor } from '../../../harness/wait.ts'
import { CLIENT_ID, WAIT_MS_MAX } from './responses.ts'
import type { Reproduction, Site } from './site.ts'

const optionsOf = (site: Site, groupId: string) => ({
  clientId: CLIENT_ID,
  bootstrapBrokers: site.bootstrap.split(','),
  groupId,
})

export const commitBeforeProcessing: Reproduction = {
  outcome: 'received 0, committed 10',
  outcomeWithRemedy: 'received 0, committed 1',
  async run(site, withRemedy) {
    const topic = await site.createTopic([1])
    await site.write(topic, 10)
    const consumer = new Consumer(optionsOf(site, topic))
    try {
      const stream = await consumer.consume({
        topics: [topic],
        mode: 'earliest',
        ...(withRemedy && { autocommit: false }),
      })
      for await (const record of stream) {
        if (withRemedy) await record.commit()
        return `received ${record.offset}, committed ${await waitFor('a commit', WAIT_MS_MAX, () => site.committed(topic))}`
      }
      return 'received nothing'
    } finally {
      await consumer.close(true)
    }
  },
}

/** If Metadata omits the coordinator before a request to it has failed, the client only ever refreshes its metadata. */
export const coordinatorLeavesMetadata: Reproduction = {
  outcome: 'failed, failed',
  outcomeWithRemedy: 'failed, succeeded',
  async run(site, withRemedy) {
    const topic = await site.createTopic([1])
    await site.moveCoordinator(3)
    const [first, replacement] = [new Consumer(optionsOf(site, topic)), new Consumer(optionsOf(site, topic))]
    const fetchOffsets = (consumer: Consumer) =>
      consumer.listCommittedOffsets({ topics: [{ topic, partitions: [0] }] }).then(
        () => 'succeeded',
        (error: unknown) =>
          inspect(error).includes('not available in the current cluster metadata') ? 'failed' : inspect(error),
      )
    assert.equal(await fetchOffsets(first), 'succeeded')
    return site.without(3, async () => {
      await site.committed(topic)
      await first.metadata({ topics: [topic], forceUpdate: true })
      const outcomes = [await fetchOffsets(first), await fetchOffsets(withRemedy ? replacement : first)]
      await Promise.all([first.close(true), replacement.close(true)])
      return outcomes.join(', ')
    })
  },
}
