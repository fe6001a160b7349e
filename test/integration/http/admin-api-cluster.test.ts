// Tests the admin API of three real nodes: any node responds for the whole cluster, also while one is down, and streams its events.

import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { type Probe, waitFor } from '../../../harness/wait.ts'
import { ApiCaller } from '#node/admin/testing/call-api.ts'
import { HANG_MS } from '#foundation/env/node/testing/event-loop.ts'
import { freePorts } from '#foundation/env/node/testing/free-ports.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Requester, Authorizer } from '#foundation/security/acls/authorizer.ts'
import { principalText } from '#foundation/security/identity/principal.ts'
import { Chronik } from '#node/server/chronik.ts'

const IDS = [1, 2, 3]
const nodes = new Map<number, Chronik>()

/** Who has asked the brokers to write a topic or to read a group. */
const requesters = new Set<string>()
const note = ({ principal, clientHost, listener }: Requester, operation: AclOperation, resource: AclResource): true => {
  const isChange = resource === AclResource.group ? operation === AclOperation.read : operation === AclOperation.write
  if (listener !== 'HTTP' && isChange) requesters.add(`${principalText(principal)} at ${clientHost}`)
  return true
}
const authorizer: Authorizer = { allows: note, allowsAny: note }

before(async () => {
  const base = await freePorts(3)
  const peers = IDS.map((id) => ({ nodeId: id, host: '127.0.0.1', port: base + id - 1 }))
  await Promise.all(
    IDS.map(async (id) => {
      const node = await Chronik.start({
        nodeId: id,
        authorizer,
        http: { host: '127.0.0.1', port: 0 },
        cluster: { raft: peers[id - 1]!, peers },
        config: {
          'offsets.topic.num.partitions': '6',
          'group.initial.rebalance.delay.ms': '0',
          'leader.imbalance.check.interval.seconds': '1',
        },
      })
      nodes.set(id, node)
    }),
  )
})
after(() => Promise.all([...nodes.values()].map((node) => node.stop())))

const at = (id: number): ApiCaller => new ApiCaller(nodes.get(id)?.http)

const until = <T>(what: string, probe: Probe<T>): Promise<T> => waitFor(what, HANG_MS, probe)

test('any node responds for the whole cluster, also while another is down', async () => {
  await at(1).call('createTopic', { body: { name: 'spread', partitions: 6 } })
  const params = { name: 'spread' }
  // Wait for the preferred leaders, because on a busy machine another replica may win the first election.
  await until('each node leads two partitions', async () => {
    const { partitionsDetail } = await at(1).call('topic', { params })
    const leaders = partitionsDetail.map(({ leader }) => leader).toSorted()
    return leaders.join() === '1,1,2,2,3,3' ? true : undefined
  })
  for (let i = 0; i < 12; i++) {
    await at(2).call('produce', { params, body: { partition: i % 6, value: `${i}` } })
  }
  await at(3).call('resetOffsets', { params: { id: 'g' }, body: { topic: 'spread', to: 'earliest' } })
  for (const id of IDS) {
    const topic = await at(id).call('topic', { params })
    assert.deepEqual([topic.records, topic.offline, topic.underReplicated], [12, 0, 0])
    assert.equal(new Set(topic.partitionsDetail.map(({ leader }) => leader)).size, 3)
    const { records } = await at(id).call('records', { params, query: { offset: 0 } })
    assert.equal(records.length, 12)
    const { groups } = await at(id).call('groups')
    assert.deepEqual([groups[0]?.id, groups[0]?.lag], ['g', 12])
    const { nodes: stats } = await at(id).call('stats')
    assert.deepEqual(
      stats.map((one) => one.up && one.leaders > 0),
      [true, true, true],
    )
    const { configs } = await at(id).call('configs', { query: { node: 2 } })
    assert.equal(configs.find(({ name }) => name === 'node.id')?.value, '2')
  }
  const stream = await readStream(1)
  const gone = nodes.get(3)!
  nodes.delete(3)
  await gone.stop()
  for (const id of [1, 2]) {
    await until('it is seen to be down', async () => {
      const { nodes: stats } = await at(id).call('stats')
      return stats.map(({ up }) => up).join() === 'true,true,false' ? true : undefined
    })
    await until('everything is led', async () => {
      const topic = await at(id).call('topic', { params })
      return topic.offline === 0 && topic.records === 12 ? topic : undefined
    })
    const { records } = await at(id).call('records', { params, query: { offset: 0 } })
    assert.equal(records.length, 12)
  }
  const kinds = await until('it is on the timeline', async () => {
    const { events } = await at(2).call('events')
    const seen = new Set(events.map(({ kind }) => kind))
    return ['node', 'topic', 'isr', 'leader-change', 'election'].every((kind) => seen.has(kind as never))
      ? seen
      : undefined
  })
  assert.ok(kinds.has('node'))
  await until('the stream has told', async () =>
    ['event: cluster', 'event: stats', 'event: event', 'node is down'].every((part) => stream.text().includes(part))
      ? true
      : undefined,
  )
  await stream.close()
})

async function readStream(id: number): Promise<{ text: () => string; close: () => Promise<void> }> {
  const { host, port } = nodes.get(id)!.http!
  const response = await fetch(`http://${host}:${port}/api/v1/stream`)
  assert.equal(response.headers.get('content-type'), 'text/event-stream')
  let text = ''
  const reader = response.body!.getReader()
  const reading = (async () => {
    for (;;) {
      const { done, value } = await reader.read()
      if (done) return
      text += Buffer.from(value).toString()
    }
  })()
  return {
    text: () => text,
    close: async () => {
      await reader.cancel()
      await reading
    },
  }
}

test('every node authorizes a change with the principal and the host of its HTTP caller', () => {
  assert.deepEqual([...requesters], ['User:ANONYMOUS at 127.0.0.1'])
})
