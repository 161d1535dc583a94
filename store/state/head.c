/*
 * Kept heads (store/state/head.h): one for each of a few branches.
 */
#include "store/state/head.h"
#include "platform/array.h"
#include "store/state/commit_edit.h"
#include "store/state/page.h"
#include <stdlib.h>

#define HEADS       4u
#define REUSED_FROM 64u /* tables */

typedef struct kept_heads {
    st_view *heads[HEADS];
    st_view *built;  /* its digest and segment are not known yet */
    st_view *former; /* a head of many tables that was replaced */
} kept_heads;

static void release_heads(void *data)
{
    kept_heads *kept = data;
    for (uint32_t i = 0; i < HEADS; i++)
        st_view_free(kept->heads[i]);
    st_view_free(kept->built);
    st_view_free(kept->former);
    free(kept);
}

/* NULL without memory: then nothing is kept. */
static kept_heads *of(st_graph *graph)
{
    return st_graph_keep(graph, ST_KEPT_HEADS, sizeof(kept_heads), release_heads);
}

st_view *st_head_kept(st_graph *graph, st_log *log)
{
    const kept_heads *kept = of(graph);
    st_log_position end = st_log_end(log);
    st_view *view = kept ? kept->heads[st_log_incarnation(log) % HEADS] : NULL;
    if (!view || view->incarnation != st_log_incarnation(log) || view->generation != end.number ||
        !pf_sha256_equal(&view->digest, &end.digest))
        return NULL;
    view->shares++;
    return view;
}

void st_head_keep(st_graph *graph, st_view *view)
{
    kept_heads *kept = of(graph);
    if (!kept)
        return;
    st_view **place = &kept->heads[view->incarnation % HEADS];
    view->shares++;
    st_view_free(kept->former);
    kept->former = *place && (*place)->table_count >= REUSED_FROM ? *place : NULL;
    if (!kept->former)
        st_view_free(*place);
    *place = view;
    st_records_trim(graph, view);
}

/* Counting an owner is a cache miss. So the former head's array is reused, in which most entries are counted already. */
sluice_status st_head_copy_entries(st_graph *graph, const st_view *head, st_table_entry **ret_entries,
                                   uint32_t *ret_count, sluice_error *err)
{
    kept_heads *kept = of(graph);
    st_view *former = kept ? kept->former : NULL;
    if (former && former->shares == 0 && former->tables && former->table_count == head->table_count) {
        *ret_entries = former->tables;
        former->tables = NULL;
        former->table_count = 0;
    } else {
        PF_TRY(PF_NEW(*ret_entries, (size_t)head->table_count + 1, err));
    }
    *ret_count = head->table_count;
    for (uint32_t i = 0; i < head->table_count; i++) {
        st_table_entry *entry = &(*ret_entries)[i];
        if (entry->owners && entry->owners == head->tables[i].owners) {
            entry->live = head->tables[i].live; /* all else changes only in an entry that shares nothing */
            continue;
        }
        if (entry->name)
            st_table_entry_free(entry);
        PF_TRY(st_table_entry_share(&head->tables[i], entry, err));
    }
    return SLUICE_OK;
}

const st_view *st_head_last(st_graph *graph, uint64_t incarnation)
{
    const kept_heads *kept = of(graph);
    const st_view *view = kept ? kept->heads[incarnation % HEADS] : NULL;
    return view && view->incarnation == incarnation ? view : NULL;
}

sluice_status st_head_find_schema(st_graph *graph, st_view *view, sluice_error *err)
{
    const st_view *last = st_head_last(graph, view->incarnation);
    if (!last || !pf_sha256_equal(&last->schema_identity, &view->schema_identity))
        return st_graph_fetch_schema(graph, &view->schema_identity, &view->schema, err);
    view->schema = st_schema_share(last->schema);
    return SLUICE_OK;
}

void st_head_built(st_graph *graph, st_view *view)
{
    kept_heads *kept = of(graph);
    if (!kept) {
        st_view_free(view);
        return;
    }
    st_view_free(kept->built);
    kept->built = view;
}

void st_head_published(st_graph *graph, st_log *log, const pf_sha256 *digest)
{
    kept_heads *kept = of(graph);
    st_log_position end = st_log_end(log);
    st_view *view = kept ? kept->built : NULL;
    if (!view)
        return;
    kept->built = NULL;
    if (view->incarnation == st_log_incarnation(log) && view->generation == end.number &&
        pf_sha256_equal(&end.digest, digest)) {
        view->digest = *digest;
        for (uint32_t i = 0; i < view->page_count; i++)
            if (view->pages[i].incarnation == view->incarnation && view->pages[i].generation == view->generation)
                view->pages[i].segment = end.segment;
        st_head_keep(graph, view);
        st_record_published(graph, view);
    }
    st_view_free(view);
}
