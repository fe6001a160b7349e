// Which objects are a partition's, by their names: nothing else in a bucket is ever touched, whoever put it there.

import { asLeaderEpoch, type LeaderEpoch } from '../../base/brand.ts'
import { TOPICS_FOLDER, topicFolder } from '../object-names.ts'

/** As `NewObjectNames` makes them. */
const NAME =
  /^topics\/([A-Za-z0-9_-]{22})\/(?:0|[1-9]\d*)\/(?:\d{20}|manifest|page)-(\d+)-[0-9a-f]{16}\.(?:log|extras|json)$/

export interface MadeObject {
  readonly topicId: string
  /** Of the leader that wrote it. */
  readonly epoch: LeaderEpoch
}

/** Undefined: it is none of ours. */
export function madeObject(name: string): MadeObject | undefined {
  const [, topicId, epoch] = NAME.exec(name) ?? []
  if (topicId === undefined || epoch === undefined) return undefined
  return { topicId, epoch: asLeaderEpoch(Number(epoch)) }
}

/** The topic whose folder a name is in; undefined: it is in none. */
export function folderTopic(name: string): string | undefined {
  const rest = name.startsWith(TOPICS_FOLDER) ? name.slice(TOPICS_FOLDER.length) : ''
  const end = rest.indexOf('/')
  return end > 0 ? rest.slice(0, end) : undefined
}

/** Comes after all names in the topic's folder, and before those of the next topic's. */
export const afterTopic = (topicId: string): string => `${topicFolder(topicId).slice(0, -1)}0`
