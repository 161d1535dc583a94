#include "ops/query/session.h"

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
