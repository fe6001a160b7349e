// This node's share coordinator, with one `ShareStatePartition` for each local replica of `__share_group_state`.

import { BoundLog } from '../../env/bound-log.ts'
import { ErrorCode } from '../../protocol/error-codes.ts'
import type { ReplicatedLog } from '../../replicated-log/replicated-log.ts'
import type { ShareCluster } from '../ports.ts'
import { bareStateResult, SHARE_STATE_RPC, type StateCommand, type StateCommandResult } from './state-commands.ts'
import { ShareStatePartition, type ShareStatePartitionOptions } from './state-partition.ts'
import type { StoredShareState } from './state-table.ts'

/** The limit of states plus state batches per RPC response, because a message may have at most a million array elements. */
const RESPONSE_WEIGHT_MAX = 100_000

export class ShareCoordinator {
  readonly #env: ShareStatePartitionOptions['env']
  readonly #cluster: ShareCluster
  readonly #onDeadLettersOwed: ShareStatePartitionOptions['onDeadLettersOwed']
  readonly #bounds: BoundLog
  readonly #shards = new Map<number, ShareStatePartition>()
  #closed = false

  constructor(
    env: ShareStatePartitionOptions['env'],
    cluster: ShareCluster,
    onDeadLettersOwed: ShareStatePartitionOptions['onDeadLettersOwed'],
  ) {
    this.#env = env
    this.#cluster = cluster
    this.#onDeadLettersOwed = onDeadLettersOwed
    this.#bounds = new BoundLog(env)
    SHARE_STATE_RPC.serve(cluster.calls, async ({ commands }) => ({
      results: withinOneResponse(await this.execute(commands)),
    }))
  }

  addPartition(index: number, log: ReplicatedLog): void {
    if (this.#closed || this.#shards.has(index)) return
    const hasRoom = (): boolean => this.#hasRoom()
    this.#shards.set(
      index,
      new ShareStatePartition({
        env: this.#env,
        cluster: this.#cluster,
        log,
        hasRoom,
        onDeadLettersOwed: this.#onDeadLettersOwed,
      }),
    )
  }

  removePartition(index: number): void {
    this.#shards.get(index)?.close()
    this.#shards.delete(index)
  }

  onTopicsDeleted(): void {
    for (const shard of this.#shards.values()) void shard.removeDeletedTopics()
  }

  close(): void {
    this.#closed = true
    for (const index of [...this.#shards.keys()]) this.removePartition(index)
  }

  *coordinated(): Iterable<StoredShareState> {
    for (const shard of this.#shards.values()) yield* shard.coordinated()
  }

  /** Returns one result per command. Commands for the same coordinator partition share an append. */
  async execute(commands: readonly StateCommand[]): Promise<StateCommandResult[]> {
    const results = commands.map(() => bareStateResult(ErrorCode.NOT_COORDINATOR))
    const byShard = Map.groupBy(commands.keys(), (i) => commands[i]!.shard)
    const executed = Array.from(byShard, async ([index, positions]) => {
      const ofShard = await this.#shards.get(index)?.execute(positions.map((i) => commands[i]!))
      ofShard?.forEach((result, i) => (results[positions[i]!] = result))
    })
    await Promise.all(executed)
    return results
  }

  #hasRoom(): boolean {
    const max = this.#cluster.brokerConfigs()['chronik.share.partitions.max']
    let count = 0
    for (const shard of this.#shards.values()) count += shard.size
    if (count >= max) this.#bounds.refused('a share partition', 'chronik.share.partitions.max', max)
    return count < max
  }
}

/** Replaces results that don't fit in the response with a retriable error. Commands that return states are safe to repeat. */
function withinOneResponse(results: readonly StateCommandResult[]): StateCommandResult[] {
  let weight = 0
  return results.map((result) => {
    if (weight >= RESPONSE_WEIGHT_MAX && result.states.length > 0) {
      return bareStateResult(ErrorCode.COORDINATOR_LOAD_IN_PROGRESS)
    }
    for (const { stateBatches } of result.states) weight += 1 + stateBatches.length
    return result
  })
}
