/*
 * The edges of links in a sync (co_load_input.is_link).
 *
 * Such edges have no rows of their own in the user's files, so no filter applies to them. The sync covers those that start at a
 * node that it covers.
 *
 * If those nodes have no key, the staged edges start at the new row ids of the staged nodes. So no stored node can stay in place of
 * a staged one, and the sync *replaces* all that it covers. It does so only if they have no other edges.
 *
 * The leader finds both sets of rows once for each plan, and leaves them in notes for the workers.
 */
#include "adapters/load/load_carried.h"
#include "adapters/load/sync/load_sync.h"
#include "store/labels/row_filter.h"
#include "store/read/semi_join.h"

bool load_sync_has_only_links(const load_job *job, const st_type_def *type)
{
    if (!type->edge || load_commits_parts(job) || !load_is_named(job, type))
        return false;
    for (uint32_t i = 0; i < job->spec->input_count; i++)
        if (job->files[i].columns.type == type && !job->spec->options->inputs[i].is_link)
            return false;
    return load_is_named(job, &job->payload.schema->types[type->from]);
}

/* ---- the covered nodes ---- */

typedef struct node_search {
    const load_sync_type *sync;
    bool *is_read; /* per column */
    st_column *columns;
    const st_column **addresses;
    PF_ARRAY(uint8_t) keep;
    st_row_set *places;
} node_search;

/* `first` is the place of the batch. */
static sluice_status search_batch(node_search *search, st_fragment *fragment, uint32_t batch, uint64_t first,
                                  sluice_error *err)
{
    const wk_diff *diff = &search->sync->diff;
    const uint64_t rows = st_fragment_batch_rows(fragment, batch);

    if (diff->filter && !st_row_filter_may_pass(diff->filter, fragment, batch))
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_RESERVE(&search->keep, rows, err));
    st_row_set_mask(diff->reader->list.dead[first >> 32], (uint32_t)first, rows, search->keep.items);
    for (uint32_t i = 0; i < diff->type->property_count; i++)
        if (search->is_read[i])
            PF_TRY(st_table_reader_column(diff->reader, fragment, batch, i, &search->columns[i], err));
    if (diff->filter)
        PF_TRY(st_row_filter_decide(diff->filter, search->addresses, 0, rows, search->keep.items, err));
    for (uint64_t row = 0; row < rows; row++)
        if (search->keep.items[row] && (!diff->covered || st_row_set_contains(diff->covered, first + row)))
            PF_TRY(st_row_set_add(search->places, first + row, err));
    return SLUICE_OK;
}

static sluice_status search_nodes(node_search *search, sluice_error *err)
{
    const wk_diff *diff = &search->sync->diff;
    const uint32_t count = diff->type->property_count;

    PF_TRY(PF_NEW(search->is_read, count + 1, err));
    PF_TRY(PF_NEW(search->columns, count + 1, err));
    PF_TRY(PF_NEW(search->addresses, count + 1, err));
    for (uint32_t i = 0; i < count; i++)
        search->addresses[i] = &search->columns[i];
    if (diff->filter)
        st_filter_mark(diff->filter, search->is_read);
    for (uint32_t number = 0; number < diff->stored.fragments; number++) {
        const uint64_t rows = diff->stored.starts[number + 1] - diff->stored.starts[number];
        st_fragment *fragment = NULL;
        PF_TRY(st_table_reader_fragment(diff->reader, number, &fragment, err));
        uint32_t batch = 0;
        for (uint64_t row = 0; row < rows; row += st_fragment_batch_rows(fragment, batch++))
            PF_TRY(search_batch(search, fragment, batch, ST_PLACE(number, row), err));
        st_reader_drop_unpacked(diff->reader);
    }
    return SLUICE_OK;
}

static sluice_status find_nodes(const load_sync_type *nodes, st_row_set *places, sluice_error *err)
{
    node_search search = {nodes, .places = places};
    const sluice_status status = search_nodes(&search, err);

    free(search.is_read);
    free(search.columns);
    free(search.addresses);
    PF_ARRAY_FREE(&search.keep);
    return status;
}

/* ---- the rows of one type ---- */

static const load_sync_type *sources_of(const load_job *job, const st_type_def *edges)
{
    return load_sync_of(job, &job->payload.schema->types[edges->from]);
}

static sluice_status find_rows(const load_job *job, load_sync_type *sync, sluice_error *err)
{
    st_row_set *places = NULL;

    if (!sync->diff.type->edge)
        return find_nodes(sync, sync->linked, err);
    const load_sync_type *nodes = sources_of(job, sync->diff.type);
    PF_TRY(st_row_set_new(&places, err));
    sluice_status status = find_nodes(nodes, places, err);
    if (status == SLUICE_OK)
        status = st_semi_join((st_join_side){sync->diff.reader, sync->diff.covered, .use = ST_RUN_FROM},
                              (st_join_side){nodes->diff.reader, places, .use = ST_RUN_KEY}, (st_watch){0},
                              sync->linked, err);
    st_row_set_free(places);
    return status;
}

/* Sets `linked`. Number 0 of the note is the length of number 1, which has the places. */
static sluice_status share_rows(const load_job *job, load_sync_type *sync, pf_buffer *bytes, sluice_error *err)
{
    const wk_spool *spool = &job->runner.spool;
    char name[WK_SPOOL_NAME];
    size_t length = 0;
    bool found = false;

    PF_TRY(st_row_set_new(&sync->linked, err));
    (void)snprintf(name, sizeof name, "linked-%u-%td", job->plan.number, sync->diff.type - job->payload.schema->types);
    PF_TRY(co_note_get(spool, name, 0, &length, sizeof length, &found, err));
    bytes->length = 0;
    if (found) {
        PF_TRY(pf_buffer_reserve(bytes, length, err));
        PF_TRY(co_note_get(spool, name, 1, bytes->data, length, &found, err));
        PF_ALWAYS(found);
        return co_take_rows(&(co_result){bytes->data, length}, sync->linked, err);
    }
    PF_TRY(find_rows(job, sync, err));
    PF_TRY(co_put_rows(bytes, sync->linked, err));
    PF_TRY(co_note_put(spool, name, 1, bytes->data, bytes->length, NULL, err));
    return co_note_put(spool, name, 0, &bytes->length, sizeof bytes->length, NULL, err);
}

/* ---- all types ---- */

static bool is_replaced(const load_job *job, const st_type_def *type)
{
    return job->names.wanted && load_names_of(job, type);
}

static sluice_status cover_types(const load_job *job, pf_buffer *bytes, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        load_sync_type *edges = load_sync_of(job, type);
        if (!load_sync_has_only_links(job, type) ||
            !(sources_of(job, type)->diff.filter || sources_of(job, type)->diff.covered))
            continue;
        PF_TRY(share_rows(job, edges, bytes, err));
        edges->diff.covered = edges->linked;
    }
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        load_sync_type *nodes = load_sync_of(job, type);
        if (!is_replaced(job, type))
            continue;
        PF_TRY(share_rows(job, nodes, bytes, err));
        PF_TRY(st_row_set_add_set(nodes->vanished, nodes->linked, err));
        if (!nodes->nothing)
            PF_TRY(st_row_set_new(&nodes->nothing, err));
        nodes->diff.covered = nodes->nothing;
    }
    return SLUICE_OK;
}

sluice_status load_sync_cover_links(const load_job *job, sluice_error *err)
{
    pf_buffer bytes = {0};
    const sluice_status status = cover_types(job, &bytes, err);

    pf_buffer_free(&bytes);
    return status;
}

static sluice_status refuse_names(sluice_error *err)
{
    (void)pf_fail(err, SLUICE_USAGE, "--mode sync cannot match edges whose endpoints are temporary names of nodes");
    pf_hint(err, "give the node type a key, or use --mode overwrite");
    return SLUICE_USAGE;
}

sluice_status load_sync_check_names(const load_job *job, sluice_error *err)
{
    const st_schema *schema = job->payload.schema;

    for (const st_type_def *type = schema->types; job->names.wanted && type < schema->types + schema->type_count;
         type++) {
        uint64_t stored = 0;
        if (!type->edge)
            continue;
        const bool is_other = is_replaced(job, &schema->types[type->from]) && !load_sync_has_only_links(job, type);
        if (!is_other && !is_replaced(job, &schema->types[type->to]))
            continue;
        if (load_is_named(job, type))
            return refuse_names(err);
        PF_TRY(st_snapshot_count(job->plan.base, type, &stored, err));
        if (stored == 0)
            continue;
        (void)pf_fail_private(err, SLUICE_USAGE, "a sync cannot replace rows without a key that have other edges",
                              "a sync replaces all rows that have a link but no key, so it would delete their edges %s",
                              type->name);
        pf_hint(err, "give the node type a key, or delete those edges first");
        return SLUICE_USAGE;
    }
    return SLUICE_OK;
}

sluice_status load_sync_check_ids(const load_job *job, sluice_error *err)
{
    const wk_catalogue *added = &((const load_sync_state *)job->plan.state)->upsert.rows;

    for (const wk_staged *item = added->items; item < added->items + added->count; item++)
        if (item->add.fragment.rows > 0 && !item->add.first_row_given &&
            is_replaced(job, st_schema_find_table(job->payload.schema, item->table)))
            return refuse_names(err);
    return SLUICE_OK;
}
