/* The form in which a member hands a staged fold to its leader (store/state/folding.h): round trips, and damaged bytes. */
#include "adapters/maintain/maintain.h"
#include "mutate_fixture.h"
#include "store/state/folding.h"
#include "store/state/list.h"
#include "store/state/places.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define FILED_ROWS   400u                   /* of each table, which optimize puts into a file */
#define DELETED_ROWS (ST_LIST_DEAD_MAX + 1) /* of those, so that they need a deletion set */
#define LOGGED_ROWS  100u                   /* enough for a fold to merge that file */

static const char schema_text[] =
    "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"string\",\"u\":\"int64\"},\"unique\":[[\"u\"]]},"
    "\"Q\":{\"properties\":{\"n\":\"int64\"}}},\"edges\":{\"E\":{\"from\":\"P\",\"to\":\"P\",\"properties\":{},\"key\":"
    "[]}}}";

typedef struct scene {
    pf_sim_disk *disk;
    st_graph *graph;
} scene;

/* All edges join filed nodes, since a batch with a newer key is not coded. */
static void insert_rows(st_graph *graph, unsigned first, unsigned end)
{
    static char text[FILED_ROWS * 256];
    size_t length = 0;
    for (unsigned i = first; i < end; i++) {
        const bool is_filed = i < FILED_ROWS;
        length += (size_t)snprintf(text + length, sizeof text - length,
                                   "{\"op\":\"insert\",\"node\":\"P\",\"set\":{\"id\":\"person %u\",\"u\":%u}}\n"
                                   "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"n\":%u}}\n"
                                   "{\"op\":\"insert\",\"edge\":\"E\",\"from\":\"person %u\",\"to\":\"person %u\"}\n",
                                   i, i, i, is_filed ? i : i - LOGGED_ROWS, is_filed ? 0 : FILED_ROWS - 1);
    }
    (void)mutate_text(graph, text);
}

static void delete_rows(st_graph *graph)
{
    static char text[DELETED_ROWS * 128];
    size_t length = 0;
    for (unsigned i = 1; i <= DELETED_ROWS; i++)
        length += (size_t)snprintf(text + length, sizeof text - length,
                                   "{\"op\":\"delete\",\"edge\":\"E\",\"from\":\"person %u\",\"to\":\"person 0\"}\n"
                                   "{\"op\":\"delete\",\"node\":\"P\",\"key\":\"person %u\"}\n",
                                   i, i);
    (void)mutate_text(graph, text);
}

static void maintain(st_graph *graph, co_maintain_kind kind)
{
    sluice_error err = {0};
    co_maintain_result result = {0};
    ASSERT_OK(co_maintain_inline(graph, &(co_maintain_options){.kind = kind, .memory = 64u << 20}, &result, &err));
    co_maintain_result_free(&result);
}

static int set_up(void **state)
{
    static scene own;
    assert_int_equal(setenv("SLUICE_TEST_PACK", "1", 1), 0);
    own.disk = mutate_disk_with(1, schema_text);
    own.graph = mutate_open(own.disk);
    insert_rows(own.graph, 0, FILED_ROWS / 2);
    maintain(own.graph, CO_OPTIMIZE);
    insert_rows(own.graph, FILED_ROWS / 2, FILED_ROWS);
    maintain(own.graph, CO_OPTIMIZE);
    maintain(own.graph, CO_OPTIMIZE); /* only the rewrite of a file makes a key directory */
    maintain(own.graph, CO_INDEX);
    delete_rows(own.graph);
    insert_rows(own.graph, FILED_ROWS, FILED_ROWS + LOGGED_ROWS);
    *state = &own;
    return 0;
}

static int tear_down(void **state)
{
    scene *own = *state;
    st_graph_close(own->graph);
    pf_sim_disk_free(own->disk);
    pf_sim_world_remove();
    return 0;
}

static st_fold stage(const scene *own, const char *type_name, bool merges, pf_buffer *bytes)
{
    sluice_error err = {0};
    st_snapshot *head = NULL;
    const st_type_def *type = NULL;
    st_fold fold = {0};
    char stem[PF_ID_TEXT];
    const pf_id id = pf_id_new();
    pf_id_text(&id, stem);
    ASSERT_OK(st_snapshot_open(own->graph, ST_MAIN_BRANCH, NULL, &head, &err));
    ASSERT_OK(st_snapshot_type(head, type_name, &type, &err));
    ASSERT_OK(st_fold_stage(own->graph, st_snapshot_view(head), type->table, merges, stem, &fold, &err));
    st_snapshot_close(head);
    ASSERT_OK(st_fold_encode(&fold, bytes, &err));
    return fold;
}

static void expect_same_pages(const st_list_ref *got, const st_list_ref *wanted, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        assert_string_equal(got[i].file, wanted[i].file);
        assert_memory_equal(&got[i].digest, &wanted[i].digest, sizeof got->digest);
        assert_int_equal(got[i].level, wanted[i].level);
        assert_int_equal(got[i].fragments, wanted[i].fragments);
        assert_int_equal(got[i].low, wanted[i].low);
        assert_int_equal(got[i].high, wanted[i].high);
    }
}

static sluice_status append_path(void *paths, const char *path, sluice_error *err)
{
    return pf_buffer_append(paths, path, strlen(path) + 1, err);
}

/* Stage G publishes a fold only if these exist. */
static void expect_same_files(const st_edit *got, const st_edit *wanted)
{
    sluice_error err = {0};
    pf_buffer got_paths = {0}, wanted_paths = {0};
    ASSERT_OK(st_edit_objects(got, append_path, &got_paths, &err));
    ASSERT_OK(st_edit_objects(wanted, append_path, &wanted_paths, &err));
    assert_int_equal(got_paths.length, wanted_paths.length);
    assert_memory_equal(got_paths.data, wanted_paths.data, got_paths.length);
    pf_buffer_free(&got_paths);
    pf_buffer_free(&wanted_paths);
}

/* Returns the staged fold. */
static st_fold make_round_trip(const scene *own, const char *type, bool merges)
{
    sluice_error err = {0};
    pf_buffer bytes = {0};
    st_fold got = {0};
    const st_fold staged = stage(own, type, merges, &bytes);
    ASSERT_OK(st_fold_decode(bytes.data, bytes.length, &got, &err));
    assert_int_equal(got.table, staged.table);
    assert_int_equal(got.bytes_in, staged.bytes_in);
    assert_int_equal(got.bytes_out, staged.bytes_out);
    assert_int_equal(got.merged, staged.merged);
    assert_false(got.substituted || got.ledger);
    assert_int_equal(got.base_count, staged.base_count);
    expect_same_pages(got.base, staged.base, got.base_count);
    assert_int_equal(got.page_count, staged.page_count);
    expect_same_pages(got.pages, staged.pages, got.page_count);
    assert_int_equal(got.edit_count, staged.edit_count);
    assert_true(st_edit_places_equal(got.edits, staged.edits, got.edit_count));
    for (uint32_t i = 0; i < got.edit_count; i++)
        assert_true(got.edits[i].edits == staged.edits[i].edits && got.edits[i].bytes == staged.edits[i].bytes);
    expect_same_files(&got.made, &staged.made);
    st_fold_free(&got);
    pf_buffer_free(&bytes);
    return staged;
}

static void nodes_keep_their_runs_and_deletion_sets(void **state)
{
    st_fold fold = make_round_trip(*state, "P", false);
    assert_true(!fold.merged && fold.base_count > 0 && fold.made.out_count == 1);
    assert_int_equal(fold.made.adds[0].runs[1].use, ST_RUN_UNIQUE);
    st_fold_free(&fold);
    fold = make_round_trip(*state, "P", true);
    assert_true(fold.merged && fold.made.out_count == 0);
    st_fold_free(&fold);
    fold = make_round_trip(*state, "Q", true);
    assert_int_equal(fold.made.adds[0].fragment.rows, LOGGED_ROWS);
    st_fold_free(&fold);
}

static void edges_keep_their_adjacency_and_key_directories(void **state)
{
    st_fold fold = make_round_trip(*state, "E", false);
    assert_true(!fold.made.adds[0].index.present && fold.made.out_count == 1);
    st_fold_free(&fold);
    fold = make_round_trip(*state, "E", true);
    assert_true(fold.merged && fold.made.adds[0].index.present);
    assert_true(fold.made.adds[0].codings.ends[0].directory.name[0]);
    st_fold_free(&fold);
}

/* The copy has the exact length, so that a sanitizer sees any read beyond it. */
static sluice_status decode_copy(const pf_buffer *bytes, size_t length, size_t flipped, uint8_t mask)
{
    st_fold fold = {0};
    uint8_t *copy = malloc(length);
    assert_non_null(copy);
    memcpy(copy, bytes->data, length);
    copy[flipped] ^= mask;
    const sluice_status status = st_fold_decode(copy, length, &fold, NULL);
    st_fold_free(&fold);
    free(copy);
    return status;
}

/* A fold without new files has no document. */
static void a_truncated_fold_is_refused_unless_it_ends_before_its_document(void **state)
{
    pf_buffer bytes = {0};
    st_fold fold = stage(*state, "E", true, &bytes);
    unsigned accepted = 0;
    for (size_t length = 1; length < bytes.length; length++) {
        const sluice_status status = decode_copy(&bytes, length, 0, 0);
        accepted += status == SLUICE_OK;
        assert_true(status == SLUICE_CORRUPT || (status == SLUICE_OK && bytes.data[length] == '{'));
    }
    assert_int_equal(accepted, 1);
    st_fold_free(&fold);
    pf_buffer_free(&bytes);
}

/* The offer's checksum detects such damage, so the decoder must only survive it. */
static void damaged_bytes_are_decoded_or_refused(void **state)
{
    static const uint8_t masks[] = {0x01, 0x80};
    pf_buffer bytes = {0};
    st_fold fold = stage(*state, "E", true, &bytes);
    size_t refused = 0;
    for (size_t i = 0; i < sizeof masks * bytes.length; i++) {
        const sluice_status status = decode_copy(&bytes, bytes.length, i / sizeof masks, masks[i % sizeof masks]);
        assert_true(status == SLUICE_OK || status == SLUICE_CORRUPT || status == SLUICE_UNSUPPORTED_FORMAT);
        refused += status != SLUICE_OK;
    }
    assert_true(refused > bytes.length / 2);
    st_fold_free(&fold);
    pf_buffer_free(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_keep_their_runs_and_deletion_sets),
        cmocka_unit_test(edges_keep_their_adjacency_and_key_directories),
        cmocka_unit_test(a_truncated_fold_is_refused_unless_it_ends_before_its_document),
        cmocka_unit_test(damaged_bytes_are_decoded_or_refused),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
