// What a restore or a failover has recovered, for the features that check their own data in it (law R13).

import type { Cluster } from '#clients/client/cluster.ts'
import { type Cut, isInCut } from '#foundation/records/cut.ts'
import { dumpLog } from '#node/server/testing/linked.ts'
import { formatTopicPartition, type SimTopicPartition } from '../client/client.ts'
import { groupOffsetOf } from '../client/group-offsets.ts'
import type { CommittedLog, CommittedRecord } from '../cluster/committed-log.ts'
import type { FeatureGroup } from './feature.ts'

export interface RecoveredPartition {
  readonly start: number
  /** Set if a restore has left the partition empty, although it began at this lower offset at the cut (rule 10). */
  readonly emptyFrom?: number | undefined
  /** The copy had the source's records up to at least this offset. */
  readonly end: number
  /** The offsets of the records that a `read_committed` consumer receives. */
  readonly visible: ReadonlySet<number>
}

/** Reads a recovered cluster, or computes what a recovery would yield. */
export interface Recovery {
  partitionOf(place: SimTopicPartition): Promise<RecoveredPartition>
  /** Absent if only the records are known. */
  readonly offsetOf?: (group: FeatureGroup, place: SimTopicPartition) => Promise<number | undefined>
}

/** Describes the first violation of law R13 in a recovery that claims to have kept transactions whole. */
export type RecoveryCheck = (recovery: Recovery) => Promise<string | undefined>

export function recoveryOfCluster(
  client: Cluster,
  emptyFromOf?: (place: SimTopicPartition) => number | undefined,
): Recovery {
  return {
    async partitionOf(place) {
      const [committed, all] = [await dumpLog(client, place, 'read_committed'), await dumpLog(client, place)]
      if (committed.end < all.end) throw new Error(`a transaction is open in ${formatTopicPartition(place)}`)
      const isData = ({ value }: { readonly value: string | null }): boolean => value !== 'marker'
      const end = (all.records.findLast(isData)?.offset ?? -1) + 1
      const visible = new Set(committed.records.filter(isData).map(({ offset }) => offset))
      return { start: all.start, emptyFrom: emptyFromOf?.(place), end, visible }
    },
    offsetOf: (group, place) => groupOffsetOf(client, group, place),
  }
}

/** Whether the record is committed in a copy of the log that ends at `end`, and is restored with this cut or without any. */
export function isCommittedInCopy(
  log: CommittedLog,
  { fate, endedAt }: CommittedRecord,
  { end, cut }: { readonly end: number; readonly cut: Cut | undefined },
): boolean {
  if (fate !== 'commit' || endedAt >= end) return false
  const stamp = log.records[endedAt]?.stamp
  return cut === undefined || stamp === undefined || isInCut(stamp, cut)
}

/** What rule 10 makes of this range of the log. */
export function recoverWithCut(
  log: CommittedLog,
  { start, emptyFrom, end }: Omit<RecoveredPartition, 'visible'>,
  cut: Cut,
): RecoveredPartition {
  const records = log.records.slice(start, end).filter((record) => isCommittedInCopy(log, record, { end, cut }))
  return { start, emptyFrom, end, visible: new Set(records.map(({ offset }) => offset)) }
}
