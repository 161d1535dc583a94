/*
 * Writes tokens as JSON, for an entry or for an operator (host/manage/manage.h).
 */
#include "host/manage/manage.h"
#include <string.h>

static void put_patterns(st_json *json, const char *name, const char *patterns)
{
    if (!patterns)
        return;
    op_put_array(json, name);
    for (; *patterns; patterns = strchr(patterns, '\n') + 1)
        st_json_bytes_text(json, patterns, strcspn(patterns, "\n"));
    st_json_array_end(json);
}

void host_put_token_members(st_json *json, const host_token *token, bool stored)
{
    char digest[PF_SHA256_TEXT];
    pf_sha256_text(&token->digest, digest);
    if (!stored)
        digest[HOST_TOKEN_ID_DIGITS] = '\0';
    op_put_text(json, "name", token->name);
    op_put_text(json, "role", host_role_names[token->role]);
    op_put_text(json, stored ? "sha256" : "id", digest);
    if (token->expires_us != INT64_MAX)
        host_put_time(json, "expires", token->expires_us);
    put_patterns(json, "branches", token->branches);
    put_patterns(json, "write_branches", token->write_branches);
}

void host_put_token(st_json *json, const host_token *token, bool stored)
{
    st_json_object(json);
    host_put_token_members(json, token, stored);
    st_json_object_end(json);
}

void host_put_tokens(st_json *json, const host_graph *graph)
{
    op_put_array(json, "tokens");
    for (uint32_t i = 0; i < graph->config.tokens.count; i++)
        host_put_token(json, &graph->config.tokens.items[i], false);
    st_json_array_end(json);
}
