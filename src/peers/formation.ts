// How a cluster is founded from a static list of peers (law R6), and never twice. A node whose directory is empty tells every listed peer
// so. Only when all of them, this node included, are empty and have the same list, the lowest id draws the cluster id and fixes the
// initial metadata voters with their directory ids, durably; the others adopt that. A node that finds a formed cluster adopts it only if
// the cluster names its directory, as a founder or as a member that joined: one that was emptied must not vote with amnesia. If the old
// directory is permanently lost, the new one can take its place (`new-disk.ts`). Nodes that joined later are not listed, so every founder
// first listens for their calls (`founding-delay.ts`).

import { asNodeId, type NodeId } from '../base/brand.ts'
import { generationOf, isSuccessor, voterOf } from '../base/directory-id.ts'
import type { Voter } from '../base/voter.ts'
import type { Logger, Timer, Timers } from '../env/env.ts'
import type { Store } from '../storage/store.ts'
import { decodeStatus, encodeStatus, type FormationStatus, STATUS_VERSION } from './formation-status.ts'
import type { FoundingDelay } from './founding-delay.ts'
import { isSameAddress, memberOf } from './membership/member-list.ts'
import type { MemberTable } from './membership/membership.ts'
import { newDiskStep } from './new-disk.ts'
import type { HandshakeFailure } from './transport/handshake.ts'
import type { NodeIdentity, PeerAddress } from './transport/transport.ts'

/** The cluster can't be formed or joined by this node as it is; the message says why and what to do. */
export class FormationError extends Error {
  override readonly name = 'FormationError'
}

/** The directory has taken the place of a lost one: the node is to start again, as what it is now. */
export class PlaceTaken extends Error {
  override readonly name = 'PlaceTaken'
}

export interface FormedCluster {
  readonly clusterId: string
  /** The founders: the initial voters of the metadata log, in preferred order. */
  readonly voters: readonly Voter[]
}

export interface FormationOptions {
  readonly timers: Timers
  readonly log: Logger
  readonly self: { readonly nodeId: NodeId } & Pick<Store, 'directoryId' | 'presentId'>
  /** The nodes that found the cluster, this node included. */
  readonly peers: readonly PeerAddress[]
  /** Once it has a list of members, that list replaces `peers`, and this node founds no cluster. */
  readonly membership?: Pick<MemberTable, 'list' | 'clusterId' | 'merge'>
  /** No cluster is founded with this node before it is over. */
  readonly delay?: FoundingDelay
  /** What this node's directory holds. */
  readonly formed: FormedCluster | undefined
  /** The directory holds nothing because it lost what it held (law R5): it can only be told which cluster it belongs to. */
  readonly lost?: boolean
  /** The directory whose place this one is to take, as an operator named it: that one is lost for good. */
  readonly lostDirectory?: string | undefined
  readonly store: Pick<Store, 'replacedDirectories' | 'takePlace'>
  /** All replicas of this node that can be are whole (law R5). */
  readonly isWhole: () => boolean
  /** Another directory has taken the place of this one. */
  readonly onReplaced: (by: string) => void
  readonly newClusterId: () => string
  readonly send: (to: NodeId, body: Uint8Array) => boolean
  /** Makes the cluster this node's own, durably. */
  readonly adopt: (cluster: FormedCluster) => Promise<void>
}

const SAY_EVERY_MS = 50
const COMPLAIN_EVERY_MS = 10_000

export class Formation {
  readonly #options: FormationOptions
  readonly #list: string
  /** What the peers' present processes said. */
  readonly #said = new Map<NodeId, { readonly identity: NodeIdentity; readonly status: FormationStatus }>()
  #formed: FormedCluster | undefined
  #adopting = false
  #timer: Timer | undefined
  #done: ((cluster: FormedCluster) => void) | undefined
  #failed: ((error: Error) => void) | undefined
  #rounds = 0
  /** Under which it wants to take the place of a lost directory. */
  #asks: string | undefined
  #waitsFor: string | undefined
  /** That is what it waits for. */
  #lacksMajority = false
  #lossAccepted = false

  constructor(options: FormationOptions) {
    this.#options = options
    this.#formed = options.formed
    this.#list = canonicalList(options.peers)
  }

  /** Resolves with the cluster that this node belongs to. Fails with FormationError. */
  run(): Promise<FormedCluster> {
    const known = this.#formed
    if (known !== undefined) {
      const problem = this.#listProblem(known)
      return problem === undefined ? Promise.resolve(known) : Promise.reject(problem)
    }
    return new Promise((resolve, reject) => {
      this.#done = resolve
      this.#failed = reject
      this.#say()
    })
  }

  /** Whatever a peer says, it is answered while this node knows more than it. Throws on what is no status. */
  receive(from: NodeIdentity, body: Uint8Array): void {
    const status = decodeStatus(body)
    // First: a replacement disk must wait for every member that the sender knows.
    if (status.members !== undefined) this.#options.membership?.merge(status.members)
    if (status.asks !== null) void this.#accept(from, status.asks)
    this.#lookForSuccessor(status)
    if (this.#formed !== undefined) {
      if (status.formed === null) this.#sayTo(from.nodeId)
      return
    }
    this.#said.set(from.nodeId, { identity: from, status })
    this.#consider()
  }

  /** The Raft port has refused a caller. */
  onRefused(failure: HandshakeFailure, remote: string): void {
    this.#options.delay?.onRefused(failure, remote)
  }

  /** It still listens for an existing cluster, or has heard of one that its directory does not belong to. */
  get #holdsFounding(): boolean {
    const { delay, membership } = this.#options
    if (this.clusterId !== undefined) return false
    return delay?.isOver === false || membership?.list !== undefined
  }

  /** Sends this node's list of members, if it has one. */
  announceMembers(to: readonly NodeId[]): void {
    if (this.#formed === undefined || this.#options.membership?.list === undefined) return
    for (const node of to) this.#sayTo(node)
  }

  /** For a standalone node that has opened a Raft listener, whose cluster id only the metadata knows. Instead of `run`. */
  setFormed(cluster: FormedCluster): void {
    this.#formed = cluster
  }

  get #others(): NodeId[] {
    const { self, peers, membership } = this.#options
    return (membership?.list?.members ?? peers).map(({ nodeId }) => nodeId).filter((nodeId) => nodeId !== self.nodeId)
  }

  /** The directory id by which the cluster knows the node; undefined: it is no member. */
  #directoryOf(node: NodeId, founders: readonly Voter[]): string | undefined {
    const list = this.#options.membership?.list
    return (list?.members ?? founders).find(({ nodeId }) => nodeId === node)?.directoryId
  }

  /** For a peer that must not take part: it learns why. */
  turnAway(node: NodeId): void {
    this.#sayTo(node)
  }

  /** A new disk of the peer: it is told that this node knows of it once that is durable. */
  async #accept({ nodeId, directoryId }: NodeIdentity, as: string): Promise<void> {
    const { store, log } = this.#options
    const voter = this.#directoryOf(nodeId, this.#formed?.voters ?? [])
    const isItsOwn = voter === undefined || voter === voterOf(as)
    if (!isSuccessor(as, directoryId) || !isItsOwn) return
    if (store.replacedDirectories.current(voterOf(as)) !== as) {
      log.warn('a replacement disk is taking the place of a lost one', { event: 'damage', node: nodeId })
    }
    try {
      await store.replacedDirectories.accept([as])
    } catch (error) {
      log.warn('the replacement disk of a node could not be recorded', { node: nodeId, error: String(error) })
      return
    }
    this.#sayTo(nodeId)
  }

  /** This directory was given up, and is here again. */
  #lookForSuccessor({ replaced }: FormationStatus): void {
    const { directoryId, presentId } = this.#options.self
    const later = replaced.find((id) => voterOf(id) === directoryId && generationOf(id) > generationOf(presentId))
    if (later !== undefined) this.#options.onReplaced(later)
  }

  /** What a process said that is gone does not count. */
  peerDown(node: NodeId): void {
    this.#said.delete(node)
  }

  close(): void {
    this.#timer?.cancel()
    this.#failed?.(new FormationError('the node was stopped before its cluster was formed'))
    this.#settled()
  }

  #say(): void {
    for (const nodeId of this.#others) this.#sayTo(nodeId)
    if (this.#rounds++ % (COMPLAIN_EVERY_MS / SAY_EVERY_MS) === 0) this.#complain()
    this.#consider()
    if (this.#done === undefined) return
    this.#timer = this.#options.timers.after(SAY_EVERY_MS, () => this.#say())
  }

  #sayTo(node: NodeId): void {
    const members = this.#formed && this.#options.membership?.list
    this.#options.send(
      node,
      encodeStatus({
        version: STATUS_VERSION,
        peers: this.#list,
        lost: this.#options.lost === true || this.#holdsFounding,
        formed: this.#own(),
        whole: this.#formed !== undefined && this.#options.isWhole(),
        replaced: this.#options.store.replacedDirectories.all,
        asks: this.#asks ?? null,
        ...(members === undefined ? {} : { members }),
      }),
    )
  }

  #own(): FormationStatus['formed'] {
    if (this.#formed === undefined) return null
    const { clusterId, voters } = this.#formed
    return { clusterId, voters: voters.map(({ nodeId, directoryId }) => [nodeId, directoryId]) }
  }

  /** Undefined: this node belongs to none yet. */
  get clusterId(): string | undefined {
    return this.#formed?.clusterId ?? this.#options.membership?.clusterId
  }

  /** The peers that have not said anything yet. */
  get missing(): NodeId[] {
    return this.#others.filter((nodeId) => !this.#said.has(nodeId))
  }

  /** Why a new disk has not taken the place of the lost one yet. */
  get waitsFor(): string | undefined {
    return this.#waitsFor
  }

  /** A new disk waits, since too few nodes are whole to vouch for what the lost one held. */
  get lacksMajority(): boolean {
    return this.#lacksMajority
  }

  /** An operator accepts that this is lost: the new disk waits for no majority. Forgotten when the process ends. */
  acceptLoss(): void {
    this.#lossAccepted = true
    this.#consider()
  }

  #complain(): void {
    if (this.#rounds <= 1) return // most of it takes no time
    const { missing } = this
    if (this.#waitsFor !== undefined) {
      this.#options.log.warn('a replacement disk is waiting to take the place of the lost one', {
        reason: this.#waitsFor,
      })
    }
    const reason = this.#options.delay?.waitsFor
    if (reason !== undefined) this.#options.log.warn('this node founds no new cluster', { reason })
    const lost = [...this.#said].filter(([, { status }]) => status.lost).map(([node]) => node)
    if (this.#options.lost === true) lost.push(this.#options.self.nodeId)
    if (lost.length > 0) {
      this.#options.log.warn(
        "this node lost its data and is waiting for a peer that still has the cluster's membership; it will not form a new cluster",
        { lost: lost.join(', ') },
      )
    }
    if (missing.length === 0 || this.#options.membership?.list !== undefined) return
    this.#options.log.warn('the cluster is not formed yet: all nodes must be up for the first start', {
      missing: missing.join(', '),
    })
  }

  #consider(): void {
    if (this.#done === undefined || this.#adopting) return
    const { self, peers, membership } = this.#options
    const list = membership?.list
    if (list !== undefined && memberOf(list, self.nodeId) === undefined) {
      return this.#refuseNonMember(list.clusterId, list.members)
    }
    const address = peers.find(({ nodeId }) => nodeId === self.nodeId)
    const resident = address && list?.members.find((member) => isSameAddress(member, address))
    if (this.clusterId === undefined && resident !== undefined && resident.nodeId !== self.nodeId) {
      return this.#fail(
        `the data directory is empty, and this Raft address belongs to node ${resident.nodeId} of the cluster ${list?.clusterId}. ` +
          'Start that node with its own directory, or with --join if the directory is permanently lost',
      )
    }
    for (const { status } of this.#said.values()) {
      if (status.formed !== null) {
        this.#join(status.formed)
        return
      }
    }
    if (this.#options.lost === true || list !== undefined || this.#holdsFounding) return
    const others = peers.filter(({ nodeId }) => nodeId !== self.nodeId)
    if (others.some(({ nodeId }) => nodeId < self.nodeId)) return
    const voters: Voter[] = [{ nodeId: self.nodeId, directoryId: self.directoryId }]
    for (const { nodeId } of others) {
      const said = this.#said.get(nodeId)
      if (said === undefined) return
      if (said.status.lost) return
      if (said.status.peers !== this.#list) {
        this.#fail(
          `node ${nodeId} was started with the peers ${said.status.peers}, this node with ${this.#list}; ` +
            'start all nodes with the same list',
        )
        return
      }
      voters.push({ nodeId, directoryId: said.identity.directoryId })
    }
    voters.sort((a, b) => a.nodeId - b.nodeId)
    this.#adopt({ clusterId: this.#options.newClusterId(), voters })
  }

  #join({ clusterId, voters: pairs }: NonNullable<FormationStatus['formed']>): void {
    const { self } = this.#options
    const voters = pairs.map(([nodeId, directoryId]) => ({ nodeId: asNodeId(nodeId), directoryId }))
    const cluster = { clusterId, voters }
    const known = this.#directoryOf(self.nodeId, voters)
    if (known === undefined) return this.#refuseNonMember(clusterId, voters)
    if (known !== self.directoryId) return this.#takePlaceOf(known)
    const problem = this.#listProblem(cluster)
    if (problem !== undefined) this.#fail(problem.message)
    else this.#adopt(cluster)
  }

  #refuseNonMember(clusterId: string, members: readonly Voter[]): void {
    this.#fail(
      `the cluster ${clusterId} has the nodes ${members.map(({ nodeId }) => nodeId).join(', ')}; ` +
        `node ${this.#options.self.nodeId} is not one of them. --peers only founds a cluster: add a node with --join`,
    )
  }

  #takePlaceOf(voter: string): void {
    const { self, lostDirectory, store } = this.#options
    const step = newDiskStep({
      nodeId: self.nodeId,
      own: self.presentId,
      voter,
      lost: lostDirectory,
      lossAccepted: this.#lossAccepted,
      others: new Map(this.#others.map((nodeId) => [nodeId, this.#said.get(nodeId)?.status])),
    })
    this.#waitsFor = step.kind === 'wait' || step.kind === 'ask' ? step.why : undefined
    this.#lacksMajority = 'lacksMajority' in step
    if (step.kind === 'refused') this.#fail(new FormationError(step.why))
    if (step.kind === 'ask') this.#asks = step.as
    if (step.kind !== 'accepted') return
    this.#adopting = true
    store.takePlace(step.as, step.known).then(
      () => this.#fail(new PlaceTaken(step.as)),
      (error: unknown) => this.#fail(new FormationError(`the new disk failed: ${String(error)}`)),
    )
  }

  #listProblem({ clusterId, voters }: FormedCluster): FormationError | undefined {
    if (this.#options.membership?.list !== undefined) return undefined
    const formedBy = voters.map(({ nodeId }) => nodeId).toSorted((a, b) => a - b)
    const listed = this.#options.peers.map(({ nodeId }) => nodeId).toSorted((a, b) => a - b)
    if (formedBy.join() === listed.join()) return undefined
    return new FormationError(
      `the cluster ${clusterId} has the nodes ${formedBy.join(', ')}, the list of peers names ${listed.join(', ')}; ` +
        'start the node with the peers that the cluster was formed with',
    )
  }

  #adopt(cluster: FormedCluster): void {
    this.#adopting = true
    void this.#makeOwn(cluster)
  }

  async #makeOwn(cluster: FormedCluster): Promise<void> {
    try {
      await this.#options.adopt(cluster)
    } catch (error) {
      const why = error instanceof Error ? error.message : String(error)
      this.#fail(`the cluster membership could not be persisted: ${why}`)
      return
    }
    this.#formed = cluster
    this.#timer?.cancel()
    this.#options.log.info('the cluster is formed', { event: 'node', cluster: cluster.clusterId })
    // The others wait for this word.
    for (const nodeId of this.#others) this.#sayTo(nodeId)
    const done = this.#done
    this.#settled()
    done?.(cluster)
  }

  #fail(reason: string | Error): void {
    this.#timer?.cancel()
    const failed = this.#failed
    this.#settled()
    failed?.(typeof reason === 'string' ? new FormationError(reason) : reason)
  }

  #settled(): void {
    this.#done = undefined
    this.#failed = undefined
  }
}

function canonicalList(peers: readonly PeerAddress[]): string {
  return peers
    .toSorted((a, b) => a.nodeId - b.nodeId)
    .map(({ nodeId, host, port }) => `${nodeId}@${host}:${port}`)
    .join(',')
}
