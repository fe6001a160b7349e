// A streams group (KIP-1071): the topology of a Kafka Streams application, and the tasks of its threads. The base class
// tracks the active tasks as it does a consumer group's partitions. This class adds standby tasks, and the plan.
//
// The group is NotReady, and assigns no tasks, while a topic is missing or has the wrong partition count.

import type { CoordinatedGroups } from '../coordinated-groups.ts'
import type { OffsetRecord } from '../group-records.ts'
import type { GroupWriteBatch } from '../group-write-batch.ts'
import { isSameAssignment, NO_PARTITIONS } from '../heartbeat/assignment.ts'
import type { GroupKind } from '../heartbeat/heartbeat-group.ts'
import { ReconcilingGroup } from '../heartbeat/reconciling-group.ts'
import { partitionKey } from '../in-flight-offsets.ts'
import { buildEndpointMap, type EndpointMap } from './endpoint-map.ts'
import {
  type CurrentTasks,
  NO_TASKS,
  STREAMS_GROUP_RECORD_TYPES,
  type StreamsMember,
  type TargetTasks,
} from './records.ts'
import { TaskOffsetReports } from './task-offsets.ts'
import type { TasksByRole } from './tasks.ts'
import { inputsOf, topicsOf, type Topology } from './topology.ts'
import { planTopology, type TopologyPlan } from './topology-plan.ts'

const TYPES = STREAMS_GROUP_RECORD_TYPES
const NO_TOPOLOGY_EPOCH = -1
const NO_TOPOLOGY: Topology = { epoch: 0, subtopologies: [] }
/** Kafka's key for the standby count in the group's epoch record. */
const STANDBY_REPLICAS_KEY = 'num.standby.replicas'

export class StreamsGroup extends ReconcilingGroup<StreamsMember, CurrentTasks, TargetTasks> {
  readonly type = 'streams'
  readonly maxSizeConfig = 'group.streams.max.size'
  readonly protocolType = 'streams'
  readonly taskOffsets: TaskOffsetReports = new TaskOffsetReports(this.memory, this.host.limits)
  readonly taskEndOffsets: TaskOffsetReports = new TaskOffsetReports(this.memory, this.host.limits)
  /** The topics that each subtopology reads, by its id. */
  readonly inputs = new Map<string, readonly string[]>()
  /** The member that has asked all instances to shut down. The request is not stored, and ends with the last member. */
  shutdownRequester: string | undefined
  /** When the wait for further members ends that the first member began, on the monotonic clock. */
  initialDelayEndMs = -Infinity
  /** Subtopology ids by the topics that they read. */
  readonly #readers = new Map<string, string>()
  /** The members that hold each task as a standby, or are revoking it. */
  readonly #standbyHolders = new Map<string, readonly string[]>()
  #cachedPlan:
    | { readonly metadataHash: number; readonly partitionsMax: number; readonly plan: TopologyPlan }
    | undefined
  #cachedEndpoints: { readonly metadataHash: number; readonly map: EndpointMap } | undefined

  constructor(host: CoordinatedGroups, groupId: string) {
    super(host, groupId, TYPES, NO_TASKS)
    this.table.watch(TYPES.topology, (_, before, after) => this.#indexTopology(before, after))
    this.table.watch(TYPES.member, () => (this.#cachedEndpoints = undefined))
    this.table.watch(TYPES.current, (memberId, before, after) => {
      if (before !== undefined) this.#indexStandbys(memberId, before, { isHeld: false })
      if (after !== undefined) this.#indexStandbys(memberId, after, { isHeld: true })
      if (this.members.get(memberId)?.userEndpoint !== null) this.#cachedEndpoints = undefined
    })
  }

  override get state(): string {
    return this.isEmpty || this.#wasReady ? super.state : 'NotReady'
  }

  /** The first join stores the topology, and it never changes. */
  get topology(): Topology {
    return this.table.get(TYPES.topology) ?? NO_TOPOLOGY
  }

  /** The plan according to this node's metadata. Act on it only if `canJudgeTopics`. */
  get plan(): TopologyPlan {
    const metadataHash = this.metadataHash()
    const partitionsMax = this.host.configs()['chronik.partitions.max']
    const cached = this.#cachedPlan
    if (cached?.metadataHash === metadataHash && cached.partitionsMax === partitionsMax) return cached.plan
    const { metadata } = this.host
    const plan = planTopology(this.topology.subtopologies, (topic) => metadata.partitionCount(topic), partitionsMax)
    this.#cachedPlan = { metadataHash, partitionsMax, plan }
    return plan
  }

  /**
   * False while a new coordinator sees trouble with a topic, but its metadata may be old. If it believed that metadata,
   * it would revoke every task.
   */
  get canJudgeTopics(): boolean {
    return this.host.isMetadataCurrent || this.plan.status === undefined
  }

  /** Whether the topics, the readiness or the standby count have changed since the group epoch began. */
  get isEpochOutdated(): boolean {
    const stored = this.table.get(TYPES.epoch)?.lastAssignmentConfigs?.find(({ key }) => key === STANDBY_REPLICAS_KEY)
    const isReconfigured = stored?.value !== String(this.configs['streams.num.standby.replicas'])
    return this.haveTopicsChanged || this.#isReady !== this.#wasReady || (isReconfigured && this.host.isMetadataCurrent)
  }

  get endpointMap(): EndpointMap {
    const metadataHash = this.metadataHash()
    if (this.#cachedEndpoints?.metadataHash !== metadataHash) {
      this.#cachedEndpoints = { metadataHash, map: buildEndpointMap(this) }
    }
    return this.#cachedEndpoints.map
  }

  targetTasks(memberId: string): TasksByRole {
    const standby = this.table.get(TYPES.target, memberId)?.standbyTasks ?? NO_PARTITIONS
    return { active: this.target(memberId), standby }
  }

  /** Whether another thread of the member's process has the task in either role, or is still revoking it. */
  isHeldBySibling(memberId: string, subtopologyId: string, partition: number): boolean {
    const processId = this.members.get(memberId)?.processId
    const isSibling = (holder: string | undefined): boolean =>
      holder !== undefined && holder !== memberId && this.members.get(holder)?.processId === processId
    const standbyHolders = this.#standbyHolders.get(partitionKey(subtopologyId, partition)) ?? []
    return isSibling(this.ownerOf(subtopologyId, partition)) || standbyHolders.some(isSibling)
  }

  override subscribedTopics(): Iterable<string> {
    return this.isEmpty ? [] : this.#readers.keys()
  }

  override isSubscribedTo(topic: string): boolean {
    return !this.isEmpty && this.#readers.has(topic)
  }

  override bumpEpoch(batch: GroupWriteBatch, epoch = this.epoch + 1): void {
    const standbyReplicas = String(this.configs['streams.num.standby.replicas'])
    batch.put(this.table, TYPES.epoch, '', {
      epoch,
      metadataHash: this.metadataHash(),
      validatedTopologyEpoch: this.#isReady ? this.topology.epoch : NO_TOPOLOGY_EPOCH,
      lastAssignmentConfigs: [{ key: STANDBY_REPLICAS_KEY, value: standbyReplicas }],
      storedDescriptionTopologyEpoch: NO_TOPOLOGY_EPOCH,
      failedDescriptionTopologyEpoch: NO_TOPOLOGY_EPOCH,
    })
  }

  override deleteMember(batch: GroupWriteBatch, memberId: string): void {
    super.deleteMember(batch, memberId)
    batch.onAppended(() => {
      this.taskOffsets.delete(memberId)
      this.taskEndOffsets.delete(memberId)
      if (this.isEmpty) this.shutdownRequester = undefined
    })
  }

  protected override isSameTarget(a: TargetTasks, b: TargetTasks): boolean {
    return super.isSameTarget(a, b) && isSameAssignment(a.standbyTasks, b.standbyTasks)
  }

  protected override withoutRevocations(current: CurrentTasks): CurrentTasks {
    return { ...super.withoutRevocations(current), standbyTasksPendingRevocation: [] }
  }

  protected assignmentIdOf({ topic }: OffsetRecord): string | undefined {
    return this.#readers.get(topic)
  }

  protected sessionTimeoutMs(): number {
    return this.configs['streams.session.timeout.ms']
  }

  /** Whether the topics were in order when the group epoch began. */
  get #wasReady(): boolean {
    return this.table.get(TYPES.epoch)?.validatedTopologyEpoch === this.topology.epoch
  }

  get #isReady(): boolean {
    return this.canJudgeTopics ? this.plan.status === undefined : this.#wasReady
  }

  #indexTopology(before = NO_TOPOLOGY, after = NO_TOPOLOGY): void {
    // The metadata hash must cover the changelogs too, or their creation would go unnoticed.
    this.countSubscription(topicsOf(before.subtopologies), topicsOf(after.subtopologies))
    this.#cachedPlan = undefined
    this.inputs.clear()
    this.#readers.clear()
    for (const subtopology of after.subtopologies) {
      const topics = inputsOf(subtopology)
      this.inputs.set(subtopology.subtopologyId, topics)
      for (const topic of topics) this.#readers.set(topic, subtopology.subtopologyId)
    }
  }

  #indexStandbys(memberId: string, current: CurrentTasks, { isHeld }: { readonly isHeld: boolean }): void {
    for (const { topicId, partitions } of [...current.standbyTasks, ...current.standbyTasksPendingRevocation]) {
      for (const partition of partitions) {
        const key = partitionKey(topicId, partition)
        const others = this.#standbyHolders.get(key)?.filter((holder) => holder !== memberId) ?? []
        if (isHeld || others.length > 0) this.#standbyHolders.set(key, isHeld ? [...others, memberId] : others)
        else this.#standbyHolders.delete(key)
      }
    }
  }
}

export const STREAMS_GROUP_KIND: GroupKind = {
  recordTypes: Object.values(TYPES),
  create: (host, groupId) => new StreamsGroup(host, groupId),
}
