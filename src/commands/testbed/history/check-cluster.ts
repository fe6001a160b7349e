// Checks a test run's history for anomalies in the cluster's own state. `invoked` and `completed` are positions in the
// order of all events. `final` is the read of the whole log that ends a run.

import { operationText, type Anomaly } from './anomaly.ts'
import type { IndexedHistory } from './indexed-history.ts'
import { historyPartitionName, type BatchBytesRead, type History } from './history.ts'

export function checkClusterInvariants(facts: IndexedHistory): Anomaly[] {
  const { history } = facts
  return [
    ...groupSkips(facts),
    ...highWatermarks(facts),
    ...changedBytes(history),
    ...resurrectedTopics(history),
    ...reusedIdentities(facts),
  ]
}

/**
 * Finds commits that skip records: every record below a committed offset must have been delivered to a group member
 * before the commit.
 */
function groupSkips(facts: IndexedHistory): Anomaly[] {
  const found: Anomaly[] = []
  const seen = new Map<string, Set<number>>()
  const checkedTo = new Map<string, number>()
  const steps = facts.history
    .filter((op) => op.kind === 'poll' || op.kind === 'commit')
    .toSorted((a, b) => momentOf(a) - momentOf(b))
  for (const op of steps) {
    if (op.kind === 'poll') {
      if (op.group === undefined) continue
      for (const record of op.records) setOf(seen, `${op.group} ${historyPartitionName(record)}`).add(record.offset)
      continue
    }
    for (const position of op.positions) {
      const partition = facts.partitions.get(historyPartitionName(position))
      if (partition === undefined || op.outcome === 'fail') continue
      const key = `${op.group} ${partition.name}`
      const seenOffsets = setOf(seen, key)
      const from = Math.max(checkedTo.get(key) ?? 0, partition.mayBeTrimmedBelow(op.completed))
      for (let offset = partition.knownWithin(from, position.offset); offset !== undefined;) {
        if (!seenOffsets.has(offset)) {
          const text = `${operationText(op)} committed ${position.offset}, but no member received offset ${offset}`
          found.push({ name: 'group-skip', where: `${op.group} on ${partition.name}`, text })
          break
        }
        offset = partition.knownWithin(offset + 1, position.offset)
      }
      checkedTo.set(key, Math.max(checkedTo.get(key) ?? 0, position.offset))
    }
  }
  return found
}

/** A poll justifies a commit only if it completed before the commit was invoked. */
function momentOf(op: { readonly kind: string; readonly invoked: number; readonly completed: number }): number {
  return op.kind === 'poll' ? op.completed : op.invoked
}

function setOf(sets: Map<string, Set<number>>, key: string): Set<number> {
  let set = sets.get(key)
  if (set === undefined) sets.set(key, (set = new Set()))
  return set
}

function highWatermarks(facts: IndexedHistory): Anomaly[] {
  const found: Anomaly[] = []
  for (const partition of facts.partitions.values()) {
    const told = [...partition.ends, ...(partition.final === undefined ? [] : [partition.final])]
    const acknowledged = [...partition.sent.values()]
      .filter(({ op, record }) => record.outcome === 'ok' && op.acks !== 0 && record.offset >= 0)
      .map(({ op, record }) => ({ op, end: record.offset + 1 }))
    const floors = [...told.map((op) => ({ op, end: op.highWatermark })), ...acknowledged]
    const inOrder = floors.toSorted((a, b) => a.op.completed - b.op.completed)
    let next = 0
    let floor: (typeof inOrder)[number] | undefined
    for (const op of told.toSorted((a, b) => a.invoked - b.invoked)) {
      for (let at = inOrder[next]; at !== undefined && at.op.completed < op.invoked;) {
        if (floor === undefined || at.end > floor.end) floor = at
        next += 1
        at = inOrder[next]
      }
      if (floor === undefined || op.highWatermark >= floor.end) continue
      const had = `${operationText(floor.op)} had already reached offset ${floor.end}`
      const text = `${operationText(op)} received the high watermark ${op.highWatermark}; ${had}`
      found.push({ name: 'high-watermark-back', where: partition.name, text })
    }
  }
  return found
}

function changedBytes(history: History): Anomaly[] {
  const found: Anomaly[] = []
  const known = new Map<string, { op: BatchBytesRead; last: number; crc: number }>()
  for (const op of history) {
    if (op.kind !== 'bytes') continue
    for (const { offset, last, crc } of op.batches) {
      const key = `${historyPartitionName(op)} ${offset}`
      const before = known.get(key)
      if (before === undefined) known.set(key, { op, last, crc })
      else if (before.last !== last || before.crc !== crc) {
        const when = `${operationText(before.op)}, then ${operationText(op)}`
        const text = `the batch at offset ${offset} differs from the one that was served before (${when})`
        found.push({ name: 'changed-bytes', where: historyPartitionName(op), text })
      }
    }
  }
  return found
}

function resurrectedTopics(history: History): Anomaly[] {
  const found: Anomaly[] = []
  const deletes = history.filter((op) => op.kind === 'delete').filter((op) => op.outcome === 'ok')
  for (const op of history) {
    if (op.kind !== 'list' || op.stale === true) continue
    for (const gone of deletes) {
      if (gone.completed >= op.invoked || !op.topics.includes(gone.topic)) continue
      const text = `the topic was deleted (${operationText(gone)}), but ${operationText(op)} lists it`
      found.push({ name: 'topic-resurrected', where: gone.topic, text })
    }
  }
  return found
}

/** Finds producer ids that were assigned twice, or that appear in the batches of two producers. */
function reusedIdentities(facts: IndexedHistory): Anomaly[] {
  const found: Anomaly[] = []
  const owners = new Map<number, string>()
  const note = (producerId: number, owner: string): void => {
    const before = owners.get(producerId)
    if (before === undefined) owners.set(producerId, owner)
    else if (before !== owner) {
      const text = `producer id ${producerId} was assigned to both ${before} and ${owner}`
      found.push({ name: 'producer-id-reused', where: `producer id ${producerId}`, text })
    }
  }
  for (const op of facts.history) {
    if (op.kind === 'identity') note(op.producerId, `${op.process} (${operationText(op)}, #${op.invoked})`)
  }
  for (const partition of facts.partitions.values()) {
    for (const { value, producerId = -1 } of partition.final?.records ?? []) {
      const sent = partition.sent.get(value)
      if (producerId >= 0 && sent !== undefined) note(producerId, sent.op.process)
    }
  }
  return found
}
