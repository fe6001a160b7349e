// What the clients of the replication feature share: the history that they record, what they expect to read, and their phase.

import type { Env } from '#foundation/env/env.ts'
import type { Prng } from '#foundation/env/sim/prng.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import type { CallOutcome } from '#commands/testbed/history/history.ts'
import { HistoryRecorder } from '#commands/testbed/history/recorder.ts'
import { KafkaError, RequestError } from '#clients/client/client-error.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { TieringPlan } from '../../cluster/bucket.ts'
import type { LastKeyWrite } from './clients/compacted-topic.ts'
import { RecordContentGenerator } from './clients/record-content.ts'
import { formatErrorStack } from '../../world/problems.ts'
import type { World } from '../../world/world.ts'
import { CommittedReadsChecker } from './checks/committed-reads.ts'
import { withResponseOrderChecks } from './checks/response-order.ts'

/** The topic that exists for the whole run. Other topics are created and deleted. */
export const TOPIC = 'orders'
export const GROUP = 'workers'
export const PARTITIONS_MAX = 6

/** The minimum retry backoff of a client. A call that finished faster than this can't have been retried. */
const RETRY_MS_MIN = 40
const REQUEST_TIMEOUT_MS = 2_000
const LEISURE_MS_MAX = 1_000

export class Workload {
  readonly world: World
  readonly recorder: HistoryRecorder
  readonly served: CommittedReadsChecker
  readonly content: RecordContentGenerator
  /** The number of partitions that `TOPIC` is known to have. */
  partitions = 0
  /**
   * `healed`: the faults have ended, and every client must make progress. `draining`: producers stop, and readers continue.
   * `reading`: there are no more writes, and readers must reach the end. `over`: all clients stop.
   */
  phase: 'working' | 'healed' | 'draining' | 'reading' | 'over' = 'working'
  /** The position of each reader or group in each partition of `TOPIC` during the `reading` phase, keyed by `readerPartitionKey`. */
  readonly places = new Map<string, number>()
  /** The number of operations that each client role has completed since the phase began. */
  readonly progress = new Map<string, number>()
  /** True once all replicas have converged, so that no node can return stale data. */
  settled = false
  /** The value that the compacted topic must hold for each key. */
  readonly kept = new Map<string, LastKeyWrite>()
  /** The keys whose deletion failed or got no response, and so may have taken effect. */
  readonly mayBeDeleted = new Set<string>()
  /** The compacted topic's log id, once the topic exists. */
  compactedLog: string | undefined
  /** The log ids of the compacted internal topics. */
  readonly internalLogs = new Set<string>()
  /** The last value that a client pinned to one node has written. */
  lastStayed = 0
  readonly #clients = new Map<string, Client>()

  constructor(world: World) {
    this.world = world
    this.served = new CommittedReadsChecker(world.invariants, (problem) => world.report(problem))
    this.recorder = new HistoryRecorder(
      () => world.nowMs,
      (body) => this.served.watch(body),
    )
    this.content = new RecordContentGenerator(world.simulation.chance.split('content'))
  }

  enter(phase: Workload['phase']): void {
    this.phase = phase
    this.progress.clear()
    for (const client of this.#clients.values()) {
      if (client.role !== '') this.progress.set(client.role, 0)
    }
  }

  /** The tiering plan for new topics. */
  get tiering(): TieringPlan | undefined {
    return this.world.plan.tiering
  }

  progressed(client: Client): void {
    this.progress.set(client.role, (this.progress.get(client.role) ?? 0) + 1)
  }

  /**
   * Starts a client on its own host. `role` stays the same across crashes, and a client with an empty role need not make progress. If
   * `main` throws, that is reported as a failure of the product.
   */
  spawn(role: string, main: (client: Client) => Promise<void>, generation = 1): Client {
    const name = generation === 1 ? role : `${role}.${generation}`
    const host = this.world.simulation.host(role)
    const env = withResponseOrderChecks(host.boot(), (problem, text) =>
      this.world.report({ name: problem, where: name, text }),
    )
    const chance = this.world.simulation.chance.split(`client ${name}`)
    const options = { clientId: name, requestTimeoutMs: REQUEST_TIMEOUT_MS, connectTimeoutMs: 500 }
    const cluster = this.world.cluster.client(env, options)
    const ended = (): void => {
      this.#clients.delete(role)
      this.world.exposed.delete(role)
    }
    const restart = (): void => {
      host.kill()
      ended()
      this.world.simulation.after(chance.between(1, 300), () => {
        if (this.phase === 'over') return
        this.spawn(role, main, generation + 1)
      })
    }
    const client: Client = { workload: this, role, name, generation, env, cluster, chance }
    this.#clients.set(role, client)
    this.world.exposed.set(role, restart)
    main(client).then(ended, (error: unknown) => {
      ended()
      this.world.report({ name: 'client-failed', where: name, text: formatErrorStack(error) })
    })
    return client
  }

  running(): string[] {
    return [...this.#clients.keys()]
  }
}

export interface Client {
  readonly workload: Workload
  readonly role: string
  /** The process name in the history, which changes after each crash. */
  readonly name: string
  /** 1 at first, and one more after each crash. */
  readonly generation: number
  readonly env: Env
  readonly cluster: Cluster
  readonly chance: Prng
}

export const readerPartitionKey = (reader: string, partition: number): string => `${reader} in ${partition}`

export function pause({ workload, env }: Client, ms: number): Promise<void> {
  // Cap the pause, so that no client sleeps far into the phase in which it must make progress.
  const longest = Math.max(ms, LEISURE_MS_MAX)
  const leisurely = Math.min(ms * workload.world.plan.leisure, longest)
  return sleepFor(env.timers, workload.phase === 'working' ? leisurely : ms)
}

export interface ClientCallResult<T> {
  readonly outcome: CallOutcome
  readonly value: T | undefined
  readonly retried: boolean
  readonly error: unknown
}

/**
 * Runs the call and classifies its outcome. The client library may have retried, in which case an earlier try may have taken effect,
 * or may still do so, although the last one failed.
 */
export async function attempt<T>(client: Client, call: () => Promise<T>): Promise<ClientCallResult<T>> {
  const { clock } = client.env
  const startedMs = clock.monotonicMs()
  const retried = (): boolean => clock.monotonicMs() - startedMs >= RETRY_MS_MIN
  try {
    const value = await call()
    return { outcome: 'ok', value, retried: retried(), error: undefined }
  } catch (error) {
    const sure = !retried() && isCertainlyNotDone(error)
    const outcome = sure ? 'fail' : 'indeterminate'
    return { outcome, value: undefined, retried: retried(), error }
  }
}

const MAY_BE_DONE: ReadonlySet<string> = new Set([
  'REQUEST_TIMED_OUT',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'UNKNOWN_SERVER_ERROR',
  'KAFKA_STORAGE_ERROR',
  'NETWORK_EXCEPTION',
])

/** Like `attempt`, for a request that the client library does not retry. */
export async function attemptOnce<T>(client: Client, call: () => Promise<T>): Promise<ClientCallResult<T>> {
  const result = await attempt(client, call)
  if (result.outcome === 'ok') return { ...result, retried: false }
  const outcome = isCertainlyNotDone(result.error) ? 'fail' : 'indeterminate'
  return { ...result, outcome, retried: false }
}

/** Whether the error proves that the request had no effect. Anything but a broker or network error is a client bug, and is rethrown. */
function isCertainlyNotDone(error: unknown): boolean {
  if (error instanceof KafkaError) return !MAY_BE_DONE.has(error.error)
  if (error instanceof RequestError) return !error.mayBeDone
  throw error
}
