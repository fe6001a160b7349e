// Configs in the metadata, which are texts there: every node of a cluster must make something of each.

import { allBrokerConfigs } from '../../../src/base/config/broker-configs.ts'
import { parseConfig } from '../../../src/base/config/parse.ts'
import { topicConfigs } from '../../../src/base/config/topic-configs.ts'

const TABLES = { topicConfig: topicConfigs, brokerConfig: allBrokerConfigs } as const
export type ConfigKind = keyof typeof TABLES

export const configNames = (kind: ConfigKind): readonly string[] => Object.keys(TABLES[kind])

/** Why the text can't be set; undefined: it can. */
export function settingProblem(kind: ConfigKind, name: string, text: string): string | undefined {
  return problemOf(kind, name, text, true)
}

/** Why a node fails that finds the text in the metadata; undefined: it does not. */
export function findingProblem(kind: ConfigKind, name: string, text: string): string | undefined {
  return problemOf(kind, name, text, false)
}

function problemOf(kind: ConfigKind, name: string, text: string, honoured: boolean): string | undefined {
  const definition = Object.entries(TABLES[kind]).find(([known]) => known === name)?.[1]
  // What a build does not know it does not look at.
  if (definition === undefined) return undefined
  const parsed = parseConfig(name, definition, text, { honoured })
  return parsed.ok ? undefined : parsed.message
}
