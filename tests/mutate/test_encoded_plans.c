/*
 * Members of the commit queue that encode their own rows (coord/stages/encoded_plan.h, queue invariant 15).
 *
 * Most tests post an offer whose text is not the one of its plan, so the stored rows show which of the two the leader has used.
 */
#include "adapters/registry.h"
#include "adapters/schema/schema_change.h"
#include "coord/queue/combine.h"
#include "crowd.h"
#include <stdlib.h>
#include <string.h>

#define INSERT_P(members)           "{\"op\":\"insert\",\"node\":\"P\",\"set\":{" members "}}\n"
#define INSERT_EDGE(type, from, to) "{\"op\":\"insert\",\"edge\":\"" type "\",\"from\":" #from ",\"to\":" #to "}\n"
#define DELETE_P(key)               "{\"op\":\"delete\",\"node\":\"P\",\"key\":" #key "}\n"
#define MARK_OF_TEXT                INSERT_P("\"id\":999")
#define SCHEMA(more)                                                                                                   \
    "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"u\":\"string?\"" more "},"                   \
    "\"unique\":[[\"u\"]]},\"Q\":{\"properties\":{\"n\":\"int64?\"}},"                                                 \
    "\"S\":{\"key\":\"name\",\"properties\":{\"name\":\"string\"}}},"                                                  \
    "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\"},"                                                                  \
    "\"L\":{\"from\":\"P\",\"to\":\"P\",\"cardinality\":{\"out\":\"0..1\"}},"                                          \
    "\"T\":{\"from\":\"S\",\"to\":\"S\"}}}"

typedef struct scene {
    pf_sim_disk *disk;
    st_graph *graph;
    co_queue member;
    co_queue_offer offer;
    co_encoder encoder;
} scene;

static int set_up(void **state)
{
    sluice_error err = {0};
    scene *s = *state = calloc(1, sizeof *s);
    assert_non_null(s);
    s->disk = mutate_disk_with(1, SCHEMA(""));
    s->graph = mutate_open(s->disk);
    (void)mutate_text(s->graph, INSERT_P("\"id\":1,\"u\":\"one\"") INSERT_P("\"id\":2"));
    ASSERT_OK(co_queue_open(st_graph_volume(s->graph), ST_MAIN_INCARNATION, &s->member, &err));
    return 0;
}

static int tear_down(void **state)
{
    scene *s = *state;
    co_encoder_free(&s->encoder);
    co_queue_close(&s->member);
    mutate_expect_whole(s->graph);
    st_graph_close(s->graph);
    pf_sim_disk_free(s->disk);
    pf_sim_world_remove();
    free(s);
    return 0;
}

/* Does the text get a plan? */
static bool encode(scene *s, const char *text)
{
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    const co_run run = {
        .write = {.graph = s->graph, .executor = &executor},
        .request = {.branch = ST_MAIN_BRANCH, .operation = pf_id_new(), .text = text, .text_length = strlen(text)},
        .adapter = &ad_mutate};
    s->encoder.is_wanted = true;
    s->encoder.pause = 0;
    co_encoder_encode(&s->encoder, &run);
    return s->encoder.plan.length > 0;
}

/* Offers the encoder's plan with MARK_OF_TEXT to a new leader. Returns its reply. */
static co_queue_reply offer(scene *s)
{
    sluice_error err = {0};
    lk_lockfile *locks = NULL;
    s->offer = (co_queue_offer){.since = 1,
                                .operation = pf_id_new(),
                                .kind = "mutate",
                                .actor = "cli",
                                .text = MARK_OF_TEXT,
                                .length = sizeof MARK_OF_TEXT - 1,
                                .plan_size = (uint32_t)s->encoder.plan.length};
    memcpy(s->offer.text + s->offer.length, s->encoder.plan.data, s->encoder.plan.length);
    ASSERT_OK(co_queue_post(&s->member, &s->offer, &err));
    ASSERT_OK(lk_lockfile_open(st_graph_volume(s->graph), "branches/1/locks", &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err)); /* so the leader joins the queue */
    st_graph *leader = mutate_open(s->disk);
    assert_int_equal(crowd_commit_text(leader, CROWD_OTHER_WRITE), SLUICE_TRUE);
    st_graph_close(leader);
    lk_lockfile_close(locks);
    ASSERT_OK(co_queue_read(&s->member, &err));
    assert_non_null(co_queue_own_reply(&s->member));
    const co_queue_reply reply = *co_queue_own_reply(&s->member);
    co_queue_withdraw(&s->member);
    return reply;
}

static void the_leader_commits_the_rows_of_the_plan(void **state)
{
    scene *s = *state;
    assert_true(encode(s, INSERT_P("\"id\":3,\"u\":\"three\"") INSERT_EDGE("E", 3, 1) INSERT_EDGE("E", 1, 2)));
    assert_int_equal(offer(s).inserted, 3);
    mutate_expect(s->graph, "P", "[1,\"one\"]\n[2,null]\n[3,\"three\"]\n");
    mutate_expect(s->graph, "E", "[1,2]\n[3,1]\n");
}

static void a_key_and_a_value_that_were_deleted_are_absent(void **state)
{
    scene *s = *state;
    (void)mutate_text(s->graph, DELETE_P(1));
    assert_true(encode(s, INSERT_P("\"id\":1,\"u\":\"one\"")));
    assert_int_equal(offer(s).inserted, 1);
    mutate_expect(s->graph, "P", "[1,\"one\"]\n[2,null]\n");
}

static void a_plan_whose_reads_do_not_hold_gives_way_to_the_text(void **state)
{
    static const char *const texts[] = {
        INSERT_P("\"id\":3") INSERT_P("\"id\":2"),
        INSERT_P("\"id\":3,\"u\":\"one\""),
        "{\"op\":\"upsert\",\"node\":\"P\",\"set\":{\"id\":2,\"u\":\"two\"}}\n",
        INSERT_EDGE("E", 1, 7),
        INSERT_EDGE("E", 999, 1), /* which is deleted */
    };
    scene *s = *state;
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        assert_true(encode(s, texts[i]));
        assert_int_equal(offer(s).inserted, 1);
        mutate_expect(s->graph, "P", "[1,\"one\"]\n[2,null]\n[999,null]\n");
        mutate_expect(s->graph, "E", "");
        (void)mutate_text(s->graph, DELETE_P(999));
    }
}

static void a_plan_for_an_old_schema_gives_way_to_the_text(void **state)
{
    static const char text[] = SCHEMA(",\"a\":\"int64?\"");
    scene *s = *state;
    sluice_error err = {0};
    const co_schema_request request = {
        .text = text, .length = sizeof text - 1, .file = "schema", .operation = pf_id_new()};
    assert_true(encode(s, INSERT_P("\"id\":3")));
    ASSERT_OK(co_schema_apply(s->graph, &request, &(co_receipt){0}, &err));
    assert_int_equal(offer(s).inserted, 1);
    co_encoder_advise(&s->encoder, CO_ENCODING_OUTDATED);
    assert_true(encode(s, INSERT_P("\"id\":3,\"a\":4")));
    assert_int_equal(offer(s).inserted, 1);
    mutate_expect(s->graph, "P", "[1,\"one\",null]\n[2,null,null]\n[3,null,4]\n[999,null,null]\n");
}

/* No reply can say so, since the old schema gives it no plan to offer. */
static void a_member_notices_that_the_schema_has_grown(void **state)
{
    static const char text[] = SCHEMA(",\"a\":\"int64?\"");
    scene *s = *state;
    sluice_error err = {0};
    const co_schema_request request = {
        .text = text, .length = sizeof text - 1, .file = "schema", .operation = pf_id_new()};
    assert_true(encode(s, INSERT_P("\"id\":3")));
    ASSERT_OK(co_schema_apply(s->graph, &request, &(co_receipt){0}, &err));
    assert_false(encode(s, INSERT_P("\"id\":3,\"a\":4")));
    assert_true(encode(s, INSERT_P("\"id\":3,\"a\":4")));
    assert_int_equal(offer(s).inserted, 1);
    mutate_expect(s->graph, "P", "[1,\"one\",null]\n[2,null,null]\n[3,null,4]\n");
}

static void what_needs_stored_rows_gets_no_plan(void **state)
{
    static const char *const texts[] = {
        "{\"op\":\"update\",\"node\":\"P\",\"key\":1,\"set\":{\"u\":\"x\"}}\n",
        DELETE_P(1),
        INSERT_P("\"id\":3") "{\"op\":\"assert\",\"node\":\"P\",\"key\":1,\"absent\":true}\n",
        INSERT_EDGE("L", 1, 2),                                  /* has a limit */
        INSERT_EDGE("T", "a", "b"),                              /* the hash of a text proves nothing */
        INSERT_P("\"id\":3") INSERT_EDGE("E", 1, 3) DELETE_P(3), /* fails on any base */
        INSERT_P("\"id\":\"three\""),
    };
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        assert_false(encode(*state, texts[i]));
}

static void a_truncated_plan_commits_nothing_of_itself(void **state)
{
    scene *s = *state;
    assert_true(encode(s, INSERT_P("\"id\":3,\"u\":\"three\"") INSERT_EDGE("E", 3, 1)));
    while (--s->encoder.plan.length >= sizeof(pf_sha256))
        assert_int_equal(offer(s).generation, 0);
    mutate_expect(s->graph, "P", "[1,\"one\"]\n[2,null]\n");
}

/* ---- in a crowd ---- */

static const co_encoder *encoder_of(const crowd *all, unsigned writer)
{
    return &((const co_combiner *)st_graph_kept(all->graphs[writer], ST_KEPT_QUEUE)->data)->encoder;
}

static void run_crowd(const char *processors, bool is_encoded)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    crowd all = {.context = &all};
    assert_int_equal(setenv("SLUICE_TEST_QUEUE_PROCESSORS", processors, 1), 0);
    pf_sim_world_install(1);
    ASSERT_OK(pf_sim_disk_new(1, &all.disk, &err));
    ASSERT_OK(pf_sim_actor(all.disk, "g", &volume, &err));
    crowd_fill(volume);
    crowd_gather(&all);
    for (unsigned round = 0; round < 3; round++)
        crowd_run_round(&all);
    for (unsigned writer = CROWD_FIRST; writer < CROWD_LEADER; writer++) {
        assert_int_equal(encoder_of(&all, writer)->plan.length > 0, is_encoded);
        assert_int_equal(encoder_of(&all, writer)->pause, 0); /* so the leader has adopted it */
    }
    crowd_expect_no_failure(&all);
    crowd_close(&all);
    (void)crowd_check(&all);
    pf_sim_disk_free(all.disk);
    pf_sim_world_remove();
    assert_int_equal(unsetenv("SLUICE_TEST_QUEUE_PROCESSORS"), 0);
}

static void busy_members_encode_their_rows_if_each_has_a_processor(void **state)
{
    (void)state;
    if (!SLUICE_FAILPOINTS)
        skip();
    static_assert(CROWD_WRITERS == 5);
    run_crowd("5", true);
    run_crowd("4", false);
}

static void eight_processors_suffice_for_any_crowd(void **state)
{
    (void)state;
    assert_true(co_encoding_pays(&(co_encoder){.processors = 8}, CO_QUEUE_SLOTS));
    assert_false(co_encoding_pays(&(co_encoder){.processors = 7}, CO_QUEUE_SLOTS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_leader_commits_the_rows_of_the_plan, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_key_and_a_value_that_were_deleted_are_absent, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_plan_whose_reads_do_not_hold_gives_way_to_the_text, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_plan_for_an_old_schema_gives_way_to_the_text, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_member_notices_that_the_schema_has_grown, set_up, tear_down),
        cmocka_unit_test_setup_teardown(what_needs_stored_rows_gets_no_plan, set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_truncated_plan_commits_nothing_of_itself, set_up, tear_down),
        cmocka_unit_test(busy_members_encode_their_rows_if_each_has_a_processor),
        cmocka_unit_test(eight_processors_suffice_for_any_crowd),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
