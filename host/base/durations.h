/*
 * The durations by which the host chooses a path or starts periodic work.
 *
 * They are measured on the schedule clock (platform/test_clock.h), so none elapses in a test until the test advances that
 * clock. The same holds for these, which are defined elsewhere:
 *
 *   - the configured intervals of maintenance, backups and scrubs, and Bolt's idle_seconds for an open transaction;
 *   - the pauses of sweeps (coord/backup/sweeper.c), and the tidying that a round of the copy asks for;
 *   - the cost and idle time of a kept transaction (ops/cypher), and a leader's time for a statement (adapters/query/offer.c).
 *
 * Other durations use the monotonic clock, because a host makes no progress without them: timeouts, heartbeats, pauses before
 * a job or round is retried, and the delays with which a write is copied and measured.
 */
#ifndef HOST_BASE_DURATIONS_H
#define HOST_BASE_DURATIONS_H

#include "platform/test_clock.h"

#define HOST_MILLISECONDS(count) ((count) * INT64_C(1000000))
#define HOST_SECONDS(count)      ((count) * INT64_C(1000000000))

/* ---- jobs ---- */

#define HOST_LONG_JOB_NS   HOST_MILLISECONDS(20)  /* after which a job may be paused, and a statement frees its slot */
#define HOST_TRIAL_NS      HOST_MILLISECONDS(30)  /* of processor time, after which a statement on trial gives up */
#define HOST_SLOW_NS       HOST_SECONDS(1)        /* a statement that takes so long is logged and listed */
#define HOST_SLICE_NS      HOST_MILLISECONDS(100) /* a full lane gives no extra slot while its jobs are younger */
#define HOST_GROUP_HOLD_NS HOST_MILLISECONDS(20)  /* the wait for a running group, which may compact */
#define HOST_SWAP_HOLD_NS  HOST_SECONDS(1)        /* the same on an object store */
#define HOST_GATHER_MAX_NS HOST_MILLISECONDS(50)  /* there, the longest wait for the clients of the last group */

/* ---- transactions ---- */

#define HOST_HOME_WAIT_NS   HOST_MILLISECONDS(50)  /* for the runner that keeps one; outlasts a commit */
#define HOST_GROUP_WORK_NS  HOST_MILLISECONDS(100) /* one with more commits alone, as its replay would delay a group */
#define HOST_STORE_EXTRA_NS HOST_MILLISECONDS(500) /* more for both on an object store, for its requests */
#define HOST_SHARE_WAIT_NS  HOST_MILLISECONDS(200) /* there, for the last writer's runner; outlasts a group's swap */
#define HOST_COSTLY_NS      HOST_MILLISECONDS(50)  /* other jobs avoid a runner whose transactions took longer */
#define HOST_TURN_NS        HOST_SECONDS(2)        /* the shortest limit of a turn */
#define HOST_LOSS_NS        HOST_SECONDS(4)        /* for which each lost conflict is remembered */
#define HOST_BATCH_WAIT_NS  HOST_SECONDS(15)       /* the longest wait of a batch for its rivals */
#define HOST_RIVAL_PAUSE_NS HOST_MILLISECONDS(200) /* of a rival that the waiting thread itself may hold */
#define HOST_EXEMPT_NS      HOST_SECONDS(300)      /* for which a text does not repeat a wait that was in vain */

/* ---- the continuous copy ---- */

#define HOST_LONG_TASK_NS  HOST_MILLISECONDS(500) /* no other key waits for a task that has run so long */
#define HOST_LONG_CHECK_NS HOST_SECONDS(5)        /* a check takes a spare copier only if all others have run so long */

/* ---- periodic work ---- */

#define HOST_EARLY_ROUND_NS  HOST_SECONDS(1)    /* the shortest pause before an early round of maintenance */
#define HOST_PATIENCE_NS     HOST_SECONDS(600)  /* maintenance leaves contested slots to users for so long */
#define HOST_PROBE_NS        HOST_SECONDS(60)   /* between checks of an object store */
#define HOST_PROBE_FAILED_NS HOST_SECONDS(2)    /* the same after a failure */
#define HOST_REFILL_NS       HOST_SECONDS(60)   /* between refills of the spare files */
#define HOST_CENSUS_NS       HOST_SECONDS(60)   /* between unrequested listings of uncopied commits */
#define HOST_OWNER_CHECK_NS  HOST_SECONDS(60)   /* between an idle primary's checks that it still owns its copy */
#define HOST_RELIST_NS       HOST_SECONDS(600)  /* between full checks of an archive that publishes no changes */
#define HOST_SURVEY_NS       HOST_SECONDS(3600) /* after a start, each copy is tidied once within this time */
#define HOST_COPIER_IDLE_NS  HOST_SECONDS(90)   /* a copier that has been idle so long exits */

#endif
