/*
 * scan: the rows of a type or label, with a projection and a filter. Rows stream, through an external sort if ordered.
 */
#include "ops/cypher/statement.h"
#include "ops/operation.h"
#include "ops/output/rows.h"
#include "ops/pool.h"
#include "ops/read/shown.h"
#include "ops/summary.h"
#include "store/labels/split.h"
#include "store/read/row_sort.h"
#include "store/read/selection.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WORKER_ROWS (UINT64_C(1) << 19) /* whose sorting is worth a worker */

static const op_field fields[] = {
    OP_TYPE_FIELD(OP_REQUIRED),
    {"columns", 0, OP_TEXT, "A,B", "print these columns, in this order", 0},
    {"where", 0, OP_TEXT, "EXPR", "print only matching rows, for example: age >= 18 and name != 'Ada'", 0},
    OP_PARAMETER_FIELDS,
    {"order-by", 0, OP_CHOICE, "key", "sort by key (edges by both endpoints)", 0},
    {"limit", 0, OP_NUMBER, "N", "print no more than N rows", 0},
    {"offset", 0, OP_NUMBER, "N", "skip the first N rows", 0},
    {"format", 0, OP_CHOICE, "table|csv|jsonl|arrow",
     "output format (default: table; with --json: jsonl; arrow: an IPC stream)", 0},
    OP_SPREADSHEET_FIELD,
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_SNAPSHOT_FIELDS,
    {"split", 0, OP_TEXT, "SPLIT", "read only this split of a distributed read, at its own commit", 0},
    {0},
};

/* Columns are numbered as in the source. What is scanned is what is printed or sorted by. */
typedef struct scan_plan {
    st_source *source;
    bool *needed;
    uint32_t *printed; /* columns to print, in order */
    uint32_t printed_count;
    bool row_id;
    uint32_t *scanned; /* columns asked of the store */
    uint32_t scanned_count;
    const st_column_spec **printed_specs;
    const st_column **columns;         /* of the batch at hand, by number */
    const st_column **printed_columns; /* the same, as printed */
    st_form form;
    st_where *where;
    const char *parameters; /* of the filter; may point into `storage` */
    pf_buffer storage;
    st_split split; /* if the request has one */
    op_rows rows;
    uint64_t skip;  /* rows of the offset that are still to come */
    uint64_t left;  /* rows to skip or print */
    st_watch watch; /* of a sort, which reads for long without output */
} scan_plan;

static void free_plan(scan_plan *scan)
{
    free(scan->needed);
    free(scan->printed);
    free(scan->scanned);
    free(scan->printed_specs);
    free(scan->columns);
    free(scan->printed_columns);
    op_rows_free(&scan->rows);
    st_source_close(scan->source);
    pf_buffer_free(&scan->storage);
}

/* "a,b" into scan->printed; _row_id may stand first or anywhere, and is printed first. */
static sluice_status choose_columns(scan_plan *scan, const char *list, sluice_error *err)
{
    if (!list) {
        for (uint32_t i = 0; i < scan->source->shown_count; i++)
            scan->printed[scan->printed_count++] = i;
        scan->row_id = scan->source->row_ids;
        return SLUICE_OK;
    }
    for (const char *at = list;; at++) {
        size_t length = strcspn(at, ",");
        uint32_t column = 0;
        if (length == strlen("_row_id") && memcmp(at, "_row_id", length) == 0) {
            scan->row_id = true;
        } else {
            PF_TRY(st_source_column(scan->source, at, length, &column, err));
            if (scan->printed_count == scan->source->count)
                return pf_fail(err, SLUICE_USAGE, "--columns names a column twice");
            scan->printed[scan->printed_count++] = column;
        }
        at += length;
        if (!*at)
            return SLUICE_OK;
    }
}

static sluice_status allocate(scan_plan *scan, sluice_error *err)
{
    size_t count = (size_t)scan->source->count + 1;
    scan->needed = calloc(count, sizeof *scan->needed);
    scan->printed = calloc(count, sizeof *scan->printed);
    scan->scanned = calloc(count, sizeof *scan->scanned);
    scan->printed_specs = calloc(count, sizeof(void *));
    scan->columns = calloc(count, sizeof(void *));
    scan->printed_columns = calloc(count, sizeof(void *));
    return scan->needed && scan->printed && scan->scanned && scan->printed_specs && scan->columns &&
                   scan->printed_columns
               ? SLUICE_OK
               : pf_fail_memory(err);
}

/* Rows are sorted by an edge's endpoints, and by the members that the keys of all parts have. */
static bool is_sort_column(const scan_plan *scan, uint32_t column)
{
    const st_source *source = scan->source;
    for (uint32_t i = 0; i < source->part_count && !(source->scope.edges && column < 2); i++) {
        const int property = st_type_find_property(source->parts[i].type, source->specs[column].name);
        if (property < 0 || !st_type_key_has(source->parts[i].type, (uint32_t)property))
            return false;
    }
    return true;
}

static sluice_status open_source(op_call *call, scan_plan *scan, sluice_error *err)
{
    scan->source = NULL;
    if (op_given(call, "split"))
        PF_TRY(st_split_source_open(call->snapshot, op_text(call, "type"), &scan->source, err));
    else
        PF_TRY(st_source_open_given(call->snapshot, op_text(call, "type"), ST_WANT_ANY, &scan->source, err));
    PF_TRY(st_source_describe_as(scan->source, scan->form, err));
    return st_source_where(scan->source, op_text(call, "where"), scan->parameters, &scan->where, err);
}

/* Opens the source, and binds the filter and the columns to it. */
static sluice_status bind_request(op_call *call, scan_plan *scan, sluice_error *err)
{
    PF_TRY(open_source(call, scan, err));
    PF_TRY(allocate(scan, err));
    return choose_columns(scan, op_text(call, "columns"), err);
}

/* A host has checked the caller's rights to the request's branch, so the split must not lead to another. */
static sluice_status pin_split(op_call *call, st_split *ret_split, sluice_error *err)
{
    if (op_given(call, "order-by") || op_given(call, "at") || call->snapshot)
        return pf_fail(err, SLUICE_USAGE, "--split cannot be combined with --order-by, --at or an open snapshot");
    PF_TRY(op_open(call, PF_READ, err));
    PF_TRY(st_split_read(st_graph_id(call->graph), op_text(call, "split"), ret_split, err));
    return st_split_open_on(call->graph, op_branch(call), ret_split, &call->snapshot, err);
}

static sluice_status prepare(op_call *call, scan_plan *scan, sluice_error *err)
{
    const op_value *limit = op_arg(call, "limit");
    PF_TRY(op_given(call, "split") ? pin_split(call, &scan->split, err) : op_pin(call, err));
    PF_TRY(op_query_parameters(call, &scan->storage, &scan->parameters, err));
    const sluice_status status = bind_request(call, scan, err);
    PF_TRY(st_source_hint_at_label(scan->source, status, err));
    for (uint32_t i = 0; i < scan->printed_count; i++) {
        scan->needed[scan->printed[i]] = true;
        scan->printed_specs[i] = &scan->source->specs[scan->printed[i]];
    }
    for (uint32_t i = 0; i < scan->source->count; i++) {
        if (op_given(call, "order-by") && is_sort_column(scan, i))
            scan->needed[i] = true;
        if (scan->needed[i])
            scan->scanned[scan->scanned_count++] = i;
    }
    scan->watch = op_watch_rows(call);
    scan->skip = op_number(call, "offset");
    scan->left = limit->given ? scan->skip + limit->number : UINT64_MAX; /* both are below 2^63 */
    if (op_given(call, "split"))                                         /* `splits` has warned once for all */
        return st_split_check(&scan->split, scan->source, err);
    op_warn_of_omitted(call, scan->source);
    return SLUICE_OK;
}

static void bind_columns(scan_plan *scan, const st_batch *batch)
{
    for (uint32_t i = 0; i < scan->scanned_count; i++)
        scan->columns[scan->scanned[i]] = &batch->columns[i];
    for (uint32_t i = 0; i < scan->printed_count; i++)
        scan->printed_columns[i] = scan->columns[scan->printed[i]];
}

static sluice_status print_batch(scan_plan *scan, const st_batch *batch, sluice_error *err)
{
    st_batch part = *batch;
    part.rows = batch->rows < scan->left ? batch->rows : scan->left;
    const uint64_t skipped = part.rows < scan->skip ? part.rows : scan->skip;
    scan->left -= part.rows;
    scan->skip -= skipped;
    if (skipped == 0)
        return op_rows_add_batch(&scan->rows, scan->printed_columns, &part, err);
    for (uint64_t row = skipped; row < part.rows; row++)
        PF_TRY(op_rows_add(&scan->rows, scan->printed_columns, row, scan->row_id ? batch->row_ids[row] : 0, err));
    return SLUICE_OK;
}

static sluice_status print_row(scan_plan *scan, uint64_t row, uint64_t row_id, sluice_error *err)
{
    scan->left--;
    if (scan->skip == 0)
        return op_rows_add(&scan->rows, scan->printed_columns, row, row_id, err);
    scan->skip--;
    return SLUICE_OK;
}

typedef sluice_status row_fn(void *context, scan_plan *scan, uint64_t row, uint64_t row_id, sluice_error *err);

#define ALL_FRAGMENTS UINT32_MAX

static sluice_status check_cancelled(void *call, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return op_check_cancelled(call, err);
}

/* Hands every row that meets the filter to `each`. Without one, prints them up to the limit. */
static sluice_status walk(op_call *call, scan_plan *scan, uint32_t fragment, row_fn *each, void *context,
                          sluice_error *err)
{
    const bool is_split = op_given(call, "split");
    const st_reading reading = {scan->scanned,
                                scan->scanned_count,
                                each || scan->row_id,
                                scan->where,
                                .ranged = is_split || fragment != ALL_FRAGMENTS,
                                .first = is_split ? scan->split.first : fragment,
                                .end = is_split ? scan->split.end : fragment + 1,
                                .watch = each ? scan->watch : (st_watch){check_cancelled, call}};
    st_source_scan *source = NULL;
    const st_batch *batch;
    sluice_status status;
    if (scan->left == 0)
        return SLUICE_OK;
    PF_TRY(st_source_scan_open(scan->source, &reading, &source, err));
    do {
        PF_GOTO(status, done, st_source_scan_next(source, &batch, err));
        if (!batch)
            break;
        PF_GOTO(status, done, each ? st_watch_step(scan->watch, batch->rows, err) : op_check_cancelled(call, err));
        bind_columns(scan, batch);
        if (!each)
            PF_GOTO(status, done, print_batch(scan, batch, err));
        for (uint64_t row = 0; each && row < batch->rows; row++)
            PF_GOTO(status, done, each(context, scan, row, batch->row_ids[row], err));
    } while (each || scan->left > 0);
done:
    st_source_scan_close(source);
    return status;
}

/* ---- sorted ---- */

typedef struct sorted_scan {
    scan_plan *scan;
    st_row_sort *sort;
    pf_scratch *files[OP_POOL_WORKERS_MAX]; /* of the tasks */
    uint32_t key[ST_KEY_MEMBERS_MAX + 2], key_count;
    st_column_builder **builders; /* one row of each printed column */
    st_column *views;
} sorted_scan;

static sluice_status sort_each(void *context, scan_plan *scan, uint64_t row, uint64_t row_id, sluice_error *err)
{
    sorted_scan *sorted = context;
    const st_column *key[ST_KEY_MEMBERS_MAX + 3];
    for (uint32_t i = 0; i < sorted->key_count; i++)
        key[i] = scan->columns[sorted->key[i]];
    key[sorted->key_count] = NULL;
    return st_row_sort_add(sorted->sort, key, scan->printed_columns, row, row_id, err);
}

/* Sorts a share of the fragments into the task's file, over whatever an earlier try wrote there. */
static sluice_status sort_task(const op_task *task, void *context, sluice_error *err)
{
    sorted_scan sorted = *(const sorted_scan *)context;
    scan_plan scan = *sorted.scan;
    uint32_t fragments = 0;
    scan.watch = task->watch;
    if (!(sorted.sort = st_row_sort_new(scan.left)))
        return pf_fail_memory(err);
    st_row_sort_spill_to(sorted.sort, sorted.files[task->index]);
    /* A worker has a snapshot of its own. */
    sluice_status status = open_source(task->call, &scan, err);
    if (status == SLUICE_OK)
        status = st_source_fragments(scan.source, &fragments, err);
    for (uint32_t i = task->index; i < fragments && status == SLUICE_OK; i += task->count)
        status = walk(task->call, &scan, i, sort_each, &sorted, err);
    if (status == SLUICE_OK)
        status = st_row_sort_flush(sorted.sort, err);
    st_row_sort_close(sorted.sort);
    st_source_close(scan.source);
    *(uint64_t *)task->result = pf_scratch_bytes(sorted.files[task->index]);
    return status;
}

static sluice_status sort_rows(op_call *call, sorted_scan *sorted, sluice_error *err)
{
    scan_plan *scan = sorted->scan;
    uint64_t bytes[OP_POOL_WORKERS_MAX];
    int descriptors[OP_POOL_WORKERS_MAX];
    op_pool pool = {.run = sort_task,
                    .context = sorted,
                    .results = bytes,
                    .result_size = sizeof *bytes,
                    .work.unit = "rows",
                    .descriptors = descriptors};
    for (const st_part *part = scan->source->parts; part < scan->source->parts + scan->source->part_count; part++) {
        const st_filter *filter = NULL;
        uint64_t rows = 0;
        PF_TRY(st_source_filter(scan->source, scan->where, part, &filter, err));
        if (!filter || st_filter_access(filter, part->type).by != ST_BY_RUN) /* else few rows are read */
            PF_TRY(st_snapshot_count(call->snapshot, part->type, &rows, err));
        pool.work.total += rows;
    }
    PF_TRY(op_pool_workers(call, pool.work.total, WORKER_ROWS, &pool.workers, err));
    /* Without temporary files, one process may still sort in memory. */
    for (; pool.workers > 1 && pool.tasks < pool.workers &&
           pf_scratch_open(&sorted->files[pool.tasks], NULL) == SLUICE_OK;
         pool.tasks++)
        descriptors[pool.descriptor_count++] = pf_scratch_descriptor(sorted->files[pool.tasks]);
    if (pool.tasks < 2)
        return walk(call, scan, ALL_FRAGMENTS, sort_each, sorted, err);
    PF_TRY(op_pool_run(call, &pool, err));
    for (uint32_t i = 0; i < pool.tasks; i++)
        PF_TRY(st_row_sort_adopt(sorted->sort, sorted->files[i], bytes[i], err));
    return SLUICE_OK;
}

static sluice_status print_sorted(op_call *call, scan_plan *scan, sorted_scan *sorted, sluice_error *err)
{
    for (;;) {
        uint64_t row_id = 0;
        bool found = false;
        if (scan->left % 4096 == 0)
            PF_TRY(op_check_cancelled(call, err));
        PF_TRY(st_row_sort_next(sorted->sort, sorted->builders, &row_id, &found, err));
        if (!found)
            return SLUICE_OK;
        for (uint32_t i = 0; i < scan->printed_count; i++) {
            st_builder_view(sorted->builders[i], &sorted->views[i]);
            scan->printed_columns[i] = &sorted->views[i];
        }
        PF_TRY(print_row(scan, 0, row_id, err));
        for (uint32_t i = 0; i < scan->printed_count; i++)
            st_builder_truncate(sorted->builders[i], 0);
    }
}

static sluice_status scan_sorted(op_call *call, scan_plan *scan, sluice_error *err)
{
    sorted_scan sorted = {.scan = scan,
                          .sort = st_row_sort_new(scan->left),
                          .builders = calloc((size_t)scan->printed_count + 1, sizeof(void *)),
                          .views = calloc((size_t)scan->printed_count + 1, sizeof(st_column))};
    sluice_status status = SLUICE_OK;
    if (!sorted.sort || !sorted.builders || !sorted.views) {
        status = pf_fail_memory(err);
        goto done;
    }
    for (uint32_t i = 0; i < scan->source->count; i++)
        if (is_sort_column(scan, i))
            sorted.key[sorted.key_count++] = i;
    for (uint32_t i = 0; i < scan->printed_count; i++)
        PF_GOTO(status, done, st_column_builder_new(scan->printed_specs[i], &sorted.builders[i], err));
    PF_GOTO(status, done, sort_rows(call, &sorted, err));
    status = print_sorted(call, scan, &sorted, err);
done:
    for (uint32_t i = 0; sorted.builders && i < scan->printed_count; i++)
        st_column_builder_free(sorted.builders[i]);
    free(sorted.builders);
    free(sorted.views);
    st_row_sort_close(sorted.sort);
    for (uint32_t i = 0; i < OP_POOL_WORKERS_MAX; i++)
        pf_scratch_close(sorted.files[i]);
    return status;
}

/* Only a full page can have a successor. Whether that has rows would take reading on, perhaps to the end. */
static sluice_status report_next_page(op_call *call, const scan_plan *scan, sluice_error *err)
{
    const uint64_t limit = op_number(call, "limit"), offset = op_number(call, "offset") + limit;
    char commit[PF_ID_TEXT], next[PF_ID_TEXT + 48] = "null";
    pf_id_text(&st_snapshot_view(call->snapshot)->head, commit);
    if (scan->left == 0 && limit > 0)
        (void)snprintf(next, sizeof next, "{\"at\":\"%s\",\"offset\":%llu}", commit, (unsigned long long)offset);
    return op_send_summary(call, "next", next, strlen(next), false, err);
}

static sluice_status run_scan(op_call *call, sluice_error *err)
{
    op_format format =
        call->detail || op_given(call, "format") ? (op_format)op_number(call, "format") : OP_FORMAT_JSONL;
    scan_plan scan = {.form = op_form_of(format)};
    op_csv csv = {.spreadsheet = op_given(call, "spreadsheet")};
    sluice_status status;
    if (op_given(call, "order-by") || op_given(call, "memory"))
        PF_TRY(op_limit_memory(call, err));
    PF_GOTO(status, done, prepare(call, &scan, err));
    PF_GOTO(
        status, done,
        op_rows_begin(&scan.rows, format, call->out, scan.printed_specs, scan.printed_count, scan.row_id, &csv, err));
    PF_GOTO(status, done,
            op_given(call, "order-by") ? scan_sorted(call, &scan, err)
                                       : walk(call, &scan, ALL_FRAGMENTS, NULL, NULL, err));
    PF_GOTO(status, done, op_rows_end(&scan.rows, err));
    if (format == OP_FORMAT_JSONL && op_given(call, "limit") && !op_given(call, "split"))
        status = report_next_page(call, &scan, err);
    if (csv.has_formula)
        op_note(call, OP_FORMULA_WARNING);
done:
    free_plan(&scan);
    return op_given(call, "memory") && call->owns_process ? op_hint_at_memory(status, "increase --memory", err)
                                                          : status;
}

const op_def op_scan_def = {.name = "scan", .fields = fields, .run = run_scan};
