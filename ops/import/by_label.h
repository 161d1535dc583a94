/*
 * Loading by label. The loader knows types, keys and columns. This pass translates inputs that name labels, identify elements
 * by unique values, or have values that fit no column. It reads one snapshot, grows a copy of its schema as a statement would,
 * and extracts each row for the type that holds it (worker/ingest/format_mapped.c).
 *
 *   by_label.c       which loads need the pass; its inputs, and the load that follows
 *   label_values.c   what an input's columns mean, and how a value is read, whichever type will hold it
 *   label_match.c    the node that a row or an endpoint names
 *   label_edges.c    the edge that a row names
 *   label_probes.c   the stored rows that have a unique value
 *   label_stored.c   the stored values that a row repeats
 *   label_repeats.c  a node that an upsert names under several names
 *   label_shares.c   the share of a label's rows that a sync deletes
 *   label_passes.c   another pass after a conflict
 *   label_routes.c   the extracted rows; a *route* has those of one input for one type
 *
 * Nodes come before edges, so an edge can name a node of the same load. The pass writes only temporary files, and the load
 * commits only while its basis holds (adapters/load/load_basis.h).
 */
#ifndef OPS_IMPORT_BY_LABEL_H
#define OPS_IMPORT_BY_LABEL_H

#include "ops/import/survey.h"
#include "platform/number_map.h"
#include "store/labels/rule_values.h"
#include "store/labels/source.h"
#include "store/schema/convert.h"
#include "store/schema/extra.h"
#include "store/schema/placement.h"

typedef enum lab_need {
    LAB_NEVER,
    LAB_AFTER_FAILURE,   /* of the load or import as it is */
    LAB_BEFORE_EVOLVING, /* which would convert the values that statements wrote */
    LAB_FIRST            /* the load as it is could succeed with another result */
} lab_need;

sluice_status lab_find_need(imp_job *job, lab_need *ret_need, sluice_error *err);
/* The job's tables are open. *ret_needed false: nothing was loaded, since the pass found nothing to translate before it ended. */
sluice_status lab_load(imp_job *job, co_load_result *result, bool *ret_needed, sluice_error *err);
bool lab_has_index_or_tuple(const st_type_def *type, uint32_t property);
/* Is it an inferred string column without a value? By label, such a vector column counts too. */
sluice_status lab_is_provisional(st_snapshot *snapshot, uint64_t table, const char *name, bool by_label, bool *ret_is,
                                 sluice_error *err);
/* Limits a sync or an overwrite of the table to the rows of these sources, in job->basis and job->options.
 * `exactly`: to the nodes that have no further label. */
sluice_status lab_cover(imp_job *job, st_snapshot *snapshot, uint64_t table, st_source *const *sources, uint32_t count,
                        bool exactly, sluice_error *err);

/* Prepares job->options and job->basis from the snapshot, and loads. The options are restored afterwards. */
typedef sluice_status lab_pass_fn(imp_job *job, st_snapshot *snapshot, void *context, co_load_result *result,
                                  sluice_error *err);
sluice_status lab_run_passes(imp_job *job, lab_pass_fn *pass, void *context, co_load_result *result, sluice_error *err);

/* Does the load delete stored rows that its inputs lack? A sync with --where does too. */
static inline bool lab_replaces(const imp_job *job)
{
    return job->options.mode == CO_LOAD_OVERWRITE || job->options.mode == CO_LOAD_SYNC;
}

/* ---- within the pass ---- */

typedef enum lab_role {
    LAB_FROM,
    LAB_TO,
    LAB_ID,
    LAB_LABELS,
    LAB_EXTRA,
    LAB_PROPERTY, /* the roles above are also the fields that the pass adds to each row */
    LAB_PASSED,   /* the loader interprets it */
} lab_role;

typedef struct lab_value {
    st_type type;
    st_datum datum; /* null also if only the loader can parse it */
    bool present;
    bool tagged;  /* it was tagged JSON; with the type json, it must spill */
    bool decoded; /* the cell does not have its text */
    bool kept;    /* it is the stored value */
} lab_value;

typedef struct lab_field { /* a column of an input */
    lab_role role;
    const char *name;              /* of the property, which may be an endpoint's; else NULL */
    const char *heading;           /* for the loader */
    wk_heading parts;              /* of the input's heading */
    st_type type;                  /* values are read as this if they can be */
    bool exact;                    /* but a JSON number or string keeps its kind */
    bool literal;                  /* and no JSON string is a date */
    bool loose;                    /* the property can have values of any type */
    bool by_cell;                  /* each CSV cell has its natural type instead of `type` */
    bool warned;                   /* of a value with an unexpected type */
    const st_column_spec *scanned; /* the property's column in a scan of the label, or NULL */
    const char *member;            /* st_source_member of that */
    bool was_text;                 /* the label has stored strings in it */
    imp_values values;
    lab_value value; /* in the current row */
    st_datum_room room;
} lab_field;

typedef struct lab_input {
    imp_table *table;
    const char *name;
    const char *only; /* if not NULL, its rows are those with this text in the table's `label_column` */
    uint32_t label_column;
    st_source *source, *ends[2]; /* an end is NULL if the loader finds that endpoint */
    bool edge;
    bool from_scan;   /* it has the hidden columns of a label's scan */
    bool warned;      /* of such a row that is not stored */
    st_labels labels; /* of each row */
    PF_ARRAY(lab_field) fields;
    uint32_t columns[LAB_PROPERTY];  /* the first with each role; IMP_NONE */
    PF_ARRAY(const st_rule *) rules; /* the constraints that it has the properties of; a key first, then by column */
    struct lab_route *routes, *last_route;
    wk_dialect dialect; /* of the routes */
    uint64_t rows;
    uint64_t remaining; /* stored rows of its name that a sync has matched */
    bool may_repeat;    /* a later input of an upsert can name its nodes under another name */
} lab_input;

typedef struct lab_element {
    uint64_t table;    /* 0: none */
    pf_buffer key;     /* its text; of an edge, only `_id` */
    st_element stored; /* its row in the snapshot, if it was found there */
} lab_element;

typedef struct lab_type {
    struct lab_route *routes; /* the newest first */
    bool matched;             /* the basis has its identities */
    bool grouped;             /* its rows are in pass->groups */
} lab_type;

typedef struct lab_pass {
    imp_job *job;
    st_snapshot *snapshot;
    const st_schema *base;
    st_schema *schema; /* grown */
    st_pair_index pairs;
    PF_ARRAY(lab_type) types; /* by position in `schema` */
    co_load_mode mode;
    lab_input *inputs;
    uint32_t input_count;
    uint32_t set; /* of all its keys, each of which starts with a tag */
    uint64_t next_id;
    uint64_t row_bytes; /* for st_reader_limit_unpacked */
    pf_buffer keys;     /* the declared keys of remembered nodes, each after its length */
    bool needed;
    PF_ARRAY(st_elements) groups; /* the stored edges of shared types, by relationship type */
    pf_number_map values;         /* see label_probes.c */
    uint64_t misses;
    bool has_values, limits_shares;

    /* The current row */
    lab_input *input;
    lab_element element, ends[2];
    bool exists; /* in the snapshot */
    pf_buffer labels, extra, row, value, text;
    st_extra stored; /* the members of the first element that lab_keep_stored read */
    st_converter scratch;
    st_elements found;
    wk_fault fault;
} lab_pass;

static inline const wk_cell *lab_cell(const lab_input *input, lab_role role) /* NULL without a value */
{
    return imp_has_value(input->table, input->columns[role]) ? &input->table->cells[input->columns[role]] : NULL;
}

static inline bool lab_has_row(const lab_input *input)
{
    const wk_cell *cell = input->only ? &input->table->cells[input->label_column] : NULL;
    return !cell || imp_equals((wk_name){cell->text, cell->length}, input->only);
}

/* Fails the current row, which --on-error skip then rejects. */
#define LAB_REFUSE(pass, status, remedy, ...)                                                                          \
    (wk_fault_set(&(pass)->fault, status, __VA_ARGS__),                                                                \
     imp_fail((pass)->input->table, (pass)->input->table->line, status, remedy, err, "%s", (pass)->fault.text))

/* by_label.c. Calls `each` for the live rows of a type. */
typedef sluice_status lab_row_fn(void *context, st_element row, sluice_error *err);
sluice_status lab_each_row(imp_job *job, st_snapshot *snapshot, uint64_t table, lab_row_fn *each, void *context,
                           sluice_error *err);

/* label_values.c */
sluice_status lab_survey(lab_pass *pass, sluice_error *err); /* lists the fields, and guesses input->edge */
sluice_status lab_bind_fields(lab_pass *pass, sluice_error *err);
uint32_t lab_find_field(const lab_input *input, const char *property); /* IMP_NONE */
bool lab_kind_fits(const imp_table *table, uint32_t column,
                   st_type type); /* as the loader requires of the input's format */
void lab_read_value(const lab_pass *pass, uint32_t column);
sluice_status lab_check_kind(lab_pass *pass, uint32_t column, sluice_error *err); /* of a value that will be stored */
/* Reads a CSV field as a string if it was read as something else, and the reverse. False if it cannot be both. */
bool lab_reread_value(const lab_pass *pass, uint32_t column);
sluice_status lab_read_tagged(lab_pass *pass, uint32_t column, sluice_error *err); /* after lab_read_value */
bool lab_is_loose(const st_schema *schema, const st_type_def *type, int property); /* may its values spill? */
sluice_status lab_put_member(lab_pass *pass, uint32_t column, sluice_error *err);  /* into pass->extra */

/* label_probes.c. Sets pass->found, for a constraint of the base. */
sluice_status lab_find_stored(lab_pass *pass, const st_rule *rule, st_datum value, sluice_error *err);

/* label_stored.c */
static inline bool lab_keeps_stored(const lab_pass *pass)
{
    return !pass->input->source->type && !pass->input->only && pass->mode != CO_LOAD_INSERT &&
           pass->mode != CO_LOAD_DELETE;
}
sluice_status lab_find_scanned(const lab_input *input, lab_field *field, const char *name, sluice_error *err);

/* label_match.c, label_edges.c */
sluice_status lab_prepare_matching(lab_pass *pass, sluice_error *err);
sluice_status lab_take_node(lab_pass *pass, sluice_error *err);
sluice_status lab_take_edge(lab_pass *pass, sluice_error *err);

/* label_routes.c */
typedef struct lab_route {
    struct lab_route *next, *next_of_type;
    const lab_input *input;
    uint64_t table, rows;
    imp_stream *stream;
    struct lab_target *targets; /* per field */
    bool borrowed;              /* it has only rejects, and its type is not one of the input's */
} lab_route;
/* Valid until the next call. All nodes are placed before an edge type is asked for, so no type changes its position. */
sluice_status lab_type_get(lab_pass *pass, uint64_t table, lab_type **ret_type, sluice_error *err);
sluice_status lab_route_get(lab_pass *pass, uint64_t table, lab_route **ret_route, sluice_error *err);
sluice_status lab_put_row(lab_pass *pass, sluice_error *err);
sluice_status lab_put_reject(lab_pass *pass, const wk_fault *fault, sluice_error *err);
sluice_status lab_route_rejects(lab_pass *pass, sluice_error *err); /* after all inputs, for one that has no type */
sluice_status lab_route_input(lab_pass *pass, const lab_route *route, co_load_input *ret_input, sluice_error *err);

/* label_shares.c */
bool lab_limits_shares(const lab_pass *pass);
sluice_status lab_count_remaining(lab_pass *pass, sluice_error *err); /* the current row, which exists */
sluice_status lab_check_shares(lab_pass *pass, sluice_error *err);    /* and lifts the loader's limit */

/* label_repeats.c */
void lab_prepare_repeats(lab_pass *pass);
sluice_status lab_check_repeat(lab_pass *pass, sluice_error *err);  /* before the current row is put */
sluice_status lab_remember_node(lab_pass *pass, sluice_error *err); /* after that */

#endif
