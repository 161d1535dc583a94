/*
 * A large accepted schema is decoded a type at a time, with every check of a small one.
 */
#include "store/format/plain_json.h"
#include "store/schema/schema.h"
#include "tests/support/test.h"
#include <stdlib.h>
#include <string.h>

#define PAIRS 150u

static int make_text(void **state)
{
    sluice_error err = {0};
    pf_buffer file = {0}, *text = calloc(1, sizeof *text);
    st_schema *schema = NULL;
    uint64_t table = 64, property = 1;
    for (unsigned i = 0; i < PAIRS; i++)
        ASSERT_OK(pf_buffer_append_format(
            &file, &err, "%s\"N%u\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\",\"s\":\"string?\"}}",
            i ? "," : "{\"nodes\":{", i));
    for (unsigned i = 0; i < PAIRS; i++)
        ASSERT_OK(pf_buffer_append_format(&file, &err, "%s\"E%u\":{\"from\":\"N%u\",\"to\":\"N0\"}",
                                          i ? "," : "},\"edges\":{", i, i));
    ASSERT_OK(pf_buffer_append_text(&file, "}}", &err));
    ASSERT_OK(st_schema_parse((const char *)file.data, file.length, "schema.json", &schema, &err));
    st_schema_assign_ids(schema, &table, &property);
    schema->types[0].table = 66; /* so that the search for an endpoint must wrap around */
    schema->types[2].table = 64;
    ASSERT_OK(st_schema_encode(schema, text, &err));
    assert_true(text->length > 32768);
    st_schema_free(schema);
    pf_buffer_free(&file);
    *state = text;
    return 0;
}

static int free_text(void **state)
{
    pf_buffer_free(*state);
    free(*state);
    return 0;
}

static void every_edge_type_finds_its_endpoints(void **state)
{
    const pf_buffer *text = *state;
    sluice_error err = {0};
    st_schema *schema = NULL;
    ASSERT_OK(st_schema_decode(text->data, text->length, &schema, &err));
    assert_int_equal(schema->type_count, 2 * PAIRS);
    for (unsigned i = 0; i < PAIRS; i++) {
        assert_int_equal(schema->types[PAIRS + i].from, i);
        assert_int_equal(schema->types[PAIRS + i].to, 0);
    }
    st_schema_free(schema);
}

static void damage_is_refused_with_its_cause(void **state)
{
    static const struct {
        const char *old, *new, *message;
        sluice_status status;
    } cases[] = {
        {"schema/1", "schema/9", "format", SLUICE_UNSUPPORTED_FORMAT},
        {"\"N149\"", "\"N148\"", "duplicate", SLUICE_CORRUPT},
        {"\"id\":\"300\"", "\"id\":\"298\"", "duplicate", SLUICE_CORRUPT},
        {"\"from\":\"213\"", "\"from\":\"214\"", "without its node type", SLUICE_CORRUPT},
        {"\"name\":\"E7\",\"kind\":\"edge\"", "\"kind\":\"edge\",\"name\":\"E7\"", "canonical", SLUICE_CORRUPT},
        {"\"types\"", "\"typez\"", "types", SLUICE_CORRUPT},
    };
    const pf_buffer *text = *state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sluice_error err = {0};
        st_schema *schema = NULL;
        const size_t length = strlen(cases[i].old);
        char *at = memmem(text->data, text->length, cases[i].old, length);
        assert_non_null(at);
        memcpy(at, cases[i].new, length);
        assert_int_equal(st_schema_decode(text->data, text->length, &schema, &err), cases[i].status);
        assert_non_null(strstr(err.message, cases[i].message));
        memcpy(at, cases[i].old, length);
    }
}

typedef struct items {
    const cJSON *first;
    unsigned count;
} items;

static bool count_in_place(const cJSON *item, void *context)
{
    items *seen = context;
    if (seen->count++ == 0)
        seen->first = item;
    return item == seen->first;
}

static void all_types_are_parsed_into_the_same_memory(void **state)
{
    const pf_buffer *text = *state;
    items seen = {0};
    cJSON *head = st_json_stream_plain(text->data, text->length, "types", count_in_place, &seen);
    assert_non_null(head);
    assert_int_equal(seen.count, 2 * PAIRS);
    assert_null(st_json_field(head, "types")->child);
    free(head);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_edge_type_finds_its_endpoints),
        cmocka_unit_test(damage_is_refused_with_its_cause),
        cmocka_unit_test(all_types_are_parsed_into_the_same_memory),
    };
    return cmocka_run_group_tests(tests, make_text, free_text);
}
