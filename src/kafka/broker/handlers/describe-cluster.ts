// DescribeCluster: lists the nodes with their addresses on the client's listener (KIP-700).
//
// Chronik adds tagged fields for shards, drained nodes and the client's own principals: its user, and that user's
// groups at the identity provider.

import { asNodeId } from '#foundation/base/brand.ts'
import { parseSuperusers } from '#foundation/base/config/security/superusers.ts'
import { ErrorCode } from '#foundation/protocol/error-codes.ts'
import type { RequestOf, ResponseInputOf } from '#foundation/protocol/message.ts'
import type { describeCluster } from '#foundation/protocol/messages/describe-cluster.ts'
import { AclOperation } from '#foundation/security/acls/acl-operations.ts'
import { type Principal, principalText, USER_GROUP_PREFIX } from '#foundation/security/identity/principal.ts'
import { nodeFingerprint } from '#foundation/security/crypto/node-fingerprint.ts'
import { CLOSE_CONNECTION, type HandlerOutcome, type RequestContext } from '../handler.ts'
import { BrokerHandler } from './broker-handler.ts'
import { authorizedClusterOperations } from './cluster-operations.ts'

type Request = RequestOf<typeof describeCluster>
type Response = ResponseInputOf<typeof describeCluster>

const BROKERS = 1
const CONTROLLERS = 2

const principalsOf = (user: Principal): string[] => [
  principalText(user),
  ...(user.groups ?? []).map((name) => USER_GROUP_PREFIX + name),
]

export class DescribeClusterHandler extends BrokerHandler<Request, Response> {
  readonly notes =
    'Nodes that are down are listed as fenced (version 2). The controller endpoint type ' +
    '(2, KIP-919) is not supported, because every node is both broker and controller. Chronik-specific tagged fields ' +
    "name the machine of a shard (10000) and, on request, the nodes' HTTP addresses (10001), the drained nodes (10002), " +
    "the client's own principals (10003) and address (10004), and with Alter on the cluster, " +
    'which SCRAM users and own principals are superusers (10005).'

  handle(context: RequestContext, request: Request): HandlerOutcome<Response> {
    const { cluster, controller } = this.services
    const { endpointType, includeHttpEndpoints } = request
    // A node with stale metadata serves only a request for the HTTP addresses. They lead an operator to the status of a
    // cluster that has lost its majority (law R8.12 in docs/laws.md).
    const asksOnlyForAddresses = includeHttpEndpoints && !request.includeClusterAuthorizedOperations
    if (cluster.isStale && !asksOnlyForAddresses) return CLOSE_CONNECTION
    if (endpointType !== BROKERS) {
      const known = endpointType === CONTROLLERS
      return this.#refused(
        known ? ErrorCode.MISMATCHED_ENDPOINT_TYPE : ErrorCode.UNSUPPORTED_ENDPOINT_TYPE,
        `endpoint type ${endpointType} was requested, but this listener is a broker endpoint (${BROKERS})`,
      )
    }
    const nodes = cluster.advertised(context.listener)
    const shown = request.includeFencedBrokers ? cluster.registered(context.listener) : nodes
    const { controllerId } = cluster
    const operations = authorizedClusterOperations(
      this.services.authorizer,
      context,
      request.includeClusterAuthorizedOperations,
    )
    const mayAlter = (operations & (1 << AclOperation.alter)) !== 0
    return {
      throttleTimeMs: 0,
      errorCode: ErrorCode.NONE,
      endpointType: BROKERS,
      clusterId: controller.image.clusterId,
      controllerId: nodes.some(({ nodeId }) => nodeId === controllerId) ? controllerId : -1,
      brokers: shown.map(({ nodeId, host, port, rack }) => ({
        brokerId: nodeId,
        host,
        port,
        rack,
        isFenced: !nodes.some((node) => node.nodeId === nodeId),
        machine: controller.image.members.get(asNodeId(nodeId))?.machine ?? null,
      })),
      clusterAuthorizedOperations: operations,
      httpEndpoints: includeHttpEndpoints ? this.#httpEndpoints() : null,
      drainedBrokers: request.includeDrainedBrokers ? [...controller.image.draining] : null,
      requesterPrincipals: request.includeRequester ? principalsOf(context.principal) : null,
      requesterHost: request.includeRequester ? context.clientHost : null,
      superusers: request.includeRequester && mayAlter ? this.#superusersKnownTo(context.principal) : null,
    }
  }

  /** Only names that the requester can list anyway. The whole config needs DescribeConfigs. */
  #superusersKnownTo(requester: Principal): string {
    const { controller } = this.services
    const own = principalsOf(requester)
    const hasPassword = (principal: string): boolean =>
      principal.startsWith('User:') && controller.image.users.has(principal.slice('User:'.length))
    return parseSuperusers(controller.brokerConfigs()['super.users'])
      .filter((principal) => own.includes(principal) || hasPassword(principal))
      .join(';')
  }

  #httpEndpoints() {
    const { brokers, clusterId } = this.services.controller.image
    return [...brokers.values()].flatMap(({ nodeId, http, directoryId }) =>
      http === null ? [] : { brokerId: nodeId, address: http, fingerprint: nodeFingerprint(clusterId, directoryId) },
    )
  }

  failed(_request: Request, error: ErrorCode): Response {
    return this.#refused(error, null)
  }

  #refused(errorCode: ErrorCode, errorMessage: string | null): Response {
    return { throttleTimeMs: 0, errorCode, errorMessage, clusterId: '', brokers: [] }
  }
}
