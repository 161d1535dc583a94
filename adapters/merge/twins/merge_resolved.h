/*
 * The identities of edges, kept by place. Every step of matching reads the same edges again, and each endpoint would cost a
 * lookup among all twins.
 *
 * An edge's identity is final once the nodes have their classes, and may be kept only from then on. Edges that exceed the
 * share of memory are not kept.
 */
#ifndef ADAPTERS_MERGE_TWINS_MERGE_RESOLVED_H
#define ADAPTERS_MERGE_TWINS_MERGE_RESOLVED_H

#include "platform/array.h"
#include "platform/number_map.h"

typedef struct mrg_resolved_edge { /* as in mrg_identity */
    uint64_t id, ends[2];
    size_t leaders[2];
} mrg_resolved_edge;

typedef struct mrg_resolved_table { /* the edges of one type on one side */
    pf_number_map numbers;          /* of pages, by their places */
    PF_ARRAY(struct mrg_resolved_page *) pages;
} mrg_resolved_table;

const mrg_resolved_edge *mrg_resolved_find(const mrg_resolved_table *table,
                                           uint64_t place); /* NULL if it is not kept */
/* `bytes` counts the memory of all tables. */
sluice_status mrg_resolved_keep(mrg_resolved_table *table, uint64_t place, const mrg_resolved_edge *edge,
                                uint64_t *bytes, sluice_error *err);
void mrg_resolved_free(mrg_resolved_table *table);

#endif
