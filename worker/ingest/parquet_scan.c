/*
 * Reading the rows of a Parquet input.
 *
 * Starting a query costs as much as reading several small files, and skipping the rows of a list column costs most of
 * what reading them does. So a scan reads ahead, through the next small files or to the end of its row group, and each thread
 * keeps one unfinished scan for its next reader. A query reads up to WK_PARQUET_FILES files of up to WK_PARQUET_SMALL.
 *
 * Errors do not depend on that. When a scan that reads ahead fails, the reader repeats exactly its own rows, and reports
 * only a failure of that.
 */
#include "platform/check.h"
#include "platform/volume/parking.h"
#include "worker/ingest/arrow_rules.h"
#include "worker/ingest/parquet_query.h"
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define DESCRIPTOR_SHARE 8u /* a scan holds a descriptor for each file, up to this part of the limit */
#define SKIPS_PER_READ   3u /* rows of a list column that DuckDB skips in the time in which it delivers one */

/* A position is the number of a row in the concatenation of the scan's files. */
typedef struct wk_parquet_scan {
    wk_parquet *files[WK_PARQUET_FILES];
    wk_parquet_query query;
    bool exact;   /* it was started for just the rows of its reader */
    bool *wanted; /* per leaf: checked for INT96 */
    const st_arrow_array *arrays;
    uint64_t position, count; /* of the arrays */
    uint64_t end;
    uint64_t last_group; /* position of the row group in which it ends */
    uint64_t origin;     /* position of the first row of its reader's file */
    uint64_t inexact_at; /* position of the first INT96 finer than microseconds, or UINT64_MAX */
    sluice_error inexact;
} scan;

static thread_local scan *kept;

static void close_scan(scan **s)
{
    if (!*s)
        return;
    wk_parquet_query_close(&(*s)->query);
    free((*s)->wanted);
    free(*s);
    *s = NULL;
}

void wk_parquet_drop_scan(void)
{
    close_scan(&kept);
}

/* ---- INT96 ---- */

typedef struct int96_check {
    scan *scan;
    const char *column;
} int96_check;

static sluice_status note_inexact(void *context, const st_arrow_value *values, sluice_error *err)
{
    const int96_check *check = context;
    scan *s = check->scan;
    const uint64_t position = s->position + (uint64_t)values[0].i64 - 1;

    (void)err;
    if (position >= s->inexact_at)
        return SLUICE_OK;
    s->inexact_at = position;
    (void)pf_fail_private(&s->inexact, SLUICE_CONSTRAINT_TYPE, "a value is not of its column's type",
                          "column %.200s: the timestamp %.*s is finer than microseconds", check->column,
                          (int)values[1].length, (const char *)values[1].bytes);
    pf_hint(&s->inexact, "%s", wk_arrow_rule_of(&(st_arrow_field){.kind = ST_ARROW_TIMESTAMP})->cure);
    return SLUICE_OK;
}

#define FINE_TIME "'[0-9-]+ [0-9:]{8}[.][0-9]{7,9}'"

/* Finds the first INT96 of the range that is finer than microseconds, in the columns that are loaded. */
static sluice_status check_int96(scan *s, const char *range, sluice_error *err)
{
    const wk_parquet_layout *layout = s->files[0]->layout;
    const st_arrow_field *field = st_c_input_root(layout->fields)->children;
    char head[256], tail[320];
    uint32_t number = 0;

    for (const wk_parquet_node *column = NULL; (column = wk_parquet_next_column(&layout->own, column));
         number++, field++) {
        bool loaded = false;
        if (!(column->all_traits & WK_PARQUET_INT96))
            continue;
        for (uint32_t i = 0; i < layout->leaf_count; i++)
            loaded |= s->wanted[i] && (layout->leaves[i].field == field || layout->leaves[i].parent == field);
        (void)snprintf(head, sizeof head,
                       "SELECT n, regexp_extract(t::VARCHAR, " FINE_TIME ") FROM (SELECT row_number() OVER () AS n, t "
                       "FROM (SELECT #%u AS t FROM read_parquet",
                       number + 1);
        (void)snprintf(tail, sizeof tail, ", int96_as = 'timestamp_ns') %s)) WHERE %s LIMIT 1", range,
                       field->child_count ? "regexp_matches(t::VARCHAR, " FINE_TIME ")" : "epoch_ns(t) % 1000 <> 0");
        if (loaded)
            PF_TRY(wk_parquet_each_row(&s->query, head, tail, note_inexact, &(int96_check){s, column->name}, err));
    }
    return SLUICE_OK;
}

/* ---- starting a scan ---- */

static void add_small_files(const wk_parquet_reader *reader, scan *s)
{
    const wk_parquet *first = reader->files[0];

    if (reader->first > 0 || reader->end < first->input.rows || first->source->size > WK_PARQUET_SMALL ||
        (first->layout->hides_file_index && first->partition.count > 0))
        return;
    const uint64_t most = pf_descriptor_limit() / DESCRIPTOR_SHARE;
    for (uint32_t i = 1; i < reader->file_count && i < most; i++) {
        wk_parquet *file = reader->files[i];
        if (file->layout != first->layout || file->source->size > WK_PARQUET_SMALL)
            break;
        s->files[s->query.file_count++] = file;
        s->end += file->input.rows;
    }
}

/* The first row group that ends at this row or after it. */
static size_t find_group(const wk_parquet *file, uint64_t end)
{
    size_t low = 0, high = file->group_ends.count - 1;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;
        if (file->group_ends.items[middle] < end)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

/* Not with INT96, whose check would read all of that before the first row. */
static void add_rest_of_group(const wk_parquet *file, scan *s)
{
    const size_t group = find_group(file, s->end);

    s->last_group = group > 0 ? file->group_ends.items[group - 1] : 0;
    if (!(wk_parquet_traits(file->layout) & WK_PARQUET_INT96))
        s->end = file->group_ends.items[group];
}

static sluice_status start_scan(wk_parquet_reader *reader, bool ahead, sluice_error *err)
{
    wk_parquet *file = reader->files[0];
    char range[128] = "";

    PF_TRY(PF_NEW(reader->scan, 1, err));
    scan *s = reader->scan;
    *s = (scan){.files = {file},
                .query = {.files = s->files, .file_count = 1},
                .position = reader->first,
                .end = reader->end,
                .inexact_at = UINT64_MAX};
    if (ahead) {
        add_rest_of_group(file, s);
        add_small_files(reader, s);
    }
    s->exact = s->end == reader->end && s->query.file_count == 1;
    PF_TRY(PF_NEW(s->wanted, (size_t)file->input.leaf_count + 1, err));
    memcpy(s->wanted, reader->wanted, file->input.leaf_count * sizeof *s->wanted);
    if (s->query.file_count == 1 && file->layout->hides_row_number)
        (void)snprintf(range, sizeof range, "OFFSET %" PRIu64, s->position);
    else if (s->query.file_count == 1)
        (void)snprintf(range, sizeof range, "WHERE file_row_number BETWEEN %" PRIu64 " AND %" PRIu64, s->position,
                       s->end - 1);
    PF_TRY(wk_parquet_select_rows(&s->query, range, err));
    if (st_c_input_columns(s->query.batches) != file->input.leaf_count)
        return pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
    return check_int96(s, range, err);
}

/* Does it have the reader's rows, and reach them sooner than a new scan? Sets its origin. */
static bool can_continue(scan *s, const wk_parquet_reader *reader)
{
    const wk_parquet *file = reader->files[0];
    uint32_t at = 0;

    for (s->origin = 0; at < s->query.file_count && s->files[at] != file; at++)
        s->origin += s->files[at]->input.rows;
    const uint64_t first = s->origin + reader->first, reached = s->position + s->count;
    if (at == s->query.file_count || first < s->position || s->origin + reader->end > s->end ||
        memcmp(s->wanted, reader->wanted, file->input.leaf_count * sizeof *s->wanted) != 0)
        return false;
    if (first <= reached || s->query.file_count > 1)
        return true;
    return file->layout->hides_row_number || (file->layout->has_lists && first > s->last_group &&
                                              first - reached <= (first - s->last_group) / SKIPS_PER_READ);
}

/* ---- rows ---- */

/* Until the arrays have the row. On failure, s->position is where it failed. */
static sluice_status advance(scan *s, uint64_t row, sluice_error *err)
{
    while (s->position + s->count <= s->origin + row) {
        s->position += s->count;
        s->count = 0;
        if (s->position >= s->inexact_at) {
            if (err)
                *err = s->inexact;
            return SLUICE_CONSTRAINT_TYPE;
        }
        uint64_t count = 0;
        PF_TRY(wk_parquet_next_batch(&s->query, &s->arrays, &count, err));
        if (!s->arrays || count == 0)
            return pf_fail(err, SLUICE_INPUT_SYNTAX, "the file has fewer rows than its metadata states");
        s->count = count < s->inexact_at - s->position ? count : s->inexact_at - s->position;
    }
    return SLUICE_OK;
}

static sluice_status reach(wk_parquet_reader *reader, bool ahead, uint64_t row, sluice_error *err)
{
    if (!reader->scan && ahead && kept && can_continue(kept, reader)) {
        reader->scan = kept;
        kept = NULL;
    }
    if (!reader->scan) {
        close_scan(&kept);
        PF_TRY(start_scan(reader, ahead, err));
    }
    return advance(reader->scan, row, err);
}

/* Verifies each row group that begins among the reader's rows, and before `end`. */
static sluice_status verify_groups(wk_parquet_reader *reader, uint64_t end, sluice_error *err)
{
    const wk_parquet *file = reader->files[0];

    if (reader->verified < reader->first)
        reader->verified = reader->first;
    while (reader->verified < end && reader->verified < reader->end) {
        const size_t number = find_group(file, reader->verified + 1);
        const wk_parquet_group *group = &file->groups.items[number];
        const uint64_t group_end = file->group_ends.items[number];
        if (group_end - (uint64_t)group->rows == reader->verified && group->end_chunk > group->first_chunk)
            PF_TRY(wk_parquet_verify_pages(file->source, &file->chunks.items[group->first_chunk],
                                           group->end_chunk - group->first_chunk, err));
        reader->verified = group_end;
    }
    return SLUICE_OK;
}

sluice_status wk_parquet_read(wk_parquet_reader *reader, uint64_t row, const st_arrow_array **ret_arrays,
                              uint64_t *ret_first, uint64_t *ret_count, sluice_error *err)
{
    sluice_error error;

    PF_ASSERT(reader->first <= row && row < reader->end && reader->end <= reader->files[0]->input.rows);
    pf_error_clear(&error);
    *ret_first = row;
    PF_TRY(verify_groups(reader, row + 1, err));
    sluice_status status = reach(reader, true, row, &error);
    if (status != SLUICE_OK && reader->scan && !reader->scan->exact) {
        close_scan(&reader->scan);
        pf_error_clear(&error);
        status = reach(reader, false, row, &error);
    }
    *ret_first = reader->scan ? reader->scan->position - reader->scan->origin : row;
    if (status == SLUICE_OK) {
        PF_ALWAYS(reader->scan);
        *ret_arrays = reader->scan->arrays;
        *ret_count = reader->scan->count;
        status = verify_groups(reader, *ret_first + *ret_count, err); /* the arrays may span several groups */
        if (status != SLUICE_OK)
            *ret_first = reader->verified;
        return status;
    }
    close_scan(&reader->scan);
    if (err)
        *err = error;
    return status;
}

void wk_parquet_reader_close(wk_parquet_reader *reader)
{
    if (reader->scan && reader->scan->end > reader->scan->origin + reader->end) {
        close_scan(&kept);
        kept = reader->scan;
        reader->scan = NULL;
    }
    close_scan(&reader->scan);
}
