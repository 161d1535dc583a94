/*
 * Verifies a graph's copy in the backup of a host, and tells its damage from that of the graph (host/backup/archive.h).
 * It changes nothing and takes no lock.
 */
#include "store/verify/verify.h"
#include "coord/control/past.h"
#include "host/backup/archive.h"
#include "ops/table.h"
#include "platform/reason.h"
#include "platform/s3/s3.h"
#include "store/bucket/bucket.h"
#include "store/graph/cut.h"
#include <stdlib.h>
#include <string.h>

void host_hint_at_damaged_copy(const char *key, sluice_error *err)
{
    pf_hint(err,
            "the copy graphs/%s is damaged: if the host has the graph, delete the copy and back up again; else try "
            "the command salvage on it",
            key);
}

static sluice_status ignore_document(void *context, const st_node *document, sluice_error *err)
{
    (void)context, (void)document, (void)err;
    return SLUICE_OK;
}

sluice_status host_verify_graph(const char *path, sluice_error *err)
{
    op_call call = {.op = &op_verify_def, .path = path, .each = ignore_document};
    sluice_status status = op_run(&call, err);
    if (status == SLUICE_CORRUPT && pf_detail(err, "only", &(size_t){0})) { /* a faithful copy of violated rules */
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    return status;
}

/* Checks the cuts, which only a copy has. graph.json has no checksum, so only the stamp of the last backup shows that its id
 * has changed. A copy may lack that. */
static sluice_status check_cuts(const char *copy, sluice_error *err)
{
    st_graph *graph = NULL;
    st_cut stamp = {0};
    PF_TRY(op_graph_open(copy, PF_READ, &graph, err));
    sluice_status status = st_cut_read(st_graph_volume(graph), ST_BACKUP_FILE, &stamp, err);
    if (status == SLUICE_OK && !pf_id_equal(&stamp.graph, st_graph_id(graph))) {
        status = pf_fail(err, SLUICE_CORRUPT, "the id in graph.json is not the one that was backed up");
    } else if (status == SLUICE_NOT_FOUND) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    if (status == SLUICE_OK)
        status = co_past_check(st_graph_volume(graph), err);
    st_cut_free(&stamp);
    st_graph_close(graph);
    return status;
}

static sluice_status verify_copy(const char *copy, sluice_error *err)
{
    PF_TRY(host_verify_graph(copy, err));
    return check_cuts(copy, err);
}

/* ---- earlier states ---- */

typedef struct past_check {
    st_path_set files; /* that a later state needs too */
    bool is_earlier;   /* than the newest state, which is verified already */
} past_check;

/* Lists are always read, since they lead to the other files. Without the memory to note a file, it is read again. */
static bool is_verified(void *context, const char *path)
{
    past_check *check = context;
    bool is_new = true;
    if (strstr(path, "/lists/"))
        return false;
    const bool is_noted = st_path_set_add(&check->files, path, &is_new, NULL) == SLUICE_OK;
    return !check->is_earlier || (is_noted && !is_new);
}

static sluice_status fail_for_problem(void *context, const char *object, const char *type, const char *problem,
                                      sluice_error *err)
{
    (void)context, (void)type;
    return pf_fail(err, SLUICE_CORRUPT, "an earlier state cannot be restored: %s: %s", object, problem);
}

static sluice_status verify_period(void *context, const st_cut *cut, st_graph *view, sluice_error *err)
{
    past_check *check = context;
    (void)cut;
    PF_TRY(st_graph_find_damage(view, is_verified, fail_for_problem, check, err));
    check->is_earlier = true;
    return SLUICE_OK;
}

static sluice_status verify_periods(const char *copy, sluice_error *err)
{
    st_graph *graph = NULL;
    past_check check = {0};
    uint64_t periods = 0;
    bool has_stamp = false; /* an interrupted backup may have left none, and the next one writes it */
    sluice_status status;
    PF_TRY(op_graph_open(copy, PF_READ, &graph, err));
    pf_volume *volume = st_graph_volume(graph);
    st_bucket_distrust_cache(volume, true);
    PF_GOTO(status, done, co_past_count(volume, &periods, err));
    PF_GOTO(status, done, pf_is_there(volume, ST_BACKUP_FILE, &has_stamp, err));
    if (periods > 1 && has_stamp)
        status = co_past_each(volume, verify_period, &check, err);
done:
    st_path_set_free(&check.files);
    st_graph_close(graph);
    return status;
}

/* A state that expires meanwhile looks damaged, so damage counts only if it is found again. */
static sluice_status verify_past(const char *copy, sluice_error *err)
{
    const sluice_status status = verify_periods(copy, err);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return verify_periods(copy, err);
}

/* ---- the copy ---- */

/* The hint advises deleting the copy, so the graph itself must be intact. */
sluice_status host_copy_blame(const host_archive *archive, const char *key, const char *path, const char *profile,
                              sluice_status status, sluice_error *err)
{
    sluice_error damage = {0};
    if (status != SLUICE_CORRUPT && status != SLUICE_ALREADY_EXISTS)
        return status;
    char *copy = host_archive_copy(archive, key);
    if (!copy)
        return status;
    const sluice_status found = status == SLUICE_CORRUPT ? verify_copy(copy, &damage) : check_cuts(copy, &damage);
    free(copy);
    if (found != SLUICE_CORRUPT)
        return status;
    pf_s3_use_profile(profile);
    const bool is_intact = host_verify_graph(path, &(sluice_error){0}) == SLUICE_OK;
    pf_s3_use_profile(NULL);
    if (!is_intact)
        return status;
    if (status == SLUICE_CORRUPT) /* it names the file */
        damage = *err;
    pf_fail(err, SLUICE_CORRUPT, "the graph is intact, but its copy in the backup is damaged: %.190s", damage.message);
    host_hint_at_damaged_copy(key, err);
    return SLUICE_CORRUPT;
}

sluice_status host_copy_verify(const host_archive *archive, const host_record *record, sluice_error *err)
{
    char *copy = host_archive_copy(archive, record->key);
    sluice_status status = copy ? verify_copy(copy, err) : pf_fail_memory(err);
    if (status == SLUICE_OK)
        status = verify_past(copy, err);
    const bool is_damaged = status == SLUICE_CORRUPT || status == SLUICE_NOT_FOUND;
    if (is_damaged && record->state == HOST_REMOVED)
        pf_hint(err,
                "graphs/%s is the copy of a removed or replaced graph, and expires after the backup's keep_removed; to "
                "recover its rows before that, try the command salvage on it",
                record->key);
    else if (is_damaged)
        host_hint_at_damaged_copy(record->key, err);
    if (status == SLUICE_OK && record->min_term)
        status = co_copy_claim(copy, 0, record->min_term, NULL, &(bool){false}, err);
    free(copy);
    return status;
}
