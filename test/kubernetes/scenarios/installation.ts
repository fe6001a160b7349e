// The chart installed on a test cluster with real kubelets, with clients that produce and consume throughout. At the end, the
// clients' history is checked against the topic's contents.

import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { waitFor } from '../../../harness/wait.ts'
import { createTopic } from '#clients/client/admin/topics.ts'
import { nodeEnv } from '#foundation/env/node/node-env.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { LoadDriver, type ProduceAttempt, type RunningLoad } from '#commands/testbed/clients/driver.ts'
import { loadClients } from '#commands/testbed/clients/load-clients.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import { HistoryRecorder } from '#commands/testbed/history/recorder.ts'
import { longestAckGapMs } from '#commands/chaos/phases.ts'
import { TimingSamples } from '../../../harness/load/figures.ts'
import { Group } from '../../../harness/load/group.ts'
import { measureRecoveryTime } from '../../../harness/load/probe.ts'
import { verifyTopicAgainstHistory, describeProduceAttempt } from '../../../harness/load/judged.ts'
import { LAST_RELEASE } from '../../../harness/released/releases.ts'
import { helmChartDirectory } from '../../helm/charts.ts'
import { extractReleasedChart } from '../../helm/released-chart.ts'
import { buildImageStore } from '../kubelet/image-store.ts'
import { Kubelet } from '../kubelet/kubelet.ts'
import type { KubeScenarioContext } from '../scenario.ts'
import { ClientPod, kubeNamespace } from './client-pod.ts'
import { ContainerLogs, type Pod } from './container-logs.ts'
import { imageRepository, type PodImage } from './images.ts'

export const topic = 'ledger'
export const helmReleaseName = 'chronik'
const domain = `${kubeNamespace}.svc.cluster.local`
const where = { bootstrap: `${helmReleaseName}.${domain}:9092`, topic, partitions: 6 }
const recordBytes = 200
/** The producer's delivery timeout. It is longer than any outage in these scenarios, so a failed record indicates a real rejection. */
const deliveryMs = 120_000
const rolloutSeconds = 300
const podsPath = `/api/v1/namespaces/${kubeNamespace}/pods`
const labelSelector = `app.kubernetes.io/instance=${helmReleaseName}`
const members = 2
const problemsShown = 12

/** Helm chart values, as in values.yaml. */
export type HelmValues = Readonly<Record<string, unknown>>

export class ChartInstallationFixture {
  readonly figures = new TimingSamples()
  readonly kubelets: readonly Kubelet[]
  readonly logs: ContainerLogs
  readonly #end = new AbortController()
  readonly #env = nodeEnv({ log: { level: 'silent' } })
  readonly #stage: KubeScenarioContext
  readonly #clients: ClientPod
  readonly #recorder: HistoryRecorder
  readonly #problems: string[] = []
  #probes = 0
  #values: HelmValues
  #driver: LoadDriver | undefined
  #load: RunningLoad | undefined
  #group: Group | undefined

  private constructor(stage: KubeScenarioContext, kubelets: readonly Kubelet[], clients: ClientPod) {
    this.#stage = stage
    this.kubelets = kubelets
    this.#clients = clients
    this.#values = { access: 'open' }
    this.logs = new ContainerLogs(stage.plane, podsPath, labelSelector, this.#end.signal)
    const startedMs = nowMs()
    this.#recorder = new HistoryRecorder(() => nowMs() - startedMs)
  }

  /** Starts the machines and installs the first image. Resolves when the cluster is healthy and the clients are running. */
  static async begin(
    stage: KubeScenarioContext,
    images: readonly [PodImage, ...PodImage[]],
    values: HelmValues = {},
  ): Promise<ChartInstallationFixture> {
    const { plane } = stage
    const store = await buildImageStore(images.map(({ archive }) => archive))
    const kubelets = await Promise.all(plane.machines.map((machine) => Kubelet.start(plane, machine, store)))
    stage.say('the machines take pods')
    const [machine] = plane.machines
    if (machine === undefined) throw new Error('a cluster needs machines')
    const clients = await ClientPod.open(plane, machine, 'clients')
    const installation = new ChartInstallationFixture(stage, kubelets, clients)
    await installation.change({ image: { repository: imageRepository, tag: images[0].tag }, ...values })
    stage.say('the chart is installed')
    await installation.#startClients()
    stage.say('clients write and read')
    return installation
  }

  /** Runs `helm upgrade` with these values merged into the current ones, and waits until all pods are updated and ready. */
  change(values: HelmValues): Promise<void> {
    return this.tell(values, ['--wait', `--timeout=${rolloutSeconds}s`])
  }

  /** Runs `helm upgrade` with these values merged into the current ones. It does not wait for the pods unless `flags` include --wait. */
  async tell(values: HelmValues, flags: readonly string[] = []): Promise<void> {
    this.#values = { ...this.#values, ...values }
    const file = path.join(this.#stage.plane.directory, 'values.json')
    writeFileSync(file, JSON.stringify(this.#values))
    const { helm, directory } = this.#stage.plane
    // For a released image, use that release's chart, because the current chart passes flags that older builds reject.
    const { tag } = this.#values['image'] as { readonly tag: string }
    const matching = tag === LAST_RELEASE.version ? extractReleasedChart(directory, LAST_RELEASE) : helmChartDirectory
    await helm(['upgrade', '--install', helmReleaseName, matching, '-f', file, ...flags])
  }

  /** Runs a `chronik` command in the first pod, and returns what it prints. */
  chronik(command: string): Promise<string> {
    return this.kubectl(['exec', `${helmReleaseName}-0`, '--', 'chronik', ...command.split(' ')])
  }

  /** Runs `kubectl rollout restart`, and waits until all pods are ready. */
  async restartAll(): Promise<void> {
    const { plane } = this.#stage
    await plane.kubectl(['rollout', 'restart', `statefulset/${helmReleaseName}`])
    await this.untilReady()
  }

  async untilReady(): Promise<void> {
    const status = ['rollout', 'status', `statefulset/${helmReleaseName}`, `--timeout=${rolloutSeconds}s`]
    await this.#stage.plane.kubectl(status)
  }

  async pods(): Promise<Pod[]> {
    const { items } = await this.#stage.plane.api.list<Pod>(podsPath, { labelSelector })
    return items.toSorted((a, b) => a.metadata.name.localeCompare(b.metadata.name))
  }

  /** Deletes the pods without waiting for them to terminate. With `isKilled`, they get no grace period. */
  async deletePods(names: readonly string[], isKilled = false): Promise<void> {
    const how = isKilled ? ['--grace-period=0', '--force'] : []
    await this.#stage.plane.kubectl(['delete', 'pod', ...names, '--wait=false', ...how])
  }

  /** Runs `kubectl` and returns its output. Rejects if it fails. */
  kubectl(args: readonly string[]): Promise<string> {
    return this.#stage.plane.kubectl(args)
  }

  /** Waits until these pods' containers have exited, which may be after Kubernetes has deleted the pods. */
  async untilEnded(pods: readonly Pod[], timeoutMs: number): Promise<void> {
    const uids = new Set(pods.map(({ metadata }) => metadata.uid))
    await waitFor('pods to end', timeoutMs, () => {
      const open = this.kubelets.some((kubelet) => kubelet.runsAny(uids))
      return !open || undefined
    })
  }

  /** Starts a new client that bootstraps from all nodes, and resolves when its record is acknowledged. */
  async probe(timeoutMs: number): Promise<void> {
    const hosts = [0, 1, 2].map((node) => `${helmReleaseName}-${node}.${domain}:9092`)
    const name = `probe-${++this.#probes}`
    const at = { ...where, bootstrap: hosts.join(','), partition: 0 }
    await measureRecoveryTime(this.#env, this.#recorder, { ...at, name, timeoutMs })
  }

  /** Waits until each pod has a running replacement, and returns the start time of the last one. */
  async untilReplaced(pods: readonly Pod[], timeoutMs: number): Promise<number> {
    const gone = new Set(pods.map(({ metadata }) => metadata.uid))
    return waitFor('new pods to run', timeoutMs, async () => {
      const now = await this.pods()
      const started = pods.map(({ metadata: { name } }) => {
        const { uid } = now.find(({ metadata }) => metadata.name === name)?.metadata ?? {}
        if (uid === undefined || gone.has(uid)) return undefined
        return this.logs.runs.find(({ podUid }) => podUid === uid)?.startedMs
      })
      const known = started.filter((ms) => ms !== undefined)
      return known.length < pods.length ? undefined : Math.max(...known)
    })
  }

  /** The outcome of each record produced so far, in send order. */
  get deliveries(): readonly ProduceAttempt[] {
    return this.#driver?.deliveries ?? []
  }

  /** Runs a disruption, and records how long the cluster was unavailable to clients during it. */
  async shake(what: string, body: () => Promise<void>): Promise<void> {
    const fromMs = nowMs()
    await body()
    const span = { fromMs, toMs: nowMs() }
    const silentMs = longestAckGapMs(span, this.deliveries)
    this.figures.add(what, span.toMs - span.fromMs)
    this.figures.add(`${what}: longest time without an acknowledgement`, silentMs)
    const failed = this.deliveries.filter(({ outcome = 'ok' }) => outcome !== 'ok')
    const [seconds, silence] = [span.toMs - span.fromMs, silentMs].map((ms) => ms / 1000)
    this.#stage.say(
      `${what}: ${seconds?.toFixed(1)} s, at most ${silence?.toFixed(2)} s without an acknowledgement, ${failed.length} failed`,
    )
  }

  problem(text: string): void {
    this.#problems.push(text)
    if (this.#problems.length <= problemsShown) this.#stage.say(`PROBLEM ${text}`)
  }

  /** Stops the clients and checks their history. Throws if there were any problems. */
  async judge(): Promise<void> {
    await this.#load?.stop()
    await this.#group?.finish()
    const failed = this.deliveries.filter(({ outcome }) => outcome !== 'ok')
    for (const one of failed) this.problem(`not acknowledged: ${describeProduceAttempt(one)}`)
    const { line, problems } = await verifyTopicAgainstHistory(this.#env, this.#recorder, where)
    this.#stage.say(line)
    for (const text of problems) this.problem(text)
    for (const text of this.figures.lines()) this.#stage.say(text)
    this.#end.abort()
    await this.#driver?.close()
    await this.#clients.close()
    await Promise.all(this.kubelets.map((kubelet) => kubelet.stop()))
    if (this.#problems.length > 0) throw new Error(`${this.#problems.length} problems`)
  }

  async #startClients(): Promise<void> {
    const { topic: name, partitions, bootstrap } = where
    const replicationFactor = this.#values['nodes'] === 1 ? 1 : 3
    await withClusterAt(this.#env, bootstrap, (cluster) =>
      createTopic(cluster, { name, partitions, replicationFactor }),
    )
    const client = this.#clients.client(loadClients.librdkafka)
    const given = { ...where, name: 'writer', recordBytes, timeoutMs: deliveryMs }
    this.#driver = new LoadDriver({ ...given, client }, this.#recorder)
    await this.#driver.ready()
    await this.#driver.send(30, client.rate)
    this.#group = new Group(this.#env, this.#recorder, {
      ...where,
      client: 'librdkafka',
      group: 'readers',
      answerMsMax: deliveryMs,
      members,
      place: (command) => this.#clients.command(command),
      problem: (text) => this.problem(text),
    })
    await this.#group.shared()
    this.#load = this.#driver.start(client.rate)
  }
}
