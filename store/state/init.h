/*
 * Creating a graph.
 */
#ifndef STORE_STATE_INIT_H
#define STORE_STATE_INIT_H

#include "store/graph/graph.h"

/* Makes a graph at `path` with branch main at generation 1 (kind "init", an empty state under this schema; ids are
 * assigned into `schema`). Preflight first. Resumable: a second init of a half-made container finishes it; a finished
 * graph is ALREADY_EXISTS. Its one commit point is the exclusive creation of FORMAT. */
sluice_status st_graph_init(const char *path, st_schema *schema, st_write_mode mode, pf_id *ret_graph_id,
                            sluice_error *err);
/* The same for one of many graphs whose owner keeps a reserve for all: it has no reserve of its own, and only its first
 * intent and claim slots are allocated. Writing a later one can fail with NO_SPACE, as any slot can on a copy-on-write
 * filesystem. */
sluice_status st_graph_init_compact(const char *path, st_schema *schema, pf_id id, sluice_error *err);
/* st_graph_init on an open, empty volume (tests on the sim volume). */
sluice_status st_graph_init_on(pf_volume *volume, st_schema *schema, st_write_mode mode, pf_id *ret_graph_id,
                               sluice_error *err);
/* The same for a clone (store/graph/remote.h). The schema keeps its ids, and generation 1 has the id and time of `root`. */
struct st_commit;
sluice_status st_graph_init_clone(pf_volume *volume, st_schema *schema, const struct st_commit *root, bool is_writable,
                                  sluice_error *err);
/* The folder for a graph that is copied to `path`: opened, or made; preflight as for init, and nothing else. */
sluice_status st_folder_prepare(const char *path, pf_volume **ret_volume, sluice_error *err);
/* On a volume of st_bucket_open_on, which stays the caller's. The commit point is the creation of ROOT. */
sluice_status st_graph_init_in_bucket(pf_volume *volume, st_schema *schema, pf_id id, sluice_error *err);

#endif
