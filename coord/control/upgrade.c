/*
 * Upgrading a graph (coord/control/upgrade.h). The search for unrecorded features takes no lock and reads each log at
 * most once. Lineages keep the identities of schemas, so gc does not interfere.
 */
#include "coord/control/upgrade.h"
#include "coord/base/request.h"
#include "coord/commit/require.h"
#include "platform/check.h"
#include "platform/number_map.h"
#include "store/graph/control_log.h"
#include "store/graph/schemas.h"
#include "store/log/horizon.h"
#include "store/state/manifest.h"

typedef struct feature_search {
    st_graph *graph;
    st_feature_set used;
    pf_number_map searched; /* incarnations */
    st_schema *schema;      /* of the generation that was visited last; NULL at the tail of a log */
    pf_sha256 identity;
} feature_search;

/* Releases before 0.3.0 refuse it. */
static bool is_guarded(const st_schema *schema)
{
    return schema->open || schema->retired_count > 0;
}

static sluice_status visit(feature_search *search, st_log *log, uint64_t number, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    st_schema *older = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_generation_read(log, number, &record, &generation, err));
    if (search->schema && pf_sha256_equal(&generation.schema_identity, &search->identity))
        goto done;
    PF_GOTO(status, done,
            st_graph_fetch_past_schema(search->graph, generation.incarnation, number, &generation.schema_identity,
                                       &older, err));
    if (!older)
        goto done;
    if (search->schema && search->schema->retired_count == 0) /* a retired id stays for ever */
        search->used |= st_features_used(older, search->schema);
    st_schema_free(search->schema);
    search->schema = older;
    search->identity = generation.schema_identity;
done:
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

/* Visits a log from its tail to its fork. *log becomes the log that has the fork's commit, if any. */
static sluice_status search_log(feature_search *search, st_log **log, sluice_error *err)
{
    const uint64_t fork = st_log_first(*log) - 1;
    st_schema_free(search->schema);
    search->schema = NULL;
    for (uint64_t number = st_log_end(*log).number; number > fork; number = st_log_known_until(*log, number - 1))
        PF_TRY(visit(search, *log, number, err));
    PF_TRY(pf_number_map_add(&search->searched, st_log_incarnation(*log), 0, err));
    do { /* the parent may have inherited the fork's commit too */
        st_opening opening = {0};
        PF_TRY(st_opening_read(*log, &opening, NULL, err));
        const uint64_t parent = opening.fork.incarnation;
        st_opening_free(&opening);
        if (parent == 0)
            return SLUICE_OK;
        if (parent >= st_log_incarnation(*log))
            return pf_fail(err, SLUICE_CORRUPT, "branch forks form a cycle");
        PF_TRY(st_graph_log(search->graph, parent, log, err));
    } while (fork < st_log_first(*log));
    PF_TRY(st_log_refresh(*log, err));
    return visit(search, *log, fork, err);
}

static sluice_status search_history(feature_search *search, uint64_t incarnation, sluice_error *err)
{
    st_log *log = NULL;
    st_view *head = NULL;
    PF_TRY(st_graph_log(search->graph, incarnation, &log, err));
    PF_TRY(st_view_load(search->graph, log, true, &head, err));
    const bool guarded = is_guarded(head->schema);
    st_view_free(head);
    while (!guarded && pf_number_map_find(&search->searched, st_log_incarnation(log)) == PF_NO_POSITION)
        PF_TRY(search_log(search, &log, err));
    return SLUICE_OK;
}

static sluice_status search_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    feature_search *search = context;
    uint64_t now = incarnation;
    if (!name)
        return SLUICE_OK; /* co_format_require reports it */
    const sluice_status status = search_history(search, incarnation, err);
    if (status == SLUICE_OK || (st_ref_read(search->graph, name, &now, NULL) != SLUICE_NOT_FOUND && now == incarnation))
        return status;
    pf_error_clear(err); /* it was deleted meanwhile */
    return SLUICE_OK;
}

sluice_status co_upgrade(st_graph *graph, sluice_error *err)
{
    feature_search search = {.graph = graph};
    const sluice_status status = st_ref_list(graph, search_branch, &search, err);
    st_schema_free(search.schema);
    pf_number_map_free(&search.searched);
    PF_TRY(status);
    PF_TRY(co_features_require(graph, search.used, err));
    PF_TRY(co_format_require(graph, err));
    bool wanted = false;
    PF_TRY(st_control_permit_deltas(graph, pf_deadline_in_ms(CO_WAIT_MS), err));
    PF_TRY(st_control_wants_deltas(graph, true, &wanted, err));
    return wanted ? co_features_require(graph, ST_FEATURE_BIT(ST_FEATURE_CONTROL_DELTAS), err) : SLUICE_OK;
}
