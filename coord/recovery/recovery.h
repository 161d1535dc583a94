/*
 * Declares the recovery functions that the coordinator and the adapters use. Higher layers use
 * coord/recovery/recover.h.
 */
#ifndef COORD_RECOVERY_RECOVERY_H
#define COORD_RECOVERY_RECOVERY_H

#include "coord/intent/intent.h"
#include "coord/recovery/recover.h"

typedef struct co_overlap { /* the branch and tables that the caller is about to change */
    uint64_t incarnation;   /* 0: every branch */
    const uint64_t *tables; /* NULL: every table of the branch */
    uint32_t table_count;
    bool tables_unknown; /* The write has no plan yet. All dead intents of the branch are resolved, but a quarantined
                          * one blocks only if it covers the entire branch. Stage C checks again with the plan's
                          * tables. */
} co_overlap;

/* Like co_recover, with one deadline for all of its waits. */
sluice_status co_recover_until(st_graph *graph, co_recover_mode mode, const co_overlap *overlap, co_recovered_fn *each,
                               void *context, pf_deadline deadline, sluice_error *err);
/* Resolves the dead intents of all branches. Fails with RECOVERY_REQUIRED only if a quarantined intent may affect this
 * branch's name or records: it belongs to `incarnation` (0 for none), has visible effects, or has no readable scope. If
 * resolving an intent fails with CORRUPT, that error is ignored, and only that intent remains. */
sluice_status co_branch_settle(st_graph *graph, uint64_t incarnation, pf_deadline deadline, sluice_error *err);
/* Sets *ret_due if an intent of a dead owner overlaps. Otherwise fails with RECOVERY_REQUIRED if a quarantined one
 * does. It changes nothing, and is called under the gates (OW-045). */
sluice_status co_recovery_is_due(st_graph *graph, const co_overlap *overlap, bool *ret_due, sluice_error *err);
/* Sets *ret_live if an overlapping intent has a live owner. It changes nothing. */
sluice_status co_recovery_is_live(st_graph *graph, const co_overlap *overlap, bool *ret_live, sluice_error *err);
/* Reports the scope of every intent in a slot or in the quarantine, including those of live owners. Sets *ret_unknown
 * if one has no readable scope, and so may affect anything. */
typedef sluice_status co_scope_fn(void *context, const co_scope *scope, sluice_error *err);
sluice_status co_recovery_scopes(st_graph *graph, co_scope_fn *each, void *context, bool *ret_unknown,
                                 sluice_error *err);
/* Reports the base generation of each intent in a slot, or 0 if only its scope is readable. A quarantined intent is
 * never completed, so it needs no base. */
typedef sluice_status co_base_fn(void *context, uint64_t incarnation, uint64_t generation, sluice_error *err);
sluice_status co_recovery_bases(st_graph *graph, co_base_fn *each, void *context, sluice_error *err);

/* The context in which intents are resolved. */
typedef struct co_resolution {
    st_graph *graph;
    lk_lockfile *graph_locks;
    pf_deadline deadline;
} co_resolution;
typedef enum co_verdict { /* recovery's decision about an intent */
                          CO_V_PUBLISHED,
                          CO_V_PUBLISHED_NOW,
                          CO_V_GONE,
                          CO_V_UNCONFIRMED,
                          CO_V_INVALID,
                          CO_V_UNREADABLE,
                          CO_V_BLOCK /* not decided: a block of row ids is needed first */
} co_verdict;
/* The effect that creates the ref of the intent's own branch, or NULL if the intent is for an existing branch. */
const ad_effect *co_intent_made_ref(const co_intent *intent);
/* Decides an intent that creates its branch (coord/recovery/resolve_new.c). */
sluice_status co_judge_new(const co_resolution *how, const co_intent *intent, co_verdict *ret_verdict,
                           sluice_error *err);
/* Resolves one intent, whose slot the caller holds, by the table in coord/recovery/resolve.c. */
sluice_status co_resolve(const co_resolution *how, co_slot *slot, const co_intent *intent, co_recovered *line,
                         sluice_error *err);

#endif
