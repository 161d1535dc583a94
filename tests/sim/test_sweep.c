/*
 * The sweep of a copy on the simulated store. Whatever becomes of its requests, and whichever rounds come between the
 * marking and the deletions, the copy verifies, and a repeated sweep leaves no garbage.
 */
#include "adapters/maintain/maintain.h"
#include "adapters/mutate/mutate.h"
#include "coord/backup/backup_job.h"
#include "coord/backup/garbage.h"
#include "coord/gc/gc.h"
#include "site.h"
#include "store/bucket/bucket.h"
#include <stdio.h>

typedef struct history {
    sim_site site; /* of the source */
    st_graph *source;
    sim_store *copy;
    sim_request_fate fate; /* of the next deletion */
    unsigned rows;
} history;

static sim_request_fate strike_deletion(void *context, const pf_object_request *request)
{
    history *run = context;
    if (!request || request->verb != PF_OBJECT_DELETE)
        return SIM_DELIVERED;
    const sim_request_fate fate = run->fate;
    run->fate = SIM_DELIVERED;
    return fate;
}

static pf_volume *open_copy(history *run, sim_fate_fn *fate)
{
    char name[32];
    pf_volume *cache = NULL, *volume = NULL;
    sluice_error err = {0};
    (void)snprintf(name, sizeof name, "cache-%u", run->site.machines++);
    ASSERT_OK(pf_sim_actor(run->site.disk, name, &cache, &err));
    ASSERT_OK(
        st_bucket_open_on(sim_store_client(run->copy, fate, run), name, cache, 1u << 20, PF_WRITE, &volume, &err));
    st_bucket_own(volume, (st_term){true, 1});
    return volume;
}

/* Adds a file, replaces all files by one, and copies the result. */
static void rewrite_and_copy(history *run)
{
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    co_maintain_result result = {0};
    pf_buffer text = {0};
    sluice_error err = {0};
    ASSERT_OK(pf_buffer_append_format(
        &text, &err, "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"text\":\"%070000u\"}}\n", run->rows++));
    ASSERT_OK(co_mutate_text(run->source, &(co_mutate_options){0}, &executor, (char *)text.data, text.length,
                             &(co_mutate_result){0}, &err));
    ASSERT_OK(co_maintain_inline(run->source, &(co_maintain_options){.kind = CO_OPTIMIZE}, &result, &err));
    ASSERT_OK(co_gc_with(run->source, &(co_gc_options){.keep = 1}, &(co_gc_report){0}, &err));
    ASSERT_OK(st_bucket_refresh(st_graph_volume(run->source), &err));
    ASSERT_OK(co_backup_into_bucket(run->source, open_copy(run, NULL), (co_backup_hooks){.term = 1},
                                    &(co_backup_report){0}, &err));
    co_maintain_result_free(&result);
    pf_buffer_free(&text);
}

static co_garbage verify_and_mark(history *run)
{
    pf_volume *volume = open_copy(run, NULL);
    st_graph *graph = NULL;
    co_garbage garbage = {0};
    sluice_error err = {0};
    ASSERT_OK(co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, &err));
    site_verify(&run->site, graph);
    ASSERT_OK(
        co_gc_with(graph, &(co_gc_options){.files_only = true, .deferred = &garbage.keys}, &(co_gc_report){0}, &err));
    ASSERT_OK(co_garbage_spare(&garbage, st_graph_volume(run->source), &(bool){false}, &err));
    garbage.marking = (co_marking){st_bucket_origin(volume), st_bucket_sequence(volume)};
    st_graph_close(graph);
    return garbage;
}

static bool sweep(history *run, const co_garbage *garbage)
{
    pf_volume *volume = open_copy(run, strike_deletion);
    const sluice_status status = co_garbage_delete_on(garbage, volume, &(sluice_error){0});
    pf_volume_close(volume);
    return status == SLUICE_OK;
}

static void run_history(sim_request_fate fate)
{
    history *run = &(history){.copy = sim_store_new(), .fate = fate};
    site_open(&run->site, 1 + (uint64_t)fate, "{\"nodes\":{\"Q\":{\"properties\":{\"text\":\"string\"}}}}");
    run->source = site_graph(&run->site, NULL);
    rewrite_and_copy(run);
    rewrite_and_copy(run);
    co_garbage first = verify_and_mark(run);
    REQUIRE(first.keys.length > 0);
    const co_garbage of_another_copy = {{first.marking.origin + 1, first.marking.sequence}, first.keys};
    REQUIRE(sweep(run, &of_another_copy) && run->fate == fate);
    rewrite_and_copy(run);
    REQUIRE(sweep(run, &first) == (fate != SIM_DEATH) && run->fate == SIM_DELIVERED);
    rewrite_and_copy(run);
    sim_store_deliver_all(run->copy);
    co_garbage second = verify_and_mark(run);
    co_garbage_merge(&second, &first);
    REQUIRE(sweep(run, &second));
    co_garbage rest = verify_and_mark(run);
    REQUIRE(rest.keys.length == 0);
    co_garbage_free(&second);
    co_garbage_free(&rest);
    st_graph_close(run->source);
    sim_store_free(run->copy);
    site_close(&run->site);
}

static void a_late_or_interrupted_sweep_deletes_only_garbage(void **state)
{
    (void)state;
    for (sim_request_fate fate = SIM_DELIVERED; fate <= SIM_DEATH; fate++)
        run_history(fate);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_late_or_interrupted_sweep_deletes_only_garbage)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
