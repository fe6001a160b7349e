// The first records of a cluster. It starts at the highest level of formats that all its founders know: they are there, or were a
// moment ago, since a cluster forms of no fewer.

import { highestCommon, Level, type LevelRange } from '../base/format-level.ts'
import type { Voter } from '../base/voter.ts'
import { RetryLoop, type RetryEnv } from '../env/retry.ts'
import type { BuildOf } from './levels.ts'
import type { BrokerImage } from './metadata/metadata-image.ts'
import type { MetadataRecord } from './metadata/metadata-records.ts'

/** How long founders may take to say which levels they know. One that has died since must not hold up the others. */
const FOUNDERS_MS_MAX = 2_000
const ASK_EVERY_MS = 10

/** Of the records in the metadata log. */
const METADATA_FEATURE = { type: 'feature', name: 'chronik.metadata', level: 1 } as const

export function firstRecords(clusterId: string, members: readonly Voter[], level: number): readonly MetadataRecord[] {
  return [
    ...(level > Level.FIRST ? [{ type: 'level', level } as const] : []),
    { type: 'cluster', clusterId },
    METADATA_FEATURE,
    ...members.map((member) => ({ type: 'broker', broker: unregistered(member) }) as const),
  ]
}

/** The lowest that this build knows where a founder does not say: it rises later, as everywhere. */
export async function foundersLevel(env: RetryEnv, { members, own, buildOf }: FoundersOptions): Promise<number> {
  const loop = new RetryLoop(env, { delay: ASK_EVERY_MS, attemptsMax: FOUNDERS_MS_MAX / ASK_EVERY_MS + 1 })
  do {
    const ranges = members.map(({ nodeId }) => buildOf(nodeId)?.levels)
    const known = ranges.filter((range) => range !== undefined)
    if (known.length === ranges.length) return highestCommon([own, ...known]) ?? own.min
  } while (await loop.again())
  return own.min
}

interface FoundersOptions {
  readonly members: readonly Voter[]
  readonly own: LevelRange
  readonly buildOf: BuildOf
}

/** A node of the cluster that has not said yet where clients find it. */
function unregistered({ nodeId, directoryId }: Voter): BrokerImage {
  return { nodeId, directoryId, rack: null, listeners: [], raft: null, http: null }
}
