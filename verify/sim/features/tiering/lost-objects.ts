// Checks the nodes' search for lost objects: it reports nothing under any fault, and finds an object that is taken away at the end.

import { isDeepStrictEqual } from 'node:util'
import type { TieringInvariantChecker } from '../../invariants/tiered-storage.ts'
import type { World } from '../../world/world.ts'

const POLL_MS = 250
/** A request that was sent during the faults may have to time out first. */
const NOTICE_MS_MAX = 120_000

/** What the running nodes report as damaged. */
function alarms({ cluster }: World): string[] {
  return cluster.nodes.flatMap(({ id, admin }) => {
    const damaged = admin?.view().nodes.find(({ nodeId }) => nodeId === id)?.bucket?.damaged ?? []
    return damaged.map(
      ({ topic, partition, from, to }) => `node ${id} reports ${topic}-${partition} from ${from} to ${to}`,
    )
  })
}

export function requireNoAlarm(world: World): void {
  for (const text of alarms(world)) world.report({ name: 'bucket-false-alarm', where: 'the bucket', text })
}

const isChecked = ({ plan, cluster }: World): boolean =>
  plan.tiering?.bounds.checkMs !== undefined && !cluster.nodes.some((node) => node.runsRelease)

/** Takes a manifest or a page away. Its segments must be listed again, with the same offsets and timestamps. */
export async function requireListRestored(world: World, tiers: TieringInvariantChecker): Promise<void> {
  const lists = tiers.lists()
  if (!isChecked(world) || lists.length === 0 || world.problems.length > 0) return
  const { key, log, segments } = world.simulation.chance.split('lost list').pick(lists)
  const { objects } = world.store.server
  tiers.takeAway(key)
  world.note(`fault: ${key} vanishes`)
  const isOver = (): boolean => objects.has(key) || !tiers.lists().some((list) => list.key === key)
  const hidden = { name: 'bucket-list-not-restored', where: log, text: key } as const
  if (!(await world.stage(world.until(isOver, POLL_MS), () => hidden, NOTICE_MS_MAX))) return
  const before = new Map(segments.map((segment) => [segment.records, segment]))
  for (const segment of tiers.listedSegments(log)) {
    if (isDeepStrictEqual(before.get(segment.records) ?? segment, segment)) continue
    world.report({ ...hidden, text: `${JSON.stringify(segment)} was ${JSON.stringify(before.get(segment.records))}` })
  }
}

export async function requireLossNoticed(world: World, tiers: TieringInvariantChecker): Promise<void> {
  const keys = tiers.newestKeys()
  if (!isChecked(world) || keys.length === 0 || world.problems.length > 0) return
  const key = world.simulation.chance.split('lost object').pick(keys)
  const { objects } = world.store.server
  const object = objects.get(key)!
  tiers.takeAway(key)
  world.note(`fault: ${key} vanishes`)
  const isOver = (): boolean => alarms(world).length > 0 || objects.has(key) || !tiers.newestKeys().includes(key)
  const unnoticed = { name: 'bucket-loss-unnoticed', where: 'the bucket', text: key } as const
  if (!(await world.stage(world.until(isOver, POLL_MS), () => unnoticed, NOTICE_MS_MAX))) return
  objects.set(key, object)
  const lasting = { name: 'bucket-false-alarm', where: 'the bucket', text: `${key} is back` } as const
  await world.stage(
    world.until(() => alarms(world).length === 0, POLL_MS),
    () => lasting,
    NOTICE_MS_MAX,
  )
}
