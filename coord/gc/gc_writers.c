/* See coord/gc/gc_writers.h. */
#include "coord/gc/gc_writers.h"
#include "coord/branch/branch_impl.h"
#include "coord/files/roots.h"

typedef struct head_walk {
    st_graph *graph;
    gc_heads *heads;
    pf_number_map named; /* incarnations */
} head_walk;

static sluice_status add_head(head_walk *walk, const char *name, uint64_t incarnation, sluice_error *err)
{
    PF_TRY(PF_ARRAY_PUSH(walk->heads, err, (gc_head){.incarnation = incarnation}));
    gc_head *head = &walk->heads->items[walk->heads->count - 1];
    if (!name)
        return co_deleted_read_name(walk->graph, incarnation, &head->name, err);
    PF_TRY(PF_NEW(head->name, strlen(name) + 1, err));
    memcpy(head->name, name, strlen(name) + 1);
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
    return head->name && fit->may_write(writer->limits, head->name);
}
