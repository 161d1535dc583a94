/*
 * Finding operations by name, and the operation that lists them.
 */
#include "ops/table.h"
#include "ops/operation.h"
#include <stdio.h>
#include <string.h>

#define ROW(name) &op_##name##_def,
const op_def *const op_all[] = {OP_EACH_OPERATION(ROW) NULL};

const char *op_name(const op_def *op, char name[OP_NAME_BYTES])
{
    if (!op->verb)
        return op->name;
    (void)snprintf(name, OP_NAME_BYTES, "%s_%s", op->name, op->verb);
    return name;
}

/* A host finds the operation of every request by this, so most names are ruled out before they are formatted. */
static bool has_name(const op_def *op, const char *name)
{
    if (op->name[0] != name[0])
        return false;
    return strcmp(op_name(op, (char[OP_NAME_BYTES]){0}), name) == 0;
}

const op_def *op_find(const char *name)
{
    const op_def *const *op = op_all;
    while (*op && !has_name(*op, name))
        op++;
    return *op;
}

static sluice_status run_operations(op_call *call, sluice_error *err)
{
    static const char *const kinds[] = {[OP_FLAG] = "bool",     [OP_TEXT] = "string", [OP_NUMBER] = "integer",
                                        [OP_SIZE] = "size",     [OP_ID] = "uuid",     [OP_BYTE] = "character",
                                        [OP_CHOICE] = "choice", [OP_LIST] = "list",   [OP_CONTENT] = "string"};
    char name[OP_NAME_BYTES];
    for (const op_def *const *op = op_all; *op; op++) {
        st_json *json = op_begin(call);
        op_put_text(json, "operation", op_name(*op, name));
        op_put_bool(json, "writes", (*op)->traits & OP_WRITES);
        op_put_bool(json, "hosted", !((*op)->traits & OP_LOCAL));
        op_put_object(json, "fields");
        for (const op_field *field = (*op)->fields; field->name; field++) {
            op_put_object(json, op_member_name(field, name));
            op_put_text(json, "kind", kinds[field->traits & OP_ONE_OR_MORE ? OP_TEXT : field->kind]);
            op_put_text(json, "choices", field->kind == OP_CHOICE ? field->value : NULL);
            op_put_bool(json, "required", field->traits & OP_REQUIRED);
            op_put_text(json, "help", field->help);
            st_json_object_end(json);
        }
        st_json_object_end(json);
        PF_TRY(op_end(call, err));
    }
    return SLUICE_OK;
}

const op_field op_no_fields[] = {{0}};
const op_def op_operations_def = {
    .name = "operations", .traits = OP_NO_GRAPH, .fields = op_no_fields, .run = run_operations};
