/*
 * The records of a wide load (load_wide.h). Its bound rows are converted and checked by the code that stages rows.
 *
 * A route often has just one row, so those of a type share their columns.
 */
#include "adapters/load/load_wide.h"
#include "adapters/load/sync/load_sync.h"
#include "platform/number_map.h"
#include "store/arrow/bits.h"
#include "store/schema/labels.h"
#include <stdio.h>

typedef struct sink {
    const load_spec *spec;
    load_wide *wide;
    wk_input input;
    wk_columns columns;
    wk_rows *rows;  /* of columns.type */
    uint32_t route; /* that is being read */
    wk_fault fault;
    pf_buffer text;
} sink;

/* ---- rows ---- */

/* A short line can make a large row, through nulls and defaults. */
static bool has_memory(const sink *p)
{
    const load_wide *wide = p->wide;
    return wide->arena.bytes + wide->rejects.length + wk_rows_bytes(p->rows) <= wide->memory;
}

static sluice_status take_record(sink *p, wk_record *record, sluice_error *err)
{
    const co_load_options *options = p->spec->options;
    load_outcome *outcome = &p->wide->outcomes.items[p->route];

    p->text.length = 0;
    if (options->rejects_path)
        PF_TRY(p->input.format->show(record, &p->text, err));
    PF_TRY(wk_rows_add(p->rows, record, &p->fault, err));
    outcome->rows += !p->fault.present;
    p->wide->fits = has_memory(p);
    if (!p->fault.present)
        return SLUICE_OK;
    p->wide->fits &= options->skip_bad_rows && ++p->wide->rejected <= options->max_errors;
    p->fault.argument = p->route;
    p->fault.line = record->line;
    if (outcome->rejected++ == 0) {
        outcome->line = record->line;
        (void)snprintf(outcome->text, sizeof outcome->text, "%s", p->fault.text);
    }
    PF_TRY(load_reject_put(p->spec, &p->fault, &p->text, &p->wide->rejects, err));
    p->fault = (wk_fault){0};
    return SLUICE_OK;
}

static bool has_same_headings(const wk_remap *a, const wk_remap *b)
{
    bool same = a->count == b->count && a->partitions == b->partitions;

    for (uint32_t i = 0; same && i < a->count; i++)
        same = a->headings[i].text == b->headings[i].text || strcmp(a->headings[i].text, b->headings[i].text) == 0;
    return same;
}

static sluice_status take_chunk(sink *p, const wk_chunk *chunk, sluice_error *err)
{
    const wk_format_ops *format = p->input.format;
    void *reader = NULL;
    sluice_status status = SLUICE_OK;

    PF_TRY(format->open(&(wk_chunk_view){&p->input, &p->columns, .place = chunk}, &reader, err));
    for (wk_record *record = NULL; status == SLUICE_OK && p->wide->fits; status = take_record(p, record, err))
        if ((status = format->next(reader, &record, err)) != SLUICE_OK || !record)
            break;
    format->close(reader);
    return status;
}

static sluice_status take_route(sink *p, sluice_error *err)
{
    const co_load_input *given = &p->spec->options->inputs[p->route];
    const load_route *route = given->route;
    const bool mapped = p->columns.mapping.targets && has_same_headings(&p->input.remap, &given->remap);
    void *state = route->state;

    p->wide->input_bytes += route->bytes;
    p->input.dialect = given->dialect;
    p->input.remap = given->remap;
    p->input.state = &state;
    if (!mapped) {
        wk_mapping_free(&p->columns.mapping);
        PF_TRY(route->format->map(&p->input, &p->input, &p->columns, &p->fault, err));
        p->wide->fits = !p->fault.present;
    }
    wk_rows_read(p->rows, &p->input, &p->columns);
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; status == SLUICE_OK && p->wide->fits && i < route->chunk_count; i++)
        status = take_chunk(p, &route->chunks[i], err);
    p->input.state = NULL;
    return status;
}

/* ---- records ---- */

static sluice_status copy_value(pf_arena *arena, const st_column *column, uint64_t row, st_datum *ret_value,
                                sluice_error *err)
{
    *ret_value = (st_datum){0};
    if (st_column_is_null(column, row))
        return SLUICE_OK;
    *ret_value = st_column_datum(column, row);
    if (!(ret_value->bytes = pf_arena_copy(arena, ret_value->bytes, ret_value->length)))
        return pf_fail_memory(err);
    return SLUICE_OK;
}

enum { IDENTITY = 3 }; /* datums at mut_typed.key: the key, and the endpoints of an edge */

sluice_status load_wide_copy_row(pf_arena *arena, const st_type_def *type, const st_column *columns, uint64_t row,
                                 const uint8_t *absent, mut_typed *record, sluice_error *err)
{
    const uint32_t ends = type->edge ? 2 : 0;
    st_datum *key;
    mut_cell *cells;

    PF_TRY(PF_ARENA_NEW(arena, key, IDENTITY, err));
    PF_TRY(PF_ARENA_NEW(arena, cells, type->property_count, err));
    *record = (mut_typed){record->op, record->type, record->detach, key, {key + 1, key + 2}, .set = cells};
    for (uint32_t i = 0; i <= ends; i++)
        PF_TRY(copy_value(arena, &columns[i ? i - 1 : ends + type->key[0]], row, &key[i], err));
    for (uint32_t i = 0, rest = type->property_count - 1; record->op != MUT_DELETE && i < type->property_count; i++) {
        if (i == type->key[0])
            continue;
        mut_cell *cell = &cells[absent && st_bit(absent, ends + i) ? --rest : record->set_count++];
        cell->property = i;
        PF_TRY(copy_value(arena, &columns[ends + i], row, &cell->value, err));
    }
    return SLUICE_OK;
}

static sluice_status add_record(sink *p, const st_column *columns, uint64_t row, sluice_error *err)
{
    const co_load_mode mode = p->spec->options->mode;
    const st_type_def *type = p->columns.type;
    const size_t stride = wk_rows_absent_stride((type->edge ? 2 : 0) + type->property_count);
    mut_typed record = {.op = mode == CO_LOAD_INSERT   ? MUT_INSERT
                              : mode == CO_LOAD_DELETE ? MUT_DELETE
                                                       : MUT_UPSERT,
                        .type = (uint32_t)(type - p->columns.schema->types)};

    PF_TRY(load_wide_copy_row(&p->wide->arena, type, columns, row,
                              record.op == MUT_UPSERT ? wk_rows_absent(p->rows) + row * stride : NULL, &record, err));
    p->wide->fits &= record.key->bytes && has_memory(p);
    return PF_ARRAY_PUSH(&p->wide->records, err, record);
}

static int compare_identities(const mut_typed *a, const mut_typed *b)
{
    int order = 0;

    for (const st_datum *x = a->key, *y = b->key; order == 0 && x < a->key + IDENTITY && x->bytes; x++, y++)
        order = x->length == y->length ? memcmp(x->bytes, y->bytes, x->length) : x->length < y->length ? -1 : 1;
    return order;
}

static int by_identity(const void *a, const void *b)
{
    const mut_typed *left = *(mut_typed *const *)a, *right = *(mut_typed *const *)b;
    const int order = compare_identities(left, right);
    return order ? order : (left > right) - (left < right);
}

/* A delete takes one of the rows with a key. In other modes, staging folds or refuses them. */
static sluice_status drop_superseded(load_wide *wide, size_t count, sluice_error *err)
{
    mut_typed *records = wide->records.items + (wide->records.count -= count), **sorted;

    PF_TRY(PF_ARENA_NEW(&wide->arena, sorted, count, err));
    for (size_t i = 0; i < count; i++)
        sorted[i] = &records[i];
    pf_items_sort(sorted, count, sizeof(mut_typed *), by_identity);
    for (size_t i = 1; i < count; i++)
        if (compare_identities(sorted[i - 1], sorted[i]) == 0)
            sorted[i - 1]->key = NULL;
    for (size_t i = 0; i < count; i++)
        if (records[i].key)
            wide->records.items[wide->records.count++] = records[i];
    return SLUICE_OK;
}

/* ---- types ---- */

/* Do records mean for this type what rows do? An upsert skips rows that swap unique values. */
static bool takes_records(const co_load_options *options, const st_schema *schema, const st_type_def *type)
{
    if (type->key_count != 1 ||
        (type->edge && (schema->types[type->from].key_count != 1 || schema->types[type->to].key_count != 1)))
        return false;
    if (options->mode == CO_LOAD_UPSERT || options->mode == CO_LOAD_SYNC)
        return st_has_generated_key(type) && !(options->skip_bad_rows && type->unique_count);
    return options->mode == CO_LOAD_INSERT || type->edge;
}

/* Takes all routes of the type of the current one. */
static sluice_status take_type(sink *p, sluice_error *err)
{
    const co_load_options *options = p->spec->options;
    const uint32_t input = p->route;
    const char *name = options->inputs[input].type;
    load_wide *wide = p->wide;

    p->columns.type = st_schema_find(p->columns.schema, name);
    if (!(wide->fits = takes_records(options, p->columns.schema, p->columns.type)))
        return SLUICE_OK;
    PF_TRY(wk_rows_make(&p->input, &p->columns, &p->rows, err));
    for (; wide->fits && p->route < options->input_count && options->inputs[p->route].type == name; p->route++)
        PF_TRY(take_route(p, err));
    const st_column *columns = wk_rows_columns(p->rows, &(uint32_t){0});
    const uint64_t rows = wk_rows_length(p->rows);
    const size_t first = wide->records.count;
    /* Staging attaches a small table too, without adjacency or compression. */
    wide->fits &= wk_rows_bytes(p->rows) <= ST_ATTACHED_EDIT_MAX ||
                  !(options->index || options->compression != ST_COMPRESSION_UNSET);
    for (uint64_t row = 0; wide->fits && row < rows; row++)
        PF_TRY(add_record(p, columns, row, err));
    if (wide->fits && options->mode != CO_LOAD_INSERT && rows > 1)
        PF_TRY(drop_superseded(wide, rows, err));
    wide->fits &= options->mode == CO_LOAD_DELETE || wide->records.count - first == rows;
    return PF_ARRAY_PUSH(&wide->types, err,
                         (load_wide_type){name, p->columns.type->table, input, first, wide->records.count, false});
}

/* The routes of one file share the address of its path. */
static sluice_status mark_empty_files(const co_load_options *options, load_wide *wide, sluice_error *err)
{
    load_wide_type *type = wide->types.items;
    pf_number_map filled = {0};
    sluice_status status = SLUICE_OK;

    for (uint32_t i = 0; status == SLUICE_OK && i < options->input_count; i++)
        if (wide->outcomes.items[i].rows > 0)
            status = pf_number_map_add(&filled, (uintptr_t)options->inputs[i].path, i, err);
    for (const co_load_input *input = options->inputs; input < options->inputs + options->input_count; input++) {
        type += type->name != input->type;
        type->has_empty_file |= pf_number_map_find(&filled, (uintptr_t)input->path) == PF_NO_POSITION;
    }
    pf_number_map_free(&filled);
    return status;
}

sluice_status load_wide_read(const load_spec *spec, const st_schema *schema, load_wide *wide, sluice_error *err)
{
    const co_load_options *options = spec->options;
    sink p = {spec, .wide = wide};
    sluice_status status = SLUICE_OK;

    p.input.format = options->inputs->route->format;
    p.input.dialect = options->inputs->dialect;
    while (wide->outcomes.count < options->input_count)
        PF_TRY(PF_ARRAY_PUSH(&wide->outcomes, err, (load_outcome){0}));
    while (status == SLUICE_OK && wide->fits && p.route < options->input_count) {
        p.rows = NULL;
        p.columns = (wk_columns){schema, .partial = spec->mode->partial, .lists_absent = spec->mode->lists_absent};
        status = take_type(&p, err);
        wk_rows_free(p.rows);
        wk_mapping_free(&p.columns.mapping);
    }
    if (status == SLUICE_OK && wide->fits && options->mode == CO_LOAD_SYNC)
        status = mark_empty_files(options, wide, err);
    pf_buffer_free(&p.text);
    return status;
}
