// The context of API handlers: the node's own view of the cluster, and a Kafka client to reach any node.

import type { Cluster } from '#clients/client/cluster.ts'
import type { Producer } from '#clients/client/producer/producer.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { Timers } from '#foundation/env/env.ts'
import type { Limiter } from '#foundation/env/limiter.ts'
import type { NetAddress } from '#foundation/env/network.ts'
import { ApiError } from '../errors.ts'
import type { ChaosReports } from '../chaos-reports.ts'
import type { ClusterAdmin } from '../cluster-admin.ts'
import type { IcebergTables } from '../iceberg/iceberg-tables.ts'
import type { LinkedTopics } from '../linked-topics.ts'
import type { DataLossAdmin } from '../loss-admin.ts'
import type { HttpQueues } from '../queues/http-queues.ts'
import type { ClusterScrub } from '../scrub/cluster-scrub.ts'
import type { SqlService } from '../sql/sql-service.ts'
import type { Tails } from '../tail/tails.ts'
import type { ClusterTraffic } from '../traffic/cluster-traffic.ts'
import type { TierAdmin } from '#kafka/tiering/tier-admin.ts'
import type { RegistryService } from '#kafka/schema-registry/registry-service.ts'
import type { Requester } from '#foundation/security/acls/authorizer.ts'
import type { ClusterMonitor } from '../watch/cluster-monitor.ts'
import type { ClusterEventStream } from '../watch/feed.ts'
import type { OperationResponse, IsAuthorized, Operation, OperationInput, CallerIdentity } from './operation.ts'
import type { EncodedJson } from './json.ts'
import type { PageCache } from './page-cache.ts'
import type { QuotaMeter } from './quota-meter.ts'
import type { TurnLookups } from './turn-lookups.ts'
import type { CommandCaller } from '#kafka/controller/command-caller.ts'

export interface ApiContext {
  readonly admin: ClusterAdmin
  /** The metadata, and a method for every controller command. */
  readonly controller: MetadataView
  /**
   * Lists and accepts data loss. Available during startup, because unaccepted data loss may keep the node from
   * starting.
   */
  readonly losses: DataLossAdmin
  readonly timers: Timers
  /** Whether the node has begun to close since the request arrived. Absent only in tests. */
  readonly isClosing?: () => boolean
  /** Starts and reports on scrubs, which reread the nodes' files to find corruption. */
  readonly scrub: Pick<ClusterScrub, 'ask'>
  /**
   * Checks the tiered storage bucket, or takes it over from another copy of the cluster. Undefined if no object store
   * is configured.
   */
  readonly cleaner: Pick<TierAdmin, 'check' | 'claim'> | undefined
  readonly kafka: LocalKafkaClient
  /** Absent only in tests. */
  readonly registry?: Pick<RegistryService, 'resolve' | 'decode' | 'load' | 'plainJsonProblem'>
  /** Present in a context that the requests of one caller share. */
  readonly lookups?: TurnLookups
  /** The topics that `chronik link` copies from another cluster. */
  readonly links: Pick<LinkedTopics, 'names' | 'status' | 'problems' | 'hasReport'>
  readonly iceberg: IcebergTables
  /** Collects statistics and events from all nodes. */
  readonly watch: ClusterMonitor
  readonly feed: ClusterEventStream
  readonly traffic: Pick<ClusterTraffic, 'rank' | 'ofCaller'>
  /** The stored reports of `chronik chaos`, the fault injection test. */
  readonly reports: ChaosReports
  /**
   * Limits concurrent requests that scan records or list transactional ids, because each may hold tens of megabytes.
   */
  readonly scans: Limiter
  /** The batches that pages of records have left for their next pages. */
  readonly pageCache: Pick<PageCache, 'take' | 'put'>
  /** Lets HTTP callers consume from share groups. Loads its code on first use. */
  readonly queues: () => Promise<Pick<HttpQueues, 'receive' | 'acknowledge' | 'share' | 'jobWaits'>>
  /** The streams of topics' records. */
  readonly tails: () => Pick<Tails, 'open'>
  /** Loads the query code on first use. */
  readonly sql: () => Promise<Pick<SqlService, 'run'>>
  /**
   * The context of one request, whose Kafka client has the requester's ACLs. With `caller`, its changes of the metadata
   * fail once that caller is revoked or deleted. Call `close` when the request is done. Absent while the node has no
   * controller.
   */
  readonly onBehalfOf?: (
    requester: Requester,
    caller: CommandCaller | undefined,
  ) => { readonly context: ApiContext; close(): void }
}

/** Runs `scan` once `scans` has a free slot. */
export function withScanConcurrencyLimit<T>({ scans }: ApiContext, scan: () => Promise<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    scans.run(
      () =>
        void scan()
          .then(resolve, reject)
          .finally(() => scans.release()),
    )
  })
}

/**
 * Call it before concluding that something does not exist, because another node may just have created it. Throws
 * ApiError.
 */
export async function catchUpMetadata({ controller }: ApiContext): Promise<void> {
  if ((await controller.catchUp()).errorCode === 0) return
  throw new ApiError('NOT_READY', "this node's metadata may be stale; ask another node")
}

/** Call it after a report on the cluster, because a node that has closed meanwhile sees every leader as missing. */
export function refuseIfClosing({ isClosing }: ApiContext): void {
  if (isClosing?.() === true) throw new ApiError('NOT_READY', 'the node is stopping; ask another node')
}

/**
 * One handler for each operation of a table. Handlers throw ApiError or Kafka client errors. `may` checks the caller's
 * ACLs, `visit` is the caller's login, and `meter` charges the caller's quotas.
 */
export type Handlers<Table extends Readonly<Record<string, Operation>>> = {
  readonly [Name in keyof Table]: (
    input: OperationInput<Table[Name]>,
    context: ApiContext,
    may: IsAuthorized,
    visit: CallerIdentity,
    meter: QuotaMeter,
    /** Absent only in tests. */
    requester?: Requester,
  ) => OperationResponse<Table[Name]> | Promise<HandlerResult<Table[Name]>>
}

type HandlerResult<O extends Operation> =
  | OperationResponse<O>
  | (O extends { quota: 'fetch' } ? EncodedJson<OperationResponse<O>> : never)

/**
 * The context of a node that is still starting. Using anything but `losses` and `timers` throws `NOT_READY` with the
 * reason.
 */
export function startupApiContext(there: Pick<ApiContext, 'losses' | 'timers'>, reason: () => string): ApiContext {
  const refuse = (): never => {
    throw new ApiError('NOT_READY', `the node does not know its cluster yet: ${reason()}`)
  }
  const { losses, timers } = there
  return {
    losses,
    timers,
    sql: refuse,
    queues: refuse,
    tails: refuse,
    get admin() {
      return refuse()
    },
    get controller() {
      return refuse()
    },
    get scrub() {
      return refuse()
    },
    get cleaner() {
      return refuse()
    },
    get kafka() {
      return refuse()
    },
    get registry() {
      return refuse()
    },
    get links() {
      return refuse()
    },
    get iceberg() {
      return refuse()
    },
    get watch() {
      return refuse()
    },
    get feed() {
      return refuse()
    },
    get traffic() {
      return refuse()
    },
    get reports() {
      return refuse()
    },
    get scans() {
      return refuse()
    },
    get pageCache() {
      return refuse()
    },
  }
}

/** A client of the cluster's brokers (law R19 in docs/laws.md). */
export interface LocalKafkaClient {
  /** The brokers authorize its requests with the caller's ACLs. In a context without a caller, it is `readOnly`. */
  readonly cluster: Cluster
  /** Produces with the caller's ACLs. */
  readonly producer: Pick<Producer, 'send' | 'sendAll'>
  /** May describe and read everything, so the handler must remove from its results what the caller may not see. */
  readonly readOnly: Cluster
  /** Returns undefined if the node is down or unknown. */
  addressOf(nodeId: number): NetAddress | undefined
}
