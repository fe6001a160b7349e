// The messages by which nodes tell each other how far they have got (law R16 in docs/laws.md).
//
// PROGRESS: u8 kind, u32 run number, u32 run id, i64 lsn.
//
// Peers remember these reports, and so can tell a node that it was rolled back. The HISTORY RPC exchanges whole
// histories, and a PROGRESS frame updates the `lsn` of the sender's current run.

import { json } from '#foundation/protocol/json.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import { Writer } from '#foundation/protocol/writer.ts'
import { defineRpc } from '../define-rpc.ts'
import { FrameKind } from '../frame-kinds.ts'
import { jsonBody } from '../rpc-bodies.ts'
import { type Run, RUN_HISTORY_JSON } from './run-history.ts'

const message = json.object({
  /** Every history that the sender knows, including its own. */
  histories: json.array(RUN_HISTORY_JSON),
  /** Whether the sender's process takes part in Raft groups yet. */
  isActive: json.boolean,
  /** Nodes with which the sender could not compare histories. The receiver should do so on the sender's behalf. */
  unheard: json.array(json.nodeId),
  /** Why the sender does not replicate with the receiver. */
  refusal: json.nullable(json.string),
})

export type HistoryMessage = json.Infer<typeof message>

/** The receiver compares the histories before it responds, so the response includes any resulting refusal. */
export const HISTORY_RPC = defineRpc({ name: 'HISTORY', request: jsonBody(message), response: jsonBody(message) })

type Progress = Pick<Run, 'number' | 'id' | 'lsn'>

export function encodeProgress({ number, id, lsn }: Progress): readonly Uint8Array[] {
  const writer = new Writer(24)
  writer.int8(FrameKind.PROGRESS)
  writer.uint32(number)
  writer.uint32(id)
  writer.int64(lsn)
  return writer.finish()
}

/** `reader` is past the kind byte. Throws ProtocolError. */
export const decodeProgress = (reader: Reader): Progress => ({
  number: reader.uint32(),
  id: reader.uint32(),
  lsn: reader.int64(),
})
