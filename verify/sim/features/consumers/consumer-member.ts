// A member of the consumer protocol (KIP-848). It is often slow to revoke, and keeps committing meanwhile.

import { consumerGroupHeartbeat } from '#foundation/protocol/messages/consumer-group-heartbeat.ts'
import { HEARTBEAT_MS, SESSION_MS } from '../../client/group-timers.ts'
import { MEMBER_FENCED_ERRORS, GROUP, Member, TOPIC } from './member.ts'

export class ConsumerMember extends Member {
  protected override memberId = this.client.name
  readonly #subscription = this.client.chance.chance(0.3)
    ? { subscribedTopicNames: [], subscribedTopicRegex: 'task.*' }
    : { subscribedTopicNames: [TOPIC] }
  readonly #serverAssignor = this.client.chance.pick(['uniform', 'range', ''])
  #topicId = ''
  #target: readonly number[] = []
  /** The owned partitions as last reported to the coordinator. Undefined makes the next heartbeat a full one, as after any failure. */
  #reported: string | undefined
  #revokeAtMs = 0

  async step(): Promise<void> {
    const { client } = this
    const sentMs = client.world.nowMs
    const owned = [...this.owned.keys()]
    const topicPartitions = owned.length === 0 ? [] : [{ topicId: this.#topicId, partitions: owned }]
    const isChange = this.#reported !== owned.join()
    const everything = {
      ...this.#subscription,
      serverAssignor: this.#serverAssignor || null,
      rebalanceTimeoutMs: SESSION_MS,
    }
    const { outcome, isRetriable, response } = await client.call(consumerGroupHeartbeat, {
      to: { group: GROUP },
      version: 1,
      moment: isChange ? 'reconcile' : 'heartbeat',
      body: {
        groupId: GROUP,
        memberId: this.memberId,
        memberEpoch: this.epoch,
        instanceId: this.instanceId,
        ...(isChange ? { topicPartitions } : {}),
        ...(this.#reported === undefined ? everything : {}),
      },
      errorOf: ({ errorCode }) => errorCode,
    })
    this.settledMs = -1
    if (outcome !== 'NONE' || response === undefined) {
      this.#reported = undefined
      if (MEMBER_FENCED_ERRORS.has(outcome)) {
        this.expelled(outcome)
        this.epoch = 0
        this.#target = []
      } else if (!isRetriable && !this.#mayBeRefused(outcome)) {
        throw new Error(`ConsumerGroupHeartbeat: unexpected ${outcome}: ${response?.errorMessage}`)
      }
      return client.backOff()
    }
    this.#reported = owned.join()
    this.epoch = response.memberEpoch
    if (response.assignment !== null) this.#aimAt(response.assignment.topicPartitions[0])
    if (client.world.nowMs >= this.#revokeAtMs) this.own(this.#target)
    const isReported = [...this.owned.keys()].join() === this.#reported
    const isRevoking = client.world.nowMs < this.#revokeAtMs
    if (isReported && !isRevoking) this.settledMs = sentMs
    if (this.settledMs < 0 || client.chance.chance(0.4)) await this.commit()
    if (isReported) await client.sleep(HEARTBEAT_MS)
  }

  async leave(): Promise<void> {
    await this.commit()
    this.own([])
    const memberEpoch = this.instanceId === null ? -1 : -2
    await this.client.call(consumerGroupHeartbeat, {
      to: { group: GROUP },
      version: 1,
      moment: 'leave',
      body: { groupId: GROUP, memberId: this.memberId, instanceId: this.instanceId, memberEpoch },
      errorOf: ({ errorCode }) => errorCode,
    })
  }

  /** Whether the error is expected: the instance id's previous holder has not left yet. */
  #mayBeRefused(outcome: string): boolean {
    return outcome === 'UNRELEASED_INSTANCE_ID' && this.instanceId !== null
  }

  #aimAt(assigned: { readonly topicId: string; readonly partitions: readonly number[] } | undefined): void {
    const { client } = this
    this.#topicId = assigned?.topicId ?? this.#topicId
    this.#target = assigned?.partitions ?? []
    const revokes = [...this.owned.keys()].some((partition) => !this.#target.includes(partition))
    if (!revokes || !client.misbehaves(0.5)) return
    client.world.count('slow revocations')
    const slowMs = client.chance.pick([150, 300, 300, SESSION_MS + 200])
    this.#revokeAtMs = Math.max(this.#revokeAtMs, client.world.nowMs + slowMs)
  }
}
