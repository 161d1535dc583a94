/*
 * Finds the keys of a damaged directory (salvage_keys.h).
 *
 * A directory of n keys lists the nodes that were live when it was made. Row ids ascend with time, and an update keeps them. So these
 * *candidates* are tried, first in the salvaged state, and then in the oldest retained state that uses the directory:
 *
 *   the n oldest keys of live rows               match if none of the directory's nodes has been deleted
 *   the n oldest keys of live and deleted rows   match if the table keeps all rows deleted since, and none deleted before
 *
 * Memory: at most 2n keys at a time, however much the node table has grown.
 */
#include "store/verify/salvage_keys.h"

#include "platform/array.h"
#include "platform/check.h"
#include "platform/files/temporary.h"
#include "store/fragment/substitute_directory.h"
#include "store/read/reader.h"
#include "store/verify/salvage_files.h"

typedef struct st_checked_directory {
    struct st_checked_directory *next;
    uint64_t table;
    st_directory_ref ref;
    st_key_directory *rebuilt; /* NULL: it is intact, or no candidate matches */
} checked_directory;

typedef struct node_key {
    uint64_t hash, row_id;
    void *bytes; /* owned */
    size_t length;
} node_key;

typedef struct candidate {
    uint64_t wanted; /* keys */
    bool takes_deleted_rows;
    st_type type;
    PF_ARRAY(node_key) keys;
} candidate;

/* Damage only rules out a source of keys. Salvage reports it where it costs rows. */
static sluice_status ignore_damage(sluice_status status, sluice_error *err)
{
    if (!st_salvage_is_damage(status))
        return status;
    pf_error_clear(err);
    return SLUICE_OK;
}

/* ---- gathering a candidate ---- */

static int compare_ages(const void *left, const void *right)
{
    const node_key *a = left, *b = right;
    return pf_compare_u64(&a->row_id, &b->row_id);
}

static int compare_hashes_and_ages(const void *left, const void *right)
{
    const node_key *a = left, *b = right;

    if (a->hash != b->hash)
        return pf_compare_u64(&a->hash, &b->hash);
    return compare_ages(a, b);
}

static void truncate_keys(candidate *set, size_t count)
{
    while (set->keys.count > count)
        free(set->keys.items[--set->keys.count].bytes);
}

/* Keeps the wanted number of distinct keys, the oldest ones, in the order of their hashes. */
static void keep_oldest_keys(candidate *set)
{
    node_key *keys = set->keys.items;
    size_t distinct = 0;

    PF_ARRAY_SORT(&set->keys, compare_hashes_and_ages);
    for (size_t i = 0; i < set->keys.count; i++) {
        if (distinct > 0 && keys[distinct - 1].hash == keys[i].hash)
            free(keys[i].bytes);
        else
            keys[distinct++] = keys[i];
    }
    set->keys.count = distinct;
    if (distinct <= set->wanted)
        return;
    PF_ARRAY_SORT(&set->keys, compare_ages);
    truncate_keys(set, set->wanted);
    PF_ARRAY_SORT(&set->keys, compare_hashes_and_ages);
}

static sluice_status add_key(candidate *set, const st_column *column, uint64_t row, uint64_t row_id, sluice_error *err)
{
    const st_datum text = st_column_datum(column, row);

    if (set->keys.count == 2 * set->wanted)
        keep_oldest_keys(set);
    PF_TRY(PF_ARRAY_RESERVE(&set->keys, 1, err));
    const node_key key = {st_key_hash_row(&column, 1, row), row_id, malloc(text.length + 1), text.length};
    if (!key.bytes)
        return pf_fail_memory(err);
    if (text.length > 0)
        memcpy(key.bytes, text.bytes, text.length);
    set->keys.items[set->keys.count++] = key;
    return SLUICE_OK;
}

static sluice_status gather_fragment(candidate *set, st_table_reader *nodes, uint32_t number, sluice_error *err)
{
    st_fragment *file = NULL;
    uint64_t position = 0;

    PF_TRY(st_table_reader_fragment(nodes, number, &file, err));
    for (uint32_t batch = 0; batch < st_fragment_batches(file); batch++) {
        st_column keys;
        PF_TRY(st_table_reader_column(nodes, file, batch, nodes->type->key[0], &keys, err));
        for (uint64_t row = 0; row < st_fragment_batch_rows(file, batch); row++, position++) {
            uint64_t row_id = 0;
            if (!set->takes_deleted_rows && st_table_reader_row_is_dead(nodes, number, position))
                continue;
            PF_TRY(st_reader_row_id(nodes, number, position, &row_id, err));
            PF_TRY(add_key(set, &keys, row, row_id, err));
        }
        st_fragment_drop_unpacked(file);
    }
    return SLUICE_OK;
}

static sluice_status gather_keys(candidate *set, st_table_reader *nodes, sluice_error *err)
{
    for (uint32_t i = 0; i < st_table_reader_fragments(nodes); i++)
        PF_TRY(ignore_damage(gather_fragment(set, nodes, i, err), err));
    keep_oldest_keys(set);
    return SLUICE_OK;
}

/* ---- testing a candidate ---- */

static sluice_status append_keys(st_directory_writer *writer, const candidate *set, sluice_error *err)
{
    for (size_t i = 0; i < set->keys.count; i++) {
        const node_key *key = &set->keys.items[i];
        const int32_t offsets[2] = {0, (int32_t)key->length};
        const st_column one = {.type = set->type, .length = 1, .offsets = offsets, .data = key->bytes};
        PF_TRY(st_directory_append(writer, &one, err));
    }
    return SLUICE_OK;
}

static sluice_status write_directory(pf_volume *volume, const checked_directory *damaged, const candidate *set,
                                     st_directory_ref *ret_ref, sluice_error *err)
{
    st_directory_writer *writer = NULL;

    PF_TRY(st_table_make_folders(volume, damaged->table, err));
    PF_TRY(st_directory_create(volume, damaged->table, damaged->ref.name, set->type, &writer, err));
    const sluice_status status = append_keys(writer, set, err);
    if (status == SLUICE_OK)
        return st_directory_finish(writer, ret_ref, err);
    st_directory_abandon(writer);
    return status;
}

/* Sets damaged->rebuilt if the keys give the very same file. */
static sluice_status test_keys(const st_salvage *salvage, checked_directory *damaged, const candidate *set,
                               sluice_error *err)
{
    pf_draft *draft = NULL;
    pf_volume *temporary = NULL;
    st_directory_ref written = {0};
    sluice_status status;

    PF_TRY(pf_draft_open_temporary(&draft, err));
    PF_GOTO(status, done, pf_volume_make(pf_draft_path(draft), &temporary, err));
    PF_GOTO(status, done, pf_make_folder(temporary, "tables", err));
    PF_GOTO(status, done, write_directory(temporary, damaged, set, &written, err));
    if (st_directory_refs_equal(&written, &damaged->ref))
        status = st_directory_substitute(st_graph_volume(salvage->graph), temporary, damaged->table, &written,
                                         &damaged->rebuilt, err);
done:
    if (status != SLUICE_OK)
        pf_hint(err, "a damaged key directory is rebuilt in a temporary file: set TMPDIR to a directory with room for "
                     "it, whose path has no symbolic link");
    pf_volume_close(temporary);
    pf_draft_close(draft);
    return status;
}

static sluice_status try_candidate(const st_salvage *salvage, checked_directory *damaged, st_table_reader *nodes,
                                   bool takes_deleted_rows, sluice_error *err)
{
    candidate set = {.wanted = damaged->ref.keys,
                     .takes_deleted_rows = takes_deleted_rows,
                     .type = nodes->type->properties[nodes->type->key[0]].type};
    sluice_status status = gather_keys(&set, nodes, err);

    if (status == SLUICE_OK && set.keys.count == set.wanted)
        status = test_keys(salvage, damaged, &set, err);
    truncate_keys(&set, 0);
    PF_ARRAY_FREE(&set.keys);
    return status;
}

static bool has_text_key(const st_type_def *nodes)
{
    if (nodes->key_count != 1)
        return false;
    const st_type type = nodes->properties[nodes->key[0]].type;
    return type == ST_STRING || type == ST_BYTES;
}

static bool has_deleted_rows(const st_table_list *list)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (list->dead_count[i] > 0)
            return true;
    return false;
}

static sluice_status try_state(const st_salvage *salvage, checked_directory *damaged, st_snapshot *state,
                               uint64_t node_table, sluice_error *err)
{
    st_table_reader *nodes = NULL;
    const sluice_status status = st_table_reader_get(state, node_table, &nodes, err);

    if (status != SLUICE_OK)
        return ignore_damage(status, err);
    if (!has_text_key(nodes->type))
        return SLUICE_OK;
    PF_TRY(try_candidate(salvage, damaged, nodes, false, err));
    if (damaged->rebuilt || !has_deleted_rows(&nodes->list))
        return SLUICE_OK;
    return try_candidate(salvage, damaged, nodes, true, err);
}

/* ---- the oldest state that uses a directory ---- */

static bool names_directory(const st_table_list *list, const st_directory_ref *ref)
{
    for (uint32_t i = 0; i < list->count; i++)
        for (uint32_t end = 0; end < 2; end++)
            if (st_directory_refs_equal(&list->fragments[i].codings.ends[end].directory, ref))
                return true;
    return false;
}

/* Gives the state of a generation if it uses the directory. Otherwise *ret_view stays NULL. */
static sluice_status load_if_user(const st_salvage *salvage, const checked_directory *damaged, uint64_t generation,
                                  st_view **ret_view, sluice_error *err)
{
    st_log *log = NULL;
    st_view *view = NULL;
    st_table_list list = {0};

    PF_TRY(st_graph_log(salvage->graph, salvage->snapshot->view->incarnation, &log, err));
    PF_TRY(st_view_load_at(salvage->graph, log, generation, ST_INDEX_LAST, &view, err));
    sluice_status status = SLUICE_OK;
    if (st_view_table(view, damaged->table))
        status = st_table_materialise(salvage->graph, view, damaged->table, &list, err);
    if (status == SLUICE_OK && names_directory(&list, &damaged->ref))
        *ret_view = view;
    else
        st_view_free(view);
    st_table_list_free(&list);
    return status;
}

/* Bisects the generations before the salvaged one. An expired or unreadable one counts as too early. */
static sluice_status find_oldest_user(const st_salvage *salvage, const checked_directory *damaged, st_view **oldest,
                                      sluice_error *err)
{
    for (uint64_t first = 1, end = salvage->generation; first < end;) {
        const uint64_t middle = first + (end - first) / 2;
        st_view *view = NULL;
        PF_TRY(ignore_damage(load_if_user(salvage, damaged, middle, &view, err), err));
        if (view) {
            st_view_free(*oldest);
            *oldest = view;
            end = middle;
        } else {
            first = middle + 1;
        }
    }
    return SLUICE_OK;
}

static sluice_status try_oldest_user(const st_salvage *salvage, checked_directory *damaged, uint64_t node_table,
                                     sluice_error *err)
{
    st_snapshot *state = NULL; /* without a pin, which would write to the graph */

    PF_TRY(PF_NEW(state, 1, err));
    state->graph = salvage->graph;
    sluice_status status = find_oldest_user(salvage, damaged, &state->view, err);
    if (status == SLUICE_OK && state->view)
        status = try_state(salvage, damaged, state, node_table, err);
    st_snapshot_close(state);
    return status;
}

/* ---- the directories of a fragment ---- */

static bool is_checked(const st_salvage *salvage, uint64_t table, const st_directory_ref *ref)
{
    for (const checked_directory *at = salvage->directories; at; at = at->next)
        if (at->table == table && st_directory_refs_equal(&at->ref, ref))
            return true;
    return false;
}

static sluice_status check_directory(st_salvage *salvage, uint64_t table, const st_directory_ref *ref,
                                     uint64_t node_table, sluice_error *err)
{
    checked_directory *checked = NULL;

    PF_TRY(PF_NEW(checked, 1, err));
    *checked = (checked_directory){.next = salvage->directories, .table = table, .ref = *ref};
    salvage->directories = checked;
    const sluice_status status = st_directory_verify(st_graph_volume(salvage->graph), table, ref, err);
    if (!st_salvage_is_damage(status))
        return status;
    pf_error_clear(err);
    PF_TRY(try_state(salvage, checked, salvage->snapshot, node_table, err));
    if (checked->rebuilt)
        return SLUICE_OK;
    return try_oldest_user(salvage, checked, node_table, err);
}

sluice_status st_salvage_directories(st_salvage *salvage, const st_type_def *edges, const st_codings *codings,
                                     sluice_error *err)
{
    const st_type_def *types = salvage->snapshot->view->schema->types;
    const uint32_t ends[2] = {edges->from, edges->to};

    for (uint32_t end = 0; end < 2; end++) {
        const st_directory_ref *ref = &codings->ends[end].directory;
        if (ref->keys > 0 && !is_checked(salvage, edges->table, ref))
            PF_TRY(check_directory(salvage, edges->table, ref, types[ends[end]].table, err));
    }
    return SLUICE_OK;
}

void st_salvage_directories_close(st_salvage *salvage)
{
    for (checked_directory *next; salvage->directories; salvage->directories = next) {
        next = salvage->directories->next;
        st_directory_close(salvage->directories->rebuilt);
        free(salvage->directories);
    }
}
