// Applies cluster files, the YAML declarations of topics, ACLs and so on that `chronik apply` takes, while
// `chronik dev` or a node starts. Both load this module only if they have files, and check the files before they start
// anything. A consent is the user's permission for one kind of risky change, such as a shorter retention.

import { Failure, usageError } from '#foundation/base/failure.ts'
import { hostPort } from '#foundation/base/hosts.ts'
import type { Address } from '#foundation/base/parse-options.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { poll, retry } from '#foundation/env/retry.ts'
import { nodePrincipal } from '#foundation/security/identity/principal.ts'
import type { Chronik } from '#node/server/chronik.ts'
import type { HttpRequestSender } from '#commands/cli-common/connect/admin-client.ts'
import { withCluster } from '#commands/cli-common/connect/cluster-access.ts'
import { explainClientError } from '#commands/cli-common/connect/cluster-errors.ts'
import { APPLY_ALLOW_ENV_VAR, APPLY_ENV_VAR } from '../options/options.ts'
import { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import { plural } from '#commands/cli-common/terminal/amounts.ts'
import { type ApplyExecution, executeApply, prepareApply } from '#commands/cluster-file/apply.ts'
import { realClusterFileCliContext } from './command-context.ts'
import type { ApplyRequest } from '#commands/cluster-file/plan-context.ts'
import { parseApplyConsents } from '#commands/cluster-file/plan.ts'
import { PruneScopes } from '#commands/cluster-file/prune-scopes.ts'
import { readClusterFiles } from '#commands/cluster-file/read-files.ts'

type Say = (text: string) => void

export type ApplyingNode = Pick<Chronik, 'nodeId' | 'registry' | 'openOwnClient'>

/** How long the other nodes may take to register. Topics that are created without them have fewer replicas. */
const NODES_WAIT_MS = 15_000
const ATTEMPTS_MAX = 3

export interface DevClusterAccess {
  readonly nodes: readonly { readonly kafka: Address }[]
  /** The administrator's client properties, if the cluster is secured. */
  readonly commandConfig: string | undefined
}

/** Reads the files, and returns the function that applies them to the running cluster. */
export async function prepareDevApply(
  say: Say,
  paths: readonly string[],
  allow: readonly string[],
): Promise<(access: DevClusterAccess) => Promise<void>> {
  const real = { ...realClusterFileCliContext(), say }
  const consents = parseApplyConsents(allow, '--allow')
  const spec = await readClusterFiles(real, paths, { isStrict: true, passwords: 'optional' })
  return ({ nodes, commandConfig = '' }) => {
    // The user's variables may name another cluster.
    const context = { ...real, environment: {} }
    const options = { bootstrap: nodes.map(({ kafka }) => hostPort(kafka)).join(), commandConfig }
    const openRegistry = () => RegistryClient.open(context, options)
    const consentAdvice = (missing: string): string => `To consent, add --allow ${missing}`
    return withCluster(context, options, (cluster) =>
      applyAtStart({ cluster, openRegistry, spec, consents }, { say, nodeCount: nodes.length, consentAdvice }),
    )
  }
}

/**
 * Like `prepareDevApply`, for the files in the node's environment. The node applies them as itself, so it needs no
 * credentials.
 */
export async function prepareNodeApply(say: Say, isDevelopmentImage: boolean) {
  // Elsewhere, drift would keep nodes from restarting, and a restart would bring back a user that an operator has
  // deleted.
  if (!isDevelopmentImage) {
    throw usageError(`${APPLY_ENV_VAR} is for the development image; use "chronik apply" or "chronik dev --apply"`)
  }
  const context = { ...realClusterFileCliContext(), say }
  const { [APPLY_ENV_VAR]: listed = '', [APPLY_ALLOW_ENV_VAR]: allow = '' } = context.environment
  const consents = parseApplyConsents([allow], APPLY_ALLOW_ENV_VAR)
  const paths = listed.split(',').map((path) => path.trim())
  const spec = await readClusterFiles(context, paths, { isStrict: true, passwords: 'optional' })
  return async (
    node: ApplyingNode | undefined,
    { nodeCount, isNewCluster }: { nodeCount: number; isNewCluster: boolean },
  ) => {
    // With shards, the machine's nodes run in child processes, so this process has none to apply the files.
    if (node === undefined)
      throw usageError(`${APPLY_ENV_VAR} needs a node without shards; run "chronik apply" instead`)
    // An early client may have created a topic automatically, with the default retention.
    if (isNewCluster) consents.push('shorter-retention')
    const cluster = await node.openOwnClient('chronik-apply')
    const registry = RegistryClient.at(
      { ...context, callHttp: registryCallerOf(node) },
      [new URL('http://localhost')],
      { userInfo: undefined, tls: {}, hints: { address: "see the node's log", login: 'the node was not authorized' } },
    )
    const consentAdvice = (missing: string): string => `To consent, set ${APPLY_ALLOW_ENV_VAR}=${missing}`
    try {
      await applyAtStart(
        { cluster, openRegistry: async () => registry, spec, consents },
        { say, nodeCount, consentAdvice },
      )
    } catch (error) {
      const suggest = (words: string): string => `"chronik ${words}"`
      throw explainClientError(error, {
        where: 'this node',
        isConnected: true,
        usesTls: false,
        usesSasl: false,
        suggest,
      })
    } finally {
      cluster.close()
    }
  }
}

/** Sends the registry's requests to the node without HTTP. */
export function registryCallerOf({ nodeId, registry }: Pick<ApplyingNode, 'nodeId' | 'registry'>): HttpRequestSender {
  const requester = {
    principal: nodePrincipal(nodeId),
    clientHost: '127.0.0.1',
    listener: 'HTTP',
    via: 'http',
  } as const
  return async (_, { method, path: url, body: json }) => {
    const [path = '', query = ''] = url.split('?')
    const { status, body } = await registry.answer({ method, path, query, body: JSON.stringify(json) ?? '' }, requester)
    let text = ''
    for await (const piece of typeof body === 'string' ? [body] : (body as AsyncIterable<string>)) text += piece
    return { status, body: text }
  }
}

async function applyAtStart(
  request: Pick<ApplyRequest, 'cluster' | 'openRegistry' | 'spec' | 'consents'>,
  { say, nodeCount, ...execution }: ApplyExecution & { readonly say: Say; readonly nodeCount: number },
): Promise<void> {
  const { cluster } = request
  const wait = { delay: 50, timeoutMs: NODES_WAIT_MS }
  await poll(
    cluster.env,
    wait,
    async () => (await retryKafkaRequest(cluster, wait, () => cluster.refresh([]))).nodes.length >= nodeCount,
  )
  // Other nodes may be applying the same files, and clients creating the same topics.
  const isRetriable = (error: unknown, { attempt }: { attempt: number }): boolean =>
    error instanceof Failure && error.exitCode === 1 && attempt < ATTEMPTS_MAX
  const plan = await retry(cluster.env, { delay: 100, timeoutMs: Infinity, isRetriable }, async () => {
    const prepared = await prepareApply({
      ...request,
      // Without a prune scope, nothing is deleted for being absent from the files.
      prune: new PruneScopes([]),
      passwords: 'set',
      isDevelopment: true,
    })
    await executeApply(prepared, execution)
    return prepared.plan
  })
  for (const warning of plan.warnings) say(`warning: ${warning}`)
  say(`applied the cluster files: ${plural(plan.changes.length, 'change')}`)
}
