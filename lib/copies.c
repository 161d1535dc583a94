/*
 * Copies of graphs: backup and salvage, the jobs of the command, in this process.
 */
#include "lib/call.h"
#include "ops/admin/backup.h"
#include <string.h>

/* ---- backup ---- */

typedef struct backup_watch {
    sluice_backup_fn *each;
    void *context;
} backup_watch;

static sluice_backup_result result_of(const co_backup_report *report)
{
    return (sluice_backup_result){.first = report->first,
                                  .branches = report->branches,
                                  .files = report->files,
                                  .bytes = report->bytes,
                                  .reused_files = report->reused_files,
                                  .reused_bytes = report->reused_bytes,
                                  .removed_files = report->removed_files};
}

static bool tell_backup(void *context, const co_backup_report *so_far)
{
    const backup_watch *watch = context;
    sluice_backup_result told = result_of(so_far);
    return watch->each(watch->context, &told);
}

sluice_status sluice_backup(sluice_graph *graph, const char *destination, sluice_backup_fn *each, void *context,
                            sluice_backup_result *ret_result, sluice_error *err)
{
    backup_watch watch = {each, context};
    op_backup_watch backup = {.hooks = {.progress = each ? tell_backup : NULL, .context = &watch}};
    op_call call = {.op = &op_backup_watched_def, .context = &backup};
    if (ret_result)
        *ret_result = (sluice_backup_result){0};
    LIB_ENTER(graph, err);
    PF_TRY(lib_need(destination, "the destination", err));
    op_set_text(&call, "destination", destination);
    PF_TRY(lib_run(graph, &call, err));
    if (ret_result)
        *ret_result = result_of(&backup.report);
    return SLUICE_OK;
}

/* ---- salvage ---- */

typedef struct salvage_reader {
    sluice_finding_fn *each; /* NULL: no more findings are wanted */
    void *context;
    const char *type;
    sluice_salvage_result result;
} salvage_reader;

/* One document for each finding, then the result. */
static sluice_status read_salvage(void *context, const st_node *document, sluice_error *err)
{
    salvage_reader *reader = context;
    sluice_salvage_result *result = &reader->result;
    (void)err;
    if (op_member(document, "lost")) {
        bool lost = op_member_bool(document, "lost");
        ++*(lost ? &result->losses : &result->guesses);
        if (reader->each &&
            !reader->each(reader->context, lost, op_member_text(document, "object"), op_member_text(document, "what")))
            reader->each = NULL;
        return SLUICE_OK;
    }
    result->rows = op_member_number(op_member(document, "rows"), reader->type);
    result->lost_rows = op_member_number(document, "known_lost_rows");
    result->rejected = op_member_number(document, "rejected");
    result->doubled = op_member_number(document, "doubled");
    result->generation = op_member_number(document, "generation");
    result->from_files = strcmp(op_member_text(document, "from"), "files") == 0;
    result->older = op_member_bool(document, "older");
    result->deletions_unknown = op_member_bool(document, "deletions_unknown");
    result->whole = op_member_bool(document, "whole");
    return SLUICE_OK;
}

sluice_status sluice_salvage(const char *path, const char *branch, const char *type, const char *into,
                             sluice_finding_fn *each, void *context, sluice_salvage_result *ret_result,
                             sluice_error *err)
{
    salvage_reader reader = {.each = each, .context = context, .type = type};
    op_call call = {.op = &op_salvage_def, .path = path, .detail = true, .each = read_salvage, .each_context = &reader};
    sluice_error failure = {0};
    if (ret_result)
        *ret_result = (sluice_salvage_result){0};
    PF_TRY(lib_need(path, "the path", err));
    PF_TRY(lib_need(type, "the type", err));
    PF_TRY(lib_need(into, "the new graph", err));
    op_set_text(&call, "branch", branch);
    op_set_text(&call, "type", type);
    op_set_text(&call, "into", into);
    sluice_status status = lib_run(NULL, &call, &failure);
    if (status != SLUICE_OK && !call.explained) { /* losses are part of the result */
        if (err)
            *err = failure;
        return status;
    }
    if (ret_result)
        *ret_result = reader.result;
    return SLUICE_OK;
}
