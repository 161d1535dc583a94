/*
 * Creating and removing a hosted graph on the simulated disk (host/disk/entry.h). The power fails or the runner dies at each
 * call that changes something. Afterwards the graph exists intact or not at all, an answered change holds, and the next
 * host leaves no garbage.
 */
#include "tests/support/test.h"

#include "host/disk/entry.h"
#include "store/format/document.h"
#include "store/graph/internal.h"
#include "store/state/init.h"
#include "tests/simdisk/sim.h"
#include <string.h>

#define ID    "0190a000-0000-7000-8000-000000000001"
#define SEEDS 3u /* of random losses, at each call */

static const char schema_text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"}}}}";
static uint8_t entry_text[] = "{\"format\":\"sluice-hosted-graph/1\",\"name\":\"a\"}\n";
static const pf_buffer entry = {.data = entry_text, .length = sizeof entry_text - 1};

typedef struct trial {
    pf_sim_disk *disk;
    pf_volume *catalog;
    pf_sim_fate fate;
    pf_sim_loss loss;
    uint64_t call, calls; /* the one that is not made (0: none), and those so far */
    bool struck;
} trial;

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    trial *t = context;
    (void)volume, (void)doing, (void)path;
    if (!changes || t->struck || ++t->calls != t->call)
        return;
    t->struck = true;
    if (t->fate == PF_SIM_POWER_LOSS)
        pf_sim_power_loss(t->disk, t->loss);
    else
        pf_sim_kill_process(t->disk, 1);
}

static void on_release(void *context)
{
    (void)context;
}

static pf_volume *open_actor(pf_sim_disk *disk, const char *root)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    ASSERT_OK(pf_sim_actor(disk, root, &volume, &err));
    pf_sim_set_process(volume, 1);
    return volume;
}

/* As st_graph_init_compact does at a path. */
static sluice_status init_graph(const void *context, sluice_error *err)
{
    const trial *t = context;
    st_schema *schema = NULL;
    pf_id id;
    PF_TRY(pf_make_folder(t->catalog, ID, err));
    PF_TRY(pf_sync_dir(t->catalog, "", err));
    PF_TRY(st_schema_parse(schema_text, strlen(schema_text), "schema", &schema, err));
    pf_volume *volume = open_actor(t->disk, "graphs/" ID);
    sluice_status status = st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &id, err);
    pf_volume_close(volume);
    st_schema_free(schema);
    return status;
}

static bool change(trial *t, bool creates)
{
    const pf_sim_turns turns = {.context = t, .call = on_call, .released = on_release};
    t->catalog = open_actor(t->disk, "graphs");
    pf_sim_set_turns(t->disk, &turns);
    sluice_status status = creates ? host_entry_create(t->catalog, ID, &entry, init_graph, t, NULL)
                                   : host_entry_remove(t->catalog, ID, NULL);
    pf_sim_set_turns(t->disk, NULL);
    pf_volume_close(t->catalog);
    return status == SLUICE_OK;
}

static bool has(pf_sim_disk *disk, const char *name)
{
    sluice_error err = {0};
    pf_volume *catalog = open_actor(disk, "graphs");
    bool there = false;
    ASSERT_OK(pf_is_there(catalog, name, &there, &err));
    pf_volume_close(catalog);
    return there;
}

static bool was_removed(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_volume *catalog = open_actor(disk, "graphs");
    bool removed = false;
    ASSERT_OK(host_entry_was_removed(catalog, ID, &removed, &err));
    pf_buffer last = {0};
    bool live = false;
    ASSERT_OK(host_entry_read_last(catalog, ID, true, &last, &live, &err)); /* a restore needs its tokens */
    assert_true(live != removed && last.length == entry.length);
    pf_buffer_free(&last);
    pf_volume_close(catalog);
    return removed;
}

static void expect_graph(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_buffer text = {0};
    st_graph *graph = NULL;
    pf_volume *catalog = open_actor(disk, "graphs");
    ASSERT_OK(st_document_read(catalog, ID ".json", 4096, &text, &err));
    assert_int_equal(text.length, entry.length);
    assert_memory_equal(text.data, entry.data, entry.length);
    assert_true(has(disk, ID));
    ASSERT_OK(st_graph_open_on(open_actor(disk, "graphs/" ID), PF_WRITE, &graph, &err));
    st_graph_close(graph);
    pf_volume_close(catalog);
    pf_buffer_free(&text);
}

/* Deletes garbage, as a host does when it starts. Returns whether the graph exists. */
static bool restart(pf_sim_disk *disk)
{
    bool exists = has(disk, ID ".json");
    if (exists)
        expect_graph(disk);
    else if (has(disk, ID ".new") || has(disk, ID ".gone"))
        assert_true(change(&(trial){.disk = disk}, false));
    assert_false(has(disk, ID ".new") || has(disk, ID ".gone"));
    assert_int_equal(has(disk, ID), exists);
    return exists;
}

/* Returns false if the change had fewer calls. */
static bool run_trial(const pf_sim_disk *base, bool creates, uint64_t seed, trial t, unsigned outcomes[2])
{
    sluice_error err = {0};
    ASSERT_OK(pf_sim_disk_clone(base, t.call * SEEDS + seed, &t.disk, &err));
    bool answered = change(&t, creates);
    assert_true(answered || t.struck);
    if (t.struck && t.fate == PF_SIM_DIE) { /* the supervisor forks another runner */
        answered = change(&(trial){.disk = t.disk}, creates);
        assert_true(answered);
    }
    pf_sim_power_loss(t.disk, t.loss);
    bool exists = restart(t.disk);
    assert_true(!answered || exists == creates);
    assert_int_equal(has(t.disk, ".revisions/" ID ".json"), exists || !creates); /* it stays with the tombstone */
    assert_true(creates || was_removed(t.disk) != exists); /* else a backup would take the graph for lost */
    outcomes[exists] += !answered;
    pf_sim_disk_free(t.disk);
    return t.struck;
}

static void strike_every_call(bool creates)
{
    sluice_error err = {0};
    pf_sim_disk *base = NULL;
    unsigned outcomes[2] = {0};
    ASSERT_OK(pf_sim_disk_new(1, &base, &err));
    if (!creates) {
        assert_true(change(&(trial){.disk = base}, true));
        pf_volume *catalog = open_actor(base, "graphs");
        ASSERT_OK(host_entry_write(catalog, HOST_BACKUP_ID, &entry, &err));
        pf_volume_close(catalog);
    }
    bool struck = true;
    for (uint64_t call = 1; struck; call++)
        for (unsigned loss = PF_SIM_LOSE_ALL; loss <= PF_SIM_TEAR_LAST; loss++)
            for (unsigned fate = PF_SIM_DIE; fate <= PF_SIM_POWER_LOSS; fate++)
                for (uint64_t seed = 0; seed < (loss == PF_SIM_RANDOM ? SEEDS : 1); seed++)
                    struck =
                        run_trial(base, creates, seed, (trial){.fate = fate, .loss = loss, .call = call}, outcomes);
    assert_true(outcomes[false] > 0 && outcomes[true] > 0);
    pf_sim_disk_free(base);
}

static void a_creation_leaves_the_graph_or_nothing(void **state)
{
    (void)state;
    strike_every_call(true);
}

static void a_removal_leaves_the_graph_or_nothing(void **state)
{
    (void)state;
    strike_every_call(false);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_creation_leaves_the_graph_or_nothing),
                                       cmocka_unit_test(a_removal_leaves_the_graph_or_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
