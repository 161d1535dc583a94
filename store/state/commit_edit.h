/*
 * Reading the edits that table entries name by their places. The records of small generations stay at hand with the
 * graph's handle: whoever commits again and again meets the same unfolded edits each time.
 */
#ifndef STORE_STATE_COMMIT_EDIT_H
#define STORE_STATE_COMMIT_EDIT_H

#include "store/state/change.h"
#include "store/state/list.h"
#include "store/state/manifest.h"
#include "store/state/wire.h"

typedef struct st_commit_parts { /* what a commit names in its record, decoded */
    st_edit *edits;              /* as many as it has, zeroed those that are staged; NULL: none is decoded */
    st_changes changes;
    bool has_changes;
} st_commit_parts;

typedef struct st_edit_record {   /* a generation, as read and decoded */
    uint64_t incarnation, number; /* number 0: none */
    st_record record;             /* empty, when it was not read: what it holds is decoded then */
    st_generation generation;
    st_attachments attachments;
    st_commit_parts *parts;  /* per commit, as far as decoded; NULL: nothing is */
    st_shared_bytes *within; /* not NULL: generation and parts lie in these */
} st_edit_record;

/* The generation and attachments of a record, decoded once for all the commits of a group. They belong to the handle,
 * until this, st_commit_edit_read or st_generation_changes is called for another record. */
sluice_status st_manifest_cached(st_graph *graph, const st_record *record, const st_edit_record **ret_decoded,
                                 sluice_error *err);

typedef struct st_edit_reader {
    st_graph *graph;
    st_edit_record own;          /* one that is too large to be kept */
    const st_commit_edit *named; /* how its commit names the edit that was read last; until the next one */
} st_edit_reader;
/* The edit of `table` at this place, with its ids. The caller frees bound->edit. CORRUPT when it is not there. */
sluice_status st_edit_reader_read(st_edit_reader *reader, const st_edit_place *place, uint64_t table,
                                  st_bound_edit *ret_bound, sluice_error *err);
/* The same, where it is decoded already, without a copy: good until the next record is read, and not to be freed.
 * *ret_lent false: it is a copy, and is. */
sluice_status st_edit_reader_lend(st_edit_reader *reader, const st_edit_place *place, uint64_t table,
                                  st_bound_edit *ret_bound, bool *ret_lent, sluice_error *err);
void st_edit_reader_close(st_edit_reader *reader);

/* A generation that was built of these deltas for the end of a log: kept as if read, once it is published, when it is
 * small. */
void st_record_built(st_graph *graph, const st_generation *generation, st_delta *const *deltas, pf_buffer *scratch);
/* The one that was built last, whose record has this digest; NULL: it is not kept. */
st_edit_record *st_record_encoded(st_graph *graph, uint64_t incarnation, uint64_t number, const pf_sha256 *digest);
/* It stands in its log now (number 0: it does not). */
void st_record_published(st_graph *graph, uint64_t incarnation, uint64_t number);
/* A record of which all is decoded: generation and parts, written, or read in place. */
void st_record_wire(st_wire *wire, st_edit_record *record);
/* Keeps one that was read so, whose record has this digest; takes it over. False: without memory. */
bool st_record_keep(st_graph *graph, st_edit_record *read, const pf_sha256 *digest);
/* Lets go of older generations whose edits are all folded in this state: those of groups are large. */
void st_records_trim(st_graph *graph, const st_view *head);
/* How many generations the handle has kept as it published them, or from news. */
uint64_t st_records_witnessed(st_graph *graph);
/* What is kept of the generation that stands under this number in the log; NULL: nothing. Good until the next one is
 * read. */
const st_generation *st_record_kept(st_graph *graph, st_log *log, uint64_t number);
/* A generation of the log with its whole record, from what is kept, or read and then kept; `own`, forgotten before,
 * holds one that is too large for that. *ret_read is good until the next one is read. */
sluice_status st_record_fetch(st_graph *graph, st_log *log, uint64_t number, st_edit_record *own,
                              const st_edit_record **ret_read, sluice_error *err);
void st_record_forget(st_edit_record *own); /* its insides; safe on a zeroed one */

#endif
