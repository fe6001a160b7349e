// Lists the partitions that have lost a majority of their replicas, and lets an operator accept the loss (decision
// 0023). Such a partition elects no leader, because the remaining replicas may lack acknowledged records. Accepting the
// loss lets it resume with the records that are left.
//
// The metadata log must be recovered first, because it defines which partitions exist. Each partition gets a verdict:
// `lost` if its loss can be accepted, `led` if it has a leader, and otherwise the obstacle (see `whyNot`). `newDisks`
// are the nodes whose lost disk was replaced.

import {
  type AcceptDataLossResult,
  type LeaderlessPartition,
  type DataLossAdmin,
  type DataLossReport,
  type AcceptDataLossRequest,
  type PartitionName,
  TRANSIENT_REFUSALS,
} from './loss-admin.ts'
import type { LogId, NodeId } from '#foundation/base/brand.ts'
import { epochEraOf } from '#foundation/base/era.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { logIdOf, METADATA_LOG_ID, METADATA_TOPIC } from '#kafka/controller/metadata/metadata-image.ts'
import {
  type RaftGroupMembership,
  replicaHoldersOf,
  membershipOf,
  nodeIdsOf,
} from '#kafka/controller/reassignment/membership.ts'
import { LossTerms, type LossTermsOptions } from './loss-terms.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { Voter } from '#foundation/base/voter.ts'
import {
  type LossAcceptanceOutcome,
  type GroupsToCheckForDataLoss,
  type LossAcceptance,
} from '#log/replication/loss/loss-acceptance.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { LossJudgement, VotersKnownToMetadata } from '#log/raft/loss-verdicts.ts'
import { partitionName } from '#foundation/base/text/partition-name.ts'

export interface DataLossAdminOptions {
  readonly log: Logger
  readonly clock: LossTermsOptions['clock']
  readonly node: Pick<MultiRaft, 'leaderOf' | 'cluster'>
  /** Returns undefined until the metadata log first has a leader. */
  readonly metadata: () => Pick<MetadataView, 'image' | 'catchUp' | 'reserveEra'> | undefined
  /** The initial voters of the metadata log. */
  readonly voters: readonly Voter[]
  readonly losses: LossAcceptance
  /**
   * Checks for hanging transactions, because the lost data may have included a transaction marker or coordinator state.
   */
  readonly checkOrphans: () => void
}

export interface NodeDataLossAdmin extends DataLossAdmin {
  /**
   * With the cause `rollback`, no operator is involved: the node has found that it was rolled back, and has already
   * reported the loss (law R16 in docs/laws.md).
   */
  acceptLoss(request: AcceptDataLossRequest, cause?: 'rollback'): Promise<AcceptDataLossResult | undefined>
}

interface Leaderless extends PartitionName {
  readonly voters: VotersKnownToMetadata
}

const NAMED_MAX = 20
const METADATA_FIRST = `${METADATA_TOPIC}-0 has no leader and must be recovered first`

/** `losses` is absent on a standalone node. */
export function createDataLossAdmin({
  losses,
  ...options
}: Omit<DataLossAdminOptions, 'losses'> & Partial<DataLossAdminOptions>): NodeDataLossAdmin {
  return losses === undefined ? NO_LOSSES : new NodeLossAdmin({ ...options, losses })
}

/** For a standalone node, whose replicas never wait for other replicas. */
const NO_LOSSES: DataLossAdmin = {
  losses: () => Promise.resolve({ newDisks: [], partitions: [] }),
  acceptLoss: ({ partitions }) =>
    Promise.resolve({
      newDisks: [],
      partitions: [],
      refused: partitions.map((partition) => ({ ...partition, why: whyNot({ kind: 'led' }) })),
    }),
}

class NodeLossAdmin implements NodeDataLossAdmin {
  readonly #options: DataLossAdminOptions
  /** Chooses the Raft term in which each partition resumes. It lies in an era that it has never used. */
  readonly #terms: LossTerms

  constructor(options: DataLossAdminOptions) {
    this.#options = options
    this.#terms = new LossTerms(options)
  }

  async losses(): Promise<DataLossReport | undefined> {
    const leaderless = await this.#leaderless()
    if (leaderless === undefined) return undefined
    const asked = votersOf(leaderless)
    const { newDisks, groups } = await this.#options.losses.look(asked)
    const partitions = [...groups].flatMap(([id, states]) => {
      const judgement = this.#options.losses.judge(asked, id, states)
      const row = rowOf(leaderless.get(id)!, judgement)
      // A node whose history has diverged after a rollback responds, and may know a leader, but this node can't
      // replicate with it.
      const refusal = this.#options.node.cluster.rollbacks?.refusalAmong([...states.keys()])
      if (refusal !== undefined && row.why !== null) return [{ ...row, why: refusal }]
      return judgement.verdict.kind === 'led' ? [] : [row]
    })
    return { newDisks, partitions }
  }

  async acceptLoss(
    { newDisks, partitions }: AcceptDataLossRequest,
    cause?: 'rollback',
  ): Promise<AcceptDataLossResult | undefined> {
    const { losses, log } = this.#options
    const leaderless = await this.#leaderless()
    if (leaderless === undefined) return undefined
    const taken: number[] = []
    for (const node of newDisks) {
      if (await losses.acceptNewDisk(node as NodeId)) taken.push(node)
    }
    if (taken.length > 0) {
      log.warn('an operator accepted possible data loss: replacement disks take the place of lost ones', {
        event: 'damage',
        nodes: taken.join(', '),
      })
    }
    const ids = new Map([...leaderless].map(([id, partition]) => [partitionName(partition), id]))
    const wanted = new Set(partitions.map((partition) => ids.get(partitionName(partition))))
    const asked = new Map([...leaderless].filter(([id]) => wanted.has(id)))
    // `isOwnOnly` leaves a partition alone if another node has lost data too.
    const isOwnOnly = cause === 'rollback'
    const verdicts = await losses.accept(votersOf(asked), {
      isOwnOnly,
      chooseTerms: (lowest, lossless) =>
        this.#terms.choose(lowest, isOwnOnly, this.#mayAllBeRolledBack() ? new Set() : lossless),
    })
    const done: (PartitionName & { readonly epoch: number })[] = []
    const refused: (PartitionName & { readonly why: string })[] = []
    for (const { topic, partition } of partitions) {
      const id = ids.get(partitionName({ topic, partition }))
      const verdict = id === undefined ? undefined : verdicts.get(id)
      if (verdict?.kind === 'lost') {
        done.push({ topic, partition, epoch: verdict.term })
      } else {
        const why = leaderless.has(METADATA_LOG_ID) ? METADATA_FIRST : whyNot({ kind: 'led' })
        refused.push({ topic, partition, why: verdict === undefined ? why : whyNot(verdict) })
      }
    }
    if (done.length > 0) {
      this.#options.checkOrphans()
      const message =
        cause === 'rollback'
          ? 'partitions with fewer than three replicas resume after the rollback of this node'
          : 'an operator accepted data loss in partitions that lost a majority of their replicas'
      log.warn(message, {
        event: 'damage',
        count: done.length,
        partitions: done.slice(0, NAMED_MAX).map(partitionName).join(', '),
      })
    }
    return { newDisks: taken, partitions: done, refused }
  }

  /**
   * After a rollback of all nodes, the one with the newest snapshot may pass for intact. Such a rollback shows only in
   * the metadata log, which has needed an acceptance too.
   */
  #mayAllBeRolledBack(): boolean {
    const leader = this.#options.node.leaderOf(METADATA_LOG_ID)
    return leader === undefined || epochEraOf(leader.epoch) > 0
  }

  /** Returns undefined if this node does not have the current list of partitions. */
  async #leaderless(): Promise<ReadonlyMap<LogId, Leaderless> | undefined> {
    const { node, metadata } = this.#options
    if (node.leaderOf(METADATA_LOG_ID) === undefined) {
      const voters = this.#metadataVoters()
      return new Map([[METADATA_LOG_ID, { topic: METADATA_TOPIC, partition: 0, voters }]])
    }
    const controller = metadata()
    const caughtUp = await controller?.catchUp()
    if (controller === undefined || caughtUp?.errorCode !== ErrorCode.NONE) return undefined
    const found = new Map<LogId, Leaderless>()
    for (const topic of controller.image.topics.values()) {
      for (const partition of topic.partitions) {
        const { index } = partition
        const id = logIdOf(topic, index)
        if (node.leaderOf(id) !== undefined) continue
        found.set(id, { topic: topic.name, partition: index, voters: knownOf(membershipOf(partition)) })
      }
    }
    return found
  }

  /**
   * Returns the nodes to query about the metadata log. `recorded` is unset because the log stores its own voters, so
   * they are read from the longest replica. Learners must respond too: one may hold topics that all voters lost, and
   * topics missing from the metadata are deleted.
   */
  #metadataVoters(): VotersKnownToMetadata {
    const { voters, losses } = this.#options
    return { initial: nodeIdsOf(voters), recorded: undefined, holders: losses.nodes }
  }
}

/** `holders` are all nodes with a replica, whether or not it votes. */
function knownOf(membership: RaftGroupMembership): VotersKnownToMetadata {
  const { initial, epoch, voters } = membership
  return {
    initial: nodeIdsOf(initial),
    recorded: epoch === undefined ? undefined : { epoch, voters },
    holders: nodeIdsOf(replicaHoldersOf(membership)),
  }
}

const votersOf = (groups: ReadonlyMap<LogId, Leaderless>): GroupsToCheckForDataLoss =>
  new Map([...groups].map(([id, { voters }]) => [id, voters]))

function rowOf({ topic, partition }: Leaderless, { replicas: voters, verdict }: LossJudgement): LeaderlessPartition {
  const byNode = [...voters].toSorted(([a], [b]) => a - b)
  const replicas = byNode.map(([node, state]) => ({
    node,
    lost: state === undefined ? null : state.suspect || state.isIncomplete,
    logEnd: state?.end.offset ?? null,
  }))
  return { topic, partition, replicas, why: verdict.kind === 'lost' ? null : whyNot(verdict) }
}

function whyNot(verdict: Exclude<LossAcceptanceOutcome, { kind: 'lost' }>): string {
  switch (verdict.kind) {
    case 'led':
    case 'electable':
    case 'unsure':
      return TRANSIENT_REFUSALS[verdict.kind]
    case 'unheard': {
      const first = verdict.enough
        ? 'no data will be lost if these nodes are started'
        : 'these nodes must be started first, because they may hold more data than the others'
      return `${first}: ${verdict.nodes.join(', ')}. Only if a disk is permanently lost, start its node with a new one`
    }
  }
}
