/*
 * Heartbeats on the simulated disk (host/backup/heartbeat.h). They are never synced, so the power fails at each call that
 * changes something. Whatever remains is readable, and the next owner's round repairs it.
 */
#include "tests/support/test.h"

#include "host/backup/heartbeat.h"
#include "tests/simdisk/sim.h"

typedef struct trial {
    pf_sim_disk *disk;
    pf_sim_loss loss;
    uint64_t call, calls; /* the one that is not made, and those so far */
} trial;

static const host_sender earlier = {.term = 1}, owner = {.term = 2};

static void on_call(void *context, pf_volume *volume, bool changes, const char *doing, const char *path)
{
    trial *self = context;
    (void)volume, (void)doing, (void)path;
    if (changes && ++self->calls == self->call)
        pf_sim_power_loss(self->disk, self->loss);
}

static void on_release(void *context)
{
    (void)context;
}

static sluice_status replace_owner(const host_archive *archive, sluice_error *err)
{
    const host_heartbeat beat = {.state = HOST_BEAT_PRIMARY, .interval_ms = 100};
    PF_TRY(host_heartbeat_write(archive, earlier, &beat, err));
    PF_TRY(host_heartbeat_write(archive, owner, &beat, err));
    PF_TRY(host_heartbeat_delete(archive, owner.term, earlier, err));
    return host_heartbeat_write(archive, owner, &beat, err);
}

static bool is_heard(const host_archive *archive, host_sender sender)
{
    sluice_error err = {0};
    host_heartbeat beat;
    ASSERT_OK(host_heartbeat_read_from(archive, sender, &beat, &err));
    assert_int_equal(beat.interval_ms, beat.state == HOST_BEAT_NONE ? 0 : 100);
    return beat.state != HOST_BEAT_NONE;
}

/* Returns false if there were fewer calls. */
static bool run_trial(trial self, unsigned outcomes[2])
{
    const pf_sim_turns turns = {.context = &self, .call = on_call, .released = on_release};
    sluice_error err = {0};
    host_archive archive = {0};
    ASSERT_OK(pf_sim_disk_new(self.call, &self.disk, &err));
    ASSERT_OK(pf_sim_actor(self.disk, "copy", &archive.volume, &err));
    pf_sim_set_turns(self.disk, &turns);
    const bool struck = replace_owner(&archive, &(sluice_error){0}) != SLUICE_OK;
    assert_int_equal(struck, self.calls >= self.call);
    pf_sim_set_turns(self.disk, NULL);
    host_archive_close(&archive);
    ASSERT_OK(pf_sim_actor(self.disk, "copy", &archive.volume, &err));
    outcomes[is_heard(&archive, owner)] += struck;
    ASSERT_OK(replace_owner(&archive, &err));
    assert_true(is_heard(&archive, owner) && !is_heard(&archive, earlier));
    host_archive_close(&archive);
    pf_sim_disk_free(self.disk);
    return struck;
}

static void a_power_loss_leaves_a_heartbeat_or_none(void **state)
{
    unsigned outcomes[2] = {0};
    (void)state;
    for (unsigned loss = PF_SIM_LOSE_ALL; loss <= PF_SIM_TEAR_LAST; loss++)
        for (uint64_t call = 1; run_trial((trial){.loss = loss, .call = call}, outcomes);)
            call++;
    assert_true(outcomes[false] > 0 && outcomes[true] > 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_power_loss_leaves_a_heartbeat_or_none)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
