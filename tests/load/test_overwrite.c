/*
 * Loads that replace whole types: what stands afterwards, what they refuse, and what they may not meet.
 */
#include "load_fixture.h"
#include "store/read/snapshot.h"
#include <stdlib.h>
#include <string.h>

static const char schema[] =
    "{\"nodes\": {\"P\": {\"key\": \"id\", \"properties\": {\"id\": \"int64\", \"n\": \"string?\"}, \"unique\": "
    "[[\"n\"]]}, \"Q\": {\"key\": [\"a\", \"b\"], \"properties\": {\"a\": \"int64\", \"b\": \"string\"}}, \"N\": "
    "{\"properties\": {\"t\": \"string\"}}}, \"edges\": {\"K\": {\"from\": \"P\", \"to\": \"P\", \"properties\": "
    "{\"w\": \"int64?\"}, \"key\": []}, \"M\": {\"from\": \"P\", \"to\": \"Q\", \"properties\": {}, \"cardinality\": "
    "{\"out\": \"0..1\"}}, \"A\": {\"from\": \"N\", \"to\": \"P\", \"properties\": {}}}}";

static const co_load_options overwrite = {.mode = CO_LOAD_OVERWRITE,
                                          .max_errors = UINT64_MAX,
                                          .max_deleted = {"100%", .is_share = true, .value = CO_LOAD_ALL}};

static int make(void **state)
{
    load_fixture *f = calloc(1, sizeof *f);
    assert_non_null(f);
    load_fixture_make(f, schema);
    *state = f;
    return 0;
}

static int unmake(void **state)
{
    load_fixture_free(*state);
    free(*state);
    return 0;
}

static co_receipt replace(load_fixture *f, const char *inputs)
{
    co_load_result result;
    sluice_error err;

    ASSERT_OK(load_fixture_try(f, f->graph, inputs, &overwrite, &result, &err));
    co_load_result_free(&result);
    load_fixture_expect_clean(f);
    return result.receipt;
}

static void refuse(load_fixture *f, const char *inputs, sluice_status code, const char *part)
{
    co_load_result result;
    sluice_error err;
    uint64_t before = load_fixture_generation(f);

    ASSERT_FAILS(code, load_fixture_try(f, f->graph, inputs, &overwrite, &result, &err));
    if (strstr(err.text, part) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", err.text, part);
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(load_fixture_generation(f), before);
    load_fixture_expect_clean(f);
}

static void make_people(load_fixture *f)
{
    load_fixture_text(f, "p.csv", "id,n\n1,a\n2,b\n3,c\n");
    load_fixture_text(f, "k.csv", "from,to,w\n1,2,5\n2,2,6\n");
    load_fixture_text(f, "fewer.csv", "id,n\n2,x\n1,b\n");
    load_fixture_text(f, "without2.csv", "id,n\n1,a\n9,z\n");
    load_fixture_text(f, "none.csv", "id,n\n");
    load_fixture_text(f, "knone.csv", "from,to,w\n");
    assert_int_not_equal(load_fixture_load(f, "P=p.csv K=k.csv"), 0);
}

static void a_replaced_type_holds_the_new_rows_only(void **state)
{
    load_fixture *f = *state;
    make_people(f);
    co_receipt receipt = replace(f, "P=fewer.csv");
    assert_int_equal(receipt.inserted, 2);
    assert_int_equal(receipt.deleted, 3);
    load_fixture_expect(f, "P", "[2][x]\n[1][b]\n");
    load_fixture_expect(f, "K", "[1][2][5]\n[2][2][6]\n");
    receipt = replace(f, "K=knone.csv");
    assert_int_equal(receipt.inserted, 0);
    assert_int_equal(receipt.deleted, 2);
    load_fixture_expect(f, "K", "");
    replace(f, "P=none.csv");
    load_fixture_expect(f, "P", "");
    assert_false(replace(f, "P=none.csv").committed);
    assert_int_not_equal(load_fixture_load(f, "P=p.csv K=k.csv"), 0);
    load_fixture_expect(f, "P", "[1][a]\n[2][b]\n[3][c]\n");
}

static void several_files_are_one_new_content(void **state)
{
    load_fixture *f = *state;
    make_people(f);
    load_fixture_text(f, "more.csv", "id,n\n7,q\n");
    replace(f, "P=fewer.csv P=more.csv");
    load_fixture_expect(f, "P", "[2][x]\n[1][b]\n[7][q]\n");
    refuse(f, "P=more.csv P=fewer.csv P=more.csv", SLUICE_KEY_CONFLICT,
           "more.csv:2: column id: the key \"7\" is already on line 2");
}

static void an_old_snapshot_stays_as_it_was(void **state)
{
    load_fixture *f = *state;
    sluice_error err;
    st_snapshot *before;
    const st_type_def *type;
    uint64_t rows = 0;

    make_people(f);
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(st_snapshot_open(graph, "main", NULL, &before, &err));
    replace(f, "P=fewer.csv");
    ASSERT_OK(st_snapshot_type(before, "P", &type, &err));
    ASSERT_OK(st_snapshot_count(before, type, &rows, &err));
    assert_int_equal(rows, 3);
    st_snapshot_close(before);
    st_graph_close(graph);
}

static void a_stranded_edge_ends_it_and_is_named(void **state)
{
    load_fixture *f = *state;
    make_people(f);
    refuse(f, "P=without2.csv", SLUICE_CONSTRAINT_ENDPOINT,
           "without2.csv: edge K from \"2\" to \"2\" would lose an endpoint: P \"2\" is not in the input");
    refuse(f, "P=none.csv", SLUICE_CONSTRAINT_ENDPOINT, "edge K from \"1\" to \"2\"");
    /* the edges replaced in the same load need other nodes */
    load_fixture_text(f, "k9.csv", "from,to,w\n9,1,1\n");
    replace(f, "P=without2.csv K=k9.csv");
    load_fixture_expect(f, "K", "[9][1][1]\n");
    /* and an edge of the new content must find its nodes in the new content */
    refuse(f, "P=fewer.csv K=k9.csv", SLUICE_CONSTRAINT_ENDPOINT,
           "k9.csv:2: column from: there is no P with the key \"9\"");
}

static void keys_of_several_members_and_row_ids_are_ends_too(void **state)
{
    load_fixture *f = *state;
    make_people(f);
    load_fixture_text(f, "q.csv", "a,b\n1,x\n1,y\n");
    load_fixture_text(f, "q1.csv", "a,b\n1,y\n");
    load_fixture_text(f, "m.csv", "from,to.a,to.b\n1,1,y\n");
    assert_int_not_equal(load_fixture_load(f, "Q=q.csv M=m.csv"), 0);
    replace(f, "Q=q1.csv");
    load_fixture_text(f, "q2.csv", "a,b\n1,x\n");
    refuse(f, "Q=q2.csv", SLUICE_CONSTRAINT_ENDPOINT,
           "edge M from \"1\" to \"1\", \"y\" would lose an endpoint: Q \"1\", \"y\"");
    /* nodes without a key get other ids */
    load_fixture_text(f, "n.csv", "t\nhello\n");
    assert_int_not_equal(load_fixture_load(f, "N=n.csv"), 0);
    replace(f, "N=n.csv");
    load_fixture_expect(f, "N", "[hello]\n");
}

static void counts_and_tuples_of_the_old_rows_do_not_count(void **state)
{
    load_fixture *f = *state;
    make_people(f);
    load_fixture_text(f, "q.csv", "a,b\n1,x\n1,y\n");
    load_fixture_text(f, "m.csv", "from,to.a,to.b\n1,1,y\n");
    load_fixture_text(f, "m2.csv", "from,to.a,to.b\n1,1,x\n");
    assert_int_not_equal(load_fixture_load(f, "Q=q.csv M=m.csv"), 0);
    replace(f, "M=m2.csv");
    load_fixture_expect(f, "M", "[1][[1,\"x\"]]\n");
    load_fixture_text(f, "swapped.csv", "id,n\n1,b\n2,a\n3,\n");
    replace(f, "P=swapped.csv");
    load_fixture_text(f, "twice.csv", "id,n\n1,b\n2,b\n");
    refuse(f, "P=twice.csv", SLUICE_CONSTRAINT_UNIQUE,
           "twice.csv:3: column n: the unique value \"b\" is already on line 2");
    load_fixture_text(f, "mtwice.csv", "from,to.a,to.b\n1,1,x\n1,1,y\n");
    refuse(f, "M=mtwice.csv", SLUICE_CONSTRAINT_CARDINALITY, "mtwice.csv:3");
}

/* ---- another writer in between ---- */

/* Which of two may stand together. Before the base is pinned and behind the commit, one simply follows the other. */
typedef enum together { NEVER, IN_ORDER, ALWAYS } together;

static bool meet_at(uint64_t k, const char *inputs, const co_load_options *options, const char *inner,
                    const co_load_options *inner_options, together may, unsigned *conflicts)
{
    load_fixture f;
    co_load_result result;
    sluice_error err;

    load_fixture_make(&f, schema);
    make_people(&f);
    load_fixture_text(&f, "k3.csv", "from,to,w\n1,3,7\n");
    load_fixture_text(&f, "p4.csv", "id,n\n4,d\n");
    load_fixture_text(&f, "q.csv", "a,b\n1,x\n");
    load_rival o = {.f = &f, .inputs = inner, .options = inner_options};
    pf_sim_interrupt_at(st_graph_volume(f.graph), k, load_fixture_run_rival, &o);
    sluice_status status = load_fixture_try(&f, f.graph, inputs, options, &result, &err);
    pf_sim_interrupt_at(st_graph_volume(f.graph), 0, NULL, NULL);
    if (status == SLUICE_OK)
        co_load_result_free(&result);
    if (o.ran) {
        bool waited = o.status == SLUICE_LIVE_WRITER_CONTENTION;
        assert_true(waited || o.status == SLUICE_OK || (may == NEVER && o.status == SLUICE_CONSTRAINT_ENDPOINT));
        if (status != SLUICE_OK)
            assert_true(o.status == SLUICE_OK && may != ALWAYS &&
                        (status == SLUICE_WRITE_CONFLICT || (may == NEVER && status == SLUICE_CONSTRAINT_ENDPOINT)));
        if (may == NEVER)
            assert_false(status == SLUICE_OK && o.status == SLUICE_OK);
        *conflicts += status == SLUICE_WRITE_CONFLICT;
    }
    load_fixture_expect_clean(&f); /* no edge without its node, whoever won */
    bool ran = o.ran;
    load_fixture_free(&f);
    return ran;
}

static void meet_everywhere(const char *inputs, const co_load_options *options, const char *inner,
                            const co_load_options *inner_options, together may)
{
    uint64_t k = 1;
    unsigned conflicts = 0;
    while (meet_at(k, inputs, options, inner, inner_options, may, &conflicts))
        k += 3;
    assert_true(k > 20);
    assert_int_equal(conflicts > 0, may != ALWAYS && options != NULL);
}

static void a_replacement_and_an_edge_that_needs_a_removed_node_never_both_stand(void **state)
{
    (void)state;
    /* without2 keeps 1 and loses 3 as well: so K must go along */
    meet_everywhere("P=fewer.csv", &overwrite, "K=k3.csv", NULL, NEVER);
    meet_everywhere("K=k3.csv", NULL, "P=fewer.csv", &overwrite, NEVER);
}

static void a_replacement_meets_whatever_touches_its_type_and_nothing_else(void **state)
{
    (void)state;
    meet_everywhere("P=fewer.csv", &overwrite, "P=p4.csv", NULL, IN_ORDER);
    meet_everywhere("P=fewer.csv", &overwrite, "P=fewer.csv", &overwrite, IN_ORDER);
    meet_everywhere("P=fewer.csv", &overwrite, "Q=q.csv", NULL, ALWAYS);
    meet_everywhere("Q=q.csv", &overwrite, "K=k3.csv", NULL, ALWAYS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_replaced_type_holds_the_new_rows_only, make, unmake),
        cmocka_unit_test_setup_teardown(several_files_are_one_new_content, make, unmake),
        cmocka_unit_test_setup_teardown(an_old_snapshot_stays_as_it_was, make, unmake),
        cmocka_unit_test_setup_teardown(a_stranded_edge_ends_it_and_is_named, make, unmake),
        cmocka_unit_test_setup_teardown(keys_of_several_members_and_row_ids_are_ends_too, make, unmake),
        cmocka_unit_test_setup_teardown(counts_and_tuples_of_the_old_rows_do_not_count, make, unmake),
        cmocka_unit_test(a_replacement_and_an_edge_that_needs_a_removed_node_never_both_stand),
        cmocka_unit_test(a_replacement_meets_whatever_touches_its_type_and_nothing_else),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
