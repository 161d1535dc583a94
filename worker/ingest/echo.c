/* See echo.h. */
#include "worker/ingest/echo.h"
#include "store/format/tokens.h"
#include "store/format/utf8.h"
#include "store/labels/source.h"
#include "store/schema/families.h"
#include "store/value/scalar.h"
#include "worker/ingest/natural.h"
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

/* In JSON, "5" and 5 are different values with one text. */
static bool has_other_kind(const st_node *member, wk_cell cell)
{
    if (cell.kind < WK_CELL_STRING || member->kind == ST_NODE_OBJECT)
        return false;
    return (cell.kind == WK_CELL_STRING) != (member->kind == ST_NODE_STRING);
}

/* The cell's text may spell a number or JSON in another way, as a wider column or another program does. */
static sluice_status is_echo(const st_node *member, st_datum text, bool *ret_is, sluice_error *err)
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

static bool is_mark_entry(const st_node *entry)
{
    if (entry->kind != ST_NODE_STRING)
        return false;
    return strcmp(entry->text, ST_PROPERTY_EXTRA) == 0 || strcmp(entry->text, ST_MARK_AS_TEXT) == 0 ||
           st_type_parse(entry->text, &(st_type){0});
}

const st_node *wk_find_mark(const st_extra *extra)
{
    const st_node *mark = st_extra_find(extra, ST_EXPORT_MARK, strlen(ST_EXPORT_MARK));

    if (!mark || mark->kind != ST_NODE_OBJECT)
        return NULL;
    for (const st_node *entry = mark->first; entry; entry = entry->next)
        if (!is_mark_entry(entry))
            return NULL;
    return mark->first ? mark : NULL;
}

/* Is the cell a string, and no other value without its quotes? */
static bool is_only_text(const wk_spelling *spelling, wk_cell cell)
{
    if (!st_utf8_is_valid(cell.text, cell.length) || memchr(cell.text, 0, cell.length))
        return false;
    if (cell.kind >= WK_CELL_STRING)
        return cell.kind == WK_CELL_STRING;
    if (cell.kind != WK_CELL_STORED && wk_is_null_word(cell.text, cell.length, cell.kind == WK_CELL_QUOTED))
        return false;
    cell.kind = WK_CELL_QUOTED;
    return cell.length > 0 && !strchr("[{", cell.text[0]) && wk_nature_of(spelling, &cell).possible == 1u << ST_STRING;
}

static bool is_float(const char *text, size_t length)
{
    return memchr(text, '.', length) || memchr(text, 'e', length) || memchr(text, 'E', length);
}

/* Is the cell a JSON number of the member's kind, an integer or a float? */
static bool is_number_like(const wk_spelling *spelling, const st_node *member, wk_cell cell)
{
    const char *end = cell.text + cell.length;
    const bool has_fraction = is_float(member->text, member->length);
    st_token token;

    if (cell.kind == WK_CELL_STRING || (cell.kind < WK_CELL_STORED && spelling->decimal_comma) || cell.length == 0 ||
        st_token_scalar(cell.text, end, &token) != end || token.kind != ST_TOKEN_NUMBER ||
        is_float(cell.text, cell.length) != has_fraction)
        return false;
    return (has_fraction ? st_parse_f64(cell.text, cell.length, &(double){0})
                         : st_parse_i64(cell.text, cell.length, &(int64_t){0})) == ST_PARSE_OK;
}

/* Puts an edited echo in its member's place if it has that member's kind, which the column does not hold. */
static sluice_status replace_member(const wk_spelling *spelling, const st_node *member, wk_cell cell, pf_buffer *kept,
                                    bool *ret_replaced, sluice_error *err)
{
    st_node edited = *member;

    edited.text = cell.text;
    edited.length = cell.length;
    *ret_replaced = member->kind == ST_NODE_STRING
                        ? is_only_text(spelling, cell)
                        : member->kind == ST_NODE_NUMBER && is_number_like(spelling, member, cell);
    return *ret_replaced ? st_extra_put(kept, &edited, err) : SLUICE_OK;
}

sluice_status wk_sift_member(const wk_spelling *spelling, const st_node *member, const st_node *mark, wk_cell cell,
                             bool is_upsert, pf_buffer *kept, bool *ret_is_echo, sluice_error *err)
{
    const st_node *entry = mark ? st_node_member(mark, member->name) : NULL;

    *ret_is_echo = false;
    if (entry && cell.kind == WK_CELL_STRING && strcmp(entry->text, ST_MARK_AS_TEXT) == 0)
        cell.kind = WK_CELL_STORED;
    if (cell.kind > WK_CELL_NULL && !has_other_kind(member, cell))
        PF_TRY(is_echo(member, (st_datum){cell.text, cell.length}, ret_is_echo, err));
    if (!mark || member == mark)
        return SLUICE_OK;
    const bool is_unedited = *ret_is_echo || (cell.kind == WK_CELL_ABSENT && is_upsert);
    if (is_unedited || !entry)
        return st_extra_put(kept, member, err);
    return cell.kind > WK_CELL_NULL ? replace_member(spelling, member, cell, kept, ret_is_echo, err) : SLUICE_OK;
}

/* ---- records of the loader ---- */

/* The field that fills this column of the type; the number of fields if there is none. */
static uint32_t find_field(const wk_mapping *mapping, uint32_t column)
{
    uint32_t i = 0;
    while (i < mapping->field_count &&
           (mapping->targets[i].kind != WK_TARGET_COLUMN || mapping->targets[i].column != column))
        i++;
    return i;
}

/* A malformed cell is left to the format, which reports it. */
static sluice_status read_cell(const wk_input *input, wk_record *record, uint32_t field, wk_cell *ret_cell,
                               sluice_error *err)
{
    *ret_cell = (wk_cell){WK_CELL_ABSENT, "", 0};
    if (field >= record->kept)
        return SLUICE_OK;
    if (input->format->cell)
        return input->format->cell(input, record, field, ret_cell, &(wk_fault){0}, err);
    const unsigned flags = record->fields[field].flags; /* of JSON, where only strings need a kind of their own */
    ret_cell->kind = flags & WK_FIELD_QUOTED ? WK_CELL_STRING : WK_CELL_OBJECT;
    ret_cell->text = input->format->text(input, record, field, &ret_cell->length);
    if (flags & WK_FIELD_NULL)
        ret_cell->kind = WK_CELL_NULL;
    return SLUICE_OK;
}

/* A dict from Arrow has `_extra` as a string. Reading it has removed its escapes in place, so the field is that object now. */
static sluice_status read_extra(const wk_rows *rows, wk_record *record, wk_cell *ret_cell, sluice_error *err)
{
    const uint32_t field = find_field(record->mapping, (uint32_t)rows->extra);

    PF_TRY(read_cell(rows->input, record, field, ret_cell, err));
    if (ret_cell->kind == WK_CELL_STRING && ret_cell->length > 0 && ret_cell->text[0] == '{')
        record->fields[field].flags = WK_FIELD_OBJECT;
    return SLUICE_OK;
}

/* Makes the record's echoes null, and fills `kept`. */
static sluice_status sift_members(const wk_rows *rows, wk_record *record, const st_extra *extra, pf_buffer *kept,
                                  sluice_error *err)
{
    const st_node *mark = wk_find_mark(extra);

    for (const st_node *member = extra->first; member; member = member->next) {
        const int property = st_extra_property(rows->columns->type, member);
        uint32_t field = record->kept;
        bool is_shown = false;
        wk_cell cell;
        if (property >= 0)
            field = find_field(record->mapping, (uint32_t)property + rows->ends);
        PF_TRY(read_cell(rows->input, record, field, &cell, err));
        PF_TRY(wk_sift_member(&rows->input->dialect->spelling, member, mark, cell, rows->columns->partial, kept,
                              &is_shown, err));
        if (is_shown)
            rows->input->format->clear(record, field);
    }
    return SLUICE_OK;
}

sluice_status wk_add_without_echoes(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    const wk_format_ops *format = rows->input->format;
    st_extra extra = {0};
    pf_buffer given = {0}, kept = {0};
    wk_cell cell = {0};
    sluice_status status;

    if (rows->extra >= 0 && format->clear && !record->fault && record->mapping->present[rows->extra])
        PF_TRY(read_extra(rows, record, &cell, err));
    if (cell.length == 0 || cell.text[0] != '{')
        return format->add(rows, record, fault, err);
    PF_TRY(pf_buffer_append(&given, cell.text, cell.length, err)); /* the next cell's text may replace it */
    if (st_extra_parse((st_datum){given.data, given.length}, &extra, NULL) == SLUICE_RESOURCE_LIMIT) {
        status = pf_fail_memory(err);
        goto done;
    }
    PF_GOTO(status, done, sift_members(rows, record, &extra, &kept, err));
    PF_GOTO(status, done, format->add(rows, record, fault, err));
    if (wk_find_mark(&extra) && !fault->present) {
        st_builder_truncate(rows->builders[rows->extra], rows->length);
        status = st_append_datum(rows->builders[rows->extra], (st_datum){kept.data, kept.length}, err);
    }
done:
    st_tree_free(extra.tree);
    pf_buffer_free(&given);
    pf_buffer_free(&kept);
    return status;
}
