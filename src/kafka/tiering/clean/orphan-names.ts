// Recognizes a partition's objects in tiered storage by their names, so that the cleanup never deletes anything else.
// They are segments (`.log`), their indexes (`.extras`), and the lists of segments (`manifest` and `page`).

import { asLeaderEpoch, type LeaderEpoch } from '#foundation/base/brand.ts'
import { TOPICS_FOLDER, topicFolder } from '../object-names.ts'

/** Matches the names that `TierObjectNamer` generates. */
const NAME =
  /^topics\/([A-Za-z0-9_-]{22})\/(?:0|[1-9]\d*)\/(?:\d{20}|manifest|page)-(\d+)-[0-9a-f]{16}\.(?:log|extras|json)$/

export interface ParsedTierObjectName {
  readonly topicId: string
  /** The epoch of the leader that wrote the object. */
  readonly epoch: LeaderEpoch
}

/** Parses an object name. Returns undefined if Chronik did not generate it. */
export function parseTierObjectName(name: string): ParsedTierObjectName | undefined {
  const [, topicId, epoch] = NAME.exec(name) ?? []
  if (topicId === undefined || epoch === undefined) return undefined
  return { topicId, epoch: asLeaderEpoch(Number(epoch)) }
}

export function topicIdOfObject(name: string): string | undefined {
  const rest = name.startsWith(TOPICS_FOLDER) ? name.slice(TOPICS_FOLDER.length) : ''
  const end = rest.indexOf('/')
  return end > 0 ? rest.slice(0, end) : undefined
}

/** Returns a listing key that sorts after all names in the topic's folder, and before the next topic's. */
export const listKeyAfterTopic = (topicId: string): string => `${topicFolder(topicId).slice(0, -1)}0`
