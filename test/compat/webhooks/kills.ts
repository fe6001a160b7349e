// Sends right and wrong webhooks of every scheme to three nodes, which are killed while the secrets are rotated. Then it
// compares the responses with the topics.

import { randomBytes, randomInt } from 'node:crypto'
import path from 'node:path'
import { createTopic } from '#clients/client/admin/topics.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { type ConsumedRecord, Consumer } from '#clients/client/consumer/consumer.ts'
import { findOffsets } from '#clients/client/partition-offsets.ts'
import { textHeadersOf } from '#clients/queue/job-record.ts'
import { addressesOf } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses, PORTS_PER_CLUSTER } from '#commands/testbed/processes/nodes.ts'
import { sleep } from '#commands/testbed/processes/process.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { WEBHOOK_SCHEMES, type WebhookScheme } from '#foundation/security/webhooks/webhook.ts'
import { waitFor } from '../../../harness/wait.ts'
import { check, equal } from '../clients/host.ts'
import type { SuiteContext } from '../suite.ts'
import type { Senders } from './senders.ts'

const PARTITIONS = 3
const SENDERS = 12
const PAUSE_MS = 20
const WAIT_MS_MAX = 120_000
/** Each node must have acknowledged this many deliveries since the last kill. */
const ACKNOWLEDGED_PER_ROUND = 30
const FAULTS = ['another secret', 'a removed secret', 'an altered body', 'no signature', 'old', 'future'] as const

interface Outcome {
  readonly id: string
  readonly body: string
  readonly fault: (typeof FAULTS)[number] | undefined
  readonly node: number
  /** 0 if no response arrived. */
  readonly status: number
  readonly response: string
}

const newSecret = (): string => `whsec_${randomBytes(24).toString('base64')}`
const pick = <T>(items: readonly T[]): T => items[randomInt(items.length)]!

export async function deliverThroughKills(context: SuiteContext, senders: Senders, kills: number): Promise<void> {
  const portBase = await context.freePorts(PORTS_PER_CLUSTER)
  const nodes = new ClusterProcesses({ directory: path.join(context.directory, 'webhooks'), nodes: 3, portBase })
  const client = new Cluster(nodeEnv(), { bootstrap: addressesOf(nodes.bootstrap()) })
  const trial = new Trial(nodes, senders)
  try {
    await nodes.open()
    for (const name of WEBHOOK_SCHEMES)
      await createTopic(client, { name, partitions: PARTITIONS, replicationFactor: 3 })
    await trial.run(kills)
    const stored = new Map<string, ConsumedRecord>()
    for (const topic of WEBHOOK_SCHEMES) {
      for (const record of await recordsOf(client, topic))
        stored.set(`${topic} ${record.partition} ${record.offset}`, record)
    }
    judge(trial.outcomes, stored)
  } finally {
    client.close()
    await nodes.close()
  }
}

class Trial {
  readonly outcomes: Outcome[] = []
  readonly #nodes: ClusterProcesses
  readonly #senders: Senders
  readonly #underWay = new Set<Promise<void>>()
  #secret = newSecret()
  #removedSecret = newSecret()
  #deliveries = 0
  #isOver = false

  constructor(nodes: ClusterProcesses, senders: Senders) {
    this.#nodes = nodes
    this.#senders = senders
  }

  async run(kills: number): Promise<void> {
    await this.#change('set', (scheme) => ({ scheme, secret: this.#secret }))
    const sending = Array.from({ length: SENDERS }, () => this.#send())
    await Promise.all([...sending, this.#disturb(kills).finally(() => (this.#isOver = true))])
  }

  /** Every fourth round kills all nodes. In the others, the node that is down misses a whole rotation. */
  async #disturb(kills: number): Promise<void> {
    const nodes = this.#nodes
    for (let round = 0; round < kills; round++) {
      await this.#untilAllNodesAcknowledge()
      const victims = round % 4 === 3 ? nodes.ids : [nodes.ids[round % 4]!]
      await Promise.all(victims.map((id) => nodes.kill(id)))
      if (victims.length === 1) await this.#rotate()
      await Promise.all(victims.map((id) => nodes.start(id)))
    }
    await this.#untilAllNodesAcknowledge()
  }

  async #untilAllNodesAcknowledge(): Promise<void> {
    const from = this.outcomes.length
    const countOf = (id: number): number =>
      this.outcomes.slice(from).filter(({ node, status }) => node === id && status === 201).length
    await waitFor('every node to store webhooks', WAIT_MS_MAX, () =>
      this.#nodes.ids.every((id) => countOf(id) >= ACKNOWLEDGED_PER_ROUND),
    )
  }

  async #rotate(): Promise<void> {
    const [previous, secret] = [this.#secret, newSecret()]
    await this.#change('rotate', () => ({ secret }))
    this.#secret = secret
    await Promise.all(this.#underWay)
    await this.#change('remove', () => ({ onlyPrevious: true }))
    this.#removedSecret = previous
  }

  async #change(action: string, fieldsOf: (scheme: WebhookScheme) => object): Promise<void> {
    for (const topic of WEBHOOK_SCHEMES) {
      await waitFor(`the secret's ${action}`, WAIT_MS_MAX, async () => {
        const body = JSON.stringify({ topic, ...fieldsOf(topic) })
        const { status, response } = await this.#post(pick(this.#nodes.up), `cluster/webhooks/${action}`, body, {})
        check(status < 400 || status > 500, `${action}: ${response}`)
        return status === 200
      })
    }
  }

  async #send(): Promise<void> {
    while (!this.#isOver) {
      const delivery = this.#deliver(pick(WEBHOOK_SCHEMES))
      this.#underWay.add(delivery)
      await delivery
      this.#underWay.delete(delivery)
      await sleep(PAUSE_MS)
    }
  }

  async #deliver(scheme: WebhookScheme): Promise<void> {
    const faults = scheme === 'github' ? FAULTS.filter((fault) => fault !== 'old' && fault !== 'future') : FAULTS
    const fault = randomInt(3) === 0 ? pick(faults) : undefined
    const id = `${scheme}_${this.#deliveries++}`
    const signed = `{ "id": "${id}",\r\n "note": "${'größe 💳'.repeat(pick([1, 1, 1, 100, 8_000]))}", "n": 9007199254740993 }\n`
    const secret =
      fault === 'another secret' ? newSecret() : fault === 'a removed secret' ? this.#removedSecret : this.#secret
    const atMs = Date.now() + (fault === 'old' ? -305_000 : fault === 'future' ? 400_000 : 0)
    const headers = fault === 'no signature' ? {} : await this.#senders.sign[scheme]({ id, body: signed, secret, atMs })
    const body = fault === 'an altered body' ? signed.trimEnd() : signed
    const node = pick(this.#nodes.ids)
    const reply = await this.#post(node, `topics/${scheme}/events?keyPointer=/id`, body, headers)
    this.outcomes.push({ id, body, fault, node, ...reply })
  }

  async #post(
    node: number,
    route: string,
    body: string,
    headers: object,
  ): Promise<Pick<Outcome, 'status' | 'response'>> {
    try {
      const response = await fetch(`http://127.0.0.1:${this.#nodes.httpPort(node)}/api/v1/${route}`, {
        method: 'POST',
        headers: { 'content-type': 'application/json', ...headers },
        body,
      })
      return { status: response.status, response: await response.text() }
    } catch (error) {
      // This is how `fetch` reports a refused or broken connection.
      if (error instanceof TypeError) return { status: 0, response: error.message }
      throw error
    }
  }
}

async function recordsOf(client: Cluster, topic: string): Promise<ConsumedRecord[]> {
  const places = Array.from({ length: PARTITIONS }, (_, partition) => ({ topic, partition }))
  const ends = await findOffsets(
    client,
    places.map((place) => ({ ...place, at: 'end' })),
  )
  const consumer = new Consumer(client)
  consumer.assign(places.map((place) => ({ ...place, from: 'beginning' })))
  const records: ConsumedRecord[] = []
  while (records.length < ends.reduce((sum, { offset }) => sum + offset, 0))
    records.push(...(await consumer.poll(1_000)))
  consumer.close()
  return records
}

function judge(outcomes: readonly Outcome[], stored: ReadonlyMap<string, ConsumedRecord>): void {
  const idOf = ({ key }: ConsumedRecord): string => Buffer.from(key!).toString()
  const storedIds = new Set(Array.from(stored.values(), idOf))
  equal(storedIds.size, stored.size, 'the number of distinct deliveries, of which none was sent twice')
  for (const { id, body, fault, node, status, response } of outcomes) {
    const what = `${id} (${fault ?? 'valid'}) got ${status} ${response} from node ${node}`
    if (fault !== undefined) check(!storedIds.has(id), `${what}, and is stored`)
    // A sender gives up after a 4xx.
    check((fault === undefined ? [0, 201, 503, 504] : [0, 401, 503]).includes(status), what)
    if (status === 503) check(!storedIds.has(id), `${what}, and is stored`)
    if (status !== 201) continue
    const [place] = (JSON.parse(response) as { records: { partition: number; offset: number }[] }).records
    const record = stored.get(`${id.split('_')[0]} ${place!.partition} ${place!.offset}`)
    check(record !== undefined && Buffer.from(body).equals(record.value!), `${what}, but is not stored there`)
    equal(textHeadersOf(record!.headers), { 'content-type': 'application/json', 'webhook-id': id }, 'the headers')
  }
  const refused = outcomes.filter(({ status }) => status === 401)
  equal(new Set(refused.map(({ fault }) => fault)).size, FAULTS.length, 'the kinds of refused deliveries')
  const count = (wanted: number): number => outcomes.filter(({ status }) => status === wanted).length
  console.log(
    `        ${outcomes.length} deliveries: ${count(201)} acknowledged, ${refused.length} refused, ` +
      `${count(503) + count(504)} with a 5xx, ${count(0)} without a response; ${stored.size} stored`,
  )
}
