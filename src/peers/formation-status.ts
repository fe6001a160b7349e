// The status that nodes exchange while a cluster forms, and when a node returns with a replacement disk.

import { type MemberList, parseMemberList } from './membership/member-list.ts'

export const FORMATION_STATUS_VERSION = 1
const STATUS_BYTES_MAX = 1024 * 1024

/** A node's report about itself. */
export interface FormationStatus {
  readonly version: number
  /** The sender's peer list, as a canonical string. */
  readonly peers: string
  /** True if the sender has lost its data, or cannot rule that out yet. No new cluster may be formed with such a node. */
  readonly lost: boolean
  /** The sender's cluster, or null if its directory is empty. */
  readonly formed: { readonly clusterId: string; readonly voters: readonly (readonly [number, string])[] } | null
  /** True if the sender belongs to a cluster and none of its replicas is still recovering lost data (law R5). */
  readonly whole: boolean
  /** The replacement directories that the sender has durably recorded. */
  readonly replaced: readonly string[]
  /**
   * Set if the sender's empty directory asks to replace a lost one: the directory id that it will adopt once its peers have recorded
   * that id.
   */
  readonly asks: string | null
  /** From `FeatureLevel.MEMBERSHIP` on: the current members, whereas `formed` lists the founders. */
  readonly members?: MemberList
}

export function encodeFormationStatus(status: FormationStatus): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(status))
}

function invalidField(name: string): Error {
  return new Error(`a peer sent a malformed cluster formation message: its field "${name}" is invalid`)
}

/** Throws if `body` is not a valid status. */
export function decodeFormationStatus(body: Uint8Array): FormationStatus {
  if (body.length > STATUS_BYTES_MAX)
    throw new Error(`a peer sent a cluster formation message that is too large (${body.length} bytes)`)
  const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body))
  if (!isRecord(value)) throw new Error('a peer sent a cluster formation message that is not a JSON object')
  const { version, peers, formed, lost, whole, replaced, asks, members } = value
  if (version !== FORMATION_STATUS_VERSION)
    throw new Error(`a peer sent a cluster formation message of the unknown version ${String(version)}`)
  if (typeof peers !== 'string') throw invalidField('peers')
  if (typeof lost !== 'boolean') throw invalidField('lost')
  if (typeof whole !== 'boolean') throw invalidField('whole')
  if (!isTexts(replaced)) throw invalidField('replaced')
  if (asks !== null && typeof asks !== 'string') throw invalidField('asks')
  const list = members === undefined ? {} : { members: parseMemberList(members) }
  const said = { version, peers, lost, whole, replaced, asks, ...list }
  if (formed === null) return { ...said, formed }
  if (!isRecord(formed) || typeof formed['clusterId'] !== 'string' || !isPairs(formed['voters'])) {
    throw invalidField('formed')
  }
  return { ...said, formed: { clusterId: formed['clusterId'], voters: formed['voters'] } }
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((text: unknown) => typeof text === 'string')
}

function isPairs(value: unknown): value is [number, string][] {
  return (
    Array.isArray(value) &&
    value.length > 0 &&
    value.every(
      (pair: unknown) =>
        Array.isArray(pair) && pair.length === 2 && Number.isInteger(pair[0]) && typeof pair[1] === 'string',
    )
  )
}
