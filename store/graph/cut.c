/*
 * Cuts in memory and on disk, and taking one (store/graph/cut.h).
 *
 * Taking: all publish locks are held at once for as long as it takes to read where each log ends, in the order of all
 * locks (branches by incarnation, control last). On a handle for reading no lock is taken: all ends are read twice, and
 * a pass that finds none moved was a moment at which all of them stood.
 */
#include "store/graph/cut.h"
#include "store/graph/fingerprints.h"
#include "store/graph/internal.h"

#include "locks/held.h"
#include "locks/region.h"
#include "platform/array.h"
#include "platform/check.h"
#include "store/format/fields.h"
#include "store/graph/increment.h"
#include "store/graph/ref_check.h"
#include "store/log/increment.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define PASSES_MAX 1000 /* of a reader who finds logs that move */

static const st_field ref_fields[] = {
    ST_FIELD_STRING(st_cut_ref, name, "name", .valid = st_branch_name_is_valid),
    ST_FIELD_U64(st_cut_ref, incarnation, "incarnation", .min = 1),
    {0},
};

static const st_field log_fields[] = {
    ST_FIELD_U64(st_log_cut, incarnation, "incarnation"), ST_FIELD_U64(st_log_cut, segment, "segment"),
    ST_FIELD_SHA256(st_log_cut, opening, "opening"),      ST_FIELD_U64(st_log_cut, number, "number"),
    ST_FIELD_SHA256(st_log_cut, digest, "digest"),        {0},
};

static const st_field cut_fields[] = {
    ST_FIELD_FORMAT("sluice-backup/1"),
    ST_FIELD_ID(st_cut, graph, "graph"),
    ST_FIELD_LIST(st_cut, refs, ref_count, "refs", .fields = ref_fields),
    ST_FIELD_LIST(st_cut, logs, log_count, "logs", .fields = log_fields),
    {0},
};

sluice_status st_cut_encode(const st_cut *cut, pf_buffer *buffer, sluice_error *err)
{
    return st_fields_encode(cut_fields, cut, buffer, err);
}

sluice_status st_cut_decode(const void *bytes, size_t length, st_cut *ret_cut, sluice_error *err)
{
    st_cut cut = {0};
    PF_TRY(st_fields_decode(cut_fields, bytes, length, &cut, err));
    *ret_cut = cut;
    return SLUICE_OK;
}

void st_cut_free(st_cut *cut)
{
    st_fields_free(cut_fields, cut);
    *cut = (st_cut){0};
}

sluice_status st_cut_add_ref(st_cut *cut, const char *name, uint64_t incarnation, sluice_error *err)
{
    PF_TRY(PF_RESIZE(cut->refs, (size_t)cut->ref_count + 1, err));
    char *copy = strdup(name);
    if (!copy)
        return pf_fail_memory(err);
    cut->refs[cut->ref_count++] = (st_cut_ref){.name = copy, .incarnation = incarnation};
    return SLUICE_OK;
}

sluice_status st_cut_add_log(st_cut *cut, const st_log_cut *log, sluice_error *err)
{
    return PF_APPEND(cut->logs, cut->log_count, err, *log);
}

/* Subtracting 1 puts control/ last. */
static int by_incarnation(const void *incarnation, const void *log)
{
    return pf_compare_u64(&(uint64_t){*(const uint64_t *)incarnation - 1},
                          &(uint64_t){((const st_log_cut *)log)->incarnation - 1});
}

const st_log_cut *st_cut_find_log(const st_cut *cut, uint64_t incarnation)
{
    return cut->log_count ? bsearch(&incarnation, cut->logs, cut->log_count, sizeof *cut->logs, by_incarnation) : NULL;
}

static int by_file_name(const void *file_name, const void *ref)
{
    char own[80];
    st_ref_file_name(((const st_cut_ref *)ref)->name, own);
    return strcmp(file_name, own);
}

const st_cut_ref *st_cut_find_ref_file(const st_cut *cut, const char *file_name)
{
    return cut->ref_count ? bsearch(file_name, cut->refs, cut->ref_count, sizeof *cut->refs, by_file_name) : NULL;
}

const st_cut_ref *st_cut_find_ref(const st_cut *cut, const char *name)
{
    char file_name[80];
    st_ref_file_name(name, file_name);
    return st_cut_find_ref_file(cut, file_name);
}

/* ---- taking ---- */

static sluice_status note_ref(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    if (!name)
        return pf_fail(err, SLUICE_CORRUPT, "a branch ref cannot be read");
    return st_cut_add_ref(context, name, incarnation, err);
}

/* The log of incarnation 0 is control/'s. */
static sluice_status open_log(st_graph *graph, uint64_t incarnation, st_log **ret_log, sluice_error *err)
{
    return incarnation ? st_graph_log(graph, incarnation, ret_log, err) : st_control_log(graph, ret_log, err);
}

static sluice_status add_end(st_graph *graph, uint64_t incarnation, st_cut *cut, sluice_error *err)
{
    st_log *log = NULL;
    PF_TRY(open_log(graph, incarnation, &log, err));
    PF_TRY(graph->access == PF_WRITE ? st_log_settle(log, err) : st_log_refresh(log, err));
    sluice_status status = st_log_check_suspect(log, err);
    if (status == SLUICE_SUSPECT)
        pf_hint(err, "`sluice recover GRAPH` checks the disk and repairs the log; then run the backup again");
    PF_TRY(status);
    st_log_cut end = st_log_cut_of(log);
    return st_cut_add_log(cut, &end, err);
}

/* The publish lock of one log; kept until the handle is closed. */
static sluice_status hold_publish(st_graph *graph, uint64_t incarnation, pf_deadline deadline, lk_lockfile **ret_held,
                                  sluice_error *err)
{
    char path[80] = "control/locks", folder[64];
    if (incarnation) {
        st_branch_folder(incarnation, folder);
        (void)snprintf(path, sizeof(path), "%s/locks", folder);
    }
    PF_TRY(lk_lockfile_open(graph->volume, path, ret_held, err));
    PF_TRY(lk_take_publish_to_read(*ret_held, deadline, err));
    lk_set_aside(*ret_held);
    return SLUICE_OK;
}

static sluice_status take_locked(st_graph *graph, const uint64_t *incarnations, uint32_t count, pf_deadline deadline,
                                 st_cut *cut, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    lk_lockfile **held = calloc((size_t)count + 1, sizeof(*held));
    if (!held)
        return pf_fail_memory(err);
    for (uint32_t i = 0; i <= count && status == SLUICE_OK; i++)
        status = hold_publish(graph, i < count ? incarnations[i] : 0, deadline, &held[i], err);
    for (uint32_t i = 0; i <= count && status == SLUICE_OK; i++)
        status = add_end(graph, i < count ? incarnations[i] : 0, cut, err);
    for (uint32_t i = count + 1; i-- > 0;)
        lk_lockfile_close(held[i]);
    free(held);
    return status;
}

static bool same_logs(const st_cut *a, const st_cut *b)
{
    if (a->log_count != b->log_count)
        return false;
    for (uint32_t i = 0; i < a->log_count; i++)
        if (a->logs[i].incarnation != b->logs[i].incarnation || a->logs[i].number != b->logs[i].number ||
            a->logs[i].segment != b->logs[i].segment || !pf_sha256_equal(&a->logs[i].digest, &b->logs[i].digest))
            return false;
    return true;
}

static sluice_status refs_agree(st_graph *graph, const st_cut *cut, bool *ret_agree, sluice_error *err)
{
    *ret_agree = true;
    for (uint32_t i = 0; i < cut->ref_count && *ret_agree; i++)
        PF_TRY(st_ref_agrees(graph, cut->refs[i].name, cut->refs[i].incarnation, ST_REF_BY_LOG, ret_agree, err));
    return SLUICE_OK;
}

static sluice_status take_reading(st_graph *graph, const uint64_t *incarnations, uint32_t count, st_cut *cut,
                                  sluice_error *err)
{
    for (int pass = 0; pass < PASSES_MAX; pass++) {
        st_cut now = {0};
        sluice_status status = SLUICE_OK;
        for (uint32_t i = 0; i <= count && status == SLUICE_OK; i++)
            status = add_end(graph, i < count ? incarnations[i] : 0, &now, err);
        bool same = status == SLUICE_OK && pass > 0 && same_logs(cut, &now);
        free(cut->logs);
        cut->logs = now.logs;
        cut->log_count = now.log_count;
        PF_TRY(status);
        if (!same)
            continue;
        PF_TRY(refs_agree(graph, cut, &same, err)); /* not if a branch was recreated since they were listed */
        if (same)
            return SLUICE_OK;
        break;
    }
    return pf_fail(err, SLUICE_LIVE_WRITER_CONTENTION, "the graph changes too often to be copied");
}

sluice_status st_cut_take(st_graph *graph, const uint64_t *incarnations, uint32_t count, pf_deadline deadline,
                          st_cut *ret_cut, sluice_error *err)
{
    st_cut cut = {.graph = graph->id};
    sluice_status status = st_ref_list(graph, note_ref, &cut, err);
    if (status == SLUICE_OK)
        status = graph->access == PF_WRITE ? take_locked(graph, incarnations, count, deadline, &cut, err)
                                           : take_reading(graph, incarnations, count, &cut, err);
    if (status == SLUICE_OK)
        *ret_cut = cut;
    else
        st_cut_free(&cut);
    return status;
}

sluice_status st_graph_at(pf_volume *volume, const st_cut *cut, st_graph **ret_graph, sluice_error *err)
{
    st_graph *at = calloc(1, sizeof(*at));
    if (!at)
        return pf_fail_memory(err);
    at->volume = volume;
    at->borrowed = true;
    at->access = PF_READ;
    at->id = cut->graph;
    at->cut = cut;
    *ret_graph = at;
    return SLUICE_OK;
}

static sluice_status check_before(st_graph *at, const pf_id *graph_id, sluice_error *err)
{
    const st_cut *cut = at->cut;
    bool valid = pf_id_equal(&cut->graph, graph_id) && st_cut_find_log(cut, 0) && st_cut_find_ref(cut, ST_MAIN_BRANCH);
    for (uint32_t i = 0; i < cut->log_count && valid; i++) {
        st_log *log = NULL;
        valid = st_cut_find_log(cut, cut->logs[i].incarnation) == &cut->logs[i];
        PF_TRY(open_log(at, cut->logs[i].incarnation, &log, err));
        st_graph_close_idle_logs(at);
    }
    for (uint32_t i = 0; i < cut->ref_count && valid; i++)
        valid = st_cut_find_ref(cut, cut->refs[i].name) == &cut->refs[i];
    if (valid)
        PF_TRY(refs_agree(at, cut, &valid, err));
    return valid ? SLUICE_OK : pf_fail(err, SLUICE_CORRUPT, "it contradicts the graph");
}

sluice_status st_cut_read_before(st_graph *graph, st_cut *ret_cut, sluice_error *err)
{
    st_graph *at = NULL;
    pf_stat stat;
    PF_TRY(st_cut_read(graph->volume, ST_BACKUP_BEFORE, ret_cut, err));
    PF_TRY(st_graph_at(graph->volume, ret_cut, &at, err));
    sluice_status status = check_before(at, &graph->id, err);
    st_graph_close(at);
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND)
        return status;
    if (pf_stat_path(graph->volume, ST_BACKUP_BEFORE, &stat, NULL) == SLUICE_NOT_FOUND)
        return pf_fail(err, SLUICE_NOT_FOUND, "the backup has finished meanwhile");
    pf_fail(err, SLUICE_CORRUPT, ST_BACKUP_BEFORE " or a log that it names is damaged: %s", err ? err->message : "");
    pf_hint(err, "back up into a new directory");
    return SLUICE_CORRUPT;
}

/* ---- one cut and the next ---- */

static sluice_status diverged(sluice_error *err)
{
    pf_fail(err, SLUICE_ALREADY_EXISTS, "the directory holds a modified or newer copy of this graph");
    pf_hint(err, "it is now a separate graph; back up into another directory");
    return SLUICE_ALREADY_EXISTS;
}

sluice_status st_cut_check_continues(st_graph *later, const st_cut *before, sluice_error *err)
{
    PF_ASSERT(later->cut);
    for (uint32_t i = 0; i < before->log_count; i++) {
        const st_log_cut *had = &before->logs[i], *has = st_cut_find_log(later->cut, had->incarnation);
        st_log *log = NULL;
        pf_sha256 digest;
        bool known = false;
        if (!has)
            continue;
        if (had->number > has->number || had->segment > has->segment ||
            (had->segment == has->segment && !pf_sha256_equal(&had->opening, &has->opening)))
            return diverged(err);
        if (had->number == has->number && pf_sha256_equal(&had->digest, &has->digest))
            continue;
        PF_TRY(open_log(later, had->incarnation, &log, err));
        PF_TRY(st_log_digest_at(log, had->number, &known, &digest, err));
        bool same = known && pf_sha256_equal(&digest, &had->digest);
        if (!known && had->incarnation == 0)
            PF_TRY(st_fingerprints_match_control(later, had, &known, &same, err));
        if (known && !same)
            return diverged(err);
    }
    return SLUICE_OK;
}

sluice_status st_control_has_names(st_graph *later, st_graph *copy, bool *ret_has, sluice_error *err)
{
    bool has_all = true;
    PF_TRY(st_control_refresh(later, err));
    PF_TRY(st_control_refresh(copy, err));
    for (uint32_t i = 0; has_all && i < copy->cut->ref_count; i++) {
        const st_cut_ref *own = st_cut_find_ref(later->cut, copy->cut->refs[i].name);
        has_all = own && own->incarnation == copy->cut->refs[i].incarnation;
    }
    for (uint32_t i = 0; has_all && i < copy->now.checkpoint_count; i++) {
        const st_checkpoint *own = st_control_find_checkpoint(&later->now, copy->now.checkpoints[i].name);
        has_all = own && pf_id_equal(&own->commit, &copy->now.checkpoints[i].commit);
    }
    *ret_has = has_all;
    return SLUICE_OK;
}

sluice_status st_cut_check_untouched(st_graph *graph, const st_cut *stamp, sluice_error *err)
{
    for (uint32_t i = 0; i < stamp->log_count; i++) {
        const st_log_cut *said = &stamp->logs[i];
        char folder[64];
        st_log *log = NULL;
        pf_stat stat;
        st_branch_folder(said->incarnation, folder);
        if (said->incarnation && pf_stat_path(graph->volume, folder, &stat, NULL) == SLUICE_NOT_FOUND)
            continue; /* deleted, and collected since */
        PF_TRY(open_log(graph, said->incarnation, &log, err));
        st_log_cut now = st_log_cut_of(log);
        if (now.number != said->number || !pf_sha256_equal(&now.digest, &said->digest))
            return diverged(err);
    }
    return SLUICE_OK;
}

sluice_status st_cut_copy_log(st_graph *from, uint64_t incarnation, pf_volume *to, const st_log_cut *have,
                              st_copied *copied, sluice_error *err)
{
    char folder[64] = ST_CONTROL_FOLDER, pins[80];
    pf_stat stat;
    st_log *log = NULL;
    if (incarnation)
        st_branch_folder(incarnation, folder);
    PF_TRY(open_log(from, incarnation, &log, err));
    if (!have) /* a copy that was cut short */
        PF_TRY(st_remove_tree(to, folder, err));
    PF_TRY(st_log_copy(log, to, folder, have, copied, err));
    (void)snprintf(pins, sizeof(pins), "%s/pins", folder);
    if (!incarnation || pf_stat_path(to, pins, &stat, NULL) == SLUICE_OK)
        return SLUICE_OK;
    PF_TRY(st_make_file(to, pins, NULL, 0, err));
    return pf_sync_dir(to, folder, err);
}

/* ---- following (store/graph/increment.h) ---- */

bool st_cut_equal(const st_cut *a, const st_cut *b)
{
    bool same = pf_id_equal(&a->graph, &b->graph) && a->ref_count == b->ref_count && same_logs(a, b);
    for (uint32_t i = 0; i < a->ref_count && same; i++)
        same = a->refs[i].incarnation == b->refs[i].incarnation && strcmp(a->refs[i].name, b->refs[i].name) == 0;
    return same;
}

static bool advances(st_log *log, const st_cut *cut)
{
    const st_log_cut *until = st_cut_find_log(cut, st_log_incarnation(log));
    return until && st_log_advance(log, until, NULL) == SLUICE_OK;
}

/* A log that cannot advance is closed. Opening it again reports any damage. */
void st_graph_advance(st_graph *at, const st_cut *cut)
{
    uint32_t kept = 0;
    PF_ASSERT(at->borrowed);
    at->cut = cut;
    st_graph_close_idle_logs(at);
    while (kept < at->log_count && advances(at->logs[kept].log, cut))
        kept++;
    st_graph_keep_logs(at, kept);
    if (at->control && !advances(at->control, cut)) {
        st_graph_close_log(at, at->control);
        at->control = NULL;
    }
}

sluice_status st_cut_copy_new(st_graph *from, const st_log_cut *have, pf_volume *to, st_copied *copied,
                              sluice_error *err)
{
    const st_log_cut *until = st_cut_find_log(from->cut, have->incarnation);
    st_log *log = NULL;
    if (until->segment == have->segment && until->number == have->number)
        return SLUICE_OK;
    PF_TRY(open_log(from, have->incarnation, &log, err));
    return st_log_copy_new(log, to, have, copied, err);
}

sluice_status st_cut_check_tails(pf_volume *volume, const st_cut *cut, sluice_error *err)
{
    for (uint32_t i = 0; i < cut->log_count; i++) {
        char folder[64] = ST_CONTROL_FOLDER;
        st_log *log = NULL;
        if (cut->logs[i].incarnation)
            st_branch_folder(cut->logs[i].incarnation, folder);
        PF_TRY(st_log_open(volume, folder, cut->logs[i].incarnation, PF_READ, &log, err));
        const st_log_position tail = st_log_end(log);
        st_log_close(log);
        if (tail.segment != cut->logs[i].segment || !pf_sha256_equal(&tail.digest, &cut->logs[i].digest))
            return diverged(err);
    }
    return SLUICE_OK;
}
