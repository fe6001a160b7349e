// Tests two connected nodes: leader eligibility, RPCs and frames between them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { asNodeId } from '#foundation/base/brand.ts'
import { SUPPORTED_FEATURE_LEVELS, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Env } from '#foundation/env/env.ts'
import { NetError } from '#foundation/env/network.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { CallError } from './rpc.ts'
import { ClusterNode } from './cluster-node.ts'
import type { ClusterHandlers } from './cluster-node-options.ts'
import { ClusterFormation } from './formation.ts'
import { encodeFormationStatus, FORMATION_STATUS_VERSION } from './formation-status.ts'
import { HISTORY_RPC } from './history/history-messages.ts'
import { HistoryStore } from './history/history-store.ts'
import type { RollbackGuardSetup } from './history/rollback-guard.ts'
import { hostName, RAFT_PORT, SECRET } from './transport/testing/sim-node.ts'
import type { PeerAddress } from './transport/transport.ts'

const [ONE, TWO] = [asNodeId(1), asNodeId(2)]
const ADDRESSES: readonly PeerAddress[] = [ONE, TWO].map((nodeId) => ({
  nodeId,
  host: hostName(nodeId),
  port: RAFT_PORT,
}))
const FRAME_BYTES_MAX = 8 << 20
/** The frame kind that the replication layer recognizes in these tests. */
const KNOWN_KIND = 200
const METHOD = 99

class Member {
  readonly cluster: ClusterNode
  readonly env: Env
  /** Maps a lost directory to the directory that replaced it. */
  readonly replaced = new Map<string, string>()
  readonly frames: string[] = []
  replicas = 0
  readonly store
  readonly #others: readonly PeerAddress[]

  constructor(simulation: Simulation, index: number, levels: FeatureLevelRange) {
    const nodeId = asNodeId(index)
    this.env = simulation.host(hostName(index)).boot()
    this.#others = ADDRESSES.filter((address) => address.nodeId !== nodeId)
    this.store = {
      directoryId: `d${index}`,
      advertisedId: `d${index}`,
      replacedDirectories: {
        all: [],
        current: (voter: string) => this.replaced.get(voter) ?? voter,
        accept: (): Promise<void> => Promise.resolve(),
      },
      levelAge: { ms: 0, persistIfDue: () => Promise.resolve() },
      level: levels.max,
      suspect: false,
      full: false,
      probe: () => Promise.resolve(),
      stats: () => ({ journalBytes: 0, tailCacheBytes: 0, openFiles: 0, syncs: 0, freeBytes: 0 }),
    }
    const peers = this.#others.map((address) => address.nodeId)
    this.cluster = new ClusterNode({ env: this.env, nodeId, store: this.store, peers, levels })
    this.cluster.calls.handle(METHOD, (from) => Promise.resolve(Uint8Array.of(from)))
  }

  join(rollbacks?: RollbackGuardSetup): Promise<void> {
    const handlers: ClusterHandlers = {
      onPeerUp: () => {},
      onPeerDown: () => {},
      onDrain: () => {},
      onFrame: ({ nodeId }, kind, reader) => {
        this.frames.push(`${nodeId} ${kind} ${reader.rest().length}`)
        return kind === KNOWN_KIND
      },
      onFit: () => {},
      groupPeers: () => [],
      replicaCount: () => this.replicas,
      hasReportedOn: () => true,
      onHandOver: () => {},
      onClaim: () => {},
      onClaimGone: () => {},
      onHigherEpoch: () => {},
      epochOf: () => undefined,
    }
    return this.cluster.join({
      env: this.env,
      timing: { heartbeatMs: 100, electionTimeoutMs: 1_000 },
      listen: { host: hostName(this.cluster.nodeId), port: RAFT_PORT },
      peers: this.#others,
      secret: SECRET,
      encryption: 'preferred',
      frameBytesMax: FRAME_BYTES_MAX,
      handlers,
      ...(rollbacks === undefined ? {} : { rollbacks }),
    })
  }

  /** Returns the results of `isLeaderEligible`, `takesReplicas` and `mayLead` for `node`, in that order. */
  says(node: typeof ONE): boolean[] {
    const { cluster } = this
    return [cluster.isLeaderEligible(node), cluster.takesReplicas(node), cluster.mayLead(node)]
  }
}

/** Starts two nodes and gives them time to connect. */
async function twoNodes(before: (one: Member) => void = () => {}) {
  const simulation = new Simulation(1)
  const one = new Member(simulation, 1, { min: 1, max: 2 })
  const two = new Member(simulation, 2, { min: 1, max: 3 })
  before(one)
  await simulation.settle(Promise.all([one.join(), two.join()]))
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms })
  await pass(1_000)
  return { simulation, one, two, pass }
}

test("a peer's build, and whether its connections are encrypted, are known while it is connected", async () => {
  const { simulation, one, pass } = await twoNodes()
  const { cluster } = one
  assert.deepEqual(cluster.buildOf(ONE)?.levels, { min: 1, max: 2 })
  assert.deepEqual(cluster.buildOf(TWO)?.levels, { min: 1, max: 3 })
  assert.equal(cluster.encryptsWith(TWO), true)
  simulation.host(hostName(2)).kill()
  await pass(100)
  assert.equal(cluster.buildOf(TWO), undefined)
  assert.equal(cluster.encryptsWith(TWO), undefined)
})

test('no frame passes to or from an earlier version before it has reported that it has the oldest level', async () => {
  for (const max of [1, 2]) {
    const simulation = new Simulation(1)
    const one = new Member(simulation, 1, { min: 2, max: 3 })
    const two = new Member(simulation, 2, { min: 1, max })
    Object.assign(two.cluster, { bootId: 'without-level' })
    await simulation.settle(Promise.all([one.join(), two.join()]))
    const frame = [Uint8Array.of(KNOWN_KIND)]
    let sent = 0
    while (simulation.nowMs < 200) {
      await simulation.run({ untilMs: simulation.nowMs + 0.1 })
      if (!one.cluster.admission.isWaiting(TWO)) continue
      assert.deepEqual([one.cluster.send(TWO, 'control', frame), one.cluster.queueTo(TWO, 'data')], [false, undefined])
      if (two.cluster.send(ONE, 'control', frame)) sent++
    }
    assert.ok(sent > 0)
    const isAdmitted = max === 2
    assert.equal(one.frames.length, isAdmitted ? sent : 0)
    assert.equal(one.cluster.queueTo(TWO, 'data') !== undefined, isAdmitted)
  }
})

test("a node's stop signal is forgotten when it restarts", async () => {
  const { simulation, one, two, pass } = await twoNodes()
  two.cluster.stopOrder.begin()
  await simulation.settle(one.cluster.stopOrder.exchange())
  assert.ok(one.cluster.stopOrder.isStopRequested(TWO))
  assert.equal(one.cluster.stopOrder.reaches(TWO, ONE), true)
  simulation.host(hostName(2)).kill()
  await simulation.settle(new Member(simulation, 2, { min: 1, max: 3 }).join())
  await pass(2_000)
  assert.ok(!one.cluster.stopOrder.isStopRequested(TWO))
})

test('R8.20: a node announces the findings of its health report only where peers may be quiet', async (t) => {
  const { one, two, pass } = await twoNodes()
  const state = { isLarge: false, hasFindings: false }
  t.mock.getter(two.cluster.partners, 'isLarge', () => state.isLarge)
  two.cluster.setHealthPolicy({ isDemoted: () => false, onPeerDown: () => {}, hasFindings: () => state.hasFindings })
  const isAnnounced = async (next: typeof state): Promise<boolean> => {
    Object.assign(state, next)
    await pass(500)
    return one.cluster.hasFindings(TWO)
  }
  assert.equal(await isAnnounced({ isLarge: false, hasFindings: true }), false)
  assert.equal(await isAnnounced({ isLarge: true, hasFindings: true }), true)
  assert.equal(await isAnnounced({ isLarge: true, hasFindings: false }), false)
})

test('R8, R5: a node may lead if it is up, has disk space and is not suspect', async () => {
  const { simulation, one, two, pass } = await twoNodes()
  const good = [true, true, true]
  const changes = [
    [{ full: true, suspect: false }, [false, true, false]],
    [{ full: false, suspect: true }, [true, false, false]],
    [{ full: false, suspect: false }, good],
  ] as const
  for (const changed of [one, two]) {
    for (const [change, expected] of changes) {
      Object.assign(changed.store, change)
      await pass(1_000)
      for (const node of [one, two]) {
        assert.deepEqual(node.says(ONE), changed === one ? expected : good)
        assert.deepEqual(node.says(TWO), changed === two ? expected : good)
        assert.equal(node.cluster.fullPeers.size, change.full && node !== changed ? 1 : 0)
      }
    }
  }
  simulation.host(hostName(2)).kill()
  await pass(100)
  assert.deepEqual([one.says(ONE), one.says(TWO)], [good, [false, false, false]])
})

test('R15: a silent peer is only doubted, but one whose port refuses connections is down', async () => {
  const { simulation, one, pass } = await twoNodes()
  const { cluster } = one
  const view = () => [cluster.isUp(TWO), cluster.refusesConnections(TWO), cluster.doubts.doubtOf(TWO)]
  simulation.network.partition([[hostName(1)], [hostName(2)]])
  await pass(2_000)
  assert.deepEqual(view(), [false, false, 'recent'])
  simulation.network.heal()
  simulation.host(hostName(2)).kill()
  await pass(5_000)
  assert.deepEqual(view(), [false, true, undefined])
})

test('a removed peer is no longer listed or up, and a node that stays after all may lead again', async () => {
  const { cluster } = (await twoNodes()).one
  cluster.setPeers([])
  assert.deepEqual([cluster.peers, cluster.isUp(TWO)], [[], false])
  cluster.leave()
  assert.equal(cluster.mayLead(ONE), false)
  cluster.stay()
  assert.equal(cluster.mayLead(ONE), true)
})

test('R16: a peer is ignored until the histories are compared, and its progress is synced when it goes down', async (t) => {
  const simulation = new Simulation(1)
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms })
  const levels = SUPPORTED_FEATURE_LEVELS
  simulation.host(hostName(1)).files.makeDirectory('/data')
  const [one, two] = [new Member(simulation, 1, levels), new Member(simulation, 2, levels)]
  const histories = await simulation.settle(HistoryStore.open(one.env, '/data'))
  const store = { advertisedId: 'd1', durableLsn: 0, writeBackTails() {}, logs: () => [].values() }
  const compared = Promise.withResolvers<void>()
  HISTORY_RPC.serve(two.cluster.calls, async () => {
    await compared.promise
    return { histories: [], isActive: true, unheard: [], refusal: null }
  })
  await simulation.settle(Promise.all([one.join({ histories, store, isRecovering: false }), two.join()]))
  const viewAfterFrame = async () => {
    await pass(500)
    assert.ok(two.cluster.send(ONE, 'control', [Uint8Array.of(KNOWN_KIND)]))
    await pass(100)
    return [one.cluster.isUp(TWO), one.frames.length]
  }
  assert.deepEqual(await viewAfterFrame(), [false, 0])
  compared.resolve()
  assert.deepEqual(await viewAfterFrame(), [true, 1])
  const expediteSync = t.mock.method(histories, 'expediteSync')
  simulation.host(hostName(2)).kill()
  await pass(100)
  assert.equal(expediteSync.mock.callCount(), 1)
})

test('group frames go to the handlers, and a frame of an unknown kind only ends the session', async () => {
  const { one, two, pass } = await twoNodes()
  assert.ok(two.cluster.send(ONE, 'control', [Uint8Array.of(KNOWN_KIND, 1, 2)]))
  await pass(100)
  assert.deepEqual(one.frames, [`2 ${KNOWN_KIND} 2`])
  assert.ok(two.cluster.send(ONE, 'data', [Uint8Array.of(201)]))
  await pass(1)
  assert.equal(one.cluster.buildOf(TWO), undefined)
  await pass(5_000)
  assert.ok(two.cluster.send(ONE, 'control', [Uint8Array.of(KNOWN_KIND)]))
  await pass(100)
  assert.deepEqual(one.frames.at(-1), `2 ${KNOWN_KIND} 0`)
})

test('RPCs are refused while the send backlog is large, but group frames are not', async () => {
  const { simulation, two, pass } = await twoNodes()
  const { cluster } = two
  const call = () => cluster.calls.call(ONE, METHOD, new Uint8Array(), 1_000)
  assert.deepEqual(await simulation.settle(call()), Uint8Array.of(2))
  const large = new Uint8Array(5 << 20).fill(KNOWN_KIND)
  assert.ok(cluster.send(ONE, 'control', [large]))
  await assert.rejects(simulation.settle(call()), new CallError("node 1 can't be reached"))
  assert.ok(cluster.send(ONE, 'control', [Uint8Array.of(KNOWN_KIND)]))
  await pass(1_000)
  assert.deepEqual(await simulation.settle(call()), Uint8Array.of(2))
})

test('an RPC to a node that is not connected fails at once', async () => {
  const { simulation, one, pass } = await twoNodes()
  simulation.host(hostName(2)).kill()
  await pass(100)
  const call = one.cluster.calls.call(TWO, METHOD, new Uint8Array(), 1_000)
  await assert.rejects(simulation.settle(call), new CallError("node 2 can't be reached"))
})

/** Connects node 2 as a client of node 1, and returns what it receives before the connection closes. */
async function askAsClient(simulation: Simulation, { cluster }: Member): Promise<string> {
  const connected = cluster.connectClient(ONE, 1_000).catch((error: unknown) => {
    assert.ok(error instanceof NetError && error.code === 'ECONNRESET')
    return undefined
  })
  const connection = await simulation.settle(connected)
  if (connection === undefined) return ''
  let heard = ''
  const { promise: closed, resolve } = Promise.withResolvers<void>()
  connection.start({ onData: (chunk) => (heard += new TextDecoder().decode(chunk)), onClose: () => resolve() })
  await simulation.settle(closed)
  return heard
}

function greetClients({ cluster }: Member): void {
  cluster.setClientHandler((from, connection) => {
    connection.start({ onData: () => {}, onClose: () => {} })
    connection.write([new TextEncoder().encode(`hello ${from}`)])
    connection.close()
  })
}

test('client connections from other nodes are closed at once until a handler is set', async () => {
  const { simulation, one, two } = await twoNodes()
  assert.equal(await askAsClient(simulation, two), '')
  greetClients(one)
  assert.equal(await askAsClient(simulation, two), 'hello 2')
})

test('R6: all frames from a replaced directory are ignored, except formation messages', async () => {
  const { simulation, one, two, pass } = await twoNodes((node) => node.replaced.set('d2', 'd2+1.x'))
  greetClients(one)
  const formation = formationOf(one)
  one.cluster.setFormation(formation)
  assert.equal(await askAsClient(simulation, two), '')
  const call = two.cluster.calls.call(ONE, METHOD, new Uint8Array(), 1_000)
  await assert.rejects(simulation.settle(call), /did not respond/)
  assert.ok(two.cluster.send(ONE, 'control', [Uint8Array.of(KNOWN_KIND)]))
  await pass(100)
  assert.deepEqual([one.frames, one.cluster.isUp(TWO), formation.missing], [[], false, [TWO]])
  const status = { peers: '', lost: false, formed: null, whole: true, replaced: [], asks: null }
  assert.ok(two.cluster.sendFormation(ONE, encodeFormationStatus({ version: FORMATION_STATUS_VERSION, ...status })))
  await pass(100)
  assert.deepEqual(formation.missing, [])
})

test("R6: a member that has forgotten a replacement records it again, and then admits the peer's current process", async () => {
  const { simulation, one, pass } = await twoNodes()
  const formation = formationOf(one)
  formation.setFormed({ clusterId: 'c', voters: [] })
  one.cluster.setFormation(formation)
  const writes: (() => void)[] = []
  one.store.replacedDirectories.accept = () => new Promise((resolve) => writes.push(resolve))
  for (let boot = 0; boot < 2; boot++) {
    simulation.host(hostName(2)).kill()
    const two = new Member(simulation, 2, { min: 1, max: 3 })
    two.store.advertisedId = 'd2+1.x'
    await simulation.settle(two.join())
    await pass(1_000)
  }
  assert.deepEqual([writes.length, one.cluster.isUp(TWO)], [2, false])
  one.replaced.set('d2', 'd2+1.x')
  // The write for the process that has ended finishes last.
  for (const finish of writes.toReversed()) finish()
  await pass(500)
  assert.equal(one.cluster.isUp(TWO), true)
})

test('R6: a node takes only RPCs from an unknown replacement, and only while it lacks a majority', async (t) => {
  const simulation = new Simulation(1)
  const [one, two] = [new Member(simulation, 1, { min: 1, max: 2 }), new Member(simulation, 2, { min: 1, max: 2 })]
  two.store.advertisedId = 'd2+1.x'
  const formation = formationOf(one)
  one.cluster.setFormation(formation)
  await simulation.settle(Promise.all([one.join(), two.join()]))
  await simulation.run({ untilMs: simulation.nowMs + 1_000 })
  const call = () => simulation.settle(two.cluster.calls.call(ONE, METHOD, new Uint8Array(), 1_000))
  await assert.rejects(call(), /did not respond/)
  t.mock.getter(formation, 'lacksMajority', () => true)
  assert.ok(two.cluster.send(ONE, 'control', [Uint8Array.of(KNOWN_KIND)]))
  assert.deepEqual(await call(), Uint8Array.of(2))
  assert.deepEqual(one.frames, [])
})

test("a member's directory is unknown until the cluster is formed, and then follows its replacements", () => {
  const one = new Member(new Simulation(1), 1, { min: 1, max: 2 })
  const formation = formationOf(one)
  one.cluster.setFormation(formation)
  assert.equal(one.cluster.directoryOf(TWO), undefined)
  formation.setFormed({ clusterId: 'c', voters: [ONE, TWO].map((nodeId) => ({ nodeId, directoryId: `d${nodeId}` })) })
  assert.equal(one.cluster.directoryOf(TWO), 'd2')
  one.replaced.set('d2', 'd2+1.x')
  assert.equal(one.cluster.directoryOf(TWO), 'd2+1.x')
})

/** Creates a `ClusterFormation` that only receives messages and never forms a cluster. */
function formationOf({ cluster, env, store }: Member): ClusterFormation {
  const { timers, log } = env
  const { directoryId, advertisedId, replacedDirectories } = store
  return new ClusterFormation({
    timers,
    log,
    self: { nodeId: cluster.nodeId, directoryId, advertisedId },
    peers: ADDRESSES,
    formed: undefined,
    store: { replacedDirectories, replaceLostDirectory: () => assert.fail('its directory is its own') },
    isWhole: () => true,
    onReplaced: () => assert.fail('nobody replaces it'),
    newClusterId: () => assert.fail('it forms none'),
    send: (to, body) => cluster.sendFormation(to, body),
    adopt: () => assert.fail('it forms none'),
  })
}

test('after a stall of its own, a node with many replicas waits as much longer for a peer and for its connection', async () => {
  for (const [replicas, downAfterS, closedAfterS] of [
    [999, 1, 5],
    [5_000, 5, 9],
  ] as const) {
    const { simulation, one, pass } = await twoNodes((member) => (member.replicas = replicas))
    const hosts = [1, 2].map((id) => simulation.host(hostName(id)))
    for (const host of hosts) host.pause()
    await pass(4_000)
    for (const host of hosts) host.resume()
    await pass(1_500)
    hosts[1]!.pause()
    const pausedMs = simulation.nowMs
    const secondsUntil = async (until: () => boolean): Promise<number> => {
      await simulation.run({ until, untilMs: pausedMs + 20_000 })
      return (simulation.nowMs - pausedMs) / 1_000
    }
    assert.ok(!one.cluster.isOverdue(TWO))
    assert.equal(Math.round(await secondsUntil(() => one.cluster.isOverdue(TWO) || !one.cluster.isUp(TWO))), 1)
    assert.equal(Math.round(await secondsUntil(() => !one.cluster.isUp(TWO))), downAfterS)
    assert.ok(!one.cluster.isOverdue(TWO))
    assert.equal(Math.floor(await secondsUntil(() => one.cluster.buildOf(TWO) === undefined)), closedAfterS)
  }
})
