/*
 * Removing the files of a plan that has lost, so that restarts take no more space than one pass (see load_redo.h).
 *
 * Only the leader that made the plan does this. It has retired the plan's intent and has seen the conflict, so nothing
 * can publish these files. The plan of a dead leader may still land on an object store, and is left to gc.
 */
#include "adapters/load/load_redo.h"
#include <inttypes.h>
#include <stdio.h>

#define PATH_ROOM 200u

static struct load_last_pass *last_pass(const load_job *job)
{
    load_upsert_state *state = job->spec->mode->redo ? job->plan.state : NULL;
    return state && state->last.declared ? &state->last : NULL;
}

sluice_status load_discard_file(const load_job *job, const char *path, sluice_error *err)
{
    PF_ERROR(cause);
    const sluice_status status = pf_remove(job->runner.spool.volume, path, &cause);

    if (status == SLUICE_OK || status == SLUICE_NOT_FOUND) /* fragments share adjacency */
        return SLUICE_OK;
    if (err)
        *err = cause;
    return status;
}

/* ---- the delta ---- */

sluice_status load_discard_note(load_job *job, const co_write *write, sluice_error *err)
{
    pf_buffer *paths = &last_pass(job)->files;

    for (const struct st_delta_edit *at = write->delta.edits; at < write->delta.edits + write->delta.edit_count; at++) {
        if (at->edit.replace) /* its rewritten rows outlive the plan (load_rewrite.c) */
            continue;
        if (at->staged)
            PF_TRY(pf_buffer_append_format(paths, err, "tables/%" PRIu64 "/lists/%s\n", at->edit.table, at->file));
        if (at->edit.deletes.present)
            PF_TRY(pf_buffer_append_format(paths, err, "tables/%" PRIu64 "/deletions/%s\n", at->edit.table,
                                           at->edit.deletes.name));
        for (uint32_t i = 0; i < at->edit.add_count; i++)
            if (at->edit.adds[i].borrows.count > 0 && at->edit.adds[i].dead.present)
                PF_TRY(pf_buffer_append_format(paths, err, "tables/%" PRIu64 "/deletions/%s\n", at->edit.table,
                                               at->edit.adds[i].dead.name));
    }
    return SLUICE_OK;
}

sluice_status load_discard_delta(load_job *job, sluice_error *err)
{
    struct load_last_pass *last = last_pass(job);

    for (size_t at = 0, length; last && at < last->files.length; at += length + 1) {
        char *path = (char *)last->files.data + at;
        length = (size_t)((char *)memchr(path, '\n', last->files.length - at) - path);
        path[length] = '\0';
        PF_TRY(load_discard_file(job, path, err));
    }
    if (last)
        last->files.length = 0;
    return SLUICE_OK;
}

/* ---- the plan ---- */

typedef struct removal {
    const load_job *job;
    bool staged; /* the fragment is a chunk's own, so only its adjacency and deletions are the plan's */
} removal;

static sluice_status remove_object(void *context, const char *path, sluice_error *err)
{
    const removal *of = context;
    char attempt[PF_ID_TEXT];

    pf_id_text(&of->job->runner.spool.attempt, attempt);
    if (!strstr(path, attempt)) /* a lender, or a run that a thin fragment shares with it */
        return SLUICE_OK;
    return of->staged && (strstr(path, "/fragments/") || strstr(path, "/keys/"))
               ? SLUICE_OK
               : load_discard_file(of->job, path, err);
}

static bool is_staged(const load_job *job, const wk_staged *item)
{
    for (uint32_t i = 0; i < job->catalogue.count; i++)
        if (job->catalogue.items[i].table == item->table &&
            strcmp(job->catalogue.items[i].add.fragment.name, item->add.fragment.name) == 0)
            return true;
    return false;
}

static sluice_status remove_rows(const load_job *job, const wk_catalogue *rows, sluice_error *err)
{
    for (wk_staged *item = rows->items; rows != &job->catalogue && item < rows->items + rows->count; item++)
        if (item->add.fragment.rows > 0)
            PF_TRY(st_edit_objects(&(st_edit){.table = item->table, .adds = &item->add, .add_count = 1}, remove_object,
                                   &(removal){job, is_staged(job, item)}, err));
    return SLUICE_OK;
}

/* The scratch files that grow with the rows: "<kind>-<plan>-...". */
static sluice_status remove_scratch(void *context, const char *name, pf_kind kind, sluice_error *err)
{
    static const char *const kinds[] = {"plan", "whole", "keys", "prints", "changes", "join"};
    const load_job *job = context;
    char prefix[WK_SPOOL_NAME], path[PATH_ROOM];

    for (size_t i = 0; kind == PF_KIND_FILE && i < sizeof kinds / sizeof *kinds; i++) {
        const int length = snprintf(prefix, sizeof prefix, "%s-%u-", kinds[i], job->plan.number);
        if (strncmp(name, prefix, (size_t)length) != 0)
            continue;
        (void)snprintf(path, sizeof path, "%s/%s", job->runner.spool.folder, name);
        return load_discard_file(job, path, err);
    }
    return SLUICE_OK;
}

sluice_status load_discard_plan(load_job *job, sluice_error *err)
{
    if (last_pass(job)) {
        PF_TRY(load_discard_delta(job, err));
        PF_TRY(remove_rows(job, job->plan.added, err));
        if (job->plan.checked != job->plan.added)
            PF_TRY(remove_rows(job, job->plan.checked, err));
        PF_TRY(pf_list(job->runner.spool.volume, job->runner.spool.folder, remove_scratch, job, err));
    }
    load_plan_drop(job);
    return SLUICE_OK;
}
