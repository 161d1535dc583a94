/*
 * The survey of an import's tables: their rows as groups, types and properties. Inference (ops/input/infer/infer.h) and loads by label use it.
 *
 * A group is the node rows or the edge rows of one table with one label. Endpoint columns are properties called "from"
 * and "to" until the plan is written. An edge type here is a label: it becomes one type per pair of node types.
 */
#ifndef OPS_INPUT_IMPORT_SURVEY_H
#define OPS_INPUT_IMPORT_SURVEY_H

#include "ops/input/import/choices.h"
#include "ops/input/import/import.h"
#include "ops/input/passes/pass.h"
#include "ops/input/passes/stored.h"

#define IMP_PAIRS_MAX  8u
#define IMP_MANY_WORDS 2u

typedef struct imp_example { /* a value, for messages */
    const char *shown;
    const imp_table *table;
    uint64_t line, row;
} imp_example;

typedef struct imp_digits { /* what the numbers of a column would lose as floats */
    unsigned changes;       /* bits by wk_change */
    uint32_t decimals;      /* as in wk_nature */
    bool has_fraction;
} imp_digits;

typedef enum imp_marks {
    IMP_DECIMAL_COMMA,
    IMP_THOUSANDS_COMMA,
    IMP_MARKS
} imp_marks; /* other ways to write numbers */

typedef enum imp_sign {                       /* what some value of a column is */
                        IMP_SIGN_COMMAS = 1,  /* digits with commas, which may be a list */
                        IMP_SIGN_AMOUNT = 2,  /* such as 1,050 or 1,200.5, which is no list of integers */
                        IMP_SIGN_SERIAL = 4,  /* such as 45322, a spreadsheet's number for a day */
                        IMP_SIGN_TIME = 8,    /* a date or a timestamp */
                        IMP_SIGN_NO_TIME = 16 /* neither of these two */
} imp_sign;

typedef struct imp_values {         /* what the values of a column rule out; zero: no value yet */
    unsigned unnatural, impossible; /* bits by st_type; of lists, for their items */
    unsigned kinds;                 /* bits by wk_cell_kind */
    uint64_t count, empty, null_words, typed;
    bool outlier;        /* of one Arrow column: a value exceeds int64, or has a null item */
    bool has_tag;        /* some value begins with a tag, such as {"$date": ...} */
    bool has_point;      /* some value begins with the tag of a point */
    imp_example untyped; /* the first plain text */
    imp_example misfit;  /* the first value that left no type possible */
    uint64_t word;       /* the hash of `untyped`, which is odd; IMP_MANY_WORDS once another plain text has occurred */
    uint32_t words;      /* for null, that occur (worker/ingest/spelling.h) */
    uint64_t sure_nulls; /* the cells that are NULL or \N */
    imp_digits digits;

    /* The other spellings of numbers and dates (value_formats.h) */
    struct {
        unsigned unnatural;
        imp_digits digits;
    } marked[IMP_MARKS];
    uint64_t unfit_dates;     /* the formats that some value rules out */
    uint32_t lengths;         /* of the values with a digit: bit n for n bytes, modulo 32 */
    unsigned signs;           /* bits by imp_sign */
    unsigned units;           /* bits by imp_units, and IMP_NO_UNIT for a number other than zero without one */
    bool dates_differ;        /* two formats read some value differently */
    bool has_marks;           /* some number has a point or a comma */
    bool has_other_spelling;  /* some text has a digit, but is no number or date in the standard form */
    bool has_word;            /* some text has no digit */
    bool has_meaningful_word; /* and is no placeholder for a missing value, such as unknown */
    char placeholder[12];     /* the first one that is; padded with zeros */

    const char *changed[WK_CHANGES]; /* the first value of each kind, after its place */

    /* Of the plain numbers that were added, by whether they begin with 1 to 5 and by their decimals: bit n for n bytes. It only
     * saves time, so it is not merged. Whoever clears one of the facts above must clear it too. */
    uint16_t shapes[2][WK_PLAIN_BYTES - 1];
} imp_values;

typedef struct imp_property {
    struct imp_property *next;
    const char *name;
    imp_values values;
    st_type type;
    bool declared, is_id, dropped;
    bool is_guessed;                     /* no user has declared its type, not even for an earlier import */
    const struct imp_spelling *spelling; /* of its values; NULL before imp_settle_formats */
    bool is_missing_elsewhere;           /* from a row of another type to which its type's rules apply */
    struct imp_link *link, *suggested;   /* of --link; if it only looks like a foreign key */
    int end;                             /* 0: from; 1: to; -1: neither */
} imp_property;

typedef struct imp_type {
    struct imp_type *next;
    const char *name;
    const st_type_def *known;
    struct imp_group *first; /* NULL: no input has its rows */
    bool edge;
    bool undecided; /* no name says whether it is nodes, or what its key is */
    bool implied;   /* endpoints that no input lists become its nodes */
    bool keyed;     /* edges: by their endpoints and `key`; set once the endpoints are known */
    bool referenced, keeps_label, label_lists;
    bool shared;            /* edges of many labels */
    bool shares_nodes;      /* of many labels */
    bool has_several_pairs; /* of node types */
    bool has_row_labels;    /* its mappings fill _labels */
    uint64_t rows;
    imp_property *properties, *key[ST_KEY_MEMBERS_MAX]; /* the key may be _row_id, which is not stored */
    uint32_t property_count, key_count;
    uint32_t set;       /* of its keys; 0: not read */
    const char *no_key; /* why it has none */
    unsigned candidate; /* the next name to try for its key */
    bool numbered;      /* edges give the positions of its rows */
    uint32_t first_position;
    const imp_property *predicate; /* the middle of three columns that look like triples; NULL */
    bool joins_listed_nodes;       /* the other two hold keys of other types */
    struct imp_lookup *lookups;    /* of the columns that links were compared with */
} imp_type;

typedef struct imp_link { /* edges from each node to those that one of its properties refers to (links.h) */
    struct imp_link *next;
    const imp_named_choice *choice; /* NULL in a suggestion */
    const char *option;             /* its item, before the values have completed it */
    imp_type *source, *target;
    imp_property *property;
    imp_property *members[ST_KEY_MEMBERS_MAX]; /* if several give a composite key: all of them, in its order */
    uint32_t member_count;                     /* else 0 */
    const char *column;                        /* of the target; NULL: its key */
    char form;                                 /* 0: each cell is taken as it is */
    const char *label;                         /* that the user gave the edges; NULL */
    const char *name;                          /* of their type */
    bool names_key, names_form;                /* the flag does so, although it need not */
    const char *warning;                       /* for the report; NULL */
    uint64_t references, missing;              /* of a suggestion, as far as they were compared */
} imp_link;

typedef struct imp_column_pairs { /* that are named like endpoints, the most usual first */
    uint32_t count, ends[IMP_PAIRS_MAX][2];
} imp_column_pairs;

typedef struct imp_layout { /* the columns of a table that are not plain properties; IMP_NONE */
    uint32_t id, ends[2], labels[2] /* of nodes, of edges */, kind /* "node" or "relationship" */;
    uint32_t mixed;     /* nonzero: rows without endpoints are nodes */
    uint32_t section;   /* the name of the row's JSON array, else `kind` */
    uint32_t sectioned; /* nonzero: `ends` alone cannot tell nodes from edges, so each section has its own groups */
    imp_column_pairs pairs;
} imp_layout;

typedef struct imp_source { /* a table under inference */
    imp_table *table;
    imp_layout layout;
    const char *type; /* of all its rows, whatever their labels; NULL: by label or file name */
    struct imp_group **groups;
    uint32_t group_count, set;
    bool other_labels; /* than `type` */
    bool label_lists;  /* some row has several labels */
    bool is_surveyed;
    uint32_t null_words; /* that some column reads as null */
} imp_source;

typedef struct imp_pair {
    struct imp_pair *next;
    imp_type *ends[2];
    const char *name; /* of the edge type */
} imp_pair;

typedef struct imp_field { /* a column within a group */
    imp_values values;
    uint64_t nulls;           /* explicit ones */
    imp_example first_padded; /* with a space at either end */
    imp_property *property;
    const char *suffix;          /* of its heading in the plan; NULL: it is not loaded */
    const wk_spelling *spelling; /* that was found, and is part of the suffix; NULL */
    bool reads_null_words;       /* it is text, in which NULL and \N are null */
} imp_field;

typedef struct imp_text {
    struct imp_text *next;
    const char *text;
} imp_text;

typedef struct imp_group {
    struct imp_group *next;
    imp_source *source;
    imp_type *type;
    bool edge;
    bool by_section;     /* the name of its section says whether it is edges */
    const char *section; /* if the layout is sectioned; else NULL */
    wk_cell label;
    imp_text *label_texts; /* of nodes: the different texts in its label column, unless it has many */
    bool has_many_labels;
    uint32_t ends[2]; /* the endpoint columns */
    uint64_t rows;
    imp_field *fields;
    uint32_t room;
    const char *file_ends[2]; /* node types that the file's name gives */
    imp_pair *pairs;
    struct endpoint *endpoints;
    const imp_type *unmatched[2]; /* it gets all these endpoints as new nodes, although none was its key; NULL */
    bool probed;                  /* its endpoints were compared with keys */
    const char *doubt;            /* a warning that these edges may be something else; NULL */
    void *work;                   /* of the running step */
} imp_group;

typedef struct imp_finding_note { /* a warning that waits for the report, since a later round may decide otherwise */
    op_warning code;
    const char *text;
} imp_finding_note;

typedef struct imp_inference {
    imp_job *job;
    uint64_t limit; /* of rows per table */
    imp_source *sources;
    imp_group *groups, **last_group;
    imp_type *types;
    imp_link *links; /* of --link */
    PF_ARRAY(imp_finding_note) findings;
    uint32_t type_count;
    uint64_t fields;
    uint64_t probed;    /* rows whose endpoints were compared with keys */
    uint32_t new_pairs; /* since the types were last counted */
    bool has_triples;   /* some table raises the question whether it holds them */
    bool again;         /* types are now shared or endpoints changed, so inference must start again */
} imp_inference;

/* names.c */
bool imp_is_similar(const char *a, const char *b);        /* but for case, punctuation and plural */
bool imp_refers_to(const char *column, const char *type); /* Person.id, person1_id, fromPerson */
bool imp_ends_in_id(const char *name);                    /* user_id, User.id, userId */
const char *imp_column_name(imp_job *job, const imp_table *table, uint32_t column); /* as a property */
void imp_find_pairs(const imp_job *job, const imp_table *table, imp_column_pairs *pairs);
void imp_warn_of_second_pair(imp_job *job, const imp_table *table, const imp_column_pairs *pairs);
void imp_find_layout(const imp_job *job, const imp_table *table, imp_layout *layout);
const char *imp_type_name(imp_inference *in, imp_group *group);
/* The columns that a value of --endpoints names; NULL for an endpoint without one. */
void imp_chosen_columns(imp_job *job, const char *choice, const char *ret_names[2]);

/* first_row.c */
bool imp_names_columns(const imp_job *job, const imp_table *table); /* its headings name endpoints, or are all usual */

/* headers.c */
sluice_status imp_find_headers(imp_job *job, sluice_error *err);
void imp_warn_of_new_header(imp_job *job, const char *path); /* in a file that is read without one, as remembered */

/* values.c */
bool imp_is_null_word(const wk_cell *cell);
bool imp_is_null_in_text(const imp_job *job, const imp_table *table, const wk_cell *cell); /* NULL or \N */
imp_example imp_example_of(imp_job *job, const imp_table *table, const wk_cell *cell);
bool imp_example_precedes(const imp_example *one, const imp_example *other); /* any precedes none */
imp_merge_fn imp_merge_example;                                              /* keeps the one in the first row */
void imp_values_add(imp_job *job, imp_values *values, const imp_table *table, const wk_cell *cell);
void imp_values_detect_tags(imp_values *values, const wk_cell *cell); /* only that part of imp_values_add */
void imp_warn_of_point_maps(imp_job *job, const char *type, const char *property); /* which has the type json */
void imp_values_declare(imp_values *values, st_type stored);
void imp_values_merge(imp_values *values, const imp_values *more); /* of another file or column */
/* Adds the values of later rows, as if imp_values_add had got them. Their texts may be a worker's (imp_take_text). */
void imp_values_append(imp_job *job, imp_values *values, const imp_values *later);
bool imp_values_may_append(const imp_values *values, const imp_values *later); /* else the misfit is not known */
st_type imp_values_type(const imp_values *values);                             /* WK_UNTYPED: only as text */
/* Notes that many columns share are held back for imp_end_value_report, which prints each once. */
void imp_report_values(imp_job *job, const imp_type *type, const imp_property *property);
void imp_end_value_report(imp_job *job);
/* Sets the checks of the rows after a sample, for a table that is loaded as `type`. */
sluice_status imp_list_inferred(imp_job *job, const imp_table *table, const st_type_def *type, wk_remap *remap,
                                sluice_error *err);

/* groups.c */
sluice_status imp_survey(imp_inference *in, sluice_error *err);

typedef sluice_status imp_group_fn(imp_inference *in, imp_group *group, sluice_error *err);
typedef struct imp_group_pass { /* over the rows of the groups whose `work` is set (passes/pass.h) */
    imp_group_fn *each;         /* row */
    imp_tallies tallies;        /* what `each` changes */
    imp_combiner combiner;
    imp_group_fn *declare; /* calls imp_tally for what it changes only in this group's rows; may be NULL */
    /* After the last row of each piece, with the combiner's context; may be NULL. */
    sluice_status (*finish)(imp_inference *in, void *context, sluice_error *err);
} imp_group_pass;
sluice_status imp_scan_groups(imp_inference *in, uint64_t limit, const imp_group_pass *pass, sluice_error *err);
/* The rows of one group, with `work`. */
sluice_status imp_scan_group(imp_inference *in, const imp_group *group, uint64_t limit, const imp_group_pass *pass,
                             void *work, sluice_error *err);
/* The rows of a node type, with `work`; of a sample, only its rows. */
sluice_status imp_scan_type(imp_inference *in, const imp_type *type, const imp_group_pass *pass, void *work,
                            sluice_error *err);

/* survey.c */
sluice_status imp_add_finding(imp_inference *in, op_warning code, const char *text, sluice_error *err);
void imp_report_findings(imp_job *job);
void imp_note_unmapped(imp_job *job); /* the columns that --ignore-unknown keeps from the loader */
sluice_status imp_assign_types(imp_inference *in, bool edges, sluice_error *err); /* to the groups of one kind */
/* Adds to the hint of a failed import that the key may be wrong, and not the rows (infer/node_keys.c). */
void imp_hint_at_guessed_key(imp_job *job, sluice_status status, sluice_error *err);
imp_type *imp_type_find(const imp_inference *in, const char *name, bool edge);
sluice_status imp_type_get(imp_inference *in, const char *name, bool edge, imp_type **ret_type, sluice_error *err);
imp_property *imp_property_find(const imp_type *type, const char *name);
sluice_status imp_property_get(imp_job *job, imp_type *type, const char *name, imp_property **ret_property,
                               sluice_error *err);
uint32_t imp_column_of(const imp_group *group, const imp_property *property);
const st_type_def *imp_stored_edges(const imp_job *job, const char *label); /* a type of the graph; NULL */
bool imp_stores_column(const st_type_def *edges, const char *name);         /* as a property, perhaps renamed */
/* Is the name `stem`, `joint` and the number of a column? */
bool imp_is_numbered(const char *name, const char *stem, const char *joint);
/* In a table that names this type: would an import take the column for a property `name` that the type lacks? */
bool imp_is_new_column(imp_job *job, const imp_table *table, const st_type_def *type, uint32_t column,
                       const char *name);
bool imp_has_named_endpoints(const imp_group *group); /* the names of those columns give the direction */
bool imp_is_stored(const imp_property *property);     /* it is no endpoint, and not dropped or hidden */
bool imp_is_nullable(const imp_type *type, const imp_property *property);

/* labels.c */
/* Adds the labels of a cell. *ret_fits becomes false at a text that is no label. */
sluice_status imp_add_labels(wk_name text, st_labels *labels, bool *ret_fits, sluice_error *err);
/* The graph's type for a group whose labels may have been in another order before; else `first`. */
const char *imp_type_of_labels(const imp_job *job, const imp_group *group, const char *first);
sluice_status imp_allow_labels(const imp_group *group, st_schema *schema, sluice_error *err); /* in its known type */
sluice_status imp_note_labels(imp_job *job, imp_group *group, const wk_cell *cell, sluice_error *err);
bool imp_states_labels(const imp_group *group); /* do its nodes have the column :LABEL of neo4j-admin? */
/* Sets type->has_row_labels. With `json`, it also writes the labels of a new type as members of its object. */
sluice_status imp_find_labels(imp_inference *in, imp_type *type, st_json *json, sluice_error *err);
/* Sets is_missing_elsewhere for the properties of new node types. Call it after imp_find_labels. */
void imp_find_missing_elsewhere(imp_inference *in);
/* Appends the JSON of a row's _labels, from its label column; nothing if it has only those of its type. */
sluice_status imp_put_row_labels(const st_type_def *type, const wk_cell *cell, pf_buffer *text, sluice_error *err);
wk_name imp_first_label(const wk_cell *cell);

/* sharing.c */
/* Would the pairs so far make imp_find_sharing set in->again? */
sluice_status imp_count_types(imp_inference *in, bool *ret_too_many, sluice_error *err);
sluice_status imp_find_sharing(imp_inference *in, sluice_error *err); /* may set in->again */
const char *imp_shared_type(imp_job *job, wk_name space);             /* the name of the type for an id space */
/* Replaces *name if the group's nodes go to a shared type. */
sluice_status imp_place_nodes(imp_job *job, const imp_group *group, const char **name, sluice_error *err);

/* evolve.c */
/* May this property of the graph take the type of its first values? Without --evolve, only if a rule made its column. */
sluice_status imp_may_retype(imp_job *job, const st_type_def *type, const char *name, bool *ret_may, sluice_error *err);
/* If it may not: warns if only values in _extra keep its empty column from taking the type of the input's. */
sluice_status imp_check_blocked_retype(imp_inference *in, const st_type_def *type, const imp_property *property,
                                       sluice_error *err);
sluice_status imp_find_growth(imp_inference *in, sluice_error *err); /* sets job->grown */
void imp_put_growth(imp_job *job, st_json *json, bool edges);        /* its changed types, as members of a schema */

#endif
