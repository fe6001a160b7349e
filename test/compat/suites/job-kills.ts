// Node, Java, franz-go and HTTP workers in one group on three nodes, while `chronik/queue` adds, schedules, replaces and cancels jobs.
// Nodes and workers are killed in turn. COMPAT_JOB_KILLS says how often (default 50).

import { sleep } from '#commands/testbed/processes/process.ts'
import { scheduleTopicOf } from '#foundation/base/features/schedule-terms.ts'
import { alterConfig } from '#clients/client/admin/configs.ts'
import { listSchedules } from '#clients/client/admin/schedules.ts'
import { Queue, QueueError } from '#clients/queue/library.ts'
import { check } from '../clients/host.ts'
import { GROUP, GroupFixture, recordKey, TIMEOUT_MS, TOPIC } from '../groups/trial.ts'
import { assertNoViolations, recordKeysWithEvent, redeliveryViolations } from '../groups/verdicts.ts'
import type { Library } from '../groups/workers.ts'
import type { Suite } from '../suite.ts'

const PARTITIONS = 3
const LIBRARIES: readonly Library[] = ['chronik-queue', 'java', 'http', 'franz-go', 'chronik-queue', 'http']
const KILL_PAUSE_MS = 1_500
const KILL_MS_MAX = 15_000
const ADD_EVERY_MS = 20
const DELAY_MS_MAX = 6_000
const KINDS = ['immediate', 'scheduled', 'cancelled', 'replaced'] as const

/** One call of `add`. Its number is in the header `job`. */
interface AddedJob {
  /** 0 for a job that is not scheduled. */
  readonly dueMs: number
  /** `may` if the outcome of the call is unknown, or if the job was cancelled or replaced too late. */
  runs: 'must' | 'may' | 'never'
}

/** The tests depend on each other and must run in order. */
export const jobKillsSuite: Suite = {
  name: 'job-kills',
  needs: ['java', 'go'],
  async tests(context) {
    if (context.server.kind !== 'chronik') return []
    const kills = Number(process.env['COMPAT_JOB_KILLS'] ?? 50)
    check(Number.isInteger(kills) && kills >= 2, 'COMPAT_JOB_KILLS must be a whole number of at least 2')
    const trial = await GroupFixture.open(context, 'job-kills', PARTITIONS)
    const load = new JobLoad(trial.nodes.bootstrap())
    context.afterSuite(async () => load.abandon())
    return [
      { name: 'workers of four kinds share one group', run: () => start(trial, load) },
      { name: `${kills} kills of nodes and workers`, run: () => kill(trial, kills) },
      { name: 'no job is lost, early, or run after its cancellation', run: () => judge(trial, load) },
    ].map((test) => ({ ...test, timeoutMs: kills * KILL_MS_MAX + 2 * TIMEOUT_MS }))
  },
}

class JobLoad {
  readonly jobs: AddedJob[] = []
  /** How many calls have failed with each message. */
  readonly failures = new Map<string, number>()
  readonly #queue: Queue<string>
  readonly #stories: Promise<void>[] = []
  #adding: NodeJS.Timeout | undefined

  constructor(bootstrap: string) {
    this.#queue = new Queue(TOPIC, { bootstrap, encoding: 'text' })
  }

  start(): void {
    this.#adding = setInterval(() => this.#stories.push(this.#story(this.#stories.length)), ADD_EVERY_MS)
  }

  async finish(): Promise<void> {
    clearInterval(this.#adding)
    await Promise.all(this.#stories)
    await this.#queue.close()
  }

  abandon(): void {
    clearInterval(this.#adding)
    void this.#queue.close()
  }

  async #story(index: number): Promise<void> {
    const kind = KINDS[index % KINDS.length]!
    if (kind === 'immediate') return void (await this.#add(undefined, 0))
    const jobId = `job-${index}`
    const delayMs = (index * 37) % DELAY_MS_MAX
    const job = await this.#add(jobId, Date.now() + delayMs)
    if (kind === 'scheduled' || job.runs !== 'must') return
    // Many withdrawals are aimed at the last milliseconds before the due time.
    await sleep(job.dueMs - Date.now() - (index % 3 === 0 ? delayMs / 2 : index % 50))
    const isWithdrawn =
      kind === 'cancelled'
        ? await this.#isAcknowledged(this.#queue.remove(jobId))
        : (await this.#add(jobId, job.dueMs + delayMs)).runs === 'must'
    job.runs = isWithdrawn && Date.now() < job.dueMs ? 'never' : 'may'
  }

  async #add(jobId: string | undefined, dueMs: number): Promise<AddedJob> {
    const job: AddedJob = { dueMs, runs: 'may' }
    const number = this.jobs.push(job) - 1
    const options = {
      key: `${number}`,
      headers: { job: `${number}` },
      ...(jobId === undefined ? {} : { jobId, at: dueMs }),
    }
    if (await this.#isAcknowledged(this.#queue.add(number % 101 === 100 ? 'REJECT' : 'ACCEPT', options)))
      job.runs = 'must'
    return job
  }

  async #isAcknowledged(call: Promise<unknown>): Promise<boolean> {
    try {
      await call
      return true
    } catch (error) {
      if (!(error instanceof QueueError && ['unavailable', 'unknown-outcome', 'closed'].includes(error.code)))
        throw error
      this.failures.set(error.message, (this.failures.get(error.message) ?? 0) + 1)
      return false
    }
  }
}

async function start(trial: GroupFixture, load: JobLoad): Promise<void> {
  await alterConfig(trial.cluster, { type: 'group', name: GROUP }, { 'share.record.lock.duration.ms': '15000' })
  load.start()
  // The first worker configures the group.
  const [first, ...others] = LIBRARIES
  trial.workers.start(first!, 'share')
  await trial.untilAllReport('accepted')
  for (const library of others) trial.workers.start(library, 'share')
  await trial.untilAllReport('accepted')
}

async function kill(trial: GroupFixture, kills: number): Promise<void> {
  const { ids } = trial.nodes
  for (let round = 0; round < kills / 2; round++) {
    await sleep(KILL_PAUSE_MS)
    const replacing =
      2 * round + 1 < kills
        ? sleep((round * 700) % 3000).then(() => trial.workers.replace(trial.workers.running[0]!))
        : undefined
    await Promise.all([trial.crash(ids[round % ids.length]!), replacing])
  }
  await trial.untilAllReport('accepted')
}

async function judge(trial: GroupFixture, load: JobLoad): Promise<void> {
  const { workers, cluster } = trial
  await load.finish()
  await trial.until('the last scheduled job', async () => {
    return (await listSchedules(cluster, scheduleTopicOf(TOPIC), { limit: 0 })).pending === 0
  })
  await trial.untilShareGroupHasNoLag(PARTITIONS)
  await Promise.all(workers.running.map((worker) => workers.stop(worker)))
  const jobOfRecord = new Map<string, AddedJob>()
  for (let partition = 0; partition < PARTITIONS; partition++) {
    for (const [key, headers] of await trial.readHeaders({ topic: TOPIC, partition })) {
      jobOfRecord.set(key, load.jobs[Number(headers['job'])]!)
    }
  }
  const deadLetters = await trial.readDeadLetters()
  const finishedRecords = [...recordKeysWithEvent('accepting', workers.events), ...deadLetters]
  const finished = new Set(finishedRecords.map((key) => jobOfRecord.get(key)))
  const nameOf = (job: AddedJob): string => `job ${load.jobs.indexOf(job)}`
  const reads = workers.events.filter(({ type }) => type === 'read')
  assertNoViolations([
    ...load.jobs.filter((job) => job.runs === 'must' && !finished.has(job)).map((job) => `${nameOf(job)} is lost`),
    ...reads.flatMap((read) => {
      const job = jobOfRecord.get(recordKey(read))!
      if (job.runs === 'never') return [`${read.worker} ran ${nameOf(job)}, which was withdrawn in time`]
      return read.timeMs < job.dueMs ? [`${read.worker} ran ${nameOf(job)} ${job.dueMs - read.timeMs} ms early`] : []
    }),
    ...redeliveryViolations(workers.events, deadLetters),
  ])
  const count = (runs: AddedJob['runs']): number => load.jobs.filter((job) => job.runs === runs).length
  console.log(
    `        ${count('must')} jobs had to run, ${count('never')} were withdrawn in time, ${count('may')} were free to run; ` +
      `${reads.length} runs, ${jobOfRecord.size - new Set(jobOfRecord.values()).size} duplicate records, ${deadLetters.size} dead letters`,
  )
  const failures = [...load.failures].map(([message, times]) => `\n${times} times: ${message}`).join('')
  check(
    count('must') > count('may') && count('never') > count('may') / 20,
    `too few calls were acknowledged in time to prove anything${failures}`,
  )
}
