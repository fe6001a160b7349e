// What the parts of a link that copy or inspect metadata are given.

import { KafkaError } from '../../client/client-error.ts'
import { LinkError, type LinkOptions } from '../link-types.ts'

export type Clusters = Pick<LinkOptions, 'source' | 'destination'>

export interface LinkScope extends Clusters, Pick<LinkOptions, 'includesTopic' | 'includesGroup'> {
  readonly sourceClusterId: string
}

export interface SyncResult {
  /** How many of the source's items are here afterwards. */
  readonly count: number
  /** What is not copied, and why. */
  readonly notes: readonly string[]
}

export interface SyncOptions {
  /** The topics of this source that are promoted, or being promoted. */
  readonly promoted: readonly string[]
  readonly dryRun: boolean
}

/** Turns a denied request into a LinkError that names the missing ACL. */
export async function needing<T>(acl: string, request: Promise<T>): Promise<T> {
  try {
    return await request
  } catch (error) {
    if (!(error instanceof KafkaError) || !error.error.endsWith('_AUTHORIZATION_FAILED'))
      throw error
    throw new LinkError(`the link's user needs an ACL that allows ${acl}`, { cause: error })
  }
}
