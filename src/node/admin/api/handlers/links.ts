// Handlers that report on linked topics, which `chronik link` copies from another cluster. They read only this node's
// metadata. A topic is promoted once its link has ended and it is writable. Each link process stores a report of its
// *problems*, which say what it could not copy.

import { Turns } from '#foundation/env/turns.ts'
import { visibleLinkProblems } from '#foundation/security/acls/link-problems.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import type { Handlers } from '../context.ts'
import { LINK_PROBLEMS_MAX, type linkOperations } from '../operations/links.ts'
import { pageOfNames } from '../pages.ts'

export const linkHandlers: Handlers<typeof linkOperations> = {
  links: async ({ query }, { links, timers }, may) => {
    // Yields to the event loop after every so many names or partitions.
    const turns = new Turns(timers)
    const isVisible = (name: string): boolean => may(AclOperation.describe, AclResource.topic, name)
    const { items, next, total } = await pageOfNames(turns, links.names(), { ...query, isVisible })
    const topics = []
    for (const name of items) {
      const status = links.status(name)
      if (status === undefined) continue
      topics.push({ ...status, problems: status.problems.slice(0, LINK_PROBLEMS_MAX) })
      await turns.take(status.partitions)
    }
    const problems = visibleLinkProblems(links.problems(), may).map((problem) => ({
      ...problem,
      names: [...problem.names],
    }))
    const sources = new Set(topics.flatMap((topic) => (topic.state === 'promoted' ? [] : topic.sourceClusterId)))
    const unreportedSources = [...sources].filter((id) => !links.hasReport(id))
    return { topics, next, total, problems, unreportedSources }
  },
}
