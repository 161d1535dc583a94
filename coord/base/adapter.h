/*
 * The interface between the state machine (coord/write.h) and the kinds of write (adapters/).
 *
 * A graph handle carries a registry, the closed list of adapters. Only a registered adapter may write, and recovery
 * quarantines an intent whose kind is not registered. Adapters neither acquire gates nor append to the log. Recovery
 * uses the intent and `effects` alone, never `payload` or `plan`.
 */
#ifndef COORD_BASE_ADAPTER_H
#define COORD_BASE_ADAPTER_H

#include "locks/oslock.h"
#include "store/state/state.h"

/* Effects that are visible by themselves (OW-030); staged objects are inert and are not listed here. */
typedef enum ad_effect_kind {
    AD_EFFECT_CREATE_REF,
    AD_EFFECT_REMOVE_REF,
    AD_EFFECT_MOVE,
    AD_EFFECT_FOLLOW /* after the commit: the merged branch goes, if it still has this incarnation and head (`from`) */
} ad_effect_kind;
typedef struct ad_effect {
    ad_effect_kind kind;
    char branch[256];        /* refs: the branch name */
    uint64_t incarnation;    /* refs: which incarnation it creates or removes */
    char from[128], to[128]; /* moves; FOLLOW: from is a commit id */
} ad_effect;

typedef enum ad_class { AD_NONE, AD_PARTIAL, AD_COMPLETE, AD_FOREIGN } ad_class;

typedef struct co_effect_ops {
    /* Applies effects in order (stage F). A target that is not in its expected state fails it, with the effects before
     * it applied. */
    sluice_status (*apply)(st_graph *graph, const ad_effect *effects, uint32_t count, sluice_error *err);
    /* How the effects of an intent stand now. */
    sluice_status (*classify)(st_graph *graph, const ad_effect *effects, uint32_t count, ad_class *ret_class,
                              sluice_error *err);
    /* Takes back effects newest first, each by compare, then remove; idempotent. */
    sluice_status (*undo)(st_graph *graph, const ad_effect *effects, uint32_t count, sluice_error *err);
    /* Does an AD_EFFECT_FOLLOW once its commit is durable; idempotent. The caller holds the intent's slot. */
    sluice_status (*follow)(st_graph *graph, lk_lockfile *graph_locks, const ad_effect *effect, const pf_id *operation,
                            pf_deadline deadline, sluice_error *err);
} co_effect_ops;

struct co_write;
typedef sluice_status co_step_fn(void *context, struct co_write *write, sluice_error *err);

typedef struct co_adapter {
    const char *kind; /* stored in commits and intents */
    uint32_t version; /* of the recovery strategy; a newer one in an intent is refused */
    bool arms;        /* writes an intent before G */
    bool replays;     /* may restart its plan after a conflict */
    /* It gives up once it has restarted so often, and co_request.wait_ms have passed since its first conflict. */
    unsigned retry_budget;
    /* With `replays`: the plan evaluates the entire request, so no conflict is terminal. */
    bool reruns;
    bool receives;                /* it repeats the commits of an origin, so it alone may write a replica */
    co_step_fn *payload;          /* stages files; runs again only after a schema change; may be NULL */
    co_step_fn *plan;             /* read set, delta, gates and effects; runs again, on a new base, after a conflict */
    const co_effect_ops *effects; /* NULL if the adapter only stages files */
    /* `plan` for another process's request, from request->text alone (coord/queue/combine.h). It fails if the caller
     * needs more than a receipt. NULL if the adapter's requests have no text. */
    sluice_status (*plan_text)(struct co_write *write, sluice_error *err);
    bool plans_without_rows; /* `plan_text` may get an empty snapshot (coord/stages/encoded_plan.h) */
    /* Before a request is offered on an object store, where nothing can pin the history that its caller would read later.
     * It may replace the text by one that lives as long as the write. For that, `plan_text` fails with READ_SET_CHANGED if
     * its result is not the rehearsed one. After an error the write runs alone. May be NULL. */
    sluice_status (*rehearse)(void *context, const struct co_write *write, const char **text, size_t *length,
                              sluice_error *err);
} co_adapter;

typedef struct co_registry {
    const co_adapter *const *adapters;
    uint32_t count;
} co_registry;

const co_adapter *co_registry_find(const co_registry *registry, const char *kind); /* NULL: unknown */

/* st_graph_open and st_graph_open_on for a handle that writes or recovers. The registry must outlive the handle. */
sluice_status co_graph_open(const char *path, pf_access access, const co_registry *registry, st_graph **ret_graph,
                            sluice_error *err);
sluice_status co_graph_open_on(pf_volume *volume, pf_access access, const co_registry *registry, st_graph **ret_graph,
                               sluice_error *err);
void co_graph_set_registry(st_graph *graph, const co_registry *registry);
/* INTERNAL if the handle has none: that is the caller's bug, and never a reason to quarantine an intent. */
sluice_status co_graph_registry(st_graph *graph, const co_registry **ret_registry, sluice_error *err);
/* INTERNAL unless this very adapter is in the handle's registry. */
sluice_status co_adapter_check(st_graph *graph, const co_adapter *adapter, sluice_error *err);

#endif
