/*
 * Inside a runner: orders in, an operation, its exit status out (see host/base/host.h).
 *
 * The runner belongs to one graph for its whole life. One that stays opens it before the first order and keeps it open;
 * what a command does is the command's own. It ends when its channel does; the kernel ends it with the supervisor.
 */
#include "host/runner/work.h"
#include "adapters/registry.h"
#include "host/access/access.h"
#include "host/disk/bucket.h"
#include "host/disk/change.h"
#include "host/request/files.h"
#include "host/request/frame.h"
#include "host/runner/companions.h"
#include "ops/cypher/kept.h"
#include "ops/table.h"
#include "platform/check.h"
#include "platform/duckdb.h"
#include "platform/failpoint.h"
#include "platform/files/stream_record.h"
#include "platform/files/user_file.h"
#include "platform/join.h"
#include "platform/linux/confine.h"
#include "platform/process/heap.h"
#include "platform/process/memory.h"
#include "platform/process/terminal.h"
#include "platform/s3/cache_directory.h"
#include "platform/s3/credential_agent.h"
#include "platform/s3/s3.h"
#include "platform/s3/store_failure.h"
#include "shm/gate_table.h"
#include "store/bucket/sharing.h"
#include "store/graph/calls.h"
#include "store/graph/internal.h"
#include "store/index/analyzer.h"
#include "store/read/place.h"
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define HEAP_EVERY_MS  100
#define PURGE_AFTER_MS 20
#define LONG_JOB_NS    500000 /* a shorter job frees little, and the wait for a purge would add a system call to it */
#define TRIM_EVERY_MS  1000
#define FIRST_READ     4096u /* bytes of an order and its request */
#define KEPT_PART      8u    /* of a job's memory, for the open transactions of others */

typedef struct work_state {
    const host_place *place;
    char *home; /* of a graph on an object store (host/disk/bucket.h); else NULL */
    st_graph *graph;
    op_kept kept; /* on `graph` */
    wk_executor executor;
    shm_gate_user gate_user;
    lk_gate_hooks gates;
    pf_watch *watch;
    bool interrupted;
    host_order order;
    int64_t heap_told_ns;
    host_answer answer;
    pf_buffer replies; /* `answer`, and what follows it */
    char *line;        /* and after it the orders of its companions */
    host_files files;
    bool confined;
    bool prints; /* the job's output has proved too long for its answer */
    int descriptors[PF_SOCKET_DESCRIPTORS_MAX];
    uint32_t descriptor_count;
    bool worked_long;
    uint64_t collections; /* of the account, when the handle last released its history */
    uint64_t moves;       /* how many of the place's it has read */
} work_state;

static pf_access access_of(const work_state *worker)
{
    return worker->place->graph->config.read_only ? PF_READ : PF_WRITE;
}

/* Reads at least `least` bytes and at most `room`. Returns their number, which is less at the end of the channel. */
static size_t receive(work_state *worker, void *bytes, size_t least, size_t room)
{
    size_t have = 0;
    while (have < least) {
        size_t got = 0;
        uint32_t count = 0;
        bool again = false, lost = false;
        if (pf_socket_receive(worker->place->channel, (char *)bytes + have, room - have,
                              worker->descriptors + worker->descriptor_count,
                              PF_SOCKET_DESCRIPTORS_MAX - worker->descriptor_count, &count, &lost, &got, &again,
                              NULL) != SLUICE_OK ||
            got == 0)
            break;
        worker->descriptor_count += count;
        have += got;
    }
    return have;
}

/* An item that is overwritten meanwhile costs a replay at worst, or leaves a copy to time out. */
static void trim_kept(work_state *worker, const pf_id *spared, uint64_t bytes)
{
    const host_moves *moves = worker->place->moves;
    const uint64_t count = moves->count;
    if (count - worker->moves > HOST_MOVES)
        worker->moves = count - HOST_MOVES;
    for (; worker->moves < count; worker->moves++) {
        const struct host_move move = moves->items[worker->moves % HOST_MOVES];
        if (move.home_pid == pf_pid())
            op_kept_close(&worker->kept, &move.transaction);
    }
    op_kept_trim(&worker->kept, spared, bytes);
}

/* The supervisor sends no order before it has the answer to the previous one. So one read may take a short order together
 * with its request, and cannot take a part of the next. */
static bool receive_order(work_state *worker)
{
    host_order *order = &worker->order;
    char first[FIRST_READ];
    const size_t got = receive(worker, first, sizeof *order, sizeof first);
    if (got < sizeof *order)
        return false;
    memcpy(order, first, sizeof *order);
    const size_t length = order->length + order->companions + order->branches, have = got - sizeof *order;
    PF_ALWAYS(order->length <= HOST_LINE_MAX && have <= length);
    if (!(worker->line = malloc(length + 1)))
        return false;
    memcpy(worker->line, first + sizeof *order, have);
    const size_t missing = length - have;
    return receive(worker, worker->line + have, missing, missing) == missing &&
           worker->descriptor_count == order->descriptors;
}

static bool next_order(work_state *worker)
{
    const int channel[2] = {worker->place->channel, -1};
    bool ready[2];
    if (worker->worked_long && pf_await_input(channel, -1, PURGE_AFTER_MS, ready) && !ready[0])
        pf_heap_purge();
    while (worker->kept.count > 0 && pf_await_input(channel, -1, TRIM_EVERY_MS, ready) && !ready[0])
        trim_kept(worker, NULL, UINT64_MAX);
    worker->replies.length = 0;
    return receive_order(worker) &&
           pf_buffer_append(&worker->replies, &worker->answer, sizeof worker->answer, NULL) == SLUICE_OK;
}

static void drop_order(work_state *worker)
{
    st_place_limit_names(NULL, NULL);
    free(worker->line);
    worker->line = NULL;
    for (uint32_t i = 0; i < worker->descriptor_count; i++)
        pf_descriptor_close(&worker->descriptors[i]);
    worker->descriptor_count = 0;
}

static bool is_interrupted(void *context)
{
    work_state *worker = context;
    pf_event event = {0};
    if (!worker->interrupted && pf_watch_next(worker->watch, PF_AT_ONCE, &event, NULL) == SLUICE_OK)
        worker->interrupted = event.kind == PF_EVENT_INTERRUPT;
    return worker->interrupted;
}

static bool is_allowed(void *context)
{
    work_state *worker = context;
    return shm_token_allowed(worker->place->region, &worker->place->token);
}

bool host_order_keeps_runner(const host_order *order)
{
    return order->command == &op_sql_def && !order->looks;
}

static void close_graph(work_state *worker)
{
    op_kept_trim(&worker->kept, NULL, 0);
    st_graph_close(worker->graph);
    worker->graph = NULL;
}

/* After a gc, most of the history in the handle's caches has expired. Open transactions may still use it. */
static void release_expired_history(work_state *worker)
{
    if (!worker->graph || !worker->place->stays || worker->kept.count > 0 ||
        worker->collections == worker->place->account->collections)
        return;
    worker->collections = worker->place->account->collections;
    st_graph_release_history(worker->graph);
}

/* The graph of a runner that stays or is kept. What is wrong with it the command says, when it opens it itself. */
static void open_graph(work_state *worker)
{
    if (worker->graph && st_graph_begin_call(worker->graph, false, NULL) != SLUICE_OK)
        close_graph(worker);
    if (!worker->graph && host_order_keeps_runner(&worker->order))
        (void)op_graph_open(worker->place->graph_path, PF_READ, &worker->graph, NULL);
    if (!worker->place->stays || worker->graph ||
        co_graph_open(worker->place->graph_path, access_of(worker), &ad_registry, &worker->graph, NULL) != SLUICE_OK)
        return;
    worker->executor = (wk_executor){.context = worker,
                                     .workers = 1,
                                     .gates = &worker->gates,
                                     .epoch = worker->place->region->header->epoch,
                                     .given_up = worker->place->given_up,
                                     .given_up_count = worker->place->given_up_count,
                                     .allowed = is_allowed,
                                     .cancelled = is_interrupted};
}

static const char **texts_of(const st_node *array)
{
    const char **texts = calloc(array ? (size_t)array->count + 1 : 1, sizeof *texts);
    uint32_t at = 0;
    for (const st_node *item = array ? array->first : NULL; texts && item; item = item->next)
        texts[at++] = item->text;
    return texts;
}

static bool is_true(const st_node *params, const char *name)
{
    const st_node *node = st_node_member(params, name);
    return node && node->kind == ST_NODE_BOOL && node->boolean;
}

/* The descriptors that came from the client. */
static uint32_t count_given(const work_state *worker)
{
    return worker->descriptor_count - worker->order.records;
}

static void note_failure(work_state *worker, const sluice_error *error)
{
    worker->answer.code = (uint32_t)error->code;
    worker->answer.of_store = pf_is_store_failure(error);
    (void)PF_JOIN(worker->answer.message, sizeof worker->answer.message, error->message);
}

/* A short result travels with the answer, so the supervisor and the client each wake up once. */
static int put_output(void *context, const void *bytes, size_t length)
{
    work_state *worker = context;
    const size_t held = worker->answer.output;
    if (!worker->prints && held + length <= HOST_SHORT_OUTPUT &&
        pf_buffer_append(&worker->replies, bytes, length, NULL) == SLUICE_OK) {
        worker->answer.output += (uint32_t)length;
        return 0;
    }
    worker->prints = true;
    worker->answer.output = 0;
    worker->replies.length -= held;
    const bool written = fwrite(worker->replies.data + worker->replies.length, 1, held, stdout) == held &&
                         fwrite(bytes, 1, length, stdout) == length && fflush(stdout) == 0;
    return written ? 0 : EPIPE;
}

/* The bytes of copies of inputs that the quota does not count. */
static uint64_t choose_copy_bytes(const host_order *order)
{
    return order->quota > order->memory ? order->quota : order->memory;
}

/* The supervisor has looked at all of it before. */
static int run(work_state *worker, const st_node *params)
{
    const st_node *words = st_node_member(params, "words");
    const op_def *op = worker->order.command;
    const char **list = texts_of(words);
    union { /* the program's own words are not const, and are not written to */
        const char **const_words;
        char **words;
    } given = {.const_words = list};
    co_host_task task = {
        .command = op,
        .graph_path = worker->place->graph_path,
        .graph = worker->graph,
        .executor = worker->graph ? &worker->executor : NULL,
        .params = params,
        .looks = worker->order.looks != 0,
        .outcome = worker->order.looks || worker->order.attempt > 1 ? CO_HOST_OUTCOME_UNKNOWN : CO_HOST_NOT_COMMITTED,
        .terminal = is_true(params, "terminal"),
        .foreign = worker->order.foreign,
        .is_scheduled = worker->order.is_scheduled,
        .unrequested = worker->order.unrequested,
        .may_wait_for_room = worker->order.may_wait_for_room,
        .has_waited = worker->order.room_stage != HOST_ROOM_UNASKED,
        .is_last_attempt = worker->order.room_stage == HOST_ROOM_LAST,
        .admin = worker->order.admin != 0,
        .output = worker->files.output,
        .actor = worker->order.actor[0] ? worker->order.actor : NULL,
        .operation = worker->order.operation,
        .attempt = worker->order.attempt,
        .workers = worker->order.workers,
        .account = worker->place->account,
        .tokens = &worker->place->graph->config.tokens,
        .limited_token = worker->order.limited_token,
        .quota = worker->order.quota,
        .memory = worker->order.memory,
        .stopped_seconds = worker->order.stopped_seconds,
        .began_ns = worker->order.began_ns,
        .hosting = {.deadline = worker->order.deadline,
                    .kept = worker->graph ? &worker->kept : NULL,
                    .has_turn = worker->order.has_turn,
                    .reads_all = worker->order.reads_all,
                    .lacks_retention = worker->order.lacks_retention,
                    .fits_quota = worker->order.fits_quota,
                    .after_refusal = worker->order.round_stage != HOST_ROOM_UNASKED,
                    .in_final_round = worker->order.round_stage == HOST_ROOM_LAST,
                    .keeps_refused = worker->order.may_wait_for_room && worker->order.room_stage == HOST_ROOM_UNASKED,
                    .on_trial = worker->order.on_trial,
                    .crowded = worker->order.crowded}};
    int exit = 1;
    /* A created graph only borrows its reserve during gc, which must not make a concurrent write fail with QUOTA. */
    pf_usage_exclude(worker->place->graph->created ? ST_RESERVE_FILE : NULL);
    pf_usage_omit_transient(worker->order.memory);
    /* Stored parts count while they wait. Their commit makes rows of them, which must not count a second time. */
    pf_usage_omit_copies(choose_copy_bytes(&worker->order), op == &op_parts_commit_def);
    if (worker->graph)
        st_bucket_accept_root_since(st_graph_volume(worker->graph), worker->order.arrived_ns);
    worker->executor.impatient = worker->order.impatient;
    if (!worker->order.reads_all)
        st_place_limit_names(host_patterns_allow, worker->line + worker->order.length + worker->order.companions);
    if (list) {
        if (is_true(params, "confirm") && !task.looks)
            pf_inputs_confirm_with(worker->descriptors[count_given(worker) - 1]);
        const char *format = op_member_text(op_member(params, "request"), "format");
        worker->prints = false;
        if (!words && !is_true(params, "output") && format &&
            strcmp(format, "typed") == 0)                                   /* no notes lie between its rows */
            (void)pf_output_open_sink(put_output, worker, &task.out, NULL); /* or else it opens standard output */
        if (words)
            exit = worker->place->run_words(op->name, given.words, words->count, &task);
        else if (worker->order.companions)
            exit = host_companions_serve(&task, worker->line + worker->order.length, worker->order.companions,
                                         &worker->replies);
        else
            exit = host_task_serve(&task);
        exit = task.lacks_room ? HOST_EXIT_FULL : exit;
        worker->answer.outcome = (uint32_t)task.outcome;
        worker->answer.commit = task.commit;
        note_failure(worker, task.cause.code != SLUICE_OK ? &task.cause : &task.failure);
        pf_inputs_confirm_with(-1);
    }
    free(list);
    return exit;
}

/* A command that failed by no fault of its request may have met what only opening again tells (moved, fenced, damaged).
 */
static void doubt_graph(work_state *worker, int exit)
{
    if (worker->answer.code == SLUICE_TIMEOUT || worker->answer.code == SLUICE_QUOTA)
        return;
    if (exit == 1 || exit == 5 || exit == 6 || exit == 10)
        close_graph(worker);
}

static bool may_need_duckdb(const work_state *worker)
{
    if (worker->order.command == &op_parts_commit_def) /* a part may have stored Parquet */
        return true;
    return pf_given_input_begins_with("PAR1") || memmem(worker->line, worker->order.length, "\"sql\"", 5) ||
           memmem(worker->line, worker->order.length, "parquet", 7);
}

/* For good, at the first order. Opening the graph once before leaves the evidence of its preflight, whose probe works
 * beside the graph. */
static bool confine(work_state *worker)
{
    pf_confinement confinement;
    st_graph *graph = NULL;
    if (!worker->place->stays &&
        co_graph_open(worker->place->graph_path, access_of(worker), &ad_registry, &graph, NULL) == SLUICE_OK) {
        if (worker->home)
            host_home_keep_id(worker->home, st_graph_id(graph));
        st_graph_close(graph);
    }
    /* A confined process cannot load a library. If this fails, the job that needs it reports why. */
    if (!worker->place->stays && may_need_duckdb(worker))
        (void)pf_duck_load(NULL);
    (void)st_analyzer_load(NULL);
    if (worker->home)
        return pf_confine_networked(worker->home, &confinement, NULL) == SLUICE_OK;
    return pf_confine(worker->place->graph_path, &confinement, NULL) == SLUICE_OK;
}

/* With "output", standard output is a descriptor of the client, and the result bypasses the supervisor. */
static int run_redirected(work_state *worker, const st_node *params)
{
    int own = -1;
    if (!is_true(params, "output") || worker->order.looks)
        return run(worker, params);
    int given = worker->descriptors[count_given(worker) - 1 - is_true(params, "confirm")];
    if (pf_descriptor_copy(1, &own, NULL) != SLUICE_OK)
        return 1;
    int exit = pf_descriptor_become(given, 1, NULL) == SLUICE_OK ? run(worker, params) : 1;
    PF_ALWAYS(pf_descriptor_become(own, 1, NULL) == SLUICE_OK); /* or the next result would go to this client */
    pf_descriptor_close(&own);
    return exit;
}

/* Returns the exit status, or -1 if the runner cannot go on. */
static int run_order(work_state *worker)
{
    host_message message;
    int exit = 1;
    if (host_message_parse(worker->line, worker->order.length, &message, &(const char *){NULL}, NULL) != SLUICE_OK)
        return exit;
    const st_node *params = st_node_member(message.root, "params");
    /* A load also copies its streams into the graph, where a longer one would count towards the quota. */
    pf_stream_records_set((pf_stream_records){worker->descriptors + count_given(worker), worker->order.records,
                                              choose_copy_bytes(&worker->order)});
    if (host_files_begin(&worker->files, worker->order.looks ? NULL : params, worker->descriptors)) {
        worker->confined = worker->confined || confine(worker);
        exit = worker->confined ? run_redirected(worker, params) : -1;
    }
    host_files_end(&worker->files);
    pf_stream_records_set((pf_stream_records){0});
    host_message_free(&message);
    return exit;
}

/* Before the answer, so that it is told by then; not more often than somebody looks. */
static void tell_heap(work_state *worker)
{
    int64_t now = pf_monotonic_ns();
    pf_heap heap;
    if (now - worker->heap_told_ns < HEAP_EVERY_MS * INT64_C(1000000) || !pf_heap_look(&heap))
        return;
    pf_tally_heap(&heap);
    worker->heap_told_ns = now;
}

static bool answer(work_state *worker, int exit)
{
    size_t done = 0;
    worker->answer.exit = (uint32_t)exit;
    for (uint32_t i = 0; i < worker->kept.count; i++) {
        worker->answer.kept_kib += (uint32_t)(co_transaction_bytes(worker->kept.items[i].transaction) >> 10);
        worker->answer.kept_ms += (uint32_t)(worker->kept.items[i].spent_ns / 1000000);
    }
    worker->answer.replies = (uint32_t)(worker->replies.length - sizeof worker->answer) - worker->answer.output;
    memcpy(worker->replies.data, &worker->answer, sizeof worker->answer);
    (void)fflush(NULL);
    return pf_socket_send(worker->place->channel, worker->replies.data, worker->replies.length, NULL, 0, &done, NULL) ==
           SLUICE_OK;
}

/* Not confined: it works in the catalog, and no tenant's input reaches it. */
static void change_catalog(work_state *worker)
{
    sluice_error error = {0};
    sluice_status status = host_change_run(worker->place->directory, worker->place->graph, &error);
    note_failure(worker, &error);
    (void)answer(worker, host_exit_status(status));
}

/* A confined process can neither create a deleted cache again nor read new S3 settings. */
static bool needs_successor(const work_state *worker, pf_volume *home)
{
    return pf_volume_check_identity(home, NULL) != SLUICE_OK || (worker->confined && pf_s3_agent_is_stale());
}

int host_work(const host_place *place)
{
    static work_state worker; /* one per process */
    pf_volume *home = NULL;
    worker = (work_state){.place = place};
    pf_memory_discount_inherited(); /* with thousands of graphs, the supervisor's heap exceeds a small job's limit */
    pf_hold_interrupts();
    pf_standard_prepare();
    if (pf_watch_open(&worker.watch, NULL) != SLUICE_OK)
        return 1;
    if (pf_is_s3_url(place->graph_path) && (pf_s3_agent_start(place->graph->config.aws_profile, NULL) != SLUICE_OK ||
                                            host_home_of(place->graph_path, &worker.home, NULL) != SLUICE_OK ||
                                            pf_cache_directory_move(worker.home, NULL) != SLUICE_OK ||
                                            pf_volume_open(worker.home, PF_READ, &home, NULL) != SLUICE_OK))
        return 1;
    if (place->stays) {
        place->region->latch_wait_ms = SHM_WORKER_LATCH_MS;
        worker.gate_user = (shm_gate_user){.region = place->region, .token = place->token};
        worker.gates = shm_gate_hooks(&worker.gate_user);
    }
    open_graph(&worker);
    while (next_order(&worker)) {
        worker.answer = (host_answer){0};
        if (host_is_change(worker.order.command)) {
            change_catalog(&worker);
            break;
        }
        if ((place->stays || worker.graph) && home && needs_successor(&worker, home)) {
            (void)answer(&worker, HOST_EXIT_DECLINED);
            break;
        }
        worker.interrupted = false;
        trim_kept(&worker, &worker.order.transaction, worker.order.memory / KEPT_PART);
        if (place->stays && pf_memory_share() != worker.order.memory) {
            pf_memory_bound_again(PF_MEMORY_UNBOUND); /* not for each statement: that takes longer than a lookup */
            pf_memory_bound(worker.order.memory);
        }
        release_expired_history(&worker);
        open_graph(&worker);
        uint64_t share = pf_memory_share();
        const int64_t began_ns = pf_monotonic_ns();
        int exit = run_order(&worker);
        worker.worked_long = pf_monotonic_ns() - began_ns > LONG_JOB_NS;
        if (exit < 0)
            return 1;
        pf_memory_bound_again(share);
        drop_order(&worker);
        tell_heap(&worker);
        pf_drop_interrupts(); /* not after the next order, whose own may have arrived by then */
        bool told = answer(&worker, exit);
        doubt_graph(&worker, exit);
        if (!told || (place->stays ? !is_allowed(&worker) : !host_order_keeps_runner(&worker.order)))
            break;
    }
    drop_order(&worker);
    pf_buffer_free(&worker.replies);
    free(worker.home);
    pf_volume_close(home);
    close_graph(&worker);
    pf_watch_close(worker.watch);
    pf_s3_agent_stop();
    return 0;
}
