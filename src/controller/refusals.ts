// What each command answers when it was not done, or when it is not known whether it was: the error for everything that was asked
// for, in the shape of the command's answer.

import { ErrorCode } from '../protocol/error-codes.ts'
import { ZERO_UUID } from '../protocol/schema.ts'
import type { CommandOutcome } from '../replicated-log/state-machine.ts'
import { type CommandResult, type ControllerCommands, failed } from './commands.ts'
import { failedTopic } from './create-topics.ts'

type Refusals = {
  readonly [Name in keyof ControllerCommands]: (
    error: CommandResult,
    ...args: Parameters<ControllerCommands[Name]>
  ) => Awaited<ReturnType<ControllerCommands[Name]>>
}

const ofResources = <Resource extends { readonly resourceType: number; readonly resourceName: string }>(
  error: CommandResult,
  resources: readonly Resource[],
) => resources.map(({ resourceType, resourceName }) => ({ ...error, resourceType, resourceName }))

export const refusals: Refusals = {
  createTopics: (error, topics) => topics.map(({ name }) => failedTopic(name, error)),
  autoCreateTopics: (error, names) => names.map((name) => failedTopic(name, error)),
  deleteTopics: (error, topics) =>
    topics.map(({ name, id }) => ({ ...error, name: name ?? null, topicId: id ?? ZERO_UUID })),
  createPartitions: (error, topics) => topics.map(({ name }) => ({ ...error, name })),
  alterConfigs: ofResources,
  incrementalAlterConfigs: ofResources,
  createAccessRules: (error, rules) => rules.map(() => error),
  deleteAccessRules: (error, filters) => filters.map(() => ({ ...error, rules: [] })),
  allocateProducerIds: (error) => ({ ...error, first: -1, count: 0 }),
  changeMember: (error) => ({ ...error, nodeId: null }),
  registerBroker: (error) => error,
  setDraining: (error) => error,
  alterUsers: (error, changes) => [...new Set(changes.map(({ user }) => user))].map((user) => ({ ...error, user })),
  createToken: (error) => ({ ...error, token: null }),
  changeToken: (error) => ({ ...error, token: null }),
  dropExpiredTokens: (error) => error,
  alterClientQuotas: (error, alterations) => alterations.map(() => error),
  alterReassignments: (error, partitions) => partitions.map(() => error),
  reportConfigurations: (error, reports) => reports.map(() => error),
  changeTiers: (error, changes) => changes.map(() => error),
  alterLinks: (error, changes) => changes.map(() => error),
  changeBucketLease: (error) => error,
  updateFeatures: (error) => error,
  catchUp: (error) => error,
}

/** The reason in Kafka's terms. An unknown outcome must never look like "not done" (law R9). */
export function notDone(outcome: Exclude<CommandOutcome<unknown>, { kind: 'done' }>): CommandResult {
  if (outcome.kind === 'unknown') {
    return failed('REQUEST_TIMED_OUT', 'The change was not confirmed; it may still take effect.')
  }
  if (outcome.reason === 'storage-full') {
    return failed('KAFKA_STORAGE_ERROR', "The controller's disk is full.")
  }
  return { errorCode: ErrorCode.NOT_CONTROLLER, errorMessage: 'This node is not the controller now.' }
}
