// The status that nodes exchange while a cluster forms, and when a node returns with a replacement disk.
//
// Each data directory has a random id, so that the peers can tell a node's new, empty disk from the one with which it
// has voted.

import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { copyMemberList, memberJson, type MemberList } from './membership/member-list.ts'

export const FORMATION_STATUS_VERSION = 1
const STATUS_BYTES_MAX = 1024 * 1024

/** A node's report about itself. */
export interface FormationStatus {
  readonly version: number
  /** The sender's peer list, as a canonical string. */
  readonly peers: string
  /**
   * True if the sender has lost its data, or cannot rule that out yet. No new cluster may be formed with such a node.
   */
  readonly lost: boolean
  /** The sender's cluster, or null if its directory is empty. */
  readonly formed: { readonly clusterId: string; readonly voters: readonly (readonly [number, string])[] } | null
  /**
   * True if the sender belongs to a cluster and none of its replicas is still recovering lost data (law R5 in
   * docs/laws.md).
   */
  readonly whole: boolean
  /** The replacement directories that the sender has durably recorded. */
  readonly replaced: readonly string[]
  /**
   * Set if the sender's empty directory asks to replace a lost one: the directory id that it will adopt once its peers
   * have recorded that id.
   */
  readonly asks: string | null
  /** The current members, whereas `formed` lists the founders. Absent while the sender has no list. */
  readonly members?: MemberList
}

export function encodeFormationStatus(status: FormationStatus): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(status))
}

const STATUS_JSON = json.object({
  version: json.oneOf(FORMATION_STATUS_VERSION),
  peers: json.string,
  lost: json.boolean,
  whole: json.boolean,
  replaced: json.array(json.string),
  asks: json.nullable(json.string),
  members: json.optional(memberJson.list),
  formed: json.nullable(json.object({ clusterId: json.string, voters: json.array(json.voterPair) })),
})

/** Throws ProtocolError if `body` is not a valid status. */
export function decodeFormationStatus(body: Uint8Array): FormationStatus {
  if (body.length > STATUS_BYTES_MAX) throw new ProtocolError(`a formation status is too large (${body.length} bytes)`)
  const status = json.decode(STATUS_JSON, body, 'formation status')
  const { version, peers, lost, whole, replaced, asks, members, formed } = status
  if (formed?.voters.length === 0) throw new ProtocolError('formation status.formed.voters must not be empty')
  const list = members === undefined ? {} : { members: copyMemberList(members) }
  const cluster = formed && { clusterId: formed.clusterId, voters: formed.voters }
  return { version, peers, lost, whole, replaced, asks, ...list, formed: cluster }
}
