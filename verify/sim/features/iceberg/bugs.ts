// Planted bugs of the Iceberg writer. Each removes one safeguard of law R11.

import { AbortedBatchFilter } from '#foundation/records/aborted-batch-filter.ts'
import { FetchSession } from '#clients/client/consumer/fetch-session.ts'
import { TableOwnership } from '#side-processes/iceberg/catalog/table-owner.ts'
import { DeletionQueue } from '#side-processes/iceberg/maintenance/deletion-queue.ts'
import { TableRewrite } from '#side-processes/iceberg/rewrite/table-rewrite.ts'
import type { TableCheckpoint } from '#side-processes/iceberg/table/checkpoint.ts'
import { IcebergTable } from '#side-processes/iceberg/table/table.ts'
import { RowFates } from '#side-processes/iceberg/takeover/reconcile.ts'
import { CachedSchemas } from '#side-processes/iceberg/writer/cached-schemas.ts'
import { PartitionCursor } from '#side-processes/iceberg/writer/reading/partition-cursor.ts'
import { TopicReader } from '#side-processes/iceberg/writer/reading/topic-reader.ts'
import { ControllerPointer } from '#side-processes/iceberg/writer/table-contexts.ts'
import { CommitDraft } from '#side-processes/iceberg/writer/table/commit-draft.ts'
import { TableCommitter } from '#side-processes/iceberg/writer/table/table-committer.ts'
import { TableHold } from '#kafka/partition/retention/table-hold.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod } from '../../world/replace.ts'

export const ICEBERG_BUGS: readonly Bug[] = [
  {
    name: 'iceberg-repeats-commit',
    what: 'a commit whose response was lost is made again',
    plant: () =>
      replaceMethod(IcebergTable.prototype, 'append', async (self, append, [contents]) => {
        const outcome = await append(contents)
        return outcome.kind === 'unknown' ? (await self.reload())!.append(contents) : outcome
      }),
  },
  {
    name: 'iceberg-rebases-files',
    what: 'after a conflict, the same files are committed although the offsets have moved',
    needs: { commitFaults: 0.4 },
    plant: () => replaceMethod(TableCommitter.prototype, 'canRepeat', () => true),
  },
  {
    name: 'iceberg-overwrites-commit',
    what: 'a commit replaces whatever version is current',
    plant: () =>
      replaceMethod(ControllerPointer.prototype, 'swap', async (self, swap, [change]) => {
        const outcome = await swap(change)
        return outcome === 'conflict' ? swap({ ...change, replaces: await self.read() }) : outcome
      }),
  },
  {
    name: 'iceberg-keeps-aborted',
    what: 'records of aborted transactions become rows',
    plant: () => replaceMethod(AbortedBatchFilter.prototype, 'isAborted', () => false),
  },
  {
    name: 'iceberg-reads-uncommitted',
    what: 'the writer reads beyond the last stable offset',
    plant: () =>
      replaceMethod(FetchSession.prototype, 'fetch', (_self, fetch, [places, limits]) =>
        fetch(places, { ...limits, isolation: 'read_uncommitted' }),
      ),
  },
  {
    name: 'iceberg-repeats-batch',
    what: 'a checkpoint inside a batch converts the whole batch again',
    plant: () =>
      replaceMethod(CommitDraft.prototype, 'add', (_self, add, [ranges]) =>
        add(ranges.map((range) => (range.missed === 0 ? { ...range, from: 0 } : range))),
      ),
  },
  {
    name: 'iceberg-skips-rest',
    what: 'a commit that ends early covers records that were not converted',
    plant: () => replaceMethod(CommitDraft.prototype, 'cover', (_self, cover, [range]) => cover(range, range.end)),
  },
  {
    name: 'iceberg-hides-gap',
    what: 'offsets that were deleted unread are not recorded',
    plant: () =>
      replaceMethod(CommitDraft.prototype, 'cover', (self, cover, args) => {
        const { tableGaps } = self
        cover(...args)
        self.tableGaps = tableGaps
      }),
  },
  {
    name: 'iceberg-no-hold',
    what: 'retention does not wait for the table',
    plant: () => replaceMethod(TableHold.prototype, 'allow', (_self, _allow, [due]) => due),
  },
  {
    name: 'iceberg-forgets-epoch',
    what: 'a fetch names no last epoch, so reused offsets go unnoticed',
    needs: { losesLog: true },
    plant: () =>
      replaceMethod(PartitionCursor.prototype, 'place', (_self, place, args) => ({ ...place(...args), lastEpoch: -1 })),
  },
  {
    name: 'iceberg-misses-partition',
    what: 'partitions that are added later are never read',
    plant: () =>
      replaceMethod(TopicReader.prototype, 'read', (_self, read, [options, use]) => {
        const partitionCount = options.positions.size || options.topic.partitionCount
        return read({ ...options, topic: { ...options.topic, partitionCount } }, use)
      }),
  },
  {
    name: 'iceberg-blames-record',
    what: 'a registry that is down makes records undecodable',
    plant: () => replaceMethod(CachedSchemas.prototype, 'byId', (_self, byId, args) => byId(...args).catch(String)),
  },
  {
    name: 'iceberg-deletes-at-once',
    what: 'expired files are deleted while queries may still read them',
    plant: () =>
      replaceMethod(DeletionQueue.prototype, 'add', (_self, _add, [names, table]) => {
        void Promise.allSettled([table.context.warehouse.store.delete(names)])
      }),
  },
  {
    name: 'iceberg-drops-scattered',
    what: 'a commit covers rows of many days that still wait on the scratch disk',
    plant: () => replaceMethod(CommitDraft.prototype, 'finish', (self) => self.removeScattered()),
  },
  {
    name: 'iceberg-rewrite-misses-merge',
    what: 'a rewrite ends although the writer has merged a file that it was rewriting',
    plant: () => replaceMethod(TableRewrite.prototype, 'isComplete', () => true),
  },
  {
    name: 'iceberg-undoes-rewrite-count',
    what: 'a commit that follows a rewrite stores the count of undecodable rows from before it',
    plant: () => replaceMethod(CommitDraft.prototype, 'propertiesOn', (self, propertiesOn) => propertiesOn(self.base)),
  },
  {
    name: 'iceberg-merge-keeps-input',
    what: 'a merge leaves one of its inputs in the table',
    plant: () =>
      replaceMethod(IcebergTable.prototype, 'commit', (_self, commit, [change]) =>
        commit({ ...change, removedFiles: new Set([...change.removedFiles].slice(1)) }),
      ),
  },
]

export const TAKEOVER_BUGS: readonly Bug[] = [
  {
    name: 'takeover-fences-nobody',
    what: "the old cluster's writer goes on committing and deleting",
    needs: { isExternal: false },
    plant: () => replaceMethod(TableOwnership.prototype, 'check', () => Promise.resolve()),
  },
  {
    name: 'takeover-keeps-offsets',
    what: 'the table continues at its own offsets, so new records below them get no rows',
    plant: () =>
      replaceMethod(IcebergTable.prototype, 'commit', (self, commit, [change]) =>
        commit(change.isTakeover === true ? { ...change, checkpoint: atOwnOffsets(self, change.checkpoint) } : change),
      ),
  },
  {
    name: 'takeover-keeps-aborted',
    what: 'rows of transactions that the failover has aborted stay',
    plant: () =>
      replaceMethod(RowFates.prototype, 'add', (_self, add, [row, fate]) =>
        add(row, fate === 'aborted' ? undefined : fate),
      ),
  },
  {
    name: 'takeover-repeats-recovered',
    what: 'a lost row stays although a later copy has its record',
    needs: { lostRows: 'keep' },
    plant: () =>
      replaceMethod(RowFates.prototype, 'add', (_self, add, [row, fate]) =>
        add(row, row.partition < 0 ? undefined : fate),
      ),
  },
]

function atOwnOffsets(table: IcebergTable, checkpoint: TableCheckpoint): TableCheckpoint {
  const own = Array.from(table.checkpoint.partitions, ([index, one]) => [index, { ...one, lastEpoch: -1 }] as const)
  return { ...checkpoint, partitions: new Map(own) }
}
