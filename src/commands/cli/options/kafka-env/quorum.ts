// Decides which cluster the node belongs to, from Kafka's controller quorum. Kafka has no cluster secret, so one is
// derived that protects the nodes as well as Kafka's own listeners would. The draft holds the Kafka properties derived
// from the environment so far. Chronik's `peers` lists the nodes that form a cluster, `join` the members of an existing
// one, and `raft` is the node's address for both.

import { hostPort, isLoopback, parseHostPort } from '#foundation/base/hosts.ts'
import { hmacSha256 } from '#foundation/security/crypto/mac.ts'
import { protocolUsesSasl } from '#foundation/security/security-protocol.ts'
import { commaSeparated } from '../kafka-file.ts'
import type { PropertiesDraft } from './draft.ts'
import { controllerEndpoint, internalListeners } from './listeners.ts'
import { NO_ZOOKEEPER } from './variables.ts'

const VOTERS = 'controller.quorum.voters'
const LIST_ALL_NODES =
  'KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka-1:9192,2@kafka-2:9192,3@kafka-3:9192, with the id and host of each broker'
const REPLICATION_FACTORS = [
  'default.replication.factor',
  'offsets.topic.replication.factor',
  'transaction.state.log.replication.factor',
]

/** Returns the cluster secret, if the node needs one and has none. */
export function deriveQuorum(draft: PropertiesDraft, brokerPassword: string | undefined): string | undefined {
  const clusterId = takeClusterId(draft)
  takeInitialControllers(draft)
  const voters = commaSeparated(draft.effective(VOTERS))
  const roles = commaSeparated(draft.effective('process.roles'))
  if (roles.join() === 'controller') {
    draft.problems.add(
      `${draft.placeOf('process.roles')}: every Chronik node is both broker and controller; ` +
        `remove the services that are only controllers, and give the brokers ${LIST_ALL_NODES}`,
    )
    return undefined
  }
  refuseBootstrapServers(draft, voters)
  if (voters.length === 1) draft.setDefault('node.id', voters[0]!.split('@')[0]!, draft.placeOf(VOTERS))
  const own = voters.find((voter) => voter.startsWith(`${draft.effective('node.id') ?? 1}@`))
  const hasOwnSettings = ['peers', 'join', 'raft'].some((key) => draft.effective(key) !== undefined)
  if (voters.length === 0 && !hasOwnSettings) checkZooKeeperBroker(draft)
  draft.ignore('zookeeper.connect', NO_ZOOKEEPER)
  const isOnlyBroker = own === undefined && roles.join() === 'broker'
  if (voters.length === 1 && isOnlyBroker && !hasOwnSettings) {
    draft.problems.add(
      `${draft.placeOf(VOTERS)}: a node cannot join a single controller; give all brokers ${LIST_ALL_NODES}`,
    )
  }
  const { overrides } = draft.sources.layers
  if (voters.length < 2 || overrides.has('peers')) return undefined
  if (draft.isFromVariable(VOTERS)) draft.set('peers', voters.join(), draft.placeOf(VOTERS))
  const addresses = voters.map((voter) => voter.slice(voter.indexOf('@') + 1))
  const isLocal = addresses.every((address) => isLoopback(parseHostPort(address)?.host ?? ''))
  if (isOnlyBroker) draft.setDefault('join', addresses.join(), draft.placeOf(VOTERS))
  const port = parseHostPort(own?.slice(own.indexOf('@') + 1) ?? '')?.port
  const bound = controllerEndpoint(draft)
  if (isOnlyBroker && draft.effective('raft') === undefined) {
    const host = isLocal ? '127.0.0.1' : draft.context.hostName
    draft.setDefault('advertised.raft', hostPort({ host, port: raftPortOf(Number(draft.effective('node.id') ?? 1)) }))
  } else if (port !== undefined && !isLocal) draft.setDefault('raft', hostPort({ host: bound?.host ?? '', port }))
  if (draft.effective('cluster.secret.file') !== undefined) return undefined
  return deriveSecret(draft, { clusterId, brokerPassword, isLocal })
}

/**
 * Each id has a port of its own, because brokers on the host's network share the ports. The image's start script has
 * the same rule.
 */
const raftPortOf = (nodeId: number): number => 6200 + ((nodeId || 0) % 1000)

/** Bitnami's image lists the voters of a dynamic quorum as id@host:port:directory. */
function takeInitialControllers(draft: PropertiesDraft): void {
  const name = 'KAFKA_INITIAL_CONTROLLERS'
  const voters = commaSeparated(draft.scriptVariables.get(name)).map((voter) => voter.replace(/(:\d+):[\w-]+$/, '$1'))
  if (voters.length === 0) return
  if (draft.effective(VOTERS) === undefined) draft.set(VOTERS, voters.join(), name)
  else draft.ignored.add(name, 'the voters are given')
}

/** Compose files copy a few ids from each other, and Chronik relies on the id to tell clusters apart. */
function takeClusterId(draft: PropertiesDraft): string {
  const { environment } = draft.sources
  const names = ['CLUSTER_ID', 'KAFKA_CLUSTER_ID', 'KAFKA_KRAFT_CLUSTER_ID'].filter((name) => environment[name])
  for (const name of names) draft.ignored.add(name, 'a Chronik cluster chooses its own id, which must be unique')
  return environment[names[0] ?? ''] ?? ''
}

function refuseBootstrapServers(draft: PropertiesDraft, voters: readonly string[]): void {
  const key = 'controller.quorum.bootstrap.servers'
  if (!draft.isFromVariable(key)) return
  const servers = commaSeparated(draft.effective(key))
  const isAlone = servers.length === 1 && draft.effective('process.roles') !== 'broker'
  if (!isAlone && voters.length === 0 && draft.effective('peers') === undefined) {
    draft.problems.add(`${draft.placeOf(key)} has no node ids; add ${LIST_ALL_NODES}`)
  }
  draft.properties.delete(key)
}

/** Brokers of the ZooKeeper era find each other through ZooKeeper, so their variables do not name the other brokers. */
function checkZooKeeperBroker(draft: PropertiesDraft): void {
  if (draft.effective('zookeeper.connect') === undefined) return
  const remedy = `for several brokers, give each ${LIST_ALL_NODES}`
  const replicated = REPLICATION_FACTORS.find((key) => Number(draft.effective(key)) > 1)
  if (replicated === undefined) {
    return draft.context.say(
      `warning: this node is a cluster of its own, because it has found no other brokers through ZooKeeper; ${remedy}`,
    )
  }
  draft.problems.add(
    `${draft.placeOf(replicated)} needs several brokers, and a node does not find them through ZooKeeper; ${remedy}`,
  )
}

function deriveSecret(
  draft: PropertiesDraft,
  of: { readonly clusterId: string; readonly brokerPassword: string | undefined; readonly isLocal: boolean },
): string | undefined {
  const remedy = 'give all nodes the same secret in CHRONIK_CLUSTER_SECRET_FILE'
  const { protocols, undeclared } = internalListeners(draft)
  const secured = protocols.find((protocol) => protocol !== 'PLAINTEXT')
  if (secured === undefined && undeclared !== undefined) {
    draft.problems.add(
      `Kafka's nodes would reach each other on listener ${undeclared}, which has no security protocol; ` +
        'correct its name, or add it to KAFKA_LISTENER_SECURITY_PROTOCOL_MAP',
    )
    return undefined
  }
  const [, ...ofControllers] = protocols
  const passwords = [
    protocols.some(protocolUsesSasl) ? of.brokerPassword : undefined,
    ofControllers.some(protocolUsesSasl) ? draft.scriptVariables.get('KAFKA_CONTROLLER_PASSWORD') : undefined,
  ].filter((secret) => secret !== undefined)
  if (secured !== undefined && passwords.length === 0) {
    draft.problems.add(
      `Kafka's nodes would reach each other with ${secured}, and Chronik's nodes need a cluster secret for that; ${remedy}`,
    )
    return undefined
  }
  if (secured === undefined && of.isLocal) return undefined
  draft.context.say(
    secured === undefined
      ? `warning: as with Kafka's PLAINTEXT listeners, anyone who reaches the controller port can join; to prevent that, ${remedy}`
      : `the cluster secret is derived from the inter-broker and controller passwords, which must be the same on all nodes; or ${remedy}`,
  )
  const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)
  return Buffer.from(hmacSha256(bytes(`kafka-env ${of.clusterId}`), [bytes(passwords.join('\0'))])).toString('base64')
}
