/* See host/access/withdrawn.h. */
#include "host/access/withdrawn.h"
#include "host/access/access.h"
#include <string.h>

bool host_is_same_limit(const char *one, const char *other)
{
    return one && other ? strcmp(one, other) == 0 : one == other;
}

static bool covers_patterns(const char *granted, const char *own)
{
    return !granted || host_is_same_limit(granted, own);
}

bool host_token_is_still_granted(const host_token *token, const host_tokens *later)
{
    const host_token *granted = host_token_find(later, &token->digest);
    return granted && granted->role >= token->role && granted->expires_us >= token->expires_us &&
           covers_patterns(granted->branches, token->branches) &&
           covers_patterns(granted->write_branches, token->write_branches);
}

static bool withdraws_token(const host_tokens *earlier, const host_tokens *later)
{
    for (uint32_t i = 0; i < earlier->count; i++)
        if (!host_token_has_expired(&earlier->items[i]) && !host_token_is_still_granted(&earlier->items[i], later))
            return true;
    return false;
}

bool host_settings_withdraw_access(const host_graph_config *earlier, const host_graph_config *later)
{
    for (uint32_t i = 0; i < earlier->users.count; i++)
        if (!host_is_among(&later->users, earlier->users.uids[i]))
            return true;
    for (uint32_t i = 0; i < earlier->readers.count; i++) {
        const uint32_t reader = earlier->readers.uids[i];
        if (!host_is_among(&later->readers, reader) && !host_is_among(&later->users, reader))
            return true;
    }
    return withdraws_token(&earlier->tokens, &later->tokens);
}

/* A graph that is not listed grants nothing. */
static const host_graph_config *find_settings(const host_config *config, const char *name)
{
    static const host_graph_config none;
    for (uint32_t i = 0; i < config->graph_count; i++)
        if (strcmp(config->graphs[i].name, name) == 0)
            return &config->graphs[i];
    return &none;
}

bool host_config_withdraws_access(const host_config *earlier, const host_config *later)
{
    for (uint32_t i = 0; i < earlier->graph_count; i++)
        if (host_settings_withdraw_access(&earlier->graphs[i], find_settings(later, earlier->graphs[i].name)))
            return true;
    return withdraws_token(&earlier->api.operators, &later->api.operators);
}
