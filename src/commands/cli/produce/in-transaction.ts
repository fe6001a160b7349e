// `chronik produce --transaction`: writes the whole input in one transaction, so that `read_committed` consumers see
// all of it or nothing. The commit happens only after the input has ended and every record is acknowledged.

import { Failure } from '#foundation/base/failure.ts'
import { KafkaError, RequestError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import type { ProducerOptions } from '#clients/client/producer/producer-options.ts'
import { waitForTransactionMarkers } from '#clients/client/transactions/open-transactions.ts'
import { TransactionError } from '#clients/client/transactions/transaction-error.ts'
import { TransactionalProducer } from '#clients/client/transactions/transactional-producer.ts'
import { REPEAT_MS } from '#foundation/env/node/processes/signals.ts'
import type { CliContext } from '#commands/cli-common/cli-context.ts'
import type { InputFormat } from './record-input.ts'
import { destinationText, InputSender } from './input-sender.ts'

export interface ProduceTransactionOptions {
  /** If undefined, each run generates a new id, so that two runs never fence each other. */
  readonly transactionalId: string | undefined
  /** If undefined, the transaction timeout is derived from the size of the input. */
  readonly timeoutMs: number | undefined
  readonly producer: Partial<ProducerOptions>
  readonly quiet: boolean
  /** Formats a suggested command line that targets the same cluster. */
  readonly suggest: (words: string, ...operands: string[]) => string
}

/** The prefix of generated transactional ids, so that one prefixed ACL covers every run. */
export const TRANSACTIONAL_ID_PREFIX = 'chronik-produce-'

const TIMEOUT_MS_MIN = 60_000
/** The default of transaction.max.timeout.ms. */
const TIMEOUT_MS_MAX = 900_000
/**
 * The throughput assumed when deriving the transaction timeout from the input size. It is conservative, but a still
 * lower value would make a killed run block consumers for longer.
 */
const BYTES_PER_MS = 1000
const STOPPED = 'stopped before the commit'

export async function produceInTransaction(
  context: CliContext,
  cluster: Cluster,
  format: InputFormat,
  plan: ProduceTransactionOptions,
): Promise<void> {
  await new TransactionRun(context, cluster, format, plan).run()
}

class TransactionRun {
  readonly #context: CliContext
  readonly #cluster: Cluster
  readonly #format: InputFormat
  readonly #plan: ProduceTransactionOptions
  readonly #id: string
  readonly #timeoutMs: number
  readonly #producer: TransactionalProducer
  readonly #sender: InputSender
  /** Rejected, with the reason, to cancel the transaction before it commits. */
  readonly #cancelled = Promise.withResolvers<never>()
  #stoppedAtMs: number | undefined

  constructor(context: CliContext, cluster: Cluster, format: InputFormat, plan: ProduceTransactionOptions) {
    this.#context = context
    this.#cluster = cluster
    this.#format = format
    this.#plan = plan
    const suffix = Buffer.from(context.env.random.bytes(8)).toString('hex')
    this.#id = plan.transactionalId ?? `${TRANSACTIONAL_ID_PREFIX}${suffix}`
    const seconds = Math.floor((context.inputFile?.bytes ?? 0) / BYTES_PER_MS / 1000)
    this.#timeoutMs = plan.timeoutMs ?? Math.min(TIMEOUT_MS_MIN + seconds * 1000, TIMEOUT_MS_MAX)
    this.#producer = new TransactionalProducer(cluster, {
      transactionalId: this.#id,
      transactionTimeoutMs: this.#timeoutMs,
      timeoutMs: cluster.requestTimeoutMs,
      producer: plan.producer,
    })
    this.#sender = new InputSender(context, format, plan.quiet)
  }

  async run(): Promise<void> {
    await this.#begin()
    const off = this.#context.onStop(() => this.#stop())
    try {
      await this.#sendAll()
      await this.#producer.commit()
    } catch (error) {
      throw await this.#giveUp(error)
    } finally {
      off()
      this.#producer.close()
    }
    await this.#awaitMarkers()
    if (this.#plan.quiet) return
    this.#context.say(`${this.#sender.tally.summary} committed to ${destinationText(this.#format)}`)
  }

  async #begin(): Promise<void> {
    try {
      await this.#producer.init()
      await this.#producer.begin()
    } catch (error) {
      this.#producer.close()
      if (!(error instanceof TransactionError)) throw error
      throw new Failure(`${this.#explained(error)}\nnothing was written`, { cause: error })
    }
  }

  /** Resolves only if the input has ended and every record is acknowledged. */
  async #sendAll(): Promise<void> {
    const { timers } = this.#context.env
    let deadline: { cancel(): void } | undefined
    const tooLong = new Failure(
      `the input took longer than the transaction timeout of ${this.#timeoutMs / 1000} s; raise it with --transaction-timeout`,
    )
    const sent = async (): Promise<void> => {
      await this.#sender.sendAll({
        whenRoom: () => this.#producer.whenRoom(),
        sendAll: (records) => {
          if (this.#sender.isStopped) throw new Failure(STOPPED)
          // Start the timer with the first record, as the coordinator does.
          deadline ??= timers.after(this.#timeoutMs, () => this.#cancelled.reject(tooLong))
          const result = this.#producer.sendAll(records)
          // Cancel on failure here, because the send loop may be waiting for input and would not notice.
          void result.then((outcomes) => {
            const error = outcomes.find((outcome) => outcome instanceof ProduceError)
            if (error !== undefined) this.#cancelled.reject(this.#producer.failure ?? error)
          })
          return result
        },
      })
      await this.#producer.flush()
      if (!this.#sender.hasEnded) throw this.#producer.failure ?? new Failure(STOPPED)
    }
    try {
      await Promise.race([this.#cancelled.promise, sent()])
    } finally {
      deadline?.cancel()
      this.#sender.finish()
    }
    if (this.#stoppedAtMs !== undefined) throw new Failure(STOPPED)
  }

  /** Aborts the transaction unless the outcome of its commit is unknown, and returns the error to show to the user. */
  async #giveUp(error: unknown): Promise<unknown> {
    this.#sender.stop()
    const describe = this.#plan.suggest('transaction describe', this.#id)
    if (error instanceof TransactionError && error.kind === 'unknown') {
      return new Failure(
        `${error.message}\nthe outcome is unknown: either all records are committed or none is. ` +
          `Before you send them again, run ${describe}; CompleteCommit means that they are committed`,
        { cause: error },
      )
    }
    const isOver = await this.#abort()
    if (!(error instanceof Failure || error instanceof TransactionError)) return error
    const lines = [error instanceof TransactionError ? this.#explained(error) : error.message, 'nothing was committed']
    if (!isOver) {
      lines.push(
        `the transaction may hold up read_committed consumers for up to ${this.#timeoutMs / 1000} s; ` +
          `${this.#plan.suggest('transaction abort', this.#id)} ends it sooner`,
      )
    }
    return new Failure(lines.join('\n'), { cause: error })
  }

  /** Aborts the transaction. Returns false if it may still be open. */
  async #abort(): Promise<boolean> {
    try {
      await this.#producer.abort()
    } catch (error) {
      if (!(error instanceof TransactionError)) throw error
      return error.kind === 'fenced'
    }
    await this.#awaitMarkers()
    return true
  }

  /**
   * Waits until the transaction markers are written, so that a `read_committed` consumer started right after this
   * command is not blocked.
   */
  async #awaitMarkers(): Promise<void> {
    if (this.#stoppedAtMs !== undefined) return
    try {
      await waitForTransactionMarkers(this.#cluster, this.#id)
    } catch (error) {
      // Only warn, because the transaction has already been committed or aborted and the command must not report a
      // different outcome.
      if (!(error instanceof KafkaError || error instanceof RequestError)) throw error
      this.#context.say('warning: consumers may see the end of the transaction only after a delay')
    }
  }

  #stop(): void {
    const nowMs = this.#context.env.clock.monotonicMs()
    this.#stoppedAtMs ??= nowMs
    this.#cancelled.reject(new Failure(STOPPED))
    if (nowMs - this.#stoppedAtMs >= REPEAT_MS) this.#producer.close()
  }

  #explained({ error, kind, message }: TransactionError): string {
    if (kind === 'fenced' || error === 'INVALID_PRODUCER_EPOCH' || error === 'INVALID_TXN_STATE') {
      return `${message} (the transaction timed out or was aborted, or another producer took over the id ${this.#id})`
    }
    if (error === 'INVALID_TRANSACTION_TIMEOUT') {
      return `${message} (${this.#timeoutMs / 1000} s exceeds the cluster's transaction.max.timeout.ms; lower --transaction-timeout)`
    }
    if (error === 'TRANSACTIONAL_ID_AUTHORIZATION_FAILED') {
      const ids =
        this.#plan.transactionalId === undefined
          ? `the transactional ids with the prefix ${TRANSACTIONAL_ID_PREFIX}, or on one that you give with --transactional-id`
          : 'this transactional id'
      return `${message} (your principal needs the Write ACL on ${ids})`
    }
    return message
  }
}
