// Filters the problems that a cluster link reports to those that a principal may see.

import type { LinkProblemSummary } from '#foundation/base/features/link-report.ts'
import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME, SUBJECT_RESOURCE_PREFIX } from './acl-operations.ts'

type May = (operation: AclOperation, resource: AclResource, name: string) => boolean

/** Removes the resource names that the principal may not describe, and drops a problem if none of its names remain. */
export function visibleLinkProblems<Problem extends LinkProblemSummary>(
  problems: readonly Problem[],
  may: May,
): Problem[] {
  return problems.flatMap((problem) => {
    const { kind, count } = problem
    if (problem.names.length === 0)
      return may(AclOperation.describe, AclResource.cluster, CLUSTER_RESOURCE_NAME) ? [problem] : []
    const names = problem.names.filter((name) => isVisible(kind, name, may))
    const hidden = problem.names.length - names.length
    return names.length === 0 ? [] : [{ ...problem, names, count: count - hidden }]
  })
}

function isVisible(kind: string, name: string, may: May): boolean {
  const { describe, describeConfigs } = AclOperation
  switch (kind) {
    case 'topic':
    case 'config':
      return may(describe, AclResource.topic, name)
    case 'group':
      return may(describe, AclResource.group, name)
    case 'schema':
      return may(describe, AclResource.topic, SUBJECT_RESOURCE_PREFIX + name)
    case 'quota':
      return may(describeConfigs, AclResource.cluster, CLUSTER_RESOURCE_NAME)
    default:
      return may(describe, AclResource.cluster, CLUSTER_RESOURCE_NAME)
  }
}
