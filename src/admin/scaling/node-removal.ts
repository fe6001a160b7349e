// The removal of a node as an operator sees it. The operator only marks the node as leaving; the controller moves its replicas away and
// removes it, so no caller has to stay connected.

import { asNodeId, type NodeId } from '../../base/brand.ts'
import type { ClusterProbe } from '../../controller/balance/survey.ts'
import { logIdOf, type MetadataImage } from '../../controller/metadata-image.ts'
import type { MetadataView } from '../../controller/metadata-view.ts'
import {
  type EvacuationPlan,
  type EvacuationRefusal,
  planEvacuation,
} from '../../controller/reassignment/evacuation.ts'
import type { Timers } from '../../env/env.ts'
import { Turns } from '../../env/turns.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { AdminResult } from '../cluster-admin.ts'
import type { ReassignmentTracker } from './reassignment-tracker.ts'
import { NO_CONTROLLER, type AdminRefusal, refused, refusedBy } from './results.ts'
import type { RemovalReport, RemovalState } from './scaling-admin.ts'

export interface ScalingParts {
  readonly timers: Timers
  readonly controller: MetadataView
  readonly probe: ClusterProbe
  readonly tracker: ReassignmentTracker
  readonly metadataVoters: () => readonly NodeId[]
}

type Preview = Pick<RemovalReport, 'moves' | 'bytes' | 'obstacles'>

const NO_PREVIEW: Preview = { moves: [], bytes: 0, obstacles: [] }

const ELECTION_MS_MAX = 3_000
const ELECTION_POLL_MS = 50

/** Waits out an election: a change of the metadata voters is one, and so is the death of the node that is to be removed. */
export async function hasController({ controller, timers }: ScalingParts): Promise<boolean> {
  for (let waitedMs = 0; controller.controllerId === undefined; waitedMs += ELECTION_POLL_MS) {
    if (waitedMs >= ELECTION_MS_MAX) return false
    await new Promise<void>((resolve) => void timers.after(ELECTION_POLL_MS, resolve))
  }
  return true
}

export class NodeRemoval {
  readonly #parts: ScalingParts

  constructor(parts: ScalingParts) {
    this.#parts = parts
  }

  async describe(id: number, waitMs: number): Promise<AdminResult<RemovalReport>> {
    const { controller, probe, tracker, metadataVoters } = this.#parts
    const nodeId = asNodeId(id)
    if (waitMs > 0) await this.#whileLeaving(nodeId, waitMs)
    if (!controller.image.removedMembers.has(nodeId)) await hasController(this.#parts)
    const { image } = controller
    const state = stateOf(image, nodeId)
    if (state === undefined) return unknownNode(image, nodeId)
    // A node without a controller may never hear of the removal, least of all the removed node itself.
    if (state !== 'removed' && controller.controllerId === undefined) return NO_CONTROLLER
    const { progress } = await tracker.measure()
    const replicas = state === 'removed' ? 0 : await this.#replicasOn(image, nodeId)
    const isIdle = state === 'leaving' && replicas > 0 && progress.partitions === 0
    const preview =
      state === 'member'
        ? await this.#preview(image, nodeId)
        : {
            ...NO_PREVIEW,
            obstacles: isIdle ? obstaclesOf(this.#plan(image, nodeId).refusals) : [],
          }
    const facts = { up: probe.isUp(nodeId), metadataVoter: metadataVoters().includes(nodeId) }
    const { clusterId } = image
    return {
      ok: true,
      value: { clusterId, node: id, state, ...facts, replicas, ...preview, progress },
    }
  }

  async start(id: number): Promise<AdminResult<RemovalState>> {
    const { controller } = this.#parts
    const nodeId = asNodeId(id)
    const state = stateOf(controller.image, nodeId)
    if (state === undefined) return unknownNode(controller.image, nodeId)
    if (state === 'member') {
      const { obstacles } = await this.#preview(controller.image, nodeId)
      if (obstacles.length > 0) return refused('REMOVAL_BLOCKED', obstacles.join('\n'))
    }
    const result = await controller.changeMember({ kind: 'leave', nodeId })
    if (result.errorCode !== ErrorCode.NONE) return refusedBy(result)
    return { ok: true, value: { state: stateOf(controller.image, nodeId) ?? 'leaving' } }
  }

  async undo(id: number): Promise<AdminResult<{ readonly wasLeaving: boolean }>> {
    const { controller } = this.#parts
    const nodeId = asNodeId(id)
    const wasLeaving = stateOf(controller.image, nodeId) === 'leaving'
    const result = await controller.changeMember({ kind: 'stay', nodeId })
    if (result.errorCode !== ErrorCode.NONE) return refusedBy(result)
    return { ok: true, value: { wasLeaving } }
  }

  #plan(image: MetadataImage, nodeId: NodeId): EvacuationPlan {
    const { controller, probe } = this.#parts
    return planEvacuation(image, nodeId, (id) => probe.isUp(id), controller.brokerConfigs())
  }

  async #preview(image: MetadataImage, nodeId: NodeId): Promise<Preview> {
    const { controller, probe } = this.#parts
    const check = await controller.changeMember({ kind: 'leave', nodeId, validateOnly: true })
    if (check.errorCode !== ErrorCode.NONE) {
      return { ...NO_PREVIEW, obstacles: [refusedBy(check).error.message] }
    }
    const plan = this.#plan(image, nodeId)
    const ids = plan.moves.map(({ topic, partition }) =>
      logIdOf(image.topics.get(topic)!, partition),
    )
    const sizes = await probe.sizesOf(ids)
    const incomingBytes = new Map<NodeId, number>()
    const moves = plan.moves.map(({ topic, partition, from, to }, i) => {
      const size = sizes.get(ids[i]!) ?? 0
      const added = to.filter((id) => !from.includes(id))
      for (const id of added) incomingBytes.set(id, (incomingBytes.get(id) ?? 0) + size)
      return { topic, partition, replicas: from, target: to, bytes: added.length * size }
    })
    const obstacles = [...obstaclesOf(plan.refusals), ...(await this.#shortages(incomingBytes))]
    return { moves, obstacles, bytes: moves.reduce((sum, { bytes }) => sum + bytes, 0) }
  }

  async #shortages(incomingBytes: ReadonlyMap<NodeId, number>): Promise<string[]> {
    const found = [...incomingBytes].map(async ([nodeId, bytes]) => {
      const freeBytes = (await this.#parts.probe.diskOf(nodeId))?.freeBytes ?? Infinity
      if (bytes <= freeBytes) return []
      const [needed, free] = [Math.ceil(bytes / 1e6), Math.floor(freeBytes / 1e6)]
      return `Node ${nodeId} would receive ${needed} MB and has ${free} MB of free disk space. Add a node or free disk space first.`
    })
    return (await Promise.all(found)).flat()
  }

  async #replicasOn({ topics }: MetadataImage, nodeId: NodeId): Promise<number> {
    const turns = new Turns(this.#parts.timers)
    let count = 0
    for (const { partitions } of topics.values()) {
      await turns.take(partitions.length / 50)
      for (const { replicas } of partitions) if (replicas.includes(nodeId)) count++
    }
    return count
  }

  #whileLeaving(nodeId: NodeId, waitMs: number): Promise<void> {
    const { controller, timers } = this.#parts
    if (stateOf(controller.image, nodeId) !== 'leaving') return Promise.resolve()
    return new Promise((resolve) => {
      const end = (): void => {
        stopListening()
        timer.cancel()
        resolve()
      }
      const stopListening = controller.onChange(({ image }) => {
        if (stateOf(image, nodeId) !== 'leaving') end()
      })
      const timer = timers.after(waitMs, end)
    })
  }
}

function stateOf(image: MetadataImage, nodeId: NodeId): RemovalReport['state'] | undefined {
  if (image.removedMembers.has(nodeId)) return 'removed'
  const member = image.members.get(nodeId)
  return member && (member.leaving ? 'leaving' : 'member')
}

function unknownNode({ members }: MetadataImage, nodeId: NodeId): AdminRefusal {
  const ids = [...members.keys()].toSorted((a, b) => a - b)
  return refused('UNKNOWN_NODE', `there is no node ${nodeId}; the cluster has ${ids.join(', ')}`)
}

const REMEDIES: Readonly<Record<EvacuationRefusal['kind'], string>> = {
  'too-few-nodes': 'Add a node first, or lower the replication factor.',
  'no-majority':
    'Only a partition with a leader can move. Start the missing nodes, replace their disks and accept the loss, or delete the topic.',
}

/** One sentence for each kind of refusal. */
function obstaclesOf(refusals: readonly EvacuationRefusal[]): string[] {
  return [...Map.groupBy(refusals, ({ kind }) => kind)].map(([kind, alike]) => {
    const { topic, partition, reason } = alike[0]!
    const others = alike.length === 1 ? '' : ` (${alike.length} partitions are affected)`
    return `Partition ${topic}-${partition} ${reason}${others}. ${REMEDIES[kind]}`
  })
}
