// `kafka-configs` for users, clients and addresses: their quotas, and the SCRAM passwords of users.

import { usageError } from '#foundation/base/failure.ts'
import { alterQuotas, listQuotas, findQuotas } from '#clients/client/admin/quotas.ts'
import { alterCredentials, type CredentialInfo, listCredentials } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { QuotaEntity } from '#foundation/security/client-quota.ts'
import { SCRAM_ITERATIONS, SCRAM_MECHANISMS, type ScramMechanism } from '#foundation/security/sasl/scram-credential.ts'
import { doubleText } from './output.ts'

/** The entity types as the protocol names them, and as Kafka's tool prints them. */
const TYPES = {
  user: { key: 'user', label: 'user-principal' },
  client: { key: 'client-id', label: 'client-id' },
  ip: { key: 'ip', label: 'ip' },
} as const

export interface ClientEntity {
  readonly type: keyof typeof TYPES
  /** Null is the default entity, and undefined every entity of the type. */
  readonly name: string | null | undefined
}

/** Null deletes a config. */
export type ConfigChanges = ReadonlyMap<string, string | null>

const isMechanism = (name: string): name is ScramMechanism => Object.hasOwn(SCRAM_MECHANISMS, name)

/** `parts` are one entity, or a user together with a client. */
export async function alterClientEntity(
  cluster: Cluster,
  parts: readonly ClientEntity[],
  changes: ConfigChanges,
): Promise<void> {
  const credentials = credentialChangesOf(parts, changes)
  await (credentials === undefined
    ? changeQuotas(cluster, parts, changes)
    : alterCredentials(cluster, credentials.user, credentials))
}

export type NewCredential = CredentialInfo & { readonly password: string }

/** Undefined if the changes are not about SCRAM credentials. */
export function credentialChangesOf(
  parts: readonly ClientEntity[],
  changes: ConfigChanges,
):
  | { readonly user: string; readonly set: readonly NewCredential[]; readonly remove: readonly ScramMechanism[] }
  | undefined {
  const mechanisms = [...changes.keys()].filter(isMechanism)
  if (mechanisms.length === 0) return undefined
  const [{ type, name } = {}, other] = parts
  if (type !== 'user' || typeof name !== 'string' || other !== undefined)
    throw usageError('a SCRAM credential needs the name of a user, and no other entity')
  if (mechanisms.length < changes.size) throw usageError('change quotas and SCRAM credentials in separate commands')
  return {
    user: name,
    set: mechanisms.flatMap((mechanism) => {
      const text = changes.get(mechanism)
      return typeof text === 'string' ? [parseCredential(mechanism, text)] : []
    }),
    remove: mechanisms.filter((mechanism) => changes.get(mechanism) === null),
  }
}

/** As in Kafka, the password is the whole rest of the text, with any commas and quotes. */
function parseCredential(mechanism: ScramMechanism, text: string): NewCredential {
  const [, count = '-1', password] = /^(?:iterations=(-1|\d+),)?password=(.+)$/.exec(text) ?? []
  if (password === undefined)
    throw usageError(`give a SCRAM credential as ${mechanism}=[iterations=…,password=…], or without iterations`)
  const { min, max } = SCRAM_ITERATIONS
  const iterations = count === '-1' ? min : Number(count)
  if (iterations < min || iterations > max) throw usageError(`${mechanism} needs from ${min} to ${max} iterations`)
  return { mechanism, iterations, password }
}

async function changeQuotas(cluster: Cluster, parts: readonly ClientEntity[], changes: ConfigChanges): Promise<void> {
  const entity: QuotaEntity = Object.fromEntries(parts.map(({ type, name }) => [TYPES[type].key, name]))
  const values = [...changes].map(([name, text]): [string, number | null] => {
    if (text === null) return [name, null]
    if (text === '' || Number.isNaN(Number(text)))
      throw usageError(`${name} is neither a quota with a number nor a SCRAM mechanism`)
    return [name, Number(text)]
  })
  const deleted = values.filter(([, value]) => value === null).map(([name]) => name)
  if (deleted.length > 0) {
    const current = await findQuotas(cluster, entity)
    const unset = deleted.filter((name) => current?.values[name] === undefined)
    if (unset.length > 0) throw usageError(`Invalid config(s): ${unset.join()}; the entity has no such quota`)
  }
  await alterQuotas(cluster, entity, Object.fromEntries(values))
}

export async function describeClientEntities(cluster: Cluster, parts: readonly ClientEntity[]): Promise<string[]> {
  const matches = (entity: QuotaEntity): boolean =>
    Object.keys(entity).length === parts.length &&
    parts.every(({ type, name }) => {
      const found = entity[TYPES[type].key]
      return found !== undefined && (name === undefined || name === found)
    })
  const quotas = (await listQuotas(cluster)).filter(({ entity }) => matches(entity))
  const lines = quotas.map(({ entity, values }) => {
    const whose = Object.values(TYPES).flatMap(({ key, label }) => {
      const name = entity[key]
      return name === undefined ? [] : [name === null ? `the default ${label}` : `${label} '${name}'`]
    })
    const list = Object.entries(values).map(([name, value]) => `${name}=${doubleText(value)}`)
    return `Quota configs for ${whose.join(', ')} are ${list.toSorted().toReversed().join(', ')}`
  })
  if (parts.length > 1 || parts[0]?.type !== 'user' || parts[0].name === null) return lines
  for (const { name, credentials } of await listCredentials(cluster)) {
    const list = credentials.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`)
    if (matches({ user: name }))
      lines.push(`SCRAM credential configs for user-principal '${name}' are ${list.toSorted().toReversed().join(', ')}`)
  }
  return lines
}
