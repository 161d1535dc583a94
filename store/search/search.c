/*
 * A search's request, and the fusion of its two rankings (see store/search/search.h).
 */
#include "store/read/extra_scan.h"
#include "store/read/key_text.h"
#include "store/read/reader.h"
#include "store/read/selection.h"
#include "store/schema/nearest.h"
#include "store/search/ranking.h"
#include <stdio.h>

#define FUSION_CONSTANT 60.0 /* of reciprocal rank fusion */
#define FUSION_DEPTH    100u /* the least hits that it takes from each ranking */
#define KEYS_NODES_MAX  (UINT32_C(1) << 20)

typedef struct half { /* of a hybrid search */
    st_index_kind kind;
    sluice_status (*rank)(st_searcher *searcher, const st_index *index, st_ranking *ranking, sluice_error *err);
    const char *query, *option;
    const st_index_def *named;
    uint32_t properties[ST_INDEX_PROPERTIES_MAX], count;
    st_index_def def;
    st_ranking ranking;
} half;
enum { TEXT, VECTOR, HALVES };

/* ---- where to search ---- */

static sluice_status fail_unknown(const st_type_def *type, const char *name, bool index, sluice_error *err)
{
    st_nearest nearest;
    pf_fail_private(err, SLUICE_USAGE, index ? "unknown index" : "unknown property", "%s has no %s \"%s\"", type->name,
                    index ? "index" : "property", name);
    st_nearest_begin(&nearest, name);
    for (uint32_t i = 0; i < (index ? type->index_count : type->property_count); i++)
        st_nearest_offer(&nearest, index ? type->indexes[i].name : type->properties[i].name);
    if (nearest.best)
        pf_hint(err, "did you mean %s?", nearest.best);
    return SLUICE_USAGE;
}

static sluice_status add_index(const st_type_def *type, const char *name, half *halves, sluice_error *err)
{
    const st_index_def *def = st_type_find_index(type, name);
    if (!def)
        return fail_unknown(type, name, true, err);
    if (def->kind == ST_INDEX_SORTED)
        return pf_fail_private(err, SLUICE_USAGE, "a sorted index cannot rank rows",
                               "%s is a sorted index, which cannot rank rows; --where uses it by itself", name);
    half *to = &halves[def->kind == ST_INDEX_VECTOR ? VECTOR : TEXT];
    if (to->named)
        return pf_fail(err, SLUICE_USAGE, "--using names two %s indexes: choose one", st_index_kind_name(to->kind));
    to->named = def;
    return SLUICE_OK;
}

static sluice_status add_property(const st_type_def *type, const char *name, half *halves, sluice_error *err)
{
    const int property = st_type_find_property(type, name);
    if (property < 0)
        return fail_unknown(type, name, false, err);
    const bool is_vector = st_search_accepts(ST_INDEX_VECTOR, type->properties[property].type);
    half *to = &halves[halves[VECTOR].query && (is_vector || !halves[TEXT].query) ? VECTOR : TEXT];
    if (to->count == ST_INDEX_PROPERTIES_MAX)
        return pf_fail(err, SLUICE_USAGE, "--on names more than %d properties", ST_INDEX_PROPERTIES_MAX);
    to->properties[to->count++] = (uint32_t)property;
    return SLUICE_OK;
}

static sluice_status each_name(const st_type_def *type, const char *names, __typeof__(add_index) *add, half *halves,
                               sluice_error *err)
{
    for (const char *at = names; at; at = at[0] ? at + 1 : NULL) {
        const size_t length = strcspn(at, ",");
        char name[300]; /* longer than any */
        (void)snprintf(name, sizeof name, "%.*s", (int)(length < sizeof name ? length : sizeof name), at);
        PF_TRY(add(type, name, halves, err));
        at += length;
    }
    return SLUICE_OK;
}

static bool covers(const st_index_def *def, const half *wanted)
{
    uint32_t found = 0;
    for (uint32_t i = 0; i < def->count; i++) {
        bool has = false;
        for (uint32_t k = 0; k < wanted->count; k++)
            has |= wanted->properties[k] == def->properties[i];
        found += has;
    }
    return def->kind == wanted->kind && (wanted->count == 0 || (found == def->count && found == wanted->count));
}

/* Indexes for different labels may differ in nothing else. */
static bool ranks_alike(const st_index_def *a, const st_index_def *b)
{
    return a->option == b->option && a->count == b->count &&
           memcmp(a->properties, b->properties, a->count * sizeof *a->properties) == 0;
}

/* Prefers a declared index, which has files. */
static sluice_status choose_definition(const st_type_def *type, half *own, sluice_error *err)
{
    const char *kind = st_index_kind_name(own->kind);
    const st_index_def *found = own->named, *other = NULL;
    if (found && own->count > 0)
        return pf_fail(err, SLUICE_USAGE, "both --using and --on say where to search the %s: give one", kind);
    for (const st_index_def *def = type->indexes; !own->named && def != NULL && def < type->indexes + type->index_count;
         def++) {
        if (!covers(def, own))
            continue;
        if (own->option && strcmp(own->option, def->option) != 0) {
            other = def;
        } else if (found && !ranks_alike(found, def)) {
            pf_fail_private(err, SLUICE_USAGE, "several indexes could serve the search",
                            "%s has several %s indexes, such as %s and %s", type->name, kind, found->name, def->name);
            pf_hint(err, "choose one with --using");
            return SLUICE_USAGE;
        } else {
            found = def;
        }
    }
    if (found && (!own->option || strcmp(own->option, found->option) == 0)) {
        own->def = *found;
        return SLUICE_OK;
    }
    if (own->count > 0)
        return st_index_define_search(type, own->kind, own->properties, own->count, own->option, &own->def, err);
    if (found || other) {
        found = found ? found : other;
        PF_TRY(st_index_define(type, own->kind, found->properties, found->count, own->option, &own->def, err));
        pf_fail_private(err, SLUICE_USAGE, "the index has another language or metric",
                        "the index %s has the %s %s, not %s", found->name, st_index_option_name(own->kind),
                        found->option, own->option);
        pf_hint(err, "to search without the index, name the properties with --on");
        return SLUICE_USAGE;
    }
    pf_fail_private(err, SLUICE_USAGE, "the type has no index for this search", "%s has no %s index", type->name, kind);
    pf_hint(err, "name the properties to search with --on, or declare an index in the schema");
    return SLUICE_USAGE;
}

static sluice_status choose_definitions(const st_type_def *type, const st_search_request *request, half *halves,
                                        sluice_error *err)
{
    if (!request->text && !request->vector)
        return pf_fail(err, SLUICE_USAGE, "a search needs --text, --vector or both");
    PF_TRY(each_name(type, request->using, add_index, halves, err));
    PF_TRY(each_name(type, request->on, add_property, halves, err));
    for (half *own = halves; own < halves + HALVES; own++) {
        if (request->def && request->def->kind == own->kind)
            own->named = request->def;
        if (own->query)
            PF_TRY(choose_definition(type, own, err));
        else if (own->option || own->named)
            return pf_fail(err, SLUICE_USAGE, "--%s is missing: the %s applies only to it",
                           st_index_kind_name(own->kind), own->named ? "index" : st_index_option_name(own->kind));
    }
    return SLUICE_OK;
}

/* ---- keys ---- */

static sluice_status add_key(st_searcher *searcher, const st_node *node, pf_buffer *text, sluice_error *err)
{
    st_key_values key;
    uint64_t position = 0;
    uint32_t fragment = 0;
    bool found = false;
    text->length = 0;
    PF_TRY(st_node_write(node, ST_JSON_VALUE_DEPTH, text, err));
    sluice_status status = st_key_parse_json(searcher->type, (const char *)text->data, text->length, &key, err);
    if (status == SLUICE_OK)
        status = st_table_find_key(searcher->reader, key.columns, key.count, 0, &found, &fragment, &position, err);
    st_key_values_free(&key);
    PF_TRY(status);
    return found ? st_row_set_add(searcher->places, (uint64_t)fragment << 32 | position, err) : SLUICE_OK;
}

static sluice_status add_keys(st_searcher *searcher, const char *keys, sluice_error *err)
{
    const char *problem = NULL;
    st_tree *tree = NULL;
    pf_buffer text = {0};
    uint64_t line = 0;
    if (searcher->type->edge) {
        pf_fail(err, SLUICE_USAGE, "--keys selects nodes, but the type is an edge type");
        pf_hint(err, "select edges by their endpoints with --where");
        return SLUICE_USAGE;
    }
    sluice_status status = st_tree_parse(keys, strlen(keys), KEYS_NODES_MAX, &tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX || (status == SLUICE_OK && st_tree_root(tree)->kind != ST_NODE_ARRAY))
        status = pf_fail(err, SLUICE_USAGE, "--keys must be a JSON array, such as [1, 2] or [\"a\", \"b\"]");
    for (const st_node *key = status == SLUICE_OK ? st_tree_root(tree)->first : NULL; key && status == SLUICE_OK;
         key = key->next)
        status = add_key(searcher, key, &text, err);
    pf_buffer_free(&text);
    st_tree_free(tree);
    return status;
}

static sluice_status restrict_rows(st_searcher *searcher, sluice_error *err)
{
    const st_search_request *request = searcher->request;
    if (request->where)
        PF_TRY(st_filter_open(searcher->snapshot, searcher->type, request->where,
                              request->parameters ? request->parameters : "{}", &searcher->filter, err));
    if (request->def)
        PF_TRY(st_searcher_match_labels(searcher, request->def, err));
    if (request->keys || request->places)
        PF_TRY(st_row_set_new(&searcher->places, err));
    if (request->places)
        PF_TRY(st_row_set_add_set(searcher->places, request->places, err));
    return request->keys ? add_keys(searcher, request->keys, err) : SLUICE_OK;
}

/* ---- ranking ---- */

static sluice_status rank_half(st_searcher *searcher, half *own, sluice_error *err)
{
    const st_index index = st_index_of(searcher->snapshot->graph, searcher->type, &own->def);
    for (uint32_t tries = 0;; tries++) {
        own->ranking.hits.count = 0;
        searcher->damaged = false;
        sluice_status status = own->rank(searcher, &index, &own->ranking, err);
        if (status == SLUICE_OK)
            break;
        if (!searcher->damaged || tries > searcher->list->count)
            return status;
        pf_error_clear(err);
    }
    PF_ARRAY_SORT(&own->ranking.hits, st_compare_hits);
    const char **skipped = searcher->request->skipped;
    for (uint32_t i = 0; skipped && !*skipped && i < own->def.count; i++)
        PF_TRY(st_extra_search(searcher->snapshot, searcher->type,
                               searcher->type->properties[own->def.properties[i]].name, skipped, err));
    return SLUICE_OK;
}

static int compare_rows(const void *a, const void *b)
{
    return pf_compare_u64(&((const st_hit *)a)->row_id, &((const st_hit *)b)->row_id);
}

static sluice_status fuse(const half *halves, st_hits *hits, sluice_error *err)
{
    size_t count = 0;
    for (const half *own = halves; own < halves + HALVES; own++) {
        for (size_t i = 0; i < own->ranking.hits.count; i++) {
            PF_TRY(PF_ARRAY_PUSH(hits, err, own->ranking.hits.items[i]));
            hits->items[hits->count - 1].score = 1 / (FUSION_CONSTANT + (double)(i + 1));
        }
    }
    PF_ARRAY_SORT(hits, compare_rows);
    for (size_t i = 0; i < hits->count; i++) {
        if (count > 0 && hits->items[count - 1].row_id == hits->items[i].row_id)
            hits->items[count - 1].score += hits->items[i].score;
        else
            hits->items[count++] = hits->items[i];
    }
    hits->count = count;
    PF_ARRAY_SORT(hits, st_compare_hits);
    return SLUICE_OK;
}

sluice_status st_search_count(st_snapshot *snapshot, const st_type_def *type, const st_search_request *request,
                              st_text_totals *totals, sluice_error *err)
{
    half text = {ST_INDEX_TEXT, st_rank_text, request->text, .def = *request->def};
    st_searcher searcher = {.snapshot = snapshot, .type = type, .request = request, .counts = totals};
    PF_ASSERT(request->text && request->def->kind == ST_INDEX_TEXT && !request->totals);
    PF_TRY(st_table_reader_get(snapshot, type->table, &searcher.reader, err));
    searcher.list = st_table_reader_list(searcher.reader);
    sluice_status status = st_searcher_match_labels(&searcher, request->def, err);
    if (status == SLUICE_OK)
        status = rank_half(&searcher, &text, err);
    st_searcher_free(&searcher);
    return status;
}

sluice_status st_search(st_snapshot *snapshot, const st_type_def *type, const st_search_request *request, st_hits *hits,
                        sluice_error *err)
{
    half halves[HALVES] = {[TEXT] = {ST_INDEX_TEXT, st_rank_text, request->text, .option = request->language},
                           [VECTOR] = {ST_INDEX_VECTOR, st_rank_vectors, request->vector, .option = request->metric}};
    st_searcher searcher = {.snapshot = snapshot, .type = type, .request = request};
    const bool hybrid = request->text && request->vector;
    const uint64_t least = hybrid ? FUSION_DEPTH : 1;
    sluice_status status;
    PF_ASSERT(hits->count == 0);
    PF_TRY(choose_definitions(type, request, halves, err));
    PF_TRY(st_table_reader_get(snapshot, type->table, &searcher.reader, err));
    searcher.list = st_table_reader_list(searcher.reader);
    PF_GOTO(status, done, restrict_rows(&searcher, err));
    for (half *own = halves; own < halves + HALVES; own++) {
        own->ranking.limit = request->limit > least ? request->limit : least;
        if (own->query)
            PF_GOTO(status, done, rank_half(&searcher, own, err));
    }
    const st_hits *only = &halves[request->text ? TEXT : VECTOR].ranking.hits;
    status = hybrid ? fuse(halves, hits, err) : PF_ARRAY_EXTEND(hits, only->items, only->count, err);
    if (hits->count > request->limit)
        hits->count = request->limit;
done:
    st_searcher_free(&searcher);
    free(halves[TEXT].ranking.hits.items);
    free(halves[VECTOR].ranking.hits.items);
    return status;
}
