// Records what scripts read from a cluster: the JSON of the read-only commands, of the GET routes, and of a new schedule.
// Values change under load, so two recordings are compared by their keys and types.

import type { Site } from './site.ts'

/** Each output by its command or route. */
export type Outputs = ReadonlyMap<string, unknown>

const COMMANDS = [
  'cluster status --partitions',
  'cluster balance',
  'cluster reassignments',
  'cluster upgrade --dry-run',
  'cluster accept-loss',
  'cluster scrub --status',
  'topic list --all',
  'topic describe events',
  'group list',
  'group describe pipeline',
  'group describe readers --members',
  'group describe workers',
  'group describe bank --members',
  'group reset-offsets idle --topic settings --to-earliest --dry-run',
  'group describe emails',
  'group redrive reports',
  'schedule list',
  'schedule list reminders',
  'transaction list --all',
  'transaction describe pipeline',
  'schema show orders-value',
  'consume orders --from-beginning --max 1',
  'iceberg status orders',
  'tier check',
]

const ROUTES = `acls chaos cluster cluster/balance cluster/losses cluster/metadata cluster/reassignments configs groups groups/pipeline
  groups/readers groups/workers groups/workers/configs iceberg?topic=orders links quotas session sql stats stats/history topics
  topics/events topics/events/configs topics/settings/records?partition=0 topics/orders/transactions
  transactions transactions/pipeline users cluster/scrub groups/emails groups/reports/dead-letters schedule-topics
  topics/reminders/schedules groups/bank queues groups/reports/jobs?topic=reports&state=retrying topics/digests/schedules`
const OTHER_ROUTES = `/schema-registry/subjects/orders-value/versions/1 /schema-registry/config /iceberg/v1/config
  /iceberg/v1/namespaces/chronik/tables/orders`

export async function recordCommands(site: Site, program: string, store: string): Promise<Outputs> {
  const outputs = await site.jsonOfEach(program, COMMANDS)
  for (const line of ['backup list', 'backup verify']) outputs.set(line, await site.json(program, `${line} ${store}`))
  return outputs
}

export async function recordRoutes(site: Site): Promise<Outputs> {
  const routes = [...ROUTES.split(/\s+/).map((route) => `/api/v1/${route}`), ...OTHER_ROUTES.split(/\s+/)]
  const outputs = new Map(await Promise.all(routes.map(async (route) => [route, await site.get(route)] as const)))
  const schedule = { delayMs: 86_400_000, value: '"tomorrow"' }
  return outputs.set('a new schedule', await site.create('/api/v1/topics/reports/schedules', schedule))
}

/** Keys that an output has only while they are not zero. One recording can't tell them from keys that are always there. */
const MOMENTARY_KEYS = ['.progress[].retrying', '.summary.added-records']

const kindOf = (value: unknown): string => (Array.isArray(value) ? 'array' : typeof value)

/**
 * Names each key that all values `before` have and one of those `after` lacks, and each changed type. A null or an empty array fits
 * everything, because it depends on the moment.
 */
export function breaksOfShape(before: readonly unknown[], after: readonly unknown[], where: string): string[] {
  const isMomentary = MOMENTARY_KEYS.some((key) => where.endsWith(key))
  const isKnown = (value: unknown): boolean => value !== null && !(isMomentary && value === undefined)
  const [old, now] = [before, after].map((values) => values.filter(isKnown)) as [unknown[], unknown[]]
  if (old.length === 0 || now.length === 0) return []
  const kinds = new Set(old.map(kindOf))
  const added = [...new Set(now.map(kindOf))].filter((kind) => !kinds.has(kind))
  if (added.length > 0) return [`${where} is ${added.join(' or ')}, and was ${[...kinds].join(' or ')}`]
  if (kinds.size > 1) return []
  if (kinds.has('array')) return breaksOfShape(old.flat(), now.flat(), `${where}[]`)
  if (!kinds.has('object')) return []
  const fields = (values: unknown[], key: string) => values.map((value) => (value as Record<string, unknown>)[key])
  return Object.keys(old[0] as object)
    .filter((key) => !fields(old, key).includes(undefined))
    .flatMap((key) => breaksOfShape(fields(old, key), fields(now, key), `${where}.${key}`))
}

export const breaksOfOutputs = (before: Outputs, after: Outputs): string[] =>
  [...before].flatMap(([name, value]) => breaksOfShape([value], [after.get(name)], `${name}: `))
