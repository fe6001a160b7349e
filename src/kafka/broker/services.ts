// The dependencies of the request handlers. One object per broker.

import type { BrokerConfigs } from '#foundation/base/config/broker/broker-configs.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Env } from '#foundation/env/env.ts'
import type { GroupApi, GroupCoordinatorControl } from '#kafka/groups/group-api.ts'
import type { GroupCoordinator } from '#kafka/groups/group-coordinator.ts'
import type { DeduplicationService } from '#kafka/deduplication/deduplication-service.ts'
import type { FinishedJobsSource } from '#kafka/partition/retention/holds.ts'
import type { KeyIndexes } from '#kafka/key-index/key-indexes.ts'
import type { ScheduleService } from '#kafka/schedule/schedule-service.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import type { ReplicatedLogHost } from '#log/replicated-log/replicated-log.ts'
import type { Authorizer } from '#foundation/security/acls/authorizer.ts'
import type { TransactionCoordinator } from '#kafka/transactions/transaction-coordinator.ts'
import type { ClusterView } from './cluster-view.ts'
import type { ShareManager } from '#kafka/share/share.ts'
import type { RequestDeadlineTimer } from './deadlines.ts'
import type { FetchSessions } from './fetch/fetch-sessions.ts'
import type { BrokerLoggers } from './handlers/broker-loggers.ts'
import type { Partitions } from './partitions.ts'
import type { LargeBatches } from './produce/large-batches.ts'
import type { UnconfirmedWrites } from './produce/unconfirmed-writes.ts'
import type { ProducerIdThrottle } from './producer-id-throttle.ts'
import type { ProducerIds } from './producer-ids.ts'
import type { TokenSecrets } from './token-secrets.ts'
import type { TrafficMeter } from './traffic/traffic-meter.ts'

export interface Services {
  readonly env: Env
  /** Checks every resource that a request names or that its response would reveal. */
  readonly authorizer: Authorizer
  /** The active configs, some of which can change at runtime. */
  readonly config: BrokerConfigs
  /** This node's Raft logs, and what it knows of leaders and peers. */
  readonly host: ReplicatedLogHost
  readonly controller: MetadataView
  /** Catches up on the metadata. Resolves with false if that fails, and quickly if there is no controller. */
  readonly metadataBarrier: () => Promise<boolean>
  readonly groups: GroupApi & GroupCoordinatorControl & Pick<GroupCoordinator, 'coordinatedGroups'>
  readonly transactions: TransactionCoordinator
  readonly cluster: ClusterView
  readonly loggers: BrokerLoggers
  readonly partitions: Partitions
  readonly keyIndexes: KeyIndexes
  readonly deadlines: RequestDeadlineTimer
  /** The timeouts of fetches that wait for data, after which they return what they have. */
  readonly longPolls: RequestDeadlineTimer
  /** Delivers records to share groups (KIP-932). */
  readonly share: ShareManager
  /** The built-in schema registry. */
  readonly registry: RegistryService
  /** Delivers scheduled records to their target topics when they are due. */
  readonly scheduler: ScheduleService
  readonly largeBatches: LargeBatches
  /** Checks the ids of jobs and webhook deliveries. */
  readonly deduplication: DeduplicationService
  readonly deletableJobs: FinishedJobsSource
  readonly fetchSessions: FetchSessions
  readonly producerIds: ProducerIds
  readonly producerIdThrottle: ProducerIdThrottle
  /** Notes writes that were accepted without a controller, and warns if their topic turns out to have been deleted. */
  readonly unconfirmedWrites: UnconfirmedWrites
  /** Derives the HMACs of delegation tokens. */
  readonly tokenSecrets: TokenSecrets
  readonly traffic: TrafficMeter
}
