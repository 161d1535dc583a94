/* The rows within the scopes of a load (load_scope.h). */
#include "adapters/load/load_scope.h"
#include "adapters/common/commit.h"
#include "platform/number_map.h"
#include "store/labels/element_text.h"
#include "store/labels/source.h"
#include "store/schema/extra.h"

typedef struct scope_search {
    const co_load_options *options;
    st_snapshot *base;
    st_source **sources;         /* per scope; NULL if its name no longer means anything */
    PF_ARRAY(uint32_t) relevant; /* the scopes that may have rows of the current table */
    pf_number_map decided;       /* by the hash of a row's labels: 1 if such rows are within a scope */
    pf_buffer labels;
} scope_search;

/* ---- one row ---- */

/* A node of a type with labels counts as having those. */
static sluice_status count_labels(scope_search *search, st_element row, uint32_t *ret_count, sluice_error *err)
{
    const st_type_def *type = row.reader->type;

    *ret_count = type->shared ? 0 : st_type_label_count(type);
    if (!type->shared)
        return SLUICE_OK;
    PF_TRY(st_element_labels(row, &search->labels, err));
    for (size_t i = 0; i < search->labels.length; i++)
        *ret_count += search->labels.data[i] == 0;
    return SLUICE_OK;
}

static sluice_status is_within(scope_search *search, st_element row, bool *ret_within, sluice_error *err)
{
    const st_type_def *type = row.reader->type;
    uint32_t labels = 0;

    *ret_within = false;
    PF_TRY(count_labels(search, row, &labels, err));
    for (size_t i = 0; i < search->relevant.count && !*ret_within; i++) {
        st_source *source = search->sources[search->relevant.items[i]];
        if (!search->options->scopes[search->relevant.items[i]].exactly ||
            (labels == source->scope.count && (type->shared || st_scope_has_row(&source->scope, type, (st_datum){0}))))
            PF_TRY(st_source_has_row(source, type, row.place, ret_within, err));
    }
    return SLUICE_OK;
}

/* Rows with equal labels get the same answer. */
static sluice_status is_within_by_labels(scope_search *search, st_element row, bool *ret_within, sluice_error *err)
{
    st_datum cell;

    PF_TRY(st_element_cell(row, st_label_column(row.reader->type), &cell, err));
    const uint64_t hash = cell.bytes ? pf_xxh64_of(cell.bytes, cell.length) : 0;
    const size_t known = pf_number_map_find(&search->decided, hash);
    *ret_within = known == 1;
    if (known != PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(is_within(search, row, ret_within, err));
    return pf_number_map_add(&search->decided, hash, *ret_within, err);
}

/* ---- one table ---- */

/* *ret_whole: one of the scopes has all its rows. *ret_by_ends: one of them also depends on the endpoints of an edge. */
static sluice_status list_relevant(scope_search *search, uint64_t table, bool *ret_whole, bool *ret_by_ends,
                                   sluice_error *err)
{
    search->relevant.count = 0;
    for (uint32_t i = 0; i < search->options->scope_count; i++) {
        const st_source *source = search->sources[i];
        const st_part *part = source ? st_source_part(source, table) : NULL;
        if (!part)
            continue;
        *ret_whole |= part->whole && !source->alias && !search->options->scopes[i].exactly;
        *ret_by_ends |= source->alias && source->scope.edges;
        PF_TRY(PF_ARRAY_PUSH(&search->relevant, err, i));
    }
    return SLUICE_OK;
}

static sluice_status select_rows(scope_search *search, uint64_t table, bool by_ends, st_row_set *places,
                                 bool *ret_partial, sluice_error *err)
{
    st_table_reader *reader = NULL;

    pf_number_map_clear(&search->decided);
    PF_TRY(st_table_reader_get(search->base, table, &reader, err));
    for (uint32_t i = 0; i < reader->list.count; i++) {
        for (uint64_t row = 0; row < reader->list.fragments[i].fragment.rows; row++) {
            bool within = false;
            if (reader->list.dead[i] && st_row_set_contains(reader->list.dead[i], row))
                continue;
            PF_TRY((by_ends ? is_within : is_within_by_labels)(search, (st_element){reader, ST_PLACE(i, row)}, &within,
                                                               err));
            *ret_partial |= !within;
            PF_TRY(within ? st_row_set_add(places, ST_PLACE(i, row), err) : SLUICE_OK);
        }
        st_reader_drop_unpacked(reader);
    }
    return SLUICE_OK;
}

static sluice_status search_table(scope_search *search, uint64_t table, load_scoped *scoped, sluice_error *err)
{
    bool whole = false, by_ends = false, partial = false;
    st_row_set *places = NULL;
    sluice_status status;

    PF_TRY(list_relevant(search, table, &whole, &by_ends, err));
    if (whole)
        return SLUICE_OK;
    PF_TRY(st_row_set_new(&places, err));
    PF_GOTO(status, done, select_rows(search, table, by_ends, places, &partial, err));
    if (!partial)
        goto done;
    PF_GOTO(status, done, PF_ARRAY_PUSH(scoped, err, (load_scoped_table){table, places}));
    places = NULL;
done:
    st_row_set_free(places);
    return status;
}

/* ---- all tables ---- */

sluice_status load_scope_open(const co_load_scope *scope, st_snapshot *base, st_source **ret_source, sluice_error *err)
{
    const st_wanted wanted = scope->labels.edges ? ST_WANT_EDGES : ST_WANT_NODES;
    st_source *known = NULL;

    *ret_source = NULL;
    if (!scope->name)
        return st_source_open_scope(base, &scope->labels, ret_source, err);
    PF_TRY(st_source_find(st_snapshot_view(base)->schema, scope->name, wanted, &known, err));
    const bool exists = known != NULL;
    st_source_close(known);
    return exists ? st_source_open(base, scope->name, wanted, ret_source, err) : SLUICE_OK;
}

static sluice_status search_tables(scope_search *search, pf_number_map *seen, load_scoped *scoped, sluice_error *err)
{
    const co_load_options *options = search->options;

    for (uint32_t i = 0; i < options->scope_count; i++)
        PF_TRY(load_scope_open(&options->scopes[i], search->base, &search->sources[i], err));
    for (const co_load_input *input = options->inputs; input < options->inputs + options->input_count; input++) {
        const st_type_def *type = st_schema_find(st_snapshot_view(search->base)->schema, input->type);
        if (!type || pf_number_map_find(seen, type->table) != PF_NO_POSITION)
            continue;
        PF_TRY(pf_number_map_add(seen, type->table, 0, err));
        PF_TRY(search_table(search, type->table, scoped, err));
    }
    return SLUICE_OK;
}

sluice_status load_scoped_find(const co_load_options *options, st_snapshot *base, load_scoped *scoped,
                               sluice_error *err)
{
    scope_search search = {options, .base = base};
    pf_number_map seen = {0};

    load_scoped_free(scoped);
    if (!options->scopes)
        return SLUICE_OK;
    PF_ASSERT(options->mode == CO_LOAD_SYNC || options->mode == CO_LOAD_OVERWRITE);
    PF_TRY(PF_NEW(search.sources, options->scope_count, err));
    const sluice_status status = search_tables(&search, &seen, scoped, err);
    for (uint32_t i = 0; i < options->scope_count; i++)
        st_source_close(search.sources[i]);
    free(search.sources);
    free(search.relevant.items);
    pf_number_map_free(&search.decided);
    pf_number_map_free(&seen);
    pf_buffer_free(&search.labels);
    return status;
}

void load_scoped_free(load_scoped *scoped)
{
    for (size_t i = 0; i < scoped->count; i++)
        st_row_set_free(scoped->items[i].places);
    PF_ARRAY_FREE(scoped);
}

const st_row_set *load_scoped_rows(const load_scoped *scoped, uint64_t table)
{
    for (size_t i = 0; i < scoped->count; i++)
        if (scoped->items[i].table == table)
            return scoped->items[i].places;
    return NULL;
}

/* ---- the plan ---- */

sluice_status load_scoped_declare(const co_load_options *options, const load_scoped *scoped, co_write *write,
                                  sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(write->base)->schema;

    if (scoped->count > 0 && options->mode == CO_LOAD_OVERWRITE)
        return pf_fail(err, SLUICE_WRITE_CONFLICT, "another commit changed a type that this load overwrites");
    for (uint32_t i = 0; i < write->delta.edit_count; i++)
        if (write->delta.edits[i].edit.replace && load_scoped_rows(scoped, write->delta.edits[i].edit.table)) {
            (void)pf_fail(err, SLUICE_USAGE, "a sync of some labels of a shared type cannot change a property's type");
            pf_hint(err, "change it with `schema apply` first");
            return SLUICE_USAGE;
        }
    for (uint32_t i = 0; (options->overwrites || scoped->count > 0) && i < options->input_count; i++) {
        const st_type_def *type = st_schema_find(schema, options->inputs[i].type);
        if (type && (options->overwrites || load_scoped_rows(scoped, type->table)))
            PF_TRY(ad_commit_read_table(write, CO_READ_WHOLE_TABLE, type->table, err));
    }
    return SLUICE_OK;
}

sluice_status load_scoped_put(const load_scoped *scoped, pf_buffer *bytes, sluice_error *err)
{
    PF_TRY(co_put(bytes, &scoped->count, sizeof scoped->count, err));
    for (const load_scoped_table *each = scoped->items; each < scoped->items + scoped->count; each++) {
        PF_TRY(co_put(bytes, &each->table, sizeof each->table, err));
        PF_TRY(co_put_rows(bytes, each->places, err));
    }
    return SLUICE_OK;
}

sluice_status load_scoped_take(co_result *bytes, load_scoped *scoped, sluice_error *err)
{
    size_t count = 0;

    load_scoped_free(scoped);
    co_take_copy(bytes, &count, sizeof count);
    while (scoped->count < count) {
        PF_TRY(PF_ARRAY_PUSH(scoped, err, (load_scoped_table){0}));
        load_scoped_table *taken = &scoped->items[scoped->count - 1];
        co_take_copy(bytes, &taken->table, sizeof taken->table);
        PF_TRY(st_row_set_new(&taken->places, err));
        PF_TRY(co_take_rows(bytes, taken->places, err));
    }
    return SLUICE_OK;
}

/* ---- overwrites ---- */

void co_load_overwrite_by_sync(co_load_options *options)
{
    options->overwrites = true;
    options->mode = CO_LOAD_SYNC;
}

sluice_status co_load_limit_overwrite(co_load_options *options, st_snapshot *base, sluice_error *err)
{
    load_scoped scoped = {0};

    if (options->mode != CO_LOAD_OVERWRITE)
        return SLUICE_OK;
    const sluice_status status = load_scoped_find(options, base, &scoped, err);
    const bool is_limited = scoped.count > 0;
    load_scoped_free(&scoped);
    if (status != SLUICE_OK || !is_limited)
        return status;
    if (options->skip_bad_rows) {
        (void)pf_fail(err, SLUICE_USAGE,
                      "--mode overwrite takes no --on-error skip for a label that shares a type with others");
        pf_hint(err, "remove the bad rows, which --mode upsert --dry-run --on-error skip lists");
        return SLUICE_USAGE;
    }
    co_load_overwrite_by_sync(options);
    return SLUICE_OK;
}
