/*
 * The tables that the commits of a merge have replaced, by a sync or an overwrite (docs/internals/format.md "The mark of a merge").
 *
 * A merge lists them in a line of its trailer, because a clone never sees those commits. The list is *unseen* if it stands for
 * commits that no other merge can share, as in a clone or after a push. Only then may a later merge use it instead of them.
 *
 * Invariant: a merge without the line may have brought any replacement.
 */
#ifndef STORE_STATE_REPLACEMENTS_H
#define STORE_STATE_REPLACEMENTS_H

#include "store/state/manifest.h"

#define ST_ANY_TABLE UINT64_C(0)

typedef enum st_replacement {
    ST_NOT_REPLACED = 0,
    ST_MAYBE_REPLACED = '?',
    ST_OVERWRITTEN = 'o',
    ST_SYNCED = 's'
} st_replacement;

typedef struct st_replacements { /* it borrows its text */
    const char *text;            /* the entries and an LF; NULL: unknown */
    size_t length;
    bool is_unseen;
} st_replacements;

/* The text is the record's. */
sluice_status st_replacements_read(st_graph *graph, const st_record *record, const st_commit *merge,
                                   st_replacements *ret_list, sluice_error *err);
bool st_replacements_are_valid(st_replacements list);
/* The entry at this position, or ST_NOT_REPLACED after the last one. */
st_replacement st_replacements_get(st_replacements list, size_t position, uint64_t *ret_table);
/* The table's first certain entry, other than an ignored sync; or else ST_MAYBE_REPLACED if an entry allows that. */
st_replacement st_replacements_find(st_replacements list, uint64_t table, bool ignores_syncs);

/* Adds an entry to `text`, which starts as an LF. */
sluice_status st_replacements_add(pf_buffer *text, uint64_t table, st_replacement how, sluice_error *err);
/* Appends the list's line. In a trailer, it follows the mark of increments, and precedes a patch of notes. */
sluice_status st_replacements_format(st_replacements list, pf_buffer *line, sluice_error *err);
/* Has the delta such a line with an entry? */
bool st_delta_lists_replacements(const st_delta *delta);

#endif
