/*
 * Arbitration decides whether a prepared write is still valid after the commits that were published since its base
 * (docs/internals/protocol.md "Arbitration"; OW-027 and OW-053 in docs/internals/obligations.md).
 *
 * Stage D (revalidate), stage G (publish) and recovery all use the same test. For each new commit, it first checks
 * whether that commit has the write's own commit id or operation id. Otherwise it compares the write's read set with
 * the commit's change set.
 *
 * The write's co_claim remembers the last generation that was found free of conflicts, so each generation is checked
 * only once. Stage D does most of the work without the publish lock, and stage G checks only the generations that
 * arrived since.
 */
#ifndef COORD_COMMIT_ARBITRATE_H
#define COORD_COMMIT_ARBITRATE_H

#include "coord/commit/append.h"
#include "coord/read_set/read_set.h"

#define CO_HORIZON 1024u /* the most generations that stage G checks under the publish lock; D has no limit */

typedef struct co_claim { /* one prepared write, as arbitration sees it */
    st_graph *graph;
    st_log *log;
    const co_read_set *reads; /* NULL: search only for the commit id and the operation id */
    pf_id commit, operation;
    pf_sha256 delta, request;
    bool request_matters; /* the caller chose the operation id, so its use for another request is an error */
    bool any_schema;      /* a schema change alone is not a conflict */
    uint64_t verdict;     /* there is no conflict up to this generation */
    uint64_t seen;        /* the ids were searched up to this generation, which can be above `verdict` */
} co_claim;

typedef enum co_finding {
    CO_HOLDS,     /* no conflict; `verdict` has advanced to the tail */
    CO_MET,       /* another commit changed data that the write has read */
    CO_MOVED,     /* the schema or a required head changed, or gc removed a generation to be checked */
    CO_PUBLISHED, /* the log has this commit, with the same delta */
    CO_FOREIGN,   /* the log has this commit id with another delta, which is corruption */
    CO_REPEATED,  /* the log has this operation as another commit of the same request */
    CO_MISUSED,   /* the log has this operation id with another request */
    CO_FAR        /* more than `horizon` generations remain to be checked */
} co_finding;

typedef struct co_found { /* the commit that caused the finding, and the read that it conflicts with */
    uint64_t generation;
    uint32_t index;
    pf_id commit, epoch;
    int64_t time_us;
    uint64_t inserted, updated, deleted;
    co_read_kind kind;
    uint64_t table;
    bool presumed; /* that commit does not say which rows of the table it changed */
} co_found;

/* Checks the claim against the unchecked generations, up to the tail as last refreshed. A `horizon` of 0 is no
 * limit. */
sluice_status co_arbitrate(co_claim *claim, uint64_t horizon, co_finding *ret_finding, co_found *ret_found,
                           sluice_error *err);
/* Checks the claim against the writes that precede it in the same generation. The finding is CO_HOLDS, CO_MET,
 * CO_MOVED, or CO_REPEATED if one of them has the same commit id or operation id. Whether that is a retry or a misuse
 * is determined once the earlier write has its outcome. */
sluice_status co_arbitrate_behind(const co_claim *claim, const co_append_part *earlier, uint32_t count,
                                  co_finding *ret_finding, co_found *ret_found, sluice_error *err);

#endif
