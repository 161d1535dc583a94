/*
 * An intent whose base a power loss has taken back. Release 0.4.0 can leave one, because it armed a write without making its
 * base durable. The history in tests/sim/kept/seed-22311.txt shows that this build does not.
 */
#include "coord/intent/intent.h"
#include "die.h"
#include "tests/support/test.h"

static sluice_error err;

/* A disk on which the writer of keys 2 and 3 has died with a confirmed intent. */
static pf_sim_disk *disk_with_dead_writer(void)
{
    for (uint64_t call = 1;; call++) {
        pf_sim_disk *disk = toy_disk(9);
        st_graph *graph = toy_open(disk);
        toy_writer earlier = toy_of("A", 1, 1), dying = toy_of("A", 2, 2);
        ASSERT_OK(toy_write(graph, &earlier, NULL, NULL, &err));
        st_graph_close(graph);
        graph = toy_open(disk);
        pf_sim_crash_at(st_graph_volume(graph), call, false, PF_SIM_DIE, PF_SIM_KEEP_ALL);
        assert_int_not_equal(toy_write(graph, &dying, NULL, NULL, NULL), SLUICE_OK);
        st_graph_close(graph);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_intent_with_its_base_is_committed),
        cmocka_unit_test(an_intent_whose_base_was_lost_is_discarded),
        cmocka_unit_test(an_intent_whose_base_was_replaced_is_discarded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
