/*
 * CSV as a format: columns by the header, records by the record reader (csv.h), fields into rows.
 *
 * Some well-formed records are faults too, since they are hardly ever meant as one row: another header row (header_rows.h),
 * units, notes and totals (row_watch.h), and one in which two stray quotes enclose other rows. Exports are exempt.
 * A record with the mark of an export (text_mark.h) is a fault if no schema file says whether that apostrophe is data.
 */
#include "platform/files/decode.h"
#include "worker/ingest/column_types.h"
#include "worker/ingest/header_rows.h"
#include "worker/ingest/hints.h"
#include "worker/ingest/quick.h"
#include "worker/ingest/row_watch.h"
#include "worker/ingest/rows_build.h"
#include "worker/ingest/text.h"
#include "worker/ingest/text_mark.h"
#include <stdlib.h>
#include <string.h>

#define FIELD_FAULTS                                                                                                   \
    (WK_FIELD_JUNK | WK_FIELD_BARE_CR | WK_FIELD_HOLDS_ROWS | WK_FIELD_HEADING | WK_FIELD_ODD | WK_FIELD_MARKED)
#define HEADER_PIECE 4096u /* bytes per read */

typedef struct csv_reader {
    const wk_columns *columns;
    wk_csv *csv;
    const wk_input *input;
    const wk_dialect *dialect;
    char delimiter;
    bool doubts_quotes, doubts_header, doubts_marks;
    wk_header_watch header;
    wk_row_watch rows;
} csv_reader;

static void prepare(wk_input *input)
{
    wk_lexer_make(&input->lexer, input->dialect);
}

/* ---- columns ---- */

static sluice_status read_header(const wk_input *owner, pf_buffer *storage, wk_name **ret_names, uint32_t *ret_count,
                                 wk_fault *fault, sluice_error *err)
{
    uint64_t begin = 0;

    PF_TRY(wk_source_skip_mark(&owner->source, &begin, err));
    return wk_header_read(&owner->lexer, &owner->source, begin, storage, ret_names, ret_count, &fault->line, fault,
                          err);
}

static sluice_status map_names(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                               sluice_error *err)
{
    bool given = input->dialect->no_header;
    pf_buffer storage = {0};
    wk_name *names = NULL;
    uint32_t count = 0;
    sluice_status status;

    if (input->remap.headings)
        return wk_mapping_make(columns->schema, columns->type, input->remap.headings, input->remap.count,
                               input->remap.partitions, wk_columns_allow(columns), &columns->mapping, ret_fault, err);
    if (given)
        PF_GOTO(status, done, wk_columns_given(columns->type, input->dialect->columns, &storage, &names, &count, err));
    else
        PF_GOTO(status, done, read_header(owner, &storage, &names, &count, ret_fault, err));
    if (!ret_fault->present)
        status = wk_mapping_make(columns->schema, columns->type, names, count, input->remap.partitions,
                                 wk_columns_allow(columns) | (input->remap.was_imported ? WK_MAP_IMPORTED : 0),
                                 &columns->mapping, ret_fault, err);
    if (ret_fault->present && !given)
        wk_hint_heading(names, count, columns->type, ret_fault);
    if (status == SLUICE_OK && ret_fault->present && given) {
        status =
            pf_fail_private(err, SLUICE_USAGE, "--columns does not fit the type", "--columns: %s", ret_fault->text);
        if (ret_fault->hint[0])
            pf_hint(err, "%s", ret_fault->hint);
    }
done:
    free(names);
    pf_buffer_free(&storage);
    return status;
}

static sluice_status map(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                         sluice_error *err)
{
    PF_TRY(map_names(input, owner, columns, ret_fault, err));
    return ret_fault->present ? SLUICE_OK : wk_apply_column_types(input, columns, ret_fault, err);
}

/* ---- doubtful records ---- */

/* Without its line end, and without the byte order mark that a concatenated file may begin with. */
static wk_name trim_record(const wk_record *record)
{
    wk_name text = {(const char *)record->text, record->length};

    while (text.length > 0 && (text.text[text.length - 1] == '\n' || text.text[text.length - 1] == '\r'))
        text.length--;
    const size_t mark = pf_utf8_mark_length(text.text, text.length);
    return (wk_name){text.text + mark, text.length - mark};
}

/* For a chunk that does not begin with it. */
static sluice_status fetch_header(csv_reader *r, const wk_input *input, sluice_error *err)
{
    const wk_csv_start start = {.offset = input->mark, .line = 1, .piece = HEADER_PIECE, .fields = WK_COLUMNS_COMPARED};
    wk_record *record = NULL;
    wk_csv *csv = NULL;

    PF_TRY(wk_csv_open(&input->lexer, &input->source, &start, &csv, err));
    sluice_status status = wk_csv_next(csv, &record, err);
    if (status == SLUICE_OK && record)
        wk_header_watch_begin(&r->header, record);
    wk_csv_close(csv);
    return status;
}

/* Tells the watches of a later chunk about the empty lines above it. The first record is the header row, or a part of a record. */
static sluice_status recall_rows_above(csv_reader *r, const wk_chunk_view *view, sluice_error *err)
{
    wk_csv_start start = {.offset = view->input->mark, .line = 1, .piece = HEADER_PIECE, .fields = WK_COLUMNS_COMPARED};
    wk_source above = view->input->source;
    wk_record *record = NULL;
    wk_csv *csv = NULL;

    above.size = view->place->first;
    if (above.size > start.offset + 2 * WK_GAP_REACH)
        start.offset = above.size - 2 * WK_GAP_REACH;
    sluice_status status = wk_csv_open(&view->input->lexer, &above, &start, &csv, err);
    while (status == SLUICE_OK) {
        status = wk_csv_next(csv, &record, err);
        if (status != SLUICE_OK || !record)
            break;
        if (record->number > 0)
            (void)wk_is_header_row(&r->header, record);
        if (record->unclosed) /* the reading began inside quotes, so those empty lines were parts of values */
            r->header.gap = 0;
        r->rows.end = record->offset + record->length;
    }
    wk_csv_close(csv);
    return status;
}

/* Would each line of the record be a row of the table if quotes were plain text? */
static bool has_lines_like_rows(const csv_reader *r, const wk_record *record)
{
    const wk_name text = trim_record(record);
    const uint32_t wanted = r->columns->mapping.field_count;
    uint64_t fields = 1;

    for (size_t i = 0; i < text.length; i++) {
        const bool ends_row = text.text[i] == '\n' && fields == wanted;
        const bool ends_empty_line = text.text[i] == '\n' && i > 0 && text.text[i - 1] == '\n';
        if (ends_row)
            fields = 1;
        else if (text.text[i] == '\n' && !ends_empty_line)
            return false;
        fields += text.text[i] == r->delimiter;
    }
    return fields == wanted;
}

/* Text seldom has tabs. It does have the other delimiters, so those must be several, and not all followed by a space. */
static bool may_hold_rows(const csv_reader *r, const char *text, size_t length)
{
    uint64_t delimiters = 0, spaced = 0;

    for (size_t i = 0; i < length; i++) {
        delimiters += text[i] == r->delimiter;
        spaced += text[i] == r->delimiter && i + 1 < length && text[i + 1] == ' ';
    }
    if (delimiters == 0 || !memchr(text, '\n', length))
        return false;
    return r->delimiter == '\t' || (delimiters > 1 && spaced < delimiters);
}

static void mark_stray_quotes(const csv_reader *r, wk_record *record)
{
    const wk_name text = trim_record(record);

    if (!memchr(text.text, '\n', text.length) || !has_lines_like_rows(r, record))
        return;
    for (wk_field *field = record->fields; field < record->fields + record->kept; field++)
        if (may_hold_rows(r, (const char *)record->text + field->start, field->length))
            field->flags |= WK_FIELD_HOLDS_ROWS;
}

/* An export quotes each marked cell. Other text that only begins alike, such as '+47 555, has quotes only if it needs them. */
static bool looks_marked_by_export(const wk_record *record, const wk_field *field)
{
    const char *text = (const char *)record->text + field->start;
    const size_t length = field->length;

    if (!(field->flags & WK_FIELD_QUOTED) || !wk_has_text_mark(text, length))
        return false;
    const bool needs_quotes = memchr(text, ',', length) || memchr(text, '"', length) || memchr(text, '\n', length);
    return !needs_quotes || text[1] == WK_TEXT_MARK || wk_would_run(text + 1, length - 1);
}

/* A writer that quotes all text also quotes its header row, and an export does not. */
static sluice_status flag_text_marks(csv_reader *r, wk_record *record, sluice_error *err)
{
    for (wk_field *field = record->fields; field < record->fields + record->kept; field++) {
        bool quotes_all_text;
        if (!looks_marked_by_export(record, field))
            continue;
        PF_TRY(wk_begins_with_quote(r->input, &quotes_all_text, err));
        r->doubts_marks = !quotes_all_text;
        if (r->doubts_marks)
            field->flags |= WK_FIELD_MARKED;
        break;
    }
    return SLUICE_OK;
}

/* ---- records ---- */

static void close_reader(void *reader)
{
    csv_reader *r = reader;

    if (r == NULL)
        return;
    wk_csv_close(r->csv);
    wk_row_watch_end(&r->rows);
    free(r);
}

static sluice_status open_reader(const wk_chunk_view *view, void **ret_reader, sluice_error *err)
{
    const wk_dialect *dialect = view->input->dialect;
    const bool has_own_header = !dialect->no_header && !dialect->header_first_only, is_export = dialect->allow_nul;
    csv_reader *r = calloc(1, sizeof *r);

    if (r == NULL)
        return pf_fail_memory(err);
    *r = (csv_reader){.columns = view->columns,
                      .input = view->input,
                      .dialect = dialect,
                      .delimiter = dialect->delimiter,
                      .doubts_quotes = dialect->doubts_quotes && !is_export,
                      .doubts_header = has_own_header && !dialect->may_repeat_header && !is_export};
    if (!is_export && !dialect->is_exported && !dialect->is_retry) {
        wk_row_watch_begin(&r->rows, view->input, WK_ODD_ANY & ~dialect->accepted_oddities);
        r->doubts_marks =
            dialect->delimiter == ',' && !dialect->has_text_marks && !(dialect->accepted_oddities & WK_ODD_MARK);
    }
    sluice_status status = wk_text_open(view, view->columns->mapping.field_count, &r->csv, err);
    if (status == SLUICE_OK && r->doubts_header && view->place->first_record > 0)
        status = fetch_header(r, view->input, err);
    if (status == SLUICE_OK && (r->doubts_header || r->rows.kinds) && view->place->first_record > 0)
        status = recall_rows_above(r, view, err);
    if (status == SLUICE_OK)
        *ret_reader = r;
    else
        close_reader(r);
    return status;
}

/* Under quoted_nulls, a field loses its quotes if it may be null without them. */
static void unquote_nulls(const wk_dialect *dialect, wk_record *record)
{
    for (wk_field *field = record->fields; field < record->fields + record->kept; field++) {
        const char *text = (const char *)record->text + field->start;
        if (record->mapping->targets[field - record->fields].keeps_quotes)
            continue;
        if (field->length == 0 || wk_is_null_word(text, field->length, false) ||
            wk_is_null_token(dialect->null_token, text, field->length))
            field->flags &= ~(unsigned)WK_FIELD_QUOTED;
    }
}

/* Detection sees only the ends of a file, so it misses such a row in the middle. A type decides for itself whether it takes one. */
static bool is_unexpected_blank(const csv_reader *r, const wk_record *record)
{
    return record->length <= record->count + 1 && record->count > 1 && r->doubts_header && !r->columns->type &&
           trim_record(record).length + 1 == record->count;
}

static sluice_status next(void *reader, wk_record **ret_record, sluice_error *err)
{
    csv_reader *r = reader;

    PF_TRY(wk_csv_next(r->csv, ret_record, err));
    wk_record *record = *ret_record;
    if (!record)
        return SLUICE_OK;
    record->mapping = &r->columns->mapping;
    if (record->number == 0 && r->doubts_header) {
        wk_header_watch_begin(&r->header, record);
        return SLUICE_OK;
    }
    if (r->dialect->quoted_nulls || record->mapping->quoted_nulls)
        unquote_nulls(r->dialect, record);
    if (wk_is_header_row(&r->header, record) || is_unexpected_blank(r, record))
        record->fields[0].flags |= WK_FIELD_HEADING;
    else if (record->open_quote >= record->offset && r->doubts_quotes)
        mark_stray_quotes(r, record);
    if (r->doubts_marks && memchr(record->text, WK_TEXT_MARK, record->length))
        PF_TRY(flag_text_marks(r, record, err));
    unsigned oddity;
    PF_TRY(wk_watch_row(&r->rows, record, &oddity, err));
    record->fields[0].flags |= oddity;
    return SLUICE_OK;
}

static void place(const void *reader, uint64_t *ret_number, uint64_t *ret_line)
{
    wk_csv_place(((const csv_reader *)reader)->csv, ret_number, ret_line);
}

static const char *text_of(const wk_input *input, wk_record *record, uint32_t i, size_t *ret_length)
{
    return wk_csv_text(&input->lexer, record, i, ret_length);
}

/* ---- fields ---- */

static bool is_null_token(const wk_dialect *dialect, const wk_field *field, const char *text)
{
    return !(field->flags & WK_FIELD_QUOTED) && wk_is_null_token(dialect->null_token, text, field->length);
}

/* Is the cell NULL or \N in a property of text that reads those as null? A heading with a type keeps them. */
static bool is_null_in_text(const wk_rows *rows, const wk_target *target, const wk_cell *cell)
{
    const bool reads_words = target->null_words || (rows->input->dialect->null_words && !target->is_typed);

    return reads_words && cell->kind == WK_CELL_BARE && wk_is_sure_null(cell->text, cell->length) &&
           target->kind == WK_TARGET_COLUMN && target->column >= rows->ends && !wk_rows_is_key(rows, target->column) &&
           rows->specs[target->column].type == ST_STRING;
}

static void refuse_backslash(const wk_input *input, const wk_target *target, wk_fault *fault)
{
    wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, target->name,
                   "a backslash sequence may be a character's code or plain text");
    wk_hint(fault, "%s",
            input->lexer.dump ? "octal and hexadecimal codes are not read: write the character itself"
                              : "a plain backslash is written twice; if this is a database dump, where \\n "
                                "is a line break, add: --null '\\N'");
}

static void refuse_field(const wk_input *input, const wk_record *record, uint32_t i, wk_fault *fault)
{
    const wk_target *target = &record->mapping->targets[i];
    const wk_field *field = &record->fields[i];
    const char *name = target->name[0] ? target->name : "without a name";

    if (field->flags & WK_FIELD_HEADING) {
        const bool is_blank = trim_record(record).length + 1 == record->count;
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "this row %s",
                     is_blank ? "has no values" : "repeats the header row, or begins another table");
        wk_hint(fault, "remove it, or give the parts as separate files; if it is data, add --allow header-doubtful");
    } else if (field->flags & WK_FIELD_ODD) {
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "%s", wk_describe_odd_row(field->flags));
        wk_hint(fault, "if the row is data, add --allow %s",
                field->flags & WK_FIELD_WORDS ? "header-doubtful" : "reading-doubtful");
    } else if (field->flags & WK_FIELD_MARKED) {
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, name, "the first apostrophe may be an export's mark on a formula");
        wk_hint(fault, "give the file its exported name, beside the export's .schema.csv.json; if the apostrophe is "
                       "data, add --allow export-mismatch");
    } else if (field->flags & WK_FIELD_HOLDS_ROWS) {
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, name, "a quote opens here, and encloses lines that look like rows");
        wk_hint(fault, "if quotes are plain text, add --quote ''; if those lines are one value, add --quote '\"'");
    } else if (field->flags & WK_FIELD_JUNK) {
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, name, "there is text after the closing quote");
        wk_hint_quote((const char *)record->text + field->start, field->length, input->lexer.has_escape, fault);
    } else {
        wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, name,
                       "there is a carriage return without a line feed outside quotes");
        wk_hint_line_end(fault);
    }
}

static void refuse_count(const wk_record *record, uint32_t wanted, wk_fault *fault)
{
    fault->column = 0;
    wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "there %s %llu value%s for %u column%s", record->count == 1 ? "is" : "are",
                 (unsigned long long)record->count, record->count == 1 ? "" : "s", wanted, wanted == 1 ? "" : "s");
    wk_hint_count(record->count, wanted, fault);
    if (record->count + 1 == wanted && record->mapping->targets[record->count].kind == WK_TARGET_NAMELESS)
        wk_hint(fault, "the header row ends with a delimiter: remove it, or add: --short-rows");
    if (record->number == 1 && record->count == (uint64_t)wanted + 1 && record->length > 3 &&
        memcmp(record->text, "\"1\"", 3) == 0) /* R's write.table */
        wk_hint(fault, "if the first column holds row names, name it in the header row (the name x:IGNORE skips it)");
    if (record->number == 1 && wanted == 1)
        wk_hint(fault,
                "if the line above is a title, add --skip-lines %llu; a value that contains the delimiter needs quotes",
                (unsigned long long)record->line - 1);
    for (uint32_t i = 0; i < record->kept; i++)
        if (record->fields[i].flags & WK_FIELD_BARE_CR) /* rather one that was meant to end a line */
            wk_hint_line_end(fault);
        else if (record->fields[i].flags & WK_FIELD_HOLDS_ROWS)
            wk_hint(fault, "a quote encloses lines that look like rows; if quotes are plain text, add --quote ''");
}

/* Could --null make this cell of a number or a time null? */
static bool may_be_placeholder(const wk_rows *rows, const wk_target *target, const wk_cell *cell)
{
    if (target->kind != WK_TARGET_COLUMN || wk_rows_is_key(rows, target->column) ||
        wk_is_null_word(cell->text, cell->length, false))
        return false;
    const st_type type = rows->columns->type->properties[target->column - rows->ends].type;
    return st_type_is_number(type) || type == ST_DATE || type == ST_TIMESTAMP;
}

static sluice_status add_text(wk_rows *rows, const wk_target *target, const wk_cell *cell, wk_fault *fault,
                              sluice_error *err)
{
    const bool quoted = cell->kind == WK_CELL_QUOTED;

    if (is_null_in_text(rows, target, cell))
        return wk_rows_nothing(rows, target, false, fault, err);
    PF_TRY(wk_rows_text(rows, target, cell->text, cell->length, fault, err));
    if (!fault->present || fault->code != SLUICE_CONSTRAINT_TYPE)
        return SLUICE_OK;
    if (wk_is_null_word(cell->text, cell->length, quoted)) {
        if (wk_rows_may_be_null(rows, target)) {
            fault->present = false;
            return wk_rows_nothing(rows, target, false, fault, err);
        }
        if (!wk_rows_is_key(rows, target->column) && cell->length > 0)
            wk_hint(fault, "if this means null, --evolve allows nulls in the column");
    }
    if (!quoted && may_be_placeholder(rows, target, cell))
        wk_hint_placeholder(cell->text, cell->length, !wk_rows_may_be_null(rows, target), fault);
    else if (!quoted && wk_rows_may_be_null(rows, target))
        wk_hint_null(cell->text, cell->length, fault);
    return SLUICE_OK;
}

/* An absent value becomes the default, and an empty one only if it cannot be null. An upsert may yet find an absent one stored. */
static sluice_status add_empty(wk_rows *rows, const wk_target *target, bool is_absent, wk_fault *fault,
                               sluice_error *err)
{
    if (!wk_rows_may_be_null(rows, target))
        return wk_rows_nothing(rows, target, !target->empty_is_null, fault, err);
    const st_property *property = &rows->columns->type->properties[target->column - rows->ends];
    if (is_absent && !property->default_value.present)
        return st_append_null(rows->builders[target->column], err);
    return wk_rows_nothing(rows, target, !target->empty_is_null && (is_absent || !property->nullable), fault, err);
}

sluice_status wk_rows_cell(wk_rows *rows, const wk_target *target, uint32_t field, const wk_cell *cell, wk_fault *fault,
                           sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];

    switch (target->kind) {
    case WK_TARGET_COLUMN:
    case WK_TARGET_MEMBER:
        if (cell->kind <= WK_CELL_NULL)
            return add_empty(rows, target, cell->kind == WK_CELL_ABSENT, fault, err);
        return add_text(rows, target, cell, fault, err);
    case WK_TARGET_LABEL:
        wk_rows_label(rows, target, cell->text, cell->length, fault);
        break;
    case WK_TARGET_NAMELESS:
        if (cell->length == 0)
            break;
        wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "column %u has no name, and holds %s", field + 1,
                     wk_shown(cell->text, cell->length, shown));
        wk_hint(fault, "name the column in the header row (the name x:IGNORE skips it)");
        break;
    case WK_TARGET_IGNORE:
        break;
    }
    return SLUICE_OK;
}

/* The text still has its escapes when a null token is looked for: that is compared as it stands. */
static sluice_status add_field(wk_rows *rows, wk_record *record, uint32_t i, wk_fault *fault, sluice_error *err)
{
    const wk_target *target = &record->mapping->targets[i];
    const wk_field *field = &record->fields[i];
    const bool has_value = target->kind == WK_TARGET_COLUMN || target->kind == WK_TARGET_MEMBER;
    wk_cell cell = {WK_CELL_BARE, (const char *)record->text + field->start, field->length};

    fault->column = i;
    if (field->flags & FIELD_FAULTS) {
        refuse_field(rows->input, record, i, fault);
        return SLUICE_OK;
    }
    if (field->flags & WK_FIELD_QUOTED)
        cell.kind = WK_CELL_QUOTED;
    else if (field->length == 0)
        cell.kind = field->flags & WK_FIELD_ABSENT ? WK_CELL_ABSENT : WK_CELL_NULL;
    else if (has_value && is_null_token(rows->input->dialect, field, cell.text))
        return wk_rows_nothing(rows, target, false, fault, err);
    if (has_value || target->kind == WK_TARGET_LABEL)
        cell.text = wk_csv_text(&rows->input->lexer, record, i, &cell.length);
    if (!has_value || !(field->flags & WK_FIELD_AMBIGUOUS))
        return wk_rows_cell(rows, target, i, &cell, fault, err);
    refuse_backslash(rows->input, target, fault);
    return SLUICE_OK;
}

static sluice_status add(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    uint32_t wanted = record->mapping->field_count;

    if (record->count != wanted) {
        refuse_count(record, wanted, fault);
        return SLUICE_OK;
    }
    for (uint32_t i = 0; i < record->kept && !fault->present; i++) {
        i = wk_quick_add(rows, record, i);
        if (i < record->kept)
            PF_TRY(add_field(rows, record, i, fault, err));
    }
    return SLUICE_OK;
}

/* ---- inference ---- */

static sluice_status list_columns(const wk_input *input, wk_column_fn *each, void *context, wk_fault *ret_fault,
                                  sluice_error *err)
{
    pf_buffer storage = {0};
    wk_name *names = NULL;
    uint32_t count = 0;
    sluice_status status = input->dialect->columns
                               ? wk_columns_given(NULL, input->dialect->columns, &storage, &names, &count, err)
                               : read_header(input, &storage, &names, &count, ret_fault, err);

    if (status == SLUICE_OK && count > 0 && wk_is_sep_line(&names[0])) {
        wk_fault_set(ret_fault, SLUICE_INPUT_SYNTAX, "this line is not a header row");
        wk_hint_sep_line(&names[0], ret_fault);
    }
    for (uint32_t i = 0; i < count && status == SLUICE_OK; i++)
        status = each(context, names[i], WK_UNTYPED, err);
    free(names);
    pf_buffer_free(&storage);
    return status;
}

static sluice_status read_cell(const wk_input *input, wk_record *record, uint32_t i, wk_cell *ret_cell, wk_fault *fault,
                               sluice_error *err)
{
    const wk_field *field = &record->fields[i];

    (void)err;
    *ret_cell = (wk_cell){WK_CELL_NULL, "", 0};
    if (record->count != record->mapping->field_count) {
        refuse_count(record, record->mapping->field_count, fault);
    } else if (field->flags == 0 && field->length > 0 && !input->dialect->null_token) { /* most fields */
        *ret_cell = (wk_cell){WK_CELL_BARE, (const char *)record->text + field->start, field->length};
    } else if (field->flags & FIELD_FAULTS) {
        refuse_field(input, record, i, fault);
    } else if ((field->length > 0 || field->flags & WK_FIELD_QUOTED) &&
               !is_null_token(input->dialect, field, (const char *)record->text + field->start)) {
        ret_cell->kind = field->flags & WK_FIELD_QUOTED ? WK_CELL_QUOTED : WK_CELL_BARE;
        ret_cell->text = text_of(input, record, i, &ret_cell->length);
        if (field->flags & WK_FIELD_AMBIGUOUS)
            refuse_backslash(input, &record->mapping->targets[i], fault);
    }
    return SLUICE_OK;
}

static void clear(wk_record *record, uint32_t i)
{
    record->fields[i] = (wk_field){.start = record->fields[i].start};
}

const wk_format_ops wk_csv_ops = {.has_header = true,
                                  .prepare = prepare,
                                  .scan = wk_text_scan,
                                  .join = wk_text_join,
                                  .map = map,
                                  .open = open_reader,
                                  .next = next,
                                  .place = place,
                                  .close = close_reader,
                                  .add = add,
                                  .clear = clear,
                                  .columns = list_columns,
                                  .cell = read_cell,
                                  .text = text_of};
