/*
 * The layout of the shared region: every structure that more than one process sees.
 *
 * Rules for all of them:
 *   1. They hold offsets and indices, never pointers. Sizes depend on the configuration, and are in the header's
 *      section table.
 *   2. A shared word is an atomic of fixed size. So a store is one instruction, stores keep their program order, and a
 *      killed process has executed a prefix of them.
 *   3. Each 64-byte cache line has one writer or one latch. The exceptions are words that any process changes with one
 *      instruction, and in one direction only: futex sequences, failpoint counters and the region's state.
 *   4. Latched data changes only through the undo log (shm/edit.h). Other words are stored one at a time by their one
 *      writer.
 *
 * | section      | content                                   | writer                                                |
 * | header       | identity, state, section table            | the supervisor, before READY; state: see shm_state    |
 * | failpoints   | hit counts over the whole pool            | any process, by one atomic addition                   |
 * | slots        | per worker: its token; its activity       | first line: the supervisor; second: the worker        |
 * | progress     | per worker: rows, bytes                   | that worker                                           |
 * | errors       | one per worker, one for the supervisor    | its owner; the supervisor once it has reaped that one |
 * | result       | the job's result                          | the job leader                                        |
 * | exit records | a ring of the latest worker exits         | the supervisor                                        |
 * | tasks        | the job, its current run, and its tasks   | the holder of the tasks latch                         |
 * | gates        | gate entries                              | the holder of the gates latch                         |
 * | holders      | per worker: gates held and awaited        | the holder of the gates latch                         |
 */
#ifndef SHM_LAYOUT_H
#define SHM_LAYOUT_H

#include "locks/latch.h"
#include "platform/failpoint.h"
#include "platform/ids.h"
#include <stddef.h>

#define SHM_LINE       64u
#define SHM_ABI        1u
#define SHM_MAGIC      "SLUICERG"
#define SHM_PHASES_MAX 256u  /* finished phases that a job remembers */
#define SHM_RESULT_MAX 4096u /* bytes of a job's result */
#define SHM_EDIT_WORDS 24u   /* words that one edit may change */
#define SHM_OBITUARIES 64u   /* exit records in the ring */

typedef _Atomic uint64_t shm_word;

/* READY is the last store of shm_region_make. From READY, the supervisor sets ENDING. From either, any process that
 * finds damage sets POISONED, which is final. */
typedef enum shm_state { SHM_BUILDING, SHM_READY, SHM_POISONED, SHM_ENDING } shm_state;

typedef enum shm_section {
    SHM_FAILPOINTS,
    SHM_SLOTS,
    SHM_PROGRESS,
    SHM_ERRORS,
    SHM_RESULT,
    SHM_EXIT_RECORDS,
    SHM_TASKS,
    SHM_GATES,
    SHM_HOLDERS,
    SHM_SECTION_COUNT
} shm_section;

typedef struct shm_section_entry {
    uint64_t offset; /* from the start of the region */
    uint64_t count;
    uint64_t stride;
    uint64_t reserved;
} shm_section_entry;

typedef struct shm_header {
    alignas(SHM_LINE) char magic[8];
    uint32_t abi;
    uint32_t section_count;
    uint64_t layout; /* shm_layout_hash of the process that made the region */
    uint64_t length;
    pf_id epoch;         /* random; never repeated */
    uint64_t supervisor; /* its process id, for diagnostics and killpool; never proof of life */
    uint64_t reserved;
    alignas(SHM_LINE) _Atomic uint32_t state;     /* shm_state */
    alignas(SHM_LINE) _Atomic uint32_t cancelled; /* set by the supervisor when the user cancels the job */
    alignas(SHM_LINE) shm_section_entry sections[SHM_SECTION_COUNT];
} shm_header;

typedef struct shm_failpoints {
    alignas(SHM_LINE) uint32_t passages[PF_FAILPOINT_COUNT];
} shm_failpoints;

/* A worker's current activity, written by that worker. SHM_CONDUCTING: it is the job leader. */
typedef enum shm_stage { SHM_STARTING, SHM_IDLE, SHM_TASK, SHM_CONDUCTING, SHM_LEAVING } shm_stage;

typedef struct shm_slot {
    /* the supervisor's line */
    alignas(SHM_LINE) shm_word generation; /* of the valid token, 0 if none; never repeats within a region */
    shm_word random;
    shm_word pid;
    shm_word deaths;
    /* the worker's line */
    alignas(SHM_LINE) shm_word stage; /* shm_stage */
    shm_word phase, index;            /* of its task */
    shm_word heartbeat;               /* loop iterations, for diagnostics; never proof of life or death */
    shm_word refusals;                /* durable calls that its fence check refused */
} shm_slot;

typedef struct shm_progress {
    alignas(SHM_LINE) shm_word rows; /* of finished tasks, and of the leader's own work */
    shm_word bytes;
    shm_word task_rows; /* of the running task; dropped if the worker dies, and then counted again */
    shm_word task_bytes;
} shm_progress;

typedef struct shm_error_cell {
    alignas(SHM_LINE) sluice_error error;
} shm_error_cell;

typedef struct shm_result {
    alignas(SHM_LINE) uint8_t bytes[SHM_RESULT_MAX];
} shm_result;

typedef struct shm_exit_record {
    alignas(SHM_LINE) shm_word number; /* 1, 2, 3, ...; written last; 0: empty or being written */
    shm_word slot, generation, pid;
    shm_word wait_status; /* as waitpid's */
    shm_word stage, phase, index;
} shm_exit_record;

/* The undo log of one latch (shm/edit.h). */
typedef struct shm_intent {
    alignas(SHM_LINE) shm_word phase; /* high half: the operation; low half: entries in use; 0: closed */
    struct {
        shm_word offset; /* of the word from the start of its table */
        shm_word before;
    } words[SHM_EDIT_WORDS];
} shm_intent;

/* Identifies a worker in one word: its token's generation in the high 48 bits, its slot in the low 16. 0: none. */
typedef uint64_t shm_owner;

typedef struct shm_tasks {
    lk_latch latch;
    shm_intent intent;
    alignas(SHM_LINE) _Atomic uint32_t sequence; /* futex: work may be available, or have finished */
    alignas(SHM_LINE) shm_word job;              /* shm_job_state */
    shm_word outcome;                            /* sluice_status, once the job is over */
    shm_word outcome_cell;                       /* the error cell, if it failed */
    shm_word conductor;                          /* the job leader's shm_owner; 0: there is none */
    shm_word leader_tries;                       /* consecutive leaders under which no task finished */
    shm_word leader_crashes;                     /* leader crashes since a task last finished */
    shm_word leader_relapses;                    /* leader crashes since a lasting task last finished */
    shm_word leader_finished, leader_lasting;    /* the next two counts when the latest leader started */
    shm_word finished_ever;                      /* tasks finished in the job */
    shm_word lasting_ever;                       /* of those, the lasting ones (see shm/tasks.h) */
    shm_word run;                                /* shm_run_state */
    shm_word run_serial;                         /* counts runs, so that a result for an older run is refused */
    shm_word run_phase;
    shm_word run_anew;
    shm_word run_count;
    shm_word run_next; /* no task below it is waiting */
    shm_word run_finished, run_running;
    shm_word run_failed;      /* the lowest failed task + 1; 0: none */
    shm_word run_failed_cell; /* that task's error cell */
    shm_word phase_count;
    shm_word phases[SHM_PHASES_MAX]; /* finished: phase in the high half, task count in the low */
    uint64_t task_capacity;
    alignas(SHM_LINE) shm_word tasks[]; /* see shm/tasks.h */
} shm_tasks;

typedef struct shm_gate {
    alignas(SHM_LINE) shm_word used; /* 0: free and not orphaned; the key is then stale */
    shm_word kind, incarnation, table;
    shm_word next_ticket;
    shm_word turn_ticket;   /* the ticket whose turn is being timed; 0: none */
    shm_word turn_since_ns; /* since when that waiter could have entered */
    shm_word orphaned;      /* 1: a holder died, and no later one has settled the gate */
    alignas(SHM_LINE) shm_word orphan_operation[2];
    _Atomic uint32_t sequence; /* futex: the holders or waiters have changed */
} shm_gate;

typedef struct shm_gates {
    lk_latch latch;
    shm_intent intent;
    alignas(SHM_LINE) uint64_t gate_count; /* written once */
    uint64_t holder_count;
    uint64_t holds_per_worker;
    shm_word reach; /* entries from this index on were never used; only grows */
    alignas(SHM_LINE) shm_gate gates[];
} shm_gates;

typedef struct shm_holder {
    alignas(SHM_LINE) shm_word operation[2];
    shm_word waits_for;       /* gate + 1; 0: not waiting */
    shm_word waits_exclusive; /* 0 or 1 */
    shm_word wait_ticket;
    shm_word held_count;
    shm_word held[]; /* gate * 2 + exclusive; holds_per_worker of them */
} shm_holder;

#define SHM_WHOLE_LINES(type) static_assert(sizeof(type) % SHM_LINE == 0, #type " fills whole lines")
SHM_WHOLE_LINES(shm_header);
SHM_WHOLE_LINES(shm_failpoints);
SHM_WHOLE_LINES(shm_slot);
SHM_WHOLE_LINES(shm_progress);
SHM_WHOLE_LINES(shm_error_cell);
SHM_WHOLE_LINES(shm_result);
SHM_WHOLE_LINES(shm_exit_record);
SHM_WHOLE_LINES(shm_intent);
SHM_WHOLE_LINES(shm_tasks);
SHM_WHOLE_LINES(shm_gate);
SHM_WHOLE_LINES(shm_gates);
SHM_WHOLE_LINES(shm_holder);
static_assert(sizeof(shm_word) == 8 && alignof(shm_word) == 8, "a shared word is eight bytes");
static_assert(ATOMIC_LLONG_LOCK_FREE == 2 && ATOMIC_INT_LOCK_FREE == 2, "shared words need no lock");
static_assert(offsetof(shm_slot, stage) == SHM_LINE, "supervisor and worker write different lines of a slot");
static_assert(offsetof(shm_header, cancelled) - offsetof(shm_header, state) == SHM_LINE, "one writer a line");
static_assert(sizeof(shm_gate) / SHM_LINE == 2, "a gate is two lines");

/* A hash of the sizes and offsets above. Builds that disagree on it must not share a region. */
uint64_t shm_layout_hash(void);

#endif
