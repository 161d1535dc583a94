/*
 * The records of a wide load (load_wide.h), parsed and checked by the code that stages rows.
 *
 * An input has the rows of one file for one type, often just one. So all inputs share a lexer, and those of a type their columns.
 */
#include "adapters/load/load_sync.h"
#include "adapters/load/load_wide.h"
#include "platform/number_map.h"
#include "store/arrow/bits.h"
#include "store/schema/labels.h"
#include <stdio.h>

typedef struct parser {
    load_spec *spec;
    load_wide *wide;
    wk_input input;
    wk_columns columns;
    wk_rows *rows;       /* of columns.type */
    pf_number_map files; /* the spec's inputs, by the address of their path */
    size_t file;         /* that is being read */
    wk_fault fault;
    pf_buffer text;
} parser;

/* ---- rows ---- */

static sluice_status find_file(parser *p, const co_load_input *given, sluice_error *err)
{
    load_spec *spec = p->spec;

    if ((p->file = pf_number_map_find(&p->files, (uintptr_t)given->path)) != PF_NO_POSITION)
        return SLUICE_OK;
    p->file = spec->input_count;
    PF_TRY(pf_number_map_add(&p->files, (uintptr_t)given->path, p->file, err));
    PF_TRY(PF_ARRAY_PUSH(&p->wide->outcomes, err, (load_outcome){0}));
    const load_input file = {given->type, given->path, *given->dialect, .format = WK_FORMAT_CSV};
    return PF_APPEND(spec->inputs, spec->input_count, err, file);
}

/* A short line can make a large row, through nulls and defaults. */
static bool has_memory(const parser *p)
{
    const load_wide *wide = p->wide;
    return wide->arena.bytes + wide->rejects.length + wk_rows_bytes(p->rows) <= wide->memory;
}

static sluice_status take_record(parser *p, wk_record *record, sluice_error *err)
{
    const co_load_options *options = p->spec->options;
    load_outcome *outcome = &p->wide->outcomes.items[p->file];

    p->text.length = 0;
    if (options->rejects_path) /* first, since resolving quotes moves bytes */
        PF_TRY(p->input.format->show(record, &p->text, err));
    PF_TRY(wk_rows_add(p->rows, record, &p->fault, err));
    outcome->rows += !p->fault.present;
    p->wide->fits = has_memory(p);
    if (!p->fault.present)
        return SLUICE_OK;
    p->wide->fits &= options->skip_bad_rows && ++p->wide->rejected <= options->max_errors;
    p->fault.argument = (uint32_t)p->file;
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

static sluice_status take_input(parser *p, const co_load_input *given, sluice_error *err)
{
    const wk_format_ops *format = p->input.format;
    const wk_chunk_view view = {&p->input, &p->columns, .place = &(wk_chunk){.first_line = 1},
                                .piece = (size_t)given->source->size + 1, .record_max = WK_RECORD_MAX};
    const bool mapped = p->columns.mapping.targets && has_same_headings(&p->input.remap, &given->remap);
    void *reader = NULL;
    sluice_status status = SLUICE_OK;

    PF_ASSERT(given->remap.extracted);
    PF_TRY(find_file(p, given, err));
    p->wide->text_bytes += given->source->size;
    p->input.dialect = given->dialect;
    p->input.source = *given->source;
    p->input.remap = given->remap;
    if (!mapped) {
        wk_mapping_free(&p->columns.mapping);
        PF_TRY(format->map(&p->input, &p->input, &p->columns, &p->fault, err));
        if (!(p->wide->fits = !p->fault.present))
            return SLUICE_OK;
    }
    wk_rows_read(p->rows, &p->input, &p->columns);
    PF_TRY(format->open(&view, &reader, err));
    for (wk_record *record = NULL; status == SLUICE_OK && p->wide->fits; status = take_record(p, record, err))
        if ((status = format->next(reader, &record, err)) != SLUICE_OK || !record)
            break;
    format->close(reader);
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

static sluice_status add_record(parser *p, const st_column *columns, uint64_t row, sluice_error *err)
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

/* Of the rows with one key, an upsert or a delete takes only the last, whereas records would add up. */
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

/* Takes all inputs of the type of *next. */
static sluice_status take_type(parser *p, const co_load_input **next, sluice_error *err)
{
    const co_load_options *options = p->spec->options;
    const char *name = (*next)->type;
    load_wide *wide = p->wide;

    p->columns.type = st_schema_find(p->columns.schema, name);
    if (!(wide->fits = takes_records(options, p->columns.schema, p->columns.type)))
        return SLUICE_OK;
    if (options->cancelled && options->cancelled(options->progress_context))
        return pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled");
    PF_TRY(wk_rows_make(&p->input, &p->columns, &p->rows, err));
    while (wide->fits && *next < options->inputs + options->input_count && (*next)->type == name)
        PF_TRY(take_input(p, (*next)++, err));
    const st_column *columns = wk_rows_columns(p->rows, &(uint32_t){0});
    const uint64_t rows = wk_rows_length(p->rows);
    const size_t first = wide->records.count;
    /* Staging attaches a small table too, without adjacency or compression. */
    wide->fits &= wk_rows_bytes(p->rows) <= ST_ATTACHED_EDIT_MAX || !(options->index || options->compress);
    for (uint64_t row = 0; wide->fits && row < rows; row++)
        PF_TRY(add_record(p, columns, row, err));
    if (wide->fits && options->mode != CO_LOAD_INSERT && rows > 1)
        PF_TRY(drop_superseded(wide, rows, err));
    wide->fits &= options->mode != CO_LOAD_SYNC || wide->records.count - first == rows;
    return PF_ARRAY_PUSH(&wide->types, err,
                         (load_wide_type){name, p->columns.type->table, first, wide->records.count, false});
}

static void prepare_sync(const parser *p)
{
    const co_load_options *options = p->spec->options;
    load_wide *wide = p->wide;
    load_wide_type *type = wide->types.items;

    for (const co_load_input *input = options->inputs; input < options->inputs + options->input_count; input++) {
        type += type->name != input->type;
        type->has_empty_file |= wide->outcomes.items[pf_number_map_find(&p->files, (uintptr_t)input->path)].rows == 0;
    }
}

sluice_status load_wide_parse(load_spec *spec, load_wide *wide, sluice_error *err)
{
    const co_load_options *options = spec->options;
    const co_load_input *next = options->inputs;
    parser p = {spec, wide, .input = {.dialect = next->dialect, .remap = next->remap}};
    sluice_status status = SLUICE_OK;

    wk_input_prepare(&p.input, WK_FORMAT_CSV);
    while (status == SLUICE_OK && wide->fits && next < options->inputs + options->input_count) {
        p.rows = NULL;
        p.columns = (wk_columns){options->evolved ? options->evolved : options->evolved_from,
                                 .partial = spec->mode->partial, .lists_absent = spec->mode->lists_absent};
        status = take_type(&p, &next, err);
        wk_rows_free(p.rows);
        wk_mapping_free(&p.columns.mapping);
    }
    if (status == SLUICE_OK && wide->fits && options->mode == CO_LOAD_SYNC)
        prepare_sync(&p);
    pf_buffer_free(&p.text);
    pf_number_map_free(&p.files);
    return status;
}
