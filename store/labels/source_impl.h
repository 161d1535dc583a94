/*
 * Inside of a source (source.h). Nothing here changes once a scan that uses it is open, so detached scans may read it.
 */
#ifndef STORE_LABELS_SOURCE_IMPL_H
#define STORE_LABELS_SOURCE_IMPL_H

#include "platform/array.h"
#include "store/labels/source.h"
#include "store/schema/extra.h"
#include "store/schema/families.h"

#define ST_UNLABELED "unlabeled" /* the alias of nodes without labels */

struct st_where {
    st_filter *filter; /* on `specs`; NULL: it only tests that rows belong to the source */
    uint32_t *tested, count;
    const st_filter **of_part; /* each is NULL until it is needed */
};

typedef struct st_source_state {
    st_column_spec *layout; /* of source->type; `specs` borrows from it */
    uint32_t layout_count;
    const char **members; /* for each of `specs`, its name in `_extra` if it shows values from there; NULL: none does */
    st_where everything;
    st_filter *ends;               /* of an alias of edges, on their layout */
    PF_ARRAY(st_filter *) filters; /* all that the source owns */
    uint32_t *starts;              /* the number of each part's first fragment, and then their count */
    const st_row_places *sample;   /* during st_source_describe_rows */
    st_part only;
    st_form form;
    bool as_stored;                /* its name was type:NAME */
    bool for_export;               /* `_extra` marks every echo */
    bool for_groups;               /* equal numbers in a column of several kinds get equal texts: 10.0 becomes 10 */
    bool folds;                    /* the case of an alias does not matter */
    const st_column **row_columns; /* kept for the next st_stored_row: a wide one would be mapped for each row */
    size_t row_room;
} st_source_state;

static inline const char *st_source_member(const st_source *source, uint32_t column)
{
    return source->state->members ? source->state->members[column] : NULL;
}

/* Has it a column `_labels` with every node's labels? */
static inline bool st_source_shows_labels(const st_source *source)
{
    return source->name[0] == ':' && !source->scope.edges;
}

static inline uint32_t st_layout_width(const st_type_def *type)
{
    return type->property_count + (type->edge ? 2 : 0);
}

/* The position of a column in the type's layout, or -1; and its name and type. */
int st_stored_column(const st_type_def *type, const char *name);
const char *st_stored_name(const st_type_def *type, uint32_t column);
st_type st_stored_type(const st_schema *schema, const st_type_def *type, uint32_t column);
bool st_source_shows(const st_source *source, const char *stored_name);
/* Takes the first label off A:`b:c`, in place, as strsep does. It is empty if its backticks do not match.
 * `whole`: a colon does not end a label without them. */
const char *st_take_label(char **rest, bool whole);

/* The name of a member's column: its own, unless a hidden column or an endpoint has that. NULL if it can have none. */
const char *st_member_column(const st_source *source, const st_node *member, char room[ST_ALIAS_BYTES]);
/* Appends one label or type name to an alias, which starts empty. */
void st_alias_append(char alias[ST_ALIAS_BYTES], st_datum word);

/* A projection computes columns of the source from those of one part. */
typedef struct st_projected {
    const st_column_spec *spec;
    const char *member;
    int at;                         /* in the part's layout, or -1 */
    bool labels;                    /* a null stands for the type's labels */
    bool as_text;                   /* values of any type are shown as strings */
    bool same_type;                 /* as the part's column has */
    bool has_marks;                 /* it is `_extra`, and some rows may need the mark */
    char stored_type[ST_TYPE_TEXT]; /* the name of that type, if Arrow has the column in another; else empty */
    const char *echo_mark;          /* the mark of a cell that shows a member */
    st_node mark;                   /* of the current row */
    st_column_builder *builder;
    st_column_builder *target; /* of the current rows; NULL: they need no work */
} st_projected;

typedef struct st_projection {
    const st_type_def *type;
    st_projected *columns;
    uint32_t count;
    int extra;   /* the position of `_extra` if it is needed, or -1 */
    bool stored; /* the part's columns are the result */
    bool for_groups, for_export;
    bool marks_unspilled; /* a row without `_extra` may need the mark too */
    bool has_points;      /* the schema does */
    st_converter scratch;
} st_projection;

/* `columns` NULL: the first `count`. Free it also on failure. */
sluice_status st_projection_begin(const st_source *source, const st_type_def *type, const uint32_t *columns,
                                  uint32_t count, st_projection *ret_projection, sluice_error *err);
void st_projection_free(st_projection *projection);
void st_projection_mark(const st_projection *projection, bool *needed); /* by the part's layout, as is `stored` below */
/* The results are valid as long as `stored` is, and until the next call. Rows with 0 in `keep` (NULL: none) are undefined. */
sluice_status st_project(st_projection *projection, const st_column *const *stored, uint64_t first, uint64_t rows,
                         const uint8_t *keep, st_column *ret_columns, sluice_error *err);

typedef struct st_stored_row { /* its columns stay valid as their fragment does */
    st_table_reader *reader;
    const st_column **columns; /* by the layout; the caller frees it, also on failure */
    uint64_t row;
    size_t room; /* the columns that fit */
} st_stored_row;
/* Reads the `needed` columns (NULL: all) of the batch with this place. *ret_row is zeroed, or has memory to reuse. */
sluice_status st_stored_row_read(st_snapshot *snapshot, const st_type_def *type, uint64_t place, const bool *needed,
                                 st_stored_row *ret_row, sluice_error *err);

static inline st_datum st_cell(const st_column *column, uint64_t row)
{
    return column && !st_column_is_null(column, row) ? st_column_datum(column, row) : (st_datum){0};
}

/* A scan of stored columns, in the rows of a part that belong to the source. Close it also on failure. */
sluice_status st_part_scan(st_source *source, const st_part *part, const uint32_t *columns, uint32_t count,
                           st_scan **ret_scan, sluice_error *err);

/* source_shapes.c: appends rows of the part's type, in order, such that every live row is like one of them in its labels and
 * in what these columns mean for a source's types. `columns` has room for one more. */
sluice_status st_part_examples(st_snapshot *snapshot, const st_part *part, uint32_t *columns, uint32_t count,
                               st_row_places *places, sluice_error *err);
/* Can a value of the type need more digits than a float64 has, although another does not? */
bool st_type_has_long_integers(st_type type);

/* source_cache.c: either may do nothing. st_source_recall appends. */
bool st_source_recall(const st_source *source, pf_buffer *bytes);
void st_source_remember(const st_source *source, const void *bytes, size_t length);

#endif
