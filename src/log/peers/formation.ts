// Founds a cluster from a static list of peers, exactly once (law R6 in docs/laws.md). A node with an empty directory
// reports that to every listed peer. Only if all listed nodes are empty and have the same list does the lowest id
// generate the cluster id and persist the initial metadata voters with their directory ids. The others then adopt that
// cluster.
//
// A node adopts an existing cluster only if the cluster lists its directory, as a founder or as a later member, because
// a wiped node must not vote after losing its state. If the old directory is permanently lost, the new one can replace
// it (`new-disk.ts`). Nodes that joined later are not in the static list, so every founder first listens for their
// connections (`founding-delay.ts`).

import { asNodeId, type NodeId } from '#foundation/base/brand.ts'
import { directoryGeneration, isSuccessorDirectoryId, originalDirectoryId } from '#foundation/base/directory-id.ts'
import type { Voter } from '#foundation/base/voter.ts'
import type { Logger, Timer, Timers } from '#foundation/env/env.ts'
import type { Store } from '#log/storage/store.ts'
import {
  decodeFormationStatus,
  encodeFormationStatus,
  type FormationStatus,
  FORMATION_STATUS_VERSION,
} from './formation-status.ts'
import type { FoundingDelay } from './founding-delay.ts'
import { isSameAddress, memberOf } from './membership/member-list.ts'
import type { MemberTable } from './membership/member-table.ts'
import { nextDiskReplacementStep } from './new-disk.ts'
import type { HandshakeFailure } from './transport/handshake.ts'
import type { NodeIdentity, PeerAddress } from './transport/transport.ts'

/** This node cannot form or join the cluster in its current state. The message says why and what to do. */
export class FormationError extends Error {
  override readonly name = 'FormationError'
}

/** The directory has replaced a lost one, so the node must restart with its new identity. */
export class PlaceTaken extends Error {
  override readonly name = 'PlaceTaken'
}

export interface FormedCluster {
  readonly clusterId: string
  /** The founders: the initial voters of the metadata log, in preferred order. */
  readonly voters: readonly Voter[]
}

export interface ClusterFormationOptions {
  readonly timers: Timers
  readonly log: Logger
  /**
   * `advertisedId` is the id that the directory announces. After replacing a lost directory, it is the original
   * `directoryId` plus a generation and a random part.
   */
  readonly self: { readonly nodeId: NodeId } & Pick<Store, 'directoryId' | 'advertisedId'>
  /** The nodes that found the cluster, this node included. */
  readonly peers: readonly PeerAddress[]
  /** If this table holds a member list, the list overrides `peers`, and this node never founds a new cluster. */
  readonly membership?: Pick<MemberTable, 'list' | 'clusterId' | 'merge'>
  /** No cluster is founded with this node until the delay is over. */
  readonly delay?: FoundingDelay
  /** The cluster recorded in this node's directory, if any. */
  readonly formed: FormedCluster | undefined
  /** The directory is empty because it lost its data (law R5), so the node may only rejoin an existing cluster. */
  readonly lost?: boolean
  /** The permanently lost directory that this one is to replace, as named by an operator. */
  readonly lostDirectory?: string | undefined
  readonly store: Pick<Store, 'replacedDirectories' | 'replaceLostDirectory'>
  /** True if none of this node's replicas is still recovering lost data (law R5). */
  readonly isWhole: () => boolean
  /** Called when this directory turns out to have been replaced by another. */
  readonly onReplaced: (by: string) => void
  /** Returns why a peer is refused for its version. A node without data then does not wait for it. */
  readonly versionProblem?: () => string | undefined
  readonly newClusterId: () => string
  readonly send: (to: NodeId, body: Uint8Array) => boolean
  /** Durably records that this node belongs to the cluster. */
  readonly adopt: (cluster: FormedCluster) => Promise<void>
}

const STATUS_INTERVAL_MS = 50
const WARN_INTERVAL_MS = 10_000

export class ClusterFormation {
  readonly #options: ClusterFormationOptions
  readonly #list: string
  /** The latest status from each peer's current process. */
  readonly #peerStatuses = new Map<NodeId, { readonly identity: NodeIdentity; readonly status: FormationStatus }>()
  #formed: FormedCluster | undefined
  #adopting = false
  #timer: Timer | undefined
  #done: ((cluster: FormedCluster) => void) | undefined
  #failed: ((error: Error) => void) | undefined
  #rounds = 0
  /** The id under which this directory asks to replace a lost one. */
  #replacementId: string | undefined
  #waitsFor: string | undefined
  /** True if the reason in `#waitsFor` is that too few nodes have intact data. */
  #lacksMajority = false
  #lossAccepted = false

  constructor(options: ClusterFormationOptions) {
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
      this.#broadcastStatus()
    })
  }

  /**
   * Handles a peer's status, and replies if this node is formed and the peer is not. Throws if the status is invalid.
   */
  receive(from: NodeIdentity, body: Uint8Array): void {
    const status = decodeFormationStatus(body)
    // Merge the members first, because a replacement disk must wait for every member that the sender knows.
    if (status.members !== undefined) this.#options.membership?.merge(status.members)
    // `asks` is the id under which the peer's empty directory wants to replace a lost one.
    if (status.asks !== null) void this.#accept(from, status.asks)
    this.#lookForSuccessor(status)
    if (this.#formed !== undefined) {
      if (status.formed === null) this.#sendStatus(from.nodeId)
      return
    }
    this.#peerStatuses.set(from.nodeId, { identity: from, status })
    this.#tryFormOrJoin()
  }

  /** Called when the Raft listener has rejected a handshake. */
  onRefused(failure: HandshakeFailure, remote: string): void {
    this.#options.delay?.onRefused(failure, remote)
  }

  /**
   * True if this node must not found a cluster: the founding delay is still running, or the node has learned of an
   * existing cluster.
   */
  get #isFoundingBlocked(): boolean {
    const { delay, membership } = this.#options
    if (this.clusterId !== undefined) return false
    return delay?.isOver === false || membership?.list !== undefined
  }

  announceMembers(to: readonly NodeId[]): void {
    if (this.#formed === undefined || this.#options.membership?.list === undefined) return
    for (const node of to) this.#sendStatus(node)
  }

  /**
   * Sets the cluster directly, instead of `run`. For a standalone node that opens a Raft listener, because such a node
   * stores its cluster id only in the metadata.
   */
  setFormed(cluster: FormedCluster): void {
    this.#formed = cluster
  }

  get #others(): NodeId[] {
    const { self, peers, membership } = this.#options
    return (membership?.list?.members ?? peers).map(({ nodeId }) => nodeId).filter((nodeId) => nodeId !== self.nodeId)
  }

  /** The directory id that the cluster has on record for the node, or undefined if it is not a member. */
  #directoryOf(node: NodeId, founders: readonly Voter[]): string | undefined {
    const list = this.#options.membership?.list
    return (list?.members ?? founders).find(({ nodeId }) => nodeId === node)?.directoryId
  }

  /** Undefined if the node is not a member, or this one does not know its cluster yet. */
  originalDirectoryOf(node: NodeId): string | undefined {
    return this.#directoryOf(node, this.#formed?.voters ?? [])
  }

  /** Sends this node's status to a rejected peer, so that the peer learns why it must not take part. */
  turnAway(node: NodeId): void {
    this.#sendStatus(node)
  }

  /** Records a peer's replacement disk, and acknowledges it once that is durable. */
  async #accept({ nodeId, directoryId }: NodeIdentity, as: string): Promise<void> {
    const { store, log } = this.#options
    const voter = this.originalDirectoryOf(nodeId)
    const isItsOwn = voter === undefined || voter === originalDirectoryId(as)
    if (!isSuccessorDirectoryId(as, directoryId) || !isItsOwn) return
    if (store.replacedDirectories.current(originalDirectoryId(as)) !== as) {
      log.warn('a replacement disk is taking the place of a lost one', { event: 'damage', node: nodeId })
    }
    try {
      await store.replacedDirectories.accept([as])
    } catch (error) {
      log.warn('the replacement disk of a node could not be recorded', { node: nodeId, error: String(error) })
      return
    }
    this.#sendStatus(nodeId)
  }

  /** Detects that this node is running on a directory that has since been replaced. */
  #lookForSuccessor({ replaced }: FormationStatus): void {
    const { directoryId, advertisedId } = this.#options.self
    const later = replaced.find(
      (id) => originalDirectoryId(id) === directoryId && directoryGeneration(id) > directoryGeneration(advertisedId),
    )
    if (later !== undefined) this.#options.onReplaced(later)
  }

  /** Discards the status of a process that went down. */
  peerDown(node: NodeId): void {
    this.#peerStatuses.delete(node)
  }

  close(): void {
    this.#timer?.cancel()
    this.#failed?.(new FormationError('the node was stopped before its cluster was formed'))
    this.#settled()
  }

  #broadcastStatus(): void {
    for (const nodeId of this.#others) this.#sendStatus(nodeId)
    if (this.#rounds++ % (WARN_INTERVAL_MS / STATUS_INTERVAL_MS) === 0) this.#logWaitReason()
    this.#tryFormOrJoin()
    if (this.#done === undefined) return
    this.#timer = this.#options.timers.after(STATUS_INTERVAL_MS, () => this.#broadcastStatus())
  }

  #sendStatus(node: NodeId): void {
    const members = this.#formed && this.#options.membership?.list
    this.#options.send(
      node,
      encodeFormationStatus({
        version: FORMATION_STATUS_VERSION,
        peers: this.#list,
        lost: this.#options.lost === true || this.#isFoundingBlocked,
        formed: this.#own(),
        whole: this.#formed !== undefined && this.#options.isWhole(),
        replaced: this.#options.store.replacedDirectories.all,
        asks: this.#replacementId ?? null,
        ...(members === undefined ? {} : { members }),
      }),
    )
  }

  #own(): FormationStatus['formed'] {
    if (this.#formed === undefined) return null
    const { clusterId, voters } = this.#formed
    return { clusterId, voters: voters.map(({ nodeId, directoryId }) => [nodeId, directoryId]) }
  }

  /** Undefined until this node belongs to a cluster. */
  get clusterId(): string | undefined {
    return this.#formed?.clusterId ?? this.#options.membership?.clusterId
  }

  /** The peers that have not sent a status yet. */
  get missing(): NodeId[] {
    return this.#others.filter((nodeId) => !this.#peerStatuses.has(nodeId))
  }

  /** Why a replacement disk has not taken over yet. */
  get waitsFor(): string | undefined {
    return this.#waitsFor
  }

  /**
   * True if this replacement disk is waiting because too few nodes are intact to guarantee that the lost disk's data
   * survives.
   */
  get lacksMajority(): boolean {
    return this.#lacksMajority
  }

  /** An operator accepts the data loss, so the replacement disk stops waiting for an intact majority. Not persisted. */
  acceptLoss(): void {
    this.#lossAccepted = true
    this.#tryFormOrJoin()
  }

  #logWaitReason(): void {
    if (this.#rounds <= 1) return // formation is usually instant
    const { missing } = this
    if (this.#waitsFor !== undefined) {
      this.#options.log.warn('a replacement disk is waiting to take the place of the lost one', {
        reason: this.#waitsFor,
      })
    }
    const reason = this.#options.delay?.waitsFor
    if (reason !== undefined) this.#options.log.warn('this node founds no new cluster', { reason })
    const lost = [...this.#peerStatuses].filter(([, { status }]) => status.lost).map(([node]) => node)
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

  #tryFormOrJoin(): void {
    if (this.#done === undefined || this.#adopting) return
    const { self, peers, membership } = this.#options
    const versionProblem = this.#options.versionProblem?.()
    if (versionProblem !== undefined) return this.#fail(versionProblem)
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
    for (const { status } of this.#peerStatuses.values()) {
      if (status.formed !== null) {
        this.#join(status.formed)
        return
      }
    }
    if (this.#options.lost === true || list !== undefined || this.#isFoundingBlocked) return
    const others = peers.filter(({ nodeId }) => nodeId !== self.nodeId)
    if (others.some(({ nodeId }) => nodeId < self.nodeId)) return
    const voters: Voter[] = [{ nodeId: self.nodeId, directoryId: self.directoryId }]
    for (const { nodeId } of others) {
      const said = this.#peerStatuses.get(nodeId)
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
    if (known !== self.directoryId) return this.#replaceDirectory(known)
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

  #replaceDirectory(voter: string): void {
    const { self, lostDirectory, store } = this.#options
    const step = nextDiskReplacementStep({
      nodeId: self.nodeId,
      own: self.advertisedId,
      voter,
      lost: lostDirectory,
      lossAccepted: this.#lossAccepted,
      others: new Map(this.#others.map((nodeId) => [nodeId, this.#peerStatuses.get(nodeId)?.status])),
    })
    this.#waitsFor = step.kind === 'wait' || step.kind === 'ask' ? step.why : undefined
    this.#lacksMajority = 'lacksMajority' in step
    if (step.kind === 'refused') this.#fail(new FormationError(step.why))
    if (step.kind === 'ask') this.#replacementId = step.as
    if (step.kind !== 'accepted') return
    this.#adopting = true
    store.replaceLostDirectory(step.as, step.known).then(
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
    void this.#persistAndAnnounce(cluster)
  }

  async #persistAndAnnounce(cluster: FormedCluster): Promise<void> {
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
    // Announce the new cluster at once, because the other nodes are waiting to join it.
    for (const nodeId of this.#others) this.#sendStatus(nodeId)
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
