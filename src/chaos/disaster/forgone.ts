// What went with a lost cluster by right: what was acknowledged after the last moment that its backup has whole. A backup ends somewhere in
// each partition; what lay beyond is taken out of the history, unless it was acknowledged before that moment. Everything else is
// judged as if nothing had happened.

import type { Driver } from '../clients/driver.ts'
import type { WholePartition } from '../clients/whole-log.ts'
import type { Anomaly } from '../history/anomaly.ts'
import { type History, type HistoryOperation, nameOf, type SeenRecord } from '../history/history.ts'
import type { AcknowledgedCommit } from './group-reader.ts'

export interface LossFacts {
  /** Everything that was acknowledged before must be in the next cluster. */
  readonly upToMs: number
  /** The same for committed offsets, which a backup reads less often: a group that reads some records again loses nothing. */
  readonly committedUpToMs: number
  readonly driver: Pick<Driver, 'name' | 'deliveries'>
  readonly commits: readonly AcknowledgedCommit[]
}

export interface Owed {
  /** What is to be checked. */
  readonly history: History
  /** Values that were acknowledged and need not be there, and are not. */
  readonly forgone: ReadonlySet<string>
  readonly anomalies: readonly Anomaly[]
}

/** `whole`: the log in the end, by partition. */
export function owedAfter(losses: readonly LossFacts[], history: History, whole: readonly WholePartition[]): Owed {
  const values = new Set(whole.flatMap(({ records }) => records.map(({ token }) => token)))
  return losses.reduce<Owed>(
    (owed, loss, i) => {
      const senders = new Set(losses.slice(0, i + 1).map(({ driver }) => driver.name))
      // Each cluster is asked once, before anything is committed there.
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

/** By partition: the offset after the last record that came from the lost cluster. */
function endsOf(senders: ReadonlySet<string>, whole: readonly WholePartition[]): number[] {
  return whole.map(({ records }) => {
    const last = records.findLast(({ token }) => senders.has(token.split('/')[0] ?? ''))
    return last === undefined ? 0 : last.offset + 1
  })
}

interface NextCluster {
  /** Of what was restored, by partition. */
  readonly ends: readonly number[]
  /** All that it has in the end. */
  readonly values: ReadonlySet<string>
  /** What it told of committed offsets; undefined: nobody asked. */
  readonly asked: HistoryOperation | undefined
}

function afterLoss(loss: LossFacts, history: History, { ends, values, asked }: NextCluster): Owed {
  const { driver, upToMs } = loss
  const beyond = driver.deliveries.filter(({ n, partition, offset, outcome, settledMs = Infinity }) => {
    if (outcome !== 'ok') return true
    // Some clients tell no offsets.
    const isGone = offset < 0 ? !values.has(`${driver.name}/${n}`) : offset >= (ends[partition] ?? 0)
    return isGone && settledMs >= upToMs
  })
  const mayBeGone = new Set(beyond.map(({ n }) => `${driver.name}/${n}`))
  const forgone = new Set(beyond.filter(({ outcome }) => outcome === 'ok').map(({ n }) => `${driver.name}/${n}`))
  const isThere = ({ partition, offset, value }: SeenRecord): boolean =>
    offset < (ends[partition] ?? 0) || !mayBeGone.has(value)
  const late = new Set(loss.commits.filter(({ atMs }) => atMs >= loss.committedUpToMs).map(({ invoked }) => invoked))
  const isBehindEnd = ({ partition, offset }: { partition: number; offset: number }): boolean =>
    offset <= (ends[partition] ?? 0)
  const anomalies =
    asked?.kind === 'committed'
      ? asked.positions.filter((one) => !isBehindEnd(one)).map((one) => aheadOf(asked.group, one))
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
        // A group that was further stands at the end.
        const positions = op.positions.map((one) =>
          isBehindEnd(one) ? one : { ...one, offset: ends[one.partition] ?? 0 },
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
  const where = `${group} on ${nameOf(position)}`
  const text = `the committed offset ${position.offset} was restored beyond the log end offset, so the group will skip new records`
  return { name: 'group-skip', where, text }
}
