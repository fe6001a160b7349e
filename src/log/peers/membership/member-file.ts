// `members.json` in the data directory: this node's id and its list of members. Nodes with a Raft listener write it
// once the metadata lists the members. It is a separate file, so that it survives damage to the journal.

import type { NodeId } from '#foundation/base/brand.ts'
import { crc32c } from '#foundation/base/crc32c.ts'
import type { Disk } from '#foundation/env/disk.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { readFileIfExists, writeFileAtomically } from '#log/storage/files.ts'
import { StoreError } from '#log/storage/store.ts'
import type { PeerAddress } from '../transport/transport.ts'
import { copyMemberList, memberJson, type MemberList } from './member-list.ts'

export const MEMBER_FILE = 'members.json'
const FORMAT = 'chronik-members'
const VERSION = 1

const ENVELOPE_JSON = json.object({
  format: json.unknown,
  version: memberJson.count,
  content: json.unknown,
  crc: json.unknown,
})
const CONTENT_JSON = json.object({
  nodeId: json.nullable(memberJson.nodeId),
  peers: json.array(memberJson.peer),
  list: memberJson.list,
})

export interface MemberFile {
  /** Null if the node was removed, its data was set aside, and the directory has not joined again yet. */
  readonly nodeId: NodeId | null
  /** `--peers` at the last start, to tell which addresses an operator has changed since. */
  readonly peers: readonly PeerAddress[]
  readonly list: MemberList
}

/** Returns undefined if there is no member file. Fails with StoreError `corrupt`, or DiskError. */
export async function readMemberFile(disk: Disk, directory: string): Promise<MemberFile | undefined> {
  if ((await disk.stat(directory))?.kind !== 'directory') return undefined
  const path = `${directory}/${MEMBER_FILE}`
  const bytes = await readFileIfExists(disk, path)
  return bytes === undefined ? undefined : decodeMemberFile(bytes, path)
}

/** The file is durable when the promise resolves. */
export function writeMemberFile(disk: Disk, directory: string, file: MemberFile): Promise<void> {
  return writeFileAtomically(disk, directory, MEMBER_FILE, encodeMemberFile(file))
}

export function encodeMemberFile({ nodeId, peers, list }: MemberFile): Uint8Array {
  const content = { nodeId, peers, list }
  const value = { format: FORMAT, version: VERSION, content, crc: crcOf(content) }
  return new TextEncoder().encode(`${JSON.stringify(value)}\n`)
}

export function decodeMemberFile(bytes: Uint8Array, path: string): MemberFile {
  try {
    const { format, version, content, crc } = json.decode(ENVELOPE_JSON, bytes, '$')
    if (version > VERSION) {
      throw new StoreError('corrupt', `${path} was written by a newer version of Chronik`)
    }
    const { nodeId, peers, list } = json.check(CONTENT_JSON, content, '$.content')
    if (format !== FORMAT || crc !== crcOf(content)) throw new ProtocolError('its checksum is wrong')
    return {
      nodeId,
      peers: peers.map((peer) => ({ nodeId: peer.nodeId, host: peer.host, port: peer.port })),
      list: copyMemberList(list),
    }
  } catch (error) {
    if (!(error instanceof ProtocolError)) throw error
    throw new StoreError(
      'corrupt',
      `${path} is corrupt: ${error.message}. Delete the file; the node then gets the list of members from the other nodes`,
    )
  }
}

const crcOf = (content: unknown): number => crc32c(new TextEncoder().encode(JSON.stringify(content)))
