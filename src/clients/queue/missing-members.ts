// The public members and events of BullMQ's Queue, Worker and Job that this library lacks. Using one causes a warning
// that says what to use instead. It still reads as undefined, so that a program can test for it, or assign its own.
// Where that would pass for an answer, it throws TypeError instead: a job's outcome, and events that BullMQ would emit.
// `verify/jobs/bullmq/members.ts` compares these tables with BullMQ's type declarations.

// oxlint-disable-next-line no-restricted-imports -- only a type
import type { EventEmitter } from 'node:events'

type Warn = (message: string) => void
/** Names, separated by spaces, with the advice for them. */
type Table = readonly (readonly [names: string, advice: string])[]

const NO_REDIS = 'it belongs to the way BullMQ uses Redis'
const NO_FLOWS = 'there are no flows'
const NO_PRIORITIES = 'jobs with a priority count as waiting'
const NO_LOGS = 'logs are not stored'
const USE_OPTIONS = 'keep the options that you pass'
const USE_LIMITS = 'use the limiter option, or setGlobalRateLimit'
const USE_SCHEDULERS = "use the Queue's getJobSchedulers and removeJobScheduler"
const LOCKS = 'the worker renews its locks; one that is lost aborts job.signal, and causes the error lock-lost'

const COMMON: Table = [
  ['client redisVersion databaseType keys toKey scripts qualifiedName', NO_REDIS],
  ['trace', 'there is no telemetry'],
  ['opts', USE_OPTIONS],
  ['closing disconnect', 'use close'],
  ['repeat jobScheduler', USE_SCHEDULERS],
  ['rateLimit', USE_LIMITS],
]

const QUEUE: Table = [
  ...COMMON,
  ['token metaValues getMeta getVersion getQueueEvents trimEvents removeOrphanedJobs', NO_REDIS],
  ['jobsOpts defaultJobOptions', USE_OPTIONS],
  ['count getJobCountByTypes getWaitingCount getActiveCount getDelayedCount getFailedCount', 'use getJobCounts'],
  ['getCompletedCount getMetrics recordJobCountsMetric exportPrometheusMetrics', "use the nodes' metrics"],
  [
    'getRanges getWaiting getActive getDelayed getCompleted getFailed getDebounceJobId getDeduplicationJobId',
    'use getJob or getJobs',
  ],
  ['getWorkers getWorkersCount', 'use "chronik group describe"'],
  ['getPrioritized getPrioritizedCount getCountsPerPriority removeDeprecatedPriorityKey', NO_PRIORITIES],
  ['getWaitingChildren getWaitingChildrenCount getDependencies', NO_FLOWS],
  ['getJobLogs addJobLog', NO_LOGS],
  ['updateJobProgress', "use the job's updateProgress in its handler"],
  ['getRateLimitTtl removeRateLimitKey isMaxed', 'the state of a limit is not exposed'],
  ['getRepeatableJobs getJobSchedulersCount removeRepeatable removeRepeatableByKey', USE_SCHEDULERS],
  ['removeDebounceKey', 'use removeDeduplicationKey'],
  ['promoteJobs', 'add a delayed job again with at: new Date()'],
  ['drain obliterate', 'use "chronik group reset-offsets" or "chronik topic delete"'],
]

const QUEUE_EVENTS: Table = [
  ['waiting removed cleaned', 'await the call of add, remove or clean'],
  ['progress', 'use QueueEvents'],
  ['ioredis:close', NO_REDIS],
]

const WORKER: Table = [
  ...COMMON,
  ['id', 'name a worker with the option clientId'],
  ['minimumBlockTimeout delay', NO_REDIS],
  ['run getNextJob processJob', 'a Worker runs its handler from the start; use pause and resume'],
  ['cancelJob cancelAllJobs', "use the Queue's cancel"],
  ['extendJobLocks startStalledCheckTimer', LOCKS],
]

const WORKER_EVENTS: Table = [
  ['stalled lockRenewalFailed locksRenewed', LOCKS],
  ['ioredis:close', NO_REDIS],
]

const JOB_PROPERTIES: Table = [
  ['opts delay debounceId deduplicationId', "a job's options are in job.headers, and the failed event has willRetry"],
  ['queueQualifiedName prefix token nextRepeatableJobId', NO_REDIS],
  ['parent parentKey deferredFailure', NO_FLOWS],
  ['returnvalue', "the completed event and the Queue's getJob have the result"],
  ['failedReason stacktrace', "the failed event and the Queue's getJob have the error"],
  ['attemptsStarted stalledCounter', 'use attemptsMade'],
  ['processedOn finishedOn processedBy', 'note it in the events active, completed and failed'],
]

/** Those that a program calls on the result of `add`. */
const PRODUCER_METHODS: Table = [
  ['updateData changeDelay promote moveToDelayed moveToWait', "a job can't be changed; add another one"],
  ['remove removeDeduplicationKey', "use the Queue's method of that name"],
  ['retry', "use the Queue's retryJobs"],
  ['getState isCompleted isFailed isDelayed isActive isWaiting', "use the Queue's getJobState"],
]

const JOB: Table = [
  ...JOB_PROPERTIES,
  ...PRODUCER_METHODS,
  ['asJSON asJSONSandbox addJob', NO_REDIS],
  ['log clearLogs', NO_LOGS],
  ['waitUntilFinished', 'use the method of QueueEvents'],
  ['changePriority', 'remove the job, and add it again'],
  ['moveToCompleted moveToFailed discard', 'return from the handler, throw, or throw UnrecoverableError'],
  ['extendLock', LOCKS],
  [
    'removeChildDependency removeUnprocessedChildren isWaitingChildren getChildrenValues getIgnoredChildrenFailures ' +
      'getFailedChildrenValues getDependencies getDependenciesCount moveToWaitingChildren',
    NO_FLOWS,
  ],
]

/** A handler's methods are left out, because each entry costs time in every `add`. Their call throws anyway. */
const ADDED_JOB: Table = [
  ...JOB_PROPERTIES,
  ...PRODUCER_METHODS,
  ['name queueName timestamp priority attemptsMade repeatJobKey progress', 'the result of add has only id and data'],
]

/** A handler has no use for these, so the error can't fail a job that has had its effect. */
const REFUSED: ReadonlySet<string> = new Set([
  ...['returnvalue', 'failedReason', 'finishedOn'].map((name) => `job.${name}`),
  ...['waiting', 'removed', 'cleaned'].map((name) => `queue event ${name}`),
])

function report(member: string, advice: string, warn: Warn, mayThrow = true): void {
  const message = `BullMQ's ${member} is missing in chronik/queue: ${advice}`
  if (mayThrow && REFUSED.has(member)) throw new TypeError(message)
  warn(message)
}

const entriesOf = (table: Table): (readonly [string, string])[] =>
  table.flatMap(([names, advice]) => names.split(' ').map((name) => [name, advice] as const))

function descriptorsOf(
  owner: string,
  table: Table,
  warn: (self: object, message: string) => void,
): PropertyDescriptorMap {
  const descriptors = entriesOf(table).map(([name, advice]): [string, PropertyDescriptor] => [
    name,
    {
      configurable: true,
      get() {
        // A job that has just been added has no outcome, in BullMQ too.
        report(`${owner}.${name}`, advice, (message) => warn(this, message), table !== ADDED_JOB)
      },
      set(value: unknown) {
        Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true })
      },
    },
  ])
  return Object.fromEntries(descriptors)
}

const CLASSES = {
  queue: { members: QUEUE, events: new Map(entriesOf(QUEUE_EVENTS)) },
  worker: { members: WORKER, events: new Map(entriesOf(WORKER_EVENTS)) },
}

/** The key of an instance's way to warn. A mocking library reads the members of the prototype, which has none. */
const WARN = Symbol('warn')

/** The members are on the prototype, so that a subclass can define them. */
export function declareMissingMembers(kind: keyof typeof CLASSES, prototype: object): void {
  const warn = (self: { [WARN]?: Warn }, message: string): void => self[WARN]?.(message)
  Object.defineProperties(prototype, descriptorsOf(kind, CLASSES[kind].members, warn))
}

export function warnOfMissingMembers(kind: keyof typeof CLASSES, instance: EventEmitter, warn: Warn): void {
  Object.defineProperty(instance, WARN, { value: warn })
  instance.on('newListener', (event: string) => {
    const advice = CLASSES[kind].events.get(event)
    if (advice !== undefined) report(`${kind} event ${event}`, advice, warn)
  })
}

/** For the jobs that a handler gets. */
export function jobPrototypeOf(warn: Warn, updateProgress: (job: object, progress: unknown) => Promise<void>): object {
  return Object.defineProperties(
    {},
    {
      ...descriptorsOf('job', JOB, (_, message) => warn(message)),
      progress: { value: 0, writable: true, configurable: true },
      updateProgress: {
        value(this: object, progress: unknown) {
          return updateProgress(this, progress)
        },
        writable: true,
        configurable: true,
      },
    },
  )
}

/** For the results of `add`, which must stay plain objects because programs compare them. */
export const addedJobDescriptorsOf = (warn: Warn): PropertyDescriptorMap =>
  descriptorsOf('job', ADDED_JOB, (_, message) => warn(message))
