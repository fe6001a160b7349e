// What the registry needs of the rest of the node.

import type { NodeId } from '../base/brand.ts'
import type { BrokerConfigs } from '../base/config/broker-configs.ts'
import type { RpcTransport } from '../peers/rpc.ts'
import type { Env } from '../env/env.ts'
import type { Authorizer } from '../security/authorizer.ts'

export interface RegistryTopic {
  readonly id: string
  /** `chronik restore` is filling it. */
  readonly isRestoring: boolean
  readonly leader: NodeId | undefined
}

export interface RegistryCluster {
  readonly nodeId: NodeId
  clusterId(): string
  /** The active feature level. */
  level(): number
  /** Undefined until the first write creates it. */
  topic(): RegistryTopic | undefined
  /** True once this node's metadata holds everything that was committed before the call. */
  caughtUp(): Promise<boolean>
  /** Resolves to why the topic cannot be created; undefined if it exists, or another attempt may succeed. */
  createTopic(): Promise<string | undefined>
}

export interface RegistryOptions {
  readonly env: Env
  readonly cluster: RegistryCluster
  readonly configs: () => BrokerConfigs
  readonly authorizer: Authorizer
  /** Absent: there are no other nodes. */
  readonly calls?: RpcTransport | undefined
}
