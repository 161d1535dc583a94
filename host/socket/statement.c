/* See host/socket/statement.h. */
#include "host/socket/statement.h"
#include "ops/query/statement.h"
#include "platform/check.h"

bool host_is_statement(const op_def *op)
{
    return op->fields == op_query_def.fields;
}

void host_put_effect(st_json *json, const op_def *op)
{
    PF_ASSERT(host_is_statement(op));
    op_put_text(json, "effect", op == &op_query_def ? "read" : op == &op_query_write_def ? "rows" : "schema");
}
