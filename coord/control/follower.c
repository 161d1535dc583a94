/* A follower (coord/control/follower.h). Each round is a complete backup. */
#include "coord/control/follower.h"
#include "store/bucket/bucket.h"
#include <stdlib.h>
#include <string.h>

struct co_follower {
    st_graph *source;
    char *source_path, *destination;
    co_backup_hooks hooks;
};

sluice_status co_follower_open(st_graph *source, const char *source_path, const char *destination,
                               co_backup_hooks hooks, co_follower **ret_follower, sluice_error *err)
{
    co_follower *follower = malloc(sizeof *follower);
    if (follower)
        *follower = (co_follower){source, strdup(source_path), strdup(destination), hooks};
    if (!follower || !follower->source_path || !follower->destination) {
        co_follower_close(follower);
        return pf_fail_memory(err);
    }
    *ret_follower = follower;
    return SLUICE_OK;
}

sluice_status co_follower_round(co_follower *follower, co_backup_report *ret_report, sluice_error *err)
{
    PF_TRY(st_bucket_refresh(st_graph_volume(follower->source), err));
    PF_TRY(co_backup(follower->source, follower->source_path, follower->destination, follower->hooks, ret_report, err));
    ret_report->changed = true;
    return SLUICE_OK;
}

pf_deadline co_follower_tidy_due(const co_follower *follower)
{
    (void)follower;
    return PF_FOREVER;
}

sluice_status co_follower_tidy(co_follower *follower, sluice_error *err)
{
    return co_follower_round(follower, &(co_backup_report){0}, err);
}

void co_follower_close(co_follower *follower)
{
    if (!follower)
        return;
    free(follower->source_path);
    free(follower->destination);
    free(follower);
}

sluice_status co_copy_raise_term(const char *copy, uint64_t term, const char *local, co_copy_state *ret_state,
                                 sluice_error *err)
{
    (void)copy, (void)term, (void)local, (void)err;
    *ret_state = CO_COPY_DIFFERS;
    return SLUICE_OK;
}
