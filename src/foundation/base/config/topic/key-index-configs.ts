// The topic config that enables lookups by key (decision 0240).

import { booleanConfig } from '../definition.ts'

export const KEY_INDEX_CONFIG = 'chronik.key.index'

export const keyIndexTopicConfigs = {
  'chronik.key.index': booleanConfig({
    default: false,
    documentation:
      "Whether every replica indexes the topic's keys, so that the latest record of a key can be looked up.",
  }),
}

export const hasKeyIndex = (overrides: ReadonlyMap<string, string> | undefined): boolean =>
  overrides?.get(KEY_INDEX_CONFIG)?.trim().toLowerCase() === 'true'
