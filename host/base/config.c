/*
 * Reads the configuration of `sluice serve` (see host/base/config.h): the file, and the settings of the host itself.
 */
#include "host/base/config.h"
#include "host/base/config_parser.h"
#include "platform/files/decode.h"
#include "platform/files/temporary.h"
#include "platform/files/user_file.h"
#include "platform/net/local_socket.h"
#include "platform/process/process.h"
#include "platform/process/watch.h"
#include "platform/s3/s3.h"
#include "platform/test_switch.h"
#include "store/value/quantity.h"
#include "store/value/scalar.h"
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define HEARTBEAT_MS 5000
#define RESTART_MS   60000
#define DAY_SECONDS  UINT64_C(86400)
#define YEAR_SECONDS (365 * DAY_SECONDS)

#define CONFIG_BYTES_MAX (UINT64_C(16) << 20)
#define CONFIG_NODES_MAX (UINT32_C(1) << 20)

static sluice_status read_tls(const config_parser *parser, const st_node *object, host_api_config *api)
{
    static const char *const names[] = {"certificate", "key", NULL};
    const st_node *certificate, *key;
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(config_require_text(parser, object, "certificate", &certificate));
    PF_TRY(config_require_text(parser, object, "key", &key));
    PF_TRY(config_read_path(parser, certificate, &api->certificate));
    return config_read_path(parser, key, &api->key);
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
    PF_TRY(config_expect(parser, list, ST_NODE_ARRAY));
    for (const st_node *item = list->first; item; item = item->next) {
        PF_TRY(config_expect(parser, item, ST_NODE_STRING));
        if (!is_origin(item->text, item->length) && (item->length != 1 || item->text[0] != '*'))
            return config_fault(
                parser, item,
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
    PF_TRY(config_require_text(parser, object, "listen", &address));
    if (!pf_address_is_valid(address->text, &loopback))
        return config_fault(parser, address, "\"%s\" is not a numeric ADDRESS:PORT such as 127.0.0.1:8080 or [::]:8443",
                            address->text);
    if (!tls && inherited && inherited->key) {
        PF_TRY(config_copy_text(parser, inherited->certificate, &api->certificate));
        PF_TRY(config_copy_text(parser, inherited->key, &api->key));
    }
    PF_TRY(read_tls(parser, tls, api));
    PF_TRY(config_read_flag(parser, object, "proxy", &api->proxy));
    if (st_node_member(object, "access_log"))
        PF_TRY(config_read_flag(parser, object, "access_log", &api->access_log));
    if (!loopback && !api->key && !api->proxy)
        return config_plain_fault(
            parser, address,
            "tokens would cross the network in clear text: set \"tls\", or \"proxy\": true behind a proxy "
            "that provides TLS");
    PF_TRY(config_read_u32(parser, object, "connections", 2, HOST_CONNECTIONS_MAX, &api->connections));
    PF_TRY(config_read_u32(parser, object, "idle_seconds", 1, 86400, &api->idle_seconds));
    api->has_idle_seconds |= st_node_member(object, "idle_seconds") != NULL;
    return config_copy_text(parser, address->text, &api->listen);
}

static sluice_status expect_host_and_port(const config_parser *parser, const st_node *node, size_t room)
{
    uint64_t port = 0;
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    const char *colon = strrchr(node->text, ':');
    if (!colon || colon == node->text || strcspn(node->text, "/, \t\r\n") != node->length ||
        st_parse_u64(colon + 1, strlen(colon + 1), &port) != ST_PARSE_OK || port == 0 || port > UINT16_MAX)
        return config_fault(parser, node, "\"%s\" is not HOST:PORT, such as a.example.com:7687", node->text);
    return node->length + 2 <= room ? SLUICE_OK : config_plain_fault(parser, node, "the addresses are too long");
}

/* "peers" may include this host, so that all hosts can have the same list. */
static sluice_status read_peers(const config_parser *parser, const st_node *object, host_api_config *bolt)
{
    const st_node *own = st_node_member(object, "advertise"), *peers = st_node_member(object, "peers");
    if (!own && !peers)
        return SLUICE_OK;
    if (!own || !peers)
        return config_plain_fault(parser, object, "\"advertise\" and \"peers\" must be set together");
    PF_TRY(expect_host_and_port(parser, own, sizeof bolt->advertise));
    PF_TRY(config_expect(parser, peers, ST_NODE_ARRAY));
    memcpy(bolt->advertise, own->text, own->length);
    for (const st_node *peer = peers->first; peer; peer = peer->next) {
        const size_t used = strlen(bolt->peers);
        PF_TRY(expect_host_and_port(parser, peer, sizeof bolt->peers - used));
        if (strcmp(peer->text, own->text) != 0)
            *(char *)mempcpy(bolt->peers + used, peer->text, peer->length) = '\n';
    }
    return SLUICE_OK;
}

static sluice_status read_api(const config_parser *parser, const st_node *object, host_api_config *api)
{
    static const char *const names[] = {
        "listen",      "tls",          "proxy",      "tokens",  "max_body", "requests_per_second",
        "connections", "idle_seconds", "access_log", "origins", NULL};
    *api = (host_api_config){.max_body = UINT64_C(4) << 30, .requests_per_second = 20000, .idle_seconds = 30};
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(read_gateway(parser, object, NULL, api));
    PF_TRY(read_origins(parser, st_node_member(object, "origins"), &api->origins));
    PF_TRY(config_read_size(parser, object, "max_body", 1, &api->max_body));
    PF_TRY(config_read_u32(parser, object, "requests_per_second", 1, 1000000, &api->requests_per_second));
    return config_read_tokens(parser, object, true, &api->operators);
}

#define NEO4J_AGENT "Neo4j/5.26.0"

/* Earlier releases had two forms of EXPLAIN. */
static sluice_status check_explain(const config_parser *parser, const st_node *bolt)
{
    const st_node *form = st_node_member(bolt, "explain");
    if (!form || (form->kind == ST_NODE_STRING && strcmp(form->text, "neo4j") == 0))
        return SLUICE_OK;
    return config_plain_fault(parser, form,
                              "EXPLAIN over Bolt no longer returns its plan as rows; remove \"explain\", "
                              "and read summary.plan in your programs");
}

static sluice_status read_bolt(const config_parser *parser, const st_node *object, const host_api_config *api,
                               host_api_config *bolt)
{
    static const char *const names[] = {"listen",      "tls",          "proxy",      "server_agent",     "max_results",
                                        "connections", "idle_seconds", "access_log", "advertise",        "peers",
                                        "as_neo4j",    "neo4j_ids",    "explain",    "manage_databases", NULL};
    const st_node *agent;
    if (!object)
        return SLUICE_OK;
    *bolt = (host_api_config){.access_log = api->access_log,
                              .server_agent = "Sluice/" SLUICE_VERSION,
                              .max_body = api->max_body,
                              .max_statement = api->max_statement,
                              .connections = api->connections,
                              .idle_seconds = api->idle_seconds,
                              .has_idle_seconds = api->has_idle_seconds};
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(read_gateway(parser, object, api, bolt));
    PF_TRY(read_peers(parser, object, bolt));
    PF_TRY(config_read_flag(parser, object, "as_neo4j", &bolt->as_neo4j));
    PF_TRY(config_read_flag(parser, object, "neo4j_ids", &bolt->neo4j_ids));
    PF_TRY(check_explain(parser, object));
    PF_TRY(config_read_flag(parser, object, "manage_databases", &bolt->manage_databases));
    if (bolt->as_neo4j)
        memcpy(bolt->server_agent, NEO4J_AGENT, sizeof NEO4J_AGENT);
    if (st_node_member(object, "server_agent")) {
        PF_TRY(config_require_text(parser, object, "server_agent", &agent));
        if (agent->length >= sizeof bolt->server_agent)
            return config_plain_fault(parser, agent, "it has more than %zu bytes", sizeof bolt->server_agent - 1);
        memcpy(bolt->server_agent, agent->text, agent->length + 1);
    }
    return config_read_size(parser, object, "max_results", 1, &bolt->max_body);
}

static sluice_status read_mode(const config_parser *parser, const st_node *root)
{
    const st_node *node = st_node_member(root, "socket_mode");
    char *end = NULL;
    if (!node)
        return SLUICE_OK;
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    unsigned long mode = node->text[0] == '0' ? strtoul(node->text, &end, 8) : 0;
    if (!end || *end != '\0' || (mode & ~0666ul) != 0 || (mode & 0600) != 0600)
        return config_fault(parser, node, "\"%s\" is not one of \"0600\", \"0660\", \"0666\"", node->text);
    parser->config->socket_mode = (uint32_t)mode;
    return SLUICE_OK;
}

static sluice_status read_http(const config_parser *parser, const st_node *root)
{
    const st_node *node = st_node_member(root, "http");
    if (!node)
        return SLUICE_OK;
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    const char *colon = strrchr(node->text, ':');
    if (!colon || strchr(node->text, '/'))
        return config_read_path(parser, node, &parser->config->http);
    size_t host = (size_t)(colon - node->text);
    bool loopback = false, valid = pf_address_is_valid(node->text, &loopback);
    const bool local = strncmp(node->text, "127.0.0.1:", host + 1) == 0 ||
                       strncmp(node->text, "[::1]:", host + 1) == 0 ||
                       strncasecmp(node->text, "localhost:", host + 1) == 0;
    if (!valid || !(local || parser->config->http_public)) {
        sluice_status status = config_fault(
            parser, node, "\"%s\" is neither 127.0.0.1:PORT nor [::1]:PORT nor the path of a socket", node->text);
        pf_hint(parser->err,
                "\"http_public\": true serves /metrics and /healthz at any numeric address, without a token");
        return status;
    }
    return config_copy_text(parser, node->text, &parser->config->http);
}

bool host_parse_seconds(const char *text, uint64_t *ret_ms)
{
    uint64_t ms = 0;
    if (!st_parse_seconds(text, &ms) || ms < 100 || ms > HOST_DURATION_MAX_MS)
        return false;
    *ret_ms = ms;
    return true;
}

/* A number of seconds, or a string with a duration. */
static sluice_status expect_seconds(const config_parser *parser, const st_node *node)
{
    if (node->kind == ST_NODE_STRING && strlen(node->text) == node->length)
        return SLUICE_OK;
    return config_expect(parser, node, ST_NODE_NUMBER);
}

static sluice_status read_lag(const config_parser *parser, const st_node *node, uint64_t *lag_ms)
{
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect_seconds(parser, node));
    if (!host_parse_seconds(node->text, lag_ms))
        return config_fault(parser, node, "%s is not a number from 0.1 to 86400", node->text);
    return SLUICE_OK;
}

static sluice_status read_seconds_or_zero(const config_parser *parser, const st_node *node, uint64_t *ms)
{
    if (!node)
        return SLUICE_OK;
    PF_TRY(expect_seconds(parser, node));
    const bool is_zero = st_parse_seconds(node->text, ms) && *ms == 0;
    if (!is_zero && !host_parse_seconds(node->text, ms))
        return config_fault(parser, node, "%s is neither 0 nor a number from 0.1 to 86400", node->text);
    return SLUICE_OK;
}

static sluice_status read_failover(const config_parser *parser, const st_node *object, host_backup_config *backup)
{
    const st_node *heartbeat = st_node_member(object, "heartbeat_seconds");
    if (backup->lag_ms) /* whoever chooses a long lag wants few requests */
        backup->heartbeat_ms = (uint64_t)pf_test_switch(
            "SLUICE_TEST_HEARTBEAT_MS", backup->lag_ms > HEARTBEAT_MS ? (int64_t)backup->lag_ms : HEARTBEAT_MS);
    PF_TRY(config_read_flag(parser, object, "hand_over", &backup->hand_over));
    backup->restart_ms = backup->hand_over ? 0 : RESTART_MS;
    PF_TRY(read_seconds_or_zero(parser, heartbeat, &backup->heartbeat_ms));
    if (backup->heartbeat_ms && !backup->lag_ms)
        return config_plain_fault(parser, heartbeat, "heartbeats need a continuous copy: set \"lag_seconds\"");
    PF_TRY(read_seconds_or_zero(parser, st_node_member(object, "restart_seconds"), &backup->restart_ms));
    if (backup->hand_over && backup->restart_ms)
        return config_plain_fault(parser, object, "with \"hand_over\" no standby waits: remove \"restart_seconds\"");
    PF_TRY(config_read_flag(parser, object, "accept_loss", &backup->accept_loss));
    return config_read_flag(parser, object, "rejoin", &backup->rejoin);
}

/* Does the text begin like an address, such as gs://bucket or s3:/bucket? */
static bool has_scheme(const char *text)
{
    const size_t length = strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789+-");
    return length > 0 && strncmp(text + length, ":/", 2) == 0;
}

static sluice_status read_destination(const config_parser *parser, const st_node *node, char **ret_destination)
{
    if (pf_is_s3_url(node->text))
        return config_copy_text(parser, node->text, ret_destination);
    if (has_scheme(node->text)) /* it is not quoted, since an address may hold keys */
        return config_plain_fault(parser, node,
                                  "this kind of address is not supported: give a directory or s3://BUCKET/PATH");
    if (node->text[0] == '~')
        return config_plain_fault(parser, node, "\"~\" is not expanded: give the directory's full path");
    return config_read_path(parser, node, ret_destination);
}

/* A continuous copy needs no backups besides. Earlier states outlast two backups, so that one backup after a mistake
 * does not replace the last good state. */
static sluice_status read_schedule(const config_parser *parser, const st_node *object, host_backup_config *backup)
{
    PF_TRY(read_lag(parser, st_node_member(object, "lag_seconds"), &backup->lag_ms));
    backup->has_default_schedule = !backup->lag_ms && !st_node_member(object, "every_seconds");
    if (backup->has_default_schedule)
        backup->every_seconds = DAY_SECONDS;
    PF_TRY(config_read_number(parser, object, "every_seconds", 0, YEAR_SECONDS, &backup->every_seconds));
    backup->keep_seconds = 2 * backup->every_seconds;
    if (backup->keep_seconds < DAY_SECONDS)
        backup->keep_seconds = DAY_SECONDS;
    return config_read_number(parser, object, "keep_seconds", 0, 2 * YEAR_SECONDS, &backup->keep_seconds);
}

static sluice_status read_backup(const config_parser *parser, const st_node *object, host_backup_config *backup)
{
    static const char *const names[] = {
        "destination", "every_seconds",     "keep_removed",    "lag_seconds", "keep_seconds",
        "acknowledge", "heartbeat_seconds", "restart_seconds", "hand_over",   "accept_loss",
        "rejoin",      "keep_uncopied",     "scrub_requests",  NULL};
    const st_node *destination;
    backup->keep_removed = UINT64_C(7) * 86400;
    backup->keep_uncopied = UINT64_MAX;
    if (!object)
        return SLUICE_OK;
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(config_require_text(parser, object, "destination", &destination));
    PF_TRY(read_schedule(parser, object, backup));
    PF_TRY(config_read_duration(parser, st_node_member(object, "keep_removed"), &backup->keep_removed));
    PF_TRY(config_read_duration(parser, st_node_member(object, "keep_uncopied"), &backup->keep_uncopied));
    backup->scrub_requests = (uint64_t)pf_test_switch("SLUICE_TEST_SCRUB_REQUESTS", 1200);
    PF_TRY(config_read_number(parser, object, "scrub_requests", 0, 1000000000, &backup->scrub_requests));
    if (backup->lag_ms)
        backup->acknowledge = HOST_ACK_COPIED;
    PF_TRY(config_read_acknowledge(parser, object, &backup->acknowledge));
    PF_TRY(read_failover(parser, object, backup));
    return read_destination(parser, destination, &backup->destination);
}

static sluice_status read_max_statement(const config_parser *parser, const st_node *root, uint64_t *size)
{
    *size = UINT64_C(64) << 20;
    PF_TRY(config_read_size(parser, root, "max_statement", UINT64_C(1) << 20, size));
    return *size <= UINT64_C(1) << 30
               ? SLUICE_OK
               : config_plain_fault(parser, st_node_member(root, "max_statement"), "the largest size is 1G");
}

static sluice_status read_root(const config_parser *parser, const st_node *root)
{
    static const char *const names[] = {"socket",
                                        "socket_mode",
                                        "directory",
                                        "open_graphs",
                                        "stuck_seconds",
                                        "http_graph_ids",
                                        "http",
                                        "workers",
                                        "connections",
                                        "requests_per_second",
                                        "stopped_seconds",
                                        "http_names",
                                        "graphs",
                                        "log",
                                        "api",
                                        "http_public",
                                        "keep_removed",
                                        "backup",
                                        "bolt",
                                        "max_statement",
                                        "defaults",
                                        NULL};
    host_config *config = parser->config;
    PF_TRY(config_expect_members(parser, root, names));
    const st_node *socket = st_node_member(root, "socket");
    if (!socket)
        return config_plain_fault(parser, root, "\"socket\" is missing");
    PF_TRY(config_read_path(parser, socket, &config->socket));
    if (strlen(config->socket) > PF_SOCKET_PATH_MAX)
        return config_plain_fault(parser, socket, "the path of a socket has at most %u bytes", PF_SOCKET_PATH_MAX);
    PF_TRY(read_mode(parser, root));
    PF_TRY(config_read_flag(parser, root, "http_public", &config->http_public));
    PF_TRY(read_http(parser, root));
    PF_TRY(read_api(parser, st_node_member(root, "api"), &config->api));
    PF_TRY(read_max_statement(parser, root, &config->api.max_statement));
    PF_TRY(read_bolt(parser, st_node_member(root, "bolt"), &config->api, &config->bolt));
    PF_TRY(config_read_flag(parser, root, "http_names", &config->http_names));
    PF_TRY(config_read_flag(parser, root, "http_graph_ids", &config->http_graph_ids));
    const st_node *directory = st_node_member(root, "directory");
    if (directory && directory->kind == ST_NODE_STRING && pf_is_s3_url(directory->text))
        return config_plain_fault(parser, directory,
                                  "a local directory was expected: to keep a copy on S3, set \"backup\"");
    if (directory)
        PF_TRY(config_read_path(parser, directory, &config->directory));
    config->keep_removed = UINT64_C(7) * 86400;
    PF_TRY(config_read_duration(parser, st_node_member(root, "keep_removed"), &config->keep_removed));
    if (config->bolt.manage_databases && (!directory || config->keep_removed == 0))
        return config_plain_fault(
            parser, st_node_member(root, "bolt"),
            "\"manage_databases\" needs the host's \"directory\", and a \"keep_removed\" above 0, "
            "so that DROP DATABASE can be undone");
    PF_TRY(read_backup(parser, st_node_member(root, "backup"), &config->backup));
    if (config->backup.lag_ms > 0 && !directory)
        return config_plain_fault(parser, st_node_member(root, "backup"),
                                  "\"lag_seconds\" needs the host's \"directory\", which keeps its term");
    const st_node *log = st_node_member(root, "log");
    if (log)
        PF_TRY(config_expect(parser, log, ST_NODE_STRING));
    config->log_json = log && strcmp(log->text, "json") == 0;
    if (log && !config->log_json && strcmp(log->text, "logfmt") != 0)
        return config_fault(parser, log, "\"%s\" is neither logfmt nor json", log->text);
    PF_TRY(config_read_u32(parser, root, "workers", 1, HOST_WORKERS_MAX, &config->workers));
    PF_TRY(config_read_u32(parser, root, "connections", 1, HOST_CONNECTIONS_MAX, &config->connections));
    config_choose_connections(config, pf_raise_descriptors());
    PF_TRY(config_read_u32(parser, root, "requests_per_second", 1, 1000000, &config->requests_per_second));
    PF_TRY(config_read_u32(parser, root, "stopped_seconds", 0, 86400, &config->stopped_seconds));
    PF_TRY(config_read_u32(parser, root, "stuck_seconds", 1, 86400, &config->stuck_seconds));
    PF_TRY(config_read_u32(parser, root, "open_graphs", 1, 256, &config->open_graphs));
    PF_TRY(config_read_defaults(parser, st_node_member(root, "defaults"), &config->defaults));
    return config_read_graphs(parser, root);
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

static void choose_temporary_directory(const host_config *config)
{
    pf_temporary_offer(config->directory);
    for (uint32_t i = 0; i < config->graph_count; i++)
        pf_temporary_offer(config->graphs[i].path);
    pf_temporary_choose(NULL);
}

sluice_status host_config_read(const char *file, host_config *ret_config, sluice_error *err)
{
    pf_buffer text = {0};
    char *folder = NULL;
    sluice_status status;
    *ret_config = (host_config){0};
    PF_GOTO(status, done, pf_path_folder(file, &folder, err));
    PF_GOTO(status, done, pf_input_read_text(file, CONFIG_BYTES_MAX, &text, err));
    status = host_config_parse(file, folder, text.data ? (const char *)text.data : "", text.length, ret_config, err);
    if (status == SLUICE_OK)
        choose_temporary_directory(ret_config);
done:
    free(folder);
    pf_buffer_free(&text);
    return status;
}

void host_api_config_free(host_api_config *config)
{
    free(config->listen);
    free(config->origins);
    free(config->certificate);
    free(config->key);
    config_free_tokens(&config->operators);
    *config = (host_api_config){0};
}

void host_config_free(host_config *config)
{
    for (uint32_t i = 0; config->graphs && i < config->graph_count; i++)
        host_graph_config_free(&config->graphs[i]);
    free(config->graphs);
    host_graph_config_free(&config->defaults);
    free(config->socket);
    free(config->http);
    free(config->directory);
    free(config->backup.destination);
    host_api_config_free(&config->api);
    host_api_config_free(&config->bolt);
    *config = (host_config){0};
}
