/*
 * Sources: the rows that a name stands for, as one table, whichever types and columns hold them.
 *
 * | name           | rows                                                                                      |
 * |----------------|-------------------------------------------------------------------------------------------|
 * | Person, KNOWS  | in an open graph, those with this label or relationship type, if there is one             |
 * |                | otherwise those of the type with this name, or else again those with this label           |
 * | type:Person    | those of the type with this name, in the columns as they are stored                       |
 * | A_B, A_KNOWS_B | otherwise an *alias*: the rows of shared types whose own type would have had this name    |
 * | :A, :A:B       | the nodes with these labels; if there is no such label, the relationships of this type    |
 * | [:KNOWS]       | the relationships of this type                                                            |
 *
 * st_resolve_name applies the first and the third row. The other functions take its result, in which a type's name means the type.
 *
 * A *part* is a type that may have such rows. A source has one column for each property. Its type holds every value
 * exactly: a wider one for different numbers, and json for values of several kinds. A source that names a type has the
 * columns of that type's layout. So it shows a spilled value twice, in its column and in `_extra`, which has its exact kind.
 *
 * A source borrows its schema and snapshot, and belongs to that snapshot's thread. Closing it uses neither.
 */
#ifndef STORE_LABELS_SOURCE_H
#define STORE_LABELS_SOURCE_H

#include "platform/arena.h"
#include "store/read/memos.h"
#include "store/read/scan_slice.h"
#include "store/schema/scope.h"

#define ST_TYPE_PREFIX "type:"

typedef enum st_wanted { ST_WANT_ANY, ST_WANT_NODES, ST_WANT_EDGES } st_wanted;

typedef struct st_part {
    const st_type_def *type;
    bool whole; /* all its rows belong to the source */
} st_part;

typedef struct st_source { /* read-only */
    const char *name;
    const st_schema *schema;
    const st_type_def *type;   /* if the name is a type's; it is then the only part */
    st_scope scope;            /* its labels are in strcmp order */
    bool alias;                /* one part; nodes have no other labels, and edges have their endpoints in `ends` */
    struct st_source *ends[2]; /* of an alias of edges: each a type or an alias */
    st_part *parts;            /* in the schema's order */
    uint32_t part_count;
    bool row_ids; /* a part is a node type without a key */

    /* Set by st_source_describe. */
    const st_column_spec *specs;
    uint32_t count;
    uint32_t shown_count;  /* the others have no values, and are read only by name */
    uint32_t tested_count; /* `specs` goes on with the facets that filters use (filter.c) */
    const char *omitted;   /* a label's property for which there is no column left, or NULL */

    st_snapshot *snapshot; /* NULL if it was made from a schema */
    struct st_source_state *state;
    pf_arena arena;
} st_source;

/* ---- names (source.c); these read no rows ---- */

/* Opens what a user's name means (st_resolve_name). */
sluice_status st_source_open_given(st_snapshot *snapshot, const char *name, st_wanted wanted, st_source **ret_source,
                                   sluice_error *err);
/* USAGE, as from st_snapshot_type, if the name means nothing. A type of the wrong kind is found unless a label of the
 * wanted kind has its name. */
sluice_status st_source_open(st_snapshot *snapshot, const char *name, st_wanted wanted, st_source **ret_source,
                             sluice_error *err);
/* The same, but an alias may be in any case, and *ret_source is NULL if the name means nothing. */
sluice_status st_source_open_folded(st_snapshot *snapshot, const char *name, st_source **ret_source, sluice_error *err);
/* The scope is copied. Without labels and a type, it means all nodes or all relationships. There may be no part. */
sluice_status st_source_open_scope(st_snapshot *snapshot, const st_scope *scope, st_source **ret_source,
                                   sluice_error *err);
/* From a schema alone, so it cannot be read. A type's name is always found. *ret_source is NULL if the name means nothing. */
sluice_status st_source_find(const st_schema *schema, const char *name, st_wanted wanted, st_source **ret_source,
                             sluice_error *err);
void st_source_close(st_source *source);                                /* NULL allowed */
const st_part *st_source_part(const st_source *source, uint64_t table); /* or NULL */
/* Is the name that of a label or a relationship type? If so, spells it as :Doc or [:CITES]. If it is both, ST_WANT_ANY
 * chooses the kind of the type with that name, or else nodes. */
#define ST_LABEL_NAME_BYTES 260
bool st_spell_label(const st_schema *schema, const char *name, st_wanted wanted, char ret_name[ST_LABEL_NAME_BYTES]);
/* The meaning of a name that a user gave to a reader or a writer, from the schema alone. In an open graph, the name of a label or
 * a relationship type means that label, and the result is its spelling in `label`. For type:NAME, the result is NAME, so never
 * resolve a result again. For any other name, the result is `name`. */
const char *st_resolve_name(const st_schema *schema, const char *name, st_wanted wanted,
                            char label[ST_LABEL_NAME_BYTES]);
/* Returns `status`. If that refuses a request to a type, and other types may have rows with the label of its name, the hint
 * gets the label's spelling. `source` may be NULL. */
sluice_status st_source_hint_at_label(const st_source *source, sluice_status status, sluice_error *err);
/* Calls `each` at least once for every label and relationship type that the schema knows. */
typedef void st_label_fn(void *context, const char *label, bool edge);
void st_each_label(const st_schema *schema, st_label_fn *each, void *context);
/* Does a row with this value in st_label_column belong? It does not test the endpoints of an alias. */
bool st_source_has_labels(const st_source *source, const st_part *part, st_datum cell);

/* ---- single rows (source_rows.c); a place is fragment << 32 | position ---- */

/* The type need not be a part. */
sluice_status st_source_has_row(st_source *source, const st_type_def *type, uint64_t place, bool *ret_has,
                                sluice_error *err);
/* The name of the row's type or, if that is shared, the row's alias. */
#define ST_ALIAS_BYTES 256
sluice_status st_row_type_name(st_snapshot *snapshot, const st_type_def *type, uint64_t place,
                               char ret_name[ST_ALIAS_BYTES], sluice_error *err);
/* Sets `names` to an alias for each label set or relationship type of a shared type, each with a zero byte. It is empty
 * unless they divide the type's rows among them. */
sluice_status st_type_aliases(st_snapshot *snapshot, const st_type_def *type, pf_buffer *names, sluice_error *err);
/* Adds a row of a part to the open object, with one member for each property. It needs no st_source_describe. */
sluice_status st_source_row_json(st_source *source, const st_type_def *type, uint64_t place, struct st_json *json,
                                 sluice_error *err);
/* Appends a row of a part to one builder for each of `columns` (NULL: the first `count`) of a described source. */
sluice_status st_source_row(st_source *source, const st_type_def *type, uint64_t place, const uint32_t *columns,
                            uint32_t count, st_column_builder *const *builders, sluice_error *err);

/* ---- columns (source_columns.c) ---- */

/* Chooses the columns, once. It reads `_extra`, shared types, and the columns of properties that have several types. */
sluice_status st_source_describe(st_source *source, sluice_error *err);
/* How a source that names a type shows a property with values of several types. */
typedef enum st_form {
    ST_FORM_SQL,   /* as a label does; that is what st_source_describe chooses */
    ST_FORM_ARROW, /* numbers in a wider type, and anything else as strings */
    ST_FORM_JSON,  /* as json, so 10 stays 10 */
    ST_FORM_CSV    /* as strings */
} st_form;
sluice_status st_source_describe_as(st_source *source, st_form form, sluice_error *err);
/* The same for an export of a type. In `_extra`, each row also gets the mark that worker/ingest/echo.h describes. */
#define ST_EXPORT_MARK  "_stored"
#define ST_MARK_AS_TEXT "as_text"
sluice_status st_source_describe_export(st_source *source, st_form form, sluice_error *err);
/* The same for a source that names a type, if only these rows will be read. It reads no others. */
sluice_status st_source_describe_rows(st_source *source, const st_row_places *places, st_form form, sluice_error *err);
/* USAGE, with the nearest name, if a described source has no such column. */
sluice_status st_source_column(const st_source *source, const char *name, size_t length, uint32_t *ret_column,
                               sluice_error *err);

/* ---- filters (source_filter.c) ---- */

typedef struct st_where st_where; /* a condition on a source, which owns it; NULL: none */

/* As st_filter_parse_with. Describes the source, unless `text` is NULL. */
sluice_status st_source_where(st_source *source, const char *text, const char *parameters, st_where **ret_where,
                              sluice_error *err);
/* The same from a filter on `specs` (NULL allowed), which it takes over, also on failure. */
sluice_status st_source_adopt(st_source *source, st_filter *filter, st_where **ret_where, sluice_error *err);
/* The filter for the rows of a part that belong to the source and meet the condition; NULL if all do. The source owns it.
 * It serves selection.h and st_scan_narrow, with the type's indexes, but not st_filter_meets or st_filter_apply. */
sluice_status st_source_filter(st_source *source, st_where *where, const st_part *part, const st_filter **ret_filter,
                               sluice_error *err);
/* The same test for one row. The type need not be a part. */
sluice_status st_source_meets(st_source *source, st_where *where, const st_type_def *type, uint64_t place,
                              bool *ret_meets, sluice_error *err);

/* ---- scans (source_scan.c); fragments are numbered through all parts ---- */

typedef struct st_reading {
    const uint32_t *columns; /* of a described source; they must outlive the scan. NULL: the first `count` */
    uint32_t count;
    bool row_ids;
    st_where *where;
    enum { ST_READ_ONCE, ST_READ_KEPT, ST_READ_DETACHED } mode; /* as in snapshot.h; the last needs one fragment */
    bool ranged;
    uint32_t first, end;   /* of the fragments, if `ranged` */
    const st_slice *slice; /* of a source that names a type, without a filter; or NULL */
    st_watch watch;        /* as for st_scan_watch */
} st_reading;
typedef struct st_source_scan st_source_scan;

sluice_status st_source_scan_open(st_source *source, const st_reading *reading, st_source_scan **ret_scan,
                                  sluice_error *err);
/* As st_scan_next and st_scan_retry_detached. */
sluice_status st_source_scan_next(st_source_scan *scan, const st_batch **ret_batch, sluice_error *err);
sluice_status st_source_scan_retry(st_source_scan *scan, const st_batch **ret_batch, sluice_error *err);
void st_source_scan_close(st_source_scan *scan); /* NULL allowed */
sluice_status st_source_fragments(st_source *source, uint32_t *ret_count, sluice_error *err);
/* The list that has a fragment, and its index there. Call st_source_fragments first. */
sluice_status st_source_fragment(st_source *source, uint32_t number, const st_table_list **ret_list,
                                 uint32_t *ret_index, sluice_error *err);
sluice_status st_source_count_part(st_source *source, const st_part *part, uint64_t *ret_rows, sluice_error *err);
sluice_status st_source_count(st_source *source, uint64_t *ret_rows, sluice_error *err);

#endif
