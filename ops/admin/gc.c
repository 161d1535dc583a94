/*
 * gc: removes orphaned files, and expires history if the request limits it.
 */
#include "coord/gc/gc_fit.h"
#include "ops/admin/hosted_gc.h"
#include "ops/admin/readers.h"
#include "ops/hosting.h"
#include "platform/volume/allowance.h"
#include "store/value/quantity.h"
#include <string.h>

static const op_field fields[] = {
    {"keep", 0, OP_NUMBER, "N", "expire history older than each branch's last N generations", OP_POSITIVE},
    {"older-than", 0, OP_TEXT, "DURATION",
     "expire history older than this: 30d, 12h, 90m, 45s, 2w (with --keep: only beyond both)", 0},
    {"drop-metadata", 0, OP_FLAG, NULL,
     "also remove expired commits from the log, unless a merge or a retry needs them", 0},
    {"dry-run", 0, OP_FLAG, NULL, "list the files that would be removed, and change nothing", 0},
    {"if-frees", 0, OP_SIZE, "SIZE", "do nothing unless at least SIZE would be freed", 0},
    {0},
};

/* A look first, where it is to free at least so much. Less: nothing is done, and nothing is what the report says. */
static sluice_status collect(op_call *call, st_graph *graph, const co_gc_options *options, co_gc_report *ret_report,
                             sluice_error *err)
{
    const op_value *frees = op_arg(call, "if-frees");
    co_gc_options look = *options;
    co_gc_report would = {0};
    look.dry_run = true;
    look.each = NULL;
    if (frees->given)
        PF_TRY(co_gc_with(graph, &look, &would, err));
    if (frees->given && would.bytes < frees->number)
        return SLUICE_OK;
    return co_gc_with(graph, options, ret_report, err);
}

typedef struct gc_listing {
    op_call *call;
    op_work work;
} gc_listing;

static sluice_status count_file(void *context, const char *path, uint64_t bytes, sluice_error *err)
{
    gc_listing *list = context;
    (void)path;
    list->work.done++;
    list->work.bytes += bytes;
    return op_progress(list->call, &list->work, err);
}

static sluice_status list_file(void *context, const char *path, uint64_t bytes, sluice_error *err)
{
    op_call *call = ((gc_listing *)context)->call;
    if (!call->detail) {
        st_json_text(&call->json, path);
        return SLUICE_OK;
    }
    op_put_text(op_begin(call), "path", path);
    op_put_number(&call->json, "bytes", bytes);
    return op_end(call, err);
}

typedef struct lease_listing {
    st_json *json;
    bool dry_run, is_open;
} lease_listing;

static sluice_status put_lease(void *context, const co_holder *lease, sluice_error *err)
{
    lease_listing *list = context;
    if (list->dry_run && lease->expires_us <= pf_wall_us()) /* it would be evicted */
        return SLUICE_OK;
    if (!list->is_open)
        op_put_array(list->json, "leases");
    list->is_open = true;
    return op_put_holder(list->json, lease, err);
}

/* Adds "leases" if any remain. */
static sluice_status put_leases(op_call *call, bool dry_run, sluice_error *err)
{
    lease_listing list = {.json = &call->json, .dry_run = dry_run};
    PF_TRY(co_holders_list_leases(call->graph, NULL, put_lease, &list, err));
    if (list.is_open)
        st_json_array_end(list.json);
    return SLUICE_OK;
}

static sluice_status run_gc(op_call *call, sluice_error *err)
{
    const char *age = op_text(call, "older-than");
    bool dry = op_given(call, "dry-run");
    gc_listing listing = {.call = call, .work = {.unit = "files"}};
    co_gc_options options = {.dry_run = dry,
                             .keep = op_number(call, "keep"),
                             .age_given = age != NULL,
                             .drop_metadata = op_given(call, "drop-metadata"),
                             .keeps_merged = call->hosting && call->hosting->keeps_merged,
                             .each = dry ? list_file : count_file,
                             .context = &listing};
    co_gc_report report = {0};
    co_gc_fitted early = {0};
    /* A write that then fails may have caused a rewrite, which must not push a commit out of the history. */
    options.skips_rewrites = call->hosting && call->hosting->fit && options.keep > 1;
    uint64_t age_ms = 0;
    if (age && !st_parse_span(age, &age_ms))
        return pf_fail_private(err, SLUICE_USAGE, "--older-than: not a duration",
                               "--older-than: \"%s\" is not a duration: a number and s, m, h, d or w, like 30d", age);
    options.age_us = (int64_t)age_ms * 1000;
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(op_check_cancelled(call, err));
    if (call->hosting && call->hosting->in_final_round && pf_allowance_is_scheduled())
        PF_TRY(op_await_readers(call, err));
    op_list_begin(call, "paths");
    PF_TRY(collect(call, call->graph, &options, &report, err));
    if (call->hosting && call->hosting->fit)
        PF_TRY(co_gc_to_fit(call->graph, &options, call->hosting->fit, &early, err));
    co_gc_report_add(&report, &early.report);
    st_json *json = dry ? op_list_end(call) : op_begin(call);
    op_put_number(json, "files", report.files);
    op_put_number(json, "bytes", report.bytes);
    op_put_number(json, "attempts", report.attempts);
    op_put_number(json, "generations", report.generations);
    op_put_number(json, "segments", report.segments);
    op_put_number(json, "damaged", report.damaged);
    if (report.versions || report.versions_kept || report.versions_unlisted) {
        op_put_number(json, "versions", report.versions);
        op_put_number(json, "versions_kept", report.versions_kept);
        op_put_bool(json, "versions_unlisted", report.versions_unlisted);
    }
    if (report.in_use)
        op_put_number(json, "in_use", report.in_use);
    if (early.report.generations || early.report.bytes) { /* a deleted branch goes without a generation expiring */
        op_put_object(json, "early");
        op_put_number(json, "generations", early.report.generations);
        op_put_number(json, "bytes", early.report.bytes);
        op_put_number(json, "kept_seconds", (uint64_t)early.age_us / 1000000);
        st_json_object_end(json);
    }
    op_put_bool(json, "dry_run", dry);
    PF_TRY(op_put_readers(call, err));
    PF_TRY(put_leases(call, dry, err));
    PF_TRY(op_end(call, err));
    if (report.in_use)
        op_note(call, "warning: files that are in use elsewhere stay in trash/ with their content; close the graph's "
                      "other handles and run gc again");
    return SLUICE_OK;
}

const op_def op_gc_def = {.name = "gc", .traits = OP_WRITES, .fields = fields, .run = run_gc};
