/*
 * The interface of an input format. Everything else (chunks, tasks, staging, probes, faults, digests) is common to all
 * formats.
 *
 * An input is a sequence of records, and is split into chunks by byte offset. The format decides which records belong
 * to a chunk, from the bytes alone. It also reports an input's columns, reads a chunk's records in order, and appends
 * each record to the rows.
 */
#ifndef WORKER_INGEST_FORMAT_H
#define WORKER_INGEST_FORMAT_H

#include "worker/ingest/boundary.h"
#include "worker/ingest/header.h"
#include "worker/ingest/record.h"
#include "worker/ingest/source.h"

typedef struct wk_rows wk_rows;

typedef struct wk_input wk_input;

typedef uint64_t wk_checks; /* of the values of a column (natural.h) */

typedef enum wk_codes { /* what becomes of 007 in a column of numbers that has no guess (guard.h) */
                        WK_CODES_CONVERTED,
                        WK_CODES_NEED_TYPE, /* it is refused, unless the heading or --type states a type */
                        WK_CODES_REFUSED
} wk_codes;

typedef struct wk_digits { /* how some floats are written */
    uint32_t decimals;     /* as in wk_nature */
    bool has_zeros;        /* one has a trailing zero, as 1.10 does */
    bool has_comma;        /* as its decimal mark */
} wk_digits;

typedef struct wk_remap {    /* what a plan or its path changes about an input; zero: nothing */
    const wk_name *headings; /* replace its column names, by position */
    uint32_t count;
    bool extracted;            /* see format_mapped.c */
    bool sampled;              /* types were inferred from a sample: a value that would have changed them is a fault */
    const wk_checks *inferred; /* per column of the type; NULL: none has any */
    uint32_t null_words;       /* that the sample has as null (spelling.h) */
    wk_codes codes;
    bool guards_formats; /* bad rows are skipped, which would hide that a remembered format no longer fits */
    const wk_partition *partitions;
    bool is_sparse;             /* extracted rows may mark values as absent */
    bool guards_floats;         /* no survey has looked for 1.10 beside 1.1 (guard.h) */
    const wk_dialect *surveyed; /* one has, in CSV of this dialect, so the guards only report the floats; or NULL */
    bool
        reads_guessed_nulls; /* NULL and \N are null in guessed text (store/schema/guess.h). An import sets the headings instead */
    bool was_imported;       /* the record of imports has a file of this name and type */
    bool finds_quoted_nulls; /* in a type with guessed properties, if the file quotes every field */
} wk_remap;

typedef enum wk_cell_kind {
    WK_CELL_ABSENT,
    WK_CELL_NULL,
    WK_CELL_BARE,   /* CSV: text that may stand for any type */
    WK_CELL_QUOTED, /* the same, but never a word for null */
    WK_CELL_STORED, /* the text of a value in a typed column */
    WK_CELL_STRING, /* JSON, from here on */
    WK_CELL_NUMBER,
    WK_CELL_BOOL,
    WK_CELL_LIST,
    WK_CELL_OBJECT
} wk_cell_kind;

typedef struct wk_cell { /* a value, read without a schema */
    wk_cell_kind kind;
    const char *text;
    size_t length;
} wk_cell;

#define WK_UNTYPED    ST_KINDS  /* a column of a text file */
#define WK_UNREADABLE ST_STRUCT /* a typed column that no property can hold */
typedef sluice_status wk_column_fn(void *context, wk_name name, st_type type, sluice_error *err);

typedef struct wk_columns { /* of an input, under a schema */
    const st_schema *schema;
    const st_type_def *type;
    bool ignore_unknown;
    bool partial; /* columns may be missing: the rows are completed from the base (worker/load/complete.h) */
    bool syncs;
    bool lists_absent;     /* see wk_rows_absent; partial columns always do */
    bool needs_key;        /* none is generated */
    bool names_rows;       /* its rows have load-local names, */
    bool named[2];         /* its ends are load-local names, */
    const char *spaces[3]; /* of the rows, of the ends: put before the names (NULL: nothing) */
    wk_mapping mapping;    /* where all records have the same columns; else each record has its own */
} wk_columns;

/* For wk_mapping_make. */
static inline unsigned wk_columns_allow(const wk_columns *columns)
{
    return (columns->ignore_unknown ? WK_MAP_UNKNOWN : 0) | (columns->partial ? WK_MAP_PARTIAL : 0) |
           (columns->needs_key ? WK_MAP_KEY : 0) | (columns->named[0] ? WK_MAP_NAMED_FROM : 0) |
           (columns->named[1] ? WK_MAP_NAMED_TO : 0) | (columns->syncs ? WK_MAP_SYNC : 0);
}

typedef struct wk_chunk_view { /* where the records of a chunk are */
    const wk_input *input;
    const wk_columns *columns;
    uint64_t start; /* offset of the chunk's first byte */
    const wk_chunk *place;
    size_t piece;        /* bytes per read */
    uint64_t record_max; /* bytes of a record; 0: WK_RECORD_MAX */
} wk_chunk_view;

typedef struct wk_format_ops {
    bool has_header; /* the first record of a file names its columns, unless the dialect says otherwise */
    /* Before anything else; the source is not yet known. */
    void (*prepare)(wk_input *input);
    void (*release)(wk_input *input); /* NULL: it keeps no state */
    /* What a chunk of `length` bytes holds, as wk_boundary_chunk. */
    void (*scan)(const wk_input *input, const uint8_t *bytes, size_t length, size_t offset, size_t piece, int next,
                 wk_boundaries *ret_boundaries);
    /* Where the records of each chunk are, from what all of them hold. */
    sluice_status (*join)(const wk_input *input, const wk_boundaries *boundaries, uint32_t count, wk_chunk *ret_chunks,
                          wk_shape *ret_shape, sluice_error *err);
    /* The columns' mapping, by the header of `owner` where there is one. A fault (with its line) is no error. */
    sluice_status (*map)(const wk_input *input, const wk_input *owner, wk_columns *columns, wk_fault *ret_fault,
                         sluice_error *err);
    /* The records of a chunk. next: as wk_csv_next; place: number and line of a record that next refused. */
    sluice_status (*open)(const wk_chunk_view *view, void **ret_reader, sluice_error *err);
    sluice_status (*next)(void *reader, wk_record **ret_record, sluice_error *err);
    void (*place)(const void *reader, uint64_t *ret_number, uint64_t *ret_line);
    void (*close)(void *reader); /* NULL allowed */
    /* Appends the values of a record to rows (worker/ingest/rows_build.h), or sets the fault of its least column. */
    sluice_status (*add)(wk_rows *rows, wk_record *record, wk_fault *fault, sluice_error *err);
    /* Before `add`: makes field i null (echo.h). NULL: the format's records have no echoes. */
    void (*clear)(wk_record *record, uint32_t i);
    /* After `add`: appends the values of up to `most` further records, column by column. They are valid, as long as that
     * record, and on the next lines. NULL: the format reads only single records. */
    sluice_status (*add_alike)(wk_rows *rows, wk_record *record, uint64_t most, uint64_t *ret_count, sluice_error *err);
    /* Sets the bit of each column that an added record lacks although its mapping has it. NULL: there are none. */
    void (*mark_absent)(const wk_record *record, uint8_t *bits);
    /* Field i of a record (i < kept) as text, for messages. */
    const char *(*text)(const wk_input *input, wk_record *record, uint32_t i, size_t *ret_length);
    /* Appends a record as the rejects file shows it; NULL: its text as it stands. */
    sluice_status (*show)(wk_record *record, pf_buffer *buffer, sluice_error *err);
    /* For inference, where all records have the same columns. `columns` lists them; in text, by the first record.
     * `cell` reads field i, or sets the fault of a malformed record. A STORED text is valid until the next call. */
    sluice_status (*columns)(const wk_input *input, wk_column_fn *each, void *context, wk_fault *ret_fault,
                             sluice_error *err);
    sluice_status (*cell)(const wk_input *input, wk_record *record, uint32_t i, wk_cell *ret_cell, wk_fault *fault,
                          sluice_error *err);
} wk_format_ops;

struct wk_input { /* as its format reads it */
    const struct wk_format_ops *format;
    const wk_dialect *dialect; /* resolved */
    wk_source source;
    uint64_t mark;  /* bytes of its byte-order mark */
    wk_lexer lexer; /* of text */
    void **state;   /* where a format keeps what it found out about the input, until `release` */
    wk_remap remap;
    const wk_input *next;  /* will be read after this one, so a format may read ahead; NULL: none */
    wk_format_ops derived; /* `format` may point here */
};

/* Sets the format of an input that has its dialect, state and remap. It must not be moved afterwards. */
void wk_input_prepare(wk_input *input, wk_format format);

extern const wk_format_ops wk_csv_ops, wk_jsonl_ops, wk_arrow_ops;
/* Frees what this thread has read ahead for its next reader: memory, and descriptors, which a forked worker would lose. */
void wk_read_ahead_drop(void);
const wk_format_ops *wk_format_find(wk_format format);

#endif
