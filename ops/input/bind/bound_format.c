/*
 * Bound rows as a format of the loader (bound_rows.h). Its fields are the columns of the input, and then the added ones.
 *
 * This is where a row gets its final form: the schema has grown for all offers, and the corrections of pairs.c are known.
 */
#include "ops/input/bind/bound_rows.h"
#include "store/arrow/bits.h"
#include "store/format/mix.h"
#include "store/format/varint.h"
#include "store/labels/element_text.h"
#include "store/rules/rule_check.h"
#include "store/schema/pattern_ids.h"
#include "store/schema/row_properties.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/rows_build.h"

typedef struct bound_field {
    bind_tag tag;
    uint64_t number;      /* an id, an integer, or the bits of a float */
    bind_offered content; /* of the other tags */
} bound_field;

typedef struct bound_reader {
    wk_record record; /* first */
    const bind_route *route;
    uint32_t count; /* of the input's fields */
    bool writes_null_members;
    uint64_t next, end; /* numbers of records */
    const bind_extent *extent;
    pf_file *file;
    uint32_t task; /* of that file */
    pf_buffer bytes;
    size_t at;
    bind_last last;
    /* Of the current record: */
    unsigned flags;
    bound_field *fields;
    st_datum source;
    const uint8_t *claims;
    wk_fault refusal;
    pf_buffer extra, text, twins, values;
} bound_reader;

/* ---- columns ---- */

static const bind_route *route_of(const wk_input *input)
{
    return *input->state;
}

static sluice_status map_columns(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                                 sluice_error *err)
{
    const st_type_def *type = columns->type;
    wk_mapping *mapping = &columns->mapping;

    (void)owner;
    PF_TRY(wk_mapping_make(columns->schema, type, input->remap.headings, input->remap.count, input->remap.partitions,
                           wk_columns_allow(columns), mapping, ret_fault, err));
    mapping->sparse = bind_may_lack_cells(route_of(input)->input);
    return SLUICE_OK;
}

/* ---- reading records ---- */

static void close_reader(void *context)
{
    bound_reader *reader = context;

    if (!reader)
        return;
    if (reader->file)
        (void)pf_close(reader->file, NULL); /* only read */
    pf_buffer_free(&reader->bytes);
    pf_buffer_free(&reader->extra);
    pf_buffer_free(&reader->text);
    pf_buffer_free(&reader->twins);
    pf_buffer_free(&reader->values);
    free(reader->fields);
    free(reader);
}

static sluice_status open_reader(const wk_chunk_view *view, void **ret_reader, sluice_error *err)
{
    const bind_route *route = route_of(view->input);
    const bind_input *input = route->input;
    bound_reader *reader;
    sluice_status status;

    PF_TRY(PF_NEW(reader, 1, err));
    reader->route = route;
    reader->count = (uint32_t)input->fields.count;
    reader->writes_null_members = bind_marks_absent(route->binder) && input->columns[BIND_EXTRA] == IMP_NONE &&
                                  st_type_spills(view->columns->type);
    reader->next = view->place->first_record;
    reader->end = reader->next + view->place->records;
    reader->extent = route->extents + view->place->first;
    reader->record = (wk_record){.kept = view->columns->mapping.field_count, .mapping = &view->columns->mapping};
    reader->record.count = reader->record.kept;
    PF_GOTO(status, failed, PF_NEW(reader->fields, reader->count + BIND_ADDED_FIELDS, err));
    PF_GOTO(status, failed, bind_index_get(route->binder, BIND_CORRECTIONS, err));
    *ret_reader = reader;
    return SLUICE_OK;
failed:
    close_reader(reader);
    return status;
}

static sluice_status open_file(bound_reader *reader, uint32_t task, sluice_error *err)
{
    const bind_state *binder = reader->route->binder;
    const wk_spool *spool = &binder->load->runner.spool;
    char name[WK_SPOOL_NAME], path[WK_SPOOL_PATH];

    if (reader->file && reader->task == task)
        return SLUICE_OK;
    if (reader->file)
        (void)pf_close(reader->file, NULL); /* only read */
    reader->file = NULL;
    reader->task = task;
    bind_file_name(binder->number, (task < binder->node_tasks ? &bind_nodes_phase : &bind_edges_phase)->name, task,
                   name);
    wk_spool_path(spool, name, path);
    return pf_open(spool->volume, path, PF_READ, &reader->file, err);
}

static sluice_status read_extent(bound_reader *reader, sluice_error *err)
{
    const bind_extent *extent = reader->extent++;

    reader->at = reader->bytes.length = 0;
    reader->last = (bind_last){0};
    PF_TRY(open_file(reader, extent->task, err));
    PF_TRY(pf_buffer_reserve(&reader->bytes, extent->length, err));
    PF_TRY(pf_read(reader->file, extent->offset, reader->bytes.data, extent->length, &reader->bytes.length, err));
    return reader->bytes.length == extent->length ? SLUICE_OK : bind_fail_missing_file(err);
}

static inline st_datum take_bytes(const uint8_t **at)
{
    const size_t length = st_varint_take(at);
    const st_datum bytes = {*at, length};

    *at += length;
    return bytes;
}

static inline void take_field(const uint8_t **at, bound_field *field)
{
    bind_offered *content = &field->content;

    switch (field->tag = (bind_tag) * (*at)++) {
    case BIND_TAG_NULL:
    case BIND_TAG_ABSENT:
        break;
    case BIND_TAG_ID:
    case BIND_TAG_INTEGER:
        field->number = st_zigzag_decode(st_varint_take(at));
        break;
    case BIND_TAG_FLOAT:
        memcpy(&field->number, *at, sizeof field->number);
        *at += sizeof field->number;
        break;
    case BIND_TAG_BARE:
    case BIND_TAG_QUOTED:
    case BIND_TAG_PRINTED:
        content->text = take_bytes(at);
        break;
    case BIND_TAG_VALUE:
        content->type = (st_type)st_varint_take(at);
        content->value = take_bytes(at);
        break;
    case BIND_TAG_OFFER:
        content->type = (st_type)st_varint_take(at);
        content->flags = *(*at)++;
        content->value = content->flags & BIND_HAS_VALUE ? take_bytes(at) : (st_datum){0};
        content->text = content->flags & BIND_HAS_TEXT ? take_bytes(at) : (st_datum){0};
        break;
    }
}

/* ---- corrections ---- */

static void refuse_duplicate(bound_reader *reader, uint32_t rule)
{
    const uint8_t *at = reader->claims;
    sluice_error cause = {0};

    PF_ALWAYS(reader->flags & BIND_HAS_CLAIMS);
    for (uint64_t claimed; (claimed = st_varint_take(&at)) != rule + 1; (void)take_bytes(&at))
        PF_ALWAYS(claimed != 0);
    (void)st_fail_duplicate(&reader->route->binder->base->rules[rule], take_bytes(&at), &cause);
    wk_fault_from_error(&reader->refusal, &cause);
    reader->flags |= BIND_REJECTED;
}

static sluice_status correct_twins(bound_reader *reader, const bind_entry *fix, sluice_error *err)
{
    bind_state *binder = reader->route->binder;
    bound_field *field = &reader->fields[reader->count + BIND_ADDED_TWINS];
    st_datum twins = {0};
    st_element row;

    field->tag = BIND_TAG_NULL;
    if (fix->kind == BIND_FIX_NEW_ID || binder->mode != CO_LOAD_OVERWRITE)
        return SLUICE_OK;
    PF_TRY(bind_stored_row(binder, fix, &row, err));
    PF_TRY(st_element_cell(row, st_hidden_column(row.reader->type, ST_PROPERTY_TWINS), &twins, err));
    if (twins.bytes) {
        PF_TRY(bind_set_text(&reader->twins, twins.bytes, twins.length, err));
        *field = (bound_field){BIND_TAG_VALUE, .content = {ST_LIST_OF(ST_INT64), .value = st_bytes_of(&reader->twins)}};
    }
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &binder->row_bytes);
    return SLUICE_OK;
}

/* The value lies in reader->values, which may still move. So its place is in `number` meanwhile. */
static sluice_status copy_value(bound_reader *reader, const st_properties *row, uint32_t i, sluice_error *err)
{
    const bind_field *given = &reader->route->input->fields.items[i];
    const st_named property = st_properties_find(row, given->member ? given->member : given->name);
    bound_field *field = &reader->fields[i];
    const size_t start = reader->values.length;

    if (st_named_in_column(row, &property)) {
        const st_column *column = &row->columns[property.column];
        const st_datum value = st_column_datum(column, row->row);
        *field = (bound_field){BIND_TAG_VALUE, start, {column->type, .flags = 0}};
        PF_TRY(pf_buffer_append(&reader->values, value.bytes, value.length, err));
    } else if (st_named_member(&property)) {
        *field = (bound_field){BIND_TAG_OFFER, start, {ST_JSON, .flags = BIND_HAS_VALUE | BIND_MUST_SPILL}};
        PF_TRY(st_node_write(property.member, ST_JSON_VALUE_DEPTH, &reader->values, err));
    } else {
        field->tag = BIND_TAG_NULL;
    }
    field->content.value.length = reader->values.length - start;
    return SLUICE_OK;
}

static bool repeats_scan(const bound_reader *reader, uint32_t i)
{
    const bind_field *given = &reader->route->input->fields.items[i];
    return given->role == BIND_PROPERTY && given->scanned && !given->parts.typed &&
           reader->fields[i].tag > BIND_TAG_ABSENT;
}

static sluice_status correct_values(bound_reader *reader, const bind_entry *fix, sluice_error *err)
{
    bind_state *binder = reader->route->binder;
    st_properties row = st_properties_of(&binder->base->types[fix->type]);
    st_row_cursor cursor = {0};
    sluice_status status;

    PF_TRY(bind_reader_get(binder, fix->type, &cursor.reader, err));
    PF_GOTO(status, done, st_row_cursor_load(&cursor, fix->place, err));
    PF_GOTO(status, done, st_properties_read(&row, cursor.columns, cursor.row, err));
    PF_GOTO(status, done, bind_set_text(&reader->values, "", 0, err));
    for (uint32_t i = 0; i < reader->count; i++)
        if (repeats_scan(reader, i))
            PF_GOTO(status, done, copy_value(reader, &row, i, err));
    for (uint32_t i = 0; i < reader->count; i++)
        if (repeats_scan(reader, i))
            reader->fields[i].content.value.bytes = reader->values.data + reader->fields[i].number;
    st_reader_limit_unpacked(cursor.reader, (uint32_t)(fix->place >> 32), &binder->row_bytes);
done:
    st_properties_free(&row);
    free(cursor.columns);
    return status;
}

static sluice_status apply_corrections(bound_reader *reader, uint64_t row, sluice_error *err)
{
    const bind_entries all =
        bind_index_find(&reader->route->binder->indexes[BIND_CORRECTIONS], &(bind_entry){.hash = st_mix(row)});

    for (const bind_entry *fix = all.items; all.count > 0 && fix < all.items + all.count; fix++) {
        if (fix->kind == BIND_FIX_DUPLICATE) {
            refuse_duplicate(reader, fix->rule);
            break;
        }
        reader->fields[reader->count + BIND_ADDED_KEY] = (bound_field){BIND_TAG_ID, .number = fix->key};
        PF_TRY(correct_twins(reader, fix, err));
        if (fix->kind == BIND_FIX_STORED_VALUES)
            PF_TRY(correct_values(reader, fix, err));
    }
    return SLUICE_OK;
}

static void take_refusal(bound_reader *reader, const uint8_t **at)
{
    const sluice_status code = (sluice_status)st_varint_take(at);
    const st_datum text = take_bytes(at);

    reader->refusal = (wk_fault){0};
    wk_fault_set(&reader->refusal, code, "%.*s", (int)text.length, (const char *)text.bytes);
}

static inline void take_fields(bound_reader *reader, const uint8_t **at)
{
    const bind_input *input = reader->route->input;
    bound_field *added = reader->fields + reader->count, *labels = &added[BIND_ADDED_LABELS];

    for (uint32_t i = 0; i < reader->count; i++)
        if (bind_is_carried(&input->fields.items[i]))
            take_field(at, &reader->fields[i]);
    for (unsigned i = 0; i < BIND_ADDED_LABELS; i++) {
        take_field(at, &added[i]);
        if (added[i].tag == BIND_TAG_ID)
            added[i].number = reader->last.ids[i] += added[i].number;
    }
    for (unsigned i = BIND_ADDED_LABELS; i < BIND_ADDED_FIELDS; i++)
        if (reader->flags & BIND_HAS_HIDDEN)
            take_field(at, &added[i]);
        else
            added[i].tag = BIND_TAG_NULL;
    if (input->edge && !input->source->type) {
        labels->tag = BIND_TAG_VALUE;
        labels->content.type = ST_STRING;
        labels->content.value = (st_datum){input->labels.names[0], input->label_length};
    } else if (!input->edge && labels->tag == BIND_TAG_NULL && bind_marks_absent(reader->route->binder)) {
        labels->tag = BIND_TAG_ABSENT;
    }
    reader->claims = *at;
    while (reader->flags & BIND_HAS_CLAIMS && st_varint_take(at) != 0)
        (void)take_bytes(at);
}

static sluice_status take_record(bound_reader *reader, sluice_error *err)
{
    wk_record *record = &reader->record;
    const uint8_t *at = record->text = reader->bytes.data + reader->at;

    reader->flags = *at++;
    record->line = reader->last.line += st_zigzag_decode(st_varint_take(&at));
    reader->last.row += st_zigzag_decode(st_varint_take(&at));
    reader->source = reader->flags & BIND_HAS_SOURCE ? take_bytes(&at) : (st_datum){0};
    if (reader->flags & BIND_REJECTED)
        take_refusal(reader, &at);
    else
        take_fields(reader, &at);
    reader->at += record->length = (size_t)(at - record->text);
    PF_ALWAYS(reader->at <= reader->bytes.length);
    return reader->flags & BIND_REJECTED || reader->route->binder->indexes[BIND_CORRECTIONS].partitions == 0
               ? SLUICE_OK
               : apply_corrections(reader, reader->last.row, err);
}

static sluice_status next_record(void *context, wk_record **ret_record, sluice_error *err)
{
    bound_reader *reader = context;

    *ret_record = NULL;
    if (reader->next == reader->end)
        return SLUICE_OK;
    if (reader->at == reader->bytes.length)
        PF_TRY(read_extent(reader, err));
    PF_TRY(take_record(reader, err));
    reader->record.number = reader->next++;
    *ret_record = &reader->record;
    return SLUICE_OK;
}

static void find_place(const void *context, uint64_t *ret_number, uint64_t *ret_line)
{
    const bound_reader *reader = context;

    *ret_number = reader->next;
    *ret_line = reader->record.line;
}

/* ---- the text of a field ---- */

static inline st_typed value_of(const bound_field *field)
{
    if (field->tag == BIND_TAG_VALUE || field->tag == BIND_TAG_OFFER)
        return (st_typed){field->content.type, field->content.value};
    return (st_typed){field->tag == BIND_TAG_FLOAT ? ST_FLOAT64 : ST_INT64, {&field->number, sizeof field->number}};
}

static bool has_text(const bound_field *field)
{
    return field->tag == BIND_TAG_BARE || field->tag == BIND_TAG_QUOTED || field->tag == BIND_TAG_PRINTED ||
           (field->tag == BIND_TAG_OFFER && field->content.text.bytes);
}

/* Was its text printed from a value, and may so differ from the input's? A string or an integer prints as it was written. */
static bool is_printed(const bound_field *field)
{
    if (has_text(field))
        return field->tag == BIND_TAG_PRINTED;
    return value_of(field).type != ST_STRING && value_of(field).type != ST_INT64;
}

static sluice_status format_field(bound_reader *reader, const bound_field *field, st_datum *ret_text, sluice_error *err)
{
    *ret_text = field->tag <= BIND_TAG_ABSENT ? (st_datum){"", 0} : field->content.text;
    if (field->tag <= BIND_TAG_ABSENT || has_text(field))
        return SLUICE_OK;
    const st_typed value = value_of(field);
    PF_TRY(bind_set_text(&reader->text, "", 0, err));
    PF_TRY(st_datum_text(value.type, value.datum, &reader->text, err));
    *ret_text = st_bytes_of(&reader->text);
    return SLUICE_OK;
}

static const char *text_of(const wk_input *input, wk_record *record, uint32_t i, size_t *ret_length)
{
    bound_reader *reader = (bound_reader *)record;
    st_datum text;

    (void)input;
    if (format_field(reader, &reader->fields[i], &text, NULL) != SLUICE_OK)
        text = (st_datum){"?", 1}; /* only a message lacks the value */
    *ret_length = text.length;
    return text.bytes;
}

static sluice_status show_source(wk_record *record, pf_buffer *buffer, sluice_error *err)
{
    const bound_reader *reader = (const bound_reader *)record;
    return pf_buffer_append(buffer, reader->source.bytes, reader->source.length, err);
}

/* ---- adding a record to rows ---- */

static bool has_declared_format(const wk_rows *rows, const wk_target *target)
{
    return target->kind == WK_TARGET_COLUMN &&
           wk_spelling_applies(target->spelled ? &target->spelling : &rows->input->dialect->spelling,
                               rows->specs[target->column].type);
}

static sluice_status add_text(wk_rows *rows, bound_reader *reader, uint32_t i, wk_fault *fault, sluice_error *err)
{
    const bound_field *field = &reader->fields[i];
    const wk_target *target = &reader->record.mapping->targets[i];
    st_datum text, value;

    PF_TRY(format_field(reader, field, &text, err));
    if (is_printed(field) && has_declared_format(rows, target)) { /* the loader would read the text in that format */
        const wk_slot slot = wk_rows_slot(rows, target);
        if (st_datum_parse(slot.spec->type, target->style, text.bytes, text.length, &rows->room, &value, NULL) ==
            SLUICE_OK)
            return wk_rows_datum(rows, target, &slot, value, fault, err);
    }
    const wk_cell cell = {field->tag == BIND_TAG_BARE ? WK_CELL_BARE : WK_CELL_QUOTED, text.bytes, text.length};
    return wk_rows_cell(rows, target, i, &cell, fault, err);
}

static sluice_status add_nothing(wk_rows *rows, bound_reader *reader, uint32_t i, wk_fault *fault, sluice_error *err)
{
    const wk_target *target = &reader->record.mapping->targets[i];
    const bool is_absent = reader->fields[i].tag == BIND_TAG_ABSENT;

    if (target->kind == WK_TARGET_IGNORE) { /* a null removes the stored member */
        const bind_field *given = &reader->route->input->fields.items[i < reader->count ? i : 0];
        return reader->writes_null_members && !is_absent && i < reader->count && given->role == BIND_PROPERTY
                   ? bind_put_member(reader->route->binder, given, NULL, &reader->extra, fault, err)
                   : SLUICE_OK;
    }
    return wk_rows_cell(rows, target, i, &(wk_cell){is_absent ? WK_CELL_ABSENT : WK_CELL_NULL, "", 0}, fault, err);
}

/* The loader checks a string as it checks a text. */
static inline sluice_status add_value(wk_rows *rows, bound_reader *reader, uint32_t i, wk_fault *fault,
                                      sluice_error *err)
{
    const wk_target *target = &reader->record.mapping->targets[i];
    const st_typed value = value_of(&reader->fields[i]);
    int64_t integer;
    double real;

    if (target->kind != WK_TARGET_COLUMN || rows->specs[target->column].type != value.type)
        return target->kind == WK_TARGET_IGNORE ? SLUICE_OK : add_text(rows, reader, i, fault, err);
    if (value.type == ST_STRING && value.datum.length > 0 && memchr(value.datum.bytes, 0, value.datum.length))
        return wk_rows_text(rows, target, value.datum.bytes, value.datum.length, fault, err);
    if ((value.type == ST_INT64 || value.type == ST_FLOAT64) && !rows->checks[target->column].any) {
        memcpy(&integer, value.datum.bytes, sizeof integer);
        memcpy(&real, value.datum.bytes, sizeof real);
        return value.type == ST_INT64 ? st_append_i64(rows->builders[target->column], integer, err)
                                      : st_append_f64(rows->builders[target->column], real, err);
    }
    const wk_slot slot = wk_rows_slot(rows, target);
    return wk_rows_datum(rows, target, &slot, value.datum, fault, err);
}

static sluice_status add_offer(wk_rows *rows, bound_reader *reader, uint32_t i, wk_fault *fault, sluice_error *err)
{
    const bind_route *route = reader->route;
    const bind_field *given = &route->input->fields.items[i];
    const bind_offered *offer = &reader->fields[i].content;
    const wk_target *target = &reader->record.mapping->targets[i];
    const st_type_def *type = rows->columns->type;
    const int at = target->kind == WK_TARGET_COLUMN ? (int)(target->column - rows->ends) : -1;
    const bool may_fit = at >= 0 && !(offer->flags & BIND_MUST_SPILL);

    if (may_fit && type->properties[at].type == offer->type)
        return offer->value.bytes ? add_value(rows, reader, i, fault, err) : add_text(rows, reader, i, fault, err);
    if (may_fit && bind_fits_column(route->binder, route->input, given, rows->columns->schema, type, at,
                                    (st_typed){offer->type, offer->text}))
        return add_text(rows, reader, i, fault, err);
    if (reader->fields[reader->count + BIND_ADDED_EXTRA].tag != BIND_TAG_NULL) /* the cell replaces a given member */
        PF_TRY(bind_remove_member(&reader->extra, given->member ? given->member : given->name, err));
    if (!rows->columns->schema->open || rows->extra < 0)
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column \"%s\": type %s has no such property", given->name,
                     type->name);
    else
        PF_TRY(bind_put_member(route->binder, given, offer, &reader->extra, fault, err));
    return at < 0 || fault->present ? SLUICE_OK : wk_rows_nothing(rows, target, true, fault, err);
}

static inline sluice_status add_field(wk_rows *rows, bound_reader *reader, uint32_t i, wk_fault *fault,
                                      sluice_error *err)
{
    fault->column = i;
    switch (reader->fields[i].tag) {
    case BIND_TAG_ID:
    case BIND_TAG_INTEGER:
    case BIND_TAG_FLOAT:
    case BIND_TAG_VALUE:
        return add_value(rows, reader, i, fault, err);
    case BIND_TAG_OFFER:
        return add_offer(rows, reader, i, fault, err);
    case BIND_TAG_BARE:
    case BIND_TAG_QUOTED:
    case BIND_TAG_PRINTED:
        return add_text(rows, reader, i, fault, err);
    case BIND_TAG_NULL:
    case BIND_TAG_ABSENT:
        break;
    }
    return add_nothing(rows, reader, i, fault, err);
}

static sluice_status add_extra(wk_rows *rows, bound_reader *reader, wk_fault *fault, sluice_error *err)
{
    const wk_target *target = &reader->record.mapping->targets[fault->column = reader->count + BIND_ADDED_EXTRA];

    if (target->kind == WK_TARGET_IGNORE)
        return SLUICE_OK;
    rows->default_bytes += reader->extra.length;
    return reader->extra.length
               ? wk_rows_text(rows, target, (const char *)reader->extra.data, reader->extra.length, fault, err)
               : wk_rows_nothing(rows, target, true, fault, err);
}

static sluice_status add_record(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    bound_reader *reader = (bound_reader *)record;
    const bind_input *input = reader->route->input;
    const bound_field *extra = &reader->fields[reader->count + BIND_ADDED_EXTRA];

    if (reader->flags & BIND_REJECTED) {
        fault->column = 0;
        wk_fault_set(fault, reader->refusal.code, "%s", reader->refusal.text);
        return SLUICE_OK;
    }
    reader->extra.length = 0;
    if (extra->tag != BIND_TAG_NULL)
        PF_TRY(pf_buffer_append(&reader->extra, extra->content.text.bytes, extra->content.text.length, err));
    for (uint32_t i = 0; i < reader->count + BIND_ADDED_EXTRA && !fault->present; i++)
        if (reader->record.mapping->targets[i].kind != WK_TARGET_IGNORE ||
            (i < reader->count && input->fields.items[i].role == BIND_PROPERTY))
            PF_TRY(add_field(rows, reader, i, fault, err));
    return fault->present ? SLUICE_OK : add_extra(rows, reader, fault, err);
}

/* The members of an absent `_extra` are merged with the stored ones (worker/load/upsert.c). */
static void mark_absent(const wk_record *record, uint8_t *bits)
{
    const bound_reader *reader = (const bound_reader *)record;
    const wk_target *targets = reader->record.mapping->targets, *extra = &targets[reader->count + BIND_ADDED_EXTRA];

    for (uint32_t i = 0; i < reader->count + BIND_ADDED_EXTRA; i++)
        if (reader->fields[i].tag == BIND_TAG_ABSENT && targets[i].kind == WK_TARGET_COLUMN)
            st_bit_set(bits, targets[i].column);
    if (reader->flags & BIND_MERGES_EXTRA && extra->kind == WK_TARGET_COLUMN)
        st_bit_set(bits, extra->column);
}

/* With `has_header`, the loader reads a text as it reads one of CSV. No record is a header row. */
const wk_format_ops bind_format = {.has_header = true,
                                   .map = map_columns,
                                   .open = open_reader,
                                   .next = next_record,
                                   .place = find_place,
                                   .close = close_reader,
                                   .add = add_record,
                                   .mark_absent = mark_absent,
                                   .text = text_of,
                                   .show = show_source};
