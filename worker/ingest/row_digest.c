/*
 * Hashes the records of a chunk (row_digest.h). Receipts store the result, so what is hashed must never change.
 */
#include "worker/ingest/row_digest.h"
#include "platform/array.h"
#include "platform/bytes.h"
#include "worker/ingest/arrow_value.h"
#include "worker/ingest/text.h"

#define UNREADABLE UINT8_MAX /* instead of the class of a value */

static void add_record(wk_row_digest *digest, const void *bytes, size_t length, uint64_t position)
{
    const pf_xxh128 own = pf_xxh128_of(bytes, length);
    const uint64_t words[] = {digest->context.low, digest->context.high, own.low, own.high, position};
    uint8_t joined[sizeof words];

    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        pf_put_u64(joined + i * sizeof *words, words[i]);
    wk_row_digest_add(&digest->sum, pf_xxh128_of(joined, sizeof joined));
}

/* ---- text ---- */

static void add_line(wk_row_digest *digest, const wk_input *input, const wk_record *record)
{
    const uint8_t *text = record->text;
    size_t length = record->length;

    length -= length > 0 && text[length - 1] == '\n';
    length -= length > 0 && text[length - 1] == '\r';
    if (record->number == 0)
        digest->is_ordered =
            input->format == &wk_jsonl_ops && (length < 2 || text[0] != '{' || text[length - 1] != '}');
    if (record->number > 0 || !digest->has_header)
        add_record(digest, text, length, digest->is_ordered ? record->number : 0);
}

static sluice_status add_lines(wk_row_digest *digest, const wk_chunk_view *view, sluice_error *err)
{
    wk_csv *reader = NULL;
    uint64_t number;
    sluice_status status = wk_text_open(view, 1, &reader, err);

    for (uint64_t i = 0; i < view->place->records && status == SLUICE_OK; i++) {
        wk_record *record = NULL;
        status = wk_csv_next(reader, &record, err);
        if (status != SLUICE_OK)
            wk_csv_place(reader, &number, &digest->line);
        else if (!record)
            status = pf_fail(err, SLUICE_INPUT_CHANGED, "an input file changed while it was read");
        else
            add_line(digest, view->input, record);
    }
    wk_csv_close(reader);
    return status;
}

/* ---- Arrow and Parquet ---- */

static sluice_status put_word(pf_buffer *row, uint8_t tag, uint64_t word, sluice_error *err)
{
    if (row->capacity - row->length < 1 + sizeof word)
        PF_TRY(pf_buffer_reserve(row, 1 + sizeof word, err));
    row->data[row->length] = tag;
    pf_put_u64(row->data + row->length + 1, word);
    row->length += 1 + sizeof word;
    return SLUICE_OK;
}

/* The length follows the text, since it is not known before. */
static sluice_status put_as_text(pf_buffer *row, const st_arrow_value *value, sluice_error *err)
{
    const size_t start = row->length;

    PF_TRY(wk_arrow_text(value, row, err));
    return put_word(row, (uint8_t)value->class, row->length - start, err);
}

/* Numbers are not printed, which would cost more than staging them. */
static sluice_status put_item(pf_buffer *row, const st_arrow_value *value, sluice_error *err)
{
    const uint8_t tag = (uint8_t)value->class;
    uint64_t bits;

    switch (value->class) {
    case ST_CLASS_NOTHING:
        return put_word(row, tag, 0, err);
    case ST_CLASS_SIGNED:
    case ST_CLASS_DAY:
    case ST_CLASS_MOMENT:
        return put_word(row, tag, (uint64_t)value->i64, err);
    case ST_CLASS_FLOATING:
        memcpy(&bits, &value->f64, sizeof bits);
        return put_word(row, tag, bits, err);
    case ST_CLASS_TEXT:
    case ST_CLASS_BYTES:
        PF_TRY(pf_buffer_append(row, value->bytes, (size_t)value->length, err));
        return put_word(row, tag, value->length, err);
    case ST_CLASS_UNSIGNED:
        return put_word(row, tag, value->u64, err);
    case ST_CLASS_EXACT:
    case ST_CLASS_TRUTH:
    case ST_CLASS_LIST:
    case ST_CLASS_MAP:
    case ST_CLASS_STRUCT:
        break;
    }
    return put_as_text(row, value, err);
}

static sluice_status put_field(pf_buffer *row, const wk_record *record, uint32_t field, sluice_error *err)
{
    st_arrow_value value, item;

    PF_TRY(wk_arrow_record_get(record, field, &value, err));
    if (value.class != ST_CLASS_LIST)
        return put_item(row, &value, err);
    for (uint64_t i = 0; i < value.length; i++) {
        PF_TRY(st_arrow_get(value.items, value.u64 + i, &item, err));
        PF_TRY(put_item(row, &item, err));
    }
    return put_word(row, ST_CLASS_LIST, value.length, err);
}

/* A value that no property can hold makes its row bad or is in an ignored column, so it does not affect the graph. */
static sluice_status add_row(wk_row_digest *digest, const wk_record *record, pf_buffer *row, sluice_error *err)
{
    row->length = 0;
    for (uint32_t i = 0; i < record->kept; i++) {
        const sluice_status status = put_field(row, record, i, NULL);
        if (status == SLUICE_CONSTRAINT_TYPE)
            PF_TRY(put_word(row, UNREADABLE, 0, err));
        else if (status != SLUICE_OK)
            PF_TRY(put_field(row, record, i, err)); /* again, for the error */
    }
    add_record(digest, row->data, row->length, 0);
    return SLUICE_OK;
}

typedef PF_ARRAY(wk_target) target_list;

static sluice_status add_target(void *context, wk_name name, st_type type, sluice_error *err)
{
    const wk_target target = {.kind = type == WK_UNREADABLE ? WK_TARGET_IGNORE : WK_TARGET_COLUMN};

    (void)name;
    return PF_ARRAY_PUSH((target_list *)context, err, target);
}

static sluice_status add_rows(wk_row_digest *digest, wk_chunk_view view, sluice_error *err)
{
    const wk_format_ops *format = view.input->format;
    target_list targets = {0};
    wk_columns columns = {0};
    pf_buffer row = {0};
    wk_record *record = NULL;
    void *reader = NULL;
    uint64_t number;
    sluice_status status;

    PF_GOTO(status, done, format->columns(view.input, add_target, &targets, &(wk_fault){0}, err));
    columns.mapping = (wk_mapping){targets.items, .field_count = (uint32_t)targets.count};
    view.columns = &columns;
    PF_GOTO(status, done, format->open(&view, &reader, err));
    while ((status = format->next(reader, &record, err)) == SLUICE_OK && record)
        PF_GOTO(status, done, add_row(digest, record, &row, err));
    format->place(reader, &number, &digest->line);
done:
    format->close(reader);
    pf_buffer_free(&row);
    free(targets.items);
    return status;
}

sluice_status wk_row_digest_add_chunk(wk_row_digest *digest, const wk_chunk_view *view, sluice_error *err)
{
    if (view->place->records == 0)
        return SLUICE_OK;
    return view->input->format == &wk_arrow_ops ? add_rows(digest, *view, err) : add_lines(digest, view, err);
}
