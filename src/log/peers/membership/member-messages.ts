// Requests on a membership connection (`transport/client-lane.ts`), which needs no session: the caller has proved the
// cluster secret, but may have no node id yet, or be unknown to the node that it calls. One connection carries one
// request and its response, each as u32 length · JSON.

import type { NodeId } from '#foundation/base/brand.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Timers } from '#foundation/env/env.ts'
import { type Connection, type NetAddress, NetError } from '#foundation/env/network.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { json } from '#foundation/protocol/json.ts'
import { copyMemberList, memberJson, type MemberList } from './member-list.ts'

const VERSION = 1
const LENGTH_BYTES = 4
const MESSAGE_BYTES_MAX = 1 << 20

/** Asks the receiver to merge this member list and return its own. */
export interface MemberListRequest {
  readonly kind: 'list'
  readonly list: MemberList | null
  /** The advertised Kafka ports that the caller has on record for the receiver's address. */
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
   * False if the caller's directory holds data. Such a caller is admitted only if it is an existing member that has
   * lost its member file.
   */
  readonly isEmpty: boolean
  /** Identifies the caller's machine, which may run several nodes. */
  readonly machine: string | null
  /** How many more shards of its machine need room in the cluster. Versions up to 0.7 ignore it. */
  readonly joinsWith?: number | undefined
  /** The versions of the stored and wire formats that the caller supports. */
  readonly levels: FeatureLevelRange
  readonly listenerNames: readonly string[]
  /** The ids of lost data directories that the caller's empty one may replace, from `--lost-directory`. */
  readonly lostDirectories: readonly string[]
}

export type MemberRequest = MemberListRequest | JoinRequest

export type MemberResponse =
  | { readonly kind: 'list'; readonly list: MemberList | null }
  /** `replaced` lists the directories that have replaced lost ones (law R6 in docs/laws.md). */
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

const VERSION_JSON = json.object({ version: json.oneOf(VERSION) })
const REQUEST_JSON = json.variants({
  list: json.object({ list: json.nullable(memberJson.list), kafkaPorts: json.optional(json.array(memberJson.port)) }),
  join: json.object({
    list: json.nullable(memberJson.list),
    nodeId: json.nullable(memberJson.nodeId),
    address: json.object({ host: memberJson.text, port: memberJson.port }),
    isEmpty: json.unknown,
    machine: json.nullable(memberJson.text),
    levels: json.object({ min: memberJson.count, max: memberJson.count }),
    listenerNames: json.array(memberJson.text),
    lostDirectories: json.array(memberJson.text),
    joinsWith: json.optional(memberJson.count),
  }),
})
const RESPONSE_JSON = json.variants({
  list: json.object({ list: json.nullable(memberJson.list) }),
  admitted: json.object({ nodeId: memberJson.nodeId, list: memberJson.list, replaced: json.array(memberJson.text) }),
  refused: json.object({ reason: memberJson.text }),
  retry: json.object({ reason: memberJson.text }),
})

/** Throws ProtocolError. */
export function decodeMemberRequest(body: Uint8Array): MemberRequest {
  const request = json.check(REQUEST_JSON, json.decode(VERSION_JSON, body, 'request'), 'request')
  const list = request.list && copyMemberList(request.list)
  if (request.kind === 'list') {
    const { kind, kafkaPorts } = request
    return kafkaPorts === undefined ? { kind, list } : { kind, list, kafkaPorts }
  }
  const { kind, nodeId, machine, listenerNames, lostDirectories, joinsWith } = request
  const address = { host: request.address.host, port: request.address.port }
  const levels = { min: request.levels.min, max: request.levels.max }
  const isEmpty = request.isEmpty === true
  const join = { kind, list, nodeId, address, isEmpty, machine, levels, listenerNames, lostDirectories }
  return joinsWith === undefined ? join : { ...join, joinsWith }
}

/** Throws ProtocolError. */
export function decodeMemberResponse(body: Uint8Array): MemberResponse {
  const response = json.check(RESPONSE_JSON, json.decode(VERSION_JSON, body, 'response'), 'response')
  const { kind } = response
  if (kind === 'list') return { kind, list: response.list && copyMemberList(response.list) }
  if (kind !== 'admitted') return { kind, reason: response.reason }
  return { kind, nodeId: response.nodeId, list: copyMemberList(response.list), replaced: response.replaced }
}

/**
 * Starts the connection and reads one message body. Fails with NetError or ProtocolError, and then destroys the
 * connection.
 */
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
