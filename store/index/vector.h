/*
 * Vector indexes: two approximations of each vector, from which a search bounds its distance without reading it.
 *
 * A row's residual r is its vector (for cosine: at unit length) minus the part's mean, padded with zeros to P, a multiple
 * of 64, and rotated by fixed Hadamard transforms. Its sign bits give a coarse estimate with a known standard error
 * (RaBitQ), and 8-bit codes a close one. A part begins at a multiple of 64 rows, and is
 *
 *   mean      P floats
 *   blocks    per 64 rows: 8 * P bytes of signs (vector_kernels.h), then 64 floats each of |r|^2, |r|^2 / sum |r_i|, and
 *             the standard error of that estimate for a query of unit length
 *   present   per 64 rows a u64: the rows whose vector can be a hit
 *   codes     per row: floats |r|^2 and step, then P bytes, where r_i is about (byte - 127.5) * step
 *
 * Lists of numbers are rounded to floats. A file encodes those of one length: the definition's, or else that of the first
 * list. Where the column is null, the list is the property's member of `_extra`. A part of lists continues with
 *
 *   others    per 64 rows a u64: the rows with a value that is neither encoded nor empty, which are always candidates
 *   length    u32; 0 in a first part that ends at the first list's block, and has only these two sections
 *
 * A residual too large or too small for float arithmetic has an infinite error and step 0: it is always a candidate.
 * Null, a vector with NaN or infinity, and for cosine the zero vector, are never hits.
 */
#ifndef STORE_INDEX_VECTOR_H
#define STORE_INDEX_VECTOR_H

#include "store/format/tree.h"
#include "store/index/index.h"

/* A query vector with a metric. Distances are smaller for nearer rows: 2 - 2 * cosine, the square of l2, or -dot. */
typedef struct st_vector_query st_vector_query;

/* Rounds the first `room` items of a list of numbers as a load into a vector would, and counts all. A null becomes NaN. */
sluice_status st_vector_round(st_type type, st_datum list, size_t room, float *ret_floats, size_t *ret_count,
                              sluice_error *err);

/* The same for a member of `_extra`. The count is 0 if it is absent, and ST_NO_VECTOR unless it is a list of numbers. */
#define ST_NO_VECTOR SIZE_MAX
sluice_status st_vector_round_member(const st_column *extras, uint64_t row, const char *name, size_t room,
                                     float *ret_floats, size_t *ret_count, sluice_error *err);
float st_vector_item(const st_node *item); /* NaN unless it is a number that a float can hold */
/* The property `_extra` if the definition's files cover it, or -1. */
int st_vector_extras(const st_type_def *type, const st_index_def *def);

/* `vector` holds floats, and is copied. USAGE unless it could be a hit itself. */
sluice_status st_vector_query_open(const char *option, st_datum vector, st_vector_query **ret_query, sluice_error *err);
void st_vector_query_close(st_vector_query *query); /* NULL allowed */
/* The exact distance of a row; NaN if it is never a hit. CORRUPT if its length is wrong. */
sluice_status st_vector_distance(const st_vector_query *query, const st_column *column, uint64_t row,
                                 double *ret_distance, sluice_error *err);
/* The same for as many floats as the query has. */
double st_vector_distance_to(const st_vector_query *query, const void *vector);
/* What users see, and larger for nearer rows: the cosine, the negated distance, or the dot product. */
double st_vector_score(const st_vector_query *query, double distance);

typedef struct st_vector_sink {
    double limit; /* rows that are farther are not wanted; `offer` may lower it */
    /* The row's distance is in [low, high], all but certainly. */
    sluice_status (*offer)(struct st_vector_sink *sink, uint64_t position, double low, double high, sluice_error *err);
} st_vector_sink;
/* Offers the rows of a part that may be within the limit. `allowed`: a bit per position of the fragment;
 * NULL: all. */
sluice_status st_vector_probe(st_vector_query *query, const st_index_part *part, bool of_lists, const uint64_t *allowed,
                              st_vector_sink *sink, sluice_error *err);

#endif
