/*
 * The task table: the job's leader, the current run with its tasks, and the phases that have finished.
 *
 * An idle worker takes the leadership if it is vacant, just as it takes a task. The leader opens runs. A run is one
 * execution of a phase, with tasks 0 to count - 1, which idle workers take in ascending order. A finished phase is
 * recorded, so that the successor of a dead leader does not repeat it. Its tasks are *lasting*. A phase that is run
 * `anew` depends on the current plan, so it is not recorded.
 *
 * Invariants, which shm_tasks_check verifies after a death under the latch:
 *   1. A job has at most one leader, and at most one run at a time.
 *   2. A task has an owner exactly while it is running, and a worker runs at most one task.
 *   3. The run's counters agree with its task words. A run with a failed task is stopped.
 *   4. A phase is recorded at most once.
 *
 * A task's word has its state in bits 0-1, its tries in bits 2-9, its crashes in bits 10-15, and its owner above.
 *
 * Functions that return a status take the tasks latch, and fail as shm_latch_take does. They also return FENCED if the
 * caller does not own the task, or is not the leader. None waits for anything but the latch.
 */
#ifndef SHM_TASKS_H
#define SHM_TASKS_H

#include "shm/slots.h"

typedef enum shm_job_state { SHM_JOB_NONE, SHM_JOB_RUNNING, SHM_JOB_OVER } shm_job_state;
typedef enum shm_run_state {
    SHM_RUN_NONE,   /* the task words are stale */
    SHM_RUN_OPEN,   /* waiting tasks may be taken */
    SHM_RUN_STOPPED /* no more tasks start; running ones finish */
} shm_run_state;
typedef enum shm_task_state { SHM_TASK_WAITING, SHM_TASK_RUNNING, SHM_TASK_DONE, SHM_TASK_FAILED } shm_task_state;

void shm_tasks_init(shm_region *region); /* once, by shm_region_make */
/* Verifies the invariants. False while an edit is open. */
bool shm_tasks_check(const shm_region *region);
/* The latch's repair function, for a shm_region. Rolls back an open edit and checks the table. If either fails, it
 * poisons the region and returns false. */
bool shm_tasks_repair(void *region);

/* ---- workers ---- */

typedef enum shm_work_kind {
    SHM_WORK_NONE, /* nothing to do yet: wait on tasks->sequence */
    SHM_WORK_TASK,
    SHM_WORK_CONDUCT,
    SHM_WORK_OVER /* the job has ended */
} shm_work_kind;

typedef struct shm_work {
    shm_work_kind kind;
    uint32_t phase, index;
    uint64_t serial; /* of the run */
} shm_work;

/* Takes the leadership (SHM_WORK_CONDUCT) if it is vacant and `may_lead`, or else the lowest waiting task. */
sluice_status shm_tasks_take(shm_region *region, shm_owner owner, bool may_lead, shm_work *ret_work, sluice_error *err);
/* Records the end of a task. If it failed, its error must already be in the owner's error cell. */
sluice_status shm_tasks_finish(shm_region *region, shm_owner owner, const shm_work *work, bool failed,
                               sluice_error *err);

/* ---- the job leader ---- */

typedef enum shm_run_answer {
    SHM_RUN_IS_DONE,     /* finished, now or earlier */
    SHM_RUN_GOES_ON,     /* tasks are waiting or running: help, and poll again */
    SHM_RUN_HAS_TO_WAIT, /* tasks of an older run are still running: try again */
    SHM_RUN_HAS_FAILED,  /* *ret_cell holds the error of the lowest failed task */
    SHM_RUN_WAS_STOPPED  /* by shm_run_stop, and nothing failed */
} shm_run_answer;

/* Opens a run of this phase, or continues the one that a dead leader left. With `anew`, earlier runs of the phase
 * are ignored, and this one is not recorded. RESOURCE_LIMIT for more tasks or phases than the table holds. */
sluice_status shm_run_begin(shm_region *region, shm_owner owner, uint32_t phase, uint32_t count, bool anew,
                            shm_run_answer *ret_answer, sluice_error *err);
/* Polls the run, and closes it if it has finished, failed or stopped. */
sluice_status shm_run_look(shm_region *region, shm_owner owner, shm_run_answer *ret_answer, uint32_t *ret_cell,
                           sluice_error *err);
sluice_status shm_run_stop(shm_region *region, shm_owner owner, sluice_error *err);
/* Ends the job. Its error must already be in the owner's error cell, or its result in the result section. */
sluice_status shm_job_end(shm_region *region, shm_owner owner, sluice_status outcome, sluice_error *err);

/* ---- the supervisor ---- */

sluice_status shm_job_start(shm_region *region, sluice_error *err);
/* Ends the job, unless it is over. The error must already be in the supervisor's error cell. */
sluice_status shm_job_fail(shm_region *region, sluice_status outcome, sluice_error *err);

/* The numbers of deaths at which a task or the job fails. A *crash* is a death that the work itself may have caused.
 * Any other death is a kill from outside, which says little about the work. */
typedef struct shm_limits {
    uint32_t crashes;  /* of one task; or of consecutive leaders while no task finishes */
    uint32_t relapses; /* crashes of leaders, in a task or not, while no lasting task finishes */
    uint32_t deaths;   /* of any cause: of one task; or of consecutive leaders while no task finishes */
} shm_limits;
#define SHM_TASK_TRIES_MAX   255u /* the counts in a task's word saturate at these */
#define SHM_TASK_CRASHES_MAX 63u

typedef struct shm_loss { /* what a dead worker held, and the consequences */
    bool conducted;       /* it was the job leader */
    bool had_task;
    bool job_fails;  /* leaders have died too often */
    bool task_fails; /* the task has lost its worker too often */
    uint32_t phase, index;
    uint32_t times; /* the count that reached its limit, if something fails */
} shm_loss;

/* Predicts what shm_tasks_bury will do. If the task or the job will fail, the supervisor first writes the cause to
 * the dead worker's error cell. */
sluice_status shm_tasks_loss(shm_region *region, shm_owner dead, bool crashed, const shm_limits *limits,
                             shm_loss *ret_loss, sluice_error *err);
/* Cleans up after a reaped worker: requeues its task and vacates its leadership. At a limit, fails the task or the
 * job instead. A second call changes nothing. */
sluice_status shm_tasks_bury(shm_region *region, shm_owner dead, bool crashed, const shm_limits *limits,
                             sluice_error *err);

/* shm_job_is_over and shm_tasks_finished see only closed edits. They return false and 0 if the latch stays busy or the
 * region is poisoned. shm_run_progress takes no latch, and is only for display. */
bool shm_job_is_over(const shm_region *region, sluice_status *ret_outcome, uint32_t *ret_cell);
void shm_run_progress(const shm_region *region, uint32_t *ret_phase, uint32_t *ret_done, uint32_t *ret_total);
uint64_t shm_tasks_finished(const shm_region *region);

#endif
