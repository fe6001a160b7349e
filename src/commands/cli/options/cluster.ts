// Parses the cluster options, such as the peer list `1@127.0.0.1:9192,2@127.0.0.1:9193`. `peers` lists the nodes that
// form a new cluster, and `join` some members of an existing one. `lost.directory` names lost data directories that
// this node's empty one replaces. A setting's `place` is the flag, variable or file that gave it, for error messages.

import type { ClusterPeer } from '#node/server/members/cluster-options.ts'
import { usageError } from '#foundation/base/failure.ts'
import type { MergedSettings, SettingValue } from './merge-settings.ts'
import { parseAddress, parseListenAddress } from '#foundation/base/parse-options.ts'
import type { ClusterOptionsWithSecretPath } from './start.ts'

export const RAFT_PORT = 9192

/**
 * Returns undefined for a standalone node. `kafkaHost` is the first advertised host, on which a joining node listens
 * for Raft by default. Throws a usage error (exit code 2) if cluster-only settings are given without a Raft address.
 */
export function parseClusterOptions(
  { nodeId, kafkaHost }: { readonly nodeId: number | undefined; readonly kafkaHost: string },
  gathered: MergedSettings,
): ClusterOptionsWithSecretPath | undefined {
  const settingOf = (key: string): SettingValue | undefined => {
    const found = gathered.get(key)
    return found === undefined || found.text.trim() === '' ? undefined : found
  }
  const [peersGiven, joinGiven] = [settingOf('peers'), settingOf('join')]
  const [raftGiven, advertisedGiven] = [settingOf('raft'), settingOf('advertised.raft')]
  const raft = raftGiven && parseListenAddress(raftGiven.text, raftGiven.place)
  const advertisedRaft = advertisedGiven && parseAddress(advertisedGiven.text, advertisedGiven.place)
  const secretFile = settingOf('cluster.secret.file')
  const lostDirectory = settingOf('lost.directory')
  const peers = peersGiven && parsePeers(peersGiven)
  const join = joinGiven?.text.split(',').map((part) => parseAddress(part.trim(), joinGiven.place))
  const listed = peers?.find((peer) => peer.nodeId === (nodeId ?? (join ? undefined : 1)))
  const own = raft ?? advertisedRaft ?? listed ?? (join && { host: kafkaHost, port: RAFT_PORT })
  if (own === undefined && peersGiven !== undefined) {
    throw usageError(
      `${peersGiven.place}: this node has id ${nodeId ?? 1}, which is not in the list; ` +
        `add it as ${nodeId ?? 1}@host:port, or give one of the listed ids with --node-id`,
    )
  }
  if (own === undefined) {
    const needless = secretFile ?? lostDirectory
    if (needless === undefined) return undefined
    throw usageError(
      `${needless.place}: applies only to a cluster; found one with --peers ${nodeId ?? 1}@host:port,…, ` +
        'join one with --join host:port, or let other nodes join this one with --raft host:port',
    )
  }
  return {
    raft: raft ?? { host: own.host, port: own.port },
    ...(advertisedRaft && { advertisedRaft }),
    ...(peers && { peers }),
    ...(join && { join }),
    secretFile: secretFile?.text,
    lostDirectory: lostDirectory?.text,
  }
}

export function parsePeers({ text, place }: SettingValue): ClusterPeer[] {
  return text
    .split(',')
    .map((part) => part.trim())
    .map((part) => {
      const match = /^(\d{1,10})@(.+)$/.exec(part)
      if (match === null) {
        throw usageError(`${place}: "${part}" is not a valid peer; give a comma-separated list of id@host:port`)
      }
      return { nodeId: Number(match[1]), ...parseAddress(match[2] ?? '', place) }
    })
}
