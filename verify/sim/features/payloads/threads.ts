// Payload threads that take virtual time. They are starved, run out of memory, or never finish a batch with `ENDLESS`.

import type { Env } from '#foundation/env/env.ts'
import { sleepFor } from '#foundation/env/retry.ts'
import type { PayloadJob } from '#kafka/schema-registry/payloads/jobs.ts'
import type { World } from '../../world/world.ts'

/** Stands for a value on which a pattern backtracks for ever. */
export const ENDLESS = '{"v":0,"endless":true}'

const isEndless = (job: PayloadJob): boolean =>
  job.job === 'check' && job.batches.some(({ bytes }) => Buffer.from(bytes).includes(ENDLESS))

export function withFaultyPayloadThreads(world: World, env: Env, nodeId: number): Env {
  const chance = world.simulation.chance.split(`payload threads ${nodeId} ${world.nowMs}`)
  const workers: Env['workers'] = {
    start(program, limits) {
      const thread = env.workers.start(program, limits)
      if (!program.workerModuleUrl.endsWith('/payloads/program.ts')) return thread
      let spinningSinceMs: number | undefined
      let checks = 0
      return {
        stop: () => thread.stop(),
        cpuMs: () => Promise.resolve(spinningSinceMs === undefined ? 0 : world.nowMs - spinningSinceMs),
        async run(request) {
          world.reach('payload check', nodeId)
          if (isEndless(request as PayloadJob)) {
            spinningSinceMs = world.nowMs
            return new Promise<never>(() => {})
          }
          // The heap fills with the garbage of many jobs.
          if (++checks > 40 && world.isFaulty && chance.chance(0.02)) {
            world.count('threads out of memory')
            return { kind: 'out-of-memory' }
          }
          const isStarved = world.isFaulty && chance.chance(0.02)
          if (isStarved) world.count('starved checks')
          await sleepFor(env.timers, isStarved ? chance.pick([100, 600, 2500]) : chance.between(1, 8))
          return thread.run(request)
        },
      }
    },
  }
  return { ...env, workers }
}
