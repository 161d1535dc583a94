/*
 * The route table: every hosted operation, and the requests to the host itself.
 */
#include "host/api/api.h"
#include "host/request/copy.h"
#include "ops/operation.h"
#include "ops/remote/origin.h"
#include "ops/table.h"
#include <string.h>
#include <strings.h>

static const op_def all_jobs = {.name = "list_jobs", .fields = op_no_fields};

static const api_route of_host[] = {
    {&all_jobs, "list", "GET", HOST_OPERATOR, API_BODY_REQUEST, true, NULL},
    {&host_copy_def, "submit", "GET", HOST_READER, API_BODY_REQUEST, false, NULL},
    {&op_send_commits_def, "submit", "GET", HOST_READER, API_BODY_REQUEST, false, NULL},
    {&op_send_files_def, "submit", "GET", HOST_READER, API_BODY_REQUEST, false, NULL},
    {&op_accept_push_def, "submit", "POST", HOST_WRITER, API_BODY_INPUTS, true, NULL},
    {&op_jobs_def, "list", "GET", HOST_READER, API_BODY_REQUEST, true, NULL},
    {&op_cancel_def, "cancel", "POST", HOST_READER, API_BODY_REQUEST, true, NULL},
};

static bool has_one_document(const op_def *op)
{
    static const op_def *const reads[] = {&op_count_def,       &op_infer_def,    &op_show_def,
                                          &op_status_def,      &op_verify_def,   &op_schema_show_def,
                                          &op_schema_plan_def, &op_snapshot_def, &op_splits_def};
    for (size_t i = 0; i < sizeof reads / sizeof(const op_def *); i++)
        if (op == reads[i])
            return true;
    return op->traits & OP_WRITES && op != &op_recover_def;
}

static api_body_kind body_of(const op_def *op)
{
    if (op_field_index(op, "inputs") >= 0)
        return API_BODY_INPUTS;
    return op_takes_content(op) ? API_BODY_CONTENT : API_BODY_REQUEST;
}

/* An operation that cannot do without a path has no route. */
static bool has_route(const op_def *op)
{
    for (const op_field *field = op->fields; field->name; field++)
        if (field->traits & OP_REQUIRED && !api_is_parameter(field))
            return false;
    return !(op->traits & OP_LOCAL) && op != &op_operations_def;
}

/* Filled by the first call, which describes the routes before the gateway has threads. */
bool api_route_at(uint32_t position, api_route *ret_route)
{
#define ONE(name) +1 /* NOLINT(bugprone-macro-parentheses) */
    static api_route routes[HOST_MANAGEMENTS + sizeof of_host / sizeof *of_host OP_EACH_OPERATION(ONE)];
#undef ONE
    static uint32_t count;
    if (count == 0) {
        for (const op_def *const *op = op_all; *op; op++) {
            bool posts = (*op)->traits & OP_WRITES || body_of(*op) != API_BODY_REQUEST;
            if (has_route(*op))
                routes[count++] = (api_route){
                    *op, "submit", posts ? "POST" : "GET", host_role_of(*op), body_of(*op), has_one_document(*op),
                    NULL};
        }
        memcpy(routes + count, of_host, sizeof of_host);
        count += sizeof of_host / sizeof *of_host;
        for (const host_management *each = host_managements; each < host_managements + HOST_MANAGEMENTS; each++)
            if (each->verb)
                routes[count++] =
                    (api_route){&each->op, each->op.name, each->verb, HOST_OPERATOR, API_BODY_REQUEST, true, each};
    }
    if (position < count)
        *ret_route = routes[position];
    return position < count;
}

const char *api_route_path(const api_route *route, char name[OP_NAME_BYTES])
{
    return route->management ? route->management->path : route->op == &all_jobs ? "/v1/jobs" : op_name(route->op, name);
}

bool api_takes_rows(const op_def *op)
{
    return op == &op_load_def || op == &op_parts_stage_def;
}

bool api_is_parameter(const op_field *field)
{
    return !(field->traits & (OP_INPUT | OP_OUTPUT)) && field->kind != OP_CONTENT;
}

const char *api_default_type(const api_route *route)
{
    if (route->op == &host_copy_def || route->op == &op_send_commits_def || route->op == &op_send_files_def)
        return API_BYTES;
    return route->one_document ? API_JSON : API_JSON_LINES;
}

bool api_returns_list(const api_route *route)
{
    return strcmp(api_default_type(route), API_JSON_LINES) == 0;
}

/* ---- formats ---- */

const api_format api_formats[] = {
    {"jsonl", API_JSON_LINES, true},
    {"jsonl", "application/jsonl", true},
    {"jsonl", API_JSON, true},
    {"csv", "text/csv", true},
    {"tsv", "text/tab-separated-values", true},
    {"arrow", "application/vnd.apache.arrow.stream", true},
    {"feather", "application/vnd.apache.arrow.file", true},
    {"parquet", "application/vnd.apache.parquet", true},
    {"table", "text/plain", false},
    {"dot", "text/vnd.graphviz", false},
    {0},
};

const op_field *api_format_field(const op_def *op)
{
    int index = op_field_index(op, "format");
    return index >= 0 && op->fields[index].kind == OP_CHOICE ? &op->fields[index] : NULL;
}

bool api_offers(const op_field *field, const api_format *format)
{
    return op_parse_value(field, format->name, &(op_value){0}, NULL) == SLUICE_OK;
}

bool api_type_is(const char *header, const char *type)
{
    size_t length = strlen(type);
    return header && strncasecmp(header, type, length) == 0 && strchr(";, \t", header[length]);
}
