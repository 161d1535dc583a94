/* Busy writers of one commit queue (crowd.h). */
#include "crowd.h"
#include "adapters/registry.h"
#include "coord/gc/gc.h"
#include "store/state/init.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILLED_KEYS (2 * ST_FOLD_AT) /* of which the first is deleted */
#define LARGE_ROWS  (ST_STREAM_ROWS + 1)
#define LINE_BYTES  48u
#define INSERT      "{\"op\":\"insert\",\"node\":\"P\",\"key\":%u}\n"

sluice_truth crowd_commit_text(st_graph *graph, const char *text)
{
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    const co_mutate_options options = {.message = "precedes the result of a chore"};
    co_mutate_result result = {0};
    sluice_error err = {0};
    if (co_mutate_text(graph, &options, &executor, text, strlen(text), &result, &err) == SLUICE_OK)
        return SLUICE_TRUE;
    return err.committed == SLUICE_FALSE ? SLUICE_FALSE : SLUICE_UNKNOWN;
}

void crowd_fill(pf_volume *volume)
{
    static const char schema_text[] = CROWD_SCHEMA("");
    sluice_error err = {0};
    st_schema *schema = NULL;
    st_graph *graph = NULL;
    char text[2 * LINE_BYTES];
    ASSERT_OK(st_schema_parse(schema_text, sizeof schema_text - 1, "schema", &schema, &err));
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &(pf_id){0}, &err));
    st_schema_free(schema);
    ASSERT_OK(co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, &err));
    for (unsigned key = 0; key < FILLED_KEYS; key++) {
        const char *removal = key + 1 == FILLED_KEYS ? "{\"op\":\"delete\",\"node\":\"P\",\"key\":0}\n" : "";
        (void)snprintf(text, sizeof text, INSERT "%s", key, removal);
        assert_int_equal(crowd_commit_text(graph, text), SLUICE_TRUE);
    }
    st_graph_close(graph);
}

static pf_volume *open_volume(const crowd *all)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    if (all->disk)
        ASSERT_OK(pf_sim_actor(all->disk, "g", &volume, &err));
    else
        ASSERT_OK(pf_volume_open(all->path, PF_WRITE, &volume, &err));
    return volume;
}

st_graph *crowd_open(const crowd *all)
{
    sluice_error err = {0};
    st_graph *graph = NULL;
    ASSERT_OK(co_graph_open_on(open_volume(all), PF_WRITE, &ad_registry, &graph, &err));
    return graph;
}

/* ---- rounds ---- */

void crowd_commit(crowd *all, unsigned writer)
{
    char text[LARGE_ROWS * LINE_BYTES] = CROWD_OTHER_WRITE;
    const unsigned first = all->next_key;
    if (!all->is_warming_up)
        all->next_key += writer == CROWD_LEADER && all->has_large_write ? LARGE_ROWS : 1;
    const unsigned end = all->next_key;
    assert_true(end <= CROWD_KEYS);
    size_t length = 0;
    for (unsigned key = first; key < end; key++)
        length += (size_t)snprintf(text + length, sizeof text - length, INSERT, key);
    st_graph *graph = all->graphs[writer];
    sluice_truth outcome = graph ? crowd_commit_text(graph, text) : all->commit_first(all->context, text);
    if (outcome == SLUICE_FALSE && all->disk && pf_sim_is_dead(st_graph_volume(graph)))
        outcome = SLUICE_UNKNOWN; /* a dead process reports nothing */
    for (unsigned key = first; key < end; key++)
        all->committed[key] = outcome;
}

bool crowd_start_next(crowd *all)
{
    while (all->next_writer < CROWD_WRITERS && all->is_absent[all->next_writer])
        all->next_writer++;
    if (all->next_writer == CROWD_WRITERS)
        return false;
    const unsigned writer = all->next_writer++;
    if (writer == CROWD_LEADER && all->before_leader) {
        all->before_leader(all->context);
        all->before_leader = NULL;
    }
    crowd_commit(all, writer);
    return true;
}

void crowd_run_round(crowd *all)
{
    all->next_writer = 0;
    while (crowd_start_next(all))
        continue;
}

void crowd_run_large_round(crowd *all)
{
    all->has_large_write = true;
    crowd_run_round(all);
    all->has_large_write = false;
}

static void on_clock(void *context)
{
    (void)context;
}

static void on_sleep(void *context, int64_t until_ns)
{
    (void)context;
    pf_sim_world_advance(until_ns);
}

static void on_futex_wait(void *context, int64_t until_ns)
{
    if (!crowd_start_next(context)) /* no reply will come, so the lease must end */
        pf_sim_world_advance(until_ns);
}

static pf_sha256 find_list(const crowd *all)
{
    sluice_error err = {0};
    st_graph *graph = crowd_open(all);
    st_snapshot *head = NULL;
    const st_type_def *type = NULL;
    ASSERT_OK(st_snapshot_open(graph, ST_MAIN_BRANCH, NULL, &head, &err));
    ASSERT_OK(st_snapshot_type(head, "P", &type, &err));
    const st_table_entry *entry = st_view_table(st_snapshot_view(head), type->table);
    assert_true(entry && entry->page_count > 0);
    const pf_sha256 digest = entry->pages[0].digest;
    st_snapshot_close(head);
    st_graph_close(graph);
    return digest;
}

/* A handle joins the queue if its first commit finds another writer admitted. */
void crowd_gather(crowd *all)
{
    sluice_error err = {0};
    pf_volume *volume = open_volume(all);
    lk_lockfile *locks = NULL;
    all->next_writer = CROWD_WRITERS;
    all->committed[0] = SLUICE_FALSE;
    for (all->next_key = 1; all->next_key < FILLED_KEYS; all->next_key++)
        all->committed[all->next_key] = SLUICE_TRUE;
    all->list = find_list(all);
    for (unsigned i = all->commit_first ? CROWD_FIRST + 1 : 0; i < CROWD_WRITERS; i++)
        all->graphs[i] = crowd_open(all);
    all->sleeper = (pf_sim_sleeper){.context = all, .look = on_clock, .sleep = on_sleep, .word_wait = on_futex_wait};
    pf_sim_world_set_sleeper(&all->sleeper);
    ASSERT_OK(lk_lockfile_open(volume, "branches/1/locks", &locks, &err));
    ASSERT_OK(lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, &err));
    all->is_warming_up = true;
    crowd_commit(all, CROWD_LEADER);
    crowd_commit(all, CROWD_LEADER); /* it has returned quickly, so it takes the lease */
    crowd_run_round(all);
    all->is_warming_up = false;
    lk_lockfile_close(locks);
    pf_volume_close(volume);
}

void crowd_close(crowd *all)
{
    pf_sim_world_set_sleeper(NULL);
    for (unsigned i = 0; i < CROWD_WRITERS; i++)
        st_graph_close(all->graphs[i]);
}

/* ---- checks ---- */

bool crowd_is_folded(const crowd *all)
{
    const pf_sha256 list = find_list(all);
    return !pf_sha256_equal(&list, &all->list);
}

static void check_keys(const crowd *all, st_graph *graph)
{
    bool is_stored[CROWD_KEYS] = {false};
    char *rows = mutate_rows(graph, "P");
    for (const char *row = rows; *row; row = strchr(row, '\n') + 1) {
        const unsigned long key = strtoul(row + 1, NULL, 10);
        assert_true(key < all->next_key && !is_stored[key] && all->committed[key] != SLUICE_FALSE);
        is_stored[key] = true;
    }
    free(rows);
    for (unsigned key = 0; key < all->next_key; key++)
        assert_true(is_stored[key] || all->committed[key] != SLUICE_TRUE);
}

uint64_t crowd_check(const crowd *all)
{
    sluice_error err = {0};
    co_gc_report report = {0};
    st_graph *graph = crowd_open(all);
    ASSERT_OK(co_gc(graph, false, &report, &err));
    check_keys(all, graph);
    mutate_expect_whole(graph);
    st_graph_close(graph);
    return report.files;
}

void crowd_expect_no_failure(const crowd *all)
{
    for (unsigned key = 1; key < all->next_key; key++)
        assert_int_equal(all->committed[key], SLUICE_TRUE);
}
