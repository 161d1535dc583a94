/*
 * An import into a graph that does not exist yet.
 *
 * A new graph is built as a draft and renamed into place. An existing empty directory may be a mount point and cannot be
 * replaced: there, and on an object store, all rows are checked before the graph is created.
 */
#include "ops/write/import_steps.h"
#include "ops/write/inputs.h"
#include "platform/clock.h"
#include "platform/files/path.h"
#include "platform/files/temporary.h"
#include "platform/s3/s3.h"
#include "store/state/init.h"

#define DRAFT_POLL_NS 20000000

/* At `path`, where there is no graph yet. */
static sluice_status create_and_load(imp_job *job, const char *path, co_load_result *result, sluice_error *err)
{
    co_load_options options = job->options;
    op_call call = {.path = path, .owns_process = job->call->owns_process};
    pf_id id;

    options.graph_path = path;
    if (!job->has_made_graph)
        PF_TRY(st_graph_init(path, job->schema, ST_MODE_OPTIMISTIC, &id, err));
    job->has_made_graph = path == job->call->path;
    if (job->table_count > 0 && job->schema->type_count == 0) /* the export of a graph without types */
        return SLUICE_OK;
    sluice_status status = op_load_run(&call, &options, result, err);
    st_graph_close(call.graph);
    if (status == SLUICE_OK)
        imp_summarize(job, path, options.branch, result);
    return status;
}

/* DIR/.NAME.draft/graph becomes DIR/NAME, which the user knows and can act on. */
static void name_target(char *message)
{
    static const char suffix[] = ".draft/graph";

    for (char *end; (end = strstr(message, suffix));) {
        char *dot = message + (pf_path_name_before(message, end) - message);
        const char *rest = end + strlen(suffix) + strspn(end + strlen(suffix), "0123456789"); /* see ntfs_tree.h */
        memmove(end, rest, strlen(rest) + 1);
        if (*dot == '.')
            memmove(dot, dot + 1, strlen(dot));
    }
}

bool imp_can_draft(const char *path)
{
    return !pf_is_s3_url(path) && !pf_path_exists(path);
}

/* Waits while another process builds this graph. ALREADY_EXISTS once it has. */
static sluice_status open_draft(imp_job *job, const char *path, pf_draft **ret_draft, sluice_error *err)
{
    sluice_status status;

    for (bool first = true; (status = pf_draft_open(path, ret_draft, err)) == SLUICE_ALREADY_EXISTS; first = false) {
        pf_error_clear(err);
        if (first)
            op_on_info(job->call, "waiting for another process, which is creating the graph");
        PF_TRY(op_check_cancelled(job->call, err));
        pf_sleep_until(pf_monotonic_ns() + DRAFT_POLL_NS);
    }
    if (status != SLUICE_OK || job->options.dry_run || imp_can_draft(path))
        return status;
    pf_draft_close(*ret_draft);
    return pf_fail(err, SLUICE_ALREADY_EXISTS, "another process has created the graph's directory");
}

sluice_status imp_load_new_graph(imp_job *job, co_load_result *result, sluice_error *err)
{
    const char *path = job->call->path;
    pf_draft *draft = NULL;

    PF_TRY(op_warnings_check(job->call, err)); /* before the graph is created */
    if (!imp_can_draft(path) && !job->options.dry_run) {
        PF_TRY(imp_need_all_rows(job, err));
        if (!job->options.skip_bad_rows)
            PF_TRY(imp_check_rows(job, err));
        return create_and_load(job, path, result, err);
    }
    if (pf_is_s3_url(path)) /* a dry run */
        PF_TRY(pf_draft_open_temporary(&draft, err));
    else
        PF_TRY(open_draft(job, path, &draft, err));
    sluice_status status = create_and_load(job, pf_draft_path(draft), result, err);
    if (status != SLUICE_OK && err) {
        err->committed = err->acknowledged = SLUICE_FALSE;
        name_target(err->text);
        name_target(err->hint);
    }
    if (status == SLUICE_OK && !job->options.dry_run)
        status = pf_draft_publish(draft, err);
    pf_draft_close(draft);
    return status;
}
