/*
 * State pages: table entries as canonical JSON ("sluice-state/1", with spans of edits "/2", with ranges "/3"), attached to
 * records. A page is at most ST_STATE_PAGE_MAX bytes, unless one entry alone is more. Under a large schema
 * (store/schema/large.h) its attachment is a Zstandard frame. Its digest is always that of the text.
 */
#ifndef STORE_STATE_PAGE_H
#define STORE_STATE_PAGE_H

#include "store/state/manifest.h"

#define ST_STATE_PAGE_MIN 2048u
#define ST_STATE_PAGE_MAX 16384u
#define ST_SPANS_FROM     8u   /* edits of an entry from which it is written with spans */
#define ST_SPAN_MAX       256u /* edits in one span: bounds what a hostile page makes of its bytes */

/* How many bytes the pages of a generation with these entries should have at most. */
size_t st_state_page_size(const st_table_entry *entries, uint32_t count);
/* Encodes entries [0, *ret_taken) of `count`: as many as fit into `most` bytes, at least one. */
sluice_status st_state_page_encode(const st_table_entry *entries, uint32_t count, size_t most, pf_buffer *buffer,
                                   uint32_t *ret_taken, sluice_error *err);
/* Appends the entries of a page to *entries (realloc'd). Ids must ascend, also across pages. */
sluice_status st_state_page_decode(const void *bytes, size_t length, st_table_entry **entries, uint32_t *count,
                                   sluice_error *err);
/* Attaches the text of a page, compressed if `context` is not NULL. *context starts as NULL; free it with ZSTD_freeCCtx. */
struct ZSTD_CCtx_s;
sluice_status st_state_page_attach(pf_buffer *text, struct ZSTD_CCtx_s **context, st_attachments *list,
                                   pf_buffer *bytes, uint32_t *ret_number, sluice_error *err);
/* st_state_page_decode for an attachment, which is checked against `expected` unless that is NULL. */
sluice_status st_state_page_read(const void *bytes, size_t length, const st_state_page *expected,
                                 st_table_entry **entries, uint32_t *count, sluice_error *err);
void st_table_entry_free(st_table_entry *entry); /* its insides */
/* A copy that shares its insides; who changes these of either makes them its own first. */
sluice_status st_table_entry_share(st_table_entry *from, st_table_entry *ret_to, sluice_error *err);
sluice_status st_table_entry_own(st_table_entry *entry, sluice_error *err);
/* References to pages of folded lists: in entries, and in list pages above level 0. */
extern const st_field st_list_ref_fields[];
bool st_list_refs_equal(const st_list_ref *a, const st_list_ref *b, uint32_t count);

#define ST_LIST_LEVEL_MAX 12u /* far above what any list reaches: bounds the depth of walks over hostile bytes */
/* For salvage: the state after a generation, without the tables of unreadable pages. The caller frees it. */
sluice_status st_view_load_partial(st_graph *graph, st_log *log, uint64_t generation, st_view **ret_view,
                                   sluice_error *err);

#endif
