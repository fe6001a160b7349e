// The entry point of `chronik/testing`. Everything that takes time or holds a resource happens in a supervisor process
// (supervisor.ts), so a test's fake timers, blocked event loop or sudden death can't affect the cluster. Why:
// docs/decisions/0100-test-clusters.md

import { isUtf8 } from 'node:buffer'
import { integerArgument, objectArgument, optionalIntegerArgument } from '#foundation/base/arguments.ts'
import {
  clusterNameArgument,
  planArgument,
  recordsArgument,
  timeoutArgument,
  topicArgument,
  topicNameArgument,
} from './arguments.ts'
import { connectToSupervisor, identityOfTestFile } from './attachment.ts'
import { fromWireBytes, type TestClusterAddresses, type WireBytes, type WireStoredRecord } from './protocol.ts'
import { findSharedCluster, publishSharedCluster } from './shared-clusters.ts'
import type { SupervisorCaller } from './supervisor-caller.ts'
import { TestSupervisorProcess } from './supervisor-process.ts'
import type { TestCluster, TestClusterOptions, TestRecord } from './types.ts'

export type {
  TestBytes,
  TestCluster,
  TestClusterOptions,
  TestConfig,
  TestNode,
  TestProduceOptions,
  TestRecord,
  TestRecordInput,
  TestRecordPosition,
  TestRecordsOptions,
  TestTopic,
} from './types.ts'

const LATENCY_MS_MAX = 60_000

/**
 * Starts a cluster in child processes, and resolves when its topics have leaders. A failed start leaves nothing behind.
 */
export async function startCluster(options?: TestClusterOptions): Promise<TestCluster> {
  const plan = planArgument(options)
  refuseWindows()
  // A test runner's worker can outlive the runner. The supervisor gets the runner's pid, so that the cluster does not.
  const isWorker = process.connected === true || process.env['NODE_TEST_CONTEXT'] !== undefined
  const supervisor = new TestSupervisorProcess()
  try {
    const started = await supervisor.caller.call('start', { ...plan, runnerPid: isWorker ? process.ppid : undefined })
    if (plan.sharedAs !== undefined) publishSharedCluster(plan.sharedAs, supervisor.directory!)
    return clusterOf(supervisor.caller, started, () => supervisor.stop())
  } catch (error) {
    await supervisor.stop()
    throw error
  }
}

/**
 * Attaches a test file to the cluster that the runner's global setup has started with the `shared` option. `stop()`
 * only detaches. `reset()` and faults are refused while a file in another process or thread is attached.
 */
export async function attachCluster(name?: string): Promise<TestCluster> {
  refuseWindows()
  const supervisor = await connectToSupervisor(findSharedCluster(clusterNameArgument(name)))
  const detach = (): Promise<void> => supervisor.end('this file has detached from the cluster with stop()')
  try {
    return clusterOf(supervisor, await supervisor.call('attach', identityOfTestFile()), detach)
  } catch (error) {
    await detach()
    throw error
  }
}

function refuseWindows(): void {
  if (process.platform === 'win32') throw new Error('chronik/testing needs Linux or macOS; on Windows, run it in WSL')
}

/** The methods are closures, so that a test may destructure them. */
function clusterOf(
  supervisor: SupervisorCaller,
  { nodes, registryUrl }: TestClusterAddresses,
  stop: () => Promise<void>,
): TestCluster {
  const nodeId = (value: unknown): number => integerArgument('the node id', value, 1, nodes.length)
  const partitionOf = (topic: unknown, partition: unknown) => ({
    topic: topicNameArgument(topic),
    partition: optionalIntegerArgument('the partition', partition) ?? 0,
  })
  const records = async (topic: string, options?: unknown): Promise<TestRecord<string | Buffer>[]> => {
    const fields = objectArgument('the options of records', options, ['count', 'partition', 'timeoutMs', 'encoding'])
    const { encoding = 'utf8' } = fields
    if (encoding !== 'utf8' && encoding !== 'buffer') throw new TypeError("encoding must be 'utf8' or 'buffer'")
    const found = await supervisor.call('records', {
      topic: topicNameArgument(topic),
      partition: optionalIntegerArgument('partition', fields['partition']),
      count: optionalIntegerArgument('count', fields['count']) ?? 0,
      timeoutMs: timeoutArgument(fields['timeoutMs']),
    })
    return found.map((record) => decodeRecord(topic, record, encoding))
  }
  const brokers = nodes.map(({ bootstrap }) => bootstrap)
  return {
    bootstrap: brokers.join(),
    brokers,
    registryUrl,
    nodes,
    createTopic: async (name, topic) => supervisor.call('createTopic', topicArgument(name, topic)),
    produce: async (topic, records, options) =>
      supervisor.call('produce', {
        topic: topicNameArgument(topic),
        records: recordsArgument(records),
        timeoutMs: timeoutArgument(objectArgument('the options of produce', options, ['timeoutMs'])['timeoutMs']),
      }),
    records: records as TestCluster['records'],
    reset: () => supervisor.call('reset', null),
    leader: async (topic, partition) => supervisor.call('leader', partitionOf(topic, partition)),
    moveLeader: async (topic, partition, to) =>
      supervisor.call('moveLeader', { ...partitionOf(topic, partition), to: to === undefined ? to : nodeId(to) }),
    kill: async (node) => supervisor.call('kill', nodeId(node)),
    restart: async (node) => supervisor.call('restart', nodeId(node)),
    pause: async (node) => supervisor.call('pause', nodeId(node)),
    resume: async (node) => supervisor.call('resume', nodeId(node)),
    isolate: async (node) => supervisor.call('isolate', nodeId(node)),
    rejoin: async (node) => supervisor.call('rejoin', nodeId(node)),
    addLatency: async (node, ms) =>
      supervisor.call('addLatency', { node: nodeId(node), ms: integerArgument('the latency', ms, 0, LATENCY_MS_MAX) }),
    heal: () => supervisor.call('heal', null),
    logs: async (node) => supervisor.call('logs', nodeId(node)),
    stop,
    [Symbol.asyncDispose]: stop,
  }
}

function decodeRecord(
  topic: string,
  { partition, offset, timestamp, key, value, headers }: WireStoredRecord,
  encoding: 'utf8' | 'buffer',
): TestRecord<string | Buffer> {
  const decode = (text: WireBytes): string | Buffer | null => {
    const bytes = fromWireBytes(text)
    if (bytes === null || encoding === 'buffer') return bytes
    if (isUtf8(bytes)) return bytes.toString()
    throw new Error(`records: offset ${offset} of ${topic}-${partition} is not UTF-8; pass { encoding: 'buffer' }`)
  }
  const byName = [...Map.groupBy(headers, ([name]) => name)].map(([name, all]) => {
    const values = all.map(([, bytes]) => decode(bytes))
    return [name, values.length === 1 ? values[0]! : values] as const
  })
  return { partition, offset, timestamp, key: decode(key), value: decode(value), headers: Object.fromEntries(byName) }
}
