// Secured variants of the benchmarked systems: clients use TLS, authenticate with SCRAM-SHA-512 and are authorized by ACLs.

import path from 'node:path'
import { addAcls } from '#clients/client/admin/acls.ts'
import { setPassword } from '#clients/client/admin/users.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { randomText } from '#foundation/env/node/random-text.ts'
import { ACL_OPERATION_ALL, PatternType, Permission, ACL_WILDCARD } from '#foundation/security/acls/acl-binding.ts'
import { AclResource } from '#foundation/security/acls/acl-operations.ts'
import { NODE_PEM_FILE_NAMES, SecureDirectory } from '#commands/cli/secure/secure-directory.ts'

/** The connection settings for the measured clients. */
export interface BenchClientConfig {
  readonly bootstrap: string
  /** A file for `--command-config` of Java's tools. */
  readonly config?: string
}

const USER = 'bench'
const DAYS = 1
/** The offset of the secured listener's port, past the ports that the nodes use. */
const PORT_AT = 60

export const securedPort = (portBase: number): number => portBase + PORT_AT

export const tlsListenerConfigs = (certificate: string): readonly string[] => [
  `ssl.keystore.location=${certificate}`,
  'ssl.keystore.type=PEM',
]

/** Broker configs for the secured listener. The harness administers the system over the plaintext listener. */
export const securedListenerConfigs = (certificate: string): readonly string[] => [
  'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
  'super.users=User:ANONYMOUS',
  'sasl.enabled.mechanisms=SCRAM-SHA-512',
  ...tlsListenerConfigs(certificate),
]

/** Where `makeCertificate` puts the certificate of the node. */
export const nodeCertificatePath = (directory: string): string =>
  path.join(directory, 'secure', 'node-1', NODE_PEM_FILE_NAMES.certificate)

/** Where `makeCertificate` puts the certificate of the CA. */
export const authorityPath = (directory: string): string =>
  path.join(directory, 'secure', NODE_PEM_FILE_NAMES.authority)

/** Creates the node's certificate. Call it before the node starts. */
export async function makeCertificate(directory: string): Promise<void> {
  const made = await SecureDirectory.open(path.join(directory, 'secure'))
  await made.addNode(1, { hosts: [], days: DAYS }, [])
}

/** Creates the benchmark user. The node must be running. */
export async function createBenchUser(
  cluster: Cluster,
  { directory, portBase }: { readonly directory: string; readonly portBase: number },
): Promise<BenchClientConfig> {
  const password = randomText()
  await setPassword(cluster, USER, password)
  const about = { principal: `User:${USER}`, host: ACL_WILDCARD, patternType: PatternType.literal }
  await addAcls(
    cluster,
    [AclResource.topic, AclResource.group].map((resourceType) => ({
      ...about,
      resourceType,
      resourceName: ACL_WILDCARD,
      operation: ACL_OPERATION_ALL,
      permission: Permission.allow,
    })),
  )
  const made = await SecureDirectory.open(path.join(directory, 'secure'))
  await made.writeClientFiles(USER, {
    protocol: 'SASL_SSL',
    authorities: made.authorityPath,
    login: { user: USER, password },
  })
  const bootstrap = `127.0.0.1:${securedPort(portBase)}`
  return { bootstrap, config: `${made.path}/${USER}.properties` }
}
