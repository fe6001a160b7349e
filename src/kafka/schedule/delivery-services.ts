// The types of `ScheduleDelivery`, which runs on the leader of each partition of a schedule topic.

import type { Env } from '#foundation/env/env.ts'
import type { QuietLog } from '#foundation/env/quiet-log.ts'
import type { AppenderOptions } from './conditional-appender.ts'
import type { CopySender, KeylessTurn } from './copy-sender.ts'
import type { CronTimes } from './cron-times.ts'
import type { PeerStatus } from './peer-status.ts'
import type { CopySearchRange, ScheduleCluster, TargetTopic } from './ports.ts'
import type { ScheduleIndex } from './schedule-index.ts'
import type { SearchBounds } from './search-bounds.ts'

/** Shared by all partitions of a node. */
export interface DeliveryServices {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly log: QuietLog
  readonly cluster: ScheduleCluster
  /** The other nodes' clocks, and whether they have memory for more schedules. */
  readonly peers: PeerStatus
  readonly sender: CopySender
  readonly cron: CronTimes
  readonly inFlight: { bytes: number }
}

export interface DeliveryOptions extends AppenderOptions {
  readonly services: DeliveryServices
  readonly index: ScheduleIndex
  /** The round-robin position that spreads copies without a key over the target's partitions. */
  readonly turn: KeylessTurn
  readonly counts: { delivered: number; failed: number; skipped: number }
}

/** The target's metadata as of one round, which is one pass over the due schedules. */
export interface RoundTarget {
  readonly name: string
  readonly target: TargetTopic
  readonly searchOf: ReturnType<SearchBounds['forRound']>
}

export interface CopyDestination {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly search: CopySearchRange | undefined
}
