/* See mixed.h. */
#include "ops/query/mixed.h"
#include "ops/query/parameters.h"
#include "ops/query/sql_text.h"
#include "platform/array.h"
#include "store/labels/source_impl.h"
#include <stdio.h>
#include <strings.h>

#define MARGIN        6 /* empty tokens before and after the query's */
#define ARITHMETIC    "+ - * / %"
#define COMPARISONS   "= == != <> < <= > >="
#define STARTS        "( , SELECT DISTINCT WHERE HAVING QUALIFY ON BY AND OR NOT WHEN THEN ELSE" /* precede an expression */
#define SET_OPERATORS "UNION EXCEPT INTERSECT"
#define TEXT_FUNCTIONS                                                                                                 \
    "lower upper length trim ltrim rtrim left right substr substring replace split_part contains starts_with "         \
    "ends_with regexp_matches regexp_replace regexp_extract"
#define MACRO "CREATE TEMP MACRO " /* it ends with the call's connection */

/* A cast stands in for error(), which windows refuse as volatile. */
static const char macros[] =
    MACRO "mixed_kind(x) AS CASE WHEN typeof(x) <> 'JSON' THEN "
          "('a column has the name of a property with values of several kinds: give it an alias')::INT "
          "WHEN x IS NOT NULL THEN CASE json_type(x) WHEN 'OBJECT' THEN 0 WHEN 'ARRAY' THEN 0 WHEN 'VARCHAR' THEN 1 "
          "WHEN 'BOOLEAN' THEN 2 ELSE 3 END END;" MACRO "as_number(x, other) AS CASE WHEN mixed_kind(x) = 3 THEN "
          "x::DOUBLE WHEN x IS NOT NULL AND other THEN 'NaN' END;" MACRO
          "as_string(x, other) AS CASE WHEN mixed_kind(x) = 1 THEN x->>'$' WHEN other THEN chr(0) || x END;" MACRO
          "as_bool(x, other) AS CASE WHEN mixed_kind(x) = 2 THEN x::BOOLEAN::INT WHEN x IS NOT NULL AND other THEN 2 "
          "END;" MACRO "by_kind(x) AS CASE WHEN x IS NOT NULL THEN row(mixed_kind(x), as_number(x, false), "
          "CASE WHEN mixed_kind(x) < 3 THEN x->>'$' END) END;" MACRO
          "as_text(x) AS CASE WHEN mixed_kind(x) IS NOT NULL THEN x->>'$' END;" MACRO
          "if_like(x, y) AS CASE WHEN mixed_kind(x) = mixed_kind(y) THEN by_kind(x) END;" MACRO
          "sort_key(x) AS CASE WHEN x IS NOT NULL THEN row(CASE WHEN typeof(x) = 'JSON' THEN by_kind(to_json(x)) END, "
          "CASE WHEN typeof(x) <> 'JSON' THEN x END) END";

typedef struct token {
    sql_token is;
    st_type constant;             /* float64 for any number, string, bool, or else json */
    sql_token clause;             /* the last keyword of a clause at its depth */
    size_t bracket;               /* the index of the one around it */
    const struct token *selected; /* of a sort key that is a position or an alias: the mixed column in that item */
    const char *alias_of;         /* the mixed property that this name stands for */
    bool defines;                 /* that alias */
} token;

typedef struct rewriter {
    PF_ARRAY(token) tokens;
    const sql_session *session;
    sql_mixed *result;
    const char *rest; /* has not been copied */
    bool by_position; /* a column may be used without its name */
    bool has_star;    /* or be selected without it */
    bool has_sets;
    const token *order; /* the last ORDER, if its keys move to a query around this one */
} rewriter;

static bool is(const token *t, const char *words)
{
    return sql_token_in(t->is, words);
}

static bool names(const token *t, const char *name)
{
    const size_t quotes = t->is.text[0] == '"', length = strlen(name);
    return t->is.length == length + 2 * quotes && strncasecmp(t->is.text + quotes, name, length) == 0 &&
           !is(t + 1, ". (");
}

static st_type constant_type(sql_token at, unsigned long position, const op_value *parameters)
{
    char name[SQL_NAME_BYTES];
    sql_value value = {0};
    if (sql_token_in(at, "TRUE FALSE"))
        return ST_BOOL;
    if (!sql_is_parameter(at))
        return *at.text == '\'' ? ST_STRING : *at.text >= '0' && *at.text <= '9' ? ST_FLOAT64 : ST_JSON;
    sql_parameter_name(at, position, name);
    const st_type type = sql_compared_value(parameters, name, &value) ? value.type : ST_JSON;
    sql_value_free(&value);
    return st_type_is_number(type) ? ST_FLOAT64 : type == ST_STRING || type == ST_BOOL ? type : ST_JSON;
}

static sluice_status read_tokens(rewriter *r, const op_value *parameters, sluice_error *err)
{
    token t = {{r->rest, 0}, ST_JSON, .clause = {"", 0}};
    unsigned long position = 0;
    for (unsigned empty = 0; empty < 2 * MARGIN;) {
        PF_TRY(PF_ARRAY_PUSH(&r->tokens, err, t));
        if ((empty += t.is.length == 0) < MARGIN)
            continue;
        const sql_token last = t.is, next = sql_next_token(last);
        if (is(&t, "( [ {"))
            t = (token){.clause = last, .bracket = r->tokens.count - 1};
        if (sql_token_in(next, ") ] }"))
            t = r->tokens.items[t.bracket];
        t.is = next;
        t.clause = is(&t, "WITH SELECT FROM WHERE GROUP HAVING PARTITION ORDER LIMIT") ? next : t.clause;
        r->has_sets |= is(&t, SET_OPERATORS);
        t.constant = constant_type(next, sql_parameter_position(next, &position), parameters);
    }
    return SLUICE_OK;
}

static void find_unnamed_uses(rewriter *r)
{
    for (const token *t = r->tokens.items + MARGIN; t->is.length > 0 && t != r->order; t++) {
        const bool every = is(t, "COLUMNS SUMMARIZE NATURAL #");
        const bool renames = sql_token_in(t->clause, "WITH FROM") && is(t + 1, "(") && is(t + 3, ", )") &&
                             !is(t, "FROM IN USING") && t[2].constant == ST_JSON; /* as in `t(a, b)` */
        r->by_position |= every || renames ||
                          (sql_token_in(t->clause, "ORDER") && is(t - 1, "BY ,") && !t->selected &&
                           (t->constant == ST_FLOAT64 || is(t, "ALL")));
        r->has_star |= every || (is(t, "*") && is(t - 1, "SELECT DISTINCT , .")) ||
                       (is(t, "FROM TABLE") && (!sql_token_in(t[-1].clause, "SELECT (") || is(t - 1, "(")));
    }
}

/* ---- columns ---- */

/* Exactly the mixed columns of a label have a facet of type json. Without a token, any of them is found. */
static const char *find_mixed(const st_source *source, const token *t)
{
    for (uint32_t i = source->count; !source->type && i < source->tested_count; i++)
        if (source->specs[i].type == ST_JSON && (!t || names(t, source->specs[i].name)))
            return source->specs[i].name;
    return NULL;
}

static const char *find_in_tables(const sql_session *session, const token *t)
{
    const char *name = NULL;
    for (const sql_table *table = session->tables; table && !name; table = table->next)
        name = find_mixed(table->source, t);
    return name;
}

static const char *property_of(const rewriter *r, const token *t)
{
    return t->alias_of ? t->alias_of : find_in_tables(r->session, t);
}

/* As in `x AS v`, `x v`, `v: x` and `WITH t(v)`. `outer` is the clause around its bracket. */
static bool may_be_alias(const token *t, sql_token outer)
{
    return !is(t - 1, ". " STARTS " " ARITHMETIC " " COMPARISONS) || (is(t + 1, ":") && !is(t + 2, ":")) ||
           (sql_token_in(t->clause, "(") && sql_token_in(outer, "WITH FROM") && is(t - 1, "( ,") && is(t + 1, ", )"));
}

/* Does the name mean only mixed columns, whose numbers a DOUBLE holds? */
static bool can_rewrite(const rewriter *r, const token *use, const char *name)
{
    if (use->alias_of)
        return true;
    for (const sql_table *table = r->session->tables; table; table = table->next)
        for (uint32_t i = 0; i < table->source->tested_count; i++) {
            const st_column_spec *spec = &table->source->specs[i];
            if (names(use, spec->name) &&
                (!find_mixed(table->source, use) || (st_type_is_number(spec->type) && spec->type != ST_FLOAT64)))
                return false;
        }
    for (const token *t = r->tokens.items + MARGIN; t->is.length > 0; t++)
        if (names(t, name) && may_be_alias(t, r->tokens.items[t->bracket].clause))
            return false;
    return true;
}

/* ---- uses: `first` to `t` is a column, perhaps with its table ---- */

/* The kind of the constants that it is compared with, or else json. */
static st_type compared_kind(const token *first, const token *t, bool *ret_equality)
{
    const bool before = is(first - 1, COMPARISONS);
    const token *sign = before ? first - 1 : t + 1 + is(t + 1, "NOT"), *value = sign + 1;
    *ret_equality = is(sign, "= == != <> IN");
    if (is(first - 1, STARTS) && is(sign, "IS")) { /* [NOT] DISTINCT FROM */
        value = sign + 3 + is(sign + 1, "NOT");
        *ret_equality = true;
        return is(value + 1, ":") ? ST_JSON : value->constant;
    }
    if (before)
        return is(sign - 2, ". - " STARTS) && !is(t + 1, "|") ? sign[-1].constant : ST_JSON;
    if (!is(first - 1, STARTS) || !is(sign, COMPARISONS " IN BETWEEN LIKE ILIKE"))
        return ST_JSON;
    while (is(value, "( - ."))
        value++;
    for (const token *item = value; is(sign, "IN") && !is(item, ")"); item++)
        if (item->is.length == 0 || (item->constant != value->constant && !is(item, ", - .")))
            return ST_JSON;
    return is(value + 1, ":") ? ST_JSON : value->constant;
}

static bool is_selected(const token *first, const token *t)
{
    return sql_token_in(first->clause, "SELECT") && is(first - 1, "SELECT DISTINCT ,") &&
           (is(t + 1, ", FROM ;") || t[1].is.length == 0);
}

static bool is_sort_key(const rewriter *r, const token *first, const token *t)
{
    return !r->has_sets && sql_token_in(t->clause, "ORDER") && is(first - 1, "BY ,") &&
           (is(t + 1, ", ) ; ASC DESC NULLS LIMIT OFFSET ROWS") || t[1].is.length == 0);
}

static bool is_group_key(const token *first, const token *t)
{
    return sql_token_in(t->clause, "GROUP PARTITION") && is(first - 1, "BY ,") &&
           (is(t + 1, ", ) ; HAVING ORDER LIMIT QUALIFY WINDOW ROWS") || t[1].is.length == 0);
}

static void unquote(const token *t, char name[SQL_NAME_BYTES])
{
    const size_t quotes = t->is.length > 1 && t->is.text[0] == '"';
    (void)snprintf(name, SQL_NAME_BYTES, "%.*s", (int)(t->is.length - 2 * quotes), t->is.text + quotes);
}

static bool is_rewritable(const rewriter *r, const token *t)
{
    const char *name = property_of(r, t);
    return name && can_rewrite(r, t, name);
}

/* Do all operands of the set operators select the same items, so that a mixed column meets only its like? */
static bool has_equal_operands(const rewriter *r)
{
    const token *start = r->tokens.items + MARGIN;
    for (const token *t = start; t->is.length > 0; t++) {
        if (!is(t, SET_OPERATORS))
            continue;
        if (t->bracket != 0 || !is(start, "SELECT"))
            return false;
        for (const token *a = start, *b = t + 1 + is(t + 1, "ALL DISTINCT"); !is(a - 1, "FROM"); a++, b++)
            if (a->is.length != b->is.length || strncasecmp(a->is.text, b->is.text, a->is.length) != 0)
                return false;
    }
    return true;
}

/* Is it selected, perhaps under an alias, and used further only by a name that is followed? */
static bool is_only_shown(const rewriter *r, const token *first, const token *t)
{
    const token *last = is_selected(first, t) ? t : t + 1 + is(t + 1, "AS");
    const token *bracket = &r->tokens.items[first->bracket];
    char alias[SQL_NAME_BYTES];
    unquote(last, alias);
    for (const token *other = r->tokens.items + MARGIN; last != t && other->is.length > 0; other++)
        if (other != last && !other->selected && !other->alias_of && names(other, alias))
            return false;
    const bool is_table = first->bracket == 0 || (sql_token_in(bracket->clause, "WITH FROM") &&
                                                  is(bracket - 1, "FROM JOIN LATERAL AS MATERIALIZED ,"));
    return is_selected(first, last) && is_table && (first->bracket == 0 || last != t || !is(t, ")")) &&
           !r->by_position && (!r->has_sets || (has_equal_operands(r) && is_rewritable(r, t)));
}

static const token *column_at(const token *first)
{
    return is(first + 1, ".") ? first + 2 : first;
}

/* If the item is `v`, `min(v)` or `max(v)`, follows its alias, provided that nothing else has that name. */
static void follow_alias(rewriter *r, const token *item)
{
    const bool aggregate = is(item, "min max") && is(item + 1, "(");
    const token *t = column_at(item + (aggregate ? 2 : 0)), *end = t + aggregate;
    char alias[SQL_NAME_BYTES];
    if (t->is.length == 0 || (aggregate && !is(end, ")")) || is_selected(item, end))
        return;
    const token *last = end + 1 + is(end + 1, "AS");
    if (!is_selected(item, last) || last->is.length == 0 || is(last, ") ISNULL NOTNULL") || !is_rewritable(r, t))
        return;
    unquote(last, alias);
    for (const sql_table *table = r->session->tables; table; table = table->next)
        for (uint32_t i = 0; i < table->source->count; i++)
            if (names(last, table->source->specs[i].name))
                return;
    for (const token *use = r->tokens.items + MARGIN; use->is.length > 0; use++)
        if (use != last && names(use, alias) && may_be_alias(use, r->tokens.items[use->bracket].clause))
            return;
    for (token *use = r->tokens.items + MARGIN; use->is.length > 0; use++)
        if (names(use, alias)) {
            use->alias_of = property_of(r, t);
            use->defines = use == last;
        }
}

/* The mixed column of the outermost query's item `v`, `min(v)` or `max(v)` that has this position or alias. */
static const token *find_selected(const rewriter *r, const token *key)
{
    const unsigned long wanted =
        strspn(key->is.text, "0123456789") == key->is.length ? strtoul(key->is.text, NULL, 10) : 0;
    unsigned long position = 0;
    for (const token *item = r->tokens.items + MARGIN; item < key; item++) {
        if (wanted && (is(item, "COLUMNS UNNEST") || (is(item, "*") && is(item - 1, "SELECT DISTINCT ALL , . )"))))
            return NULL; /* it may be several columns */
        if (item->bracket != 0 || !sql_token_in(item->clause, "SELECT") || !is(item - 1, "SELECT DISTINCT ,") ||
            is(item, "DISTINCT"))
            continue;
        const bool aggregate = is(item, "min max") && is(item + 1, "(");
        const token *t = column_at(item + (aggregate ? 2 : 0)), *end = t + aggregate;
        position++;
        if (end >= key || (aggregate && !is(end, ")")) || !is_rewritable(r, t))
            continue;
        const token *last = is_selected(item, end) ? end : end + 1 + is(end + 1, "AS");
        if (is_selected(item, last) && !is(last, "ISNULL NOTNULL") &&
            (position == wanted || (last != end && last->is.length == key->is.length &&
                                    strncasecmp(last->is.text, key->is.text, key->is.length) == 0)))
            return t;
    }
    return NULL;
}

static void advise(rewriter *r, const char *name)
{
    (void)snprintf(r->result->advice, SQL_ADVICE_BYTES,
                   "%.255s has values of several kinds, which this query may compare or sort as JSON text; use "
                   "TRY_CAST(\"%.255s\" AS DOUBLE) for numbers, or (\"%.255s\"->>'$') for strings",
                   name, name, name);
}

/* Copies the text up to the end of a token, and continues with `added`. */
static sluice_status put_after(rewriter *r, const token *t, const char *added, sluice_error *err)
{
    const char *from = r->rest;
    r->rest = t->is.text + t->is.length;
    PF_ALWAYS(from <= r->rest);
    return pf_buffer_append_format(&r->result->text, err, "%.*s%s", (int)(r->rest - from), from, added);
}

static sluice_status wrap(rewriter *r, const token *first, const token *t, const char *start, const char *end,
                          sluice_error *err)
{
    PF_TRY(put_after(r, first - 1, start, err));
    return put_after(r, t, end, err);
}

/* The result keeps the name that DuckDB would have given it. */
static sluice_status rewrite_call(rewriter *r, const token *first, const token *t, const char *property,
                                  sluice_error *err)
{
    const int length = (int)(t->is.text + t->is.length - first->is.text);
    const token *function = first - 2;
    char name[2 * SQL_NAME_BYTES];
    if (is(function, "min max")) {
        if (is_sort_key(r, function, t + 1))
            return wrap(r, first, t, "by_kind(", ")", err);
        if (!is(t + 2, "-> ->> :") && !is(function - 2, "CAST TRY_CAST") && !is_only_shown(r, function, t + 1))
            advise(r, property); /* the result is mixed too */
        PF_TRY(wrap(r, first - 1, t, "_by", ", ", err));
        PF_TRY(pf_buffer_append_format(&r->result->text, err, "by_kind(%.*s)", length, first->is.text));
    } else if (is(function, TEXT_FUNCTIONS)) {
        PF_TRY(wrap(r, first, t, "as_text(", ")", err));
    } else {
        PF_TRY(wrap(r, first, t, "as_number(", ", false)", err));
    }
    if (!is(t + 1, ")") || !is_selected(function, t + 1))
        return SLUICE_OK;
    (void)snprintf(name, sizeof name, "%.*s(%.*s)", (int)function->is.length, function->is.text, length,
                   first->is.text);
    for (size_t i = 0; i < function->is.length; i++)
        name[i] |= 0x20;
    PF_TRY(put_after(r, t + 1, " AS ", err));
    return pf_duck_quote(&r->result->text, '"', name, err);
}

static sluice_status put_column(rewriter *r, const token *t, const char *end, sluice_error *err)
{
    const char *from = (is(t - 1, ".") ? t - 2 : t)->is.text;
    return pf_buffer_append_format(&r->result->text, err, "%.*s%s", (int)(t->is.text + t->is.length - from), from, end);
}

/* After GROUP BY ALL, DuckDB sorts only by selected items and by aggregates. */
static bool needs_aggregate(const token *key)
{
    for (const token *t = key; t->is.length > 0 && !(t->bracket == key->bracket && is(t, "SELECT")); t--)
        if (t->bracket == key->bracket && is(t, "GROUP"))
            return is(t + 2, "ALL");
    return false;
}

static sluice_status rewrite_key(rewriter *r, const token *key, sluice_error *err)
{
    const token *t = key->selected, *function = t - (is(t - 1, ".") ? 4 : 2);
    PF_TRY(put_after(r, key - 1,
                     !is(t + 1, ")")       ? (needs_aggregate(key) ? " min(by_kind(" : " (by_kind(")
                     : is(function, "min") ? " min(by_kind("
                                           : " max(by_kind(",
                     err));
    r->rest = key->is.text + key->is.length;
    return put_column(r, t, "))", err);
}

/* Two mixed columns. Values of different kinds are unequal, and have no order. */
static sluice_status rewrite_pair(rewriter *r, const token *first, const token *t, bool equality, sluice_error *err)
{
    PF_TRY(wrap(r, first, t, equality ? " by_kind(" : " if_like(", equality ? ")" : ", ", err));
    if (!equality)
        PF_TRY(put_column(r, column_at(t + 2), ")", err));
    return wrap(r, t + 2, column_at(t + 2), " by_kind(", ")", err);
}

/* The bracket of `[NOT] IN (1, 'a')` after the column, or NULL. */
static const token *constant_list(const token *t)
{
    const token *bracket = t + 2 + is(t + 1, "NOT");
    if (!is(bracket - 1, "IN") || !is(bracket, "("))
        return NULL;
    for (const token *item = bracket + 1; !is(item, ")"); item++)
        if (item->constant == ST_JSON && !is(item, ", - . NULL"))
            return NULL;
    return bracket;
}

static sluice_status rewrite_list(rewriter *r, const token *first, const token *t, sluice_error *err)
{
    PF_TRY(wrap(r, first, t, " by_kind(", ")", err));
    for (const token *item = constant_list(t) + 1, *last = item; !is(last, ")"); last++)
        if (last >= item && is(last + 1, ", )")) {
            PF_TRY(wrap(r, item, last, "by_kind(to_json(", "))", err));
            item = last + 2;
        }
    return SLUICE_OK;
}

static sluice_status rewrite_use(rewriter *r, const token *t, const char *name, sluice_error *err)
{
    const token *first = is(t - 1, ".") ? t - 2 : t;
    bool equality = false;
    if (is(t + 1, "-> ->> : [") || (is(t + 1, "IS") && !is(t + 2 + is(t + 2, "NOT"), "DISTINCT")) || is(t - 1, "AS") ||
        (is(t + 1, "AS") && is(t + 3, "( )")) || t->defines || is_group_key(first, t) || is_only_shown(r, first, t))
        return SLUICE_OK;
    st_type kind = is(first - 1, ARITHMETIC) || is(t + 1, ARITHMETIC) ? ST_FLOAT64 : compared_kind(first, t, &equality);
    const bool can = first[-1].is.text >= r->rest && !is(first - 1, ".") && can_rewrite(r, t, name);
    if (can && kind != ST_JSON)
        return wrap(r, first, t,
                    kind == ST_STRING ? " as_string("
                    : kind == ST_BOOL ? " as_bool("
                                      : " as_number(",
                    equality ? ", true)" : ", false)", err);
    if (can && first[-2].is.text >= r->rest && is(first - 1, "(") &&
        ((is(first - 2, "min max sum avg median stddev abs round") && is(t + 1, ")")) ||
         (is(first - 2, TEXT_FUNCTIONS) && is(t + 1, ", )"))))
        return rewrite_call(r, first, t, name, err);
    if (can && is(first - 1, STARTS) && constant_list(t))
        return rewrite_list(r, first, t, err);
    if (can && is(first - 1, STARTS) && is(t + 1, COMPARISONS) && is_rewritable(r, column_at(t + 2)) &&
        !is(column_at(t + 2) + 1, "-> ->> : [ | ^ & COLLATE " ARITHMETIC))
        return rewrite_pair(r, first, t, equality, err);
    if (can && is_sort_key(r, first, t) && needs_aggregate(t))
        return wrap(r, first, t, " min(by_kind(", "))", err);
    if (can && (is_sort_key(r, first, t) ||
                (is(first - 3, "count") && is(first - 2, "(") && is(first - 1, "DISTINCT") && is(t + 1, ")"))))
        return wrap(r, first, t, " by_kind(", ")", err);
    advise(r, name);
    return SLUICE_OK;
}

/* ---- the query ---- */

/* Does the query test mixed values for equality as they are? If in doubt, it does. */
static bool may_group(const rewriter *r)
{
    for (const token *t = r->tokens.items + MARGIN; t->is.length > 0; t++) {
        if (is(t, "USING NATURAL") || (is(t, "DISTINCT") && !is(t + 1, "FROM")) ||
            (is(t, SET_OPERATORS) && !(is(t, "UNION") && is(t + 1, "ALL"))) ||
            (is(t, "SELECT") && t->bracket > 0 && is(&r->tokens.items[t->bracket - 1], "IN =")))
            return true;
        if (is(t, "GROUP PARTITION") && r->result->advice[0]) /* a use was not followed */
            return true;
        if (sql_token_in(t->clause, "GROUP PARTITION") &&
            (is(t, "ALL ( * #") || t->constant == ST_FLOAT64 || property_of(r, t)))
            return true;
    }
    return false;
}

/* The outermost ORDER, if its keys mean columns of the result, and it decides only their order. */
static const token *find_result_order(const rewriter *r)
{
    const token *order = NULL, *start = r->tokens.items + MARGIN;
    for (const token *t = start; t->is.length > 0; t++) {
        if (is(t, "COLLATE") || (is(t, "DISTINCT") && is(t + 1, "ON")))
            return NULL;
        order = t->bracket == 0 && is(t, "ORDER") && is(t + 1, "BY") ? t : order;
    }
    if (!order || !is(start, "SELECT WITH FROM ("))
        return NULL;
    for (const token *t = order + 2; t->is.length > 0 && !is(t, "LIMIT OFFSET ;"); t++)
        if (is(t - 1, "BY ,") ? !r->has_sets && !is(t, "ALL") && strspn(t->is.text, "0123456789") != t->is.length
                              : !is(t, ", ASC DESC NULLS FIRST LAST"))
            return NULL;
    return order;
}

static sluice_status sort_result(rewriter *r, sluice_error *err)
{
    PF_TRY(put_after(r, r->order - 1, ")", err));
    for (const token *t = r->order + 2; t->is.length > 0 && !is(t, "LIMIT OFFSET ;"); t++) {
        if (!is(t - 1, "BY ,"))
            continue;
        PF_TRY(put_after(r, t - 1, t->constant == ST_FLOAT64 ? " sort_key(#" : " sort_key(", err));
        r->rest = t->is.text + (is(t, "ALL") ? t->is.length : 0);
        PF_TRY(put_after(r, t, is(t, "ALL") ? "COLUMNS(*))" : ")", err));
    }
    return SLUICE_OK;
}

static sluice_status rewrite_query(rewriter *r, const char *text, sluice_error *err)
{
    r->rest = text;
    r->by_position = false;
    r->result->text.length = 0;
    r->result->advice[0] = '\0';
    find_unnamed_uses(r);
    if (r->has_star && (r->by_position || r->has_sets))
        advise(r, find_in_tables(r->session, NULL));
    if (r->order)
        PF_TRY(pf_buffer_append_text(&r->result->text, "FROM (", err));
    for (const token *t = r->tokens.items + MARGIN; t->is.length > 0 && t != r->order && !r->session->stopped; t++) {
        const char *name = property_of(r, t);
        if (t->selected)
            PF_TRY(rewrite_key(r, t, err));
        else if (name && t->is.text >= r->rest)
            PF_TRY(rewrite_use(r, t, name, err));
    }
    return r->order ? sort_result(r, err) : SLUICE_OK;
}

sluice_status sql_mixed_rewrite(sql_session *session, const char *text, const op_value *parameters, sql_mixed *mixed,
                                sluice_error *err)
{
    rewriter r = {.session = session, .result = mixed, .rest = text};
    mixed->text.length = 0;
    mixed->advice[0] = '\0';
    if (!find_in_tables(session, NULL))
        return SLUICE_OK;
    sluice_status status = read_tokens(&r, parameters, err);
    for (size_t i = MARGIN; i + MARGIN < r.tokens.count && status == SLUICE_OK && !session->stopped; i++) {
        token *t = &r.tokens.items[i];
        if (!r.has_sets)
            follow_alias(&r, t);
        t->selected = t->bracket == 0 && is_sort_key(&r, t, t) ? find_selected(&r, t) : NULL;
    }
    if (status == SLUICE_OK)
        status = rewrite_query(&r, text, err);
    if (status == SLUICE_OK && mixed->advice[0] && (r.order = find_result_order(&r)))
        status = rewrite_query(&r, text, err);
    const bool groups = status == SLUICE_OK && may_group(&r);
    for (const sql_table *table = session->tables; table; table = table->next)
        table->source->state->for_groups = groups && !table->source->type;
    free(r.tokens.items);
    if (status != SLUICE_OK || mixed->text.length == 0)
        return status;
    PF_TRY(pf_buffer_append(&mixed->text, r.rest, strlen(r.rest) + 1, err));
    if (mixed->has_macros)
        return SLUICE_OK;
    mixed->has_macros = true;
    return pf_duck_execute(session->db.connection, macros, err);
}
