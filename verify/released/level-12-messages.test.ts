// Messages between nodes as builds of feature level 12 send them. These bytes never change.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { NodeClusterProbe } from '../../src/admin/scaling/cluster-probe.ts'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '../../src/base/brand.ts'
import type { CallHandler } from '../../src/cluster/rpc.ts'
import {
  decodeMessage,
  encodeMessage,
  type Hello,
} from '../../src/cluster/transport/handshake-messages.ts'
import {
  type CommandName,
  decodeAnswer,
  decodeCall,
  encodeAnswer,
  encodeCall,
} from '../../src/controller/call-codec.ts'
import type { ControllerCommands } from '../../src/controller/commands.ts'
import { Simulation } from '../../src/env/sim/simulation.ts'
import type { ReplicatedLog } from '../../src/replicated/replicated-log.ts'

const [one, four] = [asNodeId(1), asNodeId(4)]
const logId = asLogId('t-0')
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString()

test('the hello of a joining node', () => {
  const hello: Hello = {
    ...{ kind: 'hello', lane: 'member', hasSecret: true, to: asNodeId(0) },
    from: { nodeId: asNodeId(0), directoryId: 'd', bootId: 'b' },
    nonce: new Uint8Array(32).fill(7),
  }
  const hex =
    '4348524e00020100002e030100000000000000000164016207070707070707070707070707070707070707070707070707070707070707079e07f7db'
  assert.equal(Buffer.from(encodeMessage(hello)).toString('hex'), hex)
  assert.partialDeepStrictEqual(decodeMessage(new Uint8Array(Buffer.from(hex, 'hex'))), {
    message: hello,
  })
})

test('DISK_USAGE', async () => {
  const simulation = new Simulation(1)
  const { disk, timers } = simulation.host('node').boot()
  Object.assign(disk, { freeBytes: async () => 30, sizeBytes: async () => 100 })
  const handlers = new Map<number, CallHandler>()
  const sent: string[] = []
  const probe = new NodeClusterProbe({
    ...{ env: { disk, timers }, dataDir: '/', knowsMethod: () => true, isTrusted: () => true },
    host: {
      ...{ nodeId: one, isUp: () => true, isFit: () => true },
      get: (id) => (id === logId ? ({ bytes: 7 } as ReplicatedLog) : undefined),
      leaderOf: () => ({ nodeId: four, epoch: asLeaderEpoch(1) }),
    },
    calls: {
      handle: (method, handler) => void handlers.set(method, handler),
      call: async (_, method, body) => {
        const response = await handlers.get(method)!(one, body)
        sent.push(`${method} ${text(body)} ${text(response)}`)
        return response
      },
    },
  })
  assert.deepEqual(await probe.diskOf(four), { freeBytes: 30, totalBytes: 100 })
  assert.deepEqual(await probe.sizesOf([logId, asLogId('t-1')]), new Map([[logId, 7]]))
  assert.deepEqual(sent, [
    '23 {"logs":[],"disk":true} {"bytes":[],"disk":{"freeBytes":30,"totalBytes":100}}',
    '23 {"logs":["t-0","t-1"],"disk":false} {"bytes":[7,null],"disk":null}',
  ])
})

/** The field names are the format, so the compiler ties these arguments to today's commands. */
function assertCall<Name extends CommandName>(
  name: Name,
  args: Parameters<ControllerCommands[Name]>,
  json: string,
): void {
  const call = `{"version":1,"name":"${name}","args":${json}}`
  assert.equal(text(encodeCall({ name, args })), call)
  assert.deepEqual(decodeCall(Buffer.from(call)), { name, args })
}

test('the controller commands that move partitions', () => {
  assertCall(
    'alterReassignments',
    [
      [
        { topic: 't', partition: 0, replicas: [4, 1] },
        { topic: 't', partition: 1, replicas: null },
      ],
      { allowReplicationFactorChange: false, validateOnly: true },
    ],
    '[[{"topic":"t","partition":0,"replicas":[4,1]},{"topic":"t","partition":1,"replicas":null}],' +
      '{"allowReplicationFactorChange":false,"validateOnly":true}]',
  )
  assertCall(
    'reportConfigurations',
    [
      [
        {
          epoch: asLeaderEpoch(3),
          startOffset: asOffset(9),
          voters: [{ nodeId: four, directoryId: 'd' }],
          logId,
          stepId: 12,
        },
      ],
    ],
    '[[{"epoch":3,"startOffset":9,"voters":[{"nodeId":4,"directoryId":"d"}],"logId":"t-0","stepId":12}]]',
  )
})

test('the controller command that changes members', () => {
  assertCall(
    'changeMember',
    [
      {
        kind: 'join',
        nodeId: null,
        directoryId: 'd',
        raft: 'a:1',
        machine: null,
        levels: { min: 1, max: 12 },
        listenerNames: ['SSL'],
        usedIds: [one],
      },
    ],
    '[{"kind":"join","nodeId":null,"directoryId":"d","raft":"a:1","machine":null,' +
      '"levels":{"min":1,"max":12},"listenerNames":["SSL"],"usedIds":[1]}]',
  )
  assertCall(
    'changeMember',
    [{ kind: 'leave', nodeId: four, validateOnly: true }],
    '[{"kind":"leave","nodeId":4,"validateOnly":true}]',
  )
  assertCall('changeMember', [{ kind: 'stay', nodeId: four }], '[{"kind":"stay","nodeId":4}]')
  assertCall('changeMember', [{ kind: 'remove', nodeId: four }], '[{"kind":"remove","nodeId":4}]')
  assertCall(
    'changeMember',
    [{ kind: 'setMachine', nodeId: four, machine: 'm' }],
    '[{"kind":"setMachine","nodeId":4,"machine":"m"}]',
  )
  const result: Awaited<ReturnType<ControllerCommands['changeMember']>> = {
    errorCode: 0,
    errorMessage: null,
    nodeId: four,
  }
  const json = '{"version":1,"result":{"errorCode":0,"errorMessage":null,"nodeId":4},"offset":5}'
  assert.equal(text(encodeAnswer({ result, offset: 5 })), json)
  assert.deepEqual(decodeAnswer(Buffer.from(json)), { result, offset: 5 })
})
