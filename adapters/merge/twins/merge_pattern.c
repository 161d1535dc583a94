/* See merge_pattern.h. */
#include "adapters/merge/twins/merge_pattern.h"
#include "store/schema/merge_renames.h"
#include "store/schema/renames.h"

#define SUBSETS_MAX 32768u /* tried for one row, each also with the labels and as its complement */
#define STREAK_MAX  32u    /* rows with one fingerprint and no pattern, after which the ids count as consecutive */
#define NO_NAME     0u     /* under which the shape of an empty pattern is filed */

/* ---- terms ---- */

sluice_status mrg_terms_begin(mrg_terms *terms, mrg_twins *all, sluice_error *err)
{
    sluice_status status = SLUICE_OK;
    *terms = (mrg_terms){.all = all};
    for (uint32_t side = 0; side < all->side_count && status == SLUICE_OK; side++) {
        const st_schema *schema = st_snapshot_view(mrg_stored_side(all->job, side))->schema;
        pf_buffer renames = {0};
        status = st_schema_renames(schema, all->schema, &renames, err);
        if (status == SLUICE_OK && renames.length > 0)
            status = PF_ARRAY_PUSH(&terms->namings, err, schema);
        pf_buffer_free(&renames);
    }
    return status;
}

void mrg_terms_free(mrg_terms *terms)
{
    PF_ARRAY_FREE(&terms->list);
    PF_ARRAY_FREE(&terms->namings);
    PF_ARRAY_FREE(&terms->renamed);
}

static uint64_t term_at_end(uint64_t term, int end)
{
    return end == MRG_OWN ? term : st_endpoint_term(term, (unsigned)end);
}

static const char *name_in(const mrg_terms *terms, const st_type_def *type, const mrg_item *item)
{
    const st_type_def *other = st_schema_find_table(terms->naming, type->table);
    const char *name = item->name.bytes;
    if (other && item->kind == MRG_LABEL) {
        const char *own = st_type_only_label(type, other), *former = st_type_only_label(other, type);
        return own && former && strcmp(name, own) == 0 ? former : name;
    }
    return mrg_name_in(terms->all->schema, type, name, terms->naming);
}

/* Replaces the next term by that under the item's name in terms->naming. */
static sluice_status rename_term(mrg_terms *terms, const st_type_def *type, mrg_item item, int end, uint64_t *term,
                                 sluice_error *err)
{
    const char *name = name_in(terms, type, &item);
    const uint64_t merged = *term;
    if (strcmp(name, item.name.bytes) == 0)
        return SLUICE_OK;
    item.name = (st_datum){name, strlen(name)};
    PF_TRY(mrg_item_term(&terms->all->room, &item, term, err));
    return PF_ARRAY_PUSH(&terms->renamed, err, (mrg_renamed_term){terms->list.count, term_at_end(merged - *term, end)});
}

sluice_status mrg_add_terms(mrg_terms *terms, mrg_ref row, int end, sluice_error *err)
{
    mrg_element element;
    PF_TRY(mrg_twin_element(terms->all, row, &element, err));
    for (const mrg_item *item = element.items; item && item < element.items + element.count; item++) {
        uint64_t term;
        if (item->kind == MRG_TWIN)
            break;
        PF_TRY(mrg_item_term(&terms->all->room, item, &term, err));
        if (terms->naming)
            PF_TRY(rename_term(terms, &terms->all->schema->types[row.type], *item, end, &term, err));
        const uint64_t name = mrg_term_name(item->kind, item->name);
        PF_TRY(PF_ARRAY_PUSH(
            &terms->list, err,
            (mrg_term){term_at_end(term, end), term_at_end(name, end), end, .is_label = item->kind == MRG_LABEL}));
    }
    return SLUICE_OK;
}

sluice_status mrg_find_endpoint(mrg_twins *all, mrg_ref edge, unsigned end, mrg_ref *ret_node, sluice_error *err)
{
    const st_type_def *type = &all->schema->types[edge.type];
    st_join_side edges = {.use = end ? ST_RUN_TO : ST_RUN_FROM}, nodes = {.use = ST_RUN_KEY};
    *ret_node = (mrg_ref){.side = edge.side, .type = end ? type->to : type->from};
    PF_TRY(mrg_twin_reader(all, edge, &edges.reader, err));
    PF_TRY(mrg_twin_reader(all, *ret_node, &nodes.reader, err));
    PF_TRY(st_join_first(&edges, edge.place, &nodes, &ret_node->place, err));
    return ret_node->place == ST_NOWHERE ? pf_fail(err, SLUICE_CORRUPT, "an edge lacks an endpoint") : SLUICE_OK;
}

/* ---- searching ---- */

typedef struct subsets {
    mrg_term *terms;
    uint64_t total, labels, found;
    uint32_t fingerprint, tried;
} subsets;

/* Adds `size` of the first `count` terms, and marks them if they fit. SUBSETS_MAX bounds the depth.
 * NOLINTNEXTLINE(misc-no-recursion) */
static bool try_subsets(subsets *search, size_t count, size_t size, uint64_t sum)
{
    if (size == 0) {
        search->tried++;
        search->found = sum;
        return (uint32_t)sum == search->fingerprint || (uint32_t)(sum + search->labels) == search->fingerprint ||
               (uint32_t)(search->total - sum) == search->fingerprint;
    }
    for (size_t last = size - 1; last < count && search->tried < SUBSETS_MAX; last++)
        if (try_subsets(search, last, size - 1, sum + search->terms[last].value)) {
            search->terms[last].in_pattern = true;
            return true;
        }
    return false;
}

/* Marks the terms that have the id's fingerprint. A pattern usually has few of them, or nearly all, so only subsets of up
 * to `largest` terms are tried, and their complements. */
static bool find_pattern(mrg_terms *terms, uint64_t id, size_t largest)
{
    mrg_term *list = terms->list.items;
    const size_t count = terms->list.count;
    subsets search = {.terms = list, .fingerprint = st_id_fingerprint(id)};
    bool found = false;
    for (size_t i = 0; i < count; i++) {
        search.total += list[i].value;
        search.labels += list[i].is_label ? list[i].value : 0;
        list[i].in_pattern = false;
    }
    for (size_t size = 0; 2 * size <= count && size <= largest && !found; size++)
        found = try_subsets(&search, count, size, 0);
    terms->gave_up = !found && search.tried == SUBSETS_MAX;
    if (!found || (uint32_t)search.found == search.fingerprint)
        return found;
    const bool with_labels = (uint32_t)(search.found + search.labels) == search.fingerprint;
    for (size_t i = 0; i < count; i++)
        list[i].in_pattern = with_labels ? list[i].in_pattern || list[i].is_label : !list[i].in_pattern;
    return true;
}

static int compare_terms(const void *a, const void *b)
{
    return pf_compare_u64(&((const mrg_term *)a)->value, &((const mrg_term *)b)->value);
}

sluice_status mrg_share_pattern(mrg_terms *terms, mrg_ref a, mrg_ref b, uint64_t id, bool *ret_share, sluice_error *err)
{
    size_t count = 0;
    terms->list.count = 0;
    PF_TRY(mrg_add_terms(terms, a, MRG_OWN, err));
    PF_TRY(mrg_add_terms(terms, b, MRG_OWN, err));
    PF_ARRAY_SORT(&terms->list, compare_terms);
    for (size_t i = 1; i < terms->list.count; i++)
        if (terms->list.items[i].value == terms->list.items[i - 1].value)
            terms->list.items[count++] = terms->list.items[i];
    terms->list.count = count;
    *ret_share = find_pattern(terms, id, SIZE_MAX);
    return SLUICE_OK;
}

/* Reads the row's terms, and those of the endpoints that its id says were made with it. */
static sluice_status read_terms(mrg_terms *terms, mrg_ref row, mrg_pattern *pattern, sluice_error *err)
{
    terms->list.count = terms->renamed.count = 0;
    PF_TRY(mrg_add_terms(terms, row, MRG_OWN, err));
    for (unsigned end = 0; end < 2; end++)
        if (pattern->is_link && pattern->link.creates[end]) {
            PF_TRY(mrg_find_endpoint(terms->all, row, end, &pattern->nodes[end], err));
            PF_TRY(mrg_add_terms(terms, pattern->nodes[end], (int)end, err));
        }
    return SLUICE_OK;
}

/* Decodes the id. False if it cannot have a pattern. */
static bool begin_pattern(const mrg_identity *identity, mrg_pattern *ret_pattern)
{
    const st_type_def *type = identity->reader->type;
    *ret_pattern = (mrg_pattern){.id = identity->id, .nodes = {{.place = ST_NOWHERE}, {.place = ST_NOWHERE}}};
    if (!st_has_generated_key(type))
        return false;
    ret_pattern->is_link = type->edge && st_id_may_be_link(identity->id, &ret_pattern->link);
    ret_pattern->undirected = type->edge && st_id_is_undirected(identity->id);
    return ret_pattern->is_link || st_id_may_have_pattern(identity->id);
}

/* A term is in the pattern if the pattern is still found once both have changed by the same amount. */
static uint64_t rename_pattern(mrg_terms *terms, uint64_t id)
{
    for (size_t i = 0; i < terms->renamed.count; i++) {
        const mrg_renamed_term term = terms->renamed.items[i];
        const uint64_t sum = st_id_fingerprint(id);
        const uint64_t renamed = id ^ st_pattern_id(sum, 0) ^ st_pattern_id(sum + term.gain, 0);
        terms->list.items[term.at].value += term.gain;
        id = find_pattern(terms, renamed, SIZE_MAX) ? renamed : id;
    }
    return id;
}

sluice_status mrg_translate_id(mrg_terms *terms, mrg_ref row, const mrg_identity *identity, uint64_t *ret_id,
                               sluice_error *err)
{
    mrg_pattern pattern;
    const size_t namings = begin_pattern(identity, &pattern) ? terms->namings.count : 0;
    *ret_id = identity->id;
    for (size_t i = 0; i < namings && *ret_id == identity->id; i++) {
        terms->naming = terms->namings.items[i];
        PF_TRY(read_terms(terms, row, &pattern, err));
        if (terms->renamed.count > 0 && find_pattern(terms, identity->id, SIZE_MAX))
            *ret_id = rename_pattern(terms, identity->id);
    }
    terms->naming = NULL;
    return SLUICE_OK;
}

/* The ids of a load or a CREATE are consecutive, so they share their upper bits. A full search for each would be in vain. */
sluice_status mrg_read_pattern(mrg_terms *terms, mrg_ref row, const mrg_identity *identity, mrg_pattern *ret_pattern,
                               sluice_error *err)
{
    terms->gave_up = false;
    if (!begin_pattern(identity, ret_pattern))
        return SLUICE_OK;
    PF_TRY(mrg_translate_id(terms, row, identity, &ret_pattern->id, err));
    PF_TRY(read_terms(terms, row, ret_pattern, err));
    const uint32_t fingerprint = st_id_fingerprint(ret_pattern->id);
    const uint32_t streak = fingerprint == terms->missed && !ret_pattern->is_link ? terms->missed_streak : 0;
    ret_pattern->found = find_pattern(terms, ret_pattern->id, streak < STREAK_MAX ? SIZE_MAX : 1);
    terms->missed = fingerprint;
    terms->missed_streak = ret_pattern->found ? 0 : streak + (streak < STREAK_MAX);
    for (size_t i = 0; i < terms->list.count; i++)
        ret_pattern->sum += terms->list.items[i].in_pattern ? terms->list.items[i].value : 0;
    return SLUICE_OK;
}

/* ---- shapes ---- */

static size_t first_shape(const mrg_shapes *shapes, uint64_t name)
{
    const size_t head = pf_number_map_find(&shapes->anchors, name);
    return head == PF_NO_POSITION ? PF_NO_POSITION : shapes->heads.items[head];
}

static size_t count_shapes(const mrg_shapes *shapes, uint64_t name)
{
    const size_t first = first_shape(shapes, name);
    return first == PF_NO_POSITION ? 0 : shapes->all.items[first].rank + 1;
}

sluice_status mrg_shapes_add(mrg_shapes *shapes, const mrg_terms *terms, sluice_error *err)
{
    mrg_shape shape = {.first = shapes->names.count};
    uint64_t sum = 0, anchor = NO_NAME;
    for (size_t i = 0; i < terms->list.count; i++)
        sum += terms->list.items[i].in_pattern ? terms->list.items[i].name : 0;
    if (pf_number_map_find(&shapes->known, sum) != PF_NO_POSITION)
        return SLUICE_OK;
    for (size_t i = 0; i < terms->list.count; i++) {
        const mrg_term *term = &terms->list.items[i];
        if (!term->in_pattern)
            continue;
        if (shape.count++ == 0 || count_shapes(shapes, term->name) < count_shapes(shapes, anchor))
            anchor = term->name;
        PF_TRY(PF_ARRAY_PUSH(&shapes->names, err, term->name));
    }
    shape.next = first_shape(shapes, anchor);
    shape.rank = count_shapes(shapes, anchor);
    if (shape.next == PF_NO_POSITION) {
        PF_TRY(PF_ARRAY_PUSH(&shapes->heads, err, PF_NO_POSITION));
        PF_TRY(pf_number_map_add(&shapes->anchors, anchor, shapes->heads.count - 1, err));
    }
    PF_TRY(PF_ARRAY_PUSH(&shapes->all, err, shape));
    shapes->heads.items[pf_number_map_find(&shapes->anchors, anchor)] = shapes->all.count - 1;
    return pf_number_map_add(&shapes->known, sum, 0, err);
}

static bool sum_shape(const mrg_shapes *shapes, const mrg_shape *shape, const mrg_terms *terms, uint64_t *ret_sum)
{
    *ret_sum = 0;
    for (size_t i = shape->first; i < shape->first + shape->count; i++) {
        size_t at = 0;
        while (at < terms->list.count && terms->list.items[at].name != shapes->names.items[i])
            at++;
        if (at == terms->list.count)
            return false;
        *ret_sum += terms->list.items[at].value;
    }
    return true;
}

sluice_status mrg_shapes_apply(mrg_shapes *shapes, const mrg_terms *terms, sluice_error *err)
{
    shapes->sums.count = 0;
    for (size_t i = 0; i <= terms->list.count; i++) {
        const uint64_t name = i < terms->list.count ? terms->list.items[i].name : NO_NAME;
        uint64_t sum;
        for (size_t at = first_shape(shapes, name); at != PF_NO_POSITION; at = shapes->all.items[at].next)
            if (sum_shape(shapes, &shapes->all.items[at], terms, &sum))
                PF_TRY(PF_ARRAY_PUSH(&shapes->sums, err, sum));
    }
    return SLUICE_OK;
}

void mrg_shapes_free(mrg_shapes *shapes)
{
    PF_ARRAY_FREE(&shapes->names);
    PF_ARRAY_FREE(&shapes->all);
    PF_ARRAY_FREE(&shapes->heads);
    PF_ARRAY_FREE(&shapes->sums);
    pf_number_map_free(&shapes->known);
    pf_number_map_free(&shapes->anchors);
}
