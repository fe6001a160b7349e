// Config definitions, similar to Kafka's ConfigDef: type, default, valid values, documentation, and which values this
// version does not support. The tables in `topic-configs.ts` and `broker-configs.ts` consist of these. Flags,
// environment variables, the config file, CreateTopics, AlterConfigs, DescribeConfigs and the generated reference all
// read them.
//
// Accepting a value and then ignoring it is worse than an error, so a definition rejects unsupported values.

export type ConfigType = 'boolean' | 'int' | 'long' | 'double' | 'string' | 'list' | 'enum' | 'password'
export type ConfigValue = boolean | number | string | readonly string[]
export type Importance = 'high' | 'medium' | 'low'

/**
 * Kafka's dynamic update modes: fixed at startup, updatable per broker, or updatable both per broker and cluster-wide.
 */
export type ConfigUpdateMode = 'read-only' | 'per-broker' | 'cluster-wide'

export interface ConfigDefinition<T extends ConfigValue = ConfigValue> {
  readonly type: ConfigType
  readonly default: T
  /** The default as text. It can be more exact than `default`, because Long.MAX_VALUE is not a safe integer. */
  readonly defaultText: string
  readonly documentation: string
  readonly importance: Importance
  readonly dynamic: ConfigUpdateMode
  /** Inclusive bounds of a number. */
  readonly min: number | undefined
  readonly max: number | undefined
  /** The allowed values of an enum, or the allowed elements of a list. Undefined if unrestricted. */
  readonly values: readonly string[] | undefined
  /**
   * Returns the reason why this version rejects an otherwise valid value, or undefined if the value is supported. It is
   * declared as a method so that definitions of all value types fit in one table.
   */
  refuse(value: T): string | undefined
  /** The broker configs that a topic config falls back to, in order of precedence. */
  readonly synonyms: readonly ConfigSynonym[]
}

export interface ConfigSynonym {
  readonly name: string
  /** The factor from the synonym's unit to the config's unit, e.g. 3600000 from hours to milliseconds. */
  readonly scale: number
}

export type ConfigTable = Readonly<Record<string, AnyConfigDefinition>>

/** A definition whose value type is not known at the place of use. */
export type AnyConfigDefinition = ConfigDefinition<ConfigValue>

/** The parsed values of a whole table, by name. */
export type ConfigValues<Table extends ConfigTable> = {
  readonly [Name in keyof Table]: Table[Name] extends ConfigDefinition<infer T> ? T : never
}

interface Options<T extends ConfigValue> {
  readonly default: T
  readonly documentation: string
  readonly importance?: Importance
  readonly dynamic?: ConfigUpdateMode
  readonly refuse?: (value: T) => string | undefined
  readonly synonyms?: readonly (string | ConfigSynonym)[]
}

interface NumberOptions extends Options<number> {
  readonly min?: number
  readonly max?: number
}

const INT_MAX = 2 ** 31 - 1
const INT_MIN = -(2 ** 31)

/** Represents every 64-bit value above the safe integer range, including Kafka's Long.MAX_VALUE. */
export const LONG_MAX = Number.MAX_SAFE_INTEGER
export const LONG_MAX_TEXT = '9223372036854775807'

export function booleanConfig(options: Options<boolean>): ConfigDefinition<boolean> {
  return { ...common(options), type: 'boolean', defaultText: String(options.default) }
}

export function intConfig(options: NumberOptions): ConfigDefinition<number> {
  const range = { min: options.min ?? INT_MIN, max: options.max ?? INT_MAX }
  return { ...common(options), ...range, type: 'int', defaultText: String(options.default) }
}

/** A 64-bit integer. Values beyond the safe integers are held as ±LONG_MAX; their text is kept as it was given. */
export function longConfig(options: NumberOptions): ConfigDefinition<number> {
  const range = { min: options.min, max: options.max }
  const defaultText = options.default === LONG_MAX ? LONG_MAX_TEXT : String(options.default)
  return { ...common(options), ...range, type: 'long', defaultText }
}

export function doubleConfig(options: NumberOptions): ConfigDefinition<number> {
  const range = { min: options.min, max: options.max }
  return { ...common(options), ...range, type: 'double', defaultText: String(options.default) }
}

export function stringConfig(options: Options<string>): ConfigDefinition<string> {
  return { ...common(options), type: 'string', defaultText: options.default }
}

/** A sensitive string, whose value is never displayed or returned. */
export function passwordConfig(options: Omit<Options<string>, 'default'>): ConfigDefinition<string> {
  return { ...common({ default: '', ...options }), type: 'password', defaultText: '' }
}

export function listConfig(
  options: Options<readonly string[]> & { readonly values?: readonly string[] },
): ConfigDefinition<readonly string[]> {
  return { ...common(options), values: options.values, type: 'list', defaultText: options.default.join(',') }
}

export function enumConfig<const T extends string>(
  options: Options<NoInfer<T>> & { readonly values: readonly T[] },
): ConfigDefinition<T> {
  return { ...common<T>(options), values: options.values, type: 'enum', defaultText: options.default }
}

/** Refuses every value but the default. */
export function rejectNonDefault<T extends ConfigValue>(
  defaultValue: NoInfer<T>,
  reason: string,
): (value: T) => string | undefined {
  const wanted = String(defaultValue)
  return (value) => (String(value) === wanted ? undefined : reason)
}

function common<T extends ConfigValue>(options: Options<T>): Omit<ConfigDefinition<T>, 'type' | 'defaultText'> {
  return {
    default: options.default,
    documentation: options.documentation,
    importance: options.importance ?? 'medium',
    dynamic: options.dynamic ?? 'read-only',
    min: undefined,
    max: undefined,
    values: undefined,
    refuse: options.refuse ?? (() => undefined),
    synonyms: (options.synonyms ?? []).map((synonym) =>
      typeof synonym === 'string' ? { name: synonym, scale: 1 } : synonym,
    ),
  }
}
