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
 * That assumes that the discarded version has no edges of its own making; merge_link_copies.c checks it.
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

/* Keeps the edges whose start node is present or absent in `state`. */
static sluice_status filter_starts(const mrg_job *job, edge_set *edges, presence wanted, st_snapshot *state,
                                   sluice_error *err)
{
    st_join_side nodes = {.use = ST_RUN_KEY};
    st_row_set *attached = NULL;
    if (st_row_set_count(edges->places) == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(state, mrg_schema(job)->types[edges->type->from].table, &nodes.reader, err));
    PF_TRY(st_row_set_new(&attached, err));
    sluice_status status =
        mrg_semi_join(job, (st_join_side){edges->reader, edges->places, .use = ST_RUN_FROM}, nodes, attached, err);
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
    status = ad_row_ids(added.reader, added.places, ids, err);
done:
    st_row_set_free(deleted.places);
    st_row_set_free(added.places);
    return status;
}

static const mrg_link *find_keyless_link(const mrg_links *links, const st_type_def *edges)
{
    for (const mrg_link *link = links->items; link < links->items + links->count; link++)
        if (link->edges == edges && link->is_contested && mrg_is_keyless(link->node))
            return link;
    return NULL;
}

sluice_status mrg_find_overruled_edges(mrg_job *job, const mrg_links *links, const st_type_def *edges, uint32_t side,
                                       st_row_set *ids, sluice_error *err)
{
    const mrg_link *link = find_keyless_link(links, edges);
    if (!link)
        return SLUICE_OK;
    for (uint32_t i = 0; i < job->base_count; i++)
        PF_TRY(find_overruled(job, link, mrg_rows(&job->bases[i]), mrg_shown_side(job, side), ids, err));
    return mrg_check_discarded_copies(job, link, side, err);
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
