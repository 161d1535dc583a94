/*
 * Labels, hidden properties and open schemas: their files, their stored form, growth, and merges of what has grown.
 */
#include "store/schema/evolve.h"
#include "store/schema/grow.h"
#include "store/schema/merge.h"
#include "tests/support/test.h"
#include <stdlib.h>
#include <string.h>

#define NODE(members) "{\"nodes\":{\"P\":{" members "}}}"
#define EDGE(members) "{\"nodes\":{\"P\":{}},\"edges\":{\"K\":{\"from\":\"P\",\"to\":\"P\"," members "}}}"
#define OK(call)      assert_int_equal((call), SLUICE_OK)

static st_schema *accepted(const char *text)
{
    st_schema *schema = NULL;
    uint64_t table = 64, property = 1;
    OK(st_schema_parse(text, strlen(text), "schema", &schema, NULL));
    st_schema_assign_ids(schema, &table, &property);
    return schema;
}

static st_schema *copy_of(const st_schema *schema)
{
    st_schema *copy = NULL;
    pf_buffer text = {0};
    OK(st_schema_encode(schema, &text, NULL));
    OK(st_schema_decode(text.data, text.length, &copy, NULL));
    pf_buffer_free(&text);
    return copy;
}

static uint64_t add_node(st_schema *schema, const char *label)
{
    uint64_t table = 0;
    OK(st_schema_add_node_type(schema, &label, label != NULL, &table, NULL));
    return table;
}

static uint64_t add_property(st_schema *schema, uint64_t table, const char *name, st_type type)
{
    uint32_t index = 0;
    OK(st_schema_add_property(schema, table, name, type, &index, NULL));
    return st_schema_find_table(schema, table)->properties[index].id;
}

/* The schema after applying a file, with ids for what is new. */
static st_schema *applied(const st_schema *older, const char *text, uint32_t steps)
{
    st_schema *newer = NULL;
    st_evolution evolution;
    OK(st_schema_parse(text, strlen(text), "schema", &newer, NULL));
    OK(st_schema_evolve(older, newer, &evolution, NULL));
    assert_int_equal(evolution.count, steps);
    st_evolution_free(&evolution);
    st_schema_assign_missing_ids(newer, 100, 100);
    return newer;
}

static sluice_status count_clash(void *context, const char *type, const char *property, const char *text,
                                 bool same_name, sluice_error *err)
{
    (void)same_name;
    (void)type, (void)property, (void)text, (void)err;
    ++*(unsigned *)context;
    return SLUICE_OK;
}

/* NULL after a clash. */
static st_schema *merged(const st_schema *base, const st_schema *ours, const st_schema *theirs)
{
    st_schema *result = NULL;
    unsigned clashes = 0;
    OK(st_schema_merge(&(st_schema_sides){ours, theirs, &base, .base_count = 1}, count_clash, &clashes, &result, NULL));
    assert_true((result == NULL) == (clashes > 0));
    return result;
}

static void only_the_new_members_need_the_new_version(void **state)
{
    static const char *const cases[][2] = {
        {NODE("\"labels\":[\"P\"]"), ST_SCHEMA_FORMAT_1},
        {EDGE("\"label\":\"K\""), ST_SCHEMA_FORMAT_1},
        {"{\"open\":false,\"nodes\":{}}", ST_SCHEMA_FORMAT_1},
        {"{\"open\":true}", ST_SCHEMA_FORMAT_3},
        {NODE("\"labels\":[]"), ST_SCHEMA_FORMAT_3},
        {EDGE("\"label\":\"a:b\""), ST_SCHEMA_FORMAT_3},
        {NODE("\"key\":\"_id\",\"properties\":{\"_id\":\"int64\"}"), ST_SCHEMA_FORMAT_3},
        {NODE("\"labels\":[\"B\",\"A\",\"B\"],\"other_labels\":[\"C\"],\"properties\":{\"_labels\":\"list<string>?\"}"),
         ST_SCHEMA_FORMAT_3},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        pf_buffer bytes = {0}, shown = {0};
        st_schema *schema = accepted(cases[i][0]), *copy = copy_of(schema);
        OK(st_schema_encode(copy, &bytes, NULL));
        assert_non_null(memmem(bytes.data, bytes.length, cases[i][1], strlen(cases[i][1])));
        OK(st_schema_format(copy, &shown, NULL));
        OK(pf_buffer_append(&shown, "", 1, NULL));
        st_schema_free(applied(schema, (const char *)shown.data, 0));
        pf_buffer_free(&bytes);
        pf_buffer_free(&shown);
        st_schema_free(copy);
        st_schema_free(schema);
    }
}

static void bad_labels_and_hidden_properties_are_refused(void **state)
{
    static const char *const cases[][2] = {
        {"{\"open\":1}", "open"},
        {"{\"open\":false}", "\"nodes\" is missing"},
        {NODE("\"labels\":\"A\""), "an array was expected"},
        {NODE("\"labels\":[\"\"]"), "1 to 255 bytes"},
        {NODE("\"labels\":[\"a\\nb\"]"), "control characters"},
        {NODE("\"label\":\"A\""), "unknown name"},
        {NODE("\"other_labels\":[\"A\"]"), "needs the property"},
        {NODE("\"other_labels\":[\"P\"],\"properties\":{\"_labels\":\"list<string>?\"}"), "repeats"},
        {NODE("\"properties\":{\"_id\":\"int64\"}"), "whole key"},
        {NODE("\"properties\":{\"_extra\":\"string?\"}"), "hidden properties are"},
        {NODE("\"properties\":{\"_extra\":{\"type\":\"json?\",\"default\":1}}"), "hidden properties are"},
        {NODE("\"properties\":{\"_other\":\"json?\"}"), "not allowed as a name"},
        {EDGE("\"labels\":[\"A\"]"), "unknown name"},
        {EDGE("\"properties\":{\"_labels\":\"list<string>?\"}"), "exactly one label"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        st_schema *schema = NULL;
        sluice_error err = {0};
        assert_int_not_equal(st_schema_parse(cases[i][0], strlen(cases[i][0]), "schema", &schema, &err), SLUICE_OK);
        if (!strstr(err.text, cases[i][1]))
            fail_msg("%s: %s", cases[i][0], err.text);
    }
}

static void types_get_valid_distinct_names(void **state)
{
    char longest[256] = "a";
    for (size_t at = 1; at < 255; at += 2)
        memcpy(longest + at, "\xC3\xA9", 3);
    st_schema *schema = accepted("{\"open\":true}");
    uint64_t person = add_node(schema, "Person"), table = 0;
    (void)state;
    OK(st_schema_add_edge_type(schema, "KNOWS", person, person, &table, NULL));
    assert_string_equal(st_schema_find_table(schema, table)->name, "Person_KNOWS_Person");
    static const char *const names[][2] = {
        {NULL, "unlabeled"}, {"unlabeled", "unlabeled_2"}, {"_x", "T_x"}, {"a:b", "a_b"}, {"..", "T.."}};
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        table = add_node(schema, names[i][0]);
        const st_type_def *type = st_schema_find_table(schema, table);
        assert_string_equal(type->name, names[i][1]);
        assert_int_equal(st_type_label_count(type), names[i][0] != NULL);
        assert_true(!names[i][0] || st_type_has_label(type, names[i][0]));
    }
    add_node(schema, longest);
    st_schema_free(copy_of(schema)); /* decoding checks every name, and that nodes precede edges */
    assert_int_equal(st_schema_add_node_type(schema, (const char *[]){""}, 1, &table, NULL), SLUICE_INVALID_NAME);
    st_schema_free(schema);
}

static void branches_that_grow_alike_merge(void **state)
{
    st_schema *base = accepted("{\"open\":true}"), *ours = copy_of(base), *theirs = copy_of(base);
    uint64_t person = add_node(ours, "Person"), knows = 0, again = 0;
    (void)state;
    add_node(theirs, "City");
    assert_int_equal(add_node(theirs, "Person"), person);
    OK(st_schema_add_edge_type(ours, "KNOWS", person, person, &knows, NULL));
    OK(st_schema_add_edge_type(theirs, "KNOWS", person, person, &again, NULL));
    add_property(theirs, person, "age", ST_INT64);
    assert_int_equal(add_property(ours, person, "name", ST_STRING), add_property(theirs, person, "name", ST_STRING));
    OK(st_schema_allow_label(ours, person, "Admin", NULL));
    OK(st_schema_allow_label(theirs, person, "Guest", NULL));
    OK(st_type_add_unique(&theirs->types[st_schema_find_table(theirs, person) - theirs->types], (uint32_t[]){1}, 1,
                          false, NULL));

    st_schema *both = merged(base, ours, theirs);
    const st_type_def *type = st_schema_find(both, "Person");
    assert_true(both->open);
    assert_int_equal(both->type_count, 3);
    assert_int_equal(type->property_count, 4);
    assert_int_equal(type->unique_count, 1);
    assert_true(st_type_may_have_label(type, "Admin") && st_type_may_have_label(type, "Guest"));
    assert_false(st_type_has_label(type, "Admin"));
    st_schema_free(both);

    add_property(ours, person, "age", ST_STRING);
    both = merged(base, ours, theirs);
    assert_non_null(both);
    type = st_schema_find_table(both, person);
    assert_int_equal(type->properties[st_type_find_property(type, "age")].type, ST_STRING);
    st_schema_free(both);
    st_schema_free(base);
    st_schema_free(ours);
    st_schema_free(theirs);
}

static void a_dropped_id_never_comes_back(void **state)
{
    st_schema *base = accepted("{\"open\":true}");
    uint64_t person = add_node(base, "P");
    st_schema *grown = copy_of(base);
    uint64_t age = add_property(grown, person, "age", ST_INT64);
    st_schema *dropped =
        applied(grown, "{\"open\":true,\"nodes\":{\"P\":{\"key\":\"_id\",\"properties\":{\"_id\":\"int64\"}}}}", 1);
    st_schema *stored = copy_of(dropped), *emptied = applied(grown, "{\"open\":true}", 1);
    (void)state;
    assert_null(merged(base, dropped, grown));
    assert_int_not_equal(add_property(stored, person, "age", ST_INT64), age);
    assert_int_not_equal(add_node(emptied, "P"), person);
    st_schema *both = merged(grown, grown, dropped);
    assert_int_not_equal(add_property(both, person, "age", ST_INT64), age);
    uint64_t first = add_property(emptied, emptied->types->table, "code", ST_STRING);
    OK(st_schema_retype_property(emptied, emptied->types->table, 1, ST_INT64, NULL));
    OK(st_schema_retype_property(emptied, emptied->types->table, 1, ST_STRING, NULL));
    assert_int_not_equal(emptied->types->properties[1].id, first);
    st_schema *all[] = {base, grown, dropped, stored, emptied, both};
    for (size_t i = 0; i < sizeof all / sizeof(st_schema *); i++)
        st_schema_free(all[i]);
}

static void labels_that_rows_may_hold_survive_a_schema_change(void **state)
{
    st_schema *older = accepted(NODE("\"other_labels\":[\"A\"],\"properties\":{\"_labels\":\"list<string>?\"}"));
    st_schema *newer = applied(older, NODE("\"labels\":[\"B\"],\"properties\":{\"_labels\":\"list<string>?\"}"), 1);
    (void)state;
    assert_true(st_type_may_have_label(newer->types, "A") && st_type_may_have_label(newer->types, "P"));
    assert_false(st_type_has_label(newer->types, "P"));
    st_schema_free(older);
    st_schema_free(newer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_new_members_need_the_new_version),
        cmocka_unit_test(bad_labels_and_hidden_properties_are_refused),
        cmocka_unit_test(types_get_valid_distinct_names),
        cmocka_unit_test(branches_that_grow_alike_merge),
        cmocka_unit_test(a_dropped_id_never_comes_back),
        cmocka_unit_test(labels_that_rows_may_hold_survive_a_schema_change),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
