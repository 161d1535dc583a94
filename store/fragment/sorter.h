/*
 * An external sort of run entries by (hash, position), for several runs side by side.
 *
 * Entries stay in memory while they fit into a sixth of the process's share. Beyond it each run's entries are sorted
 * and spilled to a file without a name, never synced, and merged when the run is read. One thread at a time.
 */
#ifndef STORE_FRAGMENT_SORTER_H
#define STORE_FRAGMENT_SORTER_H

#include "store/fragment/run.h"

typedef struct st_sorter st_sorter;

/* For `runs` runs of about `expected` entries each. It spills into the attempt directory `folder` of `volume`, where a
 * worker that dies may leave a file "spill-..." for the sweep; both must outlive it. With `folder` NULL it spills to a
 * temporary file (platform/files/spill_buffer.h), and takes at most 128 MiB. In builds with failpoints
 * SLUICE_TEST_SPILL=ENTRIES makes little fit. */
sluice_status st_sorter_open(pf_volume *volume, const char *folder, uint32_t runs, uint64_t expected,
                             st_sorter **ret_sorter, sluice_error *err);
uint64_t
st_sorter_capacity(uint32_t runs);       /* the entries of each run that such a sorter with a folder keeps in memory */
void st_sorter_close(st_sorter *sorter); /* NULL allowed */
/* Adds the entries of the rows from `position` on to a run. Ascending positions are sorted fastest. */
sluice_status st_sorter_add(st_sorter *sorter, uint32_t run, const uint64_t *hashes, uint64_t count, uint64_t position,
                            sluice_error *err);
sluice_status st_sorter_add_entries(st_sorter *sorter, uint32_t run, const st_run_entry *entries, uint64_t count,
                                    sluice_error *err);
/* Hands the entries of a run to `use`, sorted and rewound, and frees their memory. Once for each run. */
typedef sluice_status st_sorted_fn(void *context, const st_run_source *source, uint64_t count, sluice_error *err);
sluice_status st_sorter_read(st_sorter *sorter, uint32_t run, st_sorted_fn *use, void *context, sluice_error *err);

#endif
