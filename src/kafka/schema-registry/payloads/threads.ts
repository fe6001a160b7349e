// Runs payload checks on two threads, so that one topic's costly schema or records can't stop the others (decision
// 0225). Every topic begins on the *fast* thread, where topics take turns and a job gets little CPU time. A topic whose
// job exceeds it moves to the *slow* thread for a while. Only there can a batch exhaust its limit, and only on its own.
// On each thread, the topic that has had the least time goes next.

import type { Env } from '#foundation/env/env.ts'
import { type QueuedOutcome, type WorkerEnv, WorkerQueue, type WorkerStep } from '#foundation/env/worker-queue.ts'
import type { RecordError } from '#foundation/records/validate.ts'
import type { SchemaWithReferences } from '#foundation/schemas/schema.ts'
import type { BatchResult, BatchToCheck, PayloadJob, PayloadJobResult } from './jobs.ts'
import { type CheckProgress, markedRecord, newCheckProgress } from './progress.ts'

export const PAYLOAD_LIMITS = {
  /** The CPU time of a job on the fast thread. Starting the thread or compiling its schemas may take `setUpMs`. */
  fastMs: 250,
  setUpMs: 2_000,
  /** The CPU time of one batch, or of compiling one schema, on the slow thread. */
  slowMs: 10_000,
  /** The CPU time of one record on the slow thread: `recordMs`, and 1 ms more for each `recordBytesPerMs`. */
  recordMs: 1_000,
  recordBytesPerMs: 100,
  recordMsMax: 8_000,
  /** How long a topic stays on the slow thread after its last slow job. */
  demotedMs: 60_000,
  /** A batch that has waited this long for its turn is not checked. */
  queuedMsMax: 60_000,
} as const

/** A job on the fast thread takes a topic's further batches up to this size. */
const JOB_BYTES = 256 * 1024
const IDLE_MS = { fast: 10 * 60_000, slow: 30_000 }

export interface PayloadCheck {
  readonly topic: string
  readonly batch: BatchToCheck
  /** By the keys in the batch's bindings. */
  readonly schemas: ReadonlyMap<string, SchemaWithReferences>
  /** Called when the batch joins the queue of the slow thread. */
  readonly onSlow: () => void
  /** Called with the time that a thread has spent on the batch. */
  readonly onTime: (ms: number) => void
  /** When it resolves, the batch is dropped if it still waits for its turn. */
  readonly abandoned?: Promise<void> | undefined
}

/** `exhausted`: the batch alone exceeds a limit. `busy`: it was not checked, and may be tried again. */
interface Failure {
  readonly kind: 'exhausted' | 'busy'
  readonly message: string
  /** The record that exceeds the limit on its own. The batch's other records have no verdict. */
  readonly culprit?: RecordError
}
export type PayloadCheckResult = BatchResult | Failure

interface Queued extends PayloadCheck {
  readonly queuedMs: number
  readonly resolve: (result: PayloadCheckResult) => void
}

interface TopicQueue {
  readonly checks: Queued[]
  /** The thread's time that the topic has had. It begins at the lane's `shareMs`, so an idle topic saves up none. */
  spentMs: number
}

interface Lane {
  readonly thread: WorkerQueue<PayloadJob, PayloadJobResult>
  /** By topic. Of those that have had the same time, the first goes next. */
  readonly waiting: Map<string, TopicQueue>
  /** The time that a topic would have had so far, had it always waited and got an equal share. */
  shareMs: number
  isRunning: boolean
}

interface JobFailure {
  readonly kind: Exclude<QueuedOutcome<unknown>['kind'], 'done'>
  /** The record that has exceeded its own limit of time. */
  readonly step?: WorkerStep
  /** The record that the slow thread was checking. */
  readonly index?: number | undefined
}
type JobOutcome = { readonly kind: 'results'; readonly results: readonly BatchResult[] } | JobFailure
export type PayloadThreadsEnv = WorkerEnv & Pick<Env, 'clock' | 'log'>

const busy = (message: string): Failure => ({ kind: 'busy', message })

function recordStepOf(progress: CheckProgress): WorkerStep | undefined {
  const record = markedRecord(progress)
  if (record === undefined) return undefined
  const { recordMs, recordBytesPerMs, recordMsMax } = PAYLOAD_LIMITS
  return { id: record.index, cpuMsMax: Math.min(recordMsMax, recordMs + Math.floor(record.bytes / recordBytesPerMs)) }
}

function exhaustedBy(index: number, limit: string): Failure {
  const message = `checking it takes more than ${limit}; correct the record, or simplify the schema`
  return { kind: 'exhausted', message: `record ${index}: ${message}`, culprit: { index, message } }
}

export class PayloadThreads {
  readonly #env: PayloadThreadsEnv
  readonly #heapMegabytesMax: number
  readonly #fast: Lane
  readonly #slow: Lane
  /** When each topic returns to the fast thread, earliest first. */
  readonly #demotedUntilMs = new Map<string, number>()

  /** Each thread starts on first use. */
  constructor(env: PayloadThreadsEnv, heapMegabytesMax: number) {
    this.#env = env
    this.#heapMegabytesMax = heapMegabytesMax
    const lane = (timeoutMs: number, idleMs: number): Lane => ({
      thread: new WorkerQueue(env, {
        program: () => import('./program.ts'),
        heapMegabytesMax,
        timeoutMs,
        cpuTime: { startMs: PAYLOAD_LIMITS.setUpMs },
        idleMs,
        lengthMax: 1,
        sizeMax: 1,
      }),
      waiting: new Map(),
      shareMs: 0,
      isRunning: false,
    })
    this.#fast = lane(PAYLOAD_LIMITS.fastMs, IDLE_MS.fast)
    this.#slow = lane(PAYLOAD_LIMITS.slowMs, IDLE_MS.slow)
  }

  /** Never rejects. The caller limits how many batches wait. */
  check(check: PayloadCheck): Promise<PayloadCheckResult> {
    const queuedMs = this.#env.clock.monotonicMs()
    for (const [topic, untilMs] of this.#demotedUntilMs) {
      if (untilMs > queuedMs) break
      this.#demotedUntilMs.delete(topic)
    }
    const lane = this.#demotedUntilMs.has(check.topic) ? this.#slow : this.#fast
    return new Promise((resolve) => this.#enqueue(lane, { ...check, queuedMs, resolve }))
  }

  async close(): Promise<void> {
    await Promise.all([this.#fast.thread.close(), this.#slow.thread.close()])
  }

  #enqueue(lane: Lane, check: Queued): void {
    if (lane === this.#slow) check.onSlow()
    const waiting = lane.waiting.getOrInsertComputed(check.topic, () => ({ checks: [], spentMs: lane.shareMs })).checks
    waiting.push(check)
    void check.abandoned?.then(() => {
      const at = waiting.indexOf(check)
      if (at >= 0) waiting.splice(at, 1)[0]!.resolve(busy('the check was abandoned'))
    })
    if (!lane.isRunning) void this.#drain(lane)
  }

  async #drain(lane: Lane): Promise<void> {
    lane.isRunning = true
    while (lane.waiting.size > 0) {
      const [topic, queue] = lane.waiting
        .entries()
        .reduce((least, each) => (each[1].spentMs < least[1].spentMs ? each : least))
      const checks = this.#nextJob(lane, queue.checks)
      const startMs = this.#env.clock.monotonicMs()
      try {
        if (checks.length > 0) await this.#run(lane, topic, checks)
      } catch (error) {
        const cause = error instanceof Error ? error.stack : String(error)
        this.#env.log.error('a payload check failed unexpectedly; please report this', { topic, cause })
        // The failure has ended the thread, and the batch's retries would keep doing so.
        this.#demote(topic)
        for (const { resolve } of checks) resolve(busy("internal error; see the node's log"))
      }
      // A turn counts for at least 1 ms, so that `shareMs` advances and no topic waits for ever.
      const turnMs = Math.max(1, this.#env.clock.monotonicMs() - startMs)
      queue.spentMs += turnMs
      lane.shareMs += turnMs / lane.waiting.size
      lane.waiting.delete(topic)
      if (queue.checks.length > 0) lane.waiting.set(topic, queue)
    }
    lane.isRunning = false
  }

  #nextJob(lane: Lane, waiting: Queued[]): Queued[] {
    const oldestMs = this.#env.clock.monotonicMs() - PAYLOAD_LIMITS.queuedMsMax
    const checks: Queued[] = []
    let [taken, bytes] = [0, 0]
    for (const check of waiting) {
      if (checks.length > 0 && (lane === this.#slow || bytes + check.batch.bytes.length > JOB_BYTES)) break
      taken++
      if (check.queuedMs < oldestMs) check.resolve(busy('the batch waited too long for its check'))
      else bytes += checks[checks.push(check) - 1]!.batch.bytes.length
    }
    waiting.splice(0, taken)
    return checks
  }

  async #run(lane: Lane, topic: string, checks: readonly Queued[]): Promise<void> {
    const { clock } = this.#env
    const startMs = clock.monotonicMs()
    let outcome = await this.#job(lane, checks)
    // The heap also held the schemas and the garbage of earlier jobs. The second attempt has a new thread.
    if (outcome.kind === 'out-of-memory') outcome = await this.#job(lane, checks)
    // The heap is measured with a delay, so the record at hand is blamed only if it also fills a new thread alone.
    if (outcome.kind === 'out-of-memory' && outcome.index !== undefined) {
      const alone = await this.#job(lane, checks, outcome.index)
      if (alone.kind !== 'out-of-memory' || alone.index !== outcome.index) outcome = { kind: outcome.kind }
    }
    const tookMs = clock.monotonicMs() - startMs
    for (const { onTime } of checks) onTime(tookMs / checks.length)
    const isExhausted = outcome.kind === 'timeout' || outcome.kind === 'out-of-memory'
    if (isExhausted || (lane === this.#slow && tookMs > PAYLOAD_LIMITS.fastMs)) this.#demote(topic)
    if (isExhausted && lane === this.#fast) {
      for (const check of [...checks, ...lane.waiting.get(topic)!.checks.splice(0)]) this.#enqueue(this.#slow, check)
      return
    }
    for (const [i, { resolve }] of checks.entries()) {
      resolve(outcome.kind === 'results' ? outcome.results[i]! : this.#failureOf(outcome))
    }
  }

  #demote(topic: string): void {
    this.#demotedUntilMs.delete(topic)
    this.#demotedUntilMs.set(topic, this.#env.clock.monotonicMs() + PAYLOAD_LIMITS.demotedMs)
  }

  async #job(lane: Lane, checks: readonly Queued[], onlyIndex?: number): Promise<JobOutcome> {
    const { thread } = lane
    // A job on the slow thread has one batch.
    const progress = lane === this.#slow ? newCheckProgress() : undefined
    const currentStep = progress && (() => recordStepOf(progress))
    const batches = checks.map(({ batch }) => ({ ...batch, progress, onlyIndex }))
    let compilingSinceMs: number | undefined
    for (;;) {
      const outcome = await thread.run({ job: 'check', batches }, 1, { currentStep })
      if (outcome.kind !== 'done') return { ...outcome, index: progress && markedRecord(progress)?.index }
      const { response } = outcome
      if (response.kind === 'results') return response
      if (response.kind !== 'uncompiled') throw new Error(`a check got the response ${response.kind}`)
      for (const key of response.keys) {
        // A batch may name a thousand schemas, each within the limit.
        const nowMs = this.#env.clock.monotonicMs()
        if (lane === this.#fast && nowMs - (compilingSinceMs ??= nowMs) > PAYLOAD_LIMITS.setUpMs)
          return { kind: 'timeout' }
        const schema = checks.find(({ schemas }) => schemas.has(key))!.schemas.get(key)!
        const compiled = await thread.run(
          { job: 'compile', key, schema, keep: response.used, heapMegabytesMax: this.#heapMegabytesMax },
          1,
          { timeoutMsMin: PAYLOAD_LIMITS.setUpMs },
        )
        if (compiled.kind !== 'done') return compiled
      }
    }
  }

  #failureOf({ kind, step, index }: JobFailure): Failure {
    if (kind !== 'timeout' && kind !== 'out-of-memory') return busy('the node is stopping')
    if (step !== undefined) return exhaustedBy(step.id, `${step.cpuMsMax} ms of CPU time`)
    if (kind === 'out-of-memory' && index !== undefined) return exhaustedBy(index, `${this.#heapMegabytesMax} MB`)
    const limit = kind === 'timeout' ? `${PAYLOAD_LIMITS.slowMs} ms of CPU time` : `${this.#heapMegabytesMax} MB`
    const message = `checking the batch takes more than ${limit}; send smaller batches, or simplify the schema`
    return { kind: 'exhausted', message }
  }
}
