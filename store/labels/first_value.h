/*
 * The first stored value of a property, which shows a load what the values of its input should be. The search stops there.
 */
#ifndef STORE_LABELS_FIRST_VALUE_H
#define STORE_LABELS_FIRST_VALUE_H

#include "store/read/snapshot.h"
#include "store/schema/scope.h"

typedef struct st_first_value {
    bool found, in_column;
    st_type type; /* of a member: string, bool, float64 for any number, or ST_KINDS */
} st_first_value;

/* Among the type's rows in the scope. */
sluice_status st_find_first_value(st_snapshot *snapshot, const st_type_def *type, const st_scope *scope,
                                  const char *name, st_first_value *ret_first, sluice_error *err);
/* A column is *provisional* if it is an inferred string column without a value. It then takes the type of its first one. */
sluice_status st_column_is_provisional(st_snapshot *snapshot, uint64_t table, const char *name, bool also_vector,
                                       bool *ret_is, sluice_error *err);
/* Is the column of this property null in all rows? Unlike the functions above, it ignores spilled values. */
sluice_status st_column_is_empty(st_snapshot *snapshot, uint64_t table, uint32_t property, bool *ret_is,
                                 sluice_error *err);

#endif
