// Faults that readers once had. Each runs one row through the events that show it.

import { LogHistory } from '#clients/client/reader/log-history.ts'
import { LogReader } from '#clients/client/reader/log-reader.ts'
import { TopicFollower } from '#clients/client/consumer/topic-follower.ts'
import { RecordPartitioner } from '#clients/client/producer/record-partitioner.ts'
import { DeadLetterLogs } from '#clients/client/redrive/dead-letter-logs.ts'
import { ERA_MAX } from '#foundation/base/era.ts'
import type { StoredPosition } from '#foundation/base/stored-position.ts'
import { CoordinatedGroups } from '#kafka/groups/coordinated-groups.ts'
import { EarlierMembers } from '#kafka/groups/earlier-members.ts'
import { GroupOffsetStore } from '#kafka/groups/group-offset-store.ts'
import { OffsetMender } from '#kafka/groups/offset-mender.ts'
import { KeyScanner } from '#kafka/share/delivery/key-scanner.ts'
import { ShareStateTable } from '#kafka/share/state/state-table.ts'
import { CursorCheck } from '#node/admin/api/cursor-check.ts'
import { CursorWriter } from '#node/admin/api/cursor-stamp.ts'
import { TopicFeeds } from '#node/admin/tail/feeds.ts'
import { PageDraft } from '#node/admin/tail/page.ts'
import { FollowedPartition } from '#side-processes/cluster-reader/followed-partition.ts'
import { TableWriter } from '#side-processes/iceberg/writer/table/table-writer.ts'
import { TopicCopyState } from '#side-processes/link/copy/topic-copy.ts'
import { RangeFetcher } from '#side-processes/query/runner/range-fetcher.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceGetter, replaceMethod } from '../../world/replace.ts'
import { backup } from './rows/backup.ts'
import { orderedShareGroup } from './rows/ordered-share-group.ts'
import { consumeCommand } from './rows/consume-command.ts'
import { classicGroup, consumerGroup, consumerGroupInTransactions, offsetTool } from './rows/groups.ts'
import { httpCursor, httpProduce, httpTail } from './rows/http.ts'
import { iceberg } from './rows/iceberg.ts'
import { link } from './rows/link.ts'
import { consumer } from './rows/own-client.ts'
import { redrive } from './rows/redrive.ts'
import { shareGroup } from './rows/share-groups.ts'
import { sqlQuery } from './rows/sql.ts'

/** With a later era at its end, the ancestry is never compared with the log. */
const blinded = <T extends Pick<StoredPosition, 'ancestry'>>(position: T): T =>
  position.ancestry?.length
    ? { ...position, ancestry: [...position.ancestry, { era: ERA_MAX, startOffset: 0 }] }
    : position

const NEWER_SNAPSHOT = { life: 'stopped', nodes: 3, events: ['newer snapshot'] } as const

export const READER_BUGS: readonly Bug[] = [
  {
    name: 'newer-snapshot-hides-from-group',
    what: 'R17: a newer snapshot after an older one hides its records from a consumer group',
    needs: { readers: { ...NEWER_SNAPSHOT, row: classicGroup } },
    plant: () =>
      replaceMethod(GroupOffsetStore.prototype, 'apply', (_self, original, [record, producerId]) =>
        original({ ...record, entry: record.entry && blinded(record.entry) }, producerId),
      ),
  },
  {
    name: 'newer-snapshot-hides-jobs',
    what: 'R17: a newer snapshot after an older one hides its records from a share group',
    needs: { readers: { ...NEWER_SNAPSHOT, row: shareGroup } },
    plant: () =>
      replaceMethod(ShareStateTable.prototype, 'set', (_self, original, [id, stored]) =>
        original(id, stored && { ...stored, state: blinded(stored.state) }),
      ),
  },
  {
    name: 'healthy-group-moved-back',
    what: "R17: a group's first commit goes back to an old loss, although its members began to read the topic later",
    needs: { readers: { row: consumerGroupInTransactions, life: 'late', nodes: 3, events: ['older snapshot'] } },
    plant: () =>
      replaceMethod(EarlierMembers.prototype, 'cohortsOf', () => [{ era: 0, notedAtMs: 0, members: [], topics: null }]),
  },
  {
    name: 'foreign-epoch-replaced',
    what: "R17: a tool's commit with a leader epoch of another cluster is acknowledged, and then moved back to a loss",
    needs: { readers: { row: offsetTool, nodes: 3, events: ['older snapshot'] } },
    plant: () => replaceMethod(OffsetMender.prototype, 'isLostEpoch', () => true),
  },
  {
    name: 'member-dies-after-rollback',
    what: 'R17: a KIP-848 member whose group is newer than the snapshot gets GROUP_ID_NOT_FOUND, which is fatal',
    needs: { readers: { row: consumerGroup, life: 'running', nodes: 1, events: ['older snapshot'] } },
    plant: () => replaceMethod(CoordinatedGroups.prototype, 'mayHaveLost', () => false),
  },
  {
    name: 'http-produce-keeps-count',
    what: "HTTP produce hashes keys by the partition count that the node's producer saw first",
    needs: { readers: { row: httpProduce, events: ['partitions added'] } },
    plant() {
      const counts = new WeakMap<RecordPartitioner, number>()
      return replaceMethod(RecordPartitioner.prototype, 'partitionCountOf', (self, original, args) => {
        counts.set(self, counts.get(self) || original(...args))
        return counts.get(self)!
      })
    },
  },
  {
    name: 'cursor-misses-partitions',
    what: 'the HTTP cursor reads only the partitions that it lists',
    needs: { readers: { row: httpCursor, events: ['partitions added'] } },
    plant: () => replaceMethod(CursorCheck.prototype, 'partitions', (_self, original) => original().slice(0, 2)),
  },
  {
    name: 'cursor-skips-recreated',
    what: 'the HTTP cursor keeps its offsets in a topic that was created again',
    needs: { readers: { row: httpCursor, life: 'stopped', events: ['recreated'] } },
    plant: () =>
      replaceMethod(LogReader.prototype, 'check', (_self, original, [position, log]) =>
        original({ ...position, topicId: log.topicId }, log),
      ),
  },
  {
    name: 'tail-id-lags',
    what: "a tail's event has the id of its page's start, so a connection that breaks within a page repeats records",
    needs: { readers: { row: httpTail, life: 'stopped', events: ['restart', 'leader moved'] } },
    plant: () => replaceMethod(CursorWriter.prototype, 'move', () => undefined),
  },
  {
    name: 'tail-ignores-epochs',
    what: 'R17: a tail fetches under any leader epoch, and so reads on in a log that has lost records',
    needs: { readers: { row: httpTail, life: 'paused', nodes: 3, events: ['older snapshot'] } },
    plant: () =>
      replaceMethod(TopicFeeds.prototype, 'feedOf', (_self, original, [partition]) => original(partition, -1)),
  },
  {
    name: 'tail-misses-partitions',
    what: 'a tail reads only the partitions that the topic began with',
    needs: { readers: { row: httpTail, life: 'running', events: ['partitions added'] } },
    plant: () =>
      replaceMethod(PageDraft.prototype, 'read', (_self, original, [feed]) =>
        feed.place.partition < 2 ? original(feed) : Promise.resolve(),
      ),
  },
  {
    name: 'consume-misses-partitions',
    what: '`chronik consume` without a group reads only the partitions that it began with',
    needs: { readers: { row: consumeCommand, events: ['partitions added'] } },
    plant: () => replaceMethod(TopicFollower.prototype, 'addNewPartitions', () => undefined),
  },
  {
    name: 'consumer-trusts-missing-era',
    what: 'R17: a consumer goes back only to the end of its last shared epoch, although a newer snapshot lacks its era',
    needs: { readers: { ...NEWER_SNAPSHOT, row: consumer, life: 'paused' } },
    plant: () => replaceMethod(LogHistory.prototype, 'beforeEra', (_self, _original, [offset]) => offset),
  },
  {
    name: 'redrive-trusts-offsets',
    what: 'R17: a redrive takes the dead letters that reuse lost offsets for done',
    needs: { readers: { row: redrive, nodes: 3, events: ['accepted loss'] } },
    plant: () =>
      replaceMethod(DeadLetterLogs.prototype, 'keepShared', (_self, _original, [, done]) => Promise.resolve(done)),
  },
  {
    name: 'query-mixes-histories',
    what: 'R17: a query does not check that its partitions still have what it has read',
    needs: { readers: { row: sqlQuery, life: 'paused', events: ['newer snapshot'] } },
    plant: () => replaceMethod(RangeFetcher.prototype, 'confirmPositions', () => Promise.resolve()),
  },
  {
    name: 'backup-hides-first-gap',
    what: 'a backup does not count the deleted records of a partition from which it has none',
    needs: { readers: { row: backup, life: 'stopped', events: ['partitions added', 'trimmed'] } },
    plant: () => replaceMethod(FollowedPartition.prototype, 'expectEveryRecord', () => undefined),
  },
  {
    name: 'link-hides-first-gap',
    what: 'a link does not count the deleted records of a partition from which it has none',
    needs: { readers: { row: link, life: 'stopped', events: ['partitions added', 'trimmed'] } },
    plant: () => replaceGetter(TopicCopyState.prototype, 'hasCaughtUp', () => false),
  },
  {
    name: 'later-keys-ignored',
    what: 'R9.23: only the first batch of a partition is ordered by key',
    needs: { readers: { row: orderedShareGroup, life: 'running', events: ['restart', 'leader moved'] } },
    plant: () =>
      replaceMethod(KeyScanner.prototype, 'keysOf', (_self, original, [batch]) =>
        batch.firstOffset > 0 ? () => null : original(batch),
      ),
  },
  {
    name: 'stopped-table-looks-running',
    what: 'an Iceberg writer does not report a stopped table again after the metadata was rolled back',
    needs: { readers: { row: iceberg, life: 'running', nodes: 1, events: ['older snapshot', 'older snapshot'] } },
    plant: () => replaceMethod(TableWriter.prototype, 'noteStoredReport', () => undefined),
  },
]
