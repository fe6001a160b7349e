// An operator accepts as lost what most replicas of some groups forgot (law R5, decision 0023). Any node may carry it out: it asks all
// voters how they are, judges (`loss-verdicts.ts`), and tells those that are to be whole.
//
// Two that do so at the same time, or once more after the first fell silent, must not make more replicas whole together than either
// meant to. So each begins by asking under a number of its own, above all that the nodes know; a node takes orders only under the last
// one. Orders that were carried out before show in its answer, and earlier ones that are still on their way come to nothing.

import type { LeaderEpoch, LogId, NodeId } from '../../base/brand.ts'
import type { Voter } from '../../base/voter.ts'
import type { Random } from '../../env/env.ts'
import { CallError, type Rpc } from '../../peers/rpc.ts'
import type { Formation } from '../../peers/formation.ts'
import type { RaftGroup } from '../group/group.ts'
import { type GroupVerdict, judgeGroup, type Judgement, type KnownVoters, type ReplicaReport } from './loss-verdicts.ts'
import { CallMethod } from '../../peers/methods.ts'

/** From memory. */
const ANSWER_MS_MAX = 1_000
/** After a write. */
const ORDER_MS_MAX = 5_000

export interface LossAcceptanceOptions {
  readonly nodeId: NodeId
  /** All nodes of the cluster, this one included. */
  readonly nodes: readonly NodeId[] | (() => readonly NodeId[])
  readonly random: Random
  readonly calls: Pick<Rpc, 'call' | 'handle'>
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

interface Question {
  /** Absent: it only looks. */
  readonly number?: number
  readonly groups: readonly LogId[]
}

interface Answer {
  /** The last under which it was asked. */
  readonly number: number
  readonly newDisk: boolean
  readonly states: readonly (ReplicaReport | null)[]
}

interface Order {
  readonly number: number
  readonly clear: readonly Clearance[]
}

/** The voters are `Judgement.reconfigure`'s, and are sent from `Level.MEMBERSHIP` on. */
type Clearance = readonly [id: LogId, term: LeaderEpoch, voters?: readonly Voter[]]

export class LossAcceptance {
  readonly #options: LossAcceptanceOptions
  /** What this node answers, by method. */
  readonly #own = new Map<number, (asked: unknown) => unknown>()
  /** The last under which it was asked. */
  #number = 0

  constructor(options: LossAcceptanceOptions) {
    this.#options = options
    this.#serve(CallMethod.LOSSES, (question: Question) => this.#answer(question))
    this.#serve(CallMethod.ACCEPT_LOSS, (order: Order) => this.#obey(order))
    this.#serve(CallMethod.ACCEPT_NEW_DISK, () => {
      options.formation.acceptLoss()
      return true
    })
  }

  #serve<Asked>(method: number, answer: (asked: Asked) => unknown): void {
    this.#own.set(method, answer as (asked: unknown) => unknown)
    this.#options.calls.handle(method, async (_, body) => encode(await answer(decode(body))))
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
    return (await this.#call<boolean>(node, CallMethod.ACCEPT_NEW_DISK, {})) !== undefined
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
      const order: Order = { number, clear }
      const done = new Set(await this.#call<LogId[]>(node, CallMethod.ACCEPT_LOSS, order))
      for (const [id] of clear) if (!done.has(id)) verdicts.set(id, { kind: 'unsure' })
    })
    await Promise.all(obeyed)
    return verdicts
  }

  /** Each node about its replicas of the groups, in their order. */
  async #ask(groups: Groups, number?: number): Promise<Map<NodeId, Answer | undefined>> {
    const asked = this.nodes.map(async (node) => {
      const question: Question = { groups: groupsOn(node, groups), ...(number === undefined ? {} : { number }) }
      return [node, await this.#call<Answer>(node, CallMethod.LOSSES, question)] as const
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

  /** Undefined: no answer. */
  async #call<T>(node: NodeId, method: number, body: unknown): Promise<T | undefined> {
    const { nodeId, calls } = this.#options
    if (node === nodeId) return (await this.#own.get(method)?.(body)) as T
    const withinMs = method === CallMethod.LOSSES ? ANSWER_MS_MAX : ORDER_MS_MAX
    try {
      return decode<T>(await calls.call(node, method, encode(body), withinMs))
    } catch (error) {
      if (error instanceof CallError) return undefined
      throw error
    }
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

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value))
const decode = <T>(bytes: Uint8Array): T => JSON.parse(new TextDecoder().decode(bytes)) as T
