/*
 * Reservations in a directory (coord/stages/reserve.h), with an adversary that lets one expire at any step.
 *
 * Two large writes and two small ones increment one counter, so each commit makes every other plan lose. A large write
 * reserves after a lost pass. pan checks in every interleaving that
 *
 *   - no update is lost, whatever becomes of a reservation;
 *   - a reserved pass is not lost while no reservation has expired;
 *   - nobody waits for ever.
 */
#define M_TRUSTED        1 /* a reserved pass is not arbitrated */
#define M_NOT_DRAINED    2 /* the new holder does not pass the gate */
#define M_TESTED_EARLY   3 /* a writer tests before it takes its gate */
#define M_NO_DOOR        4 /* two writes test and lock at once */
#define M_WAITS_IN_GATE  5 /* a writer keeps its gate while it waits */

/* clang-format off */
byte defect;
byte counter, commits;
byte sharers;  /* of the table's gate */
byte holders;  /* a bit for each large write */
bool expired;  /* some reservation has */

#define OTHERS(me) (holders & ~me)

inline take_gate(me, holds)
{
    do
    :: holds -> sharers++; break
    :: !holds && defect == M_TESTED_EARLY -> !OTHERS(me); sharers++; break
    :: !holds && defect != M_TESTED_EARLY ->
        sharers++;
        if
        :: !OTHERS(me) -> break
        :: OTHERS(me) && defect == M_WAITS_IN_GATE -> !OTHERS(me); break
        :: OTHERS(me) && defect != M_WAITS_IN_GATE -> sharers--; !OTHERS(me)
        fi
    od
}

inline reserve(me)
{
    holders = holders & ~me;
    if
    :: defect == M_NO_DOOR -> !OTHERS(me); holders = holders | me
    :: else -> atomic { !OTHERS(me) -> holders = holders | me }
    fi;
    sharers == 0 || defect == M_NOT_DRAINED
}

/* `me` is 0 for a small write. */
proctype write(byte me)
{
    byte base;
    bool holds, won;
    do
    :: base = counter;
        take_gate(me, holds);
        atomic {
            won = counter == base || (holds && defect == M_TRUSTED);
            assert(won || !holds || expired);
            if :: won -> counter = base + 1; commits++; assert(counter == commits) :: else fi;
            base = 0
        };
        sharers--;
        if
        :: won -> break
        :: !won && me -> reserve(me); holds = true
        :: else
        fi
    od;
    holders = holders & ~me
}

init
{
    atomic {
        c_code { now.defect = atoi(getenv("DEFECT")); };
        run write(1); run write(2); run write(0); run write(0)
    };
    if
    :: atomic { holders = 0; expired = true }
    :: skip
    fi
}
/* clang-format on */
