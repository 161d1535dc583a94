/* See erased_keys.h. */
#include "adapters/maintain/erased_keys.h"
#include "store/fragment/key_directory.h"

typedef struct maintain_verdict {
    uint64_t table;
    st_directory_ref directory;
    bool has_erased_key;
} maintain_verdict;

typedef struct key_search { /* in one directory */
    const maintain_key_check *check;
    st_table_reader *nodes;
    uint64_t node_table;
    st_snapshot *earlier; /* opened for the first key that `nodes` lacks */
    bool has_tried_earlier;
    bool has_erased_key;
} key_search;

static sluice_status has_key(st_table_reader *nodes, const st_column *keys, uint64_t row, bool *ret_has,
                             sluice_error *err)
{
    return st_table_find_key(nodes, &keys, 1, row, ret_has, &(uint32_t){0}, &(uint64_t){0}, err);
}

static sluice_status open_earlier(key_search *search, sluice_error *err)
{
    if (search->has_tried_earlier || !search->check->earlier)
        return SLUICE_OK;
    search->has_tried_earlier = true;
    const sluice_status status =
        st_snapshot_open_commit(search->check->graph, search->check->earlier, &search->earlier, err);
    if (status != SLUICE_NOT_FOUND)
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* The type may be newer than the earlier commit, or may have had another key there. */
static sluice_status was_live(key_search *search, const st_column *keys, uint64_t row, bool *ret_was, sluice_error *err)
{
    st_table_reader *nodes = NULL;

    *ret_was = false;
    PF_TRY(open_earlier(search, err));
    if (!search->earlier)
        return SLUICE_OK;
    const st_type_def *type = st_schema_find_table(st_snapshot_view(search->earlier)->schema, search->node_table);
    if (!type || type->key_count != 1 || type->properties[type->key[0]].type != keys->type)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(search->earlier, type->table, &nodes, err));
    return has_key(nodes, keys, row, ret_was, err);
}

static sluice_status search_keys(key_search *search, st_fragment *directory, sluice_error *err)
{
    for (uint32_t batch = 0; batch < st_fragment_batches(directory) && !search->has_erased_key; batch++) {
        st_column keys;
        PF_TRY(st_fragment_column(directory, batch, 0, &keys, err));
        for (uint64_t row = 0; row < keys.length && !search->has_erased_key; row++) {
            bool is_live = false;
            PF_TRY(has_key(search->nodes, &keys, row, &is_live, err));
            if (!is_live)
                PF_TRY(was_live(search, &keys, row, &is_live, err));
            search->has_erased_key = !is_live;
        }
        st_fragment_drop_unpacked(directory);
    }
    return SLUICE_OK;
}

static sluice_status judge_directory(const maintain_key_check *check, st_snapshot *base, const st_type_def *nodes,
                                     maintain_verdict *verdict, sluice_error *err)
{
    const st_fragment_info info = st_directory_info(&verdict->directory);
    key_search search = {check, .node_table = nodes->table};
    st_fragment *directory = NULL;
    uint64_t live = 0;

    PF_TRY(st_snapshot_count(base, nodes, &live, err));
    verdict->has_erased_key = nodes->key_count != 1 || (!check->earlier && verdict->directory.keys > live);
    if (verdict->has_erased_key)
        return SLUICE_OK;
    PF_TRY(st_table_reader_get(base, nodes->table, &search.nodes, err));
    PF_TRY(st_fragment_open(st_graph_volume(check->graph), verdict->table, &info, &directory, err));
    const sluice_status status = search_keys(&search, directory, err);
    st_fragment_close(directory);
    st_snapshot_close(search.earlier);
    verdict->has_erased_key = search.has_erased_key;
    return status;
}

sluice_status maintain_has_erased_key(maintain_key_check *check, st_snapshot *base, const st_type_def *edges,
                                      const st_edit_add *add, uint32_t end, bool *ret_has, sluice_error *err)
{
    maintain_verdict verdict = {.table = edges->table, .directory = add->codings.ends[end].directory};

    *ret_has = false;
    if (!verdict.directory.name[0])
        return SLUICE_OK;
    for (size_t i = 0; i < check->verdicts.count; i++) {
        const maintain_verdict *known = &check->verdicts.items[i];
        if (known->table == verdict.table && st_directory_refs_equal(&known->directory, &verdict.directory)) {
            *ret_has = known->has_erased_key;
            return SLUICE_OK;
        }
    }
    const st_type_def *nodes = maintain_endpoint_type(st_snapshot_view(base)->schema, edges, end);
    PF_TRY(judge_directory(check, base, nodes, &verdict, err));
    *ret_has = verdict.has_erased_key;
    return PF_ARRAY_PUSH(&check->verdicts, err, verdict);
}

sluice_status maintain_keeps_erased_key(maintain_key_check *check, st_snapshot *base, const st_type_def *edges,
                                        const st_edit_add *add, bool *ret_keeps, sluice_error *err)
{
    *ret_keeps = false;
    for (uint32_t end = 0; end < 2 && !*ret_keeps; end++)
        PF_TRY(maintain_has_erased_key(check, base, edges, add, end, ret_keeps, err));
    return SLUICE_OK;
}

sluice_status maintain_table_keeps_erased_key(maintain_key_check *check, st_snapshot *base, const st_type_def *edges,
                                              bool *ret_keeps, sluice_error *err)
{
    st_table_reader *reader = NULL;

    *ret_keeps = false;
    PF_TRY(st_table_reader_get(base, edges->table, &reader, err));
    const st_table_list *list = st_table_reader_list(reader);
    for (uint32_t i = 0; i < list->count && !*ret_keeps; i++)
        PF_TRY(maintain_keeps_erased_key(check, base, edges, &list->fragments[i], ret_keeps, err));
    return SLUICE_OK;
}

void maintain_key_check_free(maintain_key_check *check)
{
    PF_ARRAY_FREE(&check->verdicts);
}
