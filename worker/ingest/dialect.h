/*
 * How the bytes of a text input are to be read (the CSV flags of the command line).
 */
#ifndef WORKER_INGEST_DIALECT_H
#define WORKER_INGEST_DIALECT_H

#include "platform/fail.h"
#include "worker/ingest/spelling.h"
#include <stdint.h>

typedef struct wk_dialect {
    char delimiter;         /* 0: by the file's extension, ',' or tab */
    char quote;             /* 0: '"' */
    char escape;            /* 0: none (a quote is doubled) */
    const char *null_token; /* words for null, with line feeds between them; NULL: only the unquoted empty field */
    bool no_header;         /* names come from `columns` */
    bool header_first_only; /* only the first file of a type has a header */
    const char *columns;    /* "a,b,c" for no_header; NULL: the type's own order */
    const char *format;     /* NULL: by extension; "csv", "tsv", "csv.gz" ... */
    bool no_quote;
    bool allow_nul; /* strings may hold U+0000, as those of an export may. Elsewhere it is a sign of another encoding */
    bool annotated; /* Arrow that Sluice wrote, with the columns of wk_annotation. No option sets it */
    bool has_text_marks; /* CSV whose export declares them (text_mark.h). No option sets it */
    bool is_exported;    /* CSV beside an export's schema file. No option sets it */
    /* See format_csv.c: */
    bool doubts_quotes; /* set by wk_dialect_resolve unless a quote is given; resolving again keeps it */
    bool may_repeat_header;
    unsigned accepted_oddities; /* by the reader (row_watch.h) */
    unsigned refused_oddities;  /* by the loader (odd_rows.h); 0 once the caller has searched for them itself */
    wk_spelling spelling;
    bool null_words;          /* NULL and \N without quotes are null in text too, except in a key */
    bool quoted_nulls;        /* quotes do not keep a field from being null */
    const char *stated_types; /* the items of --type, with line feeds between them; NULL: none */
    const char *column_types; /* likewise, as earlier imports have settled them */
    /* See tidy.h: */
    const char *encoding; /* NULL: UTF-8; a byte order mark overrides it */
    uint32_t skip_lines;
    char comment;
    bool cr_lines, whitespace /* runs of it delimit */, skip_blank_rows, short_rows, skip_initial_space;
    bool trim;               /* spaces around a field are not part of it */
    bool spare_delimiters;   /* the rows and the header row differ by empty fields at their ends */
    uint64_t stated_rows;    /* by the file itself; 0: not stated */
    uint32_t matrix_size[2]; /* of Matrix Market: rows and columns, at most UINT32_MAX; else 0 */
    /* For detection: */
    bool infers;   /* there is no schema to go by */
    bool is_retry; /* the operation has committed, so the input is read only to compare its digest */
    char rival;    /* with `infers`: another delimiter fits as well, so the caller must ask */
    bool delimiter_given, quote_given, any_extension; /* set by wk_dialect_resolve */
    bool format_assumed;                              /* likewise: CSV only because nothing names a format */
} wk_dialect;

typedef enum wk_format { WK_FORMAT_CSV, WK_FORMAT_JSONL, WK_FORMAT_ARROW } wk_format;
typedef enum wk_packing { WK_PACKING_NONE, WK_PACKING_GZIP, WK_PACKING_ZSTD } wk_packing;

/* What an input is, by --format or else by its name: NAME.csv .tsv .jsonl .ndjson .arrow .arrows .feather, plus .gz or
 * .zst (of the name, or of the format where the name has none); any other name (and "-") is CSV.
 * *ret_dialect: every 0 and NULL that has a default is replaced by it; flags that contradict each
 * other are USAGE. */
sluice_status wk_dialect_resolve(const wk_dialect *given, const char *path, wk_dialect *ret_dialect,
                                 wk_format *ret_format, wk_packing *ret_packing, sluice_error *err);
/* Drops the spellings of the types that the format has itself: numbers in JSON, and dates too in Arrow. */
void wk_dialect_limit(wk_dialect *dialect, wk_format format);

#endif
