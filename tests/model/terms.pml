/*
 * The terms of a host's backup (host/backup/term.c, promote.c and claim.c), for one tenant, whose copy may be missing.
 *
 * The store holds the archive's head, the tenant's record and its copy's ROOT. Each has a term, and changes only by a
 * conditional write, so a read with its swap is mostly one step. Host 1 is the primary, and hosts 2 and 3 are promoted at
 * any time. Host 2 may instead be a disk image of host 1, of any age, which claims the archive; head_owner stands for the
 * nonce. A primary writes rows or the entry, or deletes the copy. Any round or promotion may stop after any step and
 * start again, as after a kill or a lost reply.
 *
 * Host 3 promotes itself (host/failover/announce.c). The model has no time, so it may find any term silent, rightly or not,
 * and act on that arbitrarily late. Once host 1 is replaced, it may rejoin as a standby, and then does the same.
 * pan checks in every interleaving that
 *
 *   - a term has one owner;
 *   - an automatic promotion replaces only the term that it found silent, so no standby deposes another that has just won;
 *   - no host acknowledges a write that a later primary lacks, or that came after its admission;
 *   - no round that begins after a takeover creates a ROOT;
 *   - the archive keeps every acknowledged write until its newest owner deletes the copy.
 */
#define M_HEAD_OVERWRITTEN  1 /* a promotion writes the head unconditionally */
#define M_NO_OWNER          2 /* a promotion takes the term that it wanted for its own */
#define M_ROOT_UNCHECKED    3 /* a round ignores the term of ROOT */
#define M_RECORD_UNCHECKED  4 /* a round ignores the term of the record */
#define M_PULLED_EARLY      5 /* a promotion reads the copy before it raises its term */
#define M_LISTED_EARLY      6 /* a promotion lists the records before it swaps the head */
#define M_ABSENT_TRUSTED    7 /* a missing record is written without a check of the head */
#define M_NEW_TRUSTED       8 /* a new record is completed without one */
#define M_RECORD_REMEMBERED 9 /* a round that does not find its own ROOT trusts the record that it remembers */
#define M_DELETED_UNMARKED  10 /* a deletion only reads the record */
#define M_ANSWERED_EARLY    11 /* a write is acknowledged before the record is swapped */
#define M_TERM_RESUMED      12 /* an image goes on in the term of its original */
#define M_COMPARED_EARLY    13 /* an image compares itself with the archive only before it raises the terms */
#define M_ROOT_RECREATED    14 /* a missing ROOT is created without a check of the head */
#define M_VERDICT_REUSED    15 /* an automatic promotion replaces whichever owner it finds */
#define M_REPLY_KEPT        16 /* a host rejoins while a reply waits, and takes its first fetch for the awaited round */
#define M_REJOINED_TRUSTED  17 /* a host that has rejoined is promoted with the rows that it had as the primary */

/* clang-format off */
mtype = { ABSENT, NEW, COPIED, DELETING };

byte defect;
byte head_term = 1, head_owner = 1;
mtype record = ABSENT;
byte record_term, record_entry;
byte root_term, root_rows;       /* term 0: there is no ROOT */
byte disk;                       /* the writes in host 1's directory */
byte faults = FAULTS;
bool may_rejoin = REJOINS;       /* without REJOINS, only in the runs that lack host 3 */

/* For the checks alone. A set of writes has one bit for each host's rows, and one for its change of the entry. */
byte owner_of[8];
byte acknowledged;
byte newest = 1, inherited;      /* the highest admitted term, and the writes that its host began with */
bool deleted;

#define ROWS    (7)
#define ENTRIES (56)
#define OWN_ROWS  (1 << (me - 1))
#define OWN_ENTRY (8 << (me - 1))
#define HAS(set, writes) (((set) & (writes)) == (writes))
#define MAY_FAIL(again) if :: atomic { faults -> faults--; goto again } :: true fi

inline acknowledge()
{
    atomic {
        assert(term == newest || HAS(inherited, writes) || (deleted && stored_in_time));
        acknowledged = acknowledged | writes
    }
}

inline check_head()
{
    if :: head_owner != me -> goto ended :: else fi
}

/* The head is checked between the read and the swap, so they are separate steps. */
inline write_record(state)
{
    atomic {
        if :: record_term > term && defect != M_RECORD_UNCHECKED -> goto ended :: else fi;
        known = record; known_term = record_term
    };
    if
    :: (known == ABSENT && defect != M_ABSENT_TRUSTED) || (known == NEW && defect != M_NEW_TRUSTED) -> check_head()
    :: else
    fi;
    atomic {
        if :: record != known || record_term != known_term -> goto round :: else fi;
        record = state; record_term = term; record_entry = writes & ENTRIES; stored_in_time = term == newest;
        known = ABSENT; known_term = 0
    }
}

proctype host(byte me)
{
    byte term = 1, writes, known_term;
    bool listed, remembered, stored_in_time, twin, replaced;
    byte image, silent;
    bool rejoined;
    mtype known = ABSENT;
    if :: me == 1 -> known = record; goto primary :: else fi;
    if
    :: atomic { IMAGES && me == 2 && HAS(disk, root_rows | record_entry) -> twin = true; image = disk };
        if :: defect == M_TERM_RESUMED -> writes = image; goto primary :: else fi
    :: true
    fi;

promotion:
    if :: atomic { me != 2 -> silent = head_term } :: else fi;
    atomic {
        if :: silent && silent != head_term && defect != M_VERDICT_REUSED -> goto ended :: else fi;
        term = head_term + 1;
        listed = defect == M_LISTED_EARLY && record != ABSENT; known = ABSENT; writes = 0
    };
    atomic {
        if
        :: head_term == term - 1 || defect == M_HEAD_OVERWRITTEN -> head_term = term; head_owner = me
        :: head_term == term && (head_owner == me || defect == M_NO_OWNER)
        :: else -> goto ended
        fi;
        assert(owner_of[term] == 0 || owner_of[term] == me);
        assert(!silent || term == silent + 1);
        owner_of[term] = me; silent = 0
    };
    MAY_FAIL(promotion);
    listed = (defect == M_LISTED_EARLY -> listed : record != ABSENT);
    atomic {
        if
        :: listed && record_term > term -> goto ended
        :: listed && record_term <= term && record != ABSENT -> record_term = term; known = record
        :: else
        fi;
        writes = (known == COPIED -> record_entry | (defect == M_PULLED_EARLY -> root_rows : 0) : 0)
    };
    MAY_FAIL(promotion);
    atomic {
        if
        :: root_term > term -> goto ended
        :: root_term <= term && (known == NEW || known == COPIED) -> root_term = term
        :: else
        fi
    };
    MAY_FAIL(promotion);
    writes = writes | (known == COPIED && defect != M_PULLED_EARLY -> root_rows : 0);
    atomic {
        if
        :: !twin -> check_head()
        :: twin && (HAS(image, writes) || defect == M_COMPARED_EARLY) -> check_head(); writes = image
        :: else -> goto ended
        fi;
        writes = (rejoined && defect == M_REJOINED_TRUSTED -> disk : writes);
        assert(deleted || HAS(writes, acknowledged));
        newest = term; inherited = writes
    };
    if :: known != COPIED || me > WRITERS || rejoined -> goto ended :: else fi;

primary:
    if
    :: writes = writes | OWN_ROWS
    :: writes = writes | OWN_ENTRY
    :: known == COPIED -> goto deletion
    fi;
    disk = (IMAGES && me == 1 -> writes : disk);
    if :: known == COPIED && !twin -> remembered = true; goto copy :: true fi;
round:
    remembered = false;
    if
    :: record == ABSENT -> write_record(NEW); MAY_FAIL(round)
    :: record == DELETING -> goto ended
    :: else
    fi;
copy:
    atomic {
        replaced = !root_term && head_owner != me && record != NEW;
        if :: !root_term && defect != M_ROOT_RECREATED && !(defect == M_NEW_TRUSTED && record == NEW) -> check_head() :: else fi
    };
    atomic {
        if
        :: remembered && !(writes & OWN_ROWS) /* nothing has moved, so there is no request */
        :: else ->
            if :: root_term > term && defect != M_ROOT_UNCHECKED -> goto ended :: else fi;
            assert(root_term || !replaced);
            remembered = remembered && (root_term == term || defect == M_RECORD_REMEMBERED);
            root_term = term; root_rows = writes & ROWS; stored_in_time = term == newest
        fi
    };
    MAY_FAIL(round);
    if :: defect == M_ANSWERED_EARLY -> acknowledge() :: else fi;
    if :: !remembered || writes & OWN_ENTRY -> write_record(COPIED); MAY_FAIL(round) :: else fi;
    acknowledge();
    goto ended;

deletion:
    atomic {
        if
        :: record_term > term || record == ABSENT -> goto ended
        :: else -> record = (defect == M_DELETED_UNMARKED -> record : DELETING)
        fi;
        deleted = true
    };
    atomic { assert(record != COPIED || record_term <= term); root_term = 0; root_rows = 0 };
    atomic { record = ABSENT; record_term = 0; record_entry = 0 };
ended:
    if :: me == 1 && !rejoined && head_owner != 1 && defect == M_REPLY_KEPT -> acknowledge() :: else fi;
    atomic { silent = 0; twin = 0; image = 0; replaced = 0; term = 0; writes = 0; listed = 0; remembered = 0; known_term = 0; stored_in_time = 0; known = ABSENT };
    if
    :: atomic { may_rejoin && me == 1 && !rejoined && head_owner != 1 -> rejoined = true; goto promotion }
    :: rejoined = false
    fi
}

init
{
    atomic {
        c_code { now.defect = atoi(getenv("DEFECT")); };
        if :: record = COPIED; record_term = 1; root_term = 1 :: record = COPIED; record_term = 1 :: true fi;
        run host(1); run host(2);
        if :: run host(3) :: may_rejoin = true fi
    };
    _nr_pr == 1;
    assert(deleted || HAS(root_rows | record_entry, acknowledged))
}
/* clang-format on */
