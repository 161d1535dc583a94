/*
 * Backups to a path or an address, once (coord/backup/backup.h) or in rounds (coord/backup/follower.h).
 *
 * A deletion on an object store cannot be fenced, and need not be: a sweep deletes only what one ROOT without a lease did
 * not name, and a later owner starts from that ROOT or a successor. Backups of one term must not overlap each other.
 *
 * Once ROOT has its term, an owner may upload without a lease. A collector with a lower term or none that has listed such
 * an upload reads that term next, and stops. Any other first completes a round, after which the swap of an interrupted
 * round can no longer land, and each of its uploads is either named or will never be.
 */
#include "coord/backup/backup_job.h"
#include "coord/backup/follower.h"
#include "coord/backup/slice.h"
#include "coord/control/past.h"
#include "coord/gc/gc.h"
#include "coord/targets/summary.h"
#include "platform/check.h"
#include "platform/files/user_file.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/graph/calls.h"
#include "store/graph/transaction.h"
#include "store/state/init.h"
#include <stdlib.h>
#include <string.h>

#define TIDY_MS    60000
#define COLLECT_MS 3600000 /* for the shards of replaced summaries */

struct co_follower {
    st_graph *source;
    co_backup_hooks hooks;
    pf_volume *bucket; /* the copy, if it is on an object store */
    bool is_stale;     /* that handle may be behind */
    bool has_failed;   /* the last round */
    bool has_rounds;   /* which must not wait for all deletions in a directory */
    co_backup_memory memory;
    pf_deadline tidy_due;
    pf_deadline collect_due; /* a tidy before it reads no history, unless the memory says that there is garbage */
    pf_deadline expiry;      /* of the next earlier state */
    pf_deadline recheck;     /* of the garbage that a slice has left, or that the source still had */
    char destination[];
};

static sluice_status check_paths(const char *graph, const char *destination, sluice_error *err)
{
    bool inside = pf_path_is_inside(destination, graph);
    if (!inside && !pf_path_is_inside(graph, destination))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, inside ? "the backup would be inside the graph" : "the graph is inside DEST");
    pf_hint(err, pf_is_s3_url(destination) ? "choose a separate prefix, preferably in another bucket"
                                           : "choose a directory elsewhere, preferably on another disk");
    return SLUICE_USAGE;
}

sluice_status co_follower_open(st_graph *source, const char *source_path, const char *destination,
                               co_backup_hooks hooks, co_follower **ret_follower, sluice_error *err)
{
    pf_volume *bucket = NULL;
    PF_TRY(check_paths(source_path, destination, err));
    if (pf_is_s3_url(destination)) {
        PF_TRY(st_bucket_open_target(destination, &bucket, err));
        st_bucket_own(bucket, co_backup_term(&hooks));
    }
    const sluice_status status = bucket ? st_bucket_require_term(bucket, hooks.min_term, err) : SLUICE_OK;
    co_follower *follower = status == SLUICE_OK ? malloc(sizeof *follower + strlen(destination) + 1) : NULL;
    if (!follower) {
        pf_volume_close(bucket);
        return status == SLUICE_OK ? pf_fail_memory(err) : status;
    }
    *follower = (co_follower){.source = source,
                              .hooks = hooks,
                              .bucket = bucket,
                              .tidy_due = PF_FOREVER,
                              .collect_due = PF_AT_ONCE,
                              .expiry = PF_FOREVER,
                              .recheck = PF_FOREVER};
    if (!hooks.tidy_ms)
        follower->hooks.tidy_ms = co_tidy_interval_ms(hooks.keep_seconds);
    memcpy(follower->destination, destination, strlen(destination) + 1);
    follower->hooks.destination = follower->destination;
    *ret_follower = follower;
    return SLUICE_OK;
}

void co_follower_close(co_follower *follower)
{
    if (!follower)
        return;
    co_backup_forget(&follower->memory);
    st_cut_free(&follower->memory.cut);
    pf_volume_close(follower->bucket);
    free(follower);
}

static sluice_status open_copy(co_follower *follower, bool creates, pf_volume **ret_volume, sluice_error *err)
{
    if (follower->bucket) {
        st_bucket_set_fresh(follower->bucket, !follower->is_stale);
        PF_TRY(st_bucket_refresh(follower->bucket, err));
        follower->is_stale = false;
        st_bucket_share(follower->bucket);
        *ret_volume = follower->bucket;
        return SLUICE_OK;
    }
    PF_TRY(creates ? st_folder_prepare(follower->destination, ret_volume, err)
                   : pf_volume_open(follower->destination, PF_WRITE, ret_volume, err));
    pf_volume_leave_to_parent(*ret_volume);
    const sluice_status status = follower->hooks.fetches ? SLUICE_OK : st_fence_check(*ret_volume, err);
    if (status != SLUICE_OK)
        pf_volume_close(*ret_volume);
    return status;
}

static pf_deadline earlier(pf_deadline a, pf_deadline b)
{
    return a.monotonic_ns < b.monotonic_ns ? a : b;
}

static int64_t limit_by_keep(int64_t most_ms, uint64_t keep_seconds)
{
    const int64_t keep_ms = (int64_t)keep_seconds * 1000;
    return keep_ms > 0 && keep_ms < most_ms ? keep_ms : most_ms;
}

int64_t co_tidy_interval_ms(uint64_t keep_seconds)
{
    return limit_by_keep(TIDY_MS, keep_seconds);
}

/* While an earlier state awaits its expiry, newer garbage belongs to states that expire later still. */
static bool is_collection_due(const co_follower *follower)
{
    return pf_deadline_passed(earlier(follower->collect_due, follower->recheck)) ||
           (follower->memory.has_garbage && follower->expiry.monotonic_ns == PF_FOREVER.monotonic_ns);
}

/* A collection reads every kept state, so it waits for several to expire: 1/24 of their lifetime, at most COLLECT_MS. */
static pf_deadline batch_expiry(const co_follower *follower, int64_t first_us)
{
    const int64_t left_ms = (first_us - pf_wall_us()) / 1000;
    const int64_t wait_ms = (int64_t)follower->hooks.keep_seconds * 1000 / 24;
    return pf_deadline_in_ms((left_ms > 0 ? left_ms + 1 : 1) + (wait_ms < COLLECT_MS ? wait_ms : COLLECT_MS));
}

static sluice_status collect(co_follower *follower, st_graph *copy, co_backup_report *report, co_garbage *garbage,
                             sluice_error *err)
{
    const bool expires = follower->hooks.keep_seconds > 0 || follower->hooks.drops_past;
    const co_gc_options options = {.files_only = true,
                                   .keep_seconds = expires ? follower->hooks.keep_seconds : UINT32_MAX,
                                   .deferred = garbage ? &garbage->keys : NULL};
    co_gc_report gone = {0};
    bool finished = true;
    if (!is_collection_due(follower))
        return SLUICE_OK;
    PF_TRY(garbage && follower->has_rounds && !follower->bucket ? co_collect_slice(copy, options, &gone, &finished, err)
                                                                : co_gc_with(copy, &options, &gone, err));
    follower->recheck = finished ? PF_FOREVER : pf_deadline_in_ms(0);
    report->removed_files += gone.files;
    follower->memory.has_garbage = false;
    follower->expiry = gone.next_expiry_us ? batch_expiry(follower, gone.next_expiry_us) : PF_FOREVER;
    follower->collect_due = earlier(follower->expiry, pf_deadline_in_ms(COLLECT_MS));
    return SLUICE_OK;
}

/* Step 7 of backup.c. The copy's logs must stay prefixes of the graph's, or the next backup is refused.
 * Without `garbage` it also sweeps. */
static sluice_status tidy(co_follower *follower, co_backup_report *report, co_garbage *garbage, sluice_error *err)
{
    const st_term term = co_backup_term(&follower->hooks);
    const co_registry *registry;
    pf_volume *volume = NULL;
    st_graph *graph = NULL;
    sluice_status status;

    /* The swap of a failed round might still land, and name uploads that have no lease. */
    PF_ALWAYS(!garbage || !follower->bucket || term.number == 0 || !follower->has_failed);
    follower->is_stale = true;
    co_backup_forget(&follower->memory);
    PF_TRY(co_graph_registry(follower->source, &registry, err));
    PF_TRY(open_copy(follower, false, &volume, err));
    PF_TRY(co_graph_open_on(volume, PF_WRITE, registry, &graph, err));
    PF_GOTO(status, done, st_term_admit(volume, &term, err));
    if (st_graph_in_bucket(graph))
        co_summaries_update_all(graph);
    if (!report->first)
        status = collect(follower, graph, report, garbage, err);
    if (garbage && status == SLUICE_OK && follower->bucket && !report->first) {
        garbage->marking.origin = st_bucket_origin(volume);
        garbage->marking.sequence = st_bucket_sequence(volume);
    } else if (garbage) {
        co_garbage_free(garbage);
    }
done:
    st_graph_close(graph);
    return status;
}

/* Makes the garbage safe to delete concurrently with rounds. No round shows when the source deletes the rest. */
static sluice_status spare_source_files(co_follower *follower, co_garbage *garbage, sluice_error *err)
{
    bool spared = true;
    if (garbage->keys.length == 0)
        return SLUICE_OK;
    const sluice_status status = co_garbage_spare(garbage, st_graph_volume(follower->source), &spared, err);
    follower->recheck =
        spared ? pf_deadline_in_ms(limit_by_keep(COLLECT_MS, follower->hooks.keep_seconds)) : PF_FOREVER;
    return status;
}

static sluice_status copy_all(co_follower *follower, co_backup_report *ret_report, sluice_error *err)
{
    pf_volume *volume = NULL;
    if (follower->hooks.owner.run)
        PF_TRY(follower->hooks.owner.run(follower->hooks.owner.context, err));
    PF_TRY(open_copy(follower, true, &volume, err));
    int64_t since_us = 0;
    PF_TRY(follower->bucket
               ? co_backup_into_bucket(follower->source, volume, follower->hooks, ret_report, err)
               : co_backup_run(follower->source, volume, follower->destination, follower->hooks, ret_report, err));
    if (ret_report->first)
        PF_TRY(co_past_since(st_graph_volume(follower->source), &since_us, err));
    /* The log segments that the source keeps for earlier states have come along, and may hold erased rows. */
    return since_us ? tidy(follower, &(co_backup_report){0}, NULL, err) : SLUICE_OK;
}

static sluice_status copy_new(co_follower *follower, co_backup_report *ret_report, sluice_error *err)
{
    pf_volume *volume = NULL;
    pf_error_clear(err);
    PF_TRY(open_copy(follower, false, &volume, err));
    return co_backup_increment(follower->source, volume, follower->hooks, &follower->memory, ret_report, err);
}

sluice_status co_follower_round(co_follower *follower, co_backup_report *ret_report, sluice_error *err)
{
    *ret_report = (co_backup_report){0};
    PF_TRY(st_bucket_refresh(st_graph_volume(follower->source), err));
    sluice_status status = copy_new(follower, ret_report, err);
    if (status == SLUICE_READ_SET_CHANGED)
        status = copy_new(follower, ret_report, err);
    if (status == SLUICE_NOT_FOUND || status == SLUICE_CORRUPT || status == SLUICE_ALREADY_EXISTS) {
        pf_error_clear(err);
        status = copy_all(follower, ret_report, err);
        follower->memory.has_garbage |= !ret_report->first;
        if (follower->bucket)
            st_bucket_forget_objects(follower->bucket);
    }
    /* A round whose reply was lost may have changed the copy. */
    ret_report->changed = status == SLUICE_OK && (ret_report->changed || follower->has_failed);
    follower->is_stale = follower->has_failed = status != SLUICE_OK;
    if (status == SLUICE_OK &&
        (follower->memory.has_garbage || (ret_report->first ? ret_report->all_files > 0 : ret_report->changed)))
        follower->tidy_due = earlier(follower->tidy_due, pf_deadline_in_ms(follower->hooks.tidy_ms));
    st_graph_trim(follower->source); /* an open file would keep its space and content after gc */
    if (st_graph_in_bucket(follower->source))
        st_bucket_unload_images(st_graph_volume(follower->source));
    return status;
}

pf_deadline co_follower_tidy_due(const co_follower *follower)
{
    return follower->tidy_due;
}

sluice_status co_follower_tidy(co_follower *follower, co_garbage *ret_garbage, sluice_error *err)
{
    pf_volume *source = st_graph_volume(follower->source);
    *ret_garbage = (co_garbage){0};
    follower->has_rounds = true;
    st_graph_close_idle_logs(follower->source); /* else it would keep that of every deleted branch */
    st_graph_release_history(follower->source);
    sluice_status status = SLUICE_OK;
    if (follower->bucket && follower->hooks.term > 0) /* there may be uploads without a lease */
        status = co_follower_round(follower, &(co_backup_report){0}, err);
    if (status == SLUICE_OK && st_is_bucket(source)) /* the copy has these files now */
        status = st_bucket_evict_graph(source, err);
    if (status == SLUICE_OK)
        status = tidy(follower, &(co_backup_report){0}, ret_garbage, err);
    if (status == SLUICE_OK)
        status = spare_source_files(follower, ret_garbage, err);
    follower->tidy_due =
        status == SLUICE_OK ? earlier(follower->expiry, follower->recheck) : pf_deadline_in_ms(TIDY_MS);
    return status;
}

/* The stamp of the last round into it shows that this is still due. */
sluice_status co_follower_tidy_source(co_follower *follower, sluice_error *err)
{
    pf_volume *volume = st_graph_volume(follower->source);
    bool is_due = false, finished = false;
    PF_TRY(pf_is_there(volume, ST_BACKUP_FILE, &is_due, err));
    if (!is_due || st_is_bucket(volume))
        return SLUICE_OK;
    PF_TRY(co_collect_slice(follower->source, (co_gc_options){.files_only = true}, &(co_gc_report){0}, &finished, err));
    st_graph_trim(follower->source);
    if (!finished) {
        follower->tidy_due = pf_deadline_in_ms(0);
        return SLUICE_OK;
    }
    if (follower->bucket) /* its downloads may include files that the previous owner has deleted */
        PF_TRY(st_bucket_evict_graph(follower->bucket, err));
    return st_cut_remove(volume, ST_BACKUP_FILE, err);
}

sluice_status co_backup(st_graph *graph, const char *graph_path, const char *destination, co_backup_hooks hooks,
                        co_backup_report *ret_report, sluice_error *err)
{
    co_follower *follower = NULL;
    *ret_report = (co_backup_report){0};
    PF_TRY(co_follower_open(graph, graph_path, destination, hooks, &follower, err));
    const sluice_status status = copy_all(follower, ret_report, err);
    if (status == SLUICE_OK && (follower->bucket ? !hooks.shares_term : !ret_report->first))
        (void)tidy(follower, ret_report, hooks.garbage, NULL);   /* the backup is complete without it */
    if (hooks.garbage && hooks.term > 0)                         /* only an owner has concurrent rounds */
        (void)spare_source_files(follower, hooks.garbage, NULL); /* an error spares all */
    co_follower_close(follower);
    return status;
}
