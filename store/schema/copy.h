/*
 * Copy-on-write for large schemas (large.h), so that a change neither copies nor encodes the types that it leaves alone.
 *
 * A *borrowed* type is a shallow copy of a type of the schema's *lender*, of which the schema has a share.
 * Invariants: a lender never changes and has no lender. Borrowed types never change, and are in the lender's order.
 */
#ifndef STORE_SCHEMA_COPY_H
#define STORE_SCHEMA_COPY_H

#include "store/schema/schema.h"

/* Like st_schema_copy, for a schema that changes no more. Functions that take a table id (grow.h, placement.h) can change
 * the copy as it is, as can st_rules_add, st_rules_drop and st_rules_relax. Before any other change, own the types that it may affect. */
sluice_status st_schema_borrow(st_schema *schema, st_schema **ret_copy, sluice_error *err);
/* The type exists, and keeps its address. After a failure the schema can only be freed. */
sluice_status st_schema_own_type(st_schema *schema, uint64_t table, st_type_def **ret_type, sluice_error *err);
sluice_status st_schema_own_types(st_schema *schema, sluice_error *err);

/* A cheap test that two types are equal. False says nothing. */
static inline bool st_type_borrows(const st_type_def *type, const st_type_def *other)
{
    return type->borrowed && type->name == other->name;
}

#endif
