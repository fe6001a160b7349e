// Payload validation (decision 0225). Version n of a subject accepts `{"v":n}` and every lower number, and producers use a version as soon
// as it is registered. One topic rejects, one warns, one keeps changing its configs, and one gets a batch whose check never ends.

import { initProducerId } from '#foundation/protocol/messages/init-producer-id.ts'
import { describePayloadFindingsApi } from '#foundation/protocol/messages/payload-findings.ts'
import { produce } from '#foundation/protocol/messages/produce.ts'
import { type BatchOptions, buildBatch } from '#foundation/records/build.ts'
import { recordsOf } from '#foundation/records/read.ts'
import { frameWithSchemaId } from '#foundation/schemas/records/framing.ts'
import { Partition } from '#kafka/partition/partition.ts'
import { RegistryError } from '#kafka/schema-registry/errors.ts'
import { SchemaRegistry } from '#kafka/schema-registry/registry.ts'
import { setConfigs, TOPIC_RESOURCE_TYPE } from '../../client/admin.ts'
import type { Client } from '../../client/client.ts'
import { PartitionBatchArchive } from '../../client/log-copy.ts'
import { produceBody } from '../../client/producer.ts'
import type { Feature, FeatureHooks } from '../../world/feature.ts'
import type { ProblemName } from '../../world/problems.ts'
import { replaceMethod } from '../../world/replace.ts'
import type { World } from '../../world/world.ts'
import { callRegistry } from '../registry/endpoints.ts'
import { PAYLOAD_BUGS } from './bugs.ts'
import { ENDLESS, withFaultyPayloadThreads } from './threads.ts'

const MODE = 'chronik.value.payload.validation'
const SUBJECT = 'chronik.value.schema.subject'
const TOPICS = { rejecting: 'reject', warning: 'warn', changing: 'reject', endless: 'reject' } as const
type Topic = keyof typeof TOPICS
/** The subjects between which the topic `changing` switches. Each accepts only the value that is its name. */
const KINDS = ['left', 'right'] as const
/** The endless check takes 12 s, and begins again when its partition returns to the preferred leader. */
const CLIENTS_END_MS = 45_000
const INVALID = '{"v":"text"}'

export const payloads: Feature = {
  name: 'payloads',
  bugs: PAYLOAD_BUGS,
  moments: ['payload check', 'payload check', 'change done', 'produce'],
  counters: [
    'schema versions',
    'refused batches',
    'unchecked batches',
    'counted invalid records',
    'starved checks',
    'threads out of memory',
  ],
  needs: { tiers: false },
  create(world) {
    world.cluster.wraps.push((env, nodeId) => withFaultyPayloadThreads(world, env, nodeId))
    const chance = world.simulation.chance.split('payload lookups')
    world.instrument(
      replaceMethod(SchemaRegistry.prototype, 'run', (_self, original, args) =>
        args[0].kind === 'payloadSchemas' && world.isFaulty && chance.chance(0.1)
          ? Promise.reject(new RegistryError('noLeader', 'a simulated outage'))
          : original(...args),
      ),
      watchChangingTopic(world),
    )
    return new PayloadWorkload(world)
  },
}

/** A client can't know which configs its batch met, so this looks at the leader in the moment of the append. */
function watchChangingTopic(world: World): () => void {
  return replaceMethod(Partition.prototype, 'produce', ({ topic, config }, original, [request]) => {
    const result = original(request)
    if (topic !== 'changing' || request.records === null) return result
    const [kind] = Array.from(recordsOf(request.records, 0), ({ key }) => Buffer.from(key!).toString())
    const isValid = config[MODE] !== 'reject' || config[SUBJECT] === kind
    const text = `a batch for subject ${kind} under ${config[MODE]} with subject ${config[SUBJECT]}`
    if (result.kind === 'accepted' && !isValid) world.report({ name: 'invalid-payload-stored', where: topic, text })
    const isRejected = result.kind === 'refused' && result.recordErrors.length > 0
    if (isRejected && isValid) world.report({ name: 'valid-payload-refused', where: topic, text })
    return result
  })
}

class PayloadWorkload implements FeatureHooks {
  readonly topics = Object.entries(TOPICS).map(([name, mode]) => ({
    name,
    partitions: 1,
    configs: { [MODE]: mode, [SUBJECT]: name === 'changing' ? KINDS[0] : 'numbers' },
  }))
  readonly #world: World
  readonly #clients: Promise<void>[] = []
  /** The ids of the subject's acknowledged versions. */
  readonly #ids: number[] = []
  /** The idempotent producers by topic. A record's key is its sequence number. */
  readonly #producers = new Map<Topic, { producerId: number; producerEpoch: number; baseSequence: number }>()

  constructor(world: World) {
    this.#world = world
  }

  setUp(): Promise<void> {
    return this.#world.spawn('registrar', async (client) => {
      for (const kind of KINDS) await register(client, kind, { const: kind })
      await this.#addVersion(client)
    })
  }

  start(): void {
    this.#repeat('registrar', [100, 400], (client) => this.#addVersion(client))
    this.#repeat('producer', [5, 60], (client) => this.#sendInOrder(client, 'rejecting'))
    this.#repeat('producer', [5, 60], (client) => this.#sendInOrder(client, 'warning'))
    this.#repeat('careless', [20, 120], (client) => this.#sendInvalid(client))
    this.#repeat('switcher', [10, 80], (client) =>
      setConfigs(client, TOPIC_RESOURCE_TYPE, 'changing', {
        [MODE]: client.chance.pick(['off', 'reject', 'reject']),
        [SUBJECT]: client.chance.pick(KINDS),
      }),
    )
    for (const kind of KINDS) {
      this.#repeat('producer', [1, 20], (client) => send(client, 'changing', batchOf(client, [[kind, `"${kind}"`]])))
    }
    this.#clients.push(this.#world.spawn('endless', (client) => this.#sendEndless(client)))
  }

  async check(): Promise<void> {
    const world = this.#world
    if (!(await world.stage(Promise.all(this.#clients), 'the clients', CLIENTS_END_MS))) return
    const checked = world.spawn('checker', async (client) => {
      await this.#checkLog(client, 'rejecting')
      await this.#checkFindings(client, await this.#checkLog(client, 'warning'))
    })
    await world.stage(checked, 'the check')
  }

  #repeat(role: string, pausesMs: readonly number[], step: (client: Client) => Promise<unknown>): void {
    const world = this.#world
    const main = async (client: Client): Promise<void> => {
      while (world.phase !== 'ending') {
        await step(client)
        await client.sleep(client.chance.pick(pausesMs) * world.plan.leisure)
      }
    }
    this.#clients.push(world.spawn(role, main))
  }

  #report(name: ProblemName, where: Topic, text: string): void {
    this.#world.report({ name, where, text })
  }

  async #addVersion(client: Client): Promise<void> {
    this.#ids.push(
      await register(client, 'numbers', {
        type: 'object',
        properties: { v: { type: 'number', maximum: this.#ids.length + 1 } },
      }),
    )
    client.world.count('schema versions')
  }

  /** Pipelines batches. The first needs the newest version, and the later ones must not overtake it. */
  async #sendInOrder(client: Client, topic: Topic): Promise<void> {
    const producer = this.#producers.get(topic) ?? { ...(await newProducerId(client, topic)), baseSequence: 0 }
    this.#producers.set(topic, producer)
    const newest = `{"v":${this.#ids.length}}`
    const framed = frameWithSchemaId(this.#ids.at(-1)!, Buffer.from(newest))
    const values = [client.chance.pick([newest, framed]), topic === 'warning' ? INVALID : null, '{"v":0}']
    // A partition accepts any first sequence number, so the first batch goes alone.
    let pending = values.slice(0, producer.baseSequence === 0 ? 1 : undefined).map((value) => {
      const batch = batchOf(client, [[String(producer.baseSequence), value]], { producer: { ...producer } })
      producer.baseSequence++
      return batch
    })
    // The retry of a stored batch must not be counted again.
    if (topic === 'warning') pending.push(...pending.slice(1, 2))
    while (pending.length > 0) {
      const replies = await Promise.all(pending.map((batch) => send(client, topic, batch)))
      for (const [i, { outcome, isRetriable, message }] of replies.entries()) {
        const isDelayed = isRetriable || (outcome === 'OUT_OF_ORDER_SEQUENCE_NUMBER' && i > 0)
        const isAllowed = outcome === 'NONE' || (isDelayed && !(topic === 'warning' && message.includes('payload')))
        if (!isAllowed) return this.#report('valid-payload-refused', topic, `${outcome}: ${message}`)
      }
      pending = pending.filter((_, i) => replies[i]!.outcome !== 'NONE')
      if (pending.length > 0) await client.backOff()
    }
  }

  async #sendInvalid(client: Client): Promise<void> {
    const bad = client.chance.pick([
      INVALID,
      '<html>',
      frameWithSchemaId(this.#ids[0]!, Buffer.from('{"v":2}')),
      frameWithSchemaId(1e6, Buffer.from('{}')),
    ])
    const batch = batchOf(client, [
      ['beside', '{"v":0}'],
      ['invalid', bad],
    ])
    const { outcome, isRetriable, indexes } = await send(client, 'rejecting', batch)
    if (outcome === 'NONE') this.#report('invalid-payload-stored', 'rejecting', 'the batch was acknowledged')
    else if (isRetriable) return
    else if (indexes.join() === '1') client.world.count('refused batches')
    else
      this.#report(
        'valid-payload-refused',
        'rejecting',
        `${outcome} names the records [${indexes.join()}] instead of [1]`,
      )
  }

  /** Retries until the batch is refused for good. */
  async #sendEndless(client: Client): Promise<void> {
    const batch = batchOf(client, [['endless', ENDLESS]], { codec: 'none' })
    for (;;) {
      const { outcome, isRetriable } = await send(client, 'endless', batch)
      if (outcome === 'NONE') return this.#report('invalid-payload-stored', 'endless', 'its check never ended')
      if (!isRetriable) return
      await client.sleep(250)
    }
  }

  /** Returns the offsets of the invalid records. */
  async #checkLog(client: Client, topic: Topic): Promise<Set<number>> {
    const log = new PartitionBatchArchive({ topic, partition: 0 })
    await log.catchUp(client)
    const entries = log.batches.flatMap((batch) => batch.entries)
    const keys = entries.map(({ key }) => key)
    const sent = this.#producers.get(topic)?.baseSequence ?? 0
    if (keys.includes('invalid')) this.#report('invalid-payload-stored', topic, `at offset ${keys.indexOf('invalid')}`)
    else if (keys.length !== sent || keys.some((key, i) => key !== String(i))) {
      this.#report(
        keys.length > sent ? 'retry-written' : 'record-lost',
        topic,
        `${sent} were sent, and it has ${keys.join(' ')}`,
      )
    }
    return new Set(entries.filter(({ token }) => token === INVALID).map(({ offset }) => offset))
  }

  /** A restart loses a node's counts, so they may be too low, but never too high. */
  async #checkFindings(client: Client, invalid: ReadonlySet<number>): Promise<void> {
    let counted = 0
    for (const id of this.#world.cluster.ids) {
      const request = {
        to: id,
        version: 0,
        body: { topic: 'warning' },
        errorOf: ({ errorCode }: { errorCode: number }) => errorCode,
      }
      const [found] = (await client.insist(describePayloadFindingsApi, request)).topics
      counted += found?.invalid ?? 0
      const latest = found?.latestInvalid
      if (latest && !invalid.has(latest.offset))
        this.#report('wrong-finding', 'warning', `offset ${latest.offset}: ${latest.message}`)
    }
    this.#world.count('counted invalid records', counted)
    if (counted > invalid.size)
      this.#report('wrong-finding', 'warning', `${counted} invalid records are counted, and it has ${invalid.size}`)
  }
}

async function register(client: Client, subject: string, schema: object): Promise<number> {
  const call = {
    line: `POST /subjects/${subject}/versions?force=true`,
    body: { schemaType: 'JSON', schema: JSON.stringify(schema) },
  }
  for (;;) {
    const reply = await callRegistry(client, call)
    if (reply.kind === 'ok') return (reply.json as { readonly id: number }).id
    if (reply.kind === 'refused') throw new Error(`the registration was refused with ${reply.code}`)
    await client.backOff()
  }
}

async function newProducerId(client: Client, topic: Topic) {
  const { producerId, producerEpoch } = await client.insist(initProducerId, {
    to: { topic, partition: 0 },
    version: 4,
    body: { transactionalId: null, transactionTimeoutMs: 0 },
    errorOf: ({ errorCode }) => errorCode,
  })
  return { producerId, producerEpoch }
}

function batchOf(
  { env, chance }: Client,
  records: readonly (readonly [key: string, value: string | Uint8Array | null])[],
  options: BatchOptions = {},
): Uint8Array {
  const timestampMs = Math.floor(env.clock.nowMs())
  return buildBatch(
    records.map(([key, value]) => ({
      key: Buffer.from(key),
      value: value === null ? null : Buffer.from(value),
      timestampMs,
    })),
    { codec: chance.pick(['none', 'gzip', 'lz4'] as const), ...options },
  )
}

async function send(client: Client, topic: Topic, batch: Uint8Array) {
  const place = { topic, partition: 0 }
  const { outcome, isRetriable, response } = await client.call(produce, {
    to: place,
    version: 9,
    moment: 'produce',
    mayDelay: true,
    body: { ...produceBody(place, batch), timeoutMs: 200 },
    errorOf: ({ responses }) => responses[0]!.partitionResponses[0]!.errorCode,
  })
  const answer = response?.responses[0]?.partitionResponses[0]
  const message = answer?.errorMessage ?? ''
  if (outcome === 'NONE') client.world.acknowledged += 1
  if (isRetriable && message.includes('payload')) client.world.count('unchecked batches')
  return { outcome, isRetriable, message, indexes: answer?.recordErrors.map(({ batchIndex }) => batchIndex) ?? [] }
}
