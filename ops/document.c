#include "ops/document.h"
#include "ops/advice.h"
#include "ops/unchecked.h"
#include "platform/reason.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

void op_put_text(st_json *json, const char *name, const char *text)
{
    st_json_name(json, name);
    if (text)
        st_json_lossy_text(json, text, strlen(text));
    else
        st_json_null(json);
}

void op_put_buffer(st_json *json, const char *name, const pf_buffer *text)
{
    st_json_name(json, name);
    st_json_lossy_text(json, text->data ? (const char *)text->data : "", text->length);
}

void op_put_json(st_json *json, const char *name, const char *value)
{
    value = value ? value : "null";
    st_json_name(json, name);
    st_json_raw(json, value, strlen(value));
}

void op_put_number(st_json *json, const char *name, uint64_t number)
{
    st_json_name(json, name);
    st_json_unsigned(json, number);
}

void op_put_double(st_json *json, const char *name, double number)
{
    st_json_name(json, name);
    st_json_double(json, number);
}

void op_put_bool(st_json *json, const char *name, bool value)
{
    st_json_name(json, name);
    st_json_bool(json, value);
}

void op_put_id(st_json *json, const char *name, const pf_id *id)
{
    st_json_name(json, name);
    if (pf_id_is_nil(id))
        st_json_null(json);
    else
        st_json_id(json, id);
}

void op_put_object(st_json *json, const char *name)
{
    st_json_name(json, name);
    st_json_object(json);
}

void op_put_array(st_json *json, const char *name)
{
    st_json_name(json, name);
    st_json_array(json);
}

void op_put_node(st_json *json, const st_node *node)
{
    st_json_raw(json, "", 0); /* the comma, if one is due */
    if (json->status == SLUICE_OK)
        json->status = st_node_write(node, ST_JSON_DEPTH, json->buffer, NULL);
}

sluice_status op_with_document(const void *text, size_t length,
                               sluice_status (*each)(void *context, const st_node *document, sluice_error *err),
                               void *context, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    PF_TRY(st_tree_parse(text, length, UINT32_MAX, &tree, &problem, &line, err));
    sluice_status status = each(context, st_tree_root(tree), err);
    st_tree_free(tree);
    return status;
}

const st_node *op_member(const st_node *object, const char *name)
{
    return object && object->kind == ST_NODE_OBJECT ? st_node_member(object, name) : NULL;
}

const st_node *op_member_first(const st_node *object, const char *name)
{
    const st_node *node = op_member(object, name);
    return node ? node->first : NULL;
}

const char *op_member_text(const st_node *object, const char *name)
{
    const st_node *node = op_member(object, name);
    return node && (node->kind == ST_NODE_STRING || node->kind == ST_NODE_NUMBER) ? node->text : NULL;
}

uint64_t op_member_number(const st_node *object, const char *name)
{
    const char *text = op_member_text(object, name);
    return text ? strtoull(text, NULL, 10) : 0;
}

bool op_member_bool(const st_node *object, const char *name)
{
    const st_node *node = op_member(object, name);
    return node && node->kind == ST_NODE_BOOL && node->boolean;
}

/* ---- errors ---- */

void op_put_error(st_json *json, const sluice_error *error)
{
    op_put_advised_error(json, error, false);
}

static void put_error(st_json *json, const sluice_error *error, bool idempotent, bool is_unknown)
{
    const op_advice advice = op_advise(error, idempotent);
    op_put_text(json, "code", sluice_status_name(error->code));
    op_put_text(json, "message", error->message);
    st_json_named_text(json, "text", error->text);
    st_json_named_text(json, "hint", error->hint);
    st_json_named_truth(json, "committed", is_unknown ? SLUICE_UNKNOWN : error->committed);
    st_json_named_truth(json, "acknowledged", is_unknown ? SLUICE_UNKNOWN : error->acknowledged);
    if (is_unknown)
        op_put_bool(json, "attempt_committed", false);
    st_json_named_text(json, "operation_id", error->operation_id);
    st_json_named_text(json, "commit_id", error->commit_id);
    op_put_text(json, "phase", error->phase == SLUICE_PHASE_NONE ? NULL : sluice_phase_name(error->phase));
    op_put_bool(json, "retryable", advice.retryable);
    op_put_text(json, "action", sluice_action_name(advice.action));
    op_put_json(json, "details", error->details[0] ? error->details : NULL);
    op_put_text(json, "reason", pf_reason_name(pf_reason_of(error)));
}

void op_put_advised_error(st_json *json, const sluice_error *error, bool idempotent)
{
    put_error(json, error, idempotent, false);
}

void op_put_callers_error(st_json *json, const sluice_error *error, bool idempotent)
{
    put_error(json, error, idempotent, op_is_unchecked(error));
}

static const char *text_of(const st_node *object, const char *name)
{
    const st_node *node = object ? st_node_member(object, name) : NULL;
    return node && node->kind == ST_NODE_STRING ? node->text : "";
}

static sluice_truth truth_of(const st_node *object, const char *name)
{
    const st_node *node = st_node_member(object, name);
    return node && node->kind == ST_NODE_BOOL ? (node->boolean ? SLUICE_TRUE : SLUICE_FALSE) : SLUICE_UNKNOWN;
}

static sluice_status code_named(const char *name)
{
    static const sluice_status codes[] = {
#define CODE(code, exit, retryable, action) SLUICE_##code,
        SLUICE_CODES(CODE)
#undef CODE
    };
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        if (strcmp(sluice_status_name(codes[i]), name) == 0)
            return codes[i];
    }
    return SLUICE_INTERNAL;
}

static void read_details(const st_node *details, sluice_error *error)
{
    pf_buffer text = {0};
    if (details && details->kind == ST_NODE_OBJECT && st_node_write(details, ST_JSON_DEPTH, &text, NULL) == SLUICE_OK &&
        text.length < PF_DETAILS_BYTES)
        pf_details(error, "%.*s", (int)text.length, (const char *)text.data);
    pf_buffer_free(&text);
}

sluice_status op_read_error(const st_node *object, sluice_error *ret_error)
{
    sluice_status code = code_named(text_of(object, "code"));
    if (!ret_error)
        return code;
    (void)pf_fail_private(ret_error, code, text_of(object, "message"), "%s", text_of(object, "text"));
    pf_hint(ret_error, "%s", text_of(object, "hint"));
    ret_error->committed = truth_of(object, "committed");
    ret_error->acknowledged = truth_of(object, "acknowledged");
    if (truth_of(object, "attempt_committed") == SLUICE_FALSE) /* see ops/unchecked.h */
        ret_error->committed = ret_error->acknowledged = SLUICE_FALSE;
    (void)snprintf(ret_error->operation_id, sizeof ret_error->operation_id, "%s", text_of(object, "operation_id"));
    (void)snprintf(ret_error->commit_id, sizeof ret_error->commit_id, "%s", text_of(object, "commit_id"));
    for (sluice_phase phase = SLUICE_PHASE_NONE; phase <= SLUICE_PHASE_RECOVER; phase++)
        if (strcmp(sluice_phase_name(phase), text_of(object, "phase")) == 0)
            ret_error->phase = phase;
    read_details(op_member(object, "details"), ret_error);
    pf_set_reason(ret_error, pf_reason_named(text_of(object, "reason")));
    return code;
}
