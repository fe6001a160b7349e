// What a topic that is ordered by key (`chronik.share.ordering=key`) can't have. Compaction would remove exactly the
// records that must come first, and with further partitions a key's records would be in two of them.

import { isOrderedByKey, SHARE_ORDERING_CONFIG } from '#foundation/base/config/topic/ordering-configs.ts'
import type { TopicImage } from '../metadata/metadata-image.ts'
import type { TieringRules } from '../tiering-rules.ts'

const ORDERED = `${SHARE_ORDERING_CONFIG}=key`

/** Returns why the topic can't have these overrides, or undefined if it can. */
export function orderingConfigProblem(
  topic: Pick<TopicImage, 'isInternal'>,
  before: ReadonlyMap<string, string> | undefined,
  after: ReadonlyMap<string, string | null>,
  { inForce }: Pick<TieringRules, 'inForce'>,
): string | undefined {
  if (!isOrderedByKey(after)) return undefined
  if (topic.isInternal) return `${SHARE_ORDERING_CONFIG}: an internal topic can't be ordered by key`
  const others = [...after].flatMap(([name, text]) =>
    text === null || name === SHARE_ORDERING_CONFIG ? [] : [[name, text] as const],
  )
  // An ordered topic ignores a compacting default. That must not silently end the compaction of an existing topic.
  const isBeginning = before !== undefined && !isOrderedByKey(before)
  const policy = isBeginning ? inForce(new Map(others))['cleanup.policy'] : after.get('cleanup.policy')
  if (policy?.includes('compact') !== true) return undefined
  return `${ORDERED} needs cleanup.policy=delete, because compaction would remove a key's earlier records`
}

export function addedPartitionsProblem({ name, configs }: Pick<TopicImage, 'name' | 'configs'>): string | undefined {
  if (!isOrderedByKey(configs)) return undefined
  return (
    `Partitions can't be added to '${name}' while it has ${ORDERED}, because keys would move and lose their order. ` +
    'Stop its producers, wait until its share groups have no lag, and remove that config until the partitions are added.'
  )
}
