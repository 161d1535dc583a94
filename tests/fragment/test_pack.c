/*
 * Packed columns (store/pack) return every value bit for bit, take the expected form, and are small.
 *
 * A *recipe* makes the values of one kind of column. Each runs with random lengths and nulls, alone and within a fragment.
 */
#include "store/fragment/cells.h"
#include "store/fragment/compression.h"
#include "store/pack/pack.h"
#include "table_dir.h"
#include "tests/support/seeds.h"

#include <float.h>
#include <inttypes.h>
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#define COUNT(array) (sizeof(array) / sizeof *(array))
#define TEXT_MAX     (3u << 20)
#define NO_FORM      ST_PACK_FORMS
#define FULL_ROWS    4096u /* of a column whose form and size are checked */

static test_random dice;

static uint64_t draw(uint64_t limit)
{
    return test_random_next(&dice) % limit;
}

/* ---- values: each function writes that of a row, and returns its length ---- */

#define PUT(type, value) (memcpy(to, &(type){value}, sizeof(type)), sizeof(type))
#define PUT_ONE_OF(type, ...)                                                                                          \
    (memcpy(to, (type[]){__VA_ARGS__} + draw(COUNT(((type[]){__VA_ARGS__}))), sizeof(type)), sizeof(type))
#define VALUE(name, expression)                                                                                        \
    static size_t name([[maybe_unused]] uint64_t row, [[maybe_unused]] uint8_t *to)                                    \
    {                                                                                                                  \
        return expression;                                                                                             \
    }

static size_t put_noise(uint8_t *to, size_t length)
{
    for (size_t i = 0; i < length; i++)
        to[i] = (uint8_t)draw(256);
    return length;
}

static size_t put_decimal(uint8_t *to, uint64_t low, int64_t high)
{
    pf_put_u64(to, low);
    pf_put_u64(to + 8, (uint64_t)high);
    return 16;
}

#define PRINT(...) ((size_t)snprintf((char *)to, TEXT_MAX, __VA_ARGS__))

VALUE(make_bool, PUT(uint8_t, (uint8_t)draw(2)))
VALUE(make_constant, PUT(int64_t, INT64_MIN))
VALUE(make_counter, PUT(uint64_t, (UINT64_C(5) << 40) + row))
VALUE(make_gaps, PUT(int64_t, (int64_t)(row * 1001 + draw(16)) - 70000))
VALUE(make_top_counter, PUT(uint64_t, (uint64_t)INT64_MAX - 100 + row))
VALUE(make_steep, PUT(uint64_t, (row << 34) + draw(2)))
VALUE(make_descending, PUT(int64_t, -(int64_t)row))
VALUE(make_small, PUT(int64_t, (int64_t)draw(1000) - 500))
VALUE(make_57_bits, PUT(uint64_t, draw(UINT64_C(1) << 57)))
VALUE(make_58_bits, PUT(uint64_t, draw(UINT64_C(1) << 58)))
VALUE(make_extreme64, PUT_ONE_OF(int64_t, INT64_MIN, INT64_MAX, -1, 0))
VALUE(make_extreme32, PUT_ONE_OF(int32_t, INT32_MIN, INT32_MAX, -1, 0))
VALUE(make_round_extreme, PUT_ONE_OF(int64_t, INT64_MIN / 1000000 * 1000000, INT64_MAX / 1000000 * 1000000))
VALUE(make_date, PUT(int32_t, (int32_t)draw(4096) - 100))
VALUE(make_seconds, PUT(int64_t, ((int64_t)draw(65536) + 1700000000) * 1000000))
VALUE(make_old_milliseconds, PUT(int64_t, ((int64_t)draw(65536) - 1700000000) * 1000))
VALUE(make_price, PUT(double, ((double)draw(65536) - 9999) / 100))
VALUE(make_price32, PUT(float, (float)((double)draw(1024) / 10)))
VALUE(make_finer_prices, PUT(double, (double)draw(1000) / st_pack_power((unsigned)(row / 50 % 5))))
VALUE(make_large_float, PUT_ONE_OF(double, 0x1p51 - 1, -0x1p51 + 1, 0.0))
VALUE(make_signed_zero, PUT_ONE_OF(double, 0.0, -0.0, 1.5))
VALUE(make_signed_zero32, PUT_ONE_OF(float, 0.0F, -0.0F, 1.5F))
VALUE(make_nan, PUT(uint64_t, UINT64_C(0x7FF0000000000001) | test_random_next(&dice)))
VALUE(make_nan32, PUT(uint32_t, 0x7F800001u | (uint32_t)test_random_next(&dice)))
VALUE(make_huge_float, PUT_ONE_OF(double, INFINITY, -INFINITY, DBL_MAX, 0x1p51, 0x1p63, 1.0))
VALUE(make_huge_float32, PUT_ONE_OF(float, INFINITY, -INFINITY, FLT_MAX, 1.0F))
VALUE(make_subnormal, PUT(uint64_t, draw(3)))
VALUE(make_subnormal32, PUT(uint32_t, (uint32_t)draw(3)))
VALUE(make_noise4, put_noise(to, 4))
VALUE(make_noise8, put_noise(to, 8))
VALUE(make_noise16, put_noise(to, 16))
VALUE(make_decimal, draw(2) ? put_decimal(to, draw(500), 0) : put_decimal(to, ~draw(500), -1))
VALUE(make_extreme_decimal, draw(2) ? put_decimal(to, INT64_MAX, 0) : put_decimal(to, (uint64_t)INT64_MIN, -1))
VALUE(make_65_bit_decimal, draw(2) ? put_decimal(to, UINT64_C(1) << 63, 0) : put_decimal(to, INT64_MAX, -1))
VALUE(make_wide_decimal, put_decimal(to, 7, (int64_t)draw(3)))
VALUE(make_empty, 0)
VALUE(make_bytes, put_noise(to, draw(64)))
VALUE(make_huge_text, put_noise(to, row == 1 ? TEXT_MAX : draw(2)))
VALUE(make_long_text, put_noise(to, 1200 + draw(100))) /* about the size of an st_cell_room */
VALUE(make_country, PRINT("%s", (const char *[]){"", "Peru", "Perú", "the Netherlands, Aruba and Curaçao"}[draw(4)]))
VALUE(make_url, PRINT("https://example.org/people/%" PRIu64 "/profile", row))
VALUE(make_json, PRINT("{\"name\":\"person %" PRIu64 "\",\"active\":true}", row))
VALUE(make_list, PUT(uint64_t, draw(4)))

static size_t make_uuid([[maybe_unused]] uint64_t row, uint8_t *to)
{
    for (size_t i = 0; i < ST_UUID_TEXT; i++)
        to[i] = (uint8_t)(i == 8 || i == 13 || i == 18 || i == 23 ? '-' : "0123456789abcdef"[draw(16)]);
    return ST_UUID_TEXT;
}

VALUE(make_uuid_or_empty, draw(4) ? make_uuid(row, to) : 0)
VALUE(make_repeated_uuid, PRINT("123e4567-e89b-12d3-a456-4266141740%02" PRIu64, draw(16)))

static size_t make_upper_uuid(uint64_t row, uint8_t *to)
{
    make_uuid(row, to);
    to[0] = (uint8_t)('A' + draw(6));
    return ST_UUID_TEXT;
}

/* The lengths of each pair add up to those of two UUIDs. */
static size_t make_shifted_uuid(uint64_t row, uint8_t *to)
{
    make_uuid(row, to);
    to[ST_UUID_TEXT] = '0';
    return row % 2 ? ST_UUID_TEXT - 1 : ST_UUID_TEXT + 1;
}

/* Symbols pay, and meet every byte, also the escape and trailing zeros. */
static size_t make_escaped(uint64_t row, uint8_t *to)
{
    static const uint8_t start[] = {0xFF, 0xFF, 0xFF, 0, 0, 0xFF, 0, 'a', 'b', 0, 0, 0, 0, 0, 0, 0};
    const size_t length = 4 + draw(sizeof start - 3);

    pf_put_u16(to, (uint16_t)row);
    memcpy(to + 2, start, length);
    return 2 + length;
}

/* Later batches need other symbols, or none. */
static size_t make_changing_text(uint64_t row, uint8_t *to)
{
    return (typeof(make_url) *[]){make_url, make_json, make_bytes, make_uuid}[row / 704 % 4](row, to);
}

typedef struct recipe {
    const char *name;
    size_t (*make)(uint64_t row, uint8_t *to);
    st_type type;
    st_pack_form form;
    unsigned bits; /* at most, for each value */
    st_text_coding coding;
} recipe;

#define RECIPE(make, ...) {#make, make, __VA_ARGS__}
static const recipe recipes[] = {
    RECIPE(make_bool, ST_BOOL, .form = NO_FORM),
    RECIPE(make_constant, ST_INT64, ST_PACK_INTEGERS, .bits = 0),
    RECIPE(make_counter, ST_ROW_ID, ST_PACK_INTEGERS, .bits = 0),
    RECIPE(make_gaps, ST_INT64, ST_PACK_INTEGERS, .bits = 5),
    RECIPE(make_top_counter, ST_UINT64, ST_PACK_INTEGERS, .bits = 64),
    RECIPE(make_steep, ST_UINT64, ST_PACK_INTEGERS, .bits = 2),
    RECIPE(make_descending, ST_INT64, ST_PACK_INTEGERS, .bits = 12),
    RECIPE(make_small, ST_INT64, ST_PACK_INTEGERS, .bits = 10),
    RECIPE(make_57_bits, ST_UINT64, ST_PACK_INTEGERS, .bits = 57),
    RECIPE(make_58_bits, ST_UINT64, ST_PACK_INTEGERS, .bits = 64),
    RECIPE(make_noise8, ST_UINT64, ST_PACK_INTEGERS, .bits = 64),
    RECIPE(make_extreme64, ST_INT64, ST_PACK_INTEGERS, .bits = 64),
    RECIPE(make_extreme32, ST_INT32, ST_PACK_INTEGERS, .bits = 32),
    RECIPE(make_round_extreme, ST_TIMESTAMP, ST_PACK_INTEGERS, .bits = 45),
    RECIPE(make_date, ST_DATE, ST_PACK_INTEGERS, .bits = 12),
    RECIPE(make_seconds, ST_TIMESTAMP, ST_PACK_INTEGERS, .bits = 16),
    RECIPE(make_old_milliseconds, ST_TIMESTAMP, ST_PACK_INTEGERS, .bits = 16),
    RECIPE(make_price, ST_FLOAT64, ST_PACK_FLOATS, .bits = 16),
    RECIPE(make_price32, ST_FLOAT32, ST_PACK_FLOATS, .bits = 10),
    RECIPE(make_finer_prices, ST_FLOAT64, ST_PACK_FLOATS, .bits = 24),
    RECIPE(make_large_float, ST_FLOAT64, ST_PACK_FLOATS, .bits = 52),
    RECIPE(make_signed_zero, ST_FLOAT64, .form = NO_FORM),
    RECIPE(make_signed_zero32, ST_FLOAT32, .form = NO_FORM),
    RECIPE(make_nan, ST_FLOAT64, .form = NO_FORM),
    RECIPE(make_nan32, ST_FLOAT32, .form = NO_FORM),
    RECIPE(make_huge_float, ST_FLOAT64, .form = NO_FORM),
    RECIPE(make_huge_float32, ST_FLOAT32, .form = NO_FORM),
    RECIPE(make_subnormal, ST_FLOAT64, .form = NO_FORM),
    RECIPE(make_subnormal32, ST_FLOAT32, .form = NO_FORM),
    RECIPE(make_noise8, ST_FLOAT64, .form = NO_FORM),
    RECIPE(make_noise4, ST_FLOAT32, .form = NO_FORM),
    RECIPE(make_decimal, ST_DECIMAL_OF(9, 2), ST_PACK_INTEGERS, .bits = 10),
    RECIPE(make_extreme_decimal, ST_DECIMAL_OF(38, 0), ST_PACK_INTEGERS, .bits = 64),
    RECIPE(make_65_bit_decimal, ST_DECIMAL_OF(38, 0), .form = NO_FORM),
    RECIPE(make_wide_decimal, ST_DECIMAL_OF(38, 5), .form = NO_FORM),
    RECIPE(make_noise16, ST_COMMIT_ID, .form = NO_FORM),
    RECIPE(make_noise16, ST_VECTOR_OF(4), .form = NO_FORM),
    RECIPE(make_empty, ST_STRING, ST_PACK_TEXTS, 0, ST_TEXT_VERBATIM),
    RECIPE(make_bytes, ST_BYTES, ST_PACK_TEXTS, 280, ST_TEXT_VERBATIM),
    RECIPE(make_huge_text, ST_BYTES, ST_PACK_TEXTS, 6200, ST_TEXT_VERBATIM),
    RECIPE(make_long_text, ST_BYTES, ST_PACK_TEXTS, 10100, ST_TEXT_VERBATIM),
    RECIPE(make_country, ST_STRING, ST_PACK_DICTIONARY, 2, ST_TEXT_VERBATIM),
    RECIPE(make_list, ST_LIST_OF(ST_INT64), ST_PACK_DICTIONARY, 2, ST_TEXT_VERBATIM),
    RECIPE(make_repeated_uuid, ST_STRING, ST_PACK_DICTIONARY, 5, ST_TEXT_UUIDS),
    RECIPE(make_uuid, ST_STRING, ST_PACK_TEXTS, 128, ST_TEXT_UUIDS),
    RECIPE(make_uuid_or_empty, ST_BYTES, ST_PACK_TEXTS, 116, ST_TEXT_UUIDS),
    RECIPE(make_upper_uuid, ST_STRING, ST_PACK_TEXTS, 190, ST_TEXT_SYMBOLS),
    RECIPE(make_shifted_uuid, ST_STRING, ST_PACK_TEXTS, 190, ST_TEXT_SYMBOLS),
    RECIPE(make_url, ST_STRING, ST_PACK_TEXTS, 90, ST_TEXT_SYMBOLS),
    RECIPE(make_json, ST_JSON, ST_PACK_TEXTS, 90, ST_TEXT_SYMBOLS),
    RECIPE(make_escaped, ST_BYTES, ST_PACK_TEXTS, 70, ST_TEXT_SYMBOLS),
    RECIPE(make_changing_text, ST_BYTES, ST_PACK_TEXTS, 240, ST_TEXT_SYMBOLS),
};

/* ---- columns ---- */

typedef struct made {
    const recipe *recipe;
    st_column_spec spec;
    st_column_builder *builder;
    st_column column;
} made;

static made make_column(const recipe *from, uint64_t rows, unsigned null_percent)
{
    static uint8_t value[TEXT_MAX];
    static char name[] = "v";
    sluice_error err = {0};
    made m = {from, .spec = {name, from->type, .nullable = true, .property = 1}};

    ASSERT_OK(st_column_builder_new(&m.spec, &m.builder, &err));
    for (uint64_t row = 0; row < rows; row++) {
        const size_t length = from->make(row, value);
        ASSERT_OK(st_append_datum(m.builder, (st_datum){draw(100) < null_percent ? NULL : value, length}, &err));
    }
    st_builder_view(m.builder, &m.column);
    return m;
}

static made make_random_column(const recipe *from)
{
    static const uint64_t lengths[] = {1, 2, 8, 9, 64, 65, 255, 256, 257, 1024, 1025};
    static const unsigned null_percents[] = {0, 0, 0, 1, 30, 100};
    const uint64_t rows = draw(2) ? lengths[draw(COUNT(lengths))] : 1 + draw(3000);

    return make_column(from, rows, null_percents[draw(COUNT(null_percents))]);
}

/* Compares the slot of a null too, since equal rows must give equal bytes. */
static void expect_row(const made *m, uint64_t row, const st_column *got, uint64_t at)
{
    const st_datum want = st_column_datum(&m->column, row), value = st_column_datum(got, at);

    if (st_column_is_null(got, at) != st_column_is_null(&m->column, row) || value.length != want.length ||
        memcmp(value.bytes, want.bytes, want.length) != 0)
        fail_msg("%s: row %" PRIu64 " of %" PRIu64 " differs", m->recipe->name, row, m->column.length);
}

/* Decodes rows into memory of exactly the promised size. The packed column begins at row `start` of `m`. */
static void expect_range(const made *m, uint64_t start, const st_packed *packed, uint64_t first, uint64_t count)
{
    sluice_error err = {0};
    const bool has_texts = st_type_has_offsets(m->column.type);
    const size_t bytes = has_texts ? st_packed_measure(packed, first, count) : count * st_type_width(m->column.type);
    uint8_t *data = malloc(bytes + (has_texts ? ST_PACK_SLACK : 0)), *validity = calloc(count / 8 + 1, 1);
    int32_t *offsets = calloc(count + 1, sizeof *offsets);

    assert_true(data && validity && offsets);
    if (has_texts) {
        st_text_output out = {offsets, data, data, data + bytes};
        ASSERT_OK(st_packed_read_texts(packed, first, count, &out, &err));
        assert_ptr_equal(out.at, out.limit);
    } else {
        st_packed_read_values(packed, first, count, data);
    }
    const st_column got = {m->column.type, .validity = validity, .values = data, .offsets = offsets, .data = data};
    for (uint64_t i = 0; i < count; i++) {
        validity[i / 8] |= (uint8_t)(!st_column_is_null(&packed->shape, first + i) << i % 8);
        expect_row(m, start + first + i, &got, i);
    }
    free(data);
    free(validity);
    free(offsets);
}

typedef struct outcome {
    st_pack_form form;
    st_text_coding coding;
    size_t bytes;
} outcome;

static outcome pack_and_compare(const made *m, st_text_packer *packer, uint64_t start, uint64_t rows)
{
    sluice_error err = {0};
    const st_column slice = st_column_slice(&m->column, start, rows), shape = {slice.type, rows, .nulls = slice.nulls};
    outcome result = {.form = NO_FORM};
    pf_buffer stored = {0};
    st_packed packed;

    ASSERT_OK(st_pack_column(packer, &slice, &stored, &err));
    if (stored.length > 0) {
        ASSERT_OK(pf_buffer_reserve(&stored, ST_PACK_SLACK, &err));
        put_noise(stored.data + stored.length, ST_PACK_SLACK);
        assert_false(st_packed_open((st_datum){stored.data, draw(stored.length)}, shape, &packed));
        assert_false(st_packed_open((st_datum){stored.data, stored.length + 8}, shape, &packed));
        assert_true(st_packed_open((st_datum){stored.data, stored.length}, shape, &packed));
        const uint64_t first = draw(rows);
        expect_range(m, start, &packed, 0, rows);
        expect_range(m, start, &packed, first, 1 + draw(rows - first));
        for (uint64_t row = 0; row < rows; row++)
            expect_range(m, start, &packed, row, 1);
        result = (outcome){packed.header.form, packed.texts.coding, stored.length};
    }
    pf_buffer_free(&stored);
    return result;
}

static outcome pack_alone(const made *m)
{
    st_text_packer packer = {0};
    const outcome result = pack_and_compare(m, &packer, 0, m->column.length);

    st_text_packer_free(&packer);
    return result;
}

static void each_recipe_takes_its_form_and_is_small(void **)
{
    enum { HEADER_BYTES = 160 };

    for (const recipe *r = recipes; r < recipes + COUNT(recipes); r++) {
        const made m = make_column(r, FULL_ROWS, 0);
        const outcome got = pack_alone(&m);
        if (got.form != r->form || got.coding != r->coding || got.bytes > r->bits * FULL_ROWS / 8 + HEADER_BYTES)
            fail_msg("%s: form %u, coding %u, %zu bits", r->name, got.form, got.coding, got.bytes * 8 / FULL_ROWS);
        st_column_builder_free(m.builder);
    }
}

static void slices_of_one_column_share_a_packer(void **)
{
    for (size_t i = 0; i < 4 * COUNT(recipes); i++) {
        const made m = make_random_column(&recipes[i % COUNT(recipes)]);
        st_text_packer packer = {0};
        for (uint64_t start = 0, rows; start < m.column.length; start += rows) {
            rows = 8 + 8 * draw(120);
            rows = rows < m.column.length - start ? rows : m.column.length - start;
            pack_and_compare(&m, &packer, start, rows);
        }
        st_text_packer_free(&packer);
        st_column_builder_free(m.builder);
    }
}

static void only_exact_uuids_are_parsed(void **)
{
    uint8_t text[ST_UUID_TEXT], bytes[ST_UUID_BYTES];

    for (size_t at = 0; at < ST_UUID_TEXT; at++) {
        make_uuid(0, text);
        const char *allowed = text[at] == '-' ? "-" : "0123456789abcdef";
        for (int byte = 0; byte < 256; byte++) {
            text[at] = (uint8_t)byte;
            assert_int_equal(st_uuid_parse(text, bytes), byte != 0 && strchr(allowed, byte));
        }
    }
}

/* A library that was built with -ffast-math makes its whole process treat subnormals as zero. */
static void subnormals_survive_a_process_that_flushes_them(void **)
{
#ifdef __SSE2__
    const unsigned before = __builtin_ia32_stmxcsr(), flush_to_zero = 0x8040;

    for (const recipe *r = recipes; r < recipes + COUNT(recipes); r++) {
        if (r->make != make_subnormal && r->make != make_subnormal32)
            continue;
        const made m = make_column(r, 100, 0);
        __builtin_ia32_ldmxcsr(before | flush_to_zero);
        pack_alone(&m);
        __builtin_ia32_ldmxcsr(before);
        st_column_builder_free(m.builder);
    }
#endif
}

/* ---- fragments ---- */

static void expect_batch(const made *m, st_fragment *fragment, uint32_t batch, uint64_t start)
{
    sluice_error err = {0};
    const uint64_t rows = st_fragment_batch_rows(fragment, batch);
    uint32_t few[8][3];
    st_column got, kept[COUNT(few)];

    for (size_t i = 0; i < COUNT(few); i++) {
        for (size_t k = 0; k < COUNT(few[i]); k++)
            few[i][k] = (uint32_t)((i * 131 + draw(20)) % rows);
        ASSERT_OK(st_fragment_cells(fragment, batch, 0, few[i], COUNT(few[i]), &kept[i], &err));
    }
    for (size_t i = 0; i < COUNT(few); i++) /* a later read has not invalidated an earlier one */
        for (size_t k = 0; k < COUNT(few[i]); k++)
            expect_row(m, start + few[i][k], &kept[i], few[i][k]);
    st_fragment_drop_unpacked(fragment);
    for (uint64_t row = 0; row < rows; row++) {
        st_cell_room room;
        room.used = 0;
        ASSERT_OK(st_fragment_cell_in(fragment, batch, 0, row, &room, &got, &err));
        ASSERT_OK(st_fragment_cell_in(fragment, batch, 0, 0, &room, &kept[0], &err));
        expect_row(m, start + row, &got, row);
        expect_row(m, start, &kept[0], 0);
    }
    st_fragment_drop_unpacked(fragment);
    for (uint64_t row = 0; row < rows; row++) { /* in slices at first, and then from the whole column */
        ASSERT_OK(st_fragment_cell(fragment, batch, 0, row, &got, &err));
        expect_row(m, start + row, &got, row);
    }
    ASSERT_OK(st_fragment_column(fragment, batch, 0, &got, &err));
    assert_int_equal(got.length, rows);
    assert_int_equal(got.nulls, st_column_slice(&m->column, start, rows).nulls);
    for (uint64_t row = 0; row < rows; row++)
        expect_row(m, start + row, &got, row);
}

/* Without a setting, it packs every column that has a form. */
static st_fragment *write_and_open(const table_dir *dir, const made *m, st_compression compression)
{
    sluice_error err = {0};
    st_fragment_writer *writer = NULL;
    st_fragment *fragment = NULL;
    st_fragment_info info;

    ASSERT_OK(st_fragment_create(dir->volume, TABLE, "a.arrow", &m->spec, 1, compression, &writer, &err));
    if (compression == ST_COMPRESSION_UNSET)
        st_fragment_pack_as_given(writer);
    ASSERT_OK(st_fragment_write(writer, &m->column, m->column.length, &err));
    ASSERT_OK(st_fragment_finish(writer, &info, &err));
    ASSERT_OK(st_fragment_open(dir->volume, TABLE, &info, &fragment, &err));
    return fragment;
}

static void fragments_return_every_value_on_every_path(void **)
{
    static const st_compression settings[] = {ST_COMPRESSION_UNSET, ST_COMPRESSION_ON, ST_COMPRESSION_EAGER};
    sluice_error err = {0};

    for (size_t i = 0; i < COUNT(settings) * COUNT(recipes); i++) {
        const st_compression setting = settings[i % COUNT(settings)];
        const recipe *r = &recipes[i / COUNT(settings)];
        const made m =
            setting == ST_COMPRESSION_EAGER ? make_column(r, ST_COMPRESSED_BATCH_ROWS + 9, 5) : make_random_column(r);
        table_dir dir = table_dir_simulate();
        st_fragment *fragment = write_and_open(&dir, &m, setting);
        uint64_t start = 0;
        assert_true(st_fragment_recorded_form(fragment)->is_packed);
        for (uint32_t batch = 0; batch < st_fragment_batches(fragment); batch++) {
            expect_batch(&m, fragment, batch, start);
            start += st_fragment_batch_rows(fragment, batch);
        }
        assert_int_equal(start, m.column.length);
        ASSERT_OK(st_fragment_verify(fragment, &err));
        st_fragment_close(fragment);
        table_dir_remove(&dir);
        st_column_builder_free(m.builder);
    }
}

static void values_in_a_room_leave_nothing_in_memory(void **)
{
    sluice_error err = {0};
    table_dir dir = table_dir_simulate();
    const made m = make_column(&(recipe){"urls", make_url, .type = ST_STRING}, FULL_ROWS, 10);
    st_fragment *fragment = write_and_open(&dir, &m, ST_COMPRESSION_EAGER);
    st_column got;

    for (uint64_t row = 0; row < FULL_ROWS; row++)
        ASSERT_OK(st_fragment_cell_in(fragment, 0, 0, row, &(st_cell_room){0}, &got, &err));
    assert_int_equal(st_fragment_unpacked(fragment), 0);
    ASSERT_OK(st_fragment_cell(fragment, 0, 0, 7, &got, &err));
    assert_true(st_fragment_is_sparse(fragment, 0, 0) && st_fragment_unpacked(fragment) <= 4096);

    st_cell_room full = {.used = sizeof full.bytes}; /* a value that does not fit is still decoded alone */
    ASSERT_OK(st_fragment_cell_in(fragment, 0, 0, 9, &full, &got, &err));
    expect_row(&m, 9, &got, 9);
    assert_true(st_fragment_is_sparse(fragment, 0, 0) && st_fragment_unpacked(fragment) <= 4096);
    st_fragment_close(fragment);
    table_dir_remove(&dir);
    st_column_builder_free(m.builder);
}

static void a_long_text_is_not_decoded_again_for_each_read(void **)
{
    sluice_error err = {0};
    table_dir dir = table_dir_simulate();
    const made m = make_column(&(recipe){"huge", make_huge_text, .type = ST_BYTES}, FULL_ROWS, 0);
    st_fragment *fragment = write_and_open(&dir, &m, ST_COMPRESSION_UNSET);
    st_column got;

    for (int i = 0; i < 20; i++) {
        ASSERT_OK(st_fragment_cell_in(fragment, 0, 0, 1, &(st_cell_room){0}, &got, &err));
        expect_row(&m, 1, &got, 1);
    }
    assert_in_range(st_fragment_unpacked(fragment), TEXT_MAX, 4 * TEXT_MAX);
    st_fragment_close(fragment);
    table_dir_remove(&dir);
    st_column_builder_free(m.builder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_recipe_takes_its_form_and_is_small),
        cmocka_unit_test(slices_of_one_column_share_a_packer),
        cmocka_unit_test(only_exact_uuids_are_parsed),
        cmocka_unit_test(fragments_return_every_value_on_every_path),
        cmocka_unit_test(values_in_a_room_leave_nothing_in_memory),
        cmocka_unit_test(a_long_text_is_not_decoded_again_for_each_read),
        cmocka_unit_test(subnormals_survive_a_process_that_flushes_them),
    };
    dice.state = test_seed();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
