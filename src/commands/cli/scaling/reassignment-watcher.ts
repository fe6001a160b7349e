// What the commands that move partitions share: their options, the throttle, and the wait for the cluster to finish.

import type { Command } from 'commander'
import type { BalanceReport, PartitionFilter } from '#node/admin/scaling/scaling-admin.ts'
import { Failure, usageError } from '#foundation/base/failure.ts'
import { parsePositiveNumber } from '#foundation/base/parse-options.ts'
import {
  type AdminConnectionOptions,
  type AdminClient,
  type AdminCliContext,
  NoNodeAvailable,
} from '#commands/cli-common/connect/admin-client.ts'
import { suggestedCommand } from '#commands/cli-common/terminal/suggestion.ts'
import { Deadline, sleepFor } from '#foundation/env/retry.ts'
import { progressText, throttleText } from './moves-text.ts'
import { ProgressReport } from '#commands/cli-common/terminal/progress-report.ts'

export interface ReassignmentCommandOptions extends AdminConnectionOptions {
  readonly throttle?: string
  readonly wait?: boolean
  readonly waitSeconds?: string
  readonly json?: boolean
  readonly all?: boolean
}

export function addReassignmentOptions(command: Command): Command {
  return command
    .option('--throttle <rate>', 'limit all reassignments to this rate per node and second, such as 50MB; or off')
    .option('--wait-seconds <seconds>', 'maximum time to wait (default: no limit)')
    .option('--json', 'print one JSON object')
}

export const LIST_ALL_PARTITIONS_HELP = 'list every partition, not only the first 20'

/** The maximum number of partitions that the HTTP API lists. */
const LISTED_MAX = 100_000

export const listingLimitOf = ({ all, json }: ReassignmentCommandOptions): number =>
  all === true || json === true ? LISTED_MAX : 20

const THROTTLE_CONFIG = 'chronik.reassignment.max.bytes.per.second'
/** The minimum rate in bytes per second. A lower one probably means that the user forgot the unit. */
const THROTTLE_MIN = 1_000

/** Parses --throttle into bytes per second. Returns null for `off`. */
export const parseThrottle = (text: string): number | null => parseRate(text, '--throttle')

export function parseRate(text: string, flag: string): number | null {
  if (text === 'off') return null
  const [, amount, prefix, binary] = /^(\d+(?:\.\d+)?) ?(?:([kKMG])(i)?)?B?(?:\/s)?$/.exec(text) ?? []
  const exponent = prefix === undefined ? 0 : 'KMG'.indexOf(prefix.toUpperCase()) + 1
  const rate = Math.round(Number(amount) * (binary === undefined ? 1000 : 1024) ** exponent)
  if (Number.isSafeInteger(rate) && rate >= THROTTLE_MIN) return rate
  throw usageError(`${flag}: ${text} is not a rate of at least 1kB; give bytes per second, such as 50MB, or off`)
}

const POLL_MS = 500
/** How long to keep polling while no node responds. It outlasts an election or a node restart. */
const UNREACHABLE_MS_MAX = 30_000

/**
 * Applies the throttle and waits for reassignments. The constructor validates the options before anything is changed.
 */
export class ReassignmentWatcher {
  readonly #context: AdminCliContext
  readonly #client: AdminClient
  readonly #options: ReassignmentCommandOptions
  readonly #throttle: number | null | undefined
  readonly #waitMs: number

  constructor(context: AdminCliContext, client: AdminClient, options: ReassignmentCommandOptions) {
    this.#context = context
    this.#client = client
    this.#options = options
    const { throttle, waitSeconds } = options
    this.#throttle = throttle === undefined ? undefined : parseThrottle(throttle)
    this.#waitMs = waitSeconds === undefined ? Infinity : parsePositiveNumber(waitSeconds, '--wait-seconds') * 1000
  }

  /** Fails a dry run if the ACLs would refuse the real run. */
  checkAuthorized(
    { deniedOperations = [] }: Pick<BalanceReport, 'deniedOperations'>,
    { setsThrottle = this.#throttle !== undefined } = {},
  ): void {
    const needed = deniedOperations.filter((operation) => operation === 'Alter' || setsThrottle)
    if (needed.length === 0) return
    throw new Failure(
      `nothing was changed, and carrying this out would be refused: you lack the ACL operation ${needed.join(' and ')} on the cluster`,
    )
  }

  async applyThrottle(): Promise<void> {
    if (this.#throttle === undefined) return
    await this.#client.setConfig(THROTTLE_CONFIG, this.#throttle?.toString() ?? null)
    this.#context.say(throttleText(this.#throttle))
  }

  /** Waits until no matching partition is being reassigned. */
  async waitForMoves({ topic, partition }: PartitionFilter = {}): Promise<void> {
    this.#client.addFallbacks(await this.#client.status({ once: false }))
    await this.poll(async () => {
      const limit = topic === undefined ? 0 : LISTED_MAX
      const { progress, moves } = await this.#client.query('reassignments', { topic, limit }, { once: true })
      const isMoving =
        topic === undefined
          ? progress.partitions > 0
          : moves.some((move) => (partition ?? move.partition) === move.partition)
      return isMoving ? progressText(progress) : undefined
    })
  }

  /** Calls `check` every `pauseMs` until it returns undefined. Any text that it returns is shown as progress. */
  async poll(check: () => Promise<string | undefined>, pauseMs = POLL_MS): Promise<void> {
    const { clock, timers } = this.#context.env
    const report = new ProgressReport(this.#context)
    const deadline = new Deadline(clock, this.#waitMs)
    const see = suggestedCommand(this.#context, this.#options, 'cluster reassignments')
    const silence = new Deadline(clock, UNREACHABLE_MS_MAX)
    try {
      for (;;) {
        const left = await check().catch(unreachable)
        if (left === undefined) return
        const isHeard = typeof left === 'string'
        if (isHeard) silence.restart()
        const text = isHeard ? left : left.message
        if (deadline.isExpired || silence.isExpired) {
          throw new Failure(`stopped waiting: ${text}. Nothing was cancelled; ${see} shows the progress`)
        }
        report.show(text)
        await sleepFor(timers, isHeard ? pauseMs : POLL_MS)
      }
    } finally {
      report.end()
    }
  }
}

function unreachable(error: unknown): NoNodeAvailable {
  if (error instanceof NoNodeAvailable) return error
  throw error
}
