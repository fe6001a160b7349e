-------------------------------- MODULE Cut --------------------------------
(* Law R13, rules 1 to 4: a closed cut holds each transaction wholly or not at all, and with it every transaction whose output it read.

   A chain of transactions commits while one cut is taken. Transaction t + 1 reads the output of t, so it is decided only after a
   marker of t. Consecutive transactions have different coordinators. A backup may end in any state after the cut has closed, so the
   invariants must hold in all of them.

   Simplifications:
   - Each partition of __transaction_state is one linearizable log, which Replication.tla shows. It holds only PrepareCommit records.
     Aborts never change, and Transactions.tla shows that a marker ends the transaction that it was sent for.
   - Sending a marker and committing it are one step. A marker that is in flight when a hold begins lies below the hold's position.
   - A deposed coordinator still takes part in the cut, with the log that it had. It decides nothing that could commit.
   - A failed attempt just stops. Attempts share no state. *)
EXTENDS Integers, Sequences

CONSTANTS Coordinators, Transactions, MaxFailovers, Variant

Broken(rule) == Variant = rule
None == [epoch |-> 0, offset |-> 0]
C == 1..Coordinators
T == 1..Transactions
Partitions == 1..2
CoordinatorOf(t) == ((t - 1) % Coordinators) + 1

VARIABLES
  log,       \* by coordinator: the decisions, each with the epoch in which it was written
  commit,    \* by coordinator: how many decisions are committed
  epoch,
  deposed,   \* by coordinator: the log end of its predecessor, or None
  markers,   \* by transaction and partition: the stamp of the commit marker, or None
  position,  \* by coordinator: its position in the cut, or None
  phase,     \* by coordinator: "idle", "holding", "expired", "released", "valid" or "closed"
  failovers,
  last       \* the last step, for counterexamples

View == <<log, commit, epoch, deposed, markers, position, phase, failovers>>
vars == <<View, last>>

Init ==
  /\ log = [c \in C |-> <<>>] /\ commit = [c \in C |-> 0] /\ epoch = [c \in C |-> 1]
  /\ deposed = [c \in C |-> None]
  /\ markers = [t \in T |-> [p \in Partitions |-> None]]
  /\ position = [c \in C |-> None] /\ phase = [c \in C |-> "idle"]
  /\ failovers = 0 /\ last = <<"Init">>

LogEnd(c) == [epoch |-> epoch[c], offset |-> Len(log[c])]
StampOf(c, i) == [epoch |-> log[c][i].epoch, offset |-> i - 1]
IsBelow(a, b) == a.epoch < b.epoch \/ (a.epoch = b.epoch /\ a.offset < b.offset)
IsMarked(t, p) == markers[t][p] # None

Decide(t) ==
  LET c == CoordinatorOf(t) IN
  /\ \A i \in DOMAIN log[c] : log[c][i].transaction # t
  /\ IF t = 1 THEN TRUE ELSE \E p \in Partitions : IsMarked(t - 1, p)
  /\ log' = [log EXCEPT ![c] = Append(@, [transaction |-> t, epoch |-> epoch[c]])]
  /\ last' = <<"Decide", t, c>>
  /\ UNCHANGED <<commit, epoch, deposed, markers, position, phase, failovers>>

Commit(c) ==
  /\ commit[c] < Len(log[c])
  /\ commit' = [commit EXCEPT ![c] = @ + 1]
  /\ last' = <<"Commit", c>>
  /\ UNCHANGED <<log, epoch, deposed, markers, position, phase, failovers>>

\* A new coordinator knows nothing of its predecessor's hold.
IsHeld(c, i) ==
  ~Broken("no-hold") /\ phase[c] = "holding" /\ position[c].epoch = epoch[c] /\ i > position[c].offset

Mark(c, i, p) ==
  LET t == log[c][i].transaction IN
  /\ ~IsMarked(t, p) /\ ~IsHeld(c, i)
  /\ markers' = [markers EXCEPT ![t][p] = StampOf(c, i)]
  /\ last' = <<"Mark", t, p>>
  /\ UNCHANGED <<log, commit, epoch, deposed, position, phase, failovers>>

FailOver(c, kept) ==
  /\ failovers < MaxFailovers /\ failovers' = failovers + 1
  /\ deposed' = [deposed EXCEPT ![c] = LogEnd(c)]
  /\ log' = [log EXCEPT ![c] = SubSeq(@, 1, kept)]
  /\ commit' = [commit EXCEPT ![c] = kept]
  /\ epoch' = [epoch EXCEPT ![c] = @ + 1]
  /\ last' = <<"FailOver", c, kept>>
  /\ UNCHANGED <<markers, position, phase>>

Enter(c, next) ==
  /\ phase' = [phase EXCEPT ![c] = next]
  /\ UNCHANGED <<log, commit, epoch, deposed, markers, failovers>>

Hold(c, end) ==
  /\ phase[c] = "idle" /\ end # None /\ Enter(c, "holding")
  /\ position' = [position EXCEPT ![c] = end]
  /\ last' = <<"Hold", c, end.epoch, end.offset>>

Expire(c) == phase[c] = "holding" /\ Enter(c, "expired") /\ last' = <<"Expire", c>> /\ UNCHANGED position

Release(c) ==
  /\ phase[c] = "holding" \/ (Broken("expired-hold") /\ phase[c] = "expired")
  /\ Broken("early-release") \/ \A d \in C : position[d] # None
  /\ Enter(c, "released") /\ last' = <<"Release", c>> /\ UNCHANGED position

Confirm(c) ==
  /\ phase[c] = "released"
  /\ Broken("no-barrier") \/ position[c].epoch = epoch[c]
  /\ Broken("uncommitted-position") \/ commit[c] >= position[c].offset
  /\ Enter(c, "valid") /\ last' = <<"Confirm", c>> /\ UNCHANGED position

\* A coordinator knows only of the committed decisions.
Close(c) ==
  /\ phase[c] = "valid"
  /\ \/ Broken("no-closing")
     \/ \A i \in 1..commit[c], p \in Partitions :
          IsBelow(StampOf(c, i), position[c]) => IsMarked(log[c][i].transaction, p)
  /\ Enter(c, "closed") /\ last' = <<"Close", c>> /\ UNCHANGED position

Next ==
  \/ \E t \in T : Decide(t)
  \/ \E c \in C :
       \/ Commit(c) \/ Expire(c) \/ Release(c) \/ Confirm(c) \/ Close(c)
       \/ \E i \in 1..commit[c], p \in Partitions : Mark(c, i, p)
       \/ \E kept \in commit[c]..Len(log[c]) : FailOver(c, kept)
       \/ \E end \in {LogEnd(c), deposed[c]} : Hold(c, end)

Spec == Init /\ [][Next]_vars

IsClosed == \A c \in C : phase[c] = "closed"
\* A restore commits the transaction in this partition.
IsKept(t, p) == IsMarked(t, p) /\ IsBelow(markers[t][p], position[CoordinatorOf(t)])

NoTornTransaction == IsClosed => \A t \in T, p \in Partitions, q \in Partitions : IsKept(t, p) => IsKept(t, q)
NoOutputWithoutInput == IsClosed => \A t \in T \ {1}, p \in Partitions : IsKept(t, p) => IsKept(t - 1, p)
=============================================================================
