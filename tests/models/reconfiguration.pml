/*
 * One CASPaxos register, whose three voters change among four nodes (docs/design/consistent-keys.md#reconfiguration).
 * The property: in every state, a read from any majority of an epoch's voters reflects every acknowledged write.
 *
 * A step handles one message, and may be delayed for ever, so crashes and lost messages need no steps of their own.
 * Choosing a configuration is one step. Forced configurations, the fast path and reads without a round are left out.
 *
 * ./build.sh models runs the lines below. Each scenario must hold:
 *
 *   holds: MOVES                            node 2 leaves, returns and leaves again while the key is deleted and reaped
 *   holds: PROPOSERS                        two writes compete during a move
 *   holds: LOST_DISK                        any node loses its disk, during a write and two moves
 *
 * Each planted bug must fail. The numbers are those of the four safety reasons on the design page.
 *
 *   fails: PROPOSERS NO_SEAL                1: a node keeps voting in an epoch after it has offered its rows
 *   fails: PROPOSERS ONE_SOURCE             2: a voter copies from less than a majority
 *   fails: PROPOSERS LOW_BALLOTS            2: the ballots of a new epoch do not outrank the old ones
 *   fails: MOVES REAP_WITH_MAJORITY         3: a tombstone is reaped without one of the voters
 *   fails: MOVES STALE_SOURCE               3: a node counts as a source however many epochs it has missed
 *   fails: MOVES CHOOSE_WHILE_SYNCING       3: voters that lack rows choose the next configuration
 *   fails: PROPOSERS COPY_OVER_PROMISE      4: a copy replaces a row that has a promise of the new epoch
 *   fails: MOVES NO_CLEAR                   a returning voter keeps its old rows
 *   fails: LOST_DISK KEEP_VOTER_ID          an empty store votes in place of the lost one
 */
#if defined(MOVES)
#define EPOCHS 4
#define WRITES 1
#elif defined(PROPOSERS)
#define EPOCHS 2
#define WRITES 2
#elif defined(LOST_DISK)
#define EPOCHS 3
#define WRITES 1
#endif

/* Sets of nodes and of writes are bit masks. */
#define BIT(i) (1 << (i))
#define IS_MAJORITY(nodes) (((nodes) & ((nodes) - 1)) != 0)
#define COUNT(test, e) (test(0, e) + test(1, e) + test(2, e) + test(3, e))

/* Nodes 0 and 1 always vote, with node 2 in odd epochs and node 3 in even ones. */
#define IS_NAMED(n, e) ((n) != 2 + (e) % 2)

/* Write w has the round w, in the epoch of the first voter that it reaches. Write 0 has created the key. */
#define BALLOT(e, w) (4 * (e) + (w))
#define EPOCH_OF(ballot) ((ballot) / 4)

mtype = { retired, syncing, serving };    /* GroupRole; "active" is a keyword */

typedef Node {
    byte epoch;
    mtype role = retired;
    bool isSource;
    byte firstEpoch;            /* the first epoch that can name its current voter id */
    byte sourcesRead;
    byte promised, accepted;
    byte value                  /* the set of writes that the row reflects, or 0 without a row */
}

typedef Write {
    byte ballot;
    byte promises, highest;     /* the voters that have promised, and their highest accepted ballot */
    byte value;
    byte accepts
}

Node node[4];
Write write[WRITES + 1];
byte latestEpoch = 1;
byte acknowledged = BIT(0);
byte reapedIn;                  /* the epoch whose voters have confirmed the tombstone, or 0 */
bool hasLostDisk;

/* A set that has reached a majority is replaced with this one, which merges equivalent states. */
#define ENOUGH 15

#define self node[me]
#define VOTES(n, e) (node[n].epoch == (e) && node[n].role != retired)
#define IS_ACTIVE(n, e) (node[n].epoch == (e) && node[n].role == serving)
#define HAS_SYNCED(n) (node[n].role == serving || EPOCH_OF(node[n].promised) == node[n].epoch)
#define MAY_PROMISE(n) (node[n].role != retired && (HAS_SYNCED(n) || node[n].sourcesRead == ENOUGH))
#define HAS_TOMBSTONE(n, e) (IS_ACTIVE(n, e) && (node[n].value & BIT(1)) != 0)

/* The rules, each after the bug that removes it. */
#ifdef NO_SEAL
#define MAY_ACCEPT_IN(e) (self.epoch >= (e) && IS_NAMED(me, e))
#else
#define MAY_ACCEPT_IN(e) VOTES(me, e)
#endif

#ifdef ONE_SOURCE
#define ARE_ENOUGH(sources) true
#else
#define ARE_ENOUGH(sources) IS_MAJORITY(sources)
#endif

#ifdef LOW_BALLOTS
#define OUTRANKS(a, b) ((a) != 0 && ((b) == 0 || (a) % 4 > (b) % 4))
#else
#define OUTRANKS(a, b) ((a) > (b))
#endif

#ifdef REAP_WITH_MAJORITY
#define VOTERS_TO_REAP 2
#else
#define VOTERS_TO_REAP 3
#endif

#ifdef STALE_SOURCE
#define IS_RECENT(e) true
#else
#define IS_RECENT(e) ((e) - self.epoch <= 2)
#endif

#ifdef CHOOSE_WHILE_SYNCING
#define MAY_CHOOSE VOTES
#else
#define MAY_CHOOSE IS_ACTIVE
#endif

#ifdef COPY_OVER_PROMISE
#define MAY_REPLACE_ROW true
#else
#define MAY_REPLACE_ROW (!HAS_SYNCED(me))
#endif

#ifdef NO_CLEAR
#define MUST_CLEAR false
#else
#define MUST_CLEAR (!self.isSource)
#endif

#ifdef KEEP_VOTER_ID
#define EPOCH_OF_NEW_STORE 0
#else
#define EPOCH_OF_NEW_STORE (latestEpoch + 1)
#endif

/* The first statement of each step is its condition. */

/* Reconfigurer */
inline choose() {
    latestEpoch < EPOCHS && COUNT(MAY_CHOOSE, latestEpoch) >= 2;
    latestEpoch++
}

/* GroupState.Adopt, which seals the old epoch, and RowRemoval */
inline adopt(e) {
    self.epoch < e && e <= latestEpoch;
    self.isSource = self.role != retired && IS_RECENT(e) && IS_NAMED(me, e - 1);
    self.role = (IS_NAMED(me, e) && e >= self.firstEpoch -> syncing : retired);
    self.sourcesRead = (self.role == syncing && self.isSource -> BIT(me) : 0);
    self.epoch = e;
    self.promised = 0;          /* The seal rejects old ballots, so their promises no longer matter. */
    if
    :: MUST_CLEAR -> self.accepted = 0; self.value = 0
    :: else
    fi
}

/* GroupSync and KeyFetch */
inline copyFrom(n) {
    n != me && self.role == syncing && node[n].epoch == self.epoch && (node[n].isSource || node[n].role == serving);
    if
    :: OUTRANKS(node[n].accepted, self.accepted) && MAY_REPLACE_ROW ->
        self.accepted = node[n].accepted;
        self.value = node[n].value;
        self.promised = (EPOCH_OF(self.accepted) == self.epoch -> self.accepted : 0)
    :: else
    fi;
    self.sourcesRead = self.sourcesRead | BIT(n);
    self.sourcesRead = (node[n].role == serving || ARE_ENOUGH(self.sourcesRead) -> ENOUGH : self.sourcesRead)
}

inline activate() {
    self.role == syncing && self.sourcesRead == ENOUGH;
    self.role = serving;
    self.sourcesRead = 0
}

/* Acceptor and KeyProposer */
inline prepare(w) {
    MAY_PROMISE(me) && write[w].promises != ENOUGH && BALLOT(self.epoch, w) > self.promised &&
        (write[w].ballot == 0 || EPOCH_OF(write[w].ballot) == self.epoch);
    write[w].ballot = BALLOT(self.epoch, w);
    self.promised = write[w].ballot;
    write[w].promises = write[w].promises | BIT(me);
    if
    :: OUTRANKS(self.accepted, write[w].highest) -> write[w].highest = self.accepted; write[w].value = self.value
    :: else
    fi;
    if
    :: IS_MAJORITY(write[w].promises) ->
        write[w].promises = ENOUGH;
        write[w].highest = 0;
        write[w].value = write[w].value | BIT(w)
    :: else
    fi
}

inline vote(w) {
    write[w].promises == ENOUGH && MAY_ACCEPT_IN(EPOCH_OF(write[w].ballot)) && write[w].ballot >= self.promised;
    self.promised = write[w].ballot;
    self.accepted = write[w].ballot;
    self.value = write[w].value;
    write[w].accepts = write[w].accepts | BIT(me);
    if
    :: IS_MAJORITY(write[w].accepts) -> write[w].accepts = ENOUGH; acknowledged = acknowledged | write[w].value
    :: else
    fi
}

/* TombstoneReaper, for which write 1 is a delete. The promise remains as the ballot floor. */
inline confirmTombstone() {
    reapedIn == 0 && COUNT(HAS_TOMBSTONE, self.epoch) >= VOTERS_TO_REAP;
    reapedIn = self.epoch;
    acknowledged = acknowledged | BIT(1)
}

inline reap() {
    HAS_TOMBSTONE(me, reapedIn);
    self.accepted = 0;
    self.value = 0
}

inline loseDisk() {
    !hasLostDisk;
    hasLostDisk = true;
    self.firstEpoch = EPOCH_OF_NEW_STORE;
    self.epoch = 0; self.role = retired; self.isSource = false; self.sourcesRead = 0;
    self.promised = 0; self.accepted = 0; self.value = 0
}

/* The property, for the value on which a round with these two voters would build. */
inline readWith(n) {
    n != me && node[n].epoch == self.epoch && MAY_PROMISE(me) && MAY_PROMISE(n) &&
        !OUTRANKS(node[n].accepted, self.accepted);
    assert((self.value & acknowledged) == acknowledged || (self.value == 0 && reapedIn != 0))
}

#define FOR_ANY_NODE(step) :: d_step { step(0) } :: d_step { step(1) } :: d_step { step(2) } :: d_step { step(3) }

proctype member(byte me) {
end:
    do
    FOR_ANY_NODE(readWith)
    FOR_ANY_NODE(copyFrom)
    :: d_step { activate() }
    :: d_step { adopt(2) }
    :: d_step { adopt(3) }
    :: d_step { adopt(4) }
    :: d_step { prepare(1) }
    :: d_step { vote(1) }
#if defined(MOVES)
    :: d_step { confirmTombstone() }
    :: d_step { reap() }
#elif defined(PROPOSERS)
    :: d_step { prepare(2) }
    :: d_step { vote(2) }
#elif defined(LOST_DISK)
    :: d_step { loseDisk() }
#endif
    od
}

/* The key starts on a bare majority, which includes the node that leaves. */
init {
    byte n;
    atomic {
        for (n : 0 .. 2) {
            node[n].epoch = 1;
            node[n].role = serving;
            node[n].accepted = (n == 1 -> 0 : BALLOT(1, 0));
            node[n].value = (n == 1 -> 0 : BIT(0))
        }
        for (n : 0 .. 3) { run member(n) }
    }
end:
    do
    :: d_step { choose() }
    od
}
