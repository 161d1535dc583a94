/*
 * CSV as a format: columns by the header, records by the record reader (csv.h), fields into rows.
 */
#include "worker/ingest/hints.h"
#include "worker/ingest/quick.h"
#include "worker/ingest/rows_build.h"
#include "worker/ingest/text.h"
#include <stdlib.h>
#include <string.h>

typedef struct csv_reader {
    const wk_columns *columns;
    wk_csv *csv;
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

static sluice_status map(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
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
                                 wk_columns_allow(columns), &columns->mapping, ret_fault, err);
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

/* ---- records ---- */

static void close_reader(void *reader)
{
    csv_reader *r = reader;

    if (r == NULL)
        return;
    wk_csv_close(r->csv);
    free(r);
}

static sluice_status open_reader(const wk_chunk_view *view, void **ret_reader, sluice_error *err)
{
    csv_reader *r = calloc(1, sizeof *r);

    if (r == NULL)
        return pf_fail_memory(err);
    r->columns = view->columns;
    sluice_status status = wk_text_open(view, view->columns->mapping.field_count, &r->csv, err);
    if (status == SLUICE_OK)
        *ret_reader = r;
    else
        close_reader(r);
    return status;
}

static sluice_status next(void *reader, wk_record **ret_record, sluice_error *err)
{
    csv_reader *r = reader;

    PF_TRY(wk_csv_next(r->csv, ret_record, err));
    if (*ret_record)
        (*ret_record)->mapping = &r->columns->mapping;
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
    const char *token = dialect->null_token;
    return token && !(field->flags & WK_FIELD_QUOTED) && field->length == strlen(token) &&
           memcmp(text, token, field->length) == 0;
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

    wk_rows_refuse(fault, SLUICE_INPUT_SYNTAX, target->name[0] ? target->name : "without a name",
                   (field->flags & WK_FIELD_JUNK) ? "there is text after the closing quote"
                                                  : "there is a carriage return without a line feed outside quotes");
    if (field->flags & WK_FIELD_JUNK)
        wk_hint_quote((const char *)record->text + field->start, field->length, input->lexer.has_escape, fault);
    else
        wk_hint_line_end(fault);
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
    for (uint32_t i = 0; i < record->kept; i++)
        if (record->fields[i].flags & WK_FIELD_BARE_CR) /* rather one that was meant to end a line */
            wk_hint_line_end(fault);
}

/* Could --null make this cell of a number or a time null? That flag takes one word. */
static bool may_be_placeholder(const wk_rows *rows, const wk_target *target, const wk_cell *cell)
{
    if (target->kind != WK_TARGET_COLUMN || wk_rows_is_key(rows, target->column) || rows->input->dialect->null_token ||
        wk_is_null_word(cell->text, cell->length, false))
        return false;
    const st_type type = rows->columns->type->properties[target->column - rows->ends].type;
    return st_type_is_number(type) || type == ST_DATE || type == ST_TIMESTAMP;
}

static sluice_status add_text(wk_rows *rows, const wk_target *target, const wk_cell *cell, wk_fault *fault,
                              sluice_error *err)
{
    const bool quoted = cell->kind == WK_CELL_QUOTED;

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

sluice_status wk_rows_cell(wk_rows *rows, const wk_target *target, uint32_t field, const wk_cell *cell, wk_fault *fault,
                           sluice_error *err)
{
    char shown[WK_SHOWN_ROOM];

    switch (target->kind) {
    case WK_TARGET_COLUMN:
    case WK_TARGET_MEMBER:
        return cell->kind == WK_CELL_NULL ? wk_rows_nothing(rows, target, !target->empty_is_null, fault, err)
                                          : add_text(rows, target, cell, fault, err);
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
    if (field->flags & (WK_FIELD_JUNK | WK_FIELD_BARE_CR)) {
        refuse_field(rows->input, record, i, fault);
        return SLUICE_OK;
    }
    if (field->flags & WK_FIELD_QUOTED)
        cell.kind = WK_CELL_QUOTED;
    else if (field->length == 0)
        cell.kind = WK_CELL_NULL;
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
    } else if (field->flags & (WK_FIELD_JUNK | WK_FIELD_BARE_CR)) {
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
