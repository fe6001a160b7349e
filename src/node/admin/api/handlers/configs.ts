// Handlers that describe and alter configs.

import { describeConfigDetails } from '#clients/client/admin/config-details.ts'
import { alterConfig, type ConfigResource } from '#clients/client/admin/configs.ts'
import { type DeletionPreview, previewConfigChange } from '#clients/client/admin/deletion-preview.ts'
import { isProtected, liftsProtection, PROTECTION_CONFIG } from '#foundation/base/config/topic/deletion-protection.ts'
import { AclOperation, AclResource } from '#foundation/security/acls/acl-operations.ts'
import { ApiError } from '../../errors.ts'
import { refuseHarms } from '../consent.ts'
import type { Handlers, ApiContext } from '../context.ts'
import type { IsAuthorized, OperationResponse } from '../operation.ts'
import type { configOperations } from '../operations/configs.ts'
import { subjectWarningsOfChange } from '../subject-warnings.ts'

type Configs = OperationResponse<(typeof configOperations)['configs']>

export const configHandlers: Handlers<typeof configOperations> = {
  topicConfigs: ({ params: { name } }, context) => ofTopic(context, name),

  changeTopicConfigs: async ({ params: { name }, body }, context, may) => {
    const told = await alterWithPreview(context, { type: 'topic', name }, body, may)
    const ofSubject = await subjectWarningsOfChange(context, may, name, changesOf(body))
    const all = ofSubject.length > 0 && { warnings: [...(told.warnings ?? []), ...ofSubject], needsConsent: true }
    return { ...(await ofTopic(context, name)), ...told, ...all }
  },

  groupConfigs: ({ params: { id } }, context) => ofGroup(context, id),

  changeGroupConfigs: async ({ params: { id }, body }, context, may) => {
    const told = await alterWithPreview(context, { type: 'group', name: id }, body, may)
    return { ...(await ofGroup(context, id)), ...told }
  },

  configs: ({ query: { node } }, context) => ofNode(context, node),

  changeConfigs: async ({ body }, context, may) => {
    const { node } = body
    if (node !== undefined) addressOf(context, node)
    const resource = { type: 'broker', name: node === undefined ? '' : String(node) } as const
    const told = await alterWithPreview(context, resource, body, may)
    return { ...(await ofNode(context, node)), ...told }
  },
}

/**
 * Alters the configs, and returns warnings if the change lets the cluster delete more data. `needsConsent` says that
 * the user should confirm it, which a caller can find out first with `dryRun`. Throws ApiError if the change deletes
 * records now, and lacks `consent`.
 */
async function alterWithPreview(
  { kafka: { cluster, readOnly }, controller }: ApiContext,
  resource: ConfigResource,
  body: Parameters<typeof changesOf>[0] & {
    readonly dryRun?: boolean | undefined
    readonly consent?: boolean | undefined
  },
  may: IsAuthorized,
): Promise<Partial<DeletionPreview>> {
  const changes = changesOf(body)
  const isVisible = (topic: string): boolean => may(AclOperation.describe, AclResource.topic, topic)
  const preview = await previewConfigChange(readOnly, resource, changes, isVisible, cluster)
  const topic = resource.type === 'topic' ? controller.image.topics.get(resource.name) : undefined
  const isUnprotecting =
    topic !== undefined && isProtected(topic.configs) && liftsProtection(new Map(Object.entries(changes)))
  const notes = isUnprotecting ? [`topic ${resource.name}: without ${PROTECTION_CONFIG}, it can be deleted`] : []
  const warnings = [...preview.warnings, ...notes]
  if (preview.deletesNow === true && body.consent !== true && body.dryRun !== true) refuseHarms(...warnings)
  await alterConfig(cluster, resource, changes, { validateOnly: body.dryRun === true })
  return warnings.length === 0 ? {} : { warnings, needsConsent: preview.needsConsent }
}

function changesOf(body: {
  readonly set?: Readonly<Record<string, string>> | undefined
  readonly unset?: readonly string[] | undefined
}): Record<string, string | null> {
  const { set = {}, unset = [] } = body
  const twice = unset.find((name) => Object.hasOwn(set, name))
  if (twice !== undefined) throw new ApiError('BAD_REQUEST', `${twice} is both set and unset`)
  const changes = [...Object.entries(set), ...unset.map((name) => [name, null] as const)]
  if (changes.length === 0) throw new ApiError('BAD_REQUEST', 'give at least one config in "set" or "unset"')
  return Object.fromEntries(changes)
}

async function ofTopic({ kafka }: ApiContext, name: string): Promise<Configs> {
  return { configs: await describeConfigDetails(await kafka.cluster.anyConnection(), { type: 'topic', name }) }
}

async function ofGroup({ kafka }: ApiContext, name: string): Promise<Configs> {
  return { configs: await describeConfigDetails(await kafka.cluster.anyConnection(), { type: 'group', name }) }
}

/** Queries the node itself, because only that node knows its static configs. */
async function ofNode(context: ApiContext, node = context.admin.view().nodeId): Promise<Configs> {
  const connection = await context.kafka.cluster.connectionTo(addressOf(context, node))
  return { configs: await describeConfigDetails(connection, { type: 'broker', name: String(node) }) }
}

function addressOf({ admin, kafka }: ApiContext, node: number) {
  const { nodes } = admin.view()
  if (!nodes.some(({ nodeId }) => nodeId === node)) {
    const ids = nodes.map(({ nodeId }) => nodeId).toSorted((a, b) => a - b)
    throw new ApiError('UNKNOWN_NODE', `there is no node ${node}; the cluster has ${ids.join(', ')}`)
  }
  const address = kafka.addressOf(node)
  if (address === undefined) throw new ApiError('UNREACHABLE', `node ${node} is down`)
  return address
}
