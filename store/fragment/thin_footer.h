/*
 * What the footer of a thin fragment (borrows.h) says about its borrowed columns. It repeats their types, sizes and bounds,
 * so that a reader opens only the lenders whose values it needs.
 */
#ifndef STORE_FRAGMENT_THIN_FOOTER_H
#define STORE_FRAGMENT_THIN_FOOTER_H

#include "store/format/fields.h"
#include "store/fragment/borrows.h"

#define ST_THIN_FORMAT     "fragment/2" /* so that it is never taken for rows that lack properties */
#define ST_THIN_KEY        "sluice.thin"
#define ST_THIN_KEY_BOUNDS "sluice.thin.bounds"

typedef struct st_borrowed_column {
    uint64_t property;
    char *name;
    char type[ST_TYPE_TEXT];
    bool nullable;
    uint64_t bytes; /* as it is stored */
} st_borrowed_column;

typedef struct st_thin_footer { /* owns its members */
    st_borrows borrows;
    st_borrowed_column *columns;
    uint32_t column_count;
    uint64_t plain_bytes;   /* about the size of those columns without compression */
    bool has_large_batches; /* as in st_fragment_form */
} st_thin_footer;
extern const st_field st_thin_footer_fields[], st_borrows_fields[];

typedef struct st_thin_file {
    const char *name;
    const st_column_spec *specs; /* of its own columns */
    uint32_t count;
    st_compression compression;
    bool is_packed;   /* as its source is, whose batches it has */
    pf_buffer footer; /* an encoded st_thin_footer */
    pf_buffer bounds; /* of each borrowed column of each batch (bounds.h) */
} st_thin_file;

/* As st_fragment_create, but each st_fragment_write makes exactly one batch. `file` outlives the writer. */
sluice_status st_fragment_create_thin(pf_volume *volume, uint64_t table, const st_thin_file *file,
                                      st_fragment_writer **ret_writer, sluice_error *err);

#endif
