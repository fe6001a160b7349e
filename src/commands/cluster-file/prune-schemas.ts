// Plans the deletion of the subjects that no file declares, for `chronik apply --prune`. It is always a soft deletion,
// so records that use their schemas stay readable.

import { type RegistryClient, RegistryResponseError } from '#commands/cli-common/schema/registry-client.ts'
import { readRegistryContents } from '#commands/cli-common/schema/registry-contents.ts'
import type { PlanContext } from './plan-context.ts'
import { subjectOfReference, subjectUrlPath } from './plan-schemas.ts'
import type { ApplyStep } from './plan.ts'
import { findSubjectUses } from './subjects-in-use.ts'
import type { TopicReferences } from './topic-references.ts'

/** `lateDeletions` follow the changes of topics, which until then would refuse their records without these subjects. */
export async function planSubjectDeletions(
  { spec, prune, plan }: PlanContext,
  registry: RegistryClient,
  { topics, beforeChange }: TopicReferences,
): Promise<Record<'deletions' | 'lateDeletions', ApplyStep[]>> {
  const steps = { deletions: [] as ApplyStep[], lateDeletions: [] as ApplyStep[] }
  if (!prune.has('schemas')) return steps
  const subjects = await registry.get<string[]>('/subjects')
  const pruned = new Set(subjects.filter((subject) => !spec.schemas.has(subject) && prune.covers('schemas', subject)))
  if (pruned.size === 0) return steps
  for (const { isNeeded, reason } of findSubjectUses(pruned, topics)) {
    if (isNeeded) plan.needs('subject-in-use', reason)
    else plan.warnings.add(reason)
  }
  const late = new Set(
    findSubjectUses(pruned, beforeChange).flatMap(({ subject, isNeeded }) => (isNeeded ? [subject] : [])),
  )
  const versions = [
    ...(await readRegistryContents(registry)).versions.filter(({ deleted }) => deleted !== true),
    ...[...spec.schemas].flatMap(([subject, declared]) =>
      declared.versions.map(({ references }) => ({ subject, references })),
    ),
  ]
  const edges = versions.flatMap(({ subject, references = [] }) =>
    references.map((reference) => ({ from: subject, to: subjectOfReference(subject, reference) })),
  )
  const referrers = Map.groupBy(edges, ({ to }) => to)
  const seen = new Set<string>()
  // The registry refuses to delete a subject that a live version references.
  const deleteAfterReferrers = (subject: string): void => {
    if (seen.has(subject)) return
    seen.add(subject)
    for (const { from } of referrers.get(subject) ?? []) {
      if (pruned.has(from)) deleteAfterReferrers(from)
      else
        plan.problems.push(
          `--prune schemas: ${subject} would be deleted, but ${from} references it; declare it under schemas`,
        )
      if (late.has(from)) late.add(subject)
    }
    plan.add('delete', 'subject', subject)
    steps[late.has(subject) ? 'lateDeletions' : 'deletions'].push(async () => {
      await registry.send('DELETE', subjectUrlPath(subject)).catch((error: unknown) => {
        if (!(error instanceof RegistryResponseError) || error.status !== 404) throw error
      })
    })
  }
  for (const subject of pruned) deleteAfterReferrers(subject)
  return steps
}
