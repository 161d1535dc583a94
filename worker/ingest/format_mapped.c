/*
 * Rows that a plan extracted from another input (ops/input/import/split.c): CSV without a header, whose last field is the
 * row's line in that input. A malformed source record is `"text","cause",!line`, so that it is rejected like any other.
 * `!line:code` gives it another error code. `=line` says that the first field of a row is its source record.
 * `line:2:5` says that the source record has no member for the fields 2 and 5, which are empty.
 */
#include "store/arrow/bits.h"
#include "store/value/scalar.h"
#include "worker/ingest/rows_build.h"

/* Where the last field starts. Every record has a comma before it and a line feed after it. */
static size_t last_field(const wk_record *record)
{
    size_t at = record->length - 1;
    while (at > 1 && record->text[at - 1] != ',')
        at--;
    return at;
}

/* Takes a number of the last field, and the byte after it. */
static bool take_number(const wk_record *record, size_t *at, uint64_t *ret_number)
{
    const size_t start = *at;
    while (*at < record->length - 1 && record->text[*at] != ':')
        ++*at;
    return st_parse_u64((const char *)record->text + start, (*at)++ - start, ret_number) == ST_PARSE_OK;
}

static sluice_status next(void *reader, wk_record **ret_record, sluice_error *err)
{
    PF_TRY(wk_csv_ops.next(reader, ret_record, err));
    wk_record *record = *ret_record;
    if (!record)
        return SLUICE_OK;
    size_t at = last_field(record);
    at += record->text[at] == '!' || record->text[at] == '=';
    if (!take_number(record, &at, &record->line))
        return pf_fail(err, SLUICE_IO, "a temporary file is damaged");
    return SLUICE_OK;
}

static void flag_absent(wk_record *record, size_t at)
{
    const char *marks = memchr(record->text + at, ':', record->length - at);
    uint64_t field;

    if (!marks)
        return;
    at = (size_t)(marks + 1 - (const char *)record->text);
    while (at < record->length && take_number(record, &at, &field))
        if (field < record->kept)
            record->fields[field].flags |= WK_FIELD_ABSENT;
}

static sluice_status add(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    size_t length, at = last_field(record);
    uint64_t code;
    if (record->text[at] != '!') {
        flag_absent(record, at);
        return wk_csv_ops.add(rows, record, fault, err);
    }
    const char *cause = wk_csv_ops.text(rows->input, record, 1, &length);
    fault->column = 0;
    (void)take_number(record, &at, &code); /* the line */
    wk_fault_set(fault,
                 at < record->length && take_number(record, &at, &code) ? (sluice_status)code : SLUICE_INPUT_SYNTAX,
                 "%.*s", (int)length, cause);
    return SLUICE_OK;
}

static void mark_absent(const wk_record *record, uint8_t *bits)
{
    const wk_mapping *mapping = record->mapping;
    size_t at = last_field(record);
    uint64_t field;

    (void)take_number(record, &at, &field); /* the line */
    while (at < record->length && take_number(record, &at, &field))
        if (field < mapping->field_count && mapping->targets[field].kind == WK_TARGET_COLUMN)
            st_bit_set(bits, mapping->targets[field].column);
}

static sluice_status map(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                         sluice_error *err)
{
    PF_TRY(wk_csv_ops.map(input, owner, columns, ret_fault, err));
    columns->mapping.sparse = input->remap.is_sparse;
    return SLUICE_OK;
}

static sluice_status show(wk_record *record, pf_buffer *buffer, sluice_error *err)
{
    size_t at = last_field(record);
    if (record->text[at] != '!' && record->text[at] != '=')
        return pf_buffer_append(buffer, record->text, at - 1, err);
    const uint8_t *text = record->text + record->fields[0].start;
    for (size_t i = 0; i < record->fields[0].length; i += text[i] == '"' ? 2 : 1)
        PF_TRY(pf_buffer_append(buffer, text + i, 1, err));
    return SLUICE_OK;
}

void wk_input_prepare(wk_input *input, wk_format format)
{
    input->format = wk_format_find(format);
    if (input->remap.extracted) {
        input->derived = wk_csv_ops;
        input->derived.map = map;
        input->derived.next = next;
        input->derived.add = add;
        input->derived.mark_absent = mark_absent;
        input->derived.show = show;
        input->format = &input->derived;
    }
    input->format->prepare(input);
}
