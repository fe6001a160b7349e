// Opens the metadata log and its controller, and starts the tasks that follow the metadata.

import { createDataLossAdmin } from '#node/admin/node-loss-admin.ts'
import type { NodeId } from '#foundation/base/brand.ts'
import type { RawConfigValues } from '#foundation/base/config/resolve.ts'
import type { FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Metrics } from '#foundation/base/metrics/registry.ts'
import type { Broker } from '#kafka/broker/broker.ts'
import { defineRpc } from '#log/peers/define-rpc.ts'
import { opaqueBody } from '#log/peers/rpc-bodies.ts'
import { VoterChangeDriver } from '#kafka/broker/voter-steps.ts'
import type { ControllerTransport } from '#kafka/controller/command-forwarder.ts'
import { Controller } from '#kafka/controller/controller.ts'
import { DataDirLevelWriter } from '#kafka/controller/directory-level.ts'
import { FeatureLevelUpgrader } from '#kafka/controller/feature-level-upgrader.ts'
import { MemberRemover } from '#kafka/controller/members/member-remover.ts'
import { METADATA_LOG_DIRECTORY, METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import { ExpiredTokenRemover } from '#kafka/controller/token-expiry.ts'
import type { Env } from '#foundation/env/env.ts'
import { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'
import type { MultiRaft } from '#log/replication/multiraft.ts'
import type { Store } from '#log/storage/store.ts'
import type { AdminHttp } from '../admin/admin-http.ts'
import type { CleanupStack } from '../cleanup-stack.ts'
import { catchUpAndMigrate } from './migrate-metadata.ts'
import { METADATA_LOG_CONFIG, type NodeReplication, describeControllerQuorumWait } from '../replication/replication.ts'
import { declareRollbackMetrics } from '../rollbacks/rollback-report.ts'

/** References that are filled in during startup, for components that are created before their dependencies. */
export interface LateBoundComponents {
  metadata?: MetadataView
  http?: AdminHttp
  /** Resolves once the broker's partitions are open. */
  readonly broker: PromiseWithResolvers<Broker>
}

/**
 * Opens the metadata log and its controller, and replays the metadata at least as far as this node had before it
 * stopped.
 */
export async function openMetadata(
  parts: NodeReplication & {
    readonly env: Env
    readonly nodeId: NodeId
    readonly store: Store
    readonly metrics: Metrics
    readonly staticConfigs: RawConfigValues
    readonly levels: FeatureLevelRange
    readonly closing: CleanupStack
    readonly http: AdminHttp
  },
  known: LateBoundComponents,
) {
  const { env, nodeId, store, metrics, staticConfigs, levels, closing, http } = parts
  const { node, voters, clusterId: formed, isCluster, unlessRemoved } = parts
  http.waitsForNodes(() => describeControllerQuorumWait(node.cluster))
  // Declare the rollback metrics now, because a node that has diverged after a rollback never gets past the wait for a
  // controller.
  declareRollbackMetrics(metrics, env.clock, parts.histories, node.cluster)
  const host = new RaftLogHost({ node, host: env.host, metrics })
  closing.add('logs', () => host.close())
  const log = await host.open({
    id: METADATA_LOG_ID,
    directory: METADATA_LOG_DIRECTORY,
    config: METADATA_LOG_CONFIG,
    voters,
    ...(formed === undefined ? {} : { clusterId: formed }),
  })
  const losses = createDataLossAdmin({
    ...parts,
    log: env.log,
    clock: env.clock,
    metadata: () => known.metadata,
    // An orphan is a hanging transaction, which is open in a partition but unknown to every coordinator.
    checkOrphans: () => void known.broker.promise.then((broker) => broker.transactions.checkOrphans()),
  })
  await http.serveLossApi(losses)
  const controller = await unlessRemoved(
    Controller.open({
      log,
      nodeId,
      env,
      staticConfigs,
      levels,
      ...(isCluster ? { members: voters } : {}),
      isUp: (peer) => node.cluster.takesReplicas(peer),
      isDemoted: (peer) => node.cluster.isDemoted(peer),
      buildOf: (peer) => node.cluster.buildOf(peer),
      ...(formed === undefined ? {} : { clusterId: formed }),
    }),
  )
  if (isCluster) controller.connect(controllerLink(node))
  closing.add('controller', () => controller.close())
  known.metadata = controller
  const steps = new VoterChangeDriver({ env, node, controller })
  closing.add('voter steps', () => steps.close())
  parts.followMetadata(controller)
  // Startup begins from a metadata snapshot, which may contain topics that this node has already deleted. Catch up
  // first, so that their logs are not recreated (law R7 in docs/laws.md).
  await catchUpAndMigrate(parts, controller)
  followLevel({ env, nodeId, node, store, controller, closing })
  node.isr.setLagMax(controller.brokerConfigs()['replica.lag.time.max.ms'])
  http.notReady(() => 'it is opening its partitions')
  return { host, log, losses, controller }
}

/** Starts the tasks that follow the metadata. */
function followLevel(parts: {
  readonly env: Env
  readonly nodeId: NodeId
  readonly node: MultiRaft
  readonly store: Store
  readonly controller: MetadataView
  readonly closing: CleanupStack
}): void {
  const { node, closing } = parts
  const directory = new DataDirLevelWriter(parts)
  closing.add('level of the directory', () => directory.close())
  const rise = new FeatureLevelUpgrader({ ...parts, buildOf: (peer) => node.cluster.buildOf(peer) })
  closing.add('level of the cluster', () => rise.close())
  const remover = new MemberRemover(parts)
  closing.add('removal of members', () => remover.close())
  const expiry = new ExpiredTokenRemover(parts)
  closing.add('expiry of tokens', () => expiry.close())
}

const CONTROLLER_CALL_MS_MAX = 15_000

/** The RPC that forwards a command to the active controller. The controller encodes and validates the bodies itself. */
export const CONTROLLER_RPC = defineRpc({ name: 'CONTROLLER', request: opaqueBody, response: opaqueBody })

function controllerLink(node: MultiRaft): ControllerTransport {
  const { calls } = node.cluster
  return {
    isUp: (peer) => node.cluster.isUp(peer),
    buildOf: (peer) => node.cluster.buildOf(peer),
    call: (to, body) => CONTROLLER_RPC.call(calls, to, body, CONTROLLER_CALL_MS_MAX),
    onCall: (handler) => CONTROLLER_RPC.serve(calls, (body, from) => handler(from, body)),
  }
}
