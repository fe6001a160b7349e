// Tests the supervisor with fake shards. `verify/shards` tests it with real nodes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { LinkedEvents } from '#foundation/env/node/processes/linked-process.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { ShutdownStage } from '#node/server/host/shard.ts'
import { MEMBERS_MAX } from '#kafka/controller/members/member-image.ts'
import type { MessageFromShard, ServingShardInfo, ShardStatus, MessageToShard } from './messages.ts'
import { type ShardStartupPlan, ShardSupervisor } from './supervisor.ts'
import { optionsOf } from './testing/options.ts'

const READY = { serving: { ready: true }, inSync: { ready: true }, voter: { ready: true } } as const

function machine(plan: Partial<ShardStartupPlan> = {}) {
  const simulation = new Simulation(1)
  const running = new Map<number, { events: LinkedEvents<MessageFromShard>; got: MessageToShard[] }>()
  const exit = (index: number, code: number | null = null): void => {
    const { events } = running.get(index)!
    running.delete(index)
    events.onExit({ code, signal: code === null ? 'SIGKILL' : null })
  }
  const spawn = (index: number, events: LinkedEvents<MessageFromShard>) => {
    assert.ok(!running.has(index), 'a shard runs twice')
    const got: MessageToShard[] = []
    running.set(index, { events, got })
    const send = (message: MessageToShard): void => {
      if (message.kind === 'stop') simulation.after(1, () => void (running.has(index) && exit(index, 0)))
      got.push(message)
    }
    return { pid: undefined, send, kill: () => simulation.after(1, () => exit(index)) }
  }
  const options = { ...optionsOf(), cluster: { raft: { host: '127.0.0.1', port: 9192 } } }
  const supervisor = new ShardSupervisor(
    { env: simulation.host('supervisor').boot(), spawn },
    { options, count: 3, isAuto: false, nodeIds: new Map(), container: undefined, ...plan },
  )
  const tell = (index: number, message: MessageFromShard) => running.get(index)!.events.onMessage(message)
  const report = (index: number, status: Partial<ShardStatus> = {}, cluster: Partial<ServingShardInfo> = {}) => {
    const nodeId = index + 1
    const serving = { nodeId, listeners: [], http: undefined, members: 1, ...cluster }
    tell(index, { kind: 'status', status: { nodeId, readiness: READY, serving, ...status } })
  }
  return {
    simulation,
    supervisor,
    exit,
    tell,
    report,
    serveAll: () => [0, 1, 2].forEach((index) => report(index)),
    running: () => [...running.keys()].toSorted((a, b) => a - b),
    pass: (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms }),
    last: <Kind extends MessageToShard['kind']>(index: number, kind: Kind) =>
      running.get(index)!.got.findLast((one): one is MessageToShard & { kind: Kind } => one.kind === kind),
  }
}

test('members start at once, and new shards when shard 0 serves', () => {
  const { running, report, last } = machine({
    nodeIds: new Map([
      [0, 1],
      [1, 7],
    ]),
  })
  assert.deepEqual(running(), [0, 1])
  assert.partialDeepStrictEqual(last(1, 'start')?.spec.options, { nodeId: 7, machine: '1' })
  report(0)
  assert.deepEqual(running(), [0, 1, 2])
})

test('the restart backoff doubles up to 10 s, and is reset once the shard is stable', async () => {
  const { simulation, serveAll, exit, running, pass, last } = machine()
  const crash = async (): Promise<number> => {
    serveAll()
    exit(1, 70)
    assert.partialDeepStrictEqual(last(0, 'machine')?.others.serving, { ready: false })
    const sinceMs = simulation.nowMs
    await simulation.run({ untilMs: sinceMs + 20_000, until: () => running().includes(1) })
    return Math.round(simulation.nowMs - sinceMs)
  }
  for (const ms of [100, 200, 400, 800, 1_600, 3_200, 6_400, 10_000, 10_000]) assert.equal(await crash(), ms)
  for (let second = 0; second < 31; second++) await pass(1_000).then(serveAll)
  assert.equal(await crash(), 100)
})

test('a silent shard is not ready after 5 s, and is replaced after a minute', async () => {
  const { serveAll, report, pass, last, supervisor } = machine()
  serveAll()
  for (let second = 1; second <= 61; second++) {
    await pass(1_000)
    for (const index of [0, 1]) report(index)
    if (second === 59)
      assert.deepEqual(supervisor.readiness(), { ready: false, reason: 'shard 2: it does not respond' })
  }
  assert.deepEqual(
    last(0, 'machine')?.health.map(({ restarts }) => restarts),
    [0, 0, 1],
  )
})

test('a refused first start ends all shards', async () => {
  const { simulation, supervisor, report, exit, running } = machine()
  report(0)
  report(1, { serving: undefined, failure: { message: 'the port is in use', exitCode: 2 } })
  exit(1, 2)
  await assert.rejects(simulation.settle(supervisor.started), { message: 'shard 1: the port is in use', exitCode: 2 })
  assert.deepEqual(running(), [])
})

test('a shard whose directory belongs to the wrong cluster stops the whole machine', async () => {
  const { simulation, serveAll, report, running, pass } = machine()
  serveAll()
  const failure = { message: 'it must not be served', exitCode: 2 } as const
  report(0, { serving: undefined, failure, isWrongCluster: true })
  await pass(100)
  assert.deepEqual(running(), [])
  assert.deepEqual(simulation.host('supervisor').fatals, [failure.message])
})

test('no shard joins unless all fit into the cluster; auto takes what fits', async () => {
  const fixed = machine()
  fixed.report(0, {}, { members: MEMBERS_MAX - 1 })
  assert.deepEqual(fixed.running(), [0])
  await assert.rejects(fixed.simulation.settle(fixed.supervisor.started), /only 2 of 3 shards/)
  const auto = machine({ isAuto: true })
  auto.report(0, {}, { members: MEMBERS_MAX - 1 })
  auto.report(1)
  assert.equal((await auto.simulation.settle(auto.supervisor.started)).length, 2)
})

test("auto adds no shards beyond its machine's limit, and a fixed number asks for room first", () => {
  const started = (plan: Partial<ShardStartupPlan>, cluster: Partial<ServingShardInfo>) => {
    const { report, running, last } = machine({ count: 32, isAuto: true, ...plan })
    report(0, {}, cluster)
    return [running().length, last(0, 'start')?.spec.joinsWith]
  }
  assert.deepEqual(started({}, { members: 65 }), [32, 0])
  assert.deepEqual(started({ isAuto: false }, { members: 3 }), [32, 31])
  // The limit of 64 had left this machine short, and the upgrade has lifted that limit.
  for (const members of [64, 70]) assert.deepEqual(started({ count: 16, membersMax: 64 }, { members }), [1, 0])
})

test('a removed shard stays stopped, and the machine stays ready', async () => {
  const { supervisor, serveAll, report, running, pass } = machine()
  serveAll()
  report(2, { isRemoved: true })
  await pass(3_000)
  assert.deepEqual([running(), supervisor.readiness()], [[0, 1], { ready: true }])
})

test('a shutdown has one turn, waits for every shard that is up, and restarts nothing', async () => {
  const { simulation, supervisor, serveAll, report, last, exit, running, pass } = machine()
  serveAll()
  const stopped = supervisor.leave().then(() => supervisor.stop())
  report(0, { stopTurn: 1 })
  report(1, { stopTurn: 5 })
  assert.equal(last(0, 'leave')!.turn, undefined)
  report(2, { stopTurn: 2 })
  assert.ok(last(0, 'leave')!.turn! > 5)
  assert.deepEqual(last(1, 'leave'), last(0, 'leave'))
  for (const index of [0, 1]) report(index, { stopStage: ShutdownStage.DONE })
  await pass(100)
  assert.deepEqual(running(), [0, 1, 2])
  exit(2)
  await simulation.settle(stopped)
  await pass(20_000)
  assert.deepEqual(running(), [])
})

test("a shard's failure to stop is known while other shards are still stopping", async () => {
  const { simulation, supervisor, serveAll, exit } = machine()
  serveAll()
  const stopped = supervisor.stop()
  assert.equal(supervisor.stopFailure(), undefined)
  exit(1, 70)
  assert.match(String(supervisor.stopFailure()), /shard 1: exit status 70/)
  await assert.rejects(simulation.settle(stopped), /shard 1: exit status 70/)
})

test('a metrics scrape omits a shard that does not respond', async () => {
  const { serveAll, tell, last, pass } = machine()
  serveAll()
  const page = new Map([['header', ['line']]])
  tell(0, { kind: 'collectMetrics' })
  tell(2, { kind: 'metrics', page })
  assert.ok(!last(0, 'metricsOfOthers'))
  await pass(3_001)
  assert.deepEqual(last(0, 'metricsOfOthers')?.pages, [page])
})
