/* Views of row blocks (store/fragment/row_block.h) against opened fragments, on random rows and random damage. */
#include "sample.h"
#include "store/fragment/key.h"
#include "store/fragment/row_block.h"
#include "table_dir.h"
#include <stdlib.h>
#include <string.h>

#define TABLE_COLUMNS (SAMPLE_COLUMNS - 2) /* the sample ends with _row_id and _commit */
#define VIEWS         (SAMPLE_COLUMNS + 2 * ST_KEY_MEMBERS_MAX)
#define ROUNDS        300u
#define DAMAGES       60u /* of each block */

static uint64_t below(test_random *random, uint64_t bound)
{
    return test_random_next(random) % bound;
}

static st_block_schema make_schema(uint32_t columns)
{
    sluice_error err = {0};
    st_block_schema schema;
    ASSERT_OK(st_block_schema_make(sample_specs, columns, &schema, &err));
    assert_true(schema.view_count <= VIEWS);
    return schema;
}

/* Also checks that both encoders write the same bytes. */
static st_fragment_info encode(const st_block_schema *schema, uint64_t first, uint64_t count, bool has_ids)
{
    sluice_error err = {0};
    st_fragment_info info = {.name = "0190-1.arrow", .rows = count, .explicit_ids = has_ids}, general = info;
    st_column columns[SAMPLE_COLUMNS];
    sample rows;
    sample_begin(&rows);
    for (uint64_t row = 0; row < count; row++)
        sample_append(&rows, first + row);
    sample_view(&rows, columns);
    ASSERT_OK(st_block_encode(schema, columns, &info, &err));
    ASSERT_OK(st_row_block_encode(sample_specs, columns, has_ids ? SAMPLE_COLUMNS : TABLE_COLUMNS, &general, &err));
    assert_int_equal(info.bytes, general.bytes);
    assert_memory_equal(info.content, general.content, info.bytes);
    st_fragment_drop_content(&general);
    sample_end(&rows);
    return info;
}

static void assert_same_column(const st_column *viewed, const st_column *opened)
{
    assert_int_equal(viewed->type, opened->type);
    assert_int_equal(viewed->length, opened->length);
    assert_int_equal(viewed->nulls, opened->nulls);
    assert_int_equal(viewed->child_count, opened->child_count);
    for (uint32_t i = 0; i < viewed->child_count; i++)
        assert_same_column(&viewed->children[i], &opened->children[i]);
    for (uint64_t row = 0; row < viewed->length; row++) {
        assert_int_equal(st_column_is_null(viewed, row), st_column_is_null(opened, row));
        if (viewed->type == ST_STRUCT || st_column_is_null(viewed, row))
            continue;
        const st_datum a = st_column_datum(viewed, row), b = st_column_datum(opened, row);
        assert_int_equal(a.length, b.length);
        assert_true(memcmp(a.bytes, b.bytes, a.length) == 0);
    }
}

/* The view and the opened fragment accept the same blocks, and show the same values. Returns whether they accept this one. */
static bool compare(const st_block_schema *schema, const st_fragment_info *info)
{
    st_column views[VIEWS], opened;
    st_fragment *fragment = NULL;
    if (!st_block_has_schema(schema, info))
        return false;
    const bool is_viewed = st_block_view(schema, info, views);
    bool is_read = st_fragment_open(NULL, TABLE, info, &fragment, NULL) == SLUICE_OK;
    for (uint32_t i = 0; is_read && i < st_fragment_columns(fragment); i++) {
        is_read = st_fragment_column(fragment, 0, i, &opened, NULL) == SLUICE_OK;
        if (is_read && is_viewed)
            assert_same_column(&views[i], &opened);
    }
    st_fragment_close(fragment);
    assert_int_equal(is_viewed, is_read);
    return is_viewed;
}

/* A copy of exactly its size, so that a sanitizer sees any read beyond it. */
static st_fragment_info damage(test_random *random, st_fragment_info info)
{
    const uint8_t *intact = info.content;
    const uint64_t kind = below(random, 8);
    if (kind == 0)
        info.bytes = 1 + below(random, info.bytes - 1);
    if (kind == 1)
        info.rows = 1 + below(random, 2 * info.rows + 8);
    info.content = malloc(info.bytes);
    assert_non_null(info.content);
    memcpy(info.content, intact, info.bytes);
    if (kind > 1)
        info.content[below(random, info.bytes)] ^= (uint8_t)(1u << below(random, 8));
    return info;
}

static void a_view_agrees_with_the_opened_fragment(void **state)
{
    (void)state;
    test_random random = {41};
    st_block_schema schema = make_schema(TABLE_COLUMNS);
    unsigned accepted = 0;
    for (unsigned round = 0; round < ROUNDS; round++) {
        const uint64_t count = 1 + below(&random, round % 4 == 0 ? 70 : 3);
        st_fragment_info info = encode(&schema, below(&random, 1000), count, round % 2);
        assert_true(compare(&schema, &info));
        for (unsigned i = 0; i < DAMAGES; i++) {
            st_fragment_info damaged = damage(&random, info);
            accepted += compare(&schema, &damaged);
            st_fragment_drop_content(&damaged);
        }
        st_fragment_drop_content(&info);
    }
    assert_in_range(accepted, ROUNDS,
                    ROUNDS * (DAMAGES - 1)); /* values have no checksum, but the structure is checked */
    st_block_schema_free(&schema);
}

static void other_columns_and_other_forms_are_not_viewed(void **state)
{
    (void)state;
    st_block_schema schema = make_schema(TABLE_COLUMNS), older = make_schema(TABLE_COLUMNS - 1);
    st_fragment_info block = encode(&schema, 0, 1, true),
                     arrow = sample_write(NULL, TABLE, "0-1.arrow", 0, 1, 1, false);
    assert_true(st_block_has_schema(&schema, &block));
    assert_false(st_block_has_schema(&older, &block));
    assert_false(st_block_has_schema(&schema, &arrow));
    block.explicit_ids = false;
    assert_false(st_block_has_schema(&schema, &block));
    st_fragment_drop_content(&block);
    assert_false(st_block_has_schema(&schema, &block));
    st_fragment_drop_content(&arrow);
    st_block_schema_free(&older);
    st_block_schema_free(&schema);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_view_agrees_with_the_opened_fragment),
        cmocka_unit_test(other_columns_and_other_forms_are_not_viewed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
