// The broker configs that give group configs (`group-configs.ts`) their defaults and bounds, with Kafka's names and
// ranges.

import { type ConfigDefinition, type ConfigUpdateMode, intConfig, longConfig } from '../definition.ts'

/** A default value, and the range that the broker config itself accepts. */
type Range = readonly [value: number, min: number, max?: number]

interface Ranges {
  readonly default: Range
  readonly min: Range
  readonly max: Range
  readonly dynamic?: ConfigUpdateMode
}

type Triple<Kind extends string, Name extends string> = Record<
  `group.${Kind}.${'' | 'min.' | 'max.'}${Name}`,
  ConfigDefinition<number>
>

/** The default, the minimum and the maximum of the group config `kind.name`. */
function triple<const Kind extends string, const Name extends string>(
  kind: Kind,
  name: Name,
  ranges: Ranges,
): Triple<Kind, Name> {
  const config = (role: string, [value, min, max]: Range, dynamic: ConfigUpdateMode = 'read-only') =>
    intConfig({
      default: value,
      min,
      dynamic,
      ...(max === undefined ? {} : { max }),
      documentation: `The ${role} of the group config ${kind}.${name}.`,
    })
  return {
    [`group.${kind}.${name}`]: config('default', ranges.default, ranges.dynamic),
    [`group.${kind}.min.${name}`]: config('minimum', ranges.min),
    [`group.${kind}.max.${name}`]: config('maximum', ranges.max),
  } as Triple<Kind, Name>
}

/** The default or one bound of a streams group's config that lacks the other bounds. */
const streamsConfig = (role: string, name: string, [value, min]: Range, define = intConfig) =>
  define({ default: value, min, documentation: `The ${role} of the group config streams.${name}.` })

const SESSION: Ranges = { default: [45_000, 1], min: [45_000, 1], max: [60_000, 1] }
const HEARTBEAT: Ranges = { default: [5_000, 1], min: [5_000, 1], max: [15_000, 1] }
const ASSIGNMENT: Ranges = { default: [1_000, 0], min: [0, 0], max: [15_000, 0], dynamic: 'cluster-wide' }

export const groupDefaultConfigs = {
  ...triple('consumer', 'session.timeout.ms', SESSION),
  ...triple('consumer', 'heartbeat.interval.ms', HEARTBEAT),
  ...triple('consumer', 'assignment.interval.ms', ASSIGNMENT),
  ...triple('share', 'session.timeout.ms', SESSION),
  ...triple('share', 'heartbeat.interval.ms', HEARTBEAT),
  ...triple('share', 'assignment.interval.ms', ASSIGNMENT),
  ...triple('share', 'record.lock.duration.ms', {
    default: [30_000, 1_000, 3_600_000],
    min: [15_000, 1_000, 30_000],
    max: [60_000, 30_000, 3_600_000],
  }),
  ...triple('share', 'delivery.count.limit', { default: [5, 2, 10], min: [2, 2, 5], max: [10, 5, 25] }),
  ...triple('share', 'partition.max.record.locks', {
    default: [2_000, 100, 10_000],
    min: [100, 100, 2_000],
    max: [4_000, 2_000, 10_000],
  }),
  ...triple('streams', 'session.timeout.ms', SESSION),
  ...triple('streams', 'heartbeat.interval.ms', HEARTBEAT),
  ...triple('streams', 'assignment.interval.ms', ASSIGNMENT),
  'group.streams.initial.rebalance.delay.ms': streamsConfig('default', 'initial.rebalance.delay.ms', [3_000, 0]),
  'group.streams.num.standby.replicas': streamsConfig('default', 'num.standby.replicas', [0, 0]),
  'group.streams.max.standby.replicas': streamsConfig('maximum', 'num.standby.replicas', [2, 0]),
  'group.streams.num.warmup.replicas': streamsConfig('default', 'num.warmup.replicas', [2, 0]),
  'group.streams.max.warmup.replicas': streamsConfig('maximum', 'num.warmup.replicas', [20, 0]),
  'group.streams.task.offset.interval.ms': streamsConfig('default', 'task.offset.interval.ms', [60_000, 1]),
  'group.streams.min.task.offset.interval.ms': streamsConfig('minimum', 'task.offset.interval.ms', [15_000, 1]),
  'group.streams.acceptable.recovery.lag': streamsConfig('default', 'acceptable.recovery.lag', [10_000, 0], longConfig),
}

export type GroupDefaultConfigName = keyof typeof groupDefaultConfigs

export interface GroupConfigBounds {
  readonly default: GroupDefaultConfigName
  readonly min: GroupDefaultConfigName | undefined
  readonly max: GroupDefaultConfigName | undefined
}

const isDefined = (name: string): name is GroupDefaultConfigName => Object.hasOwn(groupDefaultConfigs, name)

export const GROUP_CONFIG_BOUNDS: ReadonlyMap<string, GroupConfigBounds> = new Map(
  Object.keys(groupDefaultConfigs)
    .filter(isDefined)
    .flatMap((name) => {
      // The bounds of group.KIND.NAME are group.KIND.min.NAME and group.KIND.max.NAME, without a leading "num.".
      const boundOf = (side: string) => [name.replace(/^(group\.\w+)\.(?:num\.)?/, `$1.${side}.`)].find(isDefined)
      const bounds = { default: name, min: boundOf('min'), max: boundOf('max') }
      return (bounds.min ?? bounds.max) === undefined ? [] : [[name.slice('group.'.length), bounds] as const]
    }),
)

/**
 * Returns an error message unless every default is within its bounds and each heartbeat interval is below its session
 * timeout.
 */
export function groupDefaultsProblem(valueOf: (name: GroupDefaultConfigName) => number): string | undefined {
  const shown = (name: GroupDefaultConfigName): string => `${name} (${valueOf(name)})`
  for (const { default: name, min, max } of GROUP_CONFIG_BOUNDS.values()) {
    if (min !== undefined && valueOf(name) < valueOf(min)) return `${shown(name)} must be at least ${shown(min)}`
    if (max !== undefined && valueOf(name) > valueOf(max)) return `${shown(name)} must be at most ${shown(max)}`
  }
  for (const kind of ['consumer', 'share', 'streams'] as const) {
    const heartbeat = `group.${kind}.heartbeat.interval.ms` as const
    const session = `group.${kind}.session.timeout.ms` as const
    if (valueOf(heartbeat) >= valueOf(session)) {
      return `${shown(heartbeat)} must be less than ${shown(session)}`
    }
  }
  return undefined
}
