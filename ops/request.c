/*
 * Requests: access to fields by name, and their JSON form.
 */
#include "ops/document.h"
#include "ops/names.h"
#include "ops/op.h"
#include "platform/check.h"
#include "platform/files/path.h"
#include "store/schema/nearest.h"
#include <stdlib.h>
#include <string.h>

int op_field_index(const op_def *op, const char *name)
{
    for (int i = 0; op->fields[i].name; i++)
        if (op->fields[i].name[0] == name[0] && strcmp(op->fields[i].name, name) == 0)
            return i;
    return -1;
}

bool op_takes_content(const op_def *op)
{
    int index = op_field_index(op, "text");
    return index >= 0 && op->fields[index].kind == OP_CONTENT;
}

const op_value *op_arg(const op_call *call, const char *name)
{
    int index = op_field_index(call->op, name);
    PF_ALWAYS(index >= 0 && index < OP_FIELDS_MAX);
    return &call->values[index];
}

op_value *op_set(op_call *call, const char *name)
{
    op_value *value = &call->values[op_arg(call, name) - call->values];
    value->given = true;
    return value;
}

void op_set_text(op_call *call, const char *name, const char *text)
{
    if (text)
        op_set(call, name)->text = text;
}

void op_set_number(op_call *call, const char *name, uint64_t number)
{
    if (number)
        op_set(call, name)->number = number;
}

void op_set_content(op_call *call, const char *text, size_t length)
{
    *op_set(call, "text") = (op_value){.given = true, .text = text ? text : "", .number = length};
}

sluice_status op_append(op_value *list, const char *item, sluice_error *err)
{
    if ((list->number & (list->number - 1)) == 0) { /* the capacity doubles at each power of two */
        const char **items = reallocarray(list->items, list->number * 2 + 1, sizeof *items);
        if (!items)
            return pf_fail_memory(err);
        list->items = items;
    }
    list->items[list->number++] = item;
    list->given = true;
    return SLUICE_OK;
}

void op_request_free(op_call *call)
{
    for (uint32_t i = 0; i < OP_FIELDS_MAX; i++)
        free(call->values[i].items);
}

/* ---- JSON ---- */

static bool is_scalar(const st_node *node)
{
    return node->kind == ST_NODE_STRING || node->kind == ST_NODE_NUMBER;
}

sluice_status op_own_text(op_value *value, const void *bytes, size_t length, sluice_error *err)
{
    char *text = strndup(length ? bytes : "", length);
    if (!text)
        return pf_fail_memory(err);
    free(value->items);
    *value = (op_value){.given = true, .text = text, .items = (void *)text};
    return SLUICE_OK;
}

static sluice_status decode_object(const st_node *node, op_value *value, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = st_node_write(node, ST_JSON_DEPTH, &text, err);
    if (status == SLUICE_OK)
        status = op_own_text(value, text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

static sluice_status decode_names(const st_node *node, op_value *value, sluice_error *err)
{
    pf_buffer text = {0};
    sluice_status status = SLUICE_OK;
    for (const st_node *item = node->first; item && status == SLUICE_OK; item = item->next)
        status = item->kind == ST_NODE_STRING
                     ? pf_buffer_append_format(&text, err, "%s%s", item == node->first ? "" : ",", item->text)
                     : pf_fail(err, SLUICE_USAGE, "\"%s\" must be a string or an array of strings", node->name);
    if (status == SLUICE_OK)
        status = op_own_text(value, text.data, text.length, err);
    pf_buffer_free(&text);
    return status;
}

static sluice_status decode_value(const op_field *field, const st_node *node, op_value *value, sluice_error *err)
{
    if (field->traits & OP_OBJECT && (node->kind == ST_NODE_OBJECT || node->kind == ST_NODE_ARRAY))
        return decode_object(node, value, err);
    if (node->kind == ST_NODE_ARRAY && op_takes_names(field))
        return decode_names(node, value, err);
    if (field->kind == OP_FLAG) {
        value->given = node->boolean;
        value->denied = !node->boolean;
        return node->kind == ST_NODE_BOOL ? SLUICE_OK
                                          : pf_fail(err, SLUICE_USAGE, "\"%s\" must be true or false", node->name);
    }
    if (field->traits & OP_ONE_OR_MORE && is_scalar(node))
        return op_append(value, node->text, err);
    if (field->kind == OP_LIST) {
        const st_node *item = node->first;
        for (; item && is_scalar(item); item = item->next)
            PF_TRY(op_append(value, item->text, err));
        return node->kind == ST_NODE_ARRAY && !item
                   ? SLUICE_OK
                   : pf_fail(err, SLUICE_USAGE, "\"%s\" must be an array of strings", node->name);
    }
    if (field->kind == OP_CONTENT && node->kind == ST_NODE_STRING)
        value->number = node->length;
    else if (field->kind == OP_CONTENT || !is_scalar(node))
        return pf_fail(err, SLUICE_USAGE, "\"%s\" must be %s", node->name,
                       field->kind == OP_NUMBER || field->kind == OP_SIZE ? "a number" : "a string");
    return op_parse_value(field, node->text, value, err);
}

static sluice_status decode_member(op_call *call, const st_node *member, sluice_error *err)
{
    char names[OP_FIELDS_MAX][OP_NAME_BYTES], operation[OP_NAME_BYTES];
    const op_field *fields = call->op->fields;
    st_nearest nearest;
    uint32_t count = 0;
    for (; fields[count].name; count++)
        if (strcmp(op_member_name(&fields[count], names[count]), member->name) == 0)
            return member->kind == ST_NODE_NULL ? SLUICE_OK
                                                : decode_value(&fields[count], member, &call->values[count], err);
    st_nearest_begin(&nearest, member->name);
    for (uint32_t i = 0; i < count; i++)
        st_nearest_offer(&nearest, names[i]);
    pf_fail_private(err, SLUICE_USAGE, "unknown request field", "%s has no field \"%s\"", op_name(call->op, operation),
                    member->name);
    if (nearest.best)
        pf_hint(err, "did you mean \"%s\"?", nearest.best);
    return SLUICE_USAGE;
}

sluice_status op_request_decode(op_call *call, const st_node *request, sluice_error *err)
{
    if (request && request->kind != ST_NODE_OBJECT)
        return pf_fail(err, SLUICE_USAGE, "a request must be a JSON object");
    for (const st_node *member = request ? request->first : NULL; member; member = member->next)
        PF_TRY(decode_member(call, member, err));
    return SLUICE_OK;
}

static void encode_value(st_json *json, const op_field *field, const op_value *value)
{
    const char *choice = field->value;
    const char byte = (char)value->number;
    switch (field->kind) {
    case OP_FLAG:
        st_json_bool(json, value->given);
        break;
    case OP_TEXT:
        st_json_text(json, value->text);
        break;
    case OP_CONTENT:
        st_json_bytes_text(json, value->text, value->number);
        break;
    case OP_NUMBER:
    case OP_SIZE:
        st_json_unsigned(json, value->number);
        break;
    case OP_ID:
        st_json_id(json, &value->id);
        break;
    case OP_BYTE:
        st_json_bytes_text(json, &byte, byte ? 1 : 0); /* an empty --quote turns quoting off */
        break;
    case OP_CHOICE:
        for (uint64_t i = 0; i < value->number; i++)
            choice += strcspn(choice, "|") + 1;
        st_json_bytes_text(json, choice, strcspn(choice, "|"));
        break;
    case OP_LIST:
        if (field->traits & OP_ONE_OR_MORE && value->number == 1) { /* stored digests of imports hash this form */
            st_json_text(json, value->items[0]);
            break;
        }
        st_json_array(json);
        for (uint64_t i = 0; i < value->number; i++)
            st_json_text(json, value->items[i]);
        st_json_array_end(json);
        break;
    }
}

void op_request_encode(const op_call *call, st_json *json)
{
    char name[OP_NAME_BYTES];
    st_json_object(json);
    for (uint32_t i = 0; call->op->fields[i].name; i++) {
        if (!call->values[i].given && !(call->values[i].denied && call->op->fields[i].traits & OP_DENIABLE))
            continue;
        st_json_name(json, op_member_name(&call->op->fields[i], name));
        encode_value(json, &call->op->fields[i], &call->values[i]);
    }
    st_json_object_end(json);
}

/* ---- files ---- */

bool op_takes_untyped(const op_call *call)
{
    return op_field_index(call->op, "plan-out") >= 0 ||
           (op_field_index(call->op, "plan") >= 0 && op_given(call, "plan"));
}

bool op_is_untyped(const char *input)
{
    const char *equals = strchr(input, '=');
    return !equals || pf_path_name_before(input, equals) != input;
}

sluice_status op_each_input(const op_call *call, op_path_fn *each, void *context, sluice_error *err)
{
    bool has_content = op_takes_content(call->op) && op_given(call, "text");
    for (uint32_t i = 0; call->op->fields[i].name; i++) {
        const op_field *field = &call->op->fields[i];
        const op_value *value = &call->values[i];
        if (!(field->traits & OP_INPUT) || !value->given || (has_content && strcmp(field->name, "file") == 0))
            continue;
        if (field->kind != OP_LIST)
            PF_TRY(each(context, value->text, err));
        for (uint64_t k = 0; field->kind == OP_LIST && k < value->number; k++) {
            const char *equals = strchr(value->items[k], '=');
            if (op_takes_untyped(call) && op_is_untyped(value->items[k]))
                PF_TRY(each(context, value->items[k], err));
            else if (equals && equals[1]) /* the operation refuses anything else */
                PF_TRY(each(context, equals + 1, err));
        }
    }
    return SLUICE_OK;
}

const char *op_output_path(const op_call *call)
{
    for (uint32_t i = 0; call->op->fields[i].name; i++) {
        const op_value *value = &call->values[i];
        if (call->op->fields[i].traits & OP_OUTPUT && value->given) /* "--plan-out -" makes the plan the result */
            return strcmp(call->op->fields[i].name, "plan-out") == 0 && strcmp(value->text, "-") == 0 ? NULL
                                                                                                      : value->text;
    }
    return NULL;
}
