/*
 * A commit queue of any bytes, whose checksums all match and whose tokens are all locked: the input is the start of the
 * board, then the offer in slot 1. A writer that finds it commits once, and the log stays readable.
 */
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "coord/queue/queue.h"
#include "store/state/init.h"
#include "support.h"

#define BOARD_BYTES 32u
#define SLOT_1      32768u
#define TOKENS      (UINT64_C(3) << 61) /* above those of real members */

static pf_sim_disk *make_disk(void)
{
    static const char text[] = "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"u\":\"string?\"},"
                               "\"unique\":[[\"u\"]]},\"Q\":{\"properties\":{\"n\":\"int64\"}}}}";
    pf_sim_disk *disk = NULL;
    pf_volume *volume = NULL;
    st_schema *schema = NULL;
    pf_id id;
    fuzz_demand(pf_sim_disk_new(1, &disk, NULL) == SLUICE_OK && pf_sim_actor(disk, "g", &volume, NULL) == SLUICE_OK);
    fuzz_demand(st_schema_parse(text, sizeof text - 1, "schema", &schema, NULL) == SLUICE_OK);
    fuzz_demand(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &id, NULL) == SLUICE_OK);
    pf_volume_close(volume);
    st_schema_free(schema);
    return disk;
}

static void write_once(st_graph *graph)
{
    static const char text[] = "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"n\":1}}\n";
    wk_executor executor = {.workers = 1, .epoch = pf_id_new(), .own_epoch = true};
    co_mutate_result result;
    st_log *log = NULL;
    unsigned own = 0;
    fuzz_demand(co_mutate_text(graph, &(co_mutate_options){0}, &executor, text, sizeof text - 1, &result, NULL) ==
                SLUICE_OK);
    fuzz_demand(st_graph_log(graph, ST_MAIN_INCARNATION, &log, NULL) == SLUICE_OK);
    for (uint64_t number = 2; number <= st_log_end(log).number; number++) {
        st_record record = {0};
        st_generation generation = {0};
        fuzz_demand(st_generation_read(log, number, &record, &generation, NULL) == SLUICE_OK);
        for (uint32_t i = 0; i < generation.commit_count; i++)
            own += pf_id_equal(&generation.commits[i].id, &result.receipt.commit);
        st_generation_free(&generation);
        st_record_free(&record);
    }
    fuzz_demand(own == 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    pf_volume *members = NULL, *volume = NULL;
    pf_file *queue = NULL;
    lk_lockfile *locks = NULL;
    st_graph *graph = NULL;
    if (size <= BOARD_BYTES)
        return 0;
    pf_sim_world_install(1);
    pf_sim_disk *disk = make_disk();
    fuzz_demand(pf_sim_actor(disk, "g", &members, NULL) == SLUICE_OK &&
                pf_create(members, "branches/1/queue", &queue, NULL) == SLUICE_OK &&
                pf_write(queue, 0, data, BOARD_BYTES, NULL) == SLUICE_OK &&
                pf_write(queue, SLOT_1, data + BOARD_BYTES, size - BOARD_BYTES, NULL) == SLUICE_OK &&
                pf_lock(queue, TOKENS, INT64_MAX - TOKENS, PF_LOCK_EXCLUSIVE, PF_AT_ONCE, NULL) == SLUICE_OK);
    /* Another admitted writer makes the new handle join the queue. */
    fuzz_demand(lk_lockfile_open(members, "branches/1/locks", &locks, NULL) == SLUICE_OK &&
                lk_take(locks, LK_BYTE_ADMISSION, PF_LOCK_SHARED, PF_AT_ONCE, NULL) == SLUICE_OK);
    fuzz_demand(pf_sim_actor(disk, "g", &volume, NULL) == SLUICE_OK &&
                co_graph_open_on(volume, PF_WRITE, &ad_registry, &graph, NULL) == SLUICE_OK);
    write_once(graph);
    st_graph_close(graph);
    lk_lockfile_close(locks);
    (void)pf_close(queue, NULL);
    fuzz_disk_free(disk, members);
    pf_sim_world_remove();
    return 0;
}
