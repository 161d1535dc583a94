/*
 * The blocks of a stream as a format of the loader (worker/ingest/format.h, triples.h).
 *
 * The source of a stream is its blocks, one after the other, and a block belongs to the chunk in which it starts. The fields
 * of a node are its key and then those that plan.c has chosen. Those of an edge are `from`, `to` and perhaps `_label`.
 */
#include "ops/input/rdf/triples.h"
#include "store/arrow/bits.h"
#include "store/arrow/list.h"
#include "store/schema/extra.h"
#include "store/schema/grow.h"
#include "worker/ingest/rows_build.h"
#include <inttypes.h>
#include <stdio.h>

#define BLANK_KEY_BYTES (ST_KEY_BYTES_MAX + 32)

typedef struct span { /* of a node's values */
    uint32_t first, count;
    unsigned shape;
} span;

typedef struct reader {
    wk_record record; /* first */
    const rdf_stream *stream;
    const rdf_block *block; /* that is being read, or else the next one */
    uint32_t left;          /* of its records */
    uint64_t next, end;     /* numbers of records */
    rdf_area bytes;
    const uint8_t *at;
    /* Of the current record: */
    st_datum keys[2];
    uint32_t term;
    st_datum problem, line; /* of a bad line; else null */
    PF_ARRAY(rdf_value) values;
    span *spans; /* per field; empty: the node has no such value */
    PF_ARRAY(const char *) labels;
    pf_buffer packed, extra, text;
    char blank_keys[2][BLANK_KEY_BYTES];
} reader;

/* ---- chunks ---- */

static int by_end(const void *offset, const void *item)
{
    const rdf_block *block = item;
    return *(const uint64_t *)offset < block->start + block->extent.length ? -1 : 1;
}

static sluice_status read_source(void *context, uint64_t offset, void *bytes, size_t length, size_t *ret_got,
                                 sluice_error *err)
{
    const rdf_stream *stream = context;

    *ret_got = 0;
    for (size_t i = PF_ARRAY_LOWER_BOUND(&stream->blocks, &offset, by_end);
         i < stream->blocks.count && *ret_got < length; i++) {
        const rdf_block *block = &stream->blocks.items[i];
        const uint64_t skipped = offset + *ret_got - block->start, rest = block->extent.length - skipped;
        const rdf_extent part = {block->extent.offset + skipped, rest < length - *ret_got ? rest : length - *ret_got};
        PF_TRY(rdf_read(stream->import, RDF_ROWS, part, (char *)bytes + *ret_got, err));
        *ret_got += (size_t)part.length;
    }
    return SLUICE_OK;
}

static void scan_chunk(const wk_input *input, const uint8_t *bytes, size_t length, size_t offset, size_t piece,
                       int next, wk_boundaries *ret_boundaries)
{
    (void)input;
    (void)offset;
    (void)piece;
    (void)next;
    *ret_boundaries = (wk_boundaries){.bytes = length};
    wk_boundaries_digest(ret_boundaries, bytes, length);
}

/* The `first` of a chunk is the number of a block. */
static sluice_status join_chunks(const wk_input *input, const wk_boundaries *boundaries, uint32_t count,
                                 wk_chunk *ret_chunks, wk_shape *ret_shape, sluice_error *err)
{
    const rdf_stream *stream = *input->state;
    uint64_t end = 0, records = 0;
    size_t block = 0;

    (void)err;
    for (wk_chunk *chunk = ret_chunks; chunk < ret_chunks + count; records += chunk++->records) {
        *chunk = (wk_chunk){.first = block, .first_record = records, .first_line = 1};
        end += boundaries[chunk - ret_chunks].bytes;
        while (block < stream->blocks.count && stream->blocks.items[block].start < end)
            chunk->records += stream->blocks.items[block++].records;
        chunk->first = chunk->records ? chunk->first : WK_NOWHERE;
    }
    *ret_shape = (wk_shape){.records = records};
    return SLUICE_OK;
}

static bool has_nodes(const rdf_stream *stream)
{
    return stream == stream->import->streams.items;
}

static sluice_status map_columns(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                                 sluice_error *err)
{
    (void)owner;
    PF_TRY(wk_mapping_make(columns->schema, columns->type, input->remap.headings, input->remap.count, NULL,
                           wk_columns_allow(columns) & ~WK_MAP_UNKNOWN, &columns->mapping, ret_fault, err));
    columns->mapping.sparse = has_nodes(*input->state);
    return SLUICE_OK;
}

/* ---- records ---- */

static void close_reader(void *context)
{
    reader *r = context;

    if (!r)
        return;
    rdf_area_free(&r->bytes);
    pf_buffer_free(&r->packed);
    pf_buffer_free(&r->extra);
    pf_buffer_free(&r->text);
    free(r->values.items);
    free(r->labels.items);
    free(r->spans);
    free(r);
}

static sluice_status open_reader(const wk_chunk_view *view, void **ret_reader, sluice_error *err)
{
    const uint32_t fields = view->input->remap.count;
    reader *r;

    PF_TRY(PF_NEW(r, 1, err));
    r->stream = *view->input->state;
    r->block = view->place->records ? &r->stream->blocks.items[view->place->first] : NULL;
    r->next = view->place->first_record;
    r->end = r->next + view->place->records;
    r->record = (wk_record){.kept = fields, .count = fields, .mapping = &view->columns->mapping};
    const sluice_status status = PF_NEW(r->spans, fields, err);
    if (status == SLUICE_OK)
        *ret_reader = r;
    else
        close_reader(r);
    return status;
}

/* A blank node's is "_:LABEL.SCOPE". */
static inline st_datum spell_key(reader *r, st_datum key, unsigned end)
{
    if (!rdf_is_blank(key))
        return key;
    const int length =
        snprintf(r->blank_keys[end], BLANK_KEY_BYTES, "_:%.*s.%016" PRIx64, (int)(key.length - RDF_BLANK_HEAD),
                 (const char *)key.bytes + RDF_BLANK_HEAD, r->stream->import->files[rdf_file_of_blank(key)].scope);
    return (st_datum){r->blank_keys[end], (size_t)length};
}

static sluice_status take_node(reader *r, sluice_error *err)
{
    r->keys[0] = spell_key(r, rdf_take_bytes(&r->at), 0);
    const size_t count = (size_t)st_varint_take(&r->at);
    r->values.count = 0;
    PF_TRY(PF_ARRAY_RESERVE(&r->values, count, err));
    for (; r->values.count < count; r->values.count++)
        r->values.items[r->values.count] = rdf_take_value(&r->at);
    return SLUICE_OK;
}

static void take_edge(reader *r)
{
    const st_datum subject = rdf_take_bytes(&r->at);

    if (subject.length > 0)
        r->keys[0] = spell_key(r, subject, 0);
    r->term = (uint32_t)st_varint_take(&r->at);
    r->keys[1] = spell_key(r, rdf_take_bytes(&r->at), 1);
}

static sluice_status next_record(void *context, wk_record **ret_record, sluice_error *err)
{
    reader *r = context;

    *ret_record = NULL;
    if (r->next == r->end)
        return SLUICE_OK;
    if (r->left == 0) {
        PF_TRY(rdf_area_reserve(&r->bytes, r->block->extent.length, err));
        PF_TRY(rdf_read(r->stream->import, RDF_ROWS, r->block->extent, r->bytes.bytes, err));
        r->at = r->bytes.bytes;
        r->left = r->block->records;
    }
    const uint8_t *start = r->at;
    r->record.number = r->next++;
    r->record.line = r->block->base + st_varint_take(&r->at);
    r->problem.bytes = NULL;
    if (r->block->has_bad_lines) {
        r->problem = rdf_take_bytes(&r->at);
        r->line = rdf_take_bytes(&r->at);
    } else if (has_nodes(r->stream)) {
        PF_TRY(take_node(r, err));
    } else {
        take_edge(r);
    }
    r->record.length = (size_t)(r->at - start) + r->keys[0].length;
    r->block += --r->left == 0;
    *ret_record = &r->record;
    return SLUICE_OK;
}

static void find_place(const void *context, uint64_t *ret_number, uint64_t *ret_line)
{
    const reader *r = context;

    *ret_number = r->next;
    *ret_line = r->record.line;
}

/* ---- values ---- */

static inline const rdf_term *term_of(const reader *r, uint32_t term)
{
    return &r->stream->import->terms.items[term];
}

static inline sluice_status add_datum(wk_rows *rows, const reader *r, uint32_t field, st_datum value, wk_fault *fault,
                                      sluice_error *err)
{
    const wk_target *target = &r->record.mapping->targets[fault->column = field];
    const wk_quick *quick = &rows->quick[target->column];

    if (quick->builder)
        return st_append_datum(quick->builder, value, err);
    const wk_slot slot = wk_rows_slot(rows, target);
    return wk_rows_datum(rows, target, &slot, value, fault, err);
}

static sluice_status add_absent(wk_rows *rows, const reader *r, uint32_t field, wk_fault *fault, sluice_error *err)
{
    const wk_target *target = &r->record.mapping->targets[fault->column = field];

    if (rows->columns->partial && !rows->columns->type->properties[target->column].default_value.present)
        return st_append_null(rows->builders[target->column], err);
    return wk_rows_nothing(rows, target, true, fault, err);
}

static int by_text(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The classes come first among the values. */
static sluice_status add_labels(wk_rows *rows, reader *r, size_t classes, wk_fault *fault, sluice_error *err)
{
    const st_type_def *type = rows->columns->type;
    const uint32_t field = r->stream->import->label_field;

    r->labels.count = r->packed.length = 0;
    for (const rdf_value *value = r->values.items; value < r->values.items + classes; value++) {
        const char *label = value->datum.length > 0 ? value->datum.bytes : term_of(r, value->term)->name;
        PF_TRY(PF_ARRAY_PUSH(&r->labels, err, label));
    }
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_TRY(PF_ARRAY_PUSH(&r->labels, err, st_type_label(type, i)));
    PF_ARRAY_SORT(&r->labels, by_text);
    for (const char **label = r->labels.items; label < r->labels.items + r->labels.count; label++)
        if (label == r->labels.items || strcmp(label[-1], *label) != 0)
            PF_TRY(st_items_put(ST_LIST_OF(ST_STRING), (st_datum){*label, strlen(*label)}, &r->packed, err));
    r->spans[field].count = (uint32_t)classes;
    return add_datum(rows, r, field, (st_datum){r->packed.data, r->packed.length}, fault, err);
}

static sluice_status add_list(wk_rows *rows, reader *r, uint32_t field, wk_fault *fault, sluice_error *err)
{
    const span values = r->spans[field];
    const st_type type = rdf_shape_type(values.shape);

    r->packed.length = 0;
    for (uint32_t i = 0; i < values.count; i++)
        PF_TRY(st_items_put(type, r->values.items[values.first + i].datum, &r->packed, err));
    return add_datum(rows, r, field, (st_datum){r->packed.data, r->packed.length}, fault, err);
}

/* Into r->text, as an input of text would have them. */
static sluice_status spell_values(reader *r, span values, bool as_json, sluice_error *err)
{
    const rdf_value *first = &r->values.items[values.first];
    st_json json;

    r->text.length = 0;
    PF_TRY(pf_buffer_reserve(&r->text, 1, err));
    if (values.count == 1 && !as_json)
        return first->kind >= RDF_STRING ? pf_buffer_append(&r->text, first->datum.bytes, first->datum.length, err)
                                         : st_datum_text(rdf_shape_type(values.shape), first->datum, &r->text, err);
    st_json_begin(&json, &r->text);
    rdf_put_json(&json, first, values.count, false);
    return st_json_end(&json, false, err);
}

/* Any value has a text, so a column of strings would erase every datatype. */
static bool may_convert(const st_property *property, span values)
{
    if (st_property_is_inferred(property) || property->type == ST_STRING || property->type == ST_LIST_OF(ST_STRING))
        return false;
    return property->type == ST_JSON || st_type_has_items(property->type) == (values.count > 1);
}

/* A value of another type spills, unless the column converts it or has a rule, which would not see it in `_extra`. */
static sluice_status add_to_column(wk_rows *rows, reader *r, uint32_t field, bool *ret_spills, wk_fault *fault,
                                   sluice_error *err)
{
    const wk_target *target = &r->record.mapping->targets[fault->column = field];
    const st_property *property = &rows->columns->type->properties[target->column];
    const span values = r->spans[field];

    *ret_spills = false;
    if (values.shape < RDF_OTHER_VALUE && rdf_shape_type(values.shape) == property->type)
        return values.count > 1 ? add_list(rows, r, field, fault, err)
                                : add_datum(rows, r, field, r->values.items[values.first].datum, fault, err);
    const bool has_rule = st_property_has_rule(rows->columns->type, target->column);
    const bool is_json = property->type == ST_JSON;
    if (has_rule && values.count > 1 && !is_json && !st_type_has_items(property->type)) {
        wk_rows_refuse(fault, SLUICE_CONSTRAINT_TYPE, target->name, "the resource has several values of it");
        return SLUICE_OK;
    }
    if (has_rule || may_convert(property, values)) {
        PF_TRY(spell_values(r, values, is_json, err));
        const char *text = (const char *)r->text.data;
        if (has_rule || st_datum_parse(property->type, (st_text_style){0}, text, r->text.length, &rows->room,
                                       &(st_datum){0}, NULL) == SLUICE_OK)
            return wk_rows_text(rows, target, text, r->text.length, fault, err);
    }
    *ret_spills = true;
    return wk_rows_nothing(rows, target, false, fault, err);
}

/* Leaves those without a fitting column in r->extra. */
static sluice_status add_properties(wk_rows *rows, reader *r, size_t first, wk_fault *fault, sluice_error *err)
{
    st_json json;

    r->extra.length = 0;
    st_json_begin(&json, &r->extra);
    for (span values = {.first = (uint32_t)first}; values.first < r->values.count && !fault->present;
         values.first += values.count) {
        const rdf_value *value = &r->values.items[values.first];
        const rdf_term *term = term_of(r, value->term);
        bool spills = true;
        values.count = (uint32_t)rdf_take_shape(value, r->values.count - values.first, &values.shape);
        if (values.count > ST_LIST_ITEMS_MAX) {
            wk_fault_set(fault, SLUICE_RESOURCE_LIMIT, "the resource has more than %u values of %s", ST_LIST_ITEMS_MAX,
                         term->name);
            break;
        }
        if (term->field) {
            r->spans[term->field] = values;
            PF_TRY(add_to_column(rows, r, term->field, &spills, fault, err));
        }
        if (!spills)
            continue;
        if (r->extra.length == 0)
            st_json_object(&json);
        st_json_name(&json, term->name);
        rdf_put_json(&json, value, values.count, true);
    }
    if (json.depth > 0)
        st_json_object_end(&json);
    return st_json_end(&json, false, err);
}

static sluice_status add_node(wk_rows *rows, reader *r, wk_fault *fault, sluice_error *err)
{
    const uint32_t extra = r->stream->import->extra_field;
    size_t classes = 0;

    memset(r->spans, 0, r->record.kept * sizeof *r->spans);
    while (classes < r->values.count && r->values.items[classes].kind == RDF_CLASS)
        classes++;
    if (classes > 0 && !fault->present)
        PF_TRY(add_labels(rows, r, classes, fault, err));
    PF_TRY(add_properties(rows, r, classes, fault, err));
    for (uint32_t field = 1; field < r->record.kept && !fault->present; field++)
        if (r->spans[field].count == 0 && (field != extra || r->extra.length == 0))
            PF_TRY(add_absent(rows, r, field, fault, err));
    if (r->extra.length == 0 || fault->present)
        return SLUICE_OK;
    if (!extra) /* the plan had it for every value that needed it then */
        return pf_fail(err, SLUICE_READ_SET_CHANGED, "another commit has changed the type of a property");
    rows->default_bytes += r->extra.length;
    return wk_rows_text(rows, &r->record.mapping->targets[fault->column = extra], (const char *)r->extra.data,
                        r->extra.length, fault, err);
}

static sluice_status add_record(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    reader *r = (reader *)record;

    if (r->problem.bytes) {
        fault->column = 0;
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "%.*s", (int)r->problem.length, (const char *)r->problem.bytes);
        return SLUICE_OK;
    }
    PF_TRY(add_datum(rows, r, 0, r->keys[0], fault, err));
    if (has_nodes(r->stream))
        return add_node(rows, r, fault, err);
    if (!fault->present)
        PF_TRY(add_datum(rows, r, 1, r->keys[1], fault, err));
    if (fault->present || !r->stream->is_shared)
        return SLUICE_OK;
    const char *label = term_of(r, r->term)->name;
    return add_datum(rows, r, 2, (st_datum){label, strlen(label)}, fault, err);
}

/* `_extra` always counts as absent, so that an upsert merges its members with the stored ones. */
static void mark_absent(const wk_record *record, uint8_t *bits)
{
    const reader *r = (const reader *)record;

    for (uint32_t field = 1; has_nodes(r->stream) && field < record->kept; field++)
        if (r->spans[field].count == 0)
            st_bit_set(bits, record->mapping->targets[field].column);
}

/* ---- messages ---- */

static st_datum spell_property(reader *r, uint32_t field)
{
    for (span values = {0}; values.first < r->values.count; values.first += values.count) {
        const rdf_value *value = &r->values.items[values.first];
        values.count = (uint32_t)rdf_take_shape(value, r->values.count - values.first, &values.shape);
        if (term_of(r, value->term)->field == field && spell_values(r, values, false, NULL) == SLUICE_OK)
            return (st_datum){r->text.data, r->text.length};
    }
    return (st_datum){"", 0};
}

static const char *text_of(const wk_input *input, wk_record *record, uint32_t i, size_t *ret_length)
{
    reader *r = (reader *)record;
    st_datum text;

    (void)input;
    if (r->problem.bytes)
        text = r->line;
    else if (i > 0 && has_nodes(r->stream))
        text = spell_property(r, i);
    else if (i < 2)
        text = r->keys[i];
    else
        text = (st_datum){term_of(r, r->term)->name, strlen(term_of(r, r->term)->name)};
    *ret_length = text.length;
    return text.bytes;
}

static sluice_status show_resource(st_datum key, pf_buffer *buffer, sluice_error *err)
{
    return pf_buffer_append_format(buffer, err, rdf_is_blank(key) ? "%.*s" : "<%.*s>", (int)key.length,
                                   (const char *)key.bytes);
}

/* A bad line as it was written, an edge as a triple, and a node as its subject. */
static sluice_status show_record(wk_record *record, pf_buffer *buffer, sluice_error *err)
{
    const reader *r = (const reader *)record;

    if (r->problem.bytes)
        return pf_buffer_append(buffer, r->line.bytes, r->line.length, err);
    PF_TRY(show_resource(r->keys[0], buffer, err));
    if (has_nodes(r->stream))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(buffer, err, " <%s> ", term_of(r, r->term)->text + 1));
    PF_TRY(show_resource(r->keys[1], buffer, err));
    return pf_buffer_append_text(buffer, " .", err);
}

static const char *locate(const void *state, uint64_t *line)
{
    return rdf_locate(((const rdf_stream *)state)->import, *line, line)->given.path;
}

void rdf_stream_open(rdf_stream *stream)
{
    static const wk_format_ops format = {.scan = scan_chunk,
                                         .join = join_chunks,
                                         .map = map_columns,
                                         .open = open_reader,
                                         .next = next_record,
                                         .place = find_place,
                                         .close = close_reader,
                                         .add = add_record,
                                         .mark_absent = mark_absent,
                                         .text = text_of,
                                         .show = show_record};

    stream->source.context = stream;
    stream->source.read = read_source;
    stream->route = (load_route){.format = &format, .state = stream, .locate = locate};
}
