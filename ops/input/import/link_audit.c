/*
 * See link_audit.h. A diff of the commit finds the nodes to examine: those that are new or have another reference, those that
 * have lost or gained an edge, and those with an edge to a node whose referenced column has changed. The first stale one ends the audit.
 *
 * Values are compared by the hashes of their texts, since an endpoint may be stored in a narrower type than its key. They are
 * compared as sets, since a repeated item makes no second edge of a type with a key.
 */
#include "ops/input/import/link_audit.h"
#include "ops/input/import/links.h"
#include "store/diff/diff.h"
#include "store/read/row_cursor.h"
#include "worker/ingest/spelling.h"

enum { NODES, EDGES, TARGETS, TABLES };
enum { FROM_COLUMN, TO_COLUMN };

typedef PF_ARRAY(uint64_t) numbers;

typedef struct audit {
    st_snapshot *before, *after; /* of the diff */
    st_snapshot *probed;         /* `after` again, since probes would invalidate the columns that the diff holds */
    const st_type_def *types[TABLES];
    st_row_cursor rows[TABLES]; /* in `probed` */
    int column;                 /* of the nodes */
    int referenced;             /* of the targets; -1: a key that is not one column */
    bool refers_to_key, only_targets;
    char form;
    bool is_stale;

    /* Of the node that is being examined */
    numbers wanted, linked; /* hashes of its references, and of the values that its edges lead to */
    numbers edges;          /* places */
    pf_buffer cell, value;  /* the texts of its column, and of one reference */
    st_datum_room room;
} audit;

/* ---- one node ---- */

static sluice_status add_place(void *places, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    (void)stop;
    return PF_ARRAY_PUSH((numbers *)places, err, ST_PLACE(fragment, position));
}

/* The places of the edges whose source or target is the node in a->rows[table], which has a key of one column. */
static sluice_status list_edges(audit *a, int table, numbers *places, sluice_error *err)
{
    const st_column *key = &a->rows[table].columns[a->types[table]->key[0]];

    places->count = 0;
    return st_table_each_match(a->rows[EDGES].reader, table == NODES ? ST_RUN_FROM : ST_RUN_TO, 0, &key, 1,
                               a->rows[table].row, add_place, places, err);
}

/* Moves a->rows[table] to the node that an endpoint names, if it exists. */
static sluice_status find_node(audit *a, int table, const st_column *endpoint, uint64_t row, bool *ret_found,
                               sluice_error *err)
{
    uint32_t fragment = 0;
    uint64_t position = 0;

    PF_TRY(st_table_find_key(a->rows[table].reader, &endpoint, 1, row, ret_found, &fragment, &position, err));
    return *ret_found ? st_row_cursor_load(&a->rows[table], ST_PLACE(fragment, position), err) : SLUICE_OK;
}

static sluice_status add_value(audit *a, st_type type, st_datum value, numbers *hashes, sluice_error *err)
{
    a->value.length = 0;
    PF_TRY(st_datum_text(type, value, &a->value, err));
    return PF_ARRAY_PUSH(hashes, err, pf_xxh64_of(a->value.data, a->value.length));
}

static sluice_status add_reference(void *context, const wk_cell *item, sluice_error *err)
{
    audit *a = context;
    const st_type type = a->types[TARGETS]->properties[a->referenced].type;
    st_datum value = {0};
    sluice_error error = {0};

    const sluice_status status = wk_parse_spelled(&(wk_spelling){0}, true, type, (st_text_style){0},
                                                  (st_datum){item->text, item->length}, &a->room, &value, &error);
    a->is_stale |= status != SLUICE_OK || !value.bytes; /* no node can have that value */
    return a->is_stale ? SLUICE_OK : add_value(a, type, value, &a->wanted, err);
}

static sluice_status list_references(audit *a, const st_column *column, uint64_t row, sluice_error *err)
{
    const st_property *referenced = &a->types[TARGETS]->properties[a->referenced];
    const st_type type = a->types[NODES]->properties[a->column].type;
    const bool is_list = st_type_kind(type) == ST_LIST;

    a->cell.length = 0;
    PF_TRY((is_list ? st_value_json : st_value_text)(column, row, &a->cell, err));
    const wk_cell cell = {is_list ? WK_CELL_LIST : WK_CELL_STORED, (const char *)a->cell.data, a->cell.length};
    return imp_each_item(&(imp_items){a->form, referenced->type, referenced->name, add_reference, a}, &cell, NULL, err);
}

static sluice_status add_linked_value(audit *a, uint64_t edge, sluice_error *err)
{
    PF_TRY(st_row_cursor_load(&a->rows[EDGES], edge, err));
    const st_column *column = &a->rows[EDGES].columns[TO_COLUMN];
    uint64_t row = a->rows[EDGES].row;
    bool has_value = true;

    if (!a->refers_to_key) {
        PF_TRY(find_node(a, TARGETS, column, row, &has_value, err));
        column = has_value ? &a->rows[TARGETS].columns[a->referenced] : NULL;
        row = a->rows[TARGETS].row;
    }
    a->is_stale |= !has_value || st_column_is_null(column, row);
    return a->is_stale ? SLUICE_OK : add_value(a, column->type, st_column_datum(column, row), &a->linked, err);
}

static void make_set(numbers *hashes)
{
    size_t kept = 0;

    PF_ARRAY_SORT(hashes, pf_compare_u64);
    for (size_t i = 0; i < hashes->count; i++)
        if (kept == 0 || hashes->items[i] != hashes->items[kept - 1])
            hashes->items[kept++] = hashes->items[i];
    hashes->count = kept;
}

static bool is_subset(const numbers *part, const numbers *all)
{
    size_t found = 0;

    for (size_t i = 0; i < all->count && found < part->count; i++)
        found += all->items[i] == part->items[found];
    return found == part->count;
}

/* The node in a->rows[NODES]. */
static sluice_status examine_node(audit *a, sluice_error *err)
{
    const st_column *column = &a->rows[NODES].columns[a->column];
    const bool has_reference = !st_column_is_null(column, a->rows[NODES].row);

    a->wanted.count = a->linked.count = 0;
    PF_TRY(list_edges(a, NODES, &a->edges, err));
    if (!has_reference || a->referenced < 0) {
        a->is_stale = has_reference || a->edges.count > 0;
        return SLUICE_OK;
    }
    PF_TRY(list_references(a, column, a->rows[NODES].row, err));
    for (size_t i = 0; i < a->edges.count && !a->is_stale; i++)
        PF_TRY(add_linked_value(a, a->edges.items[i], err));
    make_set(&a->wanted);
    make_set(&a->linked);
    a->is_stale |= !is_subset(&a->linked, &a->wanted);
    if (!a->only_targets) /* else the write has the link, and may have omitted a dangling reference */
        a->is_stale |= a->wanted.count != a->linked.count;
    return SLUICE_OK;
}

static sluice_status examine_source(audit *a, const st_column *endpoint, uint64_t row, sluice_error *err)
{
    bool exists = false;

    PF_TRY(find_node(a, NODES, endpoint, row, &exists, err));
    return exists ? examine_node(a, err) : SLUICE_OK;
}

/* ---- the changes ---- */

static bool updates_property(const st_row_change *change, int property)
{
    for (uint32_t i = 0; change->kind == ST_UPDATED && i < change->property_count; i++)
        if (change->properties[i] == (uint32_t)property)
            return true;
    return false;
}

static sluice_status examine_changed_node(audit *a, const st_row_change *change, sluice_error *err)
{
    if (change->kind != ST_INSERTED && !updates_property(change, a->column))
        return SLUICE_OK;
    PF_TRY(st_row_cursor_load(&a->rows[NODES], ST_PLACE(change->to.fragment, change->to.position), err));
    return examine_node(a, err);
}

static sluice_status examine_changed_edge(audit *a, const st_row_change *change, sluice_error *err)
{
    PF_ALWAYS(change->key_count > FROM_COLUMN);
    return change->kind != ST_UPDATED ? examine_source(a, change->key[FROM_COLUMN], change->key_row, err) : SLUICE_OK;
}

static sluice_status examine_changed_target(audit *a, const st_row_change *change, sluice_error *err)
{
    numbers incoming = {0};
    sluice_status status;

    if (!updates_property(change, a->referenced))
        return SLUICE_OK;
    PF_TRY(st_row_cursor_load(&a->rows[TARGETS], ST_PLACE(change->to.fragment, change->to.position), err));
    PF_GOTO(status, done, list_edges(a, TARGETS, &incoming, err));
    for (size_t i = 0; i < incoming.count && !a->is_stale; i++) {
        PF_GOTO(status, done, st_row_cursor_load(&a->rows[EDGES], incoming.items[i], err));
        PF_GOTO(status, done, examine_source(a, &a->rows[EDGES].columns[FROM_COLUMN], a->rows[EDGES].row, err));
    }
done:
    free(incoming.items);
    return status;
}

typedef struct table_audit {
    audit *audit;
    sluice_status (*examine)(audit *a, const st_row_change *change, sluice_error *err);
} table_audit;

/* CANCELLED stops the diff at the first stale node. */
static sluice_status examine_change(void *context, const st_row_change *change, sluice_error *err)
{
    const table_audit *table = context;
    audit *a = table->audit;

    PF_TRY(table->examine(a, change, err));
    for (int i = 0; i < TABLES; i++) /* which keeps decompressed columns within their budget */
        st_row_cursor_close(&a->rows[i]);
    return a->is_stale ? pf_fail(err, SLUICE_CANCELLED, "a stale edge was found") : SLUICE_OK;
}

static sluice_status examine_tables(audit *a, sluice_error *err)
{
    table_audit tables[TABLES] = {{a, examine_changed_node}, {a, examine_changed_edge}, {a, examine_changed_target}};

    for (int i = 0; i < TABLES; i++)
        PF_TRY(st_table_reader_get(a->probed, a->types[i]->table, &a->rows[i].reader, err));
    for (int i = a->only_targets ? TARGETS : 0; i < TABLES; i++)
        if (i != TARGETS || (!a->refers_to_key && a->referenced >= 0))
            PF_TRY(st_diff_table(a->before, a->after, a->types[i]->table, examine_change, &tables[i], err));
    return SLUICE_OK;
}

/* ---- the link ---- */

/* The link may be of an earlier schema, and a property that has got another type has another id. -1 if it is gone. */
static int find_property(const st_type_def *type, const st_property *earlier)
{
    const int at = st_type_find_property_id(type, earlier->id);
    return at >= 0 ? at : st_type_find_property(type, earlier->name);
}

static sluice_status examine_link(audit *a, const imp_stored_link *link, sluice_error *err)
{
    const st_schema *schema = st_snapshot_view(a->probed)->schema;
    const st_type_def *edges = st_schema_find_table(schema, link->edges->table);

    if (!edges)
        return SLUICE_OK;
    const st_type_def *nodes = a->types[NODES] = &schema->types[edges->from];
    const st_type_def *targets = a->types[TARGETS] = &schema->types[edges->to];
    a->types[EDGES] = edges;
    a->column = find_property(nodes, link->column);
    a->refers_to_key = !link->target;
    a->referenced = -1;
    if (targets->key_count == 1)
        a->referenced = link->target ? find_property(targets, link->target) : (int)targets->key[0];
    a->form = link->form ? imp_form_parse((wk_name){link->form, strlen(link->form)}) : (char)IMP_FORM_ONE;
    a->is_stale = nodes->key_count != 1 || (link->target && a->referenced < 0);
    return a->column < 0 || a->is_stale ? SLUICE_OK : examine_tables(a, err);
}

/* A merge that brings a link has broken it where the target had changed, so it is compared with its source instead. */
static sluice_status open_earlier(audit *a, st_graph *graph, const st_reach *parent, const st_reach *source,
                                  const imp_stored_link *link, sluice_error *err)
{
    PF_TRY(st_snapshot_open_commit(graph, parent, &a->before, err));
    if (!source->incarnation || st_schema_find_table(st_snapshot_view(a->before)->schema, link->edges->table))
        return SLUICE_OK;
    st_snapshot_close(a->before);
    a->before = NULL;
    return st_snapshot_open_commit(graph, source, &a->before, err);
}

sluice_status imp_audit_link(st_graph *graph, const co_receipt *commit, const st_reach *source,
                             const imp_stored_link *link, bool only_targets, bool *ret_is_stale, sluice_error *err)
{
    const st_reach place = {commit->incarnation, commit->generation, commit->index};
    const st_reach parent = commit->index > 0 ? (st_reach){place.incarnation, place.generation, place.index - 1}
                                              : (st_reach){place.incarnation, place.generation - 1, ST_INDEX_LAST};
    audit a = {.only_targets = only_targets};
    sluice_status status;

    PF_GOTO(status, done, st_snapshot_open_commit(graph, &place, &a.after, err));
    PF_GOTO(status, done, open_earlier(&a, graph, &parent, source, link, err));
    PF_GOTO(status, done, st_snapshot_open_commit(graph, &place, &a.probed, err));
    status = examine_link(&a, link, err);
done:
    *ret_is_stale = a.is_stale || status == SLUICE_NOT_FOUND;
    if (*ret_is_stale) {
        pf_error_clear(err);
        status = SLUICE_OK;
    }
    for (int i = 0; i < TABLES; i++)
        st_row_cursor_close(&a.rows[i]);
    st_snapshot_close(a.probed);
    st_snapshot_close(a.after);
    st_snapshot_close(a.before);
    free(a.wanted.items);
    free(a.linked.items);
    free(a.edges.items);
    pf_buffer_free(&a.cell);
    pf_buffer_free(&a.value);
    pf_buffer_free(&a.room.buffer);
    return status;
}
