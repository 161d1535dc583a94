#include "ops/sql/session.h"
#include "ops/cypher/statement.h"
#include "ops/table.h"
#include "store/read/filter.h"

sluice_status sql_enter(sql_session *session, sluice_error *err)
{
    session->entered++; /* first: either sql_detach sees this, or this thread sees `stopped` */
    return session->stopped ? pf_fail(err, SLUICE_CANCELLED, "the query was cancelled") : SLUICE_OK;
}

sluice_status sql_leave(sql_session *session, sluice_status status)
{
    session->entered--;
    return status;
}

static sluice_status check_stopped(void *session, uint64_t rows, sluice_error *err)
{
    (void)rows;
    return ((sql_session *)session)->stopped ? pf_fail(err, SLUICE_CANCELLED, "the query was cancelled") : SLUICE_OK;
}

st_watch sql_watch(sql_session *session)
{
    return (st_watch){check_stopped, session};
}

void sql_lock(sql_session *session)
{
    PF_ALWAYS(pthread_mutex_lock(&session->lock) == 0);
}

void sql_unlock(sql_session *session)
{
    PF_ALWAYS(pthread_mutex_unlock(&session->lock) == 0);
}

const char *sql_note_failure(sql_session *session, const sluice_error *error)
{
    sql_lock(session);
    if (session->failure.code == SLUICE_OK)
        session->failure = *error;
    sql_unlock(session);
    return sluice_status_name(error->code);
}

char *sql_take_text(void *value)
{
    char *text = value && !duck.is_null_value(value) ? duck.get_varchar(value) : NULL;
    duck.destroy_value(&value);
    return text;
}

static sluice_status list_to_json(void *list, pf_buffer *text, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, text);
    st_json_array(&json);
    for (uint64_t i = 0; i < duck.get_list_size(list); i++) {
        char *item = sql_take_text(duck.get_list_child(list, i));
        if (item)
            st_json_text(&json, item);
        else
            st_json_null(&json);
        duck.free(item);
    }
    st_json_array_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    return pf_buffer_append(text, "", 1, err);
}

sluice_status sql_take_argument(void *value, bool has_items, pf_buffer *text, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    if (value && !duck.is_null_value(value) && duck.get_type_id(duck.get_value_type(value)) == DUCK_LIST) {
        if (!has_items)
            status = list_to_json(value, text, err);
        for (uint64_t i = 0; has_items && i < duck.get_list_size(value) && status == SLUICE_OK; i++)
            status = sql_take_argument(duck.get_list_child(value, i), false, text, err);
        if (status == SLUICE_OK && text->length == 0)
            status = pf_fail(err, SLUICE_USAGE, "the list of edge types is empty: omit it to follow all types");
        duck.destroy_value(&value);
        return status;
    }
    char *given = sql_take_text(value);
    status = given ? pf_buffer_append(text, given, strlen(given) + 1, err) : SLUICE_OK;
    duck.free(given);
    return status;
}

sluice_status sql_filter_parameters(const sql_session *session, const char *where, pf_buffer *storage,
                                    sluice_error *err)
{
    const op_value *all = op_field_index(session->call->op, "param") >= 0 ? op_arg(session->call, "param") : NULL;
    op_call mentioned = {.op = &op_search_def};
    const char *json = NULL;
    sluice_status status = SLUICE_OK;
    for (uint64_t i = 0; all && i < all->number && status == SLUICE_OK; i++)
        if (st_filter_mentions(where, all->items[i], strcspn(all->items[i], ":=")))
            status = op_append(op_set(&mentioned, "param"), all->items[i], err);
    if (status == SLUICE_OK)
        status = op_query_parameters(&mentioned, storage, &json, err);
    op_request_free(&mentioned);
    return status;
}

sluice_status sql_default_parameters(const sql_session *session, const op_def *op, pf_buffer *arguments,
                                     sluice_error *err)
{
    const int where = op_field_index(op, "where"), params = op_field_index(op, "params");
    return where >= 0 && params >= 0 && arguments[where].data && !arguments[params].data
               ? sql_filter_parameters(session, (const char *)arguments[where].data, &arguments[params], err)
               : SLUICE_OK;
}

void sql_add_parameter(void *function, const char *name)
{
    void *any = duck.create_logical_type(DUCK_ANY);
    if (name)
        duck.table_function_add_named_parameter(function, name, any);
    else
        duck.table_function_add_parameter(function, any);
    duck.destroy_logical_type(&any);
}

sluice_status sql_register(sql_session *session, const char *name, void *function, sluice_error *err)
{
    duck.table_function_set_name(function, name);
    duck.table_function_set_extra_info(function, session, NULL);
    bool failed = duck.register_table_function(session->db.connection, function);
    duck.destroy_table_function(&function);
    return failed ? pf_fail(err, SLUICE_INTERNAL, "DuckDB refused the table function %s", name) : SLUICE_OK;
}
