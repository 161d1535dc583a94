/*
 * Loads that add rows or update them by key: what becomes of rows, rules on what they become, change sets, conflicts.
 */
#include "load_fixture.h"
#include "store/read/snapshot.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char schema[] =
    "{\"nodes\": {\"P\": {\"key\": \"id\", \"properties\": {\"id\": \"int64\", \"n\": \"string?\", \"a\": \"int32\", "
    "\"d\": {\"type\": \"string\", \"default\": \"x\"}, \"f\": \"float64?\"}, \"unique\": [[\"n\"], [\"a\", \"d\"]], "
    "\"checks\": {\"a\": {\"max\": 100}}}, \"C\": {\"key\": [\"s\", \"t\"], \"properties\": {\"s\": \"string\", \"t\": "
    "\"int32\", \"v\": \"int64?\"}}, \"N\": {\"properties\": {\"t\": \"string\"}}}, \"edges\": {\"K\": {\"from\": "
    "\"P\", \"to\": \"P\", \"properties\": {\"y\": \"int32\", \"w\": \"float64?\"}, \"key\": [\"y\"], \"cardinality\": "
    "{\"out\": \"0..2\"}}, \"L\": {\"from\": \"P\", \"to\": \"C\", \"properties\": {}}}}";

static const co_load_options upsert = {.mode = CO_LOAD_UPSERT, .max_errors = UINT64_MAX};

static int make(void **state)
{
    load_fixture *f = calloc(1, sizeof *f);
    assert_non_null(f);
    load_fixture_make(f, schema);
    load_fixture_text(f, "p.csv", "id,n,a,d,f\n1,one,1,x,1.5\n2,two,2,x,\n3,three,3,y,-0.0\n");
    assert_int_not_equal(load_fixture_load(f, "P=p.csv"), 0);
    *state = f;
    return 0;
}

static int unmake(void **state)
{
    load_fixture_free(*state);
    free(*state);
    return 0;
}

static co_receipt put(load_fixture *f, const char *inputs)
{
    co_load_result result;
    sluice_error err;

    ASSERT_OK(load_fixture_try(f, f->graph, inputs, &upsert, &result, &err));
    co_load_result_free(&result);
    load_fixture_expect_clean(f);
    return result.receipt;
}

/* The text as input.csv of type P. */
static co_receipt put_p(load_fixture *f, const char *text)
{
    load_fixture_text(f, "input.csv", text);
    return put(f, "P=input.csv");
}

static void refuse(load_fixture *f, const char *inputs, sluice_status code, const char *part)
{
    co_load_result result;
    sluice_error err;
    uint64_t before = load_fixture_generation(f);

    ASSERT_FAILS(code, load_fixture_try(f, f->graph, inputs, &upsert, &result, &err));
    if (strstr(err.text, part) == NULL)
        fail_msg("\"%s\" does not say \"%s\"", err.text, part);
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(load_fixture_generation(f), before);
    load_fixture_expect_clean(f);
}

static void refuse_p(load_fixture *f, const char *text, sluice_status code, const char *part)
{
    load_fixture_text(f, "input.csv", text);
    refuse(f, "P=input.csv", code, part);
}

static void new_keys_are_added_and_known_ones_updated(void **state)
{
    load_fixture *f = *state;
    co_receipt receipt = put_p(f, "id,n,a,d,f\n4,four,4,x,4\n2,zwei,2,x,2\n5,five,5,x,\n");
    assert_int_equal(receipt.inserted, 2);
    assert_int_equal(receipt.updated, 1);
    assert_int_equal(receipt.deleted, 0);
    load_fixture_expect(f, "P",
                        "[1][one][1][x][1.5]\n[3][three][3][y][-0.0]\n[4][four][4][x][4.0]\n[5][five][5][x][-]\n"
                        "[2][zwei][2][x][2.0]\n");
}

static void a_missing_column_keeps_and_null_clears(void **state)
{
    load_fixture *f = *state;
    put_p(f, "f,id\n9,1\n,3\n");
    load_fixture_expect(f, "P", "[2][two][2][x][-]\n[1][one][1][x][9.0]\n[3][three][3][y][-]\n");
    put_p(f, "id,n,d\n2,,\n"); /* an empty field is the default, where there is one */
    put_p(f, "id,d\n3,\n");
    load_fixture_expect(f, "P", "[1][one][1][x][9.0]\n[2][-][2][x][-]\n[3][three][3][x][-]\n");
    refuse_p(f, "id,n\n2,q\n7,new\n", SLUICE_CONSTRAINT_NULL,
             "input.csv:3: column a: the key is new, and there is no value for this column");
    /* what a new key does not need may be missing */
    put_p(f, "id,a\n7,7\n");
    load_fixture_expect(f, "P", "[1][one][1][x][9.0]\n[2][-][2][x][-]\n[3][three][3][x][-]\n[7][-][7][x][-]\n");
    refuse_p(f, "n,a\nq,1\n", SLUICE_INPUT_SYNTAX, "column \"id\" of type P is missing");
    refuse_p(f, "id,a\n2,\n", SLUICE_CONSTRAINT_NULL, "input.csv:2: column a");
}

static void what_changes_nothing_is_not_written(void **state)
{
    load_fixture *f = *state;
    uint64_t before = load_fixture_generation(f);
    assert_false(put_p(f, "id,n,a,d,f\n1,one,1,x,1.5\n3,three,3,y,-0.0\n").committed);
    assert_false(put_p(f, "id\n1\n2\n").committed);
    assert_false(put_p(f, "id\n").committed);
    assert_int_equal(load_fixture_generation(f), before);
    co_receipt receipt = put_p(f, "id,f\n1,1.5\n3,0.0\n"); /* 0.0 is another value than -0.0 */
    assert_int_equal(receipt.updated, 1);
    assert_int_equal(receipt.inserted, 0);
    load_fixture_expect(f, "P", "[1][one][1][x][1.5]\n[2][two][2][x][-]\n[3][three][3][y][0.0]\n");
}

static void of_rows_with_one_key_the_last_one_counts(void **state)
{
    load_fixture *f = *state;
    co_receipt receipt = put_p(f, "id,a,f\n1,1,1\n8,8,8\n1,1,2\n2,2,3\n8,9,9\n1,1,4\n");
    assert_int_equal(receipt.inserted, 1);
    assert_int_equal(receipt.updated, 2);
    load_fixture_expect(f, "P",
                        "[3][three][3][y][-0.0]\n[8][-][9][x][9.0]\n[1][one][1][x][4.0]\n[2][two][2][x][3.0]\n");
    /* files in the order of the words, whatever is in between */
    load_fixture_text(f, "b.csv", "id,f\n1,5\n3,5\n2,5\n");
    load_fixture_text(f, "a.csv", "id,f\n3,6\n1,6\n3,7\n");
    load_fixture_text(f, "k.csv", "from,to,y\n1,2,1\n");
    receipt = put(f, "P=b.csv K=k.csv P=a.csv");
    assert_int_equal(receipt.inserted, 1);
    assert_int_equal(receipt.updated, 3);
    load_fixture_expect(f, "P", "[8][-][9][x][9.0]\n[2][two][2][x][5.0]\n[1][one][1][x][6.0]\n[3][three][3][y][7.0]\n");
    put(f, "P=a.csv P=b.csv");
    load_fixture_expect(f, "P", "[8][-][9][x][9.0]\n[2][two][2][x][5.0]\n[1][one][1][x][5.0]\n[3][three][3][y][5.0]\n");
    /* what the last one leaves as it is stays so */
    uint64_t before = load_fixture_generation(f);
    assert_false(put_p(f, "id,f\n1,1\n1,2\n2,9\n1,5\n2,5\n").committed);
    assert_int_equal(load_fixture_generation(f), before);
}

static void what_is_passed_over_takes_part_in_no_rule_on_several_rows(void **state)
{
    load_fixture *f = *state;
    co_receipt receipt;

    /* a unique value that is taken, and one that a later row takes */
    put_p(f, "id,n\n1,three\n2,eins\n1,eins\n2,zwei\n");
    load_fixture_expect(f, "P", "[3][three][3][y][-0.0]\n[1][eins][1][x][1.5]\n[2][zwei][2][x][-]\n");
    /* the last row takes what it lacks from the earlier ones */
    load_fixture_text(f, "f.csv", "id,f\n1,8\n7,1\n");
    load_fixture_text(f, "a.csv", "id,a\n1,1\n7,7\n");
    receipt = put(f, "P=f.csv P=a.csv");
    assert_int_equal(receipt.inserted, 1);
    assert_int_equal(receipt.updated, 1);
    load_fixture_expect(f, "P",
                        "[3][three][3][y][-0.0]\n[2][zwei][2][x][-]\n[7][-][7][x][1.0]\n[1][eins][1][x][8.0]\n");
    load_fixture_text(f, "f.csv", "id,f\n6,8\n");
    load_fixture_text(f, "n.csv", "id,n\n6,six\n");
    refuse(f, "P=n.csv P=f.csv", SLUICE_CONSTRAINT_NULL, "f.csv:2: column a: the key is new");
    /* the last one's fault counts; rules of the row alone hold for all */
    refuse_p(f, "id,n\n1,q\n1,three\n", SLUICE_CONSTRAINT_UNIQUE, "input.csv:3: column n: the unique value \"three\"");
    refuse_p(f, "id,a\n1,101\n1,1\n", SLUICE_CONSTRAINT_CHECK, "input.csv:2: column a");
    refuse_p(f, "id,a\n1,bad\n1,1\n", SLUICE_CONSTRAINT_TYPE, "input.csv:2: column a");
    /* edges count once */
    load_fixture_text(f, "k.csv", "from,to,y,w\n1,2,1,1\n1,2,2,2\n1,2,1,3\n1,2,2,\n1,2,1,4\n");
    receipt = put(f, "K=k.csv");
    assert_int_equal(receipt.inserted, 2);
    load_fixture_expect(f, "K", "[1][2][2][-]\n[1][2][1][4.0]\n");
    receipt = put(f, "K=k.csv");
    assert_false(receipt.committed);
    load_fixture_text(f, "k.csv", "from,to,y,w\n1,2,1,5\n3,3,1,1\n1,2,1,4\n3,3,1,2\n");
    receipt = put(f, "K=k.csv");
    assert_int_equal(receipt.inserted, 1);
    assert_int_equal(receipt.updated, 0);
    load_fixture_expect(f, "K", "[1][2][2][-]\n[1][2][1][4.0]\n[3][3][1][2.0]\n");
}

static void of_many_rows_with_keys_of_several_members_the_last_ones_count(void **state)
{
    load_fixture *f = *state;
    char *text = NULL;
    size_t length = 0;
    unsigned lines = 0;

    load_fixture_text(f, "c.csv", "s,t,v\na,3,-1\nb,0,-2\n");
    put(f, "C=c.csv");
    FILE *out = open_memstream(&text, &length);
    fprintf(out, "v,t,s\n");
    for (int i = 0; i < 300; i++)
        fprintf(out, "%d,%d,%c\n", i, i * 7 % 20, "ab"[i / 20 % 2]);
    fclose(out);
    load_fixture_text(f, "c2.csv", text);
    free(text);
    co_receipt receipt = put(f, "C=c2.csv");
    assert_int_equal(receipt.inserted, 38);
    assert_int_equal(receipt.updated, 2);
    char *rows = load_fixture_rows(f, "C");
    for (int i = 260; i < 300; i++) { /* each key once in forty rows; in any order */
        char wanted[32];
        (void)snprintf(wanted, sizeof wanted, "[%c][%d][%d]\n", "ab"[i / 20 % 2], i * 7 % 20, i);
        if (strstr(rows, wanted) == NULL)
            fail_msg("\"%s\" is not among\n%s", wanted, rows);
    }
    for (const char *at = rows; *at != '\0'; at++)
        lines += *at == '\n';
    assert_int_equal(lines, 40);
    free(rows);
}

static void unique_values_can_be_swapped_and_taken_over(void **state)
{
    load_fixture *f = *state;
    put_p(f, "id,n\n1,two\n2,one\n");
    load_fixture_expect(f, "P", "[3][three][3][y][-0.0]\n[1][two][1][x][1.5]\n[2][one][2][x][-]\n");
    put_p(f, "id,n,a\n3,,3\n9,three,9\n"); /* freed and set in one load */
    put_p(f, "id,a\n1,2\n2,3\n3,4\n");     /* tuples of a and d move on */
    load_fixture_expect(f, "P", "[9][three][9][x][-]\n[1][two][2][x][1.5]\n[2][one][3][x][-]\n[3][-][4][y][-0.0]\n");
    refuse_p(f, "id,n\n1,three\n", SLUICE_CONSTRAINT_UNIQUE,
             "input.csv:2: column n: the unique value \"three\" already exists in type P");
    refuse_p(f, "id,n\n2,q\n1,q\n", SLUICE_CONSTRAINT_UNIQUE,
             "input.csv:3: column n: the unique value \"q\" is already on line 2");
    refuse_p(f, "id,n,a\n10,q,1\n1,r,2\n2,q,4\n", SLUICE_CONSTRAINT_UNIQUE,
             "input.csv:4: column n: the unique value \"q\" is already on line 2");
    refuse_p(f, "id,n,a\n2,q,4\n1,r,2\n10,q,1\n", SLUICE_CONSTRAINT_UNIQUE,
             "input.csv:4: column n: the unique value \"q\" is already on line 2");
    refuse_p(f, "id,d\n9,x\n3,x\n1,x\n10,x\n", SLUICE_CONSTRAINT_NULL, "input.csv:5: column a");
    refuse_p(f, "id,a\n1,4\n9,4\n", SLUICE_CONSTRAINT_UNIQUE, "input.csv:3: column a: the unique value \"4\"");
}

static void the_least_fault_is_told_whatever_its_rule(void **state)
{
    load_fixture *f = *state;
    refuse_p(f, "id,n\n1,three\n9,new\n", SLUICE_CONSTRAINT_UNIQUE, "input.csv:2: column n");
    refuse_p(f, "id,n\n9,new\n1,three\n", SLUICE_CONSTRAINT_NULL, "input.csv:2: column a");
    refuse_p(f, "id,a\n1,101\n", SLUICE_CONSTRAINT_CHECK,
             "input.csv:2: column a: \"101\" is above the maximum \"100\"");
    refuse_p(f, "id,a\n3,5\n2,5\n1,bad\n", SLUICE_CONSTRAINT_TYPE, "input.csv:4: column a");
}

static void keys_of_several_members_are_found(void **state)
{
    load_fixture *f = *state;
    load_fixture_text(f, "c.csv", "s,t,v\na,1,1\na,2,2\nb,1,3\n");
    co_receipt receipt = put(f, "C=c.csv");
    assert_int_equal(receipt.inserted, 3);
    load_fixture_text(f, "c2.csv", "t,s,v\n1,b,30\n3,a,4\n2,a,2\n");
    receipt = put(f, "C=c2.csv");
    assert_int_equal(receipt.inserted, 1);
    assert_int_equal(receipt.updated, 1);
    load_fixture_expect(f, "C", "[a][1][1]\n[a][2][2]\n[a][3][4]\n[b][1][30]\n");
}

static void edges_with_a_key_are_found_by_ends_and_key(void **state)
{
    load_fixture *f = *state;
    load_fixture_text(f, "k.csv", "from,to,y,w\n1,2,2000,1\n1,2,2001,2\n2,2,2000,\n");
    co_receipt receipt = put(f, "K=k.csv");
    assert_int_equal(receipt.inserted, 3);
    load_fixture_text(f, "k2.csv", "from,to,y,w\n1,2,2001,5\n2,2,2000,\n3,3,2000,7\n");
    receipt = put(f, "K=k2.csv");
    assert_int_equal(receipt.inserted, 1);
    assert_int_equal(receipt.updated, 1);
    load_fixture_expect(f, "K", "[1][2][2000][1.0]\n[2][2][2000][-]\n[3][3][2000][7.0]\n[1][2][2001][5.0]\n");
    /* an updated edge is no further one, and counts once */
    load_fixture_text(f, "k3.csv", "from,to,y\n1,2,2000\n1,3,2000\n");
    refuse(f, "K=k3.csv", SLUICE_CONSTRAINT_CARDINALITY, "k3.csv:3");
    load_fixture_text(f, "k4.csv", "from,to,y\n2,9,1\n");
    refuse(f, "K=k4.csv", SLUICE_CONSTRAINT_ENDPOINT, "k4.csv:2: column to: there is no P with the key \"9\"");
    load_fixture_text(f, "p9.csv", "id,a\n9,9\n1,50\n");
    receipt = put(f, "K=k4.csv P=p9.csv");
    assert_int_equal(receipt.inserted, 2);
    assert_int_equal(receipt.updated, 1);
}

static void types_without_a_key_are_a_wrong_request(void **state)
{
    load_fixture *f = *state;
    load_fixture_text(f, "n.csv", "t\nx\n");
    load_fixture_text(f, "l.csv", "from,to.s,to.t\n1,a,1\n");
    refuse(f, "N=n.csv", SLUICE_USAGE, "type N has no key");
    refuse(f, "L=l.csv", SLUICE_USAGE, "type L has no key");
}

static void a_row_keeps_its_id_over_many_updates(void **state)
{
    load_fixture *f = *state;
    sluice_error err;
    st_snapshot *old;
    const st_type_def *type;
    st_scan *scan;
    const st_batch *batch;
    uint64_t ids = 0, rows = 0;

    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(st_snapshot_open(graph, "main", NULL, &old, &err));
    for (int i = 0; i < 40; i++) { /* beyond a fold */
        char text[64];
        (void)snprintf(text, sizeof text, "id,f\n%d,%d\n", 1 + i % 3, i + 10);
        assert_int_equal(put_p(f, text).updated, 1);
    }
    load_fixture_expect(f, "P", "[2][two][2][x][47.0]\n[3][three][3][y][48.0]\n[1][one][1][x][49.0]\n");
    st_snapshot *new;
    st_graph *again = load_fixture_open(f);
    ASSERT_OK(st_snapshot_open(again, "main", NULL, &new, &err));
    st_snapshot *both[] = {old, new};
    for (int i = 0; i < 2; i++) {
        ASSERT_OK(st_snapshot_type(both[i], "P", &type, &err));
        ASSERT_OK(st_scan_open(both[i], type, NULL, 0, &scan, &err));
        uint64_t sum = 0;
        for (;;) {
            ASSERT_OK(st_scan_next(scan, &batch, &err));
            if (batch == NULL)
                break;
            for (uint64_t row = 0; row < batch->rows; row++) {
                sum += batch->row_ids[row] * (uint64_t)((const int64_t *)batch->columns[0].values)[row];
                if (i == 0) /* an old snapshot has the old values */
                    rows += !st_column_is_null(&batch->columns[4], row);
            }
        }
        st_scan_close(scan);
        ids = i == 0 ? sum : ids - sum;
    }
    assert_int_equal(ids, 0);
    assert_int_equal(rows, 2);
    st_snapshot_close(old);
    st_snapshot_close(new);
    st_graph_close(graph);
    st_graph_close(again);
}

/* ---- change sets ---- */

static uint64_t listed(const st_changes *changes, uint64_t table, st_space space, uint32_t unique)
{
    uint64_t count = 0;
    for (uint32_t i = 0; i < changes->count; i++) {
        const st_change *change = &changes->items[i];
        if (change->table == table && change->space == space && change->unique == unique) {
            assert_false(change->whole);
            assert_int_equal(change->run_count, 0);
            count += change->hash_count;
        }
    }
    return count;
}

static void read_changes(load_fixture *f, const co_receipt *receipt, st_changes *ret_changes)
{
    sluice_error err;
    st_log *log;
    st_record record = {0};

    ASSERT_OK(st_graph_log(f->graph, receipt->incarnation, &log, &err));
    ASSERT_OK(st_log_refresh(log, &err));
    ASSERT_OK(st_log_read(log, receipt->generation, &record, &err));
    ASSERT_OK(st_generation_changes(f->graph, &record, receipt->index, ret_changes, &err));
    st_record_free(&record);
}

static void its_change_set_names_exactly_what_it_did(void **state)
{
    load_fixture *f = *state;
    st_changes changes;
    if (getenv("SLUICE_TEST_EQUAL_HASHES")) /* lists of hashes cannot tell these apart */
        skip();
    /* 1 gives up "one" for "eins", 2 keeps its tuples, 3 is as it was, 4 is new */
    co_receipt receipt = put_p(f, "id,n,a,d,f\n1,eins,1,x,1.5\n2,two,2,x,7\n3,three,3,y,-0.0\n4,four,4,x,\n");
    read_changes(f, &receipt, &changes);
    assert_int_equal(listed(&changes, 64, ST_SPACE_KEY_INSERTED, 0), 1);
    assert_int_equal(listed(&changes, 64, ST_SPACE_ROW_UPDATED, 0), 4); /* two rows, under n and under f */
    assert_int_equal(listed(&changes, 64, ST_SPACE_UNIQUE_SET, 0), 2);
    assert_int_equal(listed(&changes, 64, ST_SPACE_UNIQUE_SET, 1), 1);
    assert_int_equal(listed(&changes, 64, ST_SPACE_UNIQUE_FREED, 0), 1);
    assert_int_equal(listed(&changes, 64, ST_SPACE_UNIQUE_FREED, 1), 0);
    assert_int_equal(listed(&changes, 64, ST_SPACE_KEY_DELETED, 0), 0);
    for (uint32_t i = 0; i < changes.count; i++)
        assert_int_not_equal(changes.items[i].space, ST_SPACE_WHOLE_TABLE);
    st_changes_free(&changes);
}

/* ---- another writer in between ---- */

typedef struct meeting {
    const char *mine, *theirs; /* texts for P */
    const co_load_options *options;
    const char *rows;          /* when mine came last */
    const char *first;         /* when mine came first; NULL: the same */
    sluice_status last_fails;  /* mine, when it comes last */
    sluice_status first_fails; /* theirs, when mine came first */
    unsigned restarts;         /* at most */
} meeting;

static bool meet_at(uint64_t k, const meeting *m, unsigned *restarted)
{
    void *state = NULL;
    co_load_result result;
    sluice_error err;

    make(&state);
    load_fixture *f = state;
    load_fixture_text(f, "mine.csv", m->mine);
    load_fixture_text(f, "theirs.csv", m->theirs);
    load_rival o = {.f = f, .inputs = "P=theirs.csv", .options = m->options};
    pf_sim_interrupt_at(st_graph_volume(f->graph), k, load_fixture_run_rival, &o);
    sluice_status status = load_fixture_try(f, f->graph, "P=mine.csv", &upsert, &result, &err);
    pf_sim_interrupt_at(st_graph_volume(f->graph), 0, NULL, NULL);
    if (status == SLUICE_OK) {
        *restarted += result.receipt.restarts > 0;
        assert_true(result.receipt.restarts <= m->restarts);
        co_load_result_free(&result);
    }
    if (o.ran) {
        bool waited = o.status == SLUICE_LIVE_WRITER_CONTENTION;
        assert_true(waited || o.status == SLUICE_OK || o.status == m->first_fails);
        assert_true(status == SLUICE_OK || (status == m->last_fails && o.status == SLUICE_OK));
        if (status == SLUICE_OK && o.status == SLUICE_OK) {
            char *rows = load_fixture_rows(f, "P");
            assert_true(strcmp(rows, m->rows) == 0 || (m->first && strcmp(rows, m->first) == 0));
            free(rows);
        }
    }
    load_fixture_expect_clean(f);
    bool ran = o.ran;
    unmake(&state);
    return ran;
}

static unsigned meet_everywhere(const meeting *m)
{
    uint64_t k = 1;
    unsigned restarted = 0;
    while (meet_at(k, m, &restarted))
        k += 2;
    assert_true(k > 20);
    return restarted;
}

#define ONE   "[1][one][1][x][1.5]\n"
#define TWO   "[2][two][2][x][-]\n"
#define THREE "[3][three][3][y][-0.0]\n"

static void a_changed_row_has_the_plan_made_again(void **state)
{
    (void)state;
    meeting same_row = {.mine = "id,f\n1,7\n",
                        .theirs = "id,n\n1,uno\n",
                        .options = &upsert,
                        .rows = TWO THREE "[1][uno][1][x][7.0]\n",
                        .restarts = 1};
    assert_true(meet_everywhere(&same_row) > 0);
    meeting same_value = {.mine = "id,f\n1,7\n",
                          .theirs = "id,f\n1,7\n",
                          .options = &upsert,
                          .rows = TWO THREE "[1][one][1][x][7.0]\n",
                          .restarts = 1};
    assert_true(meet_everywhere(&same_value) > 0); /* and then finds nothing to do */
    meeting inserted = {.mine = "id,n,a\n4,vier,4\n",
                        .theirs = "id,a,f\n4,5,9\n",
                        .rows = ONE TWO THREE "[4][vier][4][x][9.0]\n",
                        .first_fails = SLUICE_KEY_CONFLICT,
                        .restarts = 1};
    assert_true(meet_everywhere(&inserted) > 0);
}

static void other_rows_have_not(void **state)
{
    (void)state;
    if (getenv("SLUICE_TEST_EQUAL_HASHES")) /* then they meet, and the plan is made again */
        skip();
    meeting apart = {.mine = "id,f\n1,7\n",
                     .theirs = "id,f\n2,8\n",
                     .options = &upsert,
                     .rows = THREE "[2][two][2][x][8.0]\n[1][one][1][x][7.0]\n",
                     .first = THREE "[1][one][1][x][7.0]\n[2][two][2][x][8.0]\n"};
    assert_int_equal(meet_everywhere(&apart), 0);
    meeting insert = {.mine = "id,f\n1,7\n",
                      .theirs = "id,a\n9,9\n",
                      .rows = TWO THREE "[9][-][9][x][-]\n[1][one][1][x][7.0]\n",
                      .first = TWO THREE "[1][one][1][x][7.0]\n[9][-][9][x][-]\n"};
    assert_int_equal(meet_everywhere(&insert), 0);
}

static void a_unique_value_has_one_owner(void **state)
{
    (void)state;
    meeting taken = {.mine = "id,n\n1,q\n",
                     .theirs = "id,n\n2,q\n",
                     .options = &upsert,
                     .rows = "",
                     .last_fails = SLUICE_CONSTRAINT_UNIQUE,
                     .first_fails = SLUICE_CONSTRAINT_UNIQUE};
    assert_int_equal(meet_everywhere(&taken), 0);
}

static void rows_of_many_fragments_are_completed(void **state)
{
    load_fixture *f = *state;
    char *text = NULL, row[64];
    size_t length = 0;
    uint64_t rows;
    const st_type_def *type;
    st_snapshot *snapshot;
    sluice_error err;

    if (getenv("SLUICE_TEST_EQUAL_HASHES")) /* too many rows to be all of one hash */
        skip();
    for (int pass = 0; pass < 3; pass++) {
        FILE *out = open_memstream(&text, &length);
        fprintf(out, "id,a,n,d\n");
        /* 2,000 keys, of which each pass knows half */
        for (int i = 0; i < 2000; i++) {
            (void)snprintf(row, sizeof row, "%d,%d,n%d,d%d\n", 10 + i + pass * 1000, i % 100, i + pass * 1000,
                           i + pass * 1000);
            fputs(row, out);
        }
        fclose(out);
        co_receipt receipt = put_p(f, text);
        free(text);
        assert_int_equal(receipt.inserted, pass == 0 ? 2000 : 1000);
        assert_int_equal(receipt.updated, 0); /* the same values */
    }
    FILE *out = open_memstream(&text, &length);
    fprintf(out, "id,n,f\n");
    for (int i = 3999; i >= 0; i--) /* everybody takes the next one's unique value */
        fprintf(out, "%d,n%d,%d\n", 10 + i, (i + 1) % 4000, i);
    fclose(out);
    co_receipt receipt = put_p(f, text);
    free(text);
    assert_int_equal(receipt.updated, 4000);
    assert_int_equal(receipt.inserted, 0);
    st_graph *graph = load_fixture_open(f);
    ASSERT_OK(st_snapshot_open(graph, "main", NULL, &snapshot, &err));
    ASSERT_OK(st_snapshot_type(snapshot, "P", &type, &err));
    ASSERT_OK(st_snapshot_count(snapshot, type, &rows, &err));
    assert_int_equal(rows, 4003);
    st_snapshot_close(snapshot);
    st_graph_close(graph);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(new_keys_are_added_and_known_ones_updated, make, unmake),
        cmocka_unit_test_setup_teardown(a_missing_column_keeps_and_null_clears, make, unmake),
        cmocka_unit_test_setup_teardown(what_changes_nothing_is_not_written, make, unmake),
        cmocka_unit_test_setup_teardown(of_rows_with_one_key_the_last_one_counts, make, unmake),
        cmocka_unit_test_setup_teardown(what_is_passed_over_takes_part_in_no_rule_on_several_rows, make, unmake),
        cmocka_unit_test_setup_teardown(of_many_rows_with_keys_of_several_members_the_last_ones_count, make, unmake),
        cmocka_unit_test_setup_teardown(unique_values_can_be_swapped_and_taken_over, make, unmake),
        cmocka_unit_test_setup_teardown(the_least_fault_is_told_whatever_its_rule, make, unmake),
        cmocka_unit_test_setup_teardown(keys_of_several_members_are_found, make, unmake),
        cmocka_unit_test_setup_teardown(edges_with_a_key_are_found_by_ends_and_key, make, unmake),
        cmocka_unit_test_setup_teardown(types_without_a_key_are_a_wrong_request, make, unmake),
        cmocka_unit_test_setup_teardown(a_row_keeps_its_id_over_many_updates, make, unmake),
        cmocka_unit_test_setup_teardown(its_change_set_names_exactly_what_it_did, make, unmake),
        cmocka_unit_test_setup_teardown(rows_of_many_fragments_are_completed, make, unmake),
        cmocka_unit_test(a_changed_row_has_the_plan_made_again),
        cmocka_unit_test(other_rows_have_not),
        cmocka_unit_test(a_unique_value_has_one_owner),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
