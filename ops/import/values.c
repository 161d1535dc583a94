/*
 * The type of a column, from its values. A type is possible if the loader reads every value as one, and natural if that
 * also loses nothing: 007 is a code, and an integer beyond 2^53 is no float. The first natural type wins, then the first
 * possible one. worker/ingest/rows.c holds the rows after a sample to the same rule.
 */
#include "ops/import/infer.h"
#include "store/format/tokens.h"
#include "store/schema/scalar.h"

#define BIT(n)   (1u << (n))
#define INTEGERS (BIT(ST_INT64) | BIT(ST_UINT64))
#define NUMBERS  (INTEGERS | BIT(ST_FLOAT64))
#define TIMES    (BIT(ST_DATE) | BIT(ST_TIMESTAMP))

bool imp_is_null_word(const wk_cell *cell)
{
    return (cell->kind == WK_CELL_BARE || cell->kind == WK_CELL_QUOTED) &&
           wk_is_null_word(cell->text, cell->length, cell->kind == WK_CELL_QUOTED);
}

imp_example imp_example_of(imp_job *job, const imp_table *table, const wk_cell *cell)
{
    char shown[WK_SHOWN_ROOM];
    return (imp_example){imp_format(job, "%s", wk_shown(cell->text, cell->length, shown)), table, table->line};
}

/* The possible types of a text, other than string. */
static unsigned classify(const char *text, size_t length, unsigned *ret_natural)
{
    size_t sign = length > 0 && text[0] == '-', end = sign;
    unsigned types = 0, lossy = 0;
    union {
        bool boolean;
        int32_t i32;
        int64_t i64;
        uint64_t u64;
        double f64;
    } value;

    while (end < length && text[end] >= '0' && text[end] <= '9')
        end++;
    if (end == length && st_parse_u64(text + sign, length - sign, &value.u64) == ST_PARSE_OK) {
        types = BIT(ST_FLOAT64) | (sign ? 0 : BIT(ST_UINT64)) |
                (value.u64 <= (uint64_t)INT64_MAX + sign ? BIT(ST_INT64) : 0);
        lossy = value.u64 > UINT64_C(1) << 53 ? BIT(ST_FLOAT64) : sign && value.u64 == 0 ? INTEGERS : 0;
    } else if (st_parse_f64(text, length, &value.f64) == ST_PARSE_OK) {
        types = BIT(ST_FLOAT64);
        lossy = end == length ? NUMBERS : 0;
    } else if (st_parse_bool(text, length, &value.boolean) == ST_PARSE_OK) {
        types = BIT(ST_BOOL);
    } else if (st_parse_date(text, length, &value.i32) == ST_PARSE_OK) {
        types = TIMES;
    } else if (st_parse_timestamp(text, length, &value.i64) == ST_PARSE_OK) {
        types = BIT(ST_TIMESTAMP);
    }
    *ret_natural = types & ~(end > sign + 1 && text[sign] == '0' ? NUMBERS : lossy);
    return types;
}

/* Returns whether the value looks like something other than text. */
static bool add_types(imp_values *values, wk_cell_kind kind, unsigned possible, unsigned natural)
{
    unsigned string = kind <= WK_CELL_STRING ? BIT(ST_STRING) : 0;

    natural &= kind == WK_CELL_STRING ? TIMES : ~0u;
    values->unnatural |= ~(natural | string);
    values->impossible |= ~(possible | string);
    return natural != 0;
}

static void add_scalar(imp_values *values, wk_cell_kind kind, const char *text, size_t length)
{
    unsigned natural, possible = classify(text, length, &natural);
    (void)add_types(values, kind, possible, natural);
}

static void add_items(imp_values *values, const wk_cell *list)
{
    st_tokens tokens;
    st_token item;

    st_tokens_begin(&tokens, list->text, list->length);
    (void)st_tokens_next(&tokens, &item); /* the bracket */
    while (st_tokens_next(&tokens, &item) && tokens.depth > 0)
        if (tokens.depth > 1)
            values->kinds |= BIT(WK_CELL_OBJECT);
        else if (item.kind == ST_TOKEN_STRING)
            add_scalar(values, WK_CELL_STRING, item.text, item.length);
        else if (item.kind != ST_TOKEN_NULL)
            add_scalar(values, WK_CELL_NUMBER, item.text, (size_t)(tokens.at - item.text));
}

/* The spellings that leave no doubt about a CSV column's type: not t and f, and 41.0 stays a float. */
static bool add_spelled(imp_values *values, const wk_spelling *spelling, const wk_cell *cell)
{
    static const st_type types[] = {ST_BOOL, ST_FLOAT64, ST_DATE, ST_TIMESTAMP};
    char text[WK_SPELLED_MAX];
    unsigned natural, plain = classify(cell->text, cell->length, &natural);

    if (spelling->decimal_comma && plain & NUMBERS && memchr(cell->text, '.', cell->length))
        return add_types(values, cell->kind, 0, 0);
    for (size_t i = 0; i < sizeof types / sizeof *types && !plain && cell->kind <= WK_CELL_QUOTED && cell->length > 1;
         i++) {
        size_t length = wk_respell(spelling, types[i], cell->text, cell->length, text);
        plain = length ? classify(text, length, &natural) : 0;
    }
    return add_types(values, cell->kind, plain, natural);
}

void imp_values_add(imp_job *job, imp_values *values, const imp_table *table, const wk_cell *cell)
{
    if (cell->kind <= WK_CELL_NULL)
        return;
    values->count++;
    values->empty += cell->length == 0;
    values->kinds |= BIT(cell->kind);
    if (cell->kind == WK_CELL_STORED || cell->kind == WK_CELL_OBJECT)
        return;
    if (cell->kind == WK_CELL_LIST)
        add_items(values, cell);
    else if (imp_is_null_word(cell))
        values->null_words++;
    else if (add_spelled(values, &table->dialect.spelling, cell))
        values->typed++;
    else if (!values->untyped.shown)
        values->untyped = imp_example_of(job, table, cell);
    if (values->impossible == ~0u && !values->misfit.shown)
        values->misfit = imp_example_of(job, table, cell);
}

void imp_values_declare(imp_values *values, st_type stored)
{
    values->unnatural |= ~BIT(stored);
    values->impossible |= ~(BIT(stored) & INTEGERS ? NUMBERS : stored == ST_DATE ? TIMES : BIT(stored));
}

void imp_values_merge(imp_values *values, const imp_values *more)
{
    values->unnatural |= more->unnatural;
    values->impossible |= more->impossible;
    values->kinds |= more->kinds;
    values->count += more->count;
    values->empty += more->empty;
    values->null_words += more->null_words;
    values->typed += more->typed;
    if (!values->untyped.shown)
        values->untyped = more->untyped;
    if (values->impossible == ~0u && !values->misfit.shown)
        values->misfit = more->misfit.shown ? more->misfit : values->untyped;
}

st_type imp_values_type(const imp_values *values)
{
    unsigned left = ~values->unnatural ? ~values->unnatural : ~values->impossible;
    unsigned typed = left & ~BIT(ST_STRING);
    st_type type = !left ? WK_UNTYPED : left == ~0u || !typed ? ST_STRING : (st_type)__builtin_ctz(typed);

    if (values->kinds < BIT(WK_CELL_LIST))
        return type;
    return values->kinds == BIT(WK_CELL_LIST) && ~values->unnatural ? ST_LIST_OF(type) : ST_JSON;
}
