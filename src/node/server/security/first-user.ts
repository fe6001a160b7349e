// Creates the cluster's first user, who can then authenticate and create others. This happens only once per cluster.
// The setting `first.user.file` names a file with that user's name and password.

import { encodeCredentialText, hasHadUsers, type ScramCredentialChange } from '#kafka/controller/alter-users.ts'
import { COMMAND_OK } from '#kafka/controller/commands.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import { type AuditActor, auditChange } from '#foundation/security/audit.ts'
import {
  deriveScramCredential,
  saltPasswordForAllMechanisms,
  SCRAM_MECHANISMS,
} from '#foundation/security/sasl/scram-credential.ts'
import { protocolUsesSasl } from '#foundation/security/security-protocol.ts'
import type { ChronikOptions, InitialUser } from '../options.ts'
import { retryControllerCommand } from '../metadata/registration.ts'
import { gssapiListeners } from './kerberos-problems.ts'

const CONFIGURED: AuditActor = {
  principal: { type: 'Config', name: 'first.user.file' },
  clientHost: '',
  listener: '',
  via: 'node',
}

interface Parts {
  readonly env: Env
  readonly controller: MetadataView
}

/** Creates the first user and the other initial users, unless the cluster has ever had a user. */
export async function makeFirstUser(
  { env, controller }: Parts,
  { firstUser, initialUsers = [], listeners = [] }: ChronikOptions,
): Promise<void> {
  const users = firstUser === undefined ? initialUsers : [firstUser, ...initialUsers]
  const [user] = users
  if (hasHadUsers(controller.image)) {
    if (firstUser !== undefined && controller.image.users.size === 0) {
      env.log.info('first.user.file is ignored: the first user is created only once, and it has since been deleted')
    }
    return
  }
  if (user === undefined) {
    const withKerberos = gssapiListeners(listeners, controller.brokerConfigLayers().staticBroker)
    const closed = listeners.filter(
      ({ name, securityProtocol, plainUsers }) =>
        protocolUsesSasl(securityProtocol) && plainUsers === undefined && !withKerberos.includes(name),
    )
    if (closed.length > 0) {
      env.log.warn(
        'nobody can authenticate with a password: the cluster has no user yet, and first.user.file is not set',
        { listeners: closed.map(({ name }) => name).join() },
      )
    }
    return
  }
  // Of two passwords for one user and mechanism, the first is used.
  const changes = users
    .flatMap((user) => changesFor(user, env))
    .filter(
      (change, i, all) =>
        all.findIndex((other) => other.user === change.user && other.mechanism === change.mechanism) === i,
    )
  await retryControllerCommand('to create the first user', env, async () => {
    const results = await controller.alterUsers(changes, { firstOnly: true })
    return results.find(({ errorCode }) => errorCode !== COMMAND_OK.errorCode) ?? COMMAND_OK
  })
  // All nodes race to create the user. Only the winner, recognized by its random salt, writes the audit record.
  const stored = [...(controller.image.users.get(user.name)?.values() ?? [])].map(encodeCredentialText)
  if (!stored.some(({ salt }) => salt === changes[0]?.credential?.salt)) return
  auditChange(env.log, CONFIGURED, {
    action: 'user.upsert',
    message: 'first user created',
    outcome: 'done',
    list: { name: 'users', items: [...new Set(users.map(({ name }) => name))] },
  })
}

function changesFor({ name, password, mechanism }: InitialUser, { random }: Env): readonly ScramCredentialChange[] {
  const all = saltPasswordForAllMechanisms(password, (bytes) => random.bytes(bytes))
  return all
    .filter((salted) => salted.mechanism === (mechanism ?? salted.mechanism))
    .map((salted) => ({
      user: name,
      mechanism: SCRAM_MECHANISMS[salted.mechanism].number,
      credential: encodeCredentialText(deriveScramCredential(salted.mechanism, salted.saltedPassword, salted)),
    }))
}
