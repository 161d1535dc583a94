/*
 * A power loss must not keep an intent and lose its base. Release 0.4.0 could leave such an intent, so recovery handles it too.
 */
#include "adapters/registry.h"
#include "coord/intent/intent.h"
#include "die.h"
#include "tests/support/test.h"

static sluice_error err;

static sluice_status write_until(pf_sim_disk *disk, toy_writer toy, uint64_t call, pf_sim_fate fate)
{
    st_graph *graph = toy_open(disk);
    pf_sim_crash_at(st_graph_volume(graph), call, false, fate, fate == PF_SIM_DIE ? PF_SIM_KEEP_ALL : PF_SIM_LOSE_ALL);
    const sluice_status status = toy_write(graph, &toy, NULL, NULL, NULL);
    st_graph_close(graph);
    return status;
}

/* A disk on which the writer of keys 2 and 3 has died with a confirmed intent. */
static pf_sim_disk *disk_with_dead_writer(void)
{
    for (uint64_t call = 1;; call++) {
        pf_sim_disk *disk = toy_disk(9);
        st_graph *graph = toy_open(disk);
        toy_writer earlier = toy_of("A", 1, 1), dying = toy_of("A", 2, 2);
        ASSERT_OK(toy_write(graph, &earlier, NULL, NULL, &err));
        st_graph_close(graph);
        assert_int_not_equal(write_until(disk, dying, call, PF_SIM_DIE), SLUICE_OK);
        if (die_look(disk).confirmed)
            return disk;
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
}

static void rewrite_intent(pf_sim_disk *disk, void (*change)(co_intent *intent))
{
    pf_volume *volume = NULL;
    co_slot slot = {0};
    co_slot_state state;
    co_intent intent;
    bool is_live = true, has_scope = false;
    ASSERT_OK(pf_sim_actor(disk, "graph", &volume, &err));
    ASSERT_OK(co_slot_take_over(volume, 0, pf_deadline_in_ms(1000), &slot, &is_live, &err));
    ASSERT_OK(co_slot_read(slot.file, 0, &state, &intent, &has_scope, &err));
    assert_int_equal(state, CO_SLOT_INTENT);
    ASSERT_OK(co_slot_retire(&slot, &err));
    co_slot_release(&slot);
    change(&intent);
    intent.phase = 0;
    ASSERT_OK(co_slot_take(volume, &slot, &err));
    ASSERT_OK(co_slot_write(&slot, &intent, CO_PHASE_CONFIRMED, &err));
    pf_sim_kill(volume);
    co_slot_release(&slot);
    pf_volume_close(volume);
    co_intent_free(&intent);
}

static bool is_committed_by_recovery(void (*change)(co_intent *intent))
{
    pf_sim_disk *disk = disk_with_dead_writer();
    rewrite_intent(disk, change);
    die_recover(disk);
    const bool is_committed = die_expect_old_or_new(disk, (const int64_t[]){1}, 1, (const int64_t[]){2, 3}, 2);
    die_expect_next_write(disk, 60);
    pf_sim_disk_free(disk);
    pf_sim_world_remove();
    return is_committed;
}

static void keep_base(co_intent *intent)
{
    (void)intent;
}

static void move_base_past_the_tail(co_intent *intent)
{
    intent->base_generation++;
}

static void replace_base(co_intent *intent)
{
    intent->base_digest.bytes[0] ^= 1;
}

static void an_intent_with_its_base_is_committed(void **state)
{
    (void)state;
    assert_true(is_committed_by_recovery(keep_base));
}

static void an_intent_whose_base_was_lost_is_discarded(void **state)
{
    (void)state;
    assert_false(is_committed_by_recovery(move_base_past_the_tail));
}

static void an_intent_whose_base_was_replaced_is_discarded(void **state)
{
    (void)state;
    assert_false(is_committed_by_recovery(replace_base));
}

static bool has_first_key(pf_sim_disk *disk)
{
    st_graph *graph = toy_open(disk);
    const bool has_key = toy_holds(graph, "A", (const int64_t[]){1}, 1);
    st_graph_close(graph);
    return has_key;
}

/* The writer of key 1 has no intent, and dies as soon as its record is visible, which is before its flush. */
static pf_sim_disk *disk_with_unflushed_record(void)
{
    toy_writer small = toy_of("A", 1, 1);
    small.adapter = &ad_mutate;
    for (uint64_t call = 1;; call++) {
        pf_sim_disk *disk = toy_disk(9);
        assert_int_not_equal(write_until(disk, small, call, PF_SIM_DIE), SLUICE_OK);
        if (has_first_key(disk))
            return disk;
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
}

static void a_power_loss_that_keeps_an_intent_keeps_its_base(void **state)
{
    bool has_intent = false, has_lost_base = false;
    (void)state;
    for (uint64_t call = 1; !has_intent; call++) {
        pf_sim_disk *disk = disk_with_unflushed_record();
        assert_int_not_equal(write_until(disk, toy_of("B", 1, 1), call, PF_SIM_POWER_LOSS), SLUICE_OK);
        has_intent = die_look(disk).confirmed;
        has_lost_base |= !has_first_key(disk);
        assert_true(!has_intent || has_first_key(disk));
        pf_sim_disk_free(disk);
        pf_sim_world_remove();
    }
    assert_true(has_lost_base); /* so the record was not durable from the start */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_power_loss_that_keeps_an_intent_keeps_its_base),
        cmocka_unit_test(an_intent_with_its_base_is_committed),
        cmocka_unit_test(an_intent_whose_base_was_lost_is_discarded),
        cmocka_unit_test(an_intent_whose_base_was_replaced_is_discarded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
