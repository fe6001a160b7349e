// How a seed ends: with a promotion, a failover, or a source whose log no longer continues the copy.

import { LinkPhase } from '../../../../src/base/topic-link.ts'
import { createTopic, deleteTopic } from '../../../../src/client/admin/topics.ts'
import type { SimHost } from '../../../../src/env/sim/sim-host.ts'
import { describeLinks } from '../../../../src/link/link-state.ts'
import { type PromoteOptions, type Promotion, PromotionRefused } from '../../../../src/link/link-types.ts'
import { failover, promote } from '../../../../src/link/promotion.ts'
import { commitAt, dumpLog } from '../../../../src/server/testing/linked.ts'
import { checkFailedOver, checkSharedProducerId, findDifference, isPrefix, nameOf } from './checks.ts'
import type { LinkPlan } from './plan.ts'
import { GROUP, PLAIN, type Workload } from './workload.ts'
import { isExpected, type LinkWorld } from './pair.ts'

type Ending = (world: LinkWorld, workload: Workload) => Promise<void>

/** Longer than a lease, and than the wait for a stale leader. */
const SETTLE_SECONDS = 45

export const ENDING_RUNS: Readonly<Record<LinkPlan['ending'], Ending>> = {
  async promote(world, workload) {
    await expectRefusal(world, () => workload.write(PLAIN))
    await workload.stop()
    await untilEqual(world)
    if (world.chance.chance(0.5)) world.restartLink(world.chance.pick([600, Infinity]))
    await workload.write(PLAIN)
    await commitAt(world.from, GROUP, PLAIN, world.chance.below(3))
    await runUntilDone(world, promote, 40)
    // A link that is still running must change nothing.
    await world.sleep(1_500)
    const difference = await findDifference(world)
    if (difference !== undefined) world.report('copy-differs', 'after the promotion', difference)
    await checkSharedProducerId(world)
  },

  async failover(world, workload) {
    while (!(await describeLinks(world.to)).some(({ name }) => name === PLAIN.topic)) await world.sleep(500)
    const { promoted, alreadyPromoted, aborted } = await runUntilDone(world, failover, 10)
    world.coverage['transactions aborted by failover'] += aborted.length
    await world.sleep(1_500)
    await workload.stop()
    const names = new Set([...promoted, ...alreadyPromoted].map(({ name }) => name))
    for (const { name: topic, partitions } of await describeLinks(world.to)) {
      if (!names.has(topic)) continue
      for (const state of partitions.values()) await checkFailedOver(world, { topic, partition: state.index }, state)
    }
    await checkSharedProducerId(world)
  },

  async truncate(world, workload) {
    await workload.stop()
    await untilEqual(world)
    const putBack = copyDisk(world, world.source.host(1))
    await replaceHistory(world, workload, async () => {
      world.source.kill(1)
      putBack()
      await world.untilServing()
    })
  },

  async recreate(world, workload) {
    await workload.stop()
    await untilEqual(world)
    await replaceHistory(world, workload, async () => {
      await deleteTopic(world.from, PLAIN.topic)
      await createTopic(world.from, { name: PLAIN.topic, partitions: 1 })
      await world.sleep(1_200)
    })
  },
}

async function untilEqual(world: LinkWorld): Promise<void> {
  let difference: string | undefined
  for (let seconds = 0; seconds < SETTLE_SECONDS; seconds += 2) {
    await world.sleep(2_000)
    difference = await findDifference(world)
    if (difference === undefined) return
  }
  world.report('copy-differs', 'while linked', difference!)
}

async function expectRefusal(world: LinkWorld, beforeRelease = () => Promise.resolve()): Promise<void> {
  const options = world.process(Infinity, () => undefined)
  try {
    await promote({ ...options, beforeRelease, quietMs: 0, includesTopic: (name) => name === PLAIN.topic })
    world.report('copy-differs', nameOf(PLAIN), 'it was promoted although the source has other records')
  } catch (error) {
    if (!isExpected(error)) throw error
    if (error instanceof PromotionRefused) world.coverage['promotions refused'] += 1
  }
  options.host.kill()
}

/** Repeats the command as an operator would. In the first runs, it or a node dies at one of its first `steps` requests. */
async function runUntilDone(
  world: LinkWorld,
  command: (options: PromoteOptions) => Promise<Promotion>,
  steps: number,
): Promise<Promotion> {
  const { chance, coverage } = world
  for (let strikes = chance.between(0, 4); ; strikes--) {
    const killed = Promise.withResolvers<string>()
    const options = world.process(strikes > 0 ? chance.between(1, steps) : Infinity, () => {
      if (chance.chance(0.4)) return world.crash(chance.pick([world.source, world.destination]), chance.below(2_000))
      coverage['promotions killed'] += 1
      killed.resolve('killed')
    })
    const outcome = await Promise.race([command(options), killed.promise]).catch((error: unknown) => {
      if (!isExpected(error)) throw error
      return error instanceof PromotionRefused ? JSON.stringify(error.obstacles) : String(error)
    })
    options.host.kill()
    world.note(`${command.name}: ${typeof outcome === 'string' ? outcome : 'done'}`)
    await world.untilServing()
    if (typeof outcome !== 'string') return outcome
    if ((await describeLinks(world.to)).some(({ phase }) => phase === LinkPhase.promoting))
      coverage['promotions resumed'] += 1
  }
}

/** The source loses records that were copied, and gets others. The partition must stop, and keep exactly what it had. */
async function replaceHistory(world: LinkWorld, workload: Workload, lose: () => Promise<void>): Promise<void> {
  const { from, to, chance } = world
  await workload.write(PLAIN, 2)
  const original = await dumpLog(from, PLAIN)
  while ((await dumpLog(to, PLAIN)).end < original.end) await world.sleep(50)
  const isLinkDown = chance.chance(0.7)
  if (isLinkDown) world.restartLink(Infinity)
  await lose()
  // The new batches end where the old ones did, so offsets alone reveal nothing.
  const missing = original.end - (await dumpLog(from, PLAIN)).end
  for (const count of [missing, 1].slice(0, chance.pick([0, 1, 2, 2, 2]))) await workload.write(PLAIN, count)
  if (chance.chance(0.5)) await expectRefusal(world)
  if (isLinkDown) world.restartLink(0)
  let stopped: string | null | undefined
  for (let seconds = 0; seconds < SETTLE_SECONDS && stopped?.includes('Nothing was deleted') !== true; seconds++) {
    await world.sleep(1_000)
    stopped = (await describeLinks(to)).find(({ name }) => name === PLAIN.topic)?.partitions.get(0)?.stopped
  }
  world.note(`stopped: ${stopped}`)
  if (typeof stopped === 'string') world.coverage['partitions stopped'] += 1
  else world.report('divergence-missed', nameOf(PLAIN), 'the partition did not stop')
  world.restartLink(0)
  await world.sleep(1_500)
  const copy = await dumpLog(to, PLAIN)
  if (copy.start > 0 || !isPrefix(copy, original) || !isPrefix(original, copy)) {
    world.report('divergence-missed', nameOf(PLAIN), 'the copy has changed')
  }
}

/** Returns what replaces the host's disk by its present contents. */
function copyDisk(world: LinkWorld, host: SimHost): () => void {
  const contents = Array.from(host.files.files(), ({ path, file }) => {
    const bytes = new Uint8Array(file.bytes)
    file.read(bytes, 0)
    return { path, bytes }
  })
  return () => {
    host.wipe()
    const { files } = host
    for (const { path, bytes } of contents) {
      files.makeDirectory(path.slice(0, path.lastIndexOf('/')))
      const file = files.createFile(path, 'copy')
      file.write(bytes, 0)
      files.grew(file, bytes.length)
    }
    files.cutPower('keep', world.chance)
  }
}
