// Authorization. A subject's ACLs are those of the topic resource `/subjects/NAME`, so that Kafka's tools can manage them.

import { operationName } from '../../security/acl-binding.ts'
import { allowsOnCluster, type Requester, type Authorizer, quietly } from '../../security/authorizer.ts'
import { AclOperation, AclResource, SUBJECT_RESOURCE_PREFIX } from '../../security/rights.ts'
import { RegistryError } from '../errors.ts'
import { GLOBAL_SCOPE } from '../subjects.ts'
import type { RegistryCommand, RegistryCommandKind } from './commands.ts'

const { read, write, describe, describeConfigs, alterConfigs } = AclOperation

/** On the subject or scope that the command names. Null: it names none, and its result is filtered instead. */
const OPERATIONS: Readonly<Record<RegistryCommandKind, AclOperation | null>> = {
  subjects: null,
  schemas: null,
  contexts: null,
  validateId: null,
  byId: null,
  byGuid: null,
  idsOfGuid: null,
  subjectsOfId: null,
  versionsOfId: null,
  versions: describe,
  version: read,
  withMetadata: read,
  referrers: read,
  lookUp: read,
  check: read,
  register: write,
  deleteVersion: AclOperation.delete,
  deleteSubject: AclOperation.delete,
  config: describeConfigs,
  setConfig: alterConfigs,
  deleteConfig: alterConfigs,
  mode: describeConfigs,
  setMode: alterConfigs,
  deleteMode: alterConfigs,
  deleteContext: alterConfigs,
  checkImport: alterConfigs,
  reserveIds: alterConfigs,
}

export class RegistryAccess {
  readonly #authorizer: Authorizer
  readonly #requester: Requester

  constructor(authorizer: Authorizer, requester: Requester) {
    this.#authorizer = authorizer
    this.#requester = requester
  }

  /** For filtering: a denial is not logged. */
  allows(operation: AclOperation, subject: string): boolean {
    const name = SUBJECT_RESOURCE_PREFIX + subject
    return quietly(this.#authorizer).allows(this.#requester, operation, AclResource.topic, name)
  }

  /** The global scope is the cluster resource. Throws RegistryError. */
  require(operation: AclOperation, scope: string): void {
    const isGlobal = scope === GLOBAL_SCOPE
    const name = SUBJECT_RESOURCE_PREFIX + scope
    const isAllowed = isGlobal
      ? allowsOnCluster(this.#authorizer, this.#requester, operation)
      : this.#authorizer.allows(this.#requester, operation, AclResource.topic, name)
    if (isAllowed) return
    const resource = isGlobal ? 'the cluster' : `the topic resource ${name}`
    throw new RegistryError(
      'forbidden',
      `Not authorized: the ACL operation ${operationName(operation)} on ${resource} is required.`,
    )
  }

  mayReadAny(versions: readonly { readonly subject: string }[]): boolean {
    return versions.some(({ subject }) => this.allows(read, subject))
  }

  /** The first of a schema's versions that may be read. The error does not name the subjects. Throws RegistryError. */
  firstReadable<Version extends { readonly subject: string }>(all: readonly Version[]): Version {
    const readable = all.find(({ subject }) => this.allows(read, subject))
    if (readable !== undefined) return readable
    // Asked again so that the denial is logged.
    const name = SUBJECT_RESOURCE_PREFIX + (all[0]?.subject ?? '')
    this.#authorizer.allows(this.#requester, read, AclResource.topic, name)
    throw new RegistryError(
      'forbidden',
      'Not authorized: the ACL operation read on a subject that has this schema is required.',
    )
  }

  /** What can be decided without the registry's state. Throws RegistryError. */
  check(command: RegistryCommand): void {
    const operation = OPERATIONS[command.kind]
    if (operation === null) return
    if ('subject' in command) this.require(operation, command.subject)
    else this.require(operation, 'scope' in command ? command.scope : GLOBAL_SCOPE)
    // An importer chooses ids, which all subjects of the context share.
    if (command.kind === 'checkImport' || (command.kind === 'setMode' && command.mode === 'IMPORT')) {
      this.require(alterConfigs, GLOBAL_SCOPE)
    }
    // It does what the compatibility level NONE would.
    if (command.kind === 'register' && command.force === true) {
      this.require(alterConfigs, command.subject)
    }
  }
}
