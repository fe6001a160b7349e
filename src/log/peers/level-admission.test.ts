import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import { ProtocolError } from '#foundation/protocol/errors.ts'
import { FrameKind } from './frame-kinds.ts'
import { LevelAdmission, newBootId } from './level-admission.ts'

const PEER = asNodeId(2)
const processOf = (bootId: string) => ({ nodeId: PEER, directoryId: 'd', bootId })
const naming = (max: number) => processOf(newBootId(new Prng('boot'), { min: 1, max }))
const SILENT = processOf('names no level')
const buildWith = (max: number) => ({ levels: { min: 1, max }, version: '0.x' })

function openAdmission() {
  const events: string[] = []
  const admission: LevelAdmission = new LevelAdmission({
    levels: { min: 36, max: 37 },
    onAdmitted: () => events.push('admitted'),
    disconnect: (peer) => {
      admission.peerDisconnected(peer)
      events.push('disconnected')
    },
  })
  const receive = (kind: keyof typeof FrameKind): void =>
    admission.hold(PEER, Uint8Array.of(FrameKind[kind]), () => events.push(kind))
  return { admission, events, receive }
}

test('a process that names its level is judged in the handshake', () => {
  const { admission, events } = openAdmission()
  assert.match(admission.checkHandshake(naming(35))!, /node 2 .* lacks feature level 36/)
  assert.equal(admission.checkHandshake(naming(36)), undefined)
  admission.peerConnected(naming(36))
  assert.deepEqual([events, admission.isWaiting(PEER), admission.refusalOf()], [['admitted'], false, undefined])
})

test('the frames of any other process wait for its build, and keep their order', () => {
  const { admission, events, receive } = openAdmission()
  admission.peerConnected(SILENT)
  for (const kind of ['CALL', 'FORMATION', 'GROUP', 'LIVENESS', 'ANSWER'] as const) receive(kind)
  admission.onBuild(PEER, buildWith(36))
  assert.deepEqual(events, ['FORMATION', 'ANSWER', 'admitted', 'CALL', 'GROUP', 'LIVENESS'])
})

test('a build that lacks the level or the RPC is refused for as long as its process runs', () => {
  for (const build of [buildWith(35), undefined]) {
    const { admission, events, receive } = openAdmission()
    admission.peerConnected(SILENT)
    receive('GROUP')
    admission.onBuild(PEER, build)
    assert.deepEqual([events, admission.olderPeers], [['disconnected'], []])
    assert.match(admission.checkHandshake(SILENT)!, /lacks feature level 36/)
    assert.equal(admission.checkHandshake(processOf('its successor')), undefined)
  }
})

test('a peer counts as older after it has disconnected, until a newer process connects', () => {
  const { admission } = openAdmission()
  admission.peerConnected(SILENT)
  admission.onBuild(PEER, buildWith(36))
  admission.peerDisconnected(PEER)
  assert.deepEqual(admission.olderPeers, [PEER])
  admission.peerConnected(naming(37))
  assert.deepEqual(admission.olderPeers, [])
})

test('too many held frames, or a malformed one, end the session', () => {
  const { admission, events, receive } = openAdmission()
  admission.peerConnected(SILENT)
  for (let count = 0; count <= 1_024; count++) receive('GROUP')
  admission.peerConnected(SILENT)
  admission.hold(PEER, Uint8Array.of(99), () => {
    throw new ProtocolError('an unknown kind')
  })
  receive('GROUP')
  admission.onBuild(PEER, buildWith(36))
  assert.deepEqual(events, ['disconnected', 'admitted', 'disconnected'])
})
