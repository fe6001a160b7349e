// Handles join requests on a cluster member: checks the request against the member list, gets a node id from the
// controller, and responds with the state that the new node must persist before it takes part in any quorum.
//
// An operator can declare a member's data directory lost (`--lost-directory`), so that an empty one takes its place.
// `replacedDirectories` records these replacements, and maps a member's original directory id to its current one.

import type { NodeId } from '#foundation/base/brand.ts'
import { namesDirectory } from '#foundation/base/directory-id.ts'
import { hostPort, isLoopback } from '#foundation/base/hosts.ts'
import { isSameAddress, type Member, type MemberList } from '#log/peers/membership/member-list.ts'
import type { JoinRequest, MemberResponse } from '#log/peers/membership/member-messages.ts'
import type { MemberTable } from '#log/peers/membership/member-table.ts'
import { isCommandOutcomeUnknown } from '#kafka/controller/commands.ts'
import type { ControllerCommands } from '#kafka/controller/command-table.ts'
import type { Store } from '#log/storage/store.ts'

export interface JoinRequestHandlerOptions {
  readonly membership: MemberTable
  readonly store: Pick<Store, 'replacedDirectories'>
  readonly isUp: (node: NodeId) => boolean
}

const refused = (reason: string): MemberResponse => ({ kind: 'refused', reason })
const retry = (reason: string): MemberResponse => ({ kind: 'retry', reason })

export class JoinRequestHandler {
  readonly #options: JoinRequestHandlerOptions
  #controller: Pick<ControllerCommands, 'changeMember'> | undefined

  constructor(options: JoinRequestHandlerOptions) {
    this.#options = options
  }

  /**
   * Enables admitting new nodes. Until then, only nodes that replace a lost disk are admitted, because they need no new
   * id.
   */
  useController(controller: Pick<ControllerCommands, 'changeMember'>): void {
    this.#controller = controller
  }

  async admit(directoryId: string, request: JoinRequest): Promise<MemberResponse> {
    const { membership } = this.#options
    if (request.list !== null && membership.list !== undefined) membership.merge(request.list)
    const { list } = membership
    const known = list?.members.find((member) => member.directoryId === directoryId)
    if (!request.isEmpty) {
      if (known !== undefined) return this.#admitted(known.nodeId)
      if (list === undefined && this.#controller === undefined) return retry('the node is starting')
      return refused(
        "The data directory holds the data of another cluster or of a standalone node, and clusters can't be merged. " +
          'Give an empty directory.',
      )
    }
    if (list !== undefined && known === undefined) {
      const verdict = this.#checkNewDirectory(list, request)
      if (verdict !== undefined) return verdict
    }
    if (this.#controller === undefined) return retry('the node is waiting for a controller')
    const { nodeId, address, machine, levels, listenerNames, joinsWith } = request
    const result = await this.#controller.changeMember({
      kind: 'join',
      nodeId,
      directoryId,
      raft: hostPort(address),
      machine,
      levels,
      listenerNames,
      usedIds: [...(list?.members.map((member) => member.nodeId) ?? []), ...(list?.removed ?? [])],
      ...(joinsWith !== undefined && { joinsWith }),
    })
    if (result.nodeId !== null) return this.#admitted(result.nodeId)
    return (isCommandOutcomeUnknown(result) ? retry : refused)(result.errorMessage ?? '')
  }

  /**
   * Handles an unknown data directory whose address or id conflicts with a member. Returns undefined if there is no
   * conflict.
   */
  #checkNewDirectory(
    { members }: MemberList,
    { nodeId, address, lostDirectories }: JoinRequest,
  ): Promise<MemberResponse> | MemberResponse | undefined {
    const { membership, isUp } = this.#options
    const unlike = members.find(({ host }) => isLoopback(host) !== isLoopback(address.host))
    if (unlike !== undefined) {
      return refused(
        `Node ${unlike.nodeId} has the Raft address ${hostPort(unlike)} and this node ${hostPort(address)}, ` +
          'one of which is a loopback address. Give all nodes addresses that every node can reach.',
      )
    }
    const resident = members.find((member) => isSameAddress(member, address))
    const replaced = resident ?? members.find((member) => member.nodeId === nodeId)
    if (replaced === undefined) return undefined
    const lost = this.#directoryOf(replaced)
    if (
      !lostDirectories.some((name) => namesDirectory(name, lost)) ||
      (nodeId ?? replaced.nodeId) !== replaced.nodeId
    ) {
      // Refuse, because an empty directory at a member's address usually means that the member's volume failed to
      // mount.
      const taken = resident === undefined ? `The id ${nodeId}` : `The address ${hostPort(address)}`
      return refused(
        `${taken} belongs to node ${replaced.nodeId}, which has another data directory (${lost}). Start that node with its own ` +
          `directory, or give this one another ${resident === undefined ? 'id' : 'address'}. Only if that directory is permanently ` +
          `lost, start once with --lost-directory ${lost}: the node then replicates its data from the other nodes.`,
      )
    }
    if (isUp(replaced.nodeId)) return retry(`node ${replaced.nodeId} is still running`)
    membership.announceFor(replaced.nodeId, address)
    return this.#admitted(replaced.nodeId)
  }

  #directoryOf({ directoryId }: Member): string {
    return this.#options.store.replacedDirectories.current(directoryId)
  }

  /**
   * Builds the `admitted` response. The member list is persisted before the replaced directories are read, so a
   * concurrent disk replacement either appears in the response or sees the new member and waits for it (decision 0043).
   */
  async #admitted(nodeId: NodeId): Promise<MemberResponse> {
    const { membership, store } = this.#options
    const isDurable = await membership.flush()
    const { list } = membership
    if (!isDurable || list === undefined) return retry("the node can't persist its list of members")
    return { kind: 'admitted', nodeId, list, replaced: store.replacedDirectories.all }
  }
}
