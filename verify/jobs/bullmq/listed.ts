// The differences that remain with `compatibility: 'bullmq'`. A call to which one applies is left out of its sequence. Each has an
// example that must differ, and words that docs/guides/jobs.md must contain.

import type { BullMqSide, StoredJob } from './bullmq-side.ts'
import { type Call, repeatOptionsOf, type Step } from './calls.ts'

export interface ListedDifference {
  readonly inManual: string
  /** `before` has the calls that were made. */
  applies(call: Call, bullMq: BullMqSide, before: readonly (Call | undefined)[]): Promise<boolean> | boolean
  readonly example: readonly Step[]
}

const START: Step = { wait: 0, call: { kind: 'startWorker' } }
const after = (wait: number, call: Call): Step => ({ wait, call })
const add = (options: object): Call => ({ kind: 'add', options: { name: 'job', ...options } })
const upsert = (repeat: object): Call => ({ kind: 'upsert', id: 'a', repeat })
const LIST: Call = { kind: 'getJobSchedulers', range: [] }

const isDue = (job: StoredJob | undefined, nowMs: number): boolean =>
  job !== undefined && (job.processedOn !== undefined || job.timestamp + job.delay <= nowMs)
const repeatOf = (call: Call) => (call.kind === 'add' || call.kind === 'upsert' ? call.repeat : undefined)
const usesSchedulers = (call: Call): boolean => repeatOf(call) !== undefined || call.kind.includes('JobScheduler')
const deduplicationOf = (call: Call | undefined) => (call?.kind === 'add' ? call.options.deduplication : undefined)

/** BullMQ then keeps the earlier rule's phase, and returns to it when it catches up. */
function changesInterval(call: Call, index: number, calls: readonly Call[]): boolean {
  if (call.kind !== 'upsert' || call.repeat.every === undefined) return false
  const last = calls.slice(0, index).findLast((one) => usesSchedulers(one) && 'id' in one && one.id === call.id)
  return last?.kind === 'upsert' && last.repeat.every !== call.repeat.every
}

/** The pending job of each scheduler that the call concerns. It is undefined for one that has ended. */
async function occurrencesOf(call: Call, { queue }: BullMqSide): Promise<(StoredJob | undefined)[]> {
  if (!usesSchedulers(call)) return []
  const schedulers = (await queue.getJobSchedulers()).filter(({ key }) =>
    'id' in call ? key === call.id : call.kind !== 'add' || !/^[ab]$/.test(key),
  )
  const jobs = await Promise.all(schedulers.map(({ key, next }) => queue.getJob(`repeat:${key}:${next}`)))
  return jobs.map((job) => (job?.processedOn === undefined ? job : undefined))
}

export const LISTED: readonly ListedDifference[] = [
  {
    inManual: 'A `jobId` is free again once its job has finished',
    applies: async (call, { queue }) =>
      call.kind === 'add' &&
      call.repeat === undefined &&
      (await queue.getJob(call.options.jobId ?? 'none'))?.finishedOn !== undefined,
    example: [START, after(0, add({ jobId: 'a', delay: 1000 })), after(2, add({ jobId: 'a', delay: 1000 }))],
  },
  {
    inManual: "It leaves a finished job's state, and a due job's deduplication id with a `ttl`",
    applies: async (call, { queue, observer, nowMs }, before) => {
      const job = call.kind === 'remove' ? await queue.getJob(observer.idOf(call.id)) : undefined
      const hasWindows = before.some((earlier) => deduplicationOf(earlier)?.ttl !== undefined)
      return job?.finishedOn !== undefined || (hasWindows && isDue(job, nowMs))
    },
    example: [
      START,
      after(0, add({ jobId: 'a' })),
      after(2, { kind: 'remove', id: 'a' }),
      after(0, { kind: 'getJobState', id: 'a' }),
    ],
  },
  {
    inManual: "The `id` of a duplicate is not the original's",
    applies: (call, { observer }, before) => {
      if ((call.kind !== 'remove' && call.kind !== 'getJobState') || typeof call.id !== 'number') return false
      const [step, added] = [call.id, before[call.id]]
      if (added?.kind !== 'add') return false
      const { jobId, deduplication } = added.options
      // The jobs of a debounce all have one id here.
      if (deduplication?.replace === true)
        return before.slice(step + 1).some((one) => deduplicationOf(one)?.id === deduplication.id)
      const id = observer.idOf(step)
      return jobId === undefined ? [...observer.ids].some(([other, same]) => other < step && same === id) : id !== jobId
    },
    example: [
      START,
      ...[0, 1].map(() => after(0, add({ delay: 2000, deduplication: { id: 'a', ttl: 5000 } }))),
      after(0, { kind: 'remove', id: 2 }),
    ],
  },
  {
    inManual: 'it finds the newest immediate job of a deduplication id',
    applies: (call, { observer }, before) => {
      if (call.kind !== 'getJobState' && call.kind !== 'remove') return false
      const idAt = (one: Call | undefined): string | undefined =>
        one?.kind === 'add'
          ? (one.options.jobId ?? (one.options.delay ? undefined : one.options.deduplication?.id))
          : undefined
      const id = typeof call.id === 'string' ? call.id : idAt(before[call.id])
      const others = before.flatMap((one, step) => (id !== undefined && idAt(one) === id ? [observer.idOf(step)] : []))
      return others.some((other) => other !== observer.idOf(call.id))
    },
    example: [after(0, add({ deduplication: { id: 'a' } })), after(0, { kind: 'getJobState', id: 'a' })],
  },
  {
    inManual: 'A debounced job does not reserve its deduplication id',
    applies: (call, _, before) => {
      const id = call.kind === 'removeDeduplicationKey' ? call.id : deduplicationOf(call)?.id
      const debounces = deduplicationOf(call)?.replace === true
      return before
        .map(deduplicationOf)
        .some((one) => one !== undefined && one.id === id && (one.replace === true) !== debounces)
    },
    example: [
      START,
      after(0, add({ delay: 2000, deduplication: { id: 'a', ttl: 2000, extend: true, replace: true } })),
      after(0, add({ deduplication: { id: 'a', ttl: 2000 } })),
    ],
  },
  {
    inManual: "A scheduler's job that is due belongs to the queue",
    applies: async (call, bullMq) => (await occurrencesOf(call, bullMq)).some((job) => isDue(job, bullMq.nowMs)),
    example: [after(0, upsert({ every: 3000 })), after(1, upsert({ every: 3000 })), START],
  },
  {
    inManual: "A changed interval keeps its new phase after a worker's absence",
    applies: (call, _, before) => {
      const calls = [...before, call].filter((one) => one !== undefined)
      const hasWorker = calls.findLast(({ kind }) => kind.endsWith('Worker'))?.kind === 'startWorker'
      if (hasWorker) return false
      return call.kind === 'stopWorker' ? calls.some(changesInterval) : changesInterval(call, calls.length - 1, calls)
    },
    example: [
      after(0, upsert({ pattern: '0 9 * * *' })),
      after(0, upsert({ every: 3000 })),
      after(7, START.call),
      after(0, LIST),
    ],
  },
  {
    inManual: 'A scheduler that has ended is gone',
    applies: async (call, bullMq) => (await occurrencesOf(call, bullMq)).includes(undefined),
    example: [START, after(0, upsert({ every: 1000, limit: 1 })), after(2, LIST)],
  },
  {
    inManual: 'With `repeat.key` or another first time, `add` replaces all of a scheduler',
    applies: async (call, { queue, library, nowMs }) => {
      const repeat = repeatOf(call)
      if (call.kind !== 'add' || repeat === undefined) return false
      // Once a job has run, BullMQ keeps its data for all but the next one.
      const withData = (await queue.getJobSchedulers()).filter(
        ({ key, template }) => !/^[ab]$/.test(key) && template !== undefined,
      )
      const movesFirst = repeat.immediately === true || (repeat.startIn ?? 0) > 0
      if (repeat.key === undefined)
        return (
          movesFirst && withData.some(({ name, pattern }) => name === call.options.name && pattern === repeat.pattern)
        )
      if (withData.some(({ key }) => key === repeat.key)) return true
      const { every, pattern } = repeat
      // BullMQ keeps a stored interval beside the new pattern.
      const stored = (await queue.getJobSchedulers()).find(({ key }) => key === repeat.key)
      if (pattern !== undefined && stored?.every !== undefined) return true
      const next =
        pattern === undefined
          ? (Math.floor(nowMs / every!) + 1) * every!
          : library.defaultRepeatStrategy(nowMs, repeatOptionsOf(repeat, nowMs))
      return (await queue.getJob(`repeat:${repeat.key}:${next}`)) !== undefined
    },
    example: [START, ...[0, 1].map(() => after(0, { ...add({}), repeat: { every: 5000, key: 'key' } } as Call))],
  },
  {
    inManual: 'No job is due after `endDate`',
    applies: (call, { library, nowMs }) => {
      const repeat = repeatOf(call)
      if (repeat?.endIn === undefined || repeat.endIn < 0) return false
      return (
        repeat.every !== undefined || library.defaultRepeatStrategy(nowMs, repeatOptionsOf(repeat, nowMs)) === undefined
      )
    },
    example: [START, after(0, upsert({ every: 2000, endIn: 1000 }))],
  },
]
