// What the nodes of a cluster tell each other of themselves while it forms, and when one of them comes with a new disk.

import { type MemberList, parseMemberList } from './membership/member-list.ts'

export const STATUS_VERSION = 1
const STATUS_BYTES_MAX = 1024 * 1024

/** One node's word about itself. */
export interface FormationStatus {
  readonly version: number
  /** Its list of peers, in one canonical text. */
  readonly peers: string
  /** Its directory held something that was lost, or it can't rule that out yet: no cluster is formed with it. */
  readonly lost: boolean
  /** Null: its directory is empty. */
  readonly formed: { readonly clusterId: string; readonly voters: readonly (readonly [number, string])[] } | null
  /** Its directory is formed, and all of its replicas that can be are whole (law R5). */
  readonly whole: boolean
  /** The directories that it knows to have taken the place of lost ones, durably. */
  readonly replaced: readonly string[]
  /** Its directory is new and wants to take the place of a lost one under this id; others know of it before it does. */
  readonly asks: string | null
  /** From `Level.MEMBERSHIP` on: the present members, where `formed` has the founders. */
  readonly members?: MemberList
}

export function encodeStatus(status: FormationStatus): Uint8Array {
  return new TextEncoder().encode(JSON.stringify(status))
}

function invalidField(name: string): Error {
  return new Error(`a peer sent a malformed cluster formation message: its field "${name}" is invalid`)
}

/** Throws if `body` is not a valid status. */
export function decodeStatus(body: Uint8Array): FormationStatus {
  if (body.length > STATUS_BYTES_MAX)
    throw new Error(`a peer sent a cluster formation message that is too large (${body.length} bytes)`)
  const value: unknown = JSON.parse(new TextDecoder('utf-8', { fatal: true }).decode(body))
  if (!isRecord(value)) throw new Error('a peer sent a cluster formation message that is not a JSON object')
  const { version, peers, formed, lost, whole, replaced, asks, members } = value
  if (version !== STATUS_VERSION)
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
