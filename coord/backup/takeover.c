/* Raising the term of a copy (coord/backup/follower.h, store/graph/term.h). */
#include "coord/backup/follower.h"
#include "coord/base/request.h"
#include "locks/oslock.h"
#include "platform/check.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/graph/format.h"
#include "store/graph/increment.h"
#include "store/graph/term.h"
#include "store/state/init.h"

#define ROUND_WAIT_MS 5000

/* A round that has checked the earlier term may still commit. */
static sluice_status await_round(pf_volume *volume, sluice_error *err)
{
    pf_file *locks = NULL;
    bool exists = false;
    PF_TRY(pf_is_there(volume, "locks/graph", &exists, err));
    if (!exists)
        return SLUICE_OK;
    PF_TRY(pf_open(volume, "locks/graph", PF_WRITE, &locks, err));
    sluice_status status = pf_lock(locks, LK_GRAPH_BACKUP, 1, PF_LOCK_EXCLUSIVE, pf_deadline_in_ms(ROUND_WAIT_MS), err);
    (void)pf_close(locks, NULL); /* only locked */
    if (status == SLUICE_LIVE_WRITER_CONTENTION) {
        status = pf_fail(err, SLUICE_WRITER_BUSY, "the previous owner is still writing into the copy's directory");
        pf_hint(err, "wait for it or kill it, and run the command again");
    }
    return status;
}

static bool read_stamp(pf_volume *volume, st_cut *ret_stamp)
{
    pf_stat stat;
    return pf_stat_path(volume, ST_FORMAT_FILE, &stat, NULL) == SLUICE_OK &&
           pf_stat_path(volume, ST_BACKUP_BEFORE, &stat, NULL) == SLUICE_NOT_FOUND &&
           st_cut_read(volume, ST_BACKUP_FILE, ret_stamp, NULL) == SLUICE_OK;
}

/* False after any error, which the caller's next round reports. */
static bool is_current(pf_volume *copy, const char *local)
{
    pf_volume *volume = NULL;
    st_cut theirs = {0}, ours = {0};
    const bool current = local && pf_volume_open(local, PF_WRITE, &volume, NULL) == SLUICE_OK &&
                         read_stamp(copy, &theirs) && read_stamp(volume, &ours) && st_cut_equal(&theirs, &ours) &&
                         st_cut_check_tails(volume, &ours, NULL) == SLUICE_OK &&
                         pf_sync_dir(volume, "", NULL) == SLUICE_OK; /* its round may have died before that */
    st_cut_free(&theirs);
    st_cut_free(&ours);
    pf_volume_close(volume);
    return current;
}

static sluice_status raise_term(pf_volume *volume, st_term term, uint64_t min_term, sluice_error *err)
{
    PF_TRY(st_bucket_require_term(volume, min_term, err));
    if (!term.guarded)
        return SLUICE_OK;
    PF_ALWAYS(term.number > 0);
    if (st_is_bucket(volume)) {
        st_bucket_own(volume, term);
        return st_bucket_store_term(volume, pf_deadline_in_ms(CO_WAIT_MS), err);
    }
    PF_TRY(st_term_raise(volume, term, err));
    PF_TRY(await_round(volume, err));
    return st_term_raise(volume, term, err); /* that round may have published FORMAT */
}

static sluice_status open_copy(const char *copy, pf_access access, pf_volume **ret_volume, sluice_error *err)
{
    if (pf_is_s3_url(copy))
        return st_bucket_open(copy, access, ret_volume, err);
    return access == PF_WRITE ? st_folder_prepare(copy, ret_volume, err)
                              : pf_volume_open(copy, access, ret_volume, err);
}

sluice_status co_copy_raise_term(const char *copy, uint64_t term, uint64_t min_term, const char *local,
                                 co_copy_state *ret_state, sluice_error *err)
{
    pf_volume *volume = NULL;
    bool is_graph = false;
    PF_TRY(open_copy(copy, PF_WRITE, &volume, err));
    sluice_status status = raise_term(volume, (st_term){true, term}, min_term, err);
    if (status == SLUICE_OK)
        status = pf_is_there(volume, ST_FORMAT_FILE, &is_graph, err);
    *ret_state = !is_graph ? CO_COPY_UNFINISHED : is_current(volume, local) ? CO_COPY_CURRENT : CO_COPY_DIFFERS;
    pf_volume_close(volume);
    return status;
}

typedef struct comparison {
    st_graph *graph;
    st_cut stamp;
} comparison;

static sluice_status compare_cuts(void *context, const st_cut *cut, sluice_error *err)
{
    const comparison *sides = context;
    st_graph *view = NULL;
    PF_TRY(st_graph_at(st_graph_volume(sides->graph), cut, &view, err));
    const sluice_status status = st_cut_check_continues(view, &sides->stamp, err);
    st_graph_close(view);
    return status;
}

static sluice_status compare_with(pf_volume *copy, const char *local, bool *ret_ahead, sluice_error *err)
{
    comparison sides = {0};
    sluice_error cause = {0};
    const bool interrupted = pf_stat_path(copy, ST_BACKUP_BEFORE, &(pf_stat){0}, NULL) == SLUICE_OK;
    const sluice_status status = st_cut_read(copy, interrupted ? ST_BACKUP_BEFORE : ST_BACKUP_FILE, &sides.stamp, err);
    *ret_ahead = status == SLUICE_OK && st_graph_open(local, PF_WRITE, &sides.graph, &cause) == SLUICE_OK &&
                 pf_id_equal(&sides.stamp.graph, st_graph_id(sides.graph)) &&
                 co_backup_with_cut(sides.graph, compare_cuts, &sides, &cause) == SLUICE_ALREADY_EXISTS;
    st_graph_close(sides.graph);
    st_cut_free(&sides.stamp);
    return status;
}

sluice_status co_copy_claim(const char *copy, uint64_t term, uint64_t min_term, const char *local, bool *ret_ahead,
                            sluice_error *err)
{
    pf_volume *volume = NULL;
    *ret_ahead = false;
    PF_TRY(open_copy(copy, term ? PF_WRITE : PF_READ, &volume, err));
    sluice_status status = raise_term(volume, (st_term){term > 0, term}, min_term, err);
    if (status == SLUICE_OK && local)
        status = compare_with(volume, local, ret_ahead, err);
    pf_volume_close(volume);
    return status;
}
