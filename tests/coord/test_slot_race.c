/* A process that wants an intent slot must never make the intent of a dead owner look alive (coord/intent/intent.h). */
#include "coord/intent/intent.h"
#include "die.h"
#include "tests/simdisk/sim.h"
#include "tests/support/test.h"

static sluice_error err;

typedef struct slot_race {
    pf_sim_disk *disk;
    pf_volume *taker;
    unsigned calls, death_call; /* of the taker */
    bool has_died;
    uint32_t dead_slot;
} slot_race;

/* The locks are those of another process, which dies with its intent unless it retires it. */
static uint32_t arm_and_exit(pf_sim_disk *disk, bool retires)
{
    pf_volume *volume = NULL;
    co_slot slot = {0};
    co_intent intent = {.kind = "load", .version = 1, .branch = "main", .plan_inline = true, .scope.incarnation = 1};
    ASSERT_OK(pf_sim_actor(disk, "graph", &volume, &err));
    ASSERT_OK(co_slot_take(volume, &slot, &err));
    const uint32_t number = slot.number;
    ASSERT_OK(co_slot_write(&slot, &intent, CO_PHASE_CONFIRMED, &err));
    if (retires)
        ASSERT_OK(co_slot_retire(&slot, &err));
    co_slot_release(&slot);
    pf_volume_close(volume);
    return number;
}

static void expect_orphan(const slot_race *race)
{
    pf_volume *volume = NULL;
    pf_file *intents = NULL;
    bool is_orphaned = false;
    ASSERT_OK(pf_sim_actor(race->disk, "graph", &volume, &err));
    ASSERT_OK(pf_open(volume, ST_INTENTS_FILE, PF_READ, &intents, &err));
    ASSERT_OK(co_slot_is_orphaned(intents, race->dead_slot, &is_orphaned, &err));
    assert_true(is_orphaned);
    ASSERT_OK(pf_close(intents, &err));
    pf_volume_close(volume);
}

static void before_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    slot_race *race = context;
    (void)changes, (void)doing, (void)path;
    if (volume != race->taker)
        return;
    if (++race->calls == race->death_call) {
        race->dead_slot = arm_and_exit(race->disk, false);
        race->has_died = true;
    }
    if (race->has_died)
        expect_orphan(race);
}

static bool never_wait(void *context, pf_deadline deadline)
{
    (void)context, (void)deadline;
    return false;
}

static void ignore_release(void *context)
{
    (void)context;
}

/* Another writer arms and dies before each call of `use_slot` in turn. */
static void race_at_every_call(void (*use_slot)(pf_volume *volume))
{
    slot_race race = {.has_died = true};
    for (unsigned call = 1; race.has_died; call++) {
        race = (slot_race){toy_disk(9), .death_call = call};
        const pf_sim_turns turns = {&race, before_call, never_wait, ignore_release};
        (void)arm_and_exit(race.disk, true); /* leaves something to scrub */
        ASSERT_OK(pf_sim_actor(race.disk, "graph", &race.taker, &err));
        pf_sim_set_turns(race.disk, &turns);
        use_slot(race.taker);
        pf_sim_set_turns(race.disk, NULL);
        pf_volume_close(race.taker);
        pf_sim_disk_free(race.disk);
        pf_sim_world_remove();
    }
    assert_true(race.calls > 3);
}

static void take_slot(pf_volume *volume)
{
    co_slot slot = {0};
    ASSERT_OK(co_slot_take(volume, &slot, &err));
    co_slot_release(&slot);
}

static void scrub_slot(pf_volume *volume)
{
    ASSERT_OK(co_slot_scrub(volume, 0, &(bool){false}, &err));
}

static void a_writer_never_holds_a_dead_owners_byte(void **state)
{
    (void)state;
    race_at_every_call(take_slot);
}

static void a_purge_never_holds_a_dead_owners_byte(void **state)
{
    (void)state;
    race_at_every_call(scrub_slot);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_writer_never_holds_a_dead_owners_byte),
        cmocka_unit_test(a_purge_never_holds_a_dead_owners_byte),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
