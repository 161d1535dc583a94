/*
 * Manifests of records: what store/log keeps as text, taken apart. A generation publishes commits; an opening record
 * repeats the state that its segment continues and adds the table of receipts. Both list attachments and place table
 * entries in state pages.
 */
#ifndef STORE_STATE_MANIFEST_H
#define STORE_STATE_MANIFEST_H

#include "store/state/codec.h"

#define ST_ATTACHMENT_ALIGN 64u
#define ST_NO_ATTACHMENT    UINT32_MAX

/* Does the generation publish a merge? */
bool st_generation_merges(const st_generation *generation);

typedef struct st_attachment {
    uint64_t offset, length; /* within the record's attachments */
    pf_xxh128 check;
} st_attachment;

typedef struct st_attachments {
    st_attachment *items;
    uint32_t count;
    size_t capacity;
    bool packed; /* of a row record: neither aligned nor checksummed */
} st_attachments;

/* Appends bytes as one more attachment; *ret_number is its number. */
sluice_status st_attach(st_attachments *list, pf_buffer *bytes, const void *content, size_t length,
                        uint32_t *ret_number, sluice_error *err);
/* Does the manifest contain this id? If not, no commit in it has it as its id or operation, and it need not be decoded. */
bool st_manifest_mentions(const st_record *record, const pf_id *id);
/* The bytes of one attachment, checked (CORRUPT). They are the record's. */
sluice_status st_attachment_get(const st_record *record, const st_attachments *list, uint32_t number,
                                const void **ret_bytes, size_t *ret_length, sluice_error *err);
void st_attachments_free(st_attachments *list);

/* ---- generations ---- */

/* Appends the members of a commit that no slot is in, as two lines: those before its time and parent, and those behind.
 */
sluice_status st_commit_render(const st_commit *commit, pf_buffer *lines, sluice_error *err);
typedef struct st_commit_text {
    const char *lines[2];
    size_t lengths[2]; /* with the line feed */
} st_commit_text;
/* `texts`: one for each commit; NULL: none is rendered. */
sluice_status st_manifest_encode(const st_generation *generation, const st_commit_text *texts,
                                 const st_attachments *attachments, pf_buffer *buffer, sluice_error *err);
/* With the attachments; st_generation_decode is this without them. */
sluice_status st_manifest_decode(const st_record *record, st_generation *ret_generation,
                                 st_attachments *ret_attachments, sluice_error *err);

/* ---- opening records ---- */

typedef struct st_fork { /* where a branch began; incarnation 0: main, from nothing */
    uint64_t incarnation, generation;
    uint32_t index;
} st_fork;

#define ST_FORKS_MAX 65536u /* branches on the way back to main: bounds walks over hostile records */

typedef struct st_unrecorded { /* the lasting ids of closed segments that the ledger may lack (store/state/ledger.h) */
    uint64_t first;            /* the generation of the oldest; 0: there is none */
    int64_t due_us;            /* when the receipt table may drop it for its age; 0: it may have left the table */
    int64_t forgotten_us;      /* an earlier release may have forgotten the commits up to this time; 0: none */
    int64_t ahead_us;          /* the latest time in any lasting generated id, even a recorded one; 0: there is none */
} st_unrecorded;

typedef struct st_opening {
    uint64_t incarnation, number; /* the generation that is continued; 0: none yet */
    uint32_t index;               /* of its last commit; of the fork commit, for a new branch */
    pf_sha256 schema_identity;
    pf_id head;
    int64_t head_time_us;
    uint64_t row_block, next_row;
    st_fork fork;
    st_state_page *pages; /* as generations address them */
    uint32_t *places;     /* the attachment of this record that repeats each */
    uint32_t page_count;
    st_skip *skips; /* of the continued generation */
    uint32_t skip_count;
    uint64_t merge;    /* as of a view of the continued generation */
    uint32_t receipts; /* the attachment that holds the table */
    st_unrecorded unrecorded;
} st_opening;

sluice_status st_opening_encode(const st_opening *opening, const st_attachments *attachments, pf_buffer *buffer,
                                sluice_error *err);
sluice_status st_opening_decode(const st_record *record, st_opening *ret_opening, st_attachments *ret_attachments,
                                sluice_error *err);
void st_opening_free(st_opening *opening);

/* ---- receipts: the table of an opening record ---- */

typedef struct st_receipt_table {
    st_receipt *items; /* in publication order */
    uint32_t count;
    size_t capacity;
    int64_t floor_us; /* commits up to this time may have been dropped; INT64_MIN: none was */
} st_receipt_table;

#define ST_RECEIPTS_MAX    10000u
#define ST_RECEIPTS_AGE_US (INT64_C(30) * 24 * 3600 * 1000000)

sluice_status st_receipts_add(st_receipt_table *table, const st_receipt *receipt, sluice_error *err);
/* Drops what is beyond the bounds, oldest first; `now_us` is the time of the newest commit. */
void st_receipts_trim(st_receipt_table *table, int64_t now_us);
sluice_status st_receipts_encode(const st_receipt_table *table, pf_buffer *buffer, sluice_error *err);
sluice_status st_receipts_decode(const void *bytes, size_t length, st_receipt_table *ret_table, sluice_error *err);
void st_receipts_free(st_receipt_table *table);
/* The active segment's opening record with its table (NULL: not wanted). */
sluice_status st_opening_read(st_log *log, st_opening *ret_opening, st_receipt_table *ret_table, sluice_error *err);
/* This generation has this digest: its receipts are at hand for the next opening record. Best effort. */
void st_receipts_note(st_graph *graph, const st_generation *generation, const pf_sha256 *digest);
/* Computes the receipt table of the opening record that would continue `head`. *ret_before is the active opening record, but
 * with the unrecorded ids of that next one. The caller frees both, also on failure. */
sluice_status st_receipts_advance(st_graph *graph, st_log *log, const st_view *head, st_opening *ret_before,
                                  st_receipt_table *ret_table, sluice_error *err);

#endif
