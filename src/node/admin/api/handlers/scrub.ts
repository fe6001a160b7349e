// Handlers that start scrubs and report on them.

import { AclOperation, AclResource, CLUSTER_RESOURCE_NAME } from '#foundation/security/acls/acl-operations.ts'
import type { NodeScrubStatus } from '../../scrub/cluster-scrub.ts'
import type { Handlers } from '../context.ts'
import type { IsAuthorized } from '../operation.ts'
import type { scrubOperations } from '../operations/scrub.ts'
import { mayDescribeTopic } from '../visible.ts'

export const scrubHandlers: Handlers<typeof scrubOperations> = {
  scrubStatus: async (_, { scrub }, may) => {
    const nodes = await scrub.ask({ start: false })
    if (may(AclOperation.alter, AclResource.cluster, CLUSTER_RESOURCE_NAME)) return { nodes }
    return { nodes: nodes.map((node) => withVisibleFiles(node, may)) }
  },
  scrub: async (_, { scrub }) => ({ nodes: await scrub.ask({ start: true }) }),
}

/** Hides the paths that would reveal a topic's name. */
function withVisibleFiles({ scrub, ...node }: NodeScrubStatus, may: IsAuthorized) {
  if (scrub === null) return { ...node, scrub }
  const shown = <Item extends { readonly file: string }>(item: Item) => ({
    ...item,
    file: isVisible(item.file, may) ? item.file : null,
  })
  const { running, last, damage } = scrub
  return {
    ...node,
    scrub: {
      ...scrub,
      running: running && { ...running, findings: running.findings.map(shown) },
      last: last && { ...last, findings: last.findings.map(shown) },
      damage: damage.map(shown),
    },
  }
}

/** A folder whose name was shortened matches no topic, and is hidden. */
function isVisible(file: string, may: IsAuthorized): boolean {
  if (!file.startsWith('logs/')) return true
  const [, topic] = /^logs\/([\w.-]+)-\d+\.\d+(?:\/|$)/.exec(file) ?? []
  return topic !== undefined && mayDescribeTopic(may, topic)
}
