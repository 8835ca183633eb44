/*
 * One CASPaxos register on three voters. One row is corrupted, and the next epoch copies the key from a majority of
 * the sealed voters. A lost disk is a voter that takes no further step, which every interleaving includes.
 *
 * ./build.sh models runs the lines below.
 *
 *   holds: VARIANT=0
 *   fails: VARIANT=1    the row is replaced with any peer's copy
 *   fails: VARIANT=2    the row is rebuilt with its accepted ballot, but without its promise
 *   fails: VARIANT=3    a source offers the corrupt row as missing
 */
#ifndef VARIANT
#define VARIANT 0
#endif
#define BALLOTS 3
#define BIT(i) (1 << (i))
#define MAJORITY(set) (set == 3 || set >= 5)
#define VOTES(v) (!sealed[v] && !corrupt[v])

byte promised[3], accepted[3];
bool corrupt[3], sealed[3], hasRotted;

/* By ballot. A value is the set of the ballots whose writes it includes. */
byte promises[BALLOTS + 1], base[BALLOTS + 1], accepts[BALLOTS + 1], value[BALLOTS + 1];

/* The sources that the next epoch has read, and their highest ballot. */
byte sources, copied;

#define CHOSEN(b) MAJORITY(accepts[b])
#define KEEPS(later, b) (!CHOSEN(b) || (value[later] & BIT(b)))

inline check() {
    assert(!CHOSEN(2) || KEEPS(2, 1));
    assert(!CHOSEN(3) || (KEEPS(3, 1) && KEEPS(3, 2)));
    assert(!MAJORITY(sources) || (KEEPS(copied, 1) && KEEPS(copied, 2) && KEEPS(copied, 3)))
}

inline prepare(v, b) {
    VOTES(v) && b > promised[v];
    promised[v] = b;
    if
    :: !value[b] ->
        promises[b] = promises[b] | BIT(v);
        base[b] = (accepted[v] > base[b] -> accepted[v] : base[b]);
        value[b] = (MAJORITY(promises[b]) -> value[base[b]] | BIT(b) : 0)
    :: else
    fi
}

inline vote(v, b) {
    VOTES(v) && value[b] && b >= promised[v];
    promised[v] = b;
    accepted[v] = b;
    accepts[b] = accepts[b] | BIT(v);
    check()
}

/* A response may be late, so it has any ballot that a peer has ever accepted. The checksum stands for equality. */
inline rebuild(v, b) {
    corrupt[v] && (accepts[b] & ~BIT(v)) && (VARIANT == 1 || b == accepted[v]);
    accepted[v] = b;
    promised[v] = (VARIANT == 2 || b > promised[v] -> b : promised[v]);
    corrupt[v] = false
}

active [3] proctype voter() {
end:
    do
    :: d_step { prepare(_pid, 1) }
    :: d_step { prepare(_pid, 2) }
    :: d_step { prepare(_pid, 3) }
    :: d_step { vote(_pid, 1) }
    :: d_step { vote(_pid, 2) }
    :: d_step { vote(_pid, 3) }
    :: d_step { rebuild(_pid, 1) }
    :: d_step { rebuild(_pid, 2) }
    :: d_step { rebuild(_pid, 3) }
    :: d_step { !hasRotted -> hasRotted = true; corrupt[_pid] = true }
    :: d_step {
        !MAJORITY(sources) && (!corrupt[_pid] || VARIANT == 3);
        sealed[_pid] = true;
        sources = sources | BIT(_pid);
        copied = (!corrupt[_pid] && accepted[_pid] > copied -> accepted[_pid] : copied);
        check()
    }
    od
}
