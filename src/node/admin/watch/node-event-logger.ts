// Logs node-level events: controller changes, elections and disk stalls.

import type { NodeId } from '#foundation/base/brand.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Logger } from '#foundation/env/env.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'

export interface NodeEventLoggerOptions {
  readonly log: Logger
  readonly nodeId: NodeId
  readonly controller: Pick<MetadataView, 'controllerId'>
  readonly host: Pick<ReplicatedLogHost, 'isLeaderEligible' | 'storageFull' | 'leaves'>
  readonly metrics: Metrics
}

const ELECTION_REASONS = ['start', 'leader-down', 'leader-resigned', 'transfer'] as const
const ELECTIONS = 'chronik_elections_total'

export class NodeEventLogger {
  readonly #options: NodeEventLoggerOptions
  readonly #elections = new Map<string, number>()
  #isController = false
  #checksWithoutController = 0
  #stalled = false

  constructor(options: NodeEventLoggerOptions) {
    this.#options = options
  }

  /** Logs what has changed since the previous call. */
  check(): void {
    this.#checkController()
    this.#checkElections()
    this.#checkDisk()
  }

  #checkController(): void {
    const { log, nodeId, controller } = this.#options
    const { controllerId } = controller
    if (controllerId === nodeId && !this.#isController) {
      log.info('this node became the controller', { event: 'election' })
    }
    this.#isController = controllerId === nodeId
    if (controllerId !== undefined && this.#checksWithoutController > 1) {
      log.info('there is a controller again', { event: 'election', node: controllerId })
    }
    this.#checksWithoutController = controllerId === undefined ? this.#checksWithoutController + 1 : 0
    // Warn only on the second consecutive check, because a normal election leaves no controller for less than a second.
    if (this.#checksWithoutController === 2) {
      log.warn('no controller is known: a majority of the nodes is down or unreachable', { event: 'election' })
    }
  }

  #checkElections(): void {
    const { log, metrics } = this.#options
    for (const reason of ELECTION_REASONS) {
      const count = metrics.sum(ELECTIONS, { reason })
      const since = count - (this.#elections.get(reason) ?? 0)
      this.#elections.set(reason, count)
      if (since > 0) log.info('this node started an election', { event: 'election', reason, count: since })
    }
  }

  /** Logs stalls only. The storage layer logs a full disk itself. */
  #checkDisk(): void {
    const { log, nodeId, host } = this.#options
    // A node also refuses leaderships if its disk is full, or if it is about to stop (`leaves`).
    const stalled = !host.isLeaderEligible(nodeId) && !host.storageFull && !host.leaves
    if (stalled && !this.#stalled) {
      log.warn('the disk is stalled: leaderships are moving to other nodes', { event: 'disk' })
    }
    if (!stalled && this.#stalled) log.info('the disk is responsive again', { event: 'disk' })
    this.#stalled = stalled
  }
}
