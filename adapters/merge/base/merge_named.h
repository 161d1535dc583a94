/*
 * The patterns that the caller names in co_merge_options.pairs, each as LABEL, LABEL.PROPERTY,... or LABEL.* for all
 * properties. They identify rows that record no MERGE. An empty label before the dot stands for all nodes, and a name may be
 * in backticks, within which a backtick is doubled.
 */
#ifndef ADAPTERS_MERGE_BASE_MERGE_NAMED_H
#define ADAPTERS_MERGE_BASE_MERGE_NAMED_H

#include "adapters/merge/base/merge_element.h"

typedef struct mrg_named {
    char names[1 + ST_KEY_MEMBERS_MAX][256]; /* the label or relationship type, then the properties */
    uint32_t count;
    bool all_properties; /* rows must agree in their other properties too */
} mrg_named;

/* USAGE if it is malformed, or fits no type of the schema. */
sluice_status mrg_named_parse(const st_schema *schema, const char *text, mrg_named *ret_named, sluice_error *err);
/* Appends its text, as one word of a shell. */
sluice_status mrg_named_format(const mrg_named *named, pf_buffer *out, sluice_error *err);
bool mrg_named_fits(const mrg_named *named, const st_type_def *type); /* can a row of it match? */
/* An odd hash of the element's values for the pattern; 0 if it lacks the label or a property. */
sluice_status mrg_named_hash(const mrg_named *named, mrg_room *room, const mrg_element *element, uint64_t *ret_hash,
                             sluice_error *err);

#endif
