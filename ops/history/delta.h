/*
 * A *delta* is one row in two snapshots, compared property by property.
 *
 * It sees a row as a node or relationship, whatever columns store it: the members of `_extra` are properties, and a null is
 * the same as no value. Nodes that may differ in their labels also have `_labels`. A renamed property is compared with its
 * former self.
 *
 * A delta borrows its snapshots, and belongs to their thread.
 */
#ifndef OPS_HISTORY_DELTA_H
#define OPS_HISTORY_DELTA_H

#include "store/format/tree.h"
#include "store/labels/element_text.h"

enum { OP_BEFORE, OP_AFTER, OP_SIDES };

typedef struct op_delta_value {     /* a property that has a value on at least one side */
    const char *name, *former_name; /* equal unless it was renamed */
    const st_node *sides[OP_SIDES]; /* NULL: no value */
    bool differs;
} op_delta_value;

typedef struct op_delta {      /* zeroed at first */
    const st_snapshot *newest; /* optional: if a type has `_labels` there, it has them in all deltas */
    st_snapshot *snapshots[OP_SIDES];

    /* Of the row that was read last, until its snapshots are read otherwise. */
    const st_type_def *type; /* in the newer snapshot that has the row */
    char type_name[ST_ALIAS_BYTES];
    st_row_change change; /* without `properties` */
    PF_ARRAY(op_delta_value) values;
    bool differs, renames; /* any of the values */

    /* Private */
    st_element rows[OP_SIDES];
    st_source *elements[OP_SIDES][2]; /* all nodes, and all relationships */
    st_tree *trees[OP_SIDES];
    pf_buffer texts[OP_SIDES];
    uint64_t row_bytes[OP_SIDES];
    st_row_key key;
} op_delta;

/* Frees what it has read, and turns to other snapshots. Call it with NULLs in the end. */
void op_delta_reset(op_delta *delta, st_snapshot *before, st_snapshot *after);
/* At least one of the places is a row's. */
sluice_status op_delta_read(op_delta *delta, st_diff_pair places, sluice_error *err);
/* Appends the values that differ as a JSON object, under their newer names. It appends nothing for a side without the row. */
sluice_status op_delta_append_side(const op_delta *delta, unsigned side, pf_buffer *text, sluice_error *err);

static inline st_row_place op_row_place(uint64_t place)
{
    return (st_row_place){(uint32_t)(place >> 32), (uint32_t)place};
}

#endif
