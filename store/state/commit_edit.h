/*
 * Reading the edits that table entries name by their places. The records of small generations stay at hand with the
 * graph's handle: whoever commits again and again meets the same unfolded edits each time.
 */
#ifndef STORE_STATE_COMMIT_EDIT_H
#define STORE_STATE_COMMIT_EDIT_H

#include "store/state/change.h"
#include "store/state/list.h"
#include "store/state/manifest.h"

typedef struct st_edit_record {   /* a generation, as read and decoded */
    uint64_t incarnation, number; /* number 0: none */
    st_record record;             /* of one that this handle built: only its attachments, and no state */
    st_generation generation;
    st_attachments attachments;
    struct st_decoded_changes *changes; /* per commit, as far as decoded; NULL: none is */
    struct st_edit_position *by_table;  /* its edits, sorted; NULL: not needed yet */
    uint32_t edit_count;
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
/* Advances `index` and `at` of the place to the generation's next edit of the table, which may be the one that they name. */
sluice_status st_edit_reader_seek(st_edit_reader *reader, st_edit_place *place, uint64_t table, bool *ret_found,
                                  sluice_error *err);
void st_edit_reader_close(st_edit_reader *reader);

/* Takes over a generation that was built for the end of a log, and copies its attachments. If it is small, it is kept
 * as if read once it is published. */
void st_record_built(st_graph *graph, st_generation *generation, const st_attachments *listed, const pf_buffer *bytes);
/* The generation that was built last is in its log now, with this state. */
void st_record_published(st_graph *graph, const st_view *view);
/* Lets go of older generations whose edits are all folded in this state: those of groups are large. */
void st_records_trim(st_graph *graph, const st_view *head);
/* How many generations the handle has published. */
uint64_t st_records_published(st_graph *graph);
/* How many of the last generations of this log, as last refreshed, it has published in a row. */
uint64_t st_records_streak(st_graph *graph, const st_log *log);
/* What is kept of the generation that stands under this number in the log; NULL: nothing. Good until the next one is
 * read. */
const st_generation *st_record_kept(st_graph *graph, st_log *log, uint64_t number);
/* A generation of the log with its whole record, from what is kept, or read and then kept; `own`, forgotten before,
 * holds one that is too large for that. *ret_read is good until the next one is read. */
sluice_status st_record_fetch(st_graph *graph, st_log *log, uint64_t number, st_edit_record *own,
                              const st_edit_record **ret_read, sluice_error *err);
void st_record_forget(st_edit_record *own); /* its insides; safe on a zeroed one */

#endif
