/*
 * Loads that add rows (--mode insert).
 *
 * No key refuses a row without one that is already stored. So on request (`checks_repeats`), the leader seeks a sample of such
 * rows among the stored ones, by their endpoints and values. If it finds most of them, the input was probably loaded before.
 * That is only a sign, so it adds nothing to the read set.
 */
#include "adapters/load/load_mode.h"
#include "store/arrow/bits.h"
#include "store/arrow/list.h"
#include "store/read/reader.h"
#include "store/read/row_cursor.h"
#include "store/schema/labels.h"
#include "worker/load/absent.h"
#include "worker/load/finder.h"
#include "worker/load/pattern.h"
#include <stdio.h>

#define SAMPLE_ROWS 32u /* of each type */

typedef struct sample {
    uint64_t row; /* its wk_row_code */
    wk_pattern pattern;
    uint64_t hash;
    pf_buffer labels; /* its cell of `_labels` or `_label`, which no pattern includes */
    bool is_stored;
} sample;

typedef struct search { /* of one type */
    load_job *job;
    const st_type_def *type;
    sample samples[SAMPLE_ROWS];
    uint32_t count, found;
    st_properties view;
    st_fragment *fragment; /* of the staged row that was read last */
    st_column *columns;
    wk_finder staged, base;
    wk_value ends;
    st_row_cursor cursor;
    uint64_t row_bytes;
    /* Of nodes: some columns in which all samples have values, the hashes of those, and the stored rows that have one. */
    uint32_t filled[ST_RUN_COLUMNS_MAX], filled_count;
    pf_number_map hashes;
    st_row_set *candidates;
} search;

/* ---- the sample ---- */

static sluice_status read_staged(search *s, uint64_t code, sluice_error *err)
{
    const wk_staged *item = &s->job->catalogue.items[code >> 32];
    uint32_t batch = 0;
    uint64_t row = 0;

    st_fragment_close(s->fragment);
    s->fragment = NULL;
    PF_TRY(wk_fragment_open(&s->job->runner.spool, item->table, &item->add.fragment, &s->fragment, err));
    st_fragment_locate(s->fragment, (uint32_t)code, &batch, &row);
    for (uint32_t i = 0; i < (s->type->edge ? 2 : 0) + s->type->property_count; i++)
        PF_TRY(st_fragment_column(s->fragment, batch, i, &s->columns[i], err));
    return st_properties_read(&s->view, s->columns, row, err);
}

/* A property that this load adds to the schema tells no row from the stored ones. */
static bool is_new(const search *s, uint32_t property)
{
    const st_schema *older = s->job->spec->options->evolved_from;
    const st_type_def *type = older ? st_schema_find_table(older, s->type->table) : NULL;

    return type && st_type_find_property(type, s->type->properties[property].name) < 0;
}

static void narrow_filled(search *s)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; s->count == 0 && i < s->type->property_count && s->filled_count < ST_RUN_COLUMNS_MAX; i++)
        if (s->type->properties[i].name[0] != '_' && !st_type_is_nested(s->type->properties[i].type) && !is_new(s, i))
            s->filled[s->filled_count++] = i;
    for (uint32_t i = 0; i < s->filled_count; i++)
        if (!st_column_is_null(&s->columns[s->filled[i]], s->view.row))
            s->filled[kept++] = s->filled[i];
    s->filled_count = kept;
}

static sluice_status add_sample(search *s, uint64_t code, sluice_error *err)
{
    PF_TRY(read_staged(s, code, err));
    if (!s->type->edge)
        narrow_filled(s);
    sample *row = &s->samples[s->count++];
    row->row = code;
    uint8_t skipped[WK_ABSENT_BYTES] = {0};
    for (uint32_t i = 0, column = s->type->edge ? 2 : 0; i < s->type->property_count; i++, column++)
        if (st_column_is_null(&s->columns[column], s->view.row) || is_new(s, i))
            st_bit_set(skipped, column);
    const st_datum labels = st_properties_labels(&s->view);
    if (labels.bytes)
        PF_TRY(pf_buffer_append(&row->labels, labels.bytes, labels.length, err));
    PF_TRY(wk_pattern_take(&row->pattern, &s->view, skipped, err));
    return wk_pattern_hash(&row->pattern, &s->view, &row->hash, err);
}

/* At equal distances. */
static sluice_status take_samples(search *s, sluice_error *err)
{
    const wk_catalogue *rows = &s->job->catalogue;
    uint64_t total = 0, next = 0;

    for (uint32_t i = 0; i < rows->count; i++)
        if (rows->items[i].table == s->type->table)
            total += rows->items[i].add.fragment.rows;
    const uint64_t step = (total + SAMPLE_ROWS - 1) / SAMPLE_ROWS;
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->items[i].table != s->type->table)
            continue;
        for (; next < rows->items[i].add.fragment.rows; next += step)
            if (!load_row_sets_has(rows->dead, i, next))
                PF_TRY(add_sample(s, wk_row_code(i, next), err));
        next -= rows->items[i].add.fragment.rows;
    }
    return SLUICE_OK;
}

/* ---- the stored rows ---- */

static bool is_mostly_stored(const search *s)
{
    return s->found > s->count / 2;
}

static bool is_same_text(st_datum a, st_datum b)
{
    return a.length == b.length && memcmp(a.bytes, b.bytes, a.length) == 0;
}

/* Does the stored row have the labels or the relationship type that the sample names? It may have gained other labels. */
static bool has_labels_of(const search *s, const sample *row)
{
    const st_datum stored = st_properties_labels(&s->view);
    st_datum wanted = {row->labels.data, row->labels.length};

    if (wanted.length == 0)
        return true;
    if (!stored.bytes)
        return false;
    if (s->type->edge)
        return is_same_text(wanted, stored);
    const st_type list = ST_LIST_OF(ST_STRING);
    for (st_datum label; st_items_next(list, &wanted, &label);) {
        bool found = false;
        for (st_datum rest = stored, other; !found && st_items_next(list, &rest, &other);)
            found = is_same_text(label, other);
        if (!found)
            return false;
    }
    return true;
}

/* A node without any value equals none. */
static sluice_status compare_stored(search *s, sample *first, const sample *end, uint64_t place, sluice_error *err)
{
    PF_TRY(st_row_cursor_load(&s->cursor, place, err));
    PF_TRY(st_properties_read(&s->view, s->cursor.columns, s->cursor.row, err));
    for (sample *row = first; row < end; row++) {
        uint64_t hash = 0;
        if (row->is_stored || (!s->type->edge && row->pattern.names.length == 0))
            continue;
        PF_TRY(wk_pattern_hash(&row->pattern, &s->view, &hash, err));
        row->is_stored = hash == row->hash && has_labels_of(s, row);
        s->found += row->is_stored;
    }
    st_reader_limit_unpacked(s->cursor.reader, (uint32_t)(place >> 32), &s->row_bytes);
    return SLUICE_OK;
}

static sluice_status seek_edges(search *s, sluice_error *err)
{
    static const wk_run_plan pair = {.use = ST_RUN_FROM, .columns = {0, 1}, .count = 2};
    const load_job *job = s->job;

    PF_TRY(wk_finder_of_load(&job->runner.spool, &job->catalogue, s->type, &s->staged, err));
    PF_TRY(wk_finder_of_base(&job->runner.spool, job->plan.base, s->type, &s->base, err));
    for (sample *row = s->samples; row < s->samples + s->count && !is_mostly_stored(s); row++) {
        PF_TRY(wk_finder_read(&s->staged, &pair, row->row, &s->ends, err));
        PF_TRY(wk_finder_find(&s->base, &pair, &s->ends, err));
        for (size_t i = 0; i < s->base.found.count && !row->is_stored; i++)
            PF_TRY(compare_stored(s, row, row + 1, s->base.found.items[i], err));
    }
    return SLUICE_OK;
}

static sluice_status note_candidate(void *context, uint32_t fragment, uint64_t position, uint64_t hash,
                                    sluice_error *err)
{
    search *s = context;

    if (s->filled_count > 0 && pf_number_map_find(&s->hashes, hash) == PF_NO_POSITION)
        return SLUICE_OK;
    return st_row_set_add(s->candidates, ST_PLACE(fragment, position), err);
}

static sluice_status seek_nodes(search *s, sluice_error *err)
{
    const st_column *key[ST_RUN_COLUMNS_MAX];

    for (uint32_t i = 0; i < s->filled_count; i++)
        key[i] = &s->columns[s->filled[i]];
    for (uint32_t i = 0; s->filled_count > 0 && i < s->count; i++) {
        PF_TRY(read_staged(s, s->samples[i].row, err));
        const uint64_t hash = st_key_hash_row(key, s->filled_count, s->view.row);
        if (pf_number_map_find(&s->hashes, hash) == PF_NO_POSITION)
            PF_TRY(pf_number_map_add(&s->hashes, hash, i, err));
    }
    PF_TRY(st_row_set_new(&s->candidates, err));
    PF_TRY(st_hash_rows(&(st_hash_walk){s->cursor.reader, .columns = s->filled, .column_count = s->filled_count,
                                        .skips_nulls = true, .row = note_candidate, .context = s,
                                        .watch = {load_check_cancelled, s->job->runner.executor}},
                        err));
    st_row_iterator rows = {.set = s->candidates};
    for (uint64_t place; !is_mostly_stored(s) && st_row_next(&rows, &place);)
        PF_TRY(compare_stored(s, s->samples, s->samples + s->count, place, err));
    return SLUICE_OK;
}

static sluice_status seek_samples(search *s, sluice_error *err)
{
    uint64_t stored = 0;

    PF_TRY(st_snapshot_count(s->job->plan.base, s->type, &stored, err));
    if (stored == 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(s->columns, (size_t)s->type->property_count + 2, err));
    PF_TRY(take_samples(s, err));
    if (s->count == 0)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(s->job->plan.base, s->type->table, &s->cursor.reader, err));
    const unsigned probed = s->cursor.reader->probed;
    const sluice_status status = s->type->edge ? seek_edges(s, err) : seek_nodes(s, err);
    s->cursor.reader->probed = probed; /* the rows of the commit do not depend on these probes */
    return status;
}

static void close_search(search *s)
{
    for (uint32_t i = 0; i < s->count; i++) {
        wk_pattern_free(&s->samples[i].pattern);
        pf_buffer_free(&s->samples[i].labels);
    }
    st_properties_free(&s->view);
    st_fragment_close(s->fragment);
    free(s->columns);
    wk_finder_close(&s->staged);
    wk_finder_close(&s->base);
    pf_buffer_free(&s->ends.bytes);
    st_row_cursor_close(&s->cursor);
    pf_number_map_free(&s->hashes);
    st_row_set_free(s->candidates);
}

/* ---- the mode ---- */

static bool is_first_of_type(const load_job *job, uint32_t input)
{
    for (uint32_t i = input; i-- > 0;)
        if (job->files[i].columns.type == job->files[input].columns.type)
            return false;
    return true;
}

static sluice_status find_repeats(load_job *job, co_write *write, sluice_error *err)
{
    const co_load_options *options = job->spec->options;
    co_load_doubt *doubt = &job->doubt;

    (void)write;
    doubt->kind = CO_LOAD_NO_DOUBT;
    for (uint32_t i = 0; options->checks_repeats && i < options->input_count && doubt->kind == CO_LOAD_NO_DOUBT; i++) {
        const st_type_def *type = job->files[i].columns.type;
        if ((wk_type_has_key(type) && !st_has_generated_key(type)) || !is_first_of_type(job, i))
            continue;
        search s = {.job = job, .type = type, .view = st_properties_of(type)};
        const sluice_status status = seek_samples(&s, err);
        close_search(&s);
        PF_TRY(status);
        if (!is_mostly_stored(&s))
            continue;
        doubt->kind = CO_LOAD_REPEATED;
        (void)snprintf(doubt->text, sizeof doubt->text, "%s",
                       options->inputs[i].given_name ? options->inputs[i].given_name : type->name);
    }
    return SLUICE_OK;
}

static sluice_status make_probes(load_job *job, sluice_error *err)
{
    return load_probes_of(job, &job->catalogue, err);
}

const load_mode load_insert = {
    .as_staged = true, .probes = make_probes, .after = find_repeats, .declare = load_declare_insert};
