/*
 * Writes that share a swap of ROOT (coord/queue/combine.h, invariants 8 to 10): a leader with two members, and a writer
 * on another machine.
 *
 * Sets of writes are bit masks. Every write but the leader's own inserts the same key, so at most one of those may commit.
 * A swap is sent, and lands at any later time unless ROOT has moved by then. A member may withdraw at any time and then
 * writes or gives up, as a host does for the companions of a dead runner. Any process may stall for ever.
 * DEFECT, from the environment, removes one rule.
 */
#define ANSWERED_BEFORE_SWAP   1
#define LOST_REPLIES_KEPT      2
#define SILENCE_IS_SUCCESS     3
#define TOKEN_TESTED_ONCE      4
#define VERDICT_KEPT           5
#define GROUP_NOT_ARBITRATED   6
#define MEMBER_DOES_NOT_SEARCH 7
#define MEMBER_DOES_NOT_FENCE  8

#define LEADER  (2)
#define RIVAL   (3)
#define BIT(w)  (1 << (w))
#define MEMBERS (BIT(0) | BIT(1))
#define INSERTS (MEMBERS | BIT(RIVAL))

byte defect;
byte sequence, committed; /* ROOT */
byte in_flight[4];        /* the writes of each sender's swap */
byte won;                 /* senders whose nonce ROOT remembers */
byte offered, replies;    /* the queue */
byte refused;             /* writes that were reported as not committed */

inline move_root()
{
    sequence++;
    in_flight[0] = 0;
    in_flight[1] = 0;
    in_flight[LEADER] = 0;
    in_flight[RIVAL] = 0
}

inline read_root()
{
    d_step { read = sequence; seen = committed }
}

inline send(w, writes)
{
    in_flight[w] = (read == sequence -> writes : 0)
}

proctype network(byte w)
{
end:
    do
    :: d_step {
        in_flight[w];
        assert((in_flight[w] & (committed | refused)) == 0);
        committed = committed | in_flight[w];
        assert(((committed & INSERTS) & ((committed & INSERTS) - 1)) == 0);
        won = won | BIT(w);
        move_root()
    }
    od
}

proctype leader()
{
    byte read, seen, planned, guests, answers;
    planned = offered;
    do
    :: read_root();
       d_step { /* stage G */
           guests = planned & (defect == TOKEN_TESTED_ONCE -> MEMBERS : offered);
           guests = ((seen & INSERTS) && !(defect == VERDICT_KEPT && answers) -> 0 : guests);
           guests = (guests == MEMBERS && defect != GROUP_NOT_ARBITRATED -> BIT(0) : guests);
           answers = guests | (defect == LOST_REPLIES_KEPT -> answers : 0);
           replies = (defect == ANSWERED_BEFORE_SWAP -> answers : 0)
       };
       send(LEADER, guests | BIT(LEADER));
       if
       :: won & BIT(LEADER) -> break
       :: !in_flight[LEADER] && !(won & BIT(LEADER)) /* lost: the group is repeated */
       :: answers = (defect == SILENCE_IS_SUCCESS -> answers : 0); break /* no reply */
       fi
    od;
    replies = answers
}

proctype writer(byte w)
{
    byte read, seen;
    if
    :: w != RIVAL ->
        offered = offered | BIT(w);
        if
        :: atomic { replies & BIT(w) -> assert(committed & BIT(w)); goto done }
        :: offered = offered & ~BIT(w)
        fi
    :: else
    fi;
    do
    :: read_root();
       if
       :: (seen & BIT(w)) && (defect != MEMBER_DOES_NOT_SEARCH || (won & BIT(w))) -> goto done
       :: else
       fi;
       if
       :: seen & INSERTS -> break /* a violated constraint needs no fence */
       :: !(seen & INSERTS) -> send(w, BIT(w)); !in_flight[w]
       :: w != RIVAL -> /* it is cancelled */
           d_step { if :: read == sequence && defect != MEMBER_DOES_NOT_FENCE -> move_root() :: else fi };
           if :: committed & BIT(w) -> goto done :: else -> break fi
       fi
    od;
    atomic { assert(!(committed & BIT(w))); refused = refused | BIT(w) };
done:
    atomic { read = 0; seen = 0 }
}

init
{
    byte i;
    atomic {
        c_code { now.defect = atoi(getenv("DEFECT")); };
        for (i : 0 .. RIVAL) { run network(i) };
        run leader();
        run writer(0);
        run writer(1);
        run writer(RIVAL)
    }
}
