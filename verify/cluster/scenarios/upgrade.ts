// Upgrades a cluster from the last release to the current one, rolls it back, and upgrades it again, under load. It follows
// docs/operations/upgrade.md, except that one node per round is killed. Restarts of the released build alone serve as a baseline:
// clients may see no kind of error that they do not see there. Then the upgrade is finalized, and clients that are already connected
// use transactions and both newer group types.

import path from 'node:path'
import { waitFor } from '../../../harness/wait.ts'
import { clientNamed } from '../../../harness/load/clients.ts'
import { SUPPORTED_FEATURE_LEVELS } from '#foundation/base/format-level.ts'
import { buildRelease, whyReleasesMissing } from '../../../harness/released/checkout.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import type { ScenarioContext } from '#commands/chaos/scenario-context.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import type { ProduceAttempt } from '#commands/testbed/clients/driver.ts'
import { Group } from '../../../harness/load/group.ts'
import { everythingAcknowledged } from '#commands/chaos/expectations.ts'
import { finishLoad, nextAcknowledgement, waitMsOf } from '../checks.ts'
import { clusterCommand, CURRENT_EXECUTABLE, restart, SPREAD_TOPIC, type RestartExecutables } from '../restarting.ts'
import type { FailureScenario } from '../failure-scenario.ts'
import { UpgradedClients } from './upgraded-clients.ts'

const TIMEOUT_MS = 60_000
const MEMBERS = 2

export const upgrade: FailureScenario = {
  name: 'upgrade',
  what: `Does a rolling upgrade from ${LAST_RELEASE.version}, rolls back, and upgrades again, with one node killed in each pass.`,
  holds:
    'nothing is lost; clients see no errors beyond those of an ordinary restart of the old ' +
    'version; after the upgrade, the old version refuses to open the data, and clients that are ' +
    'already connected can use transactions, the consumer protocol and share groups',
  nodes: [3, 5, 7],
  missing: whyReleasesMissing,
  topic: () => SPREAD_TOPIC,
  deliveryMs: TIMEOUT_MS,
  ownRounds: true,
  roundMs: 100_000,
  prepare(processes) {
    for (const id of processes.ids) processes.install(id, [releasedExecutable()])
  },
  async run(stage) {
    const released = releasedExecutable()
    await nextAcknowledgement(stage, stage.partitions, 0)
    const group = startGroup(stage)
    const upgraded = new UpgradedClients(stage)
    const alone = new Rounds('released build alone', stage, group)
    const changing = new Rounds('between the builds', stage, group)
    try {
      await group.shared()
      await upgraded.beforeUpgrading()
      await stage.repeat(async () => {
        if (stage.rounds > 0) await changing.add({ from: CURRENT_EXECUTABLE, to: released })
        for (const _ of ROUNDS_EACH) await alone.add({ from: released, to: released })
        await changing.add({ from: released, to: CURRENT_EXECUTABLE })
        await changing.add({ from: CURRENT_EXECUTABLE, to: released })
        await changing.add({ from: released, to: CURRENT_EXECUTABLE })
      })
      if (LAST_RELEASE.level < SUPPORTED_FEATURE_LEVELS.max) await finalize(stage, released, upgraded)
      await finishLoad(stage)
      await group.finish()
    } finally {
      await Promise.all([upgraded.close(), group.close()])
    }
    const usual = alone.report()
    for (const kind of changing.report()) {
      if (!usual.has(kind)) stage.problem(`Clients saw an error that the released build alone does not cause: ${kind}`)
    }
  },
}

const ROUNDS_EACH = [1, 2, 3]

const releasedExecutable = (): string => path.join(buildRelease(LAST_RELEASE), 'bin/chronik')

function startGroup(stage: ScenarioContext): Group {
  const { topic, partitions, clients } = stage.options
  return new Group(stage.env, stage.recorder, {
    client: clientNamed(clients[0].name),
    bootstrap: stage.local.processes.bootstrap(),
    topic,
    partitions,
    group: stage.uniqueName('group'),
    members: MEMBERS,
    problem: (text) => stage.problem(text),
  })
}

/** Finalizes the upgrade, which rules out a rollback. A transaction stays open while a node restarts. */
async function finalize(stage: ScenarioContext, released: string, clients: UpgradedClients): Promise<void> {
  const [id = 1] = stage.ids
  await clients.beforeFinalizing()
  await clusterCommand(stage, id, CURRENT_EXECUTABLE, 'upgrade')
  const commit = await clients.afterFinalizing()
  await tryRollback(stage, id, released)
  await commit()
  await clients.check()
}

/** Checks that the released build refuses the node's data directory, and that the current build still starts on it. */
async function tryRollback(stage: ScenarioContext, id: number, released: string): Promise<void> {
  const { processes: cluster } = stage.local
  await clusterCommand(stage, id, CURRENT_EXECUTABLE, 'drain', String(id))
  await stage.break('stop', id)
  cluster.install(id, [released])
  const refusal = await cluster.start(id).then(
    () => 'none',
    (error: unknown) => String(error),
  )
  const said = /(?:has|is at) ((?:storage format|formats of level|feature level) .*)/.exec(refusal)?.[1]
  if (said === undefined) stage.problem(`The released build on today's data: ${refusal}`)
  else stage.note(`the released build on today's data: ${said}`)
  await cluster.stop(id)
  cluster.install(id, [CURRENT_EXECUTABLE])
  await stage.mend(id)
  await clusterCommand(stage, id, CURRENT_EXECUTABLE, 'wait')
  await clusterCommand(stage, id, CURRENT_EXECUTABLE, 'drain', String(id), '--undo')
}

/** Rolling restarts of one kind, and the errors that clients saw during them. Each round restarts every node once. */
class Rounds {
  readonly #name: string
  readonly #stage: ScenarioContext
  readonly #group: Group
  readonly #spans: (readonly [fromMs: number, toMs: number])[] = []

  constructor(name: string, stage: ScenarioContext, group: Group) {
    this.#name = name
    this.#stage = stage
    this.#group = group
  }

  async add(replacement: RestartExecutables): Promise<void> {
    const stage = this.#stage
    const beganMs = nowMs()
    const killed = stage.ids.at(-1 - (this.#spans.length % stage.ids.length))
    await stage.phase(this.#name, everythingAcknowledged, async () => {
      for (const id of stage.ids) {
        const startedMs = nowMs()
        if (id === killed) await this.#kill(id, replacement)
        else await restart(stage, id, replacement)
        const how = id === killed ? 'killed and started' : 'restarted as documented'
        stage.measure(`${this.#name}: a node ${how}`, nowMs() - startedMs)
      }
    })
    this.#spans.push([beganMs, nowMs()])
  }

  /**
   * Kills the node once leadership transfers and in-flight requests have finished. A request that spanned both a transfer and the
   * kill would make librdkafka bump its producer epoch and resend batches, because of how the released build rejects them.
   */
  async #kill(id: number, { to }: RestartExecutables): Promise<void> {
    const stage = this.#stage
    const { monitor, partitions } = stage
    await waitFor('leaderships where they belong', TIMEOUT_MS, () => {
      const away = partitions.some((partition) => {
        const [seen] = monitor.views(partition)
        return seen === undefined || monitor.leader(partition) !== seen.replicas[0]
      })
      return away ? undefined : true
    })
    await this.#settled()
    await stage.break('kill', id)
    await this.#settled()
    stage.local.processes.install(id, [to])
    await stage.mend(id)
    await clusterCommand(stage, id, to, 'wait')
  }

  /** Waits until every record that is in flight now has a result. */
  async #settled(): Promise<void> {
    const isOpen = ({ settledMs }: ProduceAttempt): boolean => settledMs === undefined
    const open = this.#stage.driver.deliveries.filter(isOpen)
    await waitFor('answers to what was under way', TIMEOUT_MS, () => (open.some(isOpen) ? undefined : true))
  }

  /** Returns the distinct errors that clients saw, with numbers masked. */
  report(): ReadonlySet<string> {
    const [stage, group] = [this.#stage, this.#group]
    const kinds = new Map<string, number>()
    for (const [fromMs, toMs] of this.#spans) {
      const within = (atMs: number): boolean => atMs >= fromMs && atMs < toMs
      const sent = stage.driver.deliveries.filter(({ sentMs }) => within(sentMs))
      stage.measure(`${this.#name}: longest wait for an acknowledgement`, Math.max(...sent.map(waitMsOf)))
      stage.measure(`${this.#name}: longest pause of the group`, group.longestPauseMs(fromMs, toMs))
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
    stage.note(`${this.#name}, ${this.#spans.length} rounds: ${errors}`)
    return new Set(kinds.keys())
  }
}
