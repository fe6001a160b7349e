// The shape of the table of readers and events. A row is something that holds a position in a topic, or the topic's layout. Its
// cells are a total record, so a new row must decide on every event, and a new event must be decided for every row.

import type { SimHost } from '#foundation/env/sim/sim-host.ts'
import type { Account } from './account.ts'
import type { TopicSite } from './site.ts'

/** The events after which a partition gives used offsets to other records. */
export const LOSSES = ['accepted loss', 'older snapshot', 'newer snapshot'] as const
export const EVENTS = [
  'partitions added',
  'recreated',
  'trimmed',
  'leader moved',
  'coordinator moved',
  'restart',
  ...LOSSES,
] as const
export type TopicEvent = (typeof EVENTS)[number]

/**
 * - `exact`: it gets every record that the log holds, and repeats none that a loss does not explain. A writer follows the layout.
 * - `tells`: as `exact`. It also reports the records that were trimmed unread, or that records which it has read are gone.
 * - `stops`: as `exact`, but where `tells` would report, it stops and gives the reason.
 */
export type Cell = 'exact' | 'tells' | 'stops' | { readonly cannotApply: string }
export type Cells = Readonly<Record<TopicEvent, Cell>>

export const ALWAYS_EXACT: Cells = {
  'partitions added': 'exact',
  recreated: 'exact',
  trimmed: 'exact',
  'leader moved': 'exact',
  'coordinator moved': 'exact',
  restart: 'exact',
  'accepted loss': 'exact',
  'older snapshot': 'exact',
  'newer snapshot': 'exact',
}

export const atEveryLoss = (cell: Cell): Pick<Cells, (typeof LOSSES)[number]> => ({
  'accepted loss': cell,
  'older snapshot': cell,
  'newer snapshot': cell,
})

export const TELLS_OF_EVERY_GAP: Cells = {
  ...ALWAYS_EXACT,
  recreated: 'tells',
  trimmed: 'tells',
  ...atEveryLoss('tells'),
}

/**
 * What a reader does while the topic changes. A `paused` one is frozen for some of the time, as by SIGSTOP, and a `stopped` one is
 * shut down and resumes from its stored position. A `late` one reads the topic for the first time after the last event.
 */
export type Life = 'running' | 'paused' | 'stopped' | 'late'

export interface RowContext {
  readonly site: TopicSite
  /** Unique within the seed, and fit for a group or a host. */
  readonly id: string
  readonly life: Life
  readonly account: Account
}

/** One run of a reader's program. It tells its `Account` what it receives and what it reports. */
export interface ReaderProcess {
  /** The host that is frozen in the life `paused`. */
  readonly host?: SimHost
  /** Resolves once the program has set itself up, which no event may interrupt. */
  readonly ready?: Promise<unknown>
  /** Called between events, until the judge is satisfied. For a reader that works on demand, or whose result must be fetched. */
  look?(): Promise<void>
  /** Shuts down in good order. */
  stop(): Promise<void>
}

export interface KeyedValue {
  readonly key: string
  readonly value: string
}

export interface Writer {
  /** Resolves with the records that were acknowledged. */
  send(records: readonly KeyedValue[]): Promise<readonly KeyedValue[]>
}

interface RowBase {
  /** As the manual's table shows it. */
  readonly name: string
  readonly cells: Cells
}

export interface ReaderRow extends RowBase {
  readonly kind: 'reader'
  readonly lives: readonly Life[]
  /** Set if it takes seconds to catch up. It then runs in the seeds of the writers, and keeps no other reader polling. */
  readonly isSlow?: true
  readonly topicConfigs?: Readonly<Record<string, string>>
  /** Called once the topic exists. Resolves with a function that starts the program, again after each stop. */
  prepare(context: RowContext): Promise<() => ReaderProcess> | (() => ReaderProcess)
}

export interface WriterRow extends RowBase {
  readonly kind: 'writer'
  /** For how long after partitions were added it may still use the old count. */
  readonly staleMsMax: number
  prepare(context: Pick<RowContext, 'site' | 'id'>): Promise<Writer> | Writer
}

/** Another row, or a test or planted bug by its file and a part of its name. */
export type Evidence = { readonly row: string } | { readonly file: string; readonly test: string }

/** A holder that the simulation can't drive. */
export interface ReferredRow extends RowBase {
  readonly kind: 'referred'
  readonly evidence: readonly [Evidence, ...Evidence[]]
}

export type DrivenRow = ReaderRow | WriterRow
export type Row = DrivenRow | ReferredRow
