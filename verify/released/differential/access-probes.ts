// Finds out what one caller may do, through the Kafka protocol and the HTTP API. No probe changes anybody's access.

import assert from 'node:assert/strict'
import { batchOf, fetchRequest, produceRequest } from '#kafka/broker/testing/requests.ts'
import { Cluster } from '#clients/client/cluster.ts'
import type { BrokerConnection } from '#clients/client/connection.ts'
import type { ClientLogin } from '#clients/client/login.ts'
import type { HttpAnswer } from '#foundation/env/node/http/http-client.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { SIM_SASL_PORT } from '#node/server/testing/sim-cluster.ts'
import type { Deployment, Request } from './deployment.ts'
import { COMPANIONS, GROUPS, QUEUE, SUBJECTS, TOPICS } from './draw.ts'

export interface Caller {
  readonly name: string
  readonly login: ClientLogin
  /** The HTTP header. Absent for a credential that only the Kafka protocol accepts. */
  readonly authorization?: string
}

/** Whether each probe was allowed, by its name. */
export type Access = ReadonlyMap<string, boolean>

export const DEAD_LETTER_TOPICS = [`dlq.${QUEUE}`, 'dlq.orders', 'dlq.shared']
export const REDRIVE_TOPIC = `dlq.${QUEUE}-redriven`
export const PROBED_TOPICS = [
  ...new Set([...TOPICS, ...COMPANIONS, ...DEAD_LETTER_TOPICS, REDRIVE_TOPIC, '__chronik_schemas']),
]

const HTTP_PROBES: readonly Request[] = [
  ...[
    ...PROBED_TOPICS.map((topic) => `/api/v1/topics/${topic}/records`),
    ...SUBJECTS.map((subject) => `/schema-registry/subjects/${subject}/versions/1`),
    '/schema-registry/schemas/ids/1',
    `/api/v1/topics/${QUEUE}/schedules`,
    `/api/v1/groups/${QUEUE}/dead-letters`,
    '/api/v1/acls',
    '/api/v1/configs',
  ].map((path): Request => ({ method: 'GET', path })),
  { method: 'POST', path: `/api/v1/topics/${QUEUE}/schedules`, body: { id: 'probe', delayMs: 3_600_000, value: '' } },
  { method: 'POST', path: `/api/v1/topics/${QUEUE}/schedules/cancel`, body: { id: 'probe' } },
  { method: 'POST', path: `/api/v1/groups/${QUEUE}/redrive`, body: {} },
]

export async function withConnection<T>(
  deployment: Deployment,
  login: ClientLogin,
  use: (connection: BrokerConnection) => Promise<T>,
): Promise<T> {
  const host = deployment.simulation.host('caller')
  const client = new Cluster(host.boot(), { bootstrap: [{ host: deployment.host, port: SIM_SASL_PORT }], login })
  return deployment.settle(client.controllerConnection().then(use)).finally(() => host.kill())
}

async function probeKafka(connection: BrokerConnection): Promise<Access> {
  const access = new Map<string, boolean>()
  const addOperations = (resource: string, bits: number): void => {
    for (const [name, bit] of Object.entries(AclOperation))
      access.set(`${name} on ${resource}`, (bits & (1 << bit)) > 0)
  }
  const addResult = (name: string, { errorCode }: { errorCode: number }): void =>
    void access.set(name, errorCode !== ErrorCode.TOPIC_AUTHORIZATION_FAILED)
  const { topics } = await connection.request(APIS.Metadata, () => ({
    topics: PROBED_TOPICS.map((name) => ({ name })),
    allowAutoTopicCreation: false,
    includeTopicAuthorizedOperations: true,
  }))
  for (const { name, topicAuthorizedOperations } of topics) addOperations(`topic ${name}`, topicAuthorizedOperations)
  const { groups } = await connection.request(
    APIS.DescribeGroups,
    () => ({ groups: GROUPS, includeAuthorizedOperations: true }),
    { versionMax: 5 },
  )
  for (const { groupId, authorizedOperations } of groups) addOperations(`group ${groupId}`, authorizedOperations)
  const byName = { versionMax: 11 }
  for (const topic of PROBED_TOPICS) {
    const fetched = await connection.request(APIS.Fetch, () => fetchRequest(topic, 0), byName)
    addResult(`Fetch of ${topic}`, fetched.responses[0]!.partitions[0]!)
    const produced = await connection.request(APIS.Produce, () => produceRequest(topic, batchOf(['probe'])), byName)
    addResult(`Produce to ${topic}`, produced.responses[0]!.partitionResponses[0]!)
  }
  // This config ties a dead-letter topic to its source, so it has rules of its own.
  const configs = [{ name: 'errors.deadletterqueue.group.enable', configOperation: 0, value: 'false' }]
  const { responses } = await connection.request(APIS.IncrementalAlterConfigs, () => ({
    resources: DEAD_LETTER_TOPICS.map((resourceName) => ({ resourceType: 2, resourceName, configs })),
    validateOnly: true,
  }))
  for (const response of responses) addResult(`IncrementalAlterConfigs of ${response.resourceName}`, response)
  return access
}

export async function probeAccess(deployment: Deployment, { login, authorization }: Caller): Promise<Access> {
  const access = new Map(await withConnection(deployment, login, probeKafka))
  if (authorization === undefined) return access
  for (const request of HTTP_PROBES) {
    const name = `${request.method} ${request.path}`
    const { status, body }: HttpAnswer = await deployment.settle(
      deployment.call({ ...request, headers: { authorization } }),
    )
    assert.ok(status !== 401 && status < 500, `${name}: ${body}`)
    access.set(name, status < 300)
  }
  return access
}
