/*
 * One offer in the commit queue (coord/queue/combine.h), its owner and two leaders that may die at any step.
 * The queue is unreliable: leaders may see the offer at any time after it was posted, and replies may be lost.
 * The owner keeps its token after a reply. It has not checked the guard or read the watermark, so its offer is delegated. Before it
 * begins, a host may set a guard that admits only leaders of another context, and a rival may commit.
 * DEFECT, from the environment, removes one rule.
 */
#define TOKEN_IGNORED      1
#define LEADER_NOT_AWAITED 2
#define OUTCOME_IGNORED    3
#define REPEAT_IGNORED     4
#define REPLY_BEFORE_FLUSH 5
#define TOKEN_TESTED_EARLY 6
#define TOKEN_ALWAYS_KEPT  7
#define CONTEXT_IGNORED    8
#define GUARD_CHECKED_EARLY 9
#define WATERMARK_IGNORED  10

byte defect;
bool posted, token, reply;
bool publish_lock, guests_byte;
byte written, durable; /* commits of the operation in the log */
bool told_committed, told_not_committed;
bool guarded, rival_committed;
bool missed_guard, missed_rival; /* by a commit of the offer */

inline lock() { atomic { !publish_lock -> publish_lock = true } }
inline may_die() { if :: goto release :: skip fi }

proctype leader()
{
    bool offered, is_host, is_refused, base_has_rival;
    if :: is_host = true :: skip fi;
    is_refused = guarded && !is_host;
    base_has_rival = rival_committed;
    posted;
    if
    :: is_host && defect != CONTEXT_IGNORED -> goto resigned
    :: rival_committed && !base_has_rival && defect != WATERMARK_IGNORED -> goto resigned
    :: else
    fi;
    if :: defect != GUARD_CHECKED_EARLY -> is_refused = guarded && !is_host :: else fi;
    if :: is_refused -> goto resigned :: else fi;
    lock();
    offered = token;
    guests_byte = true;
    if :: defect != TOKEN_TESTED_EARLY -> offered = token || defect == TOKEN_IGNORED :: else fi;
    may_die();
    durable = written;
    if
    :: offered && (written == 0 || defect == REPEAT_IGNORED) ->
        written++;
        missed_guard = guarded;
        missed_rival = rival_committed && !base_has_rival;
        if :: defect == REPLY_BEFORE_FLUSH -> reply = true :: else fi;
        may_die();
        durable = written;
        may_die();
        reply = true
    :: true /* declined; or deferred, and so left to the next leader */
    fi;
release:
    guests_byte = false;
    publish_lock = false;
resigned:
    skip
}

proctype member()
{
    if :: guarded = true :: rival_committed = true :: skip fi;
    token = true;
    posted = true;
    if
    :: reply -> told_committed = true
    :: token = defect == TOKEN_ALWAYS_KEPT; /* declined, impatient, or dead and retried by another process */
        if :: guests_byte && defect != LEADER_NOT_AWAITED -> lock(); publish_lock = false :: else fi;
        if
        :: written > 0 && defect != OUTCOME_IGNORED ->
            lock(); durable = written; publish_lock = false; told_committed = true
        :: else ->
            if
            :: told_not_committed = true /* its own attempt fails */
            :: lock(); written++; durable = written; publish_lock = false; told_committed = true
            fi
        fi
    fi
}

init {
    c_code { now.defect = atoi(getenv("DEFECT")); };
    atomic { run member(); run leader(); run leader() };
    assert(!missed_guard && !missed_rival);
    assert(written <= 1 && (!told_committed || durable == 1) && (!told_not_committed || written == 0))
}
