/*
 * The inside of the validator (rule_check.h).
 *
 *   rule_check.c       the two states, `_label`, and the order of the checks
 *   rule_unique.c      unique rules and keys
 *   rule_properties.c  what a declared type requires of properties
 *   rule_limits.c      cardinalities
 *
 * A table's rows are in two *parts*: the kept ones and the written ones. Only *suspect* rows can be part of a new violation:
 * the written ones, and all those that a new rule reaches or that a new schema gives other labels or values.
 */
#ifndef STORE_RULES_RULE_IMPL_H
#define STORE_RULES_RULE_IMPL_H

#include "store/read/schema_search.h"
#include "store/rules/rule_check.h"

#define ST_LABEL_BITS   2048u
#define ST_FEW_SUBJECTS 24u

typedef struct st_suspect { /* a type with suspect rows under every rule */
    const st_type_def *type;
    bool entirely;                     /* the kept ones too */
    uint8_t labels[ST_LABEL_BITS / 8]; /* a Bloom filter of the labels of those rows */
} st_suspect;

typedef struct st_subjects { /* of st_schema_search */
    uint32_t items[ST_FEW_SUBJECTS];
    uint32_t count; /* one more than fit: there are too many */
} st_subjects;

typedef struct st_validator {
    const st_validation *job;
    const st_schema *schema, *older; /* `older` is the same if it has not changed, and NULL without `before` */
    PF_ARRAY(st_suspect) suspects;
    st_subjects types, label_bits; /* of the suspects */
} st_validator;

typedef struct st_row_part {
    st_table_reader *reader;
    uint32_t first, end; /* fragments */
    const st_row_set *gone;
    bool is_written;
} st_row_part;

/* [0] is the kept part. Either may have no fragments, and then perhaps no reader. */
sluice_status st_parts_of(const st_validation *state, const st_type_def *type, st_row_part ret_parts[2],
                          sluice_error *err);
/* For a row that is live in the part's reader. */
sluice_status st_part_has(const st_row_part *part, uint64_t place, bool *ret_has, sluice_error *err);
/* All positions of its fragments; NULL if those are all of the reader. The caller frees the set, also on failure. */
sluice_status st_part_places(const st_row_part *part, st_row_set **ret_places, sluice_error *err);
/* Calls `each` for the type's written rows, or for all. */
typedef sluice_status st_suspect_fn(void *context, st_element row, bool is_written, sluice_error *err);
sluice_status st_each_suspect(const st_validator *validator, const st_type_def *type, bool entirely,
                              st_suspect_fn *each, void *context, sluice_error *err);
const st_suspect *st_suspect_of(const st_validator *validator, const st_type_def *type); /* NULL if it is none */
bool st_suspect_may_match(const st_suspect *suspect, const st_scope *scope);
/* These skip the rules, and the types, from `first` on that concern no suspect, if that saves time. The subject of `reach` is
 * a suspect's type. */
uint32_t st_next_rule(const st_validator *validator, uint32_t first);
uint32_t st_next_declared(const st_validator *validator, st_schema_test *reach, uint32_t first);
/* The row's version in `before`, by its id; without a reader if there is none. */
sluice_status st_row_before(const st_validator *validator, st_element row, st_element *ret_row, sluice_error *err);
sluice_status st_rely_on_table(const st_validator *validator, const st_type_def *type, sluice_error *err);
sluice_status st_report_violation(const st_validator *validator, const st_violation *violation, sluice_error *err);

/* The elements with the type's labels; those of the type alone if it has none. */
st_scope st_scope_of_type(const st_type_def *type);
/* For messages: "A:B", and a caption. */
#define ST_SHOWN_ROOM 300
const char *st_scope_text(const st_scope *scope, char room[ST_SHOWN_ROOM]);
sluice_status st_caption_text(st_element row, char room[ST_SHOWN_ROOM], sluice_error *err);

sluice_status st_check_unique(const st_validator *validator, sluice_error *err);
sluice_status st_check_properties(const st_validator *validator, sluice_error *err);
sluice_status st_check_limits(const st_validator *validator, sluice_error *err);
/* Do the requirements, or the limits, of `declared` concern rows that are written to `type`? For an open schema. */
bool st_properties_reach(const st_schema *schema, uint32_t type, uint32_t declared);
bool st_limits_reach(const st_schema *schema, uint32_t type, uint32_t declared);

/* A declared edge type *covers* the relationships with its label between nodes with its endpoints' labels (rule_limits.c). */

/* Can rows that are written to `type` change which ones those are, and can other types have any? */
bool st_cover_reaches(const st_schema *schema, const st_type_def *declared, const st_type_def *type);
/* For a relationship with the label, of `before` or `after`. The verdict then rests on its endpoints' labels. */
sluice_status st_is_covered(const st_validator *validator, const st_type_def *declared, st_element edge, bool is_before,
                            bool *ret_covered, sluice_error *err);
/* Replaces `edges` by the covered ones at this end of a node, if it has just gained that end's labels. */
sluice_status st_newly_covered(const st_validator *validator, const st_type_def *declared, st_element node,
                               unsigned end, st_elements *edges, sluice_error *err);
/* The type in the older schema, if its rules reached the same labels there; or NULL. */
const st_type_def *st_declared_before(const st_validator *validator, const st_type_def *declared);

#endif
