/*
 * Parsing and evaluating filters (see store/read/filter.h).
 */
#include "store/read/filter.h"
#include "platform/check.h"
#include "store/arrow/list.h"
#include "store/format/utf8.h"
#include "store/schema/nearest.h"
#include "store/schema/value.h"
#include <stdlib.h>
#include <string.h>

#define CLAUSES_MAX 32u

typedef enum filter_relation { EQUAL, NOT_EQUAL, LESS, LESS_EQUAL, GREATER, GREATER_EQUAL, CONTAINS } filter_relation;

typedef struct filter_clause {
    uint32_t column;
    filter_relation relation;
    bool null;                /* compared with null */
    st_column_builder *value; /* of one row */
    st_datum datum;           /* in `value` */
} filter_clause;

struct st_filter {
    filter_clause clauses[CLAUSES_MAX];
    uint32_t count;
};

void st_filter_free(st_filter *filter)
{
    if (!filter)
        return;
    for (uint32_t i = 0; i < filter->count; i++)
        st_column_builder_free(filter->clauses[i].value);
    free(filter);
}

static const char *skip_blanks(const char *at)
{
    while (*at == ' ' || *at == '\t' || *at == '\n')
        at++;
    return at;
}

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n';
}

/* A word as a whole, in any case of letters. */
static bool is_word(const char *at, const char *word)
{
    size_t length = strlen(word);
    return st_ascii_is(at, length, word) && (at[length] == '\0' || is_blank(at[length]) || at[length] == '(');
}

static sluice_status fail_at(const char *at, const char *wanted, sluice_error *err)
{
    at = skip_blanks(at);
    if (*at)
        pf_fail_private(err, SLUICE_USAGE, "invalid filter", "filter: expected %s at \"%.40s\"", wanted, at);
    else
        pf_fail_private(err, SLUICE_USAGE, "invalid filter", "filter: expected %s at the end", wanted);
    pf_hint(err, "for example: age >= 18 and name != 'Ada'");
    return SLUICE_USAGE;
}

/* Where an operator should be: what other languages have in its place. */
static sluice_status fail_operator(const char *name, const char *at, sluice_error *err)
{
    static const char *const others[] = {"like", "ilike", "in", "between", "not", "contains", "starts"};
    sluice_status status = fail_at(at, "one of = != < <= > >=", err);
    at = skip_blanks(at);
    if (is_word(at, "is"))
        pf_hint(err, "without a value: %.80s = null; with one: %.80s != null", name, name);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (is_word(at, others[i]))
            pf_hint(err, "filters only compare values; for other conditions, process the output of --format csv, jsonl "
                         "or arrow");
    return status;
}

/* A word in quotes (doubled inside) or, without quotes, up to the first of `stops`. Blanks around it are left out. */
static sluice_status take_word(const char **at, char quote, const char *stops, pf_buffer *word, bool *ret_quoted,
                               sluice_error *err)
{
    const char *from = skip_blanks(*at);
    word->length = 0;
    *ret_quoted = *from == quote;
    if (*ret_quoted) {
        for (from++; *from && (*from != quote || from[1] == quote); from++) {
            from += *from == quote;
            PF_TRY(pf_buffer_append(word, from, 1, err));
        }
        if (*from != quote)
            return pf_fail(err, SLUICE_USAGE, "filter: a quote is not closed");
        *at = from + 1;
    } else {
        size_t length = strcspn(from, stops);
        *at = from + length;
        while (length > 0 && (from[length - 1] == ' ' || from[length - 1] == '\t'))
            length--;
        PF_TRY(pf_buffer_append(word, from, length, err));
    }
    return pf_buffer_append(word, "", 1, err); /* ends it; not counted by users of the text */
}

static bool take_relation(const char **at, filter_relation *ret_relation)
{
    static const struct {
        const char *text;
        filter_relation relation;
    } words[] = {{"!=", NOT_EQUAL}, {"<>", NOT_EQUAL}, {"<=", LESS_EQUAL}, {">=", GREATER_EQUAL},
                 {"==", EQUAL},     {"=", EQUAL},      {"<", LESS},        {">", GREATER}};
    *at = skip_blanks(*at);
    for (size_t i = 0; i < sizeof words / sizeof words[0]; i++) {
        if (strncmp(*at, words[i].text, strlen(words[i].text)) == 0) {
            *at += strlen(words[i].text);
            *ret_relation = words[i].relation;
            return true;
        }
    }
    return false;
}

/* Where a bare literal ends: before " and ", or at the end. */
static size_t literal_length(const char *from)
{
    const char *at = from;
    while (*at) {
        const char *blank = strpbrk(at, " \t\n");
        if (!blank)
            return strlen(from);
        const char *next = skip_blanks(blank);
        if (is_word(next, "and"))
            return (size_t)(blank - from);
        at = *next ? next : next + strlen(next);
        if (!*next)
            return (size_t)(blank - from);
    }
    return (size_t)(at - from);
}

static sluice_status take_literal(const char **at, pf_buffer *word, bool *ret_quoted, sluice_error *err)
{
    const char *from = skip_blanks(*at);
    if (*from == '\'')
        return take_word(at, '\'', "", word, ret_quoted, err);
    size_t length = literal_length(from);
    word->length = 0;
    *ret_quoted = false;
    *at = from + length;
    PF_TRY(pf_buffer_append(word, from, length, err));
    return pf_buffer_append(word, "", 1, err);
}

/* A bare literal that means something in other languages is more likely that than a text. */
static sluice_status check_bare(const char *text, st_type type, sluice_error *err)
{
    if (text[0] == '"') {
        (void)pf_fail_private(err, SLUICE_USAGE, "a literal of the filter is in double quotes",
                              "filter: the value %.40s is in double quotes, which are for column names", text);
        pf_hint(err, "put it in single quotes, as in: name != 'Ada'");
        return SLUICE_USAGE;
    }
    for (const char *at = text; (at = strpbrk(at, " \t\n")) != NULL;) {
        at = skip_blanks(at);
        if (!is_word(at, "or"))
            continue;
        (void)pf_fail_private(err, SLUICE_USAGE, "filters do not support OR",
                              "filter: OR is not supported, at \"%.40s\"", at);
        pf_hint(err, "comparisons can only be joined by AND: scan once for each side; put a value that contains this "
                     "word in single quotes");
        return SLUICE_USAGE;
    }
    size_t sign = strcspn(text, "=<>");
    if (type == ST_BYTES) /* base64 ends with its padding */
        sign += strspn(text + sign, "=");
    if (text[sign] == '\0' && !strstr(text, "&&") && !strstr(text, "||"))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "a literal of the filter holds an operator",
                          "filter: the value \"%.40s\" holds an operator", text);
    pf_hint(err, "comparisons are joined by AND, as in: age >= 18 and name != 'Ada'; put a value that contains = < > "
                 "&& or || in single quotes");
    return SLUICE_USAGE;
}

static sluice_status find_column(const char *name, const st_column_spec *specs, uint32_t count, uint32_t *ret_column,
                                 sluice_error *err)
{
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(specs[i].name, name) == 0) {
            *ret_column = i;
            return SLUICE_OK;
        }
        st_nearest_offer(&nearest, specs[i].name);
    }
    pf_fail_private(err, SLUICE_USAGE, "the filter names an unknown column", "filter: no column \"%s\"", name);
    if (name[0] == '(' || is_word(name, "not"))
        pf_hint(err, "filters support no parentheses or NOT, only comparisons joined by AND");
    else if (strcmp(name, "_row_id") == 0)
        pf_hint(err, "filters cannot use _row_id; for a type without a key, `get` finds a row by it");
    else if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    return SLUICE_USAGE;
}

static sluice_status set_value(filter_clause *clause, const st_column_spec *spec, const pf_buffer *literal, bool quoted,
                               sluice_error *err)
{
    const char *text = (const char *)literal->data;
    clause->null = !quoted && strcasecmp(text, "null") == 0;
    if (clause->null)
        return clause->relation == EQUAL || clause->relation == NOT_EQUAL
                   ? SLUICE_OK
                   : pf_fail(err, SLUICE_USAGE, "filter: null compares only by = and !=");
    if (spec->type == ST_STRUCT)
        return pf_fail(err, SLUICE_USAGE, "filter: an endpoint with a composite key cannot be compared");
    st_column_spec wide = *spec; /* a bound may have more digits than any value */
    if (st_type_kind(wide.type) == ST_DECIMAL)
        wide.type = ST_DECIMAL_OF(ST_DECIMAL_DIGITS_MAX, st_decimal_scale(wide.type));
    PF_TRY(st_column_builder_new(&wide, &clause->value, err));
    sluice_status status = st_value_parse(&wide, text, literal->length - 1, clause->value, err);
    if (status != SLUICE_OK && status != SLUICE_RESOURCE_LIMIT)
        return pf_fail_private(err, SLUICE_USAGE, "a literal of the filter has the wrong type",
                               "filter: column %s: \"%s\" is not a valid %s", spec->name, text,
                               st_type_name(spec->type));
    PF_TRY(status);
    st_column view;
    st_builder_view(clause->value, &view);
    clause->datum = st_column_datum(&view, 0);
    clause->null = view.nulls > 0; /* 'null' as json */
    return SLUICE_OK;
}

static sluice_status take_clause(st_filter *filter, const char **at, const st_column_spec *specs, uint32_t count,
                                 pf_buffer *word, sluice_error *err)
{
    bool quoted;
    if (filter->count == CLAUSES_MAX)
        return pf_fail(err, SLUICE_USAGE, "filter: more than %u comparisons", CLAUSES_MAX);
    filter_clause *clause = &filter->clauses[filter->count++];
    PF_TRY(take_word(at, '"', "=!<> \t\n", word, &quoted, err));
    if (word->length == 1)
        return fail_at(*at, "a column", err);
    PF_TRY(find_column((const char *)word->data, specs, count, &clause->column, err));
    st_column_spec spec = specs[clause->column];
    if (st_type_has_items(spec.type) && is_word(skip_blanks(*at), "contains")) {
        *at = skip_blanks(*at) + strlen("contains");
        clause->relation = CONTAINS;
        spec.type = st_type_item(spec.type);
    } else if (!take_relation(at, &clause->relation)) {
        return fail_operator(spec.name, *at, err);
    }
    if (st_type_is_nested(spec.type) && clause->relation > NOT_EQUAL)
        return pf_fail(err, SLUICE_USAGE, "filter: %s compares only by = and !=%s", st_type_name(spec.type),
                       spec.type == ST_JSON ? "" : ", or by contains");
    PF_TRY(take_literal(at, word, &quoted, err));
    if (word->length == 1 && !quoted)
        return fail_at(*at, "a value", err);
    if (!quoted)
        PF_TRY(check_bare((const char *)word->data, spec.type, err));
    return set_value(clause, &spec, word, quoted, err);
}

sluice_status st_filter_parse(const char *text, const st_column_spec *specs, uint32_t count, st_filter **ret_filter,
                              sluice_error *err)
{
    const char *at = text;
    pf_buffer word = {0};
    sluice_status status;
    st_filter *filter = calloc(1, sizeof *filter);
    if (!filter)
        return pf_fail_memory(err);
    for (;;) {
        PF_GOTO(status, done, take_clause(filter, &at, specs, count, &word, err));
        at = skip_blanks(at);
        if (!*at)
            break;
        if (!is_word(at, "and") && strncasecmp(at, "and\"", 4) != 0) {
            status = fail_at(at, "and", err);
            goto done;
        }
        at += 3;
    }
    *ret_filter = filter;
    filter = NULL;
done:
    st_filter_free(filter);
    pf_buffer_free(&word);
    return status;
}

sluice_status st_filter_parse_with(const char *text, const char *parameters, const st_column_spec *specs,
                                   uint32_t count, st_filter **ret_filter, sluice_error *err)
{
    return parameters ? pf_fail(err, SLUICE_USAGE, "filter: parameters are not supported")
                      : st_filter_parse(text, specs, count, ret_filter, err);
}

void st_filter_mark(const st_filter *filter, bool *needed)
{
    for (uint32_t i = 0; i < filter->count; i++)
        needed[filter->clauses[i].column] = true;
}

static bool contains(st_type type, st_datum list, st_datum wanted)
{
    for (st_datum item; st_items_next(type, &list, &item);)
        if (st_datum_compare(st_type_item(type), item, wanted) == 0)
            return true;
    return false;
}

static bool clause_meets(const filter_clause *clause, const st_column *column, uint64_t row)
{
    bool null = st_column_is_null(column, row);
    if (clause->null)
        return null == (clause->relation == EQUAL);
    if (null)
        return false;
    st_datum value = st_column_datum(column, row);
    if (clause->relation == CONTAINS)
        return contains(column->type, value, clause->datum);
    int order = st_datum_compare(column->type, value, clause->datum);
    if (order == ST_UNORDERED)
        return clause->relation == NOT_EQUAL;
    switch (clause->relation) {
    case EQUAL:
        return order == 0;
    case NOT_EQUAL:
        return order != 0;
    case LESS:
        return order < 0;
    case LESS_EQUAL:
        return order <= 0;
    case GREATER:
        return order > 0;
    case GREATER_EQUAL:
        return order >= 0;
    case CONTAINS:
        break;
    }
    return false;
}

bool st_filter_meets(const st_filter *filter, const st_column *const *columns, uint64_t row)
{
    for (uint32_t i = 0; i < filter->count; i++) {
        if (!clause_meets(&filter->clauses[i], columns[filter->clauses[i].column], row))
            return false;
    }
    return true;
}

void st_filter_apply(const st_filter *filter, const st_column *const *columns, uint64_t rows, uint8_t *keep)
{
    for (uint64_t row = 0; row < rows; row++)
        keep[row] = keep[row] && st_filter_meets(filter, columns, row);
}

static bool fixes_run(const st_filter *filter, const st_type_def *type, st_run_use use, uint32_t unique,
                      st_filter_key *key)
{
    uint32_t columns[ST_RUN_COLUMNS_MAX];
    key->use = use;
    key->unique = unique;
    key->count = st_run_columns(type, use, unique, columns);
    for (uint32_t i = 0; i < key->count; i++) {
        const filter_clause *clause = filter->clauses, *end = clause + filter->count;
        while (clause < end && (clause->column != columns[i] || clause->relation != EQUAL || clause->null))
            clause++;
        if (clause == end)
            return false;
        st_builder_view(clause->value, &key->values[i]);
    }
    return key->count > 0;
}

bool st_filter_find_key(const st_filter *filter, const st_type_def *type, st_filter_key *ret_key)
{
    bool found = fixes_run(filter, type, ST_RUN_KEY, 0, ret_key);
    for (uint32_t i = 0; i < type->unique_count && !found; i++)
        found = fixes_run(filter, type, ST_RUN_UNIQUE, type->uniques[i].id, ret_key);
    return found || (type->edge && (fixes_run(filter, type, ST_RUN_FROM, 0, ret_key) ||
                                    fixes_run(filter, type, ST_RUN_TO, 0, ret_key)));
}
