// `chronik start --shards`: decides how many shards run, and starts their supervisor.

import type { Env } from '#foundation/env/env.ts'
import { startLinked } from '#foundation/env/node/processes/linked-process.ts'
import { availableResources, type Resources } from '#foundation/env/node/host/resources.ts'
import type { RunningNode, StartCliContext } from '../commands/start.ts'
import type { SystemdNotifier } from '../start/supervisor-notifications.ts'
import type { NodeOptions } from '../options/start.ts'
import { autoCountOf } from './auto-count.ts'
import { checkCountCoversStoredShards, passRollbackToShards, readStoredShards } from './directories.ts'
import { toShardedMachineOptions } from './layout.ts'
import { type ShardStartupPlan, ShardSupervisor } from './supervisor.ts'

const SECRET_BYTES = 32

/** Returns undefined for a single shard, which needs no supervisor. Throws Failure, DiskError or StoreError. */
export async function planShardStartup(
  flags: NodeOptions,
  { disk, random }: Pick<Env, 'disk' | 'random'>,
  { say, container, isUnderSystemd }: Pick<StartCliContext, 'say' | 'container' | 'isUnderSystemd'>,
  resources: () => Resources = availableResources,
): Promise<ShardStartupPlan | undefined> {
  const { shards = 1, dataDir } = flags
  const stored = await readStoredShards(disk, dataDir)
  const auto = shards === 'auto' ? autoCountOf(flags, stored, resources()) : undefined
  const count = auto?.count ?? Number(shards)
  if (auto?.notice !== undefined) say(auto.notice)
  checkCountCoversStoredShards(stored, count, dataDir)
  // If an operator has marked the data directory as an older copy, that also holds for the shards inside it.
  await passRollbackToShards(disk, dataDir, stored)
  if (count === 1) return undefined
  const secret = Buffer.from(random.bytes(SECRET_BYTES)).toString('base64')
  const options = toShardedMachineOptions(flags, { count, stored, secret })
  return {
    options,
    count,
    isAuto: auto !== undefined,
    membersMax: auto?.membersMax,
    nodeIds: stored.nodeIds,
    container,
    isUnderSystemd,
  }
}

/** Resolves when all shards serve. `signs` reports their readiness and shutdown to systemd. Fails with Failure. */
export async function startShardSupervisor(
  plan: ShardStartupPlan,
  env: Env,
  signs?: SystemdNotifier,
): Promise<RunningNode> {
  const supervisor = new ShardSupervisor(
    { env, spawn: (index, events) => startLinked(['start', '--as-shard', String(index)], events) },
    plan,
  )
  signs?.follow(() => supervisor.readiness())
  const shards = await supervisor.started
  if (plan.nodeIds.size > 0 && shards.length > plan.nodeIds.size) {
    env.log.info('the new shards are empty; "chronik cluster balance --execute" moves partitions to them')
  }
  return {
    ...shards[0]!,
    shards,
    leave: () => supervisor.leave(signs?.stoppingAfter),
    countReplicas: () => supervisor.countReplicas(),
    stop: () => supervisor.stop(),
    stopFailure: () => supervisor.stopFailure(),
  }
}
