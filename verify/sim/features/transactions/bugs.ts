// Planted bugs of transactions: one for each anomaly that the checker reports, and those that Jepsen found in other brokers.

import { asOffset, type Offset } from '#foundation/base/brand.ts'
import { ProduceEntry } from '#kafka/broker/produce/produce-entry.ts'
import { GroupOffsetStore } from '#kafka/groups/group-offset-store.ts'
import { Partition } from '#kafka/partition/partition.ts'
import { ProducerTracker } from '#kafka/partition/producers/producer-tracker.ts'
import { SequenceValidator } from '#kafka/partition/producers/sequence-validator.ts'
import { TransactionCleaner } from '#kafka/partition/transactions/cleaner.ts'
import { TransactionIndex } from '#kafka/partition/transactions/transaction-index.ts'
import { PartitionTransactions } from '#kafka/partition/transactions/participant.ts'
import { ReadCommittedView } from '#kafka/partition/transactions/read-committed-view.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { NO_PRODUCER_ID } from '#foundation/records/batch-header.ts'
import type { AbortedRange } from '#log/replicated-log/remote-log.ts'
import { MarkerSender } from '#kafka/transactions/marker-sender.ts'
import { AddPartitionToTxnRpc } from '#kafka/transactions/add-partition-rpc.ts'
import { TransactionPartition } from '#kafka/transactions/transaction-partition.ts'
import type { Bug } from '../../world/bug.ts'
import { replaceMethod, replaceGetter } from '../../world/replace.ts'
import { REPLICA_BUGS } from './replica-bugs.ts'

const OFFSETS_TOPIC = '__consumer_offsets'
const FAILOVERS = { faults: ['kill-leader', 'depose-leader'] } as const

const OF_READS: readonly Bug[] = [
  {
    name: 'aborted-list-short',
    what: 'a fetch lists only the aborted transactions that begin within it',
    plant: () =>
      replaceMethod(ReadCommittedView.prototype, 'abortedIn', async (_self, original, [from, to]) =>
        (await original(from, to)).filter(({ firstOffset }) => firstOffset >= from),
      ),
  },
  {
    name: 'aborted-list-long',
    what: 'a fetch also lists transactions whose abort marker lies before it',
    plant: () => {
      const before = new WeakMap<Partition, readonly AbortedRange[]>()
      return replaceMethod(Partition.prototype, 'fetch', (self, original, [request]) => {
        const answer = original(request)
        if (answer instanceof Promise || answer.aborted === undefined) return answer
        if (answer.aborted.length > 0) before.set(self, answer.aborted)
        const earlier = before.get(self)?.filter((one) => one.lastOffset < request.fetchOffset)
        return { ...answer, aborted: [...(earlier ?? []), ...answer.aborted] }
      })
    },
  },
  {
    name: 'lso-off-by-one',
    what: 'the last stable offset lies after the first record of an open transaction',
    plant: () =>
      replaceMethod(TransactionIndex.prototype, 'lastStableOffset', (_self, original, [highWatermark]) =>
        asOffset(Math.min(original(highWatermark) + 1, highWatermark)),
      ),
  },
  {
    name: 'lso-stale',
    what: 'the last stable offset is sometimes one that was cached earlier',
    plant: (chance) => {
      const cached = new WeakMap<ReadCommittedView, Offset | undefined>()
      return replaceGetter(ReadCommittedView.prototype, 'lastStableOffset', (self, original) => {
        if (chance.chance(0.05)) cached.set(self, original())
        return (chance.chance(0.1) ? cached.get(self) : undefined) ?? original()
      })
    },
  },
  {
    name: 'lso-ignored',
    what: 'read_committed reads up to the high watermark, so that transactions read from each other',
    plant: () => replaceMethod(TransactionIndex.prototype, 'lastStableOffset', (_self, _original, [end]) => end),
  },
  {
    name: 'snapshot-forgets-open',
    what: 'a replica that loads a producer snapshot knows no open transaction, and leads with that state',
    nodes: 1,
    needs: { faults: ['rolling-restart'] },
    plant: () =>
      replaceMethod(TransactionIndex.prototype, 'restore', (_self, original, [image]) =>
        original({ ...image, open: [] }),
      ),
  },
  {
    name: 'new-leader-forgets-open',
    what: 'a new leader answers as if no transaction were open',
    nodes: 3,
    needs: FAILOVERS,
    plant: () =>
      replaceMethod(ProducerTracker.prototype, 'onRoleChanged', (self, original) => {
        const { transactionIndex } = self.state
        transactionIndex.restore({ ...transactionIndex.image(), open: [] })
        original()
      }),
  },
  {
    name: 'compaction-trusts-aborted',
    what: 'compaction lets an aborted record replace a committed one',
    plant: () => replaceMethod(TransactionCleaner.prototype, 'isAborted', () => false),
  },
]

const OF_MARKERS: readonly Bug[] = [
  {
    name: 'marker-flipped',
    what: 'one commit marker in 30 is written as an abort',
    plant: (chance) =>
      replaceMethod(PartitionTransactions.prototype, 'writeMarker', (_self, original, [marker]) =>
        original({ ...marker, committed: marker.committed && chance.below(30) > 0 }),
      ),
  },
  {
    name: 'marker-ignored-in-epoch',
    what: "a partition takes a marker with the epoch of its producer's previous marker for a repeat",
    plant: () => {
      const seen = new WeakMap<PartitionTransactions, Set<string>>()
      return replaceMethod(PartitionTransactions.prototype, 'writeMarker', async (self, original, [marker]) => {
        const key = `${marker.producerId} ${marker.producerEpoch}`
        if (seen.get(self)?.has(key) === true) return ErrorCode.NONE
        const errorCode = await original(marker)
        if (errorCode === ErrorCode.NONE) seen.set(self, (seen.get(self) ?? new Set()).add(key))
        return errorCode
      })
    },
  },
  {
    name: 'late-marker-accepted',
    what: 'a marker is not compared with the position of the latest join',
    plant: () =>
      replaceMethod(PartitionTransactions.prototype, 'writeMarker', (_self, original, [marker]) =>
        original({ ...marker, position: { ...marker.position, offset: Infinity } }),
      ),
  },
  {
    name: 'marker-not-retried',
    what: 'the coordinator completes a transaction without the markers that failed',
    nodes: 3,
    needs: FAILOVERS,
    plant: () =>
      replaceMethod(MarkerSender.prototype, 'send', (_self, original, [round]) => {
        let attempts = 2 * round.remaining.size
        return original({ ...round, isCurrent: () => attempts-- > 0 && round.isCurrent() })
      }),
  },
  {
    name: 'offsets-marked-first',
    what: 'the marker for the offsets is written before those for the output',
    nodes: 3,
    needs: { faults: ['depose-leader', 'pause-leader', 'slow-node-link', 'disk-stall'] },
    plant: () =>
      replaceMethod(MarkerSender.prototype, 'send', async (_self, original, [round]) => {
        const offsets = [...round.remaining].filter(({ topic }) => topic === OFFSETS_TOPIC)
        await original({ ...round, remaining: new Set(offsets) })
        await original(round)
      }),
  },
]

const OF_WRITES: readonly Bug[] = [
  {
    name: 'join-refusal-ignored',
    what: 'a batch is appended although the coordinator says that its transaction is over',
    plant: () =>
      replaceMethod(AddPartitionToTxnRpc.prototype, 'join', async (_self, original, [join]) => {
        const result = await original(join)
        if (result.kind === 'joined' || result.errorCode === ErrorCode.COORDINATOR_NOT_AVAILABLE) return result
        return { kind: 'joined' as const, position: { coordinatorEpoch: Infinity, offset: 0 } }
      }),
  },
  {
    name: 'txn-retry-written',
    what: 'a retried transactional batch is appended again',
    plant: () =>
      replaceMethod(SequenceValidator.prototype, 'check', (_self, original, args) => {
        const check = original(...args)
        return check.kind === 'duplicate' ? { kind: 'next' as const } : check
      }),
  },
  {
    name: 'error-as-offset-zero',
    what: 'a produce request that is refused is answered as a success, with offset 0',
    plant: () =>
      replaceMethod(Partition.prototype, 'produce', (self, original, args) => {
        const result = original(...args)
        if (result.kind === 'accepted' || !self.isLeader) return result
        const at = { baseOffset: asOffset(0), end: self.log.logEnd }
        return { kind: 'accepted' as const, ...at, logAppendTimeMs: -1, voters: undefined }
      }),
  },
  {
    name: 'fenced-commit-confirmed',
    what: 'EndTxn of a fenced producer is answered as a success',
    plant: () =>
      replaceMethod(TransactionPartition.prototype, 'end', async (_self, original, [id, request, connectedAtMs]) => {
        const result = await original(id, request, connectedAtMs)
        const isRefused = result.errorCode === ErrorCode.PRODUCER_FENCED
        return isRefused ? { errorCode: ErrorCode.NONE, producer: request } : result
      }),
  },
  {
    name: 'unknown-as-failure',
    what: 'an EndTxn whose outcome is unknown is answered as if it had failed',
    nodes: 3,
    needs: { faults: ['node-reset', 'depose-leader', 'node-one-way', 'flaky-link'] },
    plant: (chance) =>
      replaceMethod(TransactionPartition.prototype, 'end', async (_self, original, args) => {
        const result = await original(...args)
        // Behave as if the write had timed out just before it was committed.
        const isUnknown = result.errorCode === ErrorCode.NOT_COORDINATOR || chance.chance(0.01)
        return isUnknown ? { errorCode: ErrorCode.INVALID_TXN_STATE } : result
      }),
  },
  {
    name: 'pending-offsets-visible',
    what: "a transaction's offsets count before its marker",
    plant: () =>
      replaceMethod(GroupOffsetStore.prototype, 'apply', (_self, original, [record]) =>
        original(record, NO_PRODUCER_ID),
      ),
  },
  {
    name: 'unstable-offset-served',
    what: 'OffsetFetch with require_stable does not wait for a pending offset',
    plant: () => replaceMethod(GroupOffsetStore.prototype, 'isUnstable', () => false),
  },
  {
    name: 'live-transaction-orphaned',
    what: 'the coordinator tells the orphan finder that it does not hold a transaction that it holds',
    plant: () => replaceMethod(TransactionPartition.prototype, 'inquire', () => ErrorCode.TRANSACTIONAL_ID_NOT_FOUND),
  },
  {
    name: 'request-released-while-joining',
    what: 'a batch waits for the coordinator in the memory of its request, which has returned to its pool',
    plant: () => replaceMethod(ProduceEntry.prototype, 'ownRecords', () => {}),
  },
]

export const TRANSACTION_BUGS: readonly Bug[] = [...OF_READS, ...OF_MARKERS, ...OF_WRITES, ...REPLICA_BUGS]
