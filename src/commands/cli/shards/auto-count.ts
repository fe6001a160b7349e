// Decides how many shards `--shards auto` runs (decision 0228).
//
// A machine's *share* of a cluster's node limit allows for max(3, founders) machines plus one replacement. Only a new
// machine, or one that joined beyond the lower limit, gets its share of the higher limit. Any other may have been sized
// under the lower one, and an upgrade must not add shards to it: they would listen on ports that nobody has opened, and
// take replicas that nobody has planned for.

import { resolveBrokerConfigs } from '#foundation/base/config/resolve.ts'
import { Failure } from '#foundation/base/failure.ts'
import type { Resources } from '#foundation/env/node/host/resources.ts'
import { MEMBERS_MAX, SHARDS_MAX, WATCHED_MEMBERS_MAX } from '#kafka/controller/members/member-image.ts'
import type { NodeOptions } from '../options/start.ts'
import { shardsNeeded, type StoredShards } from './directories.ts'
import { toShardedMachineOptions } from './layout.ts'

/** The memory that one shard needs: a node's default memory budgets plus its heap. */
const SHARD_MEMORY_BYTES = 768 * 2 ** 20
const MEMORY_CONFIG = 'chronik.memory.bytes'

const machineShareOf = (membersMax: number, { cluster }: Pick<NodeOptions, 'cluster'>): number =>
  Math.max(1, Math.floor(membersMax / (Math.max(3, cluster?.peers?.length ?? 1) + 1)))

export interface AutoCount {
  readonly count: number
  /** New shards join only while the cluster has fewer nodes, even if it may have more. */
  readonly membersMax: number
  /** What the operator should know about the count. */
  readonly notice: string | undefined
}

/** One shard for each core, as far as the memory and the machine's share allow. Never fewer than hold data. */
export function autoCountOf(flags: NodeOptions, stored: StoredShards, { cores, memoryBytes }: Resources): AutoCount {
  const fitting = Math.max(1, Math.floor(Math.min(cores, memoryBytes / SHARD_MEMORY_BYTES, SHARDS_MAX)))
  const lower = Math.min(fitting, machineShareOf(WATCHED_MEMBERS_MAX, flags))
  let higher = Math.min(fitting, machineShareOf(MEMBERS_MAX, flags))
  // Settings that suit the lower number must not be refused for the higher one.
  while (higher > lower && !settingsAllow(flags, stored, higher)) higher--
  const lostDirectories = flags.cluster?.lostDirectory?.split(',').length
  const isEmpty = stored.nodeIds.size === 0
  if (isEmpty && lostDirectories === undefined) return { count: higher, membersMax: MEMBERS_MAX, notice: undefined }
  const present = isEmpty ? Math.min(lostDirectories!, higher) : shardsNeeded(stored)
  const isLate = hasJoinedBeyondLowerLimit(stored)
  const count = Math.max(isLate ? higher : lower, present)
  // A machine beyond the lower share has not been sized by it, and may still be completing its first start. The shards of
  // a lost disk are members already.
  const membersMax = present > lower || isEmpty || isLate ? MEMBERS_MAX : WATCHED_MEMBERS_MAX
  return { count, membersMax, notice: noticeOf(count, higher, flags.dataDir) }
}

/** The cluster gives out ascending node ids. Such a machine lacks shards if its first start was interrupted. */
function hasJoinedBeyondLowerLimit({ file }: StoredShards): boolean {
  const earlier = file?.list.members.filter(({ nodeId }) => nodeId < (file.nodeId ?? 0)) ?? []
  return earlier.length >= WATCHED_MEMBERS_MAX
}

function noticeOf(count: number, forNewMachine: number, dataDir: string): string | undefined {
  if (count === forNewMachine) return undefined
  return count > forNewMachine
    ? `warning: --shards auto would run ${forNewMachine} here, but ${dataDir} holds ${count} shards, so all of them run`
    : `--shards auto runs at most ${count} shards on this existing machine; to use more of its cores, give --shards ${forNewMachine}`
}

function settingsAllow(flags: NodeOptions, stored: StoredShards, count: number): boolean {
  // With `--port-base`, the HTTP port follows the last shard's, and must not move if fewer can join than were planned.
  if (flags.isHttpDerived === true) return false
  const budget = flags.config[MEMORY_CONFIG]
  const staticBroker = new Map(budget === undefined ? [] : [[MEMORY_CONFIG, budget]])
  const budgetBytes = resolveBrokerConfigs({ staticBroker })[MEMORY_CONFIG]
  if (budgetBytes !== -1 && budgetBytes < count * SHARD_MEMORY_BYTES) return false
  try {
    toShardedMachineOptions(flags, { count, stored, secret: '' })
    return true
  } catch (error) {
    // Its ports collide. A failure that is not about the count is reported for the count that is chosen.
    if (error instanceof Failure) return false
    throw error
  }
}
