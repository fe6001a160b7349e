// The audit records of changes made through the Kafka protocol (docs/operations/audit-log.md).

import { configValueForAuditLog } from '#foundation/base/config/security/audited-value.ts'
import { ResourceType } from '#kafka/controller/commands.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { type AuditActor, type AuditAction, auditChange, truncateForAudit } from '#foundation/security/audit.ts'
import { isRelayed } from '#foundation/security/acls/authorizer.ts'
import { isNodePrincipal } from '#foundation/security/identity/principal.ts'
import type { Services } from '../services.ts'
import { BROKER_LOGGER } from './broker-loggers.ts'

/** Each kind of change: its action, its message, and the field that lists what was changed. */
const CHANGES = {
  topicsCreated: ['topic.create', 'topics created', 'topics'],
  topicsAutoCreated: ['topic.create', 'topics created on demand', 'topics'],
  topicsDeleted: ['topic.delete', 'topics deleted', 'topics'],
  partitionsAdded: ['partitions.add', 'partitions added', 'topics'],
  recordsDeleted: ['records.delete', 'records deleted', 'partitions'],
  configsAltered: ['config.alter', 'configs altered', 'configs'],
  groupsDeleted: ['group.delete', 'groups deleted', 'groups'],
  offsetsReset: ['offsets.reset', 'offsets committed from outside the group', 'offsets'],
  offsetsDeleted: ['offsets.delete', 'committed offsets deleted', 'partitions'],
  transactionsAborted: ['transaction.abort', 'transactions aborted', 'transactions'],
  shareOffsetsReset: ['offsets.reset', 'start offsets of a share group set', 'offsets'],
  shareOffsetsDeleted: ['offsets.delete', 'offsets of a share group deleted', 'topics'],
  jobsCancelled: ['job.cancel', 'jobs cancelled', 'jobs'],
  jobsRetried: ['job.retry', 'back-offs of jobs ended', 'jobs'],
  jobsGivenUp: ['job.give-up', 'jobs given up', 'jobs'],
  aclsCreated: ['acl.create', 'ACLs created', 'rules'],
  aclsDeleted: ['acl.delete', 'ACLs deleted', 'rules'],
  credentialsSet: ['user.upsert', 'SCRAM credentials set', 'users'],
  credentialsDeleted: ['user.delete', 'SCRAM credentials deleted', 'users'],
  quotasAltered: ['quota.alter', 'quotas changed', 'quotas'],
  leadersElected: ['leader.elect', 'preferred leaders elected', 'partitions'],
  partitionsReassigned: ['partitions.reassign', 'partitions reassigned', 'partitions'],
  nodesRemoved: ['node.remove', 'nodes marked as leaving', 'nodes'],
  linkedTopicsCreated: ['topic.create', 'linked topics created', 'topics'],
  linkedTopicsUpdated: ['link.update', 'partitions and configs of linked topics copied', 'topics'],
  linkedTopicsPromoted: ['link.promote', 'linked topics promoted', 'topics'],
  icebergTablesTakenOver: ['iceberg.takeover', 'Iceberg tables taken over', 'tables'],
  icebergTablesDropped: ['iceberg.drop', 'Iceberg tables dropped', 'tables'],
  featuresUpdated: ['feature.upgrade', 'features changed', 'features'],
} as const satisfies Record<string, readonly [AuditAction, message: string, list: string]>

export type AuditedItem = readonly [text: string, errorCode: number | undefined]

/**
 * Audits the items that succeeded or timed out, since a timed-out change may have taken effect. Rejected items are not
 * logged.
 */
export function auditRequestItems(
  { env }: Pick<Services, 'env'>,
  actor: AuditActor,
  change: keyof typeof CHANGES,
  asked: readonly AuditedItem[],
  fields: Readonly<Record<string, string | boolean>> = {},
): void {
  // Skip requests from nodes: they act for HTTP API callers, and the HTTP API audits those changes under the caller's
  // name.
  if (isNodePrincipal(actor.principal) || isRelayed(actor)) return
  const [action, message, name] = CHANGES[change]
  for (const [outcome, code] of OUTCOMES) {
    const items = asked.filter(([, errorCode]) => errorCode === code).map(([text]) => text)
    auditChange(env.log, actor, { action, message, outcome, fields, list: { name, items } })
  }
}

const OUTCOMES = [
  ['done', ErrorCode.NONE],
  ['unknown', ErrorCode.REQUEST_TIMED_OUT],
] as const

export function shouldAuditErrorCode(errorCode: number | undefined): boolean {
  return OUTCOMES.some(([, code]) => code === errorCode)
}

const VALUE_CHARACTERS_MAX = 1_000
/** Indexed by IncrementalAlterConfigs operation: set, delete, append, subtract. */
const OPERATORS = ['=', '=', '+=', '-=']
const DELETE = 1
const RESOURCE_KINDS: ReadonlyMap<number, string> = new Map([
  [ResourceType.topic, 'topic'],
  [ResourceType.group, 'group'],
  [BROKER_LOGGER, 'loggers of node'],
])

interface ConfigResource {
  readonly resourceType: number
  readonly resourceName: string
}

interface ConfigsAsked extends ConfigResource {
  readonly configs: readonly {
    readonly name: string
    readonly value: string | null
    readonly configOperation?: number
  }[]
}

export function auditConfigChange(
  services: Pick<Services, 'env'>,
  actor: AuditActor,
  resources: readonly ConfigsAsked[],
  results: readonly (ConfigResource & { readonly errorCode: number })[],
): void {
  const keyOf = (resource: ConfigResource): string => `${resource.resourceType} ${resource.resourceName}`
  const errors = new Map(results.map((result) => [keyOf(result), result.errorCode]))
  const asked = resources.map((resource): AuditedItem => [configsText(resource), errors.get(keyOf(resource))])
  auditRequestItems(services, actor, 'configsAltered', asked)
}

/** Formats a config change for the audit log, such as `topic orders: retention.ms=5000 cleanup.policy=`. */
function configsText({ resourceType, resourceName, configs }: ConfigsAsked): string {
  const said = configs.map(({ name, value, configOperation = 0 }) => {
    const shown = (text: string) => (resourceType === BROKER_LOGGER ? text : configValueForAuditLog(name, text))
    const text = value === null || configOperation === DELETE ? '' : shown(value)
    return `${name}${OPERATORS[configOperation] ?? '='}${truncateForAudit(text, VALUE_CHARACTERS_MAX)}`
  })
  const kind = RESOURCE_KINDS.get(resourceType) ?? 'node'
  return `${kind} ${resourceName === '' ? '*' : resourceName}: ${said.join(' ')}`
}
