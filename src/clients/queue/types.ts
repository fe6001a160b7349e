// The public types of `chronik/queue`, a job queue with an API like BullMQ's. Times are in milliseconds.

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
  | {
      /** Kerberos. It needs Linux with MIT's library, which reads KRB5_CONFIG or /etc/krb5.conf. */
      readonly mechanism: 'GSSAPI' | 'gssapi'
      /** Default: the principal of the ticket cache. A keytab needs it. */
      readonly principal?: string | undefined
      /** The path of a keytab. Without one, the ticket comes from the ticket cache. */
      readonly keytab?: string | undefined
      /** Default: KRB5CCNAME, or the user's cache. If it is given beside a keytab, it is tried first. */
      readonly ticketCache?: string | undefined
      /** The first component of the brokers' principals. Default: `kafka`. */
      readonly serviceName?: string | undefined
    }

/** How a job's data is stored: as JSON, as a UTF-8 string, or as a Uint8Array. */
export type JobEncoding = 'json' | 'text' | 'bytes'

/** A record's headers, as Confluent's serializers and deserializers take them. */
export type SerializerHeaders = Record<string, Buffer | string | (Buffer | string)[] | undefined>

/** Turns a job's data into bytes, and may add headers. The serializers of `@confluentinc/schemaregistry` fit. */
export interface JobSerializer {
  serialize(topic: string, data: unknown, headers: SerializerHeaders): Uint8Array | Promise<Uint8Array>
}

/** Turns bytes into a job's data. If it throws, the attempt fails as if the handler had thrown. */
export interface JobDeserializer {
  deserialize(topic: string, value: Buffer, headers: SerializerHeaders): unknown
}

export interface CommonQueueOptions {
  /** One or more brokers, as `host:port`, in an array or separated by commas. */
  readonly bootstrap: string | readonly string[]
  readonly tls?: boolean | QueueTlsOptions | undefined
  readonly sasl?: QueueSaslOptions | undefined
  /** Default: `chronik-queue`. */
  readonly clientId?: string | undefined
  /** Default: `json`. Unless it is given, `add` takes a string with options for BullMQ's `add(name, data)`, and throws. */
  readonly encoding?: JobEncoding | undefined
  /** Replaces `encoding` for the jobs that a Queue adds. A Worker ignores it, so that both can share their options. */
  readonly serializer?: JobSerializer | undefined
  /** Replaces `encoding` for the jobs of a Worker, and for the schedulers that a Queue lists. */
  readonly deserializer?: JobDeserializer | undefined
  /** How long a request is retried while the cluster is unavailable. Default: 30,000. */
  readonly timeout?: number | undefined
  /**
   * With `key`, a job starts only after all earlier jobs with its `key` have finished. It is a config of the topic,
   * which this client sets if it is missing. Chronik only.
   */
  readonly ordering?: 'key' | undefined
  /**
   * Stores each job's result, failure reason and progress, for `getJob` and `QueueEvents`. It is a config of the topic,
   * which a Queue or a Worker sets if it is missing. Chronik only.
   */
  readonly results?: boolean | undefined
  /**
   * Configs for the queue's topic. An existing topic gets those that it has not set. If it contradicts one on which jobs
   * rely, such as the attempts, the client is refused.
   */
  readonly topicConfig?: Readonly<Record<string, string | number | boolean>> | undefined
}

export interface QueueOptions extends CommonQueueOptions {
  /**
   * The memory for jobs that are not yet acknowledged. Beyond it, `add` rejects with `buffer-full`. Default: 128 MiB.
   */
  readonly bufferBytes?: number | undefined
  readonly defaultJobOptions?: DefaultJobOptions | undefined
  /** The workers' group, for unique ids, and for the calls that look up, count, remove or retry jobs. Default: the queue's name. */
  readonly group?: string | undefined
}

/** A `delayed` job is not due yet, or awaits a retry. A `failed` one is a dead letter that has not been retried. */
export type JobState = 'waiting' | 'active' | 'delayed' | 'failed'

/** Adds three states of BullMQ whose counts are 0. Jobs with a priority, and those of a paused queue, are `waiting`. */
export type CountedState = JobState | 'paused' | 'prioritized' | 'waiting-children'

export type ListedState = JobState | 'completed'

/** A job is `unknown` if the queue has none with its id, or no longer knows how it has ended. */
export type JobStateOfId = JobState | 'completed' | 'unknown'

export interface BackoffOptions {
  /** An exponential wait doubles with each failure, up to 30 days. */
  readonly type: 'fixed' | 'exponential'
  readonly delay: number
  /** From 0 to 1: up to this part of each wait is left out at random. */
  readonly jitter?: number | undefined
}

export interface DefaultJobOptions {
  /** A job that fails this often becomes a dead letter. At most 1,000. Default: the worker's, or the queue's. */
  readonly attempts?: number | undefined
  /** The wait after a failure. A number is a fixed wait. Default: the worker's, or the queue's. */
  readonly backoff?: number | BackoffOptions | undefined
  /** An attempt that runs longer fails, and its signal is aborted. */
  readonly timeout?: number | undefined
  /** From 1, the most urgent, to 2,097,152. Jobs without a priority, or with 0, go before all that have one. Chronik only. */
  readonly priority?: number | undefined
}

/** It needs either `every` or `pattern`. */
export interface RepeatOptions {
  /** At least 100. A new scheduler's first job is due at once, or at `startDate`. */
  readonly every?: number | undefined
  /** A cron pattern of five fields, or of six that begin with the second. */
  readonly pattern?: string | undefined
  /** The IANA time zone of `pattern`. Default: UTC. */
  readonly tz?: string | undefined
  /** The most jobs, counted from this call. */
  readonly limit?: number | undefined
  readonly startDate?: Date | number | string | undefined
  readonly endDate?: Date | number | string | undefined
  /** Adds the first job now. */
  readonly immediately?: boolean | undefined
  /** Adds no job while the last one still waits for a worker. */
  readonly skipIfWaiting?: boolean | undefined
}

export interface DeduplicationOptions {
  readonly id: string
  /**
   * For this long after a job is added, further jobs with the id are acknowledged and dropped. Default: until the job
   * has completed, or failed for good.
   */
  readonly ttl?: number | undefined
  /** With both, and a `delay` of `ttl`, each job replaces the waiting one: a debounce. */
  readonly extend?: boolean | undefined
  readonly replace?: boolean | undefined
}

/** What each job of a scheduler gets. */
export interface JobTemplate<Data = unknown> {
  /** Default: the scheduler's id. A scheduler that is stored without a name stays without one. */
  readonly name?: string | undefined
  /** Default: `{}`. */
  readonly data?: Data | undefined
  readonly opts?: Pick<JobOptions, keyof DefaultJobOptions | 'key' | 'headers'> | undefined
}

export interface JobScheduler<Data = unknown> extends Pick<
  RepeatOptions,
  'every' | 'pattern' | 'tz' | 'limit' | 'skipIfWaiting'
> {
  /** The scheduler's id. */
  readonly key: string
  /** The name of its jobs. */
  readonly name?: string | undefined
  /** Left out if the jobs have the data `{}` and no options. */
  readonly template?: Omit<JobTemplate<Data>, 'name'> | undefined
  /** When its next job is due, and that job's number, from 1. */
  readonly next: number
  readonly iterationCount: number
  readonly startDate?: number | undefined
  readonly endDate?: number | undefined
}

export interface JobOptions extends DefaultJobOptions {
  /** Tells kinds of jobs apart within a queue. */
  readonly name?: string | undefined
  /** The record's key. It chooses the partition. In a queue with `ordering: 'key'`, it also orders jobs. */
  readonly key?: string | undefined
  readonly headers?: Readonly<Record<string, string>> | undefined
  /** Runs the job this much later, counted from this machine's clock. Chronik only. */
  readonly delay?: number | undefined
  /** Runs the job at this time: a Date, epoch milliseconds, or RFC 3339 with an offset. Chronik only. */
  readonly at?: Date | number | string | undefined
  /**
   * Names the job. Without a `delay` above 0 or `at`, it is dropped while an unfinished job has the id. With one of them, it
   * replaces a job with the id that is not due yet, and `remove` cancels it.
   */
  readonly jobId?: string | undefined
  /**
   * Like `upsertJobScheduler`. The id is `key` or `jobId`, or else derived from the whole job. A `jobId` replaces only a
   * scheduler with the same name.
   */
  readonly repeat?: (RepeatOptions & { readonly key?: string | undefined }) | undefined
  readonly deduplication?: DeduplicationOptions | undefined
}

export interface BulkJob<Data = unknown> {
  readonly name?: string | undefined
  readonly data: Data
  readonly opts?: Omit<JobOptions, 'repeat'> | undefined
}

interface JobWithData<Data> {
  /**
   * The `jobId`, which is random for a delayed job without one. Otherwise the deduplication id, or `partition:offset`.
   * A later job can have the same id.
   */
  readonly id: string
  readonly data: Data
}

export type JobIdKind = 'id' | 'position'

export interface JobLookupOptions {
  /** Whether an id such as `0:17` is a job's own id, or its partition and offset. Needed only if the queue has both. */
  readonly by?: JobIdKind | undefined
}

export interface AwaitableJob {
  readonly id: string
  /** Calls `queueEvents.waitUntilFinished(id, ttl)`. Not enumerable. */
  waitUntilFinished<Result>(
    queueEvents: { waitUntilFinished(jobId: string, ttl?: number, options?: JobLookupOptions): Promise<Result> },
    ttl?: number,
  ): Promise<Result>
}

export interface AddedJob<Data = unknown> extends JobWithData<Data>, AwaitableJob {}

/** A job as `getJob` has found it. Its data is undefined if it does not have the queue's `encoding`. */
export interface JobSnapshot<Data = unknown>
  extends AddedJob<Data>, Pick<Job, 'name' | 'key' | 'headers' | 'priority' | 'timestamp'> {
  readonly state: JobStateOfId
  /** The last that any attempt has reported, or 0. */
  readonly progress: unknown
  /** Null unless the job has completed with a result. */
  readonly returnvalue: unknown
  /** These three are set once a job has finished in a queue with results. */
  readonly failedReason: string | undefined
  readonly attemptsMade: number | undefined
  readonly finishedOn: number | undefined
  /** While the job is in the schedule topic, it has `dueAt` instead of `partition` and `offset`. */
  readonly dueAt: number | undefined
  readonly partition: number | undefined
  readonly offset: number | undefined
}

export interface Job<Data = unknown> extends JobWithData<Data> {
  /**
   * The value to deduplicate by. It is the same in every run of this job, also after a redrive, a restore or a failover,
   * and no other job of this queue has it. `id` and `offset` can be used again.
   */
  readonly idempotencyKey: string
  readonly name: string | undefined
  /** The id of the scheduler that added the job. */
  readonly repeatJobKey: string | undefined
  readonly queueName: string
  readonly key: string | undefined
  readonly headers: Readonly<Record<string, string>>
  /** The key and all headers as bytes, for those that are not UTF-8, repeat a name or have no value. Not enumerable. */
  readonly raw?: {
    readonly key: Uint8Array | null
    readonly headers: readonly { readonly key: Uint8Array; readonly value: Uint8Array | null }[]
  }
  /** 0 if it has none. */
  readonly priority: number
  /** The earlier deliveries of this job: 0 at the first. */
  readonly attemptsMade: number
  /** When the job was added or, if it was scheduled, became due. */
  readonly timestamp: number
  readonly partition: number
  readonly offset: number
  /**
   * Aborted at the job's timeout, when it is cancelled, when its lock is lost, or when `close` gives up waiting. Another worker may then be
   * running the job.
   */
  readonly signal: AbortSignal
  /** The last argument of `updateProgress` in this attempt, or 0. */
  readonly progress: unknown
  /**
   * Reports any JSON value. In a queue with results, it resolves once that or a later one is stored. If that fails, it
   * resolves too, and the worker emits `error`.
   */
  updateProgress(progress: unknown): Promise<void>
}

/** Returning completes the job, throwing retries it, and throwing `UnrecoverableError` makes it a dead letter. */
export type JobHandler<Data = unknown, Result = unknown> = (
  job: Job<Data>,
  signal: AbortSignal,
) => Result | Promise<Result>

/** At most `max` jobs start in any `duration`, which is at most 30 days. */
export interface RateLimitOptions {
  readonly max: number
  readonly duration: number
}

export interface WorkerOptions extends CommonQueueOptions {
  /** The share group. Each job goes to one worker of every group. Default: the queue's name. */
  readonly group?: string | undefined
  /** How many jobs run at once. Default: 1. */
  readonly concurrency?: number | undefined
  /** A rate limit for all workers of the group that have this option, together. Chronik only. */
  readonly limiter?: RateLimitOptions | undefined
  /** For jobs without their own. Default: the queue's, which is 5. */
  readonly attempts?: number | undefined
  /**
   * For jobs without their own. A number doubles with each failure, up to a minute. Chronik only. Default: the queue's,
   * which is 500.
   */
  readonly backoff?: number | BackoffOptions | undefined
  /** For jobs without their own `timeout`. Default: none. */
  readonly jobTimeout?: number | undefined
  /**
   * The group's dead-letter topic. Default: the one that it has, or `dlq.` and the queue's name. With null, failed jobs
   * are not stored. With false, the worker sets up none, but a queue still has its default one.
   */
  readonly deadLetterTopic?: string | false | null | undefined
}

export interface WorkerCloseOptions {
  /** How long running jobs may take to finish. Default: 30,000. */
  readonly timeout?: number | undefined
}

/** Without a listener, `error` and `warning` become warnings of the process. */
export interface QueueEventMap {
  /** Jobs may be held up, or a check lacks an ACL. */
  warning: [message: string]
  /** After this object's `pause` and `resume`. */
  paused: []
  resumed: []
}

export interface WorkerEventMap<Data = unknown, Result = unknown> extends QueueEventMap {
  /** The topic and the group are set up. */
  ready: []
  /** The handler is about to run. */
  active: [job: Job<Data>, previousState: 'waiting']
  /** The worker has a free slot, and no job is waiting. It is emitted again only after the worker has run a job. */
  drained: []
  closing: [message: string]
  closed: []
  progress: [job: Job<Data>, progress: unknown]
  /** This worker has completed the job, and that is durable. */
  completed: [job: Job<Data>, result: Result]
  /**
   * An attempt failed. `willRetry` is false if the job was rejected or cancelled. The data of a record that can't be decoded is
   * undefined. A worker that has lost the lock of a job which has since finished emits only the error `lock-lost`, with
   * the attempt's error as its cause.
   */
  failed: [job: Job<Data>, error: Error, willRetry: boolean]
  /** Something other than a handler failed. The worker keeps trying. */
  error: [error: Error]
}

/** It takes the options of its Queue, and ignores those that set up the topic or encode data. */
export interface QueueEventsOptions extends CommonQueueOptions {
  /** The workers' group. Default: the queue's name. */
  readonly group?: string | undefined
}

/** After a broker's failure, an event can be repeated. */
export interface QueueEventsEventMap<Result = unknown> {
  /** The result is null if the worker gave none. */
  completed: [event: { readonly jobId: string; readonly returnvalue: Result }]
  /** The job has failed for good. */
  failed: [event: { readonly jobId: string; readonly failedReason: string }]
  progress: [event: { readonly jobId: string; readonly data: unknown }]
  /** The job was removed or cancelled after it had reached the queue. A broker's failure can lose this event. */
  removed: [event: { readonly jobId: string }]
  warning: [message: string]
  /** The object keeps trying. */
  error: [error: Error]
}
