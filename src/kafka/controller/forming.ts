// The first metadata records of a new cluster. The cluster starts at the highest feature level that all its founders
// support.

import { highestCommonLevel, type FeatureLevelRange } from '#foundation/base/format-level.ts'
import type { Voter } from '#foundation/base/voter.ts'
import { RetryLoop, type RetryEnv } from '#foundation/env/retry.ts'
import type { NodeBuildLookup } from './levels.ts'
import type { BrokerImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'

/**
 * How long to wait for the founders to report their feature levels. A founder that has since died must not block the
 * others.
 */
const FOUNDERS_MS_MAX = 2_000
const ASK_EVERY_MS = 10

/** The format version of the metadata log's records. */
const METADATA_FEATURE = { type: 'feature', name: 'chronik.metadata', level: 1 } as const

export function bootstrapMetadataRecords(
  clusterId: string,
  members: readonly Voter[],
  level: number,
): readonly MetadataRecord[] {
  return [
    { type: 'level', level },
    { type: 'cluster', clusterId },
    METADATA_FEATURE,
    ...members.map((member) => ({ type: 'broker', broker: unregistered(member) }) as const),
  ]
}

/**
 * Returns the highest level common to all founders. If one does not report, returns this build's lowest, which is
 * raised later.
 */
export async function initialFeatureLevel(env: RetryEnv, { members, own, buildOf }: FoundersOptions): Promise<number> {
  const loop = new RetryLoop(env, { delay: ASK_EVERY_MS, attemptsMax: FOUNDERS_MS_MAX / ASK_EVERY_MS + 1 })
  do {
    const ranges = members.map(({ nodeId }) => buildOf(nodeId)?.levels)
    const known = ranges.filter((range) => range !== undefined)
    if (known.length === ranges.length) return highestCommonLevel([own, ...known]) ?? own.min
  } while (await loop.again())
  return own.min
}

interface FoundersOptions {
  readonly members: readonly Voter[]
  readonly own: FeatureLevelRange
  readonly buildOf: NodeBuildLookup
}

/** A broker entry for a founder that has not registered its listeners yet. */
function unregistered({ nodeId, directoryId }: Voter): BrokerImage {
  return { nodeId, directoryId, rack: null, listeners: [], raft: null, http: null }
}
