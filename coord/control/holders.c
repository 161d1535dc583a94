/*
 * Finding the holders of old history (holders.h), by the rules of retention.h: a branch keeps the state at which it began.
 */
#include "coord/control/holders.h"
#include "coord/files/lease.h"
#include "coord/files/objects.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/bucket/bucket.h"
#include "store/state/lineage.h"

typedef struct search {
    st_graph *graph;
    const st_reach *clean;
    co_holder_fn *each;
    void *context;
} search;

/* A log that cannot be read counts as older, so that it is named. */
static bool is_older(const search *s, uint64_t incarnation, uint64_t generation)
{
    for (unsigned forks = 0; forks < ST_FORKS_MAX && incarnation != s->clean->incarnation; forks++) {
        st_log *log = NULL;
        st_fork fork = {0};
        if (st_graph_log(s->graph, incarnation, &log, NULL) != SLUICE_OK ||
            st_log_fork(log, &fork, NULL) != SLUICE_OK || fork.incarnation == 0)
            return true;
        incarnation = fork.incarnation;
        generation = fork.generation < generation ? fork.generation : generation;
    }
    return incarnation != s->clean->incarnation || generation < s->clean->generation;
}

static sluice_status visit_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const search *s = context;
    const bool holds = incarnation == s->clean->incarnation ? incarnation != ST_MAIN_INCARNATION
                                                            : !name || is_older(s, incarnation, UINT64_MAX);
    return holds ? s->each(s->context, &(co_holder){"branch", name, NULL, 0}, err) : SLUICE_OK;
}

static sluice_status visit_reader(void *context, const co_reader *reader, sluice_error *err)
{
    const search *s = context;
    return is_older(s, reader->incarnation, reader->generation)
               ? s->each(s->context, &(co_holder){"reader", reader->branch, reader, 0}, err)
               : SLUICE_OK;
}

typedef struct held_lease {
    pf_id attempt;
    int64_t active_us; /* when it was taken, or its last upload */
} held_lease;

typedef struct lease_search {
    search history;
    PF_ARRAY(held_lease) found;
    bool has_pin, has_older_pin; /* the current lease */
} lease_search;

static sluice_status visit_pin(void *context, uint64_t incarnation, uint64_t generation, sluice_error *err)
{
    lease_search *s = context;
    (void)err;
    if (generation != UINT64_MAX) {
        s->has_pin = true;
        s->has_older_pin |= is_older(&s->history, incarnation, generation);
    }
    return SLUICE_OK;
}

/* A lease without pins counts, because its uploads may be of any age. */
static sluice_status visit_lease(void *context, const pf_id *attempt, int64_t taken_us, sluice_error *err)
{
    lease_search *s = context;
    s->has_pin = s->has_older_pin = false;
    if (s->history.clean)
        PF_TRY(co_lease_list_pins(s->history.graph, attempt, visit_pin, s, err));
    if (s->has_pin && !s->has_older_pin)
        return SLUICE_OK;
    return PF_ARRAY_PUSH(&s->found, err, (held_lease){*attempt, taken_us});
}

static sluice_status visit_upload(void *context, const pf_object_entry *entry, sluice_error *err)
{
    const lease_search *s = context;
    pf_id attempt;
    (void)err;
    if (!co_attempt_of_path(entry->key, &attempt))
        return SLUICE_OK;
    for (held_lease *lease = s->found.items; lease < s->found.items + s->found.count; lease++)
        if (pf_id_equal(&lease->attempt, &attempt) && entry->modified_us > lease->active_us)
            lease->active_us = entry->modified_us;
    return SLUICE_OK;
}

sluice_status co_holders_list_leases(st_graph *graph, const st_reach *clean, co_holder_fn *each, void *context,
                                     sluice_error *err)
{
    lease_search s = {.history = {.graph = graph, .clean = clean}};
    int64_t duration_us = 0;
    (void)co_lease_get_duration(&duration_us); /* gc reports an invalid setting */
    sluice_status status = co_leases_list(graph, visit_lease, &s, err);
    if (status == SLUICE_OK && s.found.count > 0)
        status = pf_objects_list(st_bucket_objects(st_graph_volume(graph)), "tables/", visit_upload, &s, err);
    for (size_t i = 0; i < s.found.count && status == SLUICE_OK; i++) {
        const held_lease *lease = &s.found.items[i];
        const int64_t expires_us =
            lease->active_us > INT64_MAX - duration_us ? INT64_MAX : lease->active_us + duration_us;
        char name[PF_ID_TEXT];
        pf_id_text(&lease->attempt, name);
        status = each(context, &(co_holder){"lease", name, NULL, expires_us}, err);
    }
    PF_ARRAY_FREE(&s.found);
    return status;
}

sluice_status co_holders_list(st_graph *graph, const st_reach *clean, co_holder_fn *each, void *context,
                              sluice_error *err)
{
    search s = {graph, clean, each, context};
    st_control control = {0};
    sluice_status status = SLUICE_OK;
    PF_TRY(st_ref_list(graph, visit_branch, &s, err));
    PF_TRY(co_holders_list_leases(graph, clean, each, context, err));
    PF_TRY(st_control_read(graph, &control, err));
    for (uint32_t i = 0; i < control.checkpoint_count && status == SLUICE_OK; i++)
        if (is_older(&s, control.checkpoints[i].incarnation, control.checkpoints[i].generation))
            status = each(context, &(co_holder){"checkpoint", control.checkpoints[i].name, NULL, 0}, err);
    st_control_free(&control);
    return status == SLUICE_OK ? co_readers_list(graph, visit_reader, &s, err) : status;
}
