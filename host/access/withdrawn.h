/*
 * Compares two versions of a graph's settings, or of a host's configuration, to find the access that was withdrawn.
 *
 * A token keeps its access if the later version has it with no lower role, no earlier expiry and no other limit to branches.
 * A user keeps it if the later version lists that user with no fewer rights.
 */
#ifndef HOST_ACCESS_WITHDRAWN_H
#define HOST_ACCESS_WITHDRAWN_H

#include "host/base/config.h"

bool host_is_same_limit(const char *one, const char *other); /* patterns as in host_token */
bool host_token_is_still_granted(const host_token *token, const host_tokens *later);
/* In these two, a token that has expired has no access to lose. */
bool host_settings_withdraw_access(const host_graph_config *earlier, const host_graph_config *later);
bool host_config_withdraws_access(const host_config *earlier, const host_config *later);

#endif
