// `chronik consume --share`: a worker in a share group. It accepts a record only after printing it, or after a command
// has processed it.

import { Failure } from '#foundation/base/failure.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { isTransient } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { clientPartitionKey, type TopicPartition } from '#clients/client/partition-offsets.ts'
import { findShareOffsets } from '#clients/client/share/admin-share-offsets.ts'
import type { ShareConsumerRecord } from '#clients/client/share/share-consumer.ts'
import { type ShareTask, type ShareVerdict, ShareWorkLoop } from '#clients/client/share/share-work-loop.ts'
import { QueueError } from '#clients/queue/errors.ts'
import { prepareShareGroup } from '#clients/queue/share-group.ts'
import type { ChildExit } from '#foundation/env/node/processes/child-process.ts'
import type { RunningJob } from '#foundation/env/node/processes/run-job.ts'
import { REPEAT_MS } from '#foundation/env/node/processes/signals.ts'
import { idempotencyKeyOf } from '#foundation/records/idempotency-key.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import type { ConsumePlan, ShareConsumeSettings } from './consume-plan.ts'
import { failIfReaderHasGone, printForGroup } from './group-output.ts'
import { OutputLines } from './output-lines.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { PrintedRecord } from '../record-text.ts'
import { isNewGroup, newGroupNote } from '../notes/creation-notes.ts'

/**
 * The exit code with which a program rejects a record: EX_DATAERR of sysexits.h, which shells and crashes do not
 * produce by accident.
 */
export const REJECT_EXIT_CODE = 65

const RECORDS_PER_POLL = 500
const PAST = { accept: 'accepted', release: 'released', reject: 'rejected' } as const

export interface ShareWorkerOptions {
  readonly context: CliContext
  readonly cluster: Cluster
  readonly plan: ConsumePlan
  readonly share: ShareConsumeSettings
  readonly partitions: readonly TopicPartition[]
}

export class ShareWorker {
  readonly #options: ShareWorkerOptions
  readonly #loop: ShareWorkLoop
  /** Why dead letters can't be written. Each reason is reported once. */
  readonly #reportedReasons = new Set<string>()
  readonly #counts = { accept: 0, release: 0, reject: 0 }
  #unconfirmed = 0
  /** Cleared once the user has been told. */
  #isNewGroup = false
  #job: RunningJob | undefined
  #stoppedAtMs: number | undefined

  constructor(options: ShareWorkerOptions) {
    const { cluster, plan, share, partitions } = options
    this.#options = options
    const { command } = share
    this.#loop = new ShareWorkLoop(cluster, {
      groupId: share.groupId,
      topics: [...new Set(partitions.map(({ topic }) => topic))],
      concurrency: 1,
      recordsPerTask: command === undefined ? RECORDS_PER_POLL : 1,
      recordsMax: plan.max,
      renewLocks: true,
      run: (task) => (command === undefined ? this.#print(task) : this.#execute(command, task)),
      afterPoll: (count) => this.#afterPoll(count),
      onPollError: (error) => this.#onPollError(error),
    })
  }

  async run(): Promise<void> {
    const { context, cluster, plan, share } = this.#options
    // Check the program first, or each start of a misconfigured worker would use up one delivery attempt of a record.
    if (share.command !== undefined) {
      const { program } = share.command
      const problem = await context.programProblem(program)
      if (problem !== undefined) throw cannotRun(program, problem)
    }
    this.#isNewGroup = !plan.quiet && (await isNewGroup(cluster, share.groupId))
    await this.#prepareGroup()
    const off = context.onStop(() => this.#stop())
    try {
      await this.#loop.run()
      failIfReaderHasGone(context, share.groupId)
      // Fail if --until-end was interrupted, so that a calling script does not assume that the queue is empty.
      if (plan.untilEnd && this.#stoppedAtMs !== undefined) throw new Failure('stopped before the queue was empty')
    } finally {
      await this.#loop.close().finally(off)
      if (!plan.quiet && !context.output.isClosed) context.say(this.#summary())
    }
  }

  async #prepareGroup(): Promise<void> {
    const { context, cluster, share, partitions } = this.#options
    const warn = (message: string): void => context.say(`warning: ${message}`)
    try {
      for (const topic of new Set(partitions.map(({ topic }) => topic)))
        await prepareShareGroup({ cluster, warn }, share.groupId, topic)
    } catch (error) {
      throw error instanceof QueueError ? new Failure(error.message, { cause: error }) : error
    }
  }

  async #afterPoll(count: number): Promise<void> {
    const { context, plan, share } = this.#options
    const isDone = count === 0 && plan.untilEnd && (await this.#isDrained())
    if (this.#isNewGroup) context.say(newGroupNote('created', 'share', share.groupId))
    this.#isNewGroup = false
    if (isDone || context.output.isClosed) this.#loop.stop()
  }

  /**
   * Keeps retrying during a cluster outage, except with --until-end, where a script is waiting for the worker to exit.
   */
  #onPollError(error: unknown): void {
    const { context, plan } = this.#options
    if (!isTransient(error) || plan.untilEnd || !(error instanceof Error)) throw error
    context.say(`warning: ${error.message}; trying again`)
  }

  async #print(task: ShareTask): Promise<void> {
    const { context, plan } = this.#options
    const lines = new OutputLines()
    for (const record of await this.#decoded(task.records)) lines.print(plan.print, record)
    await printForGroup(context, lines)
    // If the output closed, it is unknown how many records the reader got, so accept none. Closing the session releases
    // them.
    if (context.output.isClosed) this.#loop.stop()
    else await this.#acknowledge(task, 'accept')
  }

  async #decoded(records: readonly ShareConsumerRecord[]): Promise<readonly PrintedRecord[]> {
    const { decoding, formats } = this.#options.plan
    const decoded = ((await decoding?.decode(records)) ?? records).map((record) => formats.decode(record))
    for (const record of decoded) {
      decoding?.report(record)
      formats.report(record)
    }
    return decoded
  }

  async #execute(command: NonNullable<ShareConsumeSettings['command']>, task: ShareTask): Promise<void> {
    const { context, plan } = this.#options
    const record = task.records[0]!
    const printed = (await this.#decoded([record]))[0]!
    const { key, value } = { ...printed.decoded, ...printed.primitives }
    const error = value?.error ?? key?.error
    this.#job = context.startJob({
      program: command.program,
      args: command.args,
      input: command.input(printed),
      environment: {
        RECORD_TOPIC: record.topic,
        RECORD_PARTITION: `${record.partition}`,
        RECORD_OFFSET: `${record.offset}`,
        RECORD_TIMESTAMP: `${record.timestampMs}`,
        RECORD_DELIVERY_COUNT: `${record.deliveryCount}`,
        RECORD_IDEMPOTENCY_KEY: idempotencyKeyOf(record.partition, record),
        ...(error === undefined ? {} : { RECORD_DECODE_ERROR: escapeControlCharacters(error) }),
      },
    })
    const exit = await this.#job.exit
    this.#job = undefined
    const verdict = verdictOf(exit)
    if (exit.error !== undefined || context.output.isClosed) this.#loop.stop()
    if (exit.error !== undefined) {
      // A hand-back is a release that does not count as a delivery attempt, if the broker supports that.
      await this.#acknowledge(task, 'hand-back')
      throw cannotRun(command.program, exit.error)
    }
    const how = exit.code === null ? `was ended by ${exit.signal}` : `exited with ${exit.code}`
    // The signal that stops this worker is not the record's fault.
    const isInterrupted = exit.code === null && this.#stoppedAtMs !== undefined
    const isConfirmed = await this.#acknowledge(
      task,
      isInterrupted ? 'hand-back' : verdict,
      verdict === 'accept' ? undefined : `${command.program} ${how}`,
    )
    if (verdict === 'accept' || plan.quiet) return
    const done = isConfirmed ? PAST[verdict] : `tried to ${verdict}`
    context.say(`${done} ${placeOf(record)} (delivery ${record.deliveryCount}): ${command.program} ${how}`)
  }

  /** Returns whether it was confirmed for all records. */
  async #acknowledge(
    { records, acknowledge }: ShareTask,
    verdict: ShareVerdict | 'hand-back',
    error?: string,
  ): Promise<boolean> {
    const outcomes = await acknowledge(verdict, error)
    const failed = outcomes.flatMap((outcome, i) =>
      outcome.kind === 'confirmed' ? [] : [{ record: records[i]!, message: outcome.message }],
    )
    this.#counts[verdict === 'hand-back' ? 'release' : verdict] += records.length - failed.length
    this.#unconfirmed += failed.length
    const [first] = failed
    if (first === undefined) return true
    const more = failed.length > 1 ? ` and ${plural(failed.length - 1, 'other record')}` : ''
    this.#options.context.say(
      `warning: ${placeOf(first.record)}${more} may be delivered again, because the acknowledgement was not confirmed: ${first.message}`,
    )
    return false
  }

  /**
   * Whether the share group has no lag. Records that other workers have acquired, or that await redelivery, count as
   * lag.
   */
  async #isDrained(): Promise<boolean> {
    const { context, cluster, share, partitions } = this.#options
    const offsets = await findShareOffsets(cluster, share.groupId)
    for (const { deadLetterError: reason } of offsets) {
      if (reason === null || this.#reportedReasons.has(reason)) continue
      this.#reportedReasons.add(reason)
      context.say(`warning: waiting for dead letters or outcomes that can't be written: ${reason}`)
    }
    const lags = new Map(offsets.map((offset) => [clientPartitionKey(offset), offset.lag]))
    return partitions.every((partition) => lags.get(clientPartitionKey(partition)) === 0)
  }

  /**
   * Handles a stop signal. The first signal lets the current record finish. A second kills the running program or
   * closes the connections.
   */
  #stop(): void {
    const { context, cluster } = this.#options
    const nowMs = context.env.clock.monotonicMs()
    this.#stoppedAtMs ??= nowMs
    this.#loop.stop()
    if (nowMs - this.#stoppedAtMs < REPEAT_MS) return
    if (this.#job === undefined) cluster.close()
    else this.#job.kill()
  }

  #summary(): string {
    const { accept, release, reject } = this.#counts
    const others = Object.entries({ released: release, rejected: reject, 'not confirmed': this.#unconfirmed }).flatMap(
      ([word, count]) => (count === 0 ? [] : [`${count} ${word}`]),
    )
    return [`${plural(accept, 'record')} accepted`, ...others].join(', ')
  }
}

function cannotRun(program: string, problem: string): Failure {
  return new Failure(
    `can't run ${program}: ${problem} (--exec takes a program and its arguments as separate words, and uses no shell)`,
  )
}

function verdictOf({ code }: ChildExit): ShareVerdict {
  return code === 0 ? 'accept' : code === REJECT_EXIT_CODE ? 'reject' : 'release'
}

function placeOf({ topic, partition, offset }: ShareConsumerRecord): string {
  return `${topic}-${partition} at offset ${offset}`
}
