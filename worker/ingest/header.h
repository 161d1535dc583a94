/*
 * Maps the columns of an input, from its header or --columns, to the columns of the type.
 *
 * Plain names are properties; on edges also `from` and `to`, their usual synonyms (src/dst, source/target) where the
 * type has no property of that name, and `from.A` for a member of a key. Headers in the style of neo4j-admin are
 * understood: `name:type`, `x:ID(Space)`, `:START_ID(Space)`, `:END_ID(Space)`, `:LABEL`, `:TYPE`, `:IGNORE`; the type
 * after the colon must be a known word, and the schema decides. A column without a name is ignored as long as it is
 * empty. No column is taken twice, none silently dropped: a name that the type does not know is a fault unless
 * --ignore-unknown.
 *
 * Every other part of a column name is followed or refused, never ignored: `[]` (list items joined by ";"), id spaces, and the
 * options {timezone:+02:00}, {separator:|}, {crs:WGS-84} and {empty:null} (a missing value never takes a default).
 */
#ifndef WORKER_INGEST_HEADER_H
#define WORKER_INGEST_HEADER_H

#include "store/schema/schema.h"
#include "store/value/value.h"
#include "worker/ingest/csv.h"
#include "worker/ingest/fault.h"

typedef enum wk_target_kind {
    WK_TARGET_IGNORE,
    WK_TARGET_COLUMN,  /* a column of the type */
    WK_TARGET_MEMBER,  /* a member of `from` or `to` */
    WK_TARGET_LABEL,   /* must hold the type's name */
    WK_TARGET_NAMELESS /* must be empty */
} wk_target_kind;

/* What a column names, by a load-local name (worker/load/names.h); beside what it is. */
typedef enum wk_naming { WK_NAMES_NOTHING, WK_NAMES_ROW, WK_NAMES_FROM, WK_NAMES_TO } wk_naming;

typedef struct wk_target {
    wk_target_kind kind;
    wk_naming names;
    uint32_t column; /* in the type's layout (st_type_columns) */
    uint32_t member;
    st_text_style style;
    char *format; /* of the spelling (owned) */
    wk_spelling spelling;
    bool spelled;             /* it is not zero */
    const struct st_crs *crs; /* of the points in its text that name none; NULL */
    bool empty_is_null;
    bool is_typed;     /* its heading or --type states a type */
    bool null_words;   /* as in wk_dialect */
    bool keeps_quotes; /* it is declared or stated text, to which quoted_nulls does not apply */
    bool is_respelled; /* its name matches only by wk_is_loosely */
    bool unknown;      /* ignored because of WK_MAP_UNKNOWN */
    char *name;        /* as the header has it, for messages (owned) */
} wk_target;

/* A directory named COLUMN=VALUE above an input. It fills the property of that name, unless a column does. */
typedef struct wk_partition {
    const struct wk_partition *next; /* a directory below it */
    const char *name, *value;        /* the value is NULL for null */
    size_t offset;                   /* in the input's path */
} wk_partition;
const wk_partition *wk_partition_find(const wk_partition *list, const char *name); /* the innermost, or NULL */

typedef struct wk_mapping {
    wk_target *targets; /* one per column of the input */
    uint32_t field_count;
    bool *present;                   /* per column of the type: an input column or a partition fills it */
    const wk_partition **partitions; /* per column of the type, or NULL */
    bool direct;                     /* all are filled, none by members, and there is no load-local name */
    bool loose;                      /* a name matches only without regard to case and punctuation */
    uint64_t unknown;                /* a hash of the names of the unknown targets; 0: there are none */
    bool quoted_nulls;               /* as in wk_dialect, but found in the file */
    bool sparse; /* a record may lack a present column that is not in the key; see mark_absent in format.h */
} wk_mapping;

/* A name of a header. */
typedef struct wk_name {
    const char *text;
    size_t length;
} wk_name;
/* Are they one name? They may differ in padding, in case, and in the spaces, "_" and "-" between words. Such a character next to
 * a digit is part of the name, as in Q1_1 and "temp -1", and so is the case of a single letter. */
bool wk_is_loosely(const wk_name *name, const char *word);

/* The parts of `name:word[](space){options}`; each may be empty. */
typedef struct wk_heading {
    wk_name name, word, space, options;
    bool typed, array, malformed; /* it has a colon; brackets; something else after the word */
} wk_heading;
wk_heading wk_heading_split(const char *text, size_t length);
/* The type that its word, of neo4j-admin or ours, stands for. */
bool wk_heading_type(const wk_heading *heading, st_type *ret_type);
/* Gives the target the heading's style and options, for values of this type. Returns NULL, or else the heading's fault, as the end of
 * a sentence. In both cases the caller frees target->format. */
const char *wk_heading_style(wk_heading heading, st_type type, wk_target *target);

/* What a mapping may do without. */
#define WK_MAP_UNKNOWN    1u /* columns that the type does not know are left out */
#define WK_MAP_NAMED_FROM 4u /* nothing: the end is a load-local name */
#define WK_MAP_NAMED_TO   8u
#define WK_MAP_KEY        16u /* the key must be given, even if it could be generated */
#define WK_MAP_PARTIAL    2u  /* columns that are no part of the key may be missing, whatever the type says */
#define WK_MAP_SYNC       32u /* only for hints: the rows are those of a sync */
#define WK_MAP_IMPORTED   64u /* an import has read this file, and has numbered its columns without a name */
/* A fault of the header is no error of the call: SLUICE_OK with `fault` set (column, code, text), and no mapping. */
sluice_status wk_mapping_make(const st_schema *schema, const st_type_def *type, const wk_name *names, uint32_t count,
                              const wk_partition *partitions, unsigned allow, wk_mapping *ret_mapping,
                              wk_fault *ret_fault, sluice_error *err);
/* Another input of the same load. */
typedef struct wk_mapped {
    const st_type_def *type;
    const wk_mapping *mapping;
} wk_mapped;
/* Sets the fault if an edge's :START_ID or :END_ID means other ids than the keys of that endpoint's type. */
void wk_mapping_check_spaces(const st_schema *schema, const st_type_def *type, const wk_mapping *mapping,
                             const wk_mapped *inputs, uint32_t count, wk_fault *fault);
void wk_mapping_free(wk_mapping *mapping); /* safe on a zeroed one */

/* Reads the header of a text input: its first record. A faulty one as above; a file without a record is a fault. The
 * caller frees *ret_names, whose texts lie in `storage`. */
sluice_status wk_header_read(const wk_lexer *lexer, const wk_source *source, uint64_t offset, pf_buffer *storage,
                             wk_name **ret_names, uint32_t *ret_count, uint64_t *ret_line, wk_fault *ret_fault,
                             sluice_error *err);
/* The names of --columns "a,b,c", or the type's own order when `columns` is NULL; likewise. */
sluice_status wk_columns_given(const st_type_def *type, const char *columns, pf_buffer *storage, wk_name **ret_names,
                               uint32_t *ret_count, sluice_error *err);

#endif
