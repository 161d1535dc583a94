/* See host/request/statement.h. */
#include "host/request/statement.h"
#include "host/request/files.h"
#include "ops/cypher/statement.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/utf8_boundary.h"
#include "store/format/tokens.h"

#define PARAM_LIST_MAX ((size_t)4 << 20) /* its conversion builds a tree, which is far larger than its text */

bool host_is_statement(const op_def *op)
{
    return op->fields == op_query_def.fields;
}

bool host_has_query(const op_def *op)
{
    return host_is_statement(op) || op == &op_sql_def;
}

const char *host_effect_of(const op_def *op)
{
    PF_ASSERT(host_is_statement(op));
    if (op == &op_query_def)
        return "read";
    if (op == &op_query_write_def)
        return "rows";
    return "schema";
}

sluice_status host_refuse_statement_size(uint64_t limit, sluice_error *err)
{
    pf_fail(err, SLUICE_RESOURCE_LIMIT, "a statement or a transaction has at most %llu bytes, including parameters",
            (unsigned long long)limit);
    pf_hint(err, "send the rows in several transactions, or ask the host's operator to raise \"max_statement\"");
    return SLUICE_RESOURCE_LIMIT;
}

sluice_status host_check_statement_size(const st_node *params, size_t length, uint64_t limit, sluice_error *err)
{
    uint64_t total = length;
    for (const st_node *part = op_member_first(params, "bundle"); part; part = part->next)
        if (__builtin_add_overflow(total, op_member_number(part, "bytes"), &total) || total > limit)
            return host_refuse_statement_size(limit, err);
    return SLUICE_OK;
}

sluice_status host_statement_add(host_statement_inputs *inputs, const char *name, const void *bytes, size_t length,
                                 sluice_error *err)
{
    if (!inputs->file)
        PF_TRY(pf_scratch_open(&inputs->file, err));
    if (inputs->count == 0 || strcmp(inputs->parts[inputs->count - 1].name, name) != 0) {
        PF_ALWAYS(inputs->count < sizeof inputs->parts / sizeof *inputs->parts);
        inputs->parts[inputs->count++] = (pf_input_part){name, pf_scratch_bytes(inputs->file), 0};
    }
    inputs->parts[inputs->count - 1].size += length;
    return pf_scratch_append(inputs->file, bytes, length, err);
}

/* The excerpt never parses, because a host that does not know the input would run it. */
sluice_status host_statement_move_text(host_statement_inputs *inputs, const char **text, sluice_error *err)
{
    const size_t length = strlen(*text);
    if (length <= HOST_FIELD_MAX)
        return SLUICE_OK;
    const int kept = (int)pf_utf8_character_start(*text, HOST_EXCERPT_MAX);
    PF_TRY(host_statement_add(inputs, OP_TEXT_INPUT, *text, length, err));
    PF_TRY(pf_buffer_append_format(&inputs->excerpt, err, "%.*s\n(...%c", kept, *text, '\0'));
    *text = (const char *)inputs->excerpt.data;
    return SLUICE_OK;
}

sluice_status host_statement_move_member(host_statement_inputs *inputs, const char *name, pf_buffer *json,
                                         const char *member, sluice_error *err)
{
    static const char null[] = {'n', 'u', 'l', 'l'};
    char *text = (char *)json->data;
    size_t start = 0, end = 0;
    st_tokens tokens;
    st_token key, value;
    st_tokens_begin(&tokens, text, json->length);
    bool valid = st_tokens_next(&tokens, &key) && key.kind == ST_TOKEN_OBJECT;
    while (valid && st_tokens_next(&tokens, &key) && key.kind == ST_TOKEN_NAME) {
        valid = st_tokens_next(&tokens, &value);
        const size_t bracket = (size_t)(tokens.at - text) - 1;
        valid = valid && st_tokens_skip(&tokens, &value);
        if (valid && (value.kind == ST_TOKEN_OBJECT || value.kind == ST_TOKEN_ARRAY) && st_token_is(&key, member))
            start = bracket, end = (size_t)(tokens.at - text);
    }
    if (end - start < sizeof null) /* the parser of the remainder reports any fault */
        return SLUICE_OK;
    PF_TRY(host_statement_add(inputs, name, text + start, end - start, err));
    memcpy(text + start, null, sizeof null);
    memmove(text + start + sizeof null, text + end, json->length - end);
    json->length -= end - start - sizeof null;
    return SLUICE_OK;
}

static sluice_status move_parameters(host_statement_inputs *inputs, op_call *call, sluice_error *err)
{
    const op_value *list = op_arg(call, "param");
    const char *json = op_text(call, "params");
    pf_buffer storage = {0};
    size_t listed = 0;
    for (uint64_t i = 0; i < list->number; i++)
        listed += strlen(list->items[i]) + 1;
    if (listed > PARAM_LIST_MAX) {
        pf_fail(err, SLUICE_RESOURCE_LIMIT, "--param takes at most %zu bytes in all", PARAM_LIST_MAX);
        pf_hint(err, "pass them as one object in --params");
        return SLUICE_RESOURCE_LIMIT;
    }
    if (inputs->count > 0 && (json || list->given))
        return pf_fail(err, SLUICE_USAGE, "the parameters are given twice");
    if (listed + (json ? strlen(json) : 0) <= HOST_FIELD_MAX)
        return SLUICE_OK;
    sluice_status status = op_query_parameters(call, &storage, &json, err);
    if (status == SLUICE_OK)
        status = host_statement_add(inputs, OP_PARAMETERS_INPUT, json, strlen(json), err);
    op_set(call, "param")->given = false;
    op_set(call, "params")->given = false;
    pf_buffer_free(&storage);
    return status;
}

sluice_status host_statement_move_fields(host_statement_inputs *inputs, op_call *call, sluice_error *err)
{
    if (!host_is_statement(call->op))
        return host_statement_move_text(inputs, &op_set(call, "query")->text, err);
    const char *record = op_text(call, "transaction");
    PF_TRY(move_parameters(inputs, call, err));
    PF_TRY(host_statement_move_text(inputs, &op_set(call, "query")->text, err));
    if (!record || strlen(record) <= HOST_FIELD_MAX)
        return SLUICE_OK;
    PF_TRY(pf_buffer_append_text(&inputs->record, record, err));
    PF_TRY(host_statement_move_member(inputs, OP_STATEMENTS_INPUT, &inputs->record, "statements", err));
    PF_TRY(pf_buffer_append(&inputs->record, "", 1, err));
    op_set_text(call, "transaction", (const char *)inputs->record.data);
    return SLUICE_OK;
}

void host_statement_put_inputs(st_json *json, const host_statement_inputs *inputs)
{
    if (!inputs->file)
        return;
    op_put_json(json, "inputs", "[\"" HOST_BUNDLE "\"]");
    host_bundle_put(json, inputs->parts, inputs->count);
}

void host_statement_inputs_free(host_statement_inputs *inputs)
{
    pf_scratch_close(inputs->file);
    pf_buffer_free(&inputs->excerpt);
    pf_buffer_free(&inputs->record);
    *inputs = (host_statement_inputs){0};
}
