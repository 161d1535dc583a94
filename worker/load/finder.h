/*
 * Point lookups by value in one side of a join (side.h), in any order: for the few rows that changed between two plans.
 * Rows are named by wk_row_code: of a fragment of the base, or of an item of a catalogue.
 */
#ifndef WORKER_LOAD_FINDER_H
#define WORKER_LOAD_FINDER_H

#include "platform/array.h"
#include "worker/load/stream.h"

/* A key, unique tuple or endpoint, copied out of its row. The owner frees `bytes`. */
typedef struct wk_value {
    bool has_null; /* then it equals nothing */
    uint64_t hash;
    uint64_t id;     /* if it is a row id */
    pf_buffer bytes; /* canonical */
} wk_value;

typedef struct wk_finder {
    wk_side *side;
    st_table_reader *reader; /* of a base; else NULL */
    PF_ARRAY(struct wk_finder_run {
        st_run_use use;
        uint32_t unique;
        wk_lookup *lookup;
    })
    runs;
    wk_places hits;
    wk_value candidate;
    PF_ARRAY(uint64_t) found; /* by the last wk_finder_find */
} wk_finder;

/* The arguments must outlive the finder. Call wk_finder_close also if these fail; it is safe on a zeroed one. */
sluice_status wk_finder_of_base(const wk_spool *spool, st_snapshot *base, const st_type_def *type,
                                wk_finder *ret_finder, sluice_error *err);
sluice_status wk_finder_of_load(const wk_spool *spool, const wk_catalogue *rows, const st_type_def *type,
                                wk_finder *ret_finder, sluice_error *err);
void wk_finder_close(wk_finder *finder);

/* In both, a plan without columns stands for the row id, which only a base has. */
sluice_status wk_finder_read(wk_finder *finder, const wk_run_plan *plan, uint64_t row, wk_value *value,
                             sluice_error *err);
/* Sets `found` to the live rows with this value. */
sluice_status wk_finder_find(wk_finder *finder, const wk_run_plan *plan, const wk_value *value, sluice_error *err);

#endif
