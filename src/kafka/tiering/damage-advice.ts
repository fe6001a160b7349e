// Says what to do about a partition's damaged objects. It is the only place that advises a trim, and does so only for
// records whose objects the store has reported as gone, in a bucket that this cluster holds, with nothing intact before
// them. For a state that may pass, it says what is awaited.

import type { LogId } from '#foundation/base/brand.ts'
import type { TierState } from '#foundation/base/features/tier-state.ts'
import type { ObjectStore } from '#foundation/objects/object-store.ts'
import { objectsOfPartition } from './clean/orphans.ts'
import type { DamagedObject } from './damage-check.ts'
import type { FenceStatus } from './fence/bucket-fence.ts'
import { firstOffsetOfRecordsObject, isManifest, isManifestPage } from './object-names.ts'

export interface DamageAdvice {
  readonly topic: string
  readonly partition: number
  /** True if the damage may end without a change of the bucket. */
  readonly isPending: boolean
  readonly text: string
}

export interface DamagedPartition {
  readonly log: LogId
  readonly topic: string
  readonly partition: number
  readonly state: TierState
  /** In offset order. */
  readonly objects: readonly DamagedObject[]
  readonly fence: FenceStatus
  readonly replicas: readonly number[]
  /** Undefined if this node has no replica. */
  readonly local: { readonly logStart: number; readonly localStart: number } | undefined
  /** How long a leader waits before it replaces a missing manifest. */
  readonly replacementMs: number
}

const RESTORE = "restore the objects from the bucket's versions, or the topic from a backup"

/** Throws ObjectStoreError. */
export async function adviceOn(store: Pick<ObjectStore, 'list'>, damage: DamagedPartition): Promise<DamageAdvice> {
  const { topic, partition } = damage
  const awaited = await awaitedRepairOf(store, damage)
  const text = awaited === undefined ? remedyOf(damage) : `Delete nothing. ${awaited}`
  return { topic, partition, isPending: awaited !== undefined, text }
}

async function awaitedRepairOf(
  store: Pick<ObjectStore, 'list'>,
  damage: DamagedPartition,
): Promise<string | undefined> {
  const { objects, fence, local, replicas, replacementMs } = damage
  if (fence.state === 'fenced') return 'Nothing is repaired while the cluster is fenced. Check again after a claim.'
  if (fence.state === 'waiting')
    return 'Nothing is repaired until the bucket lease is renewed. Check again in 90 seconds.'
  const [list] = objects.filter(({ name, problem }) => problem === 'is missing' && !isSegmentObject(name))
  const otherwise = `If it is still missing then, ${RESTORE}.`
  if (list !== undefined && (await hasTraces(store, damage.log, list))) {
    const what = 'Only a list of segments is known to be missing'
    if (isManifestPage(list.name)) {
      return (
        `${what}. A check on a node with a replica (${replicas.join(', ')}) writes it again from them. ` +
        `Check again in a minute. ${otherwise}`
      )
    }
    const minutes = Math.ceil(replacementMs / 60_000) + 1
    return (
      `${what}, as is usual after a rollback. The leader replaces it within ${minutes} minutes of noticing, ` +
      `which it does at its start, in a check on its node, and in its automatic check. ${otherwise}`
    )
  }
  if (local === undefined)
    return `Run the check on the nodes that have a replica (${replicas.join(', ')}): their disks may have the records.`
  if (list === undefined && objects.every(({ name, from }) => isSegmentObject(name) && from >= local.localStart)) {
    return "This node has the records on disk, and is uploading them again. Check again in a minute; the node's log names any failure."
  }
  return undefined
}

function remedyOf({ topic, partition, objects, state, local, replicas }: DamagedPartition): string {
  const { logStart, localStart } = local!
  const restore = `Make sure that chronik.object.store names the right bucket. Then ${RESTORE}.`
  // A missing index says nothing about the records, and an object of the wrong size may still have most of them.
  const lost = objects.filter(({ name, problem, from }) => {
    const isGone = problem === 'is missing' && !name.endsWith('.extras')
    return isGone && from < localStart
  })
  const [first] = lost
  if (first === undefined) return `The records may be intact, so delete none. ${restore}`
  let end = first.to
  for (const { from, to } of lost) if (from <= end) end = Math.max(end, to)
  end = Math.min(end, localStart)
  const start = Math.max(logStart, state.start)
  if (end <= start) return `No readable record is affected, so delete none. ${restore}`
  if (first.from > start) {
    return (
      `${restore} Until then, move stuck consumers to offset ${end}. ` +
      `A trim would also remove offsets ${start} to ${first.from - 1}, which are not lost.`
    )
  }
  const others =
    replicas.length > 1 ? `, and a check on each replica's node (${replicas.join(', ')}) brings nothing back` : ''
  return (
    `${restore} If neither is possible${others}, the records below offset ${end} are lost: ` +
    `"chronik topic trim ${topic} --partition ${partition} --before offset:${end}" gives them up.`
  )
}

const isSegmentObject = (name: string): boolean => !isManifest(name) && !isManifestPage(name)

/** Whether the folder has anything from which the missing list may be made again. */
async function hasTraces(store: Pick<ObjectStore, 'list'>, log: LogId, list: DamagedObject): Promise<boolean> {
  const isTrace = (name: string): boolean => {
    const from = firstOffsetOfRecordsObject(name)
    if (isManifest(list.name)) return isManifest(name) || (from !== undefined && from < list.to)
    return from !== undefined && from >= list.from && from < list.to
  }
  for await (const objects of objectsOfPartition(store, log)) if (objects.some(({ name }) => isTrace(name))) return true
  return false
}
