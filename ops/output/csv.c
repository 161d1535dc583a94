/*
 * Text cells of CSV output (csv.h).
 */
#include "ops/output/csv.h"
#include "store/value/scalar.h"

/* Spreadsheets may skip leading white space. A lone sign and a negative number are not formulas. */
static bool is_formula(const char *text, size_t length)
{
    double number;

    for (; length > 0 && (unsigned char)*text <= ' '; length--)
        text++;
    if (length < 2)
        return false;
    return *text == '=' || *text == '+' || *text == '@' ||
           (*text == '-' && (text[1] > '9' || st_parse_f64(text, length, &number) == ST_PARSE_BAD));
}

sluice_status op_csv_cell(op_csv *csv, const char *text, size_t length, pf_buffer *line, sluice_error *err)
{
    bool formula = is_formula(text, length), marked = formula && csv->spreadsheet, plain = length > 0 && !marked;
    size_t start = 0;

    csv->has_formula |= formula && !marked;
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

bool op_csv_hides_null(const st_type_def *type, uint32_t column)
{
    uint32_t ends = type->edge ? 2 : 0;
    const st_property *property = column < ends ? NULL : &type->properties[column - ends];
    return property && property->nullable && property->default_value.present && !property->default_value.is_null;
}
