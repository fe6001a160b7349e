// Kafka Connect in distributed mode: a worker's configuration, and its REST API.

import type { Program } from '../../../harness/program.ts'
import { check } from '../clients/host.ts'

export const CONNECT_MAIN = 'org.apache.kafka.connect.cli.ConnectDistributed'

export interface WorkerOptions {
  readonly bootstrap: string
  /** Also the prefix of the internal topics. */
  readonly groupId: string
  readonly url: string
  readonly replicationFactor: number
}

export function workerProperties(options: WorkerOptions, ...more: string[]): string {
  return [
    `bootstrap.servers=${options.bootstrap}`,
    `group.id=${options.groupId}`,
    `listeners=${options.url}`,
    'plugin.discovery=service_load',
    'offset.flush.interval.ms=1000',
    'offset.storage.partitions=3',
    ...['key', 'value'].map((part) => `${part}.converter=org.apache.kafka.connect.storage.StringConverter`),
    ...['offset', 'config', 'status'].flatMap((name) => [
      `${name}.storage.topic=${options.groupId}-${name}`,
      `${name}.storage.replication.factor=${options.replicationFactor}`,
    ]),
    ...more,
  ].join('\n')
}

export function waitForHealthyWorker(worker: Program, url: string): Promise<unknown> {
  return worker.until('the REST API', () =>
    fetch(`${url}/health`).then(
      ({ ok }) => ok,
      () => false,
    ),
  )
}

export async function createConnector(url: string, name: string, config: object): Promise<void> {
  const response = await fetch(`${url}/connectors/${name}/config`, {
    method: 'PUT',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(config),
  })
  check(response.ok, `creating the ${name}: ${await response.text()}`)
}
