// The Kafka Streams application of a loaded upgrade, and the producer of its input. The application is the recovery suite's
// Transfers.java, which keeps the balances of accounts exactly once. It is never restarted, and exits if its thread fails.

import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { setTimeout as sleep } from 'node:timers/promises'
import type { Program } from '../../../harness/program.ts'
import { compileApplication, drawTransfer } from '../../recovery/application.ts'
import { auditLedger } from '../../recovery/audit.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { Consumer } from '#clients/client/consumer/consumer.ts'
import { Producer } from '#clients/client/producer/producer.ts'
import { readCommandConfig } from '#commands/cli-common/connect/command-config.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { Prng } from '#foundation/env/sim/prng.ts'
import type { Site } from './site.ts'

const PARTITIONS = [0, 1, 2]
const CHANGELOG = 'bank-KSTREAM-AGGREGATE-STATE-STORE-0000000002-changelog'
const TRANSFER_INTERVAL_MS = 250
/** About two seconds of the input. */
const SOME_TRANSFERS = 8
/** By default, an exactly-once application commits ten times as often, which takes too much CPU time here. */
const COMMIT_INTERVAL = 'commit.interval.ms=1000'

/** The user has only the ACLs that docs/guides/consumer-groups.md lists. */
export const BANK_SETUP = [
  `topic create transfers --partitions ${PARTITIONS.length}`,
  `topic create ledger --partitions ${PARTITIONS.length}`,
  'user add bank --allow read --topic transfers --group bank --client-files .',
  'acl add --user bank --allow write --topic ledger',
  'acl add --user bank --allow create,read,write,delete --topic bank- --prefix',
  'acl add --user bank --allow write --transactional-id bank- --prefix',
]

export class Bank {
  readonly #site: Site
  readonly #application: Program
  readonly #client: Cluster
  readonly #consumer: Consumer
  readonly #sending: Promise<void>
  readonly #acknowledged: string[] = []
  /** The producer's errors. */
  readonly #failed: string[] = []
  /** The committed entries of the ledger that `catchUp` has read. */
  readonly #entries: string[] = []
  #isStopping = false

  private constructor(site: Site, application: Program, client: Cluster) {
    this.#site = site
    this.#application = application
    this.#client = client
    this.#consumer = new Consumer(client, {})
    this.#consumer.assign(PARTITIONS.map((partition) => ({ topic: 'ledger', partition, from: 'beginning' })))
    this.#sending = this.#keepSending()
  }

  static async start(site: Site): Promise<Bank> {
    const startApplication = await compileApplication()
    const application = startApplication({
      directory: site.file('.'),
      bootstrap: site.bootstrap,
      protocol: 'streams',
      properties: [readFileSync(site.file('bank.properties'), 'utf8'), COMMIT_INTERVAL],
      logFile: site.file('bank.log'),
    })
    const { connection } = await readCommandConfig(site.file('app.properties'), (file) => readFile(file))
    const client = new Cluster(nodeEnv(), { ...connection, bootstrap: parseAddresses(site.bootstrap, 'the cluster') })
    return new Bank(site, application, client)
  }

  get count(): number {
    return this.#acknowledged.length
  }

  /** Waits until the ledger has the debit and the credit of each transfer that is acknowledged now, and of `more` later ones. */
  async catchUp(more = SOME_TRANSFERS): Promise<void> {
    const wanted = this.count + more
    const probe = async (): Promise<boolean> => {
      assert.deepEqual(this.#failed, [])
      for (const { value } of await this.#consumer.poll(500)) this.#entries.push(Buffer.from(value ?? []).toString())
      const faults = auditLedger(this.#acknowledged.slice(0, wanted), this.#entries)
      return this.count >= wanted && !faults.some((fault) => fault.startsWith('never applied'))
    }
    await this.#application.until(`${wanted} transfers in the ledger`, probe, { pollMs: 100 })
  }

  /** The application keeps running, so that it still has time to apply a transfer twice. */
  async stopSending(): Promise<void> {
    this.#isStopping = true
    await this.#sending
    await this.catchUp(0)
    this.#consumer.close()
    this.#client.close()
  }

  /** Kills the application, which must have run until now, in a streams group. */
  async stopApplication(): Promise<void> {
    const { type } = await this.#site.get<{ type: string }>('/api/v1/groups/bank')
    if (this.#application.hasEnded) throw this.#application.failure('ended before it was stopped')
    await this.#application.kill()
    assert.equal(type, 'streams')
  }

  /** The ledger of `site` must follow from the acknowledged transfers, and the changelog must end with the same balances. */
  async check(site: Site, program: string): Promise<void> {
    const read = (topic: string) =>
      site.json<{ key: string; value: string }>(program, `consume ${topic} --from-beginning --until-end`)
    const ledger = await read('ledger')
    const entries = ledger.map(({ value }) => value)
    assert.deepEqual(auditLedger(this.#acknowledged, entries), [])
    const lastOfEachKey = (records: typeof ledger) => new Map(records.map(({ key, value }) => [key, value]))
    assert.deepEqual(lastOfEachKey(await read(CHANGELOG)), lastOfEachKey(ledger))
  }

  async #keepSending(): Promise<void> {
    const producer = new Producer(this.#client, { autoCreateTopics: false })
    const random = new Prng('transfers')
    for (let i = 0; !this.#isStopping; i++) {
      const transfer = drawTransfer(String(i), random)
      const record = { topic: 'transfers', partition: i % PARTITIONS.length, key: null, value: Buffer.from(transfer) }
      await producer.send(record).then(
        () => this.#acknowledged.push(transfer),
        (error: unknown) => this.#failed.push(String(error)),
      )
      await sleep(TRANSFER_INTERVAL_MS)
    }
    await producer.close()
  }
}
