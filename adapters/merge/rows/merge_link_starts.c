/*
 * The edges of a link whose nodes have no key (merge_links.h).
 *
 * A sync replaces all such nodes, even unchanged ones, and makes their edges again. The merge keeps only one version of a node,
 * so each edge follows the version at which it starts:
 *
 * | One side has                         | The merged table | The edge          |
 * |--------------------------------------|------------------|-------------------|
 * | added the edge, and its start node   | lacks that node  | is left out       |
 * | deleted the edge, and its start node | has that node    | is not deleted    |
 *
 * The kept version has its own edges, unless their target was missing when it was loaded. So leaving out an edge to a target that
 * only its side may have had gives a warning.
 */
#include "adapters/common/deletes.h"
#include "adapters/merge/rows/merge_links.h"
#include "adapters/merge/rows/merge_rows.h"

typedef struct edge_set {
    const st_type_def *type;
    st_table_reader *reader;
    st_row_set *places;
} edge_set;

typedef enum presence { ABSENT, PRESENT } presence;

/* Keeps the edges whose endpoint is present or absent among `nodes`: places in `state`, or NULL for all its nodes. */
static sluice_status filter_edges(const mrg_job *job, edge_set *edges, st_run_use end, presence wanted,
                                  st_snapshot *state, const st_row_set *nodes, sluice_error *err)
{
    const st_type_def *type = &mrg_schema(job)->types[end == ST_RUN_FROM ? edges->type->from : edges->type->to];
    st_join_side build = {.rows = nodes, .use = ST_RUN_KEY};
    st_row_set *attached = NULL;
    if (st_row_set_count(edges->places) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(state, type->table, &build.reader, err));
    PF_TRY(st_row_set_new(&attached, err));
    sluice_status status =
        mrg_semi_join(job, (st_join_side){edges->reader, edges->places, .use = end}, build, attached, err);
    if (status == SLUICE_OK && wanted == PRESENT) {
        st_row_set_free(edges->places);
        edges->places = attached;
        return SLUICE_OK;
    }
    if (status == SLUICE_OK)
        status = st_row_set_remove_set(edges->places, attached, err);
    st_row_set_free(attached);
    return status;
}

static sluice_status filter_starts(const mrg_job *job, edge_set *edges, presence wanted, st_snapshot *state,
                                   sluice_error *err)
{
    return filter_edges(job, edges, ST_RUN_FROM, wanted, state, NULL, err);
}

/* Keeps the edges to nodes that a link on the other side may not have found. */
static sluice_status filter_new_targets(const mrg_job *job, const mrg_link *link, edge_set *edges, st_snapshot *base,
                                        st_snapshot *side, sluice_error *err)
{
    st_diff_rows changed = {0};
    if (link->referenced < 0)
        return filter_edges(job, edges, ST_RUN_TO, ABSENT, base, NULL, err);
    sluice_status status = st_diff_candidates(base, side, mrg_schema(job)->types[edges->type->to].table, &changed, err);
    if (status == SLUICE_OK)
        status = filter_edges(job, edges, ST_RUN_TO, PRESENT, side, changed.to, err);
    st_diff_rows_free(&changed);
    return status;
}

static sluice_status find_overruled(mrg_job *job, const mrg_link *link, st_snapshot *base, st_snapshot *side,
                                    st_row_set *ids, sluice_error *err)
{
    st_diff_rows changed = {0};
    sluice_status status = st_diff_candidates(base, side, link->edges->table, &changed, err);
    edge_set deleted = {link->edges, .places = changed.from}, added = {link->edges, .places = changed.to};
    if (status != SLUICE_OK)
        goto done;
    PF_GOTO(status, done, st_table_reader_get(base, link->edges->table, &deleted.reader, err));
    PF_GOTO(status, done, filter_starts(job, &deleted, ABSENT, side, err));
    PF_GOTO(status, done, filter_starts(job, &deleted, PRESENT, job->merged, err));
    PF_GOTO(status, done, ad_row_ids(deleted.reader, deleted.places, ids, err));

    PF_GOTO(status, done, st_table_reader_get(side, link->edges->table, &added.reader, err));
    PF_GOTO(status, done, filter_starts(job, &added, ABSENT, job->merged, err));
    for (uint32_t i = 0; i < job->base_count; i++)
        PF_GOTO(status, done, filter_starts(job, &added, ABSENT, mrg_rows(&job->bases[i]), err));
    PF_GOTO(status, done, ad_row_ids(added.reader, added.places, ids, err));

    PF_GOTO(status, done, filter_new_targets(job, link, &added, base, side, err));
    if (st_row_set_count(added.places) > 0)
        status = ad_warn(&job->result->remaining, AD_WARN_LINK_MIXED, err,
                         "the merge keeps versions of %s that were loaded without the other side's new targets, so "
                         "some edges %s may be missing; `sluice import --mode sync` with the rows of %s makes them",
                         link->node->name, link->edges->name, link->node->name);
done:
    st_row_set_free(deleted.places);
    st_row_set_free(added.places);
    return status;
}

/* If several links fill the type, one that refers to a column comes first, since it doubts more targets. */
static const mrg_link *find_keyless_link(const mrg_links *links, const st_type_def *edges)
{
    const mrg_link *found = NULL;
    for (const mrg_link *link = links->items; link < links->items + links->count; link++) {
        const bool fits = link->edges == edges && link->is_contested && mrg_is_keyless(link->node);
        if (fits && (!found || link->referenced >= 0))
            found = link;
    }
    return found;
}

sluice_status mrg_find_overruled_edges(mrg_job *job, const mrg_links *links, const st_type_def *edges, uint32_t side,
                                       st_row_set *ids, sluice_error *err)
{
    const mrg_link *link = find_keyless_link(links, edges);
    for (uint32_t i = 0; link && i < job->base_count; i++)
        PF_TRY(find_overruled(job, link, mrg_rows(&job->bases[i]), mrg_shown_side(job, side), ids, err));
    return SLUICE_OK;
}

sluice_status mrg_omit_edges_of_deleted_starts(const mrg_job *job, const mrg_links *links, const st_type_def *type,
                                               st_snapshot *side, st_row_set *ids, sluice_error *err)
{
    edge_set edges = {.type = type};
    st_row_set *omitted = NULL;
    sluice_status status;
    if (!find_keyless_link(links, type))
        return SLUICE_OK;
    PF_GOTO(status, done, st_row_set_new(&edges.places, err));
    PF_GOTO(status, done, st_row_set_new(&omitted, err));
    PF_GOTO(status, done, st_table_reader_get(mrg_rows(&job->bases[0]), type->table, &edges.reader, err));
    PF_GOTO(status, done, ad_row_places(edges.reader, 0, ids, edges.places, err));
    PF_GOTO(status, done, filter_starts(job, &edges, ABSENT, side, err));
    PF_GOTO(status, done, ad_row_ids(edges.reader, edges.places, omitted, err));
    status = st_row_set_remove_set(ids, omitted, err);
done:
    st_row_set_free(edges.places);
    st_row_set_free(omitted);
    return status;
}
