// The core of `chronik apply`, which makes a cluster match its cluster files. Nothing is stored between runs: a run
// that was killed is continued by planning again.
//
// Topics and subjects are deleted before access changes, and created afterwards. So a new grant never reaches data that
// is about to be deleted, and a grant that is being revoked never reaches a new topic (decision 0140).

import { Failure, usageError } from '#foundation/base/failure.ts'
import { rejectingScopesOf } from '#foundation/base/features/payload-rules.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import { poll } from '#foundation/env/retry.ts'
import { SUBJECT_RESOURCE_PREFIX } from '#foundation/security/acls/acl-operations.ts'
import { RegistryUnavailable } from '#commands/cli-common/schema/registry-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { copiesExport, skippableDefaults } from './exported-defaults.ts'
import { planUsersAndAcls } from './plan-access.ts'
import { planClusterDefaults } from './plan-cluster.ts'
import { type ApplyRequest, openPlanContext, type PlanContext } from './plan-context.ts'
import { planGroupConfigs } from './plan-groups.ts'
import { planQuotas } from './plan-quotas.ts'
import { SchemaPlanner } from './plan-schemas.ts'
import { DeclaredTopicPlanner } from './plan-topics.ts'
import { type ApplyStep, type ClusterPlan, plannedChangeTitle } from './plan.ts'
import { commentedOutProblems } from './prune-guards.ts'
import { planSubjectDeletions } from './prune-schemas.ts'
import { planRegistrySettings } from './registry-settings.ts'
import { indentedList, throwIfSpecProblems } from './spec.ts'
import { TopicReferences } from './topic-references.ts'
import { warnOfUndeclaredSettings } from './undeclared-settings.ts'

export interface PreparedApply {
  readonly request: ApplyRequest
  readonly plan: ClusterPlan
  /** All steps of a stage are tried. The next stage begins only if all have succeeded. */
  readonly stages: readonly (readonly ApplyStep[])[]
}

/** Changes nothing. Throws a usage error if the plan has problems, but with `checksDrift` the caller must do that. */
export async function prepareApply(request: ApplyRequest): Promise<PreparedApply> {
  throwIfSpecProblems(request.prune.problemsWith(request.spec))
  const prepared = await planWithFittingDefaults(request)
  const { plan } = prepared
  plan.problems.push(...commentedOutProblems(request.spec, plan))
  if (request.checksDrift === true) await warnOfUndeclaredSettings(request, plan)
  else throwIfSpecProblems(plan.problems)
  if (plan.problems.length === 0)
    for (const reason of plan.deadEnds) plan.warnings.add(`this plan can't be executed: ${reason}`)
  return prepared
}

/**
 * Plans without the cluster-wide defaults of an export, if only they block the plan, and the export is another cluster's
 * or the caller may not read them. Otherwise the plan shows all that a consent would allow.
 */
async function planWithFittingDefaults(request: ApplyRequest): Promise<PreparedApply> {
  const obstacleOf = ({ plan }: PreparedApply): string | undefined => {
    const needed = plan.consents.find(
      ({ consent }) => consent === 'shorter-retention' && request.consents?.includes(consent) !== true,
    )
    return plan.problems[0] ?? (needed && `${needed.reason}; --allow ${needed.consent} changes the defaults`)
  }
  const whole = await planAll(request)
  const obstacle = request.checksDrift === true ? undefined : obstacleOf(whole)
  for (const skippedDefaults of obstacle === undefined ? [] : skippableDefaults(request.spec, whole.plan)) {
    const partial = await planAll({ ...request, skippedDefaults })
    const fits = whole.plan.hasUnreadableDefaults
      ? partial.plan.problems.length === 0
      : obstacleOf(partial) === undefined && copiesExport(partial.plan)
    if (!fits) continue
    const check = whole.plan.hasUnreadableDefaults ? "can't compare them" : 'reports that as drift'
    partial.plan.warnings.add(
      `the cluster keeps its own ${skippedDefaults.join(', ')}, and the topics that this file creates get its ` +
        `retention as overrides; --check ${check} (${obstacle})`,
    )
    return partial
  }
  const { shortenedUndeclared, warnings } = whole.plan
  if (request.spec.exportedSections.has('cluster') && shortenedUndeclared.length > 0) {
    warnings.add(
      `the export's defaults also shorten ${plural(shortenedUndeclared.length, 'topic')} that it lacks, such as ` +
        `${shortenedUndeclared[0]}; to leave the defaults out, export with --only`,
    )
  }
  return whole
}

async function planAll(request: ApplyRequest): Promise<PreparedApply> {
  const opened = await openPlanContext(request)
  const defaults = await planClusterDefaults(opened)
  const context = { ...opened, brokers: defaults.after }
  const { plan } = context
  const references = new TopicReferences(context)
  const topics = new DeclaredTopicPlanner(context, references, defaults)
  await topics.plan()
  const groups = await planGroupConfigs(context, references, defaults)
  const deletedTopics = new Set(topics.deleted.map(({ name }) => name))
  references.check(deletedTopics)
  const schemas = await planRegistry(context, references)
  const created = plan.changes
    .filter(({ action }) => action === 'create')
    .map(({ kind, name }) => (kind === 'subject' ? SUBJECT_RESOURCE_PREFIX + name : name))
  const access = await planUsersAndAcls(context, { deletedTopics, created })
  const quotas = await planQuotas(context)
  const deletions = [topics.deletion, ...schemas.deletions]
  // Schemas precede the topics that validate against them, and dead-letter topics their groups. A quota may slow this
  // very client.
  const updates = [...schemas.steps, ...topics.steps, ...schemas.retries, groups, ...quotas]
  const oneByOne = (steps: readonly ApplyStep[]) => steps.map((step) => [step])
  // `opening` unlocks the registry and sets its compatibility levels, and `closing` applies its other settings.
  // `keeping` changes the defaults that delete no records, and `deleting` the others. `locking` is a lockout: it takes
  // away the caller's own access.
  const stages = [
    schemas.opening,
    deletions,
    ...oneByOne(access.ordered),
    // A new topic should begin with its final defaults, or a repeated run would need consent to change them.
    topics.altersConfigs ? [defaults.keeping] : [defaults.keeping, defaults.deleting],
    updates,
    schemas.lateDeletions,
    topics.altersConfigs ? [defaults.deleting] : [],
    [topics.protection],
    schemas.closing,
    ...oneByOne(access.locking),
  ]
  return { request, plan, stages }
}

async function planRegistry(
  context: PlanContext,
  references: TopicReferences,
): Promise<Record<'opening' | 'deletions' | 'steps' | 'retries' | 'lateDeletions' | 'closing', readonly ApplyStep[]>> {
  const { spec, prune } = context
  if (spec.schemas.size + spec.registry.size === 0 && !prune.has('schemas')) {
    return { opening: [], deletions: [], steps: [], retries: [], lateDeletions: [], closing: [] }
  }
  const registry = await context.openRegistry()
  const planner = new SchemaPlanner(context, registry)
  await planner.plan()
  const settings = await planRegistrySettings(context, registry)
  const mayEndRejection = [...references.beforeChange].some(
    ([name, before]) => rejectingScopesOf(name, before).length > 0,
  )
  const registrations = mayEndRejection
    ? withSecondAttempt(context, planner.steps)
    : { steps: planner.steps, retries: [] }
  return { ...settings, ...registrations, ...(await planSubjectDeletions(context, registry, references)) }
}

/** How long the registry's leader may take to learn of a topic's new configs. */
const CONFIG_DELAY_MS = 2_000

/**
 * The registry refuses a schema that can't be checked while a topic rejects invalid payloads of its subject. So the
 * `retries`, which follow the changes of topics, repeat the steps that were refused.
 */
function withSecondAttempt(
  { cluster }: PlanContext,
  steps: readonly ApplyStep[],
): Record<'steps' | 'retries', ApplyStep[]> {
  let left = steps
  const attempt = async (): Promise<string[]> => {
    const refused = new Map<ApplyStep, readonly string[]>()
    for (const step of left) {
      const refusals = (await step().catch(refusalOf)) ?? []
      if (refusals.length > 0) refused.set(step, refusals)
    }
    left = [...refused.keys()]
    return [...refused.values()].flat()
  }
  const policy = { delay: { firstMs: 100, maxMs: 1_000 }, timeoutMs: CONFIG_DELAY_MS, until: () => left.length === 0 }
  return { steps: [async () => void (await attempt())], retries: [() => poll(cluster.env, policy, attempt)] }
}

export interface ApplyExecution {
  /** Says how to give the missing consents, which are separated by commas. */
  readonly consentAdvice: (missing: string) => string
}

/** Resolves when the cluster reports the new state. Without every consent, it changes nothing. */
export async function executeApply(
  { request, plan, stages }: PreparedApply,
  { consentAdvice }: ApplyExecution,
): Promise<void> {
  throwIfSpecProblems(plan.deadEnds)
  const { consents = [] } = request
  const missing = plan.neededConsents.filter((consent) => !consents.includes(consent))
  if (missing.length > 0) {
    const reasons = plan.consents.filter(({ consent }) => missing.includes(consent)).map(({ reason }) => reason)
    throw usageError(
      `nothing was changed, because this needs your consent:${indentedList(reasons)}\n${consentAdvice(missing.join())}`,
    )
  }
  if (plan.changes.length === 0) return
  for (const stage of stages) {
    let refusals: readonly string[] = []
    for (const step of stage) refusals = refusals.concat((await step().catch(refusalOf)) ?? [])
    if (refusals.length === 0) continue
    const summary = `the plan was not completed, because the cluster refused ${plural(refusals.length, 'change')}`
    throw new Failure(`${summary}; it is safe to repeat the command:${indentedList(refusals)}`)
  }
  if (!plan.neededConsents.includes('lockout')) await untilWithoutDrift(request)
}

function refusalOf(error: unknown): string[] {
  if (
    (error instanceof KafkaError && !error.retriable) ||
    (error instanceof Failure && !(error instanceof RegistryUnavailable))
  )
    return [error.message]
  throw error
}

/** Brokers learn of a change shortly after the controller has acknowledged it. */
async function untilWithoutDrift(request: ApplyRequest): Promise<void> {
  const { env, requestTimeoutMs: timeoutMs } = request.cluster
  const policy = { delay: { firstMs: 20, maxMs: 2_000 }, timeoutMs, until: (left: string[]) => left.length === 0 }
  const left = await poll(env, policy, async () => {
    const { plan } = await planAll({ ...request, passwords: 'skip' })
    return [...plan.problems, ...plan.changes.map(plannedChangeTitle)]
  })
  if (left.length === 0) return
  throw new Failure(
    `the cluster accepted the plan, but still differs; is something else changing it?${indentedList(left)}`,
  )
}
