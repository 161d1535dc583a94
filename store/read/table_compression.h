/*
 * The compression that a writer gives to its files (store/fragment/compression.h), by the snapshot that it writes on.
 */
#ifndef STORE_READ_TABLE_COMPRESSION_H
#define STORE_READ_TABLE_COMPRESSION_H

#include "store/fragment/compression.h"
#include "store/read/snapshot.h"

st_largest_file st_table_largest_file(const st_table_list *list);
/* Replaces ST_COMPRESSION_UNSET in *compression by the table's setting. Any other value is the user's choice, and stays.
 * A table that the snapshot lacks, or whose list is damaged, has no setting. */
sluice_status st_table_compression(st_snapshot *base, uint64_t table, st_compression *compression, sluice_error *err);

#endif
