/*
 * Vectors that were stored before their property had a column, and are therefore spilled (store/schema/extra.h).
 *
 * The creation of a vector index *moves* them into the column: a statement by pending writes (query/graph/graph_move.c), and a change of
 * the schema by rewriting the table (adapters/schema/schema_vectors.c). Both decide by the survey here, and so do the warnings.
 *
 * Invariant: a vector moves only if statements then read the same value. So a list with an integer never does, and a list goes
 * into a column of float32 only if each item is the shortest text of a float32.
 */
#ifndef STORE_LABELS_SPILLED_VECTORS_H
#define STORE_LABELS_SPILLED_VECTORS_H

#include "store/format/tree.h"
#include "store/read/snapshot.h"
#include "store/read/watch.h"
#include "store/schema/rules.h"

#define ST_EXACT_VECTORS           ST_LIST_OF(ST_FLOAT64) /* the column that rounds no vector */
#define ST_UNINDEXED_WARNING_BYTES 640

static inline bool st_is_float32_vectors(st_type type)
{
    return st_vector_length(type) > 0 || type == ST_LIST_OF(ST_FLOAT32);
}

/* The type of the column into which a statement would write a vector of this length (0: any): the property's own, or one that it
 * would add. ST_KINDS if there is none. */
st_type st_column_for_vectors(const st_schema *schema, const st_type_def *type, const char *name, uint32_t dimensions);
/* Does a column of this type, which st_column_for_vectors has returned, hold the member exactly? */
bool st_vector_fits_exactly(const st_node *member, st_type column);
/* Has the type a list<float64> of this name? Its scans and index files then show a spilled list with integers too, which therefore
 * needs no warning. */
bool st_has_exact_vectors(const st_type_def *type, const char *name);
/* Is it finite and no float32, neither as a number nor by its shortest text? */
bool st_number_needs_float64(double number);
bool st_vector_needs_float64(const st_node *list); /* has it such an item? */

typedef struct st_spilled_vectors {
    uint64_t fitting, others; /* rows whose vector the column holds exactly, and only after a conversion */
    uint64_t items, text;     /* of the fitting ones: their numbers, and the bytes that those take now */
    bool is_partial;          /* the survey stopped at its limit */
} st_spilled_vectors;

/* Of the rows of a table that the vector index covers, for a column of this type. The index may be one of another schema.
 * It stops after more than `items_max` numbers. For a list<float64>, only the vectors that fit count towards that. */
sluice_status st_survey_vectors(st_snapshot *rows, uint64_t table, const st_rule *index, st_type column,
                                uint64_t items_max, st_watch watch, st_spilled_vectors *ret_survey, sluice_error *err);
/* Estimates the bytes that moving the fitting vectors writes, temporary files included. */
sluice_status st_estimate_move(st_snapshot *rows, uint64_t table, const st_spilled_vectors *survey, bool rewrites_table,
                               uint64_t *ret_bytes, sluice_error *err);
/* The bytes that the quota and the disk still allow. */
uint64_t st_room_for_move(const st_snapshot *rows);

/* The warning that vectors of the index are outside its column, with a statement that moves them. */
void st_describe_unindexed(const st_rule *index, bool lacks_room, char text[ST_UNINDEXED_WARNING_BYTES]);
/* Writes that warning if the snapshot has such vectors, and otherwise an empty text. */
sluice_status st_check_vectors_indexed(st_snapshot *rows, const st_rule *index, st_watch watch,
                                       char text[ST_UNINDEXED_WARNING_BYTES], sluice_error *err);

#endif
