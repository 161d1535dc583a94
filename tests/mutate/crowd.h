/*
 * Five busy writers of one commit queue, for tests of chores (coord/queue/combine.h).
 *
 * The clock is simulated. A member that has posted its offer starts the next writer's commit, and the last writer leads. So
 * each round is one group, and the first writer, which has the lowest slot, gets the chores. Each write inserts new keys into P,
 * and the crowd notes its outcome.
 */
#ifndef TESTS_MUTATE_CROWD_H
#define TESTS_MUTATE_CROWD_H

#include "mutate_fixture.h"

#define CROWD_WRITERS 5u
#define CROWD_FIRST   0u
#define CROWD_LEADER  (CROWD_WRITERS - 1)
#define CROWD_KEYS    4096u
#define CROWD_MS      INT64_C(1000000)

/* The schema, with further properties of P. */
#define CROWD_SCHEMA(more)                                                                                             \
    "{\"nodes\":{\"P\":{\"key\":\"id\",\"properties\":{\"id\":\"int64\"" more "}},"                                    \
    "\"Q\":{\"properties\":{\"n\":\"int64?\"}}}}"

#define CROWD_OTHER_WRITE "{\"op\":\"insert\",\"node\":\"Q\",\"set\":{\"n\":1}}\n"

typedef struct crowd {
    pf_sim_disk *disk; /* NULL: the graph is at `path` */
    const char *path;
    st_graph *graphs[CROWD_WRITERS];
    bool is_absent[CROWD_WRITERS];
    unsigned next_writer, next_key;
    sluice_truth committed[CROWD_KEYS];
    bool is_warming_up;   /* the writes go to Q */
    bool has_large_write; /* of the leader */
    pf_sha256 list;       /* P's first list page at the start */
    pf_sim_sleeper sleeper;
    /* Each may be NULL. */
    void (*before_leader)(void *context);                          /* once, when all offers are posted */
    sluice_truth (*commit_first)(void *context, const char *text); /* in place of the first writer's handle */
    void *context;
} crowd;

/* Makes a graph whose table P has one file, and so many edits that the next large write finds a fold due. Takes the volume. */
void crowd_fill(pf_volume *volume);
/* Opens the handles on such a graph, and commits until all members are busy. The simulated world must be installed. */
void crowd_gather(crowd *all);
void crowd_close(crowd *all);
st_graph *crowd_open(const crowd *all); /* another handle */

/* TRUE only if it is acknowledged. */
sluice_truth crowd_commit_text(st_graph *graph, const char *text);
void crowd_commit(crowd *all, unsigned writer);
/* On a real disk, the test calls this after each offer. False if the round has no more writers. */
bool crowd_start_next(crowd *all);
void crowd_run_round(crowd *all);
/* A round in which the leader's write is large, so that the bounds of a stream do not apply. */
void crowd_run_large_round(crowd *all);

bool crowd_is_folded(const crowd *all); /* P, since the start */
/* Requires that P has every acknowledged key and no refused one, and that the graph verifies after gc. Returns the number of
 * files that gc has removed. */
uint64_t crowd_check(const crowd *all);
void crowd_expect_no_failure(const crowd *all);

#endif
