// The configs of scheduled delivery. The topic configs have no broker-level defaults, because naming a target needs
// ACLs.
//
// A schedule is a record that the broker copies to a target topic at its due time, and is pending until then. Its key
// is its id, and a tombstone cancels it.

import { SCHEDULE_TARGET_CONFIG } from '../../features/schedule-terms.ts'
import { booleanConfig, intConfig, longConfig, stringConfig } from '../definition.ts'

const DAY_MS = 24 * 60 * 60 * 1000

export const scheduleTopicConfigs = {
  'chronik.schedule.target.topic': stringConfig({
    default: '',
    documentation:
      'Makes a new topic a schedule topic, whose records are copied to this topic when they are due. It needs ' +
      'cleanup.policy=compact. It can be changed, but neither added to an existing topic nor removed.',
  }),
  'chronik.schedule.paused': booleanConfig({
    default: false,
    documentation: 'Whether a schedule topic holds back its due schedules. `chronik restore` sets it.',
  }),
  'chronik.schedule.delay.max.ms': longConfig({
    default: 366 * DAY_MS,
    min: 0,
    documentation: "How far a schedule's due time may be ahead of the leader's clock.",
  }),
  'chronik.schedule.pending.max': intConfig({
    default: 1_000_000,
    min: 0,
    max: 20_000_000,
    documentation: 'The most pending schedules in one partition of a schedule topic.',
  }),
}

export const scheduleBrokerConfigs = {
  'chronik.schedule.node.pending.max': intConfig({
    default: -1,
    min: -1,
    documentation:
      'The most pending schedules in all replicas of a node, at 80 bytes each. With -1, they may take an eighth of ' +
      '`chronik.memory.bytes`.',
  }),
}

/** Reads the target from a topic's overrides. It is empty unless the topic is a schedule topic. */
export const scheduleTargetOf = (configs: ReadonlyMap<string, string | null>): string =>
  configs.get(SCHEDULE_TARGET_CONFIG)?.trim() ?? ''

/** The targets that the entries of a request to create or alter a topic name. */
export function scheduleTargetsIn(
  configs: readonly { readonly name: string; readonly value: string | null }[],
): readonly string[] {
  const named = configs.filter(({ name }) => name === SCHEDULE_TARGET_CONFIG)
  return named.map(({ value }) => value?.trim() ?? '').filter((target) => target !== '')
}
