import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { RawRpcHandler, RpcTransport } from '#log/peers/rpc.ts'
import { asNodeId } from '#foundation/base/brand.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { HOLD_MS_MAX } from './cut-holds.ts'
import { CLOSE_CUT_RPC, HOLD_RPC, type CloseCutRequest } from './rpc/messages.ts'
import { coordinatorRig } from './testing/coordinator-rig.ts'

/** A coordinator that another node asks for holds. */
async function holdRig() {
  const handlers = new Map<string, RawRpcHandler>()
  const calls: RpcTransport = {
    handle: (method, handler, kind) => void handlers.set(`${method} ${kind}`, handler),
    call: async (from, method, body) => handlers.get(`${method} ${body[0]}`)!(from, body),
  }
  const rig = await coordinatorRig({}, calls)
  const hold = async (holdMs: number) =>
    (await rig.now(HOLD_RPC.rpc.call(calls, asNodeId(2), { items: [{ partitions: [0], holdMs }] }, 1))).items[0]!
  const close = async (held: CloseCutRequest) =>
    (await rig.now(CLOSE_CUT_RPC.rpc.call(calls, asNodeId(2), { items: [held] }, 1))).items[0]!.errorCode
  return { ...rig, hold, close }
}

test('a hold delays the markers of a commit, but neither its response nor an abort', async () => {
  const { a, begin, commit, now, hold, close, coordinator } = await holdRig()
  const held = await hold(100)
  await now(coordinator.end('t', { ...(await begin(['a'])), committed: false, clientVersion: 0 }, 0))
  assert.equal((await now(commit(await begin(['a'])))).errorCode, ErrorCode.NONE)
  assert.equal(a.markers.length, 1)
  assert.equal(await close(held), ErrorCode.NONE)
  assert.equal(a.markers.length, 2)
})

test('a hold expires, and later holds do not prolong it', async () => {
  const { a, begin, commit, now, hold, close, time } = await holdRig()
  const held = await hold(2 ** 31 - 1)
  await now(commit(await begin(['a'])))
  await time.advance(HOLD_MS_MAX - 1)
  await hold(100)
  assert.equal(a.markers.length, 0)
  await time.advance(1)
  assert.equal(a.markers.length, 1)
  assert.equal(await close(held), ErrorCode.INVALID_TXN_STATE)
})

test('a hold is valid only in its own epoch', async () => {
  const { log, hold, close, time } = await holdRig()
  const held = await hold(100)
  log.loseLeadership()
  assert.equal((await hold(100)).errorCode, ErrorCode.NOT_COORDINATOR)
  log.lead()
  await time.advance(0)
  assert.equal(await close(held), ErrorCode.NOT_COORDINATOR)
  assert.equal(await close({ ...held, holdId: (await hold(100)).holdId }), ErrorCode.INVALID_TXN_STATE)
})
