/*
 * Healing of one group. One voter is always fit, and one stays but may be unfit. The third seat belongs to an owner,
 * or to its fallback. Any of these three can fail at any step, and other programs can take the room on a disk.
 * Consensus is abstracted to an atomic move, which reconfiguration.pml justifies.
 *
 * ./build.sh models runs the lines below.
 *
 *   holds: VARIANT=0
 *   fails: VARIANT=1    any spell of fitness resets the unfit time
 *   fails: VARIANT=2    an unfit member must answer the survey
 *   fails: VARIANT=3    a member returns as soon as it is fit
 *   fails: VARIANT=4    a member returns without room
 *   fails: VARIANT=5    a group moves to a node that is reachable but unfit
 *   fails: VARIANT=6    a group moves back while a voter that stays is unfit
 *   fails: VARIANT=7    the fallback discards its copy before the owner has its own
 *   fails: VARIANT=8    a return is not undone when the owner runs out of room
 */
#ifndef VARIANT
#define VARIANT 0
#endif
#define AFTER 4
#define RETURN_TIME 2

#define OWNER 0
#define FALLBACK 1
#define STAYER 2

mtype = { member, out, returning };
mtype state = member;

/* The true state of the nodes. A node without room fails when it copies the group. */
bool fit[3] = true, room[2] = true;
#define WORKS(node) (fit[node] && (hasCopy[node] || room[node]))

byte seat = OWNER;
bool hasCopy[2];

/* The witnesses' measure of the owner: its unfit time, and the length of its current spell of fitness. */
byte unfitTime, spell;

/* The time in which the owner has really been unable to vote since its last sustained spell. */
byte missed;

inline tick() {
    spell = (fit[OWNER] -> spell + (spell < RETURN_TIME) : 0);
    unfitTime = (fit[OWNER] -> unfitTime : unfitTime + (unfitTime < AFTER));
    missed = (fit[OWNER] -> missed : missed + (missed < AFTER));
    unfitTime = (spell == RETURN_TIME || (VARIANT == 1 && spell > 0) -> 0 : unfitTime);
    missed = (spell == RETURN_TIME -> 0 : missed)
}

inline fail(node) {
    fit[node] = false;
    spell = (node == OWNER -> 0 : spell)
}

inline survey() {
    if
    :: state == member && !fit[OWNER] && unfitTime == AFTER && (VARIANT != 2 || fit[STAYER]) -> state = out
    :: state == out && fit[OWNER] && (spell == RETURN_TIME || VARIANT == 3) &&
        (room[OWNER] || seat == OWNER || VARIANT == 4) ->
        assert(missed == 0);
        state = returning
    :: state == returning && fit[OWNER] && seat == OWNER && hasCopy[OWNER] -> state = member
    :: state == returning && !fit[OWNER] && VARIANT != 8 -> state = out
    :: else
    fi;

    /* An owner that cannot vote loses its seat, whatever the state of the others. */
    assert(fit[OWNER] || state == out || (state == member && missed < AFTER))
}

/* A node that takes the seat first clears its rows, and cannot vote meanwhile. */
inline move(to) {
    hasCopy[to] = false;
    assert(WORKS(to) || !WORKS(seat));
    assert(fit[STAYER] || !WORKS(seat));
    seat = to
}

#define IS_READY(node) ((fit[node] || VARIANT == 5) && (room[node] || VARIANT == 4))

active proctype cluster() {
    hasCopy[OWNER] = true;
end:
    do
    :: d_step { tick() }
    :: d_step { survey() }
    :: d_step { fail(OWNER) }
    :: d_step { fail(FALLBACK) }
    :: d_step { fail(STAYER) }
    :: fit[OWNER] = true
    :: fit[FALLBACK] = true
    :: fit[STAYER] = true
    :: room[OWNER] = !room[OWNER]
    :: room[FALLBACK] = !room[FALLBACK]
    :: d_step { state == out && seat == OWNER && !fit[OWNER] && IS_READY(FALLBACK) -> move(FALLBACK) }
    :: d_step {
        state == returning && seat == FALLBACK && IS_READY(OWNER) && (hasCopy[FALLBACK] || !fit[FALLBACK]) &&
            (fit[STAYER] || VARIANT == 6) ->
        move(OWNER)
    }
    :: d_step { fit[seat] && !hasCopy[seat] && room[seat] -> hasCopy[seat] = true }
    :: d_step { fit[seat] && !hasCopy[seat] && !room[seat] -> fail(seat) }
    :: d_step {
        seat == OWNER && hasCopy[FALLBACK] && (hasCopy[OWNER] || (VARIANT == 7 && !fit[OWNER])) ->
        assert(hasCopy[OWNER]);
        hasCopy[FALLBACK] = false
    }
    :: d_step { seat == FALLBACK && hasCopy[FALLBACK] && hasCopy[OWNER] -> hasCopy[OWNER] = false }
    od
}
