/*
 * Pushing conditions down (see ops/sql/pushdown.h).
 *
 * It reads each FROM clause that is a list of tables, subqueries and plain joins, with its WHERE, and with its ONs if all
 * joins are inner. It translates comparisons of a column with constants, joined by AND and OR, into a filter.
 * `a = b` lets a condition on one column also restrict the other. Every translated comparison rejects null, so it also
 * rejects the rows that an outer join would add in place of those that the filter removes.
 */
#include "ops/sql/pushdown.h"
#include "ops/sql/names.h"
#include "ops/sql/parameters.h"
#include "ops/sql/sql_text.h"
#include "platform/array.h"
#include "store/arrow/list.h"
#include "store/read/filter_build.h"
#include "store/value/scalar.h"
#include <math.h>
#include <stdio.h>
#include <strings.h>

#define SOURCES_MAX 16u
#define EQUALS_MAX  32u
#define DEPTH_MAX   8u
#define DATE_LENGTH 10u
#define DIGITS_MAX  30u /* DuckDB reads a much longer number as a DOUBLE */

/* With these, removing a row changes others, or a name may not mean a table's column. */
#define UNSUPPORTED                                                                                                    \
    "POSITIONAL ASOF NATURAL SEMI ANTI NEAREST USING SAMPLE TABLESAMPLE PIVOT UNPIVOT PIVOT_WIDER PIVOT_LONGER "       \
    "MATCH_RECOGNIZE"
#define CLAUSES      "SELECT WHERE GROUP HAVING WINDOW QUALIFY ORDER LIMIT OFFSET FETCH UNION EXCEPT INTERSECT ) ;"
#define JOINS        ", JOIN INNER CROSS LEFT RIGHT FULL ON"
#define NO_CONDITION CLAUSES " , -> FROM VALUES TABLE DESCRIBE SUMMARIZE SHOW" /* -> binds less tightly than AND */
#define NO_NAME      "NULL TRUE FALSE BY LATERAL CURRENT_DATE CURRENT_TIMESTAMP CURRENT_USER USER"

typedef struct token {
    sql_token is;
    const struct token *next; /* at the same depth: after the bracket or CASE that it opens */
    bool named;               /* where it stands, no word is a keyword */
    bool read;                /* as a reference to a type */
    unsigned long position;   /* of a ? */
} token;

typedef struct span {
    const token *at, *end;
} span;

typedef struct source { /* of a FROM clause */
    const token *table, *alias;
    sql_table *use;        /* NULL: a subquery, a function, or unknown */
    st_column_spec *specs; /* shallow copies, so that the sides of a self-join differ */
    uint32_t count;
} source;

typedef struct column {
    const source *source;
    const st_column_spec *spec;
    uint32_t group; /* columns of one group are equal */
} column;

typedef struct condition {
    span text;
    uint32_t first, end; /* the sources that it sees */
} condition;

typedef struct reader {
    sql_session *session;
    sluice_error *err;
    sluice_status opening; /* the first failure to open a table */
    const op_value *parameters;
    PF_ARRAY(token) tokens; /* the last is empty */
    pf_buffer value;
    st_datum_room room;
    sluice_status status; /* the first lack of memory */
    /* The current FROM clause: */
    source sources[SOURCES_MAX];
    condition conditions[SOURCES_MAX + 1];
    column equals[EQUALS_MAX];
    uint32_t source_count, condition_count, equal_count;
    /* The current translation: */
    const source *target;
    const condition *scope;
    st_filter *filter;
    uint32_t comparisons;
} reader;

/* ---- tokens ---- */

static bool is(const token *t, const char *words)
{
    return !t->named && sql_token_in(t->is, words);
}

static bool is_end(const token *t, const char *words)
{
    return t->is.length == 0 || is(t, words);
}

static bool is_word(const token *t)
{
    const char first = (char)(*t->is.text | 0x20);
    return (*t->is.text == '_' || (first >= 'a' && first <= 'z')) && !memchr(t->is.text, '\'', t->is.length);
}

static bool is_name(const token *t)
{
    return is_word(t) ? !is(t, NO_NAME) : *t->is.text == '"' && t->is.length > 2;
}

static sql_token unquoted(const token *t)
{
    bool quoted = t->is.length >= 2 && strchr("\"'", *t->is.text);
    return quoted ? (sql_token){t->is.text + 1, t->is.length - 2} : t->is;
}

static bool spells(const token *t, const char *name)
{
    const sql_token own = unquoted(t);
    return strlen(name) == own.length && strncasecmp(own.text, name, own.length) == 0 && !strchr(name, '"');
}

/* False if the text has something that is not supported. DuckDB takes some characters outside ASCII for blanks. */
static bool read_tokens(reader *r, const char *text)
{
    unsigned long position = 0;
    bool numbered = false; /* a point after a number belongs to it */
    for (sql_token at = sql_first_token(text), before = {text, 0};; before = at, at = sql_next_token(at)) {
        token t = {.is = at};
        const size_t number = strspn(at.text + (*at.text == '$'), "0123456789");
        const bool dotted = sql_token_in(before, ".") && !numbered;
        numbered = sql_token_in(at, ".") ? numbered : number > 0;
        if (number > 0 && strspn(at.text, "$0123456789_eE") < at.length) /* as in 1OR */
            return false;
        t.named = is_word(&t) &&
                  (dotted || sql_token_in(before, "AS") || (sql_token_in(before, "DISTINCT") && is(&t, "FROM")));
        t.position = sql_parameter_position(at, &position);
        for (size_t i = 0; i < at.length && !strchr("\"'", *at.text); i++)
            if (at.text[i] & 0x80)
                return false;
        if (is(&t, UNSUPPORTED) || (r->status = PF_ARRAY_PUSH(&r->tokens, NULL, t)) != SLUICE_OK)
            return false;
        if (at.length == 0)
            break;
    }
    token *open = NULL; /* a stack, linked by `next` */
    for (token *t = r->tokens.items; t->is.length > 0; t++) {
        t->next = t + 1;
        if (is(t, "( [ { CASE")) {
            t->next = open;
            open = t;
        } else if (is(t, ") ] } END")) {
            if (!open)
                return false;
            token *outer = open->next ? r->tokens.items + (open->next - r->tokens.items) : NULL;
            open->next = t + 1;
            open = outer;
        }
    }
    return !open;
}

static const token *find(span s, const char *words)
{
    while (s.at < s.end && !is(s.at, words))
        s.at = s.at->next;
    return s.at < s.end ? s.at : s.end;
}

/* Takes what precedes the next separator off *rest, which has ended when rest->at > rest->end. */
static span split(span *rest, const char *separator)
{
    span part = {rest->at, rest->at};
    for (unsigned betweens = 0; part.end < rest->end; part.end = part.end->next) {
        if (is(part.end, "BETWEEN"))
            betweens++;
        else if (betweens > 0 && is(part.end, "AND"))
            betweens--;
        else if (is(part.end, separator))
            break;
    }
    rest->at = part.end + 1;
    return part;
}

static bool is_bracket(span s)
{
    return s.at < s.end && is(s.at, "(") && s.at->next == s.end;
}

/* ---- columns ---- */

static bool find_column(const reader *r, span s, column *found)
{
    const bool qualified = s.end - s.at == 3 && is_name(s.at) && is(s.at + 1, ".");
    unsigned matches = 0;
    if ((!qualified && s.end - s.at != 1) || !is_name(s.end - 1))
        return false;
    for (const source *from = r->sources + r->scope->first; from < r->sources + r->scope->end; from++) {
        const sql_token alias = from->alias ? unquoted(from->alias) : (sql_token){"", 0}, given = unquoted(s.at);
        if (qualified && (alias.length != given.length || strncasecmp(alias.text, given.text, given.length) != 0))
            continue;
        for (uint32_t i = 0; i < from->count; i++)
            if (spells(s.end - 1, from->specs[i].name) && ++matches == 1)
                *found = (column){from, &from->specs[i], 0};
    }
    return matches == 1;
}

static uint32_t group_of(const reader *r, const st_column_spec *spec)
{
    for (uint32_t i = 0; i < r->equal_count; i++)
        if (r->equals[i].spec == spec)
            return r->equals[i].group;
    return 0;
}

static void note_equalities(reader *r, span s)
{
    if (find(s, "OR " NO_CONDITION) < s.end)
        return;
    while (s.at <= s.end && r->equal_count + 2 <= EQUALS_MAX) {
        const span term = split(&s, "AND");
        const token *sign = find(term, "= ==");
        column sides[2];
        if (sign == term.end || !find_column(r, (span){term.at, sign}, &sides[0]) ||
            !find_column(r, (span){sign + 1, term.end}, &sides[1]) || sides[0].spec->type != sides[1].spec->type)
            continue;
        const uint32_t group = r->equal_count + 1;
        for (unsigned i = 0; i < 2; i++) {
            const uint32_t old = group_of(r, sides[i].spec);
            for (uint32_t k = 0; k < r->equal_count; k++)
                r->equals[k].group = r->equals[k].group == old ? group : r->equals[k].group;
            sides[i].group = group;
            r->equals[r->equal_count++] = sides[i];
        }
    }
}

/* The column of the target that the text names, or that equals the one it names; NULL if there is none. */
static const st_column_spec *target_column(const reader *r, span s)
{
    column named;
    if (!find_column(r, s, &named))
        return NULL;
    const uint32_t group = group_of(r, named.spec);
    for (uint32_t i = 0; i < r->equal_count && named.source != r->target; i++)
        named = r->equals[i].group == group ? r->equals[i] : named;
    return named.source == r->target ? named.spec : NULL;
}

/* ---- constants ---- */

static bool succeeds(reader *r, sluice_status status)
{
    r->status = status == SLUICE_RESOURCE_LIMIT ? status : r->status;
    return status == SLUICE_OK;
}

static bool is_float(st_type type)
{
    return type == ST_FLOAT32 || type == ST_FLOAT64;
}

/* Pushes r->value, the text of a constant of type `given`, if DuckDB compares it with the column as a filter does.
 * It rounds differently to a float, so such a value moves a little towards `slack`, which is -1 or 1. */
static bool put_value(reader *r, st_type type, st_type given, int slack)
{
    const bool exact = st_type_is_number(given) && !is_float(given);
    char moved[ST_SCALAR_TEXT_MAX + 1];
    st_datum datum;
    if (st_type_is_nested(type) || type == ST_STRUCT ||
        (given != type && !(st_type_is_number(type) && exact) && !(is_float(type) && is_float(given))))
        return false;
    if (!succeeds(r, pf_buffer_append(&r->value, "", 1, NULL)))
        return false;
    const char *text = (const char *)r->value.data;
    if (strlen(text) + 1 != r->value.length)
        return false;
    if (is_float(type)) {
        double number;
        if (!succeeds(r, st_datum_parse(ST_FLOAT64, (st_text_style){0}, text, strlen(text), &r->room, &datum, NULL)))
            return false;
        memcpy(&number, datum.bytes, sizeof number);
        if (slack == 0 || !isfinite(number))
            return false;
        moved[st_format_f64(number + slack * (fabs(number) * 1e-6 + 1e-37), moved)] = '\0';
        text = moved;
    }
    if (!succeeds(r, st_datum_parse(type, (st_text_style){0}, text, strlen(text), &r->room, &datum, NULL)) ||
        !datum.bytes)
        return false;
    st_filter_push(r->filter, datum);
    return true;
}

static bool put_datum(reader *r, st_type type, st_type given, st_datum datum, int slack)
{
    r->value.length = 0;
    return datum.bytes && succeeds(r, st_datum_text(given, datum, &r->value, NULL)) && put_value(r, type, given, slack);
}

/* `listed`: the parameter is a list, whose items are all pushed. */
static bool put_parameter(reader *r, const token *t, st_type type, bool listed, int slack)
{
    char name[SQL_NAME_BYTES];
    sql_value value = {0};
    sql_parameter_name(t->is, t->position, name);
    bool known = sql_compared_value(r->parameters, name, &value) && listed == (st_type_kind(value.type) == ST_LIST);
    if (known && !listed)
        known = put_datum(r, type, value.type, value.datum, slack);
    for (st_datum item; known && listed && st_items_next(value.type, &value.datum, &item);)
        known = put_datum(r, type, st_type_item(value.type), item, slack);
    sql_value_free(&value);
    return known;
}

static bool put_constant(reader *r, span s, st_type type, int slack)
{
    if (s.at >= s.end)
        return false;
    const token *last = s.end - 1;
    const size_t length = (size_t)(last->is.text + last->is.length - s.at->is.text);
    r->value.length = 0;
    if (s.at == last && sql_is_parameter(last->is))
        return put_parameter(r, last, type, false, slack);
    if (s.at == last && type == ST_BOOL && is(last, "TRUE FALSE"))
        return put_datum(r, type, type, (st_datum){is(last, "TRUE") ? "\1" : "", 1}, slack);
    if (length <= DIGITS_MAX && strspn(s.at->is.text, "-.0123456789") >= length)
        return succeeds(r, pf_buffer_append(&r->value, s.at->is.text, length, NULL)) &&
               put_value(r, type, ST_DECIMAL, slack);
    const bool timed = type == ST_DATE || type == ST_TIMESTAMP;
    const sql_token text = unquoted(last);
    /* The session's zone is UTC, so a date or a time without a zone is the same instant under each type that holds it. */
    const bool zoneless =
        text.length >= DATE_LENGTH && strspn(text.text + DATE_LENGTH, " T:.0123456789") == text.length - DATE_LENGTH;
    s.at += timed && is(s.at, type == ST_DATE             ? "DATE"
                              : !zoneless                 ? "TIMESTAMPTZ"
                              : text.length > DATE_LENGTH ? "TIMESTAMPTZ TIMESTAMP"
                                                          : "TIMESTAMPTZ TIMESTAMP DATE");
    if (s.at != last || *last->is.text != '\'' || (type != ST_STRING && !timed))
        return false;
    for (size_t i = 0; i < text.length; i += text.text[i] == '\'' ? 2 : 1)
        if (!succeeds(r, pf_buffer_append(&r->value, text.text + i, 1, NULL)))
            return false;
    return put_value(r, type, type, slack);
}

/* ---- conditions; each function returns one that the text implies ---- */

/* `known`: all its values were pushed. */
static st_condition *compare(reader *r, const st_column_spec *spec, filter_kind kind, bool known)
{
    if (known && ++r->comparisons <= ST_FILTER_COMPARISONS_MAX)
        return st_filter_compare(r->filter, (uint32_t)(spec - r->target->specs), spec->type, kind);
    st_filter_drop_pushed(r->filter);
    return NULL;
}

static st_condition *read_range(reader *r, const st_column_spec *spec, span low, span high)
{
    st_condition *lower = compare(r, spec, FILTER_GREATER_EQUAL, put_constant(r, low, spec->type, -1));
    st_condition *upper = compare(r, spec, FILTER_LESS_EQUAL, put_constant(r, high, spec->type, 1));
    return lower && upper ? st_filter_and(r->filter, lower, upper) : NULL;
}

static bool put_list(reader *r, const st_column_spec *spec, span list)
{
    if (list.end - list.at == 1 && sql_is_parameter(list.at->is))
        return put_parameter(r, list.at, spec->type, true, 0);
    bool known = is_bracket(list);
    for (span rest = {list.at + 1, list.end - 1}; known && rest.at <= rest.end;)
        known = put_constant(r, split(&rest, ","), spec->type, 0);
    return known;
}

/* In SQL, NaN is the greatest float. So a lower bound of a float counts only if another term rejects NaN. With `others`,
 * which are those terms, nothing but such a bound is read. */
static st_condition *read_comparison(reader *r, span s, const st_condition *others)
{
    const token *sign = find(s, "= == < <= > >= IN BETWEEN");
    if (sign == s.end || (others && !is(sign, "< <= > >=")))
        return NULL;
    span left = {s.at, sign}, right = {sign + 1, s.end};
    const st_column_spec *spec = target_column(r, left);
    if (is(sign, "IN"))
        return spec ? compare(r, spec, FILTER_EQUAL, put_list(r, spec, right)) : NULL;
    if (is(sign, "BETWEEN")) {
        const span low = split(&right, "AND");
        return spec ? read_range(r, spec, low, right) : NULL;
    }
    const span constant = spec ? right : left;
    const bool upper = (*sign->is.text == '<') == (spec != NULL), closed = sign->is.length == 2;
    if (!spec && !(spec = target_column(r, right)))
        return NULL;
    if (*sign->is.text == '=')
        return is_float(spec->type) ? read_range(r, spec, constant, constant)
                                    : compare(r, spec, FILTER_EQUAL, put_constant(r, constant, spec->type, 0));
    if (is_float(spec->type) && !upper ? !st_condition_compares(others, (uint32_t)(spec - r->target->specs))
                                       : others != NULL)
        return NULL;
    return upper ? compare(r, spec, closed ? FILTER_LESS_EQUAL : FILTER_LESS, put_constant(r, constant, spec->type, 1))
                 : compare(r, spec, closed ? FILTER_GREATER_EQUAL : FILTER_GREATER,
                           put_constant(r, constant, spec->type, -1));
}

static st_condition *read_any(reader *r, span s, unsigned depth)
{
    st_condition *any = depth < DEPTH_MAX && find(s, NO_CONDITION) == s.end ? st_filter_never(r->filter) : NULL;
    while (any && s.at <= s.end) {
        const span terms = split(&s, "OR");
        st_condition *all = NULL;
        for (span rest = terms; rest.at <= rest.end;) {
            const span term = split(&rest, "AND");
            all = st_filter_and(r->filter, all,
                                is_bracket(term) ? read_any(r, (span){term.at + 1, term.end - 1}, depth + 1)
                                                 : read_comparison(r, term, NULL));
        }
        for (span rest = terms; all && rest.at <= rest.end;)
            all = st_filter_and(r->filter, all, read_comparison(r, split(&rest, "AND"), all));
        any = st_filter_or(any, all);
    }
    return any;
}

/* ---- FROM clauses ---- */

static sql_table *find_table(reader *r, const token *name)
{
    const sql_token own = unquoted(name);
    sql_table *table = NULL;
    if (r->opening == SLUICE_OK && !memchr(own.text, '"', own.length))
        r->opening = sql_find_table(r->session, own.text, own.length, &table, r->err);
    if (r->opening == SLUICE_OK && table)
        r->opening = sql_describe_table(r->session, table, r->err);
    return r->opening == SLUICE_OK ? table : NULL;
}

static span until(const token *at, const char *words)
{
    span s = {at, at};
    while (!is_end(s.end, words))
        s.end = s.end->next;
    return s;
}

/* Returns what follows the source, or NULL. */
static const token *read_source(reader *r, const token *t)
{
    if (r->source_count == SOURCES_MAX || (!is(t, "(") && !is_name(t)))
        return NULL;
    source *from = &r->sources[r->source_count++];
    *from = (source){0};
    if (is_name(t))
        from->table = from->alias = t++;
    if (is(t, "(")) {
        from->table = NULL;
        t = t->next;
    }
    t += is(t, "AS");
    if (is_name(t) && !is(t, CLAUSES " " JOINS))
        from->alias = t++;
    if (is(t, "(")) { /* other names for its columns */
        from->table = NULL;
        t = t->next;
    }
    if (!from->table || !(from->use = find_table(r, from->table)))
        return t;
    from->count = from->use->width;
    if (!succeeds(r, PF_NEW(from->specs, from->count, NULL)))
        return NULL;
    for (uint32_t i = 0; i < from->count; i++)
        from->specs[i] = from->use->source->specs[i];
    return t;
}

static bool read_from(reader *r, const token *t)
{
    bool inner = true;
    for (uint32_t chain = 0;; t++) {
        if (!(t = read_source(r, t)))
            return false;
        if (is(t, "ON")) {
            r->conditions[r->condition_count] = (condition){until(t + 1, CLAUSES " " JOINS), chain, r->source_count};
            t = r->conditions[r->condition_count++].text.end;
        }
        if (is_end(t, CLAUSES))
            break;
        chain = is(t, ",") ? r->source_count : chain;
        inner &= !is(t, "LEFT RIGHT FULL");
        t += is(t, "INNER CROSS LEFT RIGHT FULL");
        t += is(t, "OUTER");
        if (!is(t, ", JOIN"))
            return false;
    }
    r->condition_count = inner ? r->condition_count : 0;
    t = is(t, "SELECT") ? until(t + 1, CLAUSES).end : t;
    if (is(t, "WHERE"))
        r->conditions[r->condition_count++] = (condition){until(t + 1, CLAUSES), 0, r->source_count};
    return true;
}

/* Adds each reference of the clause that has a filter to that of its type, as an alternative. */
static void translate_from(reader *r)
{
    for (r->scope = r->conditions; r->scope < r->conditions + r->condition_count; r->scope++)
        note_equalities(r, r->scope->text);
    for (r->target = r->sources; r->target < r->sources + r->source_count; r->target++) {
        sql_table *table = r->target->use;
        if (!table)
            continue;
        st_condition *all = NULL;
        if (!table->filter && !succeeds(r, st_filter_new(&table->filter, NULL)))
            return;
        r->filter = table->filter;
        r->comparisons = 0;
        for (r->scope = r->conditions; r->scope < r->conditions + r->condition_count; r->scope++)
            all = st_filter_and(r->filter, all, read_any(r, r->scope->text, 0));
        if (all)
            table->condition = table->references++ > 0 ? st_filter_or(table->condition, all) : all;
        r->tokens.items[r->target->table - r->tokens.items].read = all != NULL;
    }
}

/* A WITH may give a type's name another meaning. */
static void distrust_shadowed(const reader *r)
{
    bool with = false;
    for (const token *t = r->tokens.items; t->is.length > 0; t++) {
        for (sql_table *table = r->session->tables; table && with && !t->read && !is(t + 1, "."); table = table->next)
            if (spells(t, table->name))
                table->references = 0;
        with |= sql_token_in(t->is, "WITH");
    }
}

/* The type T of `SELECT count(*) [AS name] FROM T`, for which DuckDB requests a column that it never reads; or NULL. */
static sql_table *find_counted(reader *r)
{
    static const char *const words[] = {"SELECT", "count", "(", "*", ")"};
    const token *t = r->tokens.items;
    for (size_t i = 0; i < sizeof words / sizeof *words; i++)
        if (!is(t++, words[i]))
            return NULL;
    t += is(t, "AS") && is_name(t + 1) ? 2 : 0;
    return is(t, "FROM") && is_name(t + 1) && is_end(t + 2, ";") ? find_table(r, t + 1) : NULL;
}

static void read_query(reader *r)
{
    sql_table *counted = find_counted(r);
    if (counted)
        counted->counted = true;
    for (const token *t = r->tokens.items; t->is.length > 0; t++) {
        if (!is(t, "FROM"))
            continue;
        r->source_count = r->condition_count = r->equal_count = 0;
        if (read_from(r, t + 1))
            translate_from(r);
        for (uint32_t i = 0; i < r->source_count; i++)
            free(r->sources[i].specs);
    }
    distrust_shadowed(r);
    for (sql_table *table = r->session->tables; table && r->status == SLUICE_OK; table = table->next) {
        if (table->filter && succeeds(r, st_filter_finish(&table->filter, table->condition, NULL)))
            r->status = st_source_adopt(table->source, table->filter, &table->where, NULL);
        table->filter = NULL;
    }
}

sluice_status sql_push_down(sql_session *session, const char *text, const op_value *parameters, sluice_error *err)
{
    reader r = {.session = session, .err = err, .parameters = parameters};
    if (read_tokens(&r, text))
        read_query(&r);
    free(r.tokens.items);
    pf_buffer_free(&r.value);
    pf_buffer_free(&r.room.buffer);
    return r.status == SLUICE_OK ? r.opening : pf_fail_memory(err);
}
