// A member of the classic protocol, eager or cooperative (KIP-429).

import { assignRanges } from '#clients/client/consumer/range-assignor.ts'
import { decodeVersioned, encodeVersioned, type ResponseOf } from '#foundation/protocol/message.ts'
import { heartbeat } from '#foundation/protocol/messages/heartbeat.ts'
import { joinGroup } from '#foundation/protocol/messages/join-group.ts'
import { leaveGroup } from '#foundation/protocol/messages/leave-group.ts'
import { syncGroup } from '#foundation/protocol/messages/sync-group.ts'
import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
} from '#foundation/protocol/persisted/consumer-protocol.ts'
import type { Client, Reply } from '../../client/client.ts'
import { HEARTBEAT_MS, SESSION_MS } from '../../client/group-timers.ts'
import { MEMBER_FENCED_ERRORS, GROUP, type GroupHistory, Member, TOPIC } from './member.ts'

export interface ClassicOptions {
  readonly isCooperative: boolean
  /** Returns the topic's partition count, in place of a metadata refresh. */
  readonly partitions: () => number
}

type Joined = ResponseOf<typeof joinGroup>

const COORDINATOR = { group: GROUP }
const errorOf = ({ errorCode }: { readonly errorCode: number }): number => errorCode
const REBALANCE_CALL = { to: COORDINATOR, errorOf, timeoutMs: 2 * SESSION_MS + 300 }

export class ClassicMember extends Member {
  readonly #options: ClassicOptions
  #mustJoin = true
  /** How many partitions the topic had when the member last joined. */
  #partitions = 0

  constructor(client: Client, history: GroupHistory, instanceId: string | null, options: ClassicOptions) {
    super(client, history, instanceId)
    this.#options = options
  }

  get #identity() {
    return { groupId: GROUP, memberId: this.memberId, groupInstanceId: this.instanceId }
  }

  async step(): Promise<void> {
    const { client } = this
    if (this.#mustJoin || this.#partitions !== this.#options.partitions()) return this.#rebalance()
    const sentMs = client.world.nowMs
    const reply = await client.call(heartbeat, {
      to: COORDINATOR,
      version: 4,
      errorOf,
      moment: 'heartbeat',
      body: { ...this.#identity, generationId: this.epoch },
    })
    if (!(await this.#succeeded('Heartbeat', reply))) return
    this.settledMs = sentMs
    if (client.chance.chance(0.4)) await this.commit()
    await client.sleep(HEARTBEAT_MS)
  }

  async leave(): Promise<void> {
    await this.commit()
    this.own([])
    if (this.instanceId !== null || this.memberId === '') return
    await this.client.call(leaveGroup, {
      to: COORDINATOR,
      version: 4,
      errorOf,
      moment: 'leave',
      body: { groupId: GROUP, members: [{ memberId: this.memberId }] },
    })
  }

  async #rebalance(): Promise<void> {
    const { client } = this
    const { isCooperative } = this.#options
    this.settledMs = -1
    this.#mustJoin = true
    this.#partitions = this.#options.partitions()
    if (this.owned.size > 0 && client.misbehaves(0.3)) await client.sleep(client.chance.between(50, 300))
    await this.commit()
    if (!isCooperative) this.own([])
    const owned = [...this.owned.keys()]
    const metadata = encodeVersioned(consumerProtocolSubscription, 3, {
      topics: [TOPIC],
      ownedPartitions: owned.length === 0 ? [] : [{ topic: TOPIC, partitions: owned }],
      generationId: this.memberId === '' ? -1 : this.epoch,
    })
    const protocol = { protocolType: 'consumer', protocolName: isCooperative ? 'cooperative' : 'range' }
    const joined = await client.call(joinGroup, {
      ...REBALANCE_CALL,
      version: 9,
      moment: 'reconcile',
      body: {
        ...this.#identity,
        sessionTimeoutMs: SESSION_MS,
        rebalanceTimeoutMs: SESSION_MS,
        protocolType: protocol.protocolType,
        protocols: [{ name: protocol.protocolName, metadata }],
      },
    })
    if (joined.outcome === 'MEMBER_ID_REQUIRED') return void (this.memberId = joined.response!.memberId)
    if (!(await this.#succeeded('JoinGroup', joined))) return
    const { memberId, generationId, leader, skipAssignment, members } = joined.response!
    this.memberId = memberId
    this.epoch = generationId
    const assignments = leader === memberId && !skipAssignment ? this.#assign(members) : []
    const synced = await client.call(syncGroup, {
      ...REBALANCE_CALL,
      version: 5,
      moment: 'reconcile',
      body: { ...this.#identity, generationId, ...protocol, assignments },
    })
    if (!(await this.#succeeded('SyncGroup', synced))) return
    const { assignment } = synced.response!
    const assigned = assignment.length === 0 ? undefined : decodeVersioned(consumerProtocolAssignment, assignment)
    // As in Kafka, a consumer group lets a removed classic member rejoin with its old id. One that was told of its removal knows that
    // it lost its partitions, even if it gets the same ones again.
    if (this.wasRemoved) this.own([])
    this.own(assigned?.value.assignedPartitions[0]?.partitions ?? [])
    this.#mustJoin = owned.some((partition) => !this.owned.has(partition))
    await this.commit()
  }

  /** Assigns by ranges. A partition that another member still owns stays unassigned until that member revokes it and rejoins. */
  #assign(members: Joined['members']): { memberId: string; assignment: Uint8Array }[] {
    const claims = members.map(({ memberId, metadata }) => {
      const { ownedPartitions } = decodeVersioned(consumerProtocolSubscription, metadata).value
      return { memberId, topics: [TOPIC], owned: ownedPartitions[0]?.partitions ?? [] }
    })
    const ranges = assignRanges(claims, new Map([[TOPIC, this.#options.partitions()]]))
    return [...ranges].map(([memberId, topics]) => {
      const others = claims.filter((claim) => claim.memberId !== memberId).flatMap(({ owned }) => owned)
      const partitions = topics[0]?.partitions.filter((partition) => !others.includes(partition)) ?? []
      const assignedPartitions = partitions.length === 0 ? [] : [{ topic: TOPIC, partitions }]
      return { memberId, assignment: encodeVersioned(consumerProtocolAssignment, 3, { assignedPartitions }) }
    })
  }

  async #succeeded(api: string, { outcome, isRetriable }: Reply<unknown>): Promise<boolean> {
    if (outcome === 'NONE') return true
    this.settledMs = -1
    if (outcome === 'REBALANCE_IN_PROGRESS') this.#mustJoin = true
    else if (MEMBER_FENCED_ERRORS.has(outcome)) {
      this.expelled(outcome)
      this.#mustJoin = true
      if (outcome !== 'ILLEGAL_GENERATION') this.memberId = ''
    } else if (!isRetriable) throw new Error(`${api}: unexpected ${outcome}`)
    await this.client.backOff()
    return false
  }
}
