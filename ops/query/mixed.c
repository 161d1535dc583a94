/* See mixed.h. */
#include "ops/query/mixed.h"
#include "ops/query/parameters.h"
#include "ops/query/sql_text.h"
#include "platform/array.h"
#include <stdio.h>
#include <strings.h>

#define MARGIN        6 /* empty tokens before and after the query's */
#define ARITHMETIC    "+ - * / %"
#define COMPARISONS   "= == != <> < <= > >="
#define STARTS        "( , SELECT DISTINCT WHERE HAVING QUALIFY ON BY AND OR NOT WHEN THEN ELSE" /* precede an expression */
#define SET_OPERATORS "UNION EXCEPT INTERSECT"
#define MACRO         "CREATE TEMP MACRO " /* it ends with the call's connection */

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
          "if_like(x, y) AS CASE WHEN mixed_kind(x) = mixed_kind(y) THEN by_kind(x) END";

typedef struct token {
    sql_token is;
    st_type constant;             /* float64 for any number, string, bool, or else json */
    sql_token clause;             /* the last keyword of a clause at its depth */
    size_t bracket;               /* the index of the one around it */
    const struct token *selected; /* of a sort key that is a position or an alias: the mixed column in that item */
} token;

typedef struct rewriter {
    PF_ARRAY(token) tokens;
    const sql_session *session;
    sql_mixed *result;
    const char *rest; /* has not been copied */
    bool by_position; /* a column may be used without its name */
    bool has_star;    /* or be selected without it */
    bool has_sets;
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
    token t = {{r->rest, 0}, ST_JSON, {"", 0}, 0, NULL};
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
        t.clause = is(&t, "WITH SELECT FROM WHERE GROUP HAVING ORDER LIMIT") ? next : t.clause;
        r->has_sets |= is(&t, SET_OPERATORS);
        t.constant = constant_type(next, sql_parameter_position(next, &position), parameters);
    }
    return SLUICE_OK;
}

static void find_unnamed_uses(rewriter *r)
{
    for (const token *t = r->tokens.items + MARGIN; t->is.length > 0; t++) {
        const bool every = is(t, "COLUMNS SUMMARIZE NATURAL #");
        const bool renames = sql_token_in(t->clause, "WITH FROM") && is(t + 1, "(") && is(t + 3, ", )") &&
                             !is(t, "FROM IN USING") && t[2].constant == ST_JSON; /* as in `t(a, b)` */
        r->by_position |= every || renames ||
                          (sql_token_in(t->clause, "ORDER GROUP") && is(t - 1, "BY ,") && !t->selected &&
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

/* As in `x AS v`, `x v`, `v: x` and `WITH t(v)`. `outer` is the clause around its bracket. */
static bool may_be_alias(const token *t, sql_token outer)
{
    return !is(t - 1, ". " STARTS " " ARITHMETIC " " COMPARISONS) || (is(t + 1, ":") && !is(t + 2, ":")) ||
           (sql_token_in(t->clause, "(") && sql_token_in(outer, "WITH FROM") && is(t - 1, "( ,") && is(t + 1, ", )"));
}

/* Does the name mean only mixed columns, whose numbers a DOUBLE holds? */
static bool can_rewrite(const rewriter *r, const token *use, const char *name)
{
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
    return sql_token_in(first->clause, "SELECT") && is(first - 1, "SELECT ,") &&
           (is(t + 1, ", FROM ;") || t[1].is.length == 0);
}

static bool is_sort_key(const rewriter *r, const token *first, const token *t)
{
    return !r->has_sets && sql_token_in(t->clause, "ORDER") && is(first - 1, "BY ,") &&
           (is(t + 1, ", ) ; ASC DESC NULLS LIMIT OFFSET ROWS") || t[1].is.length == 0);
}

/* Is it selected, perhaps under an alias, and used no further? */
static bool is_only_shown(const rewriter *r, const token *first, const token *t)
{
    const token *last = is_selected(first, t) ? t : t + 1 + is(t + 1, "AS");
    const size_t quotes = last->is.length > 1 && last->is.text[0] == '"';
    char alias[SQL_NAME_BYTES];
    (void)snprintf(alias, sizeof alias, "%.*s", (int)(last->is.length - 2 * quotes), last->is.text + quotes);
    for (const token *other = r->tokens.items + MARGIN; last != t && other->is.length > 0; other++)
        if (other != last && !other->selected && names(other, alias))
            return false;
    return is_selected(first, last) && (first->bracket == 0 || last != t || !is(t, ")")) && !r->by_position &&
           !r->has_sets;
}

static const token *column_at(const token *first)
{
    return is(first + 1, ".") ? first + 2 : first;
}

static bool is_rewritable(const rewriter *r, const token *t)
{
    const char *name = find_in_tables(r->session, t);
    return name && can_rewrite(r, t, name);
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
        if (item->bracket != 0 || !sql_token_in(item->clause, "SELECT") || !is(item - 1, "SELECT ,"))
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
static sluice_status rewrite_aggregate(rewriter *r, const token *first, const token *t, const char *property,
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
    } else {
        PF_TRY(wrap(r, first, t, "as_number(", ", false)", err));
    }
    if (!is_selected(function, t + 1))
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

static sluice_status rewrite_key(rewriter *r, const token *key, sluice_error *err)
{
    const token *t = key->selected, *function = t - (is(t - 1, ".") ? 4 : 2);
    PF_TRY(put_after(r, key - 1,
                     !is(t + 1, ")")       ? " (by_kind("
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

static sluice_status rewrite_use(rewriter *r, const token *t, const char *name, sluice_error *err)
{
    const token *first = is(t - 1, ".") ? t - 2 : t;
    bool equality = false;
    if (is(t + 1, "-> ->> : [") || (is(t + 1, "IS") && !is(t + 2 + is(t + 2, "NOT"), "DISTINCT")) || is(t - 1, "AS") ||
        (is(t + 1, "AS") && is(t + 3, "( )")) || is_only_shown(r, first, t))
        return SLUICE_OK;
    st_type kind = is(first - 1, ARITHMETIC) || is(t + 1, ARITHMETIC) ? ST_FLOAT64 : compared_kind(first, t, &equality);
    const bool can = first[-1].is.text >= r->rest && !is(first - 1, ".") && can_rewrite(r, t, name);
    if (can && kind != ST_JSON)
        return wrap(r, first, t,
                    kind == ST_STRING ? " as_string("
                    : kind == ST_BOOL ? " as_bool("
                                      : " as_number(",
                    equality ? ", true)" : ", false)", err);
    if (can && first[-2].is.text >= r->rest && is(first - 2, "min max sum avg median stddev abs round") &&
        is(first - 1, "(") && is(t + 1, ")"))
        return rewrite_aggregate(r, first, t, name, err);
    if (can && is(first - 1, STARTS) && is(t + 1, COMPARISONS) && is_rewritable(r, column_at(t + 2)) &&
        !is(column_at(t + 2) + 1, "-> ->> : [ | ^ & COLLATE " ARITHMETIC))
        return rewrite_pair(r, first, t, equality, err);
    if (can && (is_sort_key(r, first, t) ||
                (is(first - 3, "count") && is(first - 2, "(") && is(first - 1, "DISTINCT") && is(t + 1, ")"))))
        return wrap(r, first, t, " by_kind(", ")", err);
    advise(r, name);
    return SLUICE_OK;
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
        t->selected = t->bracket == 0 && is_sort_key(&r, t, t) ? find_selected(&r, t) : NULL;
    }
    if (status == SLUICE_OK)
        find_unnamed_uses(&r);
    if (r.has_star && (r.by_position || r.has_sets))
        advise(&r, find_in_tables(session, NULL));
    for (size_t i = MARGIN; i + MARGIN < r.tokens.count && status == SLUICE_OK && !session->stopped; i++) {
        const char *name = find_in_tables(session, &r.tokens.items[i]);
        if (r.tokens.items[i].selected)
            status = rewrite_key(&r, &r.tokens.items[i], err);
        else if (name && r.tokens.items[i].is.text >= r.rest)
            status = rewrite_use(&r, &r.tokens.items[i], name, err);
    }
    free(r.tokens.items);
    if (status != SLUICE_OK || mixed->text.length == 0)
        return status;
    PF_TRY(pf_buffer_append(&mixed->text, r.rest, strlen(r.rest) + 1, err));
    if (mixed->has_macros)
        return SLUICE_OK;
    mixed->has_macros = true;
    return pf_duck_execute(session->db.connection, macros, err);
}
