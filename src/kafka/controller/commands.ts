// The definition of a controller command: its argument and result types, and its decision function.
// `command-table.ts` lists the definitions. Every result carries a Kafka error code and a human-readable message.

import type { NodeId } from '#foundation/base/brand.ts'
import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { ConfigLayers } from '#foundation/base/config/resolve.ts'
import type { AclReach } from '#foundation/base/features/acl-reach.ts'
import type { BoundLog } from '#foundation/env/bound-log.ts'
import type { Timers } from '#foundation/env/env.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { json } from '#foundation/protocol/json.ts'
import type { CommandOutcome, CommandDecision, ReplicatedStateMachine } from '#log/replicated-log/state-machine.ts'
import type { NodeBuildLookup } from './levels.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'
import type { MetadataState } from './metadata/metadata-state.ts'
import type { PlacementNode } from './placement.ts'
import type { TieringRules } from './tiering-rules.ts'

export interface CommandResult {
  /** Kafka's code; 0 when the change is committed (or, with `validateOnly`, would be). */
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export const COMMAND_RESULT_FIELDS = {
  errorCode: json.integer as json.Type<ErrorCode>,
  errorMessage: json.nullable(json.string),
}
export const commandResult: json.Type<CommandResult> = json.object(COMMAND_RESULT_FIELDS)

/** The optional last argument of a command that supports a dry run. */
export const validateOnlyOption = json.optional(json.object({ validateOnly: json.optional(json.boolean) }))

export const COMMAND_OK: CommandResult = { errorCode: ErrorCode.NONE, errorMessage: null }

export function commandError(error: keyof typeof ErrorCode, errorMessage: string): CommandResult {
  return { errorCode: ErrorCode[error], errorMessage }
}

/** Whether the command was not decided or its outcome is unknown. It may have taken effect, or may still do so. */
export const isCommandOutcomeUnknown = ({ errorCode }: CommandResult): boolean =>
  errorCode === ErrorCode.NOT_CONTROLLER ||
  errorCode === ErrorCode.KAFKA_STORAGE_ERROR ||
  errorCode === ErrorCode.REQUEST_TIMED_OUT

/**
 * Converts a failed outcome to a Kafka error. An unknown outcome must never look like a definite failure (law R9 in
 * docs/laws.md).
 */
export function resultOfFailedOutcome(outcome: Exclude<DecisionOutcome<unknown>, { kind: 'done' }>): CommandResult {
  if (outcome.kind === 'refused') return outcome.error
  if (outcome.kind === 'unknown') {
    return commandError('REQUEST_TIMED_OUT', 'The change was not confirmed; it may still take effect.')
  }
  if (outcome.reason === 'storage-full') return commandError('KAFKA_STORAGE_ERROR', "The controller's disk is full.")
  return commandError('NOT_CONTROLLER', 'This node is not the controller now.')
}

/** What a decision may use besides the metadata. */
export interface CommandContext {
  /** The nodes that may take replicas, in ascending order. */
  readonly nodes: readonly PlacementNode[]
  /** The initial voters of the metadata log. */
  readonly founders: readonly NodeId[]
  /** Returns the version and the feature levels that a connected node reports. */
  readonly buildOf: NodeBuildLookup
  /** What the controller lets a Deny ACL cover beyond what it names, such as a topic's dead letters. */
  readonly aclReach: AclReach
  /** The controller's own configs, as applied. */
  readonly broker: BrokerConfigs
  /** The sources of the broker configs, including uncommitted changes. */
  readonly brokerLayers: ConfigLayers
  readonly tiering: TieringRules
  /** Logs that a limit has caused a refusal. */
  readonly bounds: Pick<BoundLog, 'refused'>
  readonly newId: () => string
  readonly randomBytes: (count: number) => Uint8Array
  readonly nowMs: number
  /** The number of times that a loss of metadata has been accepted. */
  readonly era: number
}

/** Returns an error if the caller of a command may not make the decision. `state` is the one that it was made on. */
export type DecisionGuard = (state: MetadataState, changes: readonly MetadataRecord[]) => CommandResult | undefined

/** A decision that its guard has `refused` had no effect. */
export type DecisionOutcome<Result> =
  | CommandOutcome<Result>
  | { readonly kind: 'refused'; readonly error: CommandResult }

/** The parts of a controller that its commands run on. */
export interface CommandHost {
  readonly machine: Pick<ReplicatedStateMachine<MetadataState, MetadataRecord>, 'state' | 'submit' | 'read'>
  readonly timers: Pick<Timers, 'soon'>
  readonly contextOf: (state: MetadataState) => CommandContext
  /**
   * The end of the producer ids that this process allocated last. It is not stored, because restoring an old disk
   * snapshot would bring back an old value.
   */
  readonly producerIds: { blockEnd?: number }
  /** Absent for a node's own commands. */
  readonly guard?: DecisionGuard | undefined
}

export type MetadataDecision<Result> = CommandDecision<MetadataRecord, Result>

export interface Command<Args, Result> {
  /**
   * The feature level that introduced the command, if some supported build lacks it. It is forwarded only to a
   * controller whose build supports that level.
   */
  readonly since?: number
  /** A `json.tuple`. It must accept what the last release sends, so a field that is added later is optional. */
  readonly args: json.Type<Args>
  readonly result: json.Type<Result>
  /** Builds the result for a command that was not executed, or whose outcome is unknown. */
  readonly refuse: (error: CommandResult, args: NoInfer<Args>) => NoInfer<Result>
  /** Runs on the node that is, or was a moment ago, the active controller. Never rejects. */
  readonly run: (host: CommandHost, args: NoInfer<Args>) => Promise<NoInfer<Result>>
  /**
   * If it returns true, the result waits until every reachable node has applied the change, not just the calling node.
   */
  readonly waitsForAllNodes?: (args: NoInfer<Args>) => boolean
}

/** A command that is one decision, whose records are committed atomically. `defineBatchCommand` is for long lists. */
export function defineCommand<Args, Result>({
  decide,
  ...command
}: Omit<Command<Args, Result>, 'run'> & {
  /** `state` includes the earlier decisions that are not committed yet. */
  readonly decide: (
    state: MetadataState,
    args: NoInfer<Args>,
    context: CommandContext,
  ) => MetadataDecision<NoInfer<Result>>
}): Command<Args, Result> {
  return {
    ...command,
    run: async (host, args) => {
      const outcome = await submitDecision(host, (state) => decide(state, args, host.contextOf(state)))
      return outcome.kind === 'done' ? outcome.response : command.refuse(resultOfFailedOutcome(outcome), args)
    },
  }
}

/** A command that does not fit `defineCommand`, because it only reads or takes several decisions. */
export const defineCustomCommand = <Args, Result>(command: Command<Args, Result>): Command<Args, Result> => command

/**
 * Calls `decide` immediately, and resolves when its records are committed and applied. Every command writes through
 * this function, so none can skip the guard.
 */
export async function submitDecision<Result>(
  { machine, guard }: CommandHost,
  decide: (state: MetadataState) => MetadataDecision<Result>,
): Promise<DecisionOutcome<Result>> {
  const outcome = await machine.submit((state): MetadataDecision<DecisionOutcome<Result>> => {
    const { changes, response } = decide(state)
    const error = guard?.(state, changes)
    if (error !== undefined) return { changes: [], response: { kind: 'refused', error } }
    return { changes, response: { kind: 'done', response } }
  })
  return outcome.kind === 'done' ? outcome.response : outcome
}

/** Kafka's resource types in config requests: a topic, a broker (name '' means all brokers), or a group. */
export const ResourceType = { topic: 2, broker: 4, group: 32 } as const

/** Kafka's operations of IncrementalAlterConfigs. */
export const ConfigOperation = { set: 0, delete: 1, append: 2, subtract: 3 } as const
