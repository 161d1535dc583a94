/* A graph on the simulated object store, and machines that each have a cache of their own. */
#ifndef TESTS_SIM_SITE_H
#define TESTS_SIM_SITE_H

#include "adapters/registry.h"
#include "fiber.h"
#include "store.h"
#include "tests/simdisk/sim.h"
#include "tests/support/test.h"

#define MS INT64_C(1000000)

typedef struct sim_site { /* the first member of a test's state, since it is the context of each sim_fate_fn */
    uint64_t seed;
    pf_sim_disk *disk;
    sim_store *store;
    fibers *fibers;
    unsigned machines;
} sim_site;

/* `run` points to the test's state. */
#define REQUIRE(condition)                                                                                             \
    do {                                                                                                               \
        if (!(condition))                                                                                              \
            fail_msg("seed %llu: %s", (unsigned long long)run->site.seed, #condition);                                 \
    } while (0)

/* Installs the simulated world, and creates the graph. */
void site_open(sim_site *site, uint64_t seed, const char *schema_text);
void site_close(sim_site *site);
/* On a new machine. `fate` NULL: without faults. */
st_graph *site_graph(sim_site *site, sim_fate_fn *fate);
/* For another thread of the process that created the graph. All such handles share a commit queue. */
st_graph *site_thread_graph(sim_site *site, sim_fate_fn *fate);
/* Runs the fibers to their end, and then delivers the late requests. */
void site_run(sim_site *site);
void site_sleep(void *site, int64_t until_ns); /* in a fiber */
void site_verify(sim_site *site, st_graph *graph);
uint64_t site_setting(const char *variable, uint64_t otherwise);

static inline uint32_t below(size_t bound)
{
    return (uint32_t)(pf_random_u64() % bound);
}

#endif
