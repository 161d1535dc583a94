/*
 * The internals of rows.h, for the formats. A format's `add` appends each value of a record with one of these
 * functions. Afterwards the columns without a value are filled in, or the values of a bad record are removed.
 */
#ifndef WORKER_INGEST_ROWS_BUILD_H
#define WORKER_INGEST_ROWS_BUILD_H

#include "worker/ingest/guard.h"
#include "worker/ingest/rows.h"

typedef struct wk_quick {       /* a column that takes any value of its type (quick.h) */
    st_column_builder *builder; /* NULL: this one does not */
    const st_column_spec *spec;
    st_type type;
    unsigned flags; /* that a field for it may have */
    wk_guard guard; /* of every column, with or without a builder */
} wk_quick;

struct wk_rows {
    const wk_input *input;
    const wk_columns *columns;
    st_column_spec *specs;
    uint32_t count;
    uint32_t ends; /* columns before the properties: 2 for edges */
    st_column_builder **builders;
    st_column *views;
    wk_check *checks;                              /* per column */
    wk_check (*member_checks)[ST_KEY_MEMBERS_MAX]; /* per member of from and to */
    struct wk_key_group *groups;                   /* only those that can exceed the limit */
    uint32_t group_count;
    pf_buffer points; /* the text of a cell, with the crs of its heading */
    uint64_t length, bytes;
    uint64_t row_bytes;     /* what each row takes whatever it holds */
    uint64_t default_bytes; /* of defaults and packed lists in the record at hand */
    uint64_t next_id;       /* for rows without the hidden key _id; 0: not drawn yet */
    int extra;              /* st_extra_column */
    st_datum_room room;
    st_column_builder *names[3]; /* load-local names of rows and ends, as texts; NULL: none */
    wk_quick *quick;             /* per column, then per member of from and to */
    uint8_t null_lengths[256];   /* by first byte: a bit for the length of each word for null, modulo 8 */
    pf_buffer absent;            /* of partial columns: per row, bits of the columns that no value came for */
};

/* Where the values of a target go: for formats whose values have types. Each value is checked behind its append. */
typedef struct wk_slot {
    const st_column_spec *spec;
    st_column_builder *builder;
    const wk_check *check;
} wk_slot;
wk_slot wk_rows_slot(const wk_rows *rows, const wk_target *target);
sluice_status wk_rows_datum(wk_rows *rows, const wk_target *target, const wk_slot *slot, st_datum value,
                            wk_fault *fault, sluice_error *err);
/* A value that could not be converted: CONSTRAINT_TYPE becomes the fault, any other cause is returned. */
sluice_status wk_rows_reject(const wk_target *target, const sluice_error *cause, wk_fault *fault, sluice_error *err);
/* A value from text, for a column or a member of an end. */
sluice_status wk_rows_text(wk_rows *rows, const wk_target *target, const char *text, size_t length, wk_fault *fault,
                           sluice_error *err);
/* Sets the fault if the guard refuses the text for a number, and no stated type permits it (wk_codes). */
void wk_rows_guard(const wk_rows *rows, const wk_target *target, wk_guard *guard, wk_name value, wk_fault *fault);
/* Field `field` of a record as CSV has it, for a target of any kind. The cell is bare, quoted, absent, or null for an empty field. */
sluice_status wk_rows_cell(wk_rows *rows, const wk_target *target, uint32_t field, const wk_cell *cell, wk_fault *fault,
                           sluice_error *err);
/* No value: the column's default (if it may be), else null, where that may be. */
sluice_status wk_rows_nothing(wk_rows *rows, const wk_target *target, bool may_default, wk_fault *fault,
                              sluice_error *err);
bool wk_rows_may_be_null(const wk_rows *rows, const wk_target *target);
bool wk_rows_is_key(const wk_rows *rows, uint32_t column); /* or an endpoint */
/* What a column holds that must name the type itself: among labels joined by ";", unless it is empty. */
void wk_rows_label(const wk_rows *rows, const wk_target *target, const char *text, size_t length, wk_fault *fault);
void wk_rows_refuse(wk_fault *fault, sluice_status code, const char *name, const char *what);

#endif
