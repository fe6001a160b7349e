// Reads, exports and plans the schema registry's settings for `chronik apply` and `chronik export`: the compatibility
// level, other config and mode. A setting's scope is the whole registry, a context or a subject.

import { isDeepStrictEqual } from 'node:util'
import { tryParseJson } from '#foundation/base/try-parse.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import type { RegistryConfig } from '#kafka/schema-registry/model.ts'
import { parseConfigBody } from '#kafka/schema-registry/rest/bodies.ts'
import { GLOBAL_SCOPE, joinSubject, parseContext } from '#kafka/schema-registry/subjects.ts'
import { COMPATIBILITY_LEVELS, type CompatibilityLevel } from '#foundation/schemas/schema.ts'
import {
  NotARegistry,
  type RegistryClient,
  RegistryResponseError,
  urlEncodeSubject,
} from '#commands/cli-common/schema/registry-client.ts'
import {
  contextPrefixOf,
  type RegistryContents,
  registryConfigUrlPath,
} from '#commands/cli-common/schema/registry-contents.ts'
import { mapFewAtOnce, type PlanContext } from './plan-context.ts'
import type { ApplyStep } from './plan.ts'
import type { DeclaredRegistrySettings } from './spec.ts'
import type { YamlValue } from './yaml-value.ts'

export const REGISTRY_SETTING_KEYS = ['compatibility', 'config', 'mode'] as const
/** Not IMPORT, which belongs to a running import, or to a cluster link that copies schemas. */
export const DECLARED_MODES = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE'] as const

type SettingFields = Partial<Record<(typeof REGISTRY_SETTING_KEYS)[number], YamlValue | undefined>>

const modeUrlPath = (scope: string): string => (scope === GLOBAL_SCOPE ? '/mode' : `/mode/${urlEncodeSubject(scope)}`)

export function readRegistrySettings(
  at: string,
  { compatibility, config, mode }: SettingFields,
): DeclaredRegistrySettings {
  if (config !== undefined && (config.isMapping || typeof tryParseJson(config.text()) !== 'object')) {
    throw config.expected(`the text of a JSON object in single quotes, as in '{"normalize": true}'`)
  }
  const parsed = config && refusedAt(config, () => parseConfigBody(config.text()))
  if (parsed !== undefined && (parsed.clear.length > 0 || parsed.config.compatibilityLevel !== undefined)) {
    throw config!.expected('JSON text without null, and without the level, whose key is compatibility')
  }
  return {
    at,
    compatibility: compatibility?.choice(COMPATIBILITY_LEVELS),
    config: parsed?.config ?? {},
    mode: mode?.choice(DECLARED_MODES),
  }
}

export function readRegistrySection(section: YamlValue): [scope: string, DeclaredRegistrySettings][] {
  const { contexts, ...own } = section.fields([...REGISTRY_SETTING_KEYS, 'contexts'])
  const scopes = Array.from(contexts?.entries() ?? [], ([name, entry]): [string, DeclaredRegistrySettings] => {
    const scope = joinSubject(
      refusedAt(entry, () => parseContext(name)),
      '',
    )
    if (scope === GLOBAL_SCOPE) throw entry.error('the default context has the settings of the registry')
    return [scope, readRegistrySettings(entry.at, entry.fields(REGISTRY_SETTING_KEYS))]
  })
  return Object.keys(own).length === 0 ? scopes : [[GLOBAL_SCOPE, readRegistrySettings(section.at, own)], ...scopes]
}

function refusedAt<T>(value: YamlValue, parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    throw error instanceof RegistryError ? value.error(error.message) : error
  }
}

/** The entry of each scope that has settings. A subject's level is left to its own entry. */
export async function registrySettingEntries(
  registry: RegistryClient,
  { configs, versions }: RegistryContents,
  warn: (text: string) => void,
): Promise<Map<string, Partial<Record<keyof SettingFields, string>>>> {
  const subjects = versions.map(({ subject }) => subject)
  const scopes = [
    ...new Set([GLOBAL_SCOPE, ...configs.keys(), ...subjects.map(contextPrefixOf), ...subjects]),
  ].toSorted()
  const entries = await mapFewAtOnce(scopes, async (scope) => {
    const omit = (what: string): undefined => {
      warn(`${scope || 'the registry'}: ${what}, so that is not exported`)
    }
    const isGlobal = scope === GLOBAL_SCOPE
    let { mode } =
      (await registry.find<{ mode?: string }>(modeUrlPath(scope)).catch((error: unknown) => {
        // Some registries have no modes.
        if (error instanceof NotARegistry) return undefined
        if (!(error instanceof RegistryResponseError)) throw error
        return omit(`its mode can't be read (${error.message})`)
      })) ?? {}
    if (mode !== undefined && !DECLARED_MODES.some((declared) => declared === mode))
      mode = omit(`it is in mode ${mode}`)
    const { compatibilityLevel: level, ...others } = (configs.get(scope) ?? {}) as RegistryConfig
    const config = portableConfig(others, omit)
    const entry = {
      compatibility: scope !== contextPrefixOf(scope) || (isGlobal && level === 'BACKWARD') ? undefined : level,
      config: Object.keys(config).length === 0 ? undefined : JSON.stringify(config),
      mode: isGlobal && mode === 'READWRITE' ? undefined : mode,
    }
    const settings = Object.entries(entry).filter(([, value]) => value !== undefined)
    return settings.length === 0 ? [] : [[scope, Object.fromEntries(settings)] as const]
  })
  return new Map(entries.flat())
}

/** Another registry may have settings that this one lacks. */
function portableConfig(config: object, omit: (what: string) => void): RegistryConfig {
  const parts = Object.entries(config).map(([name, value]) => {
    try {
      return value === null ? {} : parseConfigBody(JSON.stringify({ [name]: value })).config
    } catch (error) {
      if (!(error instanceof RegistryError)) throw error
      omit(`Chronik refuses its setting ${name}`)
      return {}
    }
  })
  return Object.assign({}, ...parts) as RegistryConfig
}

export interface RegistrySettingSteps {
  /**
   * The steps before schemas are registered. They set a mode that allows changes, and the level that new schemas must
   * meet.
   */
  readonly opening: ApplyStep[]
  /** The steps after schemas are registered, for the settings that would alter or refuse an export's schemas. */
  readonly closing: ApplyStep[]
}

export async function planRegistrySettings(
  { spec, plan, prune }: PlanContext,
  registry: RegistryClient,
): Promise<RegistrySettingSteps> {
  const phases: Record<'unlock' | 'level' | 'config' | 'lock', ApplyStep[]> = {
    unlock: [],
    level: [],
    config: [],
    lock: [],
  }
  const planScope = async ([scope, { compatibility, config, mode }]: [string, DeclaredRegistrySettings]) => {
    const configPath = registryConfigUrlPath(scope)
    const declared = Object.entries(config)
    const stored =
      compatibility === undefined && declared.length === 0
        ? {}
        : await registry.find<Record<string, unknown>>(configPath)
    const storedMode = mode && (await registry.find<{ mode: string }>(modeUrlPath(scope)))?.mode
    const differing = declared.filter(
      ([name, value]) => !isDeepStrictEqual(JSON.parse(JSON.stringify(value)), stored?.[name]),
    )
    const details: string[] = []
    const put = (phase: keyof typeof phases, path: string, body: object, detail: string): void => {
      details.push(detail)
      phases[phase].push(async () => void (await registry.send('PUT', path, body)))
    }
    if (compatibility !== undefined && compatibility !== stored?.['compatibilityLevel']) {
      put(
        'level',
        configPath,
        { compatibility },
        `compatibility: ${(stored?.['compatibilityLevel'] as string) ?? 'default'} -> ${compatibility}`,
      )
    }
    if (differing.length > 0)
      put('config', configPath, Object.fromEntries(differing), `config: ${differing.map(([name]) => name).join(', ')}`)
    if (storedMode === 'IMPORT')
      plan.warnings.add(`${scope || 'the registry'} stays in mode IMPORT, which an import or a link ends`)
    else if (mode !== storedMode) {
      put(
        mode === 'READWRITE' ? 'unlock' : 'lock',
        modeUrlPath(scope),
        { mode },
        `mode: ${storedMode ?? 'default'} -> ${mode}`,
      )
    }
    if (details.length === 0) return
    plan.add('update', 'registry', scope || 'settings', details)
    if (!spec.exportedSections.has('registry')) return
    const other = (await registry.get<string[]>('/subjects')).find(
      (subject) =>
        [GLOBAL_SCOPE, contextPrefixOf(subject)].includes(scope) &&
        !spec.schemas.has(subject) &&
        !prune.covers('schemas', subject),
    )
    if (other === undefined) return
    plan.warnings.add(
      `the export's settings for ${scope || 'the registry'} also apply to subjects that it lacks, such as ${other}; ` +
        'to leave them out, export with --only',
    )
  }
  for (const entry of spec.registry) {
    await planScope(entry).catch((error: unknown) => {
      if (!(error instanceof RegistryResponseError)) throw error
      plan.problems.push(`${entry[1].at}: ${error.message}`)
    })
  }
  return { opening: [...phases.unlock, ...phases.level], closing: [...phases.config, ...phases.lock] }
}

/**
 * The level that a subject without its own inherits from the files. Undefined if it inherits one that they leave alone.
 */
export async function declaredInheritedLevel(
  { spec }: PlanContext,
  registry: RegistryClient,
  subject: string,
): Promise<CompatibilityLevel | undefined> {
  const context = contextPrefixOf(subject)
  const [near, far] = [context, GLOBAL_SCOPE].map((scope) => spec.registry.get(scope)?.compatibility)
  if (near !== undefined || far === undefined) return near
  return (await registry.find<RegistryConfig>(registryConfigUrlPath(context)))?.compatibilityLevel ?? far
}
