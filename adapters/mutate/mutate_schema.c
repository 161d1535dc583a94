/*
 * The schema as binding sees it (mutate_bind.h): what the names of records mean, and how it grows for their labels and values.
 * Names are looked up in the base's schema, so the growth changes the meaning of none.
 */
#include "adapters/mutate/mutate_bind.h"
#include "store/element/route.h"
#include "store/labels/declared.h"
#include "store/labels/first_value.h"
#include "store/labels/source_impl.h"
#include "store/labels/spilled_vectors.h"
#include "store/schema/copy.h"
#include "store/schema/grow.h"
#include "store/schema/nearest.h"
#include "store/schema/open_hint.h"
#include "store/value/point.h"

/* ---- names ---- */

/* A copy that lasts for the plan. */
static sluice_status keep_labels(const mut_binder *binder, const st_scope *scope, st_scope *ret_copy, sluice_error *err)
{
    pf_arena *arena = &binder->job->write->arena;
    const char **labels;
    PF_TRY(PF_ARENA_NEW(arena, labels, scope->count, err));
    for (uint32_t i = 0; i < scope->count; i++)
        if (!(labels[i] = pf_arena_copy(arena, scope->labels[i], strlen(scope->labels[i]))))
            return pf_fail_memory(err);
    *ret_copy = (st_scope){scope->edges, .count = scope->count, .labels = labels};
    return SLUICE_OK;
}

static st_scope scope_of(const st_labels *labels, bool edges)
{
    return (st_scope){edges, .count = labels->count, .labels = (const char *const *)labels->names};
}

/* Reads A, :A:B or [:R]. The scope stays without labels if the text is none of those. */
static sluice_status parse_labels(const mut_binder *binder, mut_name *name, sluice_error *err)
{
    const size_t length = strlen(name->text);
    const bool edges = name->scope.edges;
    const bool bracketed = edges && strncmp(name->text, "[:", 2) == 0 && name->text[length - 1] == ']';
    const size_t skipped = bracketed ? 2 : name->text[0] == ':';
    if (skipped == 0 && !st_name_is_valid(name->text, length, false))
        return SLUICE_OK;
    char *rest = pf_arena_copy(binder->arena, name->text + skipped, length - skipped - bracketed);
    sluice_status status = rest ? SLUICE_OK : pf_fail_memory(err);
    st_labels labels = {0};
    bool is_valid = true;
    while (rest && is_valid && status == SLUICE_OK) {
        const char *label = st_take_label(&rest, bracketed);
        is_valid = st_label_is_valid(label, strlen(label)) && !(edges && rest);
        status = is_valid ? st_labels_add(&labels, label, err) : SLUICE_OK;
    }
    if (is_valid && status == SLUICE_OK)
        status = keep_labels(binder, (st_scope[]){scope_of(&labels, edges)}, &name->scope, err);
    st_labels_free(&labels);
    return status;
}

/* *ret_source is NULL if the name means nothing of this kind. */
static sluice_status find_source(const st_schema *schema, const mut_name *name, st_source **ret_source,
                                 sluice_error *err)
{
    const st_wanted wanted = name->scope.edges ? ST_WANT_EDGES : ST_WANT_NODES;
    char label[ST_LABEL_NAME_BYTES];
    PF_TRY(st_source_find(schema, st_resolve_written_name(schema, name->text, wanted, label), wanted, ret_source, err));
    if (*ret_source && (*ret_source)->scope.edges != name->scope.edges) {
        st_source_close(*ret_source);
        *ret_source = NULL;
    }
    return SLUICE_OK;
}

static mut_name name_of_type(const st_type_def *type)
{
    return (mut_name){type->name, type, .scope = {type->edge, .type = type->name}};
}

/* A label that the base lacks needs a record that creates it, so that a misspelled one is refused wherever it can be. */
static sluice_status define_name(const mut_binder *binder, mut_name *name, bool creates, sluice_error *err)
{
    st_source *source = NULL;
    PF_TRY(find_source(binder->job->schema, name, &source, err));
    if (source && source->type) {
        *name = name_of_type(source->type);
        st_source_close(source);
        return SLUICE_OK;
    }
    if (source) {
        name->source = source;
        if (st_sole_table(source) && source->parts->whole)
            name->direct = source->parts->type;
        return keep_labels(binder, &source->scope, &name->scope, err);
    }
    if (!creates && binder->bound->grown)
        PF_TRY(find_source(binder->schema, name, &source, err));
    const bool is_known = source != NULL;
    st_source_close(source);
    return binder->schema->open && (creates || is_known) ? parse_labels(binder, name, err) : SLUICE_OK;
}

sluice_status mut_find_name(mut_binder *binder, const st_node *text, bool edges, bool creates, mut_name **ret_name,
                            sluice_error *err)
{
    pf_arena *arena = &binder->job->write->arena;
    uint64_t hash = pf_xxh64_of(text->text, text->length);
    for (size_t at; (at = pf_number_map_find(&binder->name_map, hash)) != PF_NO_POSITION; hash++) {
        *ret_name = binder->names.items[at];
        if ((*ret_name)->scope.edges == edges && strcmp((*ret_name)->text, text->text) == 0)
            return SLUICE_OK;
    }
    mut_name *name;
    *ret_name = NULL;
    PF_TRY(PF_ARENA_NEW(arena, name, 1, err));
    *name = (mut_name){pf_arena_copy(arena, text->text, text->length), .scope.edges = edges};
    if (!name->text)
        return pf_fail_memory(err);
    PF_TRY(PF_ARRAY_PUSH(&binder->names, err, name));
    PF_TRY(define_name(binder, name, creates, err));
    if (!name->type && !name->source && name->scope.count == 0)
        return SLUICE_OK;
    *ret_name = name;
    return pf_number_map_add(&binder->name_map, hash, binder->names.count - 1, err);
}

bool mut_end_has_name(const st_node *end)
{
    const bool is_pair = end && end->kind == ST_NODE_OBJECT && end->count == 2;
    return is_pair && st_node_member(end, "key") && st_node_member(end, "node");
}

static void name_type(mut_binder *binder, mut_draft *draft, const st_type_def *type)
{
    binder->type_name = name_of_type(type);
    draft->name = &binder->type_name;
}

/* A type of a closed schema needs no entry among the names, which spares a small mutation their allocations. */
sluice_status mut_find_own_name(mut_binder *binder, mut_draft *draft, sluice_error *err)
{
    const mut_written *given = &draft->given;
    mut_job *job = binder->job;
    char shown[WK_SHOWN_ROOM];
    const st_type_def *type = job->schema->open ? NULL : st_schema_find(job->schema, given->name->text);
    if (type && type->edge == given->is_edge) {
        name_type(binder, draft, type);
        return SLUICE_OK;
    }
    PF_TRY(mut_find_name(binder, given->name, given->is_edge, mut_op_creates(given->op), &draft->name, err));
    if (draft->name && draft->name->direct && !mut_end_has_name(given->from) && !mut_end_has_name(given->to))
        name_type(binder, draft, draft->name->direct);
    if (draft->name)
        return SLUICE_OK;
    const char *nearest = st_schema_nearest(job->schema, given->name->text);
    mut_fault(job, job->record, SLUICE_INPUT_SYNTAX, "there is no %s type %s", given->is_edge ? "edge" : "node",
              wk_shown(given->name->text, given->name->length, shown));
    const bool may_open = !job->schema->open && mut_op_creates(given->op) && given->name->text[0] == ':';
    if (nearest)
        mut_hint(job, "did you mean %s?%s", nearest, may_open ? " If not, " ST_OPEN_HINT : "");
    else if (may_open)
        mut_hint(job, ST_OPEN_HINT);
    return SLUICE_OK;
}

/* ---- growth for labels ---- */

static sluice_status begin_growth(mut_binder *binder, sluice_error *err)
{
    mut_bound *bound = binder->bound;
    PF_ASSERT(binder->schema->open);
    if (!bound->grown)
        PF_TRY(st_schema_borrow(st_snapshot_view(binder->job->write->base)->schema, &bound->grown, err));
    binder->schema = bound->grown;
    binder->growth++;
    return SLUICE_OK;
}

static sluice_status find_route(mut_binder *binder, const mut_name *name, const uint64_t ends[2], bool creates,
                                uint64_t *ret_table, sluice_error *err)
{
    const st_policy *policy = &st_policies[ST_MUTATION];
    const st_scope *scope = &name->scope;
    const st_type_def *type = scope->edges ? st_edge_type_for(binder->schema, scope->labels[0], ends[0], ends[1])
                                           : st_node_type_for(binder->schema, scope->labels, scope->count);
    *ret_table = type ? type->table : 0;
    if (type || !creates || !binder->schema->open)
        return SLUICE_OK;
    PF_TRY(begin_growth(binder, err));
    return scope->edges
               ? st_route_edge(policy, binder->bound->grown, scope->labels[0], ends[0], ends[1], ret_table, err)
               : st_route_node(policy, binder->bound->grown, scope, ret_table, err);
}

sluice_status mut_route(mut_binder *binder, mut_draft *draft, const uint64_t ends[2], sluice_error *err)
{
    mut_name *name = draft->name;
    if (!name->route.table || name->route.growth != binder->growth ||
        memcmp(name->route.ends, ends, sizeof name->route.ends) != 0) {
        PF_TRY(find_route(binder, name, ends, mut_op_creates(draft->given.op), &name->route.table, err));
        memcpy(name->route.ends, ends, sizeof name->route.ends);
        name->route.growth = binder->growth;
    }
    draft->binding.table = name->route.table;
    return SLUICE_OK;
}

sluice_status mut_relabel(mut_binder *binder, mut_draft *draft, const st_labels *labels, sluice_error *err)
{
    st_scope *scope;
    PF_TRY(PF_ARENA_NEW(&binder->job->write->arena, scope, 1, err));
    PF_TRY(keep_labels(binder, (st_scope[]){scope_of(labels, false)}, scope, err));
    draft->binding.labels = scope;
    if (st_type_takes_labels(binder->schema, mut_type_of(binder, draft->binding.table), scope))
        return SLUICE_OK;
    PF_TRY(begin_growth(binder, err));
    return st_route_labels(&st_policies[ST_MUTATION], binder->bound->grown, draft->binding.table, scope, err);
}

/* ---- growth for values ---- */

/* The vector indexes of earlier releases added their property as a vector<N>, which nobody has asked to round. So while such a column
 * is empty, a vector that needs float64 makes it a list, as it does in a statement or a load by label. */
static sluice_status keep_vector_exact(mut_binder *binder, uint64_t table, const st_node *member, sluice_error *err)
{
    const st_type_def *type = mut_type_of(binder, table);
    const int index = member->kind == ST_NODE_ARRAY ? st_type_find_property(type, member->name) : -1;
    st_snapshot *base = binder->job->write->base;
    bool is_empty = false;

    if (index < 0 || member->count == 0)
        return SLUICE_OK;
    const st_property *property = &type->properties[index];
    if (st_vector_length(property->type) != member->count || !st_property_is_inferred(property) ||
        pf_number_map_find(&binder->filled_vectors, property->id) != PF_NO_POSITION)
        return SLUICE_OK;
    if (!st_vector_needs_float64(member) ||
        !st_property_may_retype(binder->schema, type, (uint32_t)index, ST_EXACT_VECTORS))
        return SLUICE_OK;
    /* A mutation adds no vector column, so the base has this one. */
    PF_TRY(st_column_is_empty(base, table, (uint32_t)index, &is_empty, err));
    if (!is_empty)
        return pf_number_map_add(&binder->filled_vectors, property->id, 0, err);
    PF_TRY(co_read_set_add(&binder->bound->reads, &(co_read){.kind = CO_READ_WHOLE_TABLE, .set.table = table}, err));
    PF_TRY(begin_growth(binder, err));
    return st_fit_grow(st_snapshot_view(base), binder->bound->grown, table, &(st_offer){.property = index},
                       (st_fit){ST_FIT_RETYPE, ST_EXACT_VECTORS}, err);
}

sluice_status mut_make_room(mut_binder *binder, const mut_binding *binding, const st_node *member, sluice_error *err)
{
    PF_TRY(keep_vector_exact(binder, binding->table, member, err));
    const st_type_def *type = mut_type_of(binder, binding->table);
    st_offer offer;
    const st_fit fit = mut_fit(binder->schema, type, binding, member, &offer);
    if (!st_fit_needs_growth(binder->schema, type, &offer, fit))
        return SLUICE_OK;
    PF_TRY(begin_growth(binder, err));
    return st_fit_grow(st_snapshot_view(binder->job->write->base), binder->bound->grown, binding->table, &offer, fit,
                       err);
}
