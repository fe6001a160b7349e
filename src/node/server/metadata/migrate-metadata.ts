// Holds a starting node back until its metadata is current and at the oldest running feature level (decision 0247).

import { ACL_REACH } from '#foundation/base/features/acl-reach.ts'
import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { Controller } from '#kafka/controller/controller.ts'
import { activeFeatureLevelOf } from '#kafka/controller/metadata/metadata-image.ts'
import { isAclReachUnknown, isMigrationDue } from '#kafka/controller/migration.ts'
import { runningOldClusterProblem } from '../members/old-cluster-check.ts'
import { OptionsError } from '../options.ts'
import type { NodeReplication } from '../replication/replication.ts'
import { retryControllerCommand } from './registration.ts'

const RETRY_MS = 50
const REACH_WARNING =
  "the migration makes a topic's Deny ACLs cover its dead-letter and schedule topics, as in version 0.6.0; for the " +
  `access of version 0.5.0 and earlier, run "chronik cluster config set ${ACL_REACH}=direct"`

/** Every node runs this, and the active controller among them migrates. Fails with OptionsError. */
export async function catchUpAndMigrate(
  { env, node, isCluster, unlessRemoved }: NodeReplication & { readonly env: Env },
  controller: Controller,
): Promise<void> {
  for (;;) {
    // Only current metadata tells an old cluster from a node that is still replaying old records.
    if (isCluster) await retryControllerCommand('to catch up with', env, () => unlessRemoved(controller.catchUp()))
    const { image, knownLevels } = controller
    if (!isMigrationDue(image, knownLevels)) return
    const level = activeFeatureLevelOf(image)
    // These nodes would follow the migration, but go on replicating with nodes that lack its level. No `await` may
    // come between this check and `migrate`, so that a controller which they have elected never migrates.
    const { olderPeers } = node.cluster.admission
    if (olderPeers.length > 0) {
      throw new OptionsError(runningOldClusterProblem('the cluster', { level, olderPeers, knownLevels }))
    }
    await controller.migrate()
    if (isMigrationDue(controller.image, knownLevels)) {
      await sleepFor(env.timers, RETRY_MS)
      continue
    }
    env.log.info('the cluster was migrated', { event: 'node', from: level, level: knownLevels.min })
    if (isAclReachUnknown(image) && image.accessRules.size > 0) env.log.warn(REACH_WARNING, { event: 'node' })
  }
}
