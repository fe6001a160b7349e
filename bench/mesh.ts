// Counts what the nodes of a simulated cluster send each other: while they join, when idle, and after a machine's power cut.
//   node bench/mesh.ts [--sizes 16x1,4x16,16x16] [--seed 1] [--task-micros 0] [--kinds]
// A size is machines x shards. Each node leads one partition. The CPU time is that of the simulation, divided among its nodes.
// --task-micros gives each node a finite CPU, on which a callback of the event loop takes that long, and so does every 2 KB
// that it sends or receives. --kinds lists the frames of each phase by kind.
// 16x16 takes over 20 minutes of CPU time.
// Exits with 1 if a size misses a bar, for which the median of five seeds of the first size is the baseline.

import { Cluster } from '#clients/client/cluster.ts'
import { createTopics } from '#foundation/protocol/messages/create-topics.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { CpuProfile } from '#foundation/env/sim/cpu-profile.ts'
import { SimNetworkPort } from '#foundation/env/sim/sim-network.ts'
import { FrameKind } from '#log/peers/frame-kinds.ts'
import { RpcMethodId } from '#log/peers/methods.ts'
import { SendQueue } from '#log/peers/transport/send-queue.ts'
import { SimMachines } from '#node/server/testing/sim-machines.ts'
import { Rpc } from '#log/peers/rpc.ts'
import { Transport } from '#log/peers/transport/transport.ts'
import { parseProgramArguments } from '../harness/command-line.ts'
import { median } from './figures.ts'

const { values: options } = parseProgramArguments(import.meta.filename, {
  options: {
    sizes: { type: 'string', default: '16x1,4x16,16x16' },
    seed: { type: 'string', default: '1' },
    'task-micros': { type: 'string', default: '0' },
    kinds: { type: 'boolean', default: false },
  },
})

const IDLE_FRAMES_RATIO_MAX = 2
const PAUSE_RATIO_MAX = 1.25
const BASELINE_SEEDS = 5
const TOPIC = 't'
const JOIN_MS_MAX = 400_000
const IDLE_MS = 10_000
const AFTER_DEATH_MS = 5_000

const nameOf = (table: Readonly<Record<string, number>>, id: number | undefined): string =>
  Object.keys(table).find((name) => table[name] === id) ?? 'keepalive'

/** Counts the frames and connections of all nodes. */
class Meter {
  frames = 0
  bytes = 0
  connections = 0
  readonly kinds = new Map<number | undefined, number>()
  readonly calls = new Map<number, number>()
  /** The frames that each node was given to send. Keepalives and batched appends are not among them. */
  readonly byNode = new Map<Transport, number>()
  readonly #cpu = process.cpuUsage()

  get cpuMs(): number {
    const { user, system } = process.cpuUsage(this.#cpu)
    return (user + system) / 1_000
  }
}

let meter = new Meter()

const increment = <K>(counts: Map<K, number>, key: K): void => void counts.set(key, (counts.get(key) ?? 0) + 1)

/** Calls `observe` before each call of the method. */
function tap<T extends object, K extends keyof T>(
  prototype: T,
  name: K,
  observe: (self: T, ...args: Parameters<Extract<T[K], (...args: never[]) => unknown>>) => void,
): void {
  const original = prototype[name] as (...args: unknown[]) => unknown
  prototype[name] = function (this: T, ...args: never) {
    observe(this, ...(args as Parameters<Extract<T[K], (...args: never[]) => unknown>>))
    return original.apply(this, args)
  } as T[K]
}

function countFrame(kind: number | undefined, bytes: number): void {
  meter.frames++
  meter.bytes += bytes
  increment(meter.kinds, kind)
}

tap(SendQueue.prototype, 'push', (_, chunks) =>
  countFrame(
    chunks[0]?.[0],
    chunks.reduce((sum, { length }) => sum + length, 0),
  ),
)
tap(SendQueue.prototype, 'addEntry', (_, kind, bytes) => countFrame(kind, bytes))
tap(Transport.prototype, 'send', (self, to, lane) => self.queueTo(to, lane) && increment(meter.byNode, self))
tap(Rpc.prototype, 'call', (_self, _to, method) => increment(meter.calls, method))
tap(SimNetworkPort.prototype, 'connect', () => meter.connections++)

/** Prints a phase's figures for each node, in all or per second, and returns the frames. */
async function phase(name: string, machines: SimMachines, per: 'in all' | 'per second', run: () => Promise<unknown>) {
  const { simulation } = machines.cluster
  const fromMs = simulation.nowMs
  meter = new Meter()
  await run()
  const seconds = (simulation.nowMs - fromMs) / 1_000
  const time = per === 'in all' ? 1 : seconds
  const each = (total: number, digits = 0): string => (total / machines.ids.length / time).toFixed(digits)
  const busiest = Math.max(...meter.byNode.values()) / time
  console.log(
    `  ${name} (${seconds.toFixed(1)} s), ${per}: ${each(meter.frames)} frames (busiest node ${busiest.toFixed(0)}), ` +
      `${each(meter.bytes / 1_000, 1)} KB, ${each(meter.connections, 1)} dials, ${each(meter.cpuMs, 1)} ms of CPU`,
  )
  if (options.kinds) {
    const kinds = [...meter.kinds].map(([kind, count]) => `${nameOf(FrameKind, kind)} ${each(count, 1)}`)
    const calls = [...meter.calls].map(([method, count]) => `${nameOf(RpcMethodId, method)} ${each(count, 1)}`)
    console.log(`    frames: ${kinds.join(', ')}\n    calls: ${calls.join(', ')}`)
  }
  return Number(each(meter.frames, 1))
}

/** Cuts the power of the controller's machine, and returns the time until each partition has acknowledged a new write. */
async function pauseAfterPowerCut(machines: SimMachines, write: () => Promise<unknown>): Promise<number> {
  const { cluster } = machines
  const victim = machines.machineOf(cluster.node(1).admin.view().controller.leader!)
  const fromMs = cluster.simulation.nowMs
  machines.powerCut(...machines.nodesOf(victim))
  const observer = cluster.up.at(-1)!
  const leaders = () => cluster.node(observer).admin.partitionsOf(TOPIC)
  // A client would wait for its own timeout at a dead leader, so write only once a node names the new ones.
  const isLed = () => leaders().every(({ leader }) => leader !== null && machines.machineOf(leader) !== victim)
  while (!isLed()) await cluster.pass(10)
  await write()
  const pauseMs = cluster.simulation.nowMs - fromMs
  const knows = (id: number) =>
    cluster
      .node(id)
      .admin.view()
      .nodes.every(({ nodeId, up }) => up === cluster.up.includes(nodeId))
  for (let unaware = cluster.up; unaware.length > 0; unaware = unaware.filter((id) => !knows(id)))
    await cluster.pass(100)
  const knownMs = cluster.simulation.nowMs - fromMs
  console.log(
    `  writes resumed after ${pauseMs.toFixed(0)} ms; all nodes knew who is down after ${knownMs.toFixed(0)} ms`,
  )
  await cluster.pass(Math.max(0, AFTER_DEATH_MS - knownMs))
  return pauseMs
}

async function measure(size: string, seed: number): Promise<{ readonly idleFrames: number; readonly pauseMs: number }> {
  const [count = 0, shards = 0] = size.split('x').map(Number)
  if (!(count >= 3 && shards >= 1)) throw new Error(`${size} is no size; give at least three machines, as in 4x16`)
  const machines = new SimMachines({ machines: count, shards, seed })
  const { cluster, ids } = machines
  const taskMs = Number(options['task-micros']) / 1_000
  for (const id of taskMs > 0 ? ids : []) {
    cluster.host(id).cpu = { taskMs, socketByteMs: taskMs / 2_000, profile: new CpuProfile() }
  }
  console.log(`${count} machines of ${shards}, for each node:`)
  await phase('joining', machines, 'in all', () => machines.form(JOIN_MS_MAX))
  const client = await cluster.connect(1)
  const assignments = machines
    .assignments(ids.length)
    .map((brokerIds, partitionIndex) => ({ partitionIndex, brokerIds }))
  const topic = { name: TOPIC, numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  await cluster.settle(
    client.send(createTopics, 7, { topics: [topic], timeoutMs: 30_000, validateOnly: false }),
    60_000,
  )
  await cluster.pass(5_000)
  const write = async (): Promise<void> => {
    const bootstrap = [{ host: cluster.raftAddress(cluster.up.at(-1)!).host, port: 9092 }]
    const producer = new Producer(
      new Cluster(cluster.simulation.host(`producer-${cluster.up.length}`).boot(), { bootstrap }),
    )
    const sent = ids.map((_, partition) =>
      producer.send({ topic: TOPIC, partition, key: null, value: new Uint8Array(1) }),
    )
    await cluster.settle(Promise.all(sent), 120_000)
  }
  await write()
  await cluster.pass(IDLE_MS)
  const idleFrames = await phase('idle', machines, 'per second', () => cluster.pass(IDLE_MS))
  let pauseMs = 0
  await phase('after the power cut', machines, 'per second', async () => {
    pauseMs = await pauseAfterPowerCut(machines, write)
  })
  await phase('with one machine down', machines, 'per second', () => cluster.pass(AFTER_DEATH_MS))
  return { idleFrames, pauseMs }
}

const [first = '', ...others] = options.sizes.split(',')
const seed = Number(options.seed)
const baselines = []
// The pause varies by a fifth with the moment of the power cut between two heartbeats.
for (let i = 0; i < (others.length > 0 ? BASELINE_SEEDS : 1); i++) baselines.push(await measure(first, seed + i))
const baseline = {
  idleFrames: median(baselines.map(({ idleFrames }) => idleFrames)),
  pauseMs: median(baselines.map(({ pauseMs }) => pauseMs)),
}
const results = []
for (const size of others) results.push(await measure(size, seed))
const isMet = results.every(
  ({ idleFrames, pauseMs }) =>
    idleFrames <= IDLE_FRAMES_RATIO_MAX * baseline.idleFrames && pauseMs <= PAUSE_RATIO_MAX * baseline.pauseMs,
)
console.log(
  `At most ${IDLE_FRAMES_RATIO_MAX} times the idle frames and ${PAUSE_RATIO_MAX} times the pause: ${isMet ? 'met' : 'MISSED'}`,
)
process.exitCode = isMet ? 0 : 1
