// Planted bugs of the checks of ids.

import { DUPLICATE_OF_STORED } from '#foundation/base/features/unique-job-terms.ts'
import { ProduceBatch } from '#clients/client/producer/produce-batch.ts'
import { IdCheck } from '#kafka/deduplication/id-check.ts'
import { IdClaims } from '#kafka/deduplication/id-claims.ts'
import { IdLeader } from '#kafka/deduplication/id-leader.ts'
import { PartitionIds } from '#kafka/deduplication/partition-ids.ts'
import { KeyIndex } from '#kafka/key-index/key-index.ts'
import { IndexRun } from '#kafka/key-index/runs/run.ts'
import { ScheduledPartition } from '#kafka/schedule/scheduled-partition.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod, undoAll } from '../../world/replace.ts'

type Windows = NonNullable<Awaited<ReturnType<ScheduledPartition['windowsOf']>>>

const CALM = { indexFaults: [] } as const

const withWindows = (change: (windows: Windows) => Partial<Windows>) => () =>
  replaceMethod(ScheduledPartition.prototype, 'windowsOf', async (_self, original, args) => {
    const windows = await original(...args)
    return windows && { ...windows, ...change(windows) }
  })

export const JOB_ID_BUGS: readonly Bug[] = [
  {
    name: 'duplicate-of-uncommitted-job',
    what: 'R22.3: a duplicate is answered before its original is committed',
    nodes: 3,
    needs: { ...CALM, faults: ['depose-leader', 'pause-leader'] },
    plant: () =>
      undoAll(
        replaceMethod(PartitionIds.prototype, 'whenCommitted', () => Promise.resolve(true)),
        replaceMethod(IdLeader.prototype, 'confirm', () => Promise.resolve(true)),
      ),
  },
  {
    name: 'duplicate-of-unsent-job',
    what: 'R22.2: a producer answers a duplicate before its original in the same batch is stored',
    nodes: 3,
    needs: CALM,
    plant: () =>
      replaceMethod(ProduceBatch.prototype, 'without', (_self, original, [problemOf, error, duplicates]) =>
        original(problemOf, error, duplicates && new Map(duplicates.keys().map((i) => [i, DUPLICATE_OF_STORED]))),
      ),
  },
  {
    name: 'unknown-progress-drops-queued-job',
    what: "R22.3: a job is a duplicate when nobody can tell whether its id's last job has finished",
    nodes: 1,
    needs: CALM,
    plant: () =>
      replaceMethod(
        IdCheck.prototype,
        'stillHolding',
        async (_self, original, args) => (await original(...args)) ?? [...args[0]],
      ),
  },
  {
    name: 'release-ignored',
    what: 'R22.7: a released id stays taken',
    nodes: 1,
    needs: CALM,
    plant: withWindows(({ areReleased }) => ({ areReleased: areReleased.map(() => false) })),
  },
  {
    name: 'windows-ignored',
    what: "R22.4: an immediate job takes a delayed job's id",
    nodes: 1,
    needs: CALM,
    plant: withWindows(() => ({ taken: [] })),
  },
  {
    name: 'claims-ignored',
    what: 'R22.5: two partitions find an id free at the same time',
    nodes: 3,
    needs: CALM,
    plant: () => replaceMethod(IdClaims.prototype, 'meet', () => []),
  },
  {
    name: 'overtaken-check-counts',
    what: 'R22.5: an id stays free for a batch although another has taken it since the check',
    nodes: 3,
    needs: CALM,
    plant: () => replaceMethod(IdClaims.prototype, 'lose', () => undefined),
  },
  {
    name: 'recent-ids-forgotten',
    what: 'R22.6: a leader asks only the index, which lacks its latest appends',
    nodes: 1,
    needs: CALM,
    plant: () => replaceMethod(PartitionIds.prototype, 'remember', () => undefined),
  },
  {
    name: 'id-check-before-catch-up',
    what: 'R22.6: a new leader does not wait for its index',
    needs: CALM,
    plant: () => replaceMethod(KeyIndex.prototype, 'hasReached', () => true),
  },
  {
    name: 'uncached-filter-means-absent',
    what: 'R22.6: an id counts as absent from a run without a look at the run',
    nodes: 1,
    needs: CALM,
    plant: () => replaceMethod(IndexRun.prototype, 'lacks', () => true),
  },
]
