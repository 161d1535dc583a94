/*
 * Parsing filters (see store/read/filter.h).
 *
 * A property with values of several families (store/schema/families.h) is tested through its *facets*: later, adjacent
 * columns with the same name. The first has all values as json. Each of the others, at least one, has those of one family.
 */
#include "platform/array.h"
#include "platform/reason.h"
#include "store/format/utf8.h"
#include "store/read/filter_impl.h"
#include "store/schema/nearest.h"
#include "store/value/value.h"
#include <stdlib.h>
#include <string.h>

typedef struct st_filter_parser {
    const char *at;
    const st_column_spec *specs;
    uint32_t spec_count, comparisons, depth;
    const st_node *parameters; /* NULL: none */
    st_filter *filter;
    pf_buffer word; /* the last name or literal, with a zero byte */
    bool quoted;
    bool mixed, wants_null; /* the column is a facet; it was to equal null */
    bool lenient;           /* values of another type are skipped */
    bool exact;             /* as in `names`, and the facets have both kinds */
    filter_kind kind;       /* of the last comparison */
    st_datum_room room;
    st_filter_names names;
    const struct st_filter_parser *outer; /* of the whole filter, if this one reads a single comparison */
} parser;

/* ---- words ---- */

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\n';
}

static const char *skip_blanks(const char *at)
{
    while (is_blank(*at))
        at++;
    return at;
}

/* A word as a whole, in any case of letters. */
static bool is_word(const char *at, const char *word)
{
    size_t length = strlen(word);
    return st_ascii_is(at, length, word) && (at[length] == '\0' || is_blank(at[length]) || at[length] == '(');
}

bool st_filter_mentions(const char *text, const char *name, size_t length)
{
    for (const char *at = strchr(text, '$'); at; at = strchr(at + 1, '$'))
        if (strnlen(at + 1, length) == length && memcmp(at + 1, name, length) == 0 &&
            strchr(" \t\n,)'", at[1 + length]))
            return true;
    return false;
}

/* Skips a keyword. No blank is needed before a quote or a parameter. */
static bool take_keyword(parser *p, const char *word)
{
    const char *at = skip_blanks(p->at);
    size_t length = strlen(word);
    if (!is_word(at, word) && !(st_ascii_is(at, length, word) && strchr("\"'$", at[length])))
        return false;
    p->at = at + length;
    return true;
}

static bool take_sign(parser *p, const char *sign)
{
    p->at = skip_blanks(p->at);
    bool found = strncmp(p->at, sign, strlen(sign)) == 0;
    p->at += found ? strlen(sign) : 0;
    return found;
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
    static const char *const others[] = {"like", "ilike", "between", "not", "contains", "starts"};
    sluice_status status = fail_at(at, "one of = != < <= > >= in starts_with", err);
    at = skip_blanks(at);
    if (is_word(at, "is"))
        pf_hint(err, "without a value: %.80s = null; with one: %.80s != null", name, name);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        if (is_word(at, others[i]))
            pf_hint(err, "filters only compare values; for other conditions, use sql");
    return status;
}

/* Reads p->word: in quotes (doubled inside), or else the next `bare` bytes. */
static sluice_status take_word(parser *p, char quote, size_t bare, sluice_error *err)
{
    const char *from = p->at;
    p->word.length = 0;
    p->quoted = *from == quote;
    if (p->quoted) {
        for (from++; *from && (*from != quote || from[1] == quote); from++) {
            from += *from == quote;
            PF_TRY(pf_buffer_append(&p->word, from, 1, err));
        }
        if (*from != quote)
            return pf_fail(err, SLUICE_USAGE, "filter: a quote is not closed");
        p->at = from + 1;
    } else {
        PF_TRY(pf_buffer_append(&p->word, from, bare, err));
        p->at += bare;
    }
    return pf_buffer_append(&p->word, "", 1, err);
}

static size_t name_length(const char *from)
{
    return strcspn(from, "=!<> \t\n");
}

/* Without the blanks after it. `closed`: it is within parentheses. `listed`: and a comma ends it too. */
static size_t literal_length(const char *from, bool closed, bool listed)
{
    const char *end = from;
    size_t open = 0;
    for (const char *at = from; *at; end = ++at, at = skip_blanks(at)) {
        if (at > end && (is_word(at, "and") || is_word(at, "or")))
            break;
        if (open == 0 && ((closed && *at == ')') || (listed && *at == ',')))
            break;
        open += *at == '(';
        open -= *at == ')' && open > 0;
    }
    return (size_t)(end - from);
}

/* ---- values ---- */

/* The length of the identifier at the start of the text; 0 if there is none. */
static size_t identifier_length(const char *text)
{
    size_t length = 0;
    for (;; length++) {
        const unsigned char c = (unsigned char)text[length];
        const bool is_letter = c >= 0x80 || c == '_' || ((c | 32) >= 'a' && (c | 32) <= 'z');
        const bool is_digit = c >= '0' && c <= '9';
        if (!is_letter && !(is_digit && length > 0))
            return length;
    }
}

/* Is the text one identifier between `before` and `after`? */
static bool encloses_identifier(const char *text, const char *before, const char *after)
{
    if (strncmp(text, before, strlen(before)) != 0)
        return false;
    const char *name = text + strlen(before);
    const size_t length = identifier_length(name);
    return length > 0 && strcmp(name + length, after) == 0;
}

/* Is it a placeholder of SQL, pandas or Python's formats? */
static bool looks_like_parameter(const char *text)
{
    static const char *const forms[][2] = {{":", ""}, {"@", ""}, {"{", "}"}, {"%(", ")s"}};
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
        if (encloses_identifier(text, forms[i][0], forms[i][1]))
            return true;
    return strcmp(text, "?") == 0 || strcmp(text, "%s") == 0;
}

static bool looks_like_call(const char *text)
{
    const size_t length = identifier_length(text);
    return length > 0 && text[length] == '(' && text[strlen(text) - 1] == ')';
}

/* Does the text name a column, alone or as in `p.name`? A number or a bool is a value, even if a column has that name. */
static sluice_status looks_like_column(const parser *p, const char *text, bool *ret_does, sluice_error *err)
{
    const parser *whole = p->outer ? p->outer : p;
    const size_t length = identifier_length(text);
    const char *property = text[length] == '.' ? text + length + 1 : text;

    *ret_does = text[0] == '`';
    if (length == 0 || strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0)
        return SLUICE_OK;
    for (uint32_t i = 0; i < whole->spec_count && !*ret_does; i++)
        *ret_does = strcmp(whole->specs[i].name, text) == 0 || strcmp(whole->specs[i].name, property) == 0;
    if (*ret_does || !p->names.has_property)
        return SLUICE_OK;
    return p->names.has_property(p->names.context, property, ret_does, err);
}

static sluice_status refuse_bare(const char *text, const char *likeness, const char *remedy, sluice_error *err)
{
    (void)pf_fail_private_for(err, SLUICE_USAGE, PF_REASON_UNQUOTED_VALUE, "a value of the filter needs quotes",
                              "filter: the value %.80s looks like %s", text, likeness);
    pf_hint(err, "%s; if you mean this text, put it in single quotes", remedy);
    return SLUICE_USAGE;
}

/* Refuses a bare literal that means something in other languages, since it is more likely that than a text. */
static sluice_status check_bare(const parser *p, const char *text, st_type type, sluice_error *err)
{
    bool is_column = false;
    PF_TRY(looks_like_column(p, text, &is_column, err));
    if (is_column)
        return refuse_bare(text, "a column", "to compare two columns, use a statement or sql", err);
    if (looks_like_parameter(text))
        return refuse_bare(text, "a parameter", "a filter's parameters are written as $name", err);
    if (looks_like_call(text))
        return refuse_bare(text, "a call", "filters have no functions, so use a statement or sql", err);
    if (strcmp(text, "None") == 0)
        return refuse_bare(text, "a missing value", "write null for that", err);
    if (text[0] == '"') {
        (void)pf_fail_private(err, SLUICE_USAGE, "a literal of the filter is in double quotes",
                              "filter: the value %.40s is in double quotes, which are for column names", text);
        pf_hint(err, "put it in single quotes, as in: name != 'Ada'");
        return SLUICE_USAGE;
    }
    size_t sign = strcspn(text, "=<>");
    if (type == ST_BYTES) /* base64 ends with its padding */
        sign += strspn(text + sign, "=");
    if (text[sign] == '\0' && !strstr(text, "&&") && !strstr(text, "||"))
        return SLUICE_OK;
    (void)pf_fail_private(err, SLUICE_USAGE, "a literal of the filter holds an operator",
                          "filter: the value \"%.40s\" holds an operator", text);
    pf_hint(err,
            "comparisons are joined by AND or OR, as in: age >= 18 and name != 'Ada'; put a value that contains = < > "
            "&& or || in single quotes");
    return SLUICE_USAGE;
}

/* `value` is borrowed; without bytes it is null. */
static sluice_status add_value(parser *p, filter_node *node, st_datum value, sluice_error *err)
{
    if (!value.bytes && node->kind > FILTER_NOT_EQUAL)
        return pf_fail(err, SLUICE_USAGE, "filter: null compares only by = and !=");
    if (value.bytes && node->count++ == ST_FILTER_VALUES_MAX)
        return pf_fail(err, SLUICE_USAGE, "filter: a list has more than %u values", ST_FILTER_VALUES_MAX);
    if (p->mixed && !value.bytes && node->kind == FILTER_EQUAL)
        p->wants_null = true;
    else
        st_filter_push(p->filter, value);
    return SLUICE_OK;
}

static sluice_status check_comparable(const filter_node *node, sluice_error *err)
{
    return node->type == ST_STRUCT
               ? pf_fail(err, SLUICE_USAGE, "filter: an endpoint with a composite key cannot be compared")
               : SLUICE_OK;
}

/* A name without a number is added as null, which no endpoint is. */
static sluice_status add_named(parser *p, filter_node *node, st_datum name, bool *ret_named, sluice_error *err)
{
    pf_buffer number = {0};
    st_datum value = {0};
    *ret_named = false;
    if (!p->names.find || !name.bytes || node->kind > FILTER_NOT_EQUAL || !st_type_is_number(node->type))
        return SLUICE_OK;
    sluice_status status = p->names.find(p->names.context, node->column, name, ret_named, &number, err);
    if (status == SLUICE_OK && number.length > 0)
        status = st_datum_parse(node->type, (st_text_style){0}, (const char *)number.data, number.length, &p->room,
                                &value, err);
    pf_buffer_free(&number);
    return status == SLUICE_OK && *ret_named ? add_value(p, node, value, err) : status;
}

static sluice_status add_literal(parser *p, filter_node *node, sluice_error *err)
{
    const char *text = (const char *)p->word.data;
    const st_column_spec *spec = &p->specs[node->column];
    st_datum value = {0};
    if (!p->quoted && strcasecmp(text, "null") == 0)
        return add_value(p, node, value, err);
    if (!p->quoted)
        PF_TRY(check_bare(p, text, node->type, err));
    PF_TRY(check_comparable(node, err));
    bool named;
    PF_TRY(add_named(p, node, (st_datum){text, p->word.length - 1}, &named, err));
    if (named)
        return SLUICE_OK;
    sluice_status status =
        p->quoted && p->exact && st_type_is_number(node->type)
            ? SLUICE_CONSTRAINT_TYPE
            : st_datum_parse(node->type, (st_text_style){0}, text, p->word.length - 1, &p->room, &value, err);
    if (status == SLUICE_OK || status == SLUICE_RESOURCE_LIMIT)
        return status == SLUICE_OK ? add_value(p, node, value, err) : status;
    if (p->lenient)
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "a literal of the filter has the wrong type",
                    "filter: column %s: \"%s\" is not a valid %s", spec->name, text,
                    st_type_name(node->kind == FILTER_CONTAINS ? st_type_item(spec->type) : spec->type));
    return SLUICE_USAGE;
}

/* The text in {"$date": "2020-01-31"} and the like, as statements have them (query/value/convert.h). */
static const st_node *untagged(const st_node *json)
{
    bool tagged = json->kind == ST_NODE_OBJECT && json->count == 1 && json->first->name[0] == '$' &&
                  json->first->kind == ST_NODE_STRING;
    return tagged ? json->first : json;
}

/* The column decides the type, as it does for a literal, so that the number 10115 also finds a string. */
static sluice_status add_parameter(parser *p, filter_node *node, const st_node *json, sluice_error *err)
{
    st_datum value = {0};
    sluice_status status = SLUICE_CONSTRAINT_TYPE;
    if (json->kind == ST_NODE_NULL)
        return add_value(p, node, value, err);
    PF_TRY(check_comparable(node, err));
    if (p->exact && (json->kind == ST_NODE_STRING ? st_type_is_number(node->type)
                                                  : json->kind == ST_NODE_NUMBER && node->type == ST_STRING))
        return p->lenient ? SLUICE_OK : pf_fail(err, SLUICE_USAGE, "a parameter of the filter has the wrong type");
    json = node->type == ST_JSON ? json : untagged(json);
    bool named;
    PF_TRY(add_named(p, node, (st_datum){json->text, json->length}, &named, err));
    if (named)
        return SLUICE_OK;
    if (st_type_accepts(node->type, json->kind))
        status = st_datum_from_node(node->type, json, &p->room, &value, NULL);
    else if (json->text && node->type == ST_STRING)
        status = st_datum_parse(ST_STRING, (st_text_style){0}, json->text, json->length, &p->room, &value, NULL);
    if (status == SLUICE_OK || status == SLUICE_RESOURCE_LIMIT)
        return status == SLUICE_OK ? add_value(p, node, value, err) : pf_fail_memory(err);
    if (p->lenient)
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_USAGE, "a parameter of the filter has the wrong type",
                           "filter: column %s: parameter %.80s has a value that is not a valid %s",
                           p->specs[node->column].name, (const char *)p->word.data, st_type_name(node->type));
}

/* As for a statement, the member NAME:point stands in for a missing NAME (query/value/parameters.h). */
static const st_node *find_parameter(const st_node *parameters, const char *name)
{
    const size_t length = strlen(name);
    const st_node *found = st_node_member(parameters, name);
    for (const st_node *member = parameters->first; member && !found; member = member->next)
        if (strncmp(member->name, name, length) == 0 && strcmp(member->name + length, ":point") == 0)
            found = member;
    return found;
}

/* Reads p->word. *ret_parameter is NULL if it is a literal. */
static sluice_status take_operand(parser *p, bool listed, const st_node **ret_parameter, sluice_error *err)
{
    p->at = skip_blanks(p->at);
    *ret_parameter = NULL;
    PF_TRY(take_word(p, '\'', *p->at == '\'' ? 0 : literal_length(p->at, listed || p->depth > 0, listed), err));
    const char *text = (const char *)p->word.data;
    if (!p->quoted && !text[0])
        return fail_at(p->at, "a value", err);
    if (p->quoted || text[0] != '$')
        return SLUICE_OK;
    if (p->parameters && (*ret_parameter = find_parameter(p->parameters, text + 1)))
        return SLUICE_OK;
    pf_fail_private(err, SLUICE_USAGE, "a parameter of the filter is missing", "filter: parameter %.80s is missing",
                    text);
    pf_hint(err, "give it a value with --param, or in a sync write the value itself; put a text that starts with $ in "
                 "single quotes");
    return SLUICE_USAGE;
}

static sluice_status take_value(parser *p, filter_node *node, bool listed, sluice_error *err)
{
    const st_node *parameter = NULL;
    PF_TRY(take_operand(p, listed, &parameter, err));
    return parameter ? add_parameter(p, node, parameter, err) : add_literal(p, node, err);
}

static sluice_status take_list(parser *p, filter_node *node, sluice_error *err)
{
    if (take_sign(p, "(")) {
        for (bool first = true; !take_sign(p, ")"); first = false) {
            if (!first && !take_sign(p, ","))
                return fail_at(p->at, "a comma or )", err);
            PF_TRY(take_value(p, node, true, err));
        }
        return SLUICE_OK;
    }
    const char *at = p->at;
    const st_node *list = NULL;
    PF_TRY(take_operand(p, false, &list, err));
    if (!list || list->kind != ST_NODE_ARRAY) {
        (void)fail_at(at, "a list", err);
        pf_hint(err, "write id in (1, 2), or id in $ids with a --param that is a JSON array");
        return SLUICE_USAGE;
    }
    for (const st_node *item = list->first; item; item = item->next)
        PF_TRY(add_parameter(p, node, item, err));
    return SLUICE_OK;
}

/* ---- conditions ---- */

static sluice_status find_column(const parser *p, const char *name, uint32_t *ret_column, sluice_error *err)
{
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < p->spec_count; i++) {
        if (strcmp(p->specs[i].name, name) == 0) {
            *ret_column = i;
            return SLUICE_OK;
        }
        st_nearest_offer(&nearest, p->specs[i].name);
    }
    pf_fail_private(err, SLUICE_USAGE, "the filter names an unknown column", "filter: no column \"%s\"", name);
    if (is_word(name, "not"))
        pf_hint(err, "filters have no NOT: use the opposite comparison, such as != or >=");
    else if (strcmp(name, "_row_id") == 0)
        pf_hint(err, "filters cannot use _row_id; for a type without a key, `get` finds a row by it");
    else if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    return SLUICE_USAGE;
}

/* Sets the node's kind, and the type of its values. */
static sluice_status take_operator(parser *p, filter_node *node, sluice_error *err)
{
    static const struct {
        const char *text;
        filter_kind kind;
    } signs[] = {{"!=", FILTER_NOT_EQUAL},     {"<>", FILTER_NOT_EQUAL}, {"<=", FILTER_LESS_EQUAL},
                 {">=", FILTER_GREATER_EQUAL}, {"==", FILTER_EQUAL},     {"=", FILTER_EQUAL},
                 {"<", FILTER_LESS},           {">", FILTER_GREATER}};
    const st_column_spec *spec = &p->specs[node->column];
    if (st_type_has_items(spec->type) && take_keyword(p, "contains")) {
        node->kind = FILTER_CONTAINS;
        node->type = st_type_item(spec->type);
        return SLUICE_OK;
    }
    if (take_keyword(p, "starts_with")) {
        node->kind = FILTER_STARTS_WITH;
        return spec->type == ST_STRING || spec->type == ST_BYTES
                   ? SLUICE_OK
                   : pf_fail(err, SLUICE_USAGE, "filter: starts_with needs a string or bytes, not %s",
                             st_type_name(spec->type));
    }
    for (size_t i = 0; i < sizeof signs / sizeof *signs; i++) {
        if (!take_sign(p, signs[i].text))
            continue;
        node->kind = signs[i].kind;
        if (st_type_is_nested(spec->type) && node->kind > FILTER_NOT_EQUAL)
            return pf_fail(err, SLUICE_USAGE, "filter: %s compares only by = and !=%s", st_type_name(spec->type),
                           spec->type == ST_JSON ? "" : ", or by contains");
        return SLUICE_OK;
    }
    return fail_operator(spec->name, p->at, err);
}

/* Reads what follows the node's column. */
static sluice_status take_test(parser *p, filter_node *node, st_condition **ret_condition, sluice_error *err)
{
    node->type = p->specs[node->column].type;
    bool listed = take_keyword(p, "in");
    p->lenient = listed && p->mixed;
    if (!listed)
        PF_TRY(take_operator(p, node, err));
    if (st_type_kind(node->type) == ST_DECIMAL) /* a bound may have more digits than any value */
        node->type = ST_DECIMAL_OF(ST_DECIMAL_DIGITS_MAX, st_decimal_scale(node->type));
    PF_TRY(listed ? take_list(p, node, err) : take_value(p, node, false, err));
    *ret_condition = st_filter_compare(p->filter, node->column, node->type, node->kind);
    p->kind = node->kind;
    return SLUICE_OK;
}

static st_condition *compare_with_null(parser *p, uint32_t column, filter_kind kind)
{
    st_filter_push(p->filter, (st_datum){0});
    return st_filter_compare(p->filter, column, p->specs[column].type, kind);
}

typedef struct mixed_test {
    uint32_t whole; /* the first facet */
    st_condition *condition;
    unsigned rank; /* of the facets in it; 0: none yet */
} mixed_test;

/* Any literal is a valid string. So a bound applies to strings only if it is nothing else, or is a number in quotes. */
static void add_facet(parser *p, mixed_test *test, const filter_node *node, st_condition *own)
{
    unsigned rank = 3;
    if (node->kind >= FILTER_LESS && node->kind <= FILTER_GREATER_EQUAL)
        rank = node->type == ST_STRING ? 2 : p->quoted && st_type_is_number(node->type) ? 1 : 3;
    if (node->kind == FILTER_NOT_EQUAL)
        test->condition =
            st_filter_and(p->filter, test->rank ? test->condition : compare_with_null(p, test->whole, FILTER_NOT_EQUAL),
                          st_filter_or(own, compare_with_null(p, node->column, FILTER_EQUAL)));
    else if (rank >= test->rank)
        test->condition = rank > test->rank ? own : st_filter_or(test->condition, own);
    test->rank = rank > test->rank ? rank : test->rank;
}

/* Reads the comparison once for each typed facet, and fails only if it suits none. */
static sluice_status take_mixed(parser *p, uint32_t whole, st_condition **ret_condition, sluice_error *err)
{
    const char *start = p->at, *end = NULL;
    mixed_test test = {.whole = whole};
    unsigned kinds = 0;
    for (uint32_t i = whole + 1; i < p->spec_count && strcmp(p->specs[i].name, p->specs[whole].name) == 0; i++)
        kinds += p->specs[i].type == ST_STRING || st_type_is_number(p->specs[i].type);
    p->exact = p->names.exact && kinds == 2;
    p->mixed = true;
    p->wants_null = false;
    for (uint32_t i = whole + 1; i < p->spec_count && strcmp(p->specs[i].name, p->specs[whole].name) == 0; i++) {
        filter_node node = {.kind = FILTER_EQUAL, .column = i};
        st_condition *own = NULL;
        const sluice_status status = take_test(p, &node, &own, NULL);
        if (status == SLUICE_RESOURCE_LIMIT)
            return pf_fail_memory(err);
        st_filter_drop_pushed(p->filter);
        if (status == SLUICE_OK) {
            add_facet(p, &test, &node, own);
            end = p->at;
        }
        p->at = start;
    }
    if (!end) /* again, for its error */
        return take_test(p, &(filter_node){.kind = FILTER_EQUAL, .column = whole + 1}, ret_condition, err);
    p->at = end;
    p->mixed = p->exact = false;
    *ret_condition =
        p->wants_null ? st_filter_or(test.condition, compare_with_null(p, whole, FILTER_EQUAL)) : test.condition;
    return SLUICE_OK;
}

sluice_status st_comparison_read(st_comparison *comparison, const st_column_spec *specs, uint32_t first, uint32_t end,
                                 bool exact, st_condition **ret_condition, sluice_error *err)
{
    const parser *outer = comparison->parser;
    parser p = {comparison->start,
                specs,
                end,
                .depth = outer->depth,
                .parameters = outer->parameters,
                .filter = outer->filter,
                .names = outer->names,
                .outer = outer};

    PF_ASSERT(first < end);
    p.names.exact = exact;
    const sluice_status status =
        end - first > 1 ? take_mixed(&p, first, ret_condition, err)
                        : take_test(&p, &(filter_node){.kind = FILTER_EQUAL, .column = first}, ret_condition, err);
    if (status == SLUICE_OK) {
        comparison->kind = p.kind;
        comparison->quoted = p.quoted;
        comparison->end = p.at;
    }
    st_filter_drop_pushed(p.filter);
    pf_buffer_free(&p.word);
    pf_buffer_free(&p.room.buffer);
    return status;
}

static sluice_status delegate_comparison(parser *p, const char *name, st_condition **ret_condition, sluice_error *err)
{
    st_comparison comparison = {pf_arena_copy(&p->filter->arena, name, strlen(name)), p->filter, .parser = p,
                                .start = p->at};

    if (!comparison.name)
        return pf_fail_memory(err);
    PF_TRY(p->names.compare(p->names.context, &comparison, ret_condition, err));
    PF_ALWAYS(comparison.end);
    p->at = comparison.end;
    return SLUICE_OK;
}

static sluice_status take_comparison(parser *p, st_condition **ret_condition, sluice_error *err)
{
    filter_node *node = &(filter_node){.kind = FILTER_EQUAL};
    if (++p->comparisons > ST_FILTER_COMPARISONS_MAX) {
        pf_fail(err, SLUICE_USAGE, "filter: more than %u comparisons", ST_FILTER_COMPARISONS_MAX);
        pf_hint(err, "a list counts as one: id in (1, 2, 3)");
        return SLUICE_USAGE;
    }
    PF_TRY(take_word(p, '"', name_length(p->at), err));
    const char *name = (const char *)p->word.data;
    if (!name[0])
        return fail_at(p->at, "a column", err);
    if (p->names.compare && name[0] != '_' && !is_word(name, "not"))
        return delegate_comparison(p, name, ret_condition, err);
    PF_TRY(find_column(p, name, &node->column, err));
    for (uint32_t i = node->column + 1; i < p->spec_count; i++)
        if (strcmp(p->specs[i].name, p->specs[node->column].name) == 0)
            return take_mixed(p, i, ret_condition, err);
    return take_test(p, node, ret_condition, err);
}

/* A column's name may start with a parenthesis too. */
static bool opens_group(const parser *p)
{
    size_t length = name_length(p->at);
    for (uint32_t i = 0; *p->at == '(' && i < p->spec_count; i++)
        if (strlen(p->specs[i].name) == length && memcmp(p->specs[i].name, p->at, length) == 0)
            return false;
    return *p->at == '(';
}

static sluice_status take_any(parser *p, st_condition **any, sluice_error *err);

static sluice_status take_group(parser *p, st_condition **any, sluice_error *err)
{
    if (++p->depth > ST_FILTER_DEPTH_MAX)
        return pf_fail(err, SLUICE_USAGE, "filter: more than %u levels of parentheses", ST_FILTER_DEPTH_MAX);
    p->at++;
    PF_TRY(take_any(p, any, err));
    p->depth--;
    return take_sign(p, ")") ? SLUICE_OK : fail_at(p->at, "AND, OR or )", err);
}

static sluice_status take_any(parser *p, st_condition **any, sluice_error *err)
{
    *any = st_filter_never(p->filter);
    do {
        st_condition *all = NULL, *term = NULL;
        do {
            p->at = skip_blanks(p->at);
            PF_TRY(opens_group(p) ? take_group(p, &term, err) : take_comparison(p, &term, err));
            all = st_filter_and(p->filter, all, term);
        } while (take_keyword(p, "and"));
        *any = st_filter_or(*any, all);
    } while (take_keyword(p, "or"));
    return SLUICE_OK;
}

static sluice_status parse_parameters(const char *text, st_tree **ret_tree, sluice_error *err)
{
    const char *problem = NULL;
    uint64_t line = 0;
    sluice_status status = st_tree_parse(text, strlen(text), 4 * ST_FILTER_VALUES_MAX, ret_tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX || (status == SLUICE_OK && st_tree_root(*ret_tree)->kind != ST_NODE_OBJECT))
        return pf_fail(err, SLUICE_USAGE, "the parameters of the filter are not a JSON object");
    return status;
}

sluice_status st_filter_parse_named(const char *text, const char *parameters, const st_column_spec *specs,
                                    uint32_t count, st_filter_names names, st_filter **ret_filter, sluice_error *err)
{
    st_tree *tree = NULL;
    sluice_status status;
    st_condition *root = NULL;
    parser p = {.at = text, .specs = specs, .spec_count = count, .names = names};
    PF_TRY(st_filter_new(&p.filter, err));
    if (parameters) {
        PF_GOTO(status, done, parse_parameters(parameters, &tree, err));
        p.parameters = st_tree_root(tree);
    }
    PF_GOTO(status, done, take_any(&p, &root, err));
    PF_GOTO(status, done, *skip_blanks(p.at) ? fail_at(p.at, "AND or OR", err) : SLUICE_OK);
    PF_GOTO(status, done, st_filter_finish(&p.filter, root, err));
    *ret_filter = p.filter;
    p.filter = NULL;
done:
    st_filter_free(p.filter);
    st_tree_free(tree);
    pf_buffer_free(&p.word);
    pf_buffer_free(&p.room.buffer);
    return status;
}

sluice_status st_filter_parse_with(const char *text, const char *parameters, const st_column_spec *specs,
                                   uint32_t count, st_filter **ret_filter, sluice_error *err)
{
    return st_filter_parse_named(text, parameters, specs, count, (st_filter_names){0}, ret_filter, err);
}

sluice_status st_filter_parse(const char *text, const st_column_spec *specs, uint32_t count, st_filter **ret_filter,
                              sluice_error *err)
{
    return st_filter_parse_with(text, NULL, specs, count, ret_filter, err);
}
