// The wire format of epoch starts: u32 count, then each as i32 epoch and i64 offset. A list in which any start has a
// configuration is sent in a separate message kind, where each start is followed by
//
//   u8 0: no configuration | u8 1: same as the previous start | u8 2: one set | u8 3: the outgoing and the incoming set
//
// A set is u8 count, then each voter as i32 node id and u16 + bytes directory id.

import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet, voterSetProblem } from '#foundation/base/voter-set.ts'
import type { Reader } from '#foundation/protocol/reader.ts'
import type { Writer } from '#foundation/protocol/writer.ts'

const EPOCH_START_BYTES = 12
const Form = { NONE: 0, SAME: 1, SINGLE: 2, JOINT: 3 } as const
const utf8 = new TextDecoder()

export const hasVoterConfiguration = (starts: readonly EpochStart[]): boolean =>
  starts.some(({ voters }) => voters !== undefined)

export function writeEpochStarts(writer: Writer, starts: readonly EpochStart[], withVoters: boolean): void {
  writer.uint32(starts.length)
  let before: VoterSet | undefined
  for (const { epoch, start, voters } of starts) {
    writer.int32(epoch)
    writer.int64(start)
    if (withVoters) writeVoters(writer, voters, before)
    before = voters
  }
}

function writeVoters(writer: Writer, voters?: VoterSet, before?: VoterSet): void {
  if (voters === undefined) return writer.int8(Form.NONE)
  if (before?.equals(voters) === true) return writer.int8(Form.SAME)
  const { current, next } = voters
  writer.int8(next === undefined ? Form.SINGLE : Form.JOINT)
  for (const set of next === undefined ? [current] : [current, next]) {
    writer.int8((set.length << 24) >> 24)
    for (const { nodeId, directoryId } of set) {
      writer.int32(nodeId)
      writer.string(directoryId, false)
    }
  }
}

/** Throws ProtocolError. */
export function readEpochStarts(reader: Reader, withVoters: boolean): EpochStart[] {
  const count = reader.uint32()
  reader.claimElements(count, EPOCH_START_BYTES)
  const starts: EpochStart[] = []
  for (let i = 0; i < count; i++) {
    const epoch = reader.int32()
    if (epoch < -1) reader.fail(`epoch ${epoch}`)
    const start = reader.int64()
    if (start < 0) reader.fail(`offset ${start}`)
    const last = starts.at(-1)
    if (last !== undefined && (epoch <= last.epoch || start < last.start)) {
      reader.fail(`epoch start (${epoch}, ${start}) after (${last.epoch}, ${last.start})`)
    }
    const voters = withVoters ? readVoters(reader, last?.voters) : undefined
    const position = { epoch: asLeaderEpoch(epoch), start: asOffset(start) }
    starts.push(voters === undefined ? position : { ...position, voters })
  }
  return starts
}

function readVoters(reader: Reader, before: VoterSet | undefined): VoterSet | undefined {
  const form = reader.uint8()
  if (form === Form.NONE) return undefined
  if (form === Form.SAME) return before ?? reader.fail('a repeated configuration without a first')
  if (form > Form.JOINT) reader.fail(`a configuration of form ${form}`)
  const current = readSet(reader)
  const next = form === Form.JOINT ? readSet(reader) : undefined
  const problem = voterSetProblem(current, next)
  if (problem !== undefined) reader.fail(`a configuration in which ${problem}`)
  return new VoterSet(current, next)
}

function readSet(reader: Reader): Voter[] {
  return Array.from({ length: reader.uint8() }, () => {
    const nodeId = reader.int32()
    if (nodeId < 0) reader.fail(`node id ${nodeId}`)
    const outer = reader.enter(reader.uint16())
    const directoryId = utf8.decode(reader.rest())
    reader.leave(outer)
    return { nodeId: asNodeId(nodeId), directoryId }
  })
}
