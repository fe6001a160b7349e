// Raft's durable state as journal records and checkpoints both encode it: hard states, epoch starts and their voters.
//
// hard state: term i64, vote i64 (-1: none), flags u8; with the floor flag, its epoch i32 and offset i64
// voters:     number of sets u8 (0: inherited); per set a count u8; per voter node id i64, directory id string
// epochs:     count u32; per start epoch i32, offset i64 and, in the formats with membership, voters

import { asLeaderEpoch, asNodeId, asOffset } from '#foundation/base/brand.ts'
import type { EpochStart } from '#foundation/base/epoch-table.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet, voterSetProblem } from '#foundation/base/voter-set.ts'
import { type ByteReader, type ByteWriter, FormatError } from '../byte-io.ts'
import type { StoredHardState } from '../store.ts'

const SUSPECT = 1
const HAS_FLOOR = 2

export function encodeHardState(out: ByteWriter, state: StoredHardState): void {
  const { term, votedFor, suspect, floor } = state
  out.i64(term)
  out.i64(votedFor ?? -1)
  out.u8((suspect ? SUSPECT : 0) | (floor === undefined ? 0 : HAS_FLOOR))
  if (floor === undefined) return
  out.i32(floor.epoch)
  out.i64(floor.offset)
}

/** Pass `withFlags: false` for the first format version, which ends after the vote. */
export function decodeHardState(input: ByteReader, withFlags: boolean): StoredHardState {
  const term = input.i64()
  const vote = input.i64()
  const flags = withFlags ? input.u8() : 0
  const votedFor = vote === -1 ? undefined : asNodeId(vote)
  const state = { term, votedFor, suspect: (flags & SUSPECT) !== 0 }
  if ((flags & HAS_FLOOR) === 0) return state
  return { ...state, floor: { epoch: asLeaderEpoch(input.i32()), offset: asOffset(input.i64()) } }
}

export function encodeVoters(out: ByteWriter, voters: VoterSet | undefined): void {
  const sets = setsOf(voters)
  out.u8(sets.length)
  for (const set of sets) {
    out.u8(set.length)
    for (const { nodeId, directoryId } of set) {
      out.i64(nodeId)
      out.string(directoryId)
    }
  }
}

/** Returns `{ voters }`, or an empty object if the epoch inherits the previous epoch's voters. */
export function decodeVoters(input: ByteReader): Pick<EpochStart, 'voters'> {
  const sets = input.u8()
  if (sets === 0) return {}
  if (sets > 2) throw new FormatError(`a configuration of ${sets} sets`)
  const current = decodeSet(input)
  const next = sets === 2 ? decodeSet(input) : undefined
  const problem = voterSetProblem(current, next)
  if (problem !== undefined) throw new FormatError(`a configuration in which ${problem}`)
  return { voters: new VoterSet(current, next) }
}

function decodeSet(input: ByteReader): Voter[] {
  return Array.from({ length: input.u8() }, () => ({ nodeId: asNodeId(input.i64()), directoryId: input.string() }))
}

function setsOf(voters: VoterSet | undefined): (readonly Voter[])[] {
  if (voters === undefined) return []
  return voters.next === undefined ? [voters.current] : [voters.current, voters.next]
}

/** The size of what `encodeVoters` writes. */
export function votersBytes(voters: VoterSet | undefined): number {
  let bytes = 1
  for (const set of setsOf(voters)) {
    bytes += 1
    for (const { directoryId } of set) bytes += 8 + 2 + Buffer.byteLength(directoryId)
  }
  return bytes
}

export const hasVoters = (epochs: readonly EpochStart[]): boolean => epochs.some(({ voters }) => voters !== undefined)

/** Returns the voters of an epoch start, or undefined if it can inherit them from the previous one. */
function changedVoters(epochs: readonly EpochStart[], index: number): VoterSet | undefined {
  const { voters } = epochs[index]!
  return voters !== undefined && epochs[index - 1]?.voters?.equals(voters) === true ? undefined : voters
}

export function encodeEpochs(out: ByteWriter, epochs: readonly EpochStart[], withVoters: boolean): void {
  out.u32(epochs.length)
  for (const [index, { epoch, start }] of epochs.entries()) {
    out.i32(epoch)
    out.i64(start)
    if (withVoters) encodeVoters(out, changedVoters(epochs, index))
  }
}

export function decodeEpochs(input: ByteReader, withVoters: boolean): EpochStart[] {
  const epochs: EpochStart[] = []
  let inherited: Pick<EpochStart, 'voters'> = {}
  for (let n = input.u32(); n > 0; n--) {
    const entry = { epoch: asLeaderEpoch(input.i32()), start: asOffset(input.i64()) }
    if (withVoters) inherited = { ...inherited, ...decodeVoters(input) }
    epochs.push({ ...entry, ...inherited })
  }
  return epochs
}

/** An upper bound of the size of what `encodeEpochs` writes for the starts. */
export function epochsBytes(epochs: readonly EpochStart[]): number {
  const plain = (4 + 8) * epochs.length
  if (!hasVoters(epochs)) return plain
  return epochs.reduce((bytes, _, index) => bytes + votersBytes(changedVoters(epochs, index)), plain)
}
