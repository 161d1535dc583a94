/*
 * Finding old readers by their pins (see coord/control/readers.h).
 */
#include "coord/control/readers.h"

#include "coord/control/retention.h"
#include "store/graph/ref_names.h"

#include <stdio.h>

#define UNKNOWN_MAX 16u /* searches of all processes that may fail: the pins of a backup have no visible holder */

typedef struct search {
    st_graph *graph;
    co_reader_fn *each;
    void *context;
    st_ref_names names; /* a backup pins every branch */
    unsigned unknown;
} search;

static sluice_status report_oldest(search *s, uint64_t incarnation, pf_file *pins, sluice_error *err)
{
    co_reader reader = {.incarnation = incarnation};
    st_log *log = NULL;

    PF_TRY(co_lowest_pin(pins, &reader.generation, err));
    if (reader.generation == UINT64_MAX || st_graph_log(s->graph, incarnation, &log, NULL) != SLUICE_OK ||
        st_log_refresh(log, NULL) != SLUICE_OK)
        return SLUICE_OK;
    reader.head = st_log_end(log).number;
    PF_TRY(st_ref_names_find(s->graph, &s->names, incarnation, &reader.branch, err));
    if (reader.branch && reader.generation >= reader.head)
        return SLUICE_OK;
    /* Only pins of all generations come in thousands. */
    if (reader.generation > 0 || s->unknown < UNKNOWN_MAX)
        reader.process = pf_lock_holder(pins, reader.generation);
    s->unknown += reader.generation == 0 && reader.process.pid == 0;
    return s->each(s->context, &reader, err);
}

static sluice_status visit_branch(void *context, uint64_t incarnation, sluice_error *err)
{
    search *s = context;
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
    search s = {.graph = graph, .each = each, .context = context};
    const sluice_status status = st_branch_list(graph, visit_branch, &s, err);
    st_ref_names_free(&s.names);
    return status;
}
