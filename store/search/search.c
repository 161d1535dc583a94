/*
 * A search's request, and the fusion of its two rankings (see store/search/search.h).
 */
#include "store/labels/rule_values.h"
#include "store/read/key_text.h"
#include "store/read/reader.h"
#include "store/search/ranking.h"

#define FUSION_CONSTANT 60.0 /* of reciprocal rank fusion */
#define FUSION_DEPTH    100u /* the least hits that it takes from each ranking */
#define KEYS_NODES_MAX  (UINT32_C(1) << 20)

/* ---- keys ---- */

static sluice_status add_key(st_searcher *searcher, const pf_buffer *text, sluice_error *err)
{
    st_key_values key;
    uint64_t position = 0;
    uint32_t fragment = 0;
    bool found = false;
    sluice_status status = st_key_parse_json(searcher->type, (const char *)text->data, text->length, &key, err);
    if (status == SLUICE_OK)
        status = st_table_find_key(searcher->reader, key.columns, key.count, 0, &found, &fragment, &position, err);
    st_key_values_free(&key);
    PF_TRY(status);
    return found ? st_row_set_add(searcher->places, (uint64_t)fragment << 32 | position, err) : SLUICE_OK;
}

static sluice_status add_node(const st_search_run *run, const st_node *name, pf_buffer *text, sluice_error *err)
{
    const st_source *source = run->collection->source;
    st_element node;
    text->length = 0;
    PF_TRY(st_node_write(name, ST_JSON_VALUE_DEPTH, text, err));
    if (source->type && !run->schema->open && name->kind != ST_NODE_OBJECT)
        return add_key(run->searchers, text, err);
    PF_TRY(st_node_find(&(st_naming){source->snapshot, &source->scope, .json = true}, (const char *)text->data,
                        text->length, &node, err));
    for (st_searcher *each = run->searchers; node.reader && each < run->end; each++)
        if (each->reader == node.reader)
            return st_row_set_add(each->places, node.place, err);
    return SLUICE_OK;
}

static sluice_status add_keys(const st_search_run *run, const char *keys, sluice_error *err)
{
    const char *problem = NULL;
    st_tree *tree = NULL;
    pf_buffer text = {0};
    uint64_t line = 0;
    if (run->collection->scope.edges) {
        pf_fail(err, SLUICE_USAGE, "--keys selects nodes, but the type is an edge type");
        pf_hint(err, "select edges by their endpoints with --where");
        return SLUICE_USAGE;
    }
    sluice_status status = st_tree_parse(keys, strlen(keys), KEYS_NODES_MAX, &tree, &problem, &line, err);
    if (status == SLUICE_INPUT_SYNTAX || (status == SLUICE_OK && st_tree_root(tree)->kind != ST_NODE_ARRAY))
        status = pf_fail(err, SLUICE_USAGE, "--keys must be a JSON array, such as [1, 2] or [\"a\", \"b\"]");
    for (const st_node *key = status == SLUICE_OK ? st_tree_root(tree)->first : NULL; key && status == SLUICE_OK;
         key = key->next)
        status = add_node(run, key, &text, err);
    pf_buffer_free(&text);
    st_tree_free(tree);
    return status;
}

/* ---- parts ---- */

static bool is_outside(const st_searcher *searcher, st_datum labels)
{
    return !st_scope_has_row(searcher->scope, searcher->type, labels);
}

static sluice_status copy_set(const st_row_set *set, st_row_set **ret_copy, sluice_error *err)
{
    if (!set)
        return SLUICE_OK;
    PF_TRY(st_row_set_new(ret_copy, err));
    return st_row_set_add_set(*ret_copy, set, err);
}

static sluice_status match_alias(st_searcher *searcher, st_source *source, sluice_error *err)
{
    const st_table_list *list = searcher->list;
    for (uint32_t i = 0; i < list->count; i++) {
        PF_TRY(st_watch_step(searcher->request->watch, list->fragments[i].fragment.rows, err));
        for (uint64_t at = 0; at < list->fragments[i].fragment.rows; at++) {
            bool belongs = true;
            if (!list->dead[i] || !st_row_set_contains(list->dead[i], at))
                PF_TRY(st_source_has_row(source, searcher->type, ST_PLACE(i, at), &belongs, err));
            if (!belongs)
                PF_TRY(st_add_place(&searcher->outside, ST_PLACE(i, at), err));
        }
    }
    return SLUICE_OK;
}

static sluice_status open_part(st_searcher *searcher, st_source *source, st_where *where, sluice_error *err)
{
    const st_search_request *request = searcher->request;
    const st_type_def *type = searcher->type;
    PF_TRY(st_table_reader_get(searcher->snapshot, type->table, &searcher->reader, err));
    searcher->list = st_table_reader_list(searcher->reader);
    if (where)
        PF_TRY(st_source_filter(source, where, st_source_part(source, type->table), &searcher->filter, err));
    PF_TRY(copy_set(searcher->part->replaced, &searcher->outside, err));
    if (source && source->alias)
        PF_TRY(match_alias(searcher, source, err));
    else if (st_scope_extent(searcher->scope, type) == ST_SOME_ROWS)
        PF_TRY(st_searcher_collect(searcher, (uint32_t)st_label_column(type) - (type->edge ? 2 : 0), is_outside,
                                   &searcher->outside, err));
    return request->keys ? st_row_set_new(&searcher->places, err)
                         : copy_set(searcher->part->places, &searcher->places, err);
}

static sluice_status open_parts(st_search_run *run, st_snapshot *snapshot, sluice_error *err)
{
    static const st_table_list no_fragments;
    const st_search_request *request = run->request;
    st_where *where = NULL;
    if (request->where)
        PF_TRY(st_source_where(run->collection->source, request->where, request->parameters, &where, err));
    PF_TRY(PF_NEW(run->searchers, run->collection->parts.count, err));
    run->end = run->searchers;
    for (uint32_t i = 0; i < run->collection->parts.count; i++) {
        const st_search_part *part = &run->collection->parts.items[i];
        PF_ASSERT(!part->unstored || !(part->places || run->request->keys || run->request->where));
        *run->end++ = (st_searcher){.part = part,
                                    .number = i,
                                    .scope = part->rule ? &part->rule->scope : &run->collection->scope,
                                    .snapshot = snapshot,
                                    .type = part->type,
                                    .request = run->request,
                                    .list = &no_fragments};
        if (!part->is_new)
            PF_TRY(open_part(&run->searchers[i], run->collection->source, where, err));
    }
    return request->keys ? add_keys(run, request->keys, err) : SLUICE_OK;
}

void st_collection_free(st_collection *collection)
{
    for (size_t i = 0; i < collection->parts.count; i++) {
        st_row_set_free(collection->parts.items[i].places);
        st_row_set_free(collection->parts.items[i].replaced);
        st_column_builder_free(collection->parts.items[i].unstored);
    }
    free(collection->parts.items);
    *collection = (st_collection){0};
}

/* ---- ranking ---- */

static sluice_status rank_half(st_search_run *run, st_half *half, sluice_error *err)
{
    for (uint64_t tries = 0;; tries++) {
        uint64_t files = 0;
        bool damaged = false;
        half->ranking.hits.count = 0;
        const sluice_status status = (half->rule.kind == ST_RULE_TEXT ? st_rank_text : st_rank_vectors)(run, half, err);
        if (status == SLUICE_OK)
            break;
        for (st_searcher *each = run->searchers; each < run->end; each++) {
            files += each->list->count;
            damaged |= each->damaged;
            each->damaged = false;
        }
        if (!damaged || tries > files)
            return status;
        pf_error_clear(err);
    }
    PF_ARRAY_SORT(&half->ranking.hits, st_compare_hits);
    return SLUICE_OK;
}

static int compare_rows(const void *a, const void *b)
{
    st_hit tied = *(const st_hit *)a;
    tied.score = ((const st_hit *)b)->score;
    return st_compare_hits(&tied, b);
}

static sluice_status fuse(const st_half *halves, st_hits *hits, sluice_error *err)
{
    size_t count = 0;
    for (const st_half *own = halves; own < halves + ST_HALVES; own++) {
        for (size_t i = 0; i < own->ranking.hits.count; i++) {
            PF_TRY(PF_ARRAY_PUSH(hits, err, own->ranking.hits.items[i]));
            hits->items[hits->count - 1].score = 1 / (FUSION_CONSTANT + (double)(i + 1));
        }
    }
    PF_ARRAY_SORT(hits, compare_rows);
    for (size_t i = 0; i < hits->count; i++) {
        if (count > 0 && compare_rows(&hits->items[count - 1], &hits->items[i]) == 0)
            hits->items[count - 1].score += hits->items[i].score;
        else
            hits->items[count++] = hits->items[i];
    }
    hits->count = count;
    PF_ARRAY_SORT(hits, st_compare_hits);
    return SLUICE_OK;
}

sluice_status st_search(st_snapshot *snapshot, const st_collection *collection, const st_search_request *request,
                        st_hits *hits, sluice_error *err)
{
    st_search_run run = {st_snapshot_view(snapshot)->schema, collection, request,
                         .halves = {{request->text, request->language, .rule.kind = ST_RULE_TEXT},
                                    {request->vector, request->metric, .rule.kind = ST_RULE_VECTOR}}};
    const bool hybrid = request->text && request->vector;
    const uint64_t least = hybrid ? FUSION_DEPTH : 1;
    sluice_status status;
    PF_ASSERT(hits->count == 0 && (!collection->scope.type || collection->parts.count == 1));
    PF_GOTO(status, done, open_parts(&run, snapshot, err));
    PF_GOTO(status, done, st_search_choose(&run, err));
    for (st_half *half = run.halves; half < run.halves + ST_HALVES; half++) {
        half->ranking.limit = request->limit > least ? request->limit : least;
        if (half->query)
            PF_GOTO(status, done, rank_half(&run, half, err));
    }
    const st_hits *only = &run.halves[request->text ? 0 : 1].ranking.hits;
    status = hybrid ? fuse(run.halves, hits, err) : PF_ARRAY_EXTEND(hits, only->items, only->count, err);
    if (hits->count > request->limit)
        hits->count = request->limit;
done:
    while (run.end != run.searchers)
        st_searcher_free(--run.end);
    free(run.searchers);
    pf_buffer_free(&run.names);
    for (uint32_t i = 0; i < ST_HALVES; i++)
        free(run.halves[i].ranking.hits.items);
    return status;
}
