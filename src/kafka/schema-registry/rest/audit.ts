// The audit records of changes to the registry. They hold names, numbers and levels, but no schema, metadata or rule.

import type { LogFields, Logger } from '#foundation/env/env.ts'
import { type AuditAction, auditChange, type AuditOutcome } from '#foundation/security/audit.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { RegistryChangeKind, RegistryCommand, RegistryResult } from '../commands/commands.ts'

type Change = RegistryCommand<RegistryChangeKind>

const ACTIONS: Readonly<Record<RegistryChangeKind, AuditAction>> = {
  register: 'schema.register',
  deleteVersion: 'schema.delete',
  deleteSubject: 'schema.delete',
  deleteContext: 'schema.delete',
  setConfig: 'schema.config',
  deleteConfig: 'schema.config',
  setMode: 'schema.mode',
  deleteMode: 'schema.mode',
  reserveIds: 'schema.mode',
}

const MESSAGES: Readonly<Record<AuditOutcome, string>> = {
  done: 'changed the schema registry',
  unknown: 'a change of the schema registry has an unknown outcome',
  failed: 'a change of the schema registry was rejected',
}

export function auditRegistryChange(
  log: Logger,
  requester: Requester,
  { change, outcome, result }: { change: Change; outcome: AuditOutcome; result?: unknown },
): void {
  const fields = fieldsOf(change, result)
  if (fields === undefined) return
  auditChange(log, requester, { action: ACTIONS[change.kind], message: MESSAGES[outcome], outcome, fields })
}

/** Returns undefined if nothing was changed, as when a serializer repeats its registration at startup. */
function fieldsOf(change: Change, result: unknown): LogFields | undefined {
  switch (change.kind) {
    case 'register': {
      if (result === undefined) return { subject: change.subject }
      const { registered, isNew } = result as RegistryResult<'register'>
      const { subject, version, id } = registered
      if (!isNew) return undefined
      return { subject, version, id, ...(change.force === true ? { force: true } : {}) }
    }
    case 'deleteVersion': {
      const version = (result as number | undefined) ?? change.version
      return { subject: change.subject, version, permanent: change.permanent }
    }
    case 'deleteSubject':
      return { subject: change.subject, permanent: change.permanent }
    case 'deleteContext':
      return { context: change.context }
    case 'setConfig': {
      const settings = Object.entries(change.config).map(([name, value]) =>
        typeof value === 'object' ? name : `${name}=${value}`,
      )
      const cleared = (change.clear ?? []).map((name) => `${name}=null`)
      return { subject: change.scope, set: [...settings, ...cleared].join(' ') }
    }
    case 'setMode':
      return { subject: change.scope, mode: change.mode }
    case 'reserveIds':
      return result === false ? undefined : { context: change.context, reservedUpTo: change.upTo }
    case 'deleteMode':
      return { subject: change.scope, reset: true, ...(change.recursive === true ? { recursive: true } : {}) }
    default:
      return { subject: change.scope, reset: true }
  }
}
