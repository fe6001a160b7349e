// Tests users in a cluster: every node knows them, the first user is created once, and it is not lost below its feature level.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { RawClient } from '#kafka/broker/testing/raw-client.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { listUsers, removeUser, setPassword } from '#clients/client/admin/users.ts'
import type { ClientLogin } from '#clients/client/login.ts'
import { APIS } from '#foundation/protocol/apis.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { Chronik } from '#node/server/chronik.ts'
import type { ChronikOptions } from '#node/server/options.ts'

const NAME = 'SASL_PLAINTEXT'
const IDS = [1, 2, 3]
const firstUser = { name: 'admin', password: 'first' }

class World {
  readonly lines: string[] = []
  readonly simulation = new Simulation(7, { log: (line) => void this.lines.push(line) })
  readonly nodes = new Map<number, Chronik>()
  readonly client = this.simulation.host('client').boot()

  async boot(options: Partial<ChronikOptions> = {}, ids = IDS): Promise<void> {
    const starting = ids.map(async (id) => {
      const at = (port: number) => ({ host: `node-${id}`, port })
      const peers = IDS.map((nodeId) => ({ nodeId, host: `node-${nodeId}`, port: 9192 }))
      const node = await Chronik.start({
        nodeId: id,
        dataDir: '/data',
        firstUser,
        ...options,
        env: this.simulation.host(`node-${id}`).boot(),
        listeners: [{ name: NAME, securityProtocol: NAME, ...at(9092) }],
        cluster: { raft: at(9192), peers, secret: 'known to all nodes of this test' },
      })
      this.nodes.set(id, node)
    })
    await this.simulation.settle(Promise.all(starting), { withinMs: 20_000 })
  }

  async stop(): Promise<void> {
    const stopping = [...this.nodes.values()].map((node) => node.stop())
    await this.simulation.settle(Promise.all(stopping), { withinMs: 20_000 })
    for (const id of this.nodes.keys()) this.simulation.host(`node-${id}`).kill()
    this.nodes.clear()
  }

  /** Runs `action` as an authenticated client of one node. */
  async as<T>(id: number, login: ClientLogin, action: (cluster: Cluster) => Promise<T>): Promise<T> {
    const cluster = new Cluster(this.client, {
      bootstrap: [{ host: `node-${id}`, port: 9092 }],
      login,
      requestTimeoutMs: 5_000,
    })
    try {
      const done = cluster.refresh([]).then(() => action(cluster))
      return await this.simulation.settle(done, { withinMs: 20_000 })
    } finally {
      cluster.close()
    }
  }
}

const mechanism = 'SCRAM-SHA-512'
const admin: ClientLogin = { mechanism, user: 'admin', password: 'first' }
const names = async (cluster: Cluster): Promise<string[]> => (await listUsers(cluster)).map(({ name }) => name)

test('a user created on one node can authenticate on every other, and the first user is not recreated', async () => {
  const world = new World()
  await world.boot()
  for (const id of IDS) assert.deepEqual(await world.as(id, admin, names), ['admin'])
  await world.as(2, admin, (cluster) => setPassword(cluster, 'alice', 'a'))
  const alice: ClientLogin = { mechanism: 'PLAIN', user: 'alice', password: 'a' }
  await assert.rejects(world.as(3, alice, names), /does not enable the SASL mechanism PLAIN; it enables SCRAM-SHA-256/)
  for (const id of IDS) await world.as(id, { ...alice, mechanism }, names)
  await world.as(3, { ...alice, mechanism }, (cluster) => removeUser(cluster, 'admin'))
  await world.stop()
  await world.boot()
  assert.deepEqual(await world.as(1, { ...alice, mechanism }, names), ['alice'])
  await assert.rejects(world.as(1, admin, names), /Authentication failed/)
  await world.stop()
})

test('a deleted first user stays deleted when no other user is left, also after a snapshot', async () => {
  for (const config of [{}, { 'chronik.metadata.snapshot.records': '1' }]) {
    const world = new World()
    await world.boot({ config })
    await world.as(1, admin, (cluster) => removeUser(cluster, 'admin'))
    await world.stop()
    await world.boot({ config })
    for (const id of IDS) await assert.rejects(world.as(id, admin, names), /failed/)
    await world.stop()
  }
})

test('a failed authentication is audited, with the name only if it is that of a user', async () => {
  const world = new World()
  await world.boot({ config: { 'sasl.enabled.mechanisms': `PLAIN,${mechanism}` } })
  for (const [id, used] of [
    [1, mechanism],
    [2, 'PLAIN'],
  ] as const) {
    for (const user of ['admin', 'hunter2']) {
      await assert.rejects(world.as(id, { mechanism: used, user, password: 'wrong' }, names))
    }
  }
  const audited = world.lines.filter((line) => /event=access action=login/.test(line))
  assert.deepEqual(
    audited.map((line) => /mechanism=(.*) reason=/.exec(line)?.[1]),
    [`${mechanism} user=admin`, mechanism, 'PLAIN user=admin', 'PLAIN'],
  )
  assert.doesNotMatch(world.lines.join(), /hunter2/)
  await world.stop()
})

test('a delegation token created on one node authenticates on every other', async () => {
  const world = new World()
  await world.boot({ config: { 'delegation.token.secret.key': 'k' } })
  const made = await world.as(1, admin, async (cluster) => {
    const connection = await cluster.anyConnection()
    const request = { renewers: [], maxLifetimeMs: -1 }
    return connection.request(APIS.CreateDelegationToken, () => request)
  })
  assert.equal(made.errorCode, 0)
  const password = Buffer.from(made.hmac).toString('base64')
  const token: ClientLogin = { mechanism, user: made.tokenId, password, isToken: true }
  await world.stop()
  await world.boot({ config: { 'delegation.token.secret.key': 'k' } })
  for (const id of IDS) assert.deepEqual(await world.as(id, token, names), ['admin'])
  await world.stop()
})

test('a client that does not authenticate is disconnected, whatever else it sends', async () => {
  const world = new World()
  await world.boot()
  const { network, timers } = world.client
  const client = await world.simulation.settle(RawClient.connect(network, 9092, { host: 'node-1' }))
  let isClosed = false
  void client.closed.then(() => (isClosed = true))
  const ask = (): void => {
    const request = { clientSoftwareName: '', clientSoftwareVersion: '' }
    const answered = client.send(APIS.ApiVersions, 0, request)
    // The request fails once the connection is closed.
    answered.then(
      () => timers.after(5_000, ask),
      () => undefined,
    )
  }
  ask()
  await world.simulation.run({ untilMs: world.simulation.nowMs + 50_000 })
  assert.equal(isClosed, false)
  await world.simulation.run({ untilMs: world.simulation.nowMs + 20_000 })
  assert.equal(isClosed, true)
  await world.stop()
})

test('a rejected client can read the reason before the connection closes', async () => {
  const world = new World()
  await world.boot()
  const { simulation, client } = world
  const raw = await simulation.settle(RawClient.connect(client.network, 9092, { host: 'node-1' }))
  let isClosed = false
  void raw.closed.then(() => (isClosed = true))
  const answer = await simulation.settle(raw.send(APIS.SaslHandshake, 1, { mechanism: 'GSSAPI' }))
  assert.equal(answer.errorCode, ErrorCode.UNSUPPORTED_SASL_MECHANISM)
  await simulation.run({ untilMs: simulation.nowMs + 200 })
  assert.equal(isClosed, false)
  await simulation.run({ untilMs: simulation.nowMs + 1_000 })
  assert.equal(isClosed, true)
  await world.stop()
})
