/*
 * The parameters of a statement: from NAME=VALUE and NAME:TYPE=VALUE to one object of tagged JSON (query/value/convert.h).
 */
#include "ops/cypher/statement.h"
#include "query/value/convert.h"
#include "query/value/parameters.h"
#include "store/value/point.h"
#include <stdio.h>

#define NODES_MAX (UINT32_C(1) << 24)

/* Through a type of the schema language. */
static sluice_status put_typed(st_type type, const char *text, pf_buffer *value, sluice_error *err)
{
    pf_arena arena = {0};
    qy_context cx = {.arena = &arena, .err = err};
    st_datum_room room = {0};
    st_datum datum = {0};
    qy_value converted;
    sluice_status status;
    PF_GOTO(status, done, st_datum_parse(type, (st_text_style){0}, text, strlen(text), &room, &datum, err));
    PF_GOTO(status, done, qy_from_datum(&cx, type, datum, &converted));
    status = qy_to_json(&cx, converted, QY_JSON_TAGGED, value);
done:
    qy_context_free(&cx);
    pf_arena_free(&arena);
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status put_string(const char *tag, const char *text, pf_buffer *value, sluice_error *err)
{
    st_json json;
    if (tag)
        PF_TRY(pf_buffer_append_format(value, err, "{\"$%s\":", tag));
    st_json_begin(&json, value);
    st_json_text(&json, text);
    PF_TRY(st_json_end(&json, false, err));
    return pf_buffer_append_text(value, tag ? "}" : "", err);
}

static sluice_status put_point(const char *text, pf_buffer *value, sluice_error *err)
{
    st_point point;
    bool is_tagged = false;
    PF_TRY(qy_json_contains_point(text, &is_tagged, err));
    if (is_tagged)
        return pf_buffer_append_text(value, text, err);
    const char *problem = st_point_parse_any(text, strlen(text), (st_point_fields){0}, &point);
    return problem ? pf_fail(err, SLUICE_CONSTRAINT_TYPE, "%s", problem) : st_point_write_tagged(&point, value, err);
}

/* `type_name` NULL: JSON if it is, otherwise a string. */
static sluice_status put_value(const char *type_name, const char *text, pf_buffer *value, sluice_error *err)
{
    static const char *const tags[] = {"datetime", "localdatetime", "time", "localtime", "duration"};
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    st_type type;
    if (!type_name) {
        sluice_status status = st_tree_parse(text, strlen(text), NODES_MAX, &tree, &problem, &line, NULL);
        st_tree_free(tree);
        if (status == SLUICE_RESOURCE_LIMIT)
            return pf_fail(err, status, "it has too many items or levels");
        return status == SLUICE_OK ? pf_buffer_append_text(value, text, err) : put_string(NULL, text, value, err);
    }
    for (size_t i = 0; i < sizeof tags / sizeof *tags; i++)
        if (strcmp(type_name, tags[i]) == 0)
            return put_string(tags[i], text, value, err);
    if (strcmp(type_name, "point") == 0)
        return put_point(text, value, err);
    if (!st_type_parse(type_name, &type))
        return pf_fail_private(err, SLUICE_USAGE, "unknown type", "unknown type \"%s\"", type_name);
    return put_typed(type, text, value, err);
}

static sluice_status put_parameter(const char *parameter, pf_buffer *object, sluice_error *err)
{
    const char *equals = strchr(parameter, '=');
    char head[320];
    sluice_error cause = {0};
    if (!equals || equals - parameter >= (ptrdiff_t)sizeof head || !st_utf8_is_valid(parameter, strlen(parameter)))
        return pf_fail(err, SLUICE_USAGE, "--param needs NAME=VALUE, in UTF-8");
    (void)snprintf(head, sizeof head, "%.*s", (int)(equals - parameter), parameter);
    const char *colon = strchr(head, ':'), *type_name = colon ? colon + 1 : NULL;
    const int name_length = (int)strcspn(head, ":");
    if (colon && strcmp(colon, QY_POINT_SUFFIX) != 0) /* that type stays in the member's name */
        head[name_length] = '\0';
    PF_TRY(put_string(NULL, head, object, err));
    PF_TRY(pf_buffer_append_text(object, ":", err));
    sluice_status status = put_value(type_name, equals + 1, object, &cause);
    if (status == SLUICE_OK)
        return SLUICE_OK;
    return pf_fail_private(err, status == SLUICE_RESOURCE_LIMIT ? status : SLUICE_USAGE, "invalid parameter",
                           "parameter $%.*s: %s", name_length, head, cause.text);
}

sluice_status op_query_parameters(const op_call *call, pf_buffer *storage, const char **ret_json, sluice_error *err)
{
    const op_value *list = op_arg(call, "param");
    *ret_json = op_text(call, "params");
    if (call->hosted && pf_input_is_given(OP_PARAMETERS_INPUT)) {
        PF_TRY(pf_input_read_all(OP_PARAMETERS_INPUT, OP_QUERY_INPUT_MAX, storage, err));
        PF_TRY(pf_buffer_append(storage, "", 1, err));
        *ret_json = (const char *)storage->data;
    }
    if (!list->given)
        return SLUICE_OK;
    if (*ret_json)
        return pf_fail(err, SLUICE_USAGE, "--param and --params cannot be combined");
    for (uint64_t i = 0; i < list->number; i++) {
        PF_TRY(pf_buffer_append_text(storage, i == 0 ? "{" : ",", err));
        PF_TRY(put_parameter(list->items[i], storage, err));
    }
    PF_TRY(pf_buffer_append(storage, "}", 2, err));
    *ret_json = (const char *)storage->data;
    return SLUICE_OK;
}

/* put_value would take JSON that the parser refuses for a string. */
static sluice_status check_parsable(const char *name, const char *json, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    const sluice_status status = st_tree_parse(json, strlen(json), NODES_MAX, &tree, &problem, &(uint64_t){0}, NULL);
    st_tree_free(tree);
    if (status == SLUICE_OK || status == SLUICE_RESOURCE_LIMIT) /* put_value reports that */
        return SLUICE_OK;
    return pf_fail_private(err, SLUICE_USAGE, "invalid parameter", "parameter $%s: %s", name, problem);
}

/* Under its plain name, a point would be a map in a graph that has none yet. */
sluice_status op_query_format_parameter(const char *name, const char *json, pf_buffer *item, sluice_error *err)
{
    bool has_point = false;
    PF_TRY(check_parsable(name, json, err));
    PF_TRY(qy_json_contains_point(json, &has_point, err));
    return pf_buffer_append_format(item, err, "%s%s=%s%c", name, has_point ? QY_POINT_SUFFIX : "", json, '\0');
}
