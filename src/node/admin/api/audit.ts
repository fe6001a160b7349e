// The audit record of a change made over HTTP. It holds the path's parameters and the fields that the operation lists,
// and nothing else of the request, which may carry a password.

import { configValueForAuditLog } from '#foundation/base/config/security/audited-value.ts'
import type { Logger } from '#foundation/env/env.ts'
import { auditChange, type AuditOutcome } from '#foundation/security/audit.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { Operation } from './operation.ts'

type Values = Readonly<Record<string, unknown>>

export interface AuditedHttpRequest {
  readonly operation: Operation
  readonly params: Values
  readonly query: unknown
  readonly body: unknown
  readonly outcome: AuditOutcome
  /** The response body. Present only if the change succeeded. */
  readonly answer?: unknown
}

/** The request fields that map config names to values. */
const CONFIG_FIELDS: readonly string[] = ['configs', 'set']

const MESSAGES: Readonly<Record<AuditOutcome, string>> = {
  done: 'changed over HTTP',
  unknown: 'a change requested over HTTP has an unknown outcome',
  failed: 'a change over HTTP was rejected',
}

export function auditHttpRequest(log: Logger, requester: Requester, change: AuditedHttpRequest): void {
  const { audit, summary } = change.operation
  // The operation's `audit` names the request fields to log (`input`), a response array of changed items (`list`), and
  // a boolean field without which the request changes nothing (`onlyIf`). Operations without such an object are not
  // audited, or their handlers write the record.
  if (typeof audit !== 'object') return
  const input: Values = { ...(change.query as Values), ...(change.body as Values) }
  if (input['dryRun'] === true || (audit.onlyIf !== undefined && input[audit.onlyIf] !== true)) {
    return
  }
  const named = [...Object.entries(change.params), ...(audit.input ?? []).map((name) => [name, input[name]] as const)]
  const fields = named
    .filter(([, value]) => value !== undefined)
    // Log the `node` parameter as `target`, because the log's own `node` field names the node that writes the line.
    .map(([name, value]) => [name === 'node' ? 'target' : name, fieldOf(name, value)] as const)
  const listed = audit.list && (change.answer as Values | undefined)?.[audit.list]
  const items = Array.isArray(listed) ? listed.map((item) => JSON.stringify(item)) : []
  auditChange(log, requester, {
    action: audit.action,
    message: MESSAGES[change.outcome],
    outcome: change.outcome,
    fields: { ...Object.fromEntries(fields), what: summary },
    ...(items.length === 0 ? {} : { list: { name: 'changed', items } }),
  })
}

function fieldOf(name: string, value: unknown): string | number | boolean {
  if (typeof value === 'string' || typeof value === 'number' || typeof value === 'boolean') {
    return value
  }
  if (!CONFIG_FIELDS.includes(name)) return JSON.stringify(value)
  const configs = Object.entries(value as Readonly<Record<string, string>>)
  return configs.map(([key, text]) => `${key}=${configValueForAuditLog(key, text)}`).join(' ')
}
