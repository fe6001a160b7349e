// Scales the cluster of a chaos run (a fault injection test) as an operator would: it starts nodes with `--join`, and
// runs the commands of docs/operations/scaling.md. The `subject` is the cluster under test, and `journal.open` lists
// its active faults. `stopping.check()` throws if the user has cancelled the run.

import path from 'node:path'
import { hostPort } from '#foundation/base/hosts.ts'
import { listReassignments, reassignPartitions } from '#clients/client/admin/reassignments.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { withClusterAt } from '#commands/testbed/clients/addresses.ts'
import { nowMs } from '#commands/testbed/clients/load.ts'
import type { ChaosOptions } from '../options.ts'
import type { LocalChaosCluster } from '../local-cluster.ts'
import { BackgroundCliProcess } from '#commands/testbed/processes/command-process.ts'
import { formatCountWithNoun } from '../report/words.ts'
import { NotRecovered } from '../run-errors.ts'
import type { ScenarioDependencies } from '../scenario-context.ts'
import { kafkaAddresses } from '../chaos-cluster.ts'

const WAIT = ['--wait-seconds', '120']

export interface ClusterScalerDependencies extends Pick<
  ScenarioDependencies,
  'env' | 'options' | 'monitor' | 'journal' | 'view' | 'stopping'
> {
  readonly subject: LocalChaosCluster
}

export class ClusterScaler {
  readonly options: ChaosOptions
  readonly #parts: ClusterScalerDependencies
  #leaving: number | undefined

  constructor(parts: ClusterScalerDependencies) {
    this.options = parts.options
    this.#parts = parts
  }

  /** Adds nodes until the cluster has at least `size`, and resolves when the new ones serve clients. */
  async growTo(size: number): Promise<void> {
    const { subject, monitor, view, stopping } = this.#parts
    while (subject.ids.length < size) {
      stopping.check()
      const node = await subject.processes.join()
      monitor.watch(node)
      view.note(`node ${node} joined`)
    }
  }

  /**
   * Removes a node, and runs `meanwhile` while the removal is in progress. The removal is completed even if the run is
   * interrupted, so that the harness's node list matches the cluster's.
   */
  async remove(node: number, meanwhile?: () => Promise<void>): Promise<void> {
    const { subject, journal, view, stopping } = this.#parts
    const remove = ['remove', String(node), '--yes']
    stopping.check()
    this.#leaving = node
    subject.processes.expectExit(node)
    await this.#cluster(...remove, '--no-wait')
    try {
      await meanwhile?.()
    } finally {
      await this.#cluster(...remove, ...WAIT)
      await subject.processes.retire(node)
      for (const fault of journal.open) if (fault.node === node) fault.toMs = nowMs()
      view.note(`node ${node} removed`)
    }
  }

  beginReplicationFactor(factor: number): Promise<void> {
    const { subject } = this.#parts
    return this.#run([
      'topic',
      'alter',
      this.options.topic,
      '--replication-factor',
      String(factor),
      '--no-wait',
      '--bootstrap',
      kafkaAddresses(subject, this.#serving),
    ])
  }

  beginBalance(): Promise<void> {
    return this.#cluster('balance', '--execute', '--no-wait')
  }

  /** Starts a reassignment. `targets` lists the new replicas, indexed by partition. */
  beginReassignment(targets: readonly (readonly number[])[]): Promise<void> {
    const moves = targets.map((replicas, partition) => ({ partition, replicas }))
    return this.#withClient((client) => reassignPartitions(client, this.options.topic, moves))
  }

  async noteMoves(): Promise<void> {
    const moving = (await this.#withClient(listReassignments)).get(this.options.topic) ?? []
    this.#parts.view.note(`${formatCountWithNoun(moving.length, 'partition')} moving`)
  }

  finishMoves(): Promise<void> {
    return this.#cluster('reassignments', '--wait', ...WAIT)
  }

  get #serving(): number[] {
    return this.#parts.subject.running.filter((node) => node !== this.#leaving)
  }

  #withClient<T>(use: (client: Cluster) => Promise<T>): Promise<T> {
    const { env, subject } = this.#parts
    return withClusterAt(env, kafkaAddresses(subject, this.#serving), use)
  }

  #cluster(...args: readonly string[]): Promise<void> {
    const addresses = this.#serving.flatMap((node) => this.#parts.subject.http.get(node) ?? [])
    if (addresses.length === 0) throw new NotRecovered('No node is running.')
    return this.#run(['cluster', ...args, '--http', addresses.map(hostPort).join()])
  }

  async #run(args: readonly string[]): Promise<void> {
    const { program, directory } = this.options
    const command = new BackgroundCliProcess([...program, ...args], path.join(directory, 'commands.out'))
    const failure = await command.failure()
    if (failure !== undefined) throw new NotRecovered(`"chronik ${args.join(' ')}" ${failure}`)
  }
}
