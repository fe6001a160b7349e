// Tests the addresses, directories and arguments of a development cluster's nodes, and that invalid layouts are rejected.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Failure } from '#foundation/base/failure.ts'
import { mergeSettings } from '../options/merge-settings.ts'
import { startOptionsFromSettings } from '../options/start.ts'
import {
  type LayoutOptions,
  devClusterLayout,
  nodeEnvironment,
  startArguments,
  withChaosReportsDir,
  withSqlEnabled,
} from './layout.ts'

const layout = (some: Partial<LayoutOptions> = {}) =>
  devClusterLayout({ nodes: 3, directory: '/d', kafkaPort: 9092, raftPort: 9192, httpPort: 6092, ...some })

test('every node gets the same peer list and its own id, ports and directory', () => {
  const nodes = layout()
  const flags: Record<string, string[]> = {}
  const [command, stop, ...rest] = startArguments(nodes[1]!, nodes, ['a=1', 'b=2'])
  assert.deepEqual([command, stop], ['start', '--stop-with-stdin'])
  for (let i = 0; i < rest.length; i += 2) (flags[rest[i]!] ??= []).push(rest[i + 1]!)
  const { '--set': sets, ...settings } = flags
  assert.deepEqual(sets, ['a=1', 'b=2'])
  // Parse the arguments as the start command does.
  const options = startOptionsFromSettings(
    mergeSettings({ flags: settings, sets: [], environment: {}, file: undefined }),
  )
  assert.equal(options.nodeId, 2)
  assert.equal(options.dataDir, '/d/node-2')
  assert.deepEqual(options.listeners, [{ name: 'PLAINTEXT', host: '127.0.0.1', port: 9093 }])
  assert.deepEqual(options.http, { host: '127.0.0.1', port: 6093 })
  assert.deepEqual(options.cluster, {
    raft: { host: '127.0.0.1', port: 9193 },
    peers: [1, 2, 3].map((nodeId) => ({ nodeId, host: '127.0.0.1', port: 9191 + nodeId })),
    secretFile: undefined,
    lostDirectory: undefined,
  })
})

test('invalid node counts and ports are rejected', () => {
  const refused = (some: Partial<LayoutOptions>, message: RegExp) =>
    assert.throws(
      () => layout(some),
      (error) => error instanceof Failure && error.exitCode === 2 && message.test(error.message),
    )
  for (const nodes of [0, 2, 4, 6, 8]) refused({ nodes }, /--nodes: .*give 1, 3, 5 or 7/)
  refused({ kafkaPort: 65_534 }, /--kafka-port: ports 65534 to 65536/)
  refused({ httpPort: 0 }, /--http-port: ports 0 to 2/)
  refused({ raftPort: 9094 }, /--kafka-port and --raft-port: the ports of 3 nodes overlap/)
  refused({ httpPort: 9190 }, /--raft-port and --http-port: .*overlap/)
  assert.equal(layout({ nodes: 7, raftPort: 9099 }).at(-1)?.raft.port, 9105)
  assert.equal(layout({ kafkaPort: 65_533 }).at(-1)?.kafka.port, 65_535)
})

test('the environment of the nodes has nothing that contradicts their arguments', () => {
  const kept = { PATH: '/bin', CHRONIK_NUM_PARTITIONS: '3', CHRONIK_LOG_LEVEL: 'debug' }
  const left = {
    CHRONIK_NODE_ID: '9',
    CHRONIK_DATA_DIR: '/x',
    CHRONIK_KAFKA: 'a:1',
    CHRONIK_ADVERTISED_KAFKA: 'a:1',
    CHRONIK_HTTP: 'off',
    CHRONIK_RAFT: 'a:1',
    CHRONIK_PEERS: '1@a:1',
    CHRONIK_PORT_BASE: '1',
    CHRONIK_RACK: 'r',
    CHRONIK_CLUSTER_SECRET_FILE: 's',
  }
  assert.deepEqual(nodeEnvironment({ ...kept, ...left }), { ...kept, CHRONIK_KAFKA_ENV: 'false' })
})

test("the chaos reports directory defaults to a sibling of the cluster's directory", () => {
  const beside = 'chaos.reports.dir=/here/chaos-reports'
  assert.deepEqual(withChaosReportsDir(['a=1'], '/here/chronik-dev', {}), [beside, 'a=1'])
  assert.deepEqual(withChaosReportsDir([], '/chronik-dev', {}), ['chaos.reports.dir=/chaos-reports'])
  const said = ['chaos.reports.dir=/there']
  assert.deepEqual(withChaosReportsDir(said, '/here/chronik-dev', {}), said)
  const environment = { CHRONIK_CHAOS_REPORTS_DIR: '/there' }
  assert.deepEqual(withChaosReportsDir([], '/here/chronik-dev', environment), [])
})

test('SQL is enabled unless a flag or the environment decides', () => {
  assert.deepEqual(withSqlEnabled(['a=1'], {}), ['chronik.sql.enable=true', 'a=1'])
  assert.deepEqual(withSqlEnabled(['chronik.sql.enable=false'], {}), ['chronik.sql.enable=false'])
  assert.deepEqual(withSqlEnabled([], { CHRONIK_SQL_ENABLE: 'false' }), [])
})
