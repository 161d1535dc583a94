/* See site.h. */
#include "site.h"
#include "coord/write.h"
#include "store/bucket/bucket.h"
#include "store/state/init.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define CACHE_BYTES (UINT64_C(256) << 10)
#define OPENS_MAX   100u /* that faults may fail in a row */

static sluice_status open_volume(sim_site *site, unsigned machine, sim_fate_fn *fate, pf_volume **ret_volume,
                                 sluice_error *err)
{
    char name[32];
    pf_volume *cache = NULL;
    (void)snprintf(name, sizeof name, "cache-%u", machine);
    PF_TRY(pf_sim_actor(site->disk, name, &cache, err));
    return st_bucket_open_on(sim_store_client(site->store, fate, site), "sim", cache, CACHE_BYTES, PF_WRITE, ret_volume,
                             err);
}

void site_open(sim_site *site, uint64_t seed, const char *schema_text)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    st_schema *schema = NULL;

    pf_sim_world_install(seed);
    *site = (sim_site){.seed = seed, .store = sim_store_new()};
    ASSERT_OK(pf_sim_disk_new(seed, &site->disk, &err));
    ASSERT_OK(st_schema_parse(schema_text, strlen(schema_text), "schema", &schema, &err));
    ASSERT_OK(open_volume(site, site->machines++, NULL, &volume, &err));
    ASSERT_OK(st_graph_init_in_bucket(volume, schema, pf_id_new(), &err));
    pf_volume_close(volume);
    st_schema_free(schema);
    site->fibers = fibers_new(seed, &(fiber_turns){.one_in = 1});
}

void site_close(sim_site *site)
{
    fibers_free(site->fibers);
    sim_store_free(site->store);
    pf_sim_disk_free(site->disk);
    pf_sim_world_remove();
}

static st_graph *open_graph(sim_site *site, unsigned machine, sim_fate_fn *fate)
{
    pf_volume *volume = NULL;
    st_graph *graph = NULL;
    unsigned failures = 0;
    while (open_volume(site, machine, fate, &volume, NULL) != SLUICE_OK ||
           co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, NULL) != SLUICE_OK)
        if (!fate || ++failures == OPENS_MAX)
            fail_msg("seed %llu: the graph does not open", (unsigned long long)site->seed);
    return graph;
}

st_graph *site_graph(sim_site *site, sim_fate_fn *fate)
{
    return open_graph(site, site->machines++, fate);
}

st_graph *site_thread_graph(sim_site *site, sim_fate_fn *fate)
{
    return open_graph(site, 0, fate);
}

void site_sleep(void *site, int64_t until_ns)
{
    fibers_sleep(((sim_site *)site)->fibers, until_ns);
}

static void on_clock(void *context)
{
    (void)context;
}

/* A futex may return early, so nobody has to wake a member of a commit queue. */
static void on_word_wait(void *site, int64_t until_ns)
{
    const int64_t early_ns = pf_sim_world_now() + (1 + below(20)) * MS;
    site_sleep(site, early_ns < until_ns && below(8) > 0 ? early_ns : until_ns);
}

void site_run(sim_site *site)
{
    const pf_sim_sleeper sleeper = {.context = site, .look = on_clock, .sleep = site_sleep, .word_wait = on_word_wait};
    pf_sim_world_set_sleeper(&sleeper);
    if (!fibers_run(site->fibers, 1000000))
        fail_msg("seed %llu: the history does not end", (unsigned long long)site->seed);
    pf_sim_world_set_sleeper(NULL);
    sim_store_deliver_all(site->store);
}

static sluice_status on_problem(void *site, const char *object, const char *type, const char *problem,
                                sluice_error *err)
{
    (void)type, (void)err;
    fail_msg("seed %llu: %s: %s", (unsigned long long)((sim_site *)site)->seed, object, problem);
    return SLUICE_CORRUPT;
}

void site_verify(sim_site *site, st_graph *graph)
{
    sluice_error err = {0};
    ASSERT_OK(st_graph_verify(graph, false, on_problem, site, &(uint64_t){0}, &err));
}

uint64_t site_setting(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable);
    return text ? strtoull(text, NULL, 10) : otherwise;
}
