// An operator accepts as lost what most replicas of some groups forgot (law R5, decision 0023). Any node may carry it out: it asks all
// voters how they are, judges (`loss-verdicts.ts`), and tells those that are to be whole.
//
// Two that do so at the same time, or once more after the first fell silent, must not make more replicas whole together than either
// meant to. So each begins by asking under a number of its own, above all that the nodes know; a node takes orders only under the last
// one. Orders that were carried out before show in its answer, and earlier ones that are still on their way come to nothing.

import type { LogId, NodeId } from '../../base/brand.ts'
import type { Random } from '../../env/env.ts'
import { Level } from '../../base/format-level.ts'
import {
  defineRpc,
  MalformedRpcError,
  type RpcRequestOf,
  type RpcResponseOf,
  type RpcDefinition,
} from '../../peers/define-rpc.ts'
import { jsonBody } from '../../peers/rpc-bodies.ts'
import { CallError, type RpcTransport } from '../../peers/rpc.ts'
import { json } from '../../protocol/json.ts'
import type { Formation } from '../../peers/formation.ts'
import type { RaftGroup } from '../group/group.ts'
import { type GroupVerdict, judgeGroup, type Judgement, type KnownVoters, type ReplicaReport } from './loss-verdicts.ts'

/** From memory. */
const ANSWER_MS_MAX = 1_000
/** After a write. */
const ORDER_MS_MAX = 5_000

export interface LossAcceptanceOptions {
  readonly nodeId: NodeId
  /** All nodes of the cluster, this one included. */
  readonly nodes: readonly NodeId[] | (() => readonly NodeId[])
  readonly random: Random
  readonly calls: RpcTransport
  readonly groupOf: (id: LogId) => RaftGroup | undefined
  /** Resolves when everything that was accepted here is durable. */
  readonly flush: () => Promise<void>
  readonly formation: Pick<Formation, 'lacksMajority' | 'acceptLoss'>
}

/** For each group its voters, if they can't have changed. Otherwise what the metadata knows, and every node is asked. */
export type Groups = ReadonlyMap<LogId, readonly NodeId[] | KnownVoters>

export interface Looked {
  /** Nodes whose new disks wait for a majority that could vouch for what the lost ones held. */
  readonly newDisks: readonly NodeId[]
  readonly silent: readonly NodeId[]
  /** By node that was asked; undefined: it is silent, or does not have the replica. */
  readonly groups: ReadonlyMap<LogId, ReadonlyMap<NodeId, ReplicaReport | undefined>>
}

/** `unsure`: some replica did not say that it is whole now; to accept once more does no harm. */
export type AcceptedLoss = GroupVerdict | { readonly kind: 'unsure' }

const replicaReport: json.Type<ReplicaReport> = json.object({
  term: json.leaderEpoch,
  suspect: json.boolean,
  led: json.boolean,
  end: json.object({ epoch: json.leaderEpoch, offset: json.offset }),
  torso: json.boolean,
  sets: json.optional(json.array(json.array(json.nodeId))),
})

/** Asks a node for the state of its replicas. A request without a number changes nothing. The response has the node's last number. */
export const LOSSES_RPC = defineRpc({
  name: 'LOSSES',
  since: Level.FIRST,
  request: jsonBody(json.object({ groups: json.array(json.logId), number: json.optional(json.number) })),
  response: jsonBody(
    json.object({ number: json.number, newDisk: json.boolean, states: json.array(json.nullable(replicaReport)) }),
  ),
})

/** The voters are `Judgement.reconfigure`'s, and are sent from `Level.MEMBERSHIP` on. */
const clearance = json.tuple(
  json.logId,
  json.leaderEpoch,
  json.optional(json.array(json.object({ nodeId: json.nodeId, directoryId: json.string }))),
)

/** Tells a node that these replicas are no longer suspect. The response lists those for which that is durable. */
export const ACCEPT_LOSS_RPC = defineRpc({
  name: 'ACCEPT_LOSS',
  since: Level.FIRST,
  request: jsonBody(json.object({ number: json.number, clear: json.array(clearance) })),
  response: jsonBody(json.array(json.logId)),
})

export const ACCEPT_NEW_DISK_RPC = defineRpc({
  name: 'ACCEPT_NEW_DISK',
  since: Level.FIRST,
  request: jsonBody(json.object({})),
  response: jsonBody(json.boolean),
})

type Question = RpcRequestOf<typeof LOSSES_RPC>
type Answer = RpcResponseOf<typeof LOSSES_RPC>
type Order = RpcRequestOf<typeof ACCEPT_LOSS_RPC>
type Clearance = json.Infer<typeof clearance>

/** Calls a node, which may be this one. Undefined: no response. */
type Send<Request, Response> = (node: NodeId, request: Request) => Promise<Response | undefined>

export class LossAcceptance {
  readonly #options: LossAcceptanceOptions
  readonly #askNode: Send<Question, Answer>
  readonly #orderNode: Send<Order, readonly LogId[]>
  readonly #acceptNewDisk: Send<object, boolean>
  /** The last under which it was asked. */
  #number = 0

  constructor(options: LossAcceptanceOptions) {
    this.#options = options
    this.#askNode = this.#open(LOSSES_RPC, ANSWER_MS_MAX, (question) => this.#answer(question))
    this.#orderNode = this.#open(ACCEPT_LOSS_RPC, ORDER_MS_MAX, (order) => this.#obey(order))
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
        // The operator must not take a node that responds for one that is down.
        if (error instanceof CallError && !(error instanceof MalformedRpcError)) return undefined
        throw error
      }
    }
  }

  /** The present members of the cluster. */
  get nodes(): readonly NodeId[] {
    const { nodes } = this.#options
    return typeof nodes === 'function' ? nodes() : nodes
  }

  async look(groups: Groups): Promise<Looked> {
    return lookedOf(groups, await this.#ask(groups))
  }

  /** The node's new disk takes the place of the lost one, though nobody can vouch for what that held. False: it did not answer. */
  async acceptNewDisk(node: NodeId): Promise<boolean> {
    return (await this.#acceptNewDisk(node, {})) !== undefined
  }

  /** What was to be whole in groups that are judged lost is so, durably. */
  async accept(groups: Groups): Promise<ReadonlyMap<LogId, AcceptedLoss>> {
    const known = [...(await this.#ask(groups)).values()].map((answer) => answer?.number ?? 0)
    const number = Math.floor(Math.max(...known)) + 1 + this.#options.random.float()
    const answers = await this.#ask(groups, number)
    for (const [node, answer] of answers) {
      if (answer?.number !== number) answers.set(node, undefined)
    }
    const verdicts = new Map<LogId, AcceptedLoss>()
    const orders = new Map<NodeId, Clearance[]>()
    for (const [id, states] of lookedOf(groups, answers).groups) {
      const { verdict, reconfigure } = judgementOf(groups, id, states)
      verdicts.set(id, verdict)
      if (verdict.kind !== 'lost') continue
      for (const node of verdict.clear) {
        const order = orders.get(node) ?? []
        order.push(node === reconfigure?.node ? [id, verdict.term, reconfigure.voters] : [id, verdict.term])
        orders.set(node, order)
      }
    }
    const obeyed = [...orders].map(async ([node, clear]) => {
      const done = new Set(await this.#orderNode(node, { number, clear }))
      for (const [id] of clear) if (!done.has(id)) verdicts.set(id, { kind: 'unsure' })
    })
    await Promise.all(obeyed)
    return verdicts
  }

  /** Each node about its replicas of the groups, in their order. */
  async #ask(groups: Groups, number?: number): Promise<Map<NodeId, Answer | undefined>> {
    const asked = this.nodes.map(async (node) => {
      return [node, await this.#askNode(node, { groups: groupsOn(node, groups), number })] as const
    })
    return new Map(await Promise.all(asked))
  }

  #answer({ number, groups }: Question): Answer {
    if (number !== undefined && number > this.#number) this.#number = number
    const { groupOf, formation } = this.#options
    return {
      number: this.#number,
      newDisk: formation.lacksMajority,
      states: groups.map((id) => groupOf(id)?.lossState ?? null),
    }
  }

  async #obey({ number, clear }: Order): Promise<readonly LogId[]> {
    if (number !== this.#number) return []
    const done = clear.filter(([id, term, voters]) => this.#options.groupOf(id)?.acceptLoss(term, voters) === true)
    await this.#options.flush()
    return done.map(([id]) => id)
  }
}

export const judgementOf = (
  groups: Groups,
  id: LogId,
  states: ReadonlyMap<NodeId, ReplicaReport | undefined>,
): Judgement => judgeGroup(states, knownOf(groups.get(id)!))

const knownOf = (voters: readonly NodeId[] | KnownVoters): KnownVoters =>
  'holders' in voters ? voters : { initial: voters, recorded: undefined, holders: voters }

function groupsOn(node: NodeId, groups: Groups): readonly LogId[] {
  return [...groups].flatMap(([id, voters]) => ('holders' in voters || voters.includes(node) ? [id] : []))
}

function lookedOf(groups: Groups, answers: ReadonlyMap<NodeId, Answer | undefined>): Looked {
  const states = new Map<LogId, Map<NodeId, ReplicaReport | undefined>>()
  for (const [id, voters] of groups) {
    states.set(id, new Map(knownOf(voters).holders.map((node) => [node, undefined])))
  }
  for (const [node, answer] of answers) {
    if (answer === undefined) continue
    for (const [i, id] of groupsOn(node, groups).entries()) {
      states.get(id)?.set(node, answer.states[i] ?? undefined)
    }
  }
  const nodes = [...answers]
  return {
    newDisks: nodes.flatMap(([node, answer]) => (answer?.newDisk === true ? [node] : [])),
    silent: nodes.flatMap(([node, answer]) => (answer === undefined ? [node] : [])),
    groups: states,
  }
}
