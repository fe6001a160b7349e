// Requests that name every topic of the cluster: the node goes on with its clients while it decides them.

import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { CommandContext } from './topic-commands.ts'
import { type CommandResult, ResourceType } from './commands.ts'
import { PIECE_WEIGHT_MAX } from './in-pieces.ts'
import { applyRecord, EMPTY_METADATA, type MetadataState } from './metadata/metadata-state.ts'
import { TopicCommands } from './topic-commands.ts'
import { NodeTimers } from '../env/node/node-clock.ts'
import { resolveBrokerConfigs, resolveTopicConfigs } from '../base/config/resolve.ts'
import { asNodeId } from '../base/brand.ts'
import { ErrorCode } from '../protocol/error-codes.ts'

const COUNT = 1_000

/** A controller without its log, that notes how many things were decided in each turn. */
class Deciding {
  readonly perTurn: number[] = [0]
  #state: MetadataState = EMPTY_METADATA
  #ids = 0

  readonly commands = new TopicCommands({
    timers: {
      soon: (callback) => {
        this.perTurn.push(0)
        return new NodeTimers().soon(callback)
      },
    },
    submit: (decide) => {
      const { changes, response } = decide(this.#state)
      this.#state = changes.reduce(applyRecord, this.#state)
      this.perTurn[this.perTurn.length - 1]! += response.length
      return Promise.resolve({ kind: 'done', response })
    },
    contextOf: (): CommandContext => ({
      nodes: [{ nodeId: asNodeId(1), rack: null, up: true }],
      nowMs: 0,
      era: 0,
      newId: () => String(this.#ids++),
      broker: resolveBrokerConfigs({ staticBroker: new Map() }),
      bounds: { refused: () => undefined },
      tiering: { hasObjectStore: false, inForce: (topic) => resolveTopicConfigs({ staticBroker: new Map(), topic }) },
    }),
    brokerLayersOf: () => ({ staticBroker: new Map() }),
  })
}

/** Things with a name under that key, and how often one was asked for it. */
function counted<Key extends string>(key: Key) {
  const asked = { times: 0 }
  const all = Array.from({ length: COUNT }, (_, i) =>
    Object.defineProperty({} as Record<Key, string>, key, {
      get: () => {
        asked.times++
        return `t${i}`
      },
    }),
  )
  return { asked, all }
}

test('each turn decides a piece, whatever the request asks', async () => {
  const deciding = new Deciding()
  const { commands } = deciding
  const names = Array.from({ length: COUNT }, (_, i) => `t${i}`)
  const topics = names.map((name) => ({ name, numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }))
  const resources = names.map((resourceName) => ({
    resourceType: ResourceType.topic,
    resourceName,
    configs: [{ name: 'retention.ms', configOperation: 0, value: '1000' }],
  }))
  const grown = names.map((name) => ({ name, count: 2, assignments: null }))
  const requests: readonly (readonly [string, () => Promise<readonly CommandResult[]>])[] = [
    ['CreateTopics, to validate', () => commands.createTopics(topics, true)],
    ['CreateTopics', () => commands.createTopics(topics, false)],
    ['topics on first use', () => commands.autoCreateTopics(names.map((name) => `auto-${name}`))],
    ['CreatePartitions, to validate', () => commands.createPartitions(grown, true)],
    ['CreatePartitions', () => commands.createPartitions(grown, false)],
    ['AlterConfigs', () => commands.alterConfigs(resources, false)],
    ['IncrementalAlterConfigs', () => commands.incrementalAlterConfigs(resources, false)],
    ['DeleteTopics', () => commands.deleteTopics(names.map((name) => ({ name })))],
  ]
  for (const [name, ask] of requests) {
    deciding.perTurn.splice(0, Infinity, 0)
    const results = await ask()
    assert.deepEqual([results.length, results.find(({ errorCode }) => errorCode !== 0)], [COUNT, undefined], name)
    assert.ok(
      Math.max(...deciding.perTurn) <= PIECE_WEIGHT_MAX,
      `${name}: ${Math.max(...deciding.perTurn)} in one turn`,
    )
  }
})

test('no name is held against all the others', async () => {
  const { commands } = new Deciding()
  const resources = counted('resourceName')
  const altered = resources.all.map((one) => Object.assign(one, { resourceType: ResourceType.topic, configs: [] }))
  await commands.alterConfigs(altered, false)
  assert.ok(resources.asked.times < 10 * COUNT, `${resources.asked.times} times`)

  const topics = counted('name')
  const grown = topics.all.map((one) => Object.assign(one, { count: 2, assignments: null }))
  await commands.createPartitions(grown, false)
  assert.ok(topics.asked.times < 10 * COUNT, `${topics.asked.times} times`)
})

test('a topic that somebody creates between two pieces is deleted once, though the request names it twice', async () => {
  const { commands } = new Deciding()
  const others = Array.from({ length: PIECE_WEIGHT_MAX }, (_, i) => ({ name: `t${i}` }))
  const deleted = commands.deleteTopics([...others, { name: 'new' }, { name: 'new' }])
  await commands.autoCreateTopics(['new'])
  const codes = (await deleted).slice(PIECE_WEIGHT_MAX).map(({ errorCode }) => errorCode)
  assert.deepEqual(codes, [ErrorCode.NONE, ErrorCode.INVALID_REQUEST])
})
