// What the clients of the replication feature share: the history that they record, what they expect to read, and their phase.

import type { Env } from '../../../../src/env/env.ts'
import type { Prng } from '../../../../src/env/sim/prng.ts'
import type { Cluster } from '../../../../src/client/cluster.ts'
import type { CallOutcome } from '../../../../src/chaos/history/history.ts'
import { Recorder } from '../../../../src/chaos/history/recorder.ts'
import { KafkaError, RequestError } from '../../../../src/client/client-error.ts'
import { FIRST_RELEASE } from '../../../../harness/released/releases.ts'
import { sleepFor } from '../../../../src/env/retry.ts'
import type { TieringPlan } from '../../cluster/bucket.ts'
import type { Written } from './clients/compacted-topic.ts'
import { ContentMaker } from './clients/record-content.ts'
import { textOf } from '../../world/problems.ts'
import type { World } from '../../world/world.ts'
import { Served } from './checks/committed-reads.ts'
import { watchWire } from './checks/response-order.ts'

/** The topic that lasts; others come and go. */
export const TOPIC = 'orders'
export const GROUP = 'workers'
export const PARTITIONS_MAX = 6

/** A client's first retry comes no earlier, so what took less was asked for once. */
const RETRY_MS_MIN = 40
const REQUEST_TIMEOUT_MS = 2_000
const LEISURE_MS_MAX = 1_000

export class Workload {
  readonly world: World
  readonly recorder: Recorder
  readonly served: Served
  readonly content: ContentMaker
  /** Partitions that `TOPIC` surely has. */
  partitions = 0
  /**
   * `healed`: no more faults; everyone must get something done. `draining`: producers end, readers read on. `reading`: nobody writes, and
   * readers must reach the end. `over`: all end.
   */
  phase: 'working' | 'healed' | 'draining' | 'reading' | 'over' = 'working'
  /** Where a reader, or the group, stands in a partition of `TOPIC` (`placeOf`) while it is `reading`. */
  readonly places = new Map<string, number>()
  /** What was done since the phase began, by process. */
  readonly progress = new Map<string, number>()
  /** All replicas have been seen alike, so that whoever is asked knows everything. */
  settled = false
  /** What the compacted topic must hold. */
  readonly kept = new Map<string, Written>()
  /** Of these keys a deletion failed, or nobody heard what became of it: it may have taken place. */
  readonly mayBeDeleted = new Set<string>()
  /** Its log, once there is one. */
  compactedLog: string | undefined
  /** Logs of the product's own compacted topics. */
  readonly internalLogs = new Set<string>()
  /** The last number that a client which stays with its node has written. */
  lastStayed = 0
  readonly #clients = new Map<string, Client>()

  constructor(world: World) {
    this.world = world
    this.served = new Served(world.invariants, (problem) => world.report(problem))
    this.recorder = new Recorder(
      () => world.nowMs,
      (body) => this.served.watch(body),
    )
    this.content = new ContentMaker(world.simulation.chance.split('content'))
  }

  enter(phase: Workload['phase']): void {
    this.phase = phase
    this.progress.clear()
    for (const client of this.#clients.values()) {
      if (client.role !== '') this.progress.set(client.role, 0)
    }
  }

  /** Where topics can be tiered from their beginning: not beside version 0.1.0, which has no tiered storage. */
  get tiering(): TieringPlan | undefined {
    return this.world.plan.release === FIRST_RELEASE ? undefined : this.world.plan.tiering
  }

  progressed(client: Client): void {
    this.progress.set(client.role, (this.progress.get(client.role) ?? 0) + 1)
  }

  /**
   * Starts a client on a host of its own. `role` outlives a crash; an empty one need not make progress. Where `main` ends with an
   * error, the product let the client down.
   */
  spawn(role: string, main: (client: Client) => Promise<void>, generation = 1): Client {
    const name = generation === 1 ? role : `${role}.${generation}`
    const host = this.world.simulation.host(role)
    const env = watchWire(host.boot(), (problem, text) => {
      // Version 0.1.0 does tell producers so.
      const isKnown = problem === 'out-of-order' && this.world.plan.release === FIRST_RELEASE
      if (!isKnown) this.world.report({ name: problem, where: name, text })
    })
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
    const client: Client = { workload: this, role, name, env, cluster, chance }
    this.#clients.set(role, client)
    this.world.exposed.set(role, restart)
    main(client).then(ended, (error: unknown) => {
      ended()
      this.world.report({ name: 'client-failed', where: name, text: textOf(error) })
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
  /** The process in the history: another one after each crash. */
  readonly name: string
  readonly env: Env
  readonly cluster: Cluster
  readonly chance: Prng
}

export const placeOf = (reader: string, partition: number): string => `${reader} in ${partition}`

export function pause({ workload, env }: Client, ms: number): Promise<void> {
  // Nobody sleeps far into the time in which all must get something done.
  const longest = Math.max(ms, LEISURE_MS_MAX)
  const leisurely = Math.min(ms * workload.world.plan.leisure, longest)
  return sleepFor(env.timers, workload.phase === 'working' ? leisurely : ms)
}

export interface Attempt<T> {
  readonly outcome: CallOutcome
  readonly value: T | undefined
  readonly retried: boolean
  readonly error: unknown
}

/**
 * Calls once and says what came of it. The client library may have tried several times: then an earlier try may have been done
 * although the last one failed, and may still be done later.
 */
export async function attempt<T>(client: Client, call: () => Promise<T>): Promise<Attempt<T>> {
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

/** The same of what is sent only once: the library's own retries are not in it. */
export async function attemptOnce<T>(client: Client, call: () => Promise<T>): Promise<Attempt<T>> {
  const result = await attempt(client, call)
  if (result.outcome === 'ok') return { ...result, retried: false }
  const outcome = isCertainlyNotDone(result.error) ? 'fail' : 'indeterminate'
  return { ...result, outcome, retried: false }
}

/** Only what the node or the wire may answer is expected at all; anything else is the library's own failure and is thrown on. */
function isCertainlyNotDone(error: unknown): boolean {
  if (error instanceof KafkaError) return !MAY_BE_DONE.has(error.error)
  if (error instanceof RequestError) return !error.mayBeDone
  throw error
}
