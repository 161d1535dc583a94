/*
 * clone, fetch, pull and remote: a graph that follows one branch of another (adapters/receive/receive.h). In a writable clone, a
 * pull is a fetch and a merge of the tracking branch. In a replica the two are the same.
 *
 * A clone is built in a draft directory, which is renamed once it has the origin's head. A follower holds the link's lock only
 * during a round, and reads the link again in each, so `remote` can change it meanwhile.
 */
#include "ops/admin/backup.h"
#include "ops/indexes.h"
#include "ops/operation.h"
#include "ops/pool.h"
#include "ops/remote/origin.h"
#include "ops/remote/remote.h"
#include "ops/warning.h"
#include "ops/write/merge_run.h"
#include "platform/failpoint.h"
#include "platform/files/path.h"
#include "platform/files/user_tree.h"
#include "platform/s3/s3.h"
#include "store/state/init.h"
#include <stdio.h>
#include <string.h>

#define LAG_MS        500u
#define EXPIRY_NS     INT64_C(2000000000) /* between a follower's runs of gc, at least */
#define EXPIRY_FACTOR 20                  /* and so many times the duration of the last one */

/* clang-format off */
#define EXPIRY_FIELD \
    {"expiry", 0, OP_CHOICE, "origin|local", \
     "a replica expires history when the origin does (the default), or only by its own gc", 0}
/* clang-format on */
enum { EXPIRY_ORIGIN, EXPIRY_LOCAL };

static void put_transfer_members(st_json *json, const st_remote *remote, const co_pull_report *report, int64_t began_ns)
{
    op_put_text(json, "origin", remote->source);
    op_put_text(json, "branch", remote->branch);
    op_put_id(json, "head", &report->head);
    op_put_number(json, "commits", report->commits);
    op_put_number(json, "files", report->files);
    op_put_number(json, "bytes", report->bytes);
    op_put_number(json, "requests", report->requests);
    op_put_bool(json, "skipped_history", report->has_jumped);
    op_put_number(json, "expired", report->expired);
    op_put_double(json, "seconds", (double)(pf_monotonic_ns() - began_ns) / 1e9);
}

static sluice_status put_transfer(op_call *call, const st_remote *remote, const co_pull_report *report,
                                  int64_t began_ns, sluice_error *err)
{
    put_transfer_members(op_begin(call), remote, report, began_ns);
    return op_end(call, err);
}

/* Index files are not transferred. Their absence only slows reads, so a failure is a warning. */
static void build_indexes(op_call *call, const char *path, st_graph *graph)
{
    op_call build = {.op = &(op_def){.name = call->op->name, .fields = (op_field[]){OP_READ_BRANCH_FIELD, {0}}},
                     .path = path,
                     .graph = graph,
                     .cancelled = call->cancelled,
                     .context = call->context};
    sluice_error error = {0};
    if (op_build_indexes(&build, false, &(uint64_t){0}, &error) != SLUICE_OK)
        op_note(call, "warning: index files are missing, which makes reads slower until the next pull builds them: %s",
                error.text);
    if (!graph)
        st_graph_close(build.graph);
}

/* ---- clone ---- */

static const op_field clone_fields[] = {
    {"source", 0, OP_TEXT, "SOURCE", "the origin: a directory, s3://BUCKET/PREFIX or a graph's URL", OP_OPERAND},
    {"replica", 0, OP_FLAG, NULL, "make a read-only replica, which `pull` keeps equal to the origin", 0},
    {"branch", 0, OP_TEXT, "B", "the origin's branch, which becomes the clone's main (default: main)", 0},
    {"depth", 0, OP_NUMBER, "N", "begin with only the last N commits (default: all retained history)", OP_POSITIVE},
    EXPIRY_FIELD,
    {0},
};

static sluice_status check_expiry(const op_call *call, const st_remote *remote, sluice_error *err)
{
    if (!remote->is_writable || !op_given(call, "expiry"))
        return SLUICE_OK;
    pf_fail(err, SLUICE_USAGE, "--expiry is only for a replica");
    pf_hint(err, "a writable clone keeps its history until you run gc on it");
    return SLUICE_USAGE;
}

static sluice_status read_clone_request(const op_call *call, st_remote *remote, sluice_error *err)
{
    const char *branch = op_branch(call);
    if (!op_given(call, "source"))
        return pf_fail(err, SLUICE_USAGE, "clone needs a source");
    remote->is_writable = !op_given(call, "replica");
    PF_TRY(check_expiry(call, remote, err));
    if (pf_is_s3_url(call->path)) {
        pf_fail(err, SLUICE_USAGE, "a clone needs a local directory");
        pf_hint(err, "the command `backup --follow` keeps a copy on an object store");
        return SLUICE_USAGE;
    }
    if (strlen(branch) >= sizeof remote->branch || !st_branch_name_is_valid(branch, strlen(branch)))
        return pf_fail(err, SLUICE_INVALID_NAME, "--branch is not a valid name of a branch");
    PF_TRY(pf_path_check_new_directory(call->path, err));
    if (pf_path_exists(call->path)) {
        pf_fail_private(err, SLUICE_ALREADY_EXISTS, "the clone's directory already exists", "%s already exists",
                        call->path);
        pf_hint(err, "name a new directory; the command `pull` updates a clone");
        return SLUICE_ALREADY_EXISTS;
    }
    (void)snprintf(remote->branch, sizeof remote->branch, "%s", branch);
    remote->keeps_history = remote->is_writable || op_number(call, "expiry") == EXPIRY_LOCAL;
    return op_origin_set_source(remote, op_text(call, "source"), err);
}

static sluice_status run_clone(op_call *call, sluice_error *err)
{
    op_origin origin = {.call = call};
    const co_origin transport = op_origin_transport(&origin);
    co_pull_report report;
    pf_draft *draft = NULL;
    pf_volume *volume = NULL;
    sluice_status status;
    PF_TRY(read_clone_request(call, &origin.remote, err));
    PF_TRY(pf_draft_open(call->path, &draft, err));
    PF_GOTO(status, done, st_folder_prepare(pf_draft_path(draft), &volume, err));
    if (!call->owns_process) /* a child that the program forks must not inherit the locks */
        pf_volume_leave_to_parent(volume);
    status = co_clone(volume, &origin.remote, op_number(call, "depth"), &transport, &report, err);
    if (status != SLUICE_OK && err) /* the commits go with the draft */
        err->committed = err->acknowledged = SLUICE_FALSE;
    if (status != SLUICE_OK)
        goto done;
    build_indexes(call, pf_draft_path(draft), NULL);
    PF_GOTO(status, done, PF_FAILPOINT(CLONE_BEFORE_PUBLISH, err));
    PF_GOTO(status, done, pf_draft_publish(draft, err));
    status = put_transfer(call, &origin.remote, &report, call->began_ns, err);
done:
    op_origin_close(&origin);
    pf_draft_close(draft);
    return status;
}

const op_def op_clone_def = {.name = "clone", .traits = OP_WRITES | OP_LOCAL, .fields = clone_fields, .run = run_clone};

/* ---- pull ---- */

static const op_field pull_fields[] = {
    {"follow", 'f', OP_FLAG, NULL, "keep pulling new commits into a replica, until interrupted", 0},
    {"lag", 0, OP_TEXT, "SECONDS", "with --follow, the time from one pull to the next (default: 0.5)", 0},
    {"branch", 0, OP_TEXT, "B", "the branch of a writable clone to merge into (default: main)", OP_BRANCH},
    OP_ON_CONFLICT_FIELD,
    OP_MERGE_RULE_FIELDS,
    {"dry-run", 0, OP_FLAG, NULL, "fetch, but only check the merge", 0},
    OP_STRICT_FIELDS,
    OP_POOL_WORKERS_FIELD,
    OP_MEMORY_FIELD,
    OP_NO_INDEX_FIELD,
    OP_COMMIT_FIELDS,
    {0},
};

typedef struct puller {
    op_origin origin;
    co_pull_report report;
    pf_deadline next_expiry; /* zero: at once */
    bool has_indexed;
} puller;

static sluice_status follow_expiry(puller *pull, sluice_error *err)
{
    const int64_t began_ns = pf_monotonic_ns();
    if (pull->origin.remote.keeps_history || began_ns < pull->next_expiry.monotonic_ns)
        return SLUICE_OK;
    const sluice_status status = co_pull_expiry(pull->origin.call->graph, &pull->report, err);
    pull->next_expiry.monotonic_ns = began_ns + EXPIRY_NS + EXPIRY_FACTOR * (pf_monotonic_ns() - began_ns);
    return status;
}

static sluice_status pull_once(puller *pull, sluice_error *err)
{
    op_call *call = pull->origin.call;
    pf_file *lock = NULL;
    sluice_status status;
    pull->report = (co_pull_report){0};
    PF_GOTO(status, done, op_origin_lock(&pull->origin, &lock, err));
    PF_GOTO(status, done, op_origin_fetch(&pull->origin, &pull->report, err));
    if (pull->origin.remote.is_writable) /* its history and index files are its own */
        goto done;
    PF_GOTO(status, done, follow_expiry(pull, err));
    if (pull->report.commits > 0 || !pull->has_indexed) /* an earlier pull may have died before this */
        build_indexes(call, call->path, call->graph);
    pull->has_indexed = true;
done:
    (void)pf_close(lock, NULL); /* nothing was written through it */
    return status;
}

/* A follower outlasts a restart of its origin, and a gc of the replica. */
static bool is_transient(sluice_status status)
{
    return status == SLUICE_IO || status == SLUICE_READ_SET_CHANGED || sluice_status_retryable(status);
}

static sluice_status run_rounds(puller *pull, op_outlet *outlet, int64_t lag_ns, sluice_error *err)
{
    op_call *call = outlet->call;
    for (bool first = true, failing = false; !op_outlet_ends(outlet); first = false) {
        const int64_t began_ns = pf_monotonic_ns();
        sluice_error failure = {0};
        const sluice_status status = pull_once(pull, &failure);
        if (status == SLUICE_CANCELLED && op_outlet_ends(outlet))
            break;
        if (status != SLUICE_OK && !is_transient(status) && status != SLUICE_CANCELLED) {
            if (err)
                *err = failure;
            return status;
        }
        if (status != SLUICE_OK && !failing)
            op_note(call, "the replica is falling behind, and the pull will be retried: %s", failure.text);
        if (status == SLUICE_OK && (first || failing || pull->report.commits > 0 || pull->report.expired > 0))
            PF_TRY(put_transfer(call, &pull->origin.remote, &pull->report, began_ns, err));
        PF_TRY(pf_output_flush(call->out, err));
        failing = status != SLUICE_OK;
        for (const pf_deadline due = {began_ns + lag_ns}; !pf_deadline_passed(due) && !op_outlet_ends(outlet);)
            PF_TRY(op_outlet_wait(outlet, due, err));
    }
    return SLUICE_OK;
}

static sluice_status follow(puller *pull, sluice_error *err)
{
    op_call *call = pull->origin.call;
    op_outlet outlet;
    uint64_t lag_ms = LAG_MS;
    PF_TRY(op_read_lag(call, &lag_ms, err));
    sluice_status status = op_outlet_open(call, &outlet, err);
    pull->origin.outlet = &outlet;
    if (status == SLUICE_OK)
        status = run_rounds(pull, &outlet, (int64_t)lag_ms * 1000000, err);
    pull->origin.outlet = NULL;
    op_outlet_close(&outlet);
    return status;
}

static sluice_status merge_fetched(const puller *pull, sluice_error *err)
{
    op_call *call = pull->origin.call;
    co_merge_result result = {0};
    PF_TRY(PF_FAILPOINT(PULL_BEFORE_MERGE, err));
    sluice_status status = op_origin_merge(call, (op_pull_merge){.message = op_text(call, "message")}, &result, err);
    if (status == SLUICE_OK) {
        put_transfer_members(op_begin(call), &pull->origin.remote, &pull->report, call->began_ns);
        op_put_merge(call, &result);
        status = op_end(call, err);
    }
    co_merge_result_free(&result);
    return status;
}

/* A replica merges nothing, and a merge may need a decision that a follower cannot make. */
static sluice_status check_pull_fields(const op_call *call, const st_remote *remote, sluice_error *err)
{
    if (remote->is_writable && op_given(call, "follow"))
        return pf_fail(err, SLUICE_USAGE, "--follow is only for a replica");
    for (int i = op_field_index(call->op, "branch"); !remote->is_writable && pull_fields[i].name; i++)
        if (call->values[i].given)
            return pf_fail(err, SLUICE_USAGE, "--%s is only for a writable clone", pull_fields[i].name);
    return SLUICE_OK;
}

static sluice_status run_pull(op_call *call, sluice_error *err)
{
    puller pull = {.origin.call = call};
    const bool follows = op_given(call, "follow");
    if (op_given(call, "lag") && !follows)
        return pf_fail(err, SLUICE_USAGE, "--lag requires --follow");
    if (follows && !call->owns_process)
        return pf_fail(err, SLUICE_USAGE, "--follow is for the command; a program repeats the pull");
    PF_TRY(op_open(call, PF_WRITE, err));
    PF_TRY(st_remote_read(call->graph, &pull.origin.remote, err));
    PF_TRY(check_pull_fields(call, &pull.origin.remote, err));
    sluice_status status = follows ? follow(&pull, err) : pull_once(&pull, err);
    if (status == SLUICE_OK && pull.origin.remote.is_writable)
        status = merge_fetched(&pull, err);
    else if (status == SLUICE_OK && !follows)
        status = put_transfer(call, &pull.origin.remote, &pull.report, call->began_ns, err);
    op_origin_close(&pull.origin);
    return status;
}

const op_def op_pull_def = {.name = "pull", .traits = OP_WRITES | OP_LOCAL, .fields = pull_fields, .run = run_pull};

static sluice_status run_fetch(op_call *call, sluice_error *err)
{
    puller pull = {.origin.call = call};
    PF_TRY(op_open(call, PF_WRITE, err));
    sluice_status status = pull_once(&pull, err);
    if (status == SLUICE_OK)
        status = put_transfer(call, &pull.origin.remote, &pull.report, call->began_ns, err);
    op_origin_close(&pull.origin);
    return status;
}

const op_def op_fetch_def = {.name = "fetch", .traits = OP_WRITES | OP_LOCAL, .fields = op_no_fields, .run = run_fetch};

/* ---- remote ---- */

static const op_field remote_fields[] = {
    {"set-url", 0, OP_TEXT, "SOURCE", "use this origin instead; it must have the last commit that was fetched", 0},
    {"branch", 0, OP_TEXT, "B", "the branch of a writable clone to compare with the origin (default: main)", OP_BRANCH},
    EXPIRY_FIELD,
    {"detach", 0, OP_FLAG, NULL, "end the link for good, which makes a replica writable", 0},
    {0},
};

/* `report` is NULL if the origin was not asked, or has failed with `failure`. */
static sluice_status put_link(op_call *call, const st_remote *remote, const co_pull_report *report,
                              const sluice_error *failure, sluice_error *err)
{
    uint64_t ahead = 0, unmerged = 0;
    if (remote->is_writable)
        PF_TRY(op_origin_compare(call->graph, op_branch(call), &ahead, &unmerged, err));
    st_json *json = op_begin(call);
    op_put_text(json, "origin", remote->source);
    op_put_text(json, "branch", remote->branch);
    op_put_id(json, "origin_graph", &remote->graph);
    op_put_bool(json, "replica", !remote->is_writable);
    op_put_number(json, "ahead", ahead);
    op_put_text(json, "expiry", remote->keeps_history ? "local" : "origin");
    op_put_bool(json, "detached", op_given(call, "detach"));
    if (report) {
        const double lag_us = (double)report->origin.time_us - (double)report->head_us;
        op_put_id(json, "head", &report->head);
        op_put_id(json, "origin_head", &report->origin.commit);
        op_put_number(json, "behind", report->origin.behind + unmerged);
        op_put_double(json, "lag_seconds", report->origin.behind > 0 ? lag_us / 1e6 : 0);
    }
    if (failure)
        op_put_text(json, "unreachable", failure->text);
    return op_end(call, err);
}

/* Shows the link even if the origin cannot be reached, since that is when a user needs it. */
static sluice_status show_link(op_origin *origin, sluice_error *err)
{
    op_call *call = origin->call;
    const co_origin transport = op_origin_transport(origin);
    co_pull_report report;
    sluice_error failure = {0};
    PF_TRY(st_remote_read(call->graph, &origin->remote, err));
    if (co_pull_measure(call->graph, &origin->remote, &transport, &report, &failure) == SLUICE_OK)
        return put_link(call, &origin->remote, &report, NULL, err);
    return put_link(call, &origin->remote, NULL, &failure, err);
}

/* Under the link's lock. */
static sluice_status change_link(op_origin *origin, sluice_error *err)
{
    op_call *call = origin->call;
    const co_origin transport = op_origin_transport(origin);
    co_pull_report report;
    const bool moves = op_given(call, "set-url");
    PF_TRY(check_expiry(call, &origin->remote, err));
    if (op_given(call, "expiry"))
        origin->remote.keeps_history = op_number(call, "expiry") == EXPIRY_LOCAL;
    if (moves) {
        PF_TRY(op_origin_set_source(&origin->remote, op_text(call, "set-url"), err));
        PF_TRY(co_pull_measure(call->graph, &origin->remote, &transport, &report, err));
        if (pf_id_equal(&report.origin.graph, st_graph_id(call->graph)))
            return pf_fail(err, SLUICE_USAGE, "a graph cannot be its own origin");
        origin->remote.graph = report.origin.graph;
    }
    PF_TRY(st_remote_store(call->graph, op_given(call, "detach") ? NULL : &origin->remote, err));
    return put_link(call, &origin->remote, moves ? &report : NULL, NULL, err);
}

static sluice_status run_remote(op_call *call, sluice_error *err)
{
    op_origin origin = {.call = call};
    pf_file *lock = NULL;
    const bool edits = op_given(call, "set-url") || op_given(call, "expiry"), detaches = op_given(call, "detach");
    if (edits && detaches)
        return pf_fail(err, SLUICE_USAGE, "--detach excludes --set-url and --expiry");
    PF_TRY(op_open(call, edits || detaches ? PF_WRITE : PF_READ, err));
    sluice_status status = edits || detaches ? op_origin_lock(&origin, &lock, err) : show_link(&origin, err);
    if (status == SLUICE_OK && lock)
        status = change_link(&origin, err);
    (void)pf_close(lock, NULL); /* nothing was written through it */
    op_origin_close(&origin);
    return status;
}

const op_def op_remote_def = {
    .name = "remote", .traits = OP_WRITES | OP_LOCAL, .fields = remote_fields, .run = run_remote};
