/*
 * The OpenAPI 3.1 document, generated from the route table and the fields of the operations.
 */
#include "host/api/api.h"
#include <ctype.h>
#include <stdio.h>
#include <string.h>

/* Constant parts are written with ' for ". */
static void put_constant(st_json *json, const char *name, const char *text)
{
    if (name)
        st_json_name(json, name);
    size_t start = json->buffer->length;
    st_json_raw(json, text, strlen(text));
    for (size_t i = start; i < json->buffer->length; i++)
        if (json->buffer->data[i] == '\'')
            json->buffer->data[i] = '"';
}

static const char components[] =
    "{'securitySchemes':{'token':{'type':'http','scheme':'bearer'}},"
    "'responses':{'Error':{'description':'The error, and what verify or merge found',"
    "'content':{'application/json':{'schema':{'$ref':'#/components/schemas/Error'}}}}},"
    "'schemas':{'Error':{'type':'object','required':['error'],'properties':{'result':{'type':'object'},"
    "'error':{'type':'object','required':['code','message','committed','acknowledged','retryable','action'],"
    "'properties':{'code':{'type':'string'},'message':{'type':'string'},'text':{'type':['string','null']},"
    "'hint':{'type':['string','null']},'committed':{'type':['boolean','null']},"
    "'acknowledged':{'type':['boolean','null']},'operation_id':{'type':['string','null']},"
    "'commit_id':{'type':['string','null']},'phase':{'type':['string','null']},'retryable':{'type':'boolean'},"
    "'action':{'type':'string'},'details':{'type':['object','null']}}}}}}}";

static const char new_graph[] =
    "{'required':true,'content':{'application/json':{'schema':{'type':'object','required':['schema'],"
    "'description':'The schema, and any member of graphs[] in the configuration but path and name',"
    "'properties':{'schema':{'type':'object'},'quota':{'type':['string','integer']},"
    "'tokens':{'type':'array','items':{'type':'object','required':['name','role','sha256'],"
    "'properties':{'name':{'type':'string'},'role':{'enum':['read','write','admin']},"
    "'expires':{'type':'string','format':'date-time'},"
    "'branches':{'type':'array','items':{'type':'string'}},'write_branches':{'type':'array','items':{'type':'string'}},"
    "'sha256':{'type':'string','pattern':'^[0-9a-f]{64}$'}}}}}}}}}";

static const char settings_patch[] =
    "{'required':true,'content':{'application/merge-patch+json':{'schema':{'type':'object',"
    "'description':'Members of graphs[] in the configuration but path and name; null restores a default'}}}}";

static void put_schema(st_json *json, const op_field *field)
{
    static const char *const schemas[] = {[OP_FLAG] = "{'type':'boolean'}",
                                          [OP_TEXT] = "{'type':'string'}",
                                          [OP_NUMBER] = "{'type':'integer','format':'int64','minimum':0}",
                                          [OP_SIZE] = "{'type':'string','pattern':'^[0-9]+([KMGT](iB)?)?$'}",
                                          [OP_ID] = "{'type':'string','format':'uuid'}",
                                          [OP_BYTE] = "{'type':'string','maxLength':3}",
                                          [OP_LIST] = "{'type':'array','items':{'type':'string'}}"};
    if (field->kind != OP_CHOICE) {
        bool positive = field->kind == OP_NUMBER && field->traits & OP_POSITIVE;
        put_constant(json, "schema",
                     positive                     ? "{'type':'integer','format':'int64','minimum':1}"
                     : field->traits & OP_DERIVED ? "{'type':'string','minLength':1}"
                                                  : schemas[field->kind]);
        return;
    }
    op_put_object(json, "schema");
    op_put_text(json, "type", "string");
    op_put_array(json, "enum");
    for (const char *choice = field->value; *choice; choice += *choice == '|') {
        st_json_bytes_text(json, choice, strcspn(choice, "|"));
        choice += strcspn(choice, "|");
    }
    st_json_array_end(json);
    st_json_object_end(json);
}

static void put_parameters(st_json *json, const api_route *route)
{
    char name[OP_NAME_BYTES];
    op_put_array(json, "parameters");
    if (api_route_path(route, name)[0] != '/')
        put_constant(json, NULL,
                     "{'name':'graph_name','in':'path','required':true,'schema':{'type':'string','minLength':1}}");
    if (route->body == API_BODY_INPUTS)
        put_constant(json, NULL,
                     "{'name':'type','in':'query','description':'the type of the rows, unless the body is multipart',"
                     "'schema':{'type':'string'}}");
    if (op_field_index(route->op, "op-id") >= 0)
        put_constant(json, NULL,
                     "{'name':'Idempotency-Key','in':'header','description':'the operation id: a UUID or any text',"
                     "'schema':{'type':'string','minLength':1,'maxLength':255}}");
    for (const op_field *field = route->op->fields; field->name; field++) {
        if (!api_is_parameter(field))
            continue;
        st_json_object(json);
        op_put_text(json, "name", op_member_name(field, name));
        op_put_text(json, "in", "query");
        op_put_text(json, "description", field->help);
        op_put_bool(json, "required", field->traits & OP_REQUIRED);
        put_schema(json, field);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static void put_body(st_json *json, const api_route *route)
{
    static const char bytes[] = "{'schema':{'type':'string','format':'binary'}}";
    if (route->management && route->management->settings)
        put_constant(json, "requestBody", strcmp(route->verb, "PUT") == 0 ? new_graph : settings_patch);
    if (route->body == API_BODY_REQUEST)
        return;
    op_put_object(json, "requestBody");
    op_put_bool(json, "required", true);
    op_put_object(json, "content");
    if (route->body == API_BODY_INPUTS) {
        for (const api_format *format = api_formats; format->name; format++)
            if (format->loads && strcmp(format->type, API_JSON) != 0)
                put_constant(json, format->type, bytes);
        put_constant(json, "multipart/form-data",
                     "{'schema':{'type':'object','description':'Each part is named by its type. _plan is a plan, "
                     "and _file an input of import or of a plan that has no type',"
                     "'additionalProperties':{'type':'string','format':'binary'}}}");
    } else if (strcmp(route->op->name, "schema") == 0) {
        put_constant(json, API_JSON, "{'schema':{'type':'object'}}");
    } else {
        put_constant(json, API_JSON_LINES, bytes);
        put_constant(json, "text/plain", "{'schema':{'type':'string'}}");
    }
    st_json_object_end(json);
    st_json_object_end(json);
}

static void put_responses(st_json *json, const api_route *route)
{
    static const char error[] = "{'$ref':'#/components/responses/Error'}";
    const op_field *field = api_format_field(route->op);
    op_put_object(json, "responses");
    op_put_object(json, strcmp(route->verb, "PUT") == 0 ? "201" : "200");
    op_put_text(json, "description", "The result, as the command prints it with --json");
    op_put_object(json, "content");
    if (route->one_document)
        put_constant(json, API_JSON, "{'schema':{'type':'object'}}");
    else if (!field)
        put_constant(json, api_default_type(route), "{}");
    for (const api_format *format = api_formats; field && format->name; format++)
        if (api_offers(field, format) && strcmp(format->type, API_JSON) != 0)
            put_constant(json, format->type, "{}");
    st_json_object_end(json);
    st_json_object_end(json);
    put_constant(json, "4XX", error);
    put_constant(json, "5XX", error);
    st_json_object_end(json);
}

static void put_route(st_json *json, const api_route *route)
{
    char verb[8] = "", name[OP_NAME_BYTES];
    for (size_t i = 0; route->verb[i]; i++)
        verb[i] = (char)tolower(route->verb[i]);
    op_put_object(json, verb);
    op_put_text(json, "operationId", op_name(route->op, name));
    op_put_text(json, "x-role", host_role_names[route->role]);
    put_parameters(json, route);
    put_body(json, route);
    put_responses(json, route);
    st_json_object_end(json);
}

sluice_status api_put_openapi(pf_buffer *out, sluice_error *err)
{
    char path[64 + OP_NAME_BYTES] = "", open[sizeof path] = "", name[OP_NAME_BYTES];
    api_route route;
    st_json json;
    st_json_begin(&json, out);
    st_json_object(&json);
    op_put_text(&json, "openapi", "3.1.0");
    put_constant(&json, "info",
                 "{'title':'Sluice','version':'1','description':'x-role is the lowest role that a route admits. A GET "
                 "may also be a POST with its parameters as a JSON object.'}");
    put_constant(&json, "security", "[{'token':[]}]");
    op_put_object(&json, "paths");
    for (uint32_t i = 0; api_route_at(i, &route); i++) { /* routes with one path follow each other */
        const char *own = api_route_path(&route, name);
        (void)snprintf(path, sizeof path, "%s%s%s", *own == '/' ? "" : API_GRAPHS "{graph_name}",
                       *own && *own != '/' ? "/" : "", own);
        if (strcmp(path, open) != 0) {
            if (i > 0)
                st_json_object_end(&json);
            op_put_object(&json, path);
            memcpy(open, path, sizeof open);
        }
        put_route(&json, &route);
    }
    st_json_object_end(&json);
    st_json_object_end(&json);
    put_constant(&json, "components", components);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}
