/*
 * Text cells of CSV output (csv.h).
 */
#include "ops/output/csv.h"
#include "platform/files/decode.h"
#include "store/value/scalar.h"
#include "worker/ingest/text_mark.h"
#include <string.h>

/* Would a spreadsheet compute it, as it does -2+3? A lone sign and a negative number are no formulas. */
static bool is_formula(const char *sign, const char *end)
{
    const size_t length = (size_t)(end - sign);
    double number;

    if (length < 2)
        return false;
    return *sign != '-' || sign[1] > '9' || st_parse_f64(sign, length, &number) == ST_PARSE_BAD;
}

/* Decides whether a cell gets the mark, and notes the findings. */
static bool choose_mark(op_csv *csv, const char *text, size_t length)
{
    const char *end = text + length, *sign = wk_find_formula_sign(text, end);
    const bool runs = wk_would_run(text, length);
    bool marks = csv->spreadsheet && sign && (runs || is_formula(sign, end));

    if (csv->marks_reversibly && (runs || wk_has_text_mark(text, length)))
        marks = true;
    csv->has_formula |= runs && !marks;
    csv->has_mark |= marks;
    return marks;
}

/* Without quotes, a load would take it for null. */
static bool looks_null(const char *text, size_t length)
{
    return length == 0 || (length == 4 && memcmp(text, "NULL", 4) == 0) || (length == 2 && memcmp(text, "\\N", 2) == 0);
}

sluice_status op_csv_cell(op_csv *csv, const char *text, size_t length, pf_buffer *line, sluice_error *err)
{
    const bool marked = length > 0 && choose_mark(csv, text, length);
    const bool begins_like_file = pf_utf8_mark_length(text, length) > 0; /* a load drops a bare byte order mark */
    bool plain = !marked && !looks_null(text, length) && !begins_like_file;
    size_t start = 0;

    for (size_t i = 0; plain && i < length; i++)
        plain = text[i] != ',' && text[i] != '"' && text[i] != '\n' && text[i] != '\r';
    if (plain && text[0] != ' ' && text[length - 1] != ' ' && text[0] != '\t' && text[length - 1] != '\t')
        return pf_buffer_append(line, text, length, err);
    PF_TRY(pf_buffer_append_text(line, marked ? "\"'" : "\"", err));
    for (size_t i = 0; i < length; i++) {
        if (text[i] != '"')
            continue;
        PF_TRY(pf_buffer_append(line, text + start, i + 1 - start, err));
        start = i; /* the quote again */
    }
    PF_TRY(pf_buffer_append(line, text + start, length - start, err));
    return pf_buffer_append(line, "\"", 1, err);
}
