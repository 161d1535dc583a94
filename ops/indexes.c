/* See indexes.h. */
#include "ops/indexes.h"
#include "adapters/maintain/index_files.h"
#include "coord/stages/commit_outcome.h"
#include "ops/warning.h"
#include "platform/process/thread.h"
#include "platform/volume/allowance.h"
#include "store/bucket/bucket.h"
#include "store/labels/spilled_vectors.h"
#include <stdio.h>

#define WORKER_ROWS 4096u /* of a commit whose files other processes may have written */

/* ---- building ---- */

static const op_value *optional(const op_call *call, const char *name)
{
    static const op_value absent;
    return op_field_index(call->op, name) >= 0 ? op_arg(call, name) : &absent;
}

static sluice_status check_cancelled(void *context, uint64_t done, sluice_error *err)
{
    const wk_executor executor = op_executor(context);
    (void)done;
    return executor.cancelled && executor.cancelled(executor.context)
               ? pf_fail(err, SLUICE_CANCELLED, "the operation was cancelled")
               : SLUICE_OK;
}

typedef struct own_files { /* of a statement's commit */
    op_call *call;
    st_reach commit;
    int64_t timeout_ms;
} own_files;

static sluice_status check_time(void *context, uint64_t done, sluice_error *err)
{
    const own_files *own = context;
    return own->timeout_ms && (pf_monotonic_ns() - own->call->began_ns) / 1000000 >= own->timeout_ms
               ? pf_fail(err, SLUICE_TIMEOUT, "the statement has reached its timeout")
               : check_cancelled(own->call, done, err);
}

/* For the fragments of a commit that are as new as the call; with NULL, for all at the head of its branch. */
static sluice_status build_at(op_call *call, own_files *own, bool repairs, uint64_t *ret_built, sluice_error *err)
{
    const bool forks = call->owns_process && pf_abandoned_count() == 0; /* the shell may have run SQL before */
    const co_index_options options = {.graph_path = call->path,
                                      .caller = {forks ? call->path : NULL, (unsigned)optional(call, "workers")->number,
                                                 optional(call, "memory")->number, call->stopped_seconds},
                                      .types = optional(call, "types")->items,
                                      .type_count = (uint32_t)optional(call, "types")->number,
                                      .since_us =
                                          own ? pf_wall_us() - (pf_monotonic_ns() - call->began_ns) / 1000 - 1000 : 0,
                                      .only_merged = own && pf_allowance_quota() > 0,
                                      .repairs = repairs,
                                      .watch = own ? (st_watch){check_time, own} : (st_watch){check_cancelled, call}};
    st_snapshot *head = NULL;

    if (call->graph && call->owns_process && !call->snapshot) /* workers may have committed, through other handles */
        st_bucket_set_fresh(st_graph_volume(call->graph), false);
    PF_TRY(op_open(call, PF_READ, err));
    if (own)
        PF_TRY(co_reach_generation(call->graph, own->commit.incarnation, own->commit.generation, err));
    PF_TRY(own ? st_snapshot_open_commit(call->graph, &own->commit, &head, err)
               : st_snapshot_open(call->graph, op_branch(call), NULL, &head, err));
    const sluice_status status =
        call->scheduler && st_schema_has_indexes(st_snapshot_view(head)->schema)
            ? co_index_build_on(call->scheduler, call->graph, op_branch(call), &options, ret_built, err)
            : co_index_build(call->graph, head, &options, ret_built, err);
    st_snapshot_close(head);
    return status;
}

sluice_status op_build_indexes(op_call *call, bool repairs, uint64_t *ret_built, sluice_error *err)
{
    return build_at(call, NULL, repairs, ret_built, err);
}

typedef struct indexing {
    st_graph *graph;
    co_index_options options;
} indexing;

static sluice_status index_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    const indexing *job = context;
    st_snapshot *head = NULL;
    uint64_t built = 0;
    (void)incarnation;
    if (!name)
        return SLUICE_OK;
    PF_TRY(st_snapshot_open(job->graph, name, NULL, &head, err));
    sluice_status status = co_index_build(job->graph, head, &job->options, &built, err);
    st_snapshot_close(head);
    return status;
}

sluice_status op_build_all_indexes(const char *path, sluice_error *err)
{
    indexing job = {.options.graph_path = path};
    PF_TRY(op_graph_open(path, PF_READ, &job.graph, err));
    const sluice_status status = st_ref_list(job.graph, index_branch, &job, err);
    st_graph_close(job.graph);
    return status;
}

static void follow(op_call *call, own_files *own)
{
    sluice_error error = {0};
    uint64_t built = 0;
    if (optional(call, "no-index")->given || optional(call, "dry-run")->given || optional(call, "plan-out")->given ||
        build_at(call, own, false, &built, &error) == SLUICE_OK)
        return;
    /* Nothing needs the files if gc has expired the commit, or if its branch was deleted before this retry. */
    if (error.code == SLUICE_NOT_FOUND && (own || call->receipt.repeated))
        return;
    op_warn(call, OP_WARN_INDEX_MISSING,
            "warning: index files may be missing, which makes reads slower until `sluice index GRAPH` builds them: %s",
            error.text);
}

void op_follow_commit(op_call *call)
{
    follow(call, NULL);
}

void op_follow_statements(op_call *call, st_fragment_totals before, int64_t timeout_ms)
{
    const co_receipt *receipt = &call->receipt;
    const st_fragment_totals now = st_fragments_written();
    const st_fragment_info own = {.rows = now.rows - before.rows, .bytes = now.bytes - before.bytes};
    const uint64_t rows = receipt->inserted + receipt->updated;
    if (receipt->committed && (rows >= WORKER_ROWS || (own.rows > 0 && st_index_is_wanted(&own))))
        follow(call,
               &(own_files){
                   call,
                   {.incarnation = receipt->incarnation, .generation = receipt->generation, .index = ST_INDEX_LAST},
                   timeout_ms});
}

/* ---- coverage ---- */

void op_warn_of_unindexed(op_call *call)
{
    const st_schema *schema = st_snapshot_view(call->snapshot)->schema;
    char text[ST_UNINDEXED_WARNING_BYTES];
    sluice_error error = {0};

    for (uint32_t i = 0; i < schema->rule_count; i++) {
        const st_rule *index = &schema->rules[i];
        if (index->kind != ST_RULE_VECTOR)
            continue;
        if (st_check_vectors_indexed(call->snapshot, index, (st_watch){check_cancelled, call}, text, &error) !=
            SLUICE_OK) {
            op_warn(call, OP_WARN_UNCOUNTED, "warning: cannot check whether the index %s has all its vectors: %s",
                    index->name, error.text);
            return;
        }
        if (text[0])
            op_warn(call, OP_WARN_VECTORS_UNINDEXED, "warning: %s", text);
    }
}

typedef struct coverage {
    const st_index_listing *listing;
    uint64_t wanted, built, bytes;
} coverage;

static sluice_status count_file(void *context, const st_index *index, const st_fragment_info *fragment,
                                const char *path, sluice_error *err)
{
    coverage *files = context;
    const st_index_entry *file = st_index_listed(files->listing, path);
    (void)index, (void)fragment, (void)err;
    files->wanted++;
    files->built += file != NULL;
    files->bytes += file ? file->bytes : 0;
    return SLUICE_OK;
}

void op_put_coverage(st_json *json, st_graph *graph, const st_type_def *type, const st_table_list *list,
                     const st_index_listing *listing)
{
    st_json_array(json);
    for (uint32_t i = 0; i < type->index_count; i++) {
        const st_index index = st_index_of(graph, type, &type->indexes[i]);
        coverage files = {.listing = listing};
        if (json->status == SLUICE_OK)
            json->status = st_index_each_file(&index, list, count_file, &files, NULL);
        st_json_object(json);
        op_put_text(json, "index", index.def->name);
        op_put_text(json, "kind", st_index_kind_name(index.def->kind));
        op_put_number(json, "wanted", files.wanted);
        op_put_number(json, "built", files.built);
        op_put_number(json, "bytes", files.bytes);
        st_json_object_end(json);
    }
    st_json_array_end(json);
}

/* ---- verifying ---- */

typedef struct verifying {
    op_call *call;
    st_graph *graph;
    st_index_depth depth;
    st_problem_fn *each;
    void *context;
    st_index_listing listing;
    bool *seen; /* per file of the listing */
    uint64_t checked;
    const char *branch; /* being checked; NULL once `repairs` names it */
    op_index_repairs *repairs;
} verifying;

static sluice_status unless_unreadable(sluice_status status, sluice_error *err)
{
    if (status != SLUICE_CORRUPT && status != SLUICE_NOT_FOUND && status != SLUICE_UNSUPPORTED_FORMAT)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

static sluice_status check_file(verifying *state, const st_index *index, const st_fragment_info *fragment,
                                const char *path, st_index_depth depth, sluice_error *err)
{
    const st_index_entry *file = st_index_listed(&state->listing, path);
    const char *problem = NULL;

    if (!file || state->seen[file - state->listing.items])
        return SLUICE_OK;
    state->seen[file - state->listing.items] = true;
    state->checked++;
    PF_TRY(op_check_cancelled(state->call, err));
    PF_TRY(unless_unreadable(st_index_check(index, fragment, depth, &problem, err), err));
    if (problem && state->branch) {
        char word[PF_WORD_BYTES];
        op_index_repairs *repairs = state->repairs;
        const size_t used = strlen(repairs->commands), room = sizeof repairs->commands - used;
        const int length = snprintf(repairs->commands + used, room, "%s`sluice index GRAPH --branch %s`",
                                    used ? " and " : "", pf_word(word, state->branch));
        if (used > 0 && (size_t)length >= room) {
            repairs->commands[used] = '\0';
            repairs->incomplete = true;
        }
        state->branch = NULL;
    }
    return problem ? state->each(state->context, path, index->type->name, problem, err) : SLUICE_OK;
}

/* Checks the file that readers use. One of the earlier layout cannot be built again, so only its checksums are. */
static sluice_status verify_file(void *context, const st_index *index, const st_fragment_info *fragment,
                                 const char *path, sluice_error *err)
{
    verifying *state = context;
    char earlier_path[ST_INDEX_PATH];
    st_index earlier;

    if (st_index_listed(&state->listing, path) || !st_index_earlier(index, &earlier))
        return check_file(state, index, fragment, path, state->depth, err);
    st_index_path(&earlier, fragment->name, earlier_path);
    const st_index_depth depth = state->depth == ST_INDEX_CONTENT ? ST_INDEX_CHECKSUMS : state->depth;
    return check_file(state, &earlier, fragment, earlier_path, depth, err);
}

static sluice_status verify_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    verifying *state = context;
    st_snapshot *head = NULL;
    (void)incarnation;
    state->branch = name;
    sluice_status status = name ? st_snapshot_open(state->graph, name, NULL, &head, err) : SLUICE_OK;
    if (head)
        status = st_index_each_wanted(state->graph, st_snapshot_view(head), verify_file, state, err);
    st_snapshot_close(head);
    return unless_unreadable(status, err);
}

sluice_status op_verify_indexes(op_call *call, st_graph *graph, bool quick, st_problem_fn *each, void *context,
                                uint64_t *checked, op_index_repairs *repairs, sluice_error *err)
{
    verifying state = {call, graph, quick ? ST_INDEX_FOOTER : ST_INDEX_CONTENT, each, context, .repairs = repairs};
    sluice_status status;

    PF_GOTO(status, done, st_index_list(graph, &state.listing, err));
    PF_GOTO(status, done, PF_NEW(state.seen, state.listing.count, err));
    if (state.listing.count > 0)
        status = st_ref_list(graph, verify_branch, &state, err);
done:
    *checked += state.checked;
    free(state.seen);
    free(state.listing.items);
    return status;
}
