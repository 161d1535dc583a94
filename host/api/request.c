/*
 * The path, query and headers of a request. Texts are borrowed from libmicrohttpd, which keeps them until it has ended.
 */
#include "host/api/api.h"
#include "ops/cypher/statement.h"
#include "ops/names.h"
#include "ops/table.h"
#include "store/format/utf8.h"
#include "store/schema/nearest.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define KEY_MAX 255u

/* ---- the path ---- */

static sluice_status refuse_path(api_request *request)
{
    api_refuse(request, MHD_HTTP_NOT_FOUND, SLUICE_NOT_FOUND, "there is no such route");
    pf_hint(&request->error, "routes are " API_GRAPHS "NAME/OPERATION; GET " API_OPENAPI " lists them");
    return SLUICE_NOT_FOUND;
}

sluice_status api_find_route(api_request *request, const char *verb, const char *path)
{
    char own[OP_NAME_BYTES];
    api_route route;
    const char *name = path;
    request->graph[0] = '/'; /* the whole host; no graph has this name */
    if (strncmp(path, API_GRAPHS, strlen(API_GRAPHS)) == 0) {
        const char *graph = path + strlen(API_GRAPHS);
        size_t length = strcspn(graph, "/");
        name = graph + length + (graph[length] == '/');
        if (length == 0 || length >= API_NAME_BYTES || !st_utf8_is_valid(graph, length) || *name == '/')
            return refuse_path(request);
        memcpy(request->graph, graph, length);
    } else if (*path != '/') {
        return refuse_path(request);
    }
    for (uint32_t i = 0; api_route_at(i, &route); i++) {
        if (strcmp(name, api_route_path(&route, own)) != 0)
            continue;
        bool reads = strcmp(route.verb, "GET") == 0;
        if (strcmp(verb, route.verb) == 0 || (reads && strcmp(verb, "POST") == 0)) {
            request->route = route;
            request->call.op = route.op;
            request->posted = strcmp(verb, "POST") == 0;
            return SLUICE_OK;
        }
        request->allow = !*name ? "GET, POST, PUT, PATCH, DELETE" : reads ? "GET, POST" : "POST";
    }
    if (!request->allow)
        return refuse_path(request);
    return api_refuse(request, MHD_HTTP_METHOD_NOT_ALLOWED, SLUICE_USAGE, "this route takes %s", request->allow);
}

sluice_status api_read_token(api_request *request)
{
    static const char scheme[] = "Bearer ";
    const char *header = api_header(request, "Authorization");
    if (!header || strncasecmp(header, scheme, strlen(scheme)) != 0)
        return host_fail_unauthenticated("the request has no bearer token", &request->error);
    const char *secret = header + strlen(scheme);
    secret += strspn(secret, " ");
    if (!*secret) /* even if the digest of nothing is configured, as after hashing an unset variable */
        return host_fail_unauthenticated("the request has no bearer token", &request->error);
    pf_sha256 digest = pf_sha256_of(secret, strlen(secret));
    pf_sha256_text(&digest, request->token);
    return SLUICE_OK;
}

/* ---- fields ---- */

/* A field is named as in JSON or as a flag, and a list also in the singular. */
static bool is_named(const op_field *field, const char *name)
{
    const char *own = field->name;
    for (; *own && (*own == *name || (*own == '-' && *name == '_')); own++)
        name++;
    return !*name && (!*own || (field->kind == OP_LIST && strcmp(own, "s") == 0));
}

/* A response with events can carry an output file, whose name is then only a label. */
static bool is_returned(const api_request *request, const op_field *field)
{
    return field->traits & OP_OUTPUT && api_type_is(api_header(request, "Accept"), OP_EVENTS_TYPE);
}

static sluice_status find_field(api_request *request, const char *name, uint32_t *ret_index)
{
    const op_field *fields = request->route.op->fields;
    char names[OP_FIELDS_MAX][OP_NAME_BYTES];
    st_nearest nearest;
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; fields[i].name; i++) {
        *ret_index = i;
        if (is_named(&fields[i], name) && (api_is_parameter(&fields[i]) || is_returned(request, &fields[i])))
            return SLUICE_OK;
        if (is_named(&fields[i], name))
            return pf_fail(&request->error, SLUICE_USAGE,
                           "--%s is not available over HTTP: a request names no files, and sends its data as the body",
                           fields[i].name);
        if (api_is_parameter(&fields[i]))
            st_nearest_offer(&nearest, op_member_name(&fields[i], names[i]));
    }
    pf_fail_private(&request->error, SLUICE_USAGE, "unknown parameter", "unknown parameter \"%s\"", name);
    if (nearest.best)
        pf_hint(&request->error, "did you mean \"%s\"?", nearest.best);
    return SLUICE_USAGE;
}

/* For a text field that is a list: names between commas, or else a JSON array of strings. */
static sluice_status add_item(op_value *value, bool is_name, const char *item, sluice_error *err)
{
    pf_buffer text = {0};
    st_json json;
    sluice_status status;
    if (value->given)
        PF_GOTO(status, done, pf_buffer_append(&text, value->text, strlen(value->text) - !is_name, err));
    PF_GOTO(status, done, pf_buffer_append_text(&text, value->given ? "," : is_name ? "" : "[", err));
    if (!is_name) {
        st_json_begin(&json, &text);
        st_json_text(&json, item);
        PF_GOTO(status, done, st_json_end(&json, false, err));
    }
    PF_GOTO(status, done, pf_buffer_append_text(&text, is_name ? item : "]", err));
    status = op_own_text(value, text.data, text.length, err);
done:
    pf_buffer_free(&text);
    return status;
}

static sluice_status read_flag(api_request *request, const char *name, const char *text, bool *ret_flag)
{
    *ret_flag = !*text || strcasecmp(text, "true") == 0 || strcmp(text, "1") == 0;
    if (*ret_flag || strcasecmp(text, "false") == 0 || strcmp(text, "0") == 0)
        return SLUICE_OK;
    return pf_fail(&request->error, SLUICE_USAGE, "\"%s\" must be true or false", name);
}

/* The parameter `type` names the rows of the body. With an = outside backticks, it is the option that states a column's type. */
static bool names_rows(const char *text)
{
    const char *quote = strrchr(text, '`');
    return !strchr(quote ? quote : text, '=');
}

static sluice_status read_parameter(api_request *request, const char *name, const char *text)
{
    uint32_t index = 0;
    if (request->route.body == API_BODY_INPUTS && strcmp(name, "type") == 0 && names_rows(text)) {
        if (request->type)
            return pf_fail(&request->error, SLUICE_USAGE, "several types need a multipart/form-data body");
        request->type = text;
        return SLUICE_OK;
    }
    if (strcmp(name, "document") == 0)
        return read_flag(request, name, text, &request->document.wanted);
    PF_TRY(find_field(request, name, &index));
    const op_field *field = &request->route.op->fields[index];
    op_value *value = &request->call.values[index];
    if (field->kind == OP_LIST)
        return op_append(value, text, &request->error);
    /* `keys` of a search is either one JSON array, or a key each time. */
    const bool is_key = strcmp(field->name, "keys") == 0 && text[0] != '[' && (!value->given || value->items);
    if (is_key || op_takes_names(field))
        return add_item(value, !is_key, text, &request->error);
    if (value->given)
        return pf_fail(&request->error, SLUICE_USAGE, "\"%s\" is given twice", name);
    if (field->kind != OP_FLAG)
        return op_parse_value(field, text, value, &request->error);
    return read_flag(request, name, text, &value->given);
}

static bool is_text(const char *text, size_t length)
{
    return strlen(text) == length && st_utf8_is_valid(text, length);
}

static enum MHD_Result take_parameter(void *context, enum MHD_ValueKind kind, const char *name, size_t name_length,
                                      const char *text, size_t length)
{
    api_request *request = context;
    (void)kind;
    text = text ? text : "";
    if (!is_text(name, name_length) || !is_text(text, length))
        pf_fail(&request->error, SLUICE_USAGE, "a parameter is not UTF-8 text");
    else if (name_length + length > 0)
        (void)read_parameter(request, name, text);
    return request->error.code == SLUICE_OK ? MHD_YES : MHD_NO;
}

sluice_status api_read_query(api_request *request)
{
    (void)mhd.get_connection_values_n(request->http, MHD_GET_ARGUMENT_KIND, take_parameter, request);
    return request->error.code;
}

sluice_status api_read_fields(api_request *request, const st_node *object)
{
    for (const st_node *member = object->first; member; member = member->next) {
        uint32_t index = 0;
        if (strcmp(member->name, "document") == 0)
            return pf_fail(&request->error, SLUICE_USAGE, "\"document\" belongs in the URL: ?document=true");
        PF_TRY(find_field(request, member->name, &index));
        if (request->call.values[index].given)
            return pf_fail(&request->error, SLUICE_USAGE, "\"%s\" is in both the query and the body", member->name);
    }
    return op_request_decode(&request->call, object, &request->error);
}

/* ---- headers ---- */

static sluice_status read_idempotency_key(api_request *request)
{
    const char *header = api_header(request, "Idempotency-Key");
    char key[KEY_MAX + 1];
    if (!header || op_field_index(request->call.op, "op-id") < 0)
        return SLUICE_OK;
    size_t length = strlen(header);
    bool quoted = length >= 2 && header[0] == '"' && header[length - 1] == '"';
    length -= quoted ? 2 : 0;
    if (length == 0 || length > KEY_MAX)
        return pf_fail(&request->error, SLUICE_USAGE, "an Idempotency-Key has 1 to %u bytes", KEY_MAX);
    (void)snprintf(key, sizeof key, "%.*s", (int)length, header + quoted);
    pf_id id = op_id_of_text(key);
    if (op_given(&request->call, "op-id") && !pf_id_equal(&op_arg(&request->call, "op-id")->id, &id))
        return pf_fail(&request->error, SLUICE_USAGE, "Idempotency-Key and --op-id differ");
    op_set(&request->call, "op-id")->id = id;
    return SLUICE_OK;
}

/* The weight of a type in Accept. The most specific item counts, and wins a tie. */
static double weight_of(const char *accept, const char *type)
{
    char family[32];
    double weight = 0;
    int best = 0;
    (void)snprintf(family, sizeof family, "%.*s/*", (int)strcspn(type, "/"), type);
    for (const char *item = accept; *(item += strspn(item, ", \t")); item += strcspn(item, ",")) {
        int match = api_type_is(item, type) ? 3 : api_type_is(item, family) ? 2 : api_type_is(item, "*/*");
        if (match <= best)
            continue;
        const char *given = strcasestr(item, "q=");
        given = given && given < item + strcspn(item, ",") ? given : NULL;
        weight = (given ? strtod(given + 2, NULL) : 1) * (1 + match * 1e-6);
        best = match;
    }
    return weight;
}

static sluice_status choose_format(api_request *request, const op_field *field, const char *accept)
{
    op_value *value = &request->call.values[field - request->call.op->fields];
    const api_format *chosen = NULL;
    double best = 0;
    for (const api_format *format = api_formats; format->name; format++) {
        double weight = value->given ? strcmp(format->name, value->text) == 0 : weight_of(accept, format->type);
        if (weight > best && api_offers(field, format)) {
            best = weight;
            chosen = format;
        }
    }
    if (!chosen && value->given) {
        request->media = API_BYTES;
        return SLUICE_OK;
    }
    if (!chosen) {
        api_refuse(request, MHD_HTTP_NOT_ACCEPTABLE, SLUICE_USAGE, "Accept names none of the formats %s", field->value);
        pf_hint(&request->error, "send Accept: " API_JSON_LINES ", or the parameter format");
        return SLUICE_USAGE;
    }
    request->media = strcmp(chosen->type, API_JSON) == 0 ? API_JSON_LINES : chosen->type;
    return op_parse_value(field, chosen->name, value, &request->error);
}

/*
 * The manual promises JSON Lines for wildcards, and for all lists that are not rows. So Accept chooses a document only for
 * rows, and only if it rules out JSON Lines.
 */
static bool accepts_only_json(const op_field *format, const char *accept)
{
    bool has_rows = format && api_offers(format, &(api_format){.name = "arrow"});
    return has_rows && weight_of(accept, API_JSON) > 0 && weight_of(accept, API_JSON_LINES) <= 0 &&
           weight_of(accept, "application/jsonl") <= 0;
}

/* Once the format is chosen. Any format but JSON Lines overrides the wish for a document. */
static sluice_status choose_document(api_request *request, const op_field *format, const char *accept, bool follows)
{
    api_document *document = &request->document;
    const char *name = format ? op_text(&request->call, "format") : "jsonl";
    if (document->wanted && follows) {
        pf_fail(&request->error, SLUICE_USAGE, "a feed that is followed never ends, so it cannot be one document");
        pf_hint(&request->error, "read it as JSON Lines, or poll with the document's \"cursor\" as \"since\"");
        return SLUICE_USAGE;
    }
    document->typed = strcmp(name, "typed") == 0;
    document->reports = document->wanted && (request->call.op == &op_load_def || request->call.op == &op_import_def ||
                                             request->call.op == &op_parts_commit_def);
    document->wanted |= !follows && accepts_only_json(format, accept);
    document->wanted &= api_returns_list(&request->route) && (document->typed || strcmp(name, "jsonl") == 0);
    if (document->wanted) {
        request->media = API_JSON;
        request->call.progress = true; /* for ops/summary.h */
    }
    return SLUICE_OK;
}

sluice_status api_negotiate(api_request *request)
{
    const char *accept = api_header(request, "Accept");
    const op_field *format = api_format_field(request->call.op);
    char name[OP_NAME_BYTES];
    for (uint32_t i = 0; request->call.op->fields[i].name; i++) {
        const op_field *field = &request->call.op->fields[i];
        if (field->traits & OP_REQUIRED && !request->call.values[i].given)
            return pf_fail(&request->error, SLUICE_USAGE, "the parameter \"%s\" is missing: %s",
                           op_member_name(field, name), field->help);
    }
    op_query_route(&request->call);
    if (host_is_statement(request->call.op) && request->call.op->traits & OP_WRITES && !request->posted) {
        request->allow = "POST";
        return api_refuse(request, MHD_HTTP_METHOD_NOT_ALLOWED, SLUICE_USAGE, "a statement that writes needs POST");
    }
    PF_TRY(read_idempotency_key(request));
    request->framed = api_type_is(accept, OP_EVENTS_TYPE);
    if (request->framed) {
        request->media = OP_EVENTS_TYPE;
        request->document.wanted = false;
        request->call.detail = strstr(accept, "detail=true") != NULL;
        request->call.progress = strstr(accept, "progress=true") != NULL;
        return SLUICE_OK;
    }
    bool follows = request->call.op == &op_changes_def && op_given(&request->call, "follow");
    if (follows && !op_given(&request->call, "heartbeat"))
        op_set_number(&request->call, "heartbeat", api_heartbeat_seconds(request));
    request->media = api_default_type(&request->route);
    accept = request->document.wanted ? API_JSON : accept && *accept ? accept : "*/*";
    if (format)
        PF_TRY(choose_format(request, format, accept));
    return choose_document(request, format, accept, follows);
}
