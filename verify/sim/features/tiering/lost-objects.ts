// Checks the nodes' search for lost objects: it reports nothing under any fault, and finds an object that is taken away at the end.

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

export async function requireLossNoticed(world: World, tiers: TieringInvariantChecker): Promise<void> {
  const keys = tiers.newestKeys()
  const isChecked =
    world.plan.tiering?.bounds.checkMs !== undefined && !world.cluster.nodes.some((node) => node.runsRelease)
  if (!isChecked || keys.length === 0 || world.problems.length > 0) return
  const key = world.simulation.chance.split('lost object').pick(keys)
  const { objects } = world.store.server
  const object = objects.get(key)!
  // The bucket's own `delete` would report the loss as a node's fault.
  Map.prototype.delete.call(objects, key)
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
