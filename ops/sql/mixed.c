/* Decides whether a query may use a mixed column, has its tree rewritten, and defines the macros that the edits call. */
#include "ops/sql/mixed_impl.h"
#include "store/labels/source_impl.h"
#include <stdio.h>
#include <strings.h>

/* ---- macros ---- */

/* Each calls only earlier ones. With `other`, a value of another kind becomes one that equals nothing, instead of null.
 * They use TRY_CAST because DuckDB may evaluate the cast of a struct's field before the CASE that guards it. */
static const struct {
    const char *name, *definition;
} macros[] = {
    /* A cast stands in for error(), which windows refuse as volatile. */
    {"mixed_kind", "(x) AS CASE WHEN typeof(x) <> 'JSON' THEN "
                   "('a column has the name of a property with values of several kinds: give it an alias')::INT "
                   "WHEN x IS NOT NULL THEN CASE json_type(x) WHEN 'OBJECT' THEN 0 WHEN 'ARRAY' THEN 0 "
                   "WHEN 'VARCHAR' THEN 1 WHEN 'BOOLEAN' THEN 2 ELSE 3 END END"},
    /* An arbitrary subnormal number serves better than NaN, which real columns hold and which equals itself in SQL. */
    {"as_number", "(x, other) AS CASE WHEN mixed_kind(x) = 3 THEN TRY_CAST(x AS DOUBLE) "
                  "WHEN x IS NOT NULL AND other THEN -7.3019482657e-313 END"},
    {"as_string", "(x, other) AS CASE WHEN mixed_kind(x) = 1 THEN x->>'$' WHEN other THEN chr(0) || x END"},
    {"as_bool", "(x, other) AS CASE WHEN mixed_kind(x) = 2 THEN TRY_CAST(x AS BOOLEAN)::INT "
                "WHEN x IS NOT NULL AND other THEN 2 END"},
    /* One of those three, by the type of y, which is not evaluated. JSON takes the overload for VARCHAR, so `name` is
     * typeof(y). No macro can call this one: DuckDB could choose no overload when it checks that definition. */
    {"as_kind_of",
     "(x, other, y DOUBLE, name) AS as_number(x, other), "
     "(x, other, y VARCHAR, name) AS CASE WHEN name = 'JSON' THEN x::VARCHAR ELSE as_string(x, other) END, "
     "(x, other, y BOOLEAN, name) AS as_bool(x, other), (x, other, y, name) AS x"},
    {"as_text", "(x) AS CASE WHEN mixed_kind(x) IS NOT NULL THEN x->>'$' END"},
    {"as_json_or_string", "(x) AS coalesce(TRY_CAST(x AS JSON), to_json(x))"},
    /* Keys for sorting, and for comparing two mixed values. */
    {"by_kind", "(x) AS CASE WHEN x IS NOT NULL THEN row(mixed_kind(x), as_number(x, false), "
                "CASE WHEN mixed_kind(x) < 3 THEN x->>'$' END) END"},
    /* Among numbers that round to one DOUBLE, the integer part decides, and then the fraction. */
    {"by_kind_and_digits", "(x) AS CASE WHEN x IS NOT NULL THEN row(mixed_kind(x), by_kind(x), "
                           "TRY_CAST(split_part(x::VARCHAR, '.', 1) AS HUGEINT), "
                           "TRY_CAST(regexp_replace(x::VARCHAR, '[0-9]+', '0') AS DECIMAL(38, 37))) END"},
    {"by_kind_if_json", "(x) AS CASE WHEN x IS NOT NULL THEN row(CASE WHEN typeof(x) = 'JSON' THEN "
                        "by_kind(to_json(x)) END, CASE WHEN typeof(x) <> 'JSON' THEN x END) END"},
    {"if_same_kind", "(key, other) AS CASE WHEN key[1] = other[1] THEN key END"},
};

#define MACRO_COUNT (sizeof macros / sizeof *macros)

/* Each costs about as much as a short query, so only those that the text needs are defined. They end with the connection. */
static sluice_status define_macros(void *connection, const char *text, sluice_error *err)
{
    bool is_needed[MACRO_COUNT];
    for (size_t i = MACRO_COUNT; i-- > 0;) {
        is_needed[i] = strstr(text, macros[i].name) != NULL;
        for (size_t caller = i + 1; caller < MACRO_COUNT; caller++)
            is_needed[i] |= is_needed[caller] && strstr(macros[caller].definition, macros[i].name);
    }
    pf_buffer sql = {0};
    sluice_status status = SLUICE_OK;
    for (size_t i = 0; i < MACRO_COUNT && status == SLUICE_OK; i++)
        if (is_needed[i])
            status = pf_buffer_append_format(&sql, err, "CREATE OR REPLACE TEMP MACRO %s%s;", macros[i].name,
                                             macros[i].definition);
    if (status == SLUICE_OK)
        status = pf_buffer_append(&sql, "", 1, err);
    if (status == SLUICE_OK)
        status = pf_duck_execute(connection, (const char *)sql.data, err);
    pf_buffer_free(&sql);
    return status;
}

/* ---- mixed columns ---- */

/* Exactly the mixed columns have a facet of type json. */
static bool is_mixed_facet(const st_source *source, uint32_t facet)
{
    return source->specs[facet].type == ST_JSON;
}

mx_value mx_property(const st_source *source, const char *name)
{
    mx_value value = {.kind = MX_MIXED};
    for (uint32_t i = source->count; i < source->tested_count; i++) {
        const st_column_spec *facet = &source->specs[i];
        if (strcmp(facet->name, name) != 0)
            continue;
        if (is_mixed_facet(source, i))
            value.property = facet->name;
        if (st_type_is_number(facet->type) && facet->type != ST_FLOAT64)
            value.kind = MX_WIDE;
    }
    return value.property ? value : (mx_value){0};
}

mx_value mx_any_row(const sql_session *session)
{
    for (const sql_table *table = session->tables; table; table = table->next)
        for (uint32_t i = table->source->count; i < table->source->tested_count; i++)
            if (is_mixed_facet(table->source, i))
                return (mx_value){.contained = table->source->specs[i].name};
    return (mx_value){0};
}

void mx_hint(mx_rewriter *r, mx_value value)
{
    const char *name = mx_origin(value);
    if (name && !r->result->is_refused)
        (void)snprintf(r->result->advice, SQL_ADVICE_BYTES,
                       "%.255s has values of several kinds, which this query would use as JSON text; write "
                       "TRY_CAST(\"%.255s\" AS DOUBLE) for numbers, or (\"%.255s\"->>'$') for strings",
                       name, name, name);
}

void mx_refuse(mx_rewriter *r, mx_value value)
{
    mx_hint(r, value);
    r->result->is_refused |= mx_origin(value) != NULL;
}

/* ---- queries that need no tree; if in doubt, they do ---- */

/* It may also be part of a longer name, as in "v#1" and v_1. */
static bool spells(sql_token token, const char *name)
{
    const size_t length = strcspn(name, "\"'");
    if (*token.text != '"' && *token.text != '\'')
        return (token.length == length || (token.length > length && token.text[length] == '_')) &&
               strncasecmp(token.text, name, length) == 0;
    return token.length > length + 1 && strncasecmp(token.text + 1, name, length) == 0 &&
           strchr("\"'#_", token.text[length + 1]);
}

static bool mentions(const char *text, const char *name)
{
    for (sql_token at = sql_first_token(text); at.length > 0; at = sql_next_token(at))
        if (spells(at, name))
            return true;
    return false;
}

/* As in `t(a, b)`, given its bracket. */
static bool may_rename_columns(sql_token bracket)
{
    const sql_token first = sql_next_token(bracket);
    return (*first.text < '0' || *first.text > '9') && *first.text != '*' && sql_token_in(sql_next_token(first), ", )");
}

/* Can it do more than show a column that it does not name? */
static bool may_use_unnamed_columns(const char *text)
{
    bool has_keys = false, has_tables = false;
    for (sql_token before = {text, 0}, at = sql_first_token(text); at.length > 0;
         before = at, at = sql_next_token(at)) {
        const bool is_position = *at.text >= '0' && *at.text <= '9' && sql_token_in(before, "BY , (");
        if (sql_token_in(at, "COLUMNS # NATURAL SUMMARIZE UNPIVOT DISTINCT UNION EXCEPT INTERSECT") ||
            (*at.text == '(' && sql_token_in(before, "query")) ||
            (has_keys && (is_position || sql_token_in(at, "ALL *"))) ||
            (has_tables && *at.text == '(' && !sql_token_in(before, "IN scan") && may_rename_columns(at)))
            return true;
        has_keys |= sql_token_in(at, "BY");
        has_tables |= sql_token_in(at, "FROM WITH");
    }
    return false;
}

static bool may_use_mixed_column(const sql_session *session, const char *text)
{
    bool has_mixed = false;
    for (const sql_table *table = session->tables; table; table = table->next)
        for (uint32_t i = table->source->count; i < table->source->tested_count; i++) {
            if (!is_mixed_facet(table->source, i))
                continue;
            if (mentions(text, table->source->specs[i].name))
                return true;
            has_mixed = true;
        }
    return has_mixed && may_use_unnamed_columns(text);
}

/* ---- rewriting ---- */

static sql_token skip_past(sql_token at, const char *word)
{
    while (at.length > 0 && !sql_token_in(at, word))
        at = sql_next_token(at);
    return sql_next_token(at);
}

/* DuckDB serializes only a SELECT, so this skips EXPLAIN [ANALYZE] [(OPTIONS)] [CREATE ... AS]. */
static const char *skip_explain(const char *text)
{
    static const char options[] = "ANALYZE ANALYSE VERBOSE FORMAT";
    sql_token at = sql_first_token(sql_statement_body(text).text);
    if (!sql_token_in(at, "EXPLAIN"))
        return text;
    do
        at = sql_next_token(at);
    while (sql_token_in(at, options));
    if (*at.text == '(' && sql_token_in(sql_next_token(at), options))
        at = skip_past(at, ")");
    return sql_token_in(at, "CREATE") ? skip_past(at, "AS").text : at.text;
}

static sluice_status rewrite_tree(mx_rewriter *r, const char *text, sluice_error *err)
{
    pf_buffer *out = &r->result->text;
    PF_TRY(sql_tree_parse(r->session->db.connection, r->text, &r->tree, err));
    if (!r->tree.query) /* preparing it reports a mistake, and other statements have no use of a column */
        return SLUICE_OK;
    (void)mx_visit_query(r, NULL, r->tree.query);
    for (const sql_table *table = r->session->tables; table; table = table->next)
        table->source->state->for_groups = r->equates_texts;
    if (r->tree.query->is_edited)
        PF_TRY(pf_buffer_append(out, text, (size_t)(r->text - text), err));
    PF_TRY(sql_tree_print(&r->tree, out, err));
    if (out->length == 0)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append(out, "", 1, err));
    return define_macros(r->session->db.connection, (const char *)out->data, err);
}

sluice_status sql_mixed_rewrite(sql_session *session, const char *text, const op_value *parameters, sql_mixed *mixed,
                                sluice_error *err)
{
    mixed->text.length = 0;
    mixed->advice[0] = '\0';
    mixed->is_refused = false;
    if (!may_use_mixed_column(session, text))
        return SLUICE_OK;
    mx_rewriter r = {.session = session, .text = skip_explain(text), .parameters = parameters, .result = mixed};
    const sluice_status status = rewrite_tree(&r, text, err);
    sql_tree_free(&r.tree);
    return status;
}
