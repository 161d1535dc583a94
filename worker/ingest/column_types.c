/* See column_types.h. */
#include "worker/ingest/column_types.h"

#include "platform/array.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/natural.h"
#include <stdio.h>
#include <stdlib.h>

#define EXAMINED_ROWS 10000u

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
    if (found.is_found && dialect->delimiter == ',' && strstr(found.heading, "{decimal:comma}"))
        return (wk_column_type){0}; /* between commas, a point is decimal */
    return found;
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

typedef bool note_fn(const wk_input *input, const wk_record *record, void *signs); /* false ends the search */

/* Shows it the first rows. A malformed one ends the search: the load reports that in its proper order. */
static sluice_status examine_rows(const wk_input *input, uint32_t count, note_fn *note, void *signs, sluice_error *err)
{
    const wk_csv_start start = {
        .offset = input->mark, .line = 1, .piece = 65536, .fields = count, .record_max = UINT64_C(1) << 20};
    wk_record *record = NULL;
    wk_csv *csv = NULL;

    PF_TRY(wk_csv_open(&input->lexer, &input->source, &start, &csv, err));
    for (uint32_t row = 0; row < EXAMINED_ROWS && wk_csv_next(csv, &record, NULL) == SLUICE_OK && record; row++) {
        const bool is_header = row == 0 && !input->dialect->no_header && !input->dialect->header_first_only;
        if (!is_header && !note(input, record, signs))
            break;
    }
    wk_csv_close(csv);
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
static bool note_points(const wk_input *input, const wk_record *record, void *context)
{
    point_signs *signs = context;
    bool is_open = false;

    (void)input;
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

/* Versions and the ids of papers have up to five decimals. A column with more holds measurements. */
bool wk_may_be_versions(uint32_t decimals)
{
    const unsigned most_decimals = 5;

    return __builtin_popcount(decimals) > 1 && decimals >> (most_decimals + 1) == 0;
}

typedef struct zero_signs {      /* of a column of floats */
    const wk_spelling *spelling; /* NULL: it is not examined */
    uint32_t decimals;           /* as in wk_nature */
    uint64_t line;               /* of the first value such as 1.10; 0: there is none */
    char shown[WK_SHOWN_ROOM];
} zero_signs;

static bool note_zeros(const wk_input *input, const wk_record *record, void *context)
{
    zero_signs *signs = context;

    for (uint32_t i = 0; i < record->kept; i++) {
        const wk_cell cell = cell_of(record, i);
        if (!signs[i].spelling || wk_is_null_token(input->dialect->null_token, cell.text, cell.length))
            continue;
        const wk_nature nature = wk_nature_of(signs[i].spelling, &cell);
        signs[i].decimals |= nature.decimals;
        if (nature.changes & 1u << WK_CHANGE_ZEROS && signs[i].line == 0) {
            signs[i].line = record->line;
            (void)wk_shown(cell.text, cell.length, signs[i].shown);
        }
    }
    return true;
}

/* As in an import, a trailing zero is refused in a key, and among numbers with more or fewer decimals. */
static sluice_status check_zeros(const wk_input *input, const wk_columns *columns, wk_fault *fault, sluice_error *err)
{
    const wk_mapping *mapping = &columns->mapping;
    const st_type_def *type = columns->type;
    zero_signs *signs;
    bool has_floats = false;

    PF_TRY(PF_NEW(signs, (size_t)mapping->field_count + 1, err));
    for (uint32_t i = 0; i < mapping->field_count; i++) {
        const wk_target *target = &mapping->targets[i];
        const st_property *property = find_property(columns, target);
        if (!property || property->type != ST_FLOAT64 || target->is_typed)
            continue;
        signs[i].spelling = target->spelled ? &target->spelling : &input->dialect->spelling;
        has_floats = true;
    }
    const sluice_status status =
        has_floats ? examine_rows(input, mapping->field_count, note_zeros, signs, err) : SLUICE_OK;
    for (uint32_t i = 0; i < mapping->field_count && !fault->present; i++) {
        const wk_target *target = &mapping->targets[i];
        const bool is_key = signs[i].line > 0 && !type->edge && st_type_key_has(type, target->column);
        if (signs[i].line == 0 || (!is_key && !wk_may_be_versions(signs[i].decimals)))
            continue;
        wk_fault_set(fault, SLUICE_CONSTRAINT_TYPE,
                     "column %s: %s loses its trailing zeros as a float, so different values may become equal",
                     target->name, signs[i].shown);
        fault->line = signs[i].line;
        wk_hint(fault, "make the property a string with `schema apply`; if it holds floats, add --allow spelling-lost");
    }
    free(signs);
    return status;
}

typedef struct date_signs {      /* of a column with a remembered format */
    const wk_spelling *spelling; /* NULL: it is not examined */
    uint64_t formats;            /* that fit all its dates */
    uint64_t line;               /* of the first date that does not fit the remembered one; 0: there is none */
} date_signs;

static bool note_dates(const wk_input *input, const wk_record *record, void *context)
{
    date_signs *signs = context;
    char read[WK_SPELLED_MAX];

    (void)input;
    for (uint32_t i = 0; i < record->kept; i++) {
        const wk_cell cell = cell_of(record, i);
        if (!signs[i].spelling || wk_nature_of(&(wk_spelling){0}, &cell).natural & ~(1u << ST_STRING))
            continue;
        const uint64_t formats = wk_find_date_formats(cell.text, cell.length, UINT64_MAX, &(bool){false});
        if (formats == 0)
            continue;
        signs[i].formats &= formats;
        if (signs[i].line == 0 && wk_respell(signs[i].spelling, ST_TIMESTAMP, cell.text, cell.length, read) == 0)
            signs[i].line = record->line;
    }
    return true;
}

/* If day and month have changed places, skipping the rows that show it would leave the others misread. */
static sluice_status check_dates(const wk_input *input, const wk_columns *columns, wk_fault *fault, sluice_error *err)
{
    const wk_mapping *mapping = &columns->mapping;
    date_signs *signs;
    bool has_dates = false;

    PF_TRY(PF_NEW(signs, (size_t)mapping->field_count + 1, err));
    for (uint32_t i = 0; i < mapping->field_count; i++) {
        const wk_target *target = &mapping->targets[i];
        if (!target->spelling.date_format || target->is_typed)
            continue;
        signs[i] = (date_signs){&target->spelling, .formats = UINT64_MAX};
        has_dates = true;
    }
    const sluice_status status =
        has_dates ? examine_rows(input, mapping->field_count, note_dates, signs, err) : SLUICE_OK;
    for (uint32_t i = 0; i < mapping->field_count && !fault->present; i++) {
        if (signs[i].line == 0 || signs[i].formats == 0)
            continue;
        wk_fault_set(
            fault, SLUICE_CONSTRAINT_TYPE,
            "column %s has another format than in earlier files, so the rows that are not skipped would be misread",
            mapping->targets[i].name);
        fault->line = signs[i].line;
        wk_hint(fault, "%s", wk_date_formats_hint(signs[i].formats));
    }
    free(signs);
    return status;
}

sluice_status wk_apply_column_types(const wk_input *input, wk_columns *columns, wk_fault *fault, sluice_error *err)
{
    for (uint32_t i = 0; i < columns->mapping.field_count && !fault->present; i++) {
        wk_target *target = &columns->mapping.targets[i];
        if (find_property(columns, target))
            apply_item(input->dialect, columns->type, find_property(columns, target), target, fault);
    }
    if (!fault->present && input->remap.guards_dates)
        PF_TRY(check_dates(input, columns, fault, err));
    if (!fault->present)
        PF_TRY(check_points(input, columns, fault, err));
    if (!fault->present && input->remap.guards_floats)
        PF_TRY(check_zeros(input, columns, fault, err));
    if (fault->present)
        wk_mapping_free(&columns->mapping);
    return SLUICE_OK;
}
