// Shared options and helpers for the parts of a cluster link that copy or inspect metadata, such as ACLs.

import type { LinkProblem } from '#foundation/base/features/link-report.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { LinkError, type LinkOptions } from '../link-types.ts'
import type { LinkTopicSelection } from '../topic-selection.ts'

export type LinkClusters = Pick<LinkOptions, 'source' | 'destination'>

export interface LinkScope extends LinkClusters, Pick<LinkOptions, 'includesTopic' | 'includesGroup' | 'selection'> {
  readonly sourceClusterId: string
  /** Knows the companions among the topics of `includesTopic`. */
  readonly topicSelection?: LinkTopicSelection
}

export interface LinkMetadataSyncResult {
  /** How many of the source's items the destination has after the sync. */
  readonly count: number
  /** What differs from the source, and why. */
  readonly problems: readonly LinkProblem[]
  /**
   * Why the copied topics would be unprotected or unreadable. A refusal blocks a promotion and, for ACLs and
   * revocations, the start of a link.
   */
  readonly refusal?: string | undefined
  /** The `newTopics` that must not be linked yet, each with the reason. */
  readonly heldTopics?: ReadonlyMap<string, string>
}

export interface LinkMetadataSyncOptions {
  /** The topics of this source that are promoted, or being promoted. */
  readonly promoted: readonly string[]
  /** The topics of this source that are still linked, or about to be linked. */
  readonly linked?: readonly string[]
  /** The source's topics that are chosen but not linked yet. */
  readonly newTopics?: readonly string[]
  /** True if a refusal ends the link before any topic is copied, so that there are no copies to protect. */
  readonly endsOnRefusal?: boolean
  /** True for the first sync of a link whose topics an earlier process has linked. */
  readonly isResuming?: boolean
  /**
   * True if another link process copies into this cluster. It may rely on any placeholder, an ACL that allows nobody
   * and keeps a resource closed.
   */
  readonly hasOtherLinks?: boolean
  readonly dryRun: boolean
  /** Reports the changes that a dry run would make as problems, because no real run will follow. */
  readonly namesPending?: boolean
  /** Runs after both clusters were read, which may have taken long. If it throws, nothing changes. */
  readonly beforeChange?: () => Promise<void>
}

/** Turns a denied request into a LinkError that names the missing ACL. */
export async function withAclHint<T>(acl: string, request: Promise<T>): Promise<T> {
  try {
    return await request
  } catch (error) {
    if (!(error instanceof KafkaError) || !error.error.endsWith('_AUTHORIZATION_FAILED')) throw error
    throw new LinkError(`the link's user needs an ACL that allows ${acl}`, { cause: error })
  }
}

export const NOT_YET_COPIED_MESSAGE = 'not copied, because the link was started with --skip'
