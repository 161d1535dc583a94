/*
 * Writing bound rows (bound_rows.h). The result of the task is the number of segments, and each with its wishes and extents.
 *
 * A refused row leaves no bytes. A skipping load puts it into the first segment of its input, since the loader reports rejects.
 */
#include "ops/input/bind/bound_rows.h"
#include "ops/input/bind/float_lists.h"
#include "ops/input/bind/points.h"
#include "ops/input/bind/verdicts.h"
#include "store/format/mix.h"
#include "store/format/varint.h"
#include "store/labels/element_text.h"
#include "store/labels/first_value.h"
#include "store/schema/open_hint.h"
#include "store/schema/pattern_ids.h"
#include "store/value/point.h"
#include "worker/ingest/padding.h"
#include "worker/ingest/widen.h"
#include <inttypes.h>

#define EXTENT_BYTES  ((size_t)256 << 10)
#define PENDING_BYTES ((size_t)8 << 20) /* of all segments */
#define HEAD_BYTES    48u               /* of a record or a field, at most, without its bytes */

typedef struct target { /* a field in a segment */
    bool is_open;
    bool is_provisional; /* its column is */
    bool has_no_room;    /* the type has no column for it, and takes none */
    int at;              /* that column among the type's properties, or -1 */
    uint32_t wish;       /* its position plus 1; 0: there is none */
} target;

typedef struct segment {
    bind_segment head;
    target *targets;
    bind_last last;
    PF_ARRAY(bind_wish) wishes;
    PF_ARRAY(bind_extent) extents;
    pf_buffer pending;
    uint64_t pending_records;
} segment;

typedef struct bind_writer {
    bind_work_fn *take;
    PF_ARRAY(segment) segments;
    pf_number_map numbers; /* of the segments, by a hash of their input and tables */
    size_t last;           /* the one of the last row */
    size_t first;          /* of the input of that one */
    bind_last next;        /* what the current record makes of its segment's */
    size_t pending;        /* bytes */
} bind_writer;

/* ---- bytes; the caller has reserved HEAD_BYTES ---- */

static inline void put_signed(pf_buffer *out, uint64_t number)
{
    st_varint_append(out, st_zigzag_encode(number));
}

static inline void put_step(pf_buffer *out, uint64_t *last, uint64_t number)
{
    put_signed(out, number - *last);
    *last = number;
}

static inline sluice_status make_room(pf_buffer *out, size_t bytes, sluice_error *err)
{
    return out->capacity - out->length >= bytes + HEAD_BYTES ? SLUICE_OK
                                                             : pf_buffer_reserve(out, bytes + HEAD_BYTES, err);
}

/* It reserves HEAD_BYTES after them. */
static inline sluice_status put_bytes(pf_buffer *out, st_datum bytes, sluice_error *err)
{
    st_varint_append(out, bytes.length);
    PF_TRY(make_room(out, bytes.length, err));
    if (bytes.length > 0)
        memcpy(out->data + out->length, bytes.bytes, bytes.length);
    out->length += bytes.length;
    return SLUICE_OK;
}

static inline sluice_status put_tag(pf_buffer *out, bind_tag tag, sluice_error *err)
{
    PF_TRY(make_room(out, 0, err));
    out->data[out->length++] = (uint8_t)tag;
    return SLUICE_OK;
}

static sluice_status put_text(pf_buffer *out, bind_tag tag, st_datum text, sluice_error *err)
{
    PF_TRY(put_tag(out, tag, err));
    return put_bytes(out, text, err);
}

static sluice_status put_cell(pf_buffer *out, const wk_cell *cell, sluice_error *err)
{
    if (cell->kind <= WK_CELL_NULL)
        return put_tag(out, cell->kind == WK_CELL_ABSENT ? BIND_TAG_ABSENT : BIND_TAG_NULL, err);
    return put_text(out, cell->kind == WK_CELL_BARE ? BIND_TAG_BARE : BIND_TAG_QUOTED,
                    (st_datum){cell->text, cell->length}, err);
}

static inline sluice_status put_value(pf_buffer *out, st_type type, st_datum value, sluice_error *err)
{
    uint64_t number;

    if (!value.bytes)
        return put_tag(out, BIND_TAG_NULL, err);
    if (type != ST_INT64 && type != ST_FLOAT64) {
        PF_TRY(put_tag(out, BIND_TAG_VALUE, err));
        st_varint_append(out, type);
        return put_bytes(out, value, err);
    }
    PF_TRY(put_tag(out, type == ST_INT64 ? BIND_TAG_INTEGER : BIND_TAG_FLOAT, err));
    memcpy(&number, value.bytes, sizeof number);
    if (type == ST_INT64) {
        put_signed(out, number);
    } else {
        memcpy(out->data + out->length, &number, sizeof number);
        out->length += sizeof number;
    }
    return SLUICE_OK;
}

/* ---- segments ---- */

static sluice_status flush_segment(bind_state *binder, segment *own, sluice_error *err)
{
    bind_task *task = binder->task;
    const bind_extent extent = {task->number, (uint32_t)own->pending.length, bind_file_length(&task->output),
                                own->pending_records};

    if (own->pending.length == 0)
        return SLUICE_OK;
    PF_TRY(PF_ARRAY_PUSH(&own->extents, err, extent));
    PF_TRY(bind_file_put(&task->output, own->pending.data, own->pending.length, err));
    task->writer->pending -= own->pending.length;
    own->pending.length = 0;
    own->last = (bind_last){0};
    own->pending_records = 0;
    return SLUICE_OK;
}

static sluice_status flush_all(bind_state *binder, sluice_error *err)
{
    bind_writer *writer = binder->task->writer;

    for (segment *own = writer->segments.items; own < writer->segments.items + writer->segments.count; own++) {
        PF_TRY(flush_segment(binder, own, err));
        pf_buffer_free(&own->pending);
    }
    return SLUICE_OK;
}

static bool has_input(const bind_writer *writer, uint32_t input)
{
    return writer->segments.count > 0 && writer->segments.items[writer->first].head.input == input;
}

static sluice_status add_segment(bind_state *binder, sluice_error *err)
{
    bind_writer *writer = binder->task->writer;
    const uint32_t input = binder->piece->input;

    if (!has_input(writer, input))
        writer->first = writer->segments.count;
    writer->last = writer->segments.count;
    PF_TRY(PF_ARRAY_PUSH(&writer->segments, err, (segment){.head.input = input}));
    return PF_NEW(writer->segments.items[writer->last].targets, binder->input->fields.count, err);
}

/* imp_check_partitions has warned of the directories that no type of the input's name has a column for. */
static void warn_of_unused_directories(bind_state *binder)
{
    const bind_input *input = binder->input;
    const st_type_def *type = binder->element.type;

    IMP_EACH (const wk_partition, partition, bind_directories_of(input))
        if ((!type || st_type_find_property(type, partition->name) < 0) &&
            bind_find_field(input, partition->name) == IMP_NONE &&
            imp_may_fill(binder->job, binder->base, input->name, partition->name))
            BIND_WARN(binder, OP_WARN_PART_SKIPPED, bind_subject(input, "directory", partition->name),
                      "warning: %s: the COLUMN=VALUE directories of \"%s\" fill no property in rows of %s, which has "
                      "no such column",
                      input->table->given.path, partition->name, type ? type->name : "a new type");
}

static sluice_status find_segment(bind_state *binder, segment **ret_segment, sluice_error *err)
{
    bind_writer *writer = binder->task->writer;
    const st_type_def *type = binder->element.type;
    const uint32_t input = binder->piece->input;
    const uint64_t table = type ? type->table : 0;
    const uint64_t from = type ? 0 : binder->ends[0].type->table, to = type ? 0 : binder->ends[1].type->table;
    const bind_segment *last = writer->segments.count ? &writer->segments.items[writer->last].head : NULL;

    if (!last || last->input != input || last->table != table || last->ends[0] != from || last->ends[1] != to) {
        const uint64_t hash = st_mix(st_mix(st_mix(st_mix(input) + table) + from) + to);
        const bool has_only_rejects = last && last->input == input && !last->table && !last->ends[0];
        const size_t known = pf_number_map_find(&writer->numbers, hash);
        if (known != PF_NO_POSITION)
            writer->last = known;
        else if (!has_only_rejects)
            PF_TRY(add_segment(binder, err));
        if (known == PF_NO_POSITION)
            warn_of_unused_directories(binder);
        PF_TRY(pf_number_map_add(&writer->numbers, hash, writer->last, err));
        bind_segment *head = &writer->segments.items[writer->last].head;
        head->table = table;
        head->ends[0] = from;
        head->ends[1] = to;
    }
    *ret_segment = &writer->segments.items[writer->last];
    return SLUICE_OK;
}

/* ---- records ---- */

static inline sluice_status begin_record(const bind_state *binder, segment *own, unsigned flags, sluice_error *err)
{
    const imp_table *table = binder->input->table;
    wk_name source = binder->job->options.rejects_path ? table->record : (wk_name){0};
    bind_last *next = &binder->task->writer->next;
    pf_buffer *out = &own->pending;

    while (source.length > 0 && (source.text[source.length - 1] == '\n' || source.text[source.length - 1] == '\r'))
        source.length--;
    PF_TRY(make_room(out, 0, err));
    *next = own->last;
    out->data[out->length++] = (uint8_t)(flags | (source.length > 0 ? BIND_HAS_SOURCE : 0));
    put_step(out, &next->line, table->line);
    put_step(out, &next->row, binder->row);
    return source.length > 0 ? put_bytes(out, (st_datum){source.text, source.length}, err) : SLUICE_OK;
}

static sluice_status end_record(bind_state *binder, segment *own, size_t start, sluice_error *err)
{
    bind_writer *writer = binder->task->writer;
    const size_t length = own->pending.length - start;

    if (own->pending.length > UINT32_MAX)
        return imp_fail(binder->input->table, binder->input->table->line, SLUICE_RESOURCE_LIMIT, NULL, err,
                        "the row is too long for a load by label");
    own->last = writer->next;
    own->head.records++;
    own->pending_records++;
    own->head.bytes += length;
    writer->pending += length;
    if (own->pending.length >= EXTENT_BYTES)
        return flush_segment(binder, own, err);
    return writer->pending >= PENDING_BYTES ? flush_all(binder, err) : SLUICE_OK;
}

static sluice_status put_reject(bind_state *binder, const wk_fault *fault, sluice_error *err)
{
    bind_writer *writer = binder->task->writer;

    if (!has_input(writer, binder->piece->input))
        PF_TRY(add_segment(binder, err));
    segment *own = &writer->segments.items[writer->first];
    const size_t start = own->pending.length;
    PF_TRY(begin_record(binder, own, BIND_REJECTED, err));
    st_varint_append(&own->pending, (uint64_t)fault->code);
    PF_TRY(put_bytes(&own->pending, (st_datum){fault->text, strlen(fault->text)}, err));
    return end_record(binder, own, start, err);
}

/* ---- offers ---- */

static sluice_status note_wish(const bind_state *binder, segment *own, const bind_field *field, uint32_t column,
                               bool must_spill, sluice_error *err)
{
    const bool mostly_text =
        field->by_cell && field->type == ST_STRING && field->values.typed < field->values.count / 2;
    target *place = &own->targets[column];

    if (!place->wish) {
        PF_TRY(PF_ARRAY_PUSH(&own->wishes, err, (bind_wish){.field = column}));
        place->wish = (uint32_t)own->wishes.count;
    }
    bind_wish *wish = &own->wishes.items[place->wish - 1];
    wish->must_spill |= must_spill;
    if (must_spill)
        PF_TRY(bind_detect_point(binder, field, &wish->has_point, err));
    for (unsigned i = 0; i < wish->type_count; i++)
        if (wish->types[i] == field->value.type)
            return SLUICE_OK;
    if (must_spill || wish->type_count == BIND_WISH_TYPES)
        return SLUICE_OK;
    if (wish->type_count == 0)
        wish->column = mostly_text && !field->value.kept ? ST_STRING : field->value.type;
    wish->types[wish->type_count++] = field->value.type;
    return SLUICE_OK;
}

static sluice_status put_offer(const bind_state *binder, segment *own, uint32_t column, sluice_error *err)
{
    const bind_field *field = &binder->input->fields.items[column];
    const wk_cell *cell = &binder->input->table->cells[column];
    const bind_value *value = &field->value;
    const bool must_spill = value->tagged && value->type == ST_JSON;
    const bool is_list = cell->kind == WK_CELL_LIST && !value->decoded;
    const bool has_text =
        is_list || !value->datum.bytes || ((st_type_has_items(value->type) || field->options) && !value->decoded);
    pf_buffer *out = &own->pending;

    PF_TRY(note_wish(binder, own, field, column, must_spill, err));
    PF_TRY(put_tag(out, BIND_TAG_OFFER, err));
    st_varint_append(out, value->type);
    out->data[out->length++] = (uint8_t)((value->datum.bytes ? BIND_HAS_VALUE : 0) | (has_text ? BIND_HAS_TEXT : 0) |
                                         (is_list ? BIND_TEXT_IS_LIST : 0) | (must_spill ? BIND_MUST_SPILL : 0));
    if (value->datum.bytes)
        PF_TRY(put_bytes(out, value->datum, err));
    return has_text ? put_bytes(out, (st_datum){cell->text, cell->length}, err) : SLUICE_OK;
}

/* ---- properties ---- */

/* For a value of another kind. A string's usual hint is about invalid UTF-8, the only way in which text can fail to be one. */
static const char *kind_hint(st_type column)
{
    return column == ST_STRING ? "give the value as a string, which in JSON is in double quotes" : st_type_hint(column);
}

/* The value goes to this column, whose type it need not have. */
static sluice_status put_converted(bind_state *binder, pf_buffer *out, uint32_t column, st_type of, sluice_error *err)
{
    const imp_table *table = binder->input->table;
    const bind_field *field = &binder->input->fields.items[column];
    const wk_cell *cell = &table->cells[column];
    char shown[WK_SHOWN_ROOM];

    binder->text.length = 0;
    if (field->value.decoded && (of == field->value.type || field->value.kept)) {
        PF_TRY(st_datum_text(field->value.type, field->value.datum, &binder->text, err));
        return put_text(out, BIND_TAG_PRINTED, st_bytes_of(&binder->text), err);
    }
    if (!bind_kind_fits(table, column, of) && !field->parts.options.length)
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_TYPE, kind_hint(of), "column %s: %s is not of type %s",
                           field->name, wk_shown(cell->text, cell->length, shown), st_type_name(of));
    if (binder->job->options.skip_bad_rows && of != ST_JSON && !field->parts.options.length && !field->parts.array &&
        !imp_is_null_word(cell))
        binder->is_doomed |= wk_parse_spelled(&table->dialect.spelling, true, of, (st_text_style){0},
                                              (st_datum){cell->text, cell->length}, &binder->job->datum, &(st_datum){0},
                                              NULL) != SLUICE_OK;
    if (of != ST_JSON || cell->kind != WK_CELL_STRING)
        return put_cell(out, cell, err);
    PF_TRY(st_datum_json(ST_STRING, (st_datum){cell->text, cell->length}, &binder->text, err));
    return put_text(out, BIND_TAG_QUOTED, st_bytes_of(&binder->text), err);
}

static sluice_status open_target(bind_state *binder, const bind_field *field, target *place, sluice_error *err)
{
    const st_type_def *type = binder->element.type;

    *place = (target){true, .at = type ? st_type_find_property(type, field->name) : -1};
    place->has_no_room = type && place->at < 0 && !st_type_takes_column(binder->verdicts->schema, type, field->name);
    if (!type || place->at < 0)
        return SLUICE_OK;
    return bind_is_provisional(binder, binder->input, type, place->at, &place->is_provisional, err);
}

static bool is_final(const bind_state *binder, const bind_value *value)
{
    return value->datum.bytes && (value->decoded || value->type == ST_INT64 || !binder->input->is_spelled);
}

static sluice_status put_property(bind_state *binder, segment *own, uint32_t column, sluice_error *err)
{
    const bind_input *input = binder->input;
    const bind_field *field = &input->fields.items[column];
    const bind_value *value = &field->value;
    const wk_cell *cell = &input->table->cells[column];
    const st_type_def *type = binder->element.type;
    target *place = &own->targets[column];

    if (!value->present)
        return put_cell(&own->pending, cell->kind == WK_CELL_ABSENT ? cell : &(wk_cell){.kind = WK_CELL_NULL}, err);
    if (value->type == ST_STRING || value->type == ST_JSON)
        PF_TRY(bind_check_near_point(binder, column, err));
    if (field->guard.refuses_codes)
        PF_TRY(bind_guard_number(binder, column, err));
    if (!bind_has_usual_kind(field))
        PF_TRY(bind_check_kind(binder, column, err));
    if (!place->is_open)
        PF_TRY(open_target(binder, field, place, err));
    const bool has_column = place->at >= 0 && !place->is_provisional && !(value->tagged && value->type == ST_JSON);
    const st_type of = has_column ? type->properties[place->at].type : WK_UNTYPED;
    if (of == value->type && is_final(binder, value) && !field->guard.watches_floats) /* the loader notes its digits */
        return put_value(&own->pending, of, value->datum, err);
    PF_TRY(bind_print_floats(input, column, err));
    if (of == value->type)
        return put_converted(binder, &own->pending, column, of, err);
    if (has_column && bind_fits_column(binder, input, field, binder->verdicts->schema, type, place->at,
                                       (st_typed){value->type, {cell->text, cell->length}}))
        return put_converted(binder, &own->pending, column, of, err);
    if (place->at < 0 && !binder->base->open && !input->policy.evolves)
        return BIND_REFUSE(binder, SLUICE_INPUT_SYNTAX, "--evolve adds such columns; or " ST_OPEN_HINT,
                           "column \"%s\": type %s has no such property", field->name, type->name);
    if (field->options && !value->datum.bytes && imp_is_null_word(cell))
        return put_tag(&own->pending, BIND_TAG_NULL, err);
    if (has_column || place->has_no_room)
        PF_TRY(bind_check_member(binder, column, err));
    return put_offer(binder, own, column, err);
}

/* ---- added fields ---- */

static sluice_status read_extra(bind_state *binder, sluice_error *err)
{
    const wk_cell *cell = binder->mode == CO_LOAD_DELETE ? NULL : bind_cell(binder->input, BIND_EXTRA);
    const st_type_def *type = binder->element.type;
    st_datum json = {0};

    binder->extra.length = 0;
    if (!cell)
        return SLUICE_OK;
    if (st_datum_parse(ST_JSON, (st_text_style){0}, cell->text, cell->length, &binder->job->datum, &json, NULL) !=
            SLUICE_OK ||
        (json.bytes && *(const char *)json.bytes != '{'))
        return BIND_REFUSE(binder, SLUICE_CONSTRAINT_TYPE, NULL,
                           "column " ST_PROPERTY_EXTRA ": the value is not a JSON object");
    if (json.length <= strlen("{}"))
        return SLUICE_OK;
    if (!binder->base->open && !st_type_spills(type))
        return BIND_REFUSE(binder, SLUICE_INPUT_SYNTAX, "remove the column",
                           "type %s has no property " ST_PROPERTY_EXTRA, type->name);
    return pf_buffer_append(&binder->extra, json.bytes, json.length, err);
}

static bool has_exported_point(const bind_state *binder)
{
    const co_load_exported *exported = binder->input->table->given.exported;

    return exported && exported->has_points && binder->base->open && binder->extra.length > 0 &&
           memmem(binder->extra.data, binder->extra.length, ST_POINT_TAG, strlen(ST_POINT_TAG));
}

static inline sluice_status put_key(const bind_state *binder, pf_buffer *out, bind_added field,
                                    const bind_element *element, sluice_error *err)
{
    if (element->type && !element->type->edge && !bind_has_id(element->type))
        return field == BIND_ADDED_KEY && element->key.length == 0
                   ? put_tag(out, BIND_TAG_NULL, err)
                   : put_text(out, BIND_TAG_PRINTED, st_bytes_of(&element->key), err);
    PF_TRY(put_tag(out, BIND_TAG_ID, err));
    put_step(out, &binder->task->writer->next.ids[field], element->id);
    return SLUICE_OK;
}

/* A key that the input gives keeps its spelling, so that the loader checks it. */
static inline sluice_status put_own_key(const bind_state *binder, pf_buffer *out, sluice_error *err)
{
    if (binder->gives_id)
        return put_cell(out, bind_cell(binder->input, BIND_ID), err);
    if (binder->directory_key)
        return put_text(out, BIND_TAG_QUOTED, (st_datum){binder->directory_key, strlen(binder->directory_key)}, err);
    return put_key(binder, out, BIND_ADDED_KEY, &binder->element, err);
}

/* An element that keeps its `_id` must keep its twins, or later merges miss it. In other modes the loader keeps them. */
static sluice_status put_twins(bind_state *binder, pf_buffer *out, sluice_error *err)
{
    const st_element row = binder->element.stored;
    st_datum twins = {0};

    if (binder->mode != CO_LOAD_OVERWRITE || !binder->exists)
        return put_tag(out, BIND_TAG_NULL, err);
    PF_TRY(st_element_cell(row, st_hidden_column(row.reader->type, ST_PROPERTY_TWINS), &twins, err));
    PF_TRY(put_value(out, ST_LIST_OF(ST_INT64), twins, err));
    st_reader_limit_unpacked(row.reader, (uint32_t)(row.place >> 32), &binder->row_bytes);
    return SLUICE_OK;
}

static bool has_hidden(const bind_state *binder)
{
    return binder->labels.bytes || binder->extra.length > 0 || (binder->mode == CO_LOAD_OVERWRITE && binder->exists);
}

static sluice_status put_added(bind_state *binder, pf_buffer *out, sluice_error *err)
{
    const bind_input *input = binder->input;

    for (unsigned end = BIND_ADDED_FROM; end <= BIND_ADDED_TO; end++)
        PF_TRY(input->ends[end].source ? put_key(binder, out, end, &binder->ends[end], err)
                                       : put_tag(out, BIND_TAG_NULL, err));
    PF_TRY(put_own_key(binder, out, err));
    if (!has_hidden(binder))
        return SLUICE_OK;
    PF_TRY(put_value(out, ST_LIST_OF(ST_STRING), binder->labels, err));
    PF_TRY(put_twins(binder, out, err));
    return binder->extra.length ? put_text(out, BIND_TAG_QUOTED, st_bytes_of(&binder->extra), err)
                                : put_tag(out, BIND_TAG_NULL, err);
}

/* ---- rows ---- */

static sluice_status put_claims(bind_state *binder, pf_buffer *out, sluice_error *err)
{
    for (size_t i = 0; i < binder->input->rules.count; i++) {
        const st_rule *rule = binder->input->rules.items[i];
        PF_TRY(bind_claim_value(binder, rule, err));
        if (binder->value.length == 0)
            continue;
        PF_TRY(make_room(out, 0, err));
        st_varint_append(out, bind_rule_number(binder, rule) + 1);
        PF_TRY(put_bytes(out, st_bytes_of(&binder->value), err));
    }
    return pf_buffer_append(out, "", 1, err);
}

static sluice_status put_fields(bind_state *binder, segment *own, sluice_error *err)
{
    const bind_input *input = binder->input;
    const uint32_t extra = input->columns[BIND_EXTRA];
    const bool merges =
        bind_marks_absent(binder) && (extra == IMP_NONE || input->table->cells[extra].kind == WK_CELL_ABSENT);
    const bool claims = binder->job->options.skip_bad_rows && input->rules.count > 0;

    PF_TRY(read_extra(binder, err));
    own->head.has_extra |= binder->extra.length > 0;
    own->head.has_point |= has_exported_point(binder);
    PF_TRY(begin_record(binder, own,
                        (merges ? BIND_MERGES_EXTRA : 0) | (has_hidden(binder) ? BIND_HAS_HIDDEN : 0) |
                            (claims ? BIND_HAS_CLAIMS : 0),
                        err));
    for (uint32_t i = 0; i < input->fields.count; i++)
        if (input->fields.items[i].role == BIND_PROPERTY && binder->mode != CO_LOAD_DELETE)
            PF_TRY(put_property(binder, own, i, err));
        else if (bind_is_carried(&input->fields.items[i]))
            PF_TRY(put_cell(&own->pending, &input->table->cells[i], err));
    PF_TRY(put_added(binder, &own->pending, err));
    return claims ? put_claims(binder, &own->pending, err) : SLUICE_OK;
}

static void warn_of_added_scan(bind_state *binder)
{
    bind_input *input = binder->input;

    if (binder->exists || input->warned || !binder->base->open || !bind_cell(input, BIND_ID))
        return;
    if (input->table->given.exported || imp_option(binder->job, "tables")->given) /* it is no label's scan */
        return;
    BIND_WARN(binder, OP_WARN_VALUE_CONVERTED, bind_subject(input, "scan", NULL),
              "warning: %s adds rows; a label's scan lacks time zones and some types, which `export` keeps",
              input->table->given.path);
    input->warned = true;
}

sluice_status bind_put_row(bind_state *binder, sluice_error *err)
{
    segment *own;

    if (binder->job->options.skip_bad_rows)
        PF_TRY(bind_refuse_stored_duplicate(binder, err));
    if (binder->input->from_scan)
        warn_of_added_scan(binder);
    PF_TRY(find_segment(binder, &own, err));
    const size_t start = own->pending.length;
    const sluice_status status = put_fields(binder, own, err);
    if (status != SLUICE_OK) {
        own->pending.length = start;
        return status;
    }
    own->head.rows++;
    if (binder->limits_shares && binder->exists)
        PF_TRY(bind_count_remaining(binder, 1, err));
    return end_record(binder, own, start, err);
}

static sluice_status write_row(bind_state *binder, sluice_error *err)
{
    const imp_table *table = binder->input->table;

    if (table->fault)
        return put_reject(binder, table->fault, err);
    sluice_status status = bind_read_values(binder, binder->mode == CO_LOAD_DELETE && !binder->input->edge, err);
    if (status == SLUICE_OK)
        status = binder->task->writer->take(binder, err);
    if (status == SLUICE_OK || !binder->fault.present || !binder->job->options.skip_bad_rows)
        return status;
    pf_error_clear(err);
    return put_reject(binder, &binder->fault, err);
}

static sluice_status put_segments(const bind_writer *writer, pf_buffer *result, sluice_error *err)
{
    PF_TRY(co_put(result, &writer->segments.count, sizeof writer->segments.count, err));
    for (const segment *own = writer->segments.items; own < writer->segments.items + writer->segments.count; own++) {
        PF_TRY(co_put(result, &own->head, sizeof own->head, err));
        PF_TRY(co_put(result, own->wishes.items, own->wishes.count * sizeof *own->wishes.items, err));
        PF_TRY(co_put(result, own->extents.items, own->extents.count * sizeof *own->extents.items, err));
    }
    return SLUICE_OK;
}

sluice_status bind_write_rows(bind_state *binder, bind_walk walk, sluice_error *err)
{
    bind_writer writer = {.take = walk.each};
    sluice_status status;

    binder->task->writer = &writer;
    PF_GOTO(status, done, bind_each_row(binder, (bind_walk){.look_ahead = walk.look_ahead, .each = write_row}, err));
    PF_GOTO(status, done, flush_all(binder, err));
    status = put_segments(&writer, &binder->task->result, err);
done:
    binder->task->writer = NULL;
    for (segment *own = writer.segments.items; own < writer.segments.items + writer.segments.count; own++) {
        free(own->targets);
        free(own->wishes.items);
        free(own->extents.items);
        pf_buffer_free(&own->pending);
    }
    free(writer.segments.items);
    pf_number_map_free(&writer.numbers);
    return status;
}
