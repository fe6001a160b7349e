// Checks a history of transactions, after every transaction has had time to end. Kafka lets transactions interleave their writes and
// their markers, so only what read_committed promises is required: atomicity, no aborted or early reads, and no cycle of reads.

import type { Problem, ProblemName } from '../../world/problems.ts'
import { type LoggedRecord, withTransactionOutcomes } from '../../client/log-copy.ts'
import type { History, ReadCommittedFetch, Transaction } from './history.ts'

type Fail = (name: ProblemName, where: string, text: string) => void

interface Facts {
  readonly history: History
  /** The logged records of each partition, except compacted ones. */
  readonly records: ReadonlyMap<string, readonly LoggedRecord[]>
  /** The logged records, by token. */
  readonly logged: ReadonlyMap<string, LoggedRecord>
  /** The transaction that wrote each token. */
  readonly writers: ReadonlyMap<string, Transaction>
  /** The transactions that have a committed record. */
  readonly committed: ReadonlySet<Transaction>
  readonly fail: Fail
}

export function checkTransactions(history: History): Problem[] {
  const problems: Problem[] = []
  const fail: Fail = (name, where, text) => void problems.push({ name, where, text })
  const records = new Map([...history.logs].map(([name, log]) => [name, withTransactionOutcomes(log.batches)]))
  const logged = new Map<string, LoggedRecord>()
  for (const [partition, all] of records) {
    for (const record of all) {
      const { token, offset } = record
      const first = logged.get(token)
      if (first === undefined) logged.set(token, record)
      else fail('retry-written', partition, `${token} is at ${first.offset} and at ${offset}`)
    }
  }
  const { transactions } = history
  const writers = new Map(transactions.flatMap((txn) => txn.writes.map(({ token }) => [token, txn])))
  const committed = new Set(
    transactions.filter(({ writes }) => writes.some(({ token }) => logged.get(token)?.fate === 'commit')),
  )
  const facts = { history, records, logged, writers, committed, fail }
  for (const transaction of transactions) checkOutcome(facts, transaction)
  for (const read of history.reads) checkRead(facts, read)
  for (const check of [checkStableOffsets, checkOffsets, checkExactlyOnce, checkTables, checkCycles]) {
    check(facts)
  }
  return problems
}

function checkOutcome({ history, records, logged, committed, fail }: Facts, txn: Transaction): void {
  const { id, asked, told } = txn
  const isConfirmed = asked?.outcome === 'commit' && told?.result === 'done'
  for (const { token, partition, offset } of txn.writes) {
    if (!records.has(partition)) continue
    const record = logged.get(token)
    const state = `${token} in ${partition} is ${record ? `${record.fate} at ${record.offset}` : 'missing'}`
    if (offset !== undefined && record?.offset !== offset) {
      fail('wrong-offset', id, `acknowledged at ${offset}, but ${state}`)
    }
    if (record?.fate === 'open') fail('hanging-transaction', id, state)
    else if (record?.fate === 'commit') continue
    else if (committed.has(txn)) fail('torn-transaction', id, `partly committed, but ${state}`)
    else if (isConfirmed) fail('lost-transaction', id, `its commit was confirmed, but ${state}`)
  }
  if (!committed.has(txn)) return
  if (asked?.outcome !== 'commit' || told?.result === 'failed') {
    fail('aborted-committed', id, `asked for ${asked?.outcome}, and the result was ${told?.result}`)
    return
  }
  const successor = history.grants.find(
    ({ producerId, producerEpoch, atMs }) =>
      producerId === txn.producerId && producerEpoch > txn.producerEpoch && atMs < asked.atMs,
  )
  if (successor !== undefined) {
    fail('aborted-committed', id, `epoch ${successor.producerEpoch} had fenced it before EndTxn`)
  }
}

function checkRead({ history, records, writers, committed, fail }: Facts, read: ReadCommittedFetch): void {
  const { partition, from, nextOffset, entries, lastStableOffset, highWatermark } = read
  const where = `${read.reader} in ${partition} from ${from}, at ${read.atMs.toFixed(1)} ms`
  for (const { token, offset } of entries) {
    const writer = writers.get(token)
    if (writer === undefined || !committed.has(writer)) {
      fail('aborted-read', where, `${token} at ${offset}`)
    } else if (offset >= lastStableOffset || read.atMs < (writer.asked?.atMs ?? Infinity)) {
      fail('unstable-read', where, `${token} at ${offset}, before its commit`)
    }
  }
  const offsets = new Set(entries.map(({ offset }) => offset))
  const trimmedBelow = history.logs.get(partition)?.trimmedBelow ?? 0
  for (const { token, offset, fate, endedAt } of records.get(partition) ?? []) {
    if (fate === 'commit' && offset >= from && offset < nextOffset && !offsets.has(offset)) {
      fail('lost-transaction', where, `the committed ${token} at ${offset} was skipped`)
    }
    // Excuse a last stable offset that DeleteRecords may have pushed past an open transaction.
    if (offset < lastStableOffset && endedAt >= highWatermark && lastStableOffset > trimmedBelow) {
      const text = `last stable offset ${lastStableOffset}, with ${token} open at ${offset}`
      fail('unstable-read', where, text)
    }
  }
}

function checkStableOffsets({ history: { stableOffsets, reads }, fail }: Facts): void {
  const seen = [...stableOffsets, ...reads.map((read) => ({ ...read, offset: read.lastStableOffset }))]
  for (const { partition, offset, sentMs } of stableOffsets) {
    const higher = seen.find((one) => one.partition === partition && one.atMs < sentMs && one.offset > offset)
    if (higher === undefined) continue
    const text = `${offset} at ${sentMs.toFixed(1)} ms, after ${higher.offset} at ${higher.atMs.toFixed(1)} ms`
    fail('stale-stable-offset', partition, text)
  }
}

function checkOffsets({ history, logged, committed, fail }: Facts): void {
  const byId = new Map(history.transactions.map((txn) => [txn.id, txn]))
  for (const { partition, offset, transaction, requireStable, sentMs, outputEnd } of history.offsets) {
    const where = `${partition} at ${sentMs.toFixed(1)} ms`
    const writer = byId.get(transaction)
    if (offset >= 0 && (writer?.offset !== offset || !committed.has(writer))) {
      fail('offset-without-output', where, `${offset} of ${transaction}, which is not committed`)
    } else if (outputEnd !== undefined) {
      const isOpen = (token: string): boolean => (logged.get(token)?.endedAt ?? -1) >= outputEnd
      if (writer?.writes.some(({ token, source }) => source !== undefined && isOpen(token))) {
        fail('offset-without-output', where, `${offset} of ${transaction}, before the output's marker`)
      }
    }
    if (!requireStable) continue
    const newer = [...committed].find(
      ({ input, told, offset: sent = -1 }) =>
        input === partition && sent > offset && told?.result === 'done' && told.atMs < sentMs,
    )
    if (newer !== undefined) {
      fail('offset-lost', where, `${offset}, after ${newer.id} had committed ${newer.offset}`)
    }
  }
}

/** Checks that each committed input below the last committed offset has exactly one committed output, and later inputs have none. */
function checkExactlyOnce({ history, records, committed, fail }: Facts): void {
  for (const [partition, inputs] of records) {
    const last = history.offsets.findLast((read) => read.partition === partition && read.requireStable)
    if (last === undefined) continue
    const outputs = Map.groupBy(
      [...committed].filter(({ input }) => input === partition).flatMap(({ writes }) => writes),
      ({ source }) => source,
    )
    for (const { token, offset, fate } of inputs) {
      const made = outputs.get(offset)?.map((write) => write.token) ?? []
      if (made.length === (fate === 'commit' && offset < last.offset ? 1 : 0)) continue
      const text = `${token} (${fate}) at ${offset} has the outputs [${made.join(', ')}]; the group is at ${last.offset}`
      fail('not-exactly-once', partition, text)
    }
  }
}

/** Checks that each compacted topic holds the last committed record of each key. */
function checkTables({ history, committed, fail }: Facts): void {
  const writes = [...committed].flatMap((txn) => txn.writes)
  for (const [name, entries] of history.tables) {
    const read = new Map(entries.map(({ key, token }) => [key, token]))
    const inOrder = writes
      .filter(({ partition }) => partition === name)
      .toSorted((a, b) => (a.offset ?? -1) - (b.offset ?? -1))
    for (const [key, token] of new Map(inOrder.map((write) => [write.key, write.token]))) {
      if (read.get(key) !== token) fail('newest-lost', name, `${key} is ${read.get(key)}, not ${token}`)
    }
  }
}

function checkCycles({ history, writers, fail }: Facts): void {
  const done = new Set<Transaction>()
  const visit = (txn: Transaction, path: readonly Transaction[]): void => {
    if (path.includes(txn)) {
      const cycle = [...path.slice(path.indexOf(txn)), txn].map(({ id }) => id)
      fail('read-cycle', txn.id, cycle.join(' read from '))
    } else if (!done.has(txn)) {
      const sources = new Set(txn.reads.map((token) => writers.get(token)))
      for (const source of sources) if (source !== undefined) visit(source, [...path, txn])
      done.add(txn)
    }
  }
  for (const txn of history.transactions) visit(txn, [])
}
