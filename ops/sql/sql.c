/*
 * sql: one SELECT over a snapshot, run by DuckDB.
 *
 * DuckDB's calls that may block run on
 * a watched thread, so that the caller's thread can cancel them and remains the only one that runs callbacks.
 *
 * DuckDB cannot interrupt a function call. A query that does not stop within GRACE_TICKS is therefore *abandoned*: it is
 * detached from the call, which returns, and is freed when the function ends. Otherwise all threads have ended when the
 * operation returns. A host abandons nothing, since it kills the runner.
 */
#include "ops/sql/sql.h"
#include "ops/cypher/statement.h"
#include "ops/output/rows.h"
#include "ops/output/table.h"
#include "ops/read/shown.h"
#include "ops/sql/database.h"
#include "ops/sql/mixed.h"
#include "ops/sql/names.h"
#include "ops/sql/parameters.h"
#include "ops/sql/parquet_names.h"
#include "ops/sql/pushdown.h"
#include "ops/sql/sql_text.h"
#include "platform/arena.h"
#include "platform/duckdb_errors.h"
#include "platform/files/descriptor_path.h"
#include "platform/process/thread.h"
#include "platform/process/watch.h"
#include "platform/reason.h"
#include "platform/test_switch.h"
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

static const op_field fields[] = {
    {"query", 0, OP_TEXT, "QUERY", "one SELECT statement", OP_OPERAND | OP_REQUIRED},
    {"param", 0, OP_LIST, "NAME=VALUE",
     "binds $NAME to a JSON scalar or array, or else to the text; NAME:TYPE=VALUE sets the type", 0},
    {"format", 0, OP_CHOICE, "table|csv|jsonl|arrow|parquet", "output format (default: table; with --json: jsonl)", 0},
    {"timeout", 0, OP_NUMBER, "SECONDS", "fail if the query takes longer (on a host at most 60)", OP_POSITIVE},
    OP_MEMORY_FIELD,
    OP_SPREADSHEET_FIELD,
    OP_SNAPSHOT_FIELDS,
    {0},
};

#define PARQUET        4 /* among the choices */
#define HOSTED_SECONDS 60u
#define FETCH_CHUNKS   16u
#define FETCH_BYTES    (UINT64_C(8) << 20) /* of one column */
#define GRACE_TICKS    10u
#define ABANDONED_MAX  4u /* in a process; then a query with a timeout waits, and no other is abandoned */
#define COLUMNS_MAX    ST_SCHEMA_PROPERTIES_MAX

typedef struct outcome {
    bool timed_out;
    bool abandoned; /* the query belongs to another thread */
} outcome;

typedef struct query {
    sql_session *session;
    uint64_t format;
    const char *text;
    op_value parameters;
    unsigned fallbacks;       /* sql_fallback */
    uint64_t memory, seconds; /* 0: the default */
    pf_watch *watch;
    unsigned stopped_ticks;
    struct outcome *outcome;                /* the caller's, so only until it is detached */
    pf_scratch *parquet;                    /* DuckDB writes only to paths; NULL: the result is read */
    pf_buffer parquet_path;                 /* as an SQL string */
    const sql_parquet_names *parquet_names; /* of an export */
    pf_buffer sql;
    sql_mixed mixed;
    void *statement;
    duck_result result;
    bool is_plan, at_end, succeeded;
    uint32_t count; /* of the result's columns, below */
    pf_arena arena;
    sql_layout *layouts;
    bool *local;
    st_column_spec *specs;
    st_column_builder **builders;
    st_column *views;
    const st_column_spec **spec_list;
    const st_column **view_list;
} query;

/* ---- starting ---- */

static sluice_status open_database(void *context, sluice_error *err)
{
    query *q = context;
    char path[PF_SPILL_PATH];
    if (!q->parquet)
        return sql_session_open(q->session, "", err);
    (void)pf_descriptor_path(pf_scratch_descriptor(q->parquet), path); /* COPY takes any path literally */
    PF_TRY(pf_duck_quote(&q->parquet_path, '\'', path, err));
    PF_TRY(pf_buffer_append(&q->parquet_path, "", 1, err));
    q->session->exports = q->parquet_names != NULL;
    return sql_session_open(q->session, (const char *)q->parquet_path.data, err);
}

static bool begins_with(const char *text, const char *keywords)
{
    return sql_token_in(sql_first_token(text), keywords);
}

/* The type that DuckDB's message misses, if it is no table because of a name that differs only by case; else NULL. */
static const st_type_def *find_hidden_type(const st_schema *schema, const char *problem, const st_type_def **ret_twin)
{
    size_t length = 0;
    const char *name = pf_duck_missing_table(problem, &length);
    const st_type_def *found = NULL;
    *ret_twin = NULL;
    if (!name)
        return NULL;
    for (const st_type_def *type = schema->types; type < schema->types + schema->type_count; type++) {
        if (strlen(type->name) != length || strncasecmp(name, type->name, length) != 0)
            continue;
        const bool better = !found || strncmp(name, type->name, length) == 0;
        *ret_twin = better ? found : type;
        found = better ? type : found;
    }
    return *ret_twin ? found : NULL;
}

/* DuckDB could suggest only its own tables. */
static sluice_status fail_missing(const query *q, const char *missing, size_t length, sluice_error *err)
{
    char name[SQL_NAME_BYTES];
    sql_table *table = NULL;
    sluice_error cause = {0};
    (void)snprintf(name, sizeof name, "%.*s", (int)length, missing);
    pf_fail_private(err, SLUICE_USAGE, "the query names an unknown table",
                    "Catalog Error: Table with name %s does not exist", name);
    if (sql_open_table(q->session, name, (sql_place){0}, &table, &cause) == SLUICE_USAGE)
        pf_hint(err, "%s", cause.hint);
    return SLUICE_USAGE;
}

static sluice_status fail_preparing(const query *q, const char *text, sluice_error *err)
{
    const char *problem = duck.prepare_error(q->statement);
    const st_type_def *twin = NULL;
    const st_type_def *hidden = find_hidden_type(st_snapshot_view(q->session->call->snapshot)->schema, problem, &twin);
    if (hidden) {
        pf_fail_private(err, SLUICE_USAGE, "the names of two types differ only by case",
                        "the types %s and %s differ only by case, which SQL ignores in table names", hidden->name,
                        twin->name);
        pf_hint(err, "write FROM scan('%s')", hidden->name);
        return SLUICE_USAGE;
    }
    size_t length = 0;
    const char *missing = pf_duck_missing_table(problem, &length);
    if (missing)
        return fail_missing(q, missing, length, err);
    sluice_status status = pf_duck_fail_located(problem, err);
    if (pf_duck_error_is(problem, PF_DUCK_BARE_ENDPOINT))
        pf_hint(err, "the endpoints of edges need double quotes: \"from\" and \"to\"");
    else if (begins_with(text, "MATCH OPTIONAL UNWIND RETURN"))
        pf_hint(err, "this looks like openCypher: run it with query instead of sql");
    return status;
}

static sluice_status prepare(query *q, const char *text, sluice_error *err)
{
    duck.destroy_result(&q->result);
    duck.destroy_prepare(&q->statement);
    sql_begin_binding(q->session, true);
    if (duck.prepare(q->session->db.connection, text, &q->statement))
        return SQL_WITH_CALL(q->session, fail_preparing(q, text, err), err);
    return sql_bind(q->statement, q->text, &q->parameters, q->fallbacks, err);
}

static sluice_status execute(query *q, sluice_error *err)
{
    sql_begin_binding(q->session, true);
    while (duck.execute_prepared_streaming(q->statement, &q->result)) {
        const char *problem = duck.result_error(&q->result);
        unsigned untried = problem && q->parameters.number > 0 ? sql_fallback_for(problem) & ~q->fallbacks : 0;
        if (!untried)
            return pf_duck_fail_located(problem, err);
        q->fallbacks |= untried;
        sql_begin_binding(q->session, untried != SQL_FLOATS); /* which changes how parameters compare */
        duck.destroy_result(&q->result);
        PF_TRY(sql_bind(q->statement, q->text, &q->parameters, q->fallbacks, err));
    }
    if (duck.column_count(&q->result) > COLUMNS_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a result has at most %u columns", COLUMNS_MAX);
    PF_TRY(PF_ARENA_NEW(&q->arena, q->layouts, duck.column_count(&q->result), err));
    q->count = (uint32_t)duck.column_count(&q->result);
    for (uint32_t i = 0; i < q->count; i++)
        q->layouts[i] = sql_layout_of(duck.column_logical_type(&q->result, i));
    return SLUICE_OK;
}

static const char *text_to_run(const query *q)
{
    return q->mixed.text.length > 0 ? (const char *)q->mixed.text.data : q->text;
}

/* Runs q->sql, followed by the user's query as a subquery and by `tail`. */
static sluice_status execute_around(query *q, const char *tail, sluice_error *err)
{
    sql_token body = sql_statement_body(text_to_run(q));
    PF_TRY(pf_buffer_append_format(&q->sql, err, " (%.*s)%s%c", (int)body.length, body.text, tail, '\0'));
    PF_TRY(prepare(q, (const char *)q->sql.data, err));
    return execute(q, err);
}

/* Types are certain only once a query runs with its parameters, so a query that needs casts runs again. */
static sluice_status cast_foreign_types(query *q, sluice_error *err)
{
    bool any = false;
    for (uint32_t i = 0; i < q->count; i++) {
        const char *cast = q->layouts[i].cast;
        any |= cast != NULL;
        PF_TRY(pf_buffer_append_text(&q->sql, i ? "," : "SELECT", err));
        if (q->layouts[i].type == ST_LIST_OF(ST_JSON)) /* a cast would write its null items as NULL */
            PF_TRY(pf_buffer_append_format(&q->sql, err, " to_json(#%u)", i + 1));
        else
            PF_TRY(pf_buffer_append_format(&q->sql, err, " #%u%s%s", i + 1, cast ? "::" : "", cast ? cast : ""));
    }
    PF_TRY(pf_buffer_append_text(&q->sql, " FROM", err));
    return any ? execute_around(q, "", err) : SLUICE_OK;
}

static bool is_taken(const query *q, uint32_t column)
{
    for (uint32_t i = 0; i < column; i++)
        if (strcmp(q->specs[i].name, q->specs[column].name) == 0)
            return true;
    return false;
}

/* A repeated name gets a suffix, since a JSON object would lose one of the values. */
static sluice_status name_column(query *q, uint32_t column, sluice_error *err)
{
    const char *name = duck.column_name(&q->result, column);
    char *own = q->specs[column].name = pf_arena_alloc(&q->arena, strlen(name) + 16, 1);
    if (!own)
        return pf_fail_memory(err);
    char *end = mempcpy(own, name, strlen(name));
    for (uint32_t number = 1; is_taken(q, column); number++)
        (void)snprintf(end, 16, "_%u", number);
    return SLUICE_OK;
}

/* Appends a type as DESCRIBE prints it. DuckDB's Parquet writer would round, shift or obscure the types below, so each is
 * replaced, at any depth, by the one that it has in the other formats. */
static sluice_status append_parquet_type(pf_buffer *sql, const char *type, bool *replaced, sluice_error *err)
{
    static const struct {
        const char *from, *to;
    } casts[] = {{"HUGEINT", "BIGINT"}, {"UHUGEINT", "VARCHAR"}, {"BIGNUM", "VARCHAR"},
                 {"BIT", "VARCHAR"},    {"INTERVAL", "VARCHAR"}, {"TIME WITH TIME ZONE", "VARCHAR"}};
    for (sql_token token = sql_first_token(type); token.length > 0; token = sql_next_token(token)) {
        sql_token put = token;
        for (size_t i = 0; i < sizeof casts / sizeof *casts; i++) {
            size_t length = strlen(casts[i].from);
            if (strncmp(token.text, casts[i].from, length) == 0 && strchr(",)[", token.text[length])) { /* not a name */
                token.length = length;
                put = (sql_token){casts[i].to, strlen(casts[i].to)};
                *replaced = true;
            }
        }
        PF_TRY(pf_buffer_append_format(sql, err, " %.*s", (int)put.length, put.text));
    }
    return SLUICE_OK;
}

/* Opens a CASE that fails for a date or timestamp that the other formats refuse; nothing for another type. */
static sluice_status append_range_check(pf_buffer *sql, const char *type, const char *name, unsigned number,
                                        bool *ret_opened, sluice_error *err)
{
    static const char *const times[] = {"DATE", "TIMESTAMP", "TIMESTAMP WITH TIME ZONE", "TIMESTAMP_S", "TIMESTAMP_MS"};
    size_t length = strcspn(type, "[");
    bool list = type[length] != '\0';

    *ret_opened = false;
    for (size_t i = 0; i < sizeof times / sizeof *times; i++)
        *ret_opened |= strlen(times[i]) == length && strncmp(type, times[i], length) == 0;
    *ret_opened &= !list || strchr(type, ']')[1] == '\0'; /* deeper lists are JSON there */
    if (!*ret_opened)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_format(
        sql, err, " CASE WHEN %s(#%u) < '0000-01-01' OR %s(#%u) >= '10000-01-01' THEN error('column ' || ",
        list ? "list_min" : "", number, list ? "list_max" : "", number));
    PF_TRY(pf_duck_quote(sql, '\'', name, err));
    return pf_buffer_append_format(sql, err, " || '" PF_DUCK_OUT_OF_RANGE "%s') ELSE",
                                   type[0] == 'D' ? "date" : "timestamp");
}

/* A row of DESCRIBE as an item of a select list. */
static sluice_status append_parquet_column(query *q, const st_column *names, const st_column *types, uint64_t row,
                                           pf_buffer *text, sluice_error *err)
{
    st_datum name = st_column_datum(names, row), type = st_column_datum(types, row);
    bool replaced = false, checked = false;
    text->length = 0;
    PF_TRY(pf_buffer_append_format(text, err, "%.*s%c%.*s%c", (int)type.length, (const char *)type.bytes, '\0',
                                   (int)name.length, (const char *)name.bytes, '\0'));
    const char *type_text = (const char *)text->data, *name_text = type_text + strlen(type_text) + 1;
    PF_TRY(pf_buffer_append_text(&q->sql, row ? "," : "COPY (SELECT", err));
    if (!q->parquet_names) /* an export holds only stored values */
        PF_TRY(append_range_check(&q->sql, type_text, name_text, (unsigned)row + 1, &checked, err));
    PF_TRY(pf_buffer_append_format(&q->sql, err, " #%u%s", (unsigned)row + 1, checked ? " END" : ""));
    size_t uncast = q->sql.length;
    PF_TRY(pf_buffer_append_text(&q->sql, "::", err));
    PF_TRY(append_parquet_type(&q->sql, type_text, &replaced, err));
    q->sql.length = replaced ? q->sql.length : uncast;
    PF_TRY(pf_buffer_append_text(&q->sql, " AS ", err));
    return pf_duck_quote(&q->sql, '"', name_text, err);
}

static sluice_status start_parquet(query *q, sluice_error *err)
{
    st_column_builder *builders[2] = {0}; /* of DESCRIBE's names and types */
    st_column names, types;
    pf_buffer text = {0};
    char target[2 * PF_SPILL_PATH + 64];
    sluice_status status;
    if (q->is_plan)
        return pf_fail(err, SLUICE_USAGE, "a plan cannot be written as Parquet: choose another --format");
    PF_TRY(pf_buffer_append_text(&q->sql, "DESCRIBE FROM", err));
    PF_TRY(execute_around(q, "", err));
    for (unsigned i = 0; i < 2; i++)
        PF_GOTO(status, done, st_column_builder_new(&(st_column_spec){.type = ST_STRING}, &builders[i], err));
    for (void *chunk; status == SLUICE_OK && (chunk = duck.fetch_chunk(q->result)); duck.destroy_data_chunk(&chunk))
        for (unsigned i = 0; i < 2 && status == SLUICE_OK; i++)
            status = sql_read(duck.data_chunk_get_vector(chunk, i), &q->layouts[i], duck.data_chunk_get_size(chunk),
                              builders[i], err);
    if (status == SLUICE_OK && duck.result_error(&q->result))
        status = pf_duck_fail(duck.result_error(&q->result), SLUICE_USAGE, err);
    if (status != SLUICE_OK)
        goto done;
    st_builder_view(builders[0], &names);
    st_builder_view(builders[1], &types);
    q->sql.length = 0;
    for (uint64_t row = 0; row < names.length; row++)
        PF_GOTO(status, done, append_parquet_column(q, &names, &types, row, &text, err));
    (void)snprintf(target, sizeof target, ") TO %s (FORMAT parquet, USE_TMP_FILE false)",
                   (const char *)q->parquet_path.data);
    PF_GOTO(status, done, pf_buffer_append_text(&q->sql, " FROM", err));
    status = execute_around(q, target, err);
    if (status == SLUICE_USAGE && err && pf_duck_range_error(err->text)) {
        const sluice_error cause = *err;
        status = pf_fail_private(err, SLUICE_CONSTRAINT_TYPE, "a value is outside the range of its type", "%s",
                                 pf_duck_range_error(cause.text));
        pf_hint(err, "cast the column to VARCHAR in the query");
    }
done:
    st_column_builder_free(builders[0]);
    st_column_builder_free(builders[1]);
    pf_buffer_free(&text);
    return status;
}

static sluice_status refuse_statement(const query *q, sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "SQL is read-only: the query must be one SELECT");
    if (strcasestr(q->text, "PIVOT")) /* DuckDB would create a type from the values that it finds */
        pf_hint(err, "PIVOT needs a list of its values: ON COLUMN IN (VALUE, ...)");
    else
        pf_hint(err, "change rows with mutate, or give a query's result to load as Arrow");
    return SLUICE_USAGE;
}

/* Is a parameter among the arguments of a call of scan? */
static bool scans_by_parameter(const char *text)
{
    unsigned depth = 0; /* of brackets within such a call */
    for (sql_token before = {text, 0}, at = sql_first_token(text); at.length > 0;
         before = at, at = sql_next_token(at)) {
        if (*at.text == '(' && (depth > 0 || sql_token_in(before, "scan \"scan\"")))
            depth++;
        else if (*at.text == ')' && depth > 0)
            depth--;
        else if (depth > 0 && sql_is_parameter(at))
            return true;
    }
    return false;
}

/* DuckDB binds such a scan only when the query runs, which is too late for rewriting. Describing the query binds it sooner.
 * A mistake in the query is reported when it runs itself. */
static sluice_status open_parameterized_tables(query *q, sluice_error *err)
{
    sluice_error failure = {0};
    if (!scans_by_parameter(q->text))
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_text(&q->sql, "DESCRIBE FROM", err));
    const sluice_status status = execute_around(q, "", &failure);
    q->sql.length = 0;
    if (status == SLUICE_OK || status == SLUICE_USAGE)
        return SLUICE_OK;
    if (err)
        *err = failure;
    return status;
}

/* Preparing opens the tables, even if it then fails. If the query uses their mixed columns, it is rewritten. */
static sluice_status prepare_query(query *q, sluice_error *err)
{
    sluice_error failure = {0};
    sluice_status status = prepare(q, q->text, &failure);
    const bool may_rewrite = status == SLUICE_OK || status == SLUICE_USAGE;
    if (may_rewrite)
        PF_TRY(sql_mixed_rewrite(q->session, q->text, &q->parameters, &q->mixed, err));
    if (may_rewrite && q->mixed.text.length > 0) {
        sluice_error second = {0};
        status = prepare(q, text_to_run(q), &second);
        if (!pf_duck_same_error(failure.text, second.text)) /* else the first quotes the user's own line */
            failure = second;
    }
    if (status != SLUICE_OK && err)
        *err = failure;
    if (status == SLUICE_OK && q->mixed.is_refused) {
        (void)pf_fail(err, SLUICE_USAGE, "the query needs a cast for a property with values of several kinds");
        pf_hint(err, "%s", q->mixed.advice);
        return SLUICE_USAGE;
    }
    return status;
}

static sluice_status hint_at_labels(const sql_session *session, sluice_status status, sluice_error *err)
{
    for (const sql_table *table = session->tables; table; table = table->next)
        (void)st_source_hint_at_label(table->source, status, err);
    return SLUICE_OK;
}

static sluice_status bind_query(query *q, sluice_error *err)
{
    PF_TRY(SQL_WITH_CALL(q->session, sql_add_views(q->session, q->text, err), err));
    PF_TRY(SQL_WITH_CALL(q->session, sql_push_down(q->session, q->text, &q->parameters, err), err));
    PF_TRY(open_parameterized_tables(q, err));
    const sluice_status status = prepare_query(q, err);
    if (status == SLUICE_USAGE)
        PF_TRY(SQL_WITH_CALL(q->session, hint_at_labels(q->session, status, err), err));
    return status;
}

static sluice_status start(query *q, sluice_error *err)
{
    /* Only for the message: DuckDB's would be about views. The statement's type decides, below. */
    if (begins_with(q->text, "INSERT UPDATE DELETE"))
        return refuse_statement(q, err);
    q->session->text = q->text;
    PF_TRY(bind_query(q, err));
    int kind = duck.prepared_statement_type(q->statement);
    q->is_plan = kind == DUCK_EXPLAIN;
    if (kind != DUCK_SELECT && !q->is_plan)
        return refuse_statement(q, err);
    if (q->parquet)
        return start_parquet(q, err);
    PF_TRY(execute(q, err));
    PF_TRY(PF_ARENA_NEW(&q->arena, q->local, q->count, err));
    PF_TRY(PF_ARENA_NEW(&q->arena, q->specs, q->count, err));
    PF_TRY(PF_ARENA_NEW(&q->arena, q->builders, q->count, err));
    PF_TRY(PF_ARENA_NEW(&q->arena, q->views, q->count, err));
    PF_TRY(PF_ARENA_NEW(&q->arena, q->spec_list, q->count, err));
    PF_TRY(PF_ARENA_NEW(&q->arena, q->view_list, q->count, err));
    for (uint32_t i = 0; i < q->count; i++)
        PF_TRY(name_column(q, i, err));
    return cast_foreign_types(q, err);
}

/* ---- cancelling ---- */

/* Waits for DuckDB's other threads. */
static sluice_status close_statement(void *context, sluice_error *err)
{
    query *q = context;
    (void)err;
    if (q->statement) {
        duck.interrupt(q->session->db.connection);
        duck.destroy_result(&q->result);
        duck.destroy_prepare(&q->statement);
        pf_duck_disconnect(&q->session->db); /* no other thread uses the snapshot from here on */
    }
    return SLUICE_OK;
}

static void free_query(void *context)
{
    query *q = context;
    (void)close_statement(q, NULL);
    sql_session_end(q->session, q->succeeded ? q->text : NULL);
    for (uint32_t i = 0; q->builders && i < q->count; i++)
        st_column_builder_free(q->builders[i]);
    pf_arena_free(&q->arena);
    pf_scratch_close(q->parquet);
    pf_buffer_free(&q->parquet_path);
    pf_buffer_free(&q->sql);
    pf_buffer_free(&q->mixed.text);
    free(q);
}

static bool may_abandon_more(void)
{
    return pf_abandoned_count() < pf_test_switch("SLUICE_TEST_ABANDONED", ABANDONED_MAX);
}

static sluice_status await_abandoned(void *context, sluice_error *err)
{
    const query *q = context;
    (void)err;
    while (!may_abandon_more() && !q->session->stopped)
        pf_sleep_until(pf_deadline_in_ms(10).monotonic_ns);
    return SLUICE_OK;
}

/* A tick that never abandons. */
static bool check_stop(void *context)
{
    query *q = context;
    const op_call *call = q->session->call;
    pf_event event = {0};
    if (!call)
        return false;
    q->outcome->timed_out = q->seconds && (uint64_t)(pf_monotonic_ns() - call->began_ns) / 1000000000 >= q->seconds;
    if (q->outcome->timed_out || op_check_cancelled(call, NULL) != SLUICE_OK ||
        (q->watch && pf_watch_next(q->watch, PF_AT_ONCE, &event, NULL) == SLUICE_OK &&
         event.kind == PF_EVENT_INTERRUPT))
        q->session->stopped = true;
    return false;
}

/* A tick of a stopped query. */
static bool try_detach(void *context)
{
    query *q = context;
    const op_call *call = q->session->call;
    return !call || (!call->hosted && ++q->stopped_ticks > GRACE_TICKS && (q->seconds || may_abandon_more()) &&
                     sql_detach(q->session));
}

/* A query that lasts until a tick is worth more threads. */
static bool steer(void *context)
{
    query *q = context;
    (void)check_stop(q);
    if (!q->session->stopped) {
        pf_duck_parallelize(&q->session->db);
        return false;
    }
    duck.interrupt(q->session->db.connection); /* at each tick: a statement that starts clears the flag */
    return try_detach(q);
}

/* After a failure, `q` may have been abandoned. */
static sluice_status watched(query *q, sluice_status (*work)(void *, sluice_error *), bool (*tick)(void *),
                             sluice_error *err)
{
    outcome *end = q->outcome;
    const uint64_t seconds = q->seconds;
    pf_watch *watch = NULL;
    if (q->session->call->owns_process)
        PF_TRY(pf_watch_open(&watch, err));
    q->watch = watch;
    sluice_status status = pf_run_watched((pf_watched){work, tick, free_query, q}, &end->abandoned, err);
    if (!end->abandoned)
        (void)check_stop(q);
    pf_watch_close(watch);
    if (end->timed_out) {
        pf_fail(err, SLUICE_TIMEOUT, "the query took longer than %llu s", (unsigned long long)seconds);
        pf_hint(err, work == await_abandoned ? "it waited for function calls of earlier queries, which cannot be "
                                               "interrupted: try later, or restart the program"
                                             : "narrow the query, or increase --timeout");
        pf_set_reason(err, PF_REASON_TIME_LIMIT);
        return SLUICE_TIMEOUT;
    }
    if (end->abandoned || q->session->stopped) {
        pf_fail(err, SLUICE_CANCELLED, "the query was cancelled");
        pf_hint(err, "any rows that it printed are incomplete");
        return SLUICE_CANCELLED;
    }
    sql_lock(q->session);
    if (status != SLUICE_OK && q->session->failure.code != SLUICE_OK) {
        status = q->session->failure.code;
        if (err)
            *err = q->session->failure;
    }
    sql_unlock(q->session);
    if (status == SLUICE_USAGE && err && !err->hint[0] && q->mixed.advice[0])
        pf_hint(err, "%s", q->mixed.advice);
    return status;
}

/* ---- results ---- */

static sluice_status read_chunk(query *q, void *chunk, bool *full, sluice_error *err)
{
    for (uint32_t i = 0; i < q->count; i++) {
        sluice_error cause;
        sluice_status status = sql_read(duck.data_chunk_get_vector(chunk, i), &q->layouts[i],
                                        duck.data_chunk_get_size(chunk), q->builders[i], &cause);
        if (status != SLUICE_OK) {
            pf_fail_private_for(err, status, pf_reason_of(&cause), cause.message, "column %.200s: %s", q->specs[i].name,
                                cause.text);
            if (status == SLUICE_CONSTRAINT_TYPE)
                pf_hint(err, "cast the column to VARCHAR in the query");
            return status;
        }
        *full |= q->builders[i]->data_length >= FETCH_BYTES;
    }
    return SLUICE_OK;
}

static sluice_status fetch(void *context, sluice_error *err)
{
    query *q = context;
    bool full = false;
    for (unsigned i = 0; i < FETCH_CHUNKS && !full; i++) {
        void *chunk = duck.fetch_chunk(q->result); /* NULL at the end, and after an error */
        q->at_end = !chunk;
        if (!chunk)
            return duck.result_error(&q->result) ? pf_duck_fail(duck.result_error(&q->result), SLUICE_USAGE, err)
                                                 : SLUICE_OK;
        sluice_status status = q->parquet ? SLUICE_OK : read_chunk(q, chunk, &full, err);
        duck.destroy_data_chunk(&chunk);
        PF_TRY(status);
    }
    return SLUICE_OK;
}

/* Starts the query and fetches its first rows, so that a short one needs only one watched thread. */
static sluice_status start_and_fetch(void *context, sluice_error *err)
{
    query *q = context;
    PF_TRY(start(q, err));
    for (uint32_t i = 0; i < q->count && !q->parquet; i++) {
        q->local[i] = q->layouts[i].is_local;
        if (q->format != OP_FORMAT_ARROW)
            sql_local_as_text(&q->layouts[i]);
        q->specs[i] = (st_column_spec){q->specs[i].name, q->layouts[i].type, .nullable = true};
        q->spec_list[i] = &q->specs[i];
        q->view_list[i] = &q->views[i];
        PF_TRY(st_column_builder_new(&q->specs[i], &q->builders[i], err));
    }
    return fetch(q, err);
}

/* EXPLAIN draws each plan in one value of its last column. In a table, each line of it becomes a row. */
static sluice_status print_plan(query *q, op_table *table, sluice_error *err)
{
    st_column plans;
    while (!q->at_end)
        PF_TRY(watched(q, fetch, steer, err));
    st_builder_view(q->builders[q->count - 1], &plans);
    PF_TRY(op_table_begin(q->session->call->out, 1, table, err));
    PF_TRY(op_table_text(table, "plan", err));
    for (uint64_t row = 0; row < plans.length; row++) {
        st_datum plan = st_column_datum(&plans, row);
        for (size_t at = 0, length; at < plan.length; at += length + 1) {
            const char *line = (const char *)plan.bytes + at, *end = memchr(line, '\n', plan.length - at);
            length = end ? (size_t)(end - line) : plan.length - at;
            PF_TRY(op_table_cell(table, line, length, err));
        }
    }
    return op_table_end(table, err);
}

static sluice_status begin_rows(query *q, op_format format, op_rows *rows, op_csv *csv, sluice_error *err)
{
    pf_output *out = q->session->call->out;
    if (format != OP_FORMAT_ARROW)
        return op_rows_begin(rows, format, out, q->spec_list, q->count, false, csv, err);
    *rows = (op_rows){.format = format, .out = out};
    return op_arrow_begin(out, false, q->spec_list, q->count, false, q->local, &rows->arrow, err);
}

static sluice_status print_rows(query *q, op_format format, op_rows *rows, op_csv *csv, sluice_error *err)
{
    PF_TRY(begin_rows(q, format, rows, csv, err)); /* after the first rows, so that most failures print no header */
    for (;;) {
        for (uint32_t i = 0; i < q->count; i++)
            st_builder_view(q->builders[i], &q->views[i]);
        PF_TRY(op_rows_add_batch(rows, q->view_list, &(st_batch){.rows = q->views[0].length}, err));
        if (q->at_end)
            return op_rows_end(rows, err);
        for (uint32_t i = 0; i < q->count; i++)
            st_builder_truncate(q->builders[i], 0);
        PF_TRY(watched(q, fetch, steer, err));
    }
}

static sluice_status warn_of_scanned(const sql_session *session)
{
    for (const sql_table *table = session->tables; table; table = table->next)
        if (table->scanned)
            op_warn_of_omitted(session->call, table->source);
    return SLUICE_OK;
}

/* An abandoned query outlives its request. */
static sluice_status copy_request(query *q, sluice_error *err)
{
    const op_value given = q->parameters;
    PF_TRY(PF_ARENA_NEW(&q->arena, q->parameters.items, given.number, err));
    for (uint64_t i = 0; i < given.number; i++)
        q->parameters.items[i] = pf_arena_copy(&q->arena, given.items[i], strlen(given.items[i]));
    q->text = pf_arena_copy(&q->arena, q->text, strlen(q->text));
    return q->arena.failed ? pf_fail_memory(err) : SLUICE_OK;
}

/* Takes `q` over. */
static sluice_status run_query(op_call *call, query *q, op_csv *csv, pf_output *out, sluice_error *err)
{
    op_rows rows = {0};
    op_table plan = {0};
    outcome end = {0};
    sluice_status status;
    /* A database that may write a file is for one call, and so is one whose limit makes it likely to spill. */
    const bool shared = q->format != PARQUET && (!q->memory || call->hosted);
    q->outcome = &end; // cppcheck-suppress autoVariables
    PF_GOTO(status, done, copy_request(q, err));
    PF_GOTO(status, done, sql_session_begin(call, q->memory, shared, &q->session, err));
    if (q->format == PARQUET)
        PF_GOTO(status, done, pf_scratch_open_for_library(&q->parquet, err));
    if (q->seconds && !may_abandon_more())
        PF_GOTO(status, done, watched(q, await_abandoned, check_stop, err));
    if (!q->session->db.database)
        PF_GOTO(status, done, watched(q, open_database, check_stop, err));
    PF_GOTO(status, done, watched(q, start_and_fetch, steer, err));
    if (q->parquet)
        status = sql_parquet_copy(q->parquet, q->parquet_names, out, err);
    else if (q->is_plan && q->format == OP_FORMAT_TABLE)
        status = print_plan(q, &plan, err);
    else
        status = print_rows(q, (op_format)q->format, &rows, csv, err);
done:
    if (status == SLUICE_OK) {
        (void)close_statement(q, NULL);
        status = q->parquet_names ? SLUICE_OK : warn_of_scanned(q->session);
        q->succeeded = status == SLUICE_OK;
    } else if (!end.abandoned && q->statement) { /* another thread may be in a function call */
        q->session->stopped = true;
        /* Without a thread, free_query closes it. */
        (void)pf_run_watched((pf_watched){close_statement, try_detach, free_query, q}, &end.abandoned, NULL);
    }
    op_rows_free(&rows);
    op_table_free(&plan);
    if (!end.abandoned)
        free_query(q);
    return status;
}

sluice_status op_write_parquet(op_call *call, const st_type_def *type, pf_output *out, sluice_error *err)
{
    pf_buffer sql = {0};
    sql_parquet_names names = {0};
    sluice_status status;
    PF_GOTO(status, done, sql_parquet_select(st_snapshot_view(call->snapshot)->schema, type, &sql, &names, err));
    PF_GOTO(status, done, pf_buffer_append_text(&sql, " FROM scan(", err));
    PF_GOTO(status, done, pf_duck_quote(&sql, '\'', type->name, err));
    PF_GOTO(status, done, pf_buffer_append(&sql, ")", 2, err));
    query *q = calloc(1, sizeof *q);
    if (q) {
        q->format = PARQUET;
        q->text = (const char *)sql.data;
        q->parquet_names = &names;
    }
    status = q ? run_query(call, q, NULL, out, err) : pf_fail_memory(err);
done:
    sql_parquet_names_free(&names);
    pf_buffer_free(&sql);
    return status;
}

static sluice_status run_text(op_call *call, sluice_error *err)
{
    op_csv csv = {.spreadsheet = op_given(call, "spreadsheet")};
    if (strlen(op_text(call, "query")) > OP_QUERY_MAX)
        return pf_fail(err, SLUICE_RESOURCE_LIMIT, "a query has at most %u bytes", OP_QUERY_MAX);
    if (csv.spreadsheet && op_number(call, "format") == OP_FORMAT_ARROW)
        return pf_fail(err, SLUICE_USAGE, "--spreadsheet needs --format csv");
    PF_TRY(op_pin(call, err));
    query *q = calloc(1, sizeof *q);
    if (!q)
        return pf_fail_memory(err);
    q->format = call->detail || op_given(call, "format") ? op_number(call, "format") : OP_FORMAT_JSONL;
    q->text = op_text(call, "query");
    q->parameters = *op_arg(call, "param");
    q->memory = op_number(call, "memory");
    q->seconds = op_number(call, "timeout");
    if (call->hosted && (!q->seconds || q->seconds > HOSTED_SECONDS))
        q->seconds = HOSTED_SECONDS;
    sluice_status status = run_query(call, q, &csv, call->out, err);
    if (status == SLUICE_OK && csv.has_formula)
        op_note(call, OP_FORMULA_WARNING);
    return status;
}

static sluice_status run_sql(op_call *call, sluice_error *err)
{
    pf_buffer text = {0};
    const char *given = op_text(call, "query");
    sluice_status status = op_read_long_query(call, &text, err);
    if (status == SLUICE_OK)
        status = run_text(call, err);
    op_set_text(call, "query", given);
    pf_buffer_free(&text);
    return status;
}

const op_def op_sql_def = {.name = "sql", .fields = fields, .run = run_sql};
