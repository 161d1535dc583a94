/*
 * A *large* schema is an open one with hundreds of types or listed rules. It changes often, and most of its
 * tables are small. So it is stored differently:
 *
 *   its file is a patch                                 store/schema/files.h
 *   state pages are compressed                          store/state/page.h
 *   small tables are compacted within the log           store/state/fold.c
 *   a table gets its directories with its first file    store/fragment/table_files.h
 *   a statement that changes it needs no intent         adapters/query/effect.c
 *
 * Only writers ask. Readers accept each of these forms under any schema.
 */
#ifndef STORE_SCHEMA_LARGE_H
#define STORE_SCHEMA_LARGE_H

#include "store/schema/schema.h"

/* In builds with failpoints, SLUICE_TEST_LARGE_SCHEMAS=1 makes every open schema large. */
bool st_schema_is_large(const st_schema *schema);

#endif
