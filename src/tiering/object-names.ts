// How objects of a partition are called, below the folder of its cluster. Each has a name of its own, with the epoch of the leader that
// wrote it and a random id: no name is ever used for other records, so a late write of an older leader can't replace another one's.

import type { LeaderEpoch, LogId, Offset } from '../base/brand.ts'
import type { Random } from '../env/env.ts'

const OFFSET_DIGITS = 20
const ID_BYTES = 8
/** As the objects of this partition are called; no name of another folder is one. */
const FILE_NAME = /^[0-9a-z][0-9a-z-]*\.(log|extras|json)$/

/** All topics of a cluster, with one folder for each topic, and in it one for each partition. */
export const TOPICS_FOLDER = 'topics/'

export interface TieredPartition {
  readonly topicId: string
  readonly partition: number
}

export const topicFolder = (topicId: string): string => `${TOPICS_FOLDER}${topicId}/`

export const partitionFolder = ({ topicId, partition }: TieredPartition): string =>
  `${topicFolder(topicId)}${partition}/`

/** `<topic id>-<partition>` */
export function tieredPartitionOf(log: LogId): TieredPartition {
  const at = log.lastIndexOf('-')
  return { topicId: log.slice(0, at), partition: Number(log.slice(at + 1)) }
}

/** Whether a manifest in the folder may speak of an object by this name. */
export const isFileName = (name: string): boolean => FILE_NAME.test(name)

export const isManifest = (name: string): boolean => name.includes('/manifest-')

/** New names for what a leader writes in one epoch. */
export class NewObjectNames {
  readonly #folder: string
  readonly #epoch: LeaderEpoch
  readonly #random: Pick<Random, 'bytes'>

  constructor(partition: TieredPartition, epoch: LeaderEpoch, random: Pick<Random, 'bytes'>) {
    this.#folder = partitionFolder(partition)
    this.#epoch = epoch
    this.#random = random
  }

  /** Of a segment that begins there. */
  segment(from: Offset): { readonly records: string; readonly extras: string } {
    const stem = this.#named(String(from).padStart(OFFSET_DIGITS, '0'))
    return { records: `${stem}.log`, extras: `${stem}.extras` }
  }

  manifest(): string {
    return `${this.#named('manifest')}.json`
  }

  page(): string {
    return `${this.#named('page')}.json`
  }

  #named(what: string): string {
    const id = Buffer.from(this.#random.bytes(ID_BYTES)).toString('hex')
    return `${this.#folder}${what}-${this.#epoch}-${id}`
  }
}
