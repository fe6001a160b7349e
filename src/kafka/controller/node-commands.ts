// The commands that concern a node rather than topics: its registration, its drain, producer ids, eras, and its view of
// the metadata.
//
// The `era` of a command's context counts the accepted losses of metadata.

import { ERA_MAX } from '#foundation/base/era.ts'
import { afterRandomLeap, nextProducerIdBlockStart, RANDOM_LEAP_BYTES } from '#foundation/base/producer-id-leap.ts'
import { json } from '#foundation/protocol/json.ts'
import {
  type CommandHost,
  type CommandResult,
  commandResult,
  type MetadataDecision,
  defineCommand,
  defineCustomCommand,
  COMMAND_OK,
  commandError,
  resultOfFailedOutcome,
  COMMAND_RESULT_FIELDS,
  submitDecision,
} from './commands.ts'
import type { BrokerImage } from './metadata/metadata-image.ts'
import type { MetadataState } from './metadata/metadata-state.ts'

/** The number of ids in a block, as in Kafka's ProducerIdsBlock. */
const PRODUCER_ID_BLOCK = 1000
const PRODUCER_IDS_PER_ERA = 1_000_000_000_000
/**
 * Reservations skip this many eras at first and after each loss of metadata, because earlier losses may have used them.
 */
const FORGOTTEN_ERAS = 10
const NO_BLOCK = { first: -1, count: 0 }

const brokerImage: json.Type<BrokerImage> = json.object({
  nodeId: json.nodeId,
  directoryId: json.string,
  rack: json.nullable(json.string),
  listeners: json.array(
    json.object({ name: json.string, host: json.string, port: json.integer, securityProtocol: json.string }),
  ),
  raft: json.nullable(json.string),
  http: json.nullable(json.string),
})

export const nodeCommands = {
  /** Writes a record only if the node's addresses have changed. */
  registerBroker: defineCommand({
    args: json.tuple(brokerImage),
    result: commandResult,
    refuse: (error) => error,
    decide: (state, [broker]) => decideRegistration(state, broker),
  }),
  /** A node that is draining leads no partitions. */
  setDraining: defineCommand({
    args: json.tuple(json.nodeId, json.boolean),
    result: commandResult,
    refuse: (error) => error,
    decide: (state, [nodeId, draining]) => {
      if (!state.brokers.has(String(nodeId))) {
        return { changes: [], response: commandError('BROKER_NOT_AVAILABLE', `There is no node ${nodeId}.`) }
      }
      const same = state.draining.has(nodeId) === draining
      return { changes: same ? [] : [{ type: 'draining', nodeId, draining }], response: COMMAND_OK }
    },
  }),
  /**
   * Returns `count` unassigned ids, starting at `first`. `usedBelow` excludes lower ids, which another cluster has
   * assigned.
   */
  allocateProducerIds: defineCustomCommand({
    args: json.tuple(json.optional(json.object({ usedBelow: json.optional(json.number) }))),
    result: json.object({ ...COMMAND_RESULT_FIELDS, first: json.number, count: json.integer }),
    refuse: (error) => ({ ...error, ...NO_BLOCK }),
    run: async (host, [{ usedBelow = 0 } = {}]) => {
      const outcome = await submitDecision(host, (state) => decideProducerIds(host, state, usedBelow))
      return outcome.kind === 'done' ? outcome.response : { ...resultOfFailedOutcome(outcome), ...NO_BLOCK }
    },
  }),
  /**
   * Returns an era of leader epochs, at least the given one, that no accepted loss has begun; 0 if none can be
   * reserved.
   */
  reserveEra: defineCustomCommand({
    args: json.tuple(json.integer),
    result: json.object({ ...COMMAND_RESULT_FIELDS, era: json.integer }),
    refuse: (error) => ({ ...error, era: 0 }),
    run: async (host, [eraMin]) => {
      const outcome = await submitDecision(host, (state) => decideEra(host, state, eraMin))
      return outcome.kind === 'done' ? outcome.response : { ...resultOfFailedOutcome(outcome), era: 0 }
    },
  }),
  /** A read barrier: once it succeeds, the caller's image holds everything that was committed before the call. */
  catchUp: defineCustomCommand({
    args: json.tuple(),
    result: commandResult,
    refuse: (error) => error,
    run: async ({ machine }) => {
      const outcome = await machine.read(() => COMMAND_OK)
      return outcome.kind === 'done' ? outcome.response : resultOfFailedOutcome(outcome)
    },
  }),
}

function decideProducerIds(
  host: CommandHost,
  state: MetadataState,
  usedBelow: number,
): MetadataDecision<CommandResult & typeof NO_BLOCK> {
  const { era, randomBytes } = host.contextOf(state)
  // Start a new id range after each accepted metadata loss, because the lost records may have allocated further blocks.
  let first = nextProducerIdBlockStart(Math.max(state.nextProducerId, era * PRODUCER_IDS_PER_ERA), usedBelow)
  // Any start but the end of this process's last block may have been used before a rollback (law R12.11 in
  // docs/laws.md).
  if (first !== host.producerIds.blockEnd) first = afterRandomLeap(first, randomBytes(RANDOM_LEAP_BYTES))
  host.producerIds.blockEnd = first + PRODUCER_ID_BLOCK
  return {
    changes: [{ type: 'producerIds', next: first + PRODUCER_ID_BLOCK }],
    response: { ...COMMAND_OK, first, count: PRODUCER_ID_BLOCK },
  }
}

function decideEra(
  host: CommandHost,
  state: MetadataState,
  eraMin: number,
): MetadataDecision<CommandResult & { readonly era: number }> {
  const era = Math.max(eraMin, state.reservedEra + 1, (host.contextOf(state).era + 1) * FORGOTTEN_ERAS)
  // The upper half of the eras is left for partitions that advance without a reservation, so that a loss can always be
  // accepted.
  if (era > ERA_MAX / 2) return { changes: [], response: { ...COMMAND_OK, era: 0 } }
  return { changes: [{ type: 'reservedEra', era }], response: { ...COMMAND_OK, era } }
}

function decideRegistration(
  { brokers, members, removedMembers }: MetadataState,
  broker: BrokerImage,
): MetadataDecision<CommandResult> {
  if (removedMembers.has(broker.nodeId)) {
    const response = commandError('BROKER_ID_NOT_REGISTERED', `Node ${broker.nodeId} has been removed.`)
    return { changes: [], response }
  }
  const known = brokers.get(String(broker.nodeId))
  const member = members.get(broker.nodeId)
  if (member !== undefined && member.directoryId !== broker.directoryId) {
    return { changes: [], response: commandError('DUPLICATE_BROKER_REGISTRATION', otherDirectory(broker)) }
  }
  const same = JSON.stringify(known) === JSON.stringify(canonical(broker))
  return { changes: same ? [] : [{ type: 'broker', broker: canonical(broker) }], response: COMMAND_OK }
}

/** Law R6: a different data directory is a different replica, even under the same node id. */
function otherDirectory({ nodeId, directoryId }: BrokerImage): string {
  return `Node ${nodeId} is registered with a data directory other than ${directoryId}; start it with its own directory.`
}

/** Puts the fields in a fixed order, so that equal registrations serialize identically. */
function canonical(broker: BrokerImage): BrokerImage {
  const { nodeId, directoryId, rack, listeners, raft, http } = broker
  return {
    nodeId,
    directoryId,
    rack,
    listeners: listeners.map(({ name, host, port, securityProtocol }) => ({ name, host, port, securityProtocol })),
    raft,
    http,
  }
}
