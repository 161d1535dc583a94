/*
 * An operator's routes (host/manage/manage.h) as calls to the supervisor. A new token's secret is made here, and only
 * its digest goes on.
 */
#include "host/api/api.h"
#include <string.h>

static sluice_status put_settings(api_request *request, const st_node *body, st_json *json)
{
    bool creates = strcmp(request->route.verb, "PUT") == 0;
    const st_node *schema = creates ? op_member(body, "schema") : NULL;
    const st_node *open = creates ? op_member(body, "open") : NULL;
    if (open && open->kind != ST_NODE_BOOL)
        return pf_fail(&request->error, SLUICE_USAGE, "\"open\" must be true or false");
    const st_node *shared_types = creates ? op_member(body, "shared_types") : NULL;
    if (shared_types && shared_types->kind != ST_NODE_BOOL)
        return pf_fail(&request->error, SLUICE_USAGE, "\"shared_types\" must be true or false");
    const bool shares = shared_types && shared_types->boolean, opens = shares || (open && open->boolean);
    if (!body || (creates && (schema ? schema->kind != ST_NODE_OBJECT : !opens)))
        return pf_fail(&request->error, SLUICE_USAGE, "the body must be a JSON object with %s",
                       creates ? "a \"schema\" object, or \"open\": true" : "the settings to change");
    if (op_member(body, "path") || op_member(body, "name"))
        return pf_fail(&request->error, SLUICE_USAGE, "the host chooses a graph's path, and the route gives its name");
    if (creates && op_given(&request->call, "op-id"))
        op_put_id(json, "operation_id", &op_arg(&request->call, "op-id")->id);
    if (creates)
        host_put_new_schema(json, schema, opens, shares);
    op_put_object(json, "settings");
    for (const st_node *member = body->first; member; member = member->next) {
        if (member == schema || member == open || member == shared_types)
            continue;
        if (strlen(member->name) != member->name_length)
            return pf_fail(&request->error, SLUICE_USAGE, "the name of a setting contains U+0000");
        st_json_name(json, member->name);
        op_put_node(json, member);
    }
    st_json_object_end(json);
    if (json->status == SLUICE_CONSTRAINT_TYPE)
        return pf_fail(&request->error, SLUICE_USAGE, "the body is nested too deeply");
    return SLUICE_OK;
}

sluice_status api_put_management(api_request *request, st_json *params)
{
    const st_node *body = request->tree ? st_tree_root(request->tree) : NULL;
    op_call *call = &request->call;
    if (request->route.management->settings)
        return put_settings(request, body, params);
    PF_TRY(host_check_lists(body, &request->error));
    if (op_field_index(call->op, "sha256") >= 0 && !op_given(call, "sha256")) {
        host_token_make(request->secret, request->digest);
        op_set_text(call, "sha256", request->digest);
    }
    st_json_name(params, "request");
    op_request_encode(call, params);
    return SLUICE_OK;
}

sluice_status api_take_management(api_request *request, const st_node *result, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, &request->held);
    host_put_managed(&json, result, request->graph, request->secret);
    return st_json_end(&json, true, err);
}
