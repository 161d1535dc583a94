/*
 * s3_follower SOURCE COPY TERM KEEP_SECONDS: a follower (coord/backup/follower.h) that runs one command for each line of
 * its input, and answers "STATUS NUMBER".
 *
 *   round      whether it changed the copy
 *   calls      that the last round made on the source's volume
 *   flushes    among those
 *   mark       whether tidying is still due; it tidies once, and keeps the garbage
 *   sweep      0; it deletes that garbage
 *   tidy       0; both, with all slices of a directory
 *   raise      the co_copy_state, with SOURCE as the local copy
 *   uncopied   the number of commits
 */
#include "coord/backup/follower.h"
#include "adapters/registry.h"
#include "platform/failpoint.h"
#include "platform/s3/s3.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

typedef struct driver {
    const char *source, *copy;
    uint64_t term, keep_seconds, calls, flushes;
    st_graph *graph;
    co_follower *follower;
    co_garbage garbage;
} driver;

static sluice_status count_commit(void *count, const co_uncopied *commit, sluice_error *err)
{
    (void)commit, (void)err;
    ++*(uint64_t *)count;
    return SLUICE_OK;
}

static sluice_status run(driver *own, const char *command, uint64_t *ret_number, sluice_error *err)
{
    co_backup_report report;
    co_copy_state state = CO_COPY_UNFINISHED;
    if (strcmp(command, "raise\n") == 0) {
        PF_TRY(co_copy_raise_term(own->copy, own->term, 0, own->source, &state, err));
        *ret_number = state;
        return SLUICE_OK;
    }
    if (!own->graph && (pf_is_s3_url(own->source) ||
                        co_graph_open(own->source, PF_WRITE, &ad_registry, &own->graph, NULL) != SLUICE_OK))
        PF_TRY(co_graph_open(own->source, PF_READ, &ad_registry, &own->graph, err));
    if (strcmp(command, "uncopied\n") == 0)
        return co_copy_list_uncopied(own->graph, own->copy, count_commit, ret_number, err);
    if (!own->follower)
        PF_TRY(co_follower_open(own->graph, own->source, own->copy,
                                (co_backup_hooks){.term = own->term, .keep_seconds = own->keep_seconds}, &own->follower,
                                err));
    const bool marks = strcmp(command, "mark\n") == 0, tidies = strcmp(command, "tidy\n") == 0;
    for (bool due = marks || tidies; due; due = tidies && *ret_number && own->garbage.marking.sequence == 0) {
        co_garbage_free(&own->garbage);
        PF_TRY(co_follower_tidy(own->follower, &own->garbage, err));
        *ret_number = pf_deadline_passed(co_follower_tidy_due(own->follower));
    }
    if (marks)
        return SLUICE_OK;
    if (tidies || strcmp(command, "sweep\n") == 0)
        return co_garbage_delete(&own->garbage, own->copy, err);
    const pf_counters *counters = pf_volume_counters(st_graph_volume(own->graph));
    const uint64_t calls = counters->calls, flushes = counters->file_syncs + counters->directory_syncs;
    if (strcmp(command, "flushes\n") == 0) {
        *ret_number = flushes - own->flushes;
        return SLUICE_OK;
    }
    if (strcmp(command, "calls\n") == 0) {
        *ret_number = calls - own->calls;
        return SLUICE_OK;
    }
    own->calls = calls;
    own->flushes = flushes;
    PF_TRY(co_follower_round(own->follower, &report, err));
    *ret_number = report.changed;
    return SLUICE_OK;
}

int main(int argc, char **argv)
{
    char line[32];
    if (argc != 5 || pf_failpoints_init(NULL) != SLUICE_OK)
        return 2;
    driver own = {.source = argv[1],
                  .copy = argv[2],
                  .term = strtoull(argv[3], NULL, 10),
                  .keep_seconds = strtoull(argv[4], NULL, 10)};
    while (fgets(line, sizeof line, stdin)) {
        sluice_error err = {0};
        uint64_t number = 0;
        const sluice_status status = run(&own, line, &number, &err);
        printf("%s %llu %s\n", sluice_status_name(status), (unsigned long long)number, err.message);
        (void)fflush(stdout);
    }
    co_garbage_free(&own.garbage);
    co_follower_close(own.follower);
    st_graph_close(own.graph);
    return 0;
}
