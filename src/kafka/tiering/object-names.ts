// The names of a partition's objects, relative to the cluster's folder. Each name includes the writing leader's epoch
// and a random id. No name is ever reused for other records, so a late write by an old leader cannot overwrite another
// leader's object.

import { asOffset, type LeaderEpoch, type LogId, type Offset } from '#foundation/base/brand.ts'
import type { Random } from '#foundation/env/env.ts'

const OFFSET_DIGITS = 20
const ID_BYTES = 8
/** Matches the file name of a partition's object. It allows no slash, so it cannot point into another folder. */
const FILE_NAME = /^[0-9a-z][0-9a-z-]*\.(log|extras|json)$/

/** The folder with a subfolder for each topic, which in turn has one for each partition. */
export const TOPICS_FOLDER = 'topics/'

export interface TieredPartition {
  readonly topicId: string
  readonly partition: number
}

export const topicFolder = (topicId: string): string => `${TOPICS_FOLDER}${topicId}/`

export const partitionFolder = ({ topicId, partition }: TieredPartition): string =>
  `${topicFolder(topicId)}${partition}/`

/** Parses a log id of the form `<topic id>-<partition>`. */
export function tieredPartitionOf(log: LogId): TieredPartition {
  const at = log.lastIndexOf('-')
  return { topicId: log.slice(0, at), partition: Number(log.slice(at + 1)) }
}

/** Whether `name` is a valid file name for an object that a manifest references. */
export const isTierFileName = (name: string): boolean => FILE_NAME.test(name)

export const isManifest = (name: string): boolean => name.includes('/manifest-')

export const isManifestPage = (name: string): boolean => name.includes('/page-')

/** Undefined for any other kind of object. */
export function firstOffsetOfRecordsObject(name: string): Offset | undefined {
  const [, digits] = /\/(\d{20})-[^/]*\.log$/.exec(name) ?? []
  return digits === undefined ? undefined : asOffset(Number(digits))
}

/** Generates unique names for the objects that a leader writes in one epoch. */
export class TierObjectNamer {
  readonly #folder: string
  readonly #epoch: LeaderEpoch
  readonly #random: Pick<Random, 'bytes'>

  constructor(partition: TieredPartition, epoch: LeaderEpoch, random: Pick<Random, 'bytes'>) {
    this.#folder = partitionFolder(partition)
    this.#epoch = epoch
    this.#random = random
  }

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
