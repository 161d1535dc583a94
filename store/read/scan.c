/*
 * Scans (snapshot.h): batch by batch through the fragments of a table, in list order, then file order.
 *
 * Columns come as they lie in the mapped file, uncopied, unless rows of the batch are deleted or fail the filter: then
 * the others are copied; so are those of a property whose type was made wider. A property that a fragment lacks
 * (it was added later) is what it was said to be then, or null. One fragment is open at a time, or they stay open with
 * the snapshot's reader (st_scan_open_kept).
 *
 * A thin fragment keeps the batches of its source, however much their values have grown. Such a batch comes in *pieces*,
 * so that neither the scan nor its caller copies more at once than a load would have put into a batch.
 *
 * A detached scan runs on another thread, so it cannot share the reader's fragment. The reader keeps a second instance of
 * a compressed one, and lends it to one detached scan at a time. The scan returns it by closing it.
 */
#include "platform/array.h"
#include "platform/check.h"
#include "platform/volume/mappings.h"
#include "store/bucket/bucket.h"
#include "store/fragment/attached.h"
#include "store/fragment/cells.h"
#include "store/fragment/compression.h"
#include "store/fragment/fragment_columns.h"
#include "store/fragment/fragment_format.h"
#include "store/fragment/unpacked.h"
#include "store/read/key_tiers.h"
#include "store/read/reader.h"
#include "store/read/scan_slice.h"
#include "store/read/selection.h"
#include "store/read/skipping.h"
#include "store/state/tail.h"
#include <stdlib.h>
#include <string.h>

#define PIECE_BYTES (UINT64_C(2) << 20)
#define PIECE_STEP  8u /* rows, as st_column_slice requires */

typedef struct scan_column {
    uint32_t layout;            /* index into the type's layout */
    int at;                     /* column of the open fragment; -1: lacking */
    st_column_builder *builder; /* for copies and for what is lacking */
} scan_column;

struct st_scan {
    st_snapshot *snapshot;
    const st_type_def *type;
    st_column_spec *layout; /* of the type */
    uint32_t layout_count;
    st_column_spec *specs; /* of the scan: shallow copies */
    scan_column *columns;
    uint32_t count;
    const st_table_list *list; /* `own`, or the snapshot's reader's */
    st_table_list own;
    st_slice slice;                                 /* `end` 0: none */
    st_table_reader *keeper;                        /* keeps fragments open, and has the list; NULL: nobody does */
    st_table_reader *supplier;                      /* of a detached scan, while it is being opened */
    enum { NOT_LENT, LENT_FIRST, LENT_AGAIN } loan; /* of `fragment` */
    bool is_alone; /* it has opened `fragment` for itself, so others hold that only by leases */
    bool no_row_ids;
    uint32_t next_fragment, end;
    st_read_ahead ahead;
    bool *needed;            /* for each column of the layout: is it read? */
    st_column_choice choice; /* the same for a fragment, on an object store */
    st_fragment *fragment;
    uint32_t fragment_number, next_batch;
    uint64_t first;    /* position of the next batch in its fragment */
    uint64_t next_row; /* where the next piece begins in that batch */
    st_picks picks;    /* from there on, if there is a filter */
    st_batch batch;
    st_column *views;
    bool *borrowed; /* views that lie in the fragment */
    uint64_t *row_ids;
    pf_id *commits; /* with_commits */
    uint64_t row_room;
    bool with_commits;
    const st_filter *filter; /* NULL: every live row is read */
    st_selector *selector;
    st_key_tiers *tiers; /* that stand in for the filter's runs, or NULL */
    bool reads_few_rows; /* of the last fragment, or before the first, probably; they are fetched one by one */
    st_watch watch;
};

void st_scan_close(st_scan *scan)
{
    if (!scan)
        return;
    st_fragment_close(scan->fragment);
    for (uint32_t i = 0; scan->columns && i < scan->count; i++)
        st_column_builder_free(scan->columns[i].builder);
    free(scan->columns);
    free(scan->views);
    free(scan->borrowed);
    free(scan->needed);
    free(scan->specs);
    st_type_columns_free(scan->layout, scan->layout_count);
    st_table_list_free(&scan->own);
    free(scan->row_ids);
    free(scan->commits);
    st_selector_close(scan->selector);
    free(scan);
}

static bool reads_column(const void *context, const st_fragment *fragment, uint32_t column)
{
    const st_scan *scan = context;
    if (!scan->no_row_ids && st_fragment_find_name(fragment, ST_FRAGMENT_ROW_ID) == (int)column)
        return true;
    const st_column_spec *stored = st_fragment_spec(fragment, column);
    for (uint32_t i = 0; i < scan->layout_count; i++)
        if (scan->needed[i] && scan->layout[i].property == stored->property &&
            (stored->property || strcmp(scan->layout[i].name, stored->name) == 0))
            return true;
    return false;
}

static bool reads_batch(const void *context, const st_fragment *fragment, uint32_t batch)
{
    const st_scan *scan = context;
    return st_batch_may_pass(scan->filter, scan->type, fragment, batch);
}

/* NULL if it reads all columns of all batches. */
static const st_column_choice *choice_of(const st_scan *scan)
{
    return !scan->with_commits && (scan->choice.wants_batch || memchr(scan->needed, 0, scan->layout_count))
               ? &scan->choice
               : NULL;
}

static sluice_status choose_columns(st_scan *scan, const uint32_t *columns, uint32_t count, sluice_error *err)
{
    scan->count = columns ? count : scan->layout_count;
    scan->columns = calloc((size_t)scan->count + 1, sizeof(*scan->columns));
    scan->views = calloc((size_t)scan->count + 1, sizeof(*scan->views));
    scan->specs = calloc((size_t)scan->count + 1, sizeof(*scan->specs));
    scan->borrowed = calloc((size_t)scan->count + 1, sizeof(*scan->borrowed));
    scan->needed = calloc((size_t)scan->layout_count + 1, sizeof(*scan->needed));
    scan->choice = (st_column_choice){.wants = reads_column, .context = scan};
    if (!scan->columns || !scan->views || !scan->specs || !scan->borrowed || !scan->needed)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < scan->count; i++) {
        uint32_t layout = columns ? columns[i] : i;
        if (layout >= scan->layout_count)
            return pf_fail(err, SLUICE_INTERNAL, "a scan of column %u of %u", (unsigned)layout,
                           (unsigned)scan->layout_count);
        scan->columns[i].layout = layout;
        scan->needed[layout] = true;
        scan->specs[i] = scan->layout[layout];
    }
    return SLUICE_OK;
}

static sluice_status scan_new(st_snapshot *snapshot, const st_type_def *type, const uint32_t *columns, uint32_t count,
                              st_scan **ret_scan, sluice_error *err)
{
    st_scan *scan = calloc(1, sizeof(*scan));
    if (!scan)
        return pf_fail_memory(err);
    scan->snapshot = snapshot;
    scan->type = type;
    sluice_status status = st_type_columns(snapshot->view->schema, type, &scan->layout, &scan->layout_count, err);
    if (status == SLUICE_OK)
        status = choose_columns(scan, columns, count, err);
    if (status == SLUICE_OK)
        *ret_scan = scan;
    else
        st_scan_close(scan);
    return status;
}

sluice_status st_scan_open(st_snapshot *snapshot, const st_type_def *type, const uint32_t *columns, uint32_t count,
                           st_scan **ret_scan, sluice_error *err)
{
    st_scan *scan = NULL;
    if (snapshot->recast) /* its readers may show uncommitted changes (st_reader_hide) */
        return st_scan_open_kept(snapshot, type, columns, count, true, ret_scan, err);
    PF_TRY(scan_new(snapshot, type, columns, count, &scan, err));
    sluice_status status =
        snapshot->is_as_stored
            ? st_table_materialise(snapshot->graph, snapshot->view, type->table, &scan->own, err)
            : st_table_list_with_tails(snapshot->graph, snapshot->view, type->table, &scan->own, err);
    if (status != SLUICE_OK) {
        st_scan_close(scan);
        return status;
    }
    scan->list = &scan->own;
    scan->end = scan->own.count;
    *ret_scan = scan;
    return SLUICE_OK;
}

sluice_status st_scan_open_kept(st_snapshot *snapshot, const st_type_def *type, const uint32_t *columns, uint32_t count,
                                bool row_ids, st_scan **ret_scan, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    PF_TRY(scan_new(snapshot, type, columns, count, ret_scan, err));
    (*ret_scan)->keeper = reader;
    (*ret_scan)->list = &reader->list;
    (*ret_scan)->end = reader->list.count;
    (*ret_scan)->no_row_ids = !row_ids;
    return SLUICE_OK;
}

sluice_status st_scan_open_fragment(st_snapshot *snapshot, const st_type_def *type, const uint32_t *columns,
                                    uint32_t count, uint32_t fragment, st_scan **ret_scan, sluice_error *err)
{
    st_table_reader *reader = NULL;
    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    PF_TRY(scan_new(snapshot, type, columns, count, ret_scan, err));
    PF_ASSERT(fragment < reader->list.count);
    (*ret_scan)->list = &reader->list;
    st_scan_only_fragment(*ret_scan, fragment);
    (*ret_scan)->with_commits = columns == NULL;
    return SLUICE_OK;
}

const st_column_spec *st_scan_specs(const st_scan *scan, uint32_t *ret_count)
{
    *ret_count = scan->count;
    return scan->specs;
}

void st_scan_only_fragment(st_scan *scan, uint32_t fragment)
{
    scan->next_fragment = fragment;
    scan->end = fragment + 1;
}

void st_scan_only_range(st_scan *scan, uint32_t first, uint32_t end)
{
    PF_ASSERT(first <= end && end <= scan->list->count);
    scan->next_fragment = first;
    scan->end = end;
}

void st_scan_only_slice(st_scan *scan, st_slice slice)
{
    PF_ASSERT(!scan->selector && slice.first < slice.end);
    st_scan_only_range(scan, (uint32_t)(slice.first >> 32), (uint32_t)((slice.end - 1) >> 32) + 1);
    scan->slice = slice;
}

void st_scan_skip_row_ids(st_scan *scan)
{
    scan->no_row_ids = true;
}

sluice_status st_scan_narrow(st_scan *scan, const st_filter *filter, sluice_error *err)
{
    st_table_reader *reader = NULL;
    if (!filter)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(scan->snapshot, scan->type->table, &reader, err));
    PF_ASSERT(scan->list->count == reader->list.count);
    scan->list = &reader->list;
    scan->filter = filter;
    const st_access access = st_filter_access(filter, scan->type);
    scan->reads_few_rows = access.by != ST_BY_SCAN;
    if (access.by == ST_BY_RUN)
        PF_TRY(st_reader_tiers(reader, access.use, &scan->tiers, err));
    if (st_filter_can_skip(filter, scan->type) && access.by != ST_BY_RUN)
        scan->choice.wants_batch = reads_batch;
    st_filter_mark(filter, scan->needed);
    return st_selector_open(reader, filter, &scan->selector, err);
}

void st_scan_watch(st_scan *scan, st_watch watch)
{
    scan->watch = watch;
}

/* A scan of the keeper's fragment leaves all that it decompresses there, for later scans. */
static sluice_status may_share(st_fragment *kept, bool *ret_may, sluice_error *err)
{
    st_fragment_form form;
    PF_TRY(st_fragment_get_form(kept, &form, err));
    *ret_may = !st_form_is_compressed(&form) ||
               (!form.has_large_batches && form.plain_bytes <= st_unpacked_budget() && !st_unpacked_is_over_budget());
    return SLUICE_OK;
}

/* The first scan of a compressed fragment frees each batch after use, since most scans are not repeated. */
static sluice_status open_fragment(st_scan *scan, uint32_t i, sluice_error *err)
{
    st_opened *kept = scan->keeper ? &scan->keeper->opened[i] : NULL;
    bool compressed = false, shares = false;
    /* The keeper may have opened it only for its bounds. */
    if (kept && kept->fragment && st_fragment_is_partial(kept->fragment))
        kept = NULL;
    if (kept && kept->fragment)
        PF_TRY(may_share(kept->fragment, &shares, err));
    scan->is_alone = !shares;
    if (shares) {
        scan->fragment = kept->fragment;
        st_fragment_hold(scan->fragment);
        return SLUICE_OK;
    }
    pf_volume *volume = st_graph_volume(scan->snapshot->graph);
    const st_fragment_info *info = &scan->list->fragments[i].fragment;
    PF_TRY(scan->reads_few_rows
               ? st_fragment_open_like(volume, scan->type->table, info, NULL, ST_FETCH_ON_DEMAND, &scan->fragment, err)
           : choice_of(scan)
               ? st_fragment_open_columns(volume, scan->type->table, info, &scan->choice, &scan->fragment, err)
               : st_fragment_open(volume, scan->type->table, info, &scan->fragment, err));
    if (!kept || kept->fragment || pf_mappings_over_budget() || st_fragment_is_partial(scan->fragment))
        return SLUICE_OK;
    PF_TRY(st_fragment_is_compressed(scan->fragment, &compressed, err));
    if (!compressed) {
        scan->is_alone = false;
        kept->fragment = scan->fragment;
        st_fragment_hold(scan->fragment);
    }
    return SLUICE_OK;
}

static sluice_status borrow_fragment(st_scan *scan, uint32_t i, sluice_error *err)
{
    st_fragment **kept = &scan->supplier->opened[i].detached;
    if (*kept && !st_fragment_is_shared(*kept)) {
        scan->fragment = *kept;
        scan->loan = LENT_AGAIN;
    } else {
        PF_TRY(open_fragment(scan, i, err));
        if (*kept || !st_form_is_compressed(st_fragment_recorded_form(scan->fragment)) ||
            st_fragment_is_partial(scan->fragment) || pf_mappings_over_budget())
            return SLUICE_OK;
        *kept = scan->fragment;
        scan->loan = LENT_FIRST;
    }
    st_fragment_hold(scan->fragment);
    return SLUICE_OK;
}

static st_pass pass_of(const st_scan *scan)
{
    st_pass pass = {.graph = scan->snapshot->graph,
                    .table = scan->type->table,
                    .list = scan->list,
                    .end = scan->end,
                    .columns = choice_of(scan)};
    if (scan->filter) {
        const st_access access = st_filter_access(scan->filter, scan->type);
        pass.runs = access.by == ST_BY_RUN;
        pass.tiers = scan->tiers;
        pass.use = access.use;
        pass.unique = access.unique;
    }
    return pass;
}

static void drop_batches(const st_scan *scan)
{
    if (scan->is_alone)
        st_fragment_force_drop_unpacked(scan->fragment);
    else
        st_fragment_drop_unpacked(scan->fragment);
}

/* After its last batch, a compressed fragment goes to the keeper. */
static void leave_fragment(st_scan *scan)
{
    st_opened *kept = scan->keeper && scan->fragment ? &scan->keeper->opened[scan->fragment_number] : NULL;
    if (kept && !kept->fragment && !pf_mappings_over_budget() && !st_fragment_is_partial(scan->fragment) &&
        st_fragment_may_be_kept(scan->fragment)) {
        drop_batches(scan);
        kept->fragment = scan->fragment;
    } else {
        st_fragment_close(scan->fragment);
    }
    scan->fragment = NULL;
}

/* Opens the next fragment that has a living row; *ret_any false at the end. */
static sluice_status next_fragment(st_scan *scan, bool *ret_any, sluice_error *err)
{
    leave_fragment(scan);
    *ret_any = false;
    for (const st_pass pass = pass_of(scan); scan->next_fragment < scan->end; scan->next_fragment++) {
        if (pass.runs || !scan->reads_few_rows)
            PF_TRY(st_read_ahead_at(&scan->ahead, &pass, scan->next_fragment, err));
        const uint32_t i = scan->next_fragment;
        bool wanted = scan->list->dead_count[i] < scan->list->fragments[i].fragment.rows;
        if (wanted && scan->selector)
            PF_TRY(st_selector_seek(scan->selector, i, &wanted, err));
        if (wanted)
            break;
    }
    if (scan->next_fragment == scan->end)
        return SLUICE_OK;
    scan->fragment_number = scan->next_fragment++;
    scan->reads_few_rows = scan->selector && st_is_bucket(st_graph_volume(scan->snapshot->graph)) &&
                           st_selector_few_rows(scan->selector, &(size_t){0});
    PF_TRY((scan->supplier ? borrow_fragment : open_fragment)(scan, scan->fragment_number, err));
    scan->next_batch = 0;
    scan->first = 0;
    for (uint32_t i = 0; i < scan->count; i++)
        scan->columns[i].at = st_layout_find(scan->type, scan->fragment, scan->columns[i].layout);
    *ret_any = true;
    return SLUICE_OK;
}

/* ---- one batch ---- */

typedef struct living {    /* the rows of a piece that are not deleted and pass the filter; all, if both are NULL */
    uint8_t *keep;         /* without a filter: a byte for each row of the piece, 1 when it lives */
    const uint32_t *picks; /* with one; they count from the start of the batch */
    uint64_t first;        /* the position of the batch */
    uint64_t start;        /* of the piece in the batch */
    uint64_t rows, live;
} living;

static sluice_status own_builder(scan_column *column, const st_column_spec *spec, sluice_error *err)
{
    if (!column->builder)
        return st_column_builder_new(spec, &column->builder, err);
    st_builder_truncate(column->builder, 0);
    return SLUICE_OK;
}

static sluice_status fill_column(st_scan *scan, uint32_t i, uint32_t batch, const living *rows, sluice_error *err)
{
    scan_column *column = &scan->columns[i];
    scan->borrowed[i] = false;
    if (column->at < 0) {
        PF_TRY(own_builder(column, &scan->specs[i], err));
        PF_TRY(st_layout_append_absent(scan->type, column->layout, rows->live, column->builder, err));
        st_builder_view(column->builder, &scan->views[i]);
        return SLUICE_OK;
    }
    PF_TRY(
        st_fragment_cells(scan->fragment, batch, (uint32_t)column->at, rows->picks, rows->live, &scan->views[i], err));
    bool widens = scan->views[i].type != scan->specs[i].type; /* the property's type was made wider */
    if (!st_type_reads_as(scan->views[i].type, scan->specs[i].type))
        return pf_fail(err, SLUICE_CORRUPT, "a column of table %llu does not match its property type",
                       (unsigned long long)scan->type->table);
    const st_column whole = scan->views[i];
    scan->views[i] = st_column_slice(&whole, rows->start, rows->rows);
    scan->borrowed[i] = rows->live == rows->rows && !widens;
    if (scan->borrowed[i])
        return SLUICE_OK;
    st_column from = scan->views[i];
    PF_TRY(own_builder(column, &scan->specs[i], err));
    PF_TRY(rows->picks  ? st_append_picks(column->builder, &whole, (st_picks){rows->picks, rows->live}, err)
           : rows->keep ? st_append_masked(column->builder, &from, rows->keep, rows->live, err)
                        : st_append_slice(column->builder, &from, 0, rows->rows, err));
    st_builder_view(column->builder, &scan->views[i]);
    return SLUICE_OK;
}

static sluice_status fill_row_ids(st_scan *scan, uint32_t batch, const living *rows, sluice_error *err)
{
    const st_edit_add *add = &scan->list->fragments[scan->next_fragment - 1];
    const uint64_t *ids = NULL;
    if (scan->row_room < rows->live) {
        PF_TRY(PF_RESIZE(scan->row_ids, rows->live, err));
        scan->row_room = rows->live;
    }
    if (add->fragment.explicit_ids) {
        st_column column;
        int at = st_fragment_find_name(scan->fragment, "_row_id");
        if (at < 0)
            return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %llu lacks its row ids",
                           (unsigned long long)scan->type->table);
        PF_TRY(st_fragment_cells(scan->fragment, batch, (uint32_t)at, rows->picks, rows->live, &column, err));
        ids = column.values;
    }
    const living local = *rows; /* which no store can change, so the loop is vectorized */
    const uint64_t first = add->first_row + rows->first;
    uint64_t *to = scan->row_ids;
    for (uint64_t row = local.start, live = 0; live < local.live; row++) {
        row = local.picks ? local.picks[live] : row;
        to[live] = ids ? ids[row] : first + row;
        live += local.keep ? local.keep[row - local.start] : 1u;
    }
    return SLUICE_OK;
}

/* The commit that last changed each living row: the fragment's, or its column's. */
static sluice_status fill_commits(st_scan *scan, uint32_t batch, const living *rows, sluice_error *err)
{
    const st_edit_add *add = &scan->list->fragments[scan->next_fragment - 1];
    const pf_id *commits = NULL;
    PF_TRY(PF_RESIZE(scan->commits, rows->live + 1, err));
    if (add->fragment.explicit_ids) {
        st_column column = {0};
        int at = st_fragment_find_name(scan->fragment, ST_FRAGMENT_COMMIT);
        if (at >= 0)
            PF_TRY(st_fragment_cells(scan->fragment, batch, (uint32_t)at, rows->picks, rows->live, &column, err));
        if (at < 0 || column.type != ST_COMMIT_ID || column.nulls > 0)
            return pf_fail(err, SLUICE_CORRUPT, "a fragment of table %llu lacks the commits of its rows",
                           (unsigned long long)scan->type->table);
        commits = column.values;
    }
    const living local = *rows;
    const pf_id listed = add->commit, nil = {0};
    pf_id *to = scan->commits;
    for (uint64_t row = local.start, live = 0; live < local.live; row++) {
        row = local.picks ? local.picks[live] : row;
        to[live] = commits && memcmp(&commits[row], &nil, sizeof nil) != 0 ? commits[row] : listed;
        live += local.keep ? local.keep[row - local.start] : 1u;
    }
    return SLUICE_OK;
}

static sluice_status fill_batch(st_scan *scan, uint32_t batch, const living *rows, sluice_error *err)
{
    if (!scan->no_row_ids)
        PF_TRY(fill_row_ids(scan, batch, rows, err));
    if (scan->with_commits)
        PF_TRY(fill_commits(scan, batch, rows, err));
    for (uint32_t i = 0; i < scan->count; i++)
        PF_TRY(fill_column(scan, i, batch, rows, err));
    scan->batch = (st_batch){.rows = rows->live,
                             .columns = scan->views,
                             .column_count = scan->count,
                             .row_ids = scan->row_ids,
                             .commits = scan->with_commits ? scan->commits : NULL,
                             .fragment = scan->next_fragment - 1,
                             .source = scan->fragment,
                             .borrowed = scan->borrowed};
    return SLUICE_OK;
}

/* The bytes of the piece's values that vary in length. */
static sluice_status measure_piece(st_scan *scan, const living *rows, uint64_t *ret_bytes, sluice_error *err)
{
    *ret_bytes = 0;
    for (uint32_t i = 0; i < scan->count; i++) {
        st_column column = {0};
        if (scan->columns[i].at >= 0 && st_type_has_offsets(scan->specs[i].type))
            PF_TRY(st_fragment_cells(scan->fragment, scan->next_batch, (uint32_t)scan->columns[i].at, scan->picks.rows,
                                     scan->picks.count, &column, err));
        if (!column.offsets)
            continue;
        const uint64_t end = rows->start + rows->rows;
        if (!scan->picks.rows || scan->picks.count > ST_FEW_ROWS) {
            *ret_bytes += (uint64_t)(column.offsets[end] - column.offsets[rows->start]);
            continue;
        }
        for (uint64_t k = 0; k < scan->picks.count && scan->picks.rows[k] < end; k++) /* it may be sparse */
            *ret_bytes += st_column_datum(&column, scan->picks.rows[k]).length;
    }
    return SLUICE_OK;
}

static sluice_status shorten_piece(st_scan *scan, living *rows, sluice_error *err)
{
    while (rows->rows > PIECE_STEP) {
        uint64_t bytes = 0;
        PF_TRY(measure_piece(scan, rows, &bytes, err));
        if (bytes <= PIECE_BYTES)
            break;
        rows->rows = (rows->rows / 2 + PIECE_STEP - 1) / PIECE_STEP * PIECE_STEP;
    }
    return SLUICE_OK;
}

static uint64_t count_living(const st_scan *scan, const st_row_set *dead, const living *rows)
{
    uint64_t count = 0;
    if (!scan->selector)
        return rows->rows - st_row_set_count_range(dead, rows->first + rows->start, rows->rows);
    if (scan->picks.count == 0 || scan->picks.rows[scan->picks.count - 1] < rows->start + rows->rows)
        return scan->picks.count;
    while (scan->picks.rows[count] < rows->start + rows->rows)
        count++;
    return count;
}

static sluice_status enter_batch(st_scan *scan, const st_row_set *dead, uint64_t rows, sluice_error *err)
{
    if (scan->loan == NOT_LENT)
        drop_batches(scan);
    else if (scan->loan == LENT_FIRST || st_unpacked_is_over_budget())
        st_fragment_force_drop_unpacked(scan->fragment);
    scan->picks = (st_picks){0};
    const uint64_t tested = scan->selector ? rows - st_row_set_count_range(dead, scan->first, rows) : 0;
    if (tested == 0)
        return SLUICE_OK;
    PF_TRY(st_selector_pick(scan->selector, scan->fragment, scan->next_batch, scan->first, &scan->picks, err));
    return st_watch_step(scan->watch, tested - scan->picks.count, err);
}

/* *ret_any false: no row of it lives. After a failure, the next call tries the same piece. */
static sluice_status next_piece(st_scan *scan, bool *ret_any, sluice_error *err)
{
    const uint64_t batch_rows = st_fragment_batch_rows(scan->fragment, scan->next_batch);
    const st_row_set *dead = scan->list->dead[scan->fragment_number];
    living rows = {.first = scan->first, .start = scan->next_row, .rows = batch_rows - scan->next_row};

    if (rows.start == 0)
        PF_TRY(enter_batch(scan, dead, batch_rows, err));
    if (st_fragment_borrows(scan->fragment)->count > 0 && count_living(scan, dead, &rows) > 0)
        PF_TRY(shorten_piece(scan, &rows, err));
    rows.live = count_living(scan, dead, &rows);
    rows.picks = scan->picks.rows;
    if (!scan->selector && rows.live > 0 && rows.live < rows.rows) {
        rows.keep = malloc(rows.rows);
        if (!rows.keep)
            return pf_fail_memory(err);
        st_row_set_mask(dead, rows.first + rows.start, rows.rows, rows.keep);
    }
    *ret_any = rows.live > 0;
    sluice_status status = *ret_any ? fill_batch(scan, scan->next_batch, &rows, err) : SLUICE_OK;
    free(rows.keep);
    PF_TRY(status);
    if (rows.picks)
        scan->picks = (st_picks){rows.picks + rows.live, scan->picks.count - rows.live};
    scan->next_row += rows.rows;
    if (scan->next_row == batch_rows) {
        scan->next_batch++;
        scan->next_row = 0;
        scan->first += batch_rows;
    }
    return SLUICE_OK;
}

/* Does now what the thread of a detached scan cannot: it opens lenders, and fetches single rows. */
static sluice_status fetch_for_detached(st_scan *scan, sluice_error *err)
{
    if (!scan->reads_few_rows)
        return st_fragment_open_lenders(st_graph_volume(scan->snapshot->graph), scan->fragment, choice_of(scan), err);
    size_t count = 0;
    const uint64_t *positions = st_selector_few_rows(scan->selector, &count);
    st_fragment_set_volume(scan->fragment, st_graph_volume(scan->snapshot->graph));
    for (uint32_t column = 0; column < st_fragment_columns(scan->fragment); column++) {
        const bool is_read = scan->with_commits || reads_column(scan, scan->fragment, column);
        for (size_t i = 0; is_read && i < count; i++) {
            uint32_t batch = 0;
            uint64_t row = 0;
            st_fragment_locate(scan->fragment, positions[i], &batch, &row);
            PF_TRY(st_fragment_cell(scan->fragment, batch, column, row, &(st_column){0}, err));
        }
    }
    return SLUICE_OK;
}

sluice_status st_scan_open_detached(st_snapshot *snapshot, const st_type_def *type, const uint32_t *columns,
                                    uint32_t count, uint32_t fragment, bool row_ids, const st_filter *filter,
                                    st_scan **ret_scan, sluice_error *err)
{
    st_scan *scan = NULL;
    st_table_reader *reader = NULL;
    bool any;
    PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
    PF_TRY(st_scan_open_fragment(snapshot, type, columns, count, fragment, &scan, err));
    scan->no_row_ids = !row_ids;
    sluice_status status = st_scan_narrow(scan, filter, err);
    st_pass pass = pass_of(scan);
    pass.end = reader->list.count;
    if (fragment == 0)
        reader->ahead = (st_read_ahead){0};
    if (status == SLUICE_OK && (!filter || st_filter_access(filter, type).by == ST_BY_SCAN)) /* else few are opened */
        status = st_read_ahead_at(&reader->ahead, &pass, fragment, err);
    scan->supplier = reader;
    if (status == SLUICE_OK)
        status = next_fragment(scan, &any, err);
    scan->supplier = NULL;
    if (status == SLUICE_OK && scan->fragment)
        status = fetch_for_detached(scan, err);
    if (scan->fragment)
        st_fragment_set_volume(scan->fragment, NULL);
    if (status == SLUICE_OK)
        *ret_scan = scan;
    else
        st_scan_close(scan);
    return status;
}

sluice_status st_scan_retry_detached(st_scan *scan, const st_batch **ret_batch, sluice_error *err)
{
    pf_error_clear(err);
    st_fragment_set_volume(scan->fragment, st_graph_volume(scan->snapshot->graph));
    sluice_status status = st_scan_next(scan, ret_batch, err);
    if (scan->fragment)
        st_fragment_set_volume(scan->fragment, NULL);
    return status;
}

static bool is_outside_slice(const st_scan *scan)
{
    const uint64_t place = (uint64_t)scan->fragment_number << 32 | scan->first;
    return scan->slice.end > 0 && (place < scan->slice.first || place >= scan->slice.end);
}

sluice_status st_scan_next(st_scan *scan, const st_batch **ret_batch, sluice_error *err)
{
    *ret_batch = NULL;
    for (bool any = false;;) {
        if (!scan->fragment || scan->next_batch == st_fragment_batches(scan->fragment)) {
            PF_TRY(next_fragment(scan, &any, err));
            if (!any)
                return SLUICE_OK;
            continue;
        }
        if (is_outside_slice(scan)) {
            scan->first += st_fragment_batch_rows(scan->fragment, scan->next_batch++);
            continue;
        }
        PF_TRY(next_piece(scan, &any, err));
        if (!any)
            continue;
        *ret_batch = &scan->batch;
        return SLUICE_OK;
    }
}
