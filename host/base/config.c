/*
 * Reading the configuration of `sluice serve` (see host/base/config.h). The first fault in the order of the checks
 * ends it.
 */
#include "host/base/config.h"
#include "platform/files/user_file.h"
#include "platform/net/local_socket.h"
#include "platform/process/process.h"
#include "platform/s3/s3.h"
#include "store/format/tree.h"
#include "store/schema/nearest.h"
#include "store/value/scalar.h"
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CONFIG_BYTES_MAX (UINT64_C(16) << 20)
#define CONFIG_NODES_MAX (UINT32_C(1) << 20)
#define NAME_MAX_BYTES   255u
#define QUOTA_LEAST      (UINT64_C(8) << 20) /* an empty graph has 4 MiB; with less it could not take a row */

typedef struct config_parser {
    const char *file;
    const char *folder;
    host_config *config;
    sluice_error *err;
} config_parser;

static sluice_status report(const config_parser *parser, const st_node *at, bool quotes_input, const char *fmt, ...)
    PF_PRINTF(4, 5);

/* Only a plain fault, whose text quotes no input, may become an error's public message. */
#define fault(parser, at, ...)       report(parser, at, true, __VA_ARGS__)
#define plain_fault(parser, at, ...) report(parser, at, false, __VA_ARGS__)

static sluice_status report(const config_parser *parser, const st_node *at, bool quotes_input, const char *fmt, ...)
{
    char path[512], text[768], safe[80];
    va_list args;
    va_start(args, fmt);
    (void)vsnprintf(text, sizeof text, fmt, args);
    va_end(args);
    st_node_path(at, path, sizeof path);
    if (!parser->file) /* a request, whose user has seen no lines */
        return pf_fail_private(parser->err, SLUICE_INPUT_SYNTAX,
                               quotes_input ? "the request has an invalid name or setting" : text, "%s: %s", path,
                               text);
    (void)snprintf(safe, sizeof safe, "error in line %llu of the configuration", (unsigned long long)at->line);
    return pf_fail_private(parser->err, SLUICE_INPUT_SYNTAX, safe, "%s:%llu: %s%s%s", parser->file,
                           (unsigned long long)at->line, path, path[0] ? ": " : "", text);
}

static sluice_status expect(const config_parser *parser, const st_node *node, st_node_kind kind)
{
    if (node->kind == kind)
        return SLUICE_OK;
    return plain_fault(parser, node, "%s was expected, not %s", st_node_kind_name(kind), st_node_kind_name(node->kind));
}

static sluice_status expect_members(const config_parser *parser, const st_node *object, const char *const *names)
{
    PF_TRY(expect(parser, object, ST_NODE_OBJECT));
    for (const st_node *member = object->first; member; member = member->next) {
        st_nearest nearest;
        bool known = false;
        st_nearest_begin(&nearest, member->name);
        for (const char *const *name = names; *name && !known; name++) {
            known = strcmp(*name, member->name) == 0;
            st_nearest_offer(&nearest, *name);
        }
        if (known)
            continue;
        sluice_status status = plain_fault(parser, member, "unknown name");
        if (nearest.best)
            pf_hint(parser->err, "did you mean \"%s\"?", nearest.best);
        return status;
    }
    return SLUICE_OK;
}

/* A whole number from `least` to `most`; what is absent leaves *value as it is. */
static sluice_status read_number(const config_parser *parser, const st_node *object, const char *name, uint64_t least,
                                 uint64_t most, uint64_t *value)
{
    const st_node *node = st_node_member(object, name);
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect(parser, node, ST_NODE_NUMBER));
    uint64_t number;
    if (st_parse_u64(node->text, node->length, &number) != ST_PARSE_OK || number < least || number > most)
        return fault(parser, node, "%s is not an integer from %llu to %llu", node->text, (unsigned long long)least,
                     (unsigned long long)most);
    *value = number;
    return SLUICE_OK;
}

static sluice_status read_flag(const config_parser *parser, const st_node *object, const char *name, bool *value)
{
    const st_node *node = st_node_member(object, name);
    *value = node && node->boolean;
    return node ? expect(parser, node, ST_NODE_BOOL) : SLUICE_OK;
}

static sluice_status read_u32(const config_parser *parser, const st_node *object, const char *name, uint32_t least,
                              uint32_t most, uint32_t *value)
{
    uint64_t wide = *value;
    PF_TRY(read_number(parser, object, name, least, most, &wide));
    *value = (uint32_t)wide;
    return SLUICE_OK;
}

/* "512M", or a number of bytes. */
static sluice_status read_size(const config_parser *parser, const st_node *object, const char *name, uint64_t least,
                               uint64_t *value)
{
    const st_node *node = st_node_member(object, name);
    if (!node)
        return SLUICE_OK;
    if (node->kind == ST_NODE_NUMBER)
        return read_number(parser, object, name, least, INT64_MAX, value);
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    if (!st_parse_size(node->text, value))
        return fault(parser, node, "\"%s\" is not a size such as \"512M\"", node->text);
    if (*value < least)
        return fault(parser, node, "\"%s\" is too little: the minimum is %lluM", node->text,
                     (unsigned long long)(least >> 20));
    return SLUICE_OK;
}

bool host_parse_duration(const char *text, uint64_t *ret_seconds)
{
    static const char units[] = "smhdw";
    static const uint64_t seconds[] = {1, 60, 3600, 86400, 604800}, century = UINT64_C(36525) * 86400;
    size_t digits = strspn(text, "0123456789");
    if (digits == 0 || digits > 9 || strlen(text) != digits + 1 || !strchr(units, text[digits]))
        return false;
    *ret_seconds = strtoull(text, NULL, 10) * seconds[strchr(units, text[digits]) - units];
    *ret_seconds = *ret_seconds < century ? *ret_seconds : century;
    return true;
}

static sluice_status read_duration(const config_parser *parser, const st_node *node, uint64_t *seconds)
{
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    if (strlen(node->text) != node->length || !host_parse_duration(node->text, seconds))
        return fault(parser, node, "\"%s\" is not a duration: a number and s, m, h, d or w, like 30d", node->text);
    return SLUICE_OK;
}

static sluice_status copy(const config_parser *parser, const char *text, char **ret_copy)
{
    *ret_copy = strdup(text);
    return *ret_copy ? SLUICE_OK : pf_fail_memory(parser->err);
}

/* Relative paths begin at the folder of the configuration file. */
static sluice_status read_path(const config_parser *parser, const st_node *node, char **ret_path)
{
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    if (node->length == 0 || strlen(node->text) != node->length)
        return plain_fault(parser, node, "invalid path");
    if (node->text[0] == '/')
        return copy(parser, node->text, ret_path);
    size_t folder = strlen(parser->folder);
    char *path = malloc(folder + node->length + 1);
    if (!path)
        return pf_fail_memory(parser->err);
    memcpy(path, parser->folder, folder);
    memcpy(path + folder, node->text, node->length + 1);
    *ret_path = path;
    return SLUICE_OK;
}

static sluice_status read_choice(const config_parser *parser, const st_node *object, const char *name,
                                 const char *const *choices, uint32_t count, uint32_t *value)
{
    char list[64] = "", *end = list;
    const st_node *node = st_node_member(object, name);
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(node->text, choices[i]) == 0) {
            *value = i;
            return SLUICE_OK;
        }
        end = stpcpy(stpcpy(end, i ? ", " : ""), choices[i]);
    }
    return fault(parser, node, "\"%s\" is not one of %s", node->text, list);
}

static sluice_status read_acknowledge(const config_parser *parser, const st_node *object, host_acknowledge *value)
{
    static const char *const names[] = {"local", "copied"};
    uint32_t choice = *value;
    PF_TRY(read_choice(parser, object, "acknowledge", names, 2, &choice));
    *value = (host_acknowledge)choice;
    if (choice == HOST_ACK_COPIED && parser->config && parser->config->backup.lag_ms == 0)
        return plain_fault(parser, st_node_member(object, "acknowledge"),
                           "\"copied\" needs \"lag_seconds\" in \"backup\"");
    return SLUICE_OK;
}

static const char *const modes[] = {"optimistic", "queued", "single"};

const char *host_mode_name(host_mode mode)
{
    return modes[mode];
}

static sluice_status read_users(const config_parser *parser, const st_node *object, const char *name, host_users *users)
{
    const st_node *list = st_node_member(object, name);
    if (!list)
        return SLUICE_OK;
    PF_TRY(expect(parser, list, ST_NODE_ARRAY));
    if (list->count > HOST_UIDS_MAX)
        return plain_fault(parser, list, "more than %u users", HOST_UIDS_MAX);
    for (const st_node *item = list->first; item; item = item->next) {
        char *end = NULL;
        PF_TRY(expect(parser, item, ST_NODE_NUMBER));
        unsigned long long user = item->text[0] == '-' ? UINT64_MAX : strtoull(item->text, &end, 10);
        if (!end || *end != '\0' || user >= UINT32_MAX)
            return fault(parser, item, "%s is not a user id", item->text);
        users->uids[users->count++] = (uint32_t)user;
    }
    return SLUICE_OK;
}

/* Names stand in messages and in lists for people: no control characters, no edges that cannot be seen. */
static bool name_is_valid(const char *name, size_t length)
{
    if (length == 0 || length > NAME_MAX_BYTES || name[0] == ' ' || name[length - 1] == ' ')
        return false;
    for (size_t i = 0; i < length; i++) {
        if ((unsigned char)name[i] < ' ' || name[i] == 0x7f || name[i] == '/')
            return false;
    }
    return true;
}

static sluice_status read_given_name(const config_parser *parser, const st_node *node, host_graph_config *graph)
{
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    if (!name_is_valid(node->text, node->length))
        return plain_fault(parser, node, "a name must have 1 to %u bytes, no control characters and no \"/\"",
                           NAME_MAX_BYTES);
    return copy(parser, node->text, &graph->name);
}

static sluice_status read_name(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    const st_node *node = st_node_member(object, "name");
    if (node)
        return read_given_name(parser, node, graph);
    size_t length = strlen(graph->path);
    while (length > 1 && graph->path[length - 1] == '/')
        length--;
    size_t start = length;
    while (start > 0 && graph->path[start - 1] != '/')
        start--;
    if (!name_is_valid(graph->path + start, length - start))
        return plain_fault(parser, object, "the last path component is not a valid name: set \"name\"");
    graph->name = strndup(graph->path + start, length - start);
    return graph->name ? SLUICE_OK : pf_fail_memory(parser->err);
}

/* ---- tokens and the HTTP API ---- */

const char *const host_role_names[HOST_OPERATOR + 1] = {"read", "write", "admin", "operator"};

/* Without a colon, so that no token can sign commits as "uid:N". */
bool host_token_name_is_valid(const char *name, size_t length)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@ ";
    return length < HOST_ACTOR_BYTES && name_is_valid(name, length) && strspn(name, allowed) == length;
}

static sluice_status require_text(const config_parser *parser, const st_node *object, const char *name,
                                  const st_node **ret_node)
{
    *ret_node = st_node_member(object, name);
    return *ret_node ? expect(parser, *ret_node, ST_NODE_STRING)
                     : plain_fault(parser, object, "\"%s\" is missing", name);
}

static sluice_status read_patterns(const config_parser *parser, const st_node *list, char **ret_patterns)
{
    size_t length = 0;
    if (!list)
        return SLUICE_OK;
    PF_TRY(expect(parser, list, ST_NODE_ARRAY));
    if (list->count == 0 || list->count > HOST_PATTERNS_MAX)
        return plain_fault(parser, list, "1 to %u patterns were expected", HOST_PATTERNS_MAX);
    for (const st_node *item = list->first; item; item = item->next) {
        PF_TRY(expect(parser, item, ST_NODE_STRING));
        bool valid = item->length > 0 && item->length <= NAME_MAX_BYTES;
        for (size_t i = 0; valid && i < item->length; i++)
            valid = (unsigned char)item->text[i] >= ' ';
        if (!valid)
            return plain_fault(parser, item, "a pattern has 1 to %u bytes and no control characters", NAME_MAX_BYTES);
        length += item->length + 1;
    }
    char *at = *ret_patterns = malloc(length + 1);
    if (!at)
        return pf_fail_memory(parser->err);
    for (const st_node *item = list->first; item; item = item->next)
        at = stpcpy(stpcpy(at, item->text), "\n");
    return SLUICE_OK;
}

static sluice_status read_limits(const config_parser *parser, const st_node *object, bool of_operator,
                                 host_token *token)
{
    const st_node *expires = st_node_member(object, "expires");
    token->expires_us = INT64_MAX;
    if (expires) {
        PF_TRY(expect(parser, expires, ST_NODE_STRING));
        if (st_parse_timestamp(expires->text, expires->length, &token->expires_us) != ST_PARSE_OK)
            return fault(parser, expires, "\"%s\" is not a time such as 2027-01-31T12:00:00Z", expires->text);
    }
    PF_TRY(read_patterns(parser, st_node_member(object, "branches"), &token->branches));
    PF_TRY(read_patterns(parser, st_node_member(object, "write_branches"), &token->write_branches));
    if (of_operator && (token->branches || token->write_branches))
        return plain_fault(parser, object, "an operator's token cannot be limited to branches");
    return SLUICE_OK;
}

static sluice_status read_token(const config_parser *parser, const st_node *object, bool of_operator, host_token *token)
{
    static const char *const names[] = {"name", "role", "sha256", "expires", "branches", "write_branches", NULL};
    const st_node *name, *role, *digest;
    PF_TRY(expect_members(parser, object, names));
    PF_TRY(require_text(parser, object, "name", &name));
    PF_TRY(require_text(parser, object, "role", &role));
    PF_TRY(require_text(parser, object, "sha256", &digest));
    if (!host_token_name_is_valid(name->text, name->length))
        return plain_fault(parser, name, "a name has 1 to %u letters, digits, spaces and - _ . @",
                           HOST_ACTOR_BYTES - 1);
    memcpy(token->name, name->text, name->length + 1);
    if (!pf_sha256_parse(digest->text, &token->digest))
        return plain_fault(parser, digest, "64 lower-case hex digits were expected; see `sluice help token`");
    PF_TRY(read_limits(parser, object, of_operator, token));
    for (token->role = HOST_READER; token->role <= HOST_OPERATOR; token->role++)
        if (strcmp(role->text, host_role_names[token->role]) == 0 && (token->role == HOST_OPERATOR) == of_operator)
            return SLUICE_OK;
    return fault(parser, role, "\"%s\" is not %s", role->text,
                 of_operator ? "operator; other tokens belong to a graph" : "one of read, write, admin");
}

static sluice_status read_tokens(const config_parser *parser, const st_node *object, bool of_operators,
                                 host_tokens *tokens)
{
    const st_node *list = st_node_member(object, "tokens");
    if (!list)
        return SLUICE_OK;
    PF_TRY(expect(parser, list, ST_NODE_ARRAY));
    if (list->count > HOST_TOKENS_MAX)
        return plain_fault(parser, list, "more than %u tokens", HOST_TOKENS_MAX);
    tokens->items = calloc((size_t)list->count + 1, sizeof *tokens->items);
    if (!tokens->items)
        return pf_fail_memory(parser->err);
    for (const st_node *item = list->first; item; item = item->next) {
        host_token *token = &tokens->items[tokens->count++];
        PF_TRY(read_token(parser, item, of_operators, token));
        for (uint32_t i = 0; i + 1 < tokens->count; i++)
            if (pf_sha256_equal(&tokens->items[i].digest, &token->digest))
                return plain_fault(parser, item, "this token is already listed as tokens[%u]", i);
    }
    return SLUICE_OK;
}

static sluice_status read_tls(const config_parser *parser, const st_node *object, host_api_config *api)
{
    static const char *const names[] = {"certificate", "key", NULL};
    const st_node *certificate, *key;
    if (!object)
        return SLUICE_OK;
    PF_TRY(expect_members(parser, object, names));
    PF_TRY(require_text(parser, object, "certificate", &certificate));
    PF_TRY(require_text(parser, object, "key", &key));
    PF_TRY(read_path(parser, certificate, &api->certificate));
    return read_path(parser, key, &api->key);
}

/* As a browser sends it: SCHEME://HOST[:PORT], without the scheme's default port. */
static bool is_origin(const char *text, size_t length)
{
    const size_t scheme = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789+-.");
    if (scheme == 0 || strncmp(text + scheme, "://", 3) != 0)
        return false;
    const char *host = text + scheme + 3, *port = strrchr(host, ':');
    const char *usual = strncmp(text, "https:", 6) == 0 ? ":443" : strncmp(text, "http:", 5) == 0 ? ":80" : "";
    const size_t rest = strspn(host, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-._:[]");
    return rest > 0 && host + rest == text + length && (!port || strcmp(port, usual) != 0);
}

static sluice_status read_origins(const config_parser *parser, const st_node *list, char **ret_origins)
{
    size_t length = 0;
    if (!list)
        return SLUICE_OK;
    PF_TRY(expect(parser, list, ST_NODE_ARRAY));
    for (const st_node *item = list->first; item; item = item->next) {
        PF_TRY(expect(parser, item, ST_NODE_STRING));
        if (!is_origin(item->text, item->length) && (item->length != 1 || item->text[0] != '*'))
            return fault(parser, item,
                         "\"%s\" is not \"*\" or an origin such as https://app.example.com or http://localhost:5173, "
                         "without a path, a wildcard or the default port",
                         item->text);
        length += item->length + 1;
    }
    if (length > 0 && !(*ret_origins = calloc(length + 1, 1)))
        return pf_fail_memory(parser->err);
    char *end = *ret_origins;
    for (const st_node *item = list->first; item && end; item = item->next) {
        end = mempcpy(end, item->text, item->length);
        *end++ = '\n';
    }
    return SLUICE_OK;
}

/* What "api" and "bolt" have in common. A key and a certificate that are absent are those of `inherited`. */
static sluice_status read_gateway(const config_parser *parser, const st_node *object, const host_api_config *inherited,
                                  host_api_config *api)
{
    const st_node *address, *tls = st_node_member(object, "tls");
    bool loopback = false;
    PF_TRY(require_text(parser, object, "listen", &address));
    if (!pf_address_is_valid(address->text, &loopback))
        return fault(parser, address, "\"%s\" is not a numeric ADDRESS:PORT such as 127.0.0.1:8080 or [::]:8443",
                     address->text);
    if (!tls && inherited && inherited->key) {
        PF_TRY(copy(parser, inherited->certificate, &api->certificate));
        PF_TRY(copy(parser, inherited->key, &api->key));
    }
    PF_TRY(read_tls(parser, tls, api));
    PF_TRY(read_flag(parser, object, "proxy", &api->proxy));
    if (st_node_member(object, "access_log"))
        PF_TRY(read_flag(parser, object, "access_log", &api->access_log));
    if (!loopback && !api->key && !api->proxy)
        return plain_fault(
            parser, address,
            "tokens would cross the network in clear text: set \"tls\", or \"proxy\": true behind a proxy "
            "that provides TLS");
    PF_TRY(read_u32(parser, object, "connections", 2, HOST_CONNECTIONS_MAX, &api->connections));
    PF_TRY(read_u32(parser, object, "idle_seconds", 1, 86400, &api->idle_seconds));
    return copy(parser, address->text, &api->listen);
}

static sluice_status read_api(const config_parser *parser, const st_node *object, host_api_config *api)
{
    static const char *const names[] = {
        "listen",      "tls",          "proxy",      "tokens",  "max_body", "requests_per_second",
        "connections", "idle_seconds", "access_log", "origins", NULL};
    *api = (host_api_config){
        .max_body = UINT64_C(4) << 30, .connections = 256, .requests_per_second = 20000, .idle_seconds = 30};
    if (!object)
        return SLUICE_OK;
    PF_TRY(expect_members(parser, object, names));
    PF_TRY(read_gateway(parser, object, NULL, api));
    PF_TRY(read_origins(parser, st_node_member(object, "origins"), &api->origins));
    PF_TRY(read_size(parser, object, "max_body", 1, &api->max_body));
    PF_TRY(read_u32(parser, object, "requests_per_second", 1, 1000000, &api->requests_per_second));
    return read_tokens(parser, object, true, &api->operators);
}

static sluice_status read_bolt(const config_parser *parser, const st_node *object, const host_api_config *api,
                               host_api_config *bolt)
{
    static const char *const names[] = {
        "listen", "tls", "proxy", "server_agent", "max_results", "connections", "idle_seconds", "access_log", NULL};
    const st_node *agent;
    if (!object)
        return SLUICE_OK;
    *bolt = (host_api_config){.access_log = api->access_log,
                              .server_agent = "Sluice/" SLUICE_VERSION,
                              .max_body = api->max_body,
                              .max_statement = api->max_statement,
                              .connections = api->connections,
                              .idle_seconds = api->idle_seconds};
    PF_TRY(expect_members(parser, object, names));
    PF_TRY(read_gateway(parser, object, api, bolt));
    if (st_node_member(object, "server_agent")) {
        PF_TRY(require_text(parser, object, "server_agent", &agent));
        if (agent->length >= sizeof bolt->server_agent)
            return plain_fault(parser, agent, "it has more than %zu bytes", sizeof bolt->server_agent - 1);
        memcpy(bolt->server_agent, agent->text, agent->length + 1);
    }
    return read_size(parser, object, "max_results", 1, &bolt->max_body);
}

/* ---- maintenance ---- */

static sluice_status read_branches(const config_parser *parser, const st_node *object, host_maintenance_config *into)
{
    const st_node *list = st_node_member(object, "branches");
    if (!list) {
        into->branches[0] = strdup("main");
        into->branch_count = 1;
        return into->branches[0] ? SLUICE_OK : pf_fail_memory(parser->err);
    }
    PF_TRY(expect(parser, list, ST_NODE_ARRAY));
    if (list->count == 0 || list->count > HOST_BRANCHES_MAX)
        return plain_fault(parser, list, "1 to %u branches were expected", HOST_BRANCHES_MAX);
    for (const st_node *item = list->first; item; item = item->next) {
        PF_TRY(expect(parser, item, ST_NODE_STRING));
        if (item->length == 0 || strlen(item->text) != item->length)
            return plain_fault(parser, item, "invalid branch name");
        PF_TRY(copy(parser, item->text, &into->branches[into->branch_count]));
        into->branch_count++;
    }
    return SLUICE_OK;
}

static sluice_status read_optimize(const config_parser *parser, const st_node *object, host_maintenance_config *into)
{
    static const char *const names[] = {"fragments", "edits", "dead_bytes", "branches", "compress", NULL};
    into->optimize = object != NULL;
    if (!object)
        return SLUICE_OK;
    PF_TRY(expect_members(parser, object, names));
    PF_TRY(read_number(parser, object, "fragments", 2, INT32_MAX, &into->fragments));
    PF_TRY(read_number(parser, object, "edits", 1, INT32_MAX, &into->edits));
    PF_TRY(read_size(parser, object, "dead_bytes", 1, &into->dead_bytes));
    bool compress = false;
    PF_TRY(read_flag(parser, object, "compress", &compress));
    into->keeps_compression = st_node_member(object, "compress") && !compress;
    if (into->fragments + into->edits + into->dead_bytes == 0)
        return plain_fault(parser, object, "a threshold is missing: \"fragments\", \"edits\" or \"dead_bytes\"");
    return read_branches(parser, object, into);
}

static sluice_status read_gc(const config_parser *parser, const st_node *object, host_maintenance_config *into)
{
    static const char *const names[] = {"bytes", "keep", "older_than", NULL};
    into->gc = object != NULL;
    if (!object)
        return SLUICE_OK;
    PF_TRY(expect_members(parser, object, names));
    if (!st_node_member(object, "bytes"))
        return plain_fault(parser, object, "\"bytes\" is missing: the minimum space to free");
    PF_TRY(read_size(parser, object, "bytes", 1, &into->gc_bytes));
    PF_TRY(read_number(parser, object, "keep", 1, INT64_MAX, &into->keep));
    const st_node *older = st_node_member(object, "older_than");
    if (!older)
        return SLUICE_OK;
    PF_TRY(read_duration(parser, older, &(uint64_t){0}));
    memcpy(into->older_than, older->text, older->length + 1);
    return SLUICE_OK;
}

static sluice_status read_maintenance(const config_parser *parser, const st_node *graph, host_maintenance_config *into)
{
    static const char *const names[] = {"every_seconds", "optimize", "gc", NULL};
    const st_node *object = st_node_member(graph, "maintenance");
    if (!object)
        return SLUICE_OK;
    PF_TRY(expect_members(parser, object, names));
    into->every_seconds = 600;
    PF_TRY(read_number(parser, object, "every_seconds", 1, 2592000, &into->every_seconds));
    PF_TRY(read_optimize(parser, st_node_member(object, "optimize"), into));
    PF_TRY(read_gc(parser, st_node_member(object, "gc"), into));
    return into->optimize || into->gc ? SLUICE_OK
                                      : plain_fault(parser, object, "a task is missing: \"optimize\" or \"gc\"");
}

static const char *const graph_members[] = {
    "path", "name", "aws_profile", "weight",           "max_jobs",    "queue",  "memory",      "quota",
    "mode", "uids", "readers",     "deadline_seconds", "maintenance", "tokens", "acknowledge", NULL};
#define SETTINGS (graph_members + 3)
static const host_graph_config graph_defaults = {
    .weight = 1, .max_jobs = 4, .queue = 64, .acknowledge = HOST_ACK_INHERITED};

static sluice_status read_settings(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    uint32_t mode = HOST_OPTIMISTIC;
    PF_TRY(read_u32(parser, object, "weight", 1, HOST_WEIGHT_MAX, &graph->weight));
    PF_TRY(read_u32(parser, object, "max_jobs", 1, HOST_JOBS_MAX, &graph->max_jobs));
    PF_TRY(read_u32(parser, object, "queue", 1, HOST_QUEUE_MAX, &graph->queue));
    PF_TRY(read_size(parser, object, "memory", UINT64_C(64) << 20, &graph->memory));
    PF_TRY(read_size(parser, object, "quota", QUOTA_LEAST, &graph->quota));
    PF_TRY(read_number(parser, object, "deadline_seconds", 0, 31536000, &graph->deadline_seconds));
    PF_TRY(read_choice(parser, object, "mode", modes, sizeof modes / sizeof modes[0], &mode));
    graph->mode = (host_mode)mode;
    PF_TRY(read_acknowledge(parser, object, &graph->acknowledge));
    PF_TRY(read_maintenance(parser, object, &graph->maintenance));
    PF_TRY(read_tokens(parser, object, false, &graph->tokens));
    PF_TRY(read_users(parser, object, "readers", &graph->readers));
    return read_users(parser, object, "uids", &graph->users);
}

static sluice_status read_graph(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    *graph = graph_defaults;
    PF_TRY(expect_members(parser, object, graph_members));
    const st_node *path = st_node_member(object, "path");
    if (!path)
        return plain_fault(parser, object, "\"path\" is missing");
    bool in_bucket = path->kind == ST_NODE_STRING && pf_is_s3_url(path->text);
    PF_TRY(in_bucket ? copy(parser, path->text, &graph->path) : read_path(parser, path, &graph->path));
    PF_TRY(read_name(parser, object, graph));
    PF_TRY(read_settings(parser, object, graph));
    const st_node *profile = st_node_member(object, "aws_profile");
    if (profile) {
        PF_TRY(expect(parser, profile, ST_NODE_STRING));
        if (!in_bucket || profile->length == 0 || strlen(profile->text) != profile->length)
            return plain_fault(parser, profile, "the name of a profile was expected, for a graph with an s3:// path");
        PF_TRY(copy(parser, profile->text, &graph->aws_profile));
    }
    if (in_bucket && graph->quota)
        return plain_fault(
            parser, object,
            "\"quota\" needs a local directory, because other machines write to a bucket unseen: set the "
            "bucket's own quota instead");
    return SLUICE_OK;
}

sluice_status host_settings_read(const char *file, const st_node *name, const st_node *settings,
                                 host_graph_config *ret_graph, sluice_error *err)
{
    const config_parser parser = {.file = file, .err = err};
    *ret_graph = graph_defaults;
    PF_TRY(read_given_name(&parser, name, ret_graph));
    if (!settings)
        return SLUICE_OK;
    PF_TRY(expect_members(&parser, settings, SETTINGS));
    return read_settings(&parser, settings, ret_graph);
}

static sluice_status check_twins(const config_parser *parser, const st_node *list)
{
    const host_config *config = parser->config;
    const st_node *item = list->first;
    for (uint32_t i = 0; item && i < config->graph_count; i++, item = item->next) {
        for (uint32_t j = 0; j < i; j++) {
            if (strcmp(config->graphs[i].path, config->graphs[j].path) == 0)
                return plain_fault(parser, item, "this path is already used by graphs[%u]", j);
            if (strcmp(config->graphs[i].name, config->graphs[j].name) == 0)
                return fault(parser, item, "the name \"%s\" is already used by graphs[%u]", config->graphs[i].name, j);
        }
    }
    return SLUICE_OK;
}

static sluice_status read_graphs(const config_parser *parser, const st_node *root)
{
    const st_node *list = st_node_member(root, "graphs");
    uint32_t at = 0;
    if (!list)
        return parser->config->directory ? SLUICE_OK : plain_fault(parser, root, "\"graphs\" is missing");
    PF_TRY(expect(parser, list, ST_NODE_ARRAY));
    if (list->count > HOST_GRAPHS_MAX)
        return plain_fault(parser, list, "more than %u graphs", HOST_GRAPHS_MAX);
    parser->config->graphs = calloc((size_t)list->count + 1, sizeof *parser->config->graphs);
    if (!parser->config->graphs)
        return pf_fail_memory(parser->err);
    parser->config->graph_count = list->count;
    for (const st_node *item = list->first; item; item = item->next)
        PF_TRY(read_graph(parser, item, &parser->config->graphs[at++]));
    return check_twins(parser, list);
}

static sluice_status read_mode(const config_parser *parser, const st_node *root)
{
    const st_node *node = st_node_member(root, "socket_mode");
    char *end = NULL;
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    unsigned long mode = node->text[0] == '0' ? strtoul(node->text, &end, 8) : 0;
    if (!end || *end != '\0' || (mode & ~0666ul) != 0 || (mode & 0600) != 0600)
        return fault(parser, node, "\"%s\" is not one of \"0600\", \"0660\", \"0666\"", node->text);
    parser->config->socket_mode = (uint32_t)mode;
    return SLUICE_OK;
}

static sluice_status read_http(const config_parser *parser, const st_node *root)
{
    const st_node *node = st_node_member(root, "http");
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect(parser, node, ST_NODE_STRING));
    const char *colon = strrchr(node->text, ':');
    if (!colon || strchr(node->text, '/'))
        return read_path(parser, node, &parser->config->http);
    size_t host = (size_t)(colon - node->text);
    char *end = NULL;
    unsigned long port = strtoul(colon + 1, &end, 10);
    bool loopback = false, valid = pf_address_is_valid(node->text, &loopback);
    bool local =
        (host == 9 && memcmp(node->text, "127.0.0.1", 9) == 0) || (host == 5 && memcmp(node->text, "[::1]", 5) == 0);
    if (!(local || (valid && parser->config->http_public)) || end == colon + 1 || *end != '\0' || port > 65535) {
        sluice_status status =
            fault(parser, node, "\"%s\" is neither 127.0.0.1:PORT nor [::1]:PORT nor the path of a socket", node->text);
        pf_hint(parser->err,
                "\"http_public\": true serves /metrics and /healthz at any numeric address, without a token");
        return status;
    }
    return copy(parser, node->text, &parser->config->http);
}

static sluice_status read_lag(const config_parser *parser, const st_node *node, uint64_t *lag_ms)
{
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect(parser, node, ST_NODE_NUMBER));
    double seconds = strtod(node->text, NULL);
    if (seconds < 0.1 || seconds > 86400)
        return fault(parser, node, "%s is not a number from 0.1 to 86400", node->text);
    *lag_ms = (uint64_t)(seconds * 1000);
    return SLUICE_OK;
}

static sluice_status read_backup(const config_parser *parser, const st_node *object, host_backup_config *backup)
{
    static const char *const names[] = {
        "destination", "every_seconds", "keep_removed", "lag_seconds", "keep_seconds", "acknowledge", NULL};
    const st_node *destination;
    backup->keep_removed = UINT64_C(7) * 86400;
    if (!object)
        return SLUICE_OK;
    PF_TRY(expect_members(parser, object, names));
    PF_TRY(require_text(parser, object, "destination", &destination));
    PF_TRY(read_number(parser, object, "every_seconds", 1, 31536000, &backup->every_seconds));
    PF_TRY(read_duration(parser, st_node_member(object, "keep_removed"), &backup->keep_removed));
    PF_TRY(read_lag(parser, st_node_member(object, "lag_seconds"), &backup->lag_ms));
    backup->keep_seconds = backup->lag_ms ? 86400 : 0;
    PF_TRY(read_number(parser, object, "keep_seconds", 0, 31536000, &backup->keep_seconds));
    PF_TRY(read_acknowledge(parser, object, &backup->acknowledge));
    return pf_is_s3_url(destination->text) ? copy(parser, destination->text, &backup->destination)
                                           : read_path(parser, destination, &backup->destination);
}

static sluice_status read_max_statement(const config_parser *parser, const st_node *root, uint64_t *size)
{
    *size = UINT64_C(64) << 20;
    PF_TRY(read_size(parser, root, "max_statement", UINT64_C(1) << 20, size));
    return *size <= UINT64_C(1) << 30
               ? SLUICE_OK
               : plain_fault(parser, st_node_member(root, "max_statement"), "the largest size is 1G");
}

static sluice_status read_root(const config_parser *parser, const st_node *root)
{
    static const char *const names[] = {
        "socket",  "socket_mode", "directory",           "open_graphs",     "stuck_seconds", "http_graph_ids", "http",
        "workers", "connections", "requests_per_second", "stopped_seconds", "http_names",    "graphs",         "log",
        "api",     "http_public", "keep_removed",        "backup",          "bolt",          "max_statement",  NULL};
    host_config *config = parser->config;
    PF_TRY(expect_members(parser, root, names));
    const st_node *socket = st_node_member(root, "socket");
    if (!socket)
        return plain_fault(parser, root, "\"socket\" is missing");
    PF_TRY(read_path(parser, socket, &config->socket));
    if (strlen(config->socket) > PF_SOCKET_PATH_MAX)
        return plain_fault(parser, socket, "the path of a socket has at most %u bytes", PF_SOCKET_PATH_MAX);
    PF_TRY(read_mode(parser, root));
    PF_TRY(read_flag(parser, root, "http_public", &config->http_public));
    PF_TRY(read_http(parser, root));
    PF_TRY(read_api(parser, st_node_member(root, "api"), &config->api));
    PF_TRY(read_max_statement(parser, root, &config->api.max_statement));
    PF_TRY(read_bolt(parser, st_node_member(root, "bolt"), &config->api, &config->bolt));
    PF_TRY(read_flag(parser, root, "http_names", &config->http_names));
    PF_TRY(read_flag(parser, root, "http_graph_ids", &config->http_graph_ids));
    const st_node *directory = st_node_member(root, "directory");
    if (directory && directory->kind == ST_NODE_STRING && pf_is_s3_url(directory->text))
        return plain_fault(parser, directory, "a local directory was expected: to keep a copy on S3, set \"backup\"");
    if (directory)
        PF_TRY(read_path(parser, directory, &config->directory));
    PF_TRY(read_duration(parser, st_node_member(root, "keep_removed"), &config->keep_removed));
    PF_TRY(read_backup(parser, st_node_member(root, "backup"), &config->backup));
    if (config->backup.lag_ms > 0 && !directory)
        return plain_fault(parser, st_node_member(root, "backup"),
                           "\"lag_seconds\" needs the host's \"directory\", which keeps its term");
    const st_node *log = st_node_member(root, "log");
    if (log)
        PF_TRY(expect(parser, log, ST_NODE_STRING));
    config->log_json = log && strcmp(log->text, "json") == 0;
    if (log && !config->log_json && strcmp(log->text, "logfmt") != 0)
        return fault(parser, log, "\"%s\" is neither logfmt nor json", log->text);
    PF_TRY(read_u32(parser, root, "workers", 1, HOST_WORKERS_MAX, &config->workers));
    PF_TRY(read_u32(parser, root, "connections", 1, HOST_CONNECTIONS_MAX, &config->connections));
    PF_TRY(read_u32(parser, root, "requests_per_second", 1, 1000000, &config->requests_per_second));
    PF_TRY(read_u32(parser, root, "stopped_seconds", 0, 86400, &config->stopped_seconds));
    PF_TRY(read_u32(parser, root, "stuck_seconds", 1, 86400, &config->stuck_seconds));
    PF_TRY(read_u32(parser, root, "open_graphs", 1, 256, &config->open_graphs));
    return read_graphs(parser, root);
}

sluice_status host_config_parse(const char *file, const char *folder, const char *text, size_t length,
                                host_config *ret_config, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    unsigned processors = pf_processors();
    *ret_config = (host_config){.socket_mode = 0600,
                                .workers = processors < HOST_WORKERS_MAX ? processors : HOST_WORKERS_MAX,
                                .connections = 1024,
                                .requests_per_second = 10000,
                                .stopped_seconds = 30,
                                .stuck_seconds = 60,
                                .open_graphs = 128};
    sluice_status status = st_tree_parse(text, length, CONFIG_NODES_MAX, &tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX)
        return pf_fail_private(err, SLUICE_INPUT_SYNTAX, "the configuration is not JSON", "%s:%llu: %s", file,
                               (unsigned long long)line, problem);
    if (status != SLUICE_OK)
        return status;
    const config_parser parser = {.file = file, .folder = folder, .config = ret_config, .err = err};
    status = read_root(&parser, st_tree_root(tree));
    st_tree_free(tree);
    if (status != SLUICE_OK)
        host_config_free(ret_config);
    return status;
}

sluice_status host_config_read(const char *file, host_config *ret_config, sluice_error *err)
{
    pf_buffer text = {0};
    char *folder = NULL;
    sluice_status status;
    *ret_config = (host_config){0};
    PF_GOTO(status, done, pf_path_folder(file, &folder, err));
    PF_GOTO(status, done, pf_input_read_all(file, CONFIG_BYTES_MAX, &text, err));
    status = host_config_parse(file, folder, text.data ? (const char *)text.data : "", text.length, ret_config, err);
done:
    free(folder);
    pf_buffer_free(&text);
    return status;
}

static void free_tokens(host_tokens *tokens)
{
    for (uint32_t i = 0; i < tokens->count; i++) {
        free(tokens->items[i].branches);
        free(tokens->items[i].write_branches);
    }
    free(tokens->items);
}

void host_graph_config_free(host_graph_config *config)
{
    for (uint32_t i = 0; i < config->maintenance.branch_count; i++)
        free(config->maintenance.branches[i]);
    free(config->path);
    free(config->name);
    free(config->aws_profile);
    free_tokens(&config->tokens);
    *config = (host_graph_config){0};
}

void host_api_config_free(host_api_config *config)
{
    free(config->listen);
    free(config->origins);
    free(config->certificate);
    free(config->key);
    free_tokens(&config->operators);
    *config = (host_api_config){0};
}

void host_config_free(host_config *config)
{
    for (uint32_t i = 0; config->graphs && i < config->graph_count; i++)
        host_graph_config_free(&config->graphs[i]);
    free(config->graphs);
    free(config->socket);
    free(config->http);
    free(config->directory);
    free(config->backup.destination);
    host_api_config_free(&config->api);
    host_api_config_free(&config->bolt);
    *config = (host_config){0};
}
