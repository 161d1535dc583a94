/*
 * Creating the files of a table. A table that a statement adds to a large schema (store/schema/large.h) has no directories
 * until it needs a file.
 *
 * Crash rule: directories that a writer finds may be those of another, which has not synced them. So a commit that may name
 * a table's first file makes them again (coord/stages/compact.c). fragments/ is made last, so it implies the others.
 */
#ifndef STORE_FRAGMENT_TABLE_FILES_H
#define STORE_FRAGMENT_TABLE_FILES_H

#include "platform/volume/volume.h"

/* May this terminated text name a file of a table? It has letters, digits, "-", "_" and ".", but not first a dot. */
bool st_is_object_name(const char *text, size_t length);
/* Found counts as made: its name may be another's, not yet durable, so the caller syncs the parent in any case. */
sluice_status st_directory_make(pf_volume *volume, const char *path, sluice_error *err);
/* Makes those that are missing, and all durable. */
sluice_status st_table_directories_make(pf_volume *volume, uint64_t table, sluice_error *err);
/* In the reverse order, without a sync. If one is not empty, the others are made again. */
sluice_status st_table_directories_remove(pf_volume *volume, uint64_t table, sluice_error *err);
/* pf_create, which also makes the missing directories of a path below tables/. */
sluice_status st_table_file_create(pf_volume *volume, const char *path, pf_file **ret_file, sluice_error *err);

#endif
