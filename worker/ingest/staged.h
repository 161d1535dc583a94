/*
 * The result of a task that stages rows, and its encoding as a file: one chunk's fragment and runs, its skipped rows,
 * and its first fault.
 */
#ifndef WORKER_INGEST_STAGED_H
#define WORKER_INGEST_STAGED_H

#include "store/format/json.h"
#include "store/state/state.h"
#include "worker/ingest/fault.h"
#include "worker/sink/spool.h"

#define WK_UNKNOWN_BYTES  1024u
#define WK_DECIMALS_BYTES (2 * ST_SCHEMA_PROPERTIES_MAX + 1)
#define WK_GIVEN_BYTES    (ST_SCHEMA_PROPERTIES_MAX / 4 + 1)

typedef struct wk_staged {
    uint64_t table;
    uint32_t argument, chunk; /* which input, which chunk of it */
    uint32_t tries;           /* names that earlier tries of this task had taken: their files are litter */
    uint64_t first_record;    /* number of the first data record that begins in the chunk */
    uint64_t records;         /* data records that begin in it */
    uint64_t bytes;           /* of input */
    uint64_t bad_count;       /* records left out, ... */
    uint32_t *bad;            /* ... as ascending offsets from first_record */
    bool damaged;             /* the file itself is at fault here: cannot be skipped; */
    wk_fault damage;          /* and how */
    wk_fault least;           /* of all, the damage among them; not present: none */
    uint64_t first_line;      /* of the first data record */
    bool lines_listed;        /* some record does not begin on the line that its number says: the lines are in a file */
    st_edit_add add;          /* add.fragment.rows 0: nothing was written */
    char unknown[WK_UNKNOWN_BYTES];   /* the columns that --ignore-unknown skipped (wk_unknown_add) */
    char decimals[WK_DECIMALS_BYTES]; /* what the guards of floats have seen (chunk_decimals.h) */
    char given[WK_GIVEN_BYTES];       /* the properties that any record without a header has (wk_staged_gives) */
    bool has_odd_keys;                /* worker/load/key_forms.h */
    /* Of rows that a plan made from those of the chunk (worker/load/complete.h): */
    bool updates; /* they stand in the base and are written anew */
    char
        order[WK_SPOOL_NAME]; /* the file that says which record each is, counted from first_record; "": as they come */
} wk_staged;

void wk_staged_free(wk_staged *staged); /* its insides; safe on a zeroed one */
/* One line of JSON, the edit that adds the fragment in a second one, then the bad offsets as they lie in memory. */
sluice_status wk_staged_encode(const wk_staged *staged, pf_buffer *buffer, sluice_error *err);
sluice_status wk_staged_decode(const void *bytes, size_t length, wk_staged *ret_staged, sluice_error *err);

/* Adds those of `lines` that `list` lacks; each line ends with a line feed. A full list ends with the line "...". */
void wk_unknown_add(char list[WK_UNKNOWN_BYTES], const char *lines);

/* `given` has a character for each four properties: `@` plus their bits. */
void wk_staged_add_given(wk_staged *staged, uint32_t property);
bool wk_staged_gives(const wk_staged *staged, uint32_t property);

/* The record in which row `position` of the fragment began, where they stand as they came (else: wk_catalogue_origin).
 */
uint64_t wk_staged_record(const wk_staged *staged, uint64_t position);

/* Writes the file that `order` names: the record of each row, counted from first_record. */
sluice_status wk_order_put(const wk_spool *spool, const char *name, const uint32_t *records, uint64_t rows,
                           sluice_error *err);

#endif
