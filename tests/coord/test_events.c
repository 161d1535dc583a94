/*
 * Each kind of event of a write and its surroundings, made to happen, with its level and its fields as
 * docs/clients/c.md lists them; none names anything of the user's (D-14). What the library adds (backup, left-handle)
 * has its tests in tests/lib/test_lib_hooks.c.
 */
#include "coord/gc/gc.h"
#include "coord/recovery/recover.h"
#include "die.h"
#include "platform/event.h"
#include "tests/support/test.h"
#include <errno.h>
#include <stdio.h>
#include <string.h>

typedef struct heard {
    char text[16384];
} heard;

static void hear(void *context, const sluice_event *event)
{
    static const char *const levels[] = {"error", "warn", "info", "debug"};
    heard *all = context;
    size_t at = strlen(all->text);
    assert_true(strlen(event->message) > 0);
    at += (size_t)snprintf(all->text + at, sizeof all->text - at, "%s %s:", levels[event->level], event->name);
    for (size_t i = 0; i < event->field_count; i++) {
        const sluice_field *field = &event->fields[i];
        bool is_id = field->text && strlen(field->text) == 36;
        assert_true(at + 128 < sizeof all->text);
        at += field->text ? (size_t)snprintf(all->text + at, sizeof all->text - at, " %s=%s", field->name,
                                             is_id ? "id" : field->text)
              : strcmp(field->name, "microseconds") == 0 || strcmp(field->name, "bytes") == 0
                  ? (size_t)snprintf(all->text + at, sizeof all->text - at, " %s", field->name)
                  : (size_t)snprintf(all->text + at, sizeof all->text - at, " %s=%llu", field->name,
                                     (unsigned long long)field->number);
    }
    assert_true(at + 2 < sizeof all->text);
    all->text[at] = '\n';
    all->text[at + 1] = '\0';
}

typedef struct scene {
    heard all;
    pf_sim_disk *disk;
    st_graph *graph;
    bool once;
} scene;

static int setup(void **state)
{
    static scene s;
    memset(&s, 0, sizeof s);
    s.disk = toy_disk(5);
    s.graph = toy_open(s.disk);
    pf_note_listen(hear, &s.all, SLUICE_LEVEL_DEBUG);
    *state = &s;
    return 0;
}

static int teardown(void **state)
{
    scene *s = *state;
    pf_note_listen(NULL, NULL, SLUICE_LEVEL_DEBUG);
    st_graph_close(s->graph);
    pf_sim_disk_free(s->disk);
    return 0;
}

static unsigned count_lines(const heard *all, const char *line)
{
    unsigned count = 0;
    for (const char *at = all->text; (at = strstr(at, line)) != NULL; at += strlen(line))
        count++;
    return count;
}

static void expect_heard(const heard *all, const char *line)
{
    if (count_lines(all, line) != 1)
        fail_msg("\"%s\" is not said once in\n%s", line, all->text);
}

static void a_commit_and_its_exact_retry_are_heard(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    toy_writer toy = toy_of("A", 1, 3), again = toy_of("A", 1, 3);
    const toy_options options = {.operation = pf_id_new(), .given = true};
    ASSERT_OK(toy_write(s->graph, &toy, &options, NULL, &err));
    ASSERT_OK(toy_write(s->graph, &again, &options, NULL, &err));
    expect_heard(&s->all, "debug commit: graph=id kind=load commit=id operation=id generation=2 inserted=3 updated=0 "
                          "deleted=0 restarts=0 repeated=0 microseconds\n");
    expect_heard(&s->all, "repeated=1 microseconds\n");
}

static void write_between(void *context)
{
    scene *s = context;
    sluice_error err = {0};
    toy_writer rival = toy_of("A", 10, 1);
    if (s->once)
        return;
    s->once = true;
    st_graph *graph = toy_open(s->disk);
    ASSERT_OK(toy_write(graph, &rival, NULL, NULL, &err));
    st_graph_close(graph);
}

static void a_restart_is_heard_once_for_each(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    co_receipt receipt;
    toy_writer toy = toy_of("A", 1, 1);
    toy.reads_table = true;
    toy.after_plan = write_between;
    toy.context = s;
    ASSERT_OK(toy_write(s->graph, &toy, NULL, &receipt, &err));
    assert_int_equal(receipt.restarts, 1);
    expect_heard(&s->all, "info conflict: graph=id operation=id read=whole-table\n");
    expect_heard(&s->all, "info restart: graph=id operation=id restarts=1\n");
}

static void a_failed_write_is_heard_with_its_code_and_phase(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    toy_writer toy = toy_of("A", 1, 1), again = toy_of("A", 1, 1);
    ASSERT_OK(toy_write(s->graph, &toy, NULL, NULL, &err));
    ASSERT_FAILS(SLUICE_KEY_CONFLICT, toy_write(s->graph, &again, NULL, NULL, &err));
    expect_heard(&s->all, "info write-failed: graph=id kind=load code=KEY_CONFLICT phase=prepare committed=false "
                          "operation=id\n");
}

/* The owner dies at each call in turn: whoever settles what it left tells so, once, with what it was and what became of
 * it; where nothing was left, nothing is told. */
static void what_a_dead_writer_left_is_heard_of_once(void **state)
{
    scene *s = *state;
    unsigned published = 0, other = 0;
    for (uint64_t k = 1;; k++) {
        sluice_error err = {0};
        pf_sim_disk *disk = toy_disk(7);
        toy_writer toy = toy_of("A", 1, 2);
        st_graph *graph = toy_open(disk);
        pf_sim_crash_at(st_graph_volume(graph), k, false, PF_SIM_DIE, PF_SIM_KEEP_ALL);
        (void)toy_write(graph, &toy, NULL, NULL, NULL);
        bool died = pf_sim_is_dead(st_graph_volume(graph));
        st_graph_close(graph);
        s->all.text[0] = '\0';
        st_graph *next = toy_open(disk);
        ASSERT_OK(co_recover(next, CO_RECOVER_FULL, 0, NULL, 0, NULL, NULL, &err));
        unsigned told = count_lines(&s->all, "warn recovered: graph=id ");
        assert_true(told <= 1);
        published += count_lines(&s->all, "action=publish outcome=");
        other += told;
        ASSERT_OK(co_recover(next, CO_RECOVER_FULL, 0, NULL, 0, NULL, NULL, &err));
        assert_int_equal(count_lines(&s->all, "warn recovered: graph=id "), told);
        st_graph_close(next);
        pf_sim_disk_free(disk);
        if (!died)
            break;
    }
    assert_true(published > 0);
    assert_true(other > published);
}

static void a_log_that_cannot_be_synced_is_heard_of_once(void **state)
{
    scene *s = *state;
    unsigned acknowledged = 0, visible = 0;
    for (uint64_t k = 1;; k++) {
        sluice_error err = {0};
        pf_sim_disk *disk = toy_disk(7);
        toy_writer toy = toy_of("A", 1, 2), next = toy_of("A", 8, 1);
        toy.blind = toy.attached = true;
        s->all.text[0] = '\0';
        st_graph *graph = toy_open(disk);
        pf_sim_fail_at(st_graph_volume(graph), k, EIO, 1);
        sluice_status status = toy_write(graph, &toy, NULL, NULL, &err);
        pf_sim_fail_at(st_graph_volume(graph), 0, 0, 0);
        unsigned suspects = count_lines(&s->all, "error suspect:\n");
        assert_true(suspects <= 1);
        if (status == SLUICE_SUSPECT)
            assert_int_equal(suspects, 1);
        if (suspects) { /* the next one heals it, and that is not told again */
            ASSERT_OK(toy_write(graph, &next, NULL, NULL, &err));
            assert_int_equal(count_lines(&s->all, "error suspect:\n"), 1);
        }
        visible += suspects && status == SLUICE_SUSPECT;
        acknowledged += suspects == 0 && status == SLUICE_OK;
        st_graph_close(graph);
        pf_sim_disk_free(disk);
        if (acknowledged == 2) /* the mark's write may fail, and nothing can beyond the last call */
            break;
    }
    assert_true(visible > 0);
}

static void collection_is_heard(void **state)
{
    scene *s = *state;
    sluice_error err = {0};
    co_gc_report report;
    ASSERT_OK(co_gc(s->graph, false, &report, &err));
    expect_heard(&s->all, "info collected: graph=id files=0 bytes generations=0\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_commit_and_its_exact_retry_are_heard),          TEST(a_restart_is_heard_once_for_each),
        TEST(a_failed_write_is_heard_with_its_code_and_phase), TEST(what_a_dead_writer_left_is_heard_of_once),
        TEST(a_log_that_cannot_be_synced_is_heard_of_once),    TEST(collection_is_heard),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
