// Refuses a restore that would open records to users whom the ACLs keep out or to a replaced password, or leave the
// applications without their credentials.

import type { PointInTimeBackupView } from '#side-processes/backup/open-backup.ts'
import { aclReachOf } from '#foundation/base/features/acl-reach.ts'
import { readAcls } from '#clients/client/admin/acls.ts'
import { fetchClusterFeatures } from '#clients/client/admin/feature-level.ts'
import { unmatchedUserGroupWarnings } from '#clients/client/admin/user-groups.ts'
import { listUsers } from '#clients/client/admin/users.ts'
import type { Cluster, NodeInfo } from '#clients/client/cluster.ts'
import type { MetadataState } from '#kafka/controller/metadata/metadata-state.ts'
import { type AclBinding, formatAclBinding, Permission } from '#foundation/security/acls/acl-binding.ts'
import { aclCoversName, escapedDenies } from '#foundation/security/acls/acl-overlap.ts'
import type { SecretSealer } from '#foundation/security/crypto/sealed.ts'
import {
  deriveScramCredential,
  isScramCredentialCurrent,
  saltPassword,
} from '#foundation/security/sasl/scram-credential.ts'
import { isUserRecorded } from './access-history.ts'
import { isRenamed, type RestoreTopicSelection, type TopicToRestore } from './chosen-topics.ts'
import { namesOf } from './plan-warnings.ts'
import { restoredAclsOf } from './restored-acls.ts'

interface Options extends RestoreTopicSelection {
  readonly cluster: Cluster
  readonly backup: Pick<PointInTimeBackupView, 'hasSecrets'>
  readonly sealer: SecretSealer | undefined
}

interface Facts {
  readonly metadata: MetadataState
  /** The topics that the restore will write. */
  readonly topics: readonly TopicToRestore[]
  /** True if the target is the cluster that was backed up. What it lacks of the backup's ACLs was removed on purpose. */
  readonly isSameCluster: boolean
}

const isDeny = ({ permission }: AclBinding): boolean => permission === Permission.deny

/** Throws KafkaError, RequestError. */
export async function credentialRefusals(options: Options, { metadata, isSameCluster }: Facts): Promise<string[]> {
  const { topics, withoutCredentials, backup, sealer, cluster } = options
  if (topics !== undefined || withoutCredentials === true) return []
  if (backup.hasSecrets) {
    return sealer === undefined
      ? ["the users' credentials in the backup are encrypted: give --key-file, or --without-credentials to omit them"]
      : []
  }
  // Such a backup does not list the users, but its ACLs name them. `*` and ANONYMOUS have no credentials, and a name
  // with `=` is a certificate's.
  const named = [...metadata.accessRules].flatMap(
    (acl) => (isDeny(acl) ? undefined : /^User:(?!\*$|ANONYMOUS$)([^=]+)$/.exec(acl.principal)?.[1]) ?? [],
  )
  if (named.length === 0 || isSameCluster) return []
  const present = new Set((await listUsers(cluster)).map(({ name }) => name))
  const absent = [...new Set(named)].filter((name) => !present.has(name)).toSorted()
  if (absent.length === 0) return []
  return [
    `the backup has no credentials, and this cluster lacks the users that its ACLs name: ${namesOf(absent)}. ` +
      'Give --without-credentials, and afterwards create those who need a password with "chronik user add"',
  ]
}

/**
 * Nodes that are rebuilt from their old config files create the first user with its first password, which may have been
 * replaced after a leak. The restore can't set the backup's instead: it is logged in as that user, and the operator may
 * not know that password. Nodes on other hosts have new config files. Throws RequestError.
 */
export async function passwordRefusals(
  { cluster, topics, keepsPassword }: Options,
  { metadata, isSameCluster }: Facts,
  nodes: readonly NodeInfo[],
): Promise<string[]> {
  const { login } = cluster.connectionOptions
  if (topics !== undefined || keepsPassword === true || isSameCluster || !login || !('password' in login)) return []
  const { user, password } = login
  const backedUp = metadata.users.get(user)
  const oldHosts = new Set(metadata.brokers.values().flatMap(({ listeners }) => listeners.map(({ host }) => host)))
  if (backedUp === undefined || !nodes.some(({ host }) => oldHosts.has(host))) return []
  const isCurrent = [...backedUp].some(([mechanism, salting]) => {
    const own = deriveScramCredential(mechanism, saltPassword(mechanism, password, salting), salting)
    return isScramCredentialCurrent(own, backedUp)
  })
  if (isCurrent || (await isUserRecorded(cluster, metadata, user))) return []
  return [
    `user ${user} has another password than in the backup, maybe one that you had replaced: set the backup's with ` +
      `"chronik user add ${user} --replace" and log in with it, or give --keep-password if this one is new`,
  ]
}

/** Throws KafkaError, RequestError. */
export async function aclRefusals(options: Options, facts: Facts): Promise<string[]> {
  if (options.skipsAclCheck === true) return []
  const problems = await findUnenforcedAcls(options, facts)
  return problems.length === 0 ? [] : [...problems, 'to restore without that protection, give --skip-acl-check']
}

async function findUnenforcedAcls({ cluster, topics: names }: Options, facts: Facts): Promise<string[]> {
  const { metadata, topics, isSameCluster } = facts
  const backedUp = isSameCluster ? [] : restoredAclsOf(metadata).acls
  if (backedUp.length === 0 && !topics.some(isRenamed)) return []
  const restored = names === undefined ? backedUp : []
  const own = await readAcls(cluster)
  if (own === undefined && restored.length > 0) {
    return ['the backup has ACLs, but this cluster has no authorizer: set authorizer.class.name on its nodes']
  }
  const enforced = [...(own ?? []), ...restored]
  const coversCopies = aclReachOf(await fetchClusterFeatures(cluster)) !== 'direct'
  const expected = [...(own ?? []), ...backedUp]
  const escapes = topics.flatMap((topic) => {
    const { name, formerName } = topic
    if (names === undefined && !isRenamed(topic)) return []
    const covering = enforced.filter(
      (acl) => aclCoversName(acl, name) || (coversCopies && aclCoversName(acl, formerName)),
    )
    const escaped = escapedDenies(expected, formerName, covering)
    return [...new Set(escaped.map(formatAclBinding))].map(
      (acl) => `the ACL "${acl}" would not cover topic ${name}: add it for that topic with "chronik acl add"`,
    )
  })
  const unmatched = await unmatchedUserGroupWarnings(cluster, restored.filter(isDeny))
  return [...escapes, ...unmatched.map((reason) => `a Deny for a user group would have no effect, because ${reason}`)]
}
