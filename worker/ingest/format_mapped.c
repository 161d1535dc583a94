/*
 * Rows that a plan extracted from another input (ops/import/split.c): CSV without a header, whose last field is the
 * row's line in that input. A malformed source record is `"text","cause",!line`, so that it is rejected like any other.
 */
#include "store/schema/scalar.h"
#include "worker/ingest/rows_build.h"

/* Where the last field starts. Every record has a comma before it and a line feed after it. */
static size_t last_field(const wk_record *record)
{
    size_t at = record->length - 1;
    while (at > 1 && record->text[at - 1] != ',')
        at--;
    return at;
}

static sluice_status next(void *reader, wk_record **ret_record, sluice_error *err)
{
    PF_TRY(wk_csv_ops.next(reader, ret_record, err));
    wk_record *record = *ret_record;
    if (!record)
        return SLUICE_OK;
    size_t at = last_field(record);
    at += record->text[at] == '!';
    if (st_parse_u64((const char *)record->text + at, record->length - 1 - at, &record->line) != ST_PARSE_OK)
        return pf_fail(err, SLUICE_IO, "a temporary file is damaged");
    return SLUICE_OK;
}

static sluice_status add(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err)
{
    size_t length;
    if (record->text[last_field(record)] != '!')
        return wk_csv_ops.add(rows, record, fault, err);
    const char *cause = wk_csv_ops.text(rows->input, record, 1, &length);
    fault->column = 0;
    wk_fault_set(fault, SLUICE_INPUT_SYNTAX, "%.*s", (int)length, cause);
    return SLUICE_OK;
}

static sluice_status show(wk_record *record, pf_buffer *buffer, sluice_error *err)
{
    size_t at = last_field(record);
    if (record->text[at] != '!')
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
        input->derived.next = next;
        input->derived.add = add;
        input->derived.show = show;
        input->format = &input->derived;
    }
    input->format->prepare(input);
}
