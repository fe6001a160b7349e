// A real Prometheus scrapes a three-node cluster under load. Every dashboard and alert query must return data, and killing nodes must
// trigger the corresponding alerts.

import kafkajs from 'kafkajs'
import { mkdirSync, readFileSync } from 'node:fs'
import path from 'node:path'
import { waitFor } from '../../../harness/wait.ts'
import { parseAddresses } from '#foundation/base/parse-options.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { ClusterProcesses } from '#commands/testbed/processes/nodes.ts'
import { run, runOrThrow, sleep } from '#commands/testbed/processes/process.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { alterQuotas } from '#clients/client/admin/quotas.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { ShareConsumer } from '#clients/client/share/share-consumer.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { scheduleConfigs } from '#node/server/testing/schedules.ts'
import { check, equal } from '../clients/host.ts'
import { Prometheus } from '../../../harness/prometheus.ts'
import type { SuiteContext, Suite } from '../suite.ts'

const ops = path.resolve(import.meta.dirname, '../../../ops')
const ruleFile = path.join(ops, 'prometheus/alerts.yaml')
const JOB = 'chronik'
const TOPIC = 'orders'
const ORDERED_TOPIC = 'payments'
const GROUP = 'billing'
/** Port offsets: Kafka listeners from 1, HTTP listeners from 21, and Prometheus on the last port. */
const PORTS = 30
const SEND_EVERY_MS = 50
/** The tests of the alert rules simulate many hours, which takes about a minute of CPU time. */
const RULE_TESTS_MS_MAX = 300_000
/** A node exports the age of its last scrub only once its scrubber has started, after a minute. */
const SCRUBBER_START_MS_MAX = 90_000

export const prometheusSuite: Suite = {
  name: 'prometheus',
  needs: ['prometheus'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const watched = await MonitoredCluster.start(context)
    context.afterSuite(() => watched.close())
    return [
      { name: 'promtool accepts the metrics of a node', run: () => metricsFormat(watched) },
      { name: 'promtool accepts the alert rules, and their tests pass', timeoutMs: RULE_TESTS_MS_MAX, run: ruleTests },
      { name: 'every node is scraped', run: () => allScraped(watched) },
      { name: 'every query of the dashboard is answered', run: () => dashboard(watched) },
      {
        name: 'every alert has data to judge, and none fires',
        timeoutMs: 2 * SCRUBBER_START_MS_MAX,
        run: () => quietAlerts(watched),
      },
      { name: 'killed nodes raise the alerts that tell of it', run: () => killed(watched) },
    ]
  },
}

/** The cluster, its load, and the Prometheus that scrapes it. */
class MonitoredCluster {
  readonly cluster: ClusterProcesses
  readonly prometheus: Prometheus
  readonly #producer: kafkajs.Producer
  readonly #consumer: kafkajs.Consumer
  #sending: Promise<void> | undefined
  #working: Promise<void> | undefined
  #stopBlocking: (() => void) | undefined
  #closing = false

  static async start(context: SuiteContext): Promise<MonitoredCluster> {
    const watched = new MonitoredCluster(context, await context.freePorts(PORTS))
    try {
      await watched.#open()
    } catch (error) {
      await watched.close()
      throw error
    }
    return watched
  }

  private constructor({ directory }: SuiteContext, portBase: number) {
    const bucket = path.join(directory, 'bucket')
    const warehouse = path.join(directory, 'warehouse')
    for (const store of [bucket, warehouse]) mkdirSync(store, { recursive: true })
    this.cluster = new ClusterProcesses({
      directory: path.join(directory, 'watched'),
      settings: ['--set', `chronik.object.store=file://${bucket}`, '--set', `chronik.iceberg.warehouse=${warehouse}`],
      nodes: 3,
      portBase,
    })
    this.prometheus = new Prometheus({
      directory: path.join(directory, 'prometheus'),
      port: portBase + PORTS - 1,
      job: JOB,
      targets: this.cluster.ids.map((id) => `127.0.0.1:${this.cluster.httpPort(id)}`),
      ruleFile,
    })
    const { Kafka, logLevel } = kafkajs
    const brokers = this.cluster.bootstrap().split(',')
    const kafka = new Kafka({ clientId: 'watched', brokers, logLevel: logLevel.NOTHING })
    this.#producer = kafka.producer()
    this.#consumer = kafka.consumer({ groupId: GROUP })
  }

  async #open(): Promise<void> {
    await Promise.all([this.cluster.open(), this.prometheus.start()])
    await this.#producer.connect()
    await this.#send() // creates the topic
    await this.#exceedQuota()
    await this.#createFeatureTopics()
    await this.#limitWorkers()
    await this.#blockKey()
    this.#sending = this.#sendOn()
    const working = Promise.withResolvers<void>()
    this.#working = this.#workOn(working.resolve)
    await Promise.race([working.promise, this.#working])
    await this.#consumer.connect()
    await this.#consumer.subscribe({ topic: TOPIC, fromBeginning: true })
    await this.#consumer.run({ autoCommitInterval: 500, eachMessage: () => Promise.resolve() })
    await waitFor('the lag of the group', 30_000, async () => {
      // The lag in time is the last series to appear, because coordinators measure it only every ten seconds.
      const lag = await this.prometheus.query(`chronik_group_lag_seconds{group="${GROUP}"}`)
      return lag.length > 0
    })
    await sleep(3_000) // lets Prometheus collect the few scrapes that rate queries need
  }

  /** Makes a dedicated client exceed its quota, so that the throttling metrics have data. */
  async #exceedQuota(): Promise<void> {
    const clientId = 'greedy'
    const bootstrap = this.cluster.bootstrap()
    await withClusterAt(nodeEnv(), bootstrap, (cluster) =>
      alterQuotas(cluster, { 'client-id': clientId }, { producer_byte_rate: 1_000 }),
    )
    const { Kafka, logLevel } = kafkajs
    const kafka = new Kafka({ clientId, brokers: bootstrap.split(','), logLevel: logLevel.NOTHING })
    const producer = kafka.producer()
    await producer.connect()
    // Send 15 kB, which exceeds the quota's allowed burst of ten seconds at 1 kB/s.
    await producer.send({ topic: TOPIC, messages: [{ value: 'x'.repeat(15_000) }] })
    await producer.disconnect()
  }

  /**
   * Creates a schedule topic, an ordered topic and an Iceberg topic. The nodes export a table's metrics without a writer, and its alert
   * stays pending for longer than this suite runs.
   */
  async #createFeatureTopics(): Promise<void> {
    const { Kafka, logLevel } = kafkajs
    const admin = new Kafka({ brokers: this.cluster.bootstrap().split(','), logLevel: logLevel.NOTHING }).admin()
    await admin.connect()
    const scheduling = Object.entries(scheduleConfigs(TOPIC)).map(([name, value]) => ({ name, value }))
    const topics = [
      { topic: 'lake', configEntries: [{ name: 'chronik.iceberg.mode', value: 'raw' }] },
      { topic: 'later', configEntries: scheduling },
      { topic: ORDERED_TOPIC, configEntries: [{ name: 'chronik.share.ordering', value: 'key' }] },
    ]
    await admin.createTopics({ topics, waitForLeaders: false })
    await admin.disconnect()
  }

  /** Only a topic with a limit has the metric of whether it holds records back. */
  async #limitWorkers(): Promise<void> {
    await withClusterAt(nodeEnv(), this.cluster.bootstrap(), (cluster) =>
      alterConfig(cluster, { type: 'topic', name: TOPIC }, { 'chronik.share.concurrency.limit': '1000' }),
    )
  }

  /** Keeps a key's first record in a worker, because only a record that waits for it has the metrics of blocked records. */
  async #blockKey(): Promise<void> {
    const client = new Cluster(nodeEnv(), { bootstrap: parseAddresses(this.cluster.bootstrap(), 'the nodes') })
    const worker = new ShareConsumer(client, { groupId: 'ordered-workers', topics: [ORDERED_TOPIC] })
    this.#stopBlocking = () => {
      worker.abort()
      client.close()
    }
    const record = { key: 'customer', value: 'x' }
    await waitFor('the first record of the key', 30_000, async () => {
      await this.#producer.send({ topic: ORDERED_TOPIC, messages: [record, record] })
      return (await worker.poll(500)).length > 0
    })
  }

  async #sendOn(): Promise<void> {
    while (!this.#closing) {
      await this.#send()
      await sleep(SEND_EVERY_MS)
    }
  }

  /** A queue worker that writes each result in a transaction. `onWorked` is called after each commit. */
  async #workOn(onWorked: () => void): Promise<void> {
    const bootstrap = parseAddresses(this.cluster.bootstrap(), 'the nodes')
    const client = new Cluster(nodeEnv(), { bootstrap })
    const worker = new ShareConsumer(client, { groupId: 'workers', topics: [TOPIC] })
    const producer = new TransactionalProducer(client, { transactionalId: 'worker' })
    try {
      await producer.init()
      while (!this.#closing) {
        const records = await worker.poll(500)
        if (records.length === 0) continue
        await producer.begin()
        await producer.send({ topic: 'results', key: null, value: null })
        await producer.commit()
        await Promise.all(records.map((record) => worker.acknowledge(record, 'accept')))
        onWorked()
      }
    } catch (error) {
      // Errors are expected once `close` stops the nodes while the worker runs.
      if (!this.#closing) throw error
    } finally {
      worker.abort()
      client.close()
    }
  }

  async #send(): Promise<void> {
    await this.#producer.send({ topic: TOPIC, messages: [{ value: 'x'.repeat(500) }] })
  }

  /** Stops the load but leaves the nodes running. */
  async quiet(): Promise<void> {
    this.#closing = true
    this.#stopBlocking?.()
    await Promise.all([this.#sending, this.#working])
    await this.#consumer.disconnect()
    await this.#producer.disconnect()
  }

  async close(): Promise<void> {
    this.#closing = true
    this.#stopBlocking?.()
    await Promise.all([this.cluster.close(), this.prometheus.stop()])
  }
}

async function metricsFormat({ cluster }: MonitoredCluster): Promise<void> {
  for (const id of cluster.ids) {
    const response = await fetch(`http://127.0.0.1:${cluster.httpPort(id)}/metrics`)
    const done = await run('promtool', ['check', 'metrics'], { input: await response.text() })
    const said = `${done.stderr}${done.stdout.toString()}`.trim()
    equal({ code: done.code, said }, { code: 0, said: '' }, `the metrics of node ${id}`)
  }
}

async function ruleTests(): Promise<void> {
  await runOrThrow('promtool', ['check', 'rules', ruleFile])
  const tests = path.join(ops, 'prometheus/alerts.test.yaml')
  await runOrThrow('promtool', ['test', 'rules', tests], { timeoutMs: RULE_TESTS_MS_MAX })
}

async function allScraped({ prometheus }: MonitoredCluster): Promise<void> {
  const targets = await prometheus.targets()
  equal(
    targets.map(({ health }) => health),
    ['up', 'up', 'up'],
    JSON.stringify(targets),
  )
}

interface Panel {
  readonly title: string
  readonly targets?: readonly { readonly expr: string }[]
}

async function dashboard({ prometheus }: MonitoredCluster): Promise<void> {
  const file = readFileSync(path.join(ops, 'grafana/dashboard.json'), 'utf8')
  const { panels } = JSON.parse(file) as { readonly panels: readonly Panel[] }
  const queries = panels.flatMap(({ title, targets = [] }) =>
    targets.map(({ expr }) => ({ title, expr: filledIn(expr) })),
  )
  check(queries.length > 30, `only ${queries.length} queries`)
  const empty: string[] = []
  for (const { title, expr } of queries) {
    // A panel that lists only problems is empty on a healthy cluster, so check the series that it filters.
    const samples = await prometheus.query(expr.replace(/ > 0$/, ''))
    if (!samples.some(({ value }) => Number.isFinite(Number(value[1])))) {
      empty.push(`${title}: ${expr}`)
    }
  }
  equal(empty, [], 'queries without an answer')
}

/** Substitutes the dashboard variables as Grafana does when "All" is selected. */
function filledIn(expr: string): string {
  const filled = expr
    .replaceAll('$__rate_interval', '10s')
    .replaceAll('$detail', 'job')
    .replaceAll('$job', JOB)
    .replaceAll(/\$(?:node|topic|group)\b/g, '.*')
  check(!filled.includes('$'), `a variable that nobody fills in: ${expr}`)
  return filled
}

/** Metrics that are absent, because the test cluster has no shards, racks, TLS listener, backup, link or pusher. */
const NOT_THERE = [
  'chronik_certificate_left_seconds',
  'chronik_backup_behind_seconds',
  'chronik_backup_cut_age_seconds',
  'up{job=~"backup.*"}',
  'chronik_shard_up',
  'chronik_machine_unreachable_shards',
  'chronik_survives_rack_loss',
  // Every group's lag in seconds is known exactly.
  'chronik_group_lag_is_lower_bound',
]

/** Series that only a group in trouble has. `verify/lag/clients.suite.ts` checks them. */
const OF_TROUBLED_GROUPS = /^chronik_group_(status\{|missed_records|skipped_records|retention_left_seconds)/

async function quietAlerts({ prometheus }: MonitoredCluster): Promise<void> {
  await waitFor('a scrubber', SCRUBBER_START_MS_MAX, async () => {
    return (await prometheus.query('chronik_scrub_last_pass_age_seconds')).length > 0
  })
  const rules = await prometheus.alertRules()
  check(rules.length > 20, `only ${rules.length} rules`)
  const missing: string[] = []
  for (const { name, query, health, lastError } of rules) {
    equal({ health, lastError }, { health: 'ok', lastError: undefined }, name)
    for (const [selector] of query.matchAll(/\b(?:chronik_\w+|process_\w+|up\b)(?:\{[^}]*\})?/g)) {
      if (NOT_THERE.includes(selector) || OF_TROUBLED_GROUPS.test(selector)) continue
      if (/^chronik_(link|push)_/.test(selector)) continue
      if ((await prometheus.query(selector)).length === 0) missing.push(`${name}: ${selector}`)
    }
  }
  equal(missing, [], 'series that an alert lacks')
  const firing = rules.flatMap(({ alerts }) => alerts).filter(({ state }) => state === 'firing')
  equal(firing, [], 'alerts that fire')
}

async function killed(watched: MonitoredCluster): Promise<void> {
  const { cluster, prometheus } = watched
  await watched.quiet()
  await cluster.kill(3)
  await raised(prometheus, ['ChronikNodeDown', 'ChronikUnderReplicated'])
  await cluster.kill(2)
  await raised(prometheus, ['ChronikQuorumLost', 'ChronikNoController', 'ChronikPartitionsOffline'])
}

/** Waits until these alerts are active, and checks their annotations. */
async function raised(prometheus: Prometheus, names: readonly string[]): Promise<void> {
  await waitFor(names.join(', '), 15_000, async () => {
    const rules = await prometheus.alertRules()
    const active = rules.filter(({ name }) => names.includes(name)).flatMap(({ alerts }) => alerts)
    for (const { annotations } of active) {
      const text = Object.values(annotations).join('\n')
      check(!/<(?:no value|error)/.test(text), text)
    }
    const seen = new Set(active.map(({ labels }) => labels['alertname']))
    return seen.size === names.length
  })
}
