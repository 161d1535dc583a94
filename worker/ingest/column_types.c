/* See column_types.h. */
#include "worker/ingest/column_types.h"

#include "platform/array.h"
#include "store/schema/guess.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/natural.h"
#include <stdio.h>
#include <stdlib.h>

#define QUOTED_ROWS 10000u /* that must have quotes around every field */

/* ---- items ---- */

static wk_heading split_kind(const wk_column_type *found)
{
    return wk_heading_split(found->heading, strlen(found->heading));
}

/* False if the item has no KIND. *ret_name is all before it. */
static bool split_item(wk_name item, wk_name *ret_name, wk_column_type *ret_found)
{
    const char *equals = memrchr(item.text, '=', item.length);

    if (!equals || item.text + item.length - equals > (ptrdiff_t)WK_KIND_MAX)
        return false;
    *ret_name = (wk_name){item.text, (size_t)(equals - item.text)};
    *ret_found = (wk_column_type){item, .is_found = ret_name->length + 1 < item.length && equals[1] == '{'};
    (void)snprintf(ret_found->heading, sizeof ret_found->heading, ":%.*s", (int)(item.length - ret_name->length - 1),
                   equals + 1);
    return true;
}

bool wk_is_type_item(const char *item)
{
    wk_column_type found;
    wk_target target = {0};
    wk_name name;
    st_type type;

    if (!split_item((wk_name){item, strlen(item)}, &name, &found) || !memchr(name.text, '.', name.length) ||
        item[0] == '.' || strchr(item, '\n'))
        return false;
    const wk_heading kind = split_kind(&found);
    const bool is_valid = wk_heading_type(&kind, &type) && !wk_heading_style(kind, type, &target);
    free(target.format);
    return is_valid;
}

/* The bytes of `TYPE.` at the start of an item's name; 0 if it has another type. */
static size_t measure_type(wk_name name, const char *type)
{
    type += strncmp(type, "type:", 5) == 0 ? 5 : strspn(type, "[:");
    const size_t length = strlen(type) - (type[0] && type[strlen(type) - 1] == ']');
    const size_t start = name.length > 0 && name.text[0] == ':';

    if (name.length > 0 && name.text[0] == '.')
        return 1;
    if (name.length <= start + length || name.text[start + length] != '.' ||
        memcmp(name.text + start, type, length) != 0)
        return 0;
    return start + length + 1;
}

const char *wk_drop_item_type(const char *item, const char *type)
{
    const size_t skipped = measure_type((wk_name){item, strlen(item)}, type);
    return skipped > 0 ? item + skipped - 1 : NULL;
}

wk_column_type wk_find_type_item(const char *items, const char *type, const char *column)
{
    wk_column_type best = {0}, found;
    wk_name name;

    for (const char *at = items; at; at = at[0] ? at + 1 : NULL) {
        const wk_name item = {at, strcspn(at, "\n")};
        at += item.length;
        const size_t skipped = split_item(item, &name, &found) ? measure_type(name, type) : 0;
        if (skipped == 0)
            continue;
        name = (wk_name){name.text + skipped, name.length - skipped};
        if (name.length == strlen(column) && memcmp(name.text, column, name.length) == 0)
            return found;
        if (wk_is_loosely(&name, column))
            best = found;
    }
    return best;
}

wk_column_type wk_find_column_type(const wk_dialect *dialect, const char *type, const char *column)
{
    wk_column_type found = wk_find_type_item(dialect->stated_types, type, column);

    found.is_stated = found.item.text != NULL;
    if (!found.is_stated)
        found = wk_find_type_item(dialect->column_types, type, column);
    const bool is_for_dates = strstr(found.heading, "{format:"), is_for_text = strstr(found.heading, "{null:");
    if (found.is_found && !is_for_text && wk_spelling_applies(&dialect->spelling, is_for_dates ? ST_DATE : ST_FLOAT64))
        return (wk_column_type){0};
    if (found.is_found && dialect->delimiter == ',' && strstr(found.heading, "decimal:comma}"))
        return (wk_column_type){0}; /* between commas, a point is decimal */
    return found;
}

bool wk_states_text(const wk_column_type *given)
{
    return strcmp(given->heading, ":string") == 0;
}

bool wk_stated_type_fits(st_type stated, st_type stored)
{
    return stated == stored || (st_type_is_number(stated) && st_type_is_number(stored)) ||
           (stated == ST_DATE && stored == ST_TIMESTAMP);
}

/* ---- a load ---- */

static const st_property *find_property(const wk_columns *columns, const wk_target *target)
{
    const uint32_t ends = columns->type->edge ? 2 : 0;

    if (target->kind != WK_TARGET_COLUMN || target->column < ends)
        return NULL;
    return &columns->type->properties[target->column - ends];
}

/* An item of the record that no longer fits its property is ignored, since the schema decides. */
static void apply_item(const wk_dialect *dialect, const st_type_def *type, const st_property *property,
                       wk_target *target, wk_fault *fault)
{
    const wk_column_type given = wk_find_column_type(dialect, type->name, property->name);
    const wk_heading kind = split_kind(&given);
    wk_target styled = {target->kind, target->names, target->column, .name = target->name};
    st_type stated = property->type;

    target->keeps_quotes = styled.keeps_quotes = wk_states_text(&given);
    if (!given.item.text || (target->is_typed && !given.is_stated))
        return;
    (void)wk_heading_type(&kind, &stated);
    if (wk_stated_type_fits(stated, property->type) && !wk_heading_style(kind, property->type, &styled)) {
        free(target->format);
        *target = styled;
        return;
    }
    free(styled.format);
    if (!given.is_stated)
        return;
    wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE, "--type: %s.%s has the type %s", type->name, property->name,
                 st_type_name(property->type));
    wk_hint(fault, "change the property's type first");
}

/* Returns whether to go on. */
typedef bool examine_fn(void *context, const wk_record *record);

/* Reads the rows from the first on, which usually decides. A malformed one ends the search: the load reports that in its proper order. */
static sluice_status examine_rows(const wk_input *input, uint32_t count, examine_fn *examine, void *context,
                                  sluice_error *err)
{
    const wk_csv_start start = {
        .offset = input->mark, .line = 1, .piece = 65536, .fields = count, .record_max = UINT64_C(1) << 20};
    wk_record *record = NULL;
    wk_csv *csv = NULL;

    PF_TRY(wk_csv_open(&input->lexer, &input->source, &start, &csv, err));
    for (uint64_t row = 0; wk_csv_next(csv, &record, NULL) == SLUICE_OK && record; row++) {
        const bool is_header = row == 0 && !input->dialect->no_header && !input->dialect->header_first_only;
        if (!is_header && !examine(context, record))
            break;
    }
    wk_csv_close(csv);
    return SLUICE_OK;
}

typedef struct quote_signs {
    uint32_t fields, rows;
    bool has_bare;
} quote_signs;

static bool note_quotes(void *context, const wk_record *record)
{
    quote_signs *signs = context;

    if (record->count != signs->fields) /* a bad row, which may be skipped, shows nothing */
        return ++signs->rows < QUOTED_ROWS;
    for (uint32_t i = 0; i < record->kept; i++)
        signs->has_bare |= !(record->fields[i].flags & WK_FIELD_QUOTED);
    return ++signs->rows < QUOTED_ROWS && !signs->has_bare;
}

sluice_status wk_begins_with_quote(const wk_input *input, bool *ret_begins, sluice_error *err)
{
    char first = '\n'; /* titles and comments have become empty lines */

    for (uint64_t at = input->mark; first == '\n' && at < input->source.size; at++)
        PF_TRY(wk_source_read(&input->source, at, &first, 1, err));
    *ret_begins = !input->dialect->no_quote && first == input->dialect->quote;
    return SLUICE_OK;
}

sluice_status wk_quotes_every_field(const wk_input *input, uint32_t count, bool *ret_quotes, sluice_error *err)
{
    quote_signs signs = {.fields = count};

    PF_TRY(wk_begins_with_quote(input, ret_quotes, err));
    if (!*ret_quotes)
        return SLUICE_OK;
    PF_TRY(examine_rows(input, count, note_quotes, &signs, err));
    *ret_quotes = signs.rows > 0 && !signs.has_bare;
    return SLUICE_OK;
}

/* A declared property of text keeps "" as a value. A key does not, so a row without one is refused. */
static sluice_status find_quoted_nulls(const wk_input *input, wk_columns *columns, sluice_error *err)
{
    wk_mapping *mapping = &columns->mapping;

    if (!input->remap.finds_quoted_nulls || input->dialect->quoted_nulls || !st_type_has_guess(columns->type))
        return SLUICE_OK;
    PF_TRY(wk_quotes_every_field(input, mapping->field_count, &mapping->quoted_nulls, err));
    for (uint32_t i = 0; mapping->quoted_nulls && i < mapping->field_count; i++) {
        wk_target *target = &mapping->targets[i];
        const st_property *property = find_property(columns, target);
        if (!property)
            target->keeps_quotes = true;
        else if (!wk_is_spelled_type(property->type) && !target->null_words &&
                 !st_type_key_has(columns->type, (uint32_t)(property - columns->type->properties)))
            target->keeps_quotes |= !property->guess || target->is_typed;
    }
    return SLUICE_OK;
}

static wk_cell cell_of(const wk_record *record, uint32_t i)
{
    return (wk_cell){WK_CELL_BARE, (const char *)record->text + record->fields[i].start, record->fields[i].length};
}

typedef struct point_signs { /* of a column of floats */
    bool is_open;            /* no value has shown that its point is a decimal one */
    uint64_t line;           /* of the first value such as 1.251; 0: there is none */
    char shown[WK_SHOWN_ROOM];
} point_signs;

/* Returns whether some column is still open. */
static bool note_points(void *context, const wk_record *record)
{
    point_signs *signs = context;
    bool is_open = false;

    for (uint32_t i = 0; i < record->kept; i++) {
        const wk_cell cell = cell_of(record, i);
        const bool is_fraction = signs[i].is_open && memchr(cell.text, '.', cell.length) &&
                                 wk_nature_of(&(wk_spelling){0}, &cell).natural & 1u << ST_FLOAT64;
        if (is_fraction)
            signs[i].is_open = wk_nature_of(&(wk_spelling){.decimal_comma = true}, &cell).natural & 1u << ST_INT64;
        if (is_fraction && signs[i].line == 0) {
            signs[i].line = record->line;
            (void)wk_shown(cell.text, cell.length, signs[i].shown);
        }
        is_open |= signs[i].is_open;
    }
    return is_open;
}

/* Between semicolons, 1.251 is as likely an integer as a fraction. An import has settled that itself. */
static sluice_status check_points(const wk_input *input, const wk_columns *columns, wk_fault *fault, sluice_error *err)
{
    const wk_mapping *mapping = &columns->mapping;
    point_signs *signs;
    bool is_open = false;

    if (input->dialect->delimiter != ';' || input->dialect->infers || input->dialect->spelling.decimal_comma)
        return SLUICE_OK;
    PF_TRY(PF_NEW(signs, (size_t)mapping->field_count + 1, err));
    for (uint32_t i = 0; i < mapping->field_count; i++) {
        const wk_target *target = &mapping->targets[i];
        const st_property *property = find_property(columns, target);
        signs[i].is_open = property && !target->is_typed && !target->spelled &&
                           wk_spelling_applies(&(wk_spelling){.decimal_comma = true}, property->type) &&
                           !wk_find_column_type(input->dialect, columns->type->name, property->name).item.text;
        is_open |= signs[i].is_open;
    }
    const sluice_status status =
        is_open ? examine_rows(input, mapping->field_count, note_points, signs, err) : SLUICE_OK;
    for (uint32_t i = 0; i < mapping->field_count && !fault->present; i++) {
        if (!signs[i].is_open || signs[i].line == 0)
            continue;
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column %s: the point in %s may be decimal, or separate thousands",
                     mapping->targets[i].name, signs[i].shown);
        fault->line = signs[i].line;
        wk_hint(fault, "for a decimal point, add --type '%s.%s=float64'; for thousands, append {decimal:comma} to that",
                columns->type->name, find_property(columns, &mapping->targets[i])->name);
    }
    free(signs);
    return status;
}

/* The spelling that reads some of the same texts otherwise: with the other order of day and month, or the other decimal mark. */
static wk_spelling make_rival(const wk_spelling *found, char format[WK_KIND_MAX])
{
    if (!found->date_format)
        return (wk_spelling){.decimal_comma = found->thousands, .thousands = found->decimal_comma};
    (void)snprintf(format, WK_KIND_MAX, "%s", found->date_format);
    char *day = strstr(format, "%d"), *month = strstr(format, "%m");
    if (day && month) {
        day[1] = 'm';
        month[1] = 'd';
    }
    return (wk_spelling){.date_format = format};
}

sluice_status wk_check_found_format(const wk_target *target, st_type type, wk_name value, sluice_error *err)
{
    char format[WK_KIND_MAX], shown[WK_SHOWN_ROOM];
    st_datum_room room = {0};
    st_datum parsed;

    if (!target->spelled || target->is_typed)
        return SLUICE_OK;
    const wk_spelling rival = make_rival(&target->spelling, format);
    const sluice_status status =
        wk_parse_spelled(&rival, true, type, target->style, (st_datum){value.text, value.length}, &room, &parsed, NULL);
    pf_buffer_free(&room.buffer);
    if (status != SLUICE_OK)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a column has another format than in earlier files",
                    "column %s has another format than in earlier files, as in %s, so the rows that are not skipped "
                    "would be misread",
                    target->name, wk_shown(value.text, value.length, shown));
    if (rival.date_format)
        pf_hint(err, "add --date-format '%s', or to skip such rows --date-format '%s'", format,
                target->spelling.date_format);
    else
        pf_hint(err, "load it without skipping rows, to learn how to state its format");
    return SLUICE_CONSTRAINT_TYPE;
}

void wk_apply_stated_types(const wk_dialect *dialect, const wk_columns *columns, wk_mapping *mapping, wk_fault *fault)
{
    for (uint32_t i = 0; i < mapping->field_count && !fault->present; i++) {
        const st_property *property = find_property(columns, &mapping->targets[i]);
        if (property && !wk_find_column_type(dialect, columns->type->name, property->name).is_found)
            apply_item(dialect, columns->type, property, &mapping->targets[i], fault);
    }
}

sluice_status wk_apply_column_types(const wk_input *input, wk_columns *columns, wk_fault *fault, sluice_error *err)
{
    for (uint32_t i = 0; i < columns->mapping.field_count && !fault->present; i++) {
        wk_target *target = &columns->mapping.targets[i];
        const st_property *property = find_property(columns, target);
        if (!property)
            continue;
        apply_item(input->dialect, columns->type, property, target, fault);
        target->null_words |= input->remap.reads_guessed_nulls && property->guess && !target->is_typed;
    }
    if (!fault->present)
        PF_TRY(check_points(input, columns, fault, err));
    if (!fault->present)
        return find_quoted_nulls(input, columns, err);
    wk_mapping_free(&columns->mapping);
    return SLUICE_OK;
}
