// Voters for tests. Node N has the directory id `dN`.

import { asNodeId } from '#foundation/base/brand.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'

export const testDirectoryIdOf = (node: number): string => `d${node}`

export const votersOf = (nodes: readonly number[]): Voter[] =>
  nodes.map((node) => ({ nodeId: asNodeId(node), directoryId: testDirectoryIdOf(node) }))

export const voterSetOf = (current: readonly number[], next?: readonly number[]): VoterSet =>
  new VoterSet(votersOf(current), next === undefined ? undefined : votersOf(next))

export const voterSetOfSize = (count: number): VoterSet => voterSetOf(Array.from({ length: count }, (_, i) => i + 1))
