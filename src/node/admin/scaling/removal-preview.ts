// Previews the moves that removing nodes would cause, and the obstacles to the removal.

import type { NodeId } from '#foundation/base/brand.ts'
import { dependsOnOneRack, type NodeLocation } from '#foundation/base/rack-rule.ts'
import type { ClusterProbe } from '#kafka/controller/balance/cluster-load.ts'
import { type LeavingNodes, whyNodesCannotLeave, whyShardCannotLeave } from '#kafka/controller/members/removal.ts'
import { logIdOf, type MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { machineNameOf } from '#kafka/controller/placement.ts'
import {
  type EvacuationPlan,
  type EvacuationRefusal,
  planEvacuation,
} from '#kafka/controller/reassignment/evacuation.ts'
import { ErrorCode, errorName } from '#foundation/protocol/error-codes.ts'
import { type AdminRefusal, isRetriableAdminError, adminRefusal, adminRefusalOf } from './results.ts'
import type { RemovalReport } from './scaling-admin.ts'

interface Parts {
  readonly controller: MetadataView
  readonly probe: ClusterProbe
}

type Preview = Pick<RemovalReport, 'moves' | 'bytes' | 'obstacles' | 'warnings'>

export const previewWithoutMoves = (obstacles: readonly string[]): Preview => ({ moves: [], bytes: 0, obstacles })

/** Returns an AdminRefusal if the controller could not be reached. That does not mean that the removal is blocked. */
export async function previewRemoval(parts: Parts, departure: LeavingNodes): Promise<Preview | AdminRefusal> {
  const { controller, probe } = parts
  const check = await controller.changeMember({ kind: 'leave', nodeId: departure.nodes[0]!, validateOnly: true })
  const { image } = controller
  // Check locally too, because the controller validates only one node at a time and its errors do not name the topics.
  const obstacle = whyNodesCannotLeave(image, departure, controller.brokerConfigs())
  if (obstacle !== undefined) return previewWithoutMoves([obstacle])
  if (check.errorCode !== ErrorCode.NONE) {
    const refusal = adminRefusalOf(check)
    if (!isRetriableAdminError(refusal)) return previewWithoutMoves([refusal.error.message])
    return adminRefusal('NO_LEADER', `the controller could not check the removal: ${errorName(check.errorCode)}`)
  }
  const plan = planOf(parts, departure)
  const ids = plan.moves.map(({ topic, partition }) => logIdOf(image.topics.get(topic)!, partition))
  const sizes = await probe.sizesOf(ids)
  const incomingBytes = new Map<NodeId, number>()
  const moves = plan.moves.map(({ topic, partition, from, to }, i) => {
    const size = sizes.get(ids[i]!) ?? 0
    const added = to.filter((id) => !from.includes(id))
    for (const id of added) incomingBytes.set(id, (incomingBytes.get(id) ?? 0) + size)
    return { topic, partition, replicas: from, target: to, bytes: added.length * size }
  })
  const obstacles = [...obstaclesOf(plan, departure), ...(await shortages(image, probe, incomingBytes))]
  return { moves, obstacles, bytes: moves.reduce((sum, { bytes }) => sum + bytes, 0), ...rackWarnings(image, plan) }
}

/** Warns of the partitions that survive the loss of any rack now, and would not afterwards. */
function rackWarnings({ brokers }: MetadataImage, { moves }: EvacuationPlan): Pick<Preview, 'warnings'> {
  if ([...brokers.values()].every(({ rack }) => rack === null)) return {}
  const locate = (nodeId: NodeId): NodeLocation => ({ nodeId, rack: brokers.get(String(nodeId))?.rack ?? null })
  const exposed = moves.filter(
    ({ from, to }) => !dependsOnOneRack(from.map(locate)) && dependsOnOneRack(to.map(locate)),
  )
  if (exposed.length === 0) return {}
  const partitions = `${exposed.length} partition${exposed.length === 1 ? '' : 's'}`
  const remedy = 'To avoid that, first add or start another node in the same rack.'
  return { warnings: [`Afterwards, the loss of one rack would take ${partitions} offline. ${remedy}`] }
}

/** Explains why leaving nodes have not been removed, although no move is running. */
export function explainStalledNodeRemoval(parts: Parts, departure: LeavingNodes): string[] {
  const shards = whyShardCannotLeave(parts.controller.image, departure.nodes)
  return obstaclesOf(planOf(parts, departure), departure).concat(shards ?? [])
}

function planOf({ controller, probe }: Parts, { nodes }: LeavingNodes): EvacuationPlan {
  return planEvacuation(
    controller,
    nodes,
    (id) => probe.isUp(id),
    (id) => probe.isDemoted(id),
  )
}

/** Finds machines without enough free disk space for the incoming replicas. The shards of a machine share its disk. */
async function shortages(
  image: MetadataImage,
  probe: ClusterProbe,
  incomingBytes: ReadonlyMap<NodeId, number>,
): Promise<string[]> {
  const machines = Map.groupBy(incomingBytes.keys(), (nodeId) => machineNameOf(image, nodeId))
  const found = [...machines].map(async ([machine, nodes]) => {
    const bytes = nodes.reduce((sum, nodeId) => sum + incomingBytes.get(nodeId)!, 0)
    const freeBytes = (await probe.diskOf(nodes[0]!))?.freeBytes ?? Infinity
    if (bytes <= freeBytes) return []
    const receiver = nodes.length === 1 ? `Node ${nodes[0]}` : `Machine ${machine}`
    const [needed, free] = [Math.ceil(bytes / 1e6), Math.floor(freeBytes / 1e6)]
    return `${receiver} would receive ${needed} MB and has ${free} MB of free disk space. Add a node or free disk space first.`
  })
  return (await Promise.all(found)).flat()
}

const REMEDIES: Readonly<Record<EvacuationRefusal['kind'], string>> = {
  'too-few-nodes': 'Add a node first, or lower the replication factor.',
  'no-majority':
    'Only a partition with a leader can move. Start the missing nodes. ' +
    'Only if their disks are lost for good, replace them and accept the loss, or delete the topic.',
}

/** One sentence for each kind of refusal. */
function obstaclesOf({ refusals }: EvacuationPlan, { mayName }: LeavingNodes): string[] {
  return [...Map.groupBy(refusals, ({ kind }) => kind)].map(([kind, alike]) => {
    const named = alike.find(({ topic }) => mayName(topic))
    const subject = named === undefined ? 'A partition' : `Partition ${named.topic}-${named.partition}`
    const others = alike.length === 1 ? '' : ` (${alike.length} partitions are affected)`
    return `${subject} ${(named ?? alike[0]!).reason}${others}. ${REMEDIES[kind]}`
  })
}
