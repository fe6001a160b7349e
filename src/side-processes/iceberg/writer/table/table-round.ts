// One round of the Iceberg writer: it reads a topic from the table's checkpoint, and commits once. The records are
// converted and uploaded in chunks of bounded size, and a draft collects the files and offsets for the commit. Rows
// that are scattered over many days wait in local files until then.

import type { IcebergTopic } from '#clients/client/admin/iceberg.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import type { SchemaSource } from '#side-processes/query/query.ts'
import type { Converter } from '../../convert/converter.ts'
import type { TablePosition } from '../../table/checkpoint.ts'
import type { IcebergTable } from '../../table/table.ts'
import { SchemaLookUpError } from '../cached-schemas.ts'
import { PARTITION_BEGINNING, type PartitionCursor } from '../reading/partition-cursor.ts'
import type { TopicRead } from '../reading/topic-read.ts'
import type { TopicReader } from '../reading/topic-reader.ts'
import { CAUGHT_UP_PROPERTY } from '../table-gaps.ts'
import type { WriterCounts, WriterLimits } from '../writer-types.ts'
import { CommitDraft } from './commit-draft.ts'
import type { TableCommitter } from './table-committer.ts'
import { DIVERGED, TableStopped } from './table-problems.ts'

export interface RoundOptions {
  readonly topic: IcebergTopic
  readonly committer: TableCommitter
  readonly reader: TopicReader
  readonly converter: Converter
  readonly registry: SchemaSource
  readonly counts: WriterCounts
  readonly firstPartition: number
  readonly stallMs: number
  readonly limits: Pick<WriterLimits, 'filesPerCommitMax' | 'scatteredAbove' | 'scatteredBytesMax'>
  /** Asked after each chunk. If true, the round commits what it has. */
  isTimeUp(draft: CommitDraft): boolean
}

export interface RoundResult {
  /**
   * `caught-up`: the table has every record that was committed when the round began. `more`: the next round can follow
   * at once. `stalled`: the partitions in `unfinished` made no progress.
   */
  readonly end: 'caught-up' | 'more' | 'stalled'
  readonly hasCommitted: boolean
  readonly cursors: readonly PartitionCursor[]
  readonly unfinished: readonly PartitionCursor[]
}

/** Whether the warehouse or the registry has failed, which leaves a draft consistent. */
export const isOutage = (error: unknown): boolean =>
  error instanceof ObjectStoreError || error instanceof SchemaLookUpError

export async function runRound(options: RoundOptions): Promise<RoundResult> {
  const { topic, committer, reader, firstPartition, stallMs } = options
  const table = await committer.load()
  const positions = table?.checkpoint.partitions ?? new Map<number, TablePosition>()
  // Without a table, the read is a probe, which only finds where each partition's log starts.
  return reader.read({ topic, positions, firstPartition, stallMs, isProbe: table === undefined }, (read) =>
    table === undefined ? createTable(read, committer) : appendToTable(read, table, options),
  )
}

/**
 * Creates the table at each partition's log start offset. Only records that are deleted unread after that count as
 * missed.
 */
async function createTable(read: TopicRead, committer: TableCommitter): Promise<RoundResult> {
  const ranges = await read.next()
  read.throwIfFailed()
  const { cursors, unfinished } = read
  if (unfinished.length > 0) return { end: 'stalled', hasCommitted: false, cursors, unfinished }
  const starts = new Map(ranges.map(({ partition, from }) => [partition, { ...PARTITION_BEGINNING, nextOffset: from }]))
  await committer.create(
    new Map(cursors.map(({ partition }) => [partition, starts.get(partition) ?? PARTITION_BEGINNING])),
  )
  return { end: 'more', hasCommitted: true, cursors, unfinished }
}

async function appendToTable(read: TopicRead, table: IcebergTable, options: RoundOptions): Promise<RoundResult> {
  const { topic, committer, converter, registry, limits } = options
  const startedMs = committer.context.env.clock.nowMs()
  const storedMs = Number(table.properties[CAUGHT_UP_PROPERTY]) || table.committedAtMs
  const draft = new CommitDraft(table, {
    topic: topic.name,
    mode: topic.mode,
    converter,
    registry,
    store: committer.context.warehouse.store,
    filesMax: limits.filesPerCommitMax,
    scatteredAbove: limits.scatteredAbove,
    scatteredBytesMax: limits.scatteredBytesMax,
    // An empty table has no value that a missed tombstone would leave behind.
    caughtUpMs: table.recordCount === 0 ? startedMs : Math.max(storedMs, committer.caughtUpMs),
    deleteRetentionMs: topic.deleteRetentionMs,
    retentionMs: topic.retentionMs,
  })
  try {
    const result = await fillAndCommit(read, draft, { ...options, startedMs })
    if (result.end === 'caught-up') committer.caughtUpMs = startedMs
    return result
  } finally {
    await draft.removeScattered()
  }
}

async function fillAndCommit(
  read: TopicRead,
  draft: CommitDraft,
  options: RoundOptions & { readonly startedMs: number },
): Promise<RoundResult> {
  const result = (end: RoundResult['end'], hasCommitted: boolean): RoundResult => ({
    end,
    hasCommitted,
    cursors: read.cursors,
    unfinished: read.unfinished,
  })
  let isCutShort = false
  try {
    while (!read.isOver && !isCutShort) {
      const ranges = await read.next()
      if (!hasDiverged(read)) await draft.add(ranges)
      isCutShort = draft.isFull || (!read.isOver && options.isTimeUp(draft))
    }
  } catch (error) {
    // Keep the chunks before the failure. Otherwise a store that fails now and then would never let a long round
    // through.
    read.end()
    if (isOutage(error) && !hasDiverged(read)) await commit(draft, options)
    throw error
  }
  read.end()
  if (hasDiverged(read)) return result('more', false)
  if (!isCutShort && read.unfinished.length === 0) draft.caughtUpMs = options.startedMs
  const hasCommitted = await commit(draft, options)
  read.throwIfFailed()
  if (isCutShort || (draft.hasChanges && !hasCommitted)) return result('more', hasCommitted)
  return result(read.unfinished.length === 0 ? 'caught-up' : 'stalled', hasCommitted)
}

/**
 * Throws TableStopped if a log has lost records that the table covers. Returns true if it has lost records that this
 * round has read: the draft is then given up, and the next round shows whether the table itself is affected.
 */
function hasDiverged({ cursors }: TopicRead): boolean {
  const diverged = cursors.filter(({ divergence }) => divergence !== undefined)
  const lost = diverged.find(({ hasMoved }) => !hasMoved)
  if (lost === undefined) return diverged.length > 0
  const cause = 'as after a restore or an accepted loss of data. Its offsets may now stand for other records'
  throw new TableStopped(DIVERGED, `partition ${lost.divergence}, ${cause}`)
}

async function commit(draft: CommitDraft, { committer, counts }: RoundOptions): Promise<boolean> {
  await draft.finish()
  if (!draft.hasChanges || !(await committer.commit(draft))) return false
  counts.commits += 1
  for (const { recordCount, bytes } of draft.files) {
    counts.records += recordCount
    counts.bytes += bytes
  }
  return true
}
