/*
 * A member with a chore on a real disk, which is killed or meets a guard. The member is a child process. It reports
 * each of its stops over a socket and waits there, while this process runs the rest of the crowd.
 */
#include "crowd.h"
#include "platform/failpoint.h"
#include "store/graph/guard.h"
#include "tests/support/child.h"
#include "tests/support/folder.h"
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#define NO_POINT PF_FAILPOINT_COUNT

typedef struct order {
    int64_t now_ns; /* so that the two clocks agree about leases */
    char text[96];  /* empty: go on from a stop */
} order;

typedef struct report {
    pf_failpoint point; /* NO_POINT: the write has returned */
    sluice_truth outcome;
} report;

typedef struct scene {
    crowd all;
    char *directory, *path;
    int sockets[2]; /* of this process, and of the member */
    pid_t member;   /* 0: it was killed */
    pf_failpoint fatal;
    bool has_merged;
} scene;

/* ---- the member ---- */

static order await_order(const scene *own)
{
    order next;
    if (read(own->sockets[1], &next, sizeof next) != sizeof next)
        _exit(1);
    pf_sim_world_advance(next.now_ns);
    return next;
}

static void send_report(const scene *own, report sent)
{
    if (write(own->sockets[1], &sent, sizeof sent) != sizeof sent)
        _exit(1);
}

static void stop_member(void *context, pf_failpoint point)
{
    if (point != PF_FP_VOLUME_SYNC && point != PF_FP_COMPACT_AFTER_MERGE && point != PF_FP_PUBLISH_AFTER_LINE)
        return;
    send_report(context, (report){.point = point});
    (void)await_order(context);
}

static int run_member(void *context)
{
    scene *own = context;
    pf_sim_world_install(2);
    st_graph *graph = crowd_open(&own->all);
    send_report(own, (report){.point = NO_POINT});
    pf_failpoints_watch(stop_member, own);
    for (order next = await_order(own); next.text[0]; next = await_order(own))
        send_report(own, (report){NO_POINT, crowd_commit_text(graph, next.text)});
    return 1; /* it is killed before */
}

/* ---- the others ---- */

static report await_report(const scene *own)
{
    report got;
    assert_int_equal(read(own->sockets[0], &got, sizeof got), sizeof got);
    return got;
}

static void kill_member(scene *own)
{
    test_child_kill(own->member);
    own->member = 0;
    own->all.is_absent[CROWD_FIRST] = true;
}

static sluice_truth commit_in_member(void *context, const char *text)
{
    scene *own = context;
    for (; own->member; text = "") {
        order next = {.now_ns = pf_sim_world_now()};
        (void)snprintf(next.text, sizeof next.text, "%s", text);
        assert_int_equal(write(own->sockets[0], &next, sizeof next), sizeof next);
        const report got = await_report(own);
        if (got.point == NO_POINT)
            return got.outcome;
        own->has_merged |= got.point == PF_FP_COMPACT_AFTER_MERGE;
        if (got.point == own->fatal)
            kill_member(own);
        else if (got.point == PF_FP_PUBLISH_AFTER_LINE)
            (void)crowd_start_next(&own->all);
    }
    return SLUICE_UNKNOWN;
}

static void on_point(void *context, pf_failpoint point)
{
    scene *own = context;
    if (point == PF_FP_PUBLISH_AFTER_LINE)
        (void)crowd_start_next(&own->all);
    else if (point == PF_FP_PUBLISH_AFTER_TAKE && point == own->fatal && own->member)
        kill_member(own);
}

static void assign_chore(scene *own)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    if (!SLUICE_FAILPOINTS)
        skip();
    *own = (scene){.directory = test_folder_make(), .fatal = NO_POINT};
    own->path = test_path(own->directory, "g");
    own->all = (crowd){.path = own->path, .commit_first = commit_in_member, .context = own};
    pf_sim_world_install(1);
    ASSERT_OK(pf_volume_make(own->path, &volume, &err));
    crowd_fill(volume);
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, own->sockets), 0);
    own->member = test_child(run_member, own);
    assert_int_equal(close(own->sockets[1]), 0);
    (void)await_report(own);
    pf_failpoints_watch(on_point, own);
    crowd_gather(&own->all);
    crowd_run_large_round(&own->all);
}

/* Checks the graph. Returns the number of orphaned files. */
static uint64_t finish(scene *own)
{
    pf_failpoints_watch(NULL, NULL);
    crowd_close(&own->all);
    const uint64_t orphans = crowd_check(&own->all);
    pf_sim_world_remove();
    assert_int_equal(close(own->sockets[0]), 0);
    free(own->path);
    test_folder_remove(own->directory);
    return orphans;
}

static void kill_at(pf_failpoint fatal, sluice_truth is_published)
{
    scene own;
    assign_chore(&own);
    const unsigned key = own.all.next_key;
    own.fatal = fatal;
    crowd_run_round(&own.all);
    assert_int_equal(own.member, 0);
    assert_int_equal(crowd_is_folded(&own.all), is_published == SLUICE_TRUE);
    pf_sim_world_advance(pf_sim_world_now() + 1000 * CROWD_MS);
    crowd_run_round(&own.all);
    assert_true(crowd_is_folded(&own.all));
    for (unsigned other = key + 1; other < own.all.next_key; other++)
        assert_int_equal(own.all.committed[other], SLUICE_TRUE);
    own.all.committed[key] = is_published;
    assert_int_equal(finish(&own) == 0, is_published == SLUICE_TRUE);
}

static void a_kill_during_the_chore_leaves_only_orphaned_files(void **state)
{
    (void)state;
    kill_at(PF_FP_VOLUME_SYNC, SLUICE_FALSE);
    kill_at(PF_FP_COMPACT_AFTER_MERGE, SLUICE_FALSE);
}

static void the_offer_of_a_killed_member_is_not_published(void **state)
{
    (void)state;
    kill_at(PF_FP_PUBLISH_AFTER_LINE, SLUICE_FALSE);
}

static void an_offer_that_the_leader_has_taken_is_published_with_its_fold(void **state)
{
    (void)state;
    kill_at(PF_FP_PUBLISH_AFTER_TAKE, SLUICE_TRUE);
}

static void store_guard(const scene *own, bool is_set)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    ASSERT_OK(pf_volume_open(own->path, PF_WRITE, &volume, &err));
    ASSERT_OK(st_guard_store(volume, &(st_guard){.is_set = is_set, .host = "socket"}, &err));
    pf_volume_close(volume);
}

/* The member has not checked the guard when it stages the fold. */
static void a_write_that_the_guard_refuses_leaves_no_files(void **state)
{
    scene own;
    (void)state;
    assign_chore(&own);
    const unsigned key = own.all.next_key;
    store_guard(&own, true);
    own.all.next_writer = CROWD_WRITERS;
    pf_sim_world_advance(pf_sim_world_now() + 10 * CROWD_MS); /* past the lease, so that it waits for no leader */
    crowd_commit(&own.all, CROWD_FIRST);
    assert_true(own.has_merged);
    assert_int_equal(own.all.committed[key], SLUICE_FALSE);
    store_guard(&own, false);
    kill_member(&own);
    assert_false(crowd_is_folded(&own.all));
    assert_int_equal(finish(&own), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_kill_during_the_chore_leaves_only_orphaned_files),
        cmocka_unit_test(the_offer_of_a_killed_member_is_not_published),
        cmocka_unit_test(an_offer_that_the_leader_has_taken_is_published_with_its_fold),
        cmocka_unit_test(a_write_that_the_guard_refuses_leaves_no_files),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
