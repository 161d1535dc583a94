/*
 * Thin fragments: a lender is opened late and checked, and no damaged file or inconsistent description yields a value.
 */
#include "platform/volume/mappings.h"
#include "store/fragment/fragment_columns.h"
#include "store/fragment/thin_footer.h"
#include "store/state/codec.h"
#include "tests/fragment/table_dir.h"
#include <stdio.h>
#include <string.h>

#define ROWS   20u
#define TEXT   2048u
#define DIGEST "0000000000000000000000000000000000000000000000000000000000000001"

typedef struct files {
    table_dir dir;
    st_fragment_info base;
    char footer[TEXT];
    unsigned names;
} files;

static char first[] = "a", second[] = "b";
static const st_column_spec specs[] = {{.name = first, .type = ST_INT64, .property = 1},
                                       {.name = second, .type = ST_INT64, .property = 2}};
static const int64_t old_values[ROWS] = {1, 2, 3}, new_values[ROWS] = {4, 5, 6};

/* Replaces one part of the text, and writes ' as ". */
static void compose(const char *text, const char *from, const char *to, char ret_text[TEXT])
{
    const char *at = strstr(text, from);
    assert_non_null(at);
    assert_true(snprintf(ret_text, TEXT, "%.*s%s%s", (int)(at - text), text, to, at + strlen(from)) < (int)TEXT);
    for (char *quote; (quote = strchr(ret_text, '\''));)
        *quote = '"';
}

static void make_base(files *all)
{
    sluice_error err = {0};
    st_fragment_writer *writer = NULL;
    const st_column column = {.type = ST_INT64, .length = ROWS, .values = old_values}, both[] = {column, column};
    char digest[PF_SHA256_TEXT];

    *all = (files){.dir = table_dir_make()};
    ASSERT_OK(st_fragment_create(all->dir.volume, TABLE, "base.arrow", specs, 2, ST_COMPRESSION_UNSET, &writer, &err));
    ASSERT_OK(st_fragment_write(writer, both, ROWS, &err));
    ASSERT_OK(st_fragment_finish(writer, &all->base, &err));
    pf_sha256_text(&all->base.footer, digest);
    (void)snprintf(
        all->footer, TEXT,
        "{'borrows':{'lenders':[{'fragment':'base.arrow','bytes':'%u','footer':'%s','used':'160'}],'own':['2']},"
        "'columns':[{'property':'1','name':'a','type':'int64','nullable':false,'bytes':'160'}],'plain':'160'}\n",
        (unsigned)all->base.bytes, digest);
}

static st_fragment_info write_thin(files *all, const char *from, const char *to, unsigned batches)
{
    sluice_error err = {0};
    st_fragment_writer *writer = NULL;
    st_fragment_info info = {0};
    char text[TEXT], name[32];

    compose(all->footer, from, to, text);
    (void)snprintf(name, sizeof name, "thin-%u.arrow", all->names++);
    const st_thin_file file = {
        .name = name, .specs = &specs[1], .count = 1, .footer = {.data = (uint8_t *)text, .length = strlen(text)}};
    const st_column column = {.type = ST_INT64, .length = ROWS / batches, .values = new_values};
    ASSERT_OK(st_fragment_create_thin(all->dir.volume, TABLE, &file, &writer, &err));
    for (unsigned i = 0; i < batches; i++)
        ASSERT_OK(st_fragment_write(writer, &column, column.length, &err));
    ASSERT_OK(st_fragment_finish(writer, &info, &err));
    return info;
}

static sluice_status read_all(const files *all, const st_fragment_info *info, sluice_error *err)
{
    st_fragment *fragment = NULL;
    pf_error_clear(err);
    sluice_status status = st_fragment_open(all->dir.volume, TABLE, info, &fragment, err);
    for (uint32_t i = 0; i < 2 && status == SLUICE_OK; i++) {
        st_column column;
        status = st_fragment_column(fragment, 0, i, &column, err);
        if (status == SLUICE_OK)
            assert_memory_equal(column.values, i == 0 ? new_values : old_values, column.length * sizeof(int64_t));
    }
    st_fragment_close(fragment);
    return status;
}

static void a_lender_is_opened_only_for_its_columns(void **state)
{
    sluice_error err = {0};
    st_fragment *fragment = NULL;
    st_column column;
    files all;
    (void)state;

    make_base(&all);
    const st_fragment_info info = write_thin(&all, "", "", 1);
    ASSERT_OK(read_all(&all, &info, &err));
    ASSERT_OK(st_fragment_open(all.dir.volume, TABLE, &info, &fragment, &err));
    assert_int_equal(st_fragment_columns(fragment), 2);
    assert_int_equal(st_fragment_find_property(fragment, 1), 1);
    ASSERT_OK(st_fragment_column(fragment, 0, 0, &column, &err));
    ASSERT_OK(st_fragment_verify(fragment, &err));
    assert_int_equal(st_fragment_mapped_bytes(fragment), info.bytes);
    ASSERT_OK(st_fragment_check_lenders(fragment, &err));
    assert_int_equal(st_fragment_mapped_bytes(fragment), info.bytes + all.base.bytes);
    st_fragment_close(fragment);
    table_dir_remove(&all.dir);
}

static void damage_to_a_lender_is_named_or_harmless(void **state)
{
    sluice_error err = {0};
    size_t refused = 0;
    const size_t stride = 13;
    files all;
    (void)state;

    make_base(&all);
    const st_fragment_info info = write_thin(&all, "", "", 1);
    pf_buffer bytes = table_dir_read(&all.dir, "fragments/base.arrow");
    for (size_t at = 0; at < bytes.length; at += stride) {
        bytes.data[at] ^= 1;
        table_dir_write(&all.dir, "fragments/base.arrow", bytes.data, bytes.length);
        bytes.data[at] ^= 1;
        const sluice_status status = read_all(&all, &info, &err);
        assert_true(status == SLUICE_OK || (status == SLUICE_CORRUPT && strstr(err.message, "base.arrow")));
        refused += status != SLUICE_OK;
    }
    assert_true(refused > sizeof old_values / stride);
    pf_buffer_free(&bytes);
    table_dir_remove(&all.dir);
}

static void a_footer_that_contradicts_its_files_is_refused(void **state)
{
    static const char *const changes[][2] = {
        {"base.arrow", "gone.arrow"},
        {"int64", "float64"},
        {"int64", "struct"},
        {"false", "true"},
        {"'property':'1'", "'property':'2'"},
        {"'property':'1'", "'property':'3'"},
        {"['2']", "[]"},
        {"{", "["},
    };
    sluice_error err = {0};
    files all;
    (void)state;

    make_base(&all);
    st_fragment_info info = write_thin(&all, "", "", 2);
    ASSERT_FAILS(SLUICE_CORRUPT, read_all(&all, &info, &err));
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        info = write_thin(&all, changes[i][0], changes[i][1], 1);
        ASSERT_FAILS(SLUICE_CORRUPT, read_all(&all, &info, &err));
    }
    table_dir_remove(&all.dir);
}

static void assert_counted(uint64_t count, uint64_t bytes)
{
    pf_mappings_budget(count - 1, bytes);
    assert_true(pf_mappings_over_budget());
    pf_mappings_budget(count, bytes - 1);
    assert_true(pf_mappings_over_budget());
    pf_mappings_budget(count, bytes);
    assert_false(pf_mappings_over_budget());
}

static void a_lender_counts_as_one_mapping_whether_it_is_open_or_not(void **state)
{
    sluice_error err = {0};
    files all;
    (void)state;

    make_base(&all);
    const st_fragment_info info = write_thin(&all, "", "", 1);
    for (unsigned round = 0; round < 3; round++) {
        st_fragment *fragment = NULL;
        ASSERT_OK(st_fragment_open(all.dir.volume, TABLE, &info, &fragment, &err));
        if (round == 1)
            ASSERT_OK(st_fragment_check_lenders(fragment, &err));
        assert_counted(2, info.bytes + all.base.bytes);
        st_fragment_close(fragment);
    }
    pf_mappings_budget(PF_MAPPINGS_BUDGET, UINT64_MAX);
    table_dir_remove(&all.dir);
}

static sluice_status append_path(void *context, const char *path, sluice_error *err)
{
    return pf_buffer_append(context, path, strlen(path) + 1, err);
}

static void an_edit_names_its_lenders_and_checks_them(void **state)
{
    static const char valid[] =
        "{'format':'sluice-edit/1','table':'70','add':[{'fragment':'t','rows':'5','bytes':'9','footer':'" DIGEST
        "','ids':'column','borrows':{'lenders':[{'fragment':'a','bytes':'9','footer':'" DIGEST
        "','used':'8'},{'fragment':'b','bytes':'9','footer':'" DIGEST
        "','used':'7','properties':['2','3']}],'own':['4']},'runs':[],'dead':null}],'delete':null,"
        "'substitute':null,'replace':false,'carried':'5'}\n";
    static const char named[] = "tables/70/fragments/t\0tables/70/fragments/a\0tables/70/fragments/b";
    static const char *const changes[][2] = {
        {"'b'", "'a'"},
        {"'b'", "'t'"},
        {"'b'", "'../b'"},
        {"'8'", "'10'"},
        {"'8'", "'8','properties':['1']"},
        {"'2','3'", "'3','2'"},
        {"'2','3'", "'2','4'"},
        {"'2','3'", "'0'"},
        {",'properties':['2','3']", ""},
        {"'ids'", "'attached':true,'ids'"},
        {"'carried':'5'", "'carried':'6'"},
    };
    sluice_error err = {0};
    pf_buffer paths = {0};
    st_edit edit = {0};
    st_edit_add copy;
    char text[TEXT];
    (void)state;

    compose(valid, "", "", text);
    ASSERT_OK(st_edit_decode(text, strlen(text), &edit, &err));
    ASSERT_OK(st_edit_objects(&edit, append_path, &paths, &err));
    assert_int_equal(paths.length, sizeof named);
    assert_memory_equal(paths.data, named, sizeof named);
    ASSERT_OK(st_add_copy(edit.adds, &copy, &err));
    assert_true(st_borrows_equal(&copy.borrows, &edit.adds->borrows));
    copy.borrows.lenders[1].properties[0] = 1;
    assert_false(st_borrows_equal(&copy.borrows, &edit.adds->borrows));
    st_add_free(&copy);
    st_edit_free(&edit);
    pf_buffer_free(&paths);
    for (size_t i = 0; i < sizeof changes / sizeof *changes; i++) {
        compose(valid, changes[i][0], changes[i][1], text);
        ASSERT_FAILS(SLUICE_CORRUPT, st_edit_decode(text, strlen(text), &edit, &err));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lender_is_opened_only_for_its_columns),
        cmocka_unit_test(damage_to_a_lender_is_named_or_harmless),
        cmocka_unit_test(a_footer_that_contradicts_its_files_is_refused),
        cmocka_unit_test(a_lender_counts_as_one_mapping_whether_it_is_open_or_not),
        cmocka_unit_test(an_edit_names_its_lenders_and_checks_them),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
