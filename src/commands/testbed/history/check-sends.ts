// Checks write order in a history, the recorded client operations of a test run. Records that one process sent to one
// partition must appear in the log in the order they were sent. A process is one client. The prefix `int-` marks an
// anomaly within one operation.

import { operationText, type Anomaly } from './anomaly.ts'
import { historyPartitionName, type History, type ProduceHistoryOperation } from './history.ts'

export function checkSends(history: History): Anomaly[] {
  const produces = history.filter((op) => op.kind === 'produce')
  const found = produces.flatMap((op) => (op.ordered ? insideOne(op) : []))
  for (const ops of Map.groupBy(produces, (op) => op.process).values()) found.push(...between(ops))
  return found
}

interface Extent {
  readonly first: number
  readonly last: number
}

function offsets(op: ProduceHistoryOperation): Map<string, number[]> {
  const byPartition = new Map<string, number[]>()
  for (const record of op.records) {
    if (record.outcome !== 'ok' || record.offset < 0) continue
    const name = historyPartitionName(record)
    const list = byPartition.get(name)
    if (list === undefined) byPartition.set(name, [record.offset])
    else list.push(record.offset)
  }
  return byPartition
}

function insideOne(op: ProduceHistoryOperation): Anomaly[] {
  const found: Anomaly[] = []
  for (const [where, list] of offsets(op)) {
    const at = list.findIndex((offset, i) => i > 0 && offset <= (list[i - 1] ?? -1))
    if (at < 0) continue
    const text = `${operationText(op)} sent records in order, but they are at offsets ${list[at - 1]}, then ${list[at]}`
    found.push({ name: 'int-nonmonotonic-send', where, text })
  }
  return found
}

/**
 * Checks that offsets increase across one process's produce operations. Two operations must be in order if the first
 * completed before the second began, or if the producer guarantees order for pipelined requests.
 */
function between(ops: readonly ProduceHistoryOperation[]): Anomaly[] {
  const found: Anomaly[] = []
  const earlier = new Map<string, { readonly op: ProduceHistoryOperation; readonly last: number }[]>()
  for (const op of ops.toSorted((a, b) => a.invoked - b.invoked)) {
    for (const [where, list] of offsets(op)) {
      const extent: Extent = { first: Math.min(...list), last: Math.max(...list) }
      const before = earlier.get(where) ?? []
      const clash = before.find((e) => e.last >= extent.first && (op.ordered || e.op.completed < op.invoked))
      if (clash !== undefined) {
        const text = `${operationText(clash.op)} went to offset ${clash.last}, the later ${operationText(op)} to ${extent.first}`
        found.push({ name: 'nonmonotonic-send', where, text })
      }
      earlier.set(where, kept(before, { op, last: extent.last }))
    }
  }
  return found
}

/**
 * Appends `next` to the operations that later ones are compared with. Drops those that `next` makes redundant, because
 * they completed before `next` began and have no higher offset.
 */
function kept<T extends { readonly op: ProduceHistoryOperation; readonly last: number }>(
  before: readonly T[],
  next: T,
): T[] {
  const list = before.filter((e) => e.last > next.last || e.op.completed > next.op.invoked)
  return [...list.slice(-64), next]
}
