// The base class of classic and KIP-848 group members. Each member commits offsets, because an accepted commit proves that it still
// owned the partition.

import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import type { Client, Outcome } from '../../client/client.ts'
import type { Commit, OwnershipInterval } from './ownership.ts'

export const GROUP = 'readers'
export const TOPIC = 'tasks'

export interface GroupHistory {
  readonly tenures: OwnershipInterval[]
  readonly commits: Commit[]
  /** The offset for the partition's next commit. No earlier commit of the partition has had it. */
  nextOffset(partition: number): number
}

/** Errors after which a member has lost its partitions. */
export const MEMBER_FENCED_ERRORS: ReadonlySet<Outcome> = new Set([
  'UNKNOWN_MEMBER_ID',
  'ILLEGAL_GENERATION',
  'FENCED_MEMBER_EPOCH',
  'FENCED_INSTANCE_ID',
  'GROUP_ID_NOT_FOUND',
])

export abstract class Member {
  readonly client: Client
  readonly owned = new Map<number, OwnershipInterval>()
  /** The send time of the last heartbeat if it changed nothing, and -1 otherwise. */
  settledMs = -1
  protected readonly instanceId: string | null
  protected memberId = ''
  /** The generation id in the classic protocol, or the member epoch in the KIP-848 protocol. */
  protected epoch = 0
  /** True if OffsetCommit has returned UNKNOWN_MEMBER_ID since the member's last assignment. */
  protected wasRemoved = false
  readonly #history: GroupHistory

  constructor(client: Client, history: GroupHistory, instanceId: string | null) {
    this.client = client
    this.#history = history
    this.instanceId = instanceId
  }

  /** Sends one heartbeat and acts on the response. */
  abstract step(): Promise<void>
  abstract leave(): Promise<void>

  /** Commits offsets for the owned partitions. A successful commit is recorded as proof that the member still owned them. */
  async commit(): Promise<void> {
    if (this.owned.size === 0) return
    const { world } = this.client
    const sentMs = world.nowMs
    const sent = [...this.owned.values()].map((tenure) => {
      const commit: Commit = { partition: tenure.partition, offset: this.#history.nextOffset(tenure.partition), sentMs }
      this.#history.commits.push(commit)
      return { tenure, commit }
    })
    const partitions = sent.map(({ commit }) => {
      return { partitionIndex: commit.partition, committedOffset: commit.offset, committedMetadata: '' }
    })
    const { outcome, isRetriable, response } = await this.client.call(offsetCommit, {
      to: { group: GROUP },
      version: 9,
      body: {
        groupId: GROUP,
        memberId: this.memberId,
        groupInstanceId: this.instanceId,
        generationIdOrMemberEpoch: this.epoch,
        topics: [{ name: TOPIC, partitions }],
      },
      errorOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    })
    const isExpected = ['NONE', 'STALE_MEMBER_EPOCH', 'REBALANCE_IN_PROGRESS'].includes(outcome)
    if (!isExpected && !isRetriable && !MEMBER_FENCED_ERRORS.has(outcome)) {
      throw new Error(`OffsetCommit: unexpected ${outcome}`)
    }
    if (outcome === 'UNKNOWN_MEMBER_ID') this.wasRemoved = true
    for (const { partitionIndex, errorCode } of response?.topics[0]?.partitions ?? []) {
      const { tenure, commit } = sent.find((one) => one.commit.partition === partitionIndex)!
      if (errorCode !== 0) continue
      tenure.provenMs = sentMs
      commit.confirmedMs = world.nowMs
    }
  }

  /** Replaces the set of partitions that the member owns. */
  protected own(partitions: readonly number[]): void {
    const { client, owned } = this
    this.wasRemoved = false
    const before = [...owned.keys()].join()
    for (const partition of owned.keys()) if (!partitions.includes(partition)) owned.delete(partition)
    for (const partition of partitions) {
      if (owned.has(partition)) continue
      const tenure = { member: client.name, partition, fromMs: client.world.nowMs, provenMs: -1 }
      owned.set(partition, tenure)
      this.#history.tenures.push(tenure)
      client.world.count('assigned partitions')
    }
    const after = [...owned.keys()].join()
    if (after !== before) client.note(`owns [${after}] in epoch ${this.epoch}`)
  }

  protected expelled(outcome: Outcome): void {
    this.client.note(`is out: ${outcome}`)
    this.client.world.count('fenced members')
    this.own([])
  }
}
