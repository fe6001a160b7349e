// Planted bugs of voter changes and of joining: each breaks one rule.

import { asOffset } from '#foundation/base/brand.ts'
import { VoterSet } from '#foundation/base/voter-set.ts'
import { ClusterNode } from '#log/peers/cluster-node.ts'
import { FoundingDelay } from '#log/peers/founding-delay.ts'
import { METADATA_LOG_ID } from '#kafka/controller/metadata/metadata-image.ts'
import { ProgressTracker } from '#log/raft/progress-tracker.ts'
import { Raft } from '#log/raft/raft.ts'
import { Replica } from '#log/raft/replica.ts'
import { RaftRoleTransitions } from '#log/raft/roles.ts'
import { VoterChange } from '#log/raft/voter-change.ts'
import { RaftLog } from '#log/replicated-log/raft-log.ts'
import { RaftLogHost } from '#log/replicated-log/raft-log-host.ts'
import { MultiRaft } from '#log/replication/multiraft.ts'
import { TieredRangeVerifier } from '#log/replication/catch-up/remote-starts.ts'
import { JoinRequestHandler } from '#node/server/members/join-request-handler.ts'
import { LocalStore } from '#log/storage/local-store.ts'
import type { Bug } from '../../world/bug.ts'
import type { ProblemName } from '../../world/problems.ts'
import { replaceMethod, replaceGetter, undoAll } from '../../world/replace.ts'

export interface MembershipBug extends Bug {
  /** The problem that must be reported for this bug. */
  readonly foundAs: ProblemName
}

const together =
  (...undo: (() => void)[]) =>
  (): void => {
    for (const one of undo) one()
  }

/** Makes an election winner begin its epoch with the wrong voters. `ended` is the last configuration in its log. */
function beginsWith(choose: (ended: VoterSet, planned: VoterSet) => VoterSet): () => void {
  let ended: VoterSet | undefined
  // Capture the voter set whose votes were just counted, because `votersOfNewEpoch` is called right afterwards.
  const counted = replaceMethod(VoterSet.prototype, 'hasQuorum', (self, original, [test]) => {
    ended = self
    return original(test)
  })
  const begun = replaceMethod(RaftRoleTransitions.prototype, 'votersOfNewEpoch', (_self, original) =>
    choose(ended!, original()),
  )
  return together(begun, counted)
}

const OF_VOTERS: readonly MembershipBug[] = [
  {
    name: 'voters-once-committed',
    what: 'a follower uses a configuration only once it is committed',
    foundAs: 'wrong-voters',
    plant: () =>
      replaceGetter(Replica.prototype, 'voters', ({ self, hardState, log, commit }, original) =>
        hardState.votedFor !== self && log.epochs.entries.some(({ epoch }) => epoch === commit.epoch)
          ? log.votersIn(commit.epoch)
          : original(),
      ),
  },
  {
    name: 'elected-by-one-set',
    what: 'a majority of the outgoing set elects in a joint epoch',
    foundAs: 'no-quorum',
    plant: () =>
      replaceMethod(VoterSet.prototype, 'hasQuorum', (self, original, [test]) =>
        self.isJoint ? new VoterSet(self.current).hasQuorum(test) : original(test),
      ),
  },
  {
    name: 'committed-by-one-set',
    what: 'a majority of the incoming set commits in a joint epoch',
    foundAs: 'no-quorum',
    plant: () =>
      replaceMethod(VoterSet.prototype, 'reachedByQuorum', (self, original, args) =>
        self.isJoint ? self.final.reachedByQuorum(...args) : original(...args),
      ),
  },
  {
    name: 'learner-campaigns',
    what: 'a replica campaigns although its configuration does not name it',
    foundAs: 'learner-campaigned',
    needs: { faults: ['kill-majority'] },
    plant: () => replaceMethod(Replica.prototype, 'isVoter', () => true),
  },
  {
    name: 'no-joint-epoch',
    what: 'the new voters directly follow the old ones',
    foundAs: 'illegal-change',
    plant: () => beginsWith((ended, planned) => (ended.isJoint ? planned : planned.final)),
  },
  {
    name: 'joint-epoch-not-committed',
    what: 'any winner whose log ends in a joint epoch finishes the change',
    foundAs: 'illegal-change',
    needs: { faults: ['kill-leader'], syncSlowness: 20, moments: ['joint epoch begun'] },
    plant: () => beginsWith((ended, planned) => (ended.isJoint ? ended.final : planned)),
  },
  {
    name: 'removed-voter-finishes',
    what: 'a leader that is not among the new voters begins their epoch',
    foundAs: 'illegal-change',
    plant: () => replaceMethod(VoterChange.prototype, 'isInNextSet', () => true),
  },
  {
    name: 'learner-gets-uncommitted',
    what: 'learners are sent the whole log',
    foundAs: 'learner-ahead',
    plant: () =>
      replaceMethod(ProgressTracker.prototype, 'sendLimit', (_self, original, [node, follower]) =>
        original(node, Object.create(follower, { isVoter: { value: true } }) as typeof follower),
      ),
  },
  {
    name: 'reset-without-floor',
    what: 'a log reset sets no floor',
    foundAs: 'floor-lost',
    needs: { faults: ['long-down'], scenario: 'replace', moments: ['final epoch committed'], compactsEagerly: true },
    plant: () => replaceMethod(Replica.prototype, 'raiseFloor', () => {}),
  },
  {
    name: 'healed-by-a-majority',
    what: 'a suspect is healed before every other voter has confirmed the term',
    foundAs: 'healed-too-early',
    needs: { scenario: 'damage' },
    plant: () => replaceMethod(ProgressTracker.prototype, 'hasSeenAllVoters', () => true),
  },
  {
    name: 'log-start-counts-learners',
    what: 'a DeleteRecords is confirmed once any one follower has the log start',
    foundAs: 'no-quorum',
    plant: () =>
      replaceMethod(Raft.prototype, 'logStartOnMajority', (self, original, [own]) => {
        const others = [...self.followers.values()].map(({ logStart }) => logStart)
        return asOffset(Math.max(original(own), Math.min(own, Math.max(0, ...others))))
      }),
  },
]

const OF_REPLICAS: readonly MembershipBug[] = [
  {
    name: 'removal-without-tombstone',
    what: 'a deleted replica is created again without its term, vote and floor',
    foundAs: 'vote-forgotten',
    plant: () =>
      together(
        replaceMethod(LocalStore.prototype, 'drop', (_self, original, [id]) => original(id)),
        replaceMethod(RaftLogHost.prototype, 'open', (_self, original, [{ recordedEpoch: _, ...spec }]) =>
          original(spec),
        ),
      ),
  },
  {
    name: 'deleted-before-recorded',
    what: 'a replica is deleted as soon as its own log does not name it',
    foundAs: 'deleted-too-early',
    plant: () => {
      const hosts = new WeakMap<object, RaftLogHost>()
      return together(
        replaceMethod(RaftLogHost.prototype, 'open', async (self, original, [spec]) => {
          const log = await original(spec)
          if (spec.id !== METADATA_LOG_ID && log.voterSet.has(self.nodeId)) hosts.set(log, self)
          return log
        }),
        replaceMethod(RaftLog.prototype, 'onCommitted', (self, original, args) => {
          original(...args)
          const host = hosts.get(self)
          if (host === undefined || self.voterSet.has(host.nodeId)) return
          hosts.delete(self)
          void Promise.resolve().then(() => host.drop(self.id))
        }),
      )
    },
  },
  {
    name: 'new-replica-created-as-voter',
    what: "a new replica's descriptor names the new voters, not the initial ones",
    foundAs: 'wrong-voters',
    plant: () =>
      replaceMethod(RaftLogHost.prototype, 'open', (self, original, [spec]) => {
        const { nodeId, directoryId } = self
        const isNew = !spec.voters.some((voter) => voter.nodeId === nodeId)
        return original(isNew ? { ...spec, voters: spec.voters.with(-1, { nodeId, directoryId }) } : spec)
      }),
  },
  {
    name: 'damaged-directory-trusted',
    what: 'a directory that may have lost replicas creates them again as intact voters',
    foundAs: 'vote-forgotten',
    needs: { damages: ['new-disk'], scenario: 'damage' },
    plant: () =>
      replaceMethod(MultiRaft.prototype, 'open', async (self, original, args) => {
        if (args[0].id !== METADATA_LOG_ID && self.store.suspect) await self.store.trust()
        return original(...args)
      }),
  },
  {
    name: 'compaction-ignores-learners',
    what: 'compaction removes tombstones below the high watermark while a learner is copying',
    foundAs: 'tombstones-not-kept',
    plant: () => replaceGetter(RaftLog.prototype, 'tombstonesKeptFrom', ({ highWatermark }) => highWatermark),
  },
  {
    name: 'learner-skips-unuploaded',
    what: 'a new replica of a tiered topic begins at the high watermark, not at the end of the manifest',
    foundAs: 'released-too-much',
    needs: { tiers: true },
    plant: () =>
      together(
        replaceMethod(RaftLog.prototype, 'remoteEnd', (self, original) => original() && self.highWatermark),
        replaceMethod(TieredRangeVerifier.prototype, 'ask', (_self, _original, [, , { to }]) => Promise.resolve(to)),
      ),
  },
]

const OF_NODES: readonly MembershipBug[] = [
  {
    name: 'unknown-members-refused',
    what: 'a node that was away never learns of the members that joined meanwhile',
    foundAs: 'change-stuck',
    needs: { scenario: 'away' },
    plant: () =>
      replaceMethod(ClusterNode.prototype, 'peerStates', (_self, original) =>
        original().map((state) => ({ ...state, mismatch: undefined })),
      ),
  },
  {
    name: 'join-forgets-replaced-disks',
    what: 'a joining node is not told which directories were replaced, and does not learn it from them either',
    foundAs: 'change-stuck',
    needs: { damages: ['new-disk'], scenario: 'damage' },
    plant: () =>
      undoAll(
        replaceMethod(JoinRequestHandler.prototype, 'admit', async (_self, original, args) => {
          const response = await original(...args)
          return response.kind === 'admitted' ? { ...response, replaced: [] } : response
        }),
        replaceMethod(ClusterNode.prototype, 'relearnReplacement', () => undefined),
      ),
  },
  {
    name: 'join-from-member-address',
    what: "an empty directory on a member's host is admitted as another node",
    foundAs: 'wrong-member',
    needs: { scenario: 'replace' },
    plant: () =>
      replaceMethod(JoinRequestHandler.prototype, 'admit', (_self, original, [directoryId, request]) => {
        const isFounder = /^node-[123]$/.test(request.address.host)
        const address = isFounder ? { ...request.address, port: 1 } : request.address
        return original(directoryId, { ...request, address })
      }),
  },
  {
    name: 'founds-without-listening',
    what: 'an empty sole founder founds a cluster before the members of its old one can call',
    foundAs: 'vote-forgotten',
    needs: { scenario: 'grow' },
    plant: () => replaceGetter(FoundingDelay.prototype, 'isOver', () => true),
  },
]

export const MEMBERSHIP_BUGS: readonly MembershipBug[] = [...OF_VOTERS, ...OF_REPLICAS, ...OF_NODES].map((bug) => {
  return { ...bug, needs: { scenario: 'reassign', ...bug.needs } }
})
