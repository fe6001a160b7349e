// Runs payload checks on two threads, so that one sender's costly records can't stop the others (decisions 0225, 0254).
// Every sender begins on the *fast* thread, where a job gets little CPU time and memory. A sender whose job exceeds that
// time moves to the *slow* thread for a while, and a large batch always goes there. Only there can a batch exhaust its
// limit, and only on its own. Topics share each thread's time equally, and so do the senders of a topic.

import type { ExclusiveTurns } from '#foundation/base/collections/exclusive-turns.ts'
import { TimeShares } from '#foundation/base/collections/time-shares.ts'
import type { Env } from '#foundation/env/env.ts'
import { type QueuedOutcome, type WorkerEnv, WorkerQueue, type WorkerStep } from '#foundation/env/worker-queue.ts'
import { seemsLarge, SMALL_BATCH_BYTES_MAX } from '#foundation/records/expected-size.ts'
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
  /** How long a sender stays on the slow thread after its last slow job. */
  demotedMs: 60_000,
  /** With this many of its senders there, the whole topic follows, because a client can choose any number of ids. */
  demotedSendersMax: 4,
  /** A batch that has waited this long for its turn is not checked. */
  queuedMsMax: 60_000,
} as const

/** A job on the fast thread takes a sender's further batches up to this size. */
const JOB_BYTES = 256 * 1024
const IDLE_MS = { fast: 10 * 60_000, slow: 30_000 }

export interface PayloadCheck {
  readonly topic: string
  readonly sender: string
  readonly batch: BatchToCheck
  /** By the keys in the batch's bindings. */
  readonly schemas: ReadonlyMap<string, SchemaWithReferences>
  /** Called when a small batch joins the queue of the slow thread. */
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
  isLarge: boolean
  readonly resolve: (result: PayloadCheckResult) => void
}

interface Lane {
  readonly thread: WorkerQueue<PayloadJob, PayloadJobResult>
  /** By topic, and then by sender. */
  readonly waiting: TimeShares<TimeShares<Queued[]>>
  isRunning: boolean
}

interface JobFailure {
  readonly kind: Exclude<QueuedOutcome<unknown>['kind'], 'done'> | 'large'
  /** The record that has exceeded its own limit of time. */
  readonly step?: WorkerStep
  /** The record that the slow thread was checking. */
  readonly index?: number | undefined
}
type JobOutcome = { readonly kind: 'results'; readonly results: readonly BatchResult[] } | JobFailure
export type PayloadThreadsEnv = WorkerEnv & Pick<Env, 'clock' | 'log'>

/** A topic's name has no space. */
export const senderKeyOf = ({ topic, sender }: Pick<PayloadCheck, 'topic' | 'sender'>): string => `${topic} ${sender}`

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
  readonly #largeTurns: ExclusiveTurns
  /** When each sender, by `senderKeyOf`, or whole topic returns to the fast thread, earliest first. */
  readonly #demotedUntilMs = new Map<string, number>()

  /** Each thread starts on first use. */
  constructor(env: PayloadThreadsEnv, memory: { readonly heapMegabytes: number; readonly largeTurns: ExclusiveTurns }) {
    const heapMegabytesMax = memory.heapMegabytes
    this.#largeTurns = memory.largeTurns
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
      waiting: new TimeShares(),
      isRunning: false,
    })
    this.#fast = lane(PAYLOAD_LIMITS.fastMs, IDLE_MS.fast)
    this.#slow = lane(PAYLOAD_LIMITS.slowMs, IDLE_MS.slow)
  }

  /** Never rejects. The caller limits how many batches wait. */
  check(check: PayloadCheck): Promise<PayloadCheckResult> {
    const queuedMs = this.#env.clock.monotonicMs()
    for (const [key, untilMs] of this.#demotedUntilMs) {
      if (untilMs > queuedMs) break
      this.#demotedUntilMs.delete(key)
    }
    const { bytes } = check.batch
    const isLarge = bytes.length > SMALL_BATCH_BYTES_MAX || seemsLarge(bytes)
    const lane = isLarge || this.#isDemoted(check) ? this.#slow : this.#fast
    return new Promise((resolve) => this.#enqueue(lane, { ...check, queuedMs, isLarge, resolve }))
  }

  async close(): Promise<void> {
    await Promise.all([this.#fast.thread.close(), this.#slow.thread.close()])
  }

  #enqueue(lane: Lane, check: Queued): void {
    // The retry of a large batch would cost its memory again, so its request waits as long as it can.
    if (lane === this.#slow && !check.isLarge) check.onSlow()
    const waiting = lane.waiting.join(check.topic, () => new TimeShares()).join(check.sender, () => [])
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
      const [topic, senders] = lane.waiting.next()
      const [sender, waiting] = senders.next()
      const checks = this.#nextJob(lane, waiting)
      const startMs = this.#env.clock.monotonicMs()
      try {
        if (checks.length > 0) await this.#run(lane, checks)
      } catch (error) {
        const cause = error instanceof Error ? error.stack : String(error)
        this.#env.log.error('a payload check failed unexpectedly; please report this', { topic, cause })
        // The failure has ended the thread, and the batch's retries would keep doing so.
        this.#demote({ topic, sender })
        for (const { resolve } of checks) resolve(busy("internal error; see the node's log"))
      }
      if (lane === this.#fast && this.#isDemoted({ topic, sender })) this.#moveToSlow(waiting.splice(0))
      const turnMs = this.#env.clock.monotonicMs() - startMs
      senders.endTurn(sender, turnMs, waiting.length > 0)
      lane.waiting.endTurn(topic, turnMs, senders.size > 0)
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

  /** The checks have one sender. */
  async #run(lane: Lane, checks: readonly Queued[]): Promise<void> {
    const first = checks[0]!
    if (lane === this.#fast && this.#isDemoted(first)) return this.#moveToSlow(checks)
    const { outcome, tookMs } = await (first.isLarge
      ? this.#largeTurns.run(first.sender, () => this.#attempts(lane, checks))
      : this.#attempts(lane, checks))
    for (const { onTime } of checks) onTime(tookMs / checks.length)
    if (outcome.kind === 'large') {
      for (const check of checks) check.isLarge = checks.length === 1
      return this.#moveToSlow(checks)
    }
    const isExhausted = outcome.kind === 'timeout' || outcome.kind === 'out-of-memory'
    if (isExhausted || (lane === this.#slow && tookMs > PAYLOAD_LIMITS.fastMs)) this.#demote(first)
    if (isExhausted && lane === this.#fast) return this.#moveToSlow(checks)
    for (const [i, { resolve }] of checks.entries()) {
      resolve(outcome.kind === 'results' ? outcome.results[i]! : this.#failureOf(outcome))
    }
  }

  async #attempts(lane: Lane, checks: readonly Queued[]): Promise<{ outcome: JobOutcome; tookMs: number }> {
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
    return { outcome, tookMs: clock.monotonicMs() - startMs }
  }

  #moveToSlow(checks: readonly Queued[]): void {
    for (const check of checks) this.#enqueue(this.#slow, check)
  }

  #isDemoted(check: Pick<PayloadCheck, 'topic' | 'sender'>): boolean {
    const demoted = this.#demotedUntilMs
    return demoted.size > 0 && (demoted.has(check.topic) || demoted.has(senderKeyOf(check)))
  }

  #demote({ topic, sender }: Pick<PayloadCheck, 'topic' | 'sender'>): void {
    const demoted = this.#demotedUntilMs
    const demote = (key: string): void => {
      demoted.delete(key)
      demoted.set(key, this.#env.clock.monotonicMs() + PAYLOAD_LIMITS.demotedMs)
    }
    demote(senderKeyOf({ topic, sender }))
    const ofTopic = [...demoted.keys()].filter((key) => key.startsWith(senderKeyOf({ topic, sender: '' })))
    if (ofTopic.length >= PAYLOAD_LIMITS.demotedSendersMax) demote(topic)
  }

  async #job(lane: Lane, checks: readonly Queued[], onlyIndex?: number): Promise<JobOutcome> {
    const { thread } = lane
    // A job on the slow thread has one batch.
    const progress = lane === this.#slow ? newCheckProgress() : undefined
    const currentStep = progress && (() => recordStepOf(progress))
    let compilingSinceMs: number | undefined
    for (;;) {
      const transfer: ArrayBuffer[] = []
      const batches = checks.map(({ batch, isLarge }) => {
        const copy = isLarge ? new Uint8Array(batch.bytes) : undefined
        if (copy !== undefined) transfer.push(copy.buffer)
        return { ...batch, bytes: copy ?? batch.bytes, progress, onlyIndex, mayBeLarge: isLarge }
      })
      const outcome = await thread.run({ job: 'check', batches }, 1, { currentStep, transfer })
      if (outcome.kind !== 'done') return { ...outcome, index: progress && markedRecord(progress)?.index }
      const { response } = outcome
      if (response.kind === 'results' || response.kind === 'large') return response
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
