// Share sessions (KIP-932): the partitions that a member fetches from this node, and the share partitions in which it
// may hold locks. A session ends when its client closes it or its connection is lost, and its records are released
// then.

import { assert } from '#foundation/base/assert.ts'
import type { RateLimit } from '#foundation/base/features/queue-limits.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { ShareSessionEpoch } from '#foundation/protocol/messages/share-acknowledge.ts'
import type { ShareTopicPartition } from '#foundation/protocol/share-state-port.ts'
import { NO_RETRY_OPTIONS } from '../delivery/delivery-rules.ts'
import type { SharePartition } from '../delivery/share-partition.ts'
import { type ShareCluster, type ShareErrorStatus, topicPartitionKey } from '../ports.ts'
import { ShareSessionLimits } from './session-limits.ts'

const EPOCH_MAX = 2 ** 31 - 1
/**
 * The maximum number of partitions per session that this node does not know. They can't simply be dropped, because the
 * node's metadata may lag and a client adds each partition only once. With the default limits, their total stays below
 * `chronik.share.session.partitions.max`.
 */
const UNKNOWN_PARTITIONS_MAX = 100

/** Links a session to a share partition that it fetches from or holds locks in. */
export interface SessionPartitionLink {
  readonly partition: SharePartition
  /**
   * A share partition that was already in memory must be verified with the coordinator, because it may predate an
   * offset reset.
   */
  verification: 'needed' | 'running' | 'done'
}

export class ShareSession {
  readonly groupId: string
  readonly memberId: string
  /** The partitions to fetch, by `topicPartitionKey`. A partition that returned records moves to the end. */
  readonly partitions = new Map<string, ShareTopicPartition>()
  readonly #attachments = new Map<string, SessionPartitionLink>()
  /**
   * Keys of partitions that were removed from the session. They stay attached while the member still has records to
   * acknowledge.
   */
  readonly #forgotten = new Set<string>()
  /**
   * By `topicPartitionKey`: the share partition that applied the oldest deferred acknowledgement. If that share
   * partition has closed since, the acknowledgements may be lost, whatever its successor commits.
   */
  readonly deferredIn = new Map<string, SharePartition>()
  /** The epoch that the next request must carry. */
  epoch = 1
  /** The principal that last opened the session, whose limits it counts against. */
  principal = ''
  /**
   * These three fields come from the latest fetch. `keepsLocks` is true for a consumer that keeps its locks across a
   * leader change, and whose acknowledgements are refused without a lock. `limiter` is the consumer's own rate limit.
   */
  keepsLocks = false
  retry = NO_RETRY_OPTIONS
  limiter: RateLimit | undefined
  /** The fetch in progress. `interrupt` completes it without acquiring records. */
  fetch: { wake(): void; interrupt(): void } | undefined
  forgetConnection: (() => void) | undefined

  constructor(groupId: string, memberId: string) {
    this.groupId = groupId
    this.memberId = memberId
  }

  get hasLocks(): boolean {
    return [...this.#attachments.values()].some(({ partition }) => partition.hasLocksOf(this.memberId))
  }

  /** Returns undefined if there is no attachment, or if its share partition has closed. */
  attachment(key: string): SessionPartitionLink | undefined {
    const attachment = this.#attachments.get(key)
    if (attachment === undefined || attachment.partition.isOpen) return attachment
    this.#attachments.delete(key)
    return undefined
  }

  attach(key: string, partition: SharePartition): SessionPartitionLink {
    const attachment: SessionPartitionLink = { partition, verification: partition.isLoaded ? 'needed' : 'done' }
    assert(!this.#attachments.has(key), 'a session attaches to a share partition twice')
    partition.attach()
    this.#attachments.set(key, attachment)
    if (!this.partitions.has(key)) this.#forgotten.add(key)
    return attachment
  }

  /**
   * Removes partitions from the session. Each is detached as soon as the member holds no locks in it, because it no
   * longer counts against the session limits.
   */
  forget(partitions: readonly ShareTopicPartition[]): void {
    for (const key of partitions.map(topicPartitionKey)) {
      if (this.partitions.delete(key)) this.#forgotten.add(key)
    }
    for (const key of this.#forgotten) {
      const partition = this.partitions.has(key) ? undefined : this.#attachments.get(key)?.partition
      if (partition?.hasLocksOf(this.memberId) === true) continue
      this.#forgotten.delete(key)
      if (partition === undefined) continue
      this.#attachments.delete(key)
      void partition.detach(this.memberId)
    }
  }

  /** Resets the session when its member reopens it. As in Kafka, the member keeps its locks. */
  restart(): void {
    this.epoch = 1
    this.partitions.clear()
    this.deferredIn.clear()
    for (const [key, attachment] of this.#attachments) {
      attachment.verification = 'needed'
      this.#forgotten.add(key)
    }
  }

  async detachAll(): Promise<void> {
    const attachments = [...this.#attachments.values()]
    this.#attachments.clear()
    await Promise.all(attachments.map(({ partition }) => partition.detach(this.memberId)))
  }
}

export interface ShareSessionRequest {
  readonly groupId: string
  readonly memberId: string
  readonly principal: string
  readonly epoch: number
  readonly added: readonly ShareTopicPartition[]
  readonly forgotten: readonly ShareTopicPartition[]
  readonly onConnectionClosed: (callback: () => void) => () => void
}

export class ShareSessions {
  readonly #cluster: Pick<ShareCluster, 'brokerConfigs' | 'topicById'>
  readonly #limits: ShareSessionLimits
  readonly #all = new Map<string, ShareSession>()

  constructor(cluster: Pick<ShareCluster, 'brokerConfigs' | 'topicById'>, bounds: BoundLog) {
    this.#cluster = cluster
    this.#limits = new ShareSessionLimits(cluster, bounds)
  }

  get size(): number {
    return this.#all.size
  }

  get(member: ShareMemberId): ShareSession | undefined {
    return this.#all.get(sessionKey(member))
  }

  /** The sessions in which a group fetches a topic from this node. It looks at every session. */
  fetching({ groupId, topicId }: { readonly groupId: string; readonly topicId: string }): ShareSession[] {
    return [...this.#all.values()].filter(
      (session) => session.groupId === groupId && session.partitions.values().some((of) => of.topicId === topicId),
    )
  }

  /** Validates the request's epoch, and opens or updates the session. A rejected request changes nothing. */
  begin(request: ShareSessionRequest): ShareSession | ShareErrorStatus {
    const known = this.#all.get(sessionKey(request))
    const isOpening = request.epoch === ShareSessionEpoch.OPEN
    const refusal = isOpening ? this.#refusalToOpen(known, request) : this.#refusalToContinue(known, request)
    if (refusal !== undefined) return refusal
    const session = known ?? new ShareSession(request.groupId, request.memberId)
    session.fetch?.interrupt()
    if (request.epoch === ShareSessionEpoch.CLOSE) return session
    if (known !== undefined) this.#limits.count(known, -1)
    if (isOpening) {
      session.principal = request.principal
      session.restart()
      session.forgetConnection?.()
      session.forgetConnection = request.onConnectionClosed(() => {
        session.forgetConnection = undefined
        void this.close(session)
      })
      this.#all.set(sessionKey(request), session)
    } else {
      session.epoch = session.epoch === EPOCH_MAX ? 1 : session.epoch + 1
    }
    for (const added of request.added) session.partitions.set(topicPartitionKey(added), added)
    session.forget(request.forgotten)
    this.#limits.count(session, 1)
    return session
  }

  /** Closes the session and releases its records. Resolves when the release is durable or has failed. */
  close(session: ShareSession): Promise<void> {
    assert(this.get(session) === session, 'a share session is closed twice')
    this.#all.delete(sessionKey(session))
    this.#limits.count(session, -1)
    session.fetch?.interrupt()
    session.forgetConnection?.()
    return session.detachAll()
  }

  #refusalToOpen(
    known: ShareSession | undefined,
    { principal, added }: ShareSessionRequest,
  ): ShareErrorStatus | undefined {
    return this.#refusalOfUnknown(added, []) ?? this.#limits.refusal(principal, added.length, known)
  }

  #refusalToContinue(
    known: ShareSession | undefined,
    { epoch, added, forgotten }: ShareSessionRequest,
  ): ShareErrorStatus | undefined {
    if (known === undefined) return { errorCode: ErrorCode.SHARE_SESSION_NOT_FOUND, errorMessage: null }
    if (epoch === ShareSessionEpoch.CLOSE) return undefined
    if (epoch !== known.epoch) {
      const errorMessage = `The share session expects epoch ${known.epoch}, not ${epoch}.`
      return { errorCode: ErrorCode.INVALID_SHARE_SESSION_EPOCH, errorMessage }
    }
    const fresh = added.filter((partition) => !known.partitions.has(topicPartitionKey(partition)))
    if (fresh.length === 0) return undefined
    const kept = new Map(known.partitions)
    for (const partition of forgotten) kept.delete(topicPartitionKey(partition))
    return (
      this.#refusalOfUnknown(fresh, kept.values()) ??
      this.#limits.refusal(known.principal, kept.size + fresh.length, known)
    )
  }

  /**
   * Enforces the limit of unknown partitions, but only on requests that add one, so that deleting a topic never ends a
   * session.
   */
  #refusalOfUnknown(
    added: readonly ShareTopicPartition[],
    kept: Iterable<ShareTopicPartition>,
  ): ShareErrorStatus | undefined {
    const isUnknown = ({ topicId, partition }: ShareTopicPartition): boolean =>
      partition < 0 || partition >= (this.#cluster.topicById(topicId)?.partitionCount ?? 0)
    const count = added.filter(isUnknown).length
    if (count === 0 || count + [...kept].filter(isUnknown).length <= UNKNOWN_PARTITIONS_MAX) return undefined
    const errorMessage = `A share session may have at most ${UNKNOWN_PARTITIONS_MAX} partitions that do not exist. Refresh the metadata.`
    return { errorCode: ErrorCode.SHARE_SESSION_LIMIT_REACHED, errorMessage }
  }
}

type ShareMemberId = Pick<ShareSessionRequest, 'groupId' | 'memberId'>

export function sessionKey({ groupId, memberId }: ShareMemberId): string {
  return `${memberId.length}:${memberId}${groupId}`
}
