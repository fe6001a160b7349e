// Upgrades a cluster from a released build to the current one, rolls it back, and upgrades it again, under load. It follows
// docs/operations/production.md, except that one node per round is killed. Restarts of the released build alone serve as a baseline:
// clients may see no kind of error that they do not see there. Then the upgrade is finalized, and clients that are already connected
// use transactions and the new group types.

import path from 'node:path'
import { waitFor } from '../../../harness/wait.ts'
import { SUPPORTED_FEATURE_LEVELS } from '../../../src/base/format-level.ts'
import { buildRelease, whyReleasesMissing } from '../../../harness/released/checkout.ts'
import { FIRST_RELEASE, RELEASE_0_3_RC, type Release, RELEASE_0_2 } from '../../../harness/released/releases.ts'
import type { FailureTestBench } from '../bench.ts'
import { nowMs } from '../../../src/chaos/clients/load.ts'
import type { ProduceAttempt, LoadDriver } from '../../../src/chaos/clients/driver.ts'
import type { Group } from '../../../harness/load/group.ts'
import { clusterCommand, CURRENT_EXECUTABLE, restart, type RestartExecutables } from '../restarting.ts'
import type { Scenario } from '../scenario.ts'
import { UpgradedClients } from './upgraded-clients.ts'

const TIMEOUT_MS = 60_000
const MEMBERS = 2

const upgradeFrom = (name: string, release: Release): Scenario => ({
  name,
  what:
    `rolling upgrade from ${release.version}, rollback, and upgrade again, with one node ` +
    'killed in each round; repeated as often as --repeat says',
  holds:
    'nothing is lost; clients see no errors beyond those of an ordinary restart of the old ' +
    'version; after the upgrade, the old version refuses to open the data, and clients that are ' +
    'already connected can use transactions, the consumer protocol and share groups',
  nodes: [3, 5, 7],
  missing: whyReleasesMissing,
  async run(bench) {
    const { cluster, options } = bench
    const released = path.join(buildRelease(release), 'bin/chronik')
    for (const id of cluster.ids) cluster.install(id, [released])
    await bench.open({ partitions: 6, replicationFactor: 3 })
    const driver = await bench.driver({ timeoutMs: TIMEOUT_MS })
    await driver.send(30, driver.rate)
    const group = await bench.group(MEMBERS)
    const load = driver.start(driver.rate)
    const upgraded = new UpgradedClients(bench, release)
    await upgraded.beforeUpgrading()
    const clients = { driver, group }
    const alone = new Rounds('released build alone', bench, clients)
    const changing = new Rounds('between the builds', bench, clients)
    for (let i = 0; i < options.repeat; i++) {
      if (i > 0) await changing.add({ from: CURRENT_EXECUTABLE, to: released })
      for (const _ of ROUNDS_EACH) await alone.add({ from: released, to: released })
      await changing.add({ from: released, to: CURRENT_EXECUTABLE })
      await changing.add({ from: CURRENT_EXECUTABLE, to: released })
      await changing.add({ from: released, to: CURRENT_EXECUTABLE })
    }
    try {
      if (release.level < SUPPORTED_FEATURE_LEVELS.max) await finalize(bench, released, upgraded)
    } finally {
      await upgraded.close()
    }
    await load.stop()
    await group.finish()
    bench.requireAcknowledged('under load', driver.deliveries)
    const usual = alone.report()
    for (const kind of changing.report()) {
      if (!usual.has(kind)) bench.problem(`the released build alone does not tell clients: ${kind}`)
    }
  },
})

export const upgrade = upgradeFrom('upgrade', RELEASE_0_3_RC)
export const upgradeFromRelease02 = upgradeFrom('upgrade-from-0.2', RELEASE_0_2)
export const upgradeFromRelease01 = upgradeFrom('upgrade-from-0.1', FIRST_RELEASE)

const ROUNDS_EACH = [1, 2, 3]

/** Finalizes the upgrade, which rules out a rollback. A transaction stays open while a node restarts. */
async function finalize(bench: FailureTestBench, released: string, clients: UpgradedClients): Promise<void> {
  const { cluster } = bench
  const [id = 1] = cluster.ids
  await clients.beforeFinalizing()
  await clusterCommand(cluster, id, CURRENT_EXECUTABLE, 'upgrade')
  const commit = await clients.afterFinalizing()
  await tryRollback(bench, id, released)
  await commit()
  await clients.check()
}

/** Checks that the released build refuses the node's data directory, and that the current build still starts on it. */
async function tryRollback(bench: FailureTestBench, id: number, released: string): Promise<void> {
  const { cluster } = bench
  await clusterCommand(cluster, id, CURRENT_EXECUTABLE, 'drain', String(id))
  await cluster.stop(id)
  cluster.install(id, [released])
  const refusal = await cluster.start(id).then(
    () => 'none',
    (error: unknown) => String(error),
  )
  const said = /(?:has|is at) ((?:storage format|formats of level|feature level) .*)/.exec(refusal)?.[1]
  if (said === undefined) bench.problem(`the released build on today's data: ${refusal}`)
  else bench.say(`the released build on today's data: ${said}`)
  await cluster.stop(id)
  cluster.install(id, [CURRENT_EXECUTABLE])
  await cluster.start(id)
  await clusterCommand(cluster, id, CURRENT_EXECUTABLE, 'wait')
  await clusterCommand(cluster, id, CURRENT_EXECUTABLE, 'drain', String(id), '--undo')
}

interface Clients {
  readonly driver: LoadDriver
  readonly group: Group
}

/** Rolling restarts of one kind, and the errors that clients saw during them. Each round restarts every node once. */
class Rounds {
  readonly #name: string
  readonly #bench: FailureTestBench
  readonly #clients: Clients
  readonly #spans: (readonly [fromMs: number, toMs: number])[] = []

  constructor(name: string, bench: FailureTestBench, clients: Clients) {
    this.#name = name
    this.#bench = bench
    this.#clients = clients
  }

  async add(replacement: RestartExecutables): Promise<void> {
    const { cluster, figures } = this.#bench
    const beganMs = nowMs()
    const killed = cluster.ids.at(-1 - (this.#spans.length % cluster.ids.length))
    for (const id of cluster.ids) {
      const startedMs = nowMs()
      if (id === killed) await this.#kill(id, replacement)
      else await restart(cluster, id, replacement)
      const how = id === killed ? 'killed and started' : 'restarted as documented'
      figures.add(`${this.#name}: a node ${how}`, nowMs() - startedMs)
    }
    this.#spans.push([beganMs, nowMs()])
  }

  /**
   * Kills the node once leadership transfers and in-flight requests have finished. A request that spanned both a transfer and the
   * kill would make librdkafka bump its producer epoch and resend batches, because of how the released build rejects them.
   */
  async #kill(id: number, { to }: RestartExecutables): Promise<void> {
    const { cluster, monitor, partitions } = this.#bench
    await waitFor('leaderships where they belong', TIMEOUT_MS, () => {
      const away = partitions.some((partition) => {
        const [seen] = monitor.views(partition)
        return seen === undefined || monitor.leader(partition) !== seen.replicas[0]
      })
      return away ? undefined : true
    })
    await this.#settled()
    await cluster.kill(id)
    await this.#settled()
    cluster.install(id, [to])
    await cluster.start(id)
    await clusterCommand(cluster, id, to, 'wait')
  }

  /** Waits until every record that is in flight now has a result. */
  async #settled(): Promise<void> {
    const isOpen = ({ settledMs }: ProduceAttempt): boolean => settledMs === undefined
    const open = this.#clients.driver.deliveries.filter(isOpen)
    await waitFor('answers to what was under way', TIMEOUT_MS, () => (open.some(isOpen) ? undefined : true))
  }

  /** Returns the distinct errors that clients saw, with numbers masked. */
  report(): ReadonlySet<string> {
    const { driver, group } = this.#clients
    const kinds = new Map<string, number>()
    for (const [fromMs, toMs] of this.#spans) {
      const within = (atMs: number): boolean => atMs >= fromMs && atMs < toMs
      const sent = driver.deliveries.filter(({ sentMs }) => within(sentMs))
      const waits = sent.map(({ sentMs, settledMs = Infinity }) => settledMs - sentMs)
      const { figures } = this.#bench
      figures.add(`${this.#name}: longest wait for an acknowledgement`, Math.max(...waits))
      figures.add(`${this.#name}: longest pause of the group`, group.longestPauseMs(fromMs, toMs))
      const failed = sent.filter(({ outcome }) => outcome !== 'ok')
      const told = group.errors.filter(({ atMs }) => within(atMs))
      for (const text of [...failed, ...told].map((error) => error.text)) {
        // Strip kafka-python's connection prefix and mask numbers, so that equal errors are counted together.
        const kind = text.replace(/<BrokerConnection .*>: /, '').replaceAll(/\d+/g, 'N')
        kinds.set(kind, (kinds.get(kind) ?? 0) + 1)
      }
    }
    const list = [...kinds].map(([kind, times]) => `${times} times ${kind}`)
    const errors = list.length === 0 ? 'no client was told of an error' : list.join('; ')
    this.#bench.say(`${this.#name}, ${this.#spans.length} rounds: ${errors}`)
    return new Set(kinds.keys())
  }
}
