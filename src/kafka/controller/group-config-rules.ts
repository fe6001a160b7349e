// Additional validation of group configs: the group id, the number of configured groups, and the dead-letter topic name.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import { topicNameProblem } from '#foundation/base/topic-names.ts'
import { type CommandResult, commandError } from './commands.ts'

/** Limited because every node keeps the group id in memory, and each of the group's config records repeats it. */
export const CONFIGURED_GROUP_ID_LENGTH_MAX = 1_000

/** Returns the reason why this group id cannot have configs, or undefined if it can. */
export function checkConfigurableGroupId(groupId: string): CommandResult | undefined {
  if (groupId === '') {
    const text = 'The group id is empty. Set defaults for all groups with broker configs.'
    return commandError('INVALID_REQUEST', text)
  }
  if (groupId.length > CONFIGURED_GROUP_ID_LENGTH_MAX) {
    const text = `The id of a group with configs can have at most ${CONFIGURED_GROUP_ID_LENGTH_MAX} characters.`
    return commandError('INVALID_REQUEST', text)
  }
  return undefined
}

/** Enforces the limit on groups with configs. `count` excludes the group that is about to get its first config. */
export function checkConfiguredGroupLimit(count: number, broker: BrokerConfigs): CommandResult | undefined {
  const max = broker['chronik.group.configs.max']
  if (count < max) return undefined
  const text = `The cluster has reached its limit of ${max} groups with configs (chronik.group.configs.max).`
  return commandError('POLICY_VIOLATION', text)
}

const DEAD_LETTER_TOPIC = 'errors.deadletterqueue.topic.name'

/**
 * Returns why the dead-letter topic name is invalid, if it is. Unlike Kafka, this checks the prefix now, before a dead
 * letter can be lost.
 */
export function deadLetterNameProblem(
  changed: readonly (readonly [name: string, text: string])[],
  broker: BrokerConfigs,
  config = DEAD_LETTER_TOPIC,
): string | undefined {
  const topic = changed.find(([name]) => name === config)?.[1].trim() ?? ''
  if (topic === '') return undefined
  if (topic.startsWith('__')) return `${config} must not start with '__'`
  const problem = topicNameProblem(topic)
  if (problem !== undefined) return `${config}: ${problem}`
  const prefix = broker['errors.deadletterqueue.topic.name.prefix']
  if (topic.startsWith(prefix)) return undefined
  return `${config} must start with '${prefix}', the value of the broker config ${DEAD_LETTER_TOPIC}.prefix`
}
