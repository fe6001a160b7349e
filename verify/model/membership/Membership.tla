------------------------------ MODULE Membership ------------------------------
(* Voter changes in one Raft group. Every epoch start M(e) carries the configuration of
   its epoch: a set of voters C, or a joint pair (C, C').

   Replication.tla shows log matching, and that nothing is promised before it is durable.
   This specification builds on both:
   - Every step is durable. A leader stores its own entries as a follower does (Store), so
     it may lose entries that it has sent.
   - All logs are paths in one tree. A position is <<epoch, k>>: the epoch start for k = 0,
     otherwise the epoch's k-th record. Each epoch names the position that precedes its
     start, so a log is described by its end. Origin is the end of the empty log, and
     carries the initial voters. A committed epoch start counts as an acknowledged record.

   Messages are not kept. Any part of what a leader may send can arrive at any time, also
   after that leader is gone. Whatever is committed may be known to any replica that holds
   it, but no replica has to act on it. Pre-votes, check-quorum, leadership transfers and
   the controller only restrict or delay steps, so they are left out: any winner whose log
   is committed may begin a change to any target.

   There are two levels of detail:
   - Concurrent: terms, votes and acknowledgements are separate steps, and several leaders
     and candidates are active at once.
   - Sequential: an election is one step, and ends the previous epoch. While no replica
     forgets its term, each replica takes its steps in the order of their terms, so every
     concurrent behaviour can be sorted by term. Two winners of one term appear as winners of
     consecutive terms, of which the second lacks what the first has committed. *)

EXTENDS Integers, Sequences, FiniteSets, TLC

CONSTANTS
  Nodes,       \* voters and learners
  Initial,     \* the initial voters
  Targets,     \* the sets to which the voters may change
  None,
  MaxEpoch,    \* bound: terms 1..MaxEpoch
  MaxRecords,  \* bound: records in all epochs together
  MaxDamages,  \* bound: how often a replica is damaged (needs Concurrent)
  Concurrent,  \* the level of detail
  Resets,      \* whether logs are reset because the leader has compacted tombstones away
  Deletes,     \* whether removed replicas delete their data
  Variant,     \* "sound", or the rule that is broken
  Script       \* the first steps; <<>> leaves all open

VARIABLES
  replica,  \* [Nodes -> [term, voted, end, floor, suspect, deleted, grants]];
            \* deleted is the epoch that removed it, or 0; grants are a candidate's votes
  epoch,    \* [0..MaxEpoch -> None or [parent, config, leader, records, commit]]
  acked,    \* [epoch -> [Nodes -> k]]: as its leader counts them; -1 for nothing
  rounds,   \* [epoch -> [suspect -> None or [from, seen]]]: see Meet
  damages,
  usurped,  \* whether an epoch got a second leader
  last,     \* the step that led here
  at        \* the next step of the script

vars == <<replica, epoch, acked, rounds, damages, usurped, last, at>>
View == <<replica, epoch, acked, rounds, damages, usurped, at>>

Broken(rule) == Variant = rule
Max(a, b) == IF a > b THEN a ELSE b
Greatest(set) == CHOOSE x \in set : \A y \in set : y <= x
Terms == 1..MaxEpoch
Begun == {e \in 0..MaxEpoch : epoch[e] # None}

--------------------------------------------------------------------------------
(* Logs *)

Origin == <<0, 0>>
Before(p, q) == p[1] < q[1] \/ (p[1] = q[1] /\ p[2] < q[2])
Later(p, q) == IF Before(p, q) THEN q ELSE p

RECURSIVE Holds(_, _)
Holds(end, p) ==
  IF end[1] = p[1] THEN end[2] >= p[2] ELSE end[1] > p[1] /\ Holds(epoch[end[1]].parent, p)

RECURSIVE Positions(_)
Positions(end) ==
  IF end = Origin THEN {}
  ELSE {<<end[1], k>> : k \in 0..end[2]} \cup Positions(epoch[end[1]].parent)

LeaderLog(t) == Positions(<<t, epoch[t].records>>)
Commits == {<<e, epoch[e].commit>> : e \in {x \in Begun : epoch[x].commit >= 0}}
Committed(p) == \E commit \in Commits : Holds(commit, p)

--------------------------------------------------------------------------------
(* Configurations: <<C, C'>>, with C = C' outside a joint epoch *)

Simple(voters) == <<voters, voters>>
IsJoint(config) == config[1] # config[2]
Members(config) == config[1] \cup config[2]
Majority(nodes, voters) == 2 * Cardinality(nodes \cap voters) > Cardinality(voters)
Quorum(nodes, config) == Majority(nodes, config[1]) /\ Majority(nodes, config[2])

ElectionQuorum(c, nodes, config) ==
  CASE Broken("elected-by-old-set") -> Majority(nodes, config[1])
    [] Broken("elected-by-new-set") -> Majority(nodes, config[2])
    [] Broken("elected-by-union") -> Majority(nodes, Members(config))
    [] Broken("learner-counts-itself") ->
         \A k \in 1..2 : 2 * Cardinality(nodes \cap (config[k] \cup {c})) > Cardinality(config[k])
    [] OTHER -> Quorum(nodes, config)

CommitQuorum(nodes, config) ==
  CASE Broken("committed-by-old-set") -> Majority(nodes, config[1])
    [] Broken("committed-by-new-set") -> Majority(nodes, config[2])
    [] Broken("committed-by-union") -> Majority(nodes, Members(config))
    [] OTHER -> Quorum(nodes, config)

ConfigAt(p) == epoch[p[1]].config

\* A replica's configuration is that of the last epoch start that it accepted.
ConfigOf(i) ==
  LET end == replica[i].end IN
  CASE Broken("configuration-once-committed") /\ end # Origin /\ end[2] = 0 ->
         ConfigAt(epoch[end[1]].parent)
    [] Broken("install-without-configuration") /\ Committed(end) -> Simple(Initial)
    [] OTHER -> ConfigAt(end)

\* Whether one of the joint epoch starts with which this log ends is committed.
RECURSIVE JointCommitted(_, _)
JointCommitted(end, config) ==
  IF ConfigAt(end) = config
  THEN Committed(<<end[1], 0>>) \/ JointCommitted(epoch[end[1]].parent, config)
  ELSE /\ Broken("earlier-equal-pair-counts") /\ end # Origin
       /\ JointCommitted(epoch[end[1]].parent, config)

MayBeginChange(c) == Committed(replica[c].end) \/ Broken("change-before-epoch-commits")

MayFinishChange(c) ==
  /\ JointCommitted(replica[c].end, ConfigOf(c)) \/ Broken("finish-before-joint-commits")
  /\ c \in ConfigOf(c)[2] \/ Broken("removed-voter-finishes")

\* The configurations with which a winner may begin its epoch.
Successors(c) ==
  LET config == ConfigOf(c) IN
  {config} \cup
    IF IsJoint(config)
    THEN (IF MayFinishChange(c) THEN {Simple(config[2])} ELSE {})
         \cup (IF Broken("joint-goes-back") /\ c \in config[1] THEN {Simple(config[1])} ELSE {})
    ELSE IF ~MayBeginChange(c) THEN {}
    ELSE IF Broken("no-joint-epoch") THEN {Simple(target) : target \in Targets}
    ELSE {<<config[1], target>> : target \in Targets}

--------------------------------------------------------------------------------
(* Elections *)

MayCampaign(c) ==
  /\ ~replica[c].suspect
  /\ \/ c \in Members(ConfigOf(c))
     \/ Broken("learner-campaigns") \/ Broken("learner-counts-itself")
  /\ ~Before(replica[c].end, replica[c].floor) \/ Broken("campaign-below-floor")

\* A replica votes by its log end and its floor, whatever its own configuration is.
WouldGrant(j, c) ==
  /\ ~replica[j].suspect
  /\ ~Before(replica[c].end, Later(replica[j].end, replica[j].floor))
  /\ Broken("only-members-vote") => j \in Members(ConfigOf(j))

Supporters(c) == TLCEval({j \in Nodes : j = c \/ WouldGrant(j, c)})
CanWin(c) == MayCampaign(c) /\ ElectionQuorum(c, Supporters(c), ConfigOf(c))

NoAcks == [i \in Nodes |-> -1]
NoRounds == [i \in Nodes |-> None]

\* The sequential level needs to know the leader only if it is not a member.
Started(c, config) ==
  [parent |-> replica[c].end, config |-> config, records |-> 0, commit |-> -1,
   leader |-> IF Concurrent \/ c \notin Members(config) THEN c ELSE None]

(* Epochs that have left no trace are forgotten, and their numbers are used again. Only the
   last commit is kept, since it covers the earlier ones. *)
Elect(c, config) ==
  LET commit == CHOOSE p \in Commits : \A q \in Commits : ~Before(p, q)
      known == {commit} \cup UNION {{replica[i].end, replica[i].floor} : i \in Nodes}
      kept == {e \in Begun : \E p \in known : Holds(p, <<e, 0>>)}
      t == Greatest(kept) + 1
  IN
  /\ t <= MaxEpoch
  /\ epoch' = [e \in 0..MaxEpoch |->
       IF e = t THEN Started(c, config)
       ELSE IF e \notin kept THEN None
       ELSE [epoch[e] EXCEPT !.leader = None, !.commit = IF e = commit[1] THEN @ ELSE -1]]
  /\ acked' = [e \in Terms |-> NoAcks]
  /\ UNCHANGED <<replica, rounds, damages, usurped>>

\* A replica's state once it has heard of term t from another node.
InTerm(state, t) ==
  IF ~Concurrent THEN state
  ELSE [state EXCEPT !.term = t, !.voted = @ /\ state.term = t, !.grants = {}]

(* Replica j votes for c in term t. A candidate does nothing while it waits, so its
   campaign is one step with the first vote; a sole voter takes that step with j = c. *)
Vote(j, c, t) ==
  LET continues == replica[c].term = t /\ replica[c].grants # {}
      voted(state) == [InTerm(state, t) EXCEPT !.voted = TRUE]
      highest == Greatest(Begun \cup {replica[i].term : i \in Nodes})
  IN
  /\ continues \/ (replica[c].term < t /\ t <= highest + 1 /\ MayCampaign(c))
  /\ IF j = c THEN ~continues /\ Members(ConfigOf(c)) = {c}
     ELSE /\ replica[j].term < t \/ (replica[j].term = t /\ ~replica[j].voted)
          /\ j \in Members(ConfigOf(c)) /\ WouldGrant(j, c)
  /\ replica' = [replica EXCEPT
       ![j] = voted(@),
       ![c] = [voted(@) EXCEPT !.grants = (IF continues THEN replica[c].grants ELSE {c}) \cup {j}]]
  /\ UNCHANGED <<epoch, acked, rounds, damages, usurped>>

Win(c, config) ==
  LET t == replica[c].term IN
  /\ replica[c].grants # {} /\ ElectionQuorum(c, replica[c].grants, ConfigOf(c))
  /\ replica' = [replica EXCEPT ![c].grants = {}]
  /\ usurped' = (epoch[t] # None)
  /\ epoch' = IF usurped' THEN epoch ELSE [epoch EXCEPT ![t] = Started(c, config)]
  /\ UNCHANGED <<acked, rounds, damages>>

--------------------------------------------------------------------------------
(* Replication *)

\* The epochs whose messages may still arrive.
Active == (IF Concurrent THEN Begun ELSE {Greatest(Begun)}) \ {0}
Leads(t) == LET state == replica[epoch[t].leader] IN state.term = t /\ ~state.suspect

RECURSIVE RecordsUpTo(_)
RecordsUpTo(e) == IF e = 0 THEN 0 ELSE RecordsUpTo(e - 1) + (IF e \in Begun THEN epoch[e].records ELSE 0)

Produce(t) ==
  /\ RecordsUpTo(MaxEpoch) < MaxRecords
  /\ Concurrent => Leads(t)
  /\ epoch' = [epoch EXCEPT ![t].records = @ + 1]
  /\ UNCHANGED <<replica, acked, rounds, damages, usurped>>

Committable(t, acks) ==
  {k \in 0..epoch[t].records : CommitQuorum({i \in Nodes : acks[i] >= k}, epoch[t].config)}

(* Replica j stores the log of epoch t's leader up to position p, truncating what conflicts
   with it, and acknowledges. Non-members are sent committed entries only. Without damages
   the leader commits at once, since an earlier commit promises more, and forgets the
   acknowledgements that the commit covers. *)
Store(j, t, p) ==
  LET state == replica[j]
      end == IF Holds(state.end, p) THEN state.end ELSE p
      counts == p[1] = t /\ ~state.suspect /\ j \in Members(epoch[t].config)
      acks == IF counts THEN [acked[t] EXCEPT ![j] = Max(@, p[2])] ELSE acked[t]
  IN
  /\ state.term <= t
  /\ end = state.end => MaxDamages > 0 /\ <<state.term, acked[t]>> # <<t, acks>>
  /\ j \notin Members(epoch[t].config) \cup {epoch[t].leader} =>
       Committed(p) \/ Broken("learner-gets-uncommitted")
  /\ replica' = [replica EXCEPT ![j] = [InTerm(state, t) EXCEPT
       !.end = end, !.deleted = 0, !.floor = IF Holds(end, @) /\ ~Concurrent THEN Origin ELSE @]]
  /\ IF MaxDamages > 0 \/ ~counts THEN acked' = [acked EXCEPT ![t] = acks] /\ epoch' = epoch
     ELSE /\ epoch' = [epoch EXCEPT ![t].commit = Greatest({@} \cup Committable(t, acks))]
          /\ acked' = [acked EXCEPT ![t] =
               [i \in Nodes |-> IF acks[i] > epoch'[t].commit THEN acks[i] ELSE -1]]
  /\ UNCHANGED <<rounds, damages, usurped>>

Commit(t, k) ==
  /\ k > epoch[t].commit /\ k \in Committable(t, acked[t])
  /\ epoch' = [epoch EXCEPT ![t].commit = k]
  /\ UNCHANGED <<replica, acked, rounds, damages, usurped>>

(* The leader of epoch t has compacted tombstones away up to the committed position p. A
   replica without p loses its log, and p becomes its floor. *)
Reset(j, t, p) ==
  LET state == replica[j] IN
  /\ state.term <= t /\ state.end # Origin /\ j # epoch[t].leader
  /\ ~Holds(state.end, p) /\ Committed(p)
  /\ replica' = [replica EXCEPT ![j] = [InTerm(state, t) EXCEPT
       !.end = Origin, !.floor = IF Broken("reset-without-floor") THEN @ ELSE Later(@, p)]]
  /\ UNCHANGED <<epoch, acked, rounds, damages, usurped>>

(* Replica j learns, however late, that it is no voter in epoch f, and deletes its data.
   The controller may create it again at any time, so the tombstone is an empty replica. *)
Delete(j, f) ==
  LET state == replica[j]
      config == epoch[f].config
      term == IF Concurrent /\ ~Broken("tombstone-without-term") THEN Max(state.term, f) ELSE 0
  IN
  /\ state.end # Origin /\ Committed(<<f, 0>>) /\ j \notin config[2]
  /\ ~IsJoint(config) \/ Broken("delete-in-joint-epoch")
  /\ state.end[1] <= f \/ Broken("delete-despite-later-epoch")
  /\ replica' = [replica EXCEPT ![j] = [state EXCEPT
       !.term = term, !.voted = term > 0 /\ ~Broken("tombstone-without-vote"),
       !.end = Origin, !.deleted = f, !.grants = {},
       !.floor = IF Broken("tombstone-without-floor") THEN Origin ELSE Later(@, <<f, 0>>)]]
  /\ UNCHANGED <<epoch, acked, rounds, damages, usurped>>

--------------------------------------------------------------------------------
(* Damage and healing, as in Replication.tla *)

Empty == [term |-> 0, voted |-> FALSE, end |-> Origin, floor |-> Origin,
          suspect |-> FALSE, deleted |-> 0, grants |-> {}]

\* The replica forgets its log, term, vote and floor, or its tombstone.
Damage(j) ==
  /\ damages < MaxDamages /\ replica[j].term > 0
  /\ replica' = [replica EXCEPT ![j] = [Empty EXCEPT !.suspect = TRUE]]
  /\ rounds' = [t \in Terms |-> [rounds[t] EXCEPT ![j] = None]]
  /\ damages' = damages + 1
  /\ UNCHANGED <<epoch, acked, usurped>>

\* The leader learns of a suspect, voids its acknowledgements and begins a round.
Meet(t, j) ==
  /\ Leads(t) /\ replica[j].suspect /\ rounds[t][j] = None
  /\ acked' = [acked EXCEPT ![t][j] = -1]
  /\ rounds' = [rounds EXCEPT ![t][j] = [from |-> epoch[t].commit, seen |-> {epoch[t].leader}]]
  /\ UNCHANGED <<replica, epoch, damages, usurped>>

\* Voter k answers in this round that it is still in the leader's term.
Confirm(t, j, k) ==
  /\ Leads(t) /\ rounds[t][j] # None
  /\ k \in (Members(epoch[t].config) \ {j}) \ rounds[t][j].seen
  /\ replica[k].term = t /\ (replica[k].suspect => rounds[t][k] # None)
  /\ rounds' = [rounds EXCEPT ![t][j].seen = @ \cup {k}]
  /\ UNCHANGED <<replica, epoch, acked, damages, usurped>>

(* The suspect holds a position that a majority of each set holds without it, and every
   other voter of both sets was seen in this epoch. Its vote in this term is spent. *)
Heal(t, j) ==
  LET round == rounds[t][j]
      config == epoch[t].config
      end == replica[j].end
      asked == CASE Broken("heal-asks-new-set") -> config[2]
                 [] Broken("heal-asks-old-set") -> config[1]
                 [] OTHER -> Members(config)
  IN
  /\ round # None /\ replica[j].term = t /\ end[1] = t
  /\ \E k \in Max(round.from, 0)..end[2] : Quorum({i \in round.seen : acked[t][i] >= k}, config)
  /\ asked \ {j} \subseteq round.seen
  /\ replica' = [replica EXCEPT ![j].suspect = FALSE, ![j].voted = TRUE]
  /\ rounds' = [e \in Terms |-> [rounds[e] EXCEPT ![j] = None]]
  /\ UNCHANGED <<epoch, acked, damages, usurped>>

--------------------------------------------------------------------------------
(* The whole *)

Init ==
  /\ replica = [i \in Nodes |-> Empty]
  /\ epoch = [e \in 0..MaxEpoch |-> IF e > 0 THEN None ELSE
       [parent |-> Origin, config |-> Simple(Initial), records |-> 0, commit |-> 0, leader |-> None]]
  /\ acked = [t \in Terms |-> NoAcks]
  /\ rounds = [t \in Terms |-> NoRounds]
  /\ damages = 0
  /\ usurped = FALSE
  /\ last = <<"Init">>
  /\ at = 1

\* Names the step. While the script lasts, only its next step may be taken.
Step(label) ==
  /\ at <= Len(Script) => Script[at][1] = label[1] /\ Script[at] = label
  /\ at' = IF at <= Len(Script) THEN at + 1 ELSE at
  /\ last' = label

Next ==
  \/ ~Concurrent /\ \E c \in Nodes : CanWin(c) /\ \E config \in Successors(c) :
       Elect(c, config) /\ Step(<<"Elect", c, config[1], config[2]>>)
  \/ Concurrent /\ \E c \in Nodes :
       \/ \E j \in Nodes, t \in Terms : Vote(j, c, t) /\ Step(<<"Vote", j, c, t>>)
       \/ replica[c].grants # {} /\ \E config \in Successors(c) :
            Win(c, config) /\ Step(<<"Win", c, config[1], config[2]>>)
  \/ \E t \in Active :
       \/ Produce(t) /\ Step(<<"Produce", t>>)
       \/ \E p \in LeaderLog(t), j \in Nodes :
            \/ Store(j, t, p) /\ Step(<<"Store", j, t, p[1], p[2]>>)
            \/ Resets /\ Reset(j, t, p) /\ Step(<<"Reset", j, t, p[1], p[2]>>)
  \/ Deletes /\ \E j \in Nodes, f \in Begun \ {0} : Delete(j, f) /\ Step(<<"Delete", j, f>>)
  \/ MaxDamages > 0 /\
       \/ \E j \in Nodes : Damage(j) /\ Step(<<"Damage", j>>)
       \/ \E t \in Active :
            \/ \E k \in 0..MaxRecords : Commit(t, k) /\ Step(<<"Commit", t, k>>)
            \/ \E j \in Nodes :
                 \/ Meet(t, j) /\ Step(<<"Meet", t, j>>)
                 \/ \E k \in Nodes : Confirm(t, j, k) /\ Step(<<"Confirm", t, j, k>>)
                 \/ Heal(t, j) /\ Step(<<"Heal", t, j>>)

Spec == Init /\ [][Next]_vars

--------------------------------------------------------------------------------
(* What must hold *)

OneLeaderPerEpoch == ~usurped

\* Every leader holds what was committed in earlier epochs.
NoCommitLost ==
  \A commit \in Commits : \A u \in Begun : u > commit[1] => Holds(epoch[u].parent, commit)

(* A leader can be elected whenever a majority of each set is up, of the last committed
   configuration and of those begun since. A vote request never creates a replica, so a
   deleted one votes only if a later configuration has made the controller create it again. *)
Electable ==
  LET current == {e \in Begun : \A commit \in Commits : commit[1] <= e}
      absent == {i \in Nodes : replica[i].deleted > 0 /\
                   ~\E e \in Begun : e > replica[i].deleted /\ i \in Members(epoch[e].config)}
      configs == TLCEval({epoch[e].config : e \in current})
      candidates == TLCEval({<<c, Supporters(c) \ absent, ConfigOf(c)>> :
                               c \in {i \in Nodes \ absent : MayCampaign(i)}})
  IN damages = 0 =>
       \A up \in SUBSET Nodes :
         (\A config \in configs : Quorum(up, config)) =>
           \E x \in candidates : x[1] \in up /\ ElectionQuorum(x[1], x[2] \cap up, x[3])

================================================================================
