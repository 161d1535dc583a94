/* A pull, a push and a change of the link on a simulated disk, with a kill, a power loss or an error at any call. */
#include "adapters/merge/exchange.h"
#include "adapters/push/push.h"
#include "adapters/receive/receive.h"
#include "adapters/registry.h"
#include "coord/control/checkpoint.h"
#include "coord/gc/gc.h"
#include "ops/cypher/statement.h"
#include "ops/operation.h"
#include "ops/table.h"
#include "store/state/init.h"
#include "tests/simdisk/volume_sim.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#define SCHEMA "{\"open\":true,\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"n\":\"int64?\"}}}}"

typedef enum event { KILL, LOSE_ALL, LOSE_SOME, FAIL, EVENTS } event;

typedef struct world {
    pf_sim_disk *origin_disk, *replica_disk; /* the latter as it was cloned */
    st_graph *origin;
    st_remote link;
    bool sends_files;
    co_origin transport;
} world;

static sluice_error err;

static sluice_status send_commits(void *context, const st_send_request *request, pf_output *out, sluice_error *error)
{
    const world *all = context;
    st_send_request allowed = *request;
    allowed.sends_files = all->sends_files;
    return st_send_commits(all->origin, &allowed, out, error);
}

static sluice_status send_files(void *all, const char *const *paths, size_t count, pf_output *out, sluice_error *error)
{
    return st_send_files(((world *)all)->origin, paths, count, out, error);
}

static pf_volume *new_actor(pf_sim_disk *disk)
{
    pf_volume *volume = NULL;
    ASSERT_OK(pf_sim_actor(disk, "graph", &volume, &err));
    return volume;
}

static st_graph *open_graph(pf_sim_disk *disk)
{
    st_graph *graph = NULL;
    ASSERT_OK(co_graph_open_on(new_actor(disk), PF_WRITE, &ad_registry, &graph, &err));
    return graph;
}

static int append(void *buffer, const void *bytes, size_t length)
{
    return pf_buffer_append(buffer, bytes, length, NULL) == SLUICE_OK ? 0 : ENOMEM;
}

/* Returns its output, which the caller frees. */
static char *run(st_graph *graph, op_call *call)
{
    pf_buffer output = {0};
    call->graph = graph;
    call->path = "graph";
    ASSERT_OK(pf_output_open_sink(append, &output, &call->out, &err));
    ASSERT_OK(op_run(call, &err));
    ASSERT_OK(pf_output_flush(call->out, &err));
    pf_output_discard(call->out);
    ASSERT_OK(pf_buffer_append(&output, "", 1, &err));
    return (char *)output.data;
}

static char *query(st_graph *graph, const char *text, const char *at)
{
    op_call call = {.op = op_query_def_for(text)};
    op_set_text(&call, "query", text);
    op_set_text(&call, "at", at);
    return run(graph, &call);
}

static int make_world(void **state)
{
    world *all = *state = calloc(1, sizeof *all);
    op_call purge = {.op = &op_optimize_def};
    st_schema *schema = NULL;
    assert_non_null(all);
    pf_sim_world_install(109);
    ASSERT_OK(pf_sim_disk_new(1, &all->origin_disk, &err));
    ASSERT_OK(pf_sim_disk_new(2, &all->replica_disk, &err));
    ASSERT_OK(st_schema_parse(SCHEMA, strlen(SCHEMA), "schema", &schema, &err));
    pf_volume *volume = new_actor(all->origin_disk);
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &(pf_id){0}, &err));
    pf_volume_close(volume);
    st_schema_free(schema);
    all->origin = open_graph(all->origin_disk);
    all->transport = (co_origin){.context = all, .send_commits = send_commits, .send_files = send_files};
    all->link = (st_remote){.source = "first", .branch = "main"};
    free(query(all->origin, "CREATE (:P {id: 0, n: 0})", NULL));
    free(query(all->origin, "CREATE (:P {id: 1, n: 0})", NULL));
    ASSERT_OK(co_clone(new_actor(all->replica_disk), &all->link, 0, &all->transport, &(co_pull_report){0}, &err));
    all->link.graph = *st_graph_id(all->origin);

    free(query(all->origin, "UNWIND range(2, 3000) AS id CREATE (:P {id: id, n: id})", NULL));
    free(query(all->origin, "MATCH (p:P {id: 0}) SET p.n = p.n + 1 CREATE (p)-[:E]->(:Q)", NULL));
    free(query(all->origin, "MATCH (p:P) WHERE p.id > 1500 DELETE p", NULL));
    op_set_number(&purge, "purge", 1);
    free(run(all->origin, &purge));
    st_snapshot *head = NULL;
    ASSERT_OK(st_snapshot_open(all->origin, NULL, NULL, &head, &err));
    const co_gc_options from_the_replicas_head = {.keep = st_snapshot_view(head)->generation - 2};
    st_snapshot_close(head);
    ASSERT_OK(co_gc_with(all->origin, &from_the_replicas_head, &(co_gc_report){0}, &err));
    return 0;
}

static int free_world(void **state)
{
    world *all = *state;
    st_graph_close(all->origin);
    pf_sim_disk_free(all->origin_disk);
    pf_sim_disk_free(all->replica_disk);
    pf_sim_world_remove();
    free(all);
    return 0;
}

static sluice_status fail_test(void *context, const char *object, const char *type, const char *problem,
                               sluice_error *error)
{
    (void)context, (void)type;
    return pf_fail(error, SLUICE_CORRUPT, "%s: %s", object, problem);
}

/* The replica is intact, and has the origin's rows as of its head, which this returns. */
static pf_id expect_true_state(world *all, pf_sim_disk *disk)
{
    static const char summary[] = "MATCH (p) RETURN count(p), sum(p.n), sum(id(p) % 9973), COUNT { ()-->() }";
    st_graph *replica = open_graph(disk);
    st_snapshot *head = NULL;
    char at[PF_ID_TEXT];
    ASSERT_OK(st_graph_verify(replica, false, fail_test, NULL, &(uint64_t){0}, &err));
    ASSERT_OK(st_snapshot_open(replica, NULL, NULL, &head, &err));
    const pf_id commit = st_snapshot_view(head)->head;
    st_snapshot_close(head);
    pf_id_text(&commit, at);
    char *found = query(replica, summary, NULL), *expected = query(all->origin, summary, at);
    assert_string_equal(found, expected);
    free(found);
    free(expected);
    st_graph_close(replica);
    return commit;
}

static sluice_status pull(world *all, st_graph *replica, co_pull_report *report, sluice_error *error)
{
    PF_TRY(co_pull(replica, &all->link, &all->transport, report, error));
    return co_pull_expiry(replica, report, error);
}

static void schedule_fault(pf_volume *volume, uint64_t call, event kind)
{
    if (kind == FAIL)
        pf_sim_fail_at(volume, call, EIO, 1);
    else
        pf_sim_crash_at(volume, call, false, kind == KILL ? PF_SIM_DIE : PF_SIM_POWER_LOSS,
                        kind == LOSE_ALL ? PF_SIM_LOSE_ALL : PF_SIM_RANDOM);
}

/* Returns whether the call was reached. */
static bool interrupt_pull(world *all, uint64_t call, event kind)
{
    pf_sim_disk *disk = NULL;
    co_pull_report report;
    bool has_expired = false;
    ASSERT_OK(pf_sim_disk_clone(all->replica_disk, call, &disk, &err));
    st_graph *replica = open_graph(disk);
    pf_volume *volume = st_graph_volume(replica);
    const uint64_t start = pf_sim_calls(volume);
    schedule_fault(volume, call, kind);
    const sluice_status status = pull(all, replica, &report, &err);
    const bool reached = pf_sim_calls(volume) - start >= call;
    assert_true(status == SLUICE_OK || reached);
    st_graph_close(replica);
    (void)expect_true_state(all, disk);

    replica = open_graph(disk);
    ASSERT_OK(pull(all, replica, &report, &err));
    ASSERT_OK(st_graph_is_collected(replica, ST_MAIN_INCARNATION, 2, &has_expired, &err));
    assert_true(has_expired);
    st_graph_close(replica);
    pf_sim_power_loss(disk, PF_SIM_RANDOM);
    const pf_id head = expect_true_state(all, disk);
    assert_true(pf_id_equal(&head, &report.origin.commit));
    pf_sim_disk_free(disk);
    return reached;
}

static void a_pull_survives_an_event_at_any_call(void **state)
{
    world *all = *state;
    const uint64_t step = getenv("SLUICE_LONG") ? 1 : 23;
    for (unsigned round = 0; round < 2 * EVENTS; round++) {
        uint64_t call = 1 + 3 * round % step;
        all->sends_files = round < EVENTS;
        while (interrupt_pull(all, call, (event)(round % EVENTS)))
            call += step;
        assert_in_range(call, 50, 2000);
    }
}

static bool interrupt_link(world *all, uint64_t call, event kind)
{
    pf_sim_disk *disk = NULL;
    st_remote second = all->link, found;
    memcpy(second.source, "second", sizeof "second");
    ASSERT_OK(pf_sim_disk_clone(all->replica_disk, call, &disk, &err));
    st_graph *replica = open_graph(disk);
    pf_volume *volume = st_graph_volume(replica);
    const uint64_t start = pf_sim_calls(volume);
    schedule_fault(volume, call, kind);
    const bool is_acknowledged = st_remote_store(replica, &second, NULL) == SLUICE_OK;
    const bool reached = pf_sim_calls(volume) - start >= call;
    st_graph_close(replica);

    pf_sim_power_loss(disk, PF_SIM_RANDOM);
    replica = open_graph(disk);
    ASSERT_OK(st_remote_read(replica, &found, &err));
    assert_true(strcmp(found.source, "second") == 0 || (!is_acknowledged && strcmp(found.source, "first") == 0));
    ASSERT_FAILS(SLUICE_PERMISSION, st_replica_refuse_write(replica, &err));
    ASSERT_OK(st_remote_store(replica, NULL, &err));
    st_graph_close(replica);
    pf_sim_power_loss(disk, PF_SIM_LOSE_ALL);
    replica = open_graph(disk);
    ASSERT_OK(st_replica_refuse_write(replica, &err));
    st_graph_close(replica);
    pf_sim_disk_free(disk);
    return reached;
}

static void a_link_survives_an_event_at_any_call(void **state)
{
    for (event kind = KILL; kind < EVENTS; kind++) {
        uint64_t call = 1;
        while (interrupt_link(*state, call, kind))
            call++;
        assert_in_range(call, 5, 50);
    }
}

/* The steps of ops/remote/push.c, whose origin is a path. */
static sluice_status push(world *all, st_graph *clone, sluice_error *error)
{
    const st_remote link = {.branch = "main", .graph = all->link.graph, .is_writable = true};
    const co_checkpoint_request checkpoint = {.name = CO_PUSH_CHECKPOINT, .operation = pf_id_new_operation()};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    st_snapshot *base = NULL, *head = NULL;
    pf_output *out = NULL;
    pf_buffer frames = {0};
    co_merge_result result = {0};
    co_pull_report report;
    co_lead lead;
    sluice_status status;
    PF_TRY(co_pull(clone, &link, &all->transport, &report, error));
    PF_GOTO(status, done, st_snapshot_open(clone, ST_TRACKING_BRANCH, NULL, &base, error));
    PF_GOTO(status, done, st_snapshot_open(clone, NULL, NULL, &head, error));
    PF_GOTO(status, done, co_measure_lead(head, base, &lead, error));
    if (lead.commits == 0)
        goto done;
    if (pf_id_is_nil(&report.pending_push))
        PF_GOTO(status, done, co_checkpoint_create(clone, &checkpoint, &(co_checkpoint_receipt){0}, error));
    PF_GOTO(status, done, pf_output_open_sink(append, &frames, &out, error));
    PF_GOTO(status, done, st_send_push(clone, &(st_push_request){base, head, .mark = ""}, out, error));
    PF_GOTO(status, done, pf_output_flush(out, error));
    const co_merge_options options = {
        .into = "main", .operation = st_push_operation(st_graph_id(clone), &st_snapshot_view(head)->head)};
    PF_GOTO(status, done,
            co_accept_push(all->origin, &(co_push){.frames = {frames.data, frames.length}}, &options, &executor,
                           &result, error));
    status = co_pull(clone, &link, &all->transport, &report, error);
done:
    co_merge_result_free(&result);
    pf_output_discard(out);
    pf_buffer_free(&frames);
    st_snapshot_close(base);
    st_snapshot_close(head);
    return status;
}

static sluice_status count_branch(void *count, const char *name, uint64_t incarnation, sluice_error *error)
{
    (void)name, (void)incarnation, (void)error;
    ++*(unsigned *)count;
    return SLUICE_OK;
}

/* The fault strikes the origin's disk, or else the clone's. */
static bool interrupt_push(const world *all, pf_sim_disk *clone_disk, bool at_origin, uint64_t call, event kind)
{
    static const char counts[] = "MATCH (p:P {id: 1}) RETURN p.n, COUNT { (p)-[:PUSHED]->() }";
    world copy = *all;
    pf_sim_disk *disk = NULL;
    unsigned branches = 0;
    copy.transport.context = &copy;
    ASSERT_OK(pf_sim_disk_clone(all->origin_disk, call, &copy.origin_disk, &err));
    ASSERT_OK(pf_sim_disk_clone(clone_disk, call, &disk, &err));
    copy.origin = open_graph(copy.origin_disk);
    st_graph *clone = open_graph(disk);
    char *expected = query(clone, counts, NULL);
    pf_volume *volume = st_graph_volume(at_origin ? copy.origin : clone);
    const uint64_t start = pf_sim_calls(volume);
    schedule_fault(volume, call, kind);
    const sluice_status status = push(&copy, clone, &err);
    const bool reached = pf_sim_calls(volume) - start >= call;
    assert_true(status == SLUICE_OK || reached);
    st_graph_close(clone);
    st_graph_close(copy.origin);

    copy.origin = open_graph(copy.origin_disk);
    clone = open_graph(disk);
    ASSERT_OK(push(&copy, clone, &err));
    st_graph_close(copy.origin);
    pf_sim_power_loss(copy.origin_disk, PF_SIM_RANDOM);
    copy.origin = open_graph(copy.origin_disk);
    char *found = query(copy.origin, counts, NULL);
    assert_string_equal(found, expected);
    ASSERT_OK(st_graph_verify(copy.origin, true, fail_test, NULL, &(uint64_t){0}, &err));
    ASSERT_OK(st_graph_verify(clone, true, fail_test, NULL, &(uint64_t){0}, &err));
    free(query(copy.origin, "CREATE (:Q)", NULL)); /* which completes a deletion that the merge has left to recovery */
    ASSERT_OK(st_ref_list(copy.origin, count_branch, &branches, &err));
    assert_in_range(branches, 1, kind == FAIL ? 2 : 1);
    free(found);
    free(expected);
    st_graph_close(clone);
    st_graph_close(copy.origin);
    pf_sim_disk_free(disk);
    pf_sim_disk_free(copy.origin_disk);
    return reached;
}

static void a_push_survives_an_event_at_any_call(void **state)
{
    world *all = *state;
    const uint64_t step = getenv("SLUICE_LONG") ? 1 : 41;
    st_remote link = all->link;
    pf_sim_disk *disk = NULL;
    link.is_writable = all->sends_files = true;
    ASSERT_OK(pf_sim_disk_new(3, &disk, &err));
    ASSERT_OK(co_clone(new_actor(disk), &link, 1, &all->transport, &(co_pull_report){0}, &err));
    st_graph *clone = open_graph(disk);
    free(query(clone, "MATCH (p:P {id: 1}) SET p.n = p.n + 1 CREATE (p)-[:PUSHED]->(p)", NULL));
    st_graph_close(clone);
    for (unsigned round = 0; round < 2 * EVENTS; round++) {
        uint64_t call = 1 + 5 * round % step;
        while (interrupt_push(all, disk, round < EVENTS, call, (event)(round % EVENTS)))
            call += step;
        assert_in_range(call, 50, 3000);
    }
    pf_sim_disk_free(disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_pull_survives_an_event_at_any_call),
                                       cmocka_unit_test(a_push_survives_an_event_at_any_call),
                                       cmocka_unit_test(a_link_survives_an_event_at_any_call)};
    return cmocka_run_group_tests(tests, make_world, free_world);
}
