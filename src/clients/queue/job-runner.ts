// Runs a queue worker's handler for one delivery of a job, within the job's timeout.
//
// The broker can deliver a job again to the same worker, as after a leader change. If the earlier run has lost its lock
// but is still going, the new one waits for it. If the earlier run succeeded but its acknowledgement was not confirmed,
// its result is used, and the handler does not run again.

import { JOB_CANCELLED_MESSAGE } from '#foundation/base/features/queue-terms.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import type { Timer } from '#foundation/env/env.ts'
import { idempotencyKeyOf } from '#foundation/records/idempotency-key.ts'
import { QueueError } from './errors.ts'
import { decodeJobData } from './job-data.ts'
import { jobOfRecord, jobTimeoutMsOf } from './job-record.ts'
import type { WorkerSettings } from './options.ts'
import type { QueueEnv } from './queue-env.ts'
import { deserializeJobData } from './serializers.ts'
import { errorOf } from './thrown-values.ts'
import type { Job, JobDeserializer, JobHandler } from './types.ts'

export type JobRun<Data, Result> = { readonly job: Job<Data> } & (
  | { readonly kind: 'returned'; readonly result: Result }
  /**
   * An `interrupted` run has lost its lock. The handler may have returned early because of its signal, so the job must
   * run again.
   */
  | { readonly kind: 'failed' | 'interrupted'; readonly error: Error }
  /** `close` has given up on the run, and handed its job back. */
  | { readonly kind: 'abandoned' }
)

/**
 * Limits the results that are kept after an unconfirmed acknowledgement. They expire, so that a later reset of the
 * group runs those jobs again.
 */
const UNCONFIRMED = { countMax: 10_000, ageMsMax: 120_000 }

/** The idempotency key tells apart the records that have had one offset, as in a topic that was created again. */
const identityOf = (record: ShareConsumerRecord): string =>
  `${record.offset} ${idempotencyKeyOf(record.partition, record)}`

export interface JobRunnerHooks<Data> {
  /** Called between handlers that block the event loop, so that locks can be renewed while no timer fires. */
  readonly onBusy: () => void
  /** Called before the handler. It must not throw. */
  readonly onStart: (job: Job<Data>) => void
}

type RunnerSettings = Pick<WorkerSettings, 'encoding' | 'deserializer' | 'jobTimeoutMs'>

export class JobRunner<Data, Result> {
  readonly #env: QueueEnv
  readonly #settings: RunnerSettings
  readonly #handler: JobHandler<Data, Result>
  readonly #hooks: JobRunnerHooks<Data>
  readonly #running = new Map<ShareConsumerRecord, AbortController>()
  /** The runs that have lost their lock and not ended, by identity. */
  readonly #interrupted = new Map<
    string,
    { readonly record: ShareConsumerRecord; readonly ended: PromiseWithResolvers<void> }
  >()
  readonly #unconfirmed = new Map<string, { readonly data: Data; readonly result: Result; readonly atMs: number }>()
  readonly #timeouts = new Set<Timer>()
  #stopWatching: (() => void) | undefined

  constructor(env: QueueEnv, settings: RunnerSettings, handler: JobHandler<Data, Result>, hooks: JobRunnerHooks<Data>) {
    this.#env = env
    this.#settings = settings
    this.#handler = handler
    this.#hooks = hooks
  }

  /** Never rejects. An ordered job's run ends only when its handler has, also after a timeout. */
  async run(record: ShareConsumerRecord, isOrdered: boolean): Promise<JobRun<Data, Result>> {
    const running = new AbortController()
    const { signal } = running
    this.#running.set(record, running)
    this.#stopWatching ??= this.#env.watchBusyLoop?.(this.#hooks.onBusy)
    let job: Job<Data> | undefined
    let result: Result | undefined
    let error: Error | undefined
    try {
      const { encoding, deserializer } = this.#settings
      job = jobOfRecord(record, (deserializer ? undefined : decodeJobData(record.value, encoding)) as Data, signal)
      // A deserializer may wait for its registry, so it runs within the job's timeout.
      const handler = deserializer === undefined ? this.#handler : this.#deserializingHandler(deserializer, record)
      const earlier = this.#interrupted.size === 0 ? undefined : this.#interrupted.get(identityOf(record))
      if (earlier !== undefined)
        await Promise.race([earlier.ended.promise, new Promise((resolve) => signal.addEventListener('abort', resolve))])
      signal.throwIfAborted()
      const kept = this.#takeUnconfirmed(record)
      if (kept !== undefined) Object.assign(job, { data: kept.data })
      if (kept !== undefined || deserializer === undefined) this.#hooks.onStart(job)
      result = kept === undefined ? await this.#callHandler(handler, job, running, isOrdered) : kept.result
    } catch (thrown) {
      error = errorOf(thrown)
    }
    job ??= jobOfRecord(record, undefined as Data, signal)
    this.#end(record)
    const reason = signal.reason as QueueError | undefined
    if (reason?.code === 'closed') return { kind: 'abandoned', job }
    if (reason?.code === 'lock-lost' || reason?.code === 'cancelled')
      return { kind: 'interrupted', job, error: error ?? reason }
    error = reason ?? error
    return error === undefined ? { kind: 'returned', job, result: result as Result } : { kind: 'failed', job, error }
  }

  onLockLost(record: ShareConsumerRecord, reason: string): void {
    const running = this.#running.get(record)
    if (running === undefined) return
    if (reason === JOB_CANCELLED_MESSAGE) return running.abort(new QueueError('cancelled', 'the job was cancelled'))
    const identity = identityOf(record)
    if (!this.#interrupted.has(identity)) this.#interrupted.set(identity, { record, ended: Promise.withResolvers() })
    running.abort(new QueueError('lock-lost', `the job's lock is lost: ${reason}`))
  }

  /** If the job comes back to this worker, it completes with this result. */
  keepUnconfirmed(record: ShareConsumerRecord, { data }: Job<Data>, result: Result): void {
    this.#unconfirmed.set(identityOf(record), { data, result, atMs: this.#env.clock.monotonicMs() })
    if (this.#unconfirmed.size > UNCONFIRMED.countMax) this.#unconfirmed.delete(this.#unconfirmed.keys().next().value!)
  }

  abandonAll(): void {
    for (const [record, running] of this.#running) {
      running.abort(new QueueError('closed', 'the worker was closed'))
      this.#end(record)
    }
    for (const timer of this.#timeouts) timer.cancel()
  }

  #deserializingHandler(deserializer: JobDeserializer, record: ShareConsumerRecord): JobHandler<Data, Result> {
    return async (job, signal) => {
      Object.assign(job, { data: await deserializeJobData(deserializer, record.topic, record) })
      signal.throwIfAborted()
      this.#hooks.onStart(job)
      return this.#handler(job, signal)
    }
  }

  /**
   * A handler that ignores its timeout goes on in the background, so that it can't hold its slot for ever. That of an
   * ordered job keeps its lock, or it could write after its key's next job.
   */
  #callHandler(
    handler: JobHandler<Data, Result>,
    job: Job<Data>,
    running: AbortController,
    isOrdered: boolean,
  ): Result | Promise<Result> {
    const timeoutMs = jobTimeoutMsOf(job) ?? this.#settings.jobTimeoutMs
    if (timeoutMs === undefined) return handler(job, job.signal)
    const { promise, resolve, reject } = Promise.withResolvers<Result>()
    const timer = this.#env.timers.after(timeoutMs, () => {
      const error = new QueueError('timed-out', `the job timed out: it exceeded its timeout of ${timeoutMs} ms`)
      running.abort(error)
      if (!isOrdered) reject(error)
    })
    this.#timeouts.add(timer)
    const call = async (): Promise<Result> => handler(job, job.signal)
    call().then(resolve, reject)
    return promise.finally(() => {
      timer.cancel()
      this.#timeouts.delete(timer)
    })
  }

  #takeUnconfirmed(record: ShareConsumerRecord): { readonly data: Data; readonly result: Result } | undefined {
    if (this.#unconfirmed.size === 0) return undefined
    for (const [identity, { atMs }] of this.#unconfirmed) {
      if (this.#env.clock.monotonicMs() - atMs < UNCONFIRMED.ageMsMax) break
      this.#unconfirmed.delete(identity)
    }
    const kept = this.#unconfirmed.get(identityOf(record))
    this.#unconfirmed.delete(identityOf(record))
    return kept
  }

  #end(record: ShareConsumerRecord): void {
    this.#running.delete(record)
    const interrupted = this.#interrupted.size === 0 ? undefined : this.#interrupted.get(identityOf(record))
    if (interrupted?.record === record) {
      this.#interrupted.delete(identityOf(record))
      interrupted.ended.resolve()
    }
    if (this.#running.size > 0) return
    this.#stopWatching?.()
    this.#stopWatching = undefined
  }
}
