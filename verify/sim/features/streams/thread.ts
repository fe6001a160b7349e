// A member of a streams group (KIP-1071), which is one thread of a Kafka Streams process. It is often slow to revoke,
// loses responses, and commits with old epochs. It records each time in which it has a task as a `Holding`.

import { offsetCommit } from '#foundation/protocol/messages/offset-commit.ts'
import { streamsGroupHeartbeat } from '#foundation/protocol/messages/streams-group-heartbeat.ts'
import type { ResponseOf } from '#foundation/protocol/message.ts'
import type { Client, Outcome, Reply, SimTopicPartition } from '../../client/client.ts'
import { HEARTBEAT_MS, SESSION_MS } from '../../client/group-timers.ts'
import type { Commit } from '../consumers/ownership.ts'
import type { Holding, Role } from './holdings.ts'
import { fromTaskIds, GROUP, inputOf, PROBE, TOPOLOGY, toTaskIds } from './topology.ts'

type HeartbeatResponse = ResponseOf<typeof streamsGroupHeartbeat>
type AssignedTask = Pick<Holding, 'task' | 'role'>

/** What all threads have seen. */
export interface StreamsHistory {
  readonly holdings: Holding[]
  readonly commits: (Commit & { readonly topic: string })[]
}

export interface ThreadIdentity {
  readonly processId: string
  readonly instanceId: string | null
}

/** Kafka Streams joins again after these errors, and retries after the next ones. Any other ends the thread. */
const REJOIN_AFTER: readonly Outcome[] = ['UNKNOWN_MEMBER_ID', 'FENCED_MEMBER_EPOCH']
const RETRY_AFTER: readonly Outcome[] = [
  'NOT_COORDINATOR',
  'COORDINATOR_NOT_AVAILABLE',
  'COORDINATOR_LOAD_IN_PROGRESS',
  'UNSENT',
  'UNANSWERED',
]
/** MISSING_SOURCE_TOPICS, INCORRECTLY_PARTITIONED_TOPICS and MISSING_INTERNAL_TOPICS. */
const TOPIC_STATUSES = [1, 2, 3]

const nameOf = ({ role, task }: AssignedTask): string => `${role} ${task}`
const includes = (tasks: readonly AssignedTask[], wanted: AssignedTask): boolean =>
  tasks.some((task) => nameOf(task) === nameOf(wanted))

export class StreamThread {
  readonly client: Client
  holdings: readonly Holding[] = []
  /** The send time of the last heartbeat if it changed nothing, and -1 otherwise. */
  settledMs = -1
  readonly #history: StreamsHistory
  readonly #identity: ThreadIdentity
  #epoch = 0
  #target: readonly AssignedTask[] = []
  /** The tasks as last reported. Undefined makes the next heartbeat report them, as after any failure. */
  #reported: string | undefined
  #revokeAtMs = 0
  /** The active tasks that the thread has given up, and not yet tried to commit again. */
  #revoked: (Holding & { readonly lastEpoch: number })[] = []

  constructor(client: Client, history: StreamsHistory, identity: ThreadIdentity) {
    this.client = client
    this.#history = history
    this.#identity = identity
  }

  get tasksText(): string {
    return this.holdings.map(nameOf).toSorted().join(', ')
  }

  /** Sends one heartbeat and acts on the response. */
  async step(): Promise<void> {
    const { client } = this
    const sentMs = client.world.nowMs
    const { outcome, response } = await this.#heartbeat()
    this.settledMs = -1
    this.#reported = undefined
    if (outcome !== 'NONE' || response === undefined) return this.#handleError(outcome, response?.errorMessage)
    if (response.activeTasks !== null && client.misbehaves(0.15)) {
      client.world.count('lost assignments')
      return client.backOff()
    }
    this.#reported = this.tasksText
    this.#epoch = response.memberEpoch
    this.#checkStatus(response)
    this.#setTarget(response)
    const isRevoking = client.world.nowMs < this.#revokeAtMs
    if (!isRevoking) this.#hold(this.#target)
    const isReported = this.tasksText === this.#reported
    if (isReported && !isRevoking) this.settledMs = sentMs
    await this.#commitWithOldEpoch()
    if (this.settledMs < 0 || client.chance.chance(0.4)) await this.commit()
    if (isReported) await client.sleep(HEARTBEAT_MS)
  }

  /** Commits an offset. Success proves that the thread was still a member, and so still held its tasks. */
  async commit(): Promise<void> {
    if (this.holdings.length === 0) return
    const sentMs = this.client.world.nowMs
    const active = this.#inRole('active')
    const input = active.length > 0 ? inputOf(this.client.chance.pick(active).task) : { topic: PROBE, partition: 0 }
    if ((await this.#commitOffset(input, this.#epoch)) !== 'NONE') return
    for (const holding of this.holdings) holding.provenMs = sentMs
  }

  async leave(): Promise<void> {
    await this.commit()
    this.#hold([])
    const { instanceId } = this.#identity
    if (instanceId !== null) this.client.world.count('static leaves')
    await this.client.call(streamsGroupHeartbeat, {
      to: { group: GROUP },
      version: 1,
      moment: 'leave',
      body: { groupId: GROUP, memberId: this.client.name, instanceId, memberEpoch: instanceId === null ? -1 : -2 },
      errorOf: ({ errorCode }) => errorCode,
    })
  }

  #inRole(role: Role): Holding[] {
    return this.holdings.filter((holding) => holding.role === role)
  }

  #heartbeat(): Promise<Reply<HeartbeatResponse>> {
    const { processId, instanceId } = this.#identity
    const isChange = this.#reported !== this.tasksText
    const idsOf = (role: Role) => toTaskIds(this.#inRole(role).map(({ task }) => task))
    return this.client.call(streamsGroupHeartbeat, {
      to: { group: GROUP },
      version: 1,
      moment: isChange ? 'reconcile' : 'heartbeat',
      body: {
        groupId: GROUP,
        memberId: this.client.name,
        memberEpoch: this.#epoch,
        instanceId,
        ...(isChange && { activeTasks: idsOf('active'), standbyTasks: idsOf('standby'), warmupTasks: [] }),
        ...(this.#epoch === 0 && { topology: TOPOLOGY, processId, clientTags: [], rebalanceTimeoutMs: SESSION_MS }),
      },
      errorOf: ({ errorCode }) => errorCode,
    })
  }

  #handleError(outcome: Outcome, message: string | null | undefined): Promise<void> {
    const { client } = this
    const isStatic = this.#identity.instanceId !== null
    // The instance id's previous holder may not have left yet, or its join may arrive late.
    const isTaken = isStatic && (outcome === 'UNRELEASED_INSTANCE_ID' || outcome === 'FENCED_INSTANCE_ID')
    if (REJOIN_AFTER.includes(outcome) || (isTaken && this.#epoch > 0)) {
      client.note(`is out: ${outcome}`)
      client.world.count('fenced threads')
      this.#hold([])
      this.#epoch = 0
      this.#target = []
      this.#revoked = []
    } else if (!RETRY_AFTER.includes(outcome) && !isTaken) {
      throw new Error(`StreamsGroupHeartbeat: unexpected ${outcome}: ${message}`)
    }
    return client.backOff()
  }

  /** No topic is ever deleted, so all of them are in order from the first epoch in which a task was assigned. */
  #checkStatus({ status, memberEpoch }: HeartbeatResponse): void {
    if (status === null) throw new Error('StreamsGroupHeartbeat: no status list')
    const trouble = status.find(({ statusCode }) => TOPIC_STATUSES.includes(statusCode))
    if (trouble === undefined || !this.#history.holdings.some(({ epoch }) => epoch <= memberEpoch)) return
    this.client.world.report({ name: 'wrong-topic-status', where: this.client.name, text: trouble.statusDetail })
  }

  #setTarget({ activeTasks, standbyTasks }: HeartbeatResponse): void {
    if (activeTasks === null && standbyTasks === null) return
    if (activeTasks === null || standbyTasks === null) throw new Error('StreamsGroupHeartbeat: only some task lists')
    const { client } = this
    const isRevoking = (): boolean => this.holdings.some((holding) => !includes(this.#target, holding))
    const wasRevoking = isRevoking()
    this.#target = [
      ...fromTaskIds(activeTasks).map((task) => ({ task, role: 'active' as const })),
      ...fromTaskIds(standbyTasks).map((task) => ({ task, role: 'standby' as const })),
    ]
    if (wasRevoking || !isRevoking() || !client.misbehaves(0.5)) return
    client.world.count('slow task revocations')
    this.#revokeAtMs = client.world.nowMs + client.chance.pick([150, 300, 300, SESSION_MS + 200])
  }

  /** Replaces the thread's tasks. */
  #hold(tasks: readonly AssignedTask[]): void {
    const { name: thread, world } = this.client
    const before = this.tasksText
    const start = { thread, process: this.#identity.processId, epoch: this.#epoch, fromMs: world.nowMs, provenMs: -1 }
    const gained = tasks.filter((task) => !includes(this.holdings, task)).map((task) => ({ ...task, ...start }))
    for (const { task, role } of gained) {
      world.count(this.holdings.some((held) => held.task === task) ? `tasks changed to ${role}` : `${role} tasks`)
    }
    for (const holding of this.#inRole('active')) {
      if (!includes(tasks, holding)) this.#revoked.push({ ...holding, lastEpoch: this.#epoch })
    }
    this.#history.holdings.push(...gained)
    this.holdings = [...this.holdings.filter((holding) => includes(tasks, holding)), ...gained]
    if (this.tasksText !== before) this.client.note(`holds [${this.tasksText}] in epoch ${this.#epoch}`)
  }

  /** A commit with an old epoch must pass if and only if the task has been active on this thread since (KIP-1251). */
  async #commitWithOldEpoch(): Promise<void> {
    const { world, chance, name } = this.client
    // A later epoch proves that the coordinator knows of the revocation.
    const revoked = (this.#revoked[0]?.lastEpoch ?? Infinity) < this.#epoch ? this.#revoked.shift() : undefined
    const kept = chance.chance(0.2) ? this.#inRole('active').find(({ epoch }) => epoch < this.#epoch) : undefined
    const holding = revoked ?? kept
    if (holding === undefined) return
    const kind = revoked === undefined ? 'kept' : 'revoked'
    world.count(`old commits of ${kind} tasks`)
    const outcome = await this.#commitOffset(inputOf(holding.task), holding.epoch)
    if (outcome !== (kind === 'kept' ? 'STALE_MEMBER_EPOCH' : 'NONE')) return
    const text = `${outcome} for the ${kind} task ${holding.task} with epoch ${holding.epoch}, in epoch ${this.#epoch}`
    world.report({ name: 'wrong-commit-check', where: name, text })
  }

  async #commitOffset({ topic, partition }: SimTopicPartition, epoch: number): Promise<Outcome> {
    const { client } = this
    const { commits } = this.#history
    const commit: (typeof commits)[number] = { topic, partition, offset: commits.length, sentMs: client.world.nowMs }
    commits.push(commit)
    const partitions = [{ partitionIndex: partition, committedOffset: commit.offset, committedMetadata: '' }]
    const { outcome, isRetriable } = await client.call(offsetCommit, {
      to: { group: GROUP },
      version: 9,
      body: {
        groupId: GROUP,
        memberId: client.name,
        groupInstanceId: this.#identity.instanceId,
        generationIdOrMemberEpoch: epoch,
        topics: [{ name: topic, partitions }],
      },
      errorOf: ({ topics }) => topics[0]!.partitions[0]!.errorCode,
    })
    if (outcome === 'NONE') commit.confirmedMs = client.world.nowMs
    else if (!isRetriable && outcome !== 'STALE_MEMBER_EPOCH' && outcome !== 'UNKNOWN_MEMBER_ID') {
      throw new Error(`OffsetCommit: unexpected ${outcome}`)
    }
    return outcome
  }
}
