// A node's membership in a share group, for the HTTP callers that receive from one topic. Joining makes the coordinator
// initialize the group's state, and while the node is a member, offset resets and deletion are refused. The node's
// callers also wait in line here, so that only one of them polls the leaders. An announcement is a leader's notice that
// records have become available.

import { isRequestFailure, KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ServerAssignedMember } from '#clients/client/consumer/server-assigned-member.ts'
import { Condition } from '#foundation/env/condition.ts'
import { type Deadline, poll, raceTimeout } from '#foundation/env/retry.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { QueueId } from '#kafka/share/receipts/receipt-rpc.ts'

export interface NamedQueue extends QueueId {
  readonly topic: string
}

const JOINING = { delay: 20, timeoutMs: 10_000 }
const LEAVE_MS_MAX = 1_000

export class QueueMembership {
  readonly queue: NamedQueue
  /** The receives in progress. */
  users = 0
  /** When the membership may end if it has no users, on the monotonic clock. */
  untilMs = 0
  /** Counts the attempts to acquire, so that each begins at another partition. */
  turn = 0
  readonly #cluster: Cluster
  readonly #member: ServerAssignedMember
  readonly #line = new Set<object>()
  readonly #changed = new Condition()
  #announcements = 0
  #joins = 0
  #isJoined = false
  #joining: Promise<void> | undefined

  constructor(cluster: Cluster, queue: NamedQueue) {
    this.#cluster = cluster
    this.queue = queue
    const { groupId, topic } = queue
    const options = { kind: 'share', groupId, topics: [topic], rebalanceTimeoutMs: JOINING.timeoutMs } as const
    this.#member = new ServerAssignedMember(cluster, options, () => {
      // `keepsPartitions` is false once the node is no longer a member.
      this.#isJoined &&= this.#member.keepsPartitions
    })
  }

  /** Identifies an uninterrupted membership. */
  get id(): string {
    return `${this.#member.memberId}/${this.#joins}`
  }

  /** How often leaders have announced records. */
  get announcements(): number {
    return this.#announcements
  }

  /**
   * Resolves once the node is a member and the topic's share state exists. Throws KafkaError, RequestError,
   * ClientError.
   */
  async join(): Promise<void> {
    if (this.#isJoined) return
    await (this.#joining ??= this.#join().finally(() => (this.#joining = undefined)))
  }

  onRecordsAvailable(): void {
    this.#announcements++
    this.#changed.wake()
  }

  /**
   * Waits until `holds` is true, which is checked at each announcement, or until the time has passed or `signal` is
   * aborted.
   */
  async wait(holds: () => boolean, withinMs: number, signal: AbortSignal): Promise<void> {
    const wake = (): void => this.#changed.wake()
    signal.addEventListener('abort', wake)
    await this.#changed.until(() => holds() || signal.aborted, withinMs, this.#cluster.env)
    signal.removeEventListener('abort', wake)
  }

  /**
   * Runs `work` once all earlier callers have finished theirs. Returns undefined if the deadline or the signal comes
   * first.
   */
  async inLine<T>(deadline: Deadline, signal: AbortSignal, work: () => Promise<T>): Promise<T | undefined> {
    const place = {}
    const isFirst = (): boolean => this.#line.values().next().value === place
    this.#line.add(place)
    try {
      await this.wait(isFirst, deadline.leftMs, signal)
      return isFirst() && !signal.aborted ? await work() : undefined
    } finally {
      this.#line.delete(place)
      this.#changed.wake()
    }
  }

  /** If the coordinator can't be told, it removes the member at its session timeout. */
  async leave(): Promise<void> {
    const left = this.#member.leave().catch((error: unknown) => {
      if (!isRequestFailure(error)) throw error
    })
    await raceTimeout(this.#cluster.env.timers, left, LEAVE_MS_MAX)
    this.#member.stop()
  }

  async #join(): Promise<void> {
    const { groupId, topicId, topic } = this.queue
    // The coordinator assigns only partitions whose state is initialized.
    const isAssigned = async (): Promise<boolean> =>
      (await this.#member.join()).some((assigned) => assigned.topicId === topicId)
    if (!(await poll(this.#cluster.env, JOINING, isAssigned))) {
      const detail = `its state for ${topic} is not initialized yet; the coordinator's log says why`
      throw new KafkaError(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS, `share group ${groupId}`, detail)
    }
    this.#joins++
    this.#isJoined = this.#member.keepsPartitions
  }
}
