/* See echo.h. */
#include "worker/ingest/echo.h"
#include "store/schema/extra.h"
#include "store/schema/families.h"
#include "store/value/scalar.h"
#include <string.h>

static bool has_text(const pf_buffer *buffer, st_datum text)
{
    return buffer->length == text.length && (text.length == 0 || memcmp(buffer->data, text.bytes, text.length) == 0);
}

/* Is the text the member's as JSON, as a string, or as a value of its own type? */
static sluice_status is_printed_as(const st_node *member, bool has_points, st_datum text, bool *ret_is,
                                   sluice_error *err)
{
    st_converter scratch = {0};
    pf_buffer printed = {0};
    st_typed value;
    sluice_status status;

    PF_GOTO(status, done, st_member_json(member, has_points, &printed, err));
    *ret_is = has_text(&printed, text);
    st_json_unquote(&printed);
    *ret_is |= has_text(&printed, text);
    printed.length = 0;
    PF_GOTO(status, done, st_member_value(&scratch, member, has_points, &value, err));
    if (value.datum.bytes)
        PF_GOTO(status, done, st_datum_text(value.type, value.datum, &printed, err));
    *ret_is |= value.datum.bytes && has_text(&printed, text);
done:
    pf_buffer_free(&printed);
    st_converter_free(&scratch);
    return status;
}

/* Integers are left to the comparison of texts, since different ones may round to one float. */
static bool is_same_number(const st_node *member, st_datum text)
{
    double own = 0, shown = 0;

    if (member->kind != ST_NODE_NUMBER || st_parse_f64(text.bytes, text.length, &shown) != ST_PARSE_OK)
        return false;
    const bool has_float =
        strpbrk(member->text, ".eE") || memchr(text.bytes, '.', text.length) || memchr(text.bytes, 'e', text.length);
    return has_float && st_parse_f64(member->text, member->length, &own) == ST_PARSE_OK && own == shown;
}

sluice_status wk_is_echo(const st_node *member, st_datum text, bool *ret_is, sluice_error *err)
{
    st_datum_room room = {0};
    st_datum compact = {0};

    *ret_is = is_same_number(member, text);
    if (*ret_is || member->kind == ST_NODE_NULL)
        return SLUICE_OK;
    PF_TRY(is_printed_as(member, true, text, ret_is, err));
    if (*ret_is || (member->kind != ST_NODE_ARRAY && member->kind != ST_NODE_OBJECT))
        return SLUICE_OK;
    sluice_status status = SLUICE_OK;
    if (st_datum_parse(ST_JSON, (st_text_style){0}, text.bytes, text.length, &room, &compact, NULL) == SLUICE_OK)
        status = is_printed_as(member, false, compact, ret_is, err); /* also for a schema without points */
    pf_buffer_free(&room.buffer);
    return status;
}

/* The field that fills this column of the type; the number of fields if there is none. */
static uint32_t find_field(const wk_mapping *mapping, uint32_t column)
{
    uint32_t i = 0;
    while (i < mapping->field_count &&
           (mapping->targets[i].kind != WK_TARGET_COLUMN || mapping->targets[i].column != column))
        i++;
    return i;
}

static st_datum text_of(const wk_rows *rows, wk_record *record, uint32_t field)
{
    st_datum text = {0};
    text.bytes = rows->input->format->text(rows->input, record, field, &text.length);
    return text;
}

static sluice_status clear_echo(const wk_rows *rows, wk_record *record, const st_node *member, sluice_error *err)
{
    const int property = st_extra_property(rows->columns->type, member);
    const uint32_t field = property < 0 ? record->kept : find_field(record->mapping, (uint32_t)property + rows->ends);
    bool is_echo = false;

    if (field < record->kept)
        PF_TRY(wk_is_echo(member, text_of(rows, record, field), &is_echo, err));
    if (is_echo)
        rows->input->format->clear(record, field);
    return SLUICE_OK;
}

/* A malformed record or cell is left to the format, which reports it. */
sluice_status wk_clear_echoes(const wk_rows *rows, wk_record *record, sluice_error *err)
{
    st_extra extra = {0};
    pf_buffer cell = {0};

    if (rows->extra < 0 || !rows->input->format->clear || record->fault || !record->mapping->present[rows->extra])
        return SLUICE_OK;
    const uint32_t field = find_field(record->mapping, (uint32_t)rows->extra);
    const st_datum text = field < record->kept ? text_of(rows, record, field) : (st_datum){0};
    if (text.length == 0 || *(const char *)text.bytes != '{')
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(&cell, text.bytes, text.length, err)); /* the next field's text may replace it */
    sluice_status status = SLUICE_OK;
    if (st_extra_parse((st_datum){cell.data, cell.length}, &extra, NULL) == SLUICE_RESOURCE_LIMIT)
        status = pf_fail_memory(err);
    for (const st_node *member = extra.first; member && status == SLUICE_OK; member = member->next)
        status = clear_echo(rows, record, member, err);
    st_tree_free(extra.tree);
    pf_buffer_free(&cell);
    return status;
}
