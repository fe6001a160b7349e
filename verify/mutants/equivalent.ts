// Equivalent mutants, which no test can distinguish from the original, with the reasons. A test checks that each still exists. When
// the code changes, its mutant gets a new key (`npm run mutants -- --list`), and the reason must be reviewed.

export const EQUIVALENT_STORAGE_MUTANTS: Readonly<Record<string, string>> = {
  'committer.ts /JournalCommitter/takeTruncate always: offset < state.fileEnd':
    'where the truncation is at or above the end of the files, the loop finds no segment and nothing is cleaned up; ' +
    'tails wait one frame longer for their writeback, that is all',
  'find-damage.ts /nextMagic never: found - MAGIC_FIELD_POS + BATCH_HEADER_BYTES > block.length':
    'what would begin at a header cut off by the end of the block is read anew and checked whole before it is ' +
    'believed, and where it is not, the next block begins before it',
  'memory-pool.ts /MemoryPool/recycle never: this.#freeBytes <= this.#keptBytesMax':
    'within the bound, the loop takes nothing from the sizes that follow',
  'log-state.ts /JournaledLogState/truncate always: offset < this.fileEnd':
    'where the truncation is at or above the end of the files, no segment begins or ends above it, so that none is removed or truncated',
  "damaged-logs.ts /startWithVoters always: record.type === 'epoch-start'": 'no other record has a `voters` field',
  "journal-record.ts /typeOf always: record.type === 'epoch-start'": 'no other record has a `voters` field',
}

export const EQUIVALENT_REPLICATED_LOG_MUTANTS: Readonly<Record<string, string>> = {
  'commit-deadlines.ts /CommitDeadlines/expire never: waiting.settled #2':
    'a settled wait has resolved its promise, which ignores the timeout',
  'raft-log.ts /RaftLog/observe unset: this.#observed = undefined':
    'only frees memory: nothing waits for this promise once the log has been observed',
  'raft-log.ts /RaftLog/onAcknowledged unset: this.#replicaCountWaiters = holding.filter((each) => !isHeld(each))':
    'only frees memory: a waiter that stays in the list has resolved its promise, which ignores later outcomes',
  'raft-log.ts /RaftLog/onAcknowledged never: isHeld(each)':
    'only frees memory: a waiter that stays in the list has resolved its promise, which ignores later outcomes',
  'raft-log.ts /RaftLog/failReplicaCountWaiters unset: this.#replicaCountWaiters = []':
    'only frees memory: a failed waiter has resolved its promise, which ignores later outcomes',
  "raft-log.ts /sameRole always: b.kind === 'leader'":
    'a follower has no `established` field, so the next comparison is false for it',
  "raft-log-host.ts /erasAsLeader never: role.kind !== 'leader'":
    'a follower has no `established` field, so the next condition is true for it',
}

export const EQUIVALENT_RAFT_MUTANTS: Readonly<Record<string, string>> = {
  'accepted-loss.ts /buildDataLossAcceptEvents always: floor':
    'the core treats an undefined `floor` like an absent one',
  'liveness.ts /Liveness/remindOfContests never: pairing.contested.size === 0':
    'only saves an iterator: the loop over an empty map does nothing',
  'liveness.ts /Liveness/pruneClaims always: this.#claims.hasRemovals':
    'only saves a loop over the peers: `prune` does nothing without removals',
  'versioned-list.ts /VersionedList/hasRemovals always: this.#removals.length > 0':
    'its one caller only skips `prune`, which does nothing without removals',
  'pacing.ts /hasTimedOut never: silentMs < timeoutMs':
    'only saves a clock read: the next limit is no lower, because the factor is at least 1 and no grace is negative',
  'peer.ts /PeerHeartbeatState/compose always: quiet': '`quiet: false` is encoded and recorded like an absent field',
  'log-eras.ts /KnownEras/notice never: era === 0': 'only saves a lookup: the next comparison is always true for era 0',
  'cluster-node.ts /ClusterNode/directoryOf always: original':
    '`current` returns its argument if it knows no replacement for it, so it returns undefined for undefined',
  'elections.ts /Elections/hasPendingVote always: this.#replica.hardState.votedFor === this.#grant.to':
    'only a clearance replaces a vote within its term, and it needs entries to be durable that were accepted after the vote: ' +
    'that was durable before them, and said',
  'elections.ts /Elections/newTerm unset: this.#grant = undefined':
    'a grant of an earlier term is to one whom this replica did not vote for in this one, so that `hasVoted` holds it ' +
    'back, or it is replaced when the vote is given',
  'elections.ts /Elections/addVote never: this.#votes.includes(voter)':
    'the quorum counts the voters that are in the list, so a voter that is listed twice counts once',
  "roles.ts /RaftRoleTransitions/onVoteRequest never: this.#role === 'leader'":
    'a leader has voted for itself in its term',
  'follower.ts /Follower/newTerm unset: this.#lastAck = undefined':
    'the first message of a leader asks for an answer, whatever was said before',
  'follower.ts /Follower/hasProgress never: durability.suspect': 'a suspect then says the same more often',
  'follower.ts /Follower/newTerm unset: this.#ackRequested = false':
    'nothing is said before a leader verified something, and its first message asks for an answer',
  'elections.ts /Elections/startElection unset: this.#logStart = log.logStart':
    'a log start that was heard in an earlier candidacy is as good: what lies below it is committed, and one that is below ' +
    'the own log start moves nothing',
  'roles.ts /RaftRoleTransitions/becomeFollower no newTerm: this.#elections.newTerm()':
    'votes and requests are reset before each attempt, and a grant of an earlier term is held back by `hasVoted`',
  'log-view.ts /LogView/holds never: position.epoch === this.#end.epoch':
    'a short way for the last epoch: the table says the same of it',
  'log-view.ts /LogView/hasEpoch never: epoch === this.#end.epoch':
    'a short way for the last epoch: the table says the same of it',
  'log-view.ts /LogView/endOf never: epoch === this.#end.epoch':
    'a short way for the last epoch: no later one is found, so that it ends with the log',
  'log-view.ts /LogView/startsAfter never: epoch === this.#end.epoch':
    'a short way for the last epoch: no later start is found',
  'outbox.ts /Outbox/take always: this.#roleChanged':
    'saves making an object: effects of their own that ask for nothing are as good as those that all share',
  'outbox.ts /Outbox/take never: log.length === 0':
    'saves making an object: effects of their own that ask for nothing are as good as those that all share',
  'outbox.ts /Outbox/take never: nothingElse':
    'saves making an object: effects of their own that ask for nothing are as good as those that all share',
  'sending.ts /append always: log.holds(prev)':
    'where the logs are taken to agree was a position of this log when it was found; of those it loses only what lies ' +
    'below its start, which is asked first',
  'disk-health.ts /DiskHealth/clearStall only STALLED_MS_MAX: Math.min(2 * this.#stalledMs, STALLED_MS_MAX)':
    'twice the least is the most: the bound holds should either be changed',
  'formation.ts /ClusterFormation/persistAndAnnounce always: error instanceof Error':
    'whatever writes a cluster down fails with an Error',
  'formation.ts /ClusterFormation/settled unset: this.#failed = undefined': 'a promise that is settled stays as it is',
  "group.ts /RaftGroup/receive always: message.kind === 'append'": 'no other message has bytes',
  'group-installs.ts /GroupInstalls/apply never: group.isClosed': 'a replica that has closed releases nothing',
  ['group.ts /RaftGroup/applyEffects exchanged: ' +
  'this.stored.snapshots.settled(effects.committed) … this.#listener.onCommitted(effects.committed)']:
    'what is settled is looked at once a snapshot was written, in a later turn',
  'group.ts /RaftGroup/append always: error instanceof StoreError': 'no other error has such a code',
  'group.ts /RaftGroup/step always: this.#raft.deadlineMs !== before': 'the node hears again what it knows',
  'group-peers.ts /GroupPeers/changeIfReady always: raft.canChangeVoters(to)':
    'the Raft core makes the same check, and ignores a change that fails it',
  'snapshot-receiver.ts /SnapshotReceiver/addChunk unset: this.#partial = undefined #2':
    'what is whole is continued by no piece; until the next begins only its memory is held',
  'read-index-batcher.ts /ReadIndexBatcher/advanced always: waiter.voters.has(node)':
    'an answer of one who is no voter confirms nothing',
  'versioned-list.ts /VersionedList/change always: this.#changes.length > 2 * this.#entries.size + 32':
    'it only says how often what was replaced is let go',
  'versioned-list.ts /VersionedList/change never: this.#changes.length > 2 * this.#entries.size + 32':
    'what was replaced is passed over: letting it go only saves memory and time',
  ['versioned-list.ts /VersionedList/change unset: ' +
  'this.#changes = this.#changes.filter((change) => this.#isCurrent(change))']:
    'what was replaced is passed over: letting it go only saves memory and time',
  'multiraft.ts /MultiRaft/open never: suspect': 'what is suspect is saved as it is',
  'replica-services.ts /ReplicaServices/lacksSpace never: full.size === 0':
    'a shortcut: if no peer is full, no voter is',
  'healing.ts /ReplicaRepairer/fetchFromAny always: node !== leader':
    'the sources are a set that begins with the leader, so adding it again changes nothing',
  "leader-transfers.ts /LeaderTransfers/forceIfStuck never: role !== 'leader'":
    'only a leader has followers, so on any other replica no majority of them is found',
  'append-frame.ts /AppendFrame/sendTo always: this.#release':
    'a frame without lent memory has nothing to give back when it is taken',
  'replicator.ts /Replicator/sendAppend always: bytes > 0': 'what has no bytes takes nothing of the window',
  'replicator.ts /Replicator/readAndSend never: from === below':
    'a read of nothing, at the end of the log, answers with nothing, from memory',
  'entry-codec.ts /readEntry never: length === 0':
    'saves an allocation: an empty view of the frame equals the shared empty payload',
  'follower.ts /Follower/appendEntries never: batches[0]!.nextOffset > ours':
    'saves a copy: the filter keeps every batch if it keeps the first',
  'follower.ts /Follower/appendEntries never: areAllNew':
    'saves a copy: the filter keeps every batch if it keeps the first',
  'progress-tracker.ts /ProgressTracker/healedSuspects never: this.#round === 0':
    'saves a loop: every suspicion raises the round, so in round 0 the loop finds none',
  'progress-tracker.ts /ProgressTracker/confirmedWithout never: node === suspect':
    "`markSuspect` empties a follower's match position, and nothing raises it while the follower is a suspect",
  'voter-change.ts /VoterChange/isReady never: progress.suspect':
    "a suspect's match position is empty, so the next line finds that it is not in this epoch",
  'voter-change.ts /VoterChange/mayFinish always: this.#replica.isJointCommitted()':
    'it is asked only in a joint epoch whose start is committed, which commits the joint configuration too',
  'voter-change.ts /VoterChange/progressed always: this.#tracker.voters.isJoint':
    '`mayFinish` is false outside a joint epoch',
  'replica.ts /Replica/isJointCommitted always: voters.isJoint': 'every caller asks only in a joint epoch',
  'raft.ts /Raft/step always: ops.some(mayChangeVoters)':
    'saves a comparison: the voters change only with a log operation other than an append',
  "raft.ts  always: kind !== 'append'": 'saves a comparison: an append leaves the voters as they were last reported',
  'followers.ts /FollowerTracker/deposed unset: this.#lags = undefined':
    'only frees memory: the lags are read only for the followers of a leader, and each election replaces them',
  'followers.ts /FollowerTracker/lagging never: caughtUp':
    'saves a clock read: `inSync` is true for a follower that has caught up',
  'in-sync.ts /FollowerLags/down never: this.#wereAway.includes(node)':
    'only bounds memory: the list is only asked whether it includes a node',
  'in-sync-view.ts /InSyncView/check always: returns === 1': 'with no returns, there is no entry to delete',
  'in-sync-view.ts /InSyncView/check always: recipients.length > 0': 'saves encoding a report that is sent to nobody',
  'in-sync-view.ts /InSyncView/inSync never: replicas.every(isInSync)':
    'saves a copy: the filter then keeps every replica',
  'log-changes.ts /LogOpApplier/append never: end - at === within.length':
    'saves an allocation: a view of the whole array has the same bytes',
  'replicator.ts /Replicator/forgetAll unset: this.#fresh = undefined':
    "only frees memory earlier: a new leader's first pump sends probes, which are never entries, and then drops the batches",
  'send-window.ts /SendWindow/remove unset: oldest.next = undefined':
    'only helps the garbage collector: nothing reads a removed entry',
  'stop-order.ts /machineShutdownPosition one more: Math.max(...turns) / TURNS_PER_ROUND':
    'skips a round: the position is still later than every turn, and differs for each machine',
  'send-queue.ts /SendQueue unset: this.#flush = undefined':
    '`flush` clears it too, and cancelling a timer that has fired does nothing',
  'send-queue.ts /SendQueue/flush never: this.#ended': 'an ended queue has no chunks',
  'send-queue.ts /SendQueue/finish never: this.#ended': 'an ended queue has no chunks, and may be ended again',
  'send-queue.ts /SendQueue/end unset: this.#flush = undefined': 'an ended queue schedules no flush',
  'send-queue.ts /SendQueue/end unset: this.#chunks = []': 'only frees memory: an ended queue hands nothing over',
  'send-queue.ts /SendQueue/end unset: this.#awaiting = []': 'only frees memory: an ended queue hands nothing over',
  'send-queue.ts /SendQueue/end unset: this.#bytes = 0':
    'an ended queue reports no pending bytes, whatever it has counted',
  'send-queue.ts /SendQueue/whenTaken never: this.#awaiting.length === 0': 'saves a search: the count is then 0',
  'send-queue.ts /SendQueue/whenTaken never: count === 0': 'saves a callback that would call nobody',
  'followers.ts /FollowerTracker/lagging always: suspect':
    'saves a clock read: the next condition tests `suspect` again, and `inSync` is true for a follower that has caught up',
}

export const EQUIVALENT_PARTITION_MUTANTS: Readonly<Record<string, string>> = {
  'offset-marks.ts /MarkCursor/count always: this.#at < distances.length':
    'past the end the sum is NaN, which ends the loop too',
  'producer-sequences.ts /ProducerSequences/noteScanned always: at > 0':
    'before the first element the comparison is with undefined, which ends the loop too',
  'partition-retention.ts /PartitionRetention/apply never: partition.isClosed':
    'the release, the roll and the deletion each check it again',
  "partition-retention.ts /PartitionRetention/apply always: role.kind === 'leader'":
    'a follower has no `established` field',
  "partition-retention.ts /PartitionRetention/apply never: typeof allowed === 'number'":
    'saves a microtask: awaiting a number gives that number, and everything is checked again afterwards',
  'segment-retention.ts /SegmentRetention/verified only this.#log.localStart: Math.max(this.#log.localStart, this.#log.logStart)':
    'the local start is never below the log start offset',
  'producer-state.ts /ProducerState/observe always: isControl':
    'the call changes nothing, and its result is used only for a control batch',
}
