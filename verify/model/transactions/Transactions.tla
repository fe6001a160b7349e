------------------------------ MODULE Transactions ------------------------------
(* One transactional id: its coordinator, the partitions that its transactions write
   to, joins, markers and the orphan finder. Both transaction versions are modelled:
   version 1 keeps one producer epoch over many transactions, and version 2 (KIP-890)
   raises the epoch with each.

   Every log is taken to be linearizable, which Replication.tla shows. A batch or a
   marker is therefore appended and committed in one step; one that is truncated is
   one that did not arrive. Only the coordinator's writes take two steps, because the
   coordinator applies a record when it is committed, not when it is appended.

   The network may deliver whatever was sent at any time, repeatedly, or never:
   - A client's requests follow from its transaction. A transaction whose producer
     was replaced keeps running, as a zombie.
   - A marker stays in `markers` for ever. A deposed coordinator keeps retrying its
     markers, and keeps answering from the state that it had.

   Simplifications:
   - A transaction writes one batch per partition. Sequence numbers reject a repeat.
   - Positions in __transaction_state are only compared between joins and Prepare
     records, so they are counted in Prepare records (`round`).
   - A marker's leader epoch is only compared with the current one (`fresh`).
   - A question to the coordinator and its answer are one step. Whatever cancels the
     answer also cancels the question, so the time between them adds no behaviour.
   - Version 1 cannot tell a delayed request from one of the next transaction. Its
     client is assumed to take a new epoch if it aborts with a batch in flight, as
     the Java client does, and its delayed EndTxn is assumed to be recognized. *)

EXTENDS Naturals, Sequences, FiniteSets

CONSTANTS
  Partitions,   \* "output", and perhaps "offsets", a partition of __consumer_offsets
  Versions,     \* the transaction versions that clients use
  MaxTxns,      \* bound: transactions
  MaxFailovers, \* bound: changes of the coordinator
  Orphans,      \* whether "output" may begin with a transaction that no coordinator holds
  Variant       \* "sound", or the rule that is broken

VARIABLES
  txns,     \* the clients' transactions, in the order in which they began
  state,    \* the coordinator's last committed record
  pending,  \* its records that are appended and not yet committed
  term,     \* the coordinator epoch
  deposed,  \* the states from which deposed coordinators still answer
  unmarked, \* the partitions whose marker the coordinator waits for
  markers,  \* the markers that were sent
  part,     \* [Partitions -> what the log says]; survives a change of the leader
  leader,   \* [Partitions -> what only the leader's memory holds]
  last      \* the step that led here, for people

View == <<txns, state, pending, term, deposed, unmarked, markers, part, leader>>
vars == <<View, last>>

Broken(rule) == Variant = rule
Orphan == 0
Txns == DOMAIN txns
Max(a, b) == IF a > b THEN a ELSE b

NoGrant == [txn |-> 0, round |-> 0, watched |-> TRUE]
NewLeader == [grant |-> NoGrant, joined |-> 0, orphaned |-> FALSE]
NewTxn(epoch, version) ==
  [epoch |-> epoch, version |-> version, added |-> {}, asked |-> "no", strays |-> FALSE, told |-> "no"]

Open(p) == {t \in 0..MaxTxns : part[p].fate[t] = "open"}

Init ==
  /\ \E version \in Versions : txns = <<NewTxn(1, version)>>
  /\ state = [phase |-> "empty", outcome |-> "no", epoch |-> 1, version |-> 1, parts |-> {}, round |-> 0]
  /\ pending = <<>> /\ term = 1 /\ deposed = {} /\ unmarked = {} /\ markers = {}
  \* An orphan can have the epoch of a live producer only in version 1.
  /\ \E orphan \in {FALSE, Orphans}, epoch \in {0, IF Versions = {1} THEN 1 ELSE 0} :
       part = [p \in Partitions |->
         LET has == orphan /\ p = "output" IN
         [epoch |-> IF has THEN epoch ELSE 0, term |-> 0,
          fate |-> [t \in 0..MaxTxns |-> IF has /\ t = Orphan THEN "open" ELSE "no"]]]
  /\ leader = [p \in Partitions |-> NewLeader]
  /\ last = <<"Init">>

--------------------------------------------------------------------------------
(* The coordinator *)

IsIdle == state.phase \in {"empty", "complete"}
MayWrite == pending = <<>> \/ (Broken("two-writes-at-once") /\ Len(pending) = 1)
Write(record) == MayWrite /\ pending' = Append(pending, record)

Prepared(outcome, epoch, version) ==
  [state EXCEPT !.phase = "prepare", !.outcome = outcome, !.epoch = epoch, !.version = version,
                !.round = @ + 1]

\* The markers that a coordinator sends while it waits for `waiting`. Only a commit marks its offsets last.
Sent(record, waiting, byTerm) ==
  LET due == IF record.outcome = "abort" \/ waiting = {"offsets"} \/ Broken("offsets-marked-first")
             THEN waiting ELSE waiting \ {"offsets"}
  IN {[to |-> p, outcome |-> record.outcome, epoch |-> record.epoch, version |-> record.version,
       round |-> record.round, term |-> byTerm, retried |-> TRUE, fresh |-> TRUE] : p \in due}

Adopt(record, byTerm) ==
  LET waiting == IF record.phase = "prepare" THEN record.parts ELSE {} IN
  /\ state' = record
  /\ unmarked' = waiting
  /\ markers' = markers \cup Sent(record, waiting, byTerm)

Apply ==
  /\ pending # <<>>
  /\ Adopt(Head(pending), term)
  /\ pending' = Tail(pending)
  /\ last' = <<"Apply", Head(pending).phase>>
  /\ UNCHANGED <<txns, term, deposed, part, leader>>

\* The new coordinator has the old one's uncommitted record, or not.
Failover(keeps) ==
  /\ term <= MaxFailovers
  /\ keeps => pending # <<>>
  /\ term' = term + 1
  /\ Adopt(IF keeps THEN Head(pending) ELSE state, term + 1)
  /\ pending' = <<>>
  \* The sound rules believe no deposed coordinator, so its state need not be kept.
  /\ deposed' = IF Variant = "sound" THEN deposed ELSE deposed \cup {state}
  /\ txns' = IF Broken("unknown-reported-as-failure") /\ txns[Len(txns)].asked = "commit"
             THEN [txns EXCEPT ![Len(txns)].told = "abort"] ELSE txns
  /\ last' = <<"Failover", IF keeps THEN "with" ELSE "without">>
  /\ UNCHANGED <<part, leader>>

MaySend(t, p) == part[p].fate[t] = "no" /\ (txns[t].asked = "no" \/ txns[t].strays)

\* AddPartitionsToTxn in version 1; the partition leader's request in version 2.
Join(t, p) ==
  /\ IF txns[t].version = 1 THEN txns[t].asked = "no" ELSE MaySend(t, p)
  /\ txns[t].epoch = state.epoch
  /\ IsIdle \/ (state.phase = "ongoing" /\ p \notin state.parts)
  /\ Write([state EXCEPT !.phase = "ongoing", !.outcome = "no", !.parts = @ \cup {p},
                         !.version = txns[t].version])
  /\ last' = <<"Join", t, p>>
  /\ UNCHANGED <<txns, state, term, deposed, unmarked, markers, part, leader>>

EpochAfter(t) ==
  IF txns[t].version = 2 /\ ~Broken("epoch-not-raised") THEN txns[t].epoch + 1 ELSE txns[t].epoch

EndTxn(t) ==
  LET txn == txns[t]
      isEmptyAbort == IsIdle /\ txn.version = 2 /\ txn.asked = "abort"
  IN
  /\ txn.asked # "no" /\ txn.epoch = state.epoch
  /\ txn.told = "no" \/ Broken("delayed-end-accepted")
  /\ state.phase = "ongoing" \/ (isEmptyAbort /\ state.round < MaxTxns)
  /\ Write(Prepared(txn.asked, EpochAfter(t), txn.version))
  /\ last' = <<"EndTxn", t, txn.asked>>
  /\ UNCHANGED <<txns, state, term, deposed, unmarked, markers, part, leader>>

\* A timeout, or InitProducerId of a successor.
Fence ==
  /\ state.phase = "ongoing" /\ state.round < MaxTxns
  /\ Write(Prepared("abort", state.epoch + (IF Broken("timeout-keeps-epoch") THEN 0 ELSE 1), state.version))
  /\ last' = <<"Fence">>
  /\ UNCHANGED <<txns, state, term, deposed, unmarked, markers, part, leader>>

Complete ==
  /\ state.phase = "prepare"
  /\ unmarked = {} \/ Broken("complete-before-markers")
  /\ Write([state EXCEPT !.phase = "complete", !.parts = {}])
  /\ last' = <<"Complete">>
  /\ UNCHANGED <<txns, state, term, deposed, unmarked, markers, part, leader>>

--------------------------------------------------------------------------------
(* Clients *)

Holds(record, t, p) == record.phase = "ongoing" /\ record.epoch = txns[t].epoch /\ p \in record.parts

\* A client of version 1 produces only to partitions that it has added.
Added(t, p) ==
  /\ txns[t].version = 1 /\ txns[t].asked = "no" /\ p \notin txns[t].added /\ Holds(state, t, p)
  /\ txns' = [txns EXCEPT ![t].added = @ \cup {p}]
  /\ last' = <<"Added", t, p>>
  /\ UNCHANGED <<state, pending, term, deposed, unmarked, markers, part, leader>>

\* A client commits once its batches are acknowledged. It may abort with batches in flight.
Decide(t, outcome, strays) ==
  /\ txns[t].asked = "no"
  /\ outcome = "commit" => ~strays /\ \E p \in Partitions : part[p].fate[t] # "no"
  /\ txns[t].version = 1 => txns[t].added # {}
  /\ txns[t].version = 2 /\ outcome = "abort" => strays
  /\ txns' = [txns EXCEPT ![t].asked = outcome, ![t].strays = strays,
                          ![t].added = IF strays THEN @ ELSE {}]
  /\ last' = <<"Decide", t, outcome>>
  /\ UNCHANGED <<state, pending, term, deposed, unmarked, markers, part, leader>>

\* The response to EndTxn, or to a repeat of it.
Respond(t) ==
  /\ txns[t].told = "no" /\ txns[t].asked # "no"
  /\ state.outcome = txns[t].asked /\ state.epoch = EpochAfter(t)
  /\ txns' = [txns EXCEPT ![t].told = txns[t].asked]
  /\ last' = <<"Respond", t, txns[t].asked>>
  /\ UNCHANGED <<state, pending, term, deposed, unmarked, markers, part, leader>>

\* The same producer begins its next transaction. To move up to version 2 it takes a new epoch,
\* as the Java client does: its first batch could otherwise land in the transaction that is ending.
Continue(version) ==
  LET t == Len(txns) IN
  /\ t < MaxTxns /\ txns[t].told # "no" /\ version = txns[t].version
  /\ txns[t].version = 1 => ~txns[t].strays
  /\ txns' = Append(txns, NewTxn(EpochAfter(t), version))
  /\ last' = <<"Continue", t + 1, version>>
  /\ UNCHANGED <<state, pending, term, deposed, unmarked, markers, part, leader>>

InitProducerId(version) ==
  /\ Len(txns) < MaxTxns /\ IsIdle /\ pending = <<>>
  /\ state' = [state EXCEPT !.phase = "empty", !.outcome = "no", !.epoch = @ + 1]
  /\ txns' = Append(txns, NewTxn(state.epoch + 1, version))
  /\ last' = <<"InitProducerId", Len(txns) + 1, version>>
  /\ UNCHANGED <<pending, term, deposed, unmarked, markers, part, leader>>

--------------------------------------------------------------------------------
(* Partitions *)

Arrives(t, p) == MaySend(t, p) /\ (txns[t].version = 1 => p \in txns[t].added)

NeedsGrant(t, p) ==
  /\ ~Broken("append-without-join")
  /\ Open(p) = {} \/ (txns[t].epoch > part[p].epoch /\ ~Broken("newer-epoch-skips-join"))

\* The coordinator confirms that the partition belongs to the transaction, after a read barrier.
Grant(t, p) ==
  LET believed == {state}
        \cup (IF Broken("verified-by-deposed") THEN deposed ELSE {})
        \cup (IF Broken("join-not-committed") /\ pending # <<>> THEN {Head(pending)} ELSE {})
  IN
  /\ Arrives(t, p) /\ NeedsGrant(t, p)
  /\ \E record \in believed :
       /\ Holds(record, t, p)
       /\ leader' = [leader EXCEPT ![p].grant = [txn |-> t, round |-> record.round + 1, watched |-> TRUE]]
  /\ last' = <<"Grant", t, p>>
  /\ UNCHANGED <<txns, state, pending, term, deposed, unmarked, markers, part>>

Produce(t, p) ==
  /\ Arrives(t, p) /\ txns[t].epoch >= part[p].epoch
  /\ NeedsGrant(t, p) => leader[p].grant.txn = t
  /\ part' = [part EXCEPT ![p].epoch = txns[t].epoch, ![p].fate[t] = "open"]
  /\ leader' = [leader EXCEPT
       ![p].grant = NoGrant,
       ![p].joined = IF NeedsGrant(t, p) THEN leader[p].grant.round ELSE @,
       ![p].orphaned = @ /\ Broken("orphan-abort-ignores-appends")]
  /\ last' = <<"Produce", t, p>>
  /\ UNCHANGED <<txns, state, pending, term, deposed, unmarked, markers>>

Ended(p, outcome) == [t \in 0..MaxTxns |-> IF t \in Open(p) THEN outcome ELSE part[p].fate[t]]

Accepts(m) ==
  LET p == m.to IN
  /\ m.term >= part[p].term \/ Broken("coordinator-epoch-ignored")
  /\ m.epoch >= part[p].epoch
  /\ IF m.version = 2 /\ ~Broken("epoch-not-raised")
     THEN m.epoch > part[p].epoch \/ Open(p) = {} \/ Broken("equal-epoch-ends-transaction")
     ELSE /\ m.round >= leader[p].joined \/ Broken("marker-below-join")
          \* Only the leader that granted the join knows its position.
          /\ m.fresh \/ Broken("marker-names-no-leader-epoch")

IsAwaited(m) == m.term = term /\ m.retried /\ m.to \in unmarked /\ m.round = state.round

\* `heard`: the response reaches the coordinator.
Mark(m, heard) ==
  LET p == m.to
      isSkipped == Open(p) = {} /\ Broken("repeat-not-written")
      keepsGrant == Broken("marker-keeps-verification") \/ ~leader[p].grant.watched
  IN
  /\ Accepts(m)
  /\ part' = IF isSkipped THEN part ELSE
       [part EXCEPT ![p] = [epoch |-> m.epoch, term |-> Max(@.term, m.term), fate |-> Ended(p, m.outcome)]]
  /\ leader' = [leader EXCEPT ![p] = [NewLeader EXCEPT !.grant = IF keepsGrant THEN leader[p].grant ELSE @]]
  /\ IF heard
     THEN /\ IsAwaited(m)
          /\ unmarked' = unmarked \ {p}
          /\ markers' = (markers \ {m}) \cup {[m EXCEPT !.retried = FALSE]} \cup Sent(state, unmarked', term)
     ELSE UNCHANGED <<unmarked, markers>>
  /\ last' = <<"Mark", p, m.outcome, m.term>>
  /\ UNCHANGED <<txns, state, pending, term, deposed>>

\* A marker that is still being retried is sent again with the new leader epoch.
ChangeLeader(p) ==
  /\ leader' = [leader EXCEPT ![p] =
       IF Broken("verification-outlives-leader") /\ @.grant # NoGrant
       THEN [NewLeader EXCEPT !.grant = [leader[p].grant EXCEPT !.watched = FALSE]] ELSE NewLeader]
  /\ markers' = {IF m.to = p /\ m.version = 1 THEN [m EXCEPT !.fresh = m.retried] ELSE m : m \in markers}
  /\ last' = <<"ChangeLeader", p>>
  /\ UNCHANGED <<txns, state, pending, term, deposed, unmarked, part>>

FindOrphan(p) ==
  /\ Open(p) # {}
  /\ \E record \in {state} \cup (IF Broken("orphan-without-barrier") THEN deposed ELSE {}) :
       p \notin record.parts \/ (record.phase = "prepare" /\ Broken("orphan-while-prepared"))
  /\ leader' = [leader EXCEPT ![p].orphaned = TRUE]
  /\ last' = <<"FindOrphan", p>>
  /\ UNCHANGED <<txns, state, pending, term, deposed, unmarked, markers, part>>

\* The marker keeps the producer epoch and the coordinator epoch that the partition has.
AbortOrphan(p) ==
  /\ leader[p].orphaned
  /\ part' = [part EXCEPT ![p].fate = Ended(p, "abort")]
  /\ leader' = [leader EXCEPT ![p] = NewLeader]
  /\ last' = <<"AbortOrphan", p>>
  /\ UNCHANGED <<txns, state, pending, term, deposed, unmarked, markers>>

Next ==
  \/ Apply \/ Fence \/ Complete
  \/ \E keeps \in BOOLEAN : Failover(keeps)
  \/ \E version \in Versions : Continue(version) \/ InitProducerId(version)
  \/ \E t \in Txns :
       \/ EndTxn(t) \/ Respond(t)
       \/ \E outcome \in {"commit", "abort"}, strays \in BOOLEAN : Decide(t, outcome, strays)
       \/ \E p \in Partitions : Join(t, p) \/ Added(t, p) \/ Grant(t, p) \/ Produce(t, p)
  \/ \E m \in markers, heard \in BOOLEAN : Mark(m, heard)
  \/ \E p \in Partitions : ChangeLeader(p) \/ FindOrphan(p) \/ AbortOrphan(p)

Spec == Init /\ [][Next]_vars

--------------------------------------------------------------------------------
(* What must hold *)

Fates(t) == {part[p].fate[t] : p \in Partitions}

NoAbortedRead == \A t \in Txns : "commit" \in Fates(t) => txns[t].asked = "commit" /\ txns[t].told # "abort"

NoLostWrite == \A t \in Txns : txns[t].told = "commit" => "abort" \notin Fates(t)

NoTornTransaction == \A t \in Txns : ~({"commit", "abort"} \subseteq Fates(t))

\* Whatever is open will get a marker that the partition accepts, without the orphan finder.
NoHangingTransaction ==
  /\ \A p \in Partitions : Open(p) \subseteq {Orphan}
       \/ (state.phase = "ongoing" /\ p \in state.parts) \/ p \in unmarked
  /\ \A m \in markers : IsAwaited(m) => Accepts(m)

NoOffsetBeforeOutput ==
  "offsets" \in Partitions =>
    \A t \in Txns : part["offsets"].fate[t] = "commit" => part["output"].fate[t] # "open"
================================================================================
