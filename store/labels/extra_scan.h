/*
 * Finding values that lie in `_extra` instead of their column (store/schema/extra.h).
 */
#ifndef STORE_LABELS_EXTRA_SCAN_H
#define STORE_LABELS_EXTRA_SCAN_H

#include "store/read/memos.h"
#include "store/schema/extra.h"

/* Has any row of the type a member with this name or, if `name` is NULL, with that of any of its columns? *ret_found is
 * `name`, or the column's name in `type`, or NULL. Reads nothing if the type has no `_extra`. With `rows_found`, it
 * reads on and counts them there. */
sluice_status st_extra_search(st_snapshot *rows, const st_type_def *type, const char *name, const char **ret_found,
                              uint64_t *rows_found, sluice_error *err);
/* For a schema without points (store/schema/points.h). CONSTRAINT_TYPE if a stored map would be read as one once it has them. */
sluice_status st_check_no_point_tags(st_snapshot *rows, sluice_error *err);
/* Has `rows` a map that would be a point under the `later` schema? */
sluice_status st_find_point_maps(st_snapshot *rows, const st_schema *later, bool *ret_found, sluice_error *err);
/* Adds the rows of st_select_extra to *set, which it creates if that is NULL and there are any. */
sluice_status st_extra_places(st_table_reader *reader, const char *name, st_watch watch, st_row_set **set,
                              sluice_error *err);
/* The first spilled property of a stored row in JSON, or NULL. The others follow by `next`. */
const st_node *st_first_spilled(const st_node *row);
struct st_row_change;
/* Does an update give the row other labels? */
bool st_change_relabels(const struct st_row_change *change);

#endif
