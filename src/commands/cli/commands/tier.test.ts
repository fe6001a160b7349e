// Tests that `chronik tier check` requests every page and reports object names and sizes.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createHttpApiHandler } from '#node/admin/http-api.ts'
import { testAuthenticator } from '#node/admin/testing/test-authenticator.ts'
import { FakeCluster } from '#node/admin/testing/fake-cluster.ts'
import { testApiContext } from '#node/admin/testing/test-api-context.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { ObjectStoreError } from '#foundation/objects/object-store.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import type { TierAdmin } from '#kafka/tiering/tier-admin.ts'
import type { AdminCliContext } from '#commands/cli-common/connect/admin-client.ts'
import { runOneCommand } from '../testing/run-one.ts'
import { command } from './tier.ts'

type Cleaner = Pick<TierAdmin, 'check' | 'claim'>

const OPEN = { state: 'open', reason: null } as const
const NOTHING = { objects: [], count: 0, bytes: 0, next: undefined, damaged: [], fence: OPEN }
const claim = () => assert.fail('not asked for')

async function run(line: string, cleaner: Cleaner | undefined) {
  const written: string[] = []
  const said: string[] = []
  const answer = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => ({ ready: true }),
    context: () => testApiContext(new FakeCluster(), undefined, cleaner),
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator({}),
    metrics: () => assert.fail('not asked for'),
    log: createLogger({ level: 'warn', write: assert.fail }),
  })
  const world: AdminCliContext = {
    environment: {},
    env: { clock: new NodeClock(), timers: new NodeTimers(), random: new NodeRandom(), network: new NodeNetwork() },
    output: { isClosed: false, write: (text) => Promise.resolve(void written.push(String(text))) },
    say: (text) => void said.push(text),
    callHttp: async (_, { method, path, body }) => {
      const headers = { host: '127.0.0.1', 'content-type': 'application/json' }
      const asked = { method, path, query: '', headers, remoteHost: '127.0.0.1' }
      const response = await answer({ ...asked, body: JSON.stringify(body ?? null) })
      return { status: response.status, body: String(response.body) }
    },
    readFile: () => assert.fail('no file was named'),
    workingDirectory: '/here',
    readSecret: () => assert.fail('no file was named'),
  }
  const code = await runOneCommand('tier', () => command(() => world), line.split(' '), said)
  return { code, out: written.join(''), said: said.join('\n') }
}

test('all pages are requested, and the findings are reported', async () => {
  const asked: unknown[] = []
  const cleaner: Cleaner = {
    claim,
    check: (remove, after) => {
      asked.push([remove, after])
      const objects = [{ name: `topics/${asked.length}`, bytes: 1500, modifiedMs: 1 }]
      const found = { ...NOTHING, objects, count: 1, bytes: 1500 }
      return Promise.resolve({ ...found, next: after === undefined ? '~' : undefined })
    },
  }
  const dry = await run('check --http 127.0.0.1:1', cleaner)
  assert.deepEqual([dry.code, dry.out], [0, 'topics/1 1500\ntopics/2 1500\n'])
  assert.match(dry.said, /^2 orphaned objects \(3\.0 kB\): --remove deletes them\. After a rollback/)
  const removed = await run('check --http 127.0.0.1:1 --remove --json', cleaner)
  const { objects, ...total } = JSON.parse(removed.out)
  assert.deepEqual([objects.length, total], [2, { count: 2, bytes: 3000, removed: true, damaged: [], fence: OPEN }])
  assert.deepEqual(asked, [
    [false, undefined],
    [false, '~'],
    [true, undefined],
    [true, '~'],
  ])
})

test('a missing or unresponsive bucket is reported', async () => {
  const none = await run('check --http 127.0.0.1:1', undefined)
  assert.deepEqual([none.code, none.out], [1, ''])
  assert.match(none.said, /no object store is configured/)
  const down = await run('check --http 127.0.0.1:1', {
    claim,
    check: () => Promise.reject(new ObjectStoreError('unavailable', 'it does not answer')),
  })
  assert.equal(down.code, 1)
  assert.match(down.said, /the object store: it does not answer/)
})

test('damaged objects and a fenced cluster are reported, with exit code 1', async () => {
  const damaged = [{ topic: 't', partition: 2, from: 5, to: 9, name: 'a.log', problem: 'is missing' }]
  const lost = await run('check --http 127.0.0.1:1', { claim, check: () => Promise.resolve({ ...NOTHING, damaged }) })
  assert.equal(lost.code, 1)
  assert.match(lost.said, /topic t, partition 2, offsets 5 to 8: a\.log is missing/)
  assert.doesNotMatch(lost.said, /trim|delete/, 'an older node has proved nothing')
  const advice = [{ topic: 't', partition: 2, isPending: true, text: 'Wait.' }]
  const pending = await run('check --http 127.0.0.1:1', {
    claim,
    check: () => Promise.resolve({ ...NOTHING, damaged, advice }),
  })
  assert.match(pending.said, /partition 2: Wait\.\n.*This may pass/)
  const fenced = await run('check --http 127.0.0.1:1', {
    claim,
    check: () => Promise.resolve({ ...NOTHING, fence: { state: 'fenced', reason: 'Why.' } }),
  })
  assert.equal(fenced.code, 1)
  assert.match(fenced.said, /fenced from the bucket\. Why\./)
})

test('the bucket is claimed only with --yes', async () => {
  let claims = 0
  const cleaner: Cleaner = {
    check: () => assert.fail('not asked for'),
    claim: () => {
      claims++
      return Promise.resolve(OPEN)
    },
  }
  assert.deepEqual([(await run('claim --http 127.0.0.1:1', cleaner)).code, claims], [1, 0])
  assert.deepEqual([(await run('claim --http 127.0.0.1:1 --yes', cleaner)).code, claims], [0, 1])
})
