/*
 * The edge cursor: traversals and lookups by key agree with and without a topology, and a topology lasts.
 */
#include "platform/volume/allowance.h"
#include "statement_fixture.h"
#include "store/edges/links.h"
#include "store/edges/topology_impl.h"
#include <stdio.h>

#define SCHEMA(key)                                                                                                    \
    "{\"nodes\":{\"P\":{" key "\"properties\":{\"n\":\"int64\",\"s\":\"string\"}}},"                                   \
    "\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{\"w\":\"int64\"}}}}"

static const char *const schemas[] = {SCHEMA("\"key\":\"n\","), SCHEMA("\"key\":\"s\","),
                                      SCHEMA("\"key\":[\"s\",\"n\"],"), SCHEMA("")};
static const char all_degrees[] = "MATCH (a:P) RETURN sum(COUNT { (a)-->() })";

typedef struct world {
    pf_sim_disk *disk;
    st_graph *graph;
} world;

static world linked(const char *schema, unsigned edges)
{
    char text[200];
    assert_int_equal(setenv("SLUICE_NO_ATTACH", "1", 1), 0);
    world w = {.disk = statement_disk(schema, "UNWIND range(0, 199) AS n CREATE (:P {n: n, s: toString(n)})")};
    w.graph = statement_open(w.disk);
    (void)snprintf(
        text, sizeof text,
        "UNWIND range(1, %u) AS i MATCH (a:P {n: i %% 200}), (b:P {n: i * i %% 199}) CREATE (a)-[:E {w: i}]->(b)",
        edges);
    (void)expect_rows(w.graph, text, NULL, "");
    assert_int_equal(unsetenv("SLUICE_NO_ATTACH"), 0);
    return w;
}

static void finish(world w)
{
    st_graph_close(w.graph);
    pf_sim_disk_free(w.disk);
}

static const tp_kept *kept_of(world w)
{
    tp_kept **chain = ((tp_handle *)st_graph_kept(w.graph, ST_KEPT_TOPOLOGIES)->data)->chains;
    while (!*chain)
        chain++;
    return *chain;
}

static sluice_status digest_hop(void *digest, const st_hop *hop, sluice_error *err)
{
    const st_node_key *previous = hop->edge ? &hop->previous : &hop->node;
    const uint64_t parts[] = {*(uint64_t *)digest, hop->depth, hop->backward,
                              st_key_hash_row(hop->node.members, hop->node.count, hop->node.row),
                              st_key_hash_row(previous->members, previous->count, previous->row)};
    (void)err;
    *(uint64_t *)digest = pf_xxh64_of(parts, sizeof parts);
    return SLUICE_OK;
}

static sluice_status digest_link(void *digest, const st_column *members, uint32_t count, uint64_t row,
                                 sluice_error *err)
{
    (void)err;
    *(uint64_t *)digest += st_key_hash_row((const st_column *[]){members, members + 1}, count, row);
    return SLUICE_OK;
}

/* A digest of what traversals and lookups find around the first nodes. */
static uint64_t explore(world w, const char *at, bool expects_topology)
{
    sluice_error err = {0};
    st_snapshot *snapshot = NULL;
    st_table_reader *nodes = NULL;
    uint64_t digest = 0;
    ASSERT_OK(st_snapshot_open(w.graph, NULL, at, &snapshot, &err));
    const st_type_def *types = snapshot->view->schema->types;
    ASSERT_OK(st_table_reader_get(snapshot, types[0].table, &nodes, &err));
    for (uint32_t i = 0; i < 30; i++) {
        const st_traversal how = {NULL, (st_direction)(i % 3), 4, digest_hop, NULL, .context = &digest};
        st_endpoint_key a, b;
        st_links *links = NULL;
        const uint64_t *words = NULL;
        uint64_t count = 0;
        ASSERT_OK(st_endpoint_key_at(nodes, NULL, i, 0, &a, &err));
        ASSERT_OK(st_endpoint_key_at(nodes, NULL, 100 + i, 0, &b, &err));
        const st_node_key start = {types, a.list, a.count, a.row}, goal = {types, b.list, b.count, b.row};
        ASSERT_OK(st_neighbours(snapshot, &how, &start, &err));
        ASSERT_OK(st_shortest_path(snapshot, &how, &start, &goal, &err));
        const st_column both = {.type = ST_STRUCT, .length = 1, .children = a.members, .child_count = 2};
        ASSERT_OK(st_links_open(snapshot, &types[1], NULL, &links, &err));
        ASSERT_OK(st_links_each(links, i % 2, a.count > 1 ? &both : a.members, digest_link, &digest, &err));
        if (links->exact[0])
            ASSERT_OK(st_links_words(links, i % 2, a.members, &words, &count, &err));
        while (count > 0)
            digest += words[--count];
        assert_true(i < 29 || (links->gathered == ST_BY_TOPOLOGY) == expects_topology);
        st_links_close(links);
    }
    st_snapshot_close(snapshot);
    return digest;
}

static void compare(world w, const char *at)
{
    const uint64_t digest = explore(w, at, true);
    assert_int_equal(setenv("SLUICE_TEST_WITHOUT", "topology", 1), 0);
    assert_int_equal(explore(w, at, false), digest);
    assert_int_equal(unsetenv("SLUICE_TEST_WITHOUT"), 0);
}

static void repeated_traversals_get_a_topology_and_keep_their_order(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof schemas / sizeof *schemas; i++) {
        const world w = linked(schemas[i], 800);
        compare(w, NULL);
        (void)expect_rows(w.graph, "MATCH (a)-[e]->(b) WHERE e.w % 25 < 2 DELETE e CREATE (b)-[:E {w: 0}]->(a)", NULL,
                          "");
        compare(w, NULL);
        compare(w, "3");
        finish(w);
    }
}

static void a_topology_survives_commits_and_marks_only_its_snapshots_dead_edges(void **state)
{
    const world w = linked(schemas[0], 800);
    (void)state;
    (void)expect_rows(w.graph, all_degrees, NULL, "[800]");
    assert_true(kept_of(w)->base.fragments > 0);
    const uint64_t drawn = kept_of(w)->nodes[0]->multiplier; /* by each build */
    (void)expect_rows(w.graph, "MATCH ()-[e {w: 70}]->() DELETE e CREATE (:P {n: -1, s: ''})", NULL, "");
    (void)expect_rows(w.graph, "MATCH ()-[e]->() WHERE e.w > 700 DELETE e", NULL, "");
    static const struct {
        const char *at, *rows;
        uint32_t dead;
    } states[] = {{NULL, "[699]", 101}, {"4", "[799]", 1}, {"3", "[800]", 0}, {NULL, "[699]", 101}};
    for (size_t i = 0; i < sizeof states / sizeof *states; i++) {
        (void)expect_rows(w.graph, all_degrees, &(co_query_options){.at = states[i].at}, states[i].rows);
        assert_int_equal(kept_of(w)->mark_count, states[i].dead);
        assert_int_equal(kept_of(w)->nodes[0]->multiplier, drawn);
    }
    finish(w);
}

static void a_topology_spills_only_within_a_quota(void **state)
{
    const world w = linked(schemas[0], 4200);
    (void)state;
    for (uint64_t quota = 1 << 10; quota <= 1 << 20; quota <<= 10) {
        pf_allowance_set(&(pf_allowance){.quota = quota});
        (void)expect_rows(
            w.graph, "MATCH (a:P) WITH a LIMIT 200 MATCH (a)-->(b)-->() WHERE b.n < 0 OR b.n >= 0 RETURN count(*) > 0",
            &(co_query_options){.memory = 600 << 10}, "[true]");
        assert_int_equal(kept_of(w)->base.fragments > 0, quota > 1 << 10);
        assert_int_equal(kept_of(w)->handle->budget->mapped > 0, quota > 1 << 10);
    }
    pf_allowance_set(NULL);
    finish(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(repeated_traversals_get_a_topology_and_keep_their_order),
        cmocka_unit_test(a_topology_survives_commits_and_marks_only_its_snapshots_dead_edges),
        cmocka_unit_test(a_topology_spills_only_within_a_quota),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
