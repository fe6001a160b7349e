// Predicts what the loss of nodes or racks would do, from this node's own view.

import { rackSettingWarnings } from '#foundation/base/features/survival-text.ts'
import type { NodeView } from '../../cluster-admin.ts'
import { ApiError } from '../../errors.ts'
import { computeWhatIf } from '../../survival/what-if.ts'
import { type Handlers, refuseIfClosing } from '../context.ts'
import type { survivalOperations } from '../operations/survival.ts'
import { mayDescribeTopic } from '../visible.ts'

export const survivalHandlers: Handlers<typeof survivalOperations> = {
  whatIf: async ({ query }, context, may) => {
    const { nodes } = context.admin.view()
    const named = query.nodes?.split(',').map((id) => nodeWithId(nodes, id)) ?? []
    const machines = new Set(query.machine ? named.flatMap(({ machine }) => machine ?? []) : [])
    // The shards of a machine fail together.
    const shards = nodes.filter(({ machine }) => machine !== undefined && machines.has(machine))
    const lost = [...named, ...shards, ...(query.racks === undefined ? [] : nodesInRacks(nodes, query.racks))]
    const report = await computeWhatIf(context, new Set(lost.map(({ nodeId }) => nodeId)), (topic) =>
      mayDescribeTopic(may, topic),
    )
    refuseIfClosing(context)
    return { ...report, warnings: query.racks === undefined ? [] : rackSettingWarnings(nodes) }
  },
}

function nodeWithId(nodes: readonly NodeView[], id: string): NodeView {
  if (!/^\d+$/.test(id)) throw new ApiError('BAD_REQUEST', 'nodes: give node ids, separated by commas')
  const node = nodes.find(({ nodeId }) => nodeId === Number(id))
  if (node !== undefined) return node
  const known = nodes.map(({ nodeId }) => nodeId).sort((a, b) => a - b)
  throw new ApiError('UNKNOWN_NODE', `there is no node ${id}; the cluster has ${known.join(', ')}`)
}

function nodesInRacks(nodes: readonly NodeView[], text: string): NodeView[] {
  const known = [...new Set(nodes.flatMap(({ rack }) => rack ?? []))].sort()
  const names = known.includes(text) ? [text] : text.split(',')
  const unknown = names.find((name) => !known.includes(name))
  if (unknown === undefined) return nodes.filter(({ rack }) => rack !== null && names.includes(rack))
  const choices = known.length === 0 ? 'no node sets broker.rack' : `the cluster has ${known.join(', ')}`
  throw new ApiError('UNKNOWN_NODE', `no node is in rack "${unknown}"; ${choices}`)
}
