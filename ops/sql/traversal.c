/*
 * The operations neighbors and path as table functions: their operands are positional parameters and their options
 * named ones. A call runs its operation under the session's lock and keeps the rows until the query ends.
 */
#include "ops/read/node.h"
#include "ops/sql/session.h"
#include "ops/table.h"
#include "platform/reason.h"
#include "store/value/value.h"
#include <stdlib.h>

static const struct {
    const char *name;
    st_type type;
} columns[] = {{"type", ST_STRING}, {"key", ST_STRING},       {"depth", ST_INT64},
               {"edge", ST_STRING}, {"direction", ST_STRING}, {"cost", ST_FLOAT64}};
#define PATH_COLUMNS     6u /* the last only with a weight */
#define NEIGHBOR_COLUMNS 3u

typedef struct traversal {
    sql_session *session;
    const op_def *op;
    uint32_t count;                     /* of columns */
    pf_buffer arguments[OP_FIELDS_MAX]; /* zero-terminated, as is each item of a list; empty if absent or NULL */
} traversal;

typedef struct traversal_rows {
    const traversal *from;
    st_column_builder *builders[PATH_COLUMNS];
    uint64_t next;
} traversal_rows;

/* The query decides the snapshot, the output and the limits. */
static bool is_parameter(const op_field *field)
{
    static const char *const others[] = {"branch", "at", "format", "columns", "memory", "timeout", "param", "captions"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++)
        if (strcmp(field->name, others[i]) == 0)
            return false;
    return true;
}

static void free_traversal(void *data)
{
    traversal *bound = data;
    for (uint32_t i = 0; i < OP_FIELDS_MAX; i++)
        pf_buffer_free(&bound->arguments[i]);
    free(bound);
}

static void bind_traversal(void *info, const op_def *op, uint32_t count)
{
    traversal *bound = malloc(sizeof *bound);
    char name[OP_NAME_BYTES];
    sluice_error error = {0};
    if (!bound) {
        duck.bind_set_error(info, "Out of Memory Error");
        return;
    }
    *bound = (traversal){duck.bind_get_extra_info(info), op, .count = count};
    for (uint32_t i = 0, position = 0; op->fields[i].name; i++) {
        void *value = op->fields[i].traits & OP_OPERAND
                          ? duck.bind_get_parameter(info, position++)
                          : duck.bind_get_named_parameter(info, op_member_name(&op->fields[i], name));
        if (sql_take_argument(value, op->fields[i].kind == OP_LIST, &bound->arguments[i], &error) != SLUICE_OK)
            duck.bind_set_error(info, sql_note_failure(bound->session, &error));
        bound->count += bound->arguments[i].length > 0 && strcmp(op->fields[i].name, "weight") == 0;
    }
    if (SQL_WITH_CALL(bound->session, sql_default_parameters(bound->session, op, bound->arguments, &error), &error) !=
        SLUICE_OK)
        duck.bind_set_error(info, sql_note_failure(bound->session, &error));
    for (uint32_t i = 0; i < bound->count; i++)
        sql_add_column(info, columns[i].name, &(st_column_spec){.type = columns[i].type});
    duck.bind_set_bind_data(info, bound, free_traversal);
}

static void bind_neighbors(void *info)
{
    bind_traversal(info, &op_neighbors_def, NEIGHBOR_COLUMNS);
}

static void bind_path(void *info)
{
    bind_traversal(info, &op_path_def, PATH_COLUMNS - 1);
}

static sluice_status add_row(void *context, const st_node *document, sluice_error *err)
{
    traversal_rows *rows = context;
    for (uint32_t i = 0; i < rows->from->count; i++) {
        const st_node *value = op_member(document, columns[i].name);
        if (columns[i].type == ST_INT64)
            PF_TRY(st_append_i64(rows->builders[i], (int64_t)op_member_number(document, columns[i].name), err));
        else if (value && columns[i].type == ST_FLOAT64)
            PF_TRY(st_value_parse(&(st_column_spec){.type = ST_FLOAT64}, value->text, value->length, rows->builders[i],
                                  err));
        else if (value && value->kind == ST_NODE_STRING)
            PF_TRY(st_append_bytes(rows->builders[i], value->text, value->length, err));
        else
            PF_TRY(st_append_null(rows->builders[i], err));
    }
    return SLUICE_OK;
}

static void free_rows(void *data)
{
    traversal_rows *rows = data;
    for (uint32_t i = 0; i < PATH_COLUMNS; i++)
        st_column_builder_free(rows->builders[i]);
    free(rows);
}

static bool is_stopped(void *context)
{
    return ((sql_session *)context)->stopped;
}

static sluice_status set_field(const op_field *field, const pf_buffer *texts, op_value *value, sluice_error *err)
{
    for (size_t at = 0; at < texts->length; at += strlen((const char *)texts->data + at) + 1) {
        const char *text = (const char *)texts->data + at;
        PF_TRY(field->kind == OP_LIST ? op_append(value, text, err) : op_parse_value(field, text, value, err));
    }
    return SLUICE_OK;
}

static sluice_status traverse(void *info, const traversal *bound, sluice_error *err)
{
    const op_call *outer = bound->session->call;
    traversal_rows *rows = calloc(1, sizeof *rows);
    if (!rows)
        return pf_fail_memory(err);
    rows->from = bound;
    duck.init_set_init_data(info, rows, free_rows);
    op_call call = {.op = bound->op,
                    .path = outer->path,
                    .graph = outer->graph,
                    .snapshot = outer->snapshot,
                    .detail = true,
                    .each = add_row,
                    .each_context = rows,
                    .context = bound->session,
                    .cancelled = is_stopped};
    for (uint32_t i = 0; i < bound->count; i++)
        PF_TRY(st_column_builder_new(&(st_column_spec){.type = columns[i].type, .nullable = true}, &rows->builders[i],
                                     err));
    sluice_status status = SLUICE_OK;
    for (uint32_t i = 0; bound->op->fields[i].name && status == SLUICE_OK; i++)
        status = set_field(&bound->op->fields[i], &bound->arguments[i], &call.values[i], err);
    if (status == SLUICE_OK)
        status = op_run(&call, err);
    op_request_free(&call);
    return status == SLUICE_NOT_FOUND && pf_error_is(err, PF_REASON_NO_PATH) ? SLUICE_OK : status;
}

static void begin_traversal(void *info)
{
    const traversal *bound = duck.init_get_bind_data(info);
    sluice_error error = {0};
    sql_lock(bound->session);
    sluice_status status = SQL_WITH_CALL(bound->session, traverse(info, bound, &error), &error);
    sql_unlock(bound->session);
    if (status != SLUICE_OK)
        duck.init_set_error(info, sql_note_failure(bound->session, &error));
}

static void next_chunk(void *info, void *chunk)
{
    traversal_rows *rows = duck.function_get_init_data(info);
    uint64_t left = st_builder_length(rows->builders[0]) - rows->next,
             count = left < duck.vector_size() ? left : duck.vector_size();
    for (uint32_t i = 0; i < rows->from->count; i++) {
        st_column all;
        sluice_error error;
        st_builder_view(rows->builders[i], &all);
        if (sql_write(duck.data_chunk_get_vector(chunk, i), &all, rows->next, count, &error) != SLUICE_OK)
            duck.function_set_error(info, sql_note_failure(rows->from->session, &error));
    }
    rows->next += count;
    duck.data_chunk_set_size(chunk, count);
}

static sluice_status add_function(sql_session *session, const op_def *op, void (*binder)(void *), sluice_error *err)
{
    void *function = duck.create_table_function();
    char name[OP_NAME_BYTES];
    for (const op_field *field = op->fields; field->name; field++)
        if (is_parameter(field))
            sql_add_parameter(function, field->traits & OP_OPERAND ? NULL : op_member_name(field, name));
    duck.table_function_set_bind(function, binder);
    duck.table_function_set_init(function, begin_traversal);
    duck.table_function_set_function(function, next_chunk);
    return sql_register(session, op->name, function, err);
}

sluice_status sql_add_traversals(sql_session *session, sluice_error *err)
{
    PF_TRY(add_function(session, &op_path_def, bind_path, err));
    return add_function(session, &op_neighbors_def, bind_neighbors, err);
}
