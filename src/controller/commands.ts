// What the controller can be told to do, and what it answers: the shapes of Kafka's requests without their versions. Every
// answer carries a Kafka error code (0: done and committed) and a sentence for people.

import type { NodeId } from '../base/brand.ts'
import type { BucketLeaseChange } from '../base/bucket-lease.ts'
import type { TierChange } from '../base/tier-state.ts'
import { ErrorCode } from '../protocol/error-codes.ts'
import type { RequestOf } from '../protocol/message.ts'
import type { alterLinksApi } from '../protocol/messages/link.ts'
import type { AclBinding, AclBindingFilter } from '../security/acl-binding.ts'
import type { DelegationToken } from '../security/delegation-token.ts'
import type { Principal } from '../security/principal.ts'
import type { QuotaEntity } from '../security/client-quota.ts'
import type { FeatureUpdate } from './levels.ts'
import type { MemberChange, MemberResult } from './members/member-commands.ts'
import type { BrokerImage } from './metadata/metadata-image.ts'
import type { ReassignmentCommands } from './reassignment/commands.ts'

export interface CommandResult {
  /** Kafka's code; 0 when the change is committed (or, with `validateOnly`, would be). */
  readonly errorCode: ErrorCode
  readonly errorMessage: string | null
}

export const DONE: CommandResult = { errorCode: ErrorCode.NONE, errorMessage: null }

export function failed(error: keyof typeof ErrorCode, errorMessage: string): CommandResult {
  return { errorCode: ErrorCode[error], errorMessage }
}

/** The command was not decided, or it is not known whether it was: it may have been done, or may be yet. */
export const isUndecided = ({ errorCode }: CommandResult): boolean =>
  errorCode === ErrorCode.NOT_CONTROLLER ||
  errorCode === ErrorCode.KAFKA_STORAGE_ERROR ||
  errorCode === ErrorCode.REQUEST_TIMED_OUT

type RequestedLinkChange = RequestOf<typeof alterLinksApi>['changes'][number]
/** A node of an earlier version forwards no `report`. */
export type LinkChange = Omit<RequestedLinkChange, 'report'> & Partial<Pick<RequestedLinkChange, 'report'>>

export interface ConfigText {
  readonly name: string
  readonly value: string | null
}

export interface CreateTopic {
  readonly name: string
  /** -1: the default `num.partitions`, or given by `assignments`. */
  readonly numPartitions: number
  /** -1: the default `default.replication.factor`, or given by `assignments`. */
  readonly replicationFactor: number
  readonly assignments: readonly { readonly partitionIndex: number; readonly brokerIds: readonly number[] }[]
  readonly configs: readonly ConfigText[]
}

export interface CreateTopicResult extends CommandResult {
  readonly name: string
  /** Of the created topic; 16 zero bytes as text on an error or with `validateOnly`. */
  readonly topicId: string
  /** -1 on an error. */
  readonly numPartitions: number
  readonly replicationFactor: number
  /** The topic's own configs, for its description; empty on an error. */
  readonly configs: ReadonlyMap<string, string>
  /** It was there before somebody wanted it to be created on demand. */
  readonly existed?: true
}

/** By exactly one of name and id. */
export type TopicKey =
  | { readonly name: string; readonly id?: undefined }
  | { readonly id: string; readonly name?: undefined }

export interface DeleteTopicResult extends CommandResult {
  /** Null when asked for by an unknown id. */
  readonly name: string | null
  readonly topicId: string
}

export interface CreatePartitions {
  readonly name: string
  /** The new total. */
  readonly count: number
  /** One list of brokers per new partition; null: the controller chooses. */
  readonly assignments: readonly { readonly brokerIds: readonly number[] }[] | null
}

export interface CreatePartitionsResult extends CommandResult {
  readonly name: string
}

/** Kafka's resource types in config requests: a topic, a broker (name '' means all brokers), or a group. */
export const ResourceType = { topic: 2, broker: 4, group: 32 } as const

export interface AlterConfigsResource {
  /** Others than `ResourceType`'s are answered with INVALID_REQUEST. */
  readonly resourceType: number
  readonly resourceName: string
  /** The whole new set: what is missing falls back to its default. */
  readonly configs: readonly ConfigText[]
}

/** Kafka's operations of IncrementalAlterConfigs. */
export const ConfigOperation = { set: 0, delete: 1, append: 2, subtract: 3 } as const

export interface IncrementalAlterConfigsResource {
  readonly resourceType: number
  readonly resourceName: string
  readonly configs: readonly {
    readonly name: string
    /** Others than `ConfigOperation`'s are answered with INVALID_REQUEST. */
    readonly configOperation: number
    readonly value: string | null
  }[]
}

export interface AlterConfigsResult extends CommandResult {
  readonly resourceType: number
  readonly resourceName: string
}

export interface ProducerIdBlock extends CommandResult {
  /** Ids first … first + count - 1 were never given before; -1 and 0 on an error. */
  readonly first: number
  readonly count: number
}

export interface DeleteAclsResult extends CommandResult {
  /** What the filter found, and is gone; none on an error. */
  readonly rules: readonly AclBinding[]
}

/** Of one mechanism of one user. */
export interface UserChange {
  readonly user: string
  /** As the protocol numbers it; others are answered with UNSUPPORTED_SASL_MECHANISM. */
  readonly mechanism: number
  /** Null: the user loses it. */
  readonly credential: CredentialText | null
}

/** A credential with its bytes in base64. */
export interface CredentialText {
  readonly iterations: number
  readonly salt: string
  readonly storedKey: string
  readonly serverKey: string
}

/** What becomes of the quotas of one user, client id or address. */
export interface QuotaAlteration {
  readonly entity: QuotaEntity
  readonly changes: readonly {
    readonly name: string
    /** Where it is not removed. */
    readonly value: number
    readonly remove: boolean
  }[]
}

/** A change that may come late, or twice. */
export interface SeenTierChange extends TierChange {
  /** What `MetadataImage.formerManifests` had when it was first asked for; absent: it is not compared. */
  readonly former?: string | null
}

export interface AlterUserResult extends CommandResult {
  readonly user: string
}

export interface CreateToken {
  readonly owner: Principal
  readonly requester: Principal
  readonly renewers: readonly Principal[]
  /** 0 or less: as long as may be. */
  readonly lifetimeMs: number
}

export interface ChangeToken {
  readonly id: string
  readonly by: Principal
  readonly change: 'renew' | 'expire'
  /** From now. Where it is negative, one that is renewed is good as long as usual, and one that expires does so at once. */
  readonly afterMs: number
}

export interface TokenResult extends CommandResult {
  /** As it is from now on; null on an error. */
  readonly token: DelegationToken | null
}

/**
 * What the broker asks of the controller. A command resolves after its change is committed and applied: `image` shows it
 * and the listeners of `onChange` were called. It never rejects; items that could not be decided or whose commit is
 * unknown carry NOT_CONTROLLER, KAFKA_STORAGE_ERROR or REQUEST_TIMED_OUT.
 */
export interface ControllerCommands extends ReassignmentCommands {
  createTopics(
    topics: readonly CreateTopic[],
    options?: { readonly validateOnly?: boolean },
  ): Promise<CreateTopicResult[]>
  /** With the defaults of the broker's configs; a topic that exists (already) is no error. Internal topics get theirs. */
  autoCreateTopics(names: readonly string[]): Promise<CreateTopicResult[]>
  deleteTopics(topics: readonly TopicKey[]): Promise<DeleteTopicResult[]>
  createPartitions(
    topics: readonly CreatePartitions[],
    options?: { readonly validateOnly?: boolean },
  ): Promise<CreatePartitionsResult[]>
  alterConfigs(
    resources: readonly AlterConfigsResource[],
    options?: { readonly validateOnly?: boolean },
  ): Promise<AlterConfigsResult[]>
  incrementalAlterConfigs(
    resources: readonly IncrementalAlterConfigsResource[],
    options?: { readonly validateOnly?: boolean },
  ): Promise<AlterConfigsResult[]>
  /** `usedBelow`: others have those below already, whom this cluster does not know. */
  allocateProducerIds(options?: { readonly usedBelow?: number }): Promise<ProducerIdBlock>
  /** A rule that is there already is no error. */
  createAccessRules(rules: readonly AclBinding[]): Promise<CommandResult[]>
  deleteAccessRules(filters: readonly AclBindingFilter[]): Promise<DeleteAclsResult[]>
  /** Admits a node, marks it as leaving, cancels that, or removes it. */
  changeMember(change: MemberChange): Promise<MemberResult>
  registerBroker(registration: BrokerImage): Promise<CommandResult>
  /** Changes nothing: once it answers with 0, this node's image holds everything that was committed before the call. */
  catchUp(): Promise<CommandResult>
  /** All of them or none. INVALID_UPDATE_VERSION: the message says what is in the way. */
  updateFeatures(
    updates: readonly FeatureUpdate[],
    options?: { readonly validateOnly?: boolean },
  ): Promise<CommandResult>
  /**
   * All changes of a user or none, with one answer for each user. `firstOnly`: nothing is done, and nothing is wrong, where the cluster
   * has users.
   */
  alterUsers(changes: readonly UserChange[], options?: { readonly firstOnly?: boolean }): Promise<AlterUserResult[]>
  createToken(asked: CreateToken): Promise<TokenResult>
  changeToken(asked: ChangeToken): Promise<TokenResult>
  dropExpiredTokens(): Promise<CommandResult>
  /** All changes of an alteration or none, with one answer for each alteration. */
  alterClientQuotas(
    alterations: readonly QuotaAlteration[],
    options?: { readonly validateOnly?: boolean },
  ): Promise<CommandResult[]>
  /**
   * Each is decided by itself. One that is done already is no error. Any other error than those of `isUndecided` is for good: it never
   * takes effect, and the state has to be looked at again.
   */
  changeTiers(changes: readonly SeenTierChange[]): Promise<CommandResult[]>
  /** INVALID_UPDATE_VERSION: another lease is active than the one that it replaces. */
  changeBucketLease(change: BucketLeaseChange): Promise<CommandResult>
  /** FENCED_STATE_EPOCH: the topic is deleted, promoted, or has another generation. */
  alterLinks(changes: readonly LinkChange[]): Promise<CommandResult[]>
  /** Whether the node is to lead nothing. BROKER_NOT_AVAILABLE: there is no such node. */
  setDraining(nodeId: NodeId, draining: boolean): Promise<CommandResult>
}
