/*
 * The OpenAPI 3.1 document, generated from the route table, the fields of the operations and their shapes.
 */
#include "host/api/api.h"
#include "host/api/shapes.h"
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

static const char bytes[] = "{'schema':{'type':'string','format':'binary'}}";

static const char new_graph[] =
    "{'required':true,'content':{'application/json':{'schema':{'type':'object',"
    "'description':'The schema, open or shared_types, and any member of graphs[] in the configuration but path and "
    "name',"
    "'properties':{'schema':{'type':'object'},'open':{'type':'boolean'},'shared_types':{'type':'boolean'},"
    "'quota':{'type':['string','integer','boolean']},"
    "'tokens':{'type':'array','items':{'type':'object','required':['name','role','sha256'],"
    "'properties':{'name':{'type':'string'},'role':{'enum':['read','write','admin']},"
    "'expires':{'type':'string','format':'date-time'},"
    "'branches':{'type':'array','items':{'type':'string'}},'write_branches':{'type':'array','items':{'type':'string'}},"
    "'sha256':{'type':'string','pattern':'^[0-9a-f]{64}$'}}}}}}}}}";

static const char settings_patch[] =
    "{'required':true,'content':{'application/merge-patch+json':{'schema':{'type':'object',"
    "'description':'Members of graphs[] in the configuration but path and name; null restores a default'}}}}";

/* In a body, a field that holds JSON is that value, not its text. */
static void put_schema(st_json *json, const char *name, const op_field *field, bool in_body)
{
    static const char *const schemas[] = {[OP_FLAG] = "'type':'boolean'",
                                          [OP_TEXT] = "'type':'string'",
                                          [OP_NUMBER] = "'type':'integer','format':'int64','minimum':0",
                                          [OP_SIZE] = "'type':'string','pattern':'^[0-9]+([KMGT](iB)?)?$'",
                                          [OP_ID] = "'type':'string','format':'uuid'",
                                          [OP_BYTE] = "'type':'string','maxLength':3",
                                          [OP_CHOICE] = "'type':'string'",
                                          [OP_LIST] = "'type':'array','items':{'type':'string'}"};
    const bool positive = field->kind == OP_NUMBER && field->traits & OP_POSITIVE;
    op_put_object(json, name);
    if (in_body)
        op_put_text(json, "description", field->help);
    if (!in_body || !(field->traits & OP_OBJECT))
        put_constant(json, NULL,
                     positive                     ? "'type':'integer','format':'int64','minimum':1"
                     : field->traits & OP_DERIVED ? "'type':'string','minLength':1"
                                                  : schemas[field->kind]);
    if (field->kind == OP_CHOICE) {
        op_put_array(json, "enum");
        for (const char *choice = field->value; *choice; choice += *choice == '|') {
            st_json_bytes_text(json, choice, strcspn(choice, "|"));
            choice += strcspn(choice, "|");
        }
        st_json_array_end(json);
    }
    st_json_object_end(json);
}

static void put_parameters(st_json *json, const api_route *route, bool in_body)
{
    char name[OP_NAME_BYTES];
    op_put_array(json, "parameters");
    if (api_route_path(route, name)[0] != '/')
        put_constant(json, NULL,
                     "{'name':'graph_name','in':'path','required':true,'schema':{'type':'string','minLength':1}}");
    if (route->body == API_BODY_INPUTS)
        put_constant(json, NULL,
                     "{'name':'type','in':'query','description':'the type of the rows, unless the body is multipart; "
                     "give it again as TYPE.COLUMN=KIND to state the type of a column',"
                     "'schema':{'type':'string'}}");
    if (op_field_index(route->op, "op-id") >= 0)
        put_constant(json, NULL,
                     "{'name':'Idempotency-Key','in':'header','description':'the operation id: a UUID or any text',"
                     "'schema':{'type':'string','minLength':1,'maxLength':255}}");
    if (route->op->run)
        put_constant(json, NULL,
                     "{'name':'" API_BOOKMARK "','in':'header','description':'the bookmarks of the writes that the "
                     "request must see, with commas between them','schema':{'type':'string'}}");
    /* Required, so that generated clients send it: most of them read only JSON, yet accept any type. */
    if (api_returns_list(route))
        put_constant(json, NULL,
                     "{'name':'document','in':'query','description':'true: one JSON document; false or absent: JSON "
                     "Lines','required':true,'schema':{'type':'boolean','default':true}}");
    for (const op_field *field = route->op->fields; field->name && !in_body; field++) {
        if (!api_is_parameter(field) || (route->body == API_BODY_INPUTS && strcmp(field->name, "type") == 0))
            continue;
        st_json_object(json);
        op_put_text(json, "name", op_member_name(field, name));
        op_put_text(json, "in", "query");
        op_put_text(json, "description", field->help);
        op_put_bool(json, "required", field->traits & OP_REQUIRED);
        /* The same, in a form that openapi-python-client skips: its code has a `quote` and `params` of its own. */
        if (strcmp(field->name, "quote") == 0)
            put_constant(json, "content", "{'text/plain':{'schema':{'type':'string','maxLength':3}}}");
        else if (strcmp(field->name, "params") == 0)
            put_constant(json, "content", "{'application/json':{'schema':{'type':'object'}}}");
        else
            put_schema(json, "schema", field, false);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

static void put_json_content(st_json *json, const char *shape)
{
    op_put_object(json, API_JSON);
    api_put_shape(json, "schema", shape);
    st_json_object_end(json);
}

static void put_fields_content(st_json *json, const op_def *op)
{
    char name[OP_NAME_BYTES];
    op_put_object(json, API_JSON);
    op_put_object(json, "schema");
    op_put_text(json, "type", "object");
    op_put_array(json, "required");
    for (const op_field *field = op->fields; field->name; field++)
        if (field->traits & OP_REQUIRED)
            st_json_text(json, op_member_name(field, name));
    st_json_array_end(json);
    op_put_object(json, "properties");
    for (const op_field *field = op->fields; field->name; field++)
        if (api_is_parameter(field))
            put_schema(json, op_member_name(field, name), field, true);
    st_json_object_end(json);
    st_json_object_end(json);
    st_json_object_end(json);
}

/* Only one of JSON and multipart has a schema: with both, the code of openapi-python-client fails at every call. */
static void put_inputs(st_json *json, const api_route *route)
{
    const bool takes_rows = api_takes_rows(route->op);
    if (takes_rows)
        put_json_content(json, "[Row]");
    else
        put_constant(json, API_JSON, "{}");
    for (const api_format *format = api_formats; format->name; format++)
        if (format->loads && strcmp(format->type, API_JSON) != 0)
            put_constant(json, format->type, bytes);
    put_constant(
        json, "multipart/form-data",
        takes_rows ? "{}" : "{'schema':{'type':'object','additionalProperties':{'type':'string','format':'binary'}}}");
}

static void put_body(st_json *json, const api_route *route, bool in_body)
{
    if (route->management && route->management->settings)
        put_constant(json, "requestBody", strcmp(route->verb, "PUT") == 0 ? new_graph : settings_patch);
    if (route->body == API_BODY_REQUEST && !in_body)
        return;
    op_put_object(json, "requestBody");
    op_put_bool(json, "required", op_field_index(route->op, "merge-rule") < 0);
    if (route->body == API_BODY_INPUTS)
        op_put_text(
            json, "description",
            "One input, or multipart/form-data in which each part is a file, named by its type. _plan is a plan, "
            "and _file an input of import or of a plan that has no type");
    op_put_object(json, "content");
    if (in_body) {
        put_fields_content(json, route->op);
    } else if (route->body == API_BODY_INPUTS) {
        put_inputs(json, route);
    } else if (strcmp(route->op->name, "schema") == 0) {
        put_json_content(json, "Schema");
    } else {
        put_json_content(json, "[Mutation]");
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
    const bool is_list = api_returns_list(route);
    char name[OP_NAME_BYTES];
    op_put_object(json, "responses");
    op_put_object(json, strcmp(route->verb, "PUT") == 0 ? "201" : "200");
    op_put_text(json, "description",
                is_list ? "The result. In JSON Lines, each line is an item of the document's rows" : "The result");
    if (route->op->run && (route->op->traits & OP_WRITES || host_is_statement(route->op)))
        put_constant(json, "headers",
                     "{'" API_BOOKMARK
                     "':{'description':'of a write, on a host with a backup','schema':{'type':'string'}}}");
    op_put_object(json, "content");
    if (route->one_document || is_list)
        put_json_content(json, api_result_shape(op_name(route->op, name)));
    if (!route->one_document && !field)
        put_constant(json, api_default_type(route), is_list ? "{}" : bytes);
    for (const api_format *format = api_formats; field && format->name; format++)
        if (api_offers(field, format) && strcmp(format->type, API_JSON) != 0)
            put_constant(json, format->type, "{}");
    st_json_object_end(json);
    st_json_object_end(json);
    put_constant(json, "4XX", error);
    put_constant(json, "5XX", error);
    st_json_object_end(json);
}

/* `in_body`: the POST that stands for a GET, with the parameters as its body. */
static void put_route(st_json *json, const api_route *route, bool in_body)
{
    const char *own = in_body ? "POST" : route->verb;
    char verb[8] = "", name[OP_NAME_BYTES], id[OP_NAME_BYTES + 8];
    for (size_t i = 0; own[i]; i++)
        verb[i] = (char)tolower(own[i]);
    (void)snprintf(id, sizeof id, "%s%s", op_name(route->op, name), in_body ? "_post" : "");
    op_put_object(json, verb);
    op_put_text(json, "operationId", id);
    op_put_text(json, "x-role", host_role_names[route->role]);
    put_parameters(json, route, in_body);
    put_body(json, route, in_body);
    put_responses(json, route);
    st_json_object_end(json);
}

static void put_components(st_json *json)
{
    op_put_object(json, "components");
    put_constant(json, "securitySchemes", "{'token':{'type':'http','scheme':'bearer'}}");
    put_constant(json, "responses",
                 "{'Error':{'description':'The error, and what verify or merge found',"
                 "'content':{'application/json':{'schema':{'$ref':'#/components/schemas/Error'}}}}}");
    op_put_object(json, "schemas");
    api_put_named_shapes(json);
    st_json_object_end(json);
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
        put_route(&json, &route, false);
        if (op_field_index(route.op, "param") >= 0 && strcmp(route.verb, "GET") == 0) /* values fit a URL badly */
            put_route(&json, &route, true);
    }
    st_json_object_end(&json);
    st_json_object_end(&json);
    put_components(&json);
    st_json_object_end(&json);
    return st_json_end(&json, true, err);
}
