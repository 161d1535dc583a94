/*
 * Merging the edges of a link (merge_links.h). By row id alone, a node whose column both sides have changed would get the
 * edges of both. So each edge that a side has inserted or deleted is judged by the merged value of its node's column. A
 * node that is absent counts as having a value of its own.
 *
 * | The merged value is that of | Outcome                                                                |
 * |-----------------------------|------------------------------------------------------------------------|
 * | one side                    | its new edges stay; the other's insertions and deletions are discarded |
 * | both sides                  | the source's new edge is skipped if the target has an equal new one    |
 * | neither side                | a warning                                                              |
 *
 * All other changes merge as usual, so an update of an edge is never discarded here. Only the nodes that both sides have
 * touched are judged. If several columns fill one edge type, their values count as one.
 *
 * A side that has changed the column loses its edges together with its value, in a conflict that the user has settled. A side
 * that has left the column unchanged has lost no such conflict, so discarding a change of its edges gets a warning. These are
 * no such changes: replacing an edge by an equal one, deleting one that the other side lacks too, and adding an edge that the column names.
 *
 * A link may refer to a column other than the key. A side's new edge to a node whose value the other side has changed gets the
 * warning too. So does a reference from a side that has never had the link, since neither side has its edge.
 */
#include "adapters/merge/rows/merge_links.h"
#include "adapters/merge/base/merge_ruled.h"
#include "adapters/merge/rows/merge_groups.h"
#include "adapters/merge/rows/merge_rows.h"
#include "store/arrow/list.h"
#include "store/format/json.h"
#include "store/format/tree.h"
#include "store/labels/rule_values.h"
#include "store/schema/convert.h"
#include "store/schema/labels.h"
#include "store/state/notes.h"

#define SIDE(side) (1u << (side))
#define BOTH_SIDES (SIDE(MRG_TARGET) | SIDE(MRG_SOURCE))

/* ---- the links ---- */

static uint64_t read_id(const st_node *root, const char *member)
{
    const st_node *id = st_node_member(root, member);
    uint64_t value = 0;
    return id && id->kind == ST_NODE_NUMBER && st_json_text_is_u64(id->text, &value) ? value : 0;
}

/* Sets `edges`, `referenced` and the form of a list. A property that was converted has a new id, but keeps its name. */
static sluice_status read_note(const st_schema *schema, const st_note *note, mrg_link *link, sluice_error *err)
{
    st_tree *tree = NULL;
    const char *problem = NULL;
    uint64_t line = 0;
    PF_TRY(st_tree_parse(note->text, strlen(note->text), UINT32_MAX, &tree, &problem, &line, err));
    const st_node *root = st_tree_root(tree);
    if (root->kind == ST_NODE_OBJECT)
        link->edges = st_schema_find_table(schema, read_id(root, "edges"));
    if (link->edges && link->edges->edge) {
        const st_type_def *target = &schema->types[link->edges->to];
        const st_node *name = st_node_member(root, "target_name");
        const st_node *items = st_node_member(root, "items");
        if (items && items->kind == ST_NODE_STRING && items->length == 1)
            link->separator = items->text[0];
        link->has_brackets = items && items->kind == ST_NODE_STRING && strcmp(items->text, "list") == 0;
        link->referenced = st_type_find_property_id(target, read_id(root, "target"));
        if (link->referenced < 0 && name && name->kind == ST_NODE_STRING)
            link->referenced = st_type_find_property(target, name->text);
    }
    st_tree_free(tree);
    return SLUICE_OK;
}

static sluice_status find_changing_sides(const mrg_job *job, const st_type_def *type, unsigned *sides,
                                         sluice_error *err)
{
    for (uint32_t i = 0; i < job->base_count; i++)
        for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++) {
            st_diff_rows rows = {0};
            const sluice_status status =
                st_diff_candidates(mrg_rows(&job->bases[i]), mrg_shown_side(job, side), type->table, &rows, err);
            *sides |= status == SLUICE_OK && mrg_count_changes(&rows) > 0 ? SIDE(side) : 0;
            st_diff_rows_free(&rows);
            PF_TRY(status);
        }
    return SLUICE_OK;
}

static sluice_status add_link(const mrg_job *job, const st_note *note, int unaware, mrg_links *links, sluice_error *err)
{
    const st_schema *schema = mrg_schema(job);
    mrg_link link = {.node = st_schema_find_table(schema, note->table), .unaware = unaware};
    unsigned sides = 0;
    PF_TRY(read_note(schema, note, &link, err));
    if (!link.edges || !link.edges->edge || &schema->types[link.edges->from] != link.node)
        return SLUICE_OK;
    if (job->rewritten && (job->rewritten[link.edges->from] || job->rewritten[link.edges - schema->types]))
        return SLUICE_OK; /* such a table is taken from one side as it is */
    link.column = (uint32_t)st_type_find_property_id(link.node, note->property);
    PF_TRY(find_changing_sides(job, link.node, &sides, err));
    PF_TRY(find_changing_sides(job, link.edges, &sides, err));
    link.is_contested = sides == BOTH_SIDES;
    return PF_ARRAY_PUSH(links, err, link);
}

sluice_status mrg_find_links(const mrg_job *job, mrg_links *links, sluice_error *err)
{
    st_notes notes[MRG_ANCESTORS + 1] = {0}; /* of the sides, and of the base that the notes are merged by */
    sluice_status status = SLUICE_OK;
    for (uint32_t side = MRG_TARGET; side <= MRG_ANCESTORS && status == SLUICE_OK; side++)
        status = st_notes_read(st_snapshot_view(mrg_stored_side(job, side)), mrg_schema(job), &notes[side], err);
    for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++)
        for (size_t i = 0; i < notes[side].count && status == SLUICE_OK; i++) {
            const st_note *note = &notes[side].items[i];
            const int other = side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET;
            if (!note->property || strncmp(note->key, ST_NOTE_LINK, strlen(ST_NOTE_LINK)) != 0)
                continue;
            if (!st_notes_find(&notes[other], note) && !st_notes_find(&notes[MRG_ANCESTORS], note))
                status = add_link(job, note, other, links, err);
            else if (side == MRG_TARGET)
                status = add_link(job, note, -1, links, err);
        }
    for (uint32_t side = MRG_TARGET; side <= MRG_ANCESTORS; side++)
        st_notes_free(&notes[side]);
    return status;
}

bool mrg_follows_links(const mrg_links *links, const mrg_table *table)
{
    for (size_t i = 0; i < links->count; i++)
        if (links->items[i].edges == table->type && links->items[i].is_contested)
            return true;
    return false;
}

void mrg_narrow_disputes(const mrg_links *links, co_merge_result *result)
{
    for (size_t i = 0; i < links->count; i++)
        for (uint32_t k = 0; k < result->dispute_count; k++)
            if (strcmp(result->disputes[k].property, links->items[i].node->properties[links->items[i].column].name) ==
                0)
                result->disputes[k].suitable &= MRG_SETTLEMENT(ST_SETTLE_OURS) | MRG_SETTLEMENT(ST_SETTLE_THEIRS);
}

/* ---- one edge ---- */

/* The discarded changes of one side to equal edges, at a node whose column that side has left unchanged. */
typedef struct edge_tally {
    int64_t gain; /* insertions minus deletions */
    bool loses_insertion, loses_deletion;
} edge_tally;

typedef struct following {
    mrg_job *job;
    const mrg_links *links;
    mrg_table *table;
    const st_type_def *node;
    st_row_set *decided[MRG_ANCESTORS]; /* ids of the edges that become as on that side, present or absent */
    pf_number_map added; /* the target's new edges where both sides have the merged value: hash -> position in: */
    PF_ARRAY(uint64_t) added_ids;
    pf_number_map tallied; /* for the side and the base at hand: hash of an edge -> position in: */
    PF_ARRAY(edge_tally) tallies;
    pf_buffer text;
    bool has_third_value, loses_change;
} following;

static sluice_status find_node(const following *all, st_snapshot *snapshot, st_element edge, st_element *ret_node,
                               sluice_error *err)
{
    PF_TRY(st_table_reader_get(snapshot, all->node->table, &ret_node->reader, err));
    return st_join_first(&(st_join_side){.reader = edge.reader, .use = ST_RUN_FROM}, edge.place,
                         &(st_join_side){.reader = ret_node->reader, .use = ST_RUN_KEY}, &ret_node->place, err);
}

static sluice_status find_target(const following *all, st_snapshot *snapshot, st_element edge, st_element *ret_node,
                                 sluice_error *err)
{
    const st_type_def *type = &mrg_schema(all->job)->types[all->table->type->to];
    PF_TRY(st_table_reader_get(snapshot, type->table, &ret_node->reader, err));
    return st_join_first(&(st_join_side){.reader = edge.reader, .use = ST_RUN_TO}, edge.place,
                         &(st_join_side){.reader = ret_node->reader, .use = ST_RUN_KEY}, &ret_node->place, err);
}

static sluice_status compare_references(const following *all, st_element a, st_element b, bool *ret_same,
                                        sluice_error *err)
{
    *ret_same = (a.place == ST_NOWHERE) == (b.place == ST_NOWHERE);
    for (size_t i = 0; i < all->links->count && *ret_same && a.place != ST_NOWHERE; i++) {
        st_row_key one, two;
        if (all->links->items[i].edges != all->table->type)
            continue;
        PF_TRY(mrg_read_cell(a.reader, a.place, all->links->items[i].column, &one, err));
        PF_TRY(mrg_read_cell(b.reader, b.place, all->links->items[i].column, &two, err));
        PF_TRY(mrg_same_converted(&one, &two, ret_same, err));
    }
    return SLUICE_OK;
}

static sluice_status hash_edge(following *all, st_element edge, uint64_t *ret_hash, sluice_error *err)
{
    st_row_cursor at = {.reader = edge.reader};
    sluice_status status = st_row_cursor_move(&at, edge.place, err);
    if (status == SLUICE_OK)
        status = mrg_hash_values(all->job, all->table, &at, &all->text, ret_hash, err);
    st_row_cursor_close(&at);
    return status;
}

/* Keeps the target's copy of an edge that both sides have inserted. The target's edges come first. */
static sluice_status pair_edge(following *all, uint32_t side, st_element edge, uint64_t id, sluice_error *err)
{
    uint64_t hash = 0;
    PF_TRY(hash_edge(all, edge, &hash, err));
    const size_t equal = pf_number_map_find(&all->added, hash);
    if (side == MRG_TARGET && equal == PF_NO_POSITION) {
        PF_TRY(pf_number_map_add(&all->added, hash, all->added_ids.count, err));
        return PF_ARRAY_PUSH(&all->added_ids, err, id);
    }
    if (side == MRG_TARGET || equal == PF_NO_POSITION)
        return SLUICE_OK;
    PF_TRY(st_row_set_add(all->decided[MRG_TARGET], all->added_ids.items[equal], err));
    return st_row_set_add(all->decided[MRG_TARGET], id, err);
}

/* Sets *found if this state has the edge too. */
static sluice_status seek_edge(const following *all, st_snapshot *snapshot, st_element edge, bool *found,
                               sluice_error *err)
{
    st_join_side edges = {.use = ST_RUN_KEY};
    uint64_t place = ST_NOWHERE;
    PF_TRY(st_table_reader_get(snapshot, all->table->type->table, &edges.reader, err));
    PF_TRY(st_join_first(&(st_join_side){.reader = edge.reader, .use = ST_RUN_KEY}, edge.place, &edges, &place, err));
    *found |= place != ST_NOWHERE;
    return SLUICE_OK;
}

static sluice_status has_properties(const following *all, st_element edge, bool *ret_has, sluice_error *err)
{
    const st_type_def *type = all->table->type;
    *ret_has = false;
    for (uint32_t i = 0; i < type->property_count && !*ret_has; i++) {
        const bool is_generated_key = type->properties[i].name[0] == '_' && st_type_key_has(type, i);
        st_row_key cell;
        if (is_generated_key)
            continue;
        PF_TRY(mrg_read_cell(edge.reader, edge.place, all->table->ends + i, &cell, err));
        *ret_has = !st_column_is_null(cell.columns[0], cell.row);
    }
    return SLUICE_OK;
}

/* The edges that a node's linked columns allow it, less those that it has. */
typedef struct edge_budget {
    const following *all;
    st_snapshot *side;
    st_table_reader *edges;
    uint64_t target; /* the place of a node at the far end */
    int64_t in_all, to_target;
} edge_budget;

/* Adds one reference of this type to the budget. `value` is the referenced value of the target, which is not null. */
static sluice_status add_reference(edge_budget *budget, st_type type, st_datum reference, const st_row_key *value,
                                   sluice_error *err)
{
    const st_column *column = value->columns[0];
    st_converter converter = {0};
    sluice_status status = SLUICE_OK;
    if (!reference.bytes)
        return SLUICE_OK;
    if (type != column->type)
        status = st_datum_convert(&converter, type, reference, column->type, &reference, err);
    budget->in_all++;
    if (status == SLUICE_OK && reference.bytes)
        budget->to_target += st_datum_compare(column->type, reference, st_column_datum(column, value->row)) == 0;
    st_converter_free(&converter);
    return status;
}

/* As an import reads an item between separators. An empty one is null. */
static st_datum trim_item(st_datum item)
{
    const char *text = item.bytes;
    for (; item.length > 0 && text[0] == ' '; item.length--)
        text++;
    while (item.length > 0 && text[item.length - 1] == ' ')
        item.length--;
    item.bytes = item.length > 0 ? text : NULL;
    return item;
}

/* Adds the references in a cell: its value, or the items of its list. */
static sluice_status add_references(edge_budget *budget, const mrg_link *link, st_element node, st_element target,
                                    sluice_error *err)
{
    const st_type_def *targets = target.reader->type;
    st_row_key cell, value;
    st_datum_room room = {0};
    st_datum list, item;
    sluice_status status = SLUICE_OK;
    if (link->referenced < 0 && targets->key_count != 1)
        return SLUICE_OK;
    const uint32_t referenced = link->referenced < 0 ? targets->key[0] : (uint32_t)link->referenced;
    PF_TRY(mrg_read_cell(node.reader, node.place, link->column, &cell, err));
    PF_TRY(mrg_read_cell(target.reader, target.place, referenced, &value, err));
    if (st_column_is_null(cell.columns[0], cell.row) || st_column_is_null(value.columns[0], value.row))
        return SLUICE_OK;
    st_type type = cell.columns[0]->type;
    st_datum references = st_column_datum(cell.columns[0], cell.row);
    const bool may_be_list = (type == ST_STRING || type == ST_JSON) && (link->separator || link->has_brackets);
    if (may_be_list && st_datum_parse(ST_LIST_OF(ST_STRING), (st_text_style){.separator = link->separator},
                                      references.bytes, references.length, &room, &list, NULL) == SLUICE_OK) {
        type = ST_LIST_OF(ST_STRING);
        references = list;
    }
    if (!st_type_has_items(type))
        status = add_reference(budget, type, references, &value, err);
    while (st_type_has_items(type) && status == SLUICE_OK && st_items_next(type, &references, &item)) {
        if (may_be_list && link->separator)
            item = trim_item(item);
        status = add_reference(budget, st_type_item(type), item, &value, err);
    }
    pf_buffer_free(&room.buffer);
    return status;
}

static sluice_status spend_on_edge(void *context, uint32_t fragment, uint64_t position, bool *stop, sluice_error *err)
{
    edge_budget *budget = context;
    st_element target;
    PF_TRY(find_target(budget->all, budget->side, (st_element){budget->edges, ST_PLACE(fragment, position)}, &target,
                       err));
    budget->in_all--;
    budget->to_target -= target.place == budget->target;
    *stop = budget->in_all < 0 || budget->to_target < 0;
    return SLUICE_OK;
}

/* Is this an edge that a sync of the side makes from the node's columns? It has no properties, and its node has no more edges
 * than references, neither to its target nor in all. */
static sluice_status is_made_by_link(const following *all, uint32_t side, st_element node, st_element edge,
                                     bool *ret_is_made, sluice_error *err)
{
    const st_join_side outgoing = {.reader = edge.reader, .use = ST_RUN_FROM};
    edge_budget budget = {.all = all, .side = mrg_shown_side(all->job, side), .edges = edge.reader};
    st_element target;
    bool has_values = false;
    PF_TRY(find_target(all, budget.side, edge, &target, err));
    budget.target = target.place;
    for (size_t i = 0; i < all->links->count && target.place != ST_NOWHERE; i++)
        if (all->links->items[i].edges == all->table->type)
            PF_TRY(add_references(&budget, &all->links->items[i], node, target, err));
    PF_TRY(st_join_row(&outgoing, edge.place, &outgoing, spend_on_edge, &budget, err));
    PF_TRY(has_properties(all, edge, &has_values, err));
    *ret_is_made = budget.in_all >= 0 && budget.to_target >= 0 && !has_values;
    return SLUICE_OK;
}

static sluice_status find_tally(following *all, st_element edge, edge_tally **ret_tally, sluice_error *err)
{
    uint64_t hash = 0;
    PF_TRY(hash_edge(all, edge, &hash, err));
    size_t position = pf_number_map_find(&all->tallied, hash);
    if (position == PF_NO_POSITION) {
        position = all->tallies.count;
        PF_TRY(PF_ARRAY_PUSH(&all->tallies, err, (edge_tally){0}));
        PF_TRY(pf_number_map_add(&all->tallied, hash, position, err));
    }
    *ret_tally = &all->tallies.items[position];
    return SLUICE_OK;
}

/* Counts an insertion or deletion that the merge discards, unless the side has changed the node's column too. */
static sluice_status tally_discarded(following *all, st_snapshot *base, uint32_t side, st_element edge, bool is_new,
                                     sluice_error *err)
{
    st_element before, own;
    edge_tally *tally = NULL;
    bool is_unchanged = false, is_shared = false, is_made = false;
    PF_TRY(find_node(all, base, edge, &before, err));
    PF_TRY(find_node(all, mrg_shown_side(all->job, side), edge, &own, err));
    PF_TRY(compare_references(all, before, own, &is_unchanged, err));
    if (!is_unchanged || own.place == ST_NOWHERE)
        return SLUICE_OK;
    PF_TRY(find_tally(all, edge, &tally, err));
    PF_TRY(
        seek_edge(all, mrg_shown_side(all->job, side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET), edge, &is_shared, err));
    if (!is_new) {
        tally->gain--;
        tally->loses_deletion |= is_shared;
        return SLUICE_OK;
    }
    if (++tally->gain <= 0) /* the deletions came first */
        return SLUICE_OK;
    for (uint32_t i = 0; i < all->job->base_count; i++)
        if (mrg_rows(&all->job->bases[i]) != base)
            PF_TRY(seek_edge(all, mrg_rows(&all->job->bases[i]), edge, &is_shared, err));
    PF_TRY(is_made_by_link(all, side, own, edge, &is_made, err));
    tally->loses_insertion |= !is_shared && !is_made;
    return SLUICE_OK;
}

/* Sets loses_change from the tallies, and empties them. */
static void close_tallies(following *all)
{
    for (size_t i = 0; i < all->tallies.count; i++) {
        const edge_tally *tally = &all->tallies.items[i];
        all->loses_change |= tally->loses_insertion || (tally->loses_deletion && tally->gain < 0);
    }
    all->tallies.count = 0;
    pf_number_map_clear(&all->tallied);
}

static sluice_status judge_edge(following *all, st_snapshot *base, uint32_t side, st_element edge, bool is_new,
                                sluice_error *err)
{
    st_element merged, own;
    bool agrees[MRG_ANCESTORS];
    uint64_t id;
    PF_TRY(st_place_row_id(edge.reader, edge.place, &id, err));
    PF_TRY(find_node(all, all->job->merged, edge, &merged, err));
    const bool may_be_replaced = mrg_is_keyless(all->node) && mrg_chooses(all->job, side == MRG_SOURCE);
    if (merged.place == ST_NOWHERE && (all->job->options->rule == CO_MERGE_FAIL || may_be_replaced))
        return SLUICE_OK; /* a new edge is a conflict, since nobody chose to discard it */
    for (uint32_t each = MRG_TARGET; each <= MRG_SOURCE; each++) {
        PF_TRY(find_node(all, mrg_shown_side(all->job, each), edge, &own, err));
        PF_TRY(compare_references(all, merged, own, &agrees[each], err));
    }
    const bool is_discarded = agrees[MRG_TARGET] != agrees[MRG_SOURCE] && !agrees[side];
    if (is_discarded && merged.place != ST_NOWHERE) /* otherwise the user has chosen to delete the node */
        PF_TRY(tally_discarded(all, base, side, edge, is_new, err));
    if (agrees[MRG_TARGET] != agrees[MRG_SOURCE])
        return is_new || !agrees[side]
                   ? st_row_set_add(all->decided[agrees[MRG_SOURCE] ? MRG_SOURCE : MRG_TARGET], id, err)
                   : SLUICE_OK;
    all->has_third_value |= !agrees[MRG_TARGET];
    return is_new && mrg_is_keyless(all->table->type) && !all->table->by_value ? pair_edge(all, side, edge, id, err)
                                                                               : SLUICE_OK;
}

/* ---- the edges of one side ---- */

static sluice_status new_sets(st_diff_rows *rows, sluice_error *err)
{
    PF_TRY(st_row_set_new(&rows->from, err));
    return st_row_set_new(&rows->to, err);
}

/* Adds to `touched` those of `edges` whose node the side may have changed, in the table of the nodes or of the edges. */
static sluice_status find_touched(const following *all, st_snapshot *base, uint32_t side, const st_type_def *type,
                                  st_join_side edges, st_row_set *touched, sluice_error *err)
{
    st_snapshot *const states[] = {base, mrg_shown_side(all->job, side)};
    st_diff_rows rows = {0};
    sluice_status status = st_diff_candidates(base, states[1], type->table, &rows, err);
    for (unsigned i = 0; i < 2 && status == SLUICE_OK; i++) {
        st_join_side changed = {.rows = i ? rows.to : rows.from, .use = type->edge ? ST_RUN_FROM : ST_RUN_KEY};
        status = st_table_reader_get(states[i], type->table, &changed.reader, err);
        if (status == SLUICE_OK && st_row_set_count(changed.rows) > 0 && st_row_set_count(edges.rows) > 0)
            status = mrg_semi_join(all->job, edges, changed, touched, err);
    }
    st_diff_rows_free(&rows);
    return status;
}

static sluice_status note_change(void *context, const st_row_change *change, sluice_error *err)
{
    const st_diff_rows *changes = context;
    if (change->kind == ST_INSERTED)
        return st_row_set_add(changes->to, ST_PLACE(change->to.fragment, change->to.position), err);
    return change->kind == ST_DELETED
               ? st_row_set_add(changes->from, ST_PLACE(change->from.fragment, change->from.position), err)
               : SLUICE_OK;
}

static sluice_status judge_side(following *all, st_snapshot *base, uint32_t side, sluice_error *err)
{
    const st_type_def *type = all->table->type;
    const uint32_t other = side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET;
    st_snapshot *const states[] = {base, mrg_shown_side(all->job, side)};
    st_table_reader *readers[2];
    st_diff_rows candidates = {0}, touched = {0}, changes = {0};
    sluice_status status;
    PF_GOTO(status, done, st_diff_candidates(base, states[1], type->table, &candidates, err));
    PF_GOTO(status, done, new_sets(&touched, err));
    PF_GOTO(status, done, new_sets(&changes, err));
    for (unsigned i = 0; i < 2; i++) {
        PF_GOTO(status, done, st_table_reader_get(states[i], type->table, &readers[i], err));
        const st_join_side edges = {readers[i], i ? candidates.to : candidates.from, ST_RUN_FROM, 0};
        PF_GOTO(status, done, find_touched(all, base, other, all->node, edges, i ? touched.to : touched.from, err));
        PF_GOTO(status, done, find_touched(all, base, other, type, edges, i ? touched.to : touched.from, err));
    }
    const st_diff_options options = {
        .from_rows = touched.from, .to_rows = touched.to, .watch = all->job->options->watch};
    PF_GOTO(status, done, st_diff_table_with(base, states[1], type->table, &options, note_change, &changes, err));
    for (unsigned i = 0; i < 2; i++) {
        st_row_iterator rows = {.set = i ? changes.to : changes.from};
        for (uint64_t place, step = 0; st_row_next(&rows, &place); step++) {
            PF_GOTO(status, done, judge_edge(all, base, side, (st_element){readers[i], place}, i == 1, err));
            PF_GOTO(status, done, mrg_step(all->job, step, err));
        }
    }
    close_tallies(all);
done:
    st_diff_rows_free(&candidates);
    st_diff_rows_free(&touched);
    st_diff_rows_free(&changes);
    return status;
}

/* ---- a table ---- */

static sluice_status settle_edges(following *all, sluice_error *err)
{
    mrg_table *table = all->table;
    if (!table->source)
        PF_TRY(mrg_open_table(all->job, table, err));
    for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++)
        PF_TRY(st_row_set_new(&all->decided[side], err));
    for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++)
        for (uint32_t i = 0; i < all->job->base_count; i++)
            PF_TRY(judge_side(all, mrg_rows(&all->job->bases[i]), side, err));
    PF_TRY(mrg_find_overruled_edges(all->job, all->links, table->type, MRG_SOURCE, all->decided[MRG_TARGET], err));
    PF_TRY(mrg_find_overruled_edges(all->job, all->links, table->type, MRG_TARGET, all->decided[MRG_SOURCE], err));
    if (!table->settled) {
        PF_TRY(st_row_set_new(&table->settled, err));
        PF_TRY(st_row_set_new(&table->conceded, err));
    }
    for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++)
        PF_TRY(st_row_set_add_set(table->settled, all->decided[side], err));
    PF_TRY(st_row_set_remove_set(table->conceded, all->decided[MRG_TARGET], err));
    PF_TRY(st_row_set_add_set(table->conceded, all->decided[MRG_SOURCE], err));
    if (all->loses_change)
        PF_TRY(ad_warn(
            &all->job->result->remaining, AD_WARN_LINK_MIXED, err,
            "one side has added or deleted edges %s of rows of %s whose references only the other side has "
            "changed, and the merge would discard that change; afterwards, repeat the statements on those edges",
            table->type->name, all->node->name));
    if (!all->has_third_value)
        return SLUICE_OK;
    return ad_warn(&all->job->result->remaining, AD_WARN_LINK_MIXED, err,
                   "some rows of %s now have references that neither side had, so their edges %s may be "
                   "wrong; `sluice import --mode upsert` with those rows updates both",
                   all->node->name, table->type->name);
}

sluice_status mrg_settle_links(mrg_job *job, const mrg_links *links, mrg_table *table, sluice_error *err)
{
    following all = {.job = job, .links = links, .table = table, .node = &mrg_schema(job)->types[table->type->from]};
    const sluice_status status = job->result->conflicts_found > 0 ? SLUICE_OK : settle_edges(&all, err);
    for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++)
        st_row_set_free(all.decided[side]);
    pf_number_map_free(&all.added);
    PF_ARRAY_FREE(&all.added_ids);
    pf_number_map_free(&all.tallied);
    PF_ARRAY_FREE(&all.tallies);
    pf_buffer_free(&all.text);
    return status;
}

/* ---- referenced values ---- */

typedef struct reference_check {
    following all;
    const mrg_link *link;
    st_snapshot *side;
    st_table_reader *edges; /* of that side */
    bool is_mixed;
} reference_check;

/* An edge is wrong if its node keeps the side's reference, and its target does not keep the side's value. */
static sluice_status check_new_edge(reference_check *check, st_element edge, sluice_error *err)
{
    st_snapshot *const states[] = {check->side, check->all.job->merged};
    st_element nodes[2], targets[2];
    st_row_key values[2];
    bool is_same = false;
    for (unsigned i = 0; i < 2; i++) {
        PF_TRY(find_node(&check->all, states[i], edge, &nodes[i], err));
        PF_TRY(find_target(&check->all, states[i], edge, &targets[i], err));
    }
    PF_TRY(compare_references(&check->all, nodes[0], nodes[1], &is_same, err));
    if (!is_same || targets[1].place == ST_NOWHERE)
        return SLUICE_OK;
    for (unsigned i = 0; i < 2; i++)
        PF_TRY(mrg_read_cell(targets[i].reader, targets[i].place, (uint32_t)check->link->referenced, &values[i], err));
    PF_TRY(mrg_same_converted(&values[0], &values[1], &is_same, err));
    check->is_mixed |= !is_same;
    return SLUICE_OK;
}

/* Looks at the side's new edges to the nodes that the other side may have changed. */
static sluice_status check_side(reference_check *check, st_snapshot *base, uint32_t side, sluice_error *err)
{
    mrg_job *job = check->all.job;
    const uint64_t edges = check->link->edges->table, targets = mrg_schema(job)->types[check->link->edges->to].table;
    st_snapshot *other = mrg_shown_side(job, side == MRG_TARGET ? MRG_SOURCE : MRG_TARGET);
    st_diff_rows changed = {0}, candidates = {0}, changes = {0};
    st_join_side nodes = {.use = ST_RUN_KEY};
    st_row_set *suspects = NULL;
    sluice_status status;
    check->side = mrg_shown_side(job, side);
    PF_GOTO(status, done, st_diff_candidates(base, other, targets, &changed, err));
    PF_GOTO(status, done, st_diff_candidates(base, check->side, edges, &candidates, err));
    if (st_row_set_count(changed.from) == 0 || st_row_set_count(changed.to) == 0 ||
        st_row_set_count(candidates.to) == 0)
        goto done;
    nodes.rows = changed.to;
    PF_GOTO(status, done, st_table_reader_get(other, targets, &nodes.reader, err));
    PF_GOTO(status, done, st_table_reader_get(check->side, edges, &check->edges, err));
    PF_GOTO(status, done, new_sets(&changes, err));
    const st_diff_options options = {
        .from_rows = candidates.from, .to_rows = candidates.to, .watch = job->options->watch};
    PF_GOTO(status, done, st_diff_table_with(base, check->side, edges, &options, note_change, &changes, err));
    PF_GOTO(status, done, st_row_set_new(&suspects, err));
    PF_GOTO(status, done,
            mrg_semi_join(job, (st_join_side){check->edges, changes.to, .use = ST_RUN_TO}, nodes, suspects, err));
    st_row_iterator rows = {.set = suspects};
    for (uint64_t place, step = 0; !check->is_mixed && st_row_next(&rows, &place); step++) {
        PF_GOTO(status, done, check_new_edge(check, (st_element){check->edges, place}, err));
        PF_GOTO(status, done, mrg_step(job, step, err));
    }
done:
    st_row_set_free(suspects);
    st_diff_rows_free(&changed);
    st_diff_rows_free(&candidates);
    st_diff_rows_free(&changes);
    return status;
}

/* ---- references from a side without the link ---- */

/* Reads the linked column of the same node in another state. It sets no cell if the node is absent there. */
static sluice_status read_reference(const mrg_link *link, st_element node, st_snapshot *snapshot, st_row_key *ret_cell,
                                    bool *ret_exists, sluice_error *err)
{
    st_element found;
    PF_TRY(st_table_reader_get(snapshot, link->node->table, &found.reader, err));
    PF_TRY(st_join_first(&(st_join_side){.reader = node.reader, .use = ST_RUN_KEY}, node.place,
                         &(st_join_side){.reader = found.reader, .use = ST_RUN_KEY}, &found.place, err));
    *ret_exists = found.place != ST_NOWHERE;
    return *ret_exists ? mrg_read_cell(found.reader, found.place, link->column, ret_cell, err) : SLUICE_OK;
}

/* Has the merged node the reference from which the side with the link has made its edges? A new node must have none. */
static sluice_status check_node(const mrg_job *job, const mrg_link *link, st_element node, bool *ret_fits,
                                sluice_error *err)
{
    st_snapshot *aware = mrg_shown_side(job, link->unaware == MRG_TARGET ? MRG_SOURCE : MRG_TARGET);
    st_row_key merged, linked;
    bool exists = false;
    *ret_fits = true;
    PF_TRY(read_reference(link, node, job->merged, &merged, &exists, err));
    if (!exists)
        return SLUICE_OK;
    PF_TRY(read_reference(link, node, aware, &linked, &exists, err));
    if (exists)
        return mrg_same_converted(&merged, &linked, ret_fits, err);
    *ret_fits = st_column_is_null(merged.columns[0], merged.row);
    return SLUICE_OK;
}

static sluice_status check_unaware_side(mrg_job *job, const mrg_link *link, sluice_error *err)
{
    st_snapshot *side = mrg_shown_side(job, (uint32_t)link->unaware);
    st_diff_rows changed = {0};
    st_element node;
    bool fits = true;
    PF_TRY(st_table_reader_get(side, link->node->table, &node.reader, err));
    sluice_status status = st_diff_candidates(mrg_rows(&job->bases[0]), side, link->node->table, &changed, err);
    st_row_iterator rows = {.set = changed.to};
    for (uint64_t step = 0; status == SLUICE_OK && fits && st_row_next(&rows, &node.place); step++) {
        status = check_node(job, link, node, &fits, err);
        if (status == SLUICE_OK)
            status = mrg_step(job, step, err);
    }
    st_diff_rows_free(&changed);
    if (status != SLUICE_OK || fits)
        return status;
    return ad_warn(&job->result->remaining, AD_WARN_LINK_MIXED, err,
                   "one side has written values of %s.%s without the other's link, so their edges %s are missing; "
                   "`sluice import --mode sync` with the rows of %s makes them",
                   link->node->name, link->node->properties[link->column].name, link->edges->name, link->node->name);
}

sluice_status mrg_check_references(mrg_job *job, const mrg_links *links, sluice_error *err)
{
    const st_type_def *types = mrg_schema(job)->types;
    for (size_t i = 0; i < links->count && job->result->conflicts_found == 0; i++) {
        const mrg_link *link = &links->items[i];
        reference_check check = {{job, links, &job->tables[link->edges - types], .node = link->node}, .link = link};
        if (link->unaware >= 0)
            PF_TRY(check_unaware_side(job, link, err));
        if (link->referenced < 0 || (job->rewritten && job->rewritten[link->edges->to]))
            continue;
        for (uint32_t side = MRG_TARGET; side <= MRG_SOURCE; side++)
            for (uint32_t base = 0; base < job->base_count; base++)
                PF_TRY(check_side(&check, mrg_rows(&job->bases[base]), side, err));
        if (check.is_mixed)
            PF_TRY(ad_warn(&job->result->remaining, AD_WARN_LINK_MIXED, err,
                           "one side has made edges %s by values of %s.%s that the other has changed, so they may be "
                           "wrong; `sluice import --mode sync` with the rows of %s repairs them",
                           link->edges->name, types[link->edges->to].name,
                           types[link->edges->to].properties[link->referenced].name, link->node->name));
    }
    return SLUICE_OK;
}
