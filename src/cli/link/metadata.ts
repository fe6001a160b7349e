// The metadata that a link copies beside topics and group offsets: ACLs, quotas and schemas.

import { Failure } from '../../base/failure.ts'
import { LinkPhase } from '../../base/topic-link.ts'
import { ClientError, KafkaError, RequestError } from '../../client/client-error.ts'
import { ProduceError } from '../../client/produce-batch.ts'
import { describeLinks } from '../../link/link-state.ts'
import { LinkError } from '../../link/link-types.ts'
import { syncAcls } from '../../link/metadata/acls.ts'
import { syncQuotas } from '../../link/metadata/quotas.ts'
import type { LinkScope, SyncResult } from '../../link/metadata/scope.ts'
import { BadBatchError } from '../../records/read.ts'
import { copies, type LinkGiven, type LinkWorld, type LinkPart } from './options.ts'
import { releaseRegistry, syncSchemas } from './schemas.ts'

export type SyncedPart = Exclude<LinkPart, 'groups'>

export function metadataParts(given: LinkGiven): SyncedPart[] {
  const schemas = given.fromRegistry === undefined ? [] : (['schemas'] as const)
  return (['acls', 'quotas', ...schemas] as const).filter((part) => copies(given, part))
}

const OPERATING_ERRORS = [
  Failure,
  LinkError,
  KafkaError,
  RequestError,
  ClientError,
  ProduceError,
  BadBatchError,
]

/** The names of this source's topics here. */
export async function topicPhases({
  destination,
  sourceClusterId,
}: Pick<LinkScope, 'destination' | 'sourceClusterId'>) {
  const links = await describeLinks(destination, { includePartitions: false })
  const own = links.filter((link) => link.sourceClusterId === sourceClusterId)
  const linked = own.filter(({ phase }) => phase === LinkPhase.linked).map(({ name }) => name)
  const promoted = own.filter(({ phase }) => phase !== LinkPhase.linked).map(({ name }) => name)
  return { linked, promoted, isFinished: linked.length === 0 && promoted.length > 0 }
}

/** Copies one part once. Whatever the operator can fix is thrown as a Failure. */
export async function syncPart(
  world: LinkWorld,
  given: LinkGiven,
  scope: LinkScope,
  { part, dryRun = false }: { readonly part: SyncedPart; readonly dryRun?: boolean },
): Promise<SyncResult> {
  try {
    const { promoted, isFinished } = await topicPhases(scope)
    if (part === 'acls') return await syncAcls(scope, { promoted, dryRun })
    if (part === 'quotas') return await syncQuotas(scope, { promoted, dryRun })
    if (isFinished) return { count: 0, notes: [] }
    try {
      return await syncSchemas(world, given, scope, dryRun)
    } finally {
      // A promotion may have ended IMPORT mode just before this round entered it again.
      if (!dryRun && (await topicPhases(scope)).isFinished)
        await releaseRegistry(world, given, scope)
    }
  } catch (error) {
    if (error instanceof Failure && error.exitCode === 2) throw error
    if (!(error instanceof Error) || !OPERATING_ERRORS.some((type) => error instanceof type))
      throw error
    const name = part === 'acls' ? 'ACLs' : part
    throw new Failure(
      `${name} can't be copied (--skip ${part} leaves them out): ${error.message}`,
      { cause: error },
    )
  }
}
