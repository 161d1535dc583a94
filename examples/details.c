/*
 * The examples under "Details" in docs/clients/c.md: a load, a lookup, an operation by its name, a fork and a log event.
 * The program changes the graph that people.c has created, from a CSV file with the columns id, name and age.
 *
 *   cc details.c $(pkg-config --cflags --libs sluice) -o details && ./details GRAPH FILE
 */
#include <inttypes.h>
#include <sluice/sluice.h>
#include <stdio.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static sluice_status upsert_people(sluice_graph *graph, const char *path, sluice_error *err)
{
    const sluice_input input = {.type = "Person", .path = path};
    sluice_receipt receipt;
    sluice_status status = sluice_load(graph, &input, 1, SLUICE_LOAD_UPSERT, NULL, &receipt, err);
    if (status == SLUICE_OK)
        printf("inserted %" PRIu64 ", updated %" PRIu64 "\n", receipt.inserted, receipt.updated);
    return status;
}

static sluice_status print_name(sluice_snapshot *snapshot, sluice_error *err)
{
    const char *const columns[] = {"name"};
    sluice_rows *people = NULL;
    sluice_value key = {.kind = SLUICE_INT64, .int64 = 2}, name;
    bool found = false;

    sluice_status status = sluice_rows_open(snapshot, "Person", columns, 1, &people, err);
    if (status == SLUICE_OK)
        status = sluice_rows_get(people, &key, 1, &name, &found, err);
    if (status == SLUICE_OK && found)
        printf("%.*s\n", (int)name.length, name.text); /* the text does not end with a zero byte */
    sluice_rows_close(people);
    return status;
}

static sluice_status look_up(sluice_graph *graph, sluice_error *err)
{
    sluice_snapshot *snapshot;
    sluice_status status = sluice_snapshot_open(graph, NULL, NULL, &snapshot, err);
    if (status != SLUICE_OK)
        return status;
    status = print_name(snapshot, err);
    sluice_snapshot_close(snapshot);
    return status;
}

static sluice_status count_people(sluice_graph *graph, sluice_error *err)
{
    char *result = NULL;
    sluice_status status = sluice_call(graph, "count", "{\"type\": \"Person\"}", NULL, &result, NULL, err);
    if (status == SLUICE_OK)
        printf("%s", result); /* {"Person":4} */
    sluice_free(result);
    return status;
}

/* Returns whether a child was refused the use of its parent's handle. */
static bool is_refused_in_child(sluice_graph *graph, sluice_error *err)
{
    int exit_status;

    pid_t child = fork();
    if (child == 0) {
        sluice_status status = sluice_call(graph, "count", NULL, NULL, NULL, NULL, err);
        _exit(status == SLUICE_USAGE ? 0 : 1); /* the handle belongs to the parent */
    }
    return child > 0 && waitpid(child, &exit_status, 0) == child && exit_status == 0;
}

static void print_commit(void *context, const sluice_event *event)
{
    if (strcmp(event->name, "commit") != 0)
        return;
    for (size_t i = 0; i < event->field_count; i++)
        if (strcmp(event->fields[i].name, "generation") == 0)
            (void)fprintf(context, "committed generation %" PRIu64 "\n", event->fields[i].number);
}

int main(int argc, char **argv)
{
    sluice_error err = {0};
    sluice_graph *graph = NULL;

    if (argc != 3) {
        (void)fprintf(stderr, "usage: details GRAPH FILE\n");
        return 2;
    }
    sluice_set_log(print_commit, stdout, SLUICE_LEVEL_DEBUG);
    sluice_status status = sluice_open(argv[1], SLUICE_WRITE, &graph, &err);
    if (status == SLUICE_OK)
        status = upsert_people(graph, argv[2], &err);
    if (status == SLUICE_OK)
        status = look_up(graph, &err);
    if (status == SLUICE_OK)
        status = count_people(graph, &err);
    if (status == SLUICE_OK)
        puts(is_refused_in_child(graph, &err) ? "a child cannot use the handle" : "the child was not refused");
    else
        (void)fprintf(stderr, "%s: %s\n", sluice_status_name(err.code), err.text);
    sluice_close(graph);
    return status != SLUICE_OK;
}
