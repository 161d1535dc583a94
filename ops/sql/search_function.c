/*
 * The table function search(TYPE, ...), whose named parameters are the operation's options. It searches under the
 * session's lock and keeps the rows until the query ends.
 */
#include "ops/sql/search_function.h"
#include "ops/names.h"
#include "ops/read/search.h"
#include "ops/sql/names.h"
#include "ops/table.h"

typedef struct bound_search {
    sql_session *session;
    pf_buffer arguments[OP_FIELDS_MAX]; /* zero-terminated; empty if absent or NULL */
} bound_search;

typedef struct search_rows {
    sql_session *session;
    op_found found;
    uint64_t next;
} search_rows;

/* The query decides the snapshot and the output. */
static bool is_parameter(const op_field *field)
{
    static const char *const others[] = {"branch", "at", "format", "spreadsheet", "param"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(field->name, others[i]) == 0)
            return false;
    return true;
}

static bool is_list(void *value)
{
    return value && !duck.is_null_value(value) && duck.get_type_id(duck.get_value_type(value)) == DUCK_LIST;
}

/* Destroys `value`. DuckDB's own text for a list of strings is not JSON. A string stands for a key of any type. */
static void put_keys(st_json *json, void *value)
{
    if (is_list(value)) {
        st_json_array(json);
        for (uint64_t i = 0; i < duck.get_list_size(value); i++)
            put_keys(json, duck.get_list_child(value, i));
        st_json_array_end(json);
        duck.destroy_value(&value);
        return;
    }
    char *text = sql_take_text(value);
    if (text)
        st_json_text(json, text);
    else
        st_json_null(json);
    duck.free(text);
}

/* Destroys `list`. */
static sluice_status join_names(void *list, pf_buffer *text, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    for (uint64_t i = 0; i < duck.get_list_size(list) && status == SLUICE_OK; i++) {
        char *name = sql_take_text(duck.get_list_child(list, i));
        status = name ? pf_buffer_append_format(text, err, "%s%s", i ? "," : "", name)
                      : pf_fail(err, SLUICE_USAGE, "a list of names for search contains NULL");
        duck.free(name);
    }
    duck.destroy_value(&list);
    return status == SLUICE_OK ? pf_buffer_append(text, "", 1, err) : status;
}

/* Destroys `value`. */
static sluice_status take_argument(const op_field *field, void *value, pf_buffer *text, sluice_error *err)
{
    if (op_takes_names(field) && is_list(value))
        return join_names(value, text, err);
    if (strcmp(field->name, "keys") == 0 && is_list(value)) {
        st_json json;
        st_json_begin(&json, text);
        put_keys(&json, value);
        PF_TRY(st_json_end(&json, false, err));
        return pf_buffer_append(text, "", 1, err);
    }
    /* list() of no rows is NULL, and that must not search them all. */
    const bool no_keys = strcmp(field->name, "keys") == 0 && value && duck.is_null_value(value);
    char *given = sql_take_text(value);
    const char *taken = no_keys ? "[]" : given;
    sluice_status status = taken ? pf_buffer_append(text, taken, strlen(taken) + 1, err) : SLUICE_OK;
    duck.free(given);
    return status;
}

static bool is_stopped(void *context)
{
    return ((sql_session *)context)->stopped;
}

/* The call borrows the arguments, and needs no freeing. */
static sluice_status make_call(const bound_search *bound, op_call *call, sluice_error *err)
{
    const op_call *outer = bound->session->call;
    *call = (op_call){.op = &op_search_def,
                      .graph = outer->graph,
                      .snapshot = outer->snapshot,
                      .context = bound->session,
                      .cancelled = is_stopped};
    for (uint32_t i = 0; call->op->fields[i].name; i++) {
        const op_field *field = &call->op->fields[i];
        const char *text = (const char *)bound->arguments[i].data;
        if (text && field->kind != OP_FLAG)
            PF_TRY(op_parse_value(field, text, &call->values[i], err));
        else if (text && strcmp(text, "false") != 0 && !(call->values[i].given = strcmp(text, "true") == 0))
            return pf_fail(err, SLUICE_USAGE, "the parameter %s of search must be true or false", field->name);
    }
    return op_given(call, "type") ? SLUICE_OK : pf_fail(err, SLUICE_USAGE, "search needs the name of a type");
}

static void free_bound(void *data)
{
    bound_search *bound = data;
    for (uint32_t i = 0; i < OP_FIELDS_MAX; i++)
        pf_buffer_free(&bound->arguments[i]);
    free(bound);
}

static sluice_status declare(void *info, sql_session *session, op_found *found, sluice_error *err)
{
    bound_search *bound = NULL;
    op_call call;
    PF_TRY(PF_NEW(bound, 1, err));
    bound->session = session;
    duck.bind_set_bind_data(info, bound, free_bound);
    for (const op_field *field = op_search_def.fields; field->name; field++) {
        void *value = field->traits & OP_OPERAND ? duck.bind_get_parameter(info, 0)
                                                 : duck.bind_get_named_parameter(info, field->name);
        PF_TRY(take_argument(field, value, &bound->arguments[field - op_search_def.fields], err));
    }
    PF_TRY(sql_default_parameters(session, &op_search_def, bound->arguments, err));
    PF_TRY(make_call(bound, &call, err));
    PF_TRY(op_search_plan(&call, found, err));
    if (found->row_id)
        sql_add_column(info, "_row_id", &(st_column_spec){.type = ST_ROW_ID});
    for (size_t i = 0; i < found->specs.count; i++)
        sql_add_column(info, found->specs.items[i]->name, found->specs.items[i]);
    duck.bind_set_cardinality(info, op_given(&call, "limit") ? op_number(&call, "limit") : 10, false);
    return SLUICE_OK;
}

static void bind_search(void *info)
{
    sql_session *session = duck.bind_get_extra_info(info);
    sluice_error error = {0};
    op_found found = {0};
    sql_lock(session);
    sluice_status status = SQL_WITH_CALL(session, declare(info, session, &found, &error), &error);
    sql_unlock(session);
    op_found_free(&found);
    if (status != SLUICE_OK)
        duck.bind_set_error(info, sql_note_failure(session, &error));
}

static void free_rows(void *data)
{
    search_rows *rows = data;
    op_found_free(&rows->found);
    free(rows);
}

static sluice_status search(void *info, const bound_search *bound, sluice_error *err)
{
    search_rows *rows = NULL;
    op_call call;
    PF_TRY(PF_NEW(rows, 1, err));
    rows->session = bound->session;
    duck.init_set_init_data(info, rows, free_rows);
    PF_TRY(make_call(bound, &call, err));
    return op_search_read(&call, &rows->found, err);
}

static void begin_search(void *info)
{
    const bound_search *bound = duck.init_get_bind_data(info);
    sluice_error error = {0};
    sql_lock(bound->session);
    sluice_status status = SQL_WITH_CALL(bound->session, search(info, bound, &error), &error);
    sql_unlock(bound->session);
    if (status != SLUICE_OK)
        duck.init_set_error(info, sql_note_failure(bound->session, &error));
}

static void next_chunk(void *info, void *chunk)
{
    search_rows *rows = duck.function_get_init_data(info);
    const op_found *found = &rows->found;
    const st_column ids = {.type = ST_ROW_ID, .length = found->rows, .values = found->row_ids};
    const uint64_t left = found->rows - rows->next, count = left < duck.vector_size() ? left : duck.vector_size();
    for (size_t i = 0; count > 0 && i < found->row_id + found->specs.count; i++) {
        const st_column *column = found->row_id && i == 0 ? &ids : &found->columns[i - found->row_id];
        sluice_error error = {0};
        if (sql_write(duck.data_chunk_get_vector(chunk, i), column, rows->next, count, &error) != SLUICE_OK)
            duck.function_set_error(info, sql_note_failure(rows->session, &error));
    }
    rows->next += count;
    duck.data_chunk_set_size(chunk, count);
}

sluice_status sql_add_search(sql_session *session, sluice_error *err)
{
    void *function = duck.create_table_function();
    for (const op_field *field = op_search_def.fields; field->name; field++)
        if (is_parameter(field))
            sql_add_parameter(function, field->traits & OP_OPERAND ? NULL : field->name);
    duck.table_function_set_bind(function, bind_search);
    duck.table_function_set_init(function, begin_search);
    duck.table_function_set_function(function, next_chunk);
    return sql_register(session, "search", function, err);
}
