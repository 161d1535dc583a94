/*
 * What a branch remembers of its imports (docs/reference/import-rules.md#what-an-import-remembers): its links, and how the files
 * of each name were read. Each is a note (store/state/notes.h). The columns of keys are not here, since the schema has them.
 *
 *   record.c       notes <-> these structs, and their flags
 *   remember.c     an import -> the notes that its commit changes
 *   recall.c       the record -> the defaults of an import (syntax.c)
 *   record_export.c  the record in the schema of an export
 *   repeated.c     the columns that share a name
 *   signs.c        the look of a file, which shows when those defaults no longer fit
 *
 * Invariant: of a file's path, only a hash of its name is stored. Nothing that is stored names a file.
 */
#ifndef OPS_INPUT_IMPORT_RECORD_H
#define OPS_INPUT_IMPORT_RECORD_H

#include "ops/input/import/import.h"
#include "store/state/notes.h"

#define IMP_INFERRED_KEY   "inferred" /* of the note of a type that a forgotten reading has inferred; its text is {} */
#define IMP_LINK_KEY       ST_NOTE_LINK
#define IMP_FORGOTTEN_LINK "{}" /* its text, which keeps an import from suggesting the link */

typedef struct imp_stored_link {
    const st_type_def *node, *edges;
    const st_property *column; /* of `node`, with the references */
    const char *heading;       /* of that column in the file */
    const st_property *target; /* of the other node type, to which they refer; NULL: its key */
    const char *form;          /* of a list of references, as --link writes it; NULL */
    bool is_form_guessed;      /* it is "one" only because no value looked like a list */
    /* A link to a composite key may have a column for each member. It then has one of these structs, and a note, for each. */
    uint32_t member, members; /* its position, and their number; both 0 in a link of one column */
    const char *key;          /* of those notes */
} imp_stored_link;

typedef enum imp_header_row {
    IMP_HEADER_UNKNOWN, /* or there is none: see wk_dialect.no_header */
    IMP_HEADER_FOUND,   /* in the first file */
    IMP_HEADER_EACH,    /* these two were stated by --header */
    IMP_HEADER_FIRST
} imp_header_row;

typedef struct imp_stored_endpoints {
    const char *label;           /* of the edges; NULL: all that the file has */
    const st_type_def *types[2]; /* both NULL if the rows decide */
    const char *columns[2];      /* likewise, if their names are conventional */
    bool are_stated;             /* the columns, by --endpoints */
} imp_stored_endpoints;

typedef enum imp_padding { /* do the names or the values of CSV have spaces around them, which are kept? */
                           IMP_PADDING_UNKNOWN, /* in a record of release 0.5.0 */
                           IMP_UNPADDED,
                           IMP_PADDED
} imp_padding;

#define IMP_MAX_PADDED_COLUMNS 64u /* a full list stands for every column */

typedef struct imp_signs { /* the look of a CSV file (signs.h). A word is a line's first, as a hash that is never 0 */
    uint32_t skipped_word; /* of the last line that --skip-lines drops; 0: there is none */
    bool is_row_skipped;   /* that line has the shape of a row */
    uint32_t odd_word;     /* of a first row under --no-header that is unlike the others; 0: it is like them */
    uint32_t names;      /* the sum of the words of the last line above rows without a header row; 0: it has too few */
    uint32_t name_order; /* a hash of their sequence */
    bool has_total;      /* release 0.6.0 has taken a line of totals for a row; never set anew */
    bool is_quoted;      /* all text has quotes, so the file may have no way to write null */
} imp_signs;

typedef struct imp_stored_type {
    const st_type_def *type;
    uint32_t first_position;
} imp_stored_type;

typedef struct imp_stored_types {
    imp_stored_type *items;
    size_t count, capacity;
} imp_stored_types;

typedef PF_ARRAY(const char *) imp_names;

typedef struct imp_repeated_name { /* the columns of a file that share a name (repeated.h) */
    const char *column;            /* that name */
    imp_names properties;          /* that they fill, in their order; "" where that is unknown */
} imp_repeated_name;

typedef PF_ARRAY(imp_repeated_name) imp_repeated_names;

typedef struct imp_reading { /* how the files of one name were read */
    const st_type_def *type; /* of all their rows; NULL: several types or a label */
    uint64_t file;           /* imp_file_hash */
    uint64_t order;          /* a later reading has a higher one */
    const char *name;        /* under which the rows were imported; NULL: their labels */
    bool name_is_label;      /* so it stays when `type` is renamed */
    bool name_was_given;     /* as NAME=FILE */
    imp_stored_types filled; /* without `type`: those that got rows */
    imp_names shared[2];     /* the labels of those rows in shared types: of the nodes, and of the edges */
    imp_names supplied;      /* the labels that they gave (supplied.h) */
    bool knows_supplied;     /* the loader has noted their properties, which release 0.6.0 did not */

    /* The decisions */
    const char *format; /* that the name of the files implied */
    wk_dialect dialect; /* only what overrides detection */
    imp_header_row header;
    const char *label; /* the column */
    bool as_text;      /* see imp_table */
    bool has_one_column, creates_nodes, omits_dangling, drops_duplicates, was_planned;
    imp_stored_types implied;  /* node types that were made from endpoints, even without creates_nodes */
    imp_stored_types keyed;    /* node types whose key was stated, which settles what edges refer to */
    imp_stored_types numbered; /* node types to whose rows the edges refer by position */
    PF_ARRAY(imp_stored_endpoints) endpoints;
    imp_names identifying;       /* the arguments of --identify-by, in their order */
    imp_names kept;              /* the arguments of --keep */
    imp_repeated_names repeated; /* several have one name if the parts of a dump differ in it */
    bool has_guessed_key;        /* of the edges: an upsert has made it their endpoints */

    /* How they came about */
    bool has_guessed_quotes; /* no flag has set dialect.quoted_nulls, so each import examines its file again */
    bool has_declared_types; /* the first of these imports found its types in a schema, and did not infer them */
    imp_padding padding;
    imp_names padded_columns; /* whose values kept their spaces; up to IMP_MAX_PADDED_COLUMNS */
    bool has_stated_delimiter, has_stated_quote, has_stated_no_header;
    imp_signs signs; /* of the files for which the flags were stated */
} imp_reading;

typedef struct imp_record { /* everything lies in the arena, or in the schema */
    const st_schema *schema;
    pf_arena *arena;
    bool has_names; /* its notes have the names of types instead of their ids, as in an export */
    PF_ARRAY(imp_stored_link) links;
    PF_ARRAY(const st_property *) unlinked; /* whose link was forgotten, or has lost its edges */
    PF_ARRAY(imp_reading) readings;
    st_notes columns;          /* the loader's notes of what files have given (adapters/load/load_supplied.h) */
    imp_stored_types inferred; /* those with the note IMP_INFERRED_KEY */
} imp_record;

/* ---- record.c ---- */

/* Fills a record that has only its schema and arena. The schema may be a later one than the view's. */
sluice_status imp_record_read(const st_view *view, imp_record *record, sluice_error *err);
sluice_status imp_record_read_links(const st_view *view, imp_record *record, sluice_error *err);
/* Adds one note, whose subject is in the record's schema. `text` is its parsed text. */
sluice_status imp_read_note(imp_record *record, const st_note *note, const st_node *text, sluice_error *err);

const imp_stored_link *imp_find_link(const imp_record *record, const st_property *column); /* of it alone; NULL */
/* Lists the columns of a link in their order. Returns their number, or 0 if one has been dropped. */
uint32_t imp_list_link_members(const imp_record *record, const imp_stored_link *link,
                               const imp_stored_link *ret_members[ST_KEY_MEMBERS_MAX]);
/* The `key` of a link from these columns. */
const char *imp_link_key(const imp_record *record, const st_property *const *columns, uint32_t count);
/* The edges that are named as --link would name those of the column, if the record says nothing about either; NULL. Earlier
 * releases recorded no link. */
const st_type_def *imp_find_unrecorded_link(const imp_record *record, const st_type_def *node,
                                            const st_property *column);

/* Each makes a note in the record's arena. */
sluice_status imp_link_note(const imp_record *record, const imp_stored_link *link, st_note *ret_note,
                            sluice_error *err);
sluice_status imp_reading_note(const imp_record *record, const imp_reading *reading, st_note *ret_note,
                               sluice_error *err);
/* Repeated names have a note of their own, so that a merge keeps them if the target has changed other decisions. */
sluice_status imp_repeated_note(const imp_record *record, const imp_reading *reading, st_note *ret_note,
                                sluice_error *err);
/* These add both notes of a reading to a patch, or their removal. */
sluice_status imp_put_reading(const imp_record *record, const imp_reading *reading, st_delta *delta, sluice_error *err);
sluice_status imp_remove_reading(const imp_record *record, const imp_reading *reading, st_delta *delta,
                                 sluice_error *err);
sluice_status imp_readings_agree(const imp_record *record, const imp_reading *a, const imp_reading *b, bool *ret_agree,
                                 sluice_error *err); /* in their decisions */
sluice_status imp_readings_are_equal(const imp_record *record, const imp_reading *a, imp_reading b, bool *ret_equal,
                                     sluice_error *err); /* also in how those came about */

/* Are they for the same type, the same label, or both for files with labels? */
bool imp_have_same_target(const imp_reading *a, const imp_reading *b);
const char *imp_reading_name(const imp_reading *reading);     /* after any rename; NULL */
const char *imp_forgettable_name(const imp_reading *reading); /* for `imports forget` */
/* Those for the edges with this label, if they name columns; NULL. */
const imp_stored_endpoints *imp_find_endpoint_columns(const imp_reading *reading, const char *label);
/* Replaces the decisions about a file's syntax by those that a request states. */
void imp_reading_override(imp_reading *reading, const imp_job *job, const wk_dialect *stated, bool is_delimited);
sluice_status imp_stored_types_add(pf_arena *arena, imp_stored_types *types, imp_stored_type added, sluice_error *err);
bool imp_stored_types_have(const imp_stored_types *types, const char *name);
bool imp_has_filled(const imp_reading *reading, const st_type_def *type);
/* Has an import created the type, without a schema? Those of earlier releases and of plans have no guesses to show that. */
bool imp_record_has_inferred(const imp_record *record, const st_type_def *type);

/* These texts lie in the record's arena, and are "" without memory. */
const char *imp_link_name(const imp_record *record, const imp_stored_link *link);          /* TYPE.COLUMN */
const char *imp_link_choice(const imp_record *record, const imp_stored_link *link);        /* the value of --link */
const char *imp_key_choice(const imp_record *record, const st_type_def *type);             /* of --key or --edge-key */
const char *imp_endpoints_choice(const imp_record *record, const imp_stored_endpoints *e); /* what follows TYPE= */
const char *imp_reading_flags(const imp_record *record, const imp_reading *reading);       /* quoted for a shell */

/* ---- record_export.c ---- */

#define IMP_EXPORTED_RECORD "imports" /* the member of an export's schema that has the record */

/* Adds that member to the text of a schema, unless the state has no record. */
sluice_status imp_record_export(const st_view *view, pf_buffer *schema_text, sluice_error *err);
/* Adds the notes in the text of an export's schema to the delta, except where `record` has its own or lacks their types. */
sluice_status imp_record_adopt(const imp_record *record, const char *schema_text, st_delta *delta, sluice_error *err);

/* ---- remember.c ---- */

const char *imp_undated_stem(imp_job *job, const char *path); /* imp_file_stem, also without a date and time */
uint64_t imp_file_hash(imp_job *job, const char *path);       /* of that */
const char *imp_find_date(imp_job *job, const char *path);    /* the last one, as "20260131 31.01.2026"; NULL */
const char *imp_implied_format(const co_load_input *input);   /* by its name, without compression */
/* For co_load_options.annotate, with the imp_job of an import that has mappings, or of one that is loaded by label. */
co_load_annotate_fn imp_remember_mapped, imp_remember_bound;

#endif
