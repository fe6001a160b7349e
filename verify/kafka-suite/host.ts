// host.ts CHECKOUT KAFKA_VERSION: runs the nodes of the tests' clusters for java/Host.java, so that a new cluster costs
// no start of Node. It reads a line `[verb, clusterId, argument]`, and answers with a line `{ notes, error }`.

import { mkdtempSync, rmSync } from 'node:fs'
import { enableCompileCache } from 'node:module'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createInterface } from 'node:readline'
import { cachePath } from '../../harness/paths.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import type * as server from '#node/server/chronik.ts'
import type * as serverOptions from '#node/server/options.ts'

interface HostedNode extends Required<Pick<serverOptions.ChronikOptions, 'nodeId' | 'listeners' | 'initialUsers'>> {
  readonly raftPort: number
  readonly config: Readonly<Record<string, string>>
}

const [checkout = '', kafkaVersion] = process.argv.slice(2)
const DEFAULTS = {
  // As in Kafka, which had no assignment interval before 4.3.
  ...(kafkaVersion === '4.0.2' && { 'group.consumer.assignment.interval.ms': '0' }),
  // As in Kafka, which accepted any timestamp in the future before 4.0.
  ...(kafkaVersion === '3.9.1' && { 'log.message.timestamp.after.max.ms': '9223372036854775807' }),
  'default.replication.factor': '1',
  'leader.imbalance.check.interval.seconds': '300',
  'chronik.health.demotion.enable': 'false',
  // These only save time.
  'offsets.topic.num.partitions': '3',
  'share.coordinator.state.topic.num.partitions': '3',
  'group.initial.rebalance.delay.ms': '0',
  'chronik.stall.threshold.ms': '2000',
}
/** Without these, a test could pass on a node that is not secured as the test believes. */
const INDISPENSABLE = /sasl\.enabled\.mechanisms|authorizer\.class\.name/
const HOST = '127.0.0.1'
const START_MS_MAX = 30_000
const STOP_MS_MAX = 8_000

enableCompileCache(cachePath('kafka-suite-code'))
const sourceOf = (file: string): string => path.join(checkout, 'src/node/server', file)
const { Chronik } = (await import(sourceOf('chronik.ts'))) as typeof server
const { checkOptions, OptionsError } = (await import(sourceOf('options.ts'))) as typeof serverOptions

let notes: string[] = []

/** Leaves out each config that Chronik refuses. A test that depends on one then fails. */
function withAcceptedConfig(options: serverOptions.ChronikOptions): serverOptions.ChronikOptions {
  try {
    checkOptions(options)
    return options
  } catch (error) {
    const { config = {} } = options
    const words = error instanceof OptionsError ? error.message.match(/[\w.-]+\w/g) : null
    const refused = words?.find((word) => Object.hasOwn(config, word))
    if (refused === undefined || INDISPENSABLE.test(refused)) throw error
    const { [refused]: value, ...others } = config
    notes.push(`without ${refused}=${String(value).slice(0, 40)}`)
    return withAcceptedConfig({ ...options, config: others })
  }
}

class HostedCluster {
  readonly #directory = mkdtempSync(path.join(tmpdir(), 'nodes-'))
  readonly #founders: readonly { nodeId: number; host: string; port: number }[]
  readonly #running = new Map<number, Promise<server.Chronik>>()

  constructor(founders: readonly HostedNode[]) {
    this.#founders = founders.map(({ nodeId, raftPort }) => ({ nodeId, host: HOST, port: raftPort }))
  }

  /** A node serves only when it has found the controller, so this waits only if a majority runs. */
  async start(nodes: readonly HostedNode[]): Promise<void> {
    for (const options of nodes.map((node) => this.#optionsOf(node)))
      this.#running.set(options.nodeId!, Chronik.start(options))
    const hasMajority = this.#running.size * 2 > this.#founders.length
    await Promise.race([Promise.all(this.#running.values()), sleep(hasMajority ? START_MS_MAX : 0)])
  }

  async stop(nodeId: number): Promise<void> {
    const starting = this.#running.get(nodeId)
    this.#running.delete(nodeId)
    await Promise.race([starting?.then((node) => node.stop()), sleep(STOP_MS_MAX)])
  }

  async end(): Promise<void> {
    await Promise.all([...this.#running.keys()].map((nodeId) => this.stop(nodeId).catch(console.error)))
    rmSync(this.#directory, { recursive: true, force: true, maxRetries: 5 })
  }

  #optionsOf({ raftPort, config: given, ...node }: HostedNode): serverOptions.ChronikOptions {
    const { 'broker.rack': rack = '', ...config } = { ...DEFAULTS, ...given } as HostedNode['config']
    const peers = this.#founders
    const place = peers.some(({ nodeId }) => nodeId === node.nodeId) ? { peers, foundingDelayMs: 0 } : { join: peers }
    return withAcceptedConfig({
      ...node,
      ...(rack === '' ? {} : { rack }),
      config,
      dataDir: path.join(this.#directory, String(node.nodeId)),
      cluster: { raft: { host: HOST, port: raftPort }, ...place },
      storage: { journalFileBytes: 8 << 20 },
    })
  }
}

const clusters = new Map<number, HostedCluster>()

type Command = ['start', number, HostedNode[]] | ['stop' | 'end', number, number]

async function obey([verb, clusterId, argument]: Command): Promise<void> {
  if (verb === 'start')
    return clusters.getOrInsertComputed(clusterId, () => new HostedCluster(argument)).start(argument)
  const cluster = clusters.get(clusterId)
  if (verb === 'stop') return cluster?.stop(argument)
  // The next cluster has other ports, and need not wait.
  void cluster?.end().catch(console.error)
  clusters.delete(clusterId)
}

for await (const line of createInterface({ input: process.stdin })) {
  notes = []
  const error = await obey(JSON.parse(line) as Command).then(() => undefined, String)
  console.log(JSON.stringify({ notes, error }))
}
process.exit()
