// Works out which records a destroyed cluster was allowed to lose: only those acknowledged after the backup's recovery
// point. Such records are removed from the history if the restore did not bring them back. The remaining history is
// then checked as if there had been no disaster. A driver's deliveries are the records that it sent. A record's token
// is its unique id, `driver/number`.

import type { LoadDriver } from '#commands/testbed/clients/driver.ts'
import type { PartitionContents } from '#commands/testbed/clients/whole-log.ts'
import type { Anomaly } from '#commands/testbed/history/anomaly.ts'
import {
  type History,
  type HistoryOperation,
  historyPartitionName,
  type ObservedRecord,
} from '#commands/testbed/history/history.ts'
import type { AcknowledgedCommit } from './group-reader.ts'

export interface BackupRecoveryPoint {
  /** The recovery point: every record acknowledged before this time must be in the replacement cluster. */
  readonly upToMs: number
  /**
   * The recovery point for committed offsets. Offsets are backed up less often, because a stale offset only causes
   * re-reading.
   */
  readonly committedUpToMs: number
  readonly driver: Pick<LoadDriver, 'name' | 'deliveries'>
  readonly commits: readonly AcknowledgedCommit[]
}

export interface LossAdjustedHistory {
  /** The history to check, adjusted for the permitted losses. */
  readonly history: History
  /** The values of acknowledged records that were lost, but were allowed to be. */
  readonly forgone: ReadonlySet<string>
  readonly anomalies: readonly Anomaly[]
}

/** Adjusts `history` for what the disasters were allowed to lose. `whole` is the final log, indexed by partition. */
export function adjustHistoryForLosses(
  losses: readonly BackupRecoveryPoint[],
  history: History,
  whole: readonly PartitionContents[],
): LossAdjustedHistory {
  const values = new Set(whole.flatMap(({ records }) => records.map(({ token }) => token)))
  return losses.reduce<LossAdjustedHistory>(
    (owed, loss, i) => {
      const senders = new Set(losses.slice(0, i + 1).map(({ driver }) => driver.name))
      // The group fetches its committed offsets once per cluster, so fetch `i + 1` shows what was restored after loss
      // `i`.
      const asked = history.filter(({ kind }) => kind === 'committed')[i + 1]
      const next = afterLoss(loss, owed.history, { ends: endsOf(senders, whole), values, asked })
      return {
        history: next.history,
        forgone: new Set([...owed.forgone, ...next.forgone]),
        anomalies: [...owed.anomalies, ...next.anomalies],
      }
    },
    { history, forgone: new Set(), anomalies: [] },
  )
}

/** For each partition, the offset after the last record that came from the lost cluster. */
function endsOf(senders: ReadonlySet<string>, whole: readonly PartitionContents[]): number[] {
  return whole.map(({ records }) => {
    const last = records.findLast(({ token }) => senders.has(token.split('/')[0] ?? ''))
    return last === undefined ? 0 : last.offset + 1
  })
}

interface NextCluster {
  /** The end offset of the restored data in each partition. */
  readonly ends: readonly number[]
  /** All values in the final log. */
  readonly values: ReadonlySet<string>
  /** The operation that fetched this cluster's committed offsets, or undefined if there was none. */
  readonly asked: HistoryOperation | undefined
}

function afterLoss(
  loss: BackupRecoveryPoint,
  history: History,
  { ends, values, asked }: NextCluster,
): LossAdjustedHistory {
  const { driver, upToMs } = loss
  const beyond = driver.deliveries.filter(({ n, partition, offset, outcome, settledMs = Infinity }) => {
    if (outcome !== 'ok') return true
    // If the client did not report an offset, look for the record's value in the final log instead.
    const isGone = offset < 0 ? !values.has(`${driver.name}/${n}`) : offset >= (ends[partition] ?? 0)
    return isGone && settledMs >= upToMs
  })
  const mayBeGone = new Set(beyond.map(({ n }) => `${driver.name}/${n}`))
  const forgone = new Set(beyond.filter(({ outcome }) => outcome === 'ok').map(({ n }) => `${driver.name}/${n}`))
  const isThere = ({ partition, offset, value }: ObservedRecord): boolean =>
    offset < (ends[partition] ?? 0) || !mayBeGone.has(value)
  const late = new Set(loss.commits.filter(({ atMs }) => atMs >= loss.committedUpToMs).map(({ invoked }) => invoked))
  const isBehindEnd = ({ partition, offset }: { partition: number; offset: number }): boolean =>
    offset <= (ends[partition] ?? 0)
  const anomalies =
    asked?.kind === 'committed'
      ? asked.positions.filter((position) => !isBehindEnd(position)).map((position) => aheadOf(asked.group, position))
      : []
  return { history: history.map(adapted), forgone, anomalies }

  function adapted(op: History[number]): History[number] {
    switch (op.kind) {
      case 'produce': {
        const records = op.records.map((record) =>
          forgone.has(record.value) ? { ...record, outcome: 'indeterminate' as const, offset: -1 } : record,
        )
        return { ...op, records }
      }
      case 'poll':
        return { ...op, records: op.records.filter(isThere) }
      case 'commit': {
        if (op.invoked > (asked?.invoked ?? Infinity)) return op
        // Clamp offsets that were committed beyond the end of the restored data, because a restore clamps them too.
        const positions = op.positions.map((position) =>
          isBehindEnd(position) ? position : { ...position, offset: ends[position.partition] ?? 0 },
        )
        return { ...op, positions, outcome: late.has(op.invoked) ? 'indeterminate' : op.outcome }
      }
      case 'committed':
        return op.invoked === asked?.invoked ? { ...op, positions: op.positions.filter(isBehindEnd) } : op
      default:
        return op
    }
  }
}

function aheadOf(
  group: string,
  position: { readonly topic: string; readonly partition: number; readonly offset: number },
): Anomaly {
  const where = `${group} on ${historyPartitionName(position)}`
  const text = `the committed offset ${position.offset} was restored beyond the log end offset, so the group will skip new records`
  return { name: 'group-skip', where, text }
}
