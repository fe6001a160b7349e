// Emits the events of all workers of a queue with results, and waits for single jobs. It stops only when it is closed.
// Any other failure is reported as an event, and retried.

// oxlint-disable-next-line no-restricted-imports -- the public interface is an EventEmitter, which does no I/O
import { EventEmitter } from 'node:events'
import { optionalIntegerArgument } from '#foundation/base/arguments.ts'
import { type JobEvent, jobEventsTopicOf, parseJobEvent } from '#foundation/base/features/job-events.ts'
import { Cluster } from '#clients/client/cluster.ts'
import { TIMER_MS_MAX } from '#foundation/env/env.ts'
import { retry } from '#foundation/env/retry.ts'
import { QueueError, toQueueError, withSecurityHint } from './errors.ts'
import type { QueueOfGroup } from './job-counts.ts'
import { utf8TextOf } from './job-data.ts'
import { jobIdKindArgument, queueEventsSettingsOf, textArgument } from './options.ts'
import { withReturnValue } from './outcomes/job-lookup.ts'
import { JobWaits } from './outcomes/job-waits.ts'
import { TopicFeed } from './outcomes/topic-feed.ts'
import type { QueueEnv } from './queue-env.ts'
import { errorOf, messageOf } from './thrown-values.ts'
import type { JobLookupOptions, QueueEventsEventMap, QueueEventsOptions } from './types.ts'

const RETRY_DELAY = { firstMs: 250, maxMs: 5000 }
const MISSING_TOPIC_WARNING_MS = 30_000
/** BullMQ's events that no broker writes. */
const MISSING_EVENTS: ReadonlySet<string> = new Set(
  'added waiting active delayed drained paused resumed stalled cleaned deduplicated duplicated retries-exhausted waiting-children'.split(
    ' ',
  ),
)

export class JobQueueEvents<Result = unknown> extends EventEmitter<QueueEventsEventMap<Result>> {
  readonly name: string
  readonly #env: QueueEnv
  readonly #of: QueueOfGroup
  readonly #feed: TopicFeed
  readonly #waits: JobWaits
  readonly #stopping = new AbortController()
  /** The latest attempt to find the end of the events topic. */
  #start!: Promise<void>
  readonly #started = Promise.withResolvers<void>()
  readonly #running: Promise<void>

  constructor(env: QueueEnv, name: string, options: QueueEventsOptions) {
    super()
    const { connection, group } = queueEventsSettingsOf(name, options)
    this.name = name
    this.#env = env
    this.#of = { cluster: new Cluster(env, connection), topic: name, group }
    this.#feed = new TopicFeed(this.#of.cluster, jobEventsTopicOf(name))
    this.#waits = new JobWaits(this.#of)
    ;(this as EventEmitter).on('newListener', (event: string) => {
      if (MISSING_EVENTS.has(event))
        throw new TypeError(`QueueEvents has no event ${event}, only completed, failed, progress and removed`)
    })
    const start = (): Promise<void> =>
      this.#feed.start().catch((error: QueueError) => {
        throw withSecurityHint(error, connection)
      })
    this.#running = this.#run(start).catch((error: unknown) => this.#report(error))
  }

  /** Resolves once every later event will be emitted. If that fails, it rejects with QueueError, and the object tries again. */
  async waitUntilReady(): Promise<void> {
    await this.#start
  }

  /**
   * Resolves with the result of the newest job with this id, which may have finished already. Rejects with QueueError:
   * `job-failed`, `cancelled`, `not-found`, or after `ttl` milliseconds `timed-out`.
   */
  async waitUntilFinished(jobId: string, ttl?: number, options?: JobLookupOptions): Promise<Result> {
    const [id, ttlMs] = [textArgument("the job's id", jobId), optionalIntegerArgument('ttl', ttl, 0, TIMER_MS_MAX)]
    const by = jobIdKindArgument(options)
    if (this.#stopping.signal.aborted) throw new QueueError('closed', 'the QueueEvents was closed')
    const ready = this.#start.catch((error: QueueError) =>
      error.code === 'unavailable' ? this.#started.promise : Promise.reject(error),
    )
    // As in BullMQ, 0 is no limit.
    return (await this.#waits.until({ id, by }, ttlMs || undefined, ready)) as Result
  }

  /** Disconnects. Calls of `waitUntilFinished` reject. */
  async close(): Promise<void> {
    this.#stopping.abort()
    this.#waits.close()
    this.#feed.close()
    this.#of.cluster.close()
    await this.#running
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }

  async #run(start: () => Promise<void>): Promise<void> {
    const { signal } = this.#stopping
    const isRetriable = (error: unknown): boolean => {
      this.#report(error)
      return true
    }
    const retried = <T>(attempt: () => Promise<T>): Promise<T> =>
      retry(this.#env, { delay: RETRY_DELAY, signal, isRetriable }, attempt)
    await retried(() => (this.#start = start()))
    this.#started.resolve()
    const warning = this.#env.timers.after(MISSING_TOPIC_WARNING_MS, () => this.#warnOfMissingTopic())
    try {
      while (!signal.aborted) {
        for (const { key, value } of await retried(() => this.#feed.poll(signal))) {
          const event = key && value && parseJobEvent(this.#of.group, utf8TextOf(key), () => utf8TextOf(value))
          if (!event) continue
          const isWanted = this.listenerCount(event.event) > 0 || this.#waits.has(event.jobId)
          if (isWanted && !signal.aborted) await this.#dispatch(event)
        }
      }
    } finally {
      warning.cancel()
    }
  }

  async #dispatch(stored: JobEvent): Promise<void> {
    const isRetriable = (error: unknown): boolean => toQueueError(error).code === 'unavailable'
    const policy = { delay: RETRY_DELAY, signal: this.#stopping.signal, isRetriable }
    const read = async (): Promise<JobEvent> => {
      const whole = await withReturnValue(this.#of, stored)
      if (whole !== undefined) return whole
      const topic = jobEventsTopicOf(this.name)
      throw new QueueError('not-found', `the result of job ${stored.jobId} was deleted from topic ${topic}`)
    }
    const event = await retry(this.#env, policy, read).catch((error: unknown) => this.#report(error))
    if (event === undefined) return
    this.#waits.onEvent(event)
    const { jobId } = event
    try {
      if (event.event === 'completed')
        this.emit('completed', { jobId, returnvalue: (event.returnvalue ?? null) as Result })
      else if (event.event === 'failed') this.emit('failed', { jobId, failedReason: event.failedReason })
      else if (event.event === 'progress') this.emit('progress', { jobId, data: event.data })
      else this.emit('removed', { jobId })
    } catch (error) {
      this.#emitError(errorOf(error))
    }
  }

  #warnOfMissingTopic(): void {
    if (this.#feed.hasTopic) return
    const message = `topic ${jobEventsTopicOf(this.name)} does not exist yet; events need a worker, and a queue with the option results`
    try {
      if (!this.emit('warning', message)) this.#env.warn(message)
    } catch (error) {
      this.#emitError(errorOf(error))
    }
  }

  #report(error: unknown): undefined {
    if (!this.#stopping.signal.aborted) this.#emitError(toQueueError(error))
  }

  #emitError(error: Error): void {
    try {
      // Without a listener, `emit` throws the error.
      this.emit('error', error)
    } catch (unhandled) {
      this.#env.warn(`events of queue ${this.name}: ${messageOf(errorOf(unhandled))}`)
    }
  }
}
