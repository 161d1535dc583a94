/*
 * The bytes that incremental compaction adds to a graph's directory, which a quota does not count.
 *
 * A merged fragment is a *duplicate* while history still holds the files that it replaced. The last of those is its
 * *witness*: a commit that has the witness also has the rows before it. The fragment's name identifies the witness, so
 * a listing shows all duplicates, in restored copies too, and nothing has to be updated when gc removes files:
 *
 *   <stem>.<7 hex digits: hash of the witness's name><3 hex digits: 4 KiB blocks of row ids>.arrow
 *
 * The table's other files with that stem, such as runs, belong to the duplicate. Once the witness is gone they all count,
 * except for the column of row ids, which loaded fragments do not have.
 */
#ifndef PLATFORM_VOLUME_DUPLICATES_H
#define PLATFORM_VOLUME_DUPLICATES_H

#include "platform/array.h"

/* Returns false if the name does not fit. */
bool pf_duplicate_name(const char *stem, const char *witness, uint64_t id_bytes, char *ret_name, size_t room);

typedef struct pf_listed_file {
    uint64_t stem, witness; /* hashes that include the table; witness 0: it is no merged fragment */
    uint64_t bytes, id_bytes;
} pf_listed_file;

typedef struct pf_duplicates { /* zeroed at first */
    PF_ARRAY(pf_listed_file) files;
    PF_ARRAY(uint64_t) fragments; /* hashed as witnesses */
} pf_duplicates;

/* Notes a file of a table. Returns false if memory is short; then some duplicates may go unnoticed. */
bool pf_duplicates_add(pf_duplicates *found, uint64_t table, bool is_fragment, const char *name, uint64_t bytes);
/* Returns the bytes that do not count, and frees the lists. */
uint64_t pf_duplicates_finish(pf_duplicates *found);

#endif
