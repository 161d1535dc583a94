/*
 * sluice_call: requests, options, results after failures, cancellation, and the spelling of fields in errors.
 */
#include "lib_fixture.h"
#include "tests/support/folder.h"
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define OPTIONS(...) (&(sluice_call_options){.size = sizeof(sluice_call_options), __VA_ARGS__})
#define PERSON(id)   "{\"op\":\"insert\",\"node\":\"Person\",\"set\":{\"id\":" #id "}}\n"

static sluice_error err;
static char result[32768];

static sluice_status call(sluice_graph *graph, const char *operation, const char *request,
                          const sluice_call_options *options)
{
    char *text;
    size_t length;
    sluice_status status = sluice_call(graph, operation, request, options, &text, &length, &err);
    assert_int_equal(snprintf(result, sizeof result, "%s", text ? text : ""), length);
    sluice_free(text);
    return status;
}

/* Two commits, and the fixture's directory as the working directory. */
static sluice_graph *filled(void **state)
{
    lib_fixture *fixture = *state;
    assert_int_equal(chdir(fixture->folder), 0);
    (void)lib_commit(fixture->graph, PERSON(1));
    (void)lib_commit(fixture->graph, PERSON(2) "{\"op\":\"insert\",\"edge\":\"KNOWS\",\"from\":1,\"to\":2}\n");
    return fixture->graph;
}

static int leave(void **state)
{
    return chdir("..") | lib_fixture_free(state);
}

static void a_bad_request_names_its_fault(void **state)
{
    static const char *const cases[][3] = {
        {"optimise", NULL, "optimise"},
        {"count", "{", "JSON"},
        {"count", "[]", "object"},
        {"count", "{\"typ\":\"Person\"}", "typ"},
        {"count", "{\"type\":\"Person\\u0000x\"}", "U+0000"},
        {"scan", "{\"type\":null}", "--type"},
        {"gc", "{\"dry_run\":\"true\"}", "dry_run"},
        {"gc", "{\"keep\":0}", "--keep"},
        {"gc", "{\"keep\":-1}", "--keep"},
        {"gc", "{\"keep\":1.5}", "--keep"},
        {"index", "{\"types\":\"KNOWS\"}", "array"},
        {"index", "{\"types\":[\"KNOWS\",{}]}", "array"},
        {"index", "{\"op_id\":\"\"}", "UUID"},
        {"mutate", "{}", "text"},
        {"mutate", "{\"text\":7}", "string"},
        {"changes", "{\"follow\":true}", "--follow"},
    };
    sluice_graph *graph = filled(state);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ASSERT_FAILS(SLUICE_USAGE, call(graph, cases[i][0], cases[i][1], NULL));
        if (!strstr(err.text, cases[i][2]))
            fail_msg("%s: %s", cases[i][1], err.text);
    }
    ASSERT_FAILS(SLUICE_USAGE, call(NULL, "count", NULL, NULL));
    ASSERT_FAILS(SLUICE_USAGE, call(graph, "count", NULL, &(sluice_call_options){0}));
}

static void no_operation_writes_through_a_read_handle(void **state)
{
    sluice_graph *reader;
    char *list, name[40], before[sizeof result];
    unsigned count = 0;
    ASSERT_OK(call(filled(state), "log", NULL, NULL));
    memcpy(before, result, sizeof before);
    ASSERT_OK(sluice_open(((lib_fixture *)*state)->path, SLUICE_READ, &reader, &err));
    ASSERT_OK(sluice_call(NULL, "operations", NULL, NULL, &list, NULL, &err));
    for (char *rest = list, *line; *(line = strsep(&rest, "\n")); count++) {
        assert_int_equal(sscanf(line, "{\"operation\":\"%39[a-z_]", name), 1);
        sluice_status status = call(reader, name, NULL, NULL);
        if (status != SLUICE_USAGE && status != (strstr(line, "\"writes\":true") ? SLUICE_PERMISSION : SLUICE_OK))
            fail_msg("%s: %s", name, sluice_status_name(status));
    }
    assert_true(count > 30);
    ASSERT_OK(call(reader, "log", NULL, NULL));
    assert_string_equal(result, before);
    sluice_free(list);
    sluice_close(reader);
}

static void a_snapshot_is_exported_inferred_and_loaded(void **state)
{
    sluice_graph *graph = filled(state);
    sluice_snapshot *snapshot;
    struct ArrowArrayStream stream;
    ASSERT_OK(sluice_snapshot_open(graph, NULL, NULL, &snapshot, &err));
    (void)lib_commit(graph, PERSON(3));
    ASSERT_FAILS(SLUICE_USAGE, call(graph, "count", "{\"at\":1}", OPTIONS(.snapshot = snapshot)));
    ASSERT_OK(call(graph, "export", "{\"directory\":\"out\"}", OPTIONS(.snapshot = snapshot)));
    ASSERT_OK(sluice_scan(snapshot, "Person", NULL, &stream, &err));
    sluice_snapshot_close(snapshot);
    const sluice_input input = {.type = "P", .stream = &stream};
    ASSERT_OK(call(NULL, "infer", NULL, OPTIONS(.inputs = &input, .input_count = 1)));
    assert_non_null(strstr(result, "\"age\""));
    assert_null(stream.release);
    ASSERT_OK(call(NULL, "init", "{\"infer\":true,\"inputs\":[\"P=out/Person.csv\"]}", OPTIONS(.path = "copy")));
    ASSERT_OK(call(NULL, "load", "{\"inputs\":[\"P=out/Person.csv\"]}", OPTIONS(.path = "copy")));
    ASSERT_OK(call(NULL, "scan", "{\"type\":\"P\",\"columns\":\"id\",\"format\":\"csv\"}", OPTIONS(.path = "copy")));
    assert_string_equal(result, "id\n1\n2\n");
}

static void verify_reports_damage_that_the_handle_has_cached_over(void **state)
{
    sluice_graph *graph = filled(state);
    glob_t files;
    ASSERT_OK(call(graph, "optimize", NULL, NULL));
    ASSERT_OK(call(graph, "verify", NULL, NULL));
    sluice_free(lib_get(graph, "Person", "1"));
    assert_int_equal(glob("*/tables/*/*/*.arrow", 0, NULL, &files), 0);
    assert_int_equal(unlink(files.gl_pathv[0]), 0);
    ASSERT_FAILS(SLUICE_CORRUPT, call(graph, "verify", NULL, NULL));
    assert_non_null(strstr(result, strrchr(files.gl_pathv[0], '/')));
    globfree(&files);
}

typedef struct deleter {
    sluice_graph *graph;
    unsigned polls_left;
} deleter;

static bool delete_branches_once(void *context)
{
    deleter *other = context;
    if (other->polls_left > 0 && --other->polls_left == 0) {
        ASSERT_OK(call(other->graph, "branch_delete", "{\"name\":\"child\"}", NULL));
        ASSERT_OK(call(other->graph, "gc", "{\"keep\":1}", NULL));
    }
    return false;
}

static void add_file(sluice_graph *graph, const char *branch)
{
    char request[160];
    FILE *file = fopen("note.csv", "w");
    assert_non_null(file);
    assert_true(fputs("text\nx\n", file) >= 0 && fclose(file) == 0);
    (void)snprintf(request, sizeof request, "{\"inputs\":[\"Note=note.csv\"],\"branch\":\"%s\"}", branch);
    ASSERT_OK(call(graph, "load", request, NULL));
}

/* At each file that verify reaches in turn, the last branch that needs a deleted parent is deleted and collected. */
static void a_branch_deleted_during_verify_is_not_damage(void **state)
{
    sluice_graph *graph = filled(state);
    deleter other = {0};
    unsigned poll = 0;
    ASSERT_OK(sluice_open(((lib_fixture *)*state)->path, SLUICE_WRITE, &other.graph, &err));
    while (other.polls_left == 0) {
        ASSERT_OK(call(graph, "branch_create", "{\"name\":\"parent\"}", NULL));
        add_file(graph, "parent");
        ASSERT_OK(call(graph, "branch_create", "{\"name\":\"child\",\"from\":\"parent\"}", NULL));
        add_file(graph, "child");
        ASSERT_OK(call(graph, "branch_delete", "{\"name\":\"parent\"}", NULL));
        other.polls_left = ++poll;
        if (call(graph, "verify", NULL, OPTIONS(.cancelled = delete_branches_once, .context = &other)) != SLUICE_OK)
            fail_msg("poll %u: %s", poll, result);
    }
    assert_true(poll > 3);
    sluice_close(other.graph);
}

static bool count_polls(void *context)
{
    ++*(unsigned *)context;
    return false;
}

static bool is_last_poll(void *context)
{
    return --*(unsigned *)context == 0;
}

/* Commits `rows` new people to a new branch, and one to main. */
static void diverge(sluice_graph *graph, const char *branch, unsigned first, unsigned rows)
{
    char request[160];
    FILE *file = fopen("people.csv", "w");
    assert_non_null(file);
    assert_true(fputs("id\n", file) >= 0);
    for (unsigned i = 0; i < rows; i++)
        assert_true(fprintf(file, "%u\n", first + i) > 0);
    assert_int_equal(fclose(file), 0);
    (void)snprintf(request, sizeof request,
                   "{\"inputs\":[\"Person=people.csv\"],\"branch\":\"%s\",\"create_branch\":true}", branch);
    ASSERT_OK(call(graph, "load", request, NULL));
    add_file(graph, "main");
}

static void a_merge_can_be_cancelled_while_it_compares_rows(void **state)
{
    sluice_graph *graph = filled(state);
    unsigned few = 0, many = 0;
    diverge(graph, "few", 10, 1);
    diverge(graph, "many", 100, 4000);
    ASSERT_OK(call(graph, "merge", "{\"source\":\"few\",\"dry_run\":true}",
                   OPTIONS(.cancelled = count_polls, .context = &few)));
    ASSERT_OK(call(graph, "merge", "{\"source\":\"many\",\"dry_run\":true}",
                   OPTIONS(.cancelled = count_polls, .context = &many)));
    assert_true(many >= few + 3);
    unsigned middle = many / 2 + 1;
    ASSERT_FAILS(SLUICE_CANCELLED,
                 call(graph, "merge", "{\"source\":\"many\"}", OPTIONS(.cancelled = is_last_poll, .context = &middle)));
    assert_int_equal(err.committed, SLUICE_FALSE);
    assert_int_equal(lib_count(graph, "Person"), 2);
}

static void long_calls_can_be_cancelled_until_their_last_pass(void **state)
{
    static const char *const cases[][2] = {
        {"diff", "{\"from\":\"main\",\"to\":\"many\"}"},
        {"verify", NULL},
        {"scan", "{\"type\":\"Person\",\"branch\":\"many\",\"order_by\":\"key\",\"limit\":1}"},
        {"export", "{\"directory\":\"out\",\"force\":true,\"branch\":\"many\"}"},
        {"mutate", "{\"file\":\"many.jsonl\",\"dry_run\":true}"},
    };
    sluice_graph *graph = filled(state);
    unsigned polls = 0;
    FILE *file = fopen("many.jsonl", "w");
    assert_non_null(file);
    for (unsigned i = 0; i < 4000; i++)
        assert_true(fprintf(file, "{\"op\":\"insert\",\"node\":\"Person\",\"set\":{\"id\":%u}}\n", 100 + i) > 0);
    assert_int_equal(fclose(file), 0);
    diverge(graph, "many", 100, 4000);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ASSERT_OK(call(graph, cases[i][0], cases[i][1], OPTIONS(.cancelled = count_polls, .context = &polls)));
        assert_true(polls-- >= 2); /* delivering the result may poll once more */
        ASSERT_FAILS(SLUICE_CANCELLED,
                     call(graph, cases[i][0], cases[i][1], OPTIONS(.cancelled = is_last_poll, .context = &polls)));
    }
    /* A backup polls for each file that it copies, and again while it verifies them. */
    ASSERT_OK(call(graph, "backup", "{\"destination\":\"one\"}", OPTIONS(.cancelled = count_polls, .context = &polls)));
    assert_true(--polls > strtoul(strstr(result, "\"files\":") + strlen("\"files\":"), NULL, 10));
    ASSERT_FAILS(SLUICE_CANCELLED, call(graph, "backup", "{\"destination\":\"two\"}",
                                        OPTIONS(.cancelled = is_last_poll, .context = &polls)));
    assert_int_equal(access("two/FORMAT", F_OK), -1);
}

static bool always(void *context)
{
    (void)context;
    return true;
}

static bool refuse_output(void *context, const void *bytes, size_t length)
{
    (void)context, (void)bytes, (void)length;
    return false;
}

static void a_cancelled_call_says_whether_it_committed(void **state)
{
    static const char *const cases[][2] = {
        {"optimize", NULL},
        {"index", NULL},
        {"verify", NULL},
        {"describe", NULL},
        {"changes", NULL},
        {"gc", "{\"keep\":1}"},
        {"revert", "{\"to\":1}"},
        {"scan", "{\"type\":\"Person\"}"},
        {"export", "{\"directory\":\"out\",\"force\":true}"},
        {"infer", "{\"inputs\":[\"P=out/Person.csv\"]}"},
        {"schema_apply", "{\"allow_data_loss\":true,\"text\":\"{\\\"nodes\\\":{\\\"N\\\":{\\\"properties\\\":{}}}}\"}"},
    };
    sluice_graph *graph = filled(state);
    ASSERT_OK(call(graph, "export", "{\"directory\":\"out\"}", NULL));
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (call(graph, cases[i][0], cases[i][1], OPTIONS(.cancelled = always)) != SLUICE_CANCELLED ||
            err.committed != SLUICE_FALSE)
            fail_msg("%s: %s", cases[i][0], err.text);
    ASSERT_OK(call(graph, "log", "{\"limit\":1}", NULL));
    assert_non_null(strstr(result, "\"generation\":3,"));
    ASSERT_FAILS(SLUICE_CANCELLED, call(graph, "revert", "{\"to\":1}", OPTIONS(.output = refuse_output)));
    assert_int_equal(err.committed, SLUICE_TRUE);
    /* The cancelled export has left the earlier file intact. */
    ASSERT_OK(call(graph, "load", "{\"inputs\":[\"Person=out/Person.csv\"]}", NULL));
    assert_int_equal(lib_count(graph, "Person"), 2);
}

static void fields_are_spelled_for_each_front_end(void **state)
{
    static const char *const cases[][3] = {
        {"add: --on-error skip", "add: \"on_error\": \"skip\"", "add: on_error='skip'"},
        {"--columns needs --no-header.", "\"columns\" needs \"no_header\": true.", "columns needs no_header=True."},
        {"(--delimiter tab)", "(\"delimiter\": \"\\t\")", "(delimiter='\\t')"},
        {"--quote '\"', --keep 3", "\"quote\": \"\\\"\", \"keep\": 3", "quote='\"', keep=3"},
        {"--op-id or --unheard-of", "\"op_id\" or --unheard-of", "operation or --unheard-of"},
        {"`x --keep 1` \"a --keep\"", "`x --keep 1` \"a --keep\"", "`x --keep 1` \"a --keep\""},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        for (sluice_spelling spelling = SLUICE_SPELL_JSON; spelling <= SLUICE_SPELL_PYTHON; spelling++) {
            (void)snprintf(err.hint, sizeof err.hint, "%s", cases[i][0]);
            sluice_error_spell(&err, spelling);
            assert_string_equal(err.hint, cases[i][1 + spelling]);
        }
    }
}

#define IN_GRAPH(name) cmocka_unit_test_setup_teardown(name, lib_fixture_make, leave)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_GRAPH(a_bad_request_names_its_fault),
        IN_GRAPH(no_operation_writes_through_a_read_handle),
        IN_GRAPH(a_snapshot_is_exported_inferred_and_loaded),
        IN_GRAPH(verify_reports_damage_that_the_handle_has_cached_over),
        IN_GRAPH(a_branch_deleted_during_verify_is_not_damage),
        IN_GRAPH(a_merge_can_be_cancelled_while_it_compares_rows),
        IN_GRAPH(long_calls_can_be_cancelled_until_their_last_pass),
        IN_GRAPH(a_cancelled_call_says_whether_it_committed),
        cmocka_unit_test(fields_are_spelled_for_each_front_end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
