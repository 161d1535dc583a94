/* See coord/gc/gc_writers.h. */
#include "coord/gc/gc_writers.h"
#include "coord/files/roots.h"

typedef struct head_walk {
    st_graph *graph;
    gc_heads *heads;
    pf_number_map named; /* incarnations */
} head_walk;

static sluice_status read_last_commit(st_graph *graph, gc_head *head, sluice_error *err)
{
    st_log *log = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(st_graph_log(graph, head->incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    for (uint64_t end = st_log_end(log).number + 1; end > st_log_first(log) && !head->actor[0] && status == SLUICE_OK;
         end--) {
        st_record record = {0};
        st_generation generation = {0};
        status = st_generation_read(log, end - 1, &record, &generation, err);
        for (uint32_t i = 0; status == SLUICE_OK && i < generation.commit_count; i++) {
            const st_commit *commit = &generation.commits[i];
            if (strcmp(commit->kind, "optimize") == 0)
                continue;
            memcpy(head->actor, commit->actor, sizeof head->actor);
            head->time_us = commit->time_us;
            head->is_purge = strcmp(commit->kind, "purge") == 0;
        }
        st_generation_free(&generation);
        st_record_free(&record);
    }
    return status;
}

/* A branch may be incomplete while it is created or removed, and the metadata of old commits may be gone. */
static sluice_status add_head(head_walk *walk, const char *name, uint64_t incarnation, sluice_error *err)
{
    PF_TRY(PF_ARRAY_PUSH(walk->heads, err, (gc_head){.incarnation = incarnation}));
    gc_head *head = &walk->heads->items[walk->heads->count - 1];
    if (name) {
        PF_TRY(PF_NEW(head->name, strlen(name) + 1, err));
        memcpy(head->name, name, strlen(name) + 1);
    }
    const sluice_status status = read_last_commit(walk->graph, head, err);
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status add_named(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    head_walk *walk = context;
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch's ref is unreadable, so its writers cannot be identified");
    PF_TRY(pf_number_map_add(&walk->named, incarnation, 0, err));
    return add_head(walk, name, incarnation, err);
}

static sluice_status add_unnamed(void *context, uint64_t incarnation, sluice_error *err)
{
    head_walk *walk = context;
    if (pf_number_map_find(&walk->named, incarnation) != PF_NO_POSITION)
        return SLUICE_OK;
    return add_head(walk, NULL, incarnation, err);
}

sluice_status gc_heads_list(st_graph *graph, gc_heads *heads, sluice_error *err)
{
    head_walk walk = {.graph = graph, .heads = heads};
    sluice_status status = st_ref_list(graph, add_named, &walk, err);

    if (status == SLUICE_OK)
        status = st_branch_list(graph, add_unnamed, &walk, err);
    pf_number_map_free(&walk.named);
    return status;
}

void gc_heads_free(gc_heads *heads)
{
    for (size_t i = 0; i < heads->count; i++)
        free(heads->items[i].name);
    PF_ARRAY_FREE(heads);
}

bool gc_writer_has_branch(const co_gc_fit *fit, const co_fit_writer *writer, const gc_head *head)
{
    if (!writer->limits)
        return true;
    if (head->name)
        return fit->may_write(writer->limits, head->name);
    return writer->actor && strcmp(writer->actor, head->actor) == 0;
}

sluice_status gc_find_last_commit(st_graph *graph, const gc_heads *heads, const gc_head **ret_head, sluice_error *err)
{
    const gc_head *last = NULL;
    st_control control = {0};

    *ret_head = NULL;
    for (size_t i = 0; i < heads->count; i++) {
        if (!last || heads->items[i].time_us > last->time_us)
            last = &heads->items[i];
    }
    if (!last || !last->actor[0] || last->is_purge)
        return SLUICE_OK;
    PF_TRY(st_control_read(graph, &control, err));
    *ret_head = last;
    for (uint32_t i = 0; i < control.receipt_count; i++) {
        if (control.receipts[i].time_us > last->time_us)
            *ret_head = NULL;
    }
    st_control_free(&control);
    return SLUICE_OK;
}
