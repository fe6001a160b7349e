// Client quotas: their entities, their keys, and which of several applies to a client (KIP-55, KIP-546, KIP-599,
// KIP-612).

/** The quota entity types, as named in Kafka's protocol. */
export type QuotaEntityType = 'user' | 'client-id' | 'ip'

/**
 * The entity that a quota applies to. A null name means the default entity of that type, and an absent type matches
 * anything.
 */
export type QuotaEntity = Readonly<Partial<Record<QuotaEntityType, string | null>>>

/** The per-second limits of one entity, keyed by quota name. */
export type QuotaValues = ReadonlyMap<string, number>

/** The client quota keys. Those with `wholeMax` must be integers that fit Kafka's type. */
const CLIENT_QUOTAS = {
  producer_byte_rate: { wholeMax: 2 ** 63 },
  consumer_byte_rate: { wholeMax: 2 ** 63 },
  request_percentage: {},
  controller_mutation_rate: {},
} as const
const CONNECTION_QUOTAS = { connection_creation_rate: { wholeMax: 2 ** 31 - 1 } } as const

export type ClientQuotaName = keyof typeof CLIENT_QUOTAS
export const CLIENT_QUOTA_NAMES = Object.keys(CLIENT_QUOTAS) as readonly ClientQuotaName[]
export const CONNECTION_RATE_QUOTA = 'connection_creation_rate' satisfies keyof typeof CONNECTION_QUOTAS

const FRACTION_MAX = 1e-6
const NAME_LENGTH_MAX = 1000

export const isQuotaEntityType = (type: string): type is QuotaEntityType =>
  type === 'user' || type === 'client-id' || type === 'ip'

export function quotaEntityProblem(
  parts: readonly { readonly entityType: string; readonly entityName: string | null }[],
): string | undefined {
  if (parts.length === 0) return 'A quota must be for a user, a client id or an IP address'
  for (const { entityType: type, entityName: name } of parts) {
    if (!isQuotaEntityType(type)) return `"${type}" is not a quota entity type`
    if (name === '') return `The name of the ${type} is empty`
    if (name !== null && name.length > NAME_LENGTH_MAX) {
      return `A name has at most ${NAME_LENGTH_MAX} characters`
    }
    if (type !== 'ip') continue
    if (parts.length > 1)
      return 'Invalid quota entity combination. An IP address cannot be combined with a user or a client id'
    if (name !== null && !isAddress(name)) return `${name} is not an IP address, and so not a valid IP entity`
  }
  return undefined
}

export function quotaValueProblem(entity: QuotaEntity, name: string, value: number): string | undefined {
  const isClient = entity.ip === undefined
  const known: Readonly<Record<string, { readonly wholeMax?: number }>> = isClient ? CLIENT_QUOTAS : CONNECTION_QUOTAS
  const quota = Object.hasOwn(known, name) ? known[name] : undefined
  if (quota === undefined) {
    const whose = isClient ? 'users and client ids' : 'addresses'
    return `There is no quota "${name}" for ${whose}; the valid ones are ${Object.keys(known).join(', ')}`
  }
  // NaN and Infinity are rejected too, because they may not be serialized correctly for the controller.
  if (!Number.isFinite(value) || value <= 0) return `${name} must be greater than 0`
  if (quota.wholeMax === undefined) return undefined
  if (value > quota.wholeMax) return `${name} is too large`
  return value % 1 > FRACTION_MAX ? `${name} must be a whole number` : undefined
}

export const quotaEntityKey = (entity: QuotaEntity): string =>
  JSON.stringify({ user: entity.user, client: entity['client-id'], ip: entity.ip })

/** Normalizes an IP address, so that all of its spellings map to the same quota. */
export function normalizeQuotaAddress(host: string): string {
  const plain = host.toLowerCase().replace(/^::ffff:(?=\d+\.)/, '')
  if (!plain.includes(':')) return plain
  const [address = ''] = plain.split('%')
  return new URL(`http://[${address}]`).hostname.slice(1, -1)
}

function isAddress(text: string): boolean {
  if (/^\d{1,3}(\.\d{1,3}){3}$/.test(text)) {
    return text.split('.').every((part) => Number(part) < 256)
  }
  return text.includes(':') && URL.canParse(`http://[${text.split('%')[0]}]`)
}

export interface EffectiveQuota {
  readonly name: ClientQuotaName
  readonly value: number
  /** The entity on which the quota is configured. */
  readonly entity: QuotaEntity
  /** The connections that share the quota: all those of the user, of the client id, or of both. */
  readonly sharedBy: QuotaEntity
}

/**
 * Returns the quotas that apply to a client. For each quota name, the first match in Kafka's order of precedence wins.
 */
export function effectiveQuotas(
  quotas: ReadonlyMap<string, { readonly values: QuotaValues }>,
  user: string,
  clientId: string,
): readonly EffectiveQuota[] {
  const found = entitiesByPrecedence(user, clientId).flatMap((entity) => {
    const values = quotas.get(quotaEntityKey(entity))?.values
    return values === undefined ? [] : [{ entity, values }]
  })
  return CLIENT_QUOTA_NAMES.flatMap((name) => {
    const first = found.find(({ values }) => values.has(name))
    if (first === undefined) return []
    const { entity, values } = first
    const sharedBy: QuotaEntity = {
      ...(entity.user === undefined ? {} : { user }),
      ...(entity['client-id'] === undefined ? {} : { 'client-id': clientId }),
    }
    return [{ name, value: values.get(name)!, entity, sharedBy }]
  })
}

/** The entities that can match a client, most specific first. */
const entitiesByPrecedence = (user: string, clientId: string): readonly QuotaEntity[] => [
  { user, 'client-id': clientId },
  { user, 'client-id': null },
  { user },
  { user: null, 'client-id': clientId },
  { user: null, 'client-id': null },
  { user: null },
  { 'client-id': clientId },
  { 'client-id': null },
]
