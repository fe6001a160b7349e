// What the deliveries of a node share.

import type { Env } from '../env/env.ts'
import type { QuietLog } from '../env/quiet-log.ts'
import type { CopySender } from './copy-sender.ts'
import type { CronTimes } from './cron-times.ts'
import type { PeerStatus } from './peer-status.ts'
import type { ScheduleCluster } from './ports.ts'

export interface DeliveryServices {
  readonly env: Pick<Env, 'clock' | 'timers' | 'log'>
  readonly log: QuietLog
  readonly cluster: ScheduleCluster
  readonly peers: PeerStatus
  readonly sender: CopySender
  readonly cron: CronTimes
  readonly inFlight: { bytes: number }
}
