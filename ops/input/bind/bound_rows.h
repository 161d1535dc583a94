/*
 * Bound rows: the elements of a chunk, each with its table, its key and its typed values (bind.h).
 *
 * A task writes them to one file, in a *segment* for each input and table. The loader reads them as a format (bound_format.c).
 * Only the processes of one job read them, so numbers are in the machine's byte order.
 *
 *   record  flags; its line and row (steps); the input's record if it may be rejected; then
 *             of a rejected row: the error code and the message
 *             of any other: a field for each column that bind_is_carried, and for each bind_added, of which the flags may omit the
 *             hidden ones; then, if it claims unique values, the number plus 1 and the value of each rule, and 0
 *   field   a bind_tag, and what that says
 *   bytes   their length, and the bytes
 *   step    the difference from the same number in the last record of the extent (bind_last)
 *
 * Numbers are varints, and signed ones are zigzag-encoded. A load writes all these bytes once more than its input, so they are few.
 *
 * A value that has no column yet, or does not fit its column, is an *offer*. The leader grows the schema for the offers of all
 * chunks together, from the *wishes* of the segments. Staging then puts each offer into its column, or else into `_extra`.
 */
#ifndef OPS_INPUT_BIND_BOUND_ROWS_H
#define OPS_INPUT_BIND_BOUND_ROWS_H

#include "ops/input/bind/window.h"

enum {
    BIND_REJECTED = 1,
    BIND_HAS_SOURCE = 2,
    BIND_MERGES_EXTRA = 4,
    BIND_HAS_HIDDEN = 8,
    BIND_HAS_CLAIMS = 16
}; /* flags of a record */

typedef enum bind_tag {
    BIND_TAG_NULL,
    BIND_TAG_ABSENT,
    BIND_TAG_ID,      /* a step */
    BIND_TAG_INTEGER, /* a signed number, for an int64 column */
    BIND_TAG_FLOAT,   /* 8 bytes, for a float64 column */
    BIND_TAG_BARE,    /* bytes: the user's text, which the loader parses for its column */
    BIND_TAG_QUOTED,  /* the same, but never a word for null */
    BIND_TAG_PRINTED, /* bytes: the standard text of a value, to which the input's formats do not apply */
    BIND_TAG_VALUE,   /* its type (varint), and the bytes of a value of its column's type */
    BIND_TAG_OFFER    /* its type; the flags below; the bytes of the value, and of the user's text, if it has them */
} bind_tag;

enum { BIND_HAS_VALUE = 1, BIND_HAS_TEXT = 2, BIND_TEXT_IS_LIST = 4, BIND_MUST_SPILL = 8 }; /* flags of an offer */

typedef enum bind_added { /* the fields after those of the input */
                          BIND_ADDED_FROM,
                          BIND_ADDED_TO,
                          BIND_ADDED_KEY,
                          BIND_ADDED_LABELS, /* this and the following ones are hidden */
                          BIND_ADDED_TWINS,
                          BIND_ADDED_EXTRA
} bind_added;
#define BIND_ADDED_FIELDS (BIND_ADDED_EXTRA + 1u)

typedef struct bind_last { /* zero at the start of an extent */
    uint64_t line, row, ids[BIND_ADDED_LABELS];
} bind_last;

/* The other columns are replaced by added fields. */
static inline bool bind_is_carried(const bind_field *field)
{
    return field->role >= BIND_PROPERTY;
}

/* In these modes, a property that a row lacks differs from one that is null. */
static inline bool bind_marks_absent(const bind_state *binder)
{
    return binder->mode == CO_LOAD_UPSERT || binder->mode == CO_LOAD_SYNC;
}

typedef struct bind_extent { /* whole records in the file of a task */
    uint32_t task, length;
    uint64_t offset, records;
} bind_extent;

#define BIND_WISH_TYPES 3u /* no column holds so many exactly */

typedef struct bind_wish { /* of one field in a segment */
    uint32_t field;
    st_type column;                 /* the type for a new column */
    st_type types[BIND_WISH_TYPES]; /* of the offers */
    uint8_t type_count;
    bool must_spill; /* some offer does */
    bool has_point;  /* in some offer */
} bind_wish;

typedef struct bind_segment { /* in a task's result, its wishes and extents follow */
    uint32_t input;
    bool has_extra;   /* a row brings members of its own */
    bool has_point;   /* among those, by the schema file of an export */
    uint64_t table;   /* 0: it has only rejects, or `ends` say which type of relationships is to be added */
    uint64_t ends[2]; /* tables */
    uint64_t rows, records, bytes;
} bind_segment;

typedef struct bind_route { /* wk_input.state points to one */
    load_route route;
    bind_state *binder;
    const bind_input *input;
    const bind_extent *extents; /* the `first` of each chunk is a position in these */
} bind_route;

/* ---- bound_rows.c ---- */

/* The body of a task that calls walk.each for each row, with its values read. That refuses the row or calls bind_put_row. */
sluice_status bind_write_rows(bind_state *binder, bind_walk walk, sluice_error *err);
/* For binder->element, binder->ends and binder->labels. */
sluice_status bind_put_row(bind_state *binder, sluice_error *err);

/* ---- members.c ---- */

typedef struct bind_offered {
    st_type type;
    unsigned flags;
    st_datum value, text; /* null unless it has them */
} bind_offered;

/* Adds a value to the members of an `_extra`, or sets the fault if only a column can hold it. Without `offer`, it adds a null. */
sluice_status bind_put_member(bind_state *binder, const bind_field *field, const bind_offered *offer, pf_buffer *extra,
                              wk_fault *fault, sluice_error *err);
/* Refuses the current row if its value for this column could not be added. */
sluice_status bind_check_member(bind_state *binder, uint32_t column, sluice_error *err);
sluice_status bind_remove_member(pf_buffer *extra, const char *name, sluice_error *err); /* it may be absent */
/* A value of this type for the property's column, which is `at` or -1 and keeps its type. */
st_offer bind_describe_offer(const bind_field *field, const st_type_def *type, int at, st_type value);
/* Does that column take the value? A vector converts what it can, as in a statement, so it needs the text. */
bool bind_fits_column(bind_state *binder, const bind_input *input, const bind_field *field, const st_schema *schema,
                      const st_type_def *type, int at, st_typed text);

/* ---- bound_format.c ---- */

extern const wk_format_ops bind_format;

#endif
