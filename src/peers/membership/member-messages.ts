// Requests on a membership connection (`transport/client-lane.ts`), which needs no session: the caller has proved the cluster secret, but
// may have no node id yet, or be unknown to the node that it calls. One connection carries one request and its response, each as
// u32 length · JSON.

import type { NodeId } from '../../base/brand.ts'
import type { FeatureLevelRange } from '../../base/format-level.ts'
import type { Timers } from '../../env/env.ts'
import { type Connection, type NetAddress, NetError } from '../../env/network.ts'
import { ProtocolError } from '../../protocol/errors.ts'
import {
  expectJsonObject,
  expectJsonUint,
  expectJsonArray,
  MalformedJson,
  parseNullable,
  parseJson,
  expectJsonString,
} from './json-fields.ts'
import { type MemberList, parseMemberList, parseNetAddress, parseNodeId } from './member-list.ts'

const VERSION = 1
const LENGTH_BYTES = 4
const MESSAGE_BYTES_MAX = 1 << 20

/** Asks the receiver to merge this member list and return its own. */
export interface MemberListRequest {
  readonly kind: 'list'
  readonly list: MemberList | null
  /**
   * The advertised Kafka ports that the caller has on record for the receiver's address. Older versions neither send nor read this
   * field.
   */
  readonly kafkaPorts?: readonly number[]
}

/** Asks to join the cluster. The caller's directory id is taken from its handshake. */
export interface JoinRequest {
  readonly kind: 'join'
  /** The caller's old member list, if it was removed and is joining again. */
  readonly list: MemberList | null
  readonly nodeId: NodeId | null
  readonly address: NetAddress
  /**
   * False if the caller's directory holds data. Such a caller is admitted only if it is an existing member that has lost its member
   * file.
   */
  readonly isEmpty: boolean
  readonly machine: string | null
  readonly levels: FeatureLevelRange
  readonly listenerNames: readonly string[]
  /** From `--lost-directory`. */
  readonly lostDirectories: readonly string[]
}

export type MemberRequest = MemberListRequest | JoinRequest

export type MemberResponse =
  | { readonly kind: 'list'; readonly list: MemberList | null }
  /** `replaced` lists the directories that have replaced lost ones (law R6). */
  | {
      readonly kind: 'admitted'
      readonly nodeId: NodeId
      readonly list: MemberList
      readonly replaced: readonly string[]
    }
  | { readonly kind: 'refused'; readonly reason: string }
  | { readonly kind: 'retry'; readonly reason: string }

export function encodeMemberMessage(message: MemberRequest | MemberResponse): Uint8Array {
  const body = Buffer.from(JSON.stringify({ version: VERSION, ...message }))
  const length = Buffer.alloc(LENGTH_BYTES)
  length.writeUInt32BE(body.length)
  return Buffer.concat([length, body])
}

function fieldsIn(body: Uint8Array): Readonly<Record<string, unknown>> {
  const fields = expectJsonObject(parseJson(body), 'message')
  if (fields['version'] !== VERSION) throw new MalformedJson('version')
  return fields
}

const textsOf = (value: unknown, field: string): string[] =>
  expectJsonArray(value, field, (text) => expectJsonString(text, field))

/** Throws ProtocolError. */
export function decodeMemberRequest(body: Uint8Array): MemberRequest {
  const { kind, nodeId, address, machine, levels, ...rest } = fieldsIn(body)
  const list = parseNullable(rest['list'], parseMemberList)
  if (kind === 'list') {
    if (rest['kafkaPorts'] === undefined) return { kind, list }
    const kafkaPorts = expectJsonArray(rest['kafkaPorts'], 'kafkaPorts', (port) =>
      expectJsonUint(port, 'kafkaPorts', 65_535),
    )
    return { kind, list, kafkaPorts }
  }
  if (kind !== 'join') throw new MalformedJson('kind')
  const { min, max } = expectJsonObject(levels, 'levels')
  return {
    kind,
    list,
    nodeId: parseNullable(nodeId, parseNodeId),
    address: parseNetAddress(address),
    isEmpty: rest['isEmpty'] === true,
    machine: parseNullable(machine, (name) => expectJsonString(name, 'machine')),
    levels: { min: expectJsonUint(min, 'levels'), max: expectJsonUint(max, 'levels') },
    listenerNames: textsOf(rest['listenerNames'], 'listenerNames'),
    lostDirectories: textsOf(rest['lostDirectories'], 'lostDirectories'),
  }
}

/** Throws ProtocolError. */
export function decodeMemberResponse(body: Uint8Array): MemberResponse {
  const { kind, list, nodeId, replaced, reason } = fieldsIn(body)
  if (kind === 'list') return { kind, list: parseNullable(list, parseMemberList) }
  if (kind === 'refused' || kind === 'retry') return { kind, reason: expectJsonString(reason, 'reason') }
  if (kind !== 'admitted') throw new MalformedJson('kind')
  return { kind, nodeId: parseNodeId(nodeId), list: parseMemberList(list), replaced: textsOf(replaced, 'replaced') }
}

/** Starts the connection and reads one message body. Fails with NetError or ProtocolError, and then destroys the connection. */
export function readMemberMessage(connection: Connection, timers: Timers, timeoutMs: number): Promise<Uint8Array> {
  const { promise, resolve, reject } = Promise.withResolvers<Uint8Array>()
  let bytes: Buffer | undefined = Buffer.alloc(0)
  const fail = (error: Error): void => {
    if (bytes === undefined) return
    bytes = undefined
    timeout.cancel()
    reject(error)
    connection.destroy()
  }
  const timeout = timers.after(timeoutMs, () => fail(new NetError('ETIMEDOUT', `no message within ${timeoutMs} ms`)))
  connection.start({
    onData: (chunk) => {
      if (bytes === undefined) return
      bytes = Buffer.concat([bytes, chunk])
      if (bytes.length < LENGTH_BYTES) return
      const length = bytes.readUInt32BE()
      if (length > MESSAGE_BYTES_MAX) return fail(new ProtocolError(`a message of ${length} bytes`))
      if (bytes.length < LENGTH_BYTES + length) return
      timeout.cancel()
      resolve(bytes.subarray(LENGTH_BYTES, LENGTH_BYTES + length))
      bytes = undefined
    },
    onClose: (error) => fail(error ?? new NetError('ECONNRESET', 'the connection was closed')),
  })
  return promise
}

/** Sends the request, reads the response and ends the connection. Fails with NetError or ProtocolError. */
export async function sendMemberRequest(
  connection: Connection,
  request: MemberRequest,
  { timers, timeoutMs }: { readonly timers: Timers; readonly timeoutMs: number },
): Promise<MemberResponse> {
  const response = readMemberMessage(connection, timers, timeoutMs)
  connection.write([encodeMemberMessage(request)])
  const body = await response
  connection.destroy()
  return decodeMemberResponse(body)
}
