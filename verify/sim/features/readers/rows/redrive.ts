// The progress of a redrive, with the topic as its dead-letter topic.

import { Redrive, type RedriveResult } from '#clients/client/redrive/redrive.ts'
import { tolerate } from '../drivers/application.ts'
import { TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, type ReaderRow } from '../row.ts'

export const redrive: ReaderRow = {
  kind: 'reader',
  name: 'redrive of dead letters',
  cells: ALWAYS_EXACT,
  lives: ['stopped'],
  async prepare(context) {
    const { site, id, account } = context
    account.repeatsUntrimmed()
    await site.cluster.create(id)
    const onResult = ({ partition, letter: { offset }, outcome }: RedriveResult): void => {
      const placed = [{ partition, offset, value: site.model.histories[partition]![offset]! }]
      // The writers' records are no dead letters, so they fail and stay pending.
      if (outcome === 'failed') account.receive(placed)
      else if (outcome !== 'duplicate') account.receiveOnce(placed)
    }
    const options = { groupId: id, deadLetterTopic: TOPIC, to: id, execute: true, onResult }
    const look = async (): Promise<void> =>
      void (await tolerate(context, new Redrive(site.boot(id).client, options).run()))
    return () => ({ look, stop: () => Promise.resolve() })
  },
}
