/*
 * Which properties a commit may have *assigned*, rather than incremented. The merge rule `sum` asks this.
 *
 * The change set names the columns that a commit has updated. If statements have changed a property only by adding to it,
 * the commit's *mark* says so, in its trailer (store/state/trailer.h). The other updated columns count as assigned.
 * No change set names the *first values*, which are those of new rows. So the mark has a Bloom filter of the assigned ones.
 *
 * gc removes both with their segment. So a lineage keeps a *summary* of each commit, in place of the number of its change
 * set: a Bloom filter of all that it has assigned, or for a merge the hash of its own mark (adapters/merge/sums/merge_counters.h).
 *
 * An assigned value is *derived* if the statement may have computed it from the former one, as in `SET x.p = x.p * 2`. Such
 * changes cannot be added, but two equal ones are not one change either. The mark and the summary name those properties too.
 *
 * Invariant: whatever is missing, damaged or unknown counts as an assignment.
 */
#ifndef STORE_STATE_ASSIGNMENTS_H
#define STORE_STATE_ASSIGNMENTS_H

#include "store/state/manifest.h"

#define ST_MERGE_MARK "increments" /* begins the line */
#define ST_UNDO_MARK  "undo "      /* likewise (adapters/merge/base/undo_marks.c) */

typedef struct st_assignments {
    uint32_t filter;
    const char *mark; /* its keys, in the record's bytes */
    size_t mark_length;
    bool is_summary; /* of a commit that has inserted or updated rows */
} st_assignments;

typedef struct st_marked_key {
    uint64_t key;
    bool is_derived; /* otherwise it was only incremented */
} st_marked_key;

/* A column gets another id with another type, so one that the reader does not know may be any. */
typedef struct st_known_columns {
    bool (*has)(const void *context, uint64_t table, uint64_t column); /* NULL: all */
    const void *context;
} st_known_columns;

/* `property` is the id of a column, or else the XXH3-64 of the name. First values have the latter, and the table 0. */
uint64_t st_property_key(uint64_t table, uint64_t property);
uint32_t st_filter_of(uint64_t key);
/* Adds the mark to the trailer, after any replay data. */
sluice_status st_mark_increments(st_delta *delta, uint32_t first_values, const st_marked_key *keys, size_t count,
                                 sluice_error *err);

/* Likewise, for a commit with too many keys to list. Any property counts as derived. */
sluice_status st_mark_all_derived(st_delta *delta, sluice_error *err);

/* Of a commit that is no merge; `index` is its position in the record, which may be collected. */
sluice_status st_assignments_read(st_graph *graph, const st_record *record, const st_commit *commit, uint32_t index,
                                  st_known_columns known, st_assignments *ret_found, sluice_error *err);
bool st_assigns_nothing(const st_assignments *found);
/* Only for the key of a column. A property without one changes with `_extra`. */
bool st_may_assign(const st_assignments *found, uint64_t key);
/* Always false in a lineage, whose filter omits those columns. */
bool st_only_increments(const st_assignments *found, uint64_t key);
/* May statements have incremented or derived the property? Never true for a summary that 0.6.0 made of a derived one. */
bool st_may_use_former_value(const st_assignments *found, uint64_t key);
bool st_may_assign_first(const st_assignments *found, const char *property);

/* Is this line, with its LF, the mark of the merge? */
sluice_status st_merge_has_mark(st_graph *graph, const st_record *record, const st_commit *merge, const char *line,
                                bool *ret_has, sluice_error *err);

/* The line, with its LF, that marks a statement, a merge or an undo; otherwise *ret_length is 0. The bytes are the record's. */
sluice_status st_commit_find_mark(st_graph *graph, const st_record *record, const st_commit *commit,
                                  const char **ret_line, size_t *ret_length, sluice_error *err);

/* What a lineage keeps of the commit. 0: nothing. */
sluice_status st_commit_summarize(st_graph *graph, const st_record *record, const st_commit *commit, uint32_t index,
                                  uint32_t *ret_summary, sluice_error *err);

#endif
