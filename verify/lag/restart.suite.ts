// A real Prometheus with the shipped rules watches hung Java and librdkafka consumers, beside healthy ones, through two
// rolling restarts: one while the alerts are pending, and one while they fire. In between, the hung consumers leave
// their groups. Each must raise one alert, once, which then stays. It takes about ten minutes, mostly waiting.

import assert from 'node:assert/strict'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { install } from '../../harness/install/provide.ts'
import type { Program } from '../../harness/program.ts'
import { Prometheus } from '../../harness/prometheus.ts'
import { waitFor } from '../../harness/wait.ts'
import { GROUP_PREFIXES, startTroubledConsumers } from './troubled-consumers.ts'

const TOPICS = ['healthy', 'stuck']
const HUNG = GROUP_PREFIXES.map((prefix) => `${prefix}-stuck`)
const ALERTS = 'ALERTS{alertname=~"ChronikConsumer.*"}'

for (const need of ['java', 'confluent', 'prometheus'] as const) await install(need)
const directory = await mkdtemp(path.join(tmpdir(), 'chronik-lag-'))
const nodes = new ClusterProcesses({ directory, nodes: 3, portBase: await freePorts(PORTS_PER_CLUSTER) })
const prometheus = new Prometheus({
  directory: path.join(directory, 'prometheus'),
  port: await freePorts(1),
  job: 'chronik',
  targets: nodes.ids.map((id) => `127.0.0.1:${nodes.httpPort(id)}`),
  ruleFile: path.join(import.meta.dirname, '../../ops/prometheus/alerts.yaml'),
})
const programs: Program[] = []
const stopped = new AbortController()
let cluster: Cluster | undefined
try {
  await nodes.open()
  await prometheus.start()
  cluster = new Cluster(nodeEnv({ log: { level: 'error' } }), { bootstrap: [...nodes.kafka.values()] })
  for (const name of TOPICS) await createTopic(cluster, { name, partitions: 1 })
  programs.push(...startTroubledConsumers(nodes.bootstrap(), TOPICS))
  await Promise.all([produce(new Producer(cluster)), check().finally(() => stopped.abort())])
} finally {
  cluster?.close()
  await Promise.all([prometheus.stop(), ...programs.map((program) => program.kill())])
  await nodes.close()
  await rm(directory, { recursive: true })
}

async function produce(producer: Producer): Promise<void> {
  while (!stopped.signal.aborted) {
    await Promise.all(TOPICS.map((topic) => producer.send({ topic, key: null, value: Uint8Array.of(1) })))
    await sleep(2_000)
  }
  await producer.close()
}

async function valuesByGroup(expr: string): Promise<Record<string, number>> {
  const samples = await prometheus.query(expr)
  return Object.fromEntries(samples.map(({ metric, value }) => [metric['group']!, Number(value[1])]))
}

async function rollingRestart(): Promise<void> {
  for (const id of nodes.ids) {
    await nodes.stop(id)
    await nodes.start(id)
    await sleep(15_000)
  }
}

async function check(): Promise<void> {
  const allHave = async (state: string): Promise<boolean> => {
    const found = await valuesByGroup(`ALERTS{alertname="ChronikConsumerStuck",alertstate="${state}"}`)
    return HUNG.every((group) => group in found)
  }
  await waitFor('pending alerts', 300_000, () => allHave('pending'), 1_000)
  const startMs = Date.now()
  await rollingRestart()
  await waitFor('firing alerts', 330_000 - (Date.now() - startMs), () => allHave('firing'), 1_000)
  await rollingRestart()
  await sleep(30_000)
  assert.ok(await allHave('firing'))
  const fired = await prometheus.query(`max_over_time(${ALERTS.replace('}', ',alertstate="firing"}')}[1h])`)
  assert.deepEqual(
    fired.map(({ metric }) => `${metric['alertname']} ${metric['group']}`).toSorted(),
    HUNG.map((group) => `ChronikConsumerStuck ${group}`).toSorted(),
  )
  // The value of this series is the time at which the alert became active.
  const restarts = await valuesByGroup('changes(ALERTS_FOR_STATE{alertname="ChronikConsumerStuck"}[1h])')
  const waits = await valuesByGroup('max by (group) (chronik_group_lag_seconds)')
  for (const group of HUNG) {
    assert.equal(restarts[group], 0, `the alert of ${group} began again`)
    assert.ok(waits[group]! > (Date.now() - startMs) / 1000, `${group} has waited only ${waits[group]} s`)
    console.log(`${group}: one alert through six restarts; its oldest record has waited ${waits[group]} s`)
  }
}
