/*
 * Replacing and moving an entry on the simulated disk (host/disk/entry.h). The power fails or the process dies at each
 * call that changes something. Afterwards the catalog lists exactly one entry, old or new, and an answered change holds.
 */
#include "tests/support/test.h"

#include "host/disk/entry.h"
#include "host/disk/spares.h"
#include "tests/simdisk/sim.h"
#include <stdlib.h>
#include <string.h>

#define ID    "0190a000-0000-7000-8000-000000000001"
#define UNTIL 7u
#define SEEDS 4u /* of random losses, at each call */

static uint8_t texts[2][8] = {"old one", "new one"};

typedef enum change_kind { REPLACE, MOVE, EXCHANGE } change_kind;

typedef struct trial {
    pf_sim_disk *disk;
    pf_sim_fate fate;
    pf_sim_loss loss;
    uint64_t call, calls; /* the one that is not made, and those so far */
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

static pf_volume *open_catalog(pf_sim_disk *disk)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    ASSERT_OK(pf_sim_actor(disk, "graphs", &volume, &err));
    pf_sim_set_process(volume, 1);
    return volume;
}

static sluice_status write_text(pf_volume *catalog, unsigned which, sluice_error *err)
{
    return host_entry_write(catalog, ID, &(pf_buffer){.data = texts[which], .length = sizeof texts[which]}, err);
}

static bool change(trial *t, bool moves)
{
    const pf_sim_turns turns = {.context = t, .call = on_call, .released = on_release};
    host_entry_name removed;
    pf_volume *catalog = open_catalog(t->disk);
    pf_sim_set_turns(t->disk, &turns);
    sluice_status status = moves ? host_entry_move(catalog, ID, HOST_LIVE, host_removed_suffix(UNTIL, removed), NULL)
                                 : write_text(catalog, 1, NULL);
    pf_sim_set_turns(t->disk, NULL);
    pf_volume_close(catalog);
    return status == SLUICE_OK;
}

static sluice_status keep_entry(void *context, const host_entry *entry, sluice_error *err)
{
    host_entry *kept = context;
    (void)err;
    assert_string_equal(kept->id, "");
    *kept = *entry;
    return SLUICE_OK;
}

static bool is_changed(pf_volume *catalog)
{
    sluice_error err = {0};
    host_entry entry = {0};
    pf_buffer text = {0};
    ASSERT_OK(host_entries_each(catalog, keep_entry, &entry, &err));
    assert_string_equal(entry.id, ID);
    assert_int_equal(entry.removed_until, entry.live ? 0 : UNTIL);
    if (!entry.live)
        return true;
    ASSERT_OK(host_entry_read(catalog, ID, HOST_ENTRY_MAX, &text, &err));
    assert_int_equal(text.length, sizeof texts[0]);
    bool changed = text.data[0] == texts[1][0];
    assert_memory_equal(text.data, texts[changed], text.length);
    pf_buffer_free(&text);
    return changed;
}

static void kill_before_rename(void *disk, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    (void)volume, (void)changes, (void)path;
    if (strcmp(doing, "renaming") == 0)
        pf_sim_kill_process(disk, 1);
}

/* Another writer overwrites the spare, which may be the entry's old file by now, and dies. */
static void overwrite_spare(pf_sim_disk *disk)
{
    static uint8_t text[] = "another document";
    const pf_sim_turns turns = {.context = disk, .call = kill_before_rename, .released = on_release};
    pf_volume *catalog = open_catalog(disk);
    pf_sim_set_turns(disk, &turns);
    assert_int_not_equal(host_spares_replace(catalog, "term.json", &(pf_buffer){.data = text, .length = sizeof text},
                                             &(bool){false}, NULL),
                         SLUICE_OK);
    pf_sim_set_turns(disk, NULL);
    pf_volume_close(catalog);
}

static sluice_status keep_one_spare(void *catalog, const char *name, pf_kind kind, sluice_error *err)
{
    host_entry_name path;
    (void)kind;
    return strcmp(name, "1") == 0 ? SLUICE_OK : pf_remove(catalog, host_entry_file(".spare/", name, path), err);
}

/* Returns false if the change had fewer calls. */
static bool run_trial(const pf_sim_disk *base, change_kind kind, uint64_t seed, trial t, unsigned outcomes[2])
{
    const bool moves = kind == MOVE;
    sluice_error err = {0};
    ASSERT_OK(pf_sim_disk_clone(base, t.call * SEEDS + seed, &t.disk, &err));
    bool answered = change(&t, moves);
    assert_true(answered || t.struck);
    if (kind == EXCHANGE && t.fate == PF_SIM_DIE) {
        overwrite_spare(t.disk);
    } else if (t.struck && t.fate == PF_SIM_DIE) {
        answered = change(&(trial){.disk = t.disk}, moves);
        assert_true(answered);
    }
    pf_sim_power_loss(t.disk, t.loss);
    pf_volume *catalog = open_catalog(t.disk);
    bool changed = is_changed(catalog);
    ASSERT_OK(host_entry_settle(catalog, ID, &err));
    assert_int_equal(is_changed(catalog), changed);
    assert_true(changed || !answered);
    outcomes[changed] += !answered;
    pf_volume_close(catalog);
    pf_sim_disk_free(t.disk);
    return t.struck;
}

static void strike_every_call(change_kind kind)
{
    sluice_error err = {0};
    pf_sim_disk *base = NULL;
    unsigned outcomes[2] = {0};
    ASSERT_OK(pf_sim_disk_new(1, &base, &err));
    pf_volume *catalog = open_catalog(base);
    ASSERT_OK(pf_make_folder(catalog, ID, &err));
    ASSERT_OK(write_text(catalog, 0, &err));
    if (kind == EXCHANGE) {
        ASSERT_OK(host_spares_refill(catalog, &err));
        ASSERT_OK(pf_list(catalog, ".spare", keep_one_spare, catalog, &err));
    }
    pf_volume_close(catalog);
    bool struck = true;
    for (uint64_t call = 1; struck; call++)
        for (unsigned loss = PF_SIM_LOSE_ALL; loss <= PF_SIM_TEAR_LAST; loss++)
            for (unsigned fate = PF_SIM_DIE; fate <= PF_SIM_POWER_LOSS; fate++)
                for (uint64_t seed = 0; seed < (loss == PF_SIM_RANDOM ? SEEDS : 1); seed++)
                    struck = run_trial(base, kind, seed, (trial){.fate = fate, .loss = loss, .call = call}, outcomes);
    assert_true(outcomes[false] > 0 && outcomes[true] > 0);
    pf_sim_disk_free(base);
}

static void a_replacement_leaves_the_old_text_or_the_new(void **state)
{
    (void)state;
    strike_every_call(REPLACE);
}

static void a_move_leaves_one_entry(void **state)
{
    (void)state;
    strike_every_call(MOVE);
}

#if SLUICE_FAILPOINTS /* for the switch */
static void an_exchange_leaves_the_old_text_or_the_new(void **state)
{
    (void)state;
    assert_int_equal(setenv("SLUICE_TEST_TIGHT_BYTES", "-1", 1), 0);
    strike_every_call(EXCHANGE);
    assert_int_equal(unsetenv("SLUICE_TEST_TIGHT_BYTES"), 0);
}

static void an_open_entry_keeps_its_text_and_is_then_deleted(void **state)
{
    (void)state;
    sluice_error err = {0};
    pf_sim_disk *disk = NULL;
    pf_file *opened = NULL;
    pf_stat stat;
    uint8_t text[sizeof texts[0]];
    assert_int_equal(setenv("SLUICE_TEST_TIGHT_BYTES", "-1", 1), 0);
    ASSERT_OK(pf_sim_disk_new(1, &disk, &err));
    pf_volume *catalog = open_catalog(disk);
    ASSERT_OK(host_spares_refill(catalog, &err));
    ASSERT_OK(write_text(catalog, 0, &err));
    ASSERT_OK(pf_open(catalog, ID HOST_LIVE, PF_READ, &opened, &err));
    for (unsigned i = 0; i < 10; i++)
        ASSERT_OK(write_text(catalog, 1, &err));
    ASSERT_OK(host_spares_refill(catalog, &err));
    ASSERT_OK(pf_read_exact(opened, 0, text, sizeof text, &err));
    assert_memory_equal(text, texts[0], sizeof text);
    ASSERT_OK(pf_file_stat(opened, &stat, &err));
    assert_int_equal(stat.links, 0);
    ASSERT_OK(pf_close(opened, &err));
    pf_volume_close(catalog);
    pf_sim_disk_free(disk);
    assert_int_equal(unsetenv("SLUICE_TEST_TIGHT_BYTES"), 0);
}
#endif

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_replacement_leaves_the_old_text_or_the_new),
        cmocka_unit_test(a_move_leaves_one_entry),
#if SLUICE_FAILPOINTS
        cmocka_unit_test(an_exchange_leaves_the_old_text_or_the_new),
        cmocka_unit_test(an_open_entry_keeps_its_text_and_is_then_deleted),
#endif
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
