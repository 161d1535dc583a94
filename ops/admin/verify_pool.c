/*
 * See verify_pool.h. Each of N shares is two tasks. One checks its share of the rows of every branch (st_verify_share).
 * The other walks all logs and lists, and checks the data files whose names hash to its share.
 *
 * Before that, each large node type with text keys gets a pool of its own, whose workers inherit the set of its keys and
 * divide its edges (st_verify_shared_nodes).
 */
#include "ops/admin/verify_pool.h"
#include "store/bucket/bucket.h"
#include "store/state/footprint.h"
#include "store/verify/verify.h"

#define WORKER_BYTES (UINT64_C(32) << 20) /* stored bytes that are worth a worker */
#define SHARED_ENDS  (UINT64_C(1) << 20)  /* endpoints of a node type that are worth a pool */

typedef struct finding {
    bool damaged;
    uint64_t checked; /* objects, including those that are other shares' */
} finding;

typedef struct share_check {
    const op_task *task;
    finding *found;
    st_verify_share share;
    st_path_set files;    /* data files met so far */
    uint64_t others;      /* of them, those of other shares */
    sluice_status status; /* of is_skipped, which cannot fail */
    sluice_error *err;
    st_seen_entries rows_seen;
    const st_seen_entries *nodes_seen;
} share_check;

static sluice_status note_damage(void *context, const char *object, const char *type, const char *problem,
                                 sluice_error *err)
{
    share_check *check = context;
    (void)object, (void)type, (void)problem, (void)err;
    check->found->damaged = true;
    return SLUICE_OK;
}

/* The names of an adjacency file's checks begin with its path and a space. */
static bool is_skipped(void *context, const char *path)
{
    share_check *check = context;
    bool first = false;
    if (strncmp(path, "tables/", strlen("tables/")) != 0 || strstr(path, "/lists/"))
        return false;
    if (check->found->damaged || check->status != SLUICE_OK)
        return true;
    bool other = pf_xxh64_of(path, strcspn(path, " ")) % check->share.count != check->share.index;
    check->status = st_path_set_add(&check->files, path, &first, check->err);
    check->others += first && other;
    if (check->status == SLUICE_OK)
        check->status = st_watch_step(check->task->watch, first && !other, check->err);
    return other;
}

static sluice_status check_files(share_check *check, sluice_error *err)
{
    finding *found = check->found;
    st_graph *graph = check->task->call->graph;
    st_bucket_distrust_cache(st_graph_volume(graph), true);
    sluice_status status = st_graph_verify_new(graph, is_skipped, note_damage, check, &found->checked, err);
    st_bucket_distrust_cache(st_graph_volume(graph), false);
    st_path_set_free(&check->files);
    found->checked += check->others;
    return status == SLUICE_OK ? check->status : status;
}

static sluice_status poll_cancelled(void *context, uint64_t objects, sluice_error *err)
{
    const share_check *check = context;
    (void)objects;
    return op_check_cancelled(check->task->call, err);
}

static sluice_status check_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    share_check *check = context;
    st_verify verify = {.graph = check->task->call->graph,
                        .each = note_damage,
                        .watch = poll_cancelled,
                        .context = check,
                        .share = check->share,
                        .rows_seen = check->rows_seen,
                        .nodes_seen = check->nodes_seen};
    if (!name || check->found->damaged) /* the other task reports an unreadable ref */
        return SLUICE_OK;
    sluice_status status = st_verify_rows(&verify, name, incarnation, err);
    check->rows_seen = verify.rows_seen;
    st_path_set_free(&verify.reported);
    return status;
}

static sluice_status check_share(const op_task *task, void *context, sluice_error *err)
{
    uint32_t shares = task->count / 2;
    share_check check = {
        .task = task, .found = task->result, .share = {.index = task->index % shares, .count = shares}, .err = err};
    check.nodes_seen = context;
    sluice_status status =
        task->index < shares ? st_ref_list(task->call->graph, check_branch, &check, err) : check_files(&check, err);
    st_seen_entries_free(&check.rows_seen);
    return status;
}

/* ---- node types with a pool of their own ---- */

typedef struct shared_nodes {
    share_check check; /* first, for note_damage */
    op_call *call;
    const op_pool *pool;
    st_seen_entries seen;
    uint64_t table; /* at hand, */
    st_key_set *keys;
} shared_nodes;

static sluice_status check_slice(const op_task *task, void *context, sluice_error *err)
{
    const shared_nodes *nodes = context;
    share_check check = {.task = task, .found = task->result};
    st_verify verify = {.graph = task->call->graph,
                        .each = note_damage,
                        .watch = poll_cancelled,
                        .context = &check,
                        .share = {task->index, task->count}};
    const sluice_status status = st_verify_endpoints(&verify, task->call->snapshot, nodes->table, nodes->keys, err);
    st_path_set_free(&verify.reported);
    return status;
}

static sluice_status check_ends(void *context, const st_type_def *node, st_key_set *keys, sluice_error *err)
{
    shared_nodes *nodes = context;
    op_pool pool = *nodes->pool;
    nodes->table = node->table;
    nodes->keys = keys;
    pool.run = check_slice;
    pool.context = nodes;
    pool.is_followed = true;
    PF_TRY(op_pool_run(nodes->call, &pool, err));
    for (uint32_t i = 0; i < pool.tasks; i++)
        nodes->check.found->damaged |= ((const finding *)pool.results)[i].damaged;
    return SLUICE_OK;
}

static sluice_status check_nodes_of_branch(void *context, const char *name, uint64_t incarnation, sluice_error *err)
{
    shared_nodes *nodes = context;
    op_call *call = nodes->call;
    st_verify verify = {.graph = call->graph, .each = note_damage, .watch = poll_cancelled, .context = nodes};
    (void)incarnation;
    PF_ASSERT(!call->snapshot);
    /* The shares report what cannot be opened. */
    if (!name || nodes->check.found->damaged ||
        st_snapshot_open(call->graph, name, NULL, &call->snapshot, NULL) != SLUICE_OK)
        return SLUICE_OK;
    const sluice_status status =
        st_verify_shared_nodes(&verify, call->snapshot, co_task_work(SHARED_ENDS), &nodes->seen, check_ends, err);
    st_snapshot_close(call->snapshot);
    call->snapshot = NULL;
    st_path_set_free(&verify.reported);
    return status;
}

/* Of the main branch; what cannot be read counts as 0, and is reported later. */
static uint64_t measure_rows(st_graph *graph)
{
    st_snapshot *snapshot = NULL;
    uint64_t bytes = 0;
    if (st_snapshot_open(graph, NULL, NULL, &snapshot, NULL) != SLUICE_OK)
        return 0;
    for (uint32_t i = 0; i < snapshot->view->table_count; i++) {
        uint64_t own = 0;
        if (st_table_plain_bytes(graph, snapshot->view, &snapshot->view->tables[i], &own, NULL) == SLUICE_OK)
            bytes += own;
    }
    st_snapshot_close(snapshot);
    return bytes;
}

sluice_status op_verify_in_pool(op_call *call, op_work objects, bool *ret_intact, uint64_t *ret_checked,
                                sluice_error *err)
{
    finding found[2 * OP_POOL_WORKERS_MAX];
    op_pool pool = {.run = check_share, .results = found, .result_size = sizeof *found, .work = objects};
    *ret_intact = false;
    if (!call->owns_process)
        return SLUICE_OK;
    PF_TRY(op_open(call, PF_READ, err));
    PF_TRY(op_pool_workers(call, measure_rows(call->graph), WORKER_BYTES, &pool.workers, err));
    if (pool.workers < 2)
        return SLUICE_OK;
    pool.tasks = 2 * pool.workers;
    finding first = {0};
    shared_nodes nodes = {.check = {.task = &(op_task){.call = call}, .found = &first}, .call = call, .pool = &pool};
    pool.context = &nodes.seen;
    sluice_status status = st_ref_list(call->graph, check_nodes_of_branch, &nodes, err);
    if (status == SLUICE_OK && !first.damaged)
        status = op_pool_run(call, &pool, err);
    st_seen_entries_free(&nodes.seen);
    if (status == SLUICE_CANCELLED)
        return status;
    pf_error_clear(err); /* one process meets the same failure, or has the memory that a worker lacked */
    *ret_intact = status == SLUICE_OK && !first.damaged;
    for (uint32_t i = 0; i < pool.tasks && *ret_intact; i++)
        *ret_intact = !found[i].damaged;
    *ret_checked = *ret_intact ? found[pool.workers].checked : 0;
    return SLUICE_OK;
}
