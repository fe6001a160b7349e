// A config's value as the audit log may show it.

import { HIDDEN, shownValue } from '../redaction.ts'
import { allBrokerConfigs } from './broker-configs.ts'
import type { ConfigTable } from './definition.ts'
import { groupConfigs } from './group-configs.ts'
import { topicConfigs } from './topic-configs.ts'

const TABLES: readonly ConfigTable[] = [topicConfigs, groupConfigs, allBrokerConfigs]

/** A config that is in no table may be a secret too, such as `listener.name.x.ssl.key.password`. */
export function auditedConfigValue(name: string, value: string): string {
  const definition = TABLES.find((table) => Object.hasOwn(table, name))?.[name]
  return definition === undefined || definition.type === 'password' ? HIDDEN : shownValue(value)
}
