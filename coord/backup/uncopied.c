/*
 * The commits that a copy lacks (coord/backup/follower.h). A new owner reuses the numbers of generations and branches,
 * so records are compared by digest. A digest covers all earlier records, so the first match ends a branch's walk.
 */
#include "coord/backup/uncopied.h"
#include "store/graph/format.h"
#include "store/log/horizon.h"
#include "store/state/state.h"
#include "store/state/writers.h"

typedef struct comparison {
    st_graph *graph, *copy; /* `copy` is NULL if there is none */
    co_uncopied_fn *each;
    co_uncopied_name_fn *each_name; /* may be NULL */
    st_control control;             /* of the copy; read only with `each_name` */
    void *context;
} comparison;

static sluice_status report_generation(const comparison *walk, const char *branch, st_log *log, st_log *copied,
                                       uint64_t number, bool *ret_copied, sluice_error *err)
{
    st_record record = {0};
    st_generation generation = {0};
    pf_sha256 digest;
    bool known = false;
    sluice_status status = st_generation_read(log, number, &record, &generation, err);
    if (status == SLUICE_OK && copied && number <= st_log_end(copied).number)
        status = st_log_digest_at(copied, number, &known, &digest, err);
    *ret_copied = known && pf_sha256_equal(&digest, &record.own);
    const bool is_uncertain = copied ? !known && number <= st_log_end(copied).number && st_log_dropped_count(copied) > 0
                                     : st_log_incarnation(log) < walk->control.next_incarnation;
    for (uint32_t i = generation.commit_count; status == SLUICE_OK && !*ret_copied && i-- > 0;) {
        const st_commit *commit = &generation.commits[i];
        const co_uncopied found = {.branch = branch,
                                   .generation = number,
                                   .commit = commit->id,
                                   .time_us = commit->time_us,
                                   .operation = commit->operation,
                                   .parent = commit->parents[0],
                                   .kind = commit->kind,
                                   .is_uncertain = is_uncertain};
        status = walk->each(walk->context, &found, err);
    }
    st_generation_free(&generation);
    st_record_free(&record);
    return status;
}

/* Raises *first past the generations that the copy had before it dropped them. The binary search starts with the newest,
 * since old fingerprints may be gone. */
static sluice_status skip_shared(st_graph *copy, st_log *copied, st_log *log, uint64_t *first, sluice_error *err)
{
    const uint64_t horizon = st_log_horizon(copied), next = st_log_end(log).number + 1;
    for (uint64_t end = next < horizon ? next : horizon, at = end - 1; *first < end; at = *first + (end - *first) / 2) {
        bool is_shared = false;
        PF_TRY(st_writers_prove_prefix(copy, log, at, &is_shared, err));
        if (is_shared)
            *first = at + 1;
        else
            end = at;
    }
    return SLUICE_OK;
}

static sluice_status compare_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const comparison *walk = context;
    st_log *log = NULL, *copied = NULL;
    char folder[64];
    bool exists = false, done = false;
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch ref cannot be read");
    st_branch_folder(incarnation, folder);
    if (walk->copy)
        PF_TRY(pf_is_there(st_graph_volume(walk->copy), folder, &exists, err));
    if (exists)
        PF_TRY(st_graph_log(walk->copy, incarnation, &copied, err));
    PF_TRY(st_graph_log(walk->graph, incarnation, &log, err));
    PF_TRY(st_log_refresh(log, err));
    uint64_t first = st_log_horizon(log);
    if (copied && st_log_dropped_count(copied) > 0)
        PF_TRY(skip_shared(walk->copy, copied, log, &first, err));
    for (uint64_t number = st_log_end(log).number; !done && number >= first; number--)
        PF_TRY(report_generation(walk, name, log, copied, number, &done, err));
    return SLUICE_OK;
}

static sluice_status compare_ref(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const comparison *walk = context;
    uint64_t copied = 0;
    const sluice_status status = walk->copy && name ? st_ref_read(walk->copy, name, &copied, err) : SLUICE_NOT_FOUND;
    if (status != SLUICE_NOT_FOUND)
        PF_TRY(status);
    pf_error_clear(err);
    return !name || copied == incarnation ? SLUICE_OK : walk->each_name(walk->context, name, false, err);
}

static sluice_status compare_names(comparison *walk, sluice_error *err)
{
    st_control own = {0};
    if (walk->copy)
        PF_TRY(st_control_read(walk->copy, &walk->control, err));
    PF_TRY(st_ref_list(walk->graph, compare_ref, walk, err));
    sluice_status status = st_control_read(walk->graph, &own, err);
    for (uint32_t i = 0; i < own.checkpoint_count && status == SLUICE_OK; i++) {
        const st_checkpoint *copied = st_control_find_checkpoint(&walk->control, own.checkpoints[i].name);
        if (!copied || !pf_id_equal(&copied->commit, &own.checkpoints[i].commit))
            status = walk->each_name(walk->context, own.checkpoints[i].name, true, err);
    }
    st_control_free(&own);
    return status;
}

static bool is_unfinished(const char *directory)
{
    pf_volume *volume = NULL;
    const bool unfinished = pf_volume_open(directory, PF_READ, &volume, NULL) == SLUICE_OK &&
                            pf_stat_path(volume, ST_FORMAT_FILE, &(pf_stat){0}, NULL) == SLUICE_NOT_FOUND;
    pf_volume_close(volume);
    return unfinished;
}

sluice_status co_graph_list_uncopied(st_graph *graph, st_graph *copy, co_uncopied_fn *each, void *context,
                                     sluice_error *err)
{
    comparison walk = {.graph = graph, .copy = copy, .each = each, .context = context};
    return st_ref_list(graph, compare_branch, &walk, err);
}

sluice_status co_copy_list_uncopied(st_graph *graph, const char *copy, co_uncopied_fn *each, void *context,
                                    sluice_error *err)
{
    return co_copy_compare(graph, copy, each, NULL, context, err);
}

sluice_status co_copy_compare(st_graph *graph, const char *copy, co_uncopied_fn *each, co_uncopied_name_fn *each_name,
                              void *context, sluice_error *err)
{
    comparison walk = {.graph = graph, .each = each, .each_name = each_name, .context = context};
    sluice_status status = st_graph_open(copy, PF_READ, &walk.copy, err);
    if (status != SLUICE_OK && status != SLUICE_NOT_FOUND &&
        (status != SLUICE_UNSUPPORTED_FORMAT || !is_unfinished(copy)))
        return status;
    pf_error_clear(err);
    status = each_name ? compare_names(&walk, err) : SLUICE_OK;
    if (status == SLUICE_OK)
        status = st_ref_list(graph, compare_branch, &walk, err);
    st_control_free(&walk.control);
    st_graph_close(walk.copy);
    return status;
}
