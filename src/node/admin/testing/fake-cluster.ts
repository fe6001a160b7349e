// An in-memory ClusterAdmin, for testing the layers above it.

import assert from 'node:assert/strict'
import type {
  AdminError,
  AdminResult,
  ClusterAdmin,
  ClusterOverview,
  NodeDrainResult,
  FeatureLevelView,
  MetadataBackupSnapshot,
  MetadataQuorumView,
  NodeView,
  PartitionView,
  DamagedReplicaCounts,
  TieredPartitionView,
  TopicView,
  LeaderTransferResult,
  LeaderTransferRequest,
  FeatureUpgradeResult,
} from '../cluster-admin.ts'
import type { ScalingAdmin } from '../scaling/scaling-admin.ts'
import { type ReplicaReport, type ReplicaSurvey } from '../survival/survey-types.ts'

const REPORT_WITHOUT_FAULTS: ReplicaReport = {
  faults: [],
  unreachable: [],
  replicas: [],
  followers: [],
  voters: [],
  metadataOffset: null,
}

export class FakeCluster implements ClusterAdmin {
  readonly asked: string[] = []
  /** The error that the next mutating call returns. */
  failure: AdminError | undefined
  suspects: DamagedReplicaCounts | undefined
  metadataOffset = 5
  level: FeatureLevelView = { inForce: 1, known: 2 }
  /** By `<topic>-<partition>`. */
  readonly tiers = new Map<string, TieredPartitionView>()
  readonly nodes: NodeView[] = [1, 2, 3].map(fakeNode)
  /** What a node reports of its replicas, if it has faults. Null if it does not respond. */
  readonly reports = new Map<number, Partial<ReplicaReport> | null>()
  /** Overrides the survey of a healthy cluster. */
  survey: Partial<ReplicaSurvey> = {}
  readonly #topics = new Map<string, PartitionView[]>()

  get scaling(): ScalingAdmin {
    return assert.fail('the test asks for something that moves partitions')
  }

  addTopic(name: string, ...partitions: readonly Partial<PartitionView>[]): this {
    this.#topics.set(
      name,
      partitions.map((some, partition) => ({
        partition,
        leader: 1,
        leaderEpoch: 1,
        replicas: [1, 2, 3],
        isr: [1, 2, 3],
        minInSync: 2,
        highWatermark: 10,
        logEnd: 12,
        ...some,
      })),
    )
    return this
  }

  view(): ClusterOverview {
    const controller = { leader: 2, epoch: 7 }
    const { nodes, suspects, level } = this
    const some = suspects === undefined ? {} : { suspects }
    return { clusterId: 'fake', nodeId: 1, controller, nodes, level, ...some }
  }

  metadataQuorum(): MetadataQuorumView {
    const voters = this.nodes.filter(({ role }) => role !== 'learner')
    return {
      sets: [voters.map(({ nodeId }) => nodeId)],
      inSync: voters.flatMap(({ nodeId, up }) => (up ? nodeId : [])),
    }
  }

  surveyReplicas(): Promise<ReplicaSurvey> {
    const reports = this.nodes.flatMap(({ nodeId }) => {
      const report = this.reports.get(nodeId)
      return report === null ? [] : [[nodeId, { ...REPORT_WITHOUT_FAULTS, ...report }] as const]
    })
    return Promise.resolve({
      reports: new Map(reports),
      isMetadataCurrent: true,
      elapsedMs: 0,
      leadsAsReported: () => true,
      lastLagging: () => [],
      ...this.survey,
    })
  }

  topics(): Iterable<string> {
    return this.#topics.keys()
  }

  topic(name: string): TopicView | undefined {
    if (!this.#topics.has(name)) return undefined
    return { id: `id-of-${name}`, internal: false, configs: {}, cleanupPolicy: ['delete'], tiered: false }
  }

  tierOf(topic: string, partition: number): TieredPartitionView | undefined {
    return this.tiers.get(`${topic}-${partition}`)
  }

  partitionCount(topic: string): number {
    return this.partitionsOf(topic).length
  }

  partitionsOf(topic: string): readonly PartitionView[] {
    return this.#topics.get(topic) ?? []
  }

  eachPartition(topic: string, from = 0): Iterable<PartitionView> {
    return this.partitionsOf(topic).slice(from)
  }

  transferLeader({ topic, partition, to = 2 }: LeaderTransferRequest): Promise<AdminResult<LeaderTransferResult>> {
    this.asked.push(`transfer ${topic}-${partition} to ${to}`)
    return this.#answer(() => {
      const partitions = this.#topics.get(topic) ?? []
      const before = partitions[partition]
      if (before === undefined) throw new Error('the test asks for a partition that is not there')
      const after = { ...before, leader: to, leaderEpoch: before.leaderEpoch + 1 }
      partitions[partition] = after
      return { leader: after.leader, leaderEpoch: after.leaderEpoch }
    })
  }

  drain(nodeId: number): Promise<AdminResult<NodeDrainResult>> {
    this.asked.push(`drain ${nodeId}`)
    return this.#answer(() => this.#setDraining(nodeId, true))
  }

  undrain(nodeId: number): Promise<AdminResult<NodeDrainResult>> {
    this.asked.push(`undrain ${nodeId}`)
    return this.#answer(() => this.#setDraining(nodeId, false))
  }

  upgrade({ dryRun }: { readonly dryRun: boolean }): Promise<AdminResult<FeatureUpgradeResult>> {
    this.asked.push(dryRun ? 'could it upgrade' : 'upgrade')
    return this.#answer(() => {
      const before = this.level.inForce
      if (!dryRun) this.level = { ...this.level, inForce: this.level.known }
      return { before, level: this.level.known }
    })
  }

  metadataCopy({ secrets }: { readonly secrets: boolean }): AdminResult<MetadataBackupSnapshot> {
    const open = (): Uint8Array => Uint8Array.of(1)
    const secret = secrets ? (): Uint8Array => Uint8Array.of(2) : undefined
    return { ok: true, value: { clusterId: 'fake', offset: this.metadataOffset, open, secret, deletedTopics: [] } }
  }

  #setDraining(nodeId: number, draining: boolean): NodeDrainResult {
    const at = this.nodes.findIndex((node) => node.nodeId === nodeId)
    const node = this.nodes[at]
    if (node === undefined) throw new Error('the test asks for a node that is not there')
    this.nodes[at] = { ...node, draining }
    const all = [...this.#topics.values()].flat()
    const leaderships = all.filter(({ leader }) => leader === nodeId).length
    if (draining) this.#moveLeaderships(nodeId)
    return { leaderships }
  }

  #moveLeaderships(from: number): void {
    for (const partitions of this.#topics.values()) {
      for (const [at, partition] of partitions.entries()) {
        const to = partition.isr.find((id) => id !== from)
        if (partition.leader !== from || to === undefined) continue
        partitions[at] = { ...partition, leader: to, leaderEpoch: partition.leaderEpoch + 1 }
      }
    }
  }

  #answer<T>(act: () => T): Promise<AdminResult<T>> {
    const { failure } = this
    this.failure = undefined
    return Promise.resolve(failure === undefined ? { ok: true, value: act() } : { ok: false, error: failure })
  }
}

function fakeNode(nodeId: number): NodeView {
  return {
    nodeId,
    rack: null,
    up: true,
    bootId: `boot-${nodeId}`,
    version: '0.2.0',
    draining: false,
    kafka: { PLAINTEXT: `127.0.0.1:${9091 + nodeId}` },
    raft: `127.0.0.1:${9191 + nodeId}`,
    http: `127.0.0.1:${6091 + nodeId}`,
  }
}
