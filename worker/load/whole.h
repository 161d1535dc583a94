/*
 * Builds the rows of a chunk as they would be after an upsert, each at its staged position. A load that skips bad rows
 * checks its constraints against them (adapters/load/load_upsert_skip.c). They are never added to the graph.
 *
 * A new row stays as it was staged, and an existing one takes the values that its record omits from the base. The
 * staged fragment itself is used if the type has no unique tuples, or if the base has none of the chunk's rows.
 *
 * Two files accompany the rows:
 *
 *   <stem>-bases   for each row, its location in the base and the unique tuples that it changes
 *   <stem>-weak    the invalid rows: new ones that lack a required value
 */
#ifndef WORKER_LOAD_WHOLE_H
#define WORKER_LOAD_WHOLE_H

#include "worker/load/events.h"
#include "worker/load/match.h"
#include <assert.h>

typedef struct wk_whole {
    const wk_spool *spool;
    const st_schema *schema;
    const st_type_def *type;
    st_snapshot *base;
    uint32_t plan;           /* whose base it is */
    const wk_staged *staged; /* of this chunk */
    const char *absent;      /* the file of what its records did not give */
    const char *stem;        /* of the names of the files that it leaves in the attempt's folder */
    const char *weak;        /* the name of the list */
    const char *prefix;      /* of the names of fragment and runs, which have WK_SINK_NAMES numbers from `number` */
    uint64_t number;
    uint32_t item;     /* of the catalogue, in the list */
    uint64_t slice;    /* rows that are in memory at a time */
    bool has_few_rows; /* see wk_match */
} wk_whole;

sluice_status wk_whole_make(const wk_whole *request, wk_staged *ret_whole, sluice_error *err);

/* The event.probe of a row in the list of the weak: it is new, and has no value of the property event.other_item. */
#define WK_WEAK_LACKS UINT32_MAX
void wk_weak_fault(const st_type_def *type, const wk_event *event, wk_fault *ret_fault);

/* ---- where the base has the rows ---- */

typedef struct wk_base {
    uint64_t place;   /* as wk_row_code has it, or WK_MATCH_NONE */
    uint64_t changes; /* bits of the unique tuples, in the order of the type, that the row changes */
} wk_base;
static_assert(ST_SCHEMA_UNIQUES_MAX <= 64, "one word has a bit for each unique tuple");

/* *ret_file NULL: the base has none of the rows. */
sluice_status wk_bases_open(const wk_spool *spool, const char *stem, pf_file **ret_file, sluice_error *err);
/* Of `count` rows from `position` on. */
sluice_status wk_bases_read(pf_file *file, uint64_t position, uint64_t count, wk_base *ret_bases, sluice_error *err);

#endif
