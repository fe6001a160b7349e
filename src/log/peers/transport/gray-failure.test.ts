// Tests a gray failure: the network drops all traffic of one connection, while parallel connections work.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Env } from '#foundation/env/env.ts'
import type { Connection } from '#foundation/env/network.ts'
import { Simulation } from '#foundation/env/sim/simulation.ts'
import { allUp, SimNode } from './testing/sim-node.ts'

/** Writes to a connection with `dialled[i].lost` set are silently dropped. */
function withLosses(env: Env, dialled: { lost: boolean }[]): Env {
  const { network } = env
  return {
    ...env,
    network: {
      listen: (address, onConnection) => network.listen(address, onConnection),
      connect: async (address, options) => {
        const connection = await network.connect(address, options)
        const path = { lost: false }
        dialled.push(path)
        const write: Connection['write'] = (chunks, onTaken) => (path.lost ? true : connection.write(chunks, onTaken))
        return new Proxy(connection, {
          get: (target, name) => {
            if (name === 'write') return write
            const value: unknown = Reflect.get(target, name, target)
            return typeof value === 'function' ? value.bind(target) : value
          },
        })
      },
    },
  }
}

test('a data lane that no longer delivers anything is redialled', async () => {
  const simulation = new Simulation(1)
  const [one, two] = [1, 2].map((id) => new SimNode(simulation, id, [1, 2])) as [SimNode, SimNode]
  const dialled: { lost: boolean }[] = []
  await two.start()
  const boot = one.host.boot.bind(one.host)
  one.host.boot = () => withLosses(boot(), dialled)
  await one.start()
  await simulation.run({ until: () => allUp([one, two]), untilMs: 5_000 })
  await simulation.run({ untilMs: simulation.nowMs + 100 })
  assert.equal(dialled.length, 2, 'control, then data')
  dialled[1]!.lost = true
  one.send(2, 'data', 1)
  await simulation.run({ untilMs: simulation.nowMs + 60_000 })
  assert.ok(one.send(2, 'data', 2))
  await simulation.run({ untilMs: simulation.nowMs + 100 })
  assert.deepEqual(two.heads('data'), [2])
  assert.ok(allUp([one, two]))
})

test('quiet peers open a data lane on first use, stay connected in silence, and notice when that lane fails', async () => {
  const simulation = new Simulation(1)
  const pass = (ms: number) => simulation.run({ untilMs: simulation.nowMs + ms })
  const [one, two] = [1, 2].map((id) => new SimNode(simulation, id, [1, 2])) as [SimNode, SimNode]
  const quiet = { partners: { isLarge: true, count: 0, has: () => false }, isQuiet: () => true }
  const dialled: { lost: boolean }[] = []
  await two.start(quiet)
  const boot = one.host.boot.bind(one.host)
  one.host.boot = () => withLosses(boot(), dialled)
  await one.start(quiet)
  await pass(60_000)
  assert.equal(dialled.length, 1, 'only the control lane')
  assert.ok(!one.send(2, 'data', 1))
  await pass(100)
  assert.ok(one.send(2, 'data', 1))
  await pass(120_000)
  assert.deepEqual([two.heads('data'), dialled.length], [[1], 2])
  dialled[1]!.lost = true
  await pass(42_000)
  assert.match(two.reasons.join(), /data lane is silent/)
  await pass(5_000)
  assert.ok(allUp([one, two]))
})
