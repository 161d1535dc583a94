/* See by_values.h. The rows of one hash are taken pattern by pattern, and nearly always there is one. */
#include "worker/load/by_values.h"

#include "platform/digest.h"
#include "store/read/row_cursor.h"
#include "worker/load/pattern.h"

typedef struct sought {
    wk_place place;
    uint64_t pattern, values; /* hashes */
    uint64_t order;           /* among the rows of its hash */
    bool is_found;
} sought;

typedef struct joining {
    const wk_by_values *request;
    PF_ARRAY(sought) rows;
    wk_places edges;
    wk_pattern pattern;
    st_properties view;
    st_row_cursor cursor;
    uint64_t row_bytes;
} joining;

/* Sets the view and the pattern to those of a row. */
static sluice_status read_row(joining *j, const wk_place *place, sluice_error *err)
{
    const uint32_t item = wk_side_item(place->side, place->fragment);

    PF_TRY(wk_staged_rows_open(j->request->rows, item, err));
    const wk_staged_row row = wk_staged_rows_get(j->request->rows, wk_row_code(item, place->position));
    PF_ASSERT(row.absent);
    PF_TRY(st_properties_read(&j->view, row.columns, row.row, err));
    return wk_pattern_take(&j->pattern, &j->view, row.absent, err);
}

static int compare_sought(const void *left, const void *right)
{
    const sought *a = left, *b = right;

    if (a->pattern != b->pattern)
        return a->pattern < b->pattern ? -1 : 1;
    if (a->values != b->values)
        return a->values < b->values ? -1 : 1;
    return pf_compare_u64(&a->order, &b->order);
}

static sluice_status list_rows(joining *j, uint64_t hash, sluice_error *err)
{
    j->rows.count = 0;
    for (uint64_t next; wk_stream_peek(j->request->stream, &next) && next == hash;) {
        sought row = {.order = j->rows.count};
        PF_TRY(wk_stream_next(j->request->stream, &row.place, err));
        PF_TRY(read_row(j, &row.place, err));
        row.pattern = pf_xxh64_of(j->pattern.names.data, j->pattern.names.length);
        PF_TRY(wk_pattern_hash(&j->pattern, &j->view, &row.values, err));
        PF_TRY(PF_ARRAY_PUSH(&j->rows, err, row));
    }
    PF_ARRAY_SORT(&j->rows, compare_sought);
    return SLUICE_OK;
}

/* Marks the first of the rows with this pattern that mean the edge. */
static sluice_status match_edge(joining *j, uint64_t pattern, const wk_place *edge, sluice_error *err)
{
    const wk_by_values *request = j->request;
    sought like = {.pattern = pattern};

    PF_TRY(st_row_cursor_load(&j->cursor, wk_row_code(edge->fragment, edge->position), err));
    PF_TRY(st_properties_read(&j->view, j->cursor.columns, j->cursor.row, err));
    PF_TRY(wk_pattern_hash(&j->pattern, &j->view, &like.values, err));
    st_reader_limit_unpacked(request->reader, edge->fragment, &j->row_bytes);
    const size_t at = PF_ARRAY_LOWER_BOUND(&j->rows, &like, compare_sought);
    if (at == j->rows.count || j->rows.items[at].pattern != pattern || j->rows.items[at].values != like.values)
        return SLUICE_OK;
    j->rows.items[at].is_found = true;
    return request->reports_missing ? SLUICE_OK
                                    : request->report(request->context, &j->rows.items[at].place, edge, err);
}

static sluice_status join_hash(joining *j, uint64_t hash, sluice_error *err)
{
    const wk_by_values *request = j->request;

    j->edges.count = 0;
    PF_TRY(wk_lookup_find(request->lookup, hash, false, &j->edges, err));
    PF_TRY(list_rows(j, hash, err));
    for (sought *row = j->rows.items; row < j->rows.items + j->rows.count; row++) {
        if (row > j->rows.items && row[-1].pattern == row->pattern) {
            row->is_found |= row[-1].values == row->values && row[-1].is_found;
        } else {
            PF_TRY(read_row(j, &row->place, err));
            for (uint32_t i = 0; i < j->edges.count; i++)
                PF_TRY(match_edge(j, row->pattern, &j->edges.items[i], err));
        }
        if (request->reports_missing && !row->is_found)
            PF_TRY(request->report(request->context, &row->place, NULL, err));
    }
    return SLUICE_OK;
}

sluice_status wk_join_by_values(const wk_by_values *request, sluice_error *err)
{
    joining j = {.request = request, .view = st_properties_of(request->rows->type), .cursor.reader = request->reader};
    sluice_status status = SLUICE_OK;

    for (uint64_t hash; status == SLUICE_OK && wk_stream_peek(request->stream, &hash);)
        status = join_hash(&j, hash, err);
    st_row_cursor_close(&j.cursor);
    st_properties_free(&j.view);
    wk_pattern_free(&j.pattern);
    wk_places_free(&j.edges);
    free(j.rows.items);
    wk_staged_rows_release(request->rows);
    return status;
}
