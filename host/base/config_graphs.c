/*
 * Reads a graph's name, settings and tokens, from the configuration, a tenant's entry or a request.
 */
#include "host/base/config_parser.h"
#include "platform/s3/s3.h"
#include "store/value/scalar.h"
#include <stdlib.h>
#include <string.h>

#define NAME_MAX_BYTES 255u

sluice_status config_read_acknowledge(const config_parser *parser, const st_node *object, host_acknowledge *value)
{
    static const char *const names[] = {"local", "copied"};
    uint32_t choice = *value;
    PF_TRY(config_read_choice(parser, object, "acknowledge", names, 2, &choice));
    *value = (host_acknowledge)choice;
    if (choice == HOST_ACK_COPIED && parser->config && parser->config->backup.lag_ms == 0)
        return config_plain_fault(parser, st_node_member(object, "acknowledge"),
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
    PF_TRY(config_expect(parser, list, ST_NODE_ARRAY));
    if (list->count > HOST_UIDS_MAX)
        return config_plain_fault(parser, list, "more than %u users", HOST_UIDS_MAX);
    for (const st_node *item = list->first; item; item = item->next) {
        char *end = NULL;
        PF_TRY(config_expect(parser, item, ST_NODE_NUMBER));
        unsigned long long user = item->text[0] == '-' ? UINT64_MAX : strtoull(item->text, &end, 10);
        if (!end || *end != '\0' || user >= UINT32_MAX)
            return config_fault(parser, item, "%s is not a user id", item->text);
        users->uids[users->count++] = (uint32_t)user;
    }
    return SLUICE_OK;
}

/* Names stand in messages and in lists for people: no control characters, no edges that cannot be seen. */
bool host_graph_name_is_valid(const char *name, size_t length)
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
    PF_TRY(config_expect(parser, node, ST_NODE_STRING));
    if (!host_graph_name_is_valid(node->text, node->length))
        return config_plain_fault(parser, node, "a name must have 1 to %u bytes, no control characters and no \"/\"",
                                  NAME_MAX_BYTES);
    return config_copy_text(parser, node->text, &graph->name);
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
    if (!host_graph_name_is_valid(graph->path + start, length - start))
        return config_plain_fault(parser, object, "the last path component is not a valid name: set \"name\"");
    graph->name = strndup(graph->path + start, length - start);
    return graph->name ? SLUICE_OK : pf_fail_memory(parser->err);
}

/* ---- tokens ---- */

const char *const host_role_names[HOST_OPERATOR + 1] = {"read", "write", "admin", "operator"};

/* Without a colon, so that no token can sign commits as "uid:N". */
bool host_token_name_is_valid(const char *name, size_t length)
{
    static const char allowed[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.@ ";
    return length < HOST_ACTOR_BYTES && host_graph_name_is_valid(name, length) && strspn(name, allowed) == length;
}

static sluice_status read_patterns(const config_parser *parser, const st_node *list, char **ret_patterns)
{
    size_t length = 0;
    if (!list)
        return SLUICE_OK;
    PF_TRY(config_expect(parser, list, ST_NODE_ARRAY));
    if (list->count == 0 || list->count > HOST_PATTERNS_MAX)
        return config_plain_fault(parser, list, "1 to %u patterns were expected", HOST_PATTERNS_MAX);
    for (const st_node *item = list->first; item; item = item->next) {
        PF_TRY(config_expect(parser, item, ST_NODE_STRING));
        bool valid = item->length > 0 && item->length <= NAME_MAX_BYTES;
        for (size_t i = 0; valid && i < item->length; i++)
            valid = (unsigned char)item->text[i] >= ' ';
        if (!valid)
            return config_plain_fault(parser, item, "a pattern has 1 to %u bytes and no control characters",
                                      NAME_MAX_BYTES);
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
        PF_TRY(config_expect(parser, expires, ST_NODE_STRING));
        if (st_parse_timestamp(expires->text, expires->length, &token->expires_us) != ST_PARSE_OK)
            return config_fault(parser, expires, "\"%s\" is not a time such as 2027-01-31T12:00:00Z", expires->text);
    }
    PF_TRY(read_patterns(parser, st_node_member(object, "branches"), &token->branches));
    PF_TRY(read_patterns(parser, st_node_member(object, "write_branches"), &token->write_branches));
    if (of_operator && (token->branches || token->write_branches))
        return config_plain_fault(parser, object, "an operator's token cannot be limited to branches");
    return SLUICE_OK;
}

static sluice_status read_token(const config_parser *parser, const st_node *object, bool of_operator, host_token *token)
{
    static const char *const names[] = {"name", "role", "sha256", "expires", "branches", "write_branches", NULL};
    const st_node *name, *role, *digest;
    PF_TRY(config_expect_members(parser, object, names));
    PF_TRY(config_require_text(parser, object, "name", &name));
    PF_TRY(config_require_text(parser, object, "role", &role));
    PF_TRY(config_require_text(parser, object, "sha256", &digest));
    if (!host_token_name_is_valid(name->text, name->length))
        return config_plain_fault(parser, name, "a name has 1 to %u letters, digits, spaces and - _ . @",
                                  HOST_ACTOR_BYTES - 1);
    memcpy(token->name, name->text, name->length + 1);
    if (!pf_sha256_parse(digest->text, &token->digest))
        return config_plain_fault(parser, digest, "64 lower-case hex digits were expected; see `sluice help token`");
    PF_TRY(read_limits(parser, object, of_operator, token));
    for (token->role = HOST_READER; token->role <= HOST_OPERATOR; token->role++)
        if (strcmp(role->text, host_role_names[token->role]) == 0 && (token->role == HOST_OPERATOR) == of_operator)
            return SLUICE_OK;
    return config_fault(parser, role, "\"%s\" is not %s", role->text,
                        of_operator ? "operator; other tokens belong to a graph" : "one of read, write, admin");
}

sluice_status config_read_tokens(const config_parser *parser, const st_node *object, bool of_operators,
                                 host_tokens *tokens)
{
    const st_node *list = st_node_member(object, "tokens");
    if (!list)
        return SLUICE_OK;
    PF_TRY(config_expect(parser, list, ST_NODE_ARRAY));
    if (list->count > HOST_TOKENS_MAX)
        return config_plain_fault(parser, list, "more than %u tokens", HOST_TOKENS_MAX);
    tokens->items = calloc((size_t)list->count + 1, sizeof *tokens->items);
    if (!tokens->items)
        return pf_fail_memory(parser->err);
    for (const st_node *item = list->first; item; item = item->next) {
        host_token *token = &tokens->items[tokens->count++];
        PF_TRY(read_token(parser, item, of_operators, token));
        for (uint32_t i = 0; i + 1 < tokens->count; i++)
            if (pf_sha256_equal(&tokens->items[i].digest, &token->digest))
                return config_plain_fault(parser, item, "this token is already listed as tokens[%u]", i);
    }
    return SLUICE_OK;
}

/* ---- graphs ---- */

static const char *const graph_members[] = {"path",    "name",   "aws_profile", CONFIG_INHERITABLE, "mode", "uids",
                                            "readers", "tokens", "acknowledge", "read_only",        NULL};
#define SETTINGS (graph_members + 3)

static sluice_status read_settings(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    uint32_t mode = HOST_OPTIMISTIC;
    PF_TRY(config_read_inheritable(parser, object, graph));
    PF_TRY(config_read_choice(parser, object, "mode", modes, sizeof modes / sizeof modes[0], &mode));
    graph->mode = (host_mode)mode;
    PF_TRY(config_read_acknowledge(parser, object, &graph->acknowledge));
    PF_TRY(config_read_flag(parser, object, "read_only", &graph->refuses_writes));
    PF_TRY(config_read_tokens(parser, object, false, &graph->tokens));
    PF_TRY(read_users(parser, object, "readers", &graph->readers));
    return read_users(parser, object, "uids", &graph->users);
}

static sluice_status read_graph(const config_parser *parser, const st_node *object, host_graph_config *graph)
{
    *graph = config_built_in;
    PF_TRY(config_expect_members(parser, object, graph_members));
    const st_node *path = st_node_member(object, "path");
    if (!path)
        return config_plain_fault(parser, object, "\"path\" is missing");
    bool in_bucket = path->kind == ST_NODE_STRING && pf_is_s3_url(path->text);
    PF_TRY(in_bucket ? config_copy_text(parser, path->text, &graph->path)
                     : config_read_path(parser, path, &graph->path));
    PF_TRY(read_name(parser, object, graph));
    PF_TRY(read_settings(parser, object, graph));
    const st_node *profile = st_node_member(object, "aws_profile");
    if (profile) {
        PF_TRY(config_expect(parser, profile, ST_NODE_STRING));
        if (!in_bucket || profile->length == 0 || strlen(profile->text) != profile->length)
            return config_plain_fault(parser, profile,
                                      "the name of a profile was expected, for a graph with an s3:// path");
        PF_TRY(config_copy_text(parser, profile->text, &graph->aws_profile));
    }
    if (in_bucket && graph->quota)
        return config_plain_fault(
            parser, object,
            "\"quota\" needs a local directory, because other machines write to a bucket unseen: set the "
            "bucket's own quota instead");
    return SLUICE_OK;
}

sluice_status host_settings_read(const char *file, const st_node *name, const st_node *settings,
                                 host_graph_config *ret_graph, sluice_error *err)
{
    const config_parser parser = {.file = file, .err = err};
    *ret_graph = config_built_in;
    PF_TRY(read_given_name(&parser, name, ret_graph));
    if (!settings)
        return SLUICE_OK;
    PF_TRY(config_expect_members(&parser, settings, SETTINGS));
    return read_settings(&parser, settings, ret_graph);
}

static sluice_status check_twins(const config_parser *parser, const st_node *list)
{
    const host_config *config = parser->config;
    const st_node *item = list->first;
    for (uint32_t i = 0; item && i < config->graph_count; i++, item = item->next) {
        for (uint32_t j = 0; j < i; j++) {
            if (strcmp(config->graphs[i].path, config->graphs[j].path) == 0)
                return config_plain_fault(parser, item, "this path is already used by graphs[%u]", j);
            if (strcmp(config->graphs[i].name, config->graphs[j].name) == 0)
                return config_fault(parser, item, "the name \"%s\" is already used by graphs[%u]",
                                    config->graphs[i].name, j);
        }
    }
    return SLUICE_OK;
}

sluice_status config_read_graphs(const config_parser *parser, const st_node *root)
{
    const st_node *list = st_node_member(root, "graphs");
    uint32_t at = 0;
    if (!list)
        return parser->config->directory ? SLUICE_OK : config_plain_fault(parser, root, "\"graphs\" is missing");
    PF_TRY(config_expect(parser, list, ST_NODE_ARRAY));
    if (list->count > HOST_GRAPHS_MAX)
        return config_plain_fault(parser, list, "more than %u graphs", HOST_GRAPHS_MAX);
    parser->config->graphs = calloc((size_t)list->count + 1, sizeof *parser->config->graphs);
    if (!parser->config->graphs)
        return pf_fail_memory(parser->err);
    parser->config->graph_count = list->count;
    for (const st_node *item = list->first; item; item = item->next)
        PF_TRY(read_graph(parser, item, &parser->config->graphs[at++]));
    return check_twins(parser, list);
}

void config_free_tokens(host_tokens *tokens)
{
    for (uint32_t i = 0; i < tokens->count; i++) {
        free(tokens->items[i].branches);
        free(tokens->items[i].write_branches);
    }
    free(tokens->items);
}

void host_graph_config_free(host_graph_config *config)
{
    for (uint32_t i = 0; config->stated & HOST_SET_OPTIMIZE && i < config->maintenance.optimize.branch_count; i++)
        free(config->maintenance.optimize.branches[i]);
    free(config->path);
    free(config->name);
    free(config->aws_profile);
    config_free_tokens(&config->tokens);
    *config = (host_graph_config){0};
}
