/*
 * Key directories and coded endpoints return the keys that were written, and the golden pair of such files keeps its bytes.
 *
 * "test_key_directory --write" writes that pair into a new directory, and prints its path.
 */
#include "store/fragment/cells.h"
#include "store/fragment/key.h"
#include "store/fragment/key_directory.h"
#include "table_dir.h"
#include "tests/support/folder.h"
#include "tests/support/seeds.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define DIRECTORY    "directory-1.keys"
#define FRAGMENT     "fragment-1-coded.arrow"
#define BATCHES      2u

typedef enum key_kind { URLS, UUIDS, BINARY, KEY_KINDS } key_kind;

typedef struct sorted_key {
    uint64_t hash;
    uint32_t number;
} sorted_key;

/* Edges between the keys [0, keys). In the last batch, one `to` is a key that the directory lacks. */
typedef struct scene {
    key_kind kind;
    uint32_t keys, batch_rows;
    test_random dice;
    table_dir dir;
    st_column_builder *sorted; /* the keys, by rank */
    st_directory_ref ref;
    st_fragment_info info;
    st_column_builder *batches[BATCHES][10];
} scene;

static st_type type_of_keys(const scene *s)
{
    return s->kind == BINARY ? ST_BYTES : ST_STRING;
}

/* Binary keys include the empty one and the longest. */
static void append_key(key_kind kind, uint32_t number, st_column_builder *to)
{
    sluice_error err = {0};
    char text[ST_KEY_BYTES_MAX] = {0};
    size_t length = number == 1 ? sizeof text : 4 + number % 40;

    if (kind == URLS)
        length = (size_t)snprintf(text, sizeof text, "https://example.org/people/%u", number);
    else if (kind == UUIDS)
        length = (size_t)snprintf(text, sizeof text, "%08x-e89b-12d3-a456-426614174000", number * 2654435761u);
    else if (number == 0)
        length = 0;
    else
        memcpy(text, &number, sizeof number);
    ASSERT_OK(st_append_bytes(to, text, length, &err));
}

static st_column_builder *new_builder(st_type type)
{
    sluice_error err = {0};
    st_column_builder *builder = NULL;

    ASSERT_OK(st_column_builder_new(&(st_column_spec){.type = type, .nullable = true}, &builder, &err));
    return builder;
}

static st_column view(const st_column_builder *builder)
{
    st_column column;

    st_builder_view(builder, &column);
    return column;
}

static uint64_t hash_key(st_column keys, uint64_t row)
{
    return st_key_hash_row((const st_column *[]){&keys}, 1, row);
}

static int compare_hashes(const void *a, const void *b)
{
    const uint64_t left = ((const sorted_key *)a)->hash, right = ((const sorted_key *)b)->hash;
    return (left > right) - (left < right);
}

static void sort_keys(scene *s)
{
    sorted_key *order = calloc(s->keys, sizeof *order);

    assert_non_null(order);
    s->sorted = new_builder(type_of_keys(s));
    for (uint32_t i = 0; i < s->keys; i++) {
        append_key(s->kind, i, s->sorted);
        order[i] = (sorted_key){hash_key(view(s->sorted), i), i};
    }
    qsort(order, s->keys, sizeof *order, compare_hashes);
    st_builder_truncate(s->sorted, 0);
    for (uint32_t i = 0; i < s->keys; i++)
        append_key(s->kind, order[i].number, s->sorted);
    free(order);
}

static st_directory_ref write_directory(const scene *s, const char *name, st_column keys)
{
    enum { STEP = 3000 }; /* so that calls straddle batches */
    sluice_error err = {0};
    st_directory_writer *writer = NULL;
    st_directory_ref ref;

    ASSERT_OK(st_directory_create(s->dir.volume, TABLE, name, keys.type, &writer, &err));
    for (uint64_t first = 0; first < keys.length; first += STEP) {
        const st_column part = st_column_slice(&keys, first, keys.length - first < STEP ? keys.length - first : STEP);
        ASSERT_OK(st_directory_append(writer, &part, &err));
    }
    ASSERT_OK(st_directory_finish(writer, &ref, &err));
    return ref;
}

static bool rank_keys(const void *context, const st_column *keys, uint32_t *ret_ranks)
{
    const st_column sorted = view(((const scene *)context)->sorted);

    for (uint64_t row = 0; row < keys->length; row++) {
        const uint64_t hash = hash_key(*keys, row);
        uint32_t rank = 0;
        for (uint32_t step = 1u << 20; step > 0; step /= 2)
            if (rank + step < sorted.length && hash_key(sorted, rank + step) <= hash)
                rank += step;
        if (hash_key(sorted, rank) != hash)
            return false;
        ret_ranks[row] = rank;
    }
    return true;
}

/* The properties take every packed form. */
static void append_edge(scene *s, uint32_t batch, uint32_t row)
{
    sluice_error err = {0};
    st_column_builder **to = s->batches[batch];
    const uint32_t number = (uint32_t)(test_random_next(&s->dice) % s->keys);
    const bool is_unknown = batch == BATCHES - 1 && row == 0;
    const int64_t decimal[2] = {(int64_t)row - 9, row < 9 ? -1 : 0};

    append_key(s->kind, number, to[0]);
    append_key(s->kind, is_unknown ? s->keys : row % s->keys, to[1]);
    ASSERT_OK(st_append_i64(to[2], 37 * (int64_t)row + number % 3, &err));
    ASSERT_OK(row % 7 ? st_append_i32(to[3], (int32_t)number - 50, &err) : st_append_null(to[3], &err));
    ASSERT_OK(st_append_i64(to[4], (INT64_C(1700000000) + number) * 1000000, &err));
    ASSERT_OK(st_append_f64(to[5], number / 100.0, &err));
    ASSERT_OK(st_append_values(to[6], decimal, 1, &err));
    append_key(UUIDS, row, to[7]);
    append_key(URLS, row % 3, to[8]);
    ASSERT_OK(st_append_bool(to[9], row % 2, &err));
}

static void write_edges(scene *s)
{
    static char names[][8] = {"from", "to", "id", "day", "time", "price", "amount", "uuid", "kind", "flag"};
    const st_type key = type_of_keys(s), decimal = ST_DECIMAL_OF(9, 2);
    const st_type types[] = {key,        key,     ST_INT64,  ST_DATE,   ST_TIMESTAMP,
                             ST_FLOAT64, decimal, ST_STRING, ST_STRING, ST_BOOL};
    const st_key_coder coder = {s->ref, s, rank_keys};
    sluice_error err = {0};
    st_column_spec specs[COUNT(types)];
    st_column columns[COUNT(types)];
    st_fragment_writer *writer = NULL;

    for (uint32_t i = 0; i < COUNT(specs); i++)
        specs[i] = (st_column_spec){names[i], types[i], i >= 2, .property = i < 2 ? 0 : i};
    ASSERT_OK(
        st_fragment_create(s->dir.volume, TABLE, FRAGMENT, specs, COUNT(specs), ST_COMPRESSION_UNSET, &writer, &err));
    st_fragment_pack_as_given(writer);
    st_fragment_code_endpoint(writer, 0, &coder);
    st_fragment_code_endpoint(writer, 1, &coder);
    for (uint32_t batch = 0; batch < BATCHES; batch++) {
        for (uint32_t i = 0; i < COUNT(specs); i++)
            s->batches[batch][i] = new_builder(types[i]);
        for (uint32_t row = 0; row < s->batch_rows; row++)
            append_edge(s, batch, row);
        for (uint32_t i = 0; i < COUNT(specs); i++)
            columns[i] = view(s->batches[batch][i]);
        ASSERT_OK(st_fragment_write(writer, columns, s->batch_rows, &err));
    }
    ASSERT_OK(st_fragment_finish(writer, &s->info, &err));
}

static void begin(scene *s, table_dir dir)
{
    s->dir = dir;
    sort_keys(s);
    s->ref = write_directory(s, DIRECTORY, view(s->sorted));
    write_edges(s);
}

static void end(scene *s)
{
    for (uint32_t batch = 0; batch < BATCHES; batch++)
        for (size_t i = 0; i < COUNT(s->batches[batch]); i++)
            st_column_builder_free(s->batches[batch][i]);
    st_column_builder_free(s->sorted);
    st_directories_forget(s->dir.volume);
    table_dir_remove(&s->dir);
}

/* ---- checks ---- */

static void expect_cell(const st_column *got, uint64_t at, st_column wanted, uint64_t row)
{
    const st_datum value = st_column_datum(got, at), want = st_column_datum(&wanted, row);

    assert_int_equal(st_column_is_null(got, at), st_column_is_null(&wanted, row));
    assert_int_equal(value.length, want.length);
    assert_memory_equal(value.bytes, want.bytes, want.length);
}

static void expect_directory(const scene *s)
{
    sluice_error err = {0};
    st_key_directory *directory = NULL, *again = NULL;
    uint8_t text[ST_KEY_BYTES_MAX + ST_PACK_SLACK];
    uint64_t bytes = 0;

    ASSERT_OK(st_directory_verify(s->dir.volume, TABLE, &s->ref, &err));
    ASSERT_OK(st_directory_open(s->dir.volume, TABLE, &s->ref, ST_FETCH_WHOLE, &directory, &err));
    ASSERT_OK(st_directory_open(s->dir.volume, TABLE, &s->ref, ST_FETCH_WHOLE, &again, &err));
    assert_ptr_equal(directory, again);
    st_directory_close(again);
    for (uint64_t rank = s->keys; rank-- > 0;) {
        int32_t offsets[2] = {0};
        ASSERT_OK(st_directory_measure(directory, s->dir.volume, &rank, 1, &bytes, &err));
        st_text_output tight = {offsets, text, text, text + bytes - (bytes > 0)},
                       out = {offsets, text, text, text + bytes};
        ASSERT_FAILS(bytes > 0 ? SLUICE_CORRUPT : SLUICE_OK,
                     st_directory_gather(directory, NULL, &rank, 1, &tight, &err));
        ASSERT_OK(st_directory_gather(directory, NULL, &rank, 1, &out, &err));
        expect_cell(&(st_column){type_of_keys(s), 1, .offsets = offsets, .data = text}, 0, view(s->sorted), rank);
        assert_int_equal(st_directory_hash(directory, rank), hash_key(view(s->sorted), rank));
    }
    ASSERT_FAILS(SLUICE_CORRUPT, st_directory_measure(directory, NULL, &s->ref.keys, 1, &bytes, &err));
    ASSERT_FAILS(SLUICE_CORRUPT, st_directory_measure(directory, NULL, &(uint64_t){UINT64_MAX}, 1, &bytes, &err));
    st_directory_close(directory);
}

static void expect_column(const scene *s, st_fragment *fragment, uint32_t batch, uint32_t column)
{
    sluice_error err = {0};
    const st_column wanted = view(s->batches[batch][column]);
    st_column got;

    for (uint64_t row = 0; row < s->batch_rows; row++) {
        st_cell_room room;
        room.used = 0;
        ASSERT_OK(st_fragment_cell_in(fragment, batch, column, row, &room, &got, &err));
        expect_cell(&got, row, wanted, row);
    }
    for (uint32_t row = 0; row < s->batch_rows; row++) {
        const uint32_t rows[] = {row, row / 8 * 8};
        ASSERT_OK(st_fragment_cells(fragment, batch, column, rows, COUNT(rows), &got, &err));
        expect_cell(&got, rows[0], wanted, rows[0]);
        expect_cell(&got, rows[1], wanted, rows[1]);
    }
    ASSERT_OK(st_fragment_column(fragment, batch, column, &got, &err));
    for (uint64_t row = 0; row < s->batch_rows; row++)
        expect_cell(&got, row, wanted, row);
}

static void expect_edges(const scene *s)
{
    sluice_error err = {0};
    const st_column sorted = view(s->sorted);
    uint64_t *ranks = calloc(s->batch_rows, sizeof *ranks);
    st_fragment *fragment = NULL;
    bool is_coded = false;

    assert_non_null(ranks);
    ASSERT_OK(st_fragment_open(s->dir.volume, TABLE, &s->info, &fragment, &err));
    assert_true(st_codings_equal(st_fragment_codings(fragment), &(st_codings){{{s->ref, false}, {s->ref, true}}}));
    for (uint32_t batch = 0; batch < BATCHES; batch++) {
        for (uint32_t side = 0; side < 2; side++) {
            ASSERT_OK(st_fragment_ranks(fragment, batch, side, ranks, &is_coded, &err));
            assert_int_equal(is_coded, side == 0 || batch < BATCHES - 1);
            for (uint64_t row = 0; is_coded && row < s->batch_rows; row++)
                expect_cell(&sorted, ranks[row], view(s->batches[batch][side]), row);
        }
        for (uint32_t column = 0; column < st_fragment_columns(fragment); column++)
            expect_column(s, fragment, batch, column);
    }
    ASSERT_OK(st_fragment_verify(fragment, &err));
    st_fragment_close(fragment);
    free(ranks);
}

/* ---- tests ---- */

static void keys_return_by_rank_and_as_endpoints(void **)
{
    static const uint32_t sizes[] = {1, 2, ST_DIRECTORY_BATCH, ST_DIRECTORY_BATCH + 1, 2 * ST_DIRECTORY_BATCH + 77};
    test_random dice = {test_seed()};

    for (size_t i = 0; i < KEY_KINDS * COUNT(sizes); i++) {
        const uint32_t rows = i % 4 ? 1 + (uint32_t)(test_random_next(&dice) % 1500) : 1;
        scene s = {(key_kind)(i % KEY_KINDS), sizes[i / KEY_KINDS], rows, .dice = dice};
        begin(&s, table_dir_simulate());
        expect_edges(&s);
        expect_directory(&s);
        assert_true(s.kind != UUIDS || s.ref.bytes < ST_UUID_BYTES * s.keys + 4096);
        end(&s);
    }
}

static void begin_golden(scene *s)
{
    *s = (scene){URLS, .keys = 300, .batch_rows = 300, .dice = {1}};
    begin(s, table_dir_make());
}

static void keys_out_of_order_fail_verification(void **)
{
    sluice_error err = {0};
    scene s;

    begin_golden(&s);
    const st_directory_ref ref = write_directory(&s, "unsorted.keys", view(s.batches[0][1]));
    ASSERT_FAILS(SLUICE_CORRUPT, st_directory_verify(s.dir.volume, TABLE, &ref, &err));
    end(&s);
}

/* The other columns need no directory. */
static void a_damaged_directory_is_named_and_affects_only_coded_endpoints(void **)
{
    sluice_error err = {0};
    st_fragment *fragment = NULL;
    st_column got;
    scene s;

    begin_golden(&s);
    pf_buffer bytes = table_dir_read(&s.dir, "fragments/" DIRECTORY);
    bytes.data[bytes.length / 2] ^= 1;
    for (size_t missing = 0; missing < 2; missing++) {
        table_dir_write(&s.dir, "fragments/" DIRECTORY, bytes.data, bytes.length - missing);
        ASSERT_OK(st_fragment_open(s.dir.volume, TABLE, &s.info, &fragment, &err));
        ASSERT_FAILS(SLUICE_CORRUPT, st_fragment_cell(fragment, 0, 0, 5, &got, &err));
        ASSERT_FAILS(SLUICE_CORRUPT, st_fragment_column(fragment, 0, 1, &got, &err));
        assert_non_null(strstr(err.message, DIRECTORY));
        expect_column(&s, fragment, BATCHES - 1, 1);
        expect_column(&s, fragment, 0, 2);
        st_fragment_close(fragment);
        st_directories_trim(s.dir.volume);
    }
    pf_buffer_free(&bytes);
    end(&s);
}

/* Replaces a file by its golden copy, and returns what that says of itself. */
static st_fragment_info install_golden(const scene *s, const char *name)
{
    sluice_error err = {0};
    char *from = test_path(TEST_GOLDEN_DIR, name), *directory = test_path(s->dir.root, "tables/70/fragments");
    char *to = test_path(directory, name);
    st_fragment_info info;
    pf_buffer type = {0};

    assert_int_equal(remove(to), 0);
    test_copy(from, to);
    ASSERT_OK(st_fragment_look(s->dir.volume, TABLE, name, &info, &type, &err));
    pf_buffer_free(&type);
    free(from);
    free(directory);
    free(to);
    return info;
}

static void golden_files_are_read_and_written_alike(void **)
{
    scene s;

    begin_golden(&s);
    const pf_sha256 written[] = {s.ref.footer, s.info.footer}; /* they cover every byte */
    const st_fragment_info keys = install_golden(&s, DIRECTORY);
    s.ref.bytes = keys.bytes;
    s.ref.footer = keys.footer;
    s.info = install_golden(&s, FRAGMENT);
    expect_directory(&s);
    expect_edges(&s);
    assert_true(pf_sha256_equal(&written[0], &s.ref.footer) && pf_sha256_equal(&written[1], &s.info.footer));
    end(&s);
}

int main(int argc, char **argv)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_return_by_rank_and_as_endpoints),
        cmocka_unit_test(keys_out_of_order_fail_verification),
        cmocka_unit_test(a_damaged_directory_is_named_and_affects_only_coded_endpoints),
        cmocka_unit_test(golden_files_are_read_and_written_alike),
    };
    if (argc == 2 && strcmp(argv[1], "--write") == 0) {
        static scene s;
        begin_golden(&s);
        return puts(s.dir.root) < 0;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
