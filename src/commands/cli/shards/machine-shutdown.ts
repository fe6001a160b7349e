// Coordinates the controlled shutdown of a machine's shards. They take one shared position in the cluster's shutdown
// order, and no shard transfers leadership until all of them can stop safely. That position is the machine's turn. A
// shard's stage goes from NEEDED (the cluster can't yet do without it) to DONE.

import { machineShutdownPosition } from '#log/peers/stop-order.ts'
import { ShutdownStage } from '#node/server/host/shard.ts'
import type { ShardProcess } from './shard-process.ts'

const stageOf = (shards: readonly ShardProcess[]): ShutdownStage =>
  Math.min(ShutdownStage.DONE, ...shards.map(({ status }) => status.stopStage ?? ShutdownStage.NEEDED)) as ShutdownStage

export class MachineShutdown {
  readonly #done = Promise.withResolvers<void>()
  /** Resolves when all shards may stop. Each shard waits at most `chronik.stop.wait.ms`. */
  readonly done = this.#done.promise
  readonly #machine: number
  readonly #onWaiting: ((waitsFor: string) => void) | undefined
  #turn: number | undefined

  constructor(machine: number, onWaiting?: (waitsFor: string) => void) {
    this.#machine = machine
    this.#onWaiting = onWaiting
  }

  /** Advances the shutdown. Call it after every status change, with the shards that are up. */
  advance(shards: readonly ShardProcess[]): void {
    const waiting = shards.filter(({ status }) => status.stopStage !== ShutdownStage.DONE)
    if (waiting.length === 0) return this.#done.resolve()
    const turns = waiting.flatMap(({ status }) => status.stopTurn ?? [])
    if (turns.length === waiting.length) this.#turn ??= machineShutdownPosition(turns, this.#machine)
    for (const shard of waiting) {
      const stageOfOthers = stageOf(waiting.filter((other) => other !== shard))
      shard.send({ kind: 'leave', turn: this.#turn, stageOfOthers })
    }
    const needed = waiting.find(({ status }) => status.stopStage === ShutdownStage.NEEDED)
    if (needed?.status.stopWaitsFor !== undefined) this.#onWaiting?.(needed.status.stopWaitsFor)
  }
}
