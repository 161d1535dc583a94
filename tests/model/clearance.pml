/*
 * A writer with a clearance (coord/stages/clearance.h), beside another publisher, the owner of an intent, the holder of an
 * exclusive gate, and a host that sets the fence. Any of them may stop for as long as it likes, and the others may die.
 * The region is created late. A power loss or a copy of the graph may bring back old words.
 * DEFECT, from the environment, removes one rule.
 */
#define STAMP_UNCHANGED     1
#define STAMP_AFTER_RECORD  2
#define OWN_STAMP_UNCHANGED 3
#define INTENT_UNANNOUNCED  4
#define SLOTS_NOT_TESTED    5
#define FENCE_ONLY_BEFORE   6
#define RETRY_UNANNOUNCED   7
#define GATE_UNANNOUNCED    8
#define GATE_NOT_DRAINED    9
#define READ_AFTER_CHECKS   10
#define CONFIRMED_EARLY     11

byte defect;
bool has_region;
byte stamp, notice, fresh; /* a random value never repeats */
byte tail;                 /* of the log */
bool publish_lock, slot_lock, gate_lock, shared_gate;
bool intent, fence;
bool fence_reported, gate_drained;
bool is_idle = true; /* the writer is between two writes */
bool is_cleared;     /* in its memory */

inline lock() { atomic { !publish_lock -> publish_lock = true } }
inline change(word) { if :: has_region -> atomic { fresh++; word = fresh } :: else fi }

proctype writer()
{
    byte writes, known, seen_stamp, seen_notice;
    bool was_fenced, was_orphaned, is_unchanged;
    do
    :: writes == 3 -> break
    :: else ->
        atomic { writes++; is_idle = false; was_fenced = fence_reported; was_orphaned = intent && !slot_lock };
        if
        :: is_cleared ->
            is_unchanged = stamp == seen_stamp && notice == seen_notice;
            lock();
            if :: defect != CONFIRMED_EARLY -> is_unchanged = stamp == seen_stamp && notice == seen_notice :: else fi;
            if
            :: is_unchanged ->
                if :: defect != OWN_STAMP_UNCHANGED -> change(stamp); seen_stamp = stamp :: else fi;
                atomic { assert(known == tail && !was_fenced && !was_orphaned && !gate_drained); tail++; known = tail };
                goto release
            :: else -> is_cleared = false; publish_lock = false
            fi
        :: else
        fi;
        /* The complete checks. */
        if :: has_region = true :: skip fi;
        atomic { !gate_lock -> shared_gate = true };
        atomic { if :: intent && !slot_lock -> intent = false :: else fi };
        if :: fence -> shared_gate = false; break :: else fi;
        lock();
        change(stamp);
        atomic { tail++; known = tail; is_cleared = has_region };
        shared_gate = false;
        seen_stamp = stamp;
        if :: defect != READ_AFTER_CHECKS -> seen_notice = notice :: else fi;
        if :: gate_lock -> is_cleared = false :: else fi;
        if :: slot_lock && defect != SLOTS_NOT_TESTED -> is_cleared = false :: else fi;
        if :: intent -> is_cleared = false :: else fi;
        if :: fence -> is_cleared = false :: else fi;
        if :: defect == READ_AFTER_CHECKS -> seen_notice = notice :: else fi;
release:
        atomic { publish_lock = false; is_idle = true }
    od
}

proctype publisher()
{
    lock();
    if :: defect != STAMP_UNCHANGED && defect != STAMP_AFTER_RECORD -> change(stamp) :: else fi;
    tail++;
    if :: defect == STAMP_AFTER_RECORD -> change(stamp) :: skip /* or it dies */ fi;
    publish_lock = false
}

proctype intent_owner()
{
    slot_lock = true;
    if :: defect != INTENT_UNANNOUNCED -> change(notice) :: else fi;
    intent = true;
    slot_lock = false /* it dies */
}

proctype gate_holder()
{
    bool is_announced;
    atomic { !shared_gate -> gate_lock = true };
    is_announced = has_region;
    if :: is_announced && defect != GATE_UNANNOUNCED -> change(notice) :: else fi;
    if :: is_announced && defect != GATE_NOT_DRAINED -> lock(); publish_lock = false :: else fi;
    gate_drained = true;
    atomic { gate_drained = false; gate_lock = false }
}

proctype host()
{
    change(notice);
    fence = true;
    if
    :: defect != FENCE_ONLY_BEFORE -> change(notice)
    :: defect == FENCE_ONLY_BEFORE
    :: true -> /* it dies, and a retry finds the fence */
        if :: defect != RETRY_UNANNOUNCED -> change(notice) :: else fi
    fi;
    fence_reported = true
}

/* Between two writes the files go back to an earlier state. After a power loss the writer remembers nothing. */
proctype rollback()
{
    byte old_stamp, old_notice, old_tail;
    atomic { is_idle && !publish_lock -> old_stamp = stamp; old_notice = notice; old_tail = tail };
    if
    :: atomic { is_idle && !publish_lock -> stamp = old_stamp; notice = old_notice; is_cleared = false }
    :: atomic { is_idle && !publish_lock && notice == old_notice -> stamp = old_stamp; tail = old_tail }
    :: skip
    fi
}

init {
    c_code { now.defect = atoi(getenv("DEFECT")); };
    run writer();
    if
    :: atomic { run publisher(); run rollback() }
    :: atomic { run intent_owner(); run gate_holder() }
    :: atomic { run host(); run intent_owner() }
    :: atomic { run gate_holder(); run publisher() }
    fi
}
