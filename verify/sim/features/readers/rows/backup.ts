// A continuous backup. Its copy is what a restore of the latest state would take.

import { describeTopics } from '#clients/client/admin/topics.ts'
import { fetchPositionKey } from '#clients/client/consumer/fetch-session.ts'
import { Metrics } from '#foundation/base/metrics/registry.ts'
import { FakeLogger } from '#foundation/env/testing/fake-logger.ts'
import { metadataSourceOf, valuesInBackup } from '#node/server/testing/backed-up.ts'
import { BackupRun } from '#side-processes/backup/backup-run.ts'
import { ChunkDraft } from '#side-processes/backup/chunk-draft.ts'
import { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { MemoryObjectStore } from '#side-processes/iceberg/testing/memory-table.ts'
import { replaceMethod } from '../../../world/replace.ts'
import { TOPIC } from '../fetch.ts'
import { ALWAYS_EXACT, atEveryLoss, type ReaderRow, type RowContext } from '../row.ts'

export const backup: ReaderRow = {
  kind: 'reader',
  name: 'backup',
  cells: { ...ALWAYS_EXACT, trimmed: 'tells', ...atEveryLoss('tells') },
  isSlow: true,
  lives: ['running', 'paused', 'stopped'],
  prepare(context) {
    const { site, id, account } = context
    const store = new MemoryObjectStore(site.operator.env.clock)
    // A restore leaves out what was trimmed, which may happen before anyone looks.
    site.world.instrument(
      replaceMethod(ChunkDraft.prototype, 'take', (_self, original, [piece]) => {
        account.passedThrough(piece.batches)
        return original(piece)
      }),
    )
    return () => {
      const { host, client } = site.boot(id)
      const log = new FakeLogger('warn', ({ message }) => {
        site.world.note(`${id}: ${message}`)
        if (message.includes('lost records')) account.toldOfChange()
      })
      const metrics = new Metrics()
      const countMissed = account.missedCounter()
      const settings = { name: id, isNewBase: false, renewMs: Infinity, keep: undefined, metrics }
      const env = { ...client.env, log }
      const run = new BackupRun({ ...settings, env, cluster: client, store, metadata: metadataSourceOf(site.cluster) })
      const ended = site.watch(id, run.continuously())
      const look = async (): Promise<void> => {
        countMissed(metrics.sum('chronik_backup_missed_records_total'))
        await readCopy(context, store)
      }
      return { host, look, stop: () => (run.end(), ended).then(look) }
    }
  },
}

async function readCopy({ site, id, account }: RowContext, store: MemoryObjectStore): Promise<void> {
  const view = await PointInTimeBackupView.open(store, { backup: id })
  if (view === undefined) return
  const [topic] = await site.retry((operator) => describeTopics(operator, [TOPIC]))
  const values = await valuesInBackup(store, view)
  const copyOf = (partition: number) => values.get(fetchPositionKey({ topicId: topic!.topicId, partition })) ?? []
  account.holds(
    topic!.partitions.flatMap(({ partition }) =>
      Array.from(copyOf(partition), ([offset, value]) => ({ partition, offset, value })),
    ),
  )
}
