// Everything that the Iceberg writer does for one table that it has claimed.
//
// The work is done in turns, one at a time. A turn checks the warehouse's fence, runs a round, maintains the table, and
// reports its status. A failure becomes part of that status and is not thrown, so it affects no other table.
//
// A *standstill* is a partition that stays at one offset although its log goes on.

import { stackOfError } from '#foundation/base/error-text.ts'
import type { IcebergProblem, IcebergReport, IcebergTableState } from '#foundation/base/features/iceberg-table.ts'
import { type IcebergTopic, recordIcebergOffsets, reportIcebergTable } from '#clients/client/admin/iceberg.ts'
import { MAINTENANCE_LIMITS } from '../../maintenance/limits.ts'
import type { WarehouseFence } from '../../maintenance/warehouse-fence.ts'
import { commitOfMetadataName } from '../../table/layout.ts'
import { IcebergTableError } from '../../table/table-error.ts'
import type { IcebergTable } from '../../table/table.ts'
import type { TopicReader } from '../reading/topic-reader.ts'
import { ClaimLost, offsetsOf } from '../table-contexts.ts'
import { reportedGapsOf } from '../table-gaps.ts'
import { RoundSchedule } from './round-schedule.ts'
import { NewerGeneration, TableCommitter } from './table-committer.ts'
import {
  DIVERGED,
  maintenanceProblem,
  problemOfError,
  standstillProblem,
  type TableProblem,
  UNEXPECTED,
  unreadableProblem,
} from './table-problems.ts'
import { TableReporter } from './table-reporter.ts'
import { isOutage, type RoundOptions, runRound } from './table-round.ts'
import type { TableServices } from './table-services.ts'
import { TableUpkeep } from './table-upkeep.ts'
import { warningsOf } from './table-warnings.ts'

interface OpenTable {
  readonly committer: TableCommitter
  readonly upkeep: TableUpkeep
  readonly fence: WarehouseFence
}

export interface Turn {
  readonly reader: TopicReader
  /** Whether other tables are waiting for a reader. */
  isContended(): boolean
}

export class TableWriter {
  readonly claim: IcebergTableState
  /** Replaced at every discovery, the writer's periodic read of the cluster's metadata. */
  topic: IcebergTopic
  /** Set once the claim is known to be fenced. The table's next claim must be above this generation. */
  lostTo: number | undefined
  readonly #services: TableServices
  readonly #clusterId: string
  readonly #schedule: RoundSchedule
  readonly #reporter: TableReporter
  #open: OpenTable | undefined
  #maintenanceProblem: TableProblem | undefined
  /** The commit whose offsets the controller has for a table in an external catalog. */
  #recordedCommit: number | undefined
  /** The latest commit that a turn has seen or is about to load. */
  #knownCommit = Infinity
  /** The commit that the controller had at the latest discovery. */
  #announcedCommit = 0
  /** The reader of the turn that is running. */
  #reader: TopicReader | undefined
  /** True once the log has lost records that the table covers. The writer then stops writing the table. */
  #hasDiverged: boolean
  /** True from a round that an outage has failed until the next one that ends well. */
  #hasHadOutage = false
  #isReported = true
  #isRetiring = false

  constructor(services: TableServices, of: { claim: IcebergTableState; topic: IcebergTopic; clusterId: string }) {
    const { cluster, log, limits } = services
    const { clock, random } = cluster.env
    this.claim = of.claim
    this.topic = of.topic
    this.#services = services
    this.#clusterId = of.clusterId
    this.#schedule = new RoundSchedule(limits, random, clock.monotonicMs())
    this.#hasDiverged = of.claim.report.problem?.kind === DIVERGED
    this.#reporter = new TableReporter(of.claim, {
      clock,
      log,
      reportAfterMs: limits.reportAfterMs,
      send: (report) => reportIcebergTable(cluster, of.claim, report),
    })
  }

  /** When the next turn is due, on the monotonic clock. Infinity if one is running or none will follow. */
  get dueMs(): number {
    const isOver = this.#isRetiring || this.lostTo !== undefined || (this.#hasDiverged && this.#isReported)
    return isOver || this.isBusy ? Infinity : this.#schedule.dueMs(this.topic.commitMs)
  }

  get isBusy(): boolean {
    return this.#reader !== undefined
  }

  /** Whether the latest round failed or stalled. */
  get isTroubled(): boolean {
    return this.#schedule.isTroubled
  }

  get isRetiring(): boolean {
    return this.#isRetiring
  }

  get problem(): IcebergProblem | null {
    return this.#reporter.problem
  }

  /** Forgets the table's metadata between two turns if it has more snapshots than this. */
  limitCache(snapshotsMax: number): void {
    const committer = this.isBusy ? undefined : this.#open?.committer
    if (committer?.table !== undefined && committer.table.ancestry.length > snapshotsMax) committer.table = undefined
  }

  /**
   * Takes the name of the table's current metadata. If `chronik iceberg rewrite` has committed it, the next round
   * reloads the table at once.
   */
  noteMetadata(metadata: string | null | undefined): void {
    this.#announcedCommit = commitOfMetadataName(metadata ?? '') ?? 0
    this.#reloadIfBehind()
  }

  /** Takes the cluster's copy of the report. Even a stopped table gets another turn if that is outdated. */
  noteStoredReport(report: IcebergReport): void {
    if (!this.isBusy && this.#reporter.noteStored(report)) this.#isReported = false
  }

  /** Also runs after each turn, because every discovery may happen to find the table busy. */
  #reloadIfBehind(): void {
    if (this.isBusy || this.#open === undefined || this.#announcedCommit <= this.#knownCommit) return
    this.#knownCommit = this.#announcedCommit
    this.#open.committer.table = undefined
    this.#open.upkeep.resume()
    this.#schedule.hurry()
  }

  /** Lets a running turn commit what it has read, and starts no other. */
  retire(): void {
    this.#isRetiring = true
    this.#reader?.interrupt()
  }

  async takeTurn(turn: Turn): Promise<void> {
    const { clock } = this.#services.cluster.env
    const startedMs = clock.monotonicMs()
    this.#reader = turn.reader
    try {
      if (!this.#hasDiverged) {
        const problem = await this.#write(turn, startedMs).catch((error: unknown) => this.#fail(error))
        if (this.lostTo !== undefined) return
        if (!this.#isRetiring || problem?.isStopped === true) this.#reporter.noteProblem(problem, startedMs)
        this.#hasDiverged = problem?.kind === DIVERGED
      }
      this.#isReported = false
      if (await this.#reporter.flush()) this.#isReported = true
      else this.lostTo = this.claim.generation
    } catch (error) {
      const reason = this.#fail(error)?.message
      this.#services.quietLog.warn('the status of an Iceberg table could not be stored; retrying', {
        topic: this.topic.name,
        reason,
      })
    } finally {
      this.#reader = undefined
      this.#reloadIfBehind()
    }
  }

  async #write(turn: Turn, startedMs: number): Promise<TableProblem | undefined> {
    const open = (this.#open ??= await this.#openTable())
    try {
      const status = await open.fence.keepAlive()
      if (status.state !== 'fenced') return await this.#round(open, turn, startedMs)
      this.#schedule.failed(this.#services.cluster.env.clock.monotonicMs())
      // The writer keeps trying (`isStopped`), but reports the problem at once: it is not transient (`mayPass`).
      return { isStopped: false, mayPass: false, kind: 'fenced', message: status.reason, remedy: status.remedy }
    } catch (error) {
      this.#hasHadOutage ||= isOutage(error)
      // Maintenance goes on, because its deletions may be what frees a full store.
      if (isOutage(error) && open.upkeep.isDue) await this.#maintain(open.upkeep)
      throw error
    }
  }

  async #openTable(): Promise<OpenTable> {
    const context = await this.#services.contexts.of(this.claim)
    const committer = new TableCommitter(context, this.claim, this.#clusterId)
    const fence = this.#services.fences.of(context.warehouse, this.#clusterId)
    return { committer, fence, upkeep: new TableUpkeep(this.#services, committer, fence) }
  }

  async #round(
    { committer, upkeep }: OpenTable,
    { reader, isContended }: Turn,
    startedMs: number,
  ): Promise<TableProblem | undefined> {
    const { cluster, converter, registry, counts, limits } = this.#services
    const { clock } = cluster.env
    const { topic } = this
    // If rows are scattered over many days, each commit writes a file for every day. So a backlog of them ignores
    // the topic's commit interval (`chronik.iceberg.commit.ms`).
    const isTimeUp: RoundOptions['isTimeUp'] = ({ isScattered }) =>
      this.#isRetiring ||
      clock.monotonicMs() - startedMs >=
        Math.min(
          isScattered ? Infinity : topic.commitMs,
          isContended() ? limits.contendedRoundMsMax : limits.roundMsMax,
        )
    const { firstPartition, stallMs } = this.#schedule
    const options = { topic, committer, reader, converter, registry, counts, firstPartition, stallMs, limits, isTimeUp }
    const result = await runRound(options).catch(async (error: unknown) => {
      // A round that fails may have committed a part, which the controller must learn too.
      await this.#noteTable(committer.table)
      throw error
    })
    await this.#noteTable(committer.table)
    this.#schedule.ended(result, { startedMs, nowMs: clock.monotonicMs(), commitMs: topic.commitMs })
    if (this.#hasHadOutage) upkeep.resume()
    this.#hasHadOutage = false
    if (upkeep.isDue || (result.hasCommitted && this.#maintenanceProblem === undefined)) await this.#maintain(upkeep)
    this.#noteWarnings(committer.table)
    const silent = result.unfinished.filter(({ hasAnswered }) => !hasAnswered)
    if (silent.length > 0) return unreadableProblem(topic.name, silent)
    const standstill = this.#schedule.longStandstill(clock.monotonicMs())
    return standstill === undefined ? this.#maintenanceProblem : standstillProblem(topic.name, standstill)
  }

  async #noteTable(table: IcebergTable | undefined): Promise<void> {
    if (table === undefined) return
    const isExternal = this.claim.catalog !== null
    this.#reporter.noteTable(reportedGapsOf(table.properties), isExternal ? table.location : null)
    if (!isExternal || this.#recordedCommit === table.commitCount) return
    if (!(await recordIcebergOffsets(this.#services.cluster, this.claim, offsetsOf(table.checkpoint)))) {
      throw new ClaimLost('another writer has claimed the table')
    }
    this.#recordedCommit = table.commitCount
  }

  #noteWarnings(table: IcebergTable | undefined): void {
    if (table === undefined) return
    this.#knownCommit = table.commitCount
    const limits = { ...MAINTENANCE_LIMITS, ...this.#services.maintenanceLimits }
    this.#reporter.noteWarnings(warningsOf(table, this.topic, limits))
  }

  async #maintain(upkeep: TableUpkeep): Promise<void> {
    if (this.#isRetiring) return
    try {
      await upkeep.run(this.topic)
      const { failure } = upkeep
      this.#maintenanceProblem = failure && maintenanceProblem(problemOfError(failure, this.claim))
    } catch (error) {
      if (error instanceof ClaimLost || error instanceof NewerGeneration) throw error
      // Another cluster continues the table.
      if (error instanceof IcebergTableError && error.code === 'taken-over') throw error
      this.#maintenanceProblem = maintenanceProblem(this.#problemOf(error))
    }
  }

  /** Returns undefined if the error means that the claim is lost. */
  #fail(error: unknown): TableProblem | undefined {
    if (error instanceof ClaimLost || error instanceof NewerGeneration) {
      this.lostTo = error instanceof NewerGeneration ? error.generation : this.claim.generation
      return undefined
    }
    // Begin the next round from what the catalog says, which an operator may have repaired.
    if (this.#open !== undefined) this.#open.committer.table = undefined
    this.#schedule.failed(this.#services.cluster.env.clock.monotonicMs())
    return this.#problemOf(error)
  }

  #problemOf(error: unknown): TableProblem {
    const { counts, log } = this.#services
    const problem = problemOfError(error, this.claim)
    counts.failures += 1
    if (problem.kind === UNEXPECTED && problem.message !== this.problem?.message && !this.#isRetiring) {
      log.error('an Iceberg table could not be written', { topic: this.topic.name, error: stackOfError(error) })
    }
    return problem
  }
}
