// Validates enabling and disabling tiered storage for a topic.

import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import {
  TIERING_CONFIGS,
  enableTieringProblem,
  disableTieringProblem,
} from '#foundation/base/config/topic/tiered-topics.ts'
import { type TopicConfigs, topicConfigs } from '#foundation/base/config/topic/topic-configs.ts'
import { parseConfig } from '#foundation/base/config/parse.ts'

export interface TieringRules {
  readonly hasObjectStore: boolean
  /** Resolves the effective configs of a topic with the overrides `own`. */
  readonly inForce: (own: RawConfigValues) => TopicConfigs
}

/** Reads only the topic's overrides, because no broker config provides a default for `remote.storage.enable`. */
export function isTiered(configs: ReadonlyMap<string, string | null>): boolean {
  const name = 'remote.storage.enable'
  const parsed = parseConfig(name, topicConfigs[name], configs.get(name) ?? 'false')
  return parsed.ok && parsed.value === true
}

export interface ConfigsChange {
  readonly isInternal: boolean
  readonly before: ReadonlyMap<string, string>
  readonly after: ReadonlyMap<string, string | null>
}

export function tieringProblem(
  { isInternal, before, after }: ConfigsChange,
  { hasObjectStore, inForce }: TieringRules,
): string | undefined {
  const [was, is] = [isTiered(before), isTiered(after)]
  const touches = [...TIERING_CONFIGS].some((name) => (before.get(name) ?? null) !== (after.get(name) ?? null))
  if (!touches || !(was || is)) return undefined
  const texts = [...after].flatMap(([name, text]) => (text === null ? [] : [[name, text] as const]))
  const configs = inForce(new Map(texts))
  if (!is) return disableTieringProblem(configs)
  if (isInternal) return 'remote.storage.enable: internal topics cannot be tiered'
  if (!was && !hasObjectStore) return NO_STORE
  return enableTieringProblem(configs)
}

const NO_STORE =
  'remote.storage.enable=true needs an object store: set chronik.object.store on every node, and restart them'
