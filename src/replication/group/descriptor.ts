// Encodes the descriptor that is stored permanently when a replica is created (law R7). It lists the group's initial voters, each as
// a node and its data directory (law R6). Storage treats the descriptor as opaque bytes.

import { asNodeId } from '../../base/brand.ts'
import type { Voter } from '../../base/voter.ts'

export interface RaftConfiguration {
  /** In order of preference for leadership. */
  readonly voters: readonly Voter[]
  /** Set only for the metadata log. Fixed when the cluster forms. */
  readonly clusterId?: string
}

const VERSION = 1

export function encodeRaftConfiguration({ voters, clusterId }: RaftConfiguration): Uint8Array {
  const text = JSON.stringify({
    version: VERSION,
    voters: voters.map(({ nodeId, directoryId }) => [nodeId, directoryId]),
    ...(clusterId === undefined ? {} : { clusterId }),
  })
  return new TextEncoder().encode(text)
}

/** Returns undefined for a standalone replica that was created before groups had descriptors. Throws on a later version. */
export function decodeRaftConfiguration(bytes: Uint8Array): RaftConfiguration | undefined {
  if (bytes.length === 0) return undefined
  const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(bytes))
  if (!isRecord(value) || value['version'] !== VERSION) {
    throw new Error(
      `a replica's Raft configuration has version ${String(isRecord(value) && value['version'])}: written by a later version of Chronik`,
    )
  }
  const { voters, clusterId } = value
  if (!Array.isArray(voters) || !voters.every(isVoterPair)) throw new Error('a descriptor without voters')
  return {
    voters: voters.map(([nodeId, directoryId]) => ({ nodeId: asNodeId(nodeId), directoryId })),
    ...(typeof clusterId === 'string' ? { clusterId } : {}),
  }
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function isVoterPair(value: unknown): value is [number, string] {
  return Array.isArray(value) && value.length === 2 && Number.isInteger(value[0]) && typeof value[1] === 'string'
}
