/* Retyping an empty column of a stored table. */
#ifndef STORE_STATE_RETYPE_H
#define STORE_STATE_RETYPE_H

#include "store/state/state.h"

/* st_schema_retype_property on a private copy of the view's schema. If the table has files, the property's tuples get new
 * ids, because their runs may list the values that deleted rows had in the former column. */
sluice_status st_view_retype_property(const st_view *view, st_schema *schema, uint64_t table, uint32_t index,
                                      st_type type, sluice_error *err);

#endif
