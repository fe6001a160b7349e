// Authorizes the schema registry's commands. A subject's ACLs are those of the topic resource `/subjects/NAME`, so that
// Kafka's tools can manage them.
//
// `checkImport` (a dry run of an import) and `reserveIds` (which keeps schema ids from being assigned) are Chronik's
// extensions of Confluent's API.

import { aclOperationName } from '#foundation/security/acls/acl-binding.ts'
import {
  allowsOnCluster,
  type Requester,
  type Authorizer,
  withoutDenialLogging,
} from '#foundation/security/acls/authorizer.ts'
import { AclOperation, AclResource, SUBJECT_RESOURCE_PREFIX } from '#foundation/security/acls/acl-operations.ts'
import { RegistryError } from '../errors.ts'
import { GLOBAL_SCOPE } from '../subjects.ts'
import type { RegistryCommand, RegistryCommandKind } from './commands.ts'

const { read, write, describe, describeConfigs, alterConfigs } = AclOperation

/**
 * The ACL operation that each command needs on its subject or scope. Null for commands without a subject, whose results
 * are filtered instead.
 */
const OPERATIONS: Readonly<Record<RegistryCommandKind, AclOperation | null>> = {
  subjects: null,
  schemas: null,
  contexts: null,
  validateId: null,
  payloadSchemas: null,
  byId: null,
  byGuid: null,
  idsOfGuid: null,
  subjectsOfId: null,
  versionsOfId: null,
  versions: describe,
  version: read,
  whyUncheckable: read,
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

export class RegistryAuthorizer {
  readonly #authorizer: Authorizer
  readonly #requester: Requester

  constructor(authorizer: Authorizer, requester: Requester) {
    this.#authorizer = authorizer
    this.#requester = requester
  }

  /** Checks an ACL without logging a denial. Used to filter results. */
  allows(operation: AclOperation, subject: string): boolean {
    const name = SUBJECT_RESOURCE_PREFIX + subject
    return withoutDenialLogging(this.#authorizer).allows(this.#requester, operation, AclResource.topic, name)
  }

  /** Throws RegistryError unless the operation is allowed on `scope`. The global scope maps to the cluster resource. */
  require(operation: AclOperation, scope: string): void {
    const isGlobal = scope === GLOBAL_SCOPE
    const name = SUBJECT_RESOURCE_PREFIX + scope
    const isAllowed = isGlobal
      ? allowsOnCluster(this.#authorizer, this.#requester, operation)
      : this.#authorizer.allows(this.#requester, operation, AclResource.topic, name)
    if (isAllowed) return
    const resource = isGlobal ? 'the cluster' : `the topic resource ${name}`
    const cause = this.#requester.denials?.find((denial) =>
      isGlobal ? denial.resource === AclResource.cluster : denial.name === name,
    )?.text
    throw new RegistryError(
      'forbidden',
      `Not authorized: the ACL operation ${aclOperationName(operation)} on ${resource} is required.` +
        (cause === undefined ? '' : ` (${cause})`),
    )
  }

  mayReadAny(versions: readonly { readonly subject: string }[]): boolean {
    return versions.some(({ subject }) => this.allows(read, subject))
  }

  /**
   * Returns the first of a schema's versions that the client may read. Otherwise throws a RegistryError that does not
   * name the subjects.
   */
  firstReadable<Version extends { readonly subject: string }>(all: readonly Version[]): Version {
    const readable = all.find(({ subject }) => this.allows(read, subject))
    if (readable !== undefined) return readable
    // Check again so that the denial is logged.
    const name = SUBJECT_RESOURCE_PREFIX + (all[0]?.subject ?? '')
    this.#authorizer.allows(this.#requester, read, AclResource.topic, name)
    throw new RegistryError(
      'forbidden',
      'Not authorized: the ACL operation read on a subject that has this schema is required.',
    )
  }

  /** Performs the checks that do not depend on the registry's state. Throws RegistryError. */
  check(command: RegistryCommand): void {
    const operation = OPERATIONS[command.kind]
    if (operation === null) return
    if ('subject' in command) this.require(operation, command.subject)
    else this.require(operation, 'scope' in command ? command.scope : GLOBAL_SCOPE)
    // Importing also requires AlterConfigs on the cluster, because an importer chooses ids, which all subjects of a
    // context share.
    if (command.kind === 'checkImport' || (command.kind === 'setMode' && command.mode === 'IMPORT')) {
      this.require(alterConfigs, GLOBAL_SCOPE)
    }
    // `force` has the same effect as the compatibility level NONE, so it needs the same ACL.
    if (command.kind === 'register' && command.force === true) {
      this.require(alterConfigs, command.subject)
    }
  }
}
