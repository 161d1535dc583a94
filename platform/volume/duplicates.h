/*
 * The bytes that unasked maintenance adds to a graph's directory, which a quota does not count.
 *
 * A merged fragment is a *duplicate* while history still holds the files that it replaced. Its name has a *mark*, so a
 * listing shows all duplicates, in restored copies too, and nothing has to be updated when gc removes files:
 *
 *   <stem>.<4 digits: witness><4 digits: origin><2 digits: 8 KiB blocks of row ids>.arrow      (in base 32)
 *
 * The *witness* is the last replaced file: a commit that has it also has the rows before it. While it exists, the
 * fragment does not count, nor do the table's other files with that stem, such as runs.
 *
 * A checkpoint or branch may hold only the first of the replaced files. The *origin* detects that. It is the origin of the
 * first replaced file, and an unmarked file is its own origin. While an older file of the same origin exists, the fragment
 * counts only as far as it exceeds the fragments from that one on.
 *
 * The column of row ids never counts, because loaded fragments do not have it. Files are identified by hashes of their
 * names, and a collision errs in the tenant's favor.
 */
#ifndef PLATFORM_VOLUME_DUPLICATES_H
#define PLATFORM_VOLUME_DUPLICATES_H

#include "platform/array.h"

#define PF_MARK_BYTES 12u /* with its leading dot and a terminator */

/* The mark of a fragment that replaces the files from `first` to `last`. */
void pf_duplicate_mark(const char *first, const char *last, uint64_t id_bytes, char ret_mark[PF_MARK_BYTES]);
bool pf_has_duplicate_mark(const char *name);

typedef PF_ARRAY(struct pf_listed_file) pf_duplicates; /* zeroed at first */

/* Notes a file of a table. Returns false if memory is short; then some duplicates may go unnoticed. */
bool pf_duplicates_add(pf_duplicates *found, uint64_t table, bool is_fragment, const char *name, uint64_t bytes);
/* Returns the bytes that do not count, and frees the list. */
uint64_t pf_duplicates_finish(pf_duplicates *found);

#endif
