/*
 * The typed functions for branches, checkpoints, the log and gc.
 */
#include "lib/call.h"
#include <stdio.h>

typedef struct list_reader { /* one of the functions is set */
    sluice_branch_fn *branch;
    sluice_checkpoint_fn *checkpoint;
    sluice_log_fn *commit;
    void *context;
} list_reader;

static sluice_status run_named(sluice_graph *graph, op_call *call, const char *name, sluice_error *err)
{
    PF_TRY(lib_need(name, "the name", err));
    op_set_text(call, "name", name);
    return lib_run(graph, call, err);
}

/* ---- branches ---- */

static bool read_branch(void *context, const st_node *document)
{
    const list_reader *reader = context;
    sluice_branch branch = {.name = op_member_text(document, "branch"),
                            .damaged = op_member_bool(document, "damaged"),
                            .generation = op_member_number(document, "generation"),
                            .time_us = (int64_t)op_member_number(document, "time_us")};
    lib_copy_id(op_member(document, "head"), branch.head);
    return reader->branch(reader->context, &branch);
}

sluice_status sluice_branches(sluice_graph *graph, sluice_branch_fn *each, void *context, sluice_error *err)
{
    op_call call = {.op = &op_branch_list_def};
    PF_TRY(lib_need((const void *)(uintptr_t)each, "the function", err));
    return lib_each(graph, &call, read_branch, &(list_reader){.branch = each, .context = context}, err);
}

sluice_status sluice_branch_create(sluice_graph *graph, const char *name, const char *from, sluice_error *err)
{
    op_call call = {.op = &op_branch_create_def};
    op_set_text(&call, "from", from);
    return run_named(graph, &call, name, err);
}

sluice_status sluice_branch_delete(sluice_graph *graph, const char *name, sluice_error *err)
{
    return run_named(graph, &(op_call){.op = &op_branch_delete_def}, name, err);
}

/* ---- checkpoints ---- */

static bool read_checkpoint(void *context, const st_node *document)
{
    const list_reader *reader = context;
    sluice_checkpoint checkpoint = {.name = op_member_text(document, "checkpoint"),
                                    .generation = op_member_number(document, "generation"),
                                    .index = (uint32_t)op_member_number(document, "index"),
                                    .time_us = (int64_t)op_member_number(document, "time_us")};
    lib_copy_id(op_member(document, "commit"), checkpoint.commit);
    return reader->checkpoint(reader->context, &checkpoint);
}

sluice_status sluice_checkpoints(sluice_graph *graph, sluice_checkpoint_fn *each, void *context, sluice_error *err)
{
    op_call call = {.op = &op_checkpoint_list_def};
    PF_TRY(lib_need((const void *)(uintptr_t)each, "the function", err));
    return lib_each(graph, &call, read_checkpoint, &(list_reader){.checkpoint = each, .context = context}, err);
}

sluice_status sluice_checkpoint_create(sluice_graph *graph, const char *name, const char *branch, const char *at,
                                       sluice_error *err)
{
    op_call call = {.op = &op_checkpoint_create_def};
    op_set_text(&call, "branch", branch);
    op_set_text(&call, "at", at);
    return run_named(graph, &call, name, err);
}

sluice_status sluice_checkpoint_delete(sluice_graph *graph, const char *name, sluice_error *err)
{
    return run_named(graph, &(op_call){.op = &op_checkpoint_delete_def}, name, err);
}

/* ---- the log ---- */

static bool read_commit(void *context, const st_node *document)
{
    const list_reader *reader = context;
    sluice_commit_info info = {.generation = op_member_number(document, "generation"),
                               .index = (uint32_t)op_member_number(document, "index"),
                               .time_us = (int64_t)op_member_number(document, "time_us"),
                               .kind = op_member_text(document, "kind"),
                               .actor = op_member_text(document, "actor"),
                               .message = op_member_text(document, "message"),
                               .inserted = op_member_number(document, "inserted"),
                               .updated = op_member_number(document, "updated"),
                               .deleted = op_member_number(document, "deleted")};
    lib_copy_id(op_member(document, "commit"), info.commit);
    lib_copy_id(op_member_first(document, "parents"), info.parents[0]);
    lib_copy_id(op_member(document, "merged"), info.parents[1]);
    lib_copy_id(op_member(document, "operation_id"), info.operation);
    return reader->commit(reader->context, &info);
}

sluice_status sluice_log(sluice_graph *graph, const char *branch, sluice_log_fn *each, void *context, sluice_error *err)
{
    op_call call = {.op = &op_log_def};
    PF_TRY(lib_need((const void *)(uintptr_t)each, "the function", err));
    op_set_text(&call, "branch", branch);
    return lib_each(graph, &call, read_commit, &(list_reader){.commit = each, .context = context}, err);
}

/* ---- gc ---- */

static bool read_gc(void *context, const st_node *document)
{
    sluice_gc_result *result = context;
    if (result && op_member(document, "files"))
        *result = (sluice_gc_result){.files = op_member_number(document, "files"),
                                     .bytes = op_member_number(document, "bytes"),
                                     .generations = op_member_number(document, "generations")};
    return true;
}

sluice_status sluice_gc(sluice_graph *graph, const sluice_gc_options *options, sluice_gc_result *ret_result,
                        sluice_error *err)
{
    const sluice_gc_options given = options ? *options : (sluice_gc_options){0};
    op_call call = {.op = &op_gc_def};
    char age[24];
    if (ret_result)
        *ret_result = (sluice_gc_result){0};
    if (given.keep_seconds > INT64_MAX / 1000000)
        return pf_fail(err, SLUICE_USAGE, "keep_seconds is too large");
    (void)snprintf(age, sizeof age, "%llus", (unsigned long long)given.keep_seconds);
    op_set_text(&call, "older-than", given.keep_seconds > 0 ? age : NULL);
    op_set_number(&call, "keep", given.keep);
    op_set_number(&call, "dry-run", given.dry_run);
    return lib_each(graph, &call, read_gc, ret_result, err);
}
