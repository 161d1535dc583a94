/*
 * The terms of one pending tenant (host/failover/tenant.c). terms.pml covers the head, and copies that are missing.
 *
 * Host 0 is the primary. The others are promoted at any time, and leave the tenant pending. So none of them looks at the head
 * again, and each may take the tenant over arbitrarily late, or never. A host may first claim a new term, or revoke a token.
 * Instead of taking the tenant over, it may replace it with a state of the copy, which raises only the record's term.
 * Every host that serves the tenant writes a row or revokes a token. pan checks in every interleaving that
 *
 *   - the newest host that serves the tenant or its replacement has every change that is acknowledged in a lower term;
 *   - the archive keeps every acknowledged change.
 */
#define M_SERVED_EARLY     1 /* a pending tenant is served from the standby's files */
#define M_FETCHED_EARLY    2 /* a takeover fetches before it raises the terms */
#define M_CLAIM_ADMITS     3 /* a claim ends the pending state */
#define M_RECORD_UNCHECKED 4 /* a write is acknowledged without a look at the record */
#define M_OWNER_LEFT       5 /* a replacement raises no term */
#define M_ENTRY_KEPT       6 /* a replacement has the tokens that the standby knew */
#define M_ENTRY_PUBLISHED  7 /* a revocation overwrites the record with the pending tenant's entry */

/* clang-format off */
byte defect;
byte head_term = 1, record_term = 1, root_term = 1;
byte record_revoked, root_rows; /* sets of hosts */

/* For the checks alone: the term and kind of each host's acknowledged change, and what the newest server began with. */
byte acknowledged_in[HOSTS], acknowledged_rows, acknowledged_revoked;
byte newest = 1, newest_rows, newest_revoked;
hidden byte i;

#define OWN (1 << me)
#define RAISE(stored) skip; if :: stored > term -> goto ended :: else -> stored = term fi

inline check()
{
    d_step {
        for (i : 0 .. HOSTS - 1) {
            assert(acknowledged_in[i] >= newest ||
                   !((acknowledged_rows & ~newest_rows | acknowledged_revoked & ~newest_revoked) & 1 << i))
        };
        skip
    }
}

inline acknowledge(set)
{
    set = set | OWN; acknowledged_in[me] = term; check()
}

inline serve()
{
    atomic { if :: term > newest -> newest = term; newest_rows = rows; newest_revoked = revoked; check() :: else fi }
}

proctype host(byte me)
{
    byte term = 1, rows, revoked;
    if :: me == 0 -> goto primary :: else fi;
    atomic { head_term >= me -> head_term++; term = head_term; rows = root_rows; revoked = record_revoked };
    if
    :: defect == M_SERVED_EARLY -> goto admitted
    :: atomic { head_term == term -> head_term++; term++ };
        if :: defect == M_CLAIM_ADMITS -> goto admitted :: else fi
    :: atomic {
            RAISE(record_term);
            record_revoked = revoked | OWN | (defect == M_ENTRY_PUBLISHED -> 0 : record_revoked);
            acknowledge(acknowledged_revoked)
        }
    :: atomic {
            skip; if :: defect != M_OWNER_LEFT -> RAISE(record_term) :: else fi;
            revoked = (defect == M_ENTRY_KEPT -> revoked : record_revoked)
        };
        rows = root_rows; serve(); goto ended
    :: true
    fi;
    atomic { RAISE(record_term); revoked = record_revoked };
    atomic { RAISE(root_term) };
    rows = (defect == M_FETCHED_EARLY -> rows : root_rows);
admitted:
    serve();
primary:
    if
    :: atomic { RAISE(root_term); root_rows = rows | OWN };
        atomic { if :: record_term <= term || defect == M_RECORD_UNCHECKED -> acknowledge(acknowledged_rows) :: else fi }
    :: atomic { RAISE(record_term); record_revoked = revoked | OWN; acknowledge(acknowledged_revoked) }
    fi;
ended:
    atomic { term = 0; rows = 0; revoked = 0 }
}

init
{
    byte me;
    atomic {
        c_code { now.defect = atoi(getenv("DEFECT")); };
        for (me : 0 .. HOSTS - 1) { run host(me) }
    };
    _nr_pr == 1;
    assert(!(acknowledged_rows & ~root_rows) && !(acknowledged_revoked & ~record_revoked))
}
/* clang-format on */
