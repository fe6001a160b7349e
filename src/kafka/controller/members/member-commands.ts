// The commands that change the members of the cluster, as pure decisions. Each is idempotent, so a caller that does not
// know the outcome repeats it.

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { isLevelInRange, formatLevelRange } from '#foundation/base/format-level.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandDecision } from '#log/replicated-log/state-machine.ts'
import { defineCommand, COMMAND_OK, commandError, COMMAND_RESULT_FIELDS } from '../commands.ts'
import { activeFeatureLevelOf, type MetadataImage } from '../metadata/metadata-image.ts'
import type { MetadataRecord } from '../metadata/metadata-records.ts'
import { type MemberImage, MEMBERS_MAX } from './member-image.ts'
import { whyNodesCannotLeave, whyNodeCannotBeRemoved } from './removal.ts'

const memberChange = json.variants({
  join: json.object({
    /** If null, the controller assigns the id after the highest that was ever used. */
    nodeId: json.nullable(json.nodeId),
    directoryId: json.string,
    /** `host:port` */
    raft: json.string,
    /** A name that the nodes on one machine share. Null if no other node runs there. */
    machine: json.nullable(json.string),
    /** The feature levels that the node's build supports. */
    levels: json.object({ min: json.integer, max: json.integer }),
    listenerNames: json.array(json.string),
    /**
     * Further node ids that must not be assigned, because the metadata may have lost their records in an accepted data
     * loss.
     */
    usedIds: json.array(json.nodeId),
    /** How many more shards of the node's machine need room. It is not reserved for them. */
    joinsWith: json.optional(json.integer),
  }),
  /** Marks the node as leaving. The controller then moves its replicas away and removes it. */
  leave: json.object({ nodeId: json.nodeId, validateOnly: json.optional(json.boolean) }),
  /** Cancels `leave`. Replicas that have moved stay where they are. */
  stay: json.object({ nodeId: json.nodeId }),
  /**
   * Removes a leaving node. Fails with REASSIGNMENT_IN_PROGRESS while the node holds a replica or is a metadata voter.
   */
  remove: json.object({ nodeId: json.nodeId }),
  setMachine: json.object({ nodeId: json.nodeId, machine: json.nullable(json.string) }),
})
export type MemberChange = json.Infer<typeof memberChange>
export type MemberJoinChange = Extract<MemberChange, { kind: 'join' }>

/** `nodeId` is null on an error. */
const memberResult = json.object({ ...COMMAND_RESULT_FIELDS, nodeId: json.nullable(json.nodeId) })
export type MemberChangeResult = json.Infer<typeof memberResult>

export const memberCommands = {
  changeMember: defineCommand({
    args: json.tuple(memberChange),
    result: memberResult,
    refuse: (error) => ({ ...error, nodeId: null }),
    decide: (state, [change], context) => decideMemberChange(state, change, context),
  }),
}

type MemberDecision = CommandDecision<MetadataRecord, MemberChangeResult>

const NODE_ID_MAX = 2 ** 31 - 1

const done = (nodeId: NodeId, ...changes: MetadataRecord[]): MemberDecision => ({
  changes,
  response: { ...COMMAND_OK, nodeId },
})

const refused = (...why: Parameters<typeof commandError>): MemberDecision => ({
  changes: [],
  response: { ...commandError(...why), nodeId: null },
})

/** `founders` are the cluster's initial nodes, which are the metadata voters until those first change. */
export function decideMemberChange(
  image: MetadataImage,
  change: MemberChange,
  { founders, broker }: { readonly founders: readonly NodeId[]; readonly broker: BrokerConfigs },
): MemberDecision {
  if (change.kind === 'join') return decideJoin(image, change)
  const { nodeId } = change
  const known = image.members.get(nodeId)
  if (known === undefined) {
    if (!image.removedMembers.has(nodeId)) {
      return refused('BROKER_ID_NOT_REGISTERED', `There is no node ${nodeId}.`)
    }
    if (change.kind === 'leave' || change.kind === 'remove') return done(nodeId)
    return refused('BROKER_ID_NOT_REGISTERED', `Node ${nodeId} has been removed.`)
  }
  switch (change.kind) {
    case 'leave': {
      // Name no topics in the error, because the controller does not know which topics the caller may describe.
      const departure = { nodes: [nodeId], mayName: () => false }
      const obstacle = known.leaving ? undefined : whyNodesCannotLeave(image, departure, broker)
      if (obstacle !== undefined) return refused('INVALID_REPLICATION_FACTOR', obstacle)
      return change.validateOnly === true ? done(nodeId) : updated(known, { leaving: true })
    }
    case 'stay':
      return updated(known, { leaving: false })
    case 'setMachine':
      return updated(known, { machine: change.machine })
    case 'remove': {
      if (!known.leaving) {
        return refused('INVALID_REQUEST', `Node ${nodeId} is not marked as leaving.`)
      }
      const obstacle = whyNodeCannotBeRemoved(image, nodeId, founders)
      if (obstacle !== undefined) return refused('REASSIGNMENT_IN_PROGRESS', obstacle)
      return done(nodeId, { type: 'memberRemoved', nodeId, directoryId: known.directoryId })
    }
  }
}

function updated(known: MemberImage, fields: Partial<MemberImage>): MemberDecision {
  const next = { ...known, ...fields }
  const isSame = JSON.stringify(next) === JSON.stringify(known)
  return isSame ? done(known.nodeId) : done(known.nodeId, { type: 'member', ...next })
}

function decideJoin(image: MetadataImage, join: MemberJoinChange): MemberDecision {
  const { directoryId, raft, machine } = join
  const members = [...image.members.values()]
  const known = members.find((member) => member.directoryId === directoryId)
  const problem = identityProblem(image, join, known) ?? compatibilityProblem(image, join)
  if (problem !== undefined) return refused('INVALID_REGISTRATION', problem)
  if (known !== undefined) return updated(known, { raft, machine })
  if (members.length >= MEMBERS_MAX) {
    const text = `The cluster has ${members.length} nodes, which is the limit. Remove a node first.`
    return refused('INVALID_REGISTRATION', text)
  }
  const [room, shards] = [MEMBERS_MAX - members.length, 1 + (join.joinsWith ?? 0)]
  if (shards > room) {
    const text =
      `The cluster has ${members.length} of at most ${MEMBERS_MAX} nodes, so it has no room for ${shards} shards, ` +
      `and none has joined. Give --shards ${room} or fewer.`
    return refused('INVALID_REGISTRATION', text)
  }
  const used = [...image.members.keys(), ...image.removedMembers.keys(), ...join.usedIds]
  const nodeId = join.nodeId ?? nextId(used)
  if (used.includes(nodeId)) {
    const owner = image.removedMembers.has(nodeId) ? 'a removed node' : 'another node'
    const text = `The node id ${nodeId} belongs to ${owner}, and ids are never reused. Omit --node-id to have one assigned.`
    return refused('DUPLICATE_BROKER_REGISTRATION', text)
  }
  return done(nodeId, { type: 'member', nodeId, directoryId, raft, machine, leaving: false })
}

/** Returns the highest used id plus one, or the lowest unused id if that would overflow. */
function nextId(used: readonly NodeId[]): NodeId {
  const highest = used.reduce<number>((a, b) => Math.max(a, b), 0)
  if (highest < NODE_ID_MAX) return asNodeId(highest + 1)
  const taken = new Set<number>(used)
  let id = 1
  while (taken.has(id)) id++
  return asNodeId(id)
}

function identityProblem(
  { members, removedMembers }: MetadataImage,
  { nodeId, directoryId, raft }: MemberJoinChange,
  known: MemberImage | undefined,
): string | undefined {
  const [removed] = [...removedMembers].find(([, id]) => id === directoryId) ?? []
  if (removed !== undefined) {
    return `This data directory was admitted as node ${removed}, which has been removed. Give an empty data directory.`
  }
  if (known !== undefined && nodeId !== null && nodeId !== known.nodeId) {
    return `This data directory was admitted as node ${known.nodeId}, not as node ${nodeId}. Omit --node-id.`
  }
  // Reject a new directory at an existing member's address. It is usually that member, started with its disk not
  // mounted.
  const resident = [...members.values()].find(
    (member) => member !== known && member.raft?.toLowerCase() === raft.toLowerCase(),
  )
  if (resident === undefined) return undefined
  return (
    `${raft} is the address of node ${resident.nodeId}, which has another data directory. Start that node with its own directory, ` +
    `give this one another address, or remove node ${resident.nodeId} first.`
  )
}

function compatibilityProblem(image: MetadataImage, join: MemberJoinChange): string | undefined {
  const level = activeFeatureLevelOf(image)
  if (!isLevelInRange(join.levels, level)) {
    return (
      `The cluster is at feature level ${level}, and this version of Chronik supports ${formatLevelRange(join.levels)}. ` +
      'Install the version that the other nodes run.'
    )
  }
  // Require the listeners that all other nodes have, because Metadata responses omit nodes that lack the client's
  // listener.
  const [first = [], ...others] = [...image.brokers.values()]
    .map(({ listeners }) => listeners.map(({ name }) => name))
    .filter((names) => names.length > 0)
  const missing = first.filter(
    (name) => others.every((names) => names.includes(name)) && !join.listenerNames.includes(name),
  )
  if (missing.length === 0) return undefined
  return (
    `Every node of the cluster has the listener ${missing.join(' and ')}, and this node has only ${join.listenerNames.join(' and ')}. ` +
    'Clients could not reach its partitions; give it the same listener names.'
  )
}
