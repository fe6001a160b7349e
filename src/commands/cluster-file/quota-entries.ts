// Converts between client quotas and the entries of the `quotas` section of a cluster file.

import type { ListedQuotas } from '#clients/client/admin/quotas.ts'
import {
  normalizeQuotaAddress,
  type QuotaEntity,
  quotaEntityProblem,
  quotaValueProblem,
} from '#foundation/security/client-quota.ts'
import type { DeclaredQuota } from './spec.ts'
import type { YamlValue } from './yaml-value.ts'

const ENTITY_KEYS = [
  ['user', 'user'],
  ['clientId', 'client-id'],
  ['ip', 'ip'],
] as const

export const QUOTA_ENTRY_KEYS = ['user', 'clientId', 'ip', 'config'] as const

/** Names the entity in a plan. Two entities have the same name only if they are the same. */
export function quotaName(entity: QuotaEntity): string {
  const parts = ENTITY_KEYS.flatMap(([key, type]) => {
    const name = entity[type]
    if (name === undefined) return []
    if (name === null) return `default ${key}`
    return `${key} ${JSON.stringify(type === 'ip' ? normalizeQuotaAddress(name) : name)}`
  })
  return parts.join(', ')
}

export function readQuotaEntry(entry: YamlValue): DeclaredQuota {
  const fields = entry.fields(QUOTA_ENTRY_KEYS)
  const parts = ENTITY_KEYS.flatMap(([key, entityType]) =>
    fields[key] === undefined ? [] : { entityType, entityName: entityNameOf(fields[key]) },
  )
  const problem = quotaEntityProblem(parts)
  if (problem !== undefined) throw entry.error(problem)
  if (fields.config === undefined) throw entry.error('a quota needs a config, such as { producer_byte_rate: 1048576 }')
  const entity = Object.fromEntries(parts.map(({ entityType, entityName }) => [entityType, entityName]))
  const config = [...fields.config.entries()].map(([name, yaml]) => {
    const isNumber = yaml.isNull || /^[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?$/i.test(yaml.text())
    if (!isNumber) throw yaml.expected('a number without a unit or separators, such as 1048576')
    const value = yaml.isNull ? null : Number(yaml.text())
    const invalid = quotaValueProblem(entity, name, value ?? 1)
    if (invalid !== undefined) throw yaml.error(invalid)
    return [name, { at: yaml.at, value }] as const
  })
  return { at: entry.at, entity, config: new Map(config) }
}

/** As on the command line, * is the default entity. An entity that is really named * is written as { name: '*' }. */
function entityNameOf(value: YamlValue): string | null {
  if (value.isMapping) return (value.fields(['name']).name ?? value).text()
  return value.text() === '*' ? null : value.text()
}

const writtenName = (name: string | null | undefined) => (name === null ? '*' : name === '*' ? { name } : name)

export function quotaEntryOf({ entity, values }: ListedQuotas): object {
  const parts = ENTITY_KEYS.map(([key, type]) => [key, writtenName(entity[type])])
  const names = Object.keys(values).toSorted()
  return { ...Object.fromEntries(parts), config: new Map(names.map((name) => [name, values[name]])) }
}
