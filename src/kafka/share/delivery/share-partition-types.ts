// What a share partition (`share-partition.ts`) needs from its node, and what it holds once its state is loaded.

import type { DeadLetterTopics } from '../dead-letters/dead-letter-topics.ts'
import type { LimitGates } from '../limits/limit-gates.ts'
import type { JobEventTopics } from '../outcomes/event-topics.ts'
import type { ShareCluster } from '../ports.ts'
import type { ShareStateClient } from '../state/state-client.ts'
import type { DeliverableRecords, DeliverableRecordsContext } from './deliverable-records.ts'
import type { DeliveryWindow } from './delivery-window.ts'
import type { EndingWriters } from './ending-writers.ts'
import type { ShareStateLoadOptions } from './load-state.ts'
import type { ShareStateWriter } from './state-writer.ts'
import type { SharePartition } from './share-partition.ts'

export interface SharePartitionContext extends DeliverableRecordsContext, Pick<ShareStateLoadOptions, 'awaitHandOver'> {
  readonly cluster: Pick<ShareCluster, 'shareConfigs' | 'source'>
  readonly client: Pick<ShareStateClient, 'send'>
  readonly deadLetters: DeadLetterTopics
  readonly jobEvents: JobEventTopics
  /** A gate enforces the group's rate and concurrency limits in one share partition. */
  readonly gates: Pick<LimitGates, 'open'>
  /** `lastWrite` resolves once its last changes and its locks are stored, or can't be. */
  readonly onClosed: (partition: SharePartition, lastWrite: Promise<unknown> | undefined) => void
}

export interface WaitingShareFetch {
  /** Called when there are records to acquire, or when the share partition has closed. */
  wake(): void
}

export interface Loaded {
  readonly window: DeliveryWindow
  readonly writer: ShareStateWriter
  readonly endings: EndingWriters
  /** The members that may still hold locks of an earlier leader. */
  readonly inheritors: Set<string>
  records: DeliverableRecords
}
