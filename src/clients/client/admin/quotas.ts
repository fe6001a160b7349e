// Admin client for client quotas: lists and alters them (KIP-546).

import { userNameProblem } from '#foundation/security/user-names.ts'
import { alterClientQuotas } from '#foundation/protocol/messages/alter-client-quotas.ts'
import { describeClientQuotas } from '#foundation/protocol/messages/describe-client-quotas.ts'
import { type QuotaEntity, quotaEntityKey } from '#foundation/security/client-quota.ts'
import { callController } from './topics.ts'
import { throwIfError } from '../client-error.ts'
import type { Cluster } from '../cluster.ts'

export interface ListedQuotas {
  readonly entity: QuotaEntity
  readonly values: Readonly<Record<string, number>>
}

/** Returns all quotas, sorted by entity. Like `alterQuotas`, throws KafkaError or RequestError. */
export function listQuotas(cluster: Cluster): Promise<ListedQuotas[]> {
  return callController(cluster, true, async (connection) => {
    const everything = { components: [], strict: false }
    const answer = await connection.request(describeClientQuotas, () => everything)
    throwIfError(answer.errorCode, 'list quotas', answer.errorMessage)
    const found = (answer.entries ?? []).map(({ entity, values }) => ({
      entity: Object.fromEntries(entity.map((part) => [part.entityType, part.entityName])),
      values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
    }))
    const key = ({ entity }: ListedQuotas): string => quotaEntityKey(entity)
    return found.toSorted((a, b) => (key(a) < key(b) ? -1 : 1))
  })
}

/** The quotas of exactly this entity. Undefined if it has none. */
export async function findQuotas(cluster: Cluster, entity: QuotaEntity): Promise<ListedQuotas | undefined> {
  const key = quotaEntityKey(entity)
  return (await listQuotas(cluster)).find((quotas) => quotaEntityKey(quotas.entity) === key)
}

/** Why the change would create quotas that no client matches, if it would. Throws KafkaError, RequestError. */
export async function newQuotaProblem(
  cluster: Cluster,
  entity: QuotaEntity,
  changes: Readonly<Record<string, number | null>>,
): Promise<string | undefined> {
  const problem = userNameProblem(entity.user ?? '')
  if (problem === undefined || Object.values(changes).every((value) => value === null)) return undefined
  return (await findQuotas(cluster, entity)) === undefined ? problem : undefined
}

export function removeQuotas(cluster: Cluster, { entity, values }: ListedQuotas): Promise<void> {
  return alterQuotas(cluster, entity, Object.fromEntries(Object.keys(values).map((name) => [name, null])))
}

/** An entity as the HTTP API and `chronik quota list --json` show it. Null is the default entity. */
export interface QuotaEntityJson {
  readonly user?: string | null | undefined
  readonly clientId?: string | null | undefined
  readonly ip?: string | null | undefined
}

export const quotaEntityAsJson = ({ user, 'client-id': clientId, ip }: QuotaEntity): QuotaEntityJson => ({
  user,
  clientId,
  ip,
})

export const quotaEntityFromJson = ({ user, clientId, ip }: QuotaEntityJson): QuotaEntity => ({
  ...(user !== undefined && { user }),
  ...(clientId !== undefined && { 'client-id': clientId }),
  ...(ip !== undefined && { ip }),
})

/** `changes` is keyed by quota name, and null removes a quota. Other quotas are unchanged. */
export async function alterQuotas(
  cluster: Cluster,
  entity: QuotaEntity,
  changes: Readonly<Record<string, number | null>>,
): Promise<void> {
  await callController(cluster, true, async (connection) => {
    const { entries } = await connection.request(alterClientQuotas, () => ({
      entries: [
        {
          entity: Object.entries(entity).map(([entityType, entityName]) => ({ entityType, entityName })),
          ops: Object.entries(changes).map(([key, value]) => ({ key, value: value ?? 0, remove: value === null })),
        },
      ],
      validateOnly: false,
    }))
    for (const { errorCode, errorMessage } of entries) {
      throwIfError(errorCode, 'change quotas', errorMessage)
    }
  })
}
