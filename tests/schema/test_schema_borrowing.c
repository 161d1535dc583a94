/* A schema that borrows its types (store/schema/copy.h) behaves as a deep copy does. */
#include "store/schema/copy.h"
#include "store/schema/grow.h"
#include "store/schema/placement.h"
#include "tests/support/test.h"
#include <stdio.h>

#define OK(call) assert_int_equal((call), SLUICE_OK)

static st_schema *with_node_types(unsigned count)
{
    st_schema *schema = NULL;
    pf_buffer file = {0};
    uint64_t table = 64, property = 1;
    OK(pf_buffer_append_text(&file, "{\"open\":true,\"nodes\":{", NULL));
    for (unsigned i = 0; i < count; i++)
        OK(pf_buffer_append_format(&file, NULL, "%s\"T%u\":{}", i ? "," : "", i));
    OK(pf_buffer_append_text(&file, "}}", NULL));
    OK(st_schema_parse((const char *)file.data, file.length, "schema", &schema, NULL));
    st_schema_assign_ids(schema, &table, &property);
    pf_buffer_free(&file);
    return schema;
}

static void change(st_schema *schema, unsigned step)
{
    uint64_t table = 64 + step * 37 % 100;
    char name[16];
    (void)snprintf(name, sizeof name, "n%u", step);
    if (step % 4 == 0)
        OK(st_schema_place_node(schema, &(const char *){name}, 1, &table, NULL));
    if (step % 4 == 1)
        OK(st_schema_place_edge(schema, name, table, 64, &table, NULL));
    if (step % 4 == 2)
        OK(st_schema_allow_label(schema, table, name, NULL));
    else
        OK(st_schema_add_property(schema, table, name, ST_INT64, &(uint32_t){0}, NULL));
}

static void expect_equal(const st_schema *a, const st_schema *b)
{
    pf_sha256 digests[2];
    OK(st_schema_identity(a, &digests[0], NULL));
    OK(st_schema_identity(b, &digests[1], NULL));
    assert_true(pf_sha256_equal(&digests[0], &digests[1]));
}

static void a_change_copies_few_types_and_leaves_its_origin_alone(void **state)
{
    st_schema *model = with_node_types(256), *schema = with_node_types(256);
    unsigned deep_copies = 0;
    (void)state;
    for (unsigned step = 0; step < 150; step++) {
        st_schema *next = NULL, *copy = NULL;
        OK(st_schema_borrow(schema, &next, NULL));
        change(next, step);
        deep_copies += !st_type_borrows(&next->types[255], &schema->types[255]);
        OK(st_schema_copy(schema, &copy, NULL)); /* which has no cached texts */
        st_schema_free(schema);
        expect_equal(copy, model);
        st_schema_free(copy);
        change(model, step);
        expect_equal(schema = next, model);
    }
    assert_int_equal(deep_copies, 2);
    st_schema_free(schema);
    st_schema_free(model);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_change_copies_few_types_and_leaves_its_origin_alone)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
