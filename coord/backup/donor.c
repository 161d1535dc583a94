/* See coord/backup/donor.h. */
#include "coord/backup/donor.h"
#include "coord/backup/backup_job.h"
#include "coord/gc/gc.h"
#include "platform/array.h"
#include "platform/check.h"
#include "platform/join.h"
#include "store/bucket/owner.h"
#include "store/format/json.h"
#include "store/graph/internal.h"
#include "store/graph/sharing.h"
#include "store/log/fork.h"
#include <stdlib.h>
#include <string.h>

/* Damage lowers the trust. Logs and lists are read before any file is linked, so they are given up first. */
typedef enum donor_trust { TRUST_NOTHING, TRUST_DATA, TRUST_ALL } donor_trust;

typedef struct log_fork {
    uint64_t incarnation, segment;
} log_fork;

typedef struct donation {
    st_graph *source;
    st_graph *graph; /* the donor; NULL if it cannot be opened */
    pf_donor donor;
    PF_ARRAY(log_fork) forks; /* ascending */
    donor_trust trust;
    bool is_marked;
} donation;

/* ---- the common files ---- */

static sluice_status open_log(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err)
{
    return incarnation ? st_graph_log(graph, incarnation, ret_log, err) : st_control_log(graph, ret_log, err);
}

static sluice_status add_fork(donation *own, uint64_t incarnation, sluice_error *err)
{
    log_fork found = {.incarnation = incarnation};
    st_log *local = NULL, *remote = NULL;
    sluice_status status;
    PF_GOTO(status, done, open_log(own->graph, incarnation, &local, err));
    PF_GOTO(status, done, open_log(own->source, incarnation, &remote, err));
    PF_GOTO(status, done, st_log_find_fork(local, remote, &found.segment, err));
    status = PF_ARRAY_PUSH(&own->forks, err, found);
done:
    st_graph_close_idle_logs(own->graph);
    if (status != SLUICE_NOT_FOUND && status != SLUICE_CORRUPT)
        return status;
    pf_error_clear(err); /* no segment is common; the backup reports it if the source needs this log */
    return SLUICE_OK;
}

static sluice_status add_branch_fork(void *own, const char *name, pf_kind kind, sluice_error *err)
{
    uint64_t incarnation = 0;
    return kind == PF_KIND_FOLDER && st_json_text_is_u64(name, &incarnation) ? add_fork(own, incarnation, err)
                                                                             : SLUICE_OK;
}

static sluice_status find_forks(donation *own, sluice_error *err)
{
    PF_TRY(add_fork(own, 0, err));
    PF_TRY(pf_list_if_there(own->donor.volume, "branches", add_branch_fork, own, err));
    PF_ARRAY_SORT(&own->forks, pf_compare_u64);
    return SLUICE_OK;
}

static bool is_below(const char *path, const char *prefix)
{
    return strncmp(path, prefix, strlen(prefix)) == 0;
}

static bool precedes_fork(const donation *own, const char *path)
{
    char directory[64] = ST_CONTROL_FOLDER, lineage[128];
    const uint64_t incarnation = is_below(path, "branches/") ? strtoull(path + strlen("branches/"), NULL, 10) : 0;
    const size_t at = PF_ARRAY_LOWER_BOUND(&own->forks, &incarnation, pf_compare_u64);
    if (incarnation)
        st_branch_folder(incarnation, directory);
    if (at == own->forks.count || own->forks.items[at].incarnation != incarnation || !is_below(path, directory))
        return false;
    const bool is_segment = is_below(path + strlen(directory), "/log/");
    if (!is_segment && !is_below(path + strlen(directory), "/lineage/"))
        return false;
    const uint64_t number = strtoull(strrchr(path, '/') + 1, NULL, 10);
    PF_ALWAYS(PF_JOIN(lineage, sizeof lineage, directory, "/lineage/", PF_DECIMAL(number)));
    /* A segment beside its lineage may have been copied only in part. */
    return number < own->forks.items[at].segment &&
           (!is_segment || pf_stat_path(own->donor.volume, lineage, &(pf_stat){0}, NULL) == SLUICE_NOT_FOUND);
}

static bool is_common(void *context, const char *path)
{
    const donation *own = context;
    const bool is_table = is_below(path, "tables/");
    pf_stat local, remote;
    return own->trust >= (is_table && !strstr(path, "/lists/") ? TRUST_DATA : TRUST_ALL) &&
           (is_table || precedes_fork(own, path)) && pf_stat_path(own->donor.volume, path, &local, NULL) == SLUICE_OK &&
           pf_stat_path(st_graph_volume(own->source), path, &remote, NULL) == SLUICE_OK && local.kind == PF_KIND_FILE &&
           local.size == remote.size;
}

static sluice_status mark_both(void *context, pf_volume *to, sluice_error *err)
{
    donation *own = context;
    if (own->is_marked)
        return SLUICE_OK;
    PF_TRY(st_sharing_begin(own->donor.volume, err));
    PF_TRY(st_sharing_begin(to, err));
    own->is_marked = true;
    return SLUICE_OK;
}

/* ---- the backup ---- */

typedef struct fetch_request {
    const char *source, *destination;
    const co_registry *registry;
    co_backup_hooks hooks;
} fetch_request;

/* Each try opens the source again, because a handle keeps files of the donor open. */
static sluice_status try_backup(donation *own, const fetch_request *request, co_backup_report *ret_report,
                                sluice_error *err)
{
    sluice_status status;
    PF_TRY(co_graph_open(request->source, PF_READ, request->registry, &own->source, err));
    pf_volume *volume = st_graph_volume(own->source);
    PF_GOTO(status, done, st_bucket_require_term(volume, request->hooks.min_term, err));
    if (!own->graph || !pf_id_equal(st_graph_id(own->graph), st_graph_id(own->source)))
        own->trust = TRUST_NOTHING;
    if (own->trust == TRUST_ALL)
        PF_GOTO(status, done, find_forks(own, err));
    pf_volume_set_donor(volume, &own->donor);
    status = co_backup(own->source, request->source, request->destination, request->hooks, ret_report, err);
done:
    st_graph_close(own->source);
    return status;
}

sluice_status co_backup_with_donor(const char *source, const char *donor, const char *destination,
                                   const co_registry *registry, co_backup_hooks hooks, co_backup_report *ret_report,
                                   bool *ret_trusted, sluice_error *err)
{
    const fetch_request request = {source, destination, registry, hooks};
    donation own = {.donor = {.context = &own, .has = is_common, .prepare = mark_both}, .trust = TRUST_ALL};
    pf_volume *result = NULL;
    PF_ALWAYS(!hooks.pool); /* workers would have no donor */
    PF_TRY(pf_volume_open(donor, PF_WRITE, &own.donor.volume, err));
    sluice_status status = st_graph_open(donor, PF_READ, &own.graph, err);
    if (status != SLUICE_OK && status != SLUICE_CORRUPT)
        goto done;
    /* A failed backup has removed the damaged files from the destination, and the next one keeps the others. */
    for (;; own.trust--) {
        pf_error_clear(err);
        status = try_backup(&own, &request, ret_report, err);
        if (status != SLUICE_CORRUPT || own.trust == TRUST_NOTHING)
            break;
    }
    *ret_trusted = own.trust == TRUST_ALL;
    if (status == SLUICE_OK && own.is_marked) { /* it has its FORMAT now */
        PF_GOTO(status, done, pf_volume_open(destination, PF_WRITE, &result, err));
        status = st_sharing_begin(result, err);
    }
done:
    pf_volume_close(result);
    st_graph_close(own.graph);
    pf_volume_close(own.donor.volume);
    free(own.forks.items);
    return status;
}
