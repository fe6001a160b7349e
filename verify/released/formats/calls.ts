// RPCs between nodes. Callers and handlers encode and decode the bodies internally, so both sides run here: a node of one build calls
// nodes of another. Controller RPCs have a separate codec, and are in `commands.ts`.

import { asLeaderEpoch, asLogId, asNodeId, asOffset, type LogId, type NodeId } from '#foundation/base/brand.ts'
import type { Timers } from '#foundation/env/env.ts'
import { FakeClock } from '#foundation/env/testing/fake-clock.ts'
import type { Rpc } from '#log/peers/rpc.ts'
import type { RaftGroup } from '#log/replication/group/group.ts'
import { ReplicaRepairer } from '#log/replication/loss/healing.ts'
import { LeaderTransfers, type LeaderTransferContext } from '#log/replication/leader/leader-transfers.ts'
import { LossAcceptance } from '#log/replication/loss/loss-acceptance.ts'
import type { RpcMethodId } from '#log/peers/methods.ts'
import { QuorumDescriber } from '#log/replication/leader/quorum.ts'
import { buildBatch } from '#foundation/records/build.ts'

export interface Conversation {
  readonly name: string
  readonly methods: readonly (keyof typeof RpcMethodId)[]
  /** Makes the calls as node 1, and resolves with their results. */
  ask(calls: Rpc): Promise<unknown>
  /** Registers the handlers of any other node. They pass each decoded request to `hear`. */
  serve(calls: Rpc, hear: (what: unknown) => void): void
  readonly heard: readonly unknown[]
  readonly learned: unknown
}

const LARGE = 2 ** 40 + 77
const [one, two, three, four] = [1, 2, 3, 2 ** 31 - 1].map(asNodeId) as [NodeId, NodeId, NodeId, NodeId]
const term = asLeaderEpoch(7)
const end = { epoch: term, offset: asOffset(LARGE) }
const voters = [one, two, three].map((nodeId) => ({ nodeId, directoryId: `directory ${nodeId}` }))

/** A stub replica with only the members that the code under test uses. */
const replica = (parts: object): RaftGroup => parts as RaftGroup

const TIMERS_MAX = 1_000

/** Timers that fire at once. Their number is limited, so that a retry loop that never succeeds still ends. */
function hurried(): Timers {
  let left = TIMERS_MAX
  const soon: Timers['soon'] = (callback) => {
    left -= 1
    if (left < 0) return { cancel: () => undefined }
    const immediate = setImmediate(callback)
    return { cancel: () => clearImmediate(immediate) }
  }
  return { after: (_, callback) => soon(callback), soon }
}

/** A node that leads no partition. Node 3 is the leader. */
const follower = (): Omit<LeaderTransferContext, 'calls'> => ({
  nodeId: one,
  clock: new FakeClock({ nowMs: 1_001_000 }),
  timers: hurried(),
  timing: { transferMs: 1_000 },
  leaderOf: () => ({ nodeId: three, epoch: term }),
  get: () => undefined,
  groups: () => [],
  isLeaderEligible: (node) => node === four,
  isDemoted: () => false,
})

const transfers: Conversation = {
  name: 'leaderships that move',
  methods: ['TRANSFER'],
  ask: async (calls) => {
    const asking = new LeaderTransfers({ ...follower(), calls })
    return [
      await asking.transfer(asLogId('elsewhere'), two),
      await asking.transfer(asLogId('here'), two),
      await asking.transfer(asLogId('here'), one),
      await asking.transfer(asLogId('here'), four),
    ]
  },
  serve: (calls, hear) => {
    const led = replica({
      raft: { role: 'leader', term, acceptsAppends: true },
      transfer: hear,
      followers: { isCaughtUp: () => true },
      voters: [...voters, { nodeId: four }],
    })
    const get = (id: LogId): RaftGroup | undefined => (id === 'here' ? led : undefined)
    void new LeaderTransfers({ ...follower(), nodeId: two, calls, get })
  },
  heard: [four],
  learned: ['not-leader', 'done', 'target-unfit', 'timed-out'],
}

const quorums: Conversation = {
  name: 'how far voters are',
  methods: ['QUORUM'],
  ask: async (calls) => {
    const asking = new QuorumDescriber({ ...follower(), calls })
    return [await asking.describe(asLogId('here')), await asking.describe(asLogId('elsewhere'))]
  },
  serve: (calls, hear) => {
    const led = replica({
      voters: voters.slice(0, 2),
      followers: { caughtUpMs: () => 400 },
      peers: { learners: [] },
      raft: {
        role: 'leader',
        term,
        commit: { offset: LARGE - 1 },
        end,
        followers: new Map([[one, { match: end, follows: true }]]),
      },
    })
    const get = (id: LogId): RaftGroup | undefined => {
      hear(id)
      return id === 'here' ? led : undefined
    }
    void new QuorumDescriber({ ...follower(), nodeId: two, calls, get })
  },
  heard: ['here', 'elsewhere'],
  learned: [
    {
      leader: 2,
      leaderEpoch: 7,
      highWatermark: LARGE - 1,
      voters: [
        { nodeId: 1, directoryId: 'directory 1', logEnd: LARGE, lastHeardMs: 1_001_000, caughtUpMs: 1_000_400 },
        { nodeId: 2, directoryId: 'directory 2', logEnd: LARGE, lastHeardMs: 1_001_000, caughtUpMs: 1_001_000 },
      ],
    },
    undefined,
  ],
}

const batch = buildBatch([{ key: null, value: Uint8Array.of(1), timestampMs: LARGE }])
const damage = { from: asOffset(LARGE), to: asOffset(LARGE + 10) }

/** The RPCs that repair a damaged replica: fetching a range, and a lost snapshot. */
const healings: Conversation = {
  name: 'healing',
  methods: ['FETCH_RANGE', 'SNAPSHOT'],
  ask: async (calls) => {
    const learned: unknown[] = []
    for (const id of ['patched', 'lacks a snapshot'].map(asLogId)) {
      await new Promise<void>((resolve) => {
        const sick = sickReplica(id, (what) => learned.push(what), resolve)
        const counted: Pick<Rpc, 'call' | 'handle'> = {
          handle: () => undefined,
          call: async (...asked) => {
            const answer = await calls.call(...asked)
            sick.needsSnapshot = false
            return answer
          },
        }
        const options = { env: { timers: hurried() }, calls: counted, ...REPAIRER_HOOKS }
        new ReplicaRepairer({ ...options, groupOf: () => replica(sick) }).heal(replica(sick))
      })
    }
    return learned
  },
  serve: (calls, hear) => {
    const followers = new Map([one, three].map((node) => [node, { answered: true, suspect: false, match: end }]))
    const voterSet = { has: () => true, hasQuorum: () => true }
    const groupOf = (id: LogId): RaftGroup =>
      replica({
        id,
        voters,
        raft: { role: 'leader', term, commit: end, followers, voters: voterSet },
        followers: { askedForRepair: () => undefined },
        sendSnapshot: (to: NodeId) => hear(['snapshot', id, to]),
        stored: {
          end: { offset: damage.to },
          tombstonesRemovedBelow: 5,
          read: ({ from, below }: { readonly from: number; readonly below: number }) => {
            hear([id, from, below])
            return Promise.resolve({ chunks: [batch] })
          },
        },
      })
    const options = { env: { timers: hurried() }, calls, ...REPAIRER_HOOKS }
    void new ReplicaRepairer({ ...options, groupOf })
  },
  heard: [
    ['patched', damage.from, damage.to],
    ['snapshot', 'lacks a snapshot', one],
  ],
  learned: [batch],
}

/** Release 0.8.0 asks for its peers' builds, and is told its own. */
const PEER_BUILDS = { buildOf: () => ({ levels: { min: 1, max: 36 }, lastCall: 43 }) }
const REPAIRER_HOOKS = { handOver: () => undefined, ...PEER_BUILDS, failed: () => undefined }

function sickReplica(id: LogId, learn: (what: unknown) => void, healed: () => void) {
  const stored = {
    logStart: asOffset(0),
    localStart: asOffset(0),
    tombstonesRemovedBelow: asOffset(0),
    damage: id === 'lacks a snapshot' ? undefined : damage,
    damagedRanges: [damage],
    repair: (bytes: Uint8Array) => {
      learn(bytes)
      Object.assign(stored, { damage: undefined })
      return Promise.resolve(damage.to)
    },
  }
  return {
    id,
    stored,
    voters,
    healed,
    repairChanged: healed,
    needsSnapshot: id === 'lacks a snapshot',
    raft: { role: 'follower', leader: two, logStart: asOffset(0), voters: { nodes: [] } },
  }
}

const stateOf = (node: NodeId) => ({ term, suspect: node !== one, led: false, end, torso: false })
/** Release 0.8.0 has `torso` for `isIncomplete`, and would send every enumerable property. */
const reportOf = (node: NodeId) => Object.defineProperty(stateOf(node), 'isIncomplete', { value: false })
const asSent = ({ isIncomplete, ...rest }: { readonly isIncomplete?: boolean } = {}) => ({
  torso: isIncomplete,
  ...rest,
})

/** The RPCs for accepting data loss. Node 1 is intact, and the other nodes have lost their data and have new disks. */
const losses: Conversation = {
  name: 'loss that is accepted',
  methods: ['LOSSES', 'ACCEPT_LOSS', 'ACCEPT_NEW_DISK'],
  ask: async (calls) => {
    const asking = lossAcceptance(one, calls, () => undefined)
    const groups = new Map([[asLogId('lost'), [one, two, three]]])
    const survey = await asking.look(groups)
    const states = [...survey.groups].map(([id, reports]) => [id, [...reports].map(([node, at]) => [node, asSent(at)])])
    return [{ ...survey, groups: states }, await asking.accept(groups), await asking.acceptNewDisk(two)]
  },
  serve: (calls, hear) => void lossAcceptance(two, calls, hear),
  heard: [['lost', 1_000_000], 'new disk'],
  learned: [
    { newDisks: [two, three], silent: [], groups: [['lost', [one, two, three].map((node) => [node, stateOf(node)])]] },
    [['lost', { kind: 'lost', clear: [two], term: 1_000_000 }]],
    true,
  ],
}

function lossAcceptance(nodeId: NodeId, calls: Rpc, hear: (what: unknown) => void): LossAcceptance {
  const isWhole = nodeId === one
  return new LossAcceptance({
    nodeId,
    calls,
    nodes: [one, two, three],
    ...PEER_BUILDS,
    flush: () => Promise.resolve(),
    random: { float: () => 0.25, below: () => 0, bytes: (count) => new Uint8Array(count) },
    formation: { lacksMajority: !isWhole, acceptLoss: () => hear('new disk') },
    groupOf: (id) =>
      replica({
        lossState: reportOf(nodeId),
        acceptLoss: ({ term: next }: { readonly term: number }) => {
          hear([id, next])
          return true
        },
      }),
  })
}

const failed: Conversation = {
  name: 'one that fails',
  methods: [],
  serve: () => undefined,
  heard: [],
  ask: (calls) => calls.call(two, 65_535, new Uint8Array(0), 1_000).catch(String),
  learned: 'CallError: no method 65535 here yet',
}

export const groupCalls: readonly Conversation[] = [transfers, quorums, healings, losses, failed]
