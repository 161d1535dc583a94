/* The ledger (ledger.h). */
#include "ledger.h"

#include "tests/support/test.h"
#include <inttypes.h>
#include <string.h>

#define ENOUGH 2000u  /* of the standard run */
#define MANY   10000u /* histories that come to what few come to, too */

/* ---- windows ---- */

static uint32_t print_windows(const sim_counts *counts)
{
    uint32_t missing = 0, reached = 0, explained = 0;
    for (pf_failpoint point = PF_FP_BARRIER_BEFORE; point < PF_FAILPOINT_COUNT; point++) {
        const char *why = sim_plan_why_not(point);
        if (counts->crashed[point] == 0 && !why) {
            print_error("no process ends behind %s (passed %" PRIu64 " times)\n", pf_failpoint_name(point),
                        counts->passed[point]);
            missing++;
        }
        reached += counts->crashed[point] > 0;
        explained += why != NULL;
    }
    print_message("windows: a process ends behind %u of %d, %u explained\n", reached,
                  PF_FAILPOINT_COUNT - PF_FP_BARRIER_BEFORE, explained);
    return missing;
}

/* ---- recovery ---- */

static const char *const rows[SIM_ROWS] = {"published",   "roll-forward", "branch-gone",
                                           "unconfirmed", "invalid",      "quarantined"};
static const char *const row_gaps[SIM_ROWS] = {
    [2] = "a deletion settles its branch's intents first (tests/coord/test_recover.c)",
    [5] = "no death and no power loss makes an unreadable intent (tests/coord/test_recover.c)"};

void sim_ledger_recovered(sim_counts *counts, const char *kind, const char *classification)
{
    (void)kind;
    for (uint32_t i = 0; i < SIM_ROWS; i++)
        if (strcmp(rows[i], classification) == 0)
            counts->rows[i]++;
}

static uint32_t print_rows(const sim_counts *counts)
{
    uint32_t missing = 0;
    for (uint32_t i = 0; i < SIM_ROWS; i++) {
        print_message("%s%s: %" PRIu64 "%s", i ? ", " : "recovered: ", rows[i], counts->rows[i],
                      i + 1 == SIM_ROWS ? "\n" : "");
        if (counts->rows[i] == 0 && !row_gaps[i] && counts->histories >= MANY) {
            print_error("no recovery finds an intent %s\n", rows[i]);
            missing++;
        }
    }
    return missing;
}

/* ---- conflicts ---- */

/* The members of a read set: those that each has, then the kinds of coord/read_set/read_set.h. */
static const char *const members[SIM_CONFLICTS] = {"branch", "schema", "head"};
#define GAP(kind) [SIM_CONFLICTS_OF_ALL + (kind)]
static const char by_pairs[] =
    "seldom here; the_matrix_meets_each_kind_of_read (tests/mutate/test_conflicts.c) sees it";
static const char *const member_gaps[SIM_CONFLICTS] = {
    GAP(CO_READ_KEY_PRESENT) = by_pairs,
    GAP(CO_READ_UNIQUE_ABSENT) = by_pairs,
    GAP(CO_READ_UNIQUE_PRESENT) = "no load skips rows (tests/coord/test_read_set.c)",
    GAP(CO_READ_EDGES_EMPTY) = by_pairs,
    GAP(CO_READ_COUNT) = by_pairs,
    GAP(CO_READ_OBJECT) = by_pairs,
    GAP(CO_READ_PROPERTY) = by_pairs,
    GAP(CO_READ_FRAGMENTS) = "seldom here (tests/coord/test_optimize_beside.c)"};

static const char *member_name(uint32_t i)
{
    return members[i] ? members[i] : co_read_kind_name((co_read_kind)(i - SIM_CONFLICTS_OF_ALL));
}

void sim_ledger_hear(void *context, const sluice_event *event)
{
    sim_counts *counts = context;
    if (strcmp(event->name, "conflict") != 0)
        return;
    for (size_t k = 0; k < event->field_count; k++)
        for (uint32_t i = 0; i < SIM_CONFLICTS && strcmp(event->fields[k].name, "read") == 0; i++)
            counts->conflicts[i] += strcmp(event->fields[k].text, member_name(i)) == 0;
}

static uint32_t print_conflicts(const sim_counts *counts)
{
    uint32_t missing = 0;
    for (uint32_t i = 0; i < SIM_CONFLICTS; i++) {
        print_message("%s%s: %" PRIu64 "%s", i ? ", " : "conflicts: ", member_name(i), counts->conflicts[i],
                      i + 1 == SIM_CONFLICTS ? "\n" : "");
        if (counts->conflicts[i] == 0 && !member_gaps[i] && counts->histories >= ENOUGH) {
            print_error("no commit meets a %s that was read\n", member_name(i));
            missing++;
        }
    }
    return missing;
}

/* ---- answers ---- */

static const sluice_status answers[] = {SLUICE_OK,
                                        SLUICE_WRITE_CONFLICT,
                                        SLUICE_READ_SET_CHANGED,
                                        SLUICE_LIVE_WRITER_CONTENTION,
                                        SLUICE_KEY_CONFLICT,
                                        SLUICE_CONSTRAINT_UNIQUE,
                                        SLUICE_CONSTRAINT_ENDPOINT,
                                        SLUICE_CONSTRAINT_CARDINALITY,
                                        SLUICE_NOT_FOUND,
                                        SLUICE_ALREADY_EXISTS,
                                        SLUICE_MERGE_CONFLICT,
                                        SLUICE_WRITER_BUSY,
                                        SLUICE_IO,
                                        SLUICE_NO_SPACE,
                                        SLUICE_QUOTA,
                                        SLUICE_SUSPECT,
                                        SLUICE_RECOVERY_REQUIRED};

static uint32_t print_answers(const sim_counts *counts)
{
    uint32_t missing = 0;
    for (size_t i = 0; i < sizeof answers / sizeof *answers; i++) {
        uint64_t sum = 0;
        for (uint32_t kind = 0; kind < SIM_OP_KINDS; kind++)
            sum += counts->outcomes[kind][answers[i]];
        print_message("%s%s: %" PRIu64, i ? ", " : "answers: ", sluice_status_name(answers[i]), sum);
        if (sum == 0 && (answers[i] != SLUICE_CONSTRAINT_CARDINALITY || counts->histories >= MANY)) {
            print_error("no client is told %s\n", sluice_status_name(answers[i]));
            missing++;
        }
    }
    print_message("\n");
    for (uint32_t kind = 0; kind < SIM_OP_KINDS; kind++) {
        if (counts->outcomes[kind][SLUICE_OK] == 0) {
            print_error("no %s ends well\n", sim_kind_name((sim_kind)kind));
            missing++;
        }
    }
    if (counts->repeated == 0 || counts->restarts == 0 || counts->grouped == 0) {
        print_error("%" PRIu64 " answers repeated, %" PRIu64 " plans made again, %" PRIu64 " commits in groups\n",
                    counts->repeated, counts->restarts, counts->grouped);
        missing++;
    }
    return missing;
}

uint32_t sim_ledger_print(const sim_counts *counts)
{
    print_message("%" PRIu64 " histories: %" PRIu64 " calls, %" PRIu64 " commits, %" PRIu64 " deaths, %" PRIu64
                  " power losses, %" PRIu64 " failing, %" PRIu64 " stops, %" PRIu64 " asked again, %" PRIu64
                  " answers repeated, %" PRIu64 " plans made again, %" PRIu64 " snapshots, %" PRIu64
                  " backups, %" PRIu64 " commits behind others in a group\n",
                  counts->histories, counts->calls, counts->commits, counts->deaths, counts->losses, counts->errors,
                  counts->stops, counts->retries, counts->repeated, counts->restarts, counts->snapshots,
                  counts->backups, counts->grouped);
    return print_windows(counts) + print_rows(counts) + print_conflicts(counts) + print_answers(counts);
}
