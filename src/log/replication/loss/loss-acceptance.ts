// Lets an operator accept data loss in Raft groups where most replicas have lost data (law R5 in docs/laws.md, decision
// 0023). Any node can run this: it queries all voters, reaches a verdict (`raft/loss-verdicts.ts`), and orders the chosen
// replicas to clear their suspect flag, so that they may vote again.
//
// Concurrent or retried runs must not together clear more replicas than a single run would. So each run first queries
// the nodes under a new, highest fencing number, and a node obeys only orders with the latest number. Orders that a
// node has already carried out show in its response, and older orders still in flight are ignored.

import type { LeaderEpoch, LogId, NodeId } from '#foundation/base/brand.ts'
import type { Random } from '#foundation/env/env.ts'
import {
  defineRpc,
  MalformedRpcError,
  type RpcRequestOf,
  type RpcResponseOf,
  type RpcDefinition,
} from '#log/peers/define-rpc.ts'
import { jsonBody } from '#log/peers/rpc-bodies.ts'
import { CallError, type RpcTransport } from '#log/peers/rpc.ts'
import { json } from '#foundation/protocol/json.ts'
import type { ClusterFormation } from '#log/peers/formation.ts'
import type { LossOrder } from '#log/raft/accepted-loss.ts'
import {
  type GroupLossVerdict,
  judgeGroupLoss,
  type LossJudgement,
  losesNothing,
  lossOrderFor,
  type VotersKnownToMetadata,
  type ReplicaDataLossReport,
} from '#log/raft/loss-verdicts.ts'
import type { RaftGroup } from '../group/group.ts'

/** The timeout of `DESCRIBE_DATA_LOSS_RPC`, which is served from memory. */
const QUERY_TIMEOUT_MS = 1_000
/** The timeout of the RPCs that accept a loss, which may need a durable write. */
const ORDER_MS_MAX = 5_000

export interface LossAcceptanceOptions {
  readonly nodeId: NodeId
  /** All nodes of the cluster, this one included. */
  readonly nodes: readonly NodeId[] | (() => readonly NodeId[])
  readonly random: Random
  readonly calls: RpcTransport
  readonly groupOf: (id: LogId) => RaftGroup | undefined
  /** Resolves when all accepted writes on this node are durable. */
  readonly flush: () => Promise<void>
  /** Tells whether this node's replacement disk waits for an intact majority, and can end that wait. */
  readonly formation: Pick<ClusterFormation, 'lacksMajority' | 'acceptLoss'>
}

/**
 * The groups to examine for data loss. Each maps to its voters if they cannot have changed. Otherwise it maps to what
 * the metadata knows about the voters, and every node is queried.
 */
export type GroupsToCheckForDataLoss = ReadonlyMap<LogId, readonly NodeId[] | VotersKnownToMetadata>

export interface ReplicaLossReports {
  /** Nodes whose replacement disks are waiting for an intact majority. */
  readonly newDisks: readonly NodeId[]
  readonly silent: readonly NodeId[]
  /** The reports per group and queried node. Undefined if the node did not respond or has no replica. */
  readonly groups: ReadonlyMap<LogId, ReadonlyMap<NodeId, ReplicaDataLossReport | undefined>>
}

/**
 * The result of accepting loss for one group. `unsure` means that some replica did not confirm; it is safe to retry.
 */
export type LossAcceptanceOutcome = GroupLossVerdict | { readonly kind: 'unsure' }

export interface AcceptOptions {
  /** Leaves a group alone if another node has lost data too (law R16.7). */
  readonly isOwnOnly?: boolean
  /**
   * May raise the terms in which the groups resume. The groups in `lossless` keep every committed record. If it
   * resolves with undefined, no loss is accepted.
   */
  readonly chooseTerms?: (
    lowest: ReadonlyMap<LogId, LeaderEpoch>,
    lossless: ReadonlySet<LogId>,
  ) => Promise<ReadonlyMap<LogId, LeaderEpoch> | undefined>
}

const position = json.object({ epoch: json.leaderEpoch, offset: json.offset })
const voterList = json.array(json.object({ nodeId: json.nodeId, directoryId: json.string }))

/** `torso` is the name under which `isIncomplete` is sent. */
type SentReport = Omit<ReplicaDataLossReport, 'isIncomplete'> & { readonly torso: boolean }
const toSent = ({ isIncomplete, ...rest }: ReplicaDataLossReport): SentReport => ({ ...rest, torso: isIncomplete })
const fromSent = ({ torso, ...rest }: SentReport): ReplicaDataLossReport => ({ ...rest, isIncomplete: torso })

const replicaReport: json.Type<SentReport> = json.object({
  term: json.leaderEpoch,
  suspect: json.boolean,
  led: json.boolean,
  end: position,
  torso: json.boolean,
  floor: json.optional(position),
  // The voter sets of the latest configuration in the replica's log. Absent if the voters have never changed.
  sets: json.optional(json.array(json.array(json.nodeId))),
})

/**
 * Asks a node for the state of its replicas. If the request has a fencing number, the node then ignores ACCEPT_LOSS
 * requests with lower numbers. The response has the highest number that the node has seen.
 */
export const DESCRIBE_DATA_LOSS_RPC = defineRpc({
  name: 'LOSSES',
  request: jsonBody(json.object({ groups: json.array(json.logId), number: json.optional(json.number) })),
  response: jsonBody(
    json.object({ number: json.number, newDisk: json.boolean, states: json.array(json.nullable(replicaReport)) }),
  ),
})

/** One replica whose data loss is accepted: its group, its new term and any voters from `LossJudgement.reconfigure`. */
const clearance = json.tuple(json.logId, json.leaderEpoch, json.optional(voterList))

/**
 * Tells a node to accept the data loss of these replicas, so that they may vote again. The response lists the replicas
 * that have persisted this.
 */
export const ACCEPT_LOSS_RPC = defineRpc({
  name: 'ACCEPT_LOSS',
  request: jsonBody(json.object({ number: json.number, clear: json.array(clearance) })),
  response: jsonBody(json.array(json.logId)),
})

const groupOrder = json.object({
  group: json.logId,
  term: json.leaderEpoch,
  voters: json.optional(voterList),
  floor: json.optional(position),
})

/** As `ACCEPT_LOSS_RPC`, for orders with a floor. */
export const ACCEPT_LOSS_WITH_FLOORS_RPC = defineRpc({
  name: 'ACCEPT_LOSS_WITH_FLOORS',
  request: jsonBody(json.object({ number: json.number, orders: json.array(groupOrder) })),
  response: jsonBody(json.array(json.logId)),
})

export const ACCEPT_NEW_DISK_RPC = defineRpc({
  name: 'ACCEPT_NEW_DISK',
  request: jsonBody(json.object({})),
  response: jsonBody(json.boolean),
})

type Question = RpcRequestOf<typeof DESCRIBE_DATA_LOSS_RPC>
type Answer = RpcResponseOf<typeof DESCRIBE_DATA_LOSS_RPC>
type PlainOrders = RpcRequestOf<typeof ACCEPT_LOSS_RPC>
type Orders = RpcRequestOf<typeof ACCEPT_LOSS_WITH_FLOORS_RPC>
type GroupOrder = LossOrder & { readonly group: LogId }

/** Calls a node, which may be this one. Resolves with undefined if there is no response. */
type Send<Request, Response> = (node: NodeId, request: Request) => Promise<Response | undefined>

export class LossAcceptance {
  readonly #options: LossAcceptanceOptions
  readonly #askNode: Send<Question, Answer>
  readonly #sendPlainOrders: Send<PlainOrders, readonly LogId[]>
  readonly #sendOrders: Send<Orders, readonly LogId[]>
  readonly #acceptNewDisk: Send<object, boolean>
  /** The highest fencing number that this node has seen. */
  #fencingNumber = 0

  constructor(options: LossAcceptanceOptions) {
    this.#options = options
    this.#askNode = this.#open(DESCRIBE_DATA_LOSS_RPC, QUERY_TIMEOUT_MS, (question) => this.#answer(question))
    this.#sendPlainOrders = this.#open(ACCEPT_LOSS_RPC, ORDER_MS_MAX, ({ number, clear }) =>
      this.#obey({ number, orders: clear.map(([group, term, voters]) => ({ group, term, voters })) }),
    )
    this.#sendOrders = this.#open(ACCEPT_LOSS_WITH_FLOORS_RPC, ORDER_MS_MAX, (orders) => this.#obey(orders))
    this.#acceptNewDisk = this.#open(ACCEPT_NEW_DISK_RPC, ORDER_MS_MAX, () => {
      options.formation.acceptLoss()
      return true
    })
  }

  #open<Request, Response>(
    rpc: RpcDefinition<Request, Response>,
    timeoutMs: number,
    handler: (request: Request) => NoInfer<Response> | Promise<NoInfer<Response>>,
  ): Send<Request, Response> {
    const { nodeId, calls } = this.#options
    rpc.serve(calls, handler)
    return async (node, request) => {
      try {
        return await (node === nodeId ? handler(request) : rpc.call(calls, node, request, timeoutMs))
      } catch (error) {
        // A malformed response is thrown, so that the operator does not mistake a responding node for one that is down.
        if (error instanceof CallError && !(error instanceof MalformedRpcError)) return undefined
        throw error
      }
    }
  }

  /** The current members of the cluster. */
  get nodes(): readonly NodeId[] {
    const { nodes } = this.#options
    return typeof nodes === 'function' ? nodes() : nodes
  }

  async look(groups: GroupsToCheckForDataLoss): Promise<ReplicaLossReports> {
    return lossSurveyOf(groups, await this.#ask(groups))
  }

  /** `states` are the group's reports from `look`. */
  judge(
    groups: GroupsToCheckForDataLoss,
    id: LogId,
    states: ReadonlyMap<NodeId, ReplicaDataLossReport | undefined>,
  ): LossJudgement {
    return judgeGroupLoss(states, knownOf(groups.get(id)!))
  }

  /**
   * Lets the node's replacement disk take over without an intact majority. Returns false if the node did not respond.
   */
  async acceptNewDisk(node: NodeId): Promise<boolean> {
    return (await this.#acceptNewDisk(node, {})) !== undefined
  }

  /**
   * Accepts the data loss in each group that cannot elect a leader because of it. Resolves once the chosen replicas
   * have durably recorded that they may vote again.
   */
  async accept(
    groups: GroupsToCheckForDataLoss,
    { isOwnOnly = false, chooseTerms }: AcceptOptions = {},
  ): Promise<ReadonlyMap<LogId, LossAcceptanceOutcome>> {
    const known = [...(await this.#ask(groups)).values()].map((answer) => answer?.number ?? 0)
    const number = Math.floor(Math.max(...known)) + 1 + this.#options.random.float()
    const answers = await this.#ask(groups, number)
    for (const [node, answer] of answers) {
      if (answer?.number !== number) answers.set(node, undefined)
    }
    const verdicts = new Map<LogId, LossAcceptanceOutcome>()
    const lost = new Map<LogId, LossJudgement & { readonly verdict: { readonly kind: 'lost' } }>()
    for (const [id, states] of lossSurveyOf(groups, answers).groups) {
      const judgement = this.judge(groups, id, states)
      const { verdict, replicas } = judgement
      verdicts.set(id, verdict)
      if (verdict.kind !== 'lost') continue
      const others = [...replicas].filter(([node]) => node !== this.#options.nodeId)
      if (isOwnOnly && others.some(([, state]) => state?.suspect === true || state?.isIncomplete === true)) {
        verdicts.set(id, { kind: 'unsure' })
        continue
      }
      lost.set(id, { ...judgement, verdict })
    }
    const lowest = new Map(Array.from(lost, ([id, { verdict }]) => [id, verdict.term]))
    const lossless = new Set(
      [...lost.keys()].filter((id) => losesNothing(lost.get(id)!, knownOf(groups.get(id)!).initial)),
    )
    const terms = chooseTerms === undefined ? lowest : await chooseTerms(lowest, lossless)
    const ordersByNode = new Map<NodeId, GroupOrder[]>()
    for (const [id, judgement] of lost) {
      const term = terms?.get(id)
      verdicts.set(id, term === undefined ? { kind: 'unsure' } : { ...judgement.verdict, term })
      if (term === undefined) continue
      for (const node of judgement.verdict.clear) {
        const orders = ordersByNode.get(node) ?? []
        orders.push({ group: id, ...lossOrderFor(node, judgement, term) })
        ordersByNode.set(node, orders)
      }
    }
    const obeyed = [...ordersByNode].map(async ([node, orders]) => {
      const done = new Set(await this.#order(node, { number, orders }))
      for (const { group } of orders) if (!done.has(group)) verdicts.set(group, { kind: 'unsure' })
    })
    await Promise.all(obeyed)
    return verdicts
  }

  /** Resolves with the groups whose orders the node has carried out. */
  async #order(node: NodeId, { number, orders }: Orders): Promise<readonly LogId[] | undefined> {
    if (orders.some(({ floor }) => floor !== undefined)) return this.#sendOrders(node, { number, orders })
    const clear = orders.map(({ group, term, voters }): json.Infer<typeof clearance> =>
      voters === undefined ? [group, term] : [group, term, voters],
    )
    return this.#sendPlainOrders(node, { number, clear })
  }

  /** Queries each node about its replicas of the groups. A response lists them in request order. */
  async #ask(groups: GroupsToCheckForDataLoss, number?: number): Promise<Map<NodeId, Answer | undefined>> {
    const asked = this.nodes.map(async (node) => {
      return [node, await this.#askNode(node, { groups: groupsOn(node, groups), number })] as const
    })
    return new Map(await Promise.all(asked))
  }

  #answer({ number, groups }: Question): Answer {
    if (number !== undefined && number > this.#fencingNumber) this.#fencingNumber = number
    const { groupOf, formation } = this.#options
    return {
      number: this.#fencingNumber,
      newDisk: formation.lacksMajority,
      states: groups.map((id) => groupOf(id)?.lossState).map((state) => (state ? toSent(state) : null)),
    }
  }

  async #obey({ number, orders }: Orders): Promise<readonly LogId[]> {
    if (number !== this.#fencingNumber) return []
    const done = orders.filter(({ group, ...order }) => this.#options.groupOf(group)?.acceptLoss(order) === true)
    await this.#options.flush()
    return done.map(({ group }) => group)
  }
}

const knownOf = (voters: readonly NodeId[] | VotersKnownToMetadata): VotersKnownToMetadata =>
  'holders' in voters ? voters : { initial: voters, recorded: undefined, holders: voters }

function groupsOn(node: NodeId, groups: GroupsToCheckForDataLoss): readonly LogId[] {
  return [...groups].flatMap(([id, voters]) => ('holders' in voters || voters.includes(node) ? [id] : []))
}

function lossSurveyOf(
  groups: GroupsToCheckForDataLoss,
  answers: ReadonlyMap<NodeId, Answer | undefined>,
): ReplicaLossReports {
  const states = new Map<LogId, Map<NodeId, ReplicaDataLossReport | undefined>>()
  for (const [id, voters] of groups) {
    states.set(id, new Map(knownOf(voters).holders.map((node) => [node, undefined])))
  }
  for (const [node, answer] of answers) {
    if (answer === undefined) continue
    for (const [i, id] of groupsOn(node, groups).entries()) {
      const state = answer.states[i]
      states.get(id)?.set(node, state ? fromSent(state) : undefined)
    }
  }
  const nodes = [...answers]
  return {
    newDisks: nodes.flatMap(([node, answer]) => (answer?.newDisk === true ? [node] : [])),
    silent: nodes.flatMap(([node, answer]) => (answer === undefined ? [node] : [])),
    groups: states,
  }
}
