#include "store/value/point.h"
#include "worker/ingest/rows_build.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/ids.h"
#include "platform/reason.h"
#include "store/arrow/list.h"
#include "store/format/tokens.h"
#include "store/format/utf8.h"
#include "store/fragment/key.h"
#include "store/read/snapshot.h"
#include "store/schema/extra.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/echo.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/natural.h"
#include "worker/ingest/quick.h"
#include <stdlib.h>
#include <string.h>

#define MEMBER_BYTES (UINT64_C(4) + 16) /* of a key, at most, for a member that is no text: length and value */

/* Members that together must keep the limit of a key: a node's key, an end, an edge's own key, a unique tuple. */
typedef struct wk_key_group {
    uint32_t *columns; /* in the type's layout; an end is one column */
    uint32_t count;
} key_group;

/* ---- making ---- */

bool wk_rows_is_key(const wk_rows *rows, uint32_t column)
{
    return column < rows->ends || st_type_key_has(rows->columns->type, column - rows->ends);
}

static sluice_status make_checks(wk_rows *rows, sluice_error *err)
{
    const st_type_def *type = rows->columns->type;

    rows->checks = calloc(rows->count + 1, sizeof *rows->checks);
    rows->member_checks = calloc(2, sizeof *rows->member_checks);
    if (rows->checks == NULL || rows->member_checks == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < rows->count; i++) {
        bool end = i < rows->ends;
        const st_property *property = end ? NULL : &type->properties[i - rows->ends];
        const bool key = wk_rows_is_key(rows, i);
        PF_TRY(wk_check_make(property, rows->specs[i].type, key, &rows->checks[i], err));
        wk_check_hidden(&rows->checks[i], type);
        for (uint32_t m = 0; end && m < rows->specs[i].child_count; m++)
            PF_TRY(wk_check_make(NULL, rows->specs[i].children[m].type, true, &rows->member_checks[i][m], err));
    }
    return SLUICE_OK;
}

static bool can_be_long(const st_column_spec *spec)
{
    if (spec->type == ST_STRING || spec->type == ST_BYTES)
        return true;
    return spec->child_count > 0; /* of several members, one may be long, and all together */
}

static sluice_status add_group(wk_rows *rows, const uint32_t *columns, uint32_t count, uint32_t offset,
                               sluice_error *err)
{
    key_group *group = &rows->groups[rows->group_count];
    bool can = count > ST_KEY_MEMBERS_MAX;

    for (uint32_t i = 0; i < count; i++)
        can |= can_be_long(&rows->specs[columns[i] + offset]);
    if (!can)
        return SLUICE_OK;
    group->columns = calloc(count, sizeof *group->columns);
    if (group->columns == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < count; i++)
        group->columns[i] = columns[i] + offset;
    group->count = count;
    rows->group_count++;
    return SLUICE_OK;
}

static sluice_status make_groups(wk_rows *rows, sluice_error *err)
{
    const st_type_def *type = rows->columns->type;

    rows->groups = calloc(rows->ends + 1, sizeof *rows->groups);
    if (rows->groups == NULL)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i < rows->ends; i++)
        PF_TRY(add_group(rows, &i, 1, 0, err));
    return add_group(rows, type->key, type->key_count, rows->ends, err);
}

/* Bytes of a row in a column, without those of texts. */
static uint64_t bytes_of_slot(const st_column_spec *spec)
{
    uint64_t bytes = spec->child_count > 0 ? 0 : st_type_width(spec->type);

    for (uint32_t i = 0; i < spec->child_count; i++)
        bytes += bytes_of_slot(&spec->children[i]);
    return bytes > 0 ? bytes : sizeof(int32_t);
}

static sluice_status make_names(wk_rows *rows, sluice_error *err)
{
    static char name[] = "name";
    const wk_columns *columns = rows->columns;
    const bool wanted[3] = {columns->names_rows, columns->named[0], columns->named[1]};
    const st_column_spec spec = {.name = name, .type = ST_STRING, .nullable = true};

    for (unsigned i = 0; i < 3; i++)
        if (wanted[i])
            PF_TRY(st_column_builder_new(&spec, &rows->names[i], err));
    return SLUICE_OK;
}

/* Where a value may be missing although the type asks for one, a null stands for it until rows are completed. */
static bool may_be_missing(const wk_rows *rows, const wk_columns *columns, uint32_t column)
{
    return columns->partial && column >= rows->ends &&
           (!columns->mapping.present || !columns->mapping.present[column] ||
            (columns->mapping.sparse && !st_type_key_has(columns->type, column - rows->ends)));
}

sluice_status wk_rows_make(const wk_input *input, const wk_columns *columns, wk_rows **ret_rows, sluice_error *err)
{
    sluice_status status;
    wk_rows *rows = calloc(1, sizeof *rows);

    if (rows == NULL)
        return pf_fail_memory(err);
    rows->input = input;
    rows->columns = columns;
    rows->ends = columns->type->edge ? 2 : 0;
    PF_GOTO(status, failed, st_type_columns(columns->schema, columns->type, &rows->specs, &rows->count, err));
    rows->builders = calloc(rows->count + 1, sizeof(st_column_builder *));
    rows->views = calloc(rows->count + 1, sizeof *rows->views);
    if (rows->builders == NULL || rows->views == NULL) {
        status = pf_fail_memory(err);
        goto failed;
    }
    for (uint32_t i = 0; i < rows->count; i++) {
        rows->specs[i].nullable |= may_be_missing(rows, columns, i);
        PF_GOTO(status, failed, st_column_builder_new(&rows->specs[i], &rows->builders[i], err));
        rows->row_bytes += bytes_of_slot(&rows->specs[i]);
    }
    rows->extra = st_extra_column(columns->type);
    PF_GOTO(status, failed, make_names(rows, err));
    PF_GOTO(status, failed, make_checks(rows, err));
    PF_GOTO(status, failed, make_groups(rows, err));
    PF_GOTO(status, failed, PF_NEW(rows->quick, (size_t)rows->count + 2 * ST_KEY_MEMBERS_MAX, err));
    wk_quick_set(rows);
    *ret_rows = rows;
    return SLUICE_OK;
failed:
    wk_rows_free(rows);
    return status;
}

sluice_status wk_rows_admit(wk_rows *rows, const wk_columns *columns, sluice_error *err)
{
    PF_ASSERT(rows->length == 0 && columns->type->table == rows->columns->type->table);
    PF_ASSERT(columns->names_rows == rows->columns->names_rows);
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->specs[i].nullable || !may_be_missing(rows, columns, i))
            continue;
        rows->specs[i].nullable = true;
        st_column_builder_free(rows->builders[i]);
        rows->builders[i] = NULL;
        PF_TRY(st_column_builder_new(&rows->specs[i], &rows->builders[i], err));
    }
    return SLUICE_OK;
}

void wk_rows_read(wk_rows *rows, const wk_input *input, const wk_columns *columns)
{
    rows->input = input;
    rows->columns = columns;
    wk_quick_set(rows);
}

void wk_rows_free(wk_rows *rows)
{
    if (rows == NULL)
        return;
    for (uint32_t i = 0; i < rows->count; i++) {
        if (rows->builders)
            st_column_builder_free(rows->builders[i]);
        if (rows->checks)
            wk_check_free(&rows->checks[i]);
        for (uint32_t m = 0; rows->member_checks && i < rows->ends && m < ST_KEY_MEMBERS_MAX; m++)
            wk_check_free(&rows->member_checks[i][m]);
    }
    for (uint32_t i = 0; i < rows->group_count; i++)
        free(rows->groups[i].columns);
    free(rows->groups);
    free(rows->member_checks);
    free(rows->checks);
    free(rows->builders);
    free(rows->views);
    st_type_columns_free(rows->specs, rows->count);
    for (unsigned i = 0; i < 3; i++)
        st_column_builder_free(rows->names[i]);
    free(rows->quick);
    pf_buffer_free(&rows->room.buffer);
    pf_buffer_free(&rows->absent);
    pf_buffer_free(&rows->points);
    free(rows);
}

/* ---- one value ---- */

void wk_rows_refuse(wk_fault *fault, sluice_status code, const char *name, const char *what)
{
    wk_fault_set(fault, code, "column %s: %s", name, what);
}

sluice_status wk_rows_reject(const wk_target *target, const sluice_error *cause, wk_fault *fault, sluice_error *err)
{
    if (cause->code == SLUICE_CONSTRAINT_TYPE) {
        wk_rows_refuse(fault, cause->code, target->name, cause->text);
        return SLUICE_OK;
    }
    if (err)
        *err = *cause;
    return cause->code;
}

/* A default is checked like any value: a merge by release 0.2.0 could store one that fails its property's checks.
 * Without `fault` it is not: a partial row may never use it, and worker/load/upsert.c decides. */
static sluice_status add_default(wk_rows *rows, uint32_t column, const st_property *property, wk_fault *fault,
                                 sluice_error *err)
{
    st_column view;

    rows->default_bytes += property->default_value.length;
    PF_TRY(st_value_append(&property->default_value, rows->builders[column], err));
    if (!fault || !rows->checks[column].any || property->default_value.is_null)
        return SLUICE_OK;
    st_builder_view(rows->builders[column], &view);
    if (!wk_check_value(&rows->checks[column], property->name, &view, view.length - 1, fault)) {
        wk_hint(fault, "this is the property's default: give a value, or correct the default with `schema apply`");
        fault->reason = PF_REASON_UNFIT_PROPERTY;
    }
    return SLUICE_OK;
}

sluice_status wk_rows_nothing(wk_rows *rows, const wk_target *target, bool may_default, wk_fault *fault,
                              sluice_error *err)
{
    uint32_t column = target->column;
    const st_property *property = column < rows->ends ? NULL : &rows->columns->type->properties[column - rows->ends];

    if (target->kind == WK_TARGET_COLUMN && may_default && property && property->default_value.present)
        return add_default(rows, column, property, fault, err);
    if (target->kind == WK_TARGET_COLUMN && property && property->nullable)
        return st_append_null(rows->builders[column], err);
    wk_rows_refuse(fault, SLUICE_CONSTRAINT_NULL, target->name, "there is no value, and it may not be null");
    wk_hint(fault, "give it a value%s, or use --on-error skip to skip such rows%s",
            wk_rows_slot(rows, target).spec->type == ST_STRING ? " (an empty string is \"\")" : "",
            wk_rows_is_key(rows, column) ? "" : "; --evolve allows nulls in it");
    fault->reason = PF_REASON_BAD_ROW;
    return SLUICE_OK;
}

bool wk_rows_may_be_null(const wk_rows *rows, const wk_target *target)
{
    const uint32_t column = target->column;

    /* Not by the spec, which also has the nulls of the other admitted inputs. */
    return target->kind == WK_TARGET_COLUMN && column >= rows->ends &&
           (rows->columns->type->properties[column - rows->ends].nullable ||
            may_be_missing(rows, rows->columns, column));
}

wk_slot wk_rows_slot(const wk_rows *rows, const wk_target *target)
{
    uint32_t column = target->column, member = target->member;

    if (target->kind == WK_TARGET_MEMBER)
        return (wk_slot){&rows->specs[column].children[member], st_builder_child(rows->builders[column], member),
                         &rows->member_checks[column][member]};
    return (wk_slot){&rows->specs[column], rows->builders[column], &rows->checks[column]};
}

static sluice_status too_long(const wk_target *target, size_t length, wk_fault *fault)
{
    wk_fault_set(fault, SLUICE_RESOURCE_LIMIT, "column %s: a value of %zu bytes is longer than the limit of %llu",
                 target->name, length, (unsigned long long)WK_VALUE_MAX);
    return SLUICE_OK;
}

sluice_status wk_rows_datum(wk_rows *rows, const wk_target *target, const wk_slot *slot, st_datum value,
                            wk_fault *fault, sluice_error *err)
{
    st_column view;

    if (!value.bytes)
        return wk_rows_nothing(rows, target, false, fault, err);
    if (value.length > WK_VALUE_MAX)
        return too_long(target, value.length, fault);
    if (st_type_has_items(slot->spec->type)) /* it may be much longer than its text */
        rows->default_bytes += value.length;
    PF_TRY(st_append_datum(slot->builder, value, err));
    if (slot->check->any) {
        st_builder_view(slot->builder, &view);
        (void)wk_check_value(slot->check, target->name, &view, view.length - 1, fault);
    }
    return SLUICE_OK;
}

/* Would this text, from { to }, be another point or none if it were read without the system? */
static bool depends_on_crs(const char *text, size_t length, const st_crs *crs)
{
    const st_point_fields stated = {.given[ST_POINT_CRS] = true, .numbers[ST_POINT_CRS] = crs->srid};
    st_point_fields own = {0};
    st_point with, without;

    if (st_point_parse_fields(text + 1, length - 2, &own) || own.given[ST_POINT_CRS] || own.given[ST_POINT_SRID])
        return false;
    if (st_point_parse_any(text, length, own, &without))
        return !st_point_parse_any(text, length, stated, &with);
    return without.crs != crs;
}

/* Copies the text, and names the system in each point that needs it, so that {x:1,y:2} keeps its meaning without the heading. */
static sluice_status add_crs(const st_crs *crs, wk_name text, pf_buffer *copy, sluice_error *err)
{
    const char *at = text.text, *const end = at + text.length;

    copy->length = 0;
    for (const char *open; (open = memchr(at, '{', (size_t)(end - at)));) {
        const char *close = memchr(open, '}', (size_t)(end - open));
        if (!close)
            break;
        PF_TRY(pf_buffer_append(copy, at, (size_t)(close - at), err));
        if (depends_on_crs(open, (size_t)(close + 1 - open), crs))
            PF_TRY(pf_buffer_append_format(copy, err, ",crs:%s", crs->name));
        at = close;
    }
    return pf_buffer_append(copy, at, (size_t)(end - at), err);
}

static sluice_status parse_spelled(wk_rows *rows, const wk_target *target, st_type type, const char *text,
                                   size_t length, st_datum *ret_value, sluice_error *err)
{
    const wk_spelling *spelling = target->spelled ? &target->spelling : &rows->input->dialect->spelling;

    return wk_parse_spelled(spelling, rows->input->format->has_header, type, target->style, (st_datum){text, length},
                            &rows->room, ret_value, err);
}

/* A list of strings as an export writes it, if an item has U+0000, which the usual parser refuses. */
static sluice_status parse_list_with_nul(wk_rows *rows, const char *text, size_t length, st_datum *ret_value,
                                         sluice_error *err)
{
    const st_type type = ST_LIST_OF(ST_STRING);
    pf_buffer item = {0}, *packed = &rows->room.buffer;
    st_tokens tokens;
    st_token token;
    sluice_status status = SLUICE_OK;

    packed->length = 0;
    st_tokens_begin(&tokens, text, length);
    tokens.allow_nul = true;
    bool valid = st_tokens_next(&tokens, &token) && token.kind == ST_TOKEN_ARRAY;
    for (uint64_t count = 1; valid && (valid = st_tokens_next(&tokens, &token)); count++) {
        st_datum datum = {0};
        if (token.kind == ST_TOKEN_STRING) {
            item.length = 0;
            PF_GOTO(status, done, st_token_decode(&token, &item, err));
            datum = (st_datum){item.length ? (const char *)item.data : "", item.length};
        } else if (token.kind != ST_TOKEN_NULL) {
            break;
        }
        PF_GOTO(status, done, st_items_check_count(type, count, err));
        PF_GOTO(status, done, st_items_put(type, datum, packed, err));
    }
    if (!valid || token.kind != ST_TOKEN_ARRAY_END || !st_tokens_next(&tokens, &token))
        status = pf_fail(err, SLUICE_CONSTRAINT_TYPE, "a list with U+0000 must be a JSON array of strings");
    *ret_value = (st_datum){packed->length ? (const char *)packed->data : "", packed->length};
done:
    pf_buffer_free(&item);
    return status;
}

static void hint_at_text(const wk_rows *rows, const wk_target *target, st_type type, const char *text, size_t length,
                         wk_fault *fault)
{
    const wk_spelling *spelling = target->spelled ? &target->spelling : &rows->input->dialect->spelling;
    const wk_format_ops *format = rows->input->format;
    const bool is_text = format->has_header || format == &wk_jsonl_ops;
    const char *flag = type > ST_UINT64 && is_text ? wk_spelling_hint(text, length, format->has_header) : NULL;
    char own[sizeof fault->hint];

    wk_hint_type(type, fault);
    /* No other flag overrides a heading's options, and the one for decimal commas must not be suggested twice. */
    if (wk_hint_spelling(spelling, target->spelled, type, text, length, fault) &&
        (target->spelled || st_type_is_number(type)))
        flag = NULL;
    memcpy(own, fault->hint, sizeof own);
    if (target->column >= rows->ends)
        wk_hint_wider(spelling, type, wk_rows_is_key(rows, target->column), text, length, fault);
    if (flag && own[0])
        wk_hint(fault, "%s; %s", own, flag);
}

void wk_rows_guard(const wk_rows *rows, const wk_target *target, wk_guard *guard, wk_name value, wk_fault *fault)
{
    const wk_dialect *dialect = rows->input->dialect;
    const st_column_spec *spec = wk_rows_slot(rows, target).spec;
    const char *type = rows->columns->type->name;
    const bool is_export = rows->input->remap.codes == WK_CODES_REFUSED;
    const wk_guarded number = {target->name, is_export || target->column < rows->ends ? NULL : type,   spec->name,
                               spec->type,   target->spelled ? &target->spelling : &dialect->spelling, value.text,
                               value.length};

    if (fault->present || !st_type_is_number(spec->type) || (target->is_typed && !target->spelled && !is_export))
        return;
    wk_guard_number(guard, &number, fault);
    if (!fault->present || is_export)
        return;
    const wk_column_type given = wk_find_column_type(dialect, type, target->name);
    fault->present = !given.item.text || given.is_found;
}

sluice_status wk_rows_text(wk_rows *rows, const wk_target *target, const char *text, size_t length, wk_fault *fault,
                           sluice_error *err)
{
    const bool allow_nul = rows->input->dialect->allow_nul;
    wk_slot slot = wk_rows_slot(rows, target);
    sluice_error error;
    st_datum value;

    if (target->crs && length > 0) {
        PF_TRY(add_crs(target->crs, (wk_name){text, length}, &rows->points, err));
        text = (const char *)rows->points.data;
        length = rows->points.length;
    }
    if (length > WK_VALUE_MAX)
        return too_long(target, length, fault);
    if (slot.spec->type == ST_STRING && !allow_nul && length > 0 && memchr(text, 0, length) != NULL) {
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, target->name, "there is a NUL byte in the text");
        if (rows->input->format == &wk_csv_ops)
            wk_hint(fault, "remove such bytes from the uncompressed UTF-8 text first, for example: tr -d '\\000'");
        else
            wk_hint(fault, "remove NUL from the values first; to keep it, cast an Arrow or Parquet column to binary, "
                           "for a property of type bytes");
        return SLUICE_OK;
    }
    if (wk_float_rounds_integer(slot.spec->type, text, length)) {
        wk_refuse_rounded(target, slot.spec->type, text, length, fault);
        return SLUICE_OK;
    }
    if (wk_quick_of(rows, target)->guard.refuses_codes)
        wk_rows_guard(rows, target, &wk_quick_of(rows, target)->guard, (wk_name){text, length}, fault);
    if (fault->present)
        return SLUICE_OK;
    if (slot.spec->type == ST_STRUCT) {
        if (st_value_parse(slot.spec, text, length, slot.builder, &error) == SLUICE_OK)
            return SLUICE_OK;
    } else if (allow_nul && slot.spec->type == ST_LIST_OF(ST_STRING) && memmem(text, length, "\\u0000", 6)) {
        if (parse_list_with_nul(rows, text, length, &value, &error) == SLUICE_OK)
            return wk_rows_datum(rows, target, &slot, value, fault, err);
    } else if (parse_spelled(rows, target, slot.spec->type, text, length, &value, &error) == SLUICE_OK) {
        return wk_rows_datum(rows, target, &slot, value, fault, err);
    }
    if (rows->input->remap.guards_formats)
        PF_TRY(wk_check_found_format(target, slot.spec->type, (wk_name){text, length}, err));
    PF_TRY(wk_rows_reject(target, &error, fault, err));
    hint_at_text(rows, target, slot.spec->type, text, length, fault);
    return SLUICE_OK;
}

void wk_rows_label(const wk_rows *rows, const wk_target *target, const char *text, size_t length, wk_fault *fault)
{
    const char *type = rows->columns->type->name;
    char shown[WK_SHOWN_ROOM];

    if (rows->input->remap.sampled && length != strlen(type))
        wk_rows_refuse(fault, SLUICE_CONSTRAINT_CHECK, target->name, "a label is unlike those of the sample");
    for (size_t at = 0, end = strlen(type); end <= length; at++, end++)
        if ((at == 0 || text[at - 1] == ';') && (end == length || text[end] == ';') &&
            memcmp(text + at, type, end - at) == 0)
            return;
    if (length > 0)
        wk_fault_set(fault, SLUICE_CONSTRAINT_CHECK, "column %s: %s is not the type %s", target->name,
                     wk_shown(text, length, shown), type);
}

/* ---- what every record needs ---- */

static uint64_t member_bytes(const st_column *column, uint64_t row)
{
    uint64_t bytes = 0;

    if (column->type == ST_STRING || column->type == ST_BYTES)
        return 4 + (uint64_t)(column->offsets[row + 1] - column->offsets[row]);
    if (column->child_count == 0)
        return st_type_kind(column->type) == ST_DECIMAL ? MEMBER_BYTES : 4 + sizeof(uint64_t);
    for (uint32_t i = 0; i < column->child_count; i++)
        bytes += member_bytes(&column->children[i], row);
    return bytes;
}

/* The input column that a column of the type comes from, for the place of a fault. */
static uint32_t field_of(const wk_mapping *mapping, uint32_t column)
{
    for (uint32_t i = 0; i < mapping->field_count; i++)
        if ((mapping->targets[i].kind == WK_TARGET_COLUMN || mapping->targets[i].kind == WK_TARGET_MEMBER) &&
            mapping->targets[i].column == column)
            return i;
    return 0;
}

static void check_groups(wk_rows *rows, const wk_mapping *mapping, wk_fault *fault)
{
    for (uint32_t g = 0; g < rows->group_count && !fault->present; g++) {
        const key_group *group = &rows->groups[g];
        uint64_t bytes = 0;
        for (uint32_t i = 0; i < group->count; i++) {
            st_column view;
            st_builder_view(rows->builders[group->columns[i]], &view);
            bytes += member_bytes(&view, rows->length);
        }
        if (bytes <= ST_KEY_BYTES_MAX)
            continue;
        fault->column = field_of(mapping, group->columns[0]);
        wk_fault_set(fault, SLUICE_RESOURCE_LIMIT, "column %s: a key of %llu bytes is longer than the limit of %u",
                     rows->specs[group->columns[0]].name, (unsigned long long)bytes, ST_KEY_BYTES_MAX);
    }
}

static bool has_members(const wk_mapping *mapping, uint32_t column)
{
    for (uint32_t i = 0; i < mapping->field_count; i++)
        if (mapping->targets[i].kind == WK_TARGET_MEMBER && mapping->targets[i].column == column)
            return true;
    return false;
}

static bool is_generated(const st_property *property)
{
    return !property->nullable && property->type == ST_INT64 && st_property_is_hidden(property);
}

/* Consecutive from a random start of 62 bits. Like any key it is checked, so a collision would be a duplicate key. */
static sluice_status add_generated_id(wk_rows *rows, uint32_t column, sluice_error *err)
{
    if (rows->next_id == 0) {
        pf_id random = pf_id_new();
        for (unsigned i = 8; i < sizeof random.bytes; i++)
            rows->next_id = (rows->next_id << 8 | random.bytes[i]) & (UINT64_MAX >> 2);
    }
    return st_append_i64(rows->builders[column], (int64_t)rows->next_id++, err);
}

static sluice_status add_partition(wk_rows *rows, uint32_t column, const char *value, wk_fault *fault,
                                   sluice_error *err)
{
    const wk_target target = {WK_TARGET_COLUMN, .column = column, .name = rows->specs[column].name};

    rows->default_bytes += value ? strlen(value) : 0;
    PF_TRY(value ? wk_rows_text(rows, &target, value, strlen(value), fault, err)
                 : wk_rows_nothing(rows, &target, true, fault, err));
    if (fault->present)
        wk_hint(fault, "the value comes from a directory named COLUMN=VALUE: rename it, or give the file that column");
    return SLUICE_OK;
}

/* Ends given by members are closed; what no input column fills gets its default, a generated key, or null. */
static sluice_status add_rest(wk_rows *rows, const wk_mapping *mapping, wk_fault *fault, sluice_error *err)
{
    for (uint32_t i = 0; i < rows->count && !fault->present; i++) {
        if (i < rows->ends) {
            if (rows->specs[i].child_count > 0 && has_members(mapping, i))
                PF_TRY(st_append_struct(rows->builders[i], err));
            continue;
        }
        if (mapping->partitions && mapping->partitions[i])
            PF_TRY(add_partition(rows, i, mapping->partitions[i]->value, fault, err));
        if (mapping->present[i])
            continue;
        const st_property *property = &rows->columns->type->properties[i - rows->ends];
        if (property->default_value.present)
            PF_TRY(add_default(rows, i, property, rows->columns->partial ? NULL : fault, err));
        else if (is_generated(property))
            PF_TRY(add_generated_id(rows, i, err));
        else
            PF_TRY(st_append_null(rows->builders[i], err));
    }
    return SLUICE_OK;
}

static sluice_status note_absent(wk_rows *rows, const wk_record *record, sluice_error *err)
{
    uint8_t bits[(ST_SCHEMA_PROPERTIES_MAX + 2 + 7) / 8];
    size_t stride = wk_rows_absent_stride(rows->count);

    memset(bits, 0, stride);
    for (uint32_t i = 0; i < rows->count; i++)
        if (!record->mapping->present[i])
            bits[i / 8] |= (uint8_t)(1u << i % 8);
    if (rows->input->format->mark_absent)
        rows->input->format->mark_absent(record, bits);
    return pf_buffer_append(&rows->absent, bits, stride, err);
}

/* ---- load-local names ---- */

static sluice_status append_name(wk_rows *rows, unsigned which, const char *text, size_t length, sluice_error *err)
{
    const char *space = rows->columns->spaces[which];
    pf_buffer name = {0};
    sluice_status status;

    if (space == NULL)
        return st_append_bytes(rows->names[which], text, length, err);
    PF_GOTO(status, done, pf_buffer_append(&name, space, strlen(space) + 1, err)); /* the zero is no part of a space */
    PF_GOTO(status, done, pf_buffer_append(&name, text, length, err));
    status = st_append_bytes(rows->names[which], name.data, name.length, err);
done:
    pf_buffer_free(&name);
    return status;
}

/* A row may have no name; an edge has both ends. */
static sluice_status add_name(wk_rows *rows, wk_record *record, uint32_t i, wk_fault *fault, sluice_error *err)
{
    const wk_target *target = &record->mapping->targets[i];
    unsigned which = target->names - WK_NAMES_ROW;
    size_t length = 0;
    const char *text = "";

    if (record->fields == NULL || (record->fields[i].flags & WK_FIELD_NULL) == 0)
        text = rows->input->format->text(rows->input, record, i, &length);
    if (rows->names[which] == NULL && rows->columns->mapping.targets) /* nobody asks for them */
        return SLUICE_OK;
    fault->column = i;
    if (rows->names[which] == NULL)
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, target->name, "the first record of the file has no such name");
    else if (length > ST_KEY_BYTES_MAX)
        wk_rows_refuse(fault, SLUICE_RESOURCE_LIMIT, target->name, "a name exceeds the key length limit");
    else if (length > 0 && !st_utf8_is_valid(text, length))
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, target->name, "a name is not UTF-8");
    else if (length > 0 && memchr(text, 0, length) != NULL)
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, target->name, "there is a NUL byte in the text");
    else if (length > 0)
        return append_name(rows, which, text, length, err);
    else if (target->names == WK_NAMES_ROW)
        return st_append_null(rows->names[which], err);
    else
        wk_rows_refuse(fault, SLUICE_CONSTRAINT_NULL, target->name, "there is no value, and it may not be null");
    return SLUICE_OK;
}

static sluice_status add_names(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    const wk_mapping *mapping = record->mapping;

    for (uint32_t i = 0; i < mapping->field_count && i < record->kept && !fault->present; i++)
        if (mapping->targets[i].names != WK_NAMES_NOTHING)
            PF_TRY(add_name(rows, record, i, fault, err));
    if (!fault->present && rows->names[0] &&
        st_builder_length(rows->names[0]) == rows->length) /* no such column here */
        return st_append_null(rows->names[0], err);
    return SLUICE_OK;
}

void wk_rows_names(const wk_rows *rows, wk_naming which, st_column *ret_texts)
{
    st_builder_view(rows->names[which - WK_NAMES_ROW], ret_texts);
}

sluice_status wk_rows_resolve(wk_rows *rows, wk_naming which, const uint64_t *ids, sluice_error *err)
{
    return st_append_values(rows->builders[which == WK_NAMES_TO], ids, rows->length, err);
}

/* ---- one record ---- */

static sluice_status add_values(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    PF_TRY(wk_add_without_echoes(rows, record, fault, err));
    if (rows->input->remap.inferred && !fault->present)
        wk_natural_check(rows, record, fault);
    if (fault->present)
        return SLUICE_OK;
    if (rows->extra >= 0)
        PF_TRY(st_extra_settle(rows->columns->type, rows->builders, (uint32_t)rows->extra, rows->length,
                               &rows->room.buffer, err));
    if (!record->mapping->direct || rows->names[0]) {
        PF_TRY(add_names(rows, record, fault, err));
        if (fault->present)
            return SLUICE_OK;
        PF_TRY(add_rest(rows, record->mapping, fault, err));
        if (fault->present) {
            fault->column = UINT32_MAX; /* of no column of the input */
            return SLUICE_OK;
        }
    }
    /* No text is longer than what it was made of. */
    if (record->length + rows->default_bytes + ST_KEY_LEAVES_MAX * MEMBER_BYTES > ST_KEY_BYTES_MAX)
        check_groups(rows, record->mapping, fault);
    return SLUICE_OK;
}

sluice_status wk_rows_add(wk_rows *rows, wk_record *record, wk_fault *ret_fault, sluice_error *err)
{
    sluice_status status;

    ret_fault->present = false;
    rows->default_bytes = 0;
    status = add_values(rows, record, ret_fault, err);
    if (status != SLUICE_OK || ret_fault->present) {
        for (uint32_t i = 0; i < rows->count; i++)
            if (i >= rows->ends || !rows->columns->named[i])
                st_builder_truncate(rows->builders[i], rows->length);
        for (unsigned i = 0; i < 3; i++)
            if (rows->names[i])
                st_builder_truncate(rows->names[i], rows->length);
        return status;
    }
    if (rows->columns->partial || rows->columns->lists_absent)
        PF_TRY(note_absent(rows, record, err));
    rows->length++;
    rows->bytes += record->length + rows->row_bytes + rows->default_bytes;
    return SLUICE_OK;
}

/* Does add_values do nothing but call the format, and fill the other columns with constants? */
static bool adds_only_constants(const wk_rows *rows, const wk_mapping *mapping)
{
    const st_type_def *type = rows->columns->type;

    for (uint32_t i = 0; i < type->property_count; i++)
        if (!mapping->present[i + rows->ends] && is_generated(&type->properties[i]))
            return false;
    return !rows->input->remap.inferred && !mapping->partitions && rows->group_count == 0 && !rows->names[0] &&
           !rows->names[1] && !rows->names[2];
}

sluice_status wk_rows_add_alike(wk_rows *rows, wk_record *record, uint64_t most, uint64_t bytes, uint64_t *ret_count,
                                sluice_error *err)
{
    const uint64_t each = record->length + rows->row_bytes + rows->default_bytes;
    const size_t stride = wk_rows_absent_stride(rows->count);

    *ret_count = 0;
    if (!rows->columns->partial || !rows->input->format->add_alike || rows->bytes >= bytes ||
        !adds_only_constants(rows, record->mapping))
        return SLUICE_OK;
    const uint64_t room = (bytes - rows->bytes + each - 1) / each;
    PF_TRY(rows->input->format->add_alike(rows, record, most < room ? most : room, ret_count, err));
    const uint64_t count = *ret_count;
    for (uint32_t i = rows->ends; count > 0 && i < rows->count; i++) {
        const st_value *value = &rows->columns->type->properties[i - rows->ends].default_value;
        if (record->mapping->present[i])
            continue;
        for (uint64_t row = 0; value->present && row < count; row++)
            PF_TRY(st_value_append(value, rows->builders[i], err));
        if (!value->present)
            PF_TRY(st_append_nulls(rows->builders[i], count, err));
    }
    PF_TRY(pf_buffer_reserve(&rows->absent, count * stride, err));
    uint8_t *bits = rows->absent.data + rows->absent.length - stride;
    for (size_t filled = stride, total = (count + 1) * stride; filled < total; filled *= 2)
        memcpy(bits + filled, bits, filled < total - filled ? filled : total - filled);
    rows->absent.length += count * stride;
    rows->length += count;
    rows->bytes += count * each;
    return SLUICE_OK;
}

uint64_t wk_rows_length(const wk_rows *rows)
{
    return rows->length;
}

uint64_t wk_rows_bytes(const wk_rows *rows)
{
    return rows->bytes;
}

const st_column *wk_rows_columns(wk_rows *rows, uint32_t *ret_count)
{
    for (uint32_t i = 0; i < rows->count; i++) {
        PF_ASSERT(st_builder_length(rows->builders[i]) == rows->length);
        st_builder_view(rows->builders[i], &rows->views[i]);
    }
    *ret_count = rows->count;
    return rows->views;
}

const st_column_spec *wk_rows_specs(const wk_rows *rows, uint32_t *ret_count)
{
    *ret_count = rows->count;
    return rows->specs;
}

void wk_rows_reset(wk_rows *rows)
{
    for (uint32_t i = 0; i < rows->count; i++)
        st_builder_truncate(rows->builders[i], 0);
    for (unsigned i = 0; i < 3; i++)
        if (rows->names[i])
            st_builder_truncate(rows->names[i], 0);
    rows->length = 0;
    rows->bytes = 0;
    rows->absent.length = 0;
}

const uint8_t *wk_rows_absent(const wk_rows *rows)
{
    return rows->absent.data;
}
