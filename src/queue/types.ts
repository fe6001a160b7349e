// The public types of `chronik/queue`. Times are in milliseconds.

export interface QueueTlsOptions {
  /** The CAs that the brokers' certificates must chain to, in PEM. Default: the well-known public CAs. */
  readonly ca?: string | Uint8Array | undefined
  /** The client's certificate chain and its unencrypted private key, in PEM. */
  readonly cert?: string | Uint8Array | undefined
  readonly key?: string | Uint8Array | undefined
  /** The name that the brokers' certificates must have. Default: the host being connected to. */
  readonly servername?: string | undefined
}

export type QueueSaslOptions =
  | {
      readonly mechanism: 'PLAIN' | 'SCRAM-SHA-256' | 'SCRAM-SHA-512' | 'plain' | 'scram-sha-256' | 'scram-sha-512'
      readonly username: string
      readonly password: string
    }
  | {
      readonly mechanism: 'OAUTHBEARER' | 'oauthbearer'
      /** Returns a current token. It is called for each connection, and again before a session expires. */
      readonly token: () => string | Promise<string>
    }

/** How a job's data is stored: as JSON, as a UTF-8 string, or as a Uint8Array. */
export type JobEncoding = 'json' | 'text' | 'bytes'

export interface CommonQueueOptions {
  /** One or more brokers, as `host:port`, in an array or separated by commas. */
  readonly bootstrap: string | readonly string[]
  readonly tls?: boolean | QueueTlsOptions | undefined
  readonly sasl?: QueueSaslOptions | undefined
  /** Default: `chronik-queue`. */
  readonly clientId?: string | undefined
  /** Default: `json`. */
  readonly encoding?: JobEncoding | undefined
  /** How long a request is retried while the cluster is unavailable. Default: 30,000. */
  readonly timeout?: number | undefined
  /** Configs for the queue's topic. They apply only if this client creates it. */
  readonly topicConfig?: Readonly<Record<string, string | number | boolean>> | undefined
}

export interface QueueOptions extends CommonQueueOptions {
  /** The memory for jobs that are not yet acknowledged. Beyond it, `add` rejects with `buffer-full`. Default: 128 MiB. */
  readonly bufferBytes?: number | undefined
}

export interface JobOptions {
  /** The record's key. It chooses the partition, but does not order jobs. */
  readonly key?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Runs the job this much later, counted from this machine's clock. Chronik only. */
  readonly delay?: number | undefined
  /** Runs the job at this time: a Date, epoch milliseconds, or RFC 3339 with an offset. Chronik only. */
  readonly at?: Date | number | string | undefined
  /** Names a job that has `delay` or `at`. Until it is due, the same id replaces it, and `remove` cancels it. */
  readonly jobId?: string | undefined
}

export interface AddedJob<Data = unknown> {
  /** A scheduled job's `jobId`, which is random if none was given. Otherwise `partition:offset`. */
  readonly id: string
  readonly data: Data
}

export interface Job<Data = unknown> extends AddedJob<Data> {
  readonly queueName: string
  readonly key: string | undefined
  readonly headers: Readonly<Record<string, string>>
  /** The earlier deliveries of this job: 0 at the first. */
  readonly attemptsMade: number
  /** When the job was added or, if it was scheduled, became due. */
  readonly timestamp: number
  readonly partition: number
  readonly offset: number
  /** Aborted when the job's lock is lost, or when `close` gives up waiting. Another worker may then be running the job. */
  readonly signal: AbortSignal
}

/** Returning completes the job, throwing retries it, and throwing `UnrecoverableError` makes it a dead letter. */
export type JobHandler<Data = unknown, Result = unknown> = (
  job: Job<Data>,
  signal: AbortSignal,
) => Result | Promise<Result>

export interface WorkerOptions extends CommonQueueOptions {
  /** The share group. Each job goes to one worker of every group. Default: the queue's name. */
  readonly group?: string | undefined
  /** How many jobs run at once. Default: 1. */
  readonly concurrency?: number | undefined
  /** A job that throws on this delivery, or a later one, becomes a dead letter. Default: 5. */
  readonly attempts?: number | undefined
  /** The group's wait before a job's second attempt, which doubles with each further one. Chronik only. Default for a new group: 500. */
  readonly backoff?: number | undefined
  /** The group's dead-letter topic. Default: the one that it has, or `dlq.` and the queue's name. With false, none is set up. */
  readonly deadLetterTopic?: string | false | undefined
}

export interface WorkerCloseOptions {
  /** How long running jobs may take to finish. Default: 30,000. */
  readonly timeout?: number | undefined
}

/** Without a listener, `error` and `warning` become warnings of the process. */
export interface QueueEventMap {
  /** A setting of the cluster can lose or hold up jobs. */
  warning: [message: string]
}

export interface WorkerEventMap<Data = unknown, Result = unknown> extends QueueEventMap {
  /** The job's completion is durable. */
  completed: [job: Job<Data>, result: Result]
  /** An attempt failed. `willRetry` is false if the job was rejected. The data of a record that can't be decoded is undefined. */
  failed: [job: Job<Data>, error: Error, willRetry: boolean]
  /** Something other than a handler failed. The worker keeps trying. */
  error: [error: Error]
}
