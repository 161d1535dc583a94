/*
 * The properties that the records of an upsert or a sync give. A record gives a property if it has a value or a null for it: in
 * its column, which is then not marked as absent (absent.h), or as a member of the staged `_extra`.
 *
 * A null member only says that the record gives the property. It is never stored.
 */
#ifndef WORKER_LOAD_GIVEN_H
#define WORKER_LOAD_GIVEN_H

#include "platform/array.h"
#include "platform/number_map.h"
#include "store/schema/row_properties.h"
#include "worker/ingest/staged.h"
#include "worker/sink/spool.h"

typedef struct wk_member_count { /* names with one hash count as one, which only makes a sync compare more */
    uint64_t name_hash, records;
} wk_member_count;

typedef struct wk_member_tally { /* of the members of many records; zeroed at first */
    PF_ARRAY(wk_member_count) counts;
    pf_number_map positions;
    bool has_null;
} wk_member_tally;

typedef struct wk_row_range {
    uint64_t first, end;
} wk_row_range;
#define WK_ALL_ROWS ((wk_row_range){0, UINT64_MAX})

/* Adds the members of these rows of a staged chunk, and the labels of their batches. */
sluice_status wk_tally_add_chunk(wk_member_tally *tally, const wk_spool *spool, const st_type_def *type,
                                 const wk_staged *chunk, wk_row_range range, sluice_error *err);
sluice_status wk_tally_add(wk_member_tally *tally, wk_member_count count, sluice_error *err);
uint64_t wk_tally_records(const wk_member_tally *tally, const st_named *property);
bool wk_tally_has_label(const wk_member_tally *tally, const char *label);
void wk_tally_free(wk_member_tally *tally);

typedef struct wk_given {         /* by one record, or by any of many; all is borrowed */
    const uint8_t *absent;        /* a bit for each column; NULL: all are given */
    const st_extra *members;      /* of one record, or NULL */
    const wk_member_tally *tally; /* of many, or NULL */
} wk_given;

bool wk_gives(const wk_given *given, const st_named *property);

#endif
