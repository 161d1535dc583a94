/*
 * Finding old readers by their pins (see coord/control/readers.h).
 */
#include "coord/control/readers.h"

#include "coord/control/retention.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct search {
    st_graph *graph;
    co_reader_fn *each;
    void *context;
} search;

typedef struct branch_name {
    uint64_t incarnation;
    char *name; /* owned */
} branch_name;

static sluice_status match_ref(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    branch_name *wanted = context;

    if (!name || incarnation != wanted->incarnation || wanted->name)
        return SLUICE_OK;
    wanted->name = strdup(name);
    return wanted->name ? SLUICE_OK : pf_fail_memory(err);
}

static sluice_status report_oldest(const search *s, uint64_t incarnation, pf_file *pins, sluice_error *err)
{
    branch_name branch = {.incarnation = incarnation};
    co_reader reader = {.incarnation = incarnation};
    st_log *log = NULL;

    PF_TRY(co_lowest_pin(pins, &reader.generation, err));
    if (reader.generation == UINT64_MAX || st_graph_log(s->graph, incarnation, &log, NULL) != SLUICE_OK ||
        st_log_refresh(log, NULL) != SLUICE_OK)
        return SLUICE_OK;
    reader.head = st_log_end(log).number;
    sluice_status status = st_ref_list(s->graph, match_ref, &branch, err);
    if (status == SLUICE_OK && (!branch.name || reader.generation < reader.head)) {
        reader.branch = branch.name;
        reader.process = pf_lock_holder(pins, reader.generation);
        status = s->each(s->context, &reader, err);
    }
    free(branch.name);
    return status;
}

static sluice_status visit_branch(void *context, uint64_t incarnation, sluice_error *err)
{
    const search *s = context;
    char directory[64], path[80];
    pf_file *pins = NULL;

    st_branch_folder(incarnation, directory);
    (void)snprintf(path, sizeof path, "%s/pins", directory);
    if (pf_open(st_graph_volume(s->graph), path, PF_READ, &pins, NULL) != SLUICE_OK)
        return SLUICE_OK;
    sluice_status status = report_oldest(s, incarnation, pins, err);
    (void)pf_close(pins, NULL); /* nothing was written */
    return status;
}

sluice_status co_readers_list(st_graph *graph, co_reader_fn *each, void *context, sluice_error *err)
{
    return st_branch_list(graph, visit_branch, &(search){graph, each, context}, err);
}
