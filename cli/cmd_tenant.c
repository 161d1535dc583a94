/*
 * tenant: an operator's methods (host/manage/manage.h), over the control socket or the HTTP API.
 */
#include "cli/error.h"
#include "cli/hosted.h"
#include "cli/render.h"
#include "host/access/access.h"
#include "host/manage/manage.h"
#include "ops/remote/remote.h"
#include "platform/files/decode.h"
#include "platform/net/http_client.h"
#include "platform/percent.h"
#include "platform/reason.h"
#include <string.h>

#define SCHEMA_MAX (UINT32_C(512) << 10)
#define REPLY_MAX  (UINT32_C(64) << 20)

/* From TENANT_FIELDS on, each is the field of that name of some methods. */
enum {
    TENANT_SOCKET,
    TENANT_URL,
    TENANT_SCHEMA,
    TENANT_OPEN,
    TENANT_SHARED_TYPES,
    TENANT_SETTINGS,
    TENANT_FIELDS,
    TENANT_OPTIONS = TENANT_FIELDS + 7
};
static const op_field tenant_options[TENANT_OPTIONS] = {
    {"socket", 0, OP_TEXT, "PATH", "the host's socket (default: SLUICE_SOCKET)", 0},
    {"url", 0, OP_TEXT, "URL",
     "instead of a socket: https://HOST:PORT of the host's API, with an operator's SLUICE_TOKEN", 0},
    {"schema", 0, OP_TEXT, "FILE", "create: the graph's schema (default: no types)", 0},
    {"open", 0, OP_FLAG, NULL, "create: let statements add labels and properties", 0},
    {"shared-types", 0, OP_FLAG, NULL, "create: like --open, but new labels share one table", 0},
    {"settings", 0, OP_TEXT, "JSON", "create, set: an object of settings; null restores a default", 0},
    {"keep", 0, OP_TEXT, "DURATION", "remove: how long it can be restored (default: the host's keep_removed)", 0},
    {"entry", 0, OP_ID, "ID", "restore, purge: which of several removed graphs of this name", 0},
    {"role", 0, OP_CHOICE, "read|write|admin", "grant: what the token may do (default: read)", 0},
    {"expires", 0, OP_TEXT, "TIME", "grant, expire: a time, or a duration from now such as 30d", 0},
    {"branches", 0, OP_LIST, "PATTERN", "grant: the token reads and writes only these branches (repeatable)", 0},
    {"write-branches", 0, OP_LIST, "PATTERN", "grant: the token writes only these branches (repeatable)", 0},
    {"sha256", 0, OP_TEXT, "HEX", "grant: accept the existing secret that has this digest, and make no new one", 0},
};

typedef enum tenant_stage { TENANT_UNSENT, TENANT_SENT, TENANT_REFUSED, TENANT_DONE } tenant_stage;

typedef struct tenant_call {
    cli_run *run;
    tenant_stage stage; /* of the request; in the last two, the host has answered it */
    const host_management *method;
    const char *graph; /* "": none */
    op_call call;      /* only its fields, whose lists are the run's */
    st_tree *schema, *settings;
    char secret[HOST_SECRET_BYTES], digest[PF_SHA256_TEXT];
    pf_buffer request, url, reply;
} tenant_call;

/* ---- the request ---- */

static sluice_status refuse(const cli_run *run, const char *problem, const char *option, sluice_error *err)
{
    pf_fail(err, SLUICE_USAGE, "tenant: %s%s", problem, option);
    pf_hint(err, "usage: sluice tenant %s", run->command->operands);
    return SLUICE_USAGE;
}

static sluice_status parse_object(const char *option, const char *text, size_t length, st_tree **ret_tree,
                                  sluice_error *err)
{
    const char *problem = NULL;
    uint64_t line = 0;
    sluice_status status = st_tree_parse(text, length, HOST_NODES_MAX, ret_tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX)
        return pf_fail(err, status, "--%s is not JSON: line %llu: %s", option, (unsigned long long)line, problem);
    PF_TRY(status);
    if (st_tree_root(*ret_tree)->kind != ST_NODE_OBJECT)
        return pf_fail(err, SLUICE_USAGE, "--%s must be a JSON object", option);
    return SLUICE_OK;
}

static sluice_status read_schema(tenant_call *own, sluice_error *err)
{
    const char *file = cli_text_or(own->run, TENANT_SCHEMA, NULL);
    pf_buffer *text = &own->run->text;
    PF_TRY(file ? pf_input_read_text(file, SCHEMA_MAX, text, err) : pf_buffer_append_text(text, "{\"nodes\":{}}", err));
    return parse_object("schema", text->data ? (const char *)text->data : "", text->length, &own->schema, err);
}

static void put_schema(const tenant_call *own, st_json *json)
{
    host_put_new_schema(json, st_tree_root(own->schema), cli_option_value(own->run, TENANT_OPEN)->given,
                        cli_option_value(own->run, TENANT_SHARED_TYPES)->given);
}

static sluice_status bind_options(tenant_call *own, sluice_error *err)
{
    const cli_run *run = own->run;
    bool creates = strcmp(own->method->verb, "PUT") == 0;
    const char *settings = cli_text_or(run, TENANT_SETTINGS, creates ? "{}" : NULL);
    for (uint32_t i = TENANT_SCHEMA; i < TENANT_OPTIONS; i++) {
        int index = op_field_index(own->call.op, tenant_options[i].name);
        bool takes = i <= TENANT_SHARED_TYPES ? creates : i == TENANT_SETTINGS ? own->method->settings : index >= 0;
        if (!takes && cli_option_value(run, i)->given)
            return refuse(run, "this subcommand takes no --", tenant_options[i].name, err);
        if (index >= 0)
            own->call.values[index] = *cli_option_value(run, i);
    }
    if (own->method->settings && !settings)
        return refuse(run, "set needs --", "settings", err);
    if (settings)
        PF_TRY(parse_object("settings", settings, strlen(settings), &own->settings, err));
    return creates ? read_schema(own, err) : SLUICE_OK;
}

static sluice_status bind_call(tenant_call *own, sluice_error *err)
{
    const cli_arguments *arguments = &own->run->arguments;
    for (const host_management *each = host_managements; each < host_managements + HOST_MANAGEMENTS; each++)
        if (each->command && strcmp(each->command, arguments->operands[0]) == 0)
            own->method = each;
    if (!own->method)
        return refuse(own->run, "unknown subcommand", "", err);
    own->call.op = &own->method->op;
    bool named = op_field_index(own->call.op, "name") >= 0;
    uint32_t count = 1u + (own->method->path[0] != '/') + named;
    if (arguments->operand_count != count)
        return refuse(own->run, arguments->operand_count < count ? "missing arguments" : "too many arguments", "", err);
    for (uint32_t i = 1; i < count; i++)
        if (!st_utf8_is_valid(arguments->operands[i], strlen(arguments->operands[i])) || !*arguments->operands[i] ||
            strchr(arguments->operands[i], '/'))
            return refuse(own->run, "a name is UTF-8 text without a slash; a host's address is --", "url", err);
    own->graph = count > 1 ? arguments->operands[1] : "";
    if (named)
        op_set_text(&own->call, "name", arguments->operands[2]);
    PF_TRY(bind_options(own, err));
    if (op_field_index(own->call.op, "sha256") >= 0 && !op_given(&own->call, "sha256")) {
        host_token_make(own->secret, own->digest);
        op_set_text(&own->call, "sha256", own->digest);
    }
    return SLUICE_OK;
}

static sluice_status put_params(tenant_call *own, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, &own->request);
    st_json_object(&json);
    op_put_text(&json, "graph", own->graph);
    if (own->schema)
        put_schema(own, &json);
    st_json_name(&json, own->settings ? "settings" : "request");
    if (own->settings)
        op_put_node(&json, st_tree_root(own->settings));
    else
        op_request_encode(&own->call, &json);
    st_json_object_end(&json);
    PF_TRY(st_json_end(&json, false, err));
    return pf_buffer_append(&own->request, "", 1, err);
}

/* ---- the result ---- */

static const cli_column graph_columns[] = {{"graph", "{graph}", 0, 0},
                                           {"state", "{state}", 0, 0},
                                           {"disk", "{disk_bytes?{disk_bytes:size}}", CLI_RIGHT, 0},
                                           {"quota", "{quota_bytes?{quota_bytes:size}}", CLI_RIGHT, 0},
                                           {"running", "{running}", CLI_RIGHT, 3},
                                           {"done", "{done}", CLI_RIGHT, 2},
                                           {"failed", "{failed}", CLI_RIGHT, 2},
                                           {"commits", "{commits}", CLI_RIGHT, 1},
                                           {0}};
static const cli_column removed_columns[] = {
    {"removed", "{graph}", 0, 0}, {"restorable until", "{restorable_until}", 0, 0}, {"entry", "{entry}", 0, 0}, {0}};
static const cli_column token_columns[] = {{"token", "{name}", 0, 0},
                                           {"id", "{id}", 0, 0},
                                           {"role", "{role}", 0, 0},
                                           {"expires", "{expires}", 0, 0},
                                           {"branches", "{branches*{.}| }", 0, 0},
                                           {"write branches", "{write_branches*{.}| }", 0, 0},
                                           {0}};

static sluice_status render(void *context, const st_node *result, sluice_error *err)
{
    static const struct {
        const char *member;
        const cli_column *columns;
    } tables[] = {{"graphs", graph_columns}, {"removed", removed_columns}, {"tokens", token_columns}};
    static const char text[] =
        "{token?token: {token}\n}{id?id: {id}\n{expires?expires: {expires}\n}}"
        "{state?{graph}: {state}{disk_bytes?, {disk_bytes:size} on disk}\n{settings?settings: {settings:json}\n}}"
        "{effective?in force: {effective:json}\n}"
        "{retention_missing?warning: it is growing, and no \"retention\" expires its history\n}";
    const tenant_call *own = context;
    PF_TRY(cli_render(own->run, text, result, err));
    if (op_member(result, "graph") && !op_member(result, "state")) { /* "created", "removed", "purged" */
        PF_TRY(cli_print(own->run, err, "%sd ", own->method->command));
        PF_TRY(cli_render(own->run, "{graph}{restorable_until?; it can be restored until {restorable_until}}\n", result,
                          err));
    }
    for (size_t i = 0; i < sizeof tables / sizeof *tables; i++)
        if (op_member_first(result, tables[i].member) || (i == 0 && op_member(result, "graphs")))
            PF_TRY(cli_render_table(own->run, tables[i].columns, op_member_first(result, tables[i].member), err));
    return SLUICE_OK;
}

static sluice_status print_result(tenant_call *own, const st_node *result, sluice_error *err)
{
    cli_json document;
    own->stage = TENANT_DONE;
    cli_json_begin(&document);
    host_put_managed(&document.json, result, own->graph, own->secret);
    if (own->run->arguments.json)
        return cli_json_end(own->run, &document, err);
    sluice_status status = st_json_end(&document.json, false, err);
    if (status == SLUICE_OK)
        status = op_with_document(document.buffer.data, document.buffer.length, render, own, err);
    pf_buffer_free(&document.buffer);
    return status;
}

/* ---- the control socket ---- */

static sluice_status take_message(tenant_call *own, const st_node *message, sluice_error *err)
{
    if (op_member(message, "result"))
        return print_result(own, op_member(message, "result"), err);
    if (!op_member(message, "error"))
        return pf_fail(err, SLUICE_IO, "the supervisor's reply is invalid");
    own->stage = TENANT_REFUSED;
    return co_call_error(op_member(message, "error"), err);
}

static sluice_status ask_socket(tenant_call *own, sluice_error *err)
{
    co_call *call = NULL;
    st_tree *tree = NULL;
    sluice_status status;
    PF_TRY(cli_connect(own->run, cli_text_or(own->run, TENANT_SOCKET, NULL), NULL, &call, err));
    PF_GOTO(status, done, co_call_send(call, own->call.op->name, (const char *)own->request.data, NULL, 0, err));
    own->stage = TENANT_SENT;
    while (!tree) {
        PF_GOTO(status, done, co_call_receive(call, err));
        PF_GOTO(status, done, co_call_next(call, &tree, err));
    }
    status = take_message(own, st_tree_root(tree), err);
done:
    st_tree_free(tree);
    co_call_close(call);
    return status;
}

/* ---- the HTTP API ---- */

/* --keep is in the query, because a proxy may drop the body of a DELETE. */
static sluice_status put_url(tenant_call *own, const char *host, sluice_error *err)
{
    const char *path = own->method->path, *keep = cli_option_named(own->run, "keep")->text;
    size_t length = strlen(host);
    if (!op_is_url(host) || strpbrk(host, "?#") || strstr(host, "/v1/graphs"))
        return pf_fail(err, SLUICE_USAGE, "--url must be the host's address, such as https://HOST:PORT");
    PF_TRY(pf_buffer_append(&own->url, host, length - (host[length - 1] == '/'), err));
    PF_TRY(pf_buffer_append_text(&own->url, *path == '/' ? "" : "/v1/graphs/", err));
    PF_TRY(pf_percent_append(&own->url, own->graph, "", err));
    PF_TRY(pf_buffer_append_format(&own->url, err, "%s%s%s", *path && *path != '/' ? "/" : "", path,
                                   keep ? "?keep=" : ""));
    PF_TRY(pf_percent_append(&own->url, keep ? keep : "", "", err));
    return pf_buffer_append(&own->url, "", 1, err);
}

static sluice_status put_body(const tenant_call *own, pf_buffer *body, sluice_error *err)
{
    st_json json;
    st_json_begin(&json, body);
    if (strcmp(own->method->verb, "POST") == 0) {
        op_request_encode(&own->call, &json);
    } else if (own->settings) {
        st_json_object(&json);
        if (own->schema)
            put_schema(own, &json);
        for (const st_node *member = st_tree_root(own->settings)->first; member; member = member->next) {
            st_json_name(&json, member->name);
            op_put_node(&json, member);
        }
        st_json_object_end(&json);
    }
    return st_json_end(&json, false, err);
}

static sluice_status receive(void *context, const void *bytes, size_t length, sluice_error *err)
{
    tenant_call *own = context;
    if (own->reply.length > REPLY_MAX)
        return pf_fail_for(err, SLUICE_IO, PF_REASON_HOST_REQUEST, "the host's response is invalid");
    return pf_buffer_append(&own->reply, bytes, length, err);
}

static bool is_cancelled(void *context)
{
    (void)context;
    return false; /* a signal ends the command */
}

static sluice_status take_reply(tenant_call *own, long code, sluice_error *err)
{
    st_tree *tree = NULL;
    sluice_status status =
        parse_object("url", own->reply.data ? (const char *)own->reply.data : "", own->reply.length, &tree, NULL);
    const st_node *error = status == SLUICE_OK ? op_member(st_tree_root(tree), "error") : NULL;
    if (op_member_text(error, "code")) {
        own->stage = TENANT_REFUSED;
        status = op_read_error(error, err);
    } else if (status == SLUICE_OK && code / 100 == 2) {
        status = print_result(own, st_tree_root(tree), err);
    } else {
        status = pf_fail_for(err, SLUICE_IO, PF_REASON_HOST_REQUEST,
                             "the response, with HTTP status %ld, is not from a Sluice host", code);
    }
    st_tree_free(tree);
    return status;
}

static sluice_status ask_api(tenant_call *own, const char *host, sluice_error *err)
{
    pf_buffer authorization = {0};
    sluice_status status;
    PF_TRY(put_url(own, host, err));
    PF_TRY(put_body(own, &own->request, err));
    PF_GOTO(status, done, op_put_authorization(&authorization, err));
    const char *const headers[] = {(const char *)authorization.data, "Content-Type: application/json", NULL};
    pf_http_post post = {.url = (const char *)own->url.data,
                         .verb = own->method->verb,
                         .headers = headers,
                         .body = own->request.data,
                         .length = own->request.length,
                         .context = own,
                         .receive = receive,
                         .cancelled = is_cancelled};
    status = pf_http_run(&post, err);
    if (status == SLUICE_OK || post.sent)
        own->stage = TENANT_SENT;
    if (status == SLUICE_OK)
        status = take_reply(own, post.status, err);
done:
    pf_buffer_free(&authorization);
    return status;
}

/* Only the host's own answer shows whether a change that was sent has taken effect. */
static void report_outcome(tenant_stage stage, sluice_error *err)
{
    if (stage == TENANT_DONE)
        err->committed = err->acknowledged = SLUICE_TRUE;
    if (stage != TENANT_SENT)
        return;
    err->committed = err->acknowledged = SLUICE_UNKNOWN;
    pf_hint(err, "the change may have taken effect: repeat the command when the host answers again");
}

static sluice_status run_tenant(cli_run *run, sluice_error *err)
{
    const char *url = cli_text_or(run, TENANT_URL, NULL);
    tenant_call own = {.run = run};
    sluice_status status;
    if (url && cli_option_value(run, TENANT_SOCKET)->given)
        return refuse(run, "give either --socket or --", "url", err);
    PF_GOTO(status, done, bind_call(&own, err));
    if (!url)
        PF_GOTO(status, done, put_params(&own, err));
    status = url ? ask_api(&own, url, err) : ask_socket(&own, err);
    if (status != SLUICE_OK && own.call.op->traits & OP_WRITES)
        report_outcome(own.stage, err);
done:
    st_tree_free(own.schema);
    st_tree_free(own.settings);
    pf_buffer_free(&own.request);
    pf_buffer_free(&own.url);
    pf_buffer_free(&own.reply);
    return status;
}

const cli_command cli_tenant = {.name = "tenant",
                                .operands =
                                    "list|show|create|set|remove|restore|purge|grant|expire|revoke [NAME] [TOKEN]",
                                .summary = "Manage a running host's graphs, their settings and their tokens.",
                                .options = tenant_options,
                                .option_count = TENANT_OPTIONS,
                                .least = 1,
                                .most = 3,
                                .run = run_tenant};
