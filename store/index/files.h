/*
 * The upkeep of index files: where they are, and building, listing and checking them.
 *
 * A file is derived/<table>/<digest of the definition>/<name of the fragment or its lender>. It is written under a temporary name, on
 * which its writer holds a lock, then synced and renamed; on an object store it is one PUT. So a crash leaves a complete
 * file, or at most a temporary one. Directories are not synced: a name that is lost is a missing file.
 *
 * In builds with failpoints, SLUICE_TEST_INDEX_PART=BYTES replaces ST_INDEX_PART_MEMORY and gives every fragment that is
 * a file an index file.
 */
#ifndef STORE_INDEX_FILES_H
#define STORE_INDEX_FILES_H

#include "platform/array.h"
#include "store/index/index.h"
#include "store/state/state.h"

#define ST_INDEX_FOLDER "derived"
#define ST_INDEX_PATH   192u

/* Smaller fragments, and rows in the log, are read faster than a file could be opened. */
bool st_index_is_wanted(const st_fragment_info *fragment);
bool st_index_wants_file(const st_index *index, const st_fragment_info *fragment); /* the same, perhaps of its lender */
/* `fragment` NULL: the directory of the definition's files, with a final slash. */
void st_index_path(const st_index *index, const char *fragment, char ret_path[ST_INDEX_PATH]);
bool st_index_is_path(const char *path); /* of a file, or of a temporary one */

/* Each file that a state should have. The arguments are valid during the call, and the index's members with the view. */
typedef sluice_status st_index_fn(void *context, const st_index *index, const st_fragment_info *fragment,
                                  const char *path, sluice_error *err);
sluice_status st_index_each_wanted(st_graph *graph, const st_view *view, st_index_fn *each, void *context,
                                   sluice_error *err);
/* The same for one definition. A file that several fragments share comes once. */
sluice_status st_index_each_file(const st_index *index, const st_table_list *list, st_index_fn *each, void *context,
                                 sluice_error *err);

/* Builds and stores the file of a fragment, replacing one that exists. Concurrent builders write the same bytes. */
sluice_status st_index_store(const st_index *index, const st_fragment_info *fragment, sluice_error *err);

typedef enum st_index_depth {
    ST_INDEX_FOOTER,
    ST_INDEX_CHECKSUMS,
    ST_INDEX_CONTENT /* also builds the file again and compares */
} st_index_depth;
/* Checks the stored file, not the handle's copy. *ret_problem is static, and NULL if the file is intact or missing. */
sluice_status st_index_check(const st_index *index, const st_fragment_info *fragment, st_index_depth depth,
                             const char **ret_problem, sluice_error *err);

typedef struct st_index_entry {
    char path[ST_INDEX_PATH];
    uint64_t bytes;
} st_index_entry;
typedef PF_ARRAY(st_index_entry) st_index_listing; /* by path */
/* Replaces the listing by all files of the graph, temporary ones too, but not those of other programs. */
sluice_status st_index_list(st_graph *graph, st_index_listing *listing, sluice_error *err);
size_t st_index_seek(const st_index_listing *listing, const char *path); /* the first that is not less */
const st_index_entry *st_index_listed(const st_index_listing *listing, const char *path); /* NULL when absent */
/* Is this the temporary file of a builder that is still running? */
bool st_index_is_being_written(pf_volume *volume, const char *path);

#endif
