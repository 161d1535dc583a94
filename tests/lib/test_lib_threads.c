/*
 * Handles in several threads at once: writers of one graph, readers beside them, arrays released by another thread.
 * A second thread in one handle is refused, but may close what it holds.
 */
#include "lib_fixture.h"
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define WRITERS 2u
#define COMMITS 12u

typedef struct worker {
    const char *path;
    unsigned number;
    uint64_t seen;
    sluice_status failed; /* the first that is not OK */
    sluice_error err;
} worker;

static void *write_some(void *context)
{
    worker *own = context;
    sluice_graph *graph = NULL;
    sluice_batch *batch = NULL;
    own->failed = sluice_open(own->path, SLUICE_WRITE, &graph, &own->err);
    if (own->failed == SLUICE_OK)
        own->failed = sluice_batch_new(&batch, &own->err);
    for (unsigned i = 0; i < COMMITS && own->failed == SLUICE_OK; i++) {
        sluice_batch_clear(batch);
        sluice_batch_begin(batch, SLUICE_INSERT, SLUICE_NODE, "Person");
        sluice_batch_int64(batch, SLUICE_SET, "id", own->number * 1000 + i);
        own->failed = sluice_batch_end(batch, &own->err);
        if (own->failed == SLUICE_OK)
            own->failed = sluice_commit(graph, batch, NULL, NULL, &own->err);
    }
    sluice_batch_free(batch);
    sluice_close(graph);
    return NULL;
}

static void *read_some(void *context)
{
    worker *own = context;
    sluice_graph *graph = NULL;
    own->failed = sluice_open(own->path, SLUICE_READ, &graph, &own->err);
    while (own->failed == SLUICE_OK && own->seen < (uint64_t)WRITERS * COMMITS) {
        sluice_snapshot *snapshot = NULL;
        struct ArrowArrayStream stream;
        struct ArrowArray batch;
        uint64_t rows = 0;
        own->failed = sluice_snapshot_open(graph, NULL, NULL, &snapshot, &own->err);
        if (own->failed == SLUICE_OK)
            own->failed = sluice_scan(snapshot, "Person", NULL, &stream, &own->err);
        if (own->failed != SLUICE_OK)
            break;
        while (stream.get_next(&stream, &batch) == 0 && batch.release) {
            rows += (uint64_t)batch.length;
            batch.release(&batch);
        }
        if (rows < own->seen) /* what was seen once stays */
            own->failed = SLUICE_INTERNAL;
        own->seen = rows;
        stream.release(&stream);
        sluice_snapshot_close(snapshot);
    }
    sluice_close(graph);
    return NULL;
}

static void handles_in_several_threads_do_not_meet(void **state)
{
    lib_fixture *fixture = *state;
    worker workers[WRITERS + 2] = {{0}};
    pthread_t threads[WRITERS + 2];
    for (unsigned i = 0; i < WRITERS + 2; i++) {
        workers[i] = (worker){.path = fixture->path, .number = i};
        assert_int_equal(pthread_create(&threads[i], NULL, i < WRITERS ? write_some : read_some, &workers[i]), 0);
    }
    for (unsigned i = 0; i < WRITERS + 2; i++)
        assert_int_equal(pthread_join(threads[i], NULL), 0);
    for (unsigned i = 0; i < WRITERS + 2; i++) {
        if (workers[i].failed != SLUICE_OK)
            print_error("thread %u: %s\n", i, workers[i].err.text);
        assert_int_equal(workers[i].failed, SLUICE_OK);
    }
    assert_int_equal(lib_count(fixture->graph, "Person"), WRITERS * COMMITS);
}

static void *release_arrays(void *context)
{
    struct ArrowArray *arrays = context;
    for (int i = 0; i < 2; i++)
        arrays[i].release(&arrays[i]);
    return NULL;
}

static void arrays_are_released_by_any_thread(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_snapshot *snapshot = NULL;
    struct ArrowArrayStream stream;
    struct ArrowArray arrays[2];
    pthread_t thread;
    (void)lib_commit(fixture->graph, "{\"op\":\"insert\",\"node\":\"Person\",\"key\":1}\n");
    (void)lib_commit(fixture->graph, "{\"op\":\"insert\",\"node\":\"Person\",\"key\":2}\n");
    /* An updated row is in another fragment, and so in another batch. */
    (void)lib_commit(fixture->graph, "{\"op\":\"update\",\"node\":\"Person\",\"key\":1,\"set\":{\"name\":\"a\"}}\n");
    ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshot, &err));
    ASSERT_OK(sluice_scan(snapshot, "Person", NULL, &stream, &err));
    for (int i = 0; i < 2; i++) {
        assert_int_equal(stream.get_next(&stream, &arrays[i]), 0);
        assert_int_equal(arrays[i].length, 1);
    }
    assert_int_equal(pthread_create(&thread, NULL, release_arrays, arrays), 0);
    (void)lib_commit(fixture->graph, "{\"op\":\"insert\",\"node\":\"Person\",\"key\":3}\n");
    stream.release(&stream);
    assert_int_equal(pthread_join(thread, NULL), 0);
    sluice_snapshot_close(snapshot);
}

/* ---- one handle, two threads ---- */

typedef struct intruder {
    sluice_graph *graph;
    sluice_batch *batch;
    sluice_snapshot *snapshot;
    sluice_feed *feed;
    sluice_rows *rows;
    sluice_links *links;
    struct ArrowArrayStream stream;
    bool same_thread;
    unsigned calls, refused;
} intruder;

static void expect_refusal(intruder *all, sluice_status status, sluice_error *err)
{
    all->calls++;
    if (status == SLUICE_USAGE && strstr(err->text, all->same_thread ? "a callback" : "another thread"))
        all->refused++;
    else
        print_error("call %u: %s %s\n", all->calls, sluice_status_name(status), err->text);
    *err = (sluice_error){0};
}

static void *call_and_close_everything(void *context)
{
    intruder *all = context, got;
    sluice_error err = {0};
    const sluice_input input = {.type = "Person", .path = "people.csv"};
    sluice_value key = {.kind = SLUICE_INT64}, values[3];
    const sluice_value *keys;
    const int64_t *numbers;
    struct ArrowArray array;
    uint64_t rows;
    size_t count;
    char *text;
    bool found;
#define REFUSED(function, ...) expect_refusal(all, function(__VA_ARGS__, &err), &err)
    REFUSED(sluice_commit, all->graph, all->batch, NULL, NULL);
    REFUSED(sluice_load, all->graph, &input, 1, SLUICE_LOAD_INSERT, NULL, NULL);
    REFUSED(sluice_merge, all->graph, "side", SLUICE_MERGE_FAIL, false, NULL, NULL, NULL, NULL);
    REFUSED(sluice_schema_apply, all->graph, "{}", 2, false, NULL, NULL);
    REFUSED(sluice_revert, all->graph, "1", NULL, NULL);
    REFUSED(sluice_gc, all->graph, NULL, NULL);
    REFUSED(sluice_backup, all->graph, NULL, NULL, NULL, NULL);
    REFUSED(sluice_branches, all->graph, (sluice_branch_fn *)abort, NULL);
    REFUSED(sluice_branch_create, all->graph, "side", NULL);
    REFUSED(sluice_branch_delete, all->graph, "side");
    REFUSED(sluice_checkpoints, all->graph, (sluice_checkpoint_fn *)abort, NULL);
    REFUSED(sluice_checkpoint_create, all->graph, "one", NULL, NULL);
    REFUSED(sluice_checkpoint_delete, all->graph, "one");
    REFUSED(sluice_log, all->graph, NULL, (sluice_log_fn *)abort, NULL);
    REFUSED(sluice_snapshot_open, all->graph, NULL, NULL, &got.snapshot);
    REFUSED(sluice_snapshot_schema, all->snapshot, &text, NULL);
    REFUSED(sluice_count, all->snapshot, "Person", &rows);
    REFUSED(sluice_get, all->snapshot, "Person", "1", &text, NULL);
    REFUSED(sluice_neighbors, all->snapshot, "Person", "1", NULL, NULL, NULL);
    REFUSED(sluice_scan, all->snapshot, "Person", NULL, &got.stream);
    REFUSED(sluice_diff, all->snapshot, all->snapshot, NULL, NULL);
    REFUSED(sluice_rows_open, all->snapshot, "Person", NULL, 0, &got.rows);
    REFUSED(sluice_rows_get, all->rows, &key, 1, values, &found);
    REFUSED(sluice_links_open, all->snapshot, "KNOWS", SLUICE_OUT, &got.links);
    REFUSED(sluice_links_get, all->links, &key, 1, &keys, &count);
    REFUSED(sluice_links_get_int64, all->links, 1, &numbers, &count);
    REFUSED(sluice_feed_open, all->graph, NULL, NULL, &got.feed);
    REFUSED(sluice_feed_read, all->feed, NULL, NULL);
    REFUSED(sluice_feed_wait, all->feed, 0, &found);
    REFUSED(sluice_batch_json, all->batch, "{}", 2);
    REFUSED(sluice_batch_end, all->batch);
    all->calls++;
    all->refused += all->stream.get_next(&all->stream, &array) == EIO && !array.release &&
                    strstr(all->stream.get_last_error(&all->stream), "in use");
    sluice_batch_clear(all->batch);
    sluice_snapshot_close(all->snapshot);
    all->stream.release(&all->stream);
    sluice_rows_close(all->rows);
    sluice_links_close(all->links);
    sluice_feed_close(all->feed);
    return NULL;
}

static bool intrude_once(void *context)
{
    intruder *all = context;
    pthread_t thread;
    if (all->calls > 0)
        return false;
    if (all->same_thread) {
        (void)call_and_close_everything(all);
    } else {
        assert_int_equal(pthread_create(&thread, NULL, call_and_close_everything, all), 0);
        assert_int_equal(pthread_join(thread, NULL), 0);
    }
    return false;
}

static void during_a_write_calls_are_refused_and_closes_are_queued(void **state)
{
    static const char line[] = "{\"op\":\"insert\",\"node\":\"Note\",\"set\":{\"text\":\"a\"}}";
    lib_fixture *fixture = *state;
    for (unsigned round = 1; round <= 2; round++) {
        sluice_error err = {0};
        sluice_gc_result collected;
        intruder all = {.graph = fixture->graph, .same_thread = round == 2};
        const sluice_write_options options = {.context = &all, .cancelled = intrude_once};
        ASSERT_OK(sluice_batch_new(&all.batch, &err));
        ASSERT_OK(sluice_batch_json(all.batch, line, sizeof line - 1, &err));
        ASSERT_OK(sluice_snapshot_open(all.graph, NULL, NULL, &all.snapshot, &err));
        ASSERT_OK(sluice_scan(all.snapshot, "Person", NULL, &all.stream, &err));
        ASSERT_OK(sluice_rows_open(all.snapshot, "Person", NULL, 0, &all.rows, &err));
        ASSERT_OK(sluice_links_open(all.snapshot, "KNOWS", SLUICE_OUT, &all.links, &err));
        ASSERT_OK(sluice_feed_open(all.graph, NULL, "head", &all.feed, &err));
        ASSERT_OK(sluice_commit(all.graph, all.batch, &options, NULL, &err));
        assert_true(all.calls > 0);
        assert_int_equal(all.refused, all.calls);
        assert_int_equal(sluice_commit(all.graph, all.batch, NULL, NULL, NULL), SLUICE_USAGE); /* it missed a call */
        assert_int_equal(lib_count(all.graph, "Note"), round);
        ASSERT_OK(sluice_gc(all.graph, &(sluice_gc_options){.keep = 1}, &collected, &err));
        assert_int_equal(collected.generations, 1); /* no pin is left */
        sluice_batch_free(all.batch);
    }
}

#define SNAPSHOTS 200

static void *close_snapshots(void *context)
{
    sluice_snapshot **snapshots = context;
    for (int i = 0; i < SNAPSHOTS; i++)
        sluice_snapshot_close(snapshots[i]);
    return NULL;
}

static void a_close_in_another_thread_never_refuses_a_call(void **state)
{
    lib_fixture *fixture = *state;
    sluice_error err = {0};
    sluice_snapshot *snapshots[SNAPSHOTS];
    pthread_t thread;
    for (int i = 0; i < SNAPSHOTS; i++)
        ASSERT_OK(sluice_snapshot_open(fixture->graph, NULL, NULL, &snapshots[i], &err));
    assert_int_equal(pthread_create(&thread, NULL, close_snapshots, snapshots), 0);
    while (pthread_tryjoin_np(thread, NULL) != 0)
        assert_int_equal(lib_count(fixture->graph, "Person"), 0);
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, lib_fixture_free)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(handles_in_several_threads_do_not_meet),
        IN_GRAPH(arrays_are_released_by_any_thread),
        IN_GRAPH(during_a_write_calls_are_refused_and_closes_are_queued),
        IN_GRAPH(a_close_in_another_thread_never_refuses_a_call),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
