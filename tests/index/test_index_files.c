/*
 * Index files on the simulated disk: candidates against a scan for every type, damage to every byte, and a crash or a
 * failure at every call of a build.
 */
#include "adapters/maintain/index_files.h"
#include "adapters/maintain/maintain.h"
#include "adapters/mutate/mutate.h"
#include "adapters/registry.h"
#include "coord/gc/gc.h"
#include "store/arrow/list.h"
#include "store/index/files.h"
#include "store/index/internal.h"
#include "store/index/sorted.h"
#include "store/state/init.h"
#include "tests/support/graph_fixture.h"
#include <errno.h>
#include <stdio.h>

#define VALUES 96u /* distinct ones, about */

typedef struct world {
    pf_sim_disk *disk;
    st_graph *graph;
    st_snapshot *head;
    st_index index;
    const st_fragment_info *fragment;
    char path[ST_INDEX_PATH];
} world;

static void open_graph(world *w)
{
    sluice_error err = {0};
    pf_volume *volume = NULL;
    ASSERT_OK(pf_sim_actor(w->disk, "graph", &volume, &err));
    ASSERT_OK(st_graph_open_on(volume, PF_WRITE, &w->graph, &err));
    *st_graph_writers(w->graph) = &ad_registry;
}

static void open_world(world *w)
{
    sluice_error err = {0};
    st_table_reader *reader = NULL;
    open_graph(w);
    ASSERT_OK(st_snapshot_open(w->graph, NULL, NULL, &w->head, &err));
    const st_type_def *type = st_snapshot_view(w->head)->schema->types;
    ASSERT_OK(st_table_reader_get(w->head, type->table, &reader, &err));
    assert_int_equal(st_table_reader_fragments(reader), 1);
    w->fragment = &st_table_reader_list(reader)->fragments->fragment;
    w->index = st_index_of(w->graph, type, type->indexes);
    st_index_path(&w->index, w->fragment->name, w->path);
}

static void close_world(world *w)
{
    st_snapshot_close(w->head);
    st_graph_close(w->graph);
}

/* The JSON of value number n. The first ones are the type's extremes. */
static void write_value(st_type type, uint64_t n, pf_buffer *text)
{
    static const char *const extremes[ST_KINDS][5] = {
        [ST_INT32] = {"-2147483648", "2147483647"},
        [ST_INT64] = {"-9223372036854775808", "9223372036854775807"},
        [ST_UINT64] = {"18446744073709551615", "9223372036854775808"},
        [ST_FLOAT32] = {"\"NaN\"", "\"-Infinity\"", "\"Infinity\"", "-0.0", "0.0"},
        [ST_FLOAT64] = {"\"NaN\"", "\"-Infinity\"", "\"Infinity\"", "-0.0", "0.0"},
        [ST_STRING] = {"\"\"", "\"\xc3\xa9\""},
        [ST_BYTES] = {"\"\"", "\"/w==\"", "\"//8=\"", "\"AA==\"", "\"AAA=\""},
        [ST_DECIMAL] = {"\"-99999999999999999999999999.99\"", "\"99999999999999999999999999.99\""}};
    static const int lengths[] = {1, 6, 7, 8, 14, 15, 255, 256, 257, 300};
    sluice_error err = {0};
    const int k = (int)n;
    const char *extreme = n < 5 ? extremes[st_type_kind(type)][n] : NULL;

    if (extreme)
        ASSERT_OK(pf_buffer_append_text(text, extreme, &err));
    else if (type == ST_BOOL)
        ASSERT_OK(pf_buffer_append_text(text, n < 8 ? "true" : "false", &err));
    else if (type == ST_STRING)
        ASSERT_OK(pf_buffer_append_format(text, &err, "\"%0*d\"", lengths[k % 10], k / 10));
    else if (type == ST_BYTES)
        ASSERT_OK(pf_buffer_append_format(text, &err, "\"%04d\"", k));
    else if (type == ST_DATE || type == ST_TIMESTAMP)
        ASSERT_OK(pf_buffer_append_format(text, &err, "\"%d-01-01%s\"", 1920 + k, type == ST_DATE ? "" : "T00:00:00Z"));
    else
        ASSERT_OK(pf_buffer_append_format(text, &err, "%d", (k - (type == ST_UINT64 ? 0 : 48)) * (k % 3 ? 1 : 70001)));
}

static void write_row(st_type type, unsigned id, uint64_t *random, pf_buffer *text)
{
    sluice_error err = {0};
    ASSERT_OK(pf_buffer_append_format(text, &err, "{\"op\":\"insert\",\"node\":\"T\",\"set\":{\"id\":%u,\"v\":", id));
    if (fixture_below(random, 10) == 0) {
        ASSERT_OK(pf_buffer_append_text(text, "null", &err));
    } else if (st_type_has_items(type)) {
        const uint64_t n = fixture_below(random, VALUES);
        ASSERT_OK(pf_buffer_append_text(text, "[null", &err));
        for (uint64_t i = fixture_below(random, 4); i-- > 0;) {
            ASSERT_OK(pf_buffer_append_text(text, ",", &err));
            write_value(st_type_item(type), n + i % 2, text);
        }
        ASSERT_OK(pf_buffer_append_text(text, "]", &err));
    } else {
        write_value(type, fixture_below(random, VALUES), text);
    }
    ASSERT_OK(pf_buffer_append_text(text, "}}\n", &err));
}

/* One fragment of so many rows, with a sorted index that is not built. */
static void make_world(world *w, const char *type_name, unsigned rows, const char *part_memory)
{
    sluice_error err = {0};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new()};
    pf_buffer text = {0};
    pf_volume *volume = NULL;
    st_schema *schema = NULL;
    co_maintain_result optimized = {0};
    uint64_t random = rows;

    assert_int_equal(setenv("SLUICE_TEST_INDEX_PART", part_memory, 1), 0);
    ASSERT_OK(
        pf_buffer_append_format(&text, &err,
                                "{\"nodes\":{\"T\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"v\":\"%s?\"},"
                                "\"indexes\":{\"i\":{\"kind\":\"sorted\",\"on\":\"v\"}}}}}",
                                type_name));
    ASSERT_OK(st_schema_parse((const char *)text.data, text.length, "schema", &schema, &err));
    ASSERT_OK(pf_sim_disk_new(1, &w->disk, &err));
    ASSERT_OK(pf_sim_actor(w->disk, "graph", &volume, &err));
    ASSERT_OK(st_graph_init_on(volume, schema, ST_MODE_OPTIMISTIC, &(pf_id){0}, &err));
    pf_volume_close(volume);
    open_graph(w);
    for (unsigned half = 0; half < 2; half++) {
        text.length = 0;
        for (unsigned id = half; id < rows; id += 2)
            write_row(schema->types->properties[1].type, id, &random, &text);
        ASSERT_OK(co_mutate_text(w->graph, &(co_mutate_options){.path = "-"}, &executor, (const char *)text.data,
                                 text.length, &(co_mutate_result){0}, &err));
    }
    ASSERT_OK(co_maintain_inline(w->graph, &(co_maintain_options){.kind = CO_OPTIMIZE}, &optimized, &err));
    co_maintain_result_free(&optimized);
    st_graph_close(w->graph);
    st_schema_free(schema);
    pf_buffer_free(&text);
    open_world(w);
}

static sluice_status build(world *w, bool repairs, uint64_t *ret_built, sluice_error *err)
{
    return co_index_build(w->graph, w->head, &(co_index_options){.repairs = repairs}, ret_built, err);
}

static void expect_built(world *w, bool repairs, uint64_t files)
{
    sluice_error err = {0};
    uint64_t built = 0;
    ASSERT_OK(build(w, repairs, &built, &err));
    assert_int_equal(built, files);
}

static const char *problem_of(const world *w)
{
    sluice_error err = {0};
    const char *problem = NULL;
    ASSERT_OK(st_index_check(&w->index, w->fragment, ST_INDEX_CONTENT, &problem, &err));
    return problem;
}

static st_column values_of(const world *w)
{
    sluice_error err = {0};
    st_table_reader *reader = NULL;
    st_fragment *fragment = NULL;
    st_column column;
    ASSERT_OK(st_table_reader_get(w->head, w->index.type->table, &reader, &err));
    ASSERT_OK(st_table_reader_fragment(reader, 0, &fragment, &err));
    ASSERT_OK(st_table_reader_column(reader, fragment, 0, 1, &column, &err));
    assert_int_equal(column.length, w->fragment->rows);
    return column;
}

/* ---- candidates ---- */

static bool is_in(st_type type, st_datum value, const st_sorted_range *range)
{
    if (!value.bytes || st_datum_compare(type, value, value) == ST_UNORDERED)
        return false;
    if (range->prefix)
        return value.length >= range->low.length && memcmp(value.bytes, range->low.bytes, range->low.length) == 0;
    const int low = range->low.bytes ? st_datum_compare(type, value, range->low) : 1;
    const int high = range->high.bytes ? st_datum_compare(type, value, range->high) : -1;
    return (low == 1 || (low == 0 && !range->low_open)) && (high == -1 || (high == 0 && !range->high_open));
}

static bool matches(const st_column *column, uint64_t row, const st_sorted_range *range)
{
    if (st_column_is_null(column, row))
        return false;
    st_datum rest = st_column_datum(column, row), item;
    if (!st_type_has_items(column->type))
        return is_in(column->type, rest, range);
    while (st_items_next(column->type, &rest, &item))
        if (is_in(st_type_item(column->type), item, range))
            return true;
    return false;
}

static st_datum some_value(const st_column *column, uint64_t *random)
{
    for (;;) {
        const uint64_t row = fixture_below(random, column->length);
        if (st_column_is_null(column, row))
            continue;
        st_datum rest = st_column_datum(column, row), item;
        if (!st_type_has_items(column->type))
            return rest;
        while (st_items_next(column->type, &rest, &item))
            if (item.bytes)
                return item;
    }
}

static st_sorted_range some_range(const st_column *column, uint64_t *random)
{
    const st_type type = st_type_has_items(column->type) ? st_type_item(column->type) : column->type;
    const uint64_t form = fixture_below(random, 8);
    st_sorted_range range = {.low = some_value(column, random)};

    if (form == 0 && st_type_has_offsets(type)) {
        range.low.length -= fixture_below(random, range.low.length < 2 ? range.low.length + 1 : 3);
        range.prefix = true;
        return range;
    }
    range.high = form < 3 ? range.low : some_value(column, random);
    range.low_open = form >= 2 && fixture_below(random, 2);
    range.high_open = form >= 2 && fixture_below(random, 2);
    if (form >= 6)
        *(form == 6 ? &range.low : &range.high) = (st_datum){0};
    return range;
}

/* Returns whether the index answered. */
static bool expect_candidates(const world *w, const st_column *column, const st_sorted_range *ranges, size_t count)
{
    sluice_error err = {0};
    st_candidates found = {0};
    uint64_t matching = 0;
    size_t at = 0;
    bool exact = true;

    ASSERT_OK(st_sorted_candidates(&w->index, w->fragment, ranges, count, &found, &err));
    for (size_t i = 0; i < count; i++)
        exact &= ranges[i].low.length < 256 && ranges[i].high.length < 256;
    for (uint64_t row = 0; row < column->length; row++) {
        unsigned ranges_met = 0;
        for (size_t i = 0; i < count; i++)
            ranges_met += matches(column, row, &ranges[i]);
        const bool is_candidate = at < found.count && found.items[at] == row;
        at += is_candidate;
        matching += ranges_met;
        if (found.narrowed && (exact || ranges_met > 0))
            assert_int_equal(is_candidate, ranges_met > 0);
    }
    assert_int_equal(at, found.count);
    if (exact && !st_type_has_items(column->type))
        assert_int_equal(found.narrowed, matching <= column->length / 8);
    free(found.items);
    return found.narrowed && found.count > 0;
}

static void candidates_are_the_rows_that_a_scan_finds(void **state)
{
    static const char *const types[] = {
        "bool",  "int32", "int64",     "uint64",        "float32",     "float64",      "string",
        "bytes", "date",  "timestamp", "decimal(28,2)", "list<int32>", "list<string>", "list<decimal(28,2)>"};
    (void)state;
    for (size_t t = 0; t < 2 * sizeof types / sizeof *types; t++) {
        uint64_t random = t + 1, answered = 0;
        world w;
        make_world(&w, types[t / 2], t % 2 ? 400 : 1200, t % 2 ? "3000" : "16000000");
        expect_built(&w, false, 1);
        const st_column column = values_of(&w);
        for (unsigned i = 0; i < 60; i++) {
            const st_sorted_range ranges[] = {some_range(&column, &random), some_range(&column, &random)};
            answered += expect_candidates(&w, &column, ranges, 1 + (i % 4 == 0));
        }
        assert_true(answered > 0);
        assert_null(problem_of(&w));
        close_world(&w);
        pf_sim_disk_free(w.disk);
    }
}

static void a_handle_opens_a_file_once(void **state)
{
    uint64_t random = 1;
    world w;
    (void)state;
    make_world(&w, "int64", 200, "1000");
    expect_built(&w, false, 1);
    const st_column column = values_of(&w);
    const st_datum value = some_value(&column, &random);
    assert_true(expect_candidates(&w, &column, &(st_sorted_range){.low = value, .high = value}, 1));
    pf_volume_counters_reset(st_graph_volume(w.graph));
    assert_true(expect_candidates(&w, &column, &(st_sorted_range){.low = value, .high = value}, 1));
    assert_int_equal(pf_volume_counters(st_graph_volume(w.graph))->calls, 0);
    close_world(&w);
    pf_sim_disk_free(w.disk);
}

/* Inserts a row, and opens the index of the table's tail. */
static st_index_file *grow_tail(const world *w, unsigned id)
{
    sluice_error err = {0};
    wk_executor executor = {.workers = 1, .epoch = pf_id_new()};
    st_snapshot *head = NULL;
    st_table_reader *reader = NULL;
    st_index_file *file = NULL;
    char text[80];
    const int length =
        snprintf(text, sizeof text, "{\"op\":\"insert\",\"node\":\"T\",\"set\":{\"id\":%u,\"v\":1}}\n", id);
    ASSERT_OK(co_mutate_text(w->graph, &(co_mutate_options){.path = "-"}, &executor, text, (size_t)length,
                             &(co_mutate_result){0}, &err));
    ASSERT_OK(st_snapshot_open(w->graph, NULL, NULL, &head, &err));
    ASSERT_OK(st_table_reader_get(head, st_snapshot_view(head)->schema->types->table, &reader, &err));
    assert_int_equal(st_table_reader_fragments(reader), 2);
    ASSERT_OK(st_index_open_or_build(&w->index, &st_table_reader_list(reader)->fragments[1].fragment, &file, &err));
    st_snapshot_close(head);
    return file;
}

static void a_handle_keeps_only_the_index_of_the_longest_tail(void **state)
{
    world w;
    (void)state;
    make_world(&w, "int64", 64, "1000");
    st_index_file *shorter = grow_tail(&w, 100);
    for (unsigned id = 101; id < 104; id++) {
        assert_int_equal(shorter->shares, 1);
        st_index_file *longer = grow_tail(&w, id);
        assert_int_equal(shorter->shares, 0);
        st_index_close(shorter);
        shorter = longer;
    }
    st_index_close(shorter);
    close_world(&w);
    pf_sim_disk_free(w.disk);
}

/* ---- damage ---- */

static void flip(const world *w, uint64_t offset)
{
    sluice_error err = {0};
    char path[2 * ST_INDEX_PATH];
    (void)snprintf(path, sizeof path, "graph/%s", w->path);
    ASSERT_OK(pf_sim_flip(w->disk, path, offset, (uint8_t)(1u << offset % 8), &err));
}

static void any_damaged_byte_is_detected_and_changes_no_answer(void **state)
{
    sluice_error err = {0};
    st_candidates intact = {0}, found = {0};
    uint64_t random = 1;
    pf_stat stat;
    world w;

    (void)state;
    make_world(&w, "int64", 64, "1000");
    expect_built(&w, false, 1);
    const st_column column = values_of(&w);
    const st_datum value = some_value(&column, &random);
    const st_sorted_range range = {.low = value, .high = value};
    ASSERT_OK(st_sorted_candidates(&w.index, w.fragment, &range, 1, &intact, &err));
    assert_true(intact.count > 0);
    ASSERT_OK(pf_stat_path(st_graph_volume(w.graph), w.path, &stat, &err));
    for (uint64_t offset = 0; offset < stat.size; offset++) {
        st_graph_forget(w.graph, ST_KEPT_INDEXES);
        flip(&w, offset);
        assert_non_null(problem_of(&w));
        ASSERT_OK(st_sorted_candidates(&w.index, w.fragment, &range, 1, &found, &err));
        assert_int_equal(found.count, found.narrowed ? intact.count : 0);
        if (found.narrowed) /* padding */
            assert_memory_equal(found.items, intact.items, found.count * sizeof *found.items);
        expect_built(&w, false, 0);
        expect_built(&w, true, 1);
        assert_true(expect_candidates(&w, &column, &range, 1)); /* the same handle finds the new file */
    }
    free(intact.items);
    free(found.items);
    close_world(&w);
    pf_sim_disk_free(w.disk);
}

static void a_reader_that_needs_a_file_builds_it(void **state)
{
    sluice_error err = {0};
    st_index_file *file = NULL;
    const uint8_t *bytes = NULL;
    uint32_t count = 0;
    world w;

    (void)state;
    make_world(&w, "int64", 64, "1000");
    ASSERT_OK(st_index_open_or_build(&w.index, w.fragment, &file, &err));
    st_index_close(file);
    expect_built(&w, true, 0); /* it was stored */
    st_graph_forget(w.graph, ST_KEPT_INDEXES);
    flip(&w, 3);
    for (int round = 0; round < 2; round++) {
        ASSERT_OK(st_index_open_or_build(&w.index, w.fragment, &file, &err));
        const st_index_part *parts = st_index_parts(file, &count);
        assert_true(count > 1);
        assert_int_equal(st_index_read(parts, 0, 8, &bytes, NULL), round == 0 ? SLUICE_CORRUPT : SLUICE_OK);
        assert_int_equal(st_index_is_damaged(file), round == 0);
        st_index_close(file);
    }
    close_world(&w);
    pf_sim_disk_free(w.disk);
}

/* ---- crashes ---- */

/* What a crash leaves is intact or missing, and gc and another build leave exactly the one file. */
static void expect_recovery(world *w)
{
    sluice_error err = {0};
    st_index_listing listing = {0};
    uint64_t built = 0;

    open_world(w);
    assert_null(problem_of(w));
    ASSERT_OK(co_gc(w->graph, false, &(co_gc_report){0}, &err));
    ASSERT_OK(build(w, false, &built, &err));
    ASSERT_OK(st_index_list(w->graph, &listing, &err));
    assert_int_equal(listing.count, 1);
    assert_string_equal(listing.items->path, w->path);
    assert_null(problem_of(w));
    free(listing.items);
    close_world(w);
}

static void a_build_that_dies_or_fails_at_any_call_leaves_no_damage(void **state)
{
    sluice_error err = {0};
    uint64_t built = 0, failures = 0;
    world first, w;

    (void)state;
    make_world(&first, "string", 32, "5000");
    close_world(&first);
    for (uint64_t call = 1, interrupted = 1; interrupted; call++) {
        interrupted = 0;
        for (int fate = 0; fate < 6; fate++) {
            ASSERT_OK(pf_sim_disk_clone(first.disk, call, &w.disk, &err));
            open_world(&w);
            if (fate == 5)
                pf_sim_fail_at(st_graph_volume(w.graph), call, ENOSPC, 1);
            else
                pf_sim_crash_at(st_graph_volume(w.graph), call, false, fate == 4 ? PF_SIM_DIE : PF_SIM_POWER_LOSS,
                                (pf_sim_loss)(fate % 4));
            interrupted += build(&w, false, &built, NULL) != SLUICE_OK;
            close_world(&w);
            expect_recovery(&w);
            pf_sim_disk_free(w.disk);
        }
        failures += interrupted;
    }
    assert_true(failures >= 6 * 8);
    pf_sim_disk_free(first.disk);
}

static void collect_meanwhile(void *context)
{
    sluice_error err = {0};
    world other = {.disk = context};
    open_graph(&other);
    ASSERT_OK(co_gc(other.graph, false, &(co_gc_report){0}, &err));
    st_graph_close(other.graph);
}

static void build_meanwhile(void *context)
{
    sluice_error err = {0};
    world other = {.disk = context};
    uint64_t built = 0;
    open_world(&other);
    ASSERT_OK(build(&other, false, &built, &err));
    close_world(&other);
}

static void gc_or_another_build_may_run_at_any_call_of_a_build(void **state)
{
    sluice_error err = {0};
    world first, w;

    (void)state;
    make_world(&first, "int64", 32, "1000");
    close_world(&first);
    for (uint64_t turn = 0, calls = 1; turn < 2 * calls; turn++) {
        ASSERT_OK(pf_sim_disk_clone(first.disk, turn, &w.disk, &err));
        open_world(&w);
        const uint64_t before = pf_sim_calls(st_graph_volume(w.graph));
        pf_sim_interrupt_at(st_graph_volume(w.graph), 1 + turn / 2, turn % 2 ? build_meanwhile : collect_meanwhile,
                            w.disk);
        expect_built(&w, false, 1);
        expect_built(&w, true, 0);
        calls = pf_sim_calls(st_graph_volume(w.graph)) - before;
        close_world(&w);
        pf_sim_disk_free(w.disk);
    }
    pf_sim_disk_free(first.disk);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(candidates_are_the_rows_that_a_scan_finds),
                                       cmocka_unit_test(a_handle_opens_a_file_once),
                                       cmocka_unit_test(a_handle_keeps_only_the_index_of_the_longest_tail),
                                       cmocka_unit_test(any_damaged_byte_is_detected_and_changes_no_answer),
                                       cmocka_unit_test(a_reader_that_needs_a_file_builds_it),
                                       cmocka_unit_test(a_build_that_dies_or_fails_at_any_call_leaves_no_damage),
                                       cmocka_unit_test(gc_or_another_build_may_run_at_any_call_of_a_build)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
