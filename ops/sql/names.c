/* See names.h. */
#include "ops/sql/names.h"
#include "ops/sql/sql_text.h"
#include "platform/array.h"
#include "store/schema/rules.h"
#include <stdio.h>
#include <strings.h>

#define NAME_BYTES 4096

/* Takes the source over. */
static sluice_status add_table(sql_session *session, const char *name, st_source *source, sql_table **ret_table,
                               sluice_error *err)
{
    const char *copy = pf_arena_copy(&source->arena, name, strlen(name));
    if (!copy || PF_NEW(*ret_table, 1, err) != SLUICE_OK) {
        st_source_close(source);
        return pf_fail_memory(err);
    }
    **ret_table = (sql_table){.name = copy, .source = source, .next = session->tables};
    session->tables = *ret_table;
    return SLUICE_OK;
}

static sql_table *find_opened(const sql_session *session, const st_snapshot *snapshot, const char *name)
{
    sql_table *table = session->tables;
    while (table && (table->source->snapshot != snapshot || strcmp(table->name, name) != 0))
        table = table->next;
    return table;
}

sluice_status sql_open_table(sql_session *session, const char *name, sql_place place, sql_table **ret_table,
                             sluice_error *err)
{
    st_snapshot *snapshot = NULL;
    st_source *source = NULL;
    PF_TRY(sql_open_place(session, place, &snapshot, err));
    if ((*ret_table = find_opened(session, snapshot, name)))
        return SLUICE_OK;
    if (session->exports)
        PF_TRY(st_source_open(snapshot, name, ST_WANT_ANY, &source, err));
    else
        PF_TRY(st_source_open_given(snapshot, name, ST_WANT_ANY, &source, err));
    return add_table(session, name, source, ret_table, err);
}

static sluice_status open_table(sql_session *session, const char *name, sql_table **ret_table, sluice_error *err)
{
    return sql_open_table(session, name, (sql_place){0}, ret_table, err);
}

static bool mentions(const char *text, const char *name)
{
    const size_t length = strlen(name);
    for (sql_token at = sql_first_token(text); at.length > 0; at = sql_next_token(at)) {
        const size_t quotes = *at.text == '"';
        if (at.length == length + 2 * quotes && strncasecmp(at.text + quotes, name, length) == 0)
            return true;
    }
    return false;
}

sluice_status sql_describe_table(const sql_session *session, sql_table *table, sluice_error *err)
{
    st_source *source = table->source;
    if (session->exports)
        PF_TRY(st_source_describe_export(source, ST_FORM_ARROW, err));
    else
        PF_TRY(st_source_describe(source, err));
    table->width =
        source->count; /* DuckDB has no columns that `*` omits, so empty ones exist only if they are needed */
    while (table->width > source->shown_count && !mentions(session->text, source->specs[table->width - 1].name))
        table->width--;
    return SLUICE_OK;
}

/* SQL ignores case. Names that differ only by it are all numbered, so that neither is taken for the other. */
const char *sql_column_name(const sql_table *table, uint32_t column, char room[SQL_NAME_BYTES])
{
    const st_column_spec *specs = table->source->specs;
    unsigned twins = 0, number = 1;
    for (uint32_t i = 0; i < table->width; i++) {
        const bool twin = i != column && strcasecmp(specs[i].name, specs[column].name) == 0;
        twins += twin;
        number += twin && i < column;
    }
    (void)snprintf(room, SQL_NAME_BYTES, "%s#%u", specs[column].name, number);
    return twins ? room : specs[column].name;
}

void sql_close_tables(sql_session *session)
{
    for (sql_table *table; (table = session->tables); free(table)) {
        session->tables = table->next;
        st_filter_free(table->filter);
        st_source_close(table->source);
    }
}

/* ---- identifiers ---- */

typedef struct spelling {
    const char *wanted, *found;
    bool several;
} spelling;

static void offer(void *context, const char *name, bool edge)
{
    spelling *s = context;
    (void)edge;
    if (strcasecmp(name, s->wanted) != 0)
        return;
    s->several |= s->found && strcmp(s->found, name) != 0;
    s->found = name;
}

sluice_status sql_find_table(sql_session *session, const char *name, size_t length, sql_table **ret_table,
                             sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(session->call->snapshot)->schema;
    char exact[NAME_BYTES], label[ST_LABEL_NAME_BYTES];
    st_source *source = NULL;
    *ret_table = NULL;
    if (length >= sizeof exact)
        return SLUICE_OK;
    *(char *)mempcpy(exact, name, length) = '\0';
    spelling s = {.wanted = exact};
    for (uint32_t i = 0; i < schema->type_count; i++)
        offer(&s, schema->types[i].name, false);
    if (st_resolve_name(schema, exact, ST_WANT_ANY, label) != exact)
        return open_table(session, exact, ret_table, err);
    if (s.found)
        return s.several ? SLUICE_OK : open_table(session, s.found, ret_table, err);
    s.wanted += exact[0] == ':';
    st_each_label(schema, offer, &s);
    if (s.found && !s.several) {
        memcpy(exact + (exact[0] == ':'), s.found, strlen(s.found) + 1);
        return open_table(session, exact, ret_table, err);
    }
    if (!(*ret_table = find_opened(session, session->call->snapshot, exact)))
        PF_TRY(st_source_open_folded(session->call->snapshot, exact, &source, err));
    return source ? add_table(session, source->name, source, ret_table, err) : SLUICE_OK;
}

static sluice_status name_scan(void *info, sql_session *session, const char *name, sluice_error *err)
{
    sql_table *table = NULL;
    PF_TRY(sql_find_table(session, name, strlen(name), &table, err));
    if (!table)
        return SLUICE_OK;
    void *argument = duck.create_varchar_length(table->name, strlen(table->name));
    duck.replacement_scan_set_function_name(info, "scan");
    duck.replacement_scan_add_parameter(info, argument);
    duck.destroy_value(&argument);
    return SLUICE_OK;
}

static void replace_table(void *info, const char *name, void *session)
{
    sluice_error error = {0};
    sql_lock(session);
    const sluice_status status = SQL_WITH_CALL(session, name_scan(info, session, name, &error), &error);
    sql_unlock(session);
    if (status != SLUICE_OK)
        duck.replacement_scan_set_error(info, sql_note_failure(session, &error));
}

void sql_add_names(sql_session *session)
{
    duck.add_replacement_scan(session->db.database, replace_table, session, NULL);
}

/* ---- views ---- */

static bool names_catalog(sql_token token)
{
    static const char *const prefixes[] = {"duckdb_", "information_schema", "pg_", "pragma", "sqlite_"};
    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (strncasecmp(token.text + (*token.text == '"' || *token.text == '\''), prefixes[i], strlen(prefixes[i])) ==
            0)
            return true;
    return false;
}

static bool needs_catalog(const char *text)
{
    for (sql_token before = {"(", 1}, at = sql_first_token(text), next; at.length > 0; before = at, at = next) {
        next = sql_next_token(at);
        const bool lists = sql_token_in(before, "( ;") && sql_token_in(at, "SHOW DESCRIBE DESC") &&
                           (sql_token_in(at, "SHOW") || next.length == 0 || sql_token_in(next, "TABLES ALL ) ;"));
        const bool qualified = *next.text == '.' && sql_token_in(at, "main memory \"main\" \"memory\"") &&
                               *sql_next_token(sql_next_token(next)).text == '.';
        const bool like_a_file =
            (*at.text == '"' || sql_token_in(before, "FROM JOIN")) && memchr(at.text, '.', at.length);
        const bool is_view = sql_token_in(before, "DROP ALTER") && sql_token_in(at, "VIEW");
        if (lists || is_view || qualified || like_a_file || names_catalog(at) ||
            (*next.text == '(' && sql_token_in(at, "query")))
            return true;
    }
    return false;
}

typedef struct view_list {
    PF_ARRAY(const char *) all;
    sluice_status status;
    sluice_error *err;
} view_list;

static void add_label_view(void *context, const char *label, bool edge)
{
    view_list *views = context;
    (void)edge;
    if (views->status == SLUICE_OK)
        views->status = PF_ARRAY_PUSH(&views->all, views->err, label);
}

/* Names that SQL cannot tell apart become neighbors. */
static int compare_views(const void *a, const void *b)
{
    return strcasecmp(*(const char *const *)a, *(const char *const *)b);
}

static sluice_status create_view(sql_session *session, const char *name, pf_buffer *sql, sluice_error *err)
{
    sql->length = 0;
    PF_TRY(pf_buffer_append_text(sql, "CREATE OR REPLACE VIEW ", err));
    PF_TRY(pf_duck_quote(sql, '"', name, err));
    PF_TRY(pf_buffer_append_text(sql, " AS FROM scan(", err));
    PF_TRY(pf_duck_quote(sql, '\'', name, err));
    PF_TRY(pf_buffer_append(sql, ")", 2, err));
    return pf_duck_execute(session->db.connection, (const char *)sql->data, err);
}

/* Names that differ only by case get no view, so that neither is taken for the other; scan() reads them. */
static sluice_status create_views(sql_session *session, const char *const *views, size_t count, sluice_error *err)
{
    pf_buffer sql = {0};
    sluice_status status = SLUICE_OK;
    for (size_t first = 0, end = 0; first < count && status == SLUICE_OK; first = end) {
        bool ambiguous = false;
        for (end = first + 1; end < count && strcasecmp(views[first], views[end]) == 0; end++)
            ambiguous |= strcmp(views[first], views[end]) != 0;
        if (!ambiguous)
            status = create_view(session, views[first], &sql, err);
    }
    pf_buffer_free(&sql);
    return status;
}

/* DuckDB's functions for vectors take only arrays, but a vector index may be on lists. Those for lists take both. */
static sluice_status widen_array_functions(sql_session *session, const st_schema *schema, const char *text,
                                           sluice_error *err)
{
    static const char *const names[] = {
        "array_cosine_distance",       "array_cosine_similarity", "array_distance",
        "array_dot_product",           "array_inner_product",     "array_negative_dot_product",
        "array_negative_inner_product"};
    bool has_lists = false;
    if (!strcasestr(text, "array_"))
        return SLUICE_OK;
    for (uint32_t i = 0; i < schema->rule_count && schema->rules[i].listed; i++)
        has_lists |= schema->rules[i].kind == ST_RULE_VECTOR;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++)
        for (uint32_t i = 0; i < type->index_count; i++)
            has_lists |= type->indexes[i].dimensions > 0;
    for (size_t i = 0; i < sizeof names / sizeof *names && has_lists; i++) {
        char sql[160];
        if (!strcasestr(text, names[i]))
            continue;
        (void)snprintf(sql, sizeof sql, "CREATE OR REPLACE TEMP MACRO %s(a, b) AS list%s(a, b)", names[i],
                       strchr(names[i], '_'));
        PF_TRY(pf_duck_execute(session->db.connection, sql, err)); /* it ends with the call's connection */
    }
    return SLUICE_OK;
}

sluice_status sql_add_views(sql_session *session, const char *text, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(session->call->snapshot)->schema;
    view_list views = {.err = err};
    PF_TRY(widen_array_functions(session, schema, text, err));
    if (session->exports || !needs_catalog(text))
        return SLUICE_OK;
    session->shared = false;
    for (uint32_t i = 0; i < schema->type_count && views.status == SLUICE_OK; i++)
        views.status = PF_ARRAY_PUSH(&views.all, err, schema->types[i].name);
    if (schema->open)
        st_each_label(schema, add_label_view, &views);
    PF_ARRAY_SORT(&views.all, compare_views);
    if (views.status == SLUICE_OK)
        views.status = create_views(session, views.all.items, views.all.count, err);
    free((void *)views.all.items);
    return views.status;
}
