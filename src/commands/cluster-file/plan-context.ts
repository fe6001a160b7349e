// `chronik apply` has a planner for each section of its YAML files, which finds the changes that the section needs.
// This file has what they share: the files, the options, and facts about the whole cluster.

import { type ConfigEntry, describeConfigAt } from '#clients/client/admin/configs.ts'
import { type DescribedRequester, describeRequester } from '#clients/client/admin/requester.ts'
import { KafkaError } from '#clients/client/client-error.ts'
import type { Cluster } from '#clients/client/cluster.ts'
import { retryKafkaRequest } from '#clients/client/retrying.ts'
import { aclOperationName } from '#foundation/security/acls/acl-binding.ts'
import type { RegistryClient } from '#commands/cli-common/schema/registry-client.ts'
import { type ApplyConsent, ClusterPlan } from './plan.ts'
import type { PruneScopes } from './prune-scopes.ts'
import type { ClusterSpec } from './spec.ts'

export interface ApplyRequest {
  readonly cluster: Cluster
  /** Called only if schemas are declared or pruned. */
  readonly openRegistry: () => Promise<RegistryClient>
  readonly spec: ClusterSpec
  /** Where resources that no file declares are deleted (`--prune`). */
  readonly prune: PruneScopes
  readonly consents?: readonly ApplyConsent[]
  /** The configs of the section `cluster` that stay as they are. `prepareApply` chooses them. */
  readonly skippedDefaults?: readonly string[]
  /** With `--check`, no default is skipped, and a plan with problems is returned too. */
  readonly checksDrift?: boolean
  /** Fits the files to a development cluster, with a warning for each difference. */
  readonly isDevelopment: boolean
  /**
   * True if the user has asserted that the caller is a superuser. It counts only where the cluster hides `super.users`.
   */
  readonly claimsSuperuser?: boolean
  /**
   * How to treat a password that can't be compared. `set`: as changed. `keep`: as unchanged. `compare`: the plan
   * fails. With `skip`, no password is compared.
   */
  readonly passwords: 'compare' | 'set' | 'keep' | 'skip'
}

export type BrokerConfigEntries = ReadonlyMap<string, ConfigEntry>

export interface PlanContext extends ApplyRequest {
  readonly plan: ClusterPlan
  /** What the cluster reports about the caller: its principals, its address and its operations on the cluster. */
  readonly requester: DescribedRequester
  /** The configs of each live broker. Empty if the caller may not describe them. */
  readonly brokers: readonly BrokerConfigEntries[]
}

export async function openPlanContext(request: ApplyRequest): Promise<PlanContext> {
  const { cluster } = request
  const requester = await describeRequester(cluster)
  return { ...request, plan: new ClusterPlan(), requester, brokers: await readBrokerConfigs(cluster) }
}

/** The configs of each live broker. Empty if the caller may not describe them. */
export async function readBrokerConfigs(cluster: Cluster): Promise<BrokerConfigEntries[]> {
  const brokers = await retryKafkaRequest(cluster, { timeoutMs: cluster.requestTimeoutMs }, async () => {
    const described = (await cluster.refresh([])).nodes.map(async (node) => {
      const entries = await describeConfigAt(await cluster.connectionTo(node), {
        type: 'broker',
        name: String(node.id),
      })
      return new Map(entries.map((entry) => [entry.name, entry]))
    })
    return unlessClusterDenies(Promise.all(described))
  })
  return brokers ?? []
}

/** Resolves with undefined if the caller lacks the ACL on the cluster. */
export function unlessClusterDenies<T>(request: Promise<T>): Promise<T | undefined> {
  return request.catch((error: unknown) => {
    if (error instanceof KafkaError && error.error === 'CLUSTER_AUTHORIZATION_FAILED') return undefined
    throw error
  })
}

/** Undefined if the cluster lacks or hides the config. */
export const brokerSetting = ({ brokers }: PlanContext, name: string): string | undefined =>
  brokers[0]?.get(name)?.value?.trim()

/** For the changes that the cluster can't be asked to validate. */
export function requireClusterOperation({ requester, plan }: PlanContext, operation: number, what: string): void {
  const { clusterOperations = [] } = requester
  if (clusterOperations.length === 0 || clusterOperations.includes(operation)) return
  plan.problems.push(`changing ${what} needs the ACL ${aclOperationName(operation)} on the cluster, which you lack`)
}

export function requireWithinBrokerLimit(context: PlanContext, limit: string, count: number): void {
  const max = Number(brokerSetting(context, limit) ?? Infinity)
  if (count > max) context.plan.problems.push(`the plan needs ${limit} to be at least ${count}, but it is ${max}`)
}

const READS_AT_ONCE = 8

export async function mapFewAtOnce<Item, Result>(
  items: readonly Item[],
  read: (item: Item) => Promise<Result>,
): Promise<Result[]> {
  const results: Result[] = []
  for (let at = 0; at < items.length; at += READS_AT_ONCE) {
    results.push(...(await Promise.all(items.slice(at, at + READS_AT_ONCE).map(read))))
  }
  return results
}
