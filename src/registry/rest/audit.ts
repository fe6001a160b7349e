// The audit records of changes to the registry. They hold names, numbers and levels, but no schema, metadata or rule.

import type { LogFields, Logger } from '../../env/env.ts'
import { type AuditAction, auditChange, type AuditOutcome } from '../../security/audit.ts'
import type { Asker } from '../../security/authorizer.ts'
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
}

const MESSAGES: Readonly<Record<AuditOutcome, string>> = {
  done: 'changed the schema registry',
  unknown: 'a change of the schema registry has an unknown outcome',
  failed: 'a change of the schema registry was rejected',
}

export function auditRegistryChange(
  log: Logger,
  asker: Asker,
  { change, outcome, result }: { change: Change; outcome: AuditOutcome; result?: unknown },
): void {
  const fields = fieldsOf(change, result)
  if (fields === undefined) return
  auditChange(log, asker, {
    action: ACTIONS[change.kind],
    message: MESSAGES[outcome],
    outcome,
    fields,
  })
}

/** Undefined: nothing was changed. Serializers repeat their registrations at every start. */
function fieldsOf(change: Change, result: unknown): LogFields | undefined {
  switch (change.kind) {
    case 'register': {
      if (result === undefined) return { subject: change.subject }
      const { registered, isNew } = result as RegistryResult<'register'>
      const { subject, version, id } = registered
      return isNew ? { subject, version, id } : undefined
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
      return { subject: change.scope, set: settings.join(' ') }
    }
    case 'setMode':
      return { subject: change.scope, mode: change.mode }
    default:
      return { subject: change.scope, reset: true }
  }
}
