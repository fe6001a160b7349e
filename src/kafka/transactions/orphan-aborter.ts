// Finds and aborts orphaned (hanging) transactions: those that are open in a partition but unknown to every
// coordinator. They would never get a marker, and would block the last stable offset forever. Restores and accepted
// data losses can leave such transactions behind.

import { RESTORED_PRODUCER_ID_MIN } from '#foundation/base/producer-id-leap.ts'
import type { Counter } from '#foundation/base/metrics/registry.ts'
import type { Env, Timer } from '#foundation/env/env.ts'
import { Turns } from '#foundation/env/turns.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { OngoingTransaction } from '#log/replicated-log/transaction-ports.ts'
import type { LocalTransactionalPartition, TransactionCluster } from './transaction-cluster.ts'
import { isOrphanTransactionCode, type TransactionLookupRpc } from './transaction-lookup-rpc.ts'

export interface OrphanTransactionAborterOptions {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly cluster: Pick<TransactionCluster, 'ledParticipants'>
  readonly inquiries: Pick<TransactionLookupRpc, 'ask'>
  readonly aborts: Counter
  /**
   * How long a transaction must be open before the coordinators are asked about it, and the interval between further
   * inquiries.
   */
  readonly askAfterMs: number
}

/** An open transaction that is due to be checked, with the local partition in which it is open. */
interface Suspect {
  readonly key: string
  readonly participant: LocalTransactionalPartition
  readonly transaction: OngoingTransaction
}

const SCAN_MS_MAX = 10_000
/** The scan interval after `checkNow`, while partitions elect leaders and load their producer state. */
const FAST_SCAN_INTERVAL_MS = 500
const FAST_SCAN_DURATION_MS = 60_000
const SUSPECTS_PER_INQUIRY = 500
/**
 * The cost of scanning one partition, in the steps that `Turns` counts to decide when to yield to the event loop. It is
 * small because most partitions have no open transaction.
 */
const STEPS_PER_PARTITION = 0.05

export class OrphanTransactionAborter {
  readonly #options: OrphanTransactionAborterOptions
  /** For each open transaction seen by the last scan, when to ask the coordinators about it. */
  #dueMs = new Map<string, number>()
  #hurryUntilMs = -Infinity
  /** True if `checkNow` was called since the last scan began. */
  #isReset = false
  /** Undefined during a scan. */
  #timer: Timer | undefined
  #closed = false

  constructor(options: OrphanTransactionAborterOptions) {
    this.#options = options
  }

  start(): void {
    this.#schedule(this.#scanMs)
  }

  /**
   * Checks every open transaction immediately, whatever its age, and does the same for new ones for the next minute.
   */
  checkNow(): void {
    this.#hurryUntilMs = this.#options.env.clock.monotonicMs() + FAST_SCAN_DURATION_MS
    this.#isReset = true
    if (this.#timer !== undefined) this.#schedule(0)
  }

  close(): void {
    this.#closed = true
    this.#timer?.cancel()
  }

  /**
   * Writes an abort marker without involving a coordinator. The caller must have confirmed that no coordinator is
   * tracking the transaction.
   */
  async abort(participant: LocalTransactionalPartition, transaction: OngoingTransaction): Promise<ErrorCode> {
    const errorCode = await participant.transactions.abortOrphan(transaction)
    if (errorCode !== ErrorCode.NONE) return errorCode
    const { producerId, producerEpoch, firstOffset } = transaction
    this.#options.aborts.add()
    this.#options.env.log.warn('aborted an orphaned transaction, which no coordinator held', {
      topic: participant.topic,
      partition: participant.index,
      producerId,
      producerEpoch,
      firstOffset,
    })
    return errorCode
  }

  #schedule(delayMs: number): void {
    this.#timer?.cancel()
    if (this.#closed) return
    this.#timer = this.#options.env.timers.after(delayMs, () => void this.#scan())
  }

  get #isHurried(): boolean {
    return this.#options.env.clock.monotonicMs() < this.#hurryUntilMs
  }

  get #scanMs(): number {
    return Math.min(this.#options.askAfterMs, this.#isHurried ? FAST_SCAN_INTERVAL_MS : SCAN_MS_MAX)
  }

  async #scan(): Promise<void> {
    this.#timer = undefined
    if (this.#isReset) this.#dueMs.clear()
    this.#isReset = false
    const suspects = await this.#findSuspects()
    for (let from = 0; from < suspects.length && !this.#closed; from += SUSPECTS_PER_INQUIRY) {
      await this.#check(suspects.slice(from, from + SUSPECTS_PER_INQUIRY))
    }
    this.#schedule(this.#isReset ? 0 : this.#scanMs)
  }

  async #findSuspects(): Promise<Suspect[]> {
    const { env, cluster } = this.#options
    const nowMs = env.clock.monotonicMs()
    const firstDueMs = this.#isHurried ? nowMs : nowMs + this.#options.askAfterMs
    const turns = new Turns(env.timers)
    const seen = new Map<string, number>()
    const suspects: Suspect[] = []
    for (const participant of await cluster.ledParticipants()) {
      // A restore or a cluster link is still copying into a read-only partition, so its markers may yet arrive.
      if (participant.isReadOnly) continue
      const open = participant.transactions.unendedTransactions()
      for (const transaction of open) {
        const key = `${participant.topicId}-${participant.index}@${transaction.firstOffset}`
        const dueMs = this.#dueMs.get(key) ?? (isRestored(transaction) ? nowMs : firstDueMs)
        seen.set(key, dueMs)
        if (dueMs <= nowMs) suspects.push({ key, participant, transaction })
      }
      await turns.take(STEPS_PER_PARTITION * (1 + open.length))
    }
    this.#dueMs = seen
    return suspects
  }

  /**
   * Asks the coordinators about these open transactions, and aborts those that no coordinator is tracking. A
   * transaction that ended normally in the meantime is safe, because the partition rejects an abort whose offsets no
   * longer match. Transactions without an answer are checked again in the next scan.
   */
  async #check(suspects: readonly Suspect[]): Promise<void> {
    const { env, inquiries } = this.#options
    const orphans = suspects.filter(({ transaction }) => isRestored(transaction))
    const asked = suspects.filter(({ transaction }) => !isRestored(transaction))
    const open = asked.map(({ participant, transaction: { producerId, producerEpoch } }) => {
      return { producerId, producerEpoch, topic: participant.topic, partition: participant.index }
    })
    const verdicts = open.length === 0 ? [] : await inquiries.ask(open)
    for (const [i, verdict] of verdicts.entries()) {
      const suspect = asked[i]!
      if (isOrphanTransactionCode(verdict)) orphans.push(suspect)
      if (verdict !== ErrorCode.NONE) continue
      this.#dueMs.set(suspect.key, env.clock.monotonicMs() + this.#options.askAfterMs)
    }
    if (this.#closed) return
    // Don't await the aborts, because a partition that can't commit would stall the scan.
    for (const { participant, transaction } of orphans) void this.abort(participant, transaction)
  }
}

/** Whether the transaction came from a restore, whose producer ids no coordinator ever assigns. */
function isRestored({ producerId }: OngoingTransaction): boolean {
  return producerId >= RESTORED_PRODUCER_ID_MIN
}
