/*
 * The values of a source's rows (source.h): projections of batches, and single rows. A column that is not null takes
 * precedence over a member of `_extra`.
 */
#include "store/arrow/list.h"
#include "store/format/json.h"
#include "store/labels/element_text.h"
#include "store/labels/source_impl.h"
#include "store/read/cell.h"
#include "store/schema/points.h"
#include "store/value/scalar.h"
#include <inttypes.h>
#include <stdio.h>

#define LABELS ST_LIST_OF(ST_STRING)

/* ---- projections ---- */

sluice_status st_projection_begin(const st_source *source, const st_type_def *type, const uint32_t *columns,
                                  uint32_t count, st_projection *ret_projection, sluice_error *err)
{
    const int extra = source->state->members ? st_extra_column(type) : -1;
    const bool is_arrow = source->type && source->state->form == ST_FORM_ARROW;
    bool may_mark = source->state->for_export;
    *ret_projection =
        (st_projection){.type = type, .extra = -1, .stored = true, .for_groups = source->state->for_groups};
    ret_projection->for_export = source->state->for_export;
    ret_projection->has_points = st_schema_has_points(source->schema);
    PF_TRY(PF_NEW(ret_projection->columns, count, err));
    ret_projection->count = count;
    for (uint32_t i = 0; i < count; i++) {
        const uint32_t column = columns ? columns[i] : i;
        st_projected *own = &ret_projection->columns[i];
        PF_ASSERT(column < source->tested_count);
        own->spec = &source->specs[column];
        own->member = extra < 0 ? NULL : st_source_member(source, column);
        own->at = source->type && column < source->count ? (int)column : st_stored_column(type, own->spec->name);
        own->labels = !source->type && strcmp(own->spec->name, ST_PROPERTY_LABELS) == 0;
        own->as_text = source->type && column < source->count && own->spec->type == ST_STRING;
        own->same_type = own->at >= 0 && st_stored_type(source->schema, type, (uint32_t)own->at) == own->spec->type;
        ret_projection->stored &= own->same_type && !own->member && !own->labels;
        ret_projection->extra = own->member ? extra : ret_projection->extra;
        own->echo_mark = is_arrow && own->as_text ? ST_MARK_AS_TEXT : ST_PROPERTY_EXTRA;
        may_mark |= is_arrow && own->as_text && own->member;
        if (is_arrow && own->member && !own->same_type)
            (void)snprintf(own->stored_type, sizeof own->stored_type, "%s",
                           st_type_name(st_stored_type(source->schema, type, (uint32_t)own->at)));
        ret_projection->marks_unspilled |= own->stored_type[0] && (own->as_text || source->state->for_export);
    }
    for (uint32_t i = 0; i < count; i++)
        ret_projection->columns[i].has_marks = may_mark && extra >= 0 && ret_projection->columns[i].at == extra;
    return SLUICE_OK;
}

void st_projection_free(st_projection *projection)
{
    for (uint32_t i = 0; i < projection->count; i++)
        st_column_builder_free(projection->columns[i].builder);
    free(projection->columns);
    st_converter_free(&projection->scratch);
    *projection = (st_projection){0};
}

void st_projection_mark(const st_projection *projection, bool *needed)
{
    for (uint32_t i = 0; i < projection->count; i++)
        if (projection->columns[i].at >= 0)
            needed[projection->columns[i].at] = true;
    if (projection->extra >= 0)
        needed[projection->extra] = true;
}

static sluice_status pack_labels(const st_type_def *type, pf_buffer *packed, sluice_error *err)
{
    for (uint32_t i = 0; i < st_type_label_count(type); i++)
        PF_TRY(st_items_put(LABELS, (st_datum){st_type_label(type, i), strlen(st_type_label(type, i))}, packed, err));
    return SLUICE_OK;
}

/* Copies JSON text, with each float that equals an integer written as that integer. */
static sluice_status unify_numbers(const pf_buffer *json, pf_buffer *out, sluice_error *err)
{
    const char *text = (const char *)json->data;
    bool quoted = false;
    out->length = 0;
    for (size_t at = 0, end; at < json->length; at = end) {
        bool is_float = false;
        double number = 0;
        for (end = at; !quoted && end < json->length && strchr("+-.0123456789eE", text[end]); end++)
            is_float |= strchr(".eE", text[end]) != NULL;
        if (end == at)
            end += text[at] == '\\' && at + 1 < json->length ? 2 : 1;
        quoted ^= text[at] == '"';
        if (is_float && st_parse_f64(text + at, end - at, &number) == ST_PARSE_OK && number >= (double)INT64_MIN &&
            number < -(double)INT64_MIN && number == (double)(int64_t)number)
            PF_TRY(pf_buffer_append_format(out, err, "%" PRId64, (int64_t)number));
        else
            PF_TRY(pf_buffer_append(out, text + at, end - at, err));
    }
    return SLUICE_OK;
}

/* `column` is NULL if the row has no value there. */
static sluice_status append_value(st_projection *projection, const st_projected *own, const st_column *column,
                                  uint64_t row, const st_extra *extra, sluice_error *err)
{
    const st_node *member = !column && own->member ? st_extra_find(extra, own->member, strlen(own->member)) : NULL;
    pf_buffer *bytes = &projection->scratch.back;
    st_typed value = {0};
    if (column && (column->type == own->spec->type || own->same_type))
        return st_append_from(own->target, column, row, err);
    if (!column && !own->labels && (!member || member->kind == ST_NODE_NULL))
        return st_append_null(own->target, err);
    if (own->labels || own->as_text || own->spec->type == ST_JSON) {
        bytes->length = 0;
        PF_TRY(column   ? st_value_json(column, row, bytes, err)
               : member ? st_member_json(member, projection->has_points, bytes, err)
                        : pack_labels(projection->type, bytes, err));
        if (own->as_text)
            st_json_unquote(bytes);
        else if (projection->for_groups && !own->labels && !(column && st_type_kind(column->type) == ST_DECIMAL)) {
            PF_TRY(unify_numbers(bytes, &projection->scratch.text, err));
            bytes = &projection->scratch.text;
        }
        return st_append_bytes(own->target, bytes->data, bytes->length, err);
    }
    if (member)
        PF_TRY(st_member_value(&projection->scratch, member, projection->has_points, &value, err));
    else if (column && column->type != ST_STRUCT)
        value = (st_typed){column->type, st_column_datum(column, row)};
    PF_TRY(st_family_cast(&projection->scratch, value, own->spec->type, &value.datum, err));
    return st_append_datum(own->target, value.datum, err);
}

/* Appends the row's members and, if a cell needs one, the mark. In a scan, only the text of another kind of value needs it. */
static sluice_status append_marked(st_projection *projection, st_column_builder *target, const st_column *const *stored,
                                   uint64_t row, const st_extra *extra, sluice_error *err)
{
    st_node mark = {.kind = ST_NODE_OBJECT, .name = ST_EXPORT_MARK, .name_length = strlen(ST_EXPORT_MARK)};
    pf_buffer *json = &projection->scratch.back;
    bool is_needed = false;
    for (uint32_t i = projection->count; i-- > 0;) {
        st_projected *own = &projection->columns[i];
        const char *place = own->stored_type;
        const st_node *shown = NULL;
        if (!own->member || st_node_member(&mark, own->member)) /* a scan may repeat a column */
            continue;
        if (st_column_is_null(stored[own->at], row)) {
            shown = st_extra_find(extra, own->member, strlen(own->member));
            place = shown ? own->echo_mark : "";
        }
        if (!place[0])
            continue;
        const bool is_string = shown && shown->kind == ST_NODE_STRING;
        is_needed |= projection->for_export || (own->as_text && !is_string);
        own->mark = (st_node){.kind = ST_NODE_STRING,
                              .name = own->member,
                              .name_length = strlen(own->member),
                              .text = place,
                              .length = strlen(place),
                              .next = mark.first};
        mark.first = &own->mark;
        mark.count++;
    }
    if (!is_needed || st_extra_find(extra, mark.name, mark.name_length)) /* a property may have that name */
        return st_append_from(target, stored[projection->extra], row, err);
    json->length = 0;
    for (const st_node *member = extra->first; member; member = member->next)
        PF_TRY(st_extra_put(json, member, err));
    PF_TRY(st_extra_put(json, &mark, err));
    return st_append_bytes(target, json->data, json->length, err);
}

/* Appends to the columns that have a target. A row that is not `wanted` may be of another source, so it is not cast. */
static sluice_status append_row(st_projection *projection, const st_column *const *stored, uint64_t row, bool wanted,
                                sluice_error *err)
{
    st_extra extra = {0};
    sluice_status status = SLUICE_OK;
    if (wanted && projection->extra >= 0)
        PF_TRY(st_extra_read(stored[projection->extra], row, &extra, err));
    for (uint32_t i = 0; i < projection->count && status == SLUICE_OK; i++) {
        const st_projected *own = &projection->columns[i];
        if (!own->target)
            continue;
        const bool present = wanted && own->at >= 0 && !st_column_is_null(stored[own->at], row);
        if (own->has_marks && projection->extra >= 0)
            status = append_marked(projection, own->target, stored, row, &extra, err);
        else
            status = append_value(projection, own, present ? stored[own->at] : NULL, row, &extra, err);
    }
    st_tree_free(extra.tree);
    return status;
}

/* Makes the builder hold the type's labels `rows` times. It keeps those of the previous batch. */
static sluice_status repeat_labels(st_projection *projection, st_column_builder *builder, uint64_t rows,
                                   sluice_error *err)
{
    pf_buffer *labels = &projection->scratch.back;
    labels->length = 0;
    PF_TRY(pack_labels(projection->type, labels, err));
    if (st_builder_length(builder) > rows)
        st_builder_truncate(builder, rows);
    while (st_builder_length(builder) < rows)
        PF_TRY(st_append_bytes(builder, labels->data, labels->length, err));
    return SLUICE_OK;
}

sluice_status st_project(st_projection *projection, const st_column *const *stored, uint64_t first, uint64_t rows,
                         const uint8_t *keep, st_column *ret_columns, sluice_error *err)
{
    const bool spills = projection->extra >= 0 && stored[projection->extra]->nulls < stored[projection->extra]->length;
    bool any = false;
    for (uint32_t i = 0; i < projection->count; i++) {
        st_projected *own = &projection->columns[i];
        const bool is_marked = own->has_marks && (spills || projection->marks_unspilled);
        const bool plain = !own->labels && !is_marked && !(own->member && spills);
        own->target = NULL;
        if (plain && own->at >= 0 && first == 0 && stored[own->at]->type == own->spec->type) {
            ret_columns[i] = *stored[own->at];
            continue;
        }
        if (!own->builder)
            PF_TRY(st_column_builder_new(own->spec, &own->builder, err));
        if (own->labels && own->at < 0) {
            PF_TRY(repeat_labels(projection, own->builder, rows, err));
            st_builder_view(own->builder, &ret_columns[i]);
            continue;
        }
        st_builder_truncate(own->builder, 0);
        if (plain && own->at < 0) {
            PF_TRY(st_append_nulls(own->builder, rows, err));
            st_builder_view(own->builder, &ret_columns[i]);
        } else {
            own->target = own->builder;
            any = true;
        }
    }
    for (uint64_t row = 0; row < rows && any; row++)
        PF_TRY(append_row(projection, stored, first + row, !keep || keep[row], err));
    for (uint32_t i = 0; i < projection->count; i++)
        if (projection->columns[i].target)
            st_builder_view(projection->columns[i].target, &ret_columns[i]);
    return SLUICE_OK;
}

/* ---- single rows ---- */

sluice_status st_stored_row_read(st_snapshot *snapshot, const st_type_def *type, uint64_t place, const bool *needed,
                                 st_stored_row *ret_row, sluice_error *err)
{
    const uint32_t width = st_layout_width(type);
    st_fragment *fragment = NULL;
    uint32_t batch = 0;
    if (ret_row->room <= width) {
        free(ret_row->columns);
        ret_row->room = 0;
        ret_row->columns = calloc((size_t)width + 1, sizeof(st_column *) + sizeof(st_column));
        if (!ret_row->columns)
            return pf_fail_memory(err);
        ret_row->room = (size_t)width + 1;
    }
    memset((void *)ret_row->columns, 0, width * sizeof(st_column *));
    st_column *views = (void *)(ret_row->columns + width);
    PF_TRY(st_table_reader_get(snapshot, type->table, &ret_row->reader, err));
    PF_TRY(st_table_reader_fragment(ret_row->reader, (uint32_t)(place >> 32), &fragment, err));
    st_fragment_locate(fragment, (uint32_t)place, &batch, &ret_row->row);
    if (!needed)
        PF_TRY(st_fragment_expect_row(fragment, batch, ret_row->row, err));
    for (uint32_t i = 0; i < width; i++) {
        if (needed && !needed[i])
            continue;
        PF_TRY(st_reader_cell(ret_row->reader, (st_row_at){fragment, batch, .row = ret_row->row}, i, &views[i], NULL,
                              err));
        if (!st_type_reads_as(views[i].type, st_stored_type(st_snapshot_view(snapshot)->schema, type, i)))
            return pf_fail(err, SLUICE_CORRUPT, "a column of table %llu does not match its property type",
                           (unsigned long long)type->table);
        ret_row->columns[i] = &views[i];
    }
    return SLUICE_OK;
}

sluice_status st_source_row(st_source *source, const st_type_def *type, uint64_t place, const uint32_t *columns,
                            uint32_t count, st_column_builder *const *builders, sluice_error *err)
{
    st_projection projection;
    st_stored_row row = {0};
    bool *needed = NULL;
    sluice_status status;
    PF_GOTO(status, done, st_projection_begin(source, type, columns, count, &projection, err));
    PF_GOTO(status, done, PF_NEW(needed, st_layout_width(type), err));
    st_projection_mark(&projection, needed);
    PF_GOTO(status, done, st_stored_row_read(source->snapshot, type, place, needed, &row, err));
    for (uint32_t i = 0; i < count; i++)
        projection.columns[i].target = builders[i];
    status = append_row(&projection, row.columns, row.row, true, err);
done:
    free(row.columns);
    free(needed);
    st_projection_free(&projection);
    return status;
}

/* ---- JSON ---- */

typedef struct row_writer {
    const st_source *source;
    const st_type_def *type;
    st_stored_row row;
    st_extra extra;
    pf_buffer value;
    st_json *json;
} row_writer;

static void put_value(row_writer *w, const char *name)
{
    st_json_name(w->json, name);
    st_json_raw(w->json, (const char *)w->value.data, w->value.length);
    w->value.length = 0;
}

static sluice_status put_column(row_writer *w, uint32_t i, sluice_error *err)
{
    const char *name = st_stored_name(w->type, i);
    const st_column *column = w->row.columns[i];
    const bool null = st_column_is_null(column, w->row.row);
    const st_node *member = null && name[0] != '_' ? st_extra_find(&w->extra, name, strlen(name)) : NULL;
    if (null && !member && w->type->shared && !w->source->type) /* probably a property of other labels */
        return SLUICE_OK;
    if (null) {
        PF_TRY(member ? st_member_json(member, st_schema_has_points(w->source->schema), &w->value, err)
                      : pf_buffer_append_text(&w->value, "null", err));
    } else if (column->type == ST_FLOAT32 && st_stored_type(w->source->schema, w->type, i) == ST_FLOAT64) {
        const double wide = (double)((const float *)column->values)[w->row.row];
        PF_TRY(st_datum_json(ST_FLOAT64, (st_datum){&wide, sizeof wide}, &w->value, err));
    } else {
        PF_TRY(st_value_json(column, w->row.row, &w->value, err));
    }
    put_value(w, name);
    return SLUICE_OK;
}

static sluice_status put_labels(row_writer *w, sluice_error *err)
{
    PF_TRY(st_row_labels_text(w->type, w->row.columns[0], w->row.row, &w->value, err)); /* the views are one array */
    put_value(w, ST_PROPERTY_LABELS);
    return SLUICE_OK;
}

static int compare_label_names(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

sluice_status st_node_put_labels(st_element node, st_json *json, sluice_error *err)
{
    pf_buffer labels = {0};
    PF_ARRAY(const char *) sorted = {0};
    sluice_status status;
    PF_GOTO(status, done, st_element_labels(node, &labels, err));
    ST_EACH_LABEL(label, &labels)
    {
        PF_GOTO(status, done, PF_ARRAY_PUSH(&sorted, err, label));
    }
    PF_ARRAY_SORT(&sorted, compare_label_names);
    st_json_name(json, ST_PROPERTY_LABELS);
    st_json_array(json);
    for (size_t i = 0; i < sorted.count; i++)
        st_json_text(json, sorted.items[i]);
    st_json_array_end(json);
done:
    free((void *)sorted.items);
    pf_buffer_free(&labels);
    return status;
}

static sluice_status put_row(row_writer *w, uint64_t place, sluice_error *err)
{
    char room[ST_ALIAS_BYTES];
    uint64_t id = 0;
    PF_TRY(st_stored_row_read(w->source->snapshot, w->type, place, NULL, &w->row, err));
    PF_TRY(st_row_extra(w->type, w->row.columns[0], w->row.row, &w->extra, err));
    if (!w->type->edge && w->type->key_count == 0) {
        PF_TRY(st_reader_row_id(w->row.reader, (uint32_t)(place >> 32), (uint32_t)place, &id, err));
        st_json_name(w->json, "_row_id");
        st_json_unsigned(w->json, id);
    }
    for (uint32_t i = 0; i < st_layout_width(w->type); i++)
        if (st_source_shows(w->source, st_stored_name(w->type, i)))
            PF_TRY(put_column(w, i, err));
    for (const st_node *member = w->source->type ? NULL : w->extra.first; member; member = member->next) {
        const char *name = st_member_column(w->source, member, room);
        if (!name || st_stored_column(w->type, name) >= 0)
            continue;
        PF_TRY(st_member_json(member, st_schema_has_points(w->source->schema), &w->value, err));
        put_value(w, name);
    }
    return st_source_shows_labels(w->source) ? put_labels(w, err) : SLUICE_OK;
}

sluice_status st_source_row_json(st_source *source, const st_type_def *type, uint64_t place, st_json *json,
                                 sluice_error *err)
{
    st_source_state *state = source->state;
    row_writer w = {source, type, .json = json, .row = {.columns = state->row_columns, .room = state->row_room}};
    const sluice_status status = put_row(&w, place, err);
    state->row_columns = w.row.columns;
    state->row_room = w.row.room;
    st_tree_free(w.extra.tree);
    pf_buffer_free(&w.value);
    return status;
}

/* ---- aliases ---- */

/* A load may store labels in any order. */
static void name_labels(st_datum cell, char alias[ST_ALIAS_BYTES])
{
    st_datum last = {"", 0};
    for (unsigned words = 0; cell.bytes && last.bytes && words < ST_ALIAS_BYTES / 2; words++) {
        st_datum least = {0};
        for (st_datum rest = cell, item; st_items_next(LABELS, &rest, &item);)
            if (st_datum_compare(ST_STRING, item, last) > 0 && st_datum_compare(ST_STRING, item, least) < 0)
                least = item;
        st_alias_append(alias, least);
        last = least;
    }
    if (!alias[0])
        memcpy(alias, ST_UNLABELED, sizeof ST_UNLABELED);
}

static sluice_status name_end(st_snapshot *snapshot, const st_type_def *type, const st_column *keys, uint64_t row,
                              char alias[ST_ALIAS_BYTES], sluice_error *err)
{
    char own[ST_ALIAS_BYTES];
    st_table_reader *reader = NULL;
    uint32_t fragment = 0;
    uint64_t position = 0;
    bool found = false;
    if (type->shared && type->key_count == 1) {
        PF_TRY(st_table_reader_get(snapshot, type->table, &reader, err));
        PF_TRY(st_table_find_key(reader, &keys, 1, row, &found, &fragment, &position, err));
    }
    if (found)
        PF_TRY(st_row_type_name(snapshot, type, (uint64_t)fragment << 32 | position, own, err));
    const char *name = found ? own : type->name;
    st_alias_append(alias, (st_datum){name, strlen(name)});
    return SLUICE_OK;
}

sluice_status st_row_type_name(st_snapshot *snapshot, const st_type_def *type, uint64_t place,
                               char ret_name[ST_ALIAS_BYTES], sluice_error *err)
{
    const st_type_def *types = st_snapshot_view(snapshot)->schema->types;
    st_stored_row row = {0};
    bool *needed = NULL;
    sluice_status status;
    const int at = type->shared ? st_label_column(type) : -1;
    (void)snprintf(ret_name, ST_ALIAS_BYTES, "%s", !type->shared ? type->name : at < 0 ? ST_UNLABELED : "");
    if (at < 0)
        return SLUICE_OK;
    PF_TRY(PF_NEW(needed, st_layout_width(type), err));
    memset(needed, true, type->edge ? 2 : 0);
    needed[at] = true;
    PF_GOTO(status, done, st_stored_row_read(snapshot, type, place, needed, &row, err));
    if (type->edge) {
        PF_GOTO(status, done, name_end(snapshot, &types[type->from], row.columns[0], row.row, ret_name, err));
        st_alias_append(ret_name, st_cell(row.columns[at], row.row));
        status = name_end(snapshot, &types[type->to], row.columns[1], row.row, ret_name, err);
    } else {
        name_labels(st_cell(row.columns[at], row.row), ret_name);
    }
done:
    free(row.columns);
    free(needed);
    return status;
}
