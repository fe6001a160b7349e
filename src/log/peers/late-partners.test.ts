// Tests who is told that a partner is late, and how often (law R8.19).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import { Reader } from '#foundation/protocol/reader.ts'
import { encodeLatePartner, LatePartners } from './late-partners.ts'

const PEERS = { inCell: asNodeId(2), inGroup: asNodeId(3), quiet: asNodeId(4), down: asNodeId(5) }
const { inCell, inGroup, quiet, down } = PEERS

function reporter() {
  const time = new FakeClock()
  const ownStalls = { longestMs: 0, repeatedMs: 0 }
  const sent: { to: NodeId; frame: readonly Uint8Array[] }[] = []
  const probed: NodeId[] = []
  const late = new LatePartners(time, {
    peers: Object.values(PEERS),
    liveness: {
      isUp: (peer) => peer !== down,
      isQuiet: (peer) => peer === quiet,
      probe: (peer) => void probed.push(peer),
      ownStalls,
    },
    partners: { isInCell: (peer) => peer === inCell },
    send: (to, _lane, frame) => sent.push({ to, frame }) > 0,
  })
  /** The peers that were told since the last call. Each report must name `partner`. */
  const toldAbout = (partner: NodeId): NodeId[] => {
    for (const { frame } of sent) assert.deepEqual(frame, encodeLatePartner(partner))
    return sent.splice(0).map(({ to }) => to)
  }
  return { time, ownStalls, probed, late, toldAbout }
}

test('the quiet peers are told of any late partner', () => {
  const { late, toldAbout } = reporter()
  late.report(inGroup)
  assert.deepEqual(toldAbout(inGroup), [quiet])
})

test('the other partners are told of a late member of the cell, if they are up and know the frame', () => {
  const { late, toldAbout } = reporter()
  late.report(inCell)
  assert.deepEqual(toldAbout(inCell), [inGroup, quiet])
})

test('a partner that is late again within 2 s is reported when they have passed, and only once', () => {
  const { time, late, toldAbout } = reporter()
  const toldAfter = (ms: number): NodeId[] => {
    time.stall(ms)
    late.tick()
    return toldAbout(inGroup)
  }
  late.report(inGroup)
  assert.deepEqual(toldAfter(0), [quiet])
  late.report(inGroup)
  assert.deepEqual([toldAfter(1_999), toldAfter(1), toldAfter(2_000)], [[], [quiet], []])
  late.report(inGroup)
  assert.deepEqual(toldAbout(inGroup), [quiet])
})

test('a node that stalls repeatedly reports nothing, but one that was paused once does', () => {
  const { ownStalls, late, toldAbout } = reporter()
  Object.assign(ownStalls, { longestMs: 5_000, repeatedMs: 1_000 })
  late.report(inGroup)
  assert.deepEqual(toldAbout(inGroup), [])
  ownStalls.repeatedMs = 0
  late.report(inGroup)
  assert.deepEqual(toldAbout(inGroup), [quiet])
})

test('a node that gets a report probes the peer that it names', () => {
  const { late, probed } = reporter()
  late.receive(new Reader(Buffer.concat(encodeLatePartner(quiet)).subarray(1)))
  assert.deepEqual(probed, [quiet])
})
