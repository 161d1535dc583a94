/*
 * Checks that a graph's schema has the types and keys on which a program relies.
 */
#ifndef STORE_SCHEMA_INCLUDES_H
#define STORE_SCHEMA_INCLUDES_H

#include "store/schema/schema.h"

/* USAGE unless `stored` has each type, key and unique constraint of `wanted`. It may have more, and other properties. */
sluice_status st_schema_check_includes(const st_schema *stored, const st_schema *wanted, sluice_error *err);

#endif
