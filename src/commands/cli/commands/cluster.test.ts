// Tests the commands that inspect a cluster and move partition leadership: their output, their exit codes, and which node they send
// requests to.

import assert from 'node:assert/strict'
import { beforeEach, describe, test } from 'node:test'
import { createHttpApiHandler } from '#node/admin/http-api.ts'
import type { DataLossAdmin, DataLossReport, AcceptDataLossRequest } from '#node/admin/loss-admin.ts'
import { testAuthenticator } from '#node/admin/testing/test-authenticator.ts'
import { FakeCluster } from '#node/admin/testing/fake-cluster.ts'
import type { ApiContext } from '#node/admin/api/context.ts'
import { testApiContext } from '#node/admin/testing/test-api-context.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import { NetError } from '#foundation/env/network.ts'
import { createLogger } from '#foundation/env/node/logger.ts'
import { NodeClock, NodeRandom, NodeTimers } from '#foundation/env/node/node-clock.ts'
import { NodeNetwork } from '#foundation/env/node/network/node-network.ts'
import { eventually } from '#foundation/env/node/testing/event-loop.ts'
import { TOKEN_FILE_ENV_VAR } from '#commands/cli-common/connect/access-variables.ts'
import type { AdminCliContext, HttpRequestSender } from '#commands/cli-common/connect/admin-client.ts'
import { settingByKey } from '../options/options.ts'
import { ALLOWS_ALL } from '#foundation/security/acls/authorizer.ts'
import { runOneCommand } from '../testing/run-one.ts'
import { command } from './cluster.ts'

/** The fake nodes by address. Any other address refuses connections. */
const nodes = new Map<string, FakeCluster | NetError | 'starting' | 'a web server'>()
/** The nodes that run version 0.1. */
const older = new Set<FakeCluster>()
const asked: string[] = []
let one: FakeCluster
let two: FakeCluster

beforeEach(() => {
  nodes.clear()
  older.clear()
  asked.length = 0
  one = new FakeCluster()
  two = new FakeCluster()
  nodes.set('127.0.0.1:6092', one)
  nodes.set('127.0.0.1:6093', two)
})

let lost: DataLossReport
const accepted: AcceptDataLossRequest[] = []
const losses: DataLossAdmin = {
  losses: () => Promise.resolve(lost),
  acceptLoss: (request) => {
    accepted.push(request)
    const done = request.partitions.map((one) => ({ ...one, epoch: 1_000_000 }))
    return Promise.resolve({ newDisks: request.newDisks, partitions: done, refused: [] })
  },
}

/** The bearer token that the nodes require. */
let token: string | undefined

const withStrictReach = (context: ApiContext): ApiContext =>
  Object.defineProperty(context, 'controller', { value: { aclReach: 'strict' } })

const callHttp: HttpRequestSender = async (address, { method, path, body, headers }) => {
  const at = hostPort(address)
  const node = nodes.get(at)
  asked.push(at)
  if (node === undefined) throw new NetError('ECONNREFUSED', 'connection refused')
  if (node instanceof NetError) throw node
  if (node === 'a web server') return { status: 200, body: '<html></html>' }
  if (node !== 'starting' && older.has(node) && path.endsWith('/upgrade')) {
    const error = { code: 'NOT_FOUND', message: `there is no ${path}` }
    return { status: 404, body: JSON.stringify({ error }) }
  }
  const answer = createHttpApiHandler({
    authorizer: ALLOWS_ALL,
    readiness: () => ({ ready: false, reason: 'waiting' }),
    context: () => (node === 'starting' ? undefined : testApiContext(node, losses).then(withStrictReach)),
    guard: { access: 'loopback', names: new Set() },
    callers: testAuthenticator({ token }),
    metrics: () => assert.fail('not asked for'),
    log: createLogger({ level: 'warn', write: assert.fail }),
  })
  const [name = '', query = ''] = path.split('?')
  const response = await answer({
    method,
    path: name,
    query,
    body: body === undefined ? '' : JSON.stringify(body),
    headers: { ...headers, host: at, 'content-type': 'application/json' },
    remoteHost: '127.0.0.1',
  })
  assert.ok(!(response.body instanceof Uint8Array))
  let text = ''
  for await (const piece of response.body) text += piece
  return { status: response.status, body: text }
}

interface Run {
  readonly code: number
  readonly out: string
  readonly said: string
}

async function run(line: string, environment: Record<string, string> = {}): Promise<Run> {
  const written: string[] = []
  const said: string[] = []
  const world: AdminCliContext = {
    environment,
    env: { clock: new NodeClock(), timers: new NodeTimers(), random: new NodeRandom(), network: new NodeNetwork() },
    output: {
      isClosed: false,
      write: (text) => {
        written.push(typeof text === 'string' ? text : assert.fail('bytes'))
        return Promise.resolve()
      },
    },
    say: (text) => said.push(text),
    callHttp,
    readFile: () => assert.fail('no file was named'),
    workingDirectory: '/here',
    readSecret: (path) =>
      Promise.resolve({ text: `${path} is the token\n`.replaceAll(' ', '-'), worldReadable: false }),
  }
  const code = await runOneCommand('cluster', () => command(() => world), line.split(' '), said)
  return { code, out: written.join(''), said: said.join('\n') }
}

describe('upgrade', () => {
  test('reports the upgrade, the result of a dry run, or why the upgrade is refused', async () => {
    const could = await run('upgrade --dry-run')
    assert.match(could.said, /every node supports feature level 2; the active level is 1/)
    const done = await run('upgrade --json')
    assert.deepEqual(JSON.parse(done.out), { before: 1, level: 2 })
    assert.match((await run('upgrade')).said, /a version that ends at feature level 2; see docs/)
    assert.deepEqual(one.asked, ['could it upgrade', 'upgrade', 'upgrade'])
    one.level = { ...one.level, inForce: 38, known: 38 }
    assert.match((await run('upgrade')).said, /nothing to do: feature level 38 is the latest/)
    one.failure = { code: 'UPGRADE_BLOCKED', message: 'node 3 is missing' }
    const { code, said } = await run('upgrade')
    assert.deepEqual([code, said], [1, 'chronik: node 3 is missing\n'])
  })

  test('tries another node if one runs version 0.1, which does not support the request', async () => {
    older.add(one)
    const done = await run('upgrade --json --http 127.0.0.1:6092,127.0.0.1:6093')
    assert.deepEqual(JSON.parse(done.out), { before: 1, level: 2 })
    assert.deepEqual(two.asked, ['upgrade'])
    const { code, said } = await run('upgrade --http 127.0.0.1:6092')
    const why = '127.0.0.1:6092: that node runs an older version; upgrade it first'
    assert.deepEqual([code, said], [1, `chronik: ${why}\n`])
  })
})

describe('status', () => {
  test('as text', async () => {
    one.addTopic('a', {}, { leader: 2, isr: [2] }, { leader: null, isr: [], logEnd: null })
    const trouble = 'the name n2.example is not known'
    one.nodes[1] = { ...one.nodes[1]!, up: false, rack: 'r2', version: null, trouble }
    one.nodes[2] = { ...one.nodes[2]!, draining: true }
    const { code, out } = await run('status')
    assert.equal(code, 0)
    assert.equal(
      out,
      `\
cluster     fake
controller  node 2, epoch 7
partitions  3 in 1 topic: 2 under-replicated, 2 under min.insync.replicas, 1 offline
formats     feature level 1; an upgrade is not finalized yet, see "chronik cluster upgrade --help"
missing     node 2: the name n2.example is not known
seen by     node 1

node  state    leads  replicas  rack  kafka           raft            http            version
   1  up           1         3  -     127.0.0.1:9092  127.0.0.1:9192  127.0.0.1:6092  0.2.0
   2  down         1         3  r2    127.0.0.1:9093  127.0.0.1:9193  127.0.0.1:6093  -
   3  drained      0         3  -     127.0.0.1:9094  127.0.0.1:9194  127.0.0.1:6094  0.2.0

The cluster is failing now: it has 1 partition offline and 1 partition that cannot store records. \
Does NOT survive the loss of rack r2: 1 partition of a would go offline.
No rack is set on node 1, 3, so no rack's loss includes it: set broker.rack.
Replicas that are down or out of sync do not count: bring them back first.
2 replicas on node 1 do not count: the log is not in sync with the leader.
2 replicas on node 3 do not count: the log is not in sync with the leader.
`,
    )
  })

  test('shows whether traffic between nodes uses TLS', async () => {
    for (const [two, three, said] of [
      [true, true, 'between nodes'],
      [false, true, 'not with node 2'],
      [false, false, 'not between nodes'],
    ] as const) {
      one.nodes[1] = { ...one.nodes[1]!, encrypted: two }
      one.nodes[2] = { ...one.nodes[2]!, encrypted: three }
      assert.match((await run('status')).out, new RegExp(`^encryption  ${said}$`, 'm'))
    }
  })

  test('warns about founders that could form a second cluster beside the other nodes', async () => {
    for (const [founders, warning] of [
      [[3, 3, 3], undefined],
      [[2, undefined, undefined], undefined],
      [[2, 2, undefined], 'node 1, node 2'],
      [[1, undefined, undefined], 'node 1'],
    ] as const) {
      for (const [i, count] of founders.entries()) {
        const { founders: _, ...node } = one.nodes[i]!
        one.nodes[i] = { ...node, ...(count !== undefined && { founders: count }) }
      }
      assert.equal(/^warning +(.*) would found a second cluster/m.exec((await run('status')).out)?.[1], warning)
    }
  })

  test('lists the partitions of all topics or of one', async () => {
    one.addTopic('b', {}).addTopic('a', { leader: null, highWatermark: null, isr: [2] })
    const all = (await run('status --partitions')).out
    assert.match(all, /a +0 +none +1 +1,2,3 +2 +- +12\nb +0 +1 +1 +1,2,3 +1,2,3 +10 +12\n$/)
    assert.doesNotMatch((await run('status --topic b')).out, /^a /m)
    const none = await run('status --topic c')
    assert.deepEqual([none.code, none.said], [1, 'chronik: there is no topic c\n'])
  })

  test('as JSON, including all pages', async () => {
    one.addTopic('a', ...Array.from({ length: 1201 }, () => ({})))
    const { out } = await run('status --partitions --json')
    const { page, partitions } = JSON.parse(out) as {
      page: { partitions: { partition: number }[]; next: null }
      partitions: { total: number }
    }
    assert.equal(partitions.total, 1201)
    assert.deepEqual(
      page.partitions.map(({ partition }) => partition),
      Array.from({ length: 1201 }, (_, i) => i),
    )
    assert.equal('page' in (JSON.parse((await run('status --json')).out) as object), false)
  })
})

describe('node selection', () => {
  test('tries the next node if one is down, starting or not responding', async () => {
    for (const state of [new NetError('ETIMEDOUT', 'no answer'), 'starting' as const]) {
      nodes.set('127.0.0.1:6092', state)
      assert.equal((await run('status')).code, 0)
    }
    nodes.delete('127.0.0.1:6092')
    assert.equal((await run('status')).code, 0)
    assert.deepEqual(asked.slice(-2), ['127.0.0.1:6092', '127.0.0.1:6093'])
  })

  test('follows a redirect to the node that the response names', async () => {
    one.addTopic('a', {})
    two.addTopic('a', {})
    one.failure = { code: 'NOT_LEADER', message: 'node 2 leads', nodeId: 2 }
    const { code, said } = await run('transfer-leader a 0 --to 3 --http 127.0.0.1:6092')
    assert.deepEqual([code, said], [0, 'node 3 leads a-0 in epoch 2'])
    assert.deepEqual([one.asked, two.asked], [['transfer a-0 to 3'], ['transfer a-0 to 3']])
  })

  test('two nodes that redirect to each other are each tried once', async () => {
    one.failure = { code: 'NOT_LEADER', message: 'node 2 leads', nodeId: 2 }
    two.failure = { code: 'NOT_LEADER', message: 'node 1 leads', nodeId: 1 }
    const { code, said } = await run('drain 1 --http 127.0.0.1:6092')
    assert.equal(code, 1)
    assert.match(said, /6092: node 2 leads; 127\.0\.0\.1:6093: node 1 leads/)
    assert.deepEqual([one.asked, two.asked], [['drain 1'], ['drain 1']])
  })

  test('addresses from the flag take precedence over the environment', async () => {
    nodes.set('[::1]:1', one)
    await run('status --http [::1]:1', { CHRONIK_CLUSTER_HTTP: 'b:2' })
    assert.deepEqual(asked, ['[::1]:1'])
    const wrong = await run('status', { CHRONIK_CLUSTER_HTTP: 'b' })
    assert.equal(wrong.code, 2)
    assert.match(wrong.said, /CHRONIK_CLUSTER_HTTP: b has no port/)
  })

  test('says what to do if no node responds', async () => {
    nodes.clear()
    const { code, said } = await run('status')
    assert.equal(code, 1)
    assert.match(said, /no HTTP server responds at 127\.0\.0\.1:6092, .*6094; .*--http host:port/)
    nodes.set('127.0.0.1:6092', 'a web server')
    assert.match((await run('status')).said, /6092 is not a Chronik HTTP API/)
    nodes.set('127.0.0.1:6092', new NetError('ETIMEDOUT', 'no answer in 10000 ms'))
    assert.match((await run('status')).said, /6092: no answer in 10000 ms; 127\.0\.0\.1:6093: conn/)
  })
})

describe('changes', () => {
  test('leadership is transferred', async () => {
    one.addTopic('a', {})
    assert.equal((await run('transfer-leader a 0')).said, 'node 2 leads a-0 in epoch 2')
    const json = await run('transfer-leader a 0 --to 3 --json')
    assert.deepEqual([json.out, json.said], ['{"leader":3,"leaderEpoch":3}\n', ''])
  })

  test('a refusal is printed once, and no other node is tried', async () => {
    one.failure = { code: 'TARGET_UNFIT', message: 'node 3 is down' }
    const { code, said } = await run('transfer-leader a 0 --to 3')
    assert.deepEqual([code, said, two.asked], [1, 'chronik: node 3 is down\n', []])
  })

  test('a node is drained until it leads no partition, and can lead again afterwards', async () => {
    one.addTopic('a', {}, {})
    assert.equal((await run('drain 1')).said, 'node 1 is drained')
    assert.match((await run('drain 1 --undo')).said, /node 1 may lead again/)
    one.addTopic('b', { isr: [1] })
    const slow = await run('drain 1 --wait-seconds 0.01')
    assert.equal(slow.code, 1)
    assert.match(slow.said, /node 1 still leads 1 partition; draining continues/)
    const stuck = await run('drain 1 --wait-seconds 60')
    assert.equal(stuck.code, 1)
    assert.match(stuck.said, /node 1 still leads b-0: no other replica is in sync/)
    assert.match((await run('drain 1 --no-wait')).said, /being drained; it leads 1 partition/)
    const json = await run('drain 1 --no-wait --json')
    assert.deepEqual(JSON.parse(json.out), { node: 1, draining: true, leaderships: 1 })
  })

  test('a drain that waits for drained nodes names them once', async (t) => {
    one.addTopic('a', {})
    for (const id of [2, 3]) await run(`drain ${id}`)
    t.mock.method(one, 'drain', () => Promise.resolve({ ok: true, value: { leaderships: 1 } }))
    const { said } = await run('drain 1 --wait-seconds 20')
    assert.deepEqual(said.match(/waiting.*?drained, node 3 is drained/g), [
      'waiting for a node that may take the leaderships: node 2 is drained, node 3 is drained',
    ])
  })

  test('draining ends when only single-replica partitions remain, and names them', async () => {
    one.addTopic('a', {}, ...Array.from({ length: 7 }, () => ({ replicas: [1], isr: [1] })))
    const { code, said } = await run('drain 1')
    assert.equal(code, 0)
    assert.match(said, /drained except for a-1, a-2, a-3, a-4, a-5 and 2 more: this node holds the only replica/)
    const json = await run('drain 1 --json')
    assert.deepEqual(JSON.parse(json.out), { node: 1, draining: true, leaderships: 7 })
  })

  test('invalid arguments exit with code 2', async () => {
    for (const line of ['drain one', 'drain', 'transfer-leader a', 'transfer-leader a x', 'statsu']) {
      assert.equal((await run(line)).code, 2, line)
    }
    assert.deepEqual(asked, [])
  })
})

describe('wait', () => {
  test('returns at once if the cluster is healthy', async () => {
    one.addTopic('a', {}, {})
    const { code, said } = await run('wait')
    assert.deepEqual([code, said], [0, '3 nodes up, 2 partitions in sync'])
  })

  test('warns of replicas that are in the ISR but do not count', async () => {
    one.addTopic('a', {})
    one.reports.set(3, { faults: ['full'] })
    const { code, said } = await run('wait --wait-seconds 0.01')
    assert.equal(code, 0)
    assert.match(said, /warning: 1 replica on node 3 does not count: the disk is full\.$/)
  })

  test('returns once the last problem is resolved, and tolerates nodes that are starting', async () => {
    nodes.clear()
    one.addTopic('a', { isr: [1, 2] })
    const waiting = run('wait --wait-seconds 300')
    await eventually(() => asked.length > 0)
    nodes.set('127.0.0.1:6094', one)
    await eventually(() => asked.length > 6)
    one.addTopic('a', {})
    assert.equal((await waiting).code, 0)
  })

  test('reports what is missing on timeout', async () => {
    one.addTopic('a', { isr: [1] }, { leader: null, isr: [], replicas: [1, 2] })
    one.nodes[1] = { ...one.nodes[1]!, up: false }
    const late = await run('wait --wait-seconds 0.01')
    assert.deepEqual(
      [late.code, late.said],
      [
        1,
        'chronik: down: node 2; 1 partition without a leader; 2 partitions with a replica that is not in sync. Without a leader: a-1\n',
      ],
    )
    two.suspects = { replicas: 3, stuck: 1 }
    const never = await run('wait --wait-seconds 0.01')
    assert.match(never.said, /a-1\. Node 1 holds replicas of partitions that cannot elect a leader/)
    nodes.clear()
    assert.match((await run('wait --wait-seconds 0.01')).said, /no HTTP server responds/)
  })

  test('does not wait if the nodes reject the request', async () => {
    token = 'x'
    assert.match((await run('wait')).said, /requires authentication/)
    token = undefined
  })
})

test('the token is read from its file and sent; without one, the error says how to pass it', async () => {
  token = '/here/t-is-the-token'
  const refused = await run('status')
  assert.equal(refused.code, 1)
  assert.match(refused.said, /requires authentication; .*--token-file/)
  assert.equal((await run('status --token-file t')).code, 0)
  assert.equal((await run('status', { [TOKEN_FILE_ENV_VAR]: 't' })).code, 0)
  assert.equal((await run('status --token-file other')).code, 1)
  assert.equal(settingByKey.get('http.token.file')?.environment, TOKEN_FILE_ENV_VAR)
  token = undefined
})

describe('accept-loss', () => {
  const held = (node: number, gone: boolean | null, logEnd: number | null) => ({ node, lost: gone, logEnd })

  beforeEach(() => {
    accepted.length = 0
    lost = {
      newDisks: [],
      partitions: [
        { topic: 'a', partition: 0, why: null, replicas: [held(1, false, 214), held(2, true, 0), held(3, true, 7)] },
        {
          topic: 'b',
          partition: 1,
          why: 'start node 2: nothing need be lost then',
          replicas: [held(1, false, 5), held(2, null, null), held(3, true, 0)],
        },
      ],
    }
  })

  test('shows the surviving data and changes nothing', async () => {
    const { code, out } = await run('accept-loss')
    assert.equal(code, 0)
    assert.equal(
      out,
      `\
These partitions have lost a majority of their replicas. This is the remaining data:

topic  partition  replicas
a              0  node 1 up to 214; node 2 lost; node 3 lost, fetched up to 7

warning: transactions may be torn: committed in some partitions, and lost or aborted in others

These partitions have no leader for another reason:
b-1: start node 2: nothing need be lost then

Nothing has been changed. To continue with the remaining data, add --yes; the rest is then lost permanently.
`,
    )
    assert.deepEqual(JSON.parse((await run('accept-loss --json')).out), lost)
    assert.equal(accepted.length, 0)
  })

  test('--yes accepts the loss, and fails for partitions that need another step first', async () => {
    const { code, said } = await run('accept-loss --yes')
    assert.equal(code, 1)
    assert.match(
      said,
      /remaining data: a-0\nwarning: transactions may be torn.*\nthis recovery may reveal.*\n.*b-1: start node 2/,
    )
    assert.deepEqual(accepted, [{ newDisks: [], partitions: [{ topic: 'a', partition: 0 }] }])
  })

  test('says what the loss of an internal topic means', async () => {
    lost = { ...lost, partitions: [{ ...lost.partitions[0]!, topic: '__share_group_state' }] }
    const { out } = await run('accept-loss')
    assert.match(out, /^warning: __share_group_state: share groups may deliver acknowledged/m)
    assert.doesNotMatch(out, /__transaction_state/)
  })

  test('new disks are accepted before partitions', async () => {
    lost = { ...lost, newDisks: [2, 3] }
    const { out } = await run('accept-loss')
    assert.match(out, /^The new disks of these nodes cannot join.* data: 2, 3\.\n.* permanently.*\n\nThese/)
    assert.doesNotMatch(out, /another reason/)
    const { code, said } = await run('accept-loss --yes')
    assert.equal(code, 0)
    assert.match((await run('accept-loss a')).said, /metadata must be recovered/)
    assert.match(said, /disk of node 2 replaces .*\n.*node 3 replaces .*\n.* data: a-0/)
  })

  test('can be limited to one topic or partition', async () => {
    const { code, out } = await run('accept-loss a 0 --yes --json')
    const done = { newDisks: [], partitions: [{ topic: 'a', partition: 0, epoch: 1_000_000 }] }
    assert.deepEqual([code, JSON.parse(out)], [0, { ...done, refused: [] }])
    assert.match((await run('accept-loss a 1')).out, /nothing to accept/)
    assert.match((await run('accept-loss c --yes')).said, /nothing to accept/)
    assert.equal((await run('accept-loss a x')).code, 2)
    assert.equal((await run('accept-loss a --all --yes')).code, 2)
  })
})
