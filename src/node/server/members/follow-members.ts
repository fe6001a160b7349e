// Applies joins and removals from the metadata to this node's member list.

import { FeatureLevel } from '#foundation/base/format-level.ts'
import type { Member } from '#log/peers/membership/member-list.ts'
import type { MemberTable } from '#log/peers/membership/member-table.ts'
import type { Partners } from '#log/peers/partners.ts'
import type { PeerAddress } from '#log/peers/transport/transport.ts'
import { activeFeatureLevelOf, type MetadataImage } from '#kafka/controller/metadata/metadata-image.ts'
import type { MetadataView } from '#kafka/controller/metadata/metadata-view.ts'
import type { NetAddress } from '#foundation/env/network.ts'

/**
 * Keeps `membership` in sync with the metadata, and returns a function that unsubscribes. `configured` holds the
 * founders' addresses from this node's options, which covers founders that have not registered yet.
 */
export function syncMembersFromMetadata(
  metadata: Pick<MetadataView, 'image' | 'onChange'>,
  membership: MemberTable,
  configured: readonly PeerAddress[],
): () => void {
  let merged: MetadataImage['members'] | undefined
  const follow = (): void => {
    const { image } = metadata
    // Records from below this feature level, which a node sees before the migration or in a replay, name no members.
    if (activeFeatureLevelOf(image) < FeatureLevel.MEMBERSHIP || image.members === merged) return
    merged = image.members
    const members = [...merged.values()].flatMap(({ nodeId, directoryId, raft }): Member[] => {
      const address = configured.find((peer) => peer.nodeId === nodeId) ?? addressOf(raft)
      if (address === undefined) return []
      // The address epoch counts a node's changes of address, so any address that it has announced since is newer.
      return [{ nodeId, host: address.host, port: address.port, directoryId, addressEpoch: 0 }]
    })
    const removed = [...image.removedMembers.keys()]
    membership.merge({ clusterId: image.clusterId, members, removed })
  }
  follow()
  return metadata.onChange(follow)
}

/** Tells `partners` the members' machines and ports. Returns a function that unsubscribes. */
export function syncPartnersFromMetadata(
  metadata: Pick<MetadataView, 'image' | 'onChange'>,
  partners: Pick<Partners, 'setMembers'>,
): () => void {
  let told: MetadataImage['members'] | undefined
  const follow = (): void => {
    if (metadata.image.members === told) return
    told = metadata.image.members
    partners.setMembers([...told.values()])
  }
  follow()
  return metadata.onChange(follow)
}

function addressOf(text: string | null): NetAddress | undefined {
  if (text === null) return undefined
  const colon = text.lastIndexOf(':')
  return { host: text.slice(0, colon).replace(/^\[(.*)\]$/, '$1'), port: Number(text.slice(colon + 1)) }
}
