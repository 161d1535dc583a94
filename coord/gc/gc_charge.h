/*
 * Measures the committed part of a graph's directory, as its quota counts it (coord/gc/gc_fit.h).
 *
 * A file of a table counts only if a retained generation names it, and an index file only with its fragment. So the files of
 * running, failed and cancelled writes, of dry runs and of open distributed loads never count. Nor does a file that is
 * committed during the measurement: a race can only make the result too small.
 */
#ifndef COORD_GC_GC_CHARGE_H
#define COORD_GC_GC_CHARGE_H

#include "coord/gc/gc_fit.h"

/* `omitted` is NULL, or has the paths to skip. */
sluice_status gc_charge(st_graph *graph, const co_gc_fit *fit, const pf_number_map *omitted, uint64_t *ret_bytes,
                        sluice_error *err);
/* Adds a path to such a map. It has the form of co_gc_options.each. */
sluice_status gc_note_path(void *omitted, const char *path, uint64_t bytes, sluice_error *err);

#endif
