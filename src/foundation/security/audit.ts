// Audit records are log lines with `event=access` (docs/operations/audit-log.md). Each names its action, who did it,
// from where and through which interface. Callers pass names and settings, never a password, a token or a key.

import type { Env, LogFields, Logger } from '#foundation/env/env.ts'
import { SeldomLog } from '#foundation/env/seldom-log.ts'
import type { Requester, RequestEntryPoint } from './acls/authorizer.ts'
import { principalText } from './identity/principal.ts'

/**
 * The `action` field of an audited change, the same for every interface. Programs match on these values, so never
 * rename one.
 */
export type AuditAction =
  | 'topic.create'
  | 'topic.delete'
  | 'partitions.add'
  | 'records.delete'
  | 'config.alter'
  | 'group.delete'
  | 'group.redrive'
  | 'queue.pause'
  | 'queue.resume'
  | 'job.cancel'
  | 'job.retry'
  | 'job.give-up'
  | 'offsets.reset'
  | 'offsets.delete'
  | 'transaction.abort'
  | 'acl.create'
  | 'acl.delete'
  | 'user.upsert'
  | 'user.delete'
  | 'user.revoke'
  | 'user.reinstate'
  | 'webhook.set'
  | 'webhook.rotate'
  | 'webhook.remove'
  | 'session.open'
  | 'session.close'
  | 'quota.alter'
  | 'token.create'
  | 'token.renew'
  | 'token.expire'
  | 'leader.elect'
  | 'node.drain'
  | 'node.remove'
  | 'partitions.reassign'
  | 'link.update'
  | 'link.promote'
  | 'iceberg.drop'
  | 'iceberg.takeover'
  | 'cluster.balance'
  | 'cluster.scrub'
  | 'feature.upgrade'
  | 'loss.accept'
  | 'orphans.delete'
  | 'bucket.claim'
  | 'schema.register'
  | 'schema.delete'
  | 'schema.config'
  | 'schema.mode'
  | 'sql.query'

/**
 * `unknown`: the request timed out, so the change may have been made. `failed`: it was rejected, in whole or in part.
 */
export type AuditOutcome = 'done' | 'unknown' | 'failed'

export interface AuditedChange {
  readonly action: AuditAction
  readonly message: string
  readonly outcome: AuditOutcome
  readonly fields?: LogFields
  /**
   * The changed items, logged under the field `name`. A long list is split over several records, and an empty one logs
   * nothing.
   */
  readonly list?: { readonly name: string; readonly items: readonly string[] }
}

export type AuditActor = Requester & { readonly clientId?: string | null }

/** The length at which client-chosen names are truncated. No valid topic name is longer. */
const NAME_CHARACTERS_MAX = 249
/** Once the items in an audit record reach this many characters, the rest of the list goes into a new record. */
const LIST_CHARACTERS_MAX = 4_000

export function truncateForAudit(text: string, charactersMax: number = NAME_CHARACTERS_MAX): string {
  return text.length > charactersMax ? `${text.slice(0, charactersMax)}…` : text
}

/**
 * Returns the audit log fields that identify who sent a request, from where and through which interface.
 * `allowedThrough` lists the user's groups to which the request owes a permission.
 */
export function auditActorLogFields(actor: AuditActor): LogFields {
  const { principal, clientHost, listener, via = 'kafka', clientId, allowedThrough } = actor
  return {
    event: 'access',
    by: principalText(principal),
    host: clientHost,
    via,
    listener,
    ...(typeof clientId === 'string' ? { clientId: truncateForAudit(clientId) } : {}),
    ...(principal.isByToken === true ? { delegationToken: true } : {}),
    ...(allowedThrough && { decidingGroup: truncateForAudit(allowedThrough.join(', '), LIST_CHARACTERS_MAX) }),
  }
}

export function auditChange(log: Logger, actor: AuditActor, change: AuditedChange): void {
  const { action, message, outcome, list } = change
  const fields = { ...change.fields, action, outcome, ...auditActorLogFields(actor) }
  if (list === undefined) return log.info(message, fields)
  for (const items of splitIntoRecords(list.items)) {
    log.info(message, { [list.name]: items.join(', '), count: items.length, ...fields })
  }
}

export const isAuditRecord = (fields: LogFields): boolean => fields['event'] === 'access'

function* splitIntoRecords(items: readonly string[]): Iterable<readonly string[]> {
  let from = 0
  let characters = 0
  for (const [i, item] of items.entries()) {
    characters += item.length
    if (characters < LIST_CHARACTERS_MAX && i < items.length - 1) continue
    yield items.slice(from, i + 1)
    from = i + 1
    characters = 0
  }
}

export interface FailedLogin {
  /** The client's address, or empty if the OS no longer knows it. */
  readonly host: string
  readonly listener: string
  /** The interface used. Defaults to the Kafka protocol. */
  readonly via?: RequestEntryPoint
  /** A SASL mechanism, `TLS`, or `Basic`, `Bearer`, `OIDC` or `webhook-SCHEME` over HTTP. */
  readonly mechanism?: string | undefined
  /** Set only if the user exists, because an unknown name may be a password that was typed into the wrong field. */
  readonly user?: string | undefined
  readonly reason: string
}

/** Logs failed authentications with a rate limit, because anyone who can reach a port can cause them. */
export class FailedLoginLog {
  readonly #log: SeldomLog

  constructor(env: Pick<Env, 'clock' | 'log'>) {
    this.#log = new SeldomLog(env)
  }

  record(failed: FailedLogin): void {
    // Leave the reason out of the rate-limit key. It may contain client input, so one client could create unlimited
    // keys and flood the log.
    const key = JSON.stringify([failed.host, failed.listener, failed.user])
    this.#log.write('warn', key, 'authentication failed', failedLoginFields(failed))
  }
}

export function failedLoginFields(failed: FailedLogin): LogFields {
  const { host, listener, via = 'kafka', mechanism, user, reason } = failed
  return {
    event: 'access',
    action: 'login',
    outcome: 'failed',
    host,
    via,
    listener,
    ...(mechanism === undefined ? {} : { mechanism: truncateForAudit(mechanism) }),
    ...(user === undefined ? {} : { user }),
    reason: truncateForAudit(reason),
  }
}
