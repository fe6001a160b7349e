// Runs one sync of the metadata that a cluster link copies beside topics and group offsets, such as ACLs.
// What a sync may change depends on which topics are still linked and which are promoted. Once all are promoted, the
// link is complete and changes nothing.

import { Failure } from '#foundation/base/failure.ts'
import { isLinkReportLive } from '#foundation/base/features/link-report.ts'
import { LinkPhase } from '#foundation/base/features/topic-link.ts'
import { escapeControlCharacters } from '#foundation/base/text/visible-text.ts'
import { listTopics } from '#clients/client/admin/topics.ts'
import { ClientError, KafkaError, RequestError } from '#clients/client/client-error.ts'
import { ProduceError } from '#clients/client/producer/produce-batch.ts'
import { LinkCompletionDetector } from '#side-processes/link/link-completion.ts'
import type { LinkPart } from '#side-processes/link/link-problems.ts'
import { describeLinks, readLinkStates } from '#side-processes/link/link-state.ts'
import { type LinkedTopic, LinkError } from '#side-processes/link/link-types.ts'
import { syncAcls } from '#side-processes/link/metadata/acls.ts'
import { syncGroupConfigs, syncQueueConfigs } from '#side-processes/link/metadata/configs.ts'
import { findLeftoverUsers } from '#side-processes/link/metadata/fail-back.ts'
import { syncQuotas } from '#side-processes/link/metadata/quotas.ts'
import { syncRevocations } from '#side-processes/link/metadata/revocations.ts'
import type { LinkScope, LinkMetadataSyncOptions, LinkMetadataSyncResult } from '#side-processes/link/metadata/scope.ts'
import { BadBatchError } from '#foundation/records/read.ts'
import { isDataKindCopied, type LinkCommandOptions, type LinkCliContext, type LinkDataKind } from './options.ts'
import { formatNameList } from './report.ts'
import { endRegistryImportMode, syncSchemas } from './schemas.ts'

export type LinkMetadataKind = Exclude<LinkDataKind, 'groups'>

export const LINK_SYNC_PROBLEM_KINDS: Readonly<Record<LinkDataKind, LinkPart>> = {
  groups: 'group',
  'group-configs': 'group-configs',
  'queue-configs': 'queue-configs',
  acls: 'acl',
  revocations: 'revocations',
  quotas: 'quota',
  schemas: 'schema',
}

export function metadataKindsToSync(options: LinkCommandOptions): LinkMetadataKind[] {
  const schemas = options.fromRegistry === undefined ? [] : (['schemas'] as const)
  const parts = ['acls', 'revocations', 'quotas', 'group-configs', 'queue-configs', ...schemas] as const
  return parts.filter((part) => isDataKindCopied(options, part))
}

const OPERATING_ERRORS = [Failure, LinkError, KafkaError, RequestError, ClientError, ProduceError, BadBatchError]

export async function listTopicsByLinkPhase({
  destination,
  sourceClusterId,
}: Pick<LinkScope, 'destination' | 'sourceClusterId'>) {
  return phasesOf(await describeLinks(destination, { includePartitions: false }), sourceClusterId)
}

function phasesOf(links: readonly LinkedTopic[], sourceClusterId: string) {
  const own = links.filter((link) => link.sourceClusterId === sourceClusterId)
  const linked = own.filter(({ phase }) => phase === LinkPhase.linked).map(({ name }) => name)
  const promoted = own.filter(({ phase }) => phase !== LinkPhase.linked).map(({ name }) => name)
  return { linked, promoted, isFinished: linked.length === 0 && promoted.length > 0 }
}

export interface LinkRoundOptions extends Pick<LinkMetadataSyncOptions, 'newTopics'> {
  /** True for the first sync of `link start`. */
  readonly isStarting?: boolean
}

/** With `namesPending`, a dry run reports the changes that it would make as problems, because no real run follows. */
interface PartOptions extends LinkRoundOptions, Pick<LinkMetadataSyncOptions, 'namesPending'> {
  readonly part: LinkMetadataKind
  readonly dryRun?: boolean
  readonly completion?: LinkCompletionDetector
}

const NOTHING: LinkMetadataSyncResult = { count: 0, problems: [] }

/** Thrown if topics were promoted (made writable) during a metadata sync, so that the sync starts over. */
class PromotedDuringSync extends Error {}

/** Syncs one kind of metadata once, unless the link is complete. Throws operational errors as Failure. */
export async function syncLinkMetadata(
  context: LinkCliContext,
  flags: LinkCommandOptions,
  scope: LinkScope,
  options: PartOptions,
): Promise<LinkMetadataSyncResult> {
  const { part, dryRun = false, namesPending = false, completion = new LinkCompletionDetector(scope) } = options
  const { destination, sourceClusterId } = scope
  try {
    if (completion.isComplete) return NOTHING
    const states = await readLinkStates(destination, { includePartitions: false })
    if (completion.note(states, sourceClusterId)) return NOTHING
    const { linked, promoted, isFinished } = phasesOf(states.topics, sourceClusterId)
    let hasChanged = false
    // Check before each write that no topic has been promoted meanwhile, because a delayed response from the source may
    // arrive after a failover.
    const beforeChange = async (): Promise<void> => {
      if ((await listTopicsByLinkPhase(scope)).promoted.length !== promoted.length) throw new PromotedDuringSync()
      hasChanged = true
    }
    // A new link exits if its ACLs can't be copied, so it has no copied topics to protect.
    const endsOnRefusal = options.isStarting === true && linked.length === 0
    const { newTopics = [] } = options
    // Placeholder ACLs keep a resource closed while its real ACLs are not copied. After a promotion they name single
    // topics, so a new topic needs its own before it is created.
    const upcoming = promoted.length === 0 ? [] : await absentInDestination(scope, newTopics)
    const nowMs = context.env.clock.nowMs()
    // Each running link stores a report, whose `selection` is a hash of its topic patterns.
    const hasOtherLinks = states.reports.some(
      (report) =>
        isLinkReportLive(report, nowMs) &&
        (report.sourceClusterId !== sourceClusterId || report.selection !== scope.selection),
    )
    const round = {
      hasOtherLinks,
      linked: [...linked, ...upcoming],
      promoted,
      endsOnRefusal,
      dryRun,
      namesPending,
      beforeChange,
    }
    if (part === 'acls') {
      // A new topic may inherit denials, which the round must know.
      await scope.topicSelection?.refresh()
      return await syncAcls(scope, { ...round, newTopics, isResuming: options.isStarting === true && !endsOnRefusal })
    }
    if (part === 'revocations') return await syncRevocations(scope, round)
    if (part === 'group-configs') return await syncGroupConfigs(scope, round)
    if (part === 'queue-configs') return await syncQueueConfigs(scope, round)
    if (part === 'quotas') return await syncQuotas(scope, round)
    try {
      return await syncSchemas(context, flags, scope, { ...round, dryRun: dryRun || isFinished })
    } finally {
      // This sync may have put the registry back into IMPORT mode after a concurrent promotion, so end that mode again.
      if (hasChanged && (await listTopicsByLinkPhase(scope)).isFinished)
        await endRegistryImportMode(context, flags, scope)
    }
  } catch (error) {
    if (error instanceof PromotedDuringSync) return syncLinkMetadata(context, flags, scope, { ...options, completion })
    if (error instanceof Failure && error.exitCode === 2) throw error
    if (!(error instanceof Error) || !OPERATING_ERRORS.some((type) => error instanceof type)) throw error
    throw metadataSyncFailure(part, error.message, error)
  }
}

async function absentInDestination({ destination }: LinkScope, topics: readonly string[]): Promise<string[]> {
  if (topics.length === 0) return []
  const existing = new Set((await listTopics(destination)).map(({ name }) => name))
  return topics.filter((name) => !existing.has(name))
}

/**
 * Returns why a fail-back (a link back into a former source) must not proceed: this cluster has users that the source
 * may have deleted. The check no longer applies once a topic is promoted.
 */
export async function leftoverUsersProblem(options: LinkCommandOptions, scope: LinkScope): Promise<string | undefined> {
  if (options.keepUsers === true || (await listTopicsByLinkPhase(scope)).promoted.length > 0) return undefined
  const users = await findLeftoverUsers(scope)
  if (users.length === 0) return undefined
  const names = escapeControlCharacters(formatNameList(users))
  return (
    `the source took over from this cluster, and may have deleted these SCRAM users since: ${names}. ` +
    'Remove them here with "chronik user delete", or give --keep-users'
  )
}

export function metadataSyncFailure(part: LinkMetadataKind, reason: string, cause?: unknown): Failure {
  const name = part === 'acls' ? 'ACLs' : part.replace('-', ' ')
  return new Failure(`${name} can't be copied (--skip ${part} leaves them out): ${reason}`, { cause })
}
