// Tests in which intervals a peer gets a heartbeat, and when a quiet one needs a probe (laws R8.18 and R8.19).

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import type { QuietPolicy } from './liveness-options.ts'
import { needsProbe, paceInterval } from './pacing.ts'
import { type LocalHeartbeatState, PeerHeartbeatState } from './peer.ts'
import { VersionedList } from './versioned-list.ts'

const TEN = [1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
const OWN: LocalHeartbeatState = {
  bootId: 'ours',
  claims: new VersionedList(),
  status: { version: 0, bytes: new Uint8Array() },
  round: 0,
}
const NEW_STATUS = { ...OWN, status: { version: 1, bytes: Uint8Array.of(1) } }
const NO_PARTNER: QuietPolicy = { mayBeQuiet: () => true, isAwaited: () => false, onLate: () => {} }
const PARTNER = { ...NO_PARTNER, mayBeQuiet: () => false }

/** A connected peer that last replied at time 0. */
function peerThatIs(state: 'down' | 'watched' | 'quiet'): PeerHeartbeatState {
  const peer = new PeerHeartbeatState(asNodeId(2))
  peer.connect('theirs', 1)
  peer.up = state !== 'down'
  peer.pairing.quiet.sent = peer.pairing.quiet.received = state === 'quiet'
  return peer
}

/** Returns those of the next ten intervals in which the peer gets a heartbeat. */
const heartbeatsTo = (peer: PeerHeartbeatState, policy: QuietPolicy, { own = OWN, skipsIdle = false } = {}): number[] =>
  TEN.filter((i) => paceInterval(peer, { own, nowMs: 100 * i, skipsIdle }, policy) !== undefined)

test('a peer that is down is called in every interval if it is a partner, and else in every fifth', () => {
  assert.deepEqual(heartbeatsTo(peerThatIs('down'), PARTNER), TEN)
  assert.deepEqual(heartbeatsTo(peerThatIs('down'), NO_PARTNER), [5, 10])
  assert.deepEqual(heartbeatsTo(peerThatIs('watched'), NO_PARTNER), TEN)
})

test('a heartbeat is skipped only if there is nothing to send, and the peer has replied within three intervals', () => {
  assert.deepEqual(heartbeatsTo(peerThatIs('watched'), PARTNER, { skipsIdle: true }), TEN.slice(3))
  assert.deepEqual(heartbeatsTo(peerThatIs('watched'), PARTNER, { skipsIdle: true, own: NEW_STATUS }), TEN)
})

test('a quiet peer gets a new status in the next interval', () => {
  assert.deepEqual(heartbeatsTo(peerThatIs('quiet'), NO_PARTNER), [])
  assert.equal(heartbeatsTo(peerThatIs('quiet'), NO_PARTNER, { own: NEW_STATUS })[0], 1)
})

test('a quiet peer is probed for a call only if that is pending in two intervals in a row', () => {
  const probesIfAwaitedIn = (...intervals: number[]): number[] => {
    let interval = 0
    return heartbeatsTo(peerThatIs('quiet'), { ...NO_PARTNER, isAwaited: () => intervals.includes(++interval) })
  }
  assert.deepEqual(probesIfAwaitedIn(4, 6), [])
  assert.deepEqual(probesIfAwaitedIn(4, 5), [5])
})

test('only a quiet peer needs a probe, and not if it has just replied or already owes a reply', () => {
  const peer = peerThatIs('quiet')
  assert.deepEqual([needsProbe(peer, 199), needsProbe(peer, 200)], [false, true])
  peer.didSend(peer.compose(OWN, true, true))
  assert.deepEqual([peer.isQuiet, needsProbe(peer, 200)], [true, false])
  assert.equal(needsProbe(peerThatIs('watched'), 200), false)
})
