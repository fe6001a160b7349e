// Samples of every controller command and its result. Field names are part of the wire format, and the compiler checks them against
// the current commands.

import assert from 'node:assert/strict'
import { asLeaderEpoch, asLogId, asNodeId, asOffset } from '#foundation/base/brand.ts'
import {
  decodeCommandResponse,
  decodeCommandCall,
  encodeCommandResponse,
  encodeCommandCall,
} from '#kafka/controller/call-codec.ts'
import { type CommandName, COMMANDS } from '#kafka/controller/command-table.ts'
import { COMMAND_OK, commandError } from '#kafka/controller/commands.ts'
import { PROTECTION_KEPT } from '#kafka/controller/topic-rules/protection.ts'
import type { MemberChange } from '#kafka/controller/members/member-commands.ts'
import type { json } from '#foundation/protocol/json.ts'
import { commands as firstCommands, type Exchange } from '../formats/commands.ts'
import { encodeAndCheckRoundTrip, type WireMessageSample } from './sample.ts'

type LaterCommand = Exclude<CommandName, keyof typeof firstCommands>

const LARGE = 2 ** 40 + 77
const [nodeId, log, epoch] = [asNodeId(4), asLogId('t-0'), asLeaderEpoch(3)]
const offset = asOffset(LARGE)
const results = [COMMAND_OK, commandError('INVALID_REQUEST', 'refused')]
const validateOnly = { validateOnly: true }
const rule = {
  resourceType: 2,
  resourceName: 't',
  patternType: 3,
  principal: 'User:alice',
  host: '*',
  operation: 4,
  permission: 3,
}
const alice = { type: 'User', name: 'alice' }
const parties = { owner: alice, requester: { ...alice, name: 'bob' }, renewers: [alice] }
const token = { id: 'k', ...parties, madeMs: 1, expiresMs: 2, endsMs: LARGE }
const credential = { iterations: 4096, salt: 'AQ==', storedKey: 'Ag==', serverKey: 'Aw==' }
const tiered = { manifest: 'm2', start: asOffset(1), end: { epoch, offset }, segments: 2, bytes: 9 }
const icebergClaim = { topicId: 't', tableId: 'i', generation: 1 }
const icebergReport = {
  problem: { isStopped: true, kind: 'k', message: 'm', remedy: 'r' },
  undecodableRecords: 2,
  gaps: [{ partition: 3, from: 4, to: 5 }],
  gapCount: 6,
  missedOffsets: 7,
  externalLocation: 'l',
}
const linkedPartition = {
  index: 7,
  end: 9,
  copiedEnd: 8,
  sourceEnd: 10,
  missed: 11,
  mayLackTombstones: true,
  stopped: 'é',
  epochs: [{ epoch: 12, startOffset: 13 }],
  anchor: { offset: 14, crc: 15, recordCount: 16 },
}

const memberChanges: { readonly [Kind in MemberChange['kind']]: MemberChange & { kind: Kind } } = {
  join: {
    kind: 'join',
    nodeId: null,
    directoryId: 'd',
    raft: 'a:1',
    machine: null,
    levels: { min: 1, max: 12 },
    listenerNames: ['SSL'],
    usedIds: [asNodeId(1)],
  },
  leave: { kind: 'leave', nodeId, validateOnly: true },
  stay: { kind: 'stay', nodeId },
  remove: { kind: 'remove', nodeId },
  setMachine: { kind: 'setMachine', nodeId, machine: 'm' },
}

const laterCommands: { readonly [Name in LaterCommand]: readonly Exchange<Name>[] } = {
  updateFeatures: [[[[{ feature: 'chronik.version', maxVersionLevel: 14, upgradeType: 1 }], validateOnly], COMMAND_OK]],
  reserveEra: [[[2], { ...COMMAND_OK, era: 3 }]],
  changeMember: Object.values(memberChanges).map((change) => [[change], { ...COMMAND_OK, nodeId }]),
  alterUsers: [
    [
      [
        [
          { user: 'alice', mechanism: 1, credential },
          { user: 'alice', mechanism: 2, credential: null },
        ],
        { firstOnly: true },
      ],
      [{ ...COMMAND_OK, user: 'alice' }],
    ],
  ],
  createAccessRules: [[[[rule]], results]],
  deleteAccessRules: [[[[{ ...rule, host: null }]], [{ ...COMMAND_OK, rules: [rule] }]]],
  createToken: [[[{ ...parties, lifetimeMs: LARGE }], { ...COMMAND_OK, token }]],
  changeToken: (['renew', 'expire'] as const).map((change) => [
    [{ id: 'k', by: alice, change, afterMs: -1 }],
    { ...COMMAND_OK, token },
  ]),
  dropExpiredTokens: [[[], COMMAND_OK]],
  revokeUser: [
    [
      [{ user: 'alice', by: 'User:bob' }],
      { ...COMMAND_OK, revoked: { notBeforeMs: LARGE, hadPassword: true, delegationTokens: 2 } },
    ],
    [[{ user: 'alice', by: 'User:bob', notBeforeMs: LARGE }], { ...COMMAND_OK, revoked: null }],
  ],
  reinstateUser: [[['alice'], COMMAND_OK]],
  endSession: [[[{ owner: 'o', id: 's', expiresMs: LARGE }], COMMAND_OK]],
  rememberDeniedGroups: [[[{ user: 'alice', groups: ['g'], issuedMs: LARGE }], COMMAND_OK]],
  setWebhook: [[[{ topic: 't', secret: 's', by: 'User:admin', scheme: 'stripe' }], COMMAND_OK]],
  rotateWebhook: [[[{ topic: 't', secret: 's', by: 'User:admin', overlapMs: 1000 }], COMMAND_OK]],
  pinWebhookParameters: [[[{ topic: 't', parameters: 'keyPointer=/id' }], COMMAND_OK]],
  removeWebhook: [[[{ topic: 't', onlyPrevious: true }], COMMAND_OK]],
  alterClientQuotas: [
    [
      [
        [
          {
            entity: { user: 'alice', 'client-id': null },
            changes: [{ name: 'request_percentage', value: 12.5, remove: false }],
          },
        ],
        validateOnly,
      ],
      results,
    ],
  ],
  alterReassignments: [
    [
      [
        [
          { topic: 't', partition: 0, replicas: [4, 1] },
          { topic: 't', partition: 1, replicas: null },
        ],
        { allowReplicationFactorChange: false, validateOnly: true },
      ],
      results,
    ],
  ],
  reportConfigurations: [
    [[[{ epoch, startOffset: offset, voters: [{ nodeId, directoryId: 'd' }], logId: log, stepId: 12 }]], results],
  ],
  changeTiers: [
    [
      [
        [
          { log, epoch, before: 'm1', to: { ...tiered, endedAt: offset }, former: 'm0' },
          { log, epoch, before: null, to: null },
        ],
      ],
      results,
    ],
  ],
  changeBucketLease: [[[{ replaces: 'a', generation: 2, id: 'b' }], COMMAND_OK]],
  renewIcebergLease: [[[{ writerId: 'w', leaseMs: 1 }], COMMAND_OK]],
  changeWarehouseLease: [[[{ replaces: 'a', generation: 2, id: 'b' }], COMMAND_OK]],
  claimIcebergTable: [[[{ writerId: 'w', topicId: 't', generation: 1, catalog: 'c' }], COMMAND_OK]],
  commitIcebergTable: [
    [[{ ...icebergClaim, replaces: 'a', metadata: 'b', offsets: [{ partition: 2, offset: 3 }] }], COMMAND_OK],
  ],
  reportIcebergTable: [[[{ ...icebergClaim, report: icebergReport }], COMMAND_OK]],
  releaseIcebergTable: [[[icebergClaim], COMMAND_OK]],
  dropIcebergTable: [[[{ topicId: 't', tableId: 'i' }], COMMAND_OK]],
  alterLinks: [
    [
      [
        [
          {
            action: 6,
            name: 'a',
            topicId: 't',
            generation: 1,
            sequence: 2,
            sourceClusterId: 'c',
            sourceTopicId: 's',
            partitionCount: 3,
            replicationFactor: 4,
            configs: [{ name: 'n', value: 'v' }],
            leaseMs: 5,
            lagMs: 6,
            partitions: [linkedPartition],
          },
        ],
      ],
      results,
    ],
  ],
}

export const exchanges = [
  ...Object.entries(firstCommands).map(([name, exchange]) => [name, [exchange]]),
  ...Object.entries(laterCommands),
] as [CommandName, readonly Exchange<CommandName>[]][]

function sampleOf(name: CommandName, some: readonly Exchange<CommandName>[]): WireMessageSample {
  return () =>
    some.flatMap(([args, result]) => {
      assertChecked(COMMANDS[name].args, args)
      assertChecked(COMMANDS[name].result, result)
      return [
        encodeAndCheckRoundTrip({ name, args }, encodeCommandCall, decodeCommandCall),
        encodeAndCheckRoundTrip({ result, offset: LARGE }, encodeCommandResponse, decodeCommandResponse),
      ]
    })
}

/** Asserts that the type accepts the sample, and rejects it if any one part has a wrong type. */
function assertChecked(type: json.Type, sample: unknown): void {
  assert.equal(type(sample), undefined)
  for (const wrong of withOneWrongPart(sample)) assert.ok(type(wrong), `accepts ${JSON.stringify(wrong)}`)
}

function* withOneWrongPart(value: unknown): Generator {
  yield typeof value === 'boolean' ? 0 : false
  if (typeof value !== 'object' || value === null) return
  for (const [key, part] of Object.entries(value)) {
    for (const wrong of withOneWrongPart(part)) yield Object.assign(structuredClone(value), { [key]: wrong })
  }
}

const ledger = { resourceType: 2, resourceName: 'ledger' }
const deletedProtection = { name: 'chronik.deletion.protection', configOperation: 1, value: null }
/** The broker recognizes the result by its message, so the fixture pins that too. */
const keptProtection: Exchange<'incrementalAlterConfigs'> = [
  [[{ ...ledger, configs: [deletedProtection], keepsProtection: true }], { validateOnly: false }],
  [{ ...COMMAND_OK, errorMessage: PROTECTION_KEPT, ...ledger }],
]

export const commandSamples = [
  ...exchanges.map(([name, some]) => [`command ${name}`, sampleOf(name, some)] as const),
  [
    'command incrementalAlterConfigs that keeps a protection',
    sampleOf('incrementalAlterConfigs', [keptProtection]),
  ] as const,
  [
    'command changeMember that joins a machine',
    sampleOf('changeMember', [[[{ ...memberChanges.join, joinsWith: 15 }], { ...COMMAND_OK, nodeId }]]),
  ] as const,
]
