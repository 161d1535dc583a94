/*
 * Sharing the processors among running jobs, by their graphs' weights.
 *
 * An unprivileged process can lower a priority but not raise it again, and priorities apply to processes, not to graphs. So in each
 * round the supervisor ranks the graphs by their recent processor time over their weight, and gives the processors to their runnable
 * jobs in that order. A job that gets none is paused with SIGSTOP, once it is long. Shorter jobs are shared by their starts:
 *
 *   outranked  jobs of higher rank want all processors. The graph gets no extra slot, and others' waiting jobs go first.
 *   throttled  long jobs alone do. It starts no small job.
 *
 * Neither applies to a graph that has had less than its share. The workers of a pool are bounded by their number instead.
 *
 * Lock rules: a write is paused only before its gates. If it has passed them meanwhile, it continues in the next round. It may hold
 * admission or a reservation, so no pause exceeds PAUSE_NS. A job with companions leads a commit queue, and is never paused.
 */
#include "host/scheduler/scheduler.h"

#define ROUND_NS INT64_C(20000000) /* from one round to the next */
#define DECAY_NS 1e9               /* the time constant of recent processor time */
#define PAUSE_NS INT64_C(2000000000)
#define GRACE_NS INT64_C(1000000000) /* for a statement to notice its timeout */

typedef struct claim {
    host_runner *runner;
    uint32_t processors;
    bool is_long;
} claim;

static double rank_of(const host_graph *graph)
{
    return graph->recent_cpu_ns / graph->config.weight;
}

/* The jobs of one graph take turns. */
static int compare_claims(const void *left, const void *right)
{
    const host_runner *a = ((const claim *)left)->runner, *b = ((const claim *)right)->runner;
    if (a->graph == b->graph)
        return (a->resumed_ns > b->resumed_ns) - (a->resumed_ns < b->resumed_ns);
    if (rank_of(a->graph) != rank_of(b->graph))
        return rank_of(a->graph) < rank_of(b->graph) ? -1 : 1;
    return a->graph->number < b->graph->number ? -1 : 1;
}

/* Is it outside any commit, in a single process? */
static bool is_computing(const host_server *host, const host_runner *runner)
{
    const host_job *job = runner->job;
    if (job->outcome_checks > 0 || !runner->stays)
        return job->outcome_checks == 0 && job->reads;
    return !job->commits || job->graph->shared->tallies.places[runner - host->runners] <= SLUICE_PHASE_PREPARE;
}

static bool is_overdue(const host_job *job, int64_t at_ns)
{
    return job->statement.deadline_ns != 0 && job->statement.deadline_ns < at_ns;
}

static uint32_t collect_claims(host_server *host, int64_t now, claim *claims)
{
    uint32_t count = 0;
    for (host_runner *runner = host->runners; runner < host->runners + HOST_RUNNERS_MAX; runner++) {
        const bool is_busy = runner->state == HOST_RUNNER_BUSY;
        if (!is_busy && (runner->state != HOST_RUNNER_IDLE || runner->idle_since_ns < host->round_ns))
            continue;
        const int64_t total_ns = pf_child_cpu_ns(&runner->child);
        const int64_t used_ns = total_ns > runner->charged_ns ? total_ns - runner->charged_ns : 0;
        runner->charged_ns += used_ns;
        runner->graph->recent_cpu_ns += (double)used_ns;
        if (!is_busy)
            continue;
        const bool is_long = pf_schedule_between(runner->began_ns, now) >= HOST_LONG_JOB_NS;
        if (runner->job->statement.timed && is_long)
            host_job_lengthen(host, runner->job);
        const uint32_t threads = runner->stays ? 0 : (uint32_t)((2 * used_ns / (now - host->round_ns) + 1) / 2);
        if (threads > 0 || runner->paused || pf_child_is_runnable(&runner->child))
            claims[count++] = (claim){runner, threads > 0 ? threads : 1, is_long};
    }
    return count;
}

static void rank_graph(host_graph *graph, const claim *claims, uint32_t count, uint32_t processors)
{
    uint32_t wanted = 0, wanted_for_long = 0;
    double weights = graph->config.weight;
    for (uint32_t i = 0; i < count; i++) {
        const host_graph *other = claims[i].runner->graph;
        const uint32_t before = rank_of(other) < rank_of(graph) ? claims[i].processors : 0;
        wanted += before;
        wanted_for_long += claims[i].is_long ? before : 0;
        weights += other != graph && (i == 0 || other != claims[i - 1].runner->graph) ? other->config.weight : 0;
    }
    const bool has_its_share = rank_of(graph) * weights > processors * DECAY_NS / 2; /* other processes run too */
    graph->outranked = has_its_share && wanted >= processors;
    graph->throttled = has_its_share && wanted_for_long >= processors;
}

void host_share_processors(host_server *host)
{
    static claim claims[HOST_RUNNERS_MAX];
    const int64_t now = pf_monotonic_ns();
    const uint32_t processors = host->processors < host->config.workers ? host->processors : host->config.workers;
    if (now - host->round_ns < ROUND_NS)
        return;
    for (host_graph *graph = host->active; graph; graph = graph->active_next)
        graph->recent_cpu_ns *= DECAY_NS / (DECAY_NS + (double)(now - host->round_ns));
    const uint32_t count = collect_claims(host, now, claims);
    qsort(claims, count, sizeof *claims, compare_claims);
    for (uint32_t i = 0, given = 0; i < count; i++) {
        host_runner *runner = claims[i].runner;
        host_job *job = runner->job;
        const bool computes = is_computing(host, runner);
        const bool may_pause =
            claims[i].is_long && computes && !job->companions && !job->cancelled && !is_overdue(job, now);
        host_runner_pause(runner, given >= processors && may_pause && now - runner->resumed_ns < PAUSE_NS);
        runner->resumed_ns = runner->paused ? runner->resumed_ns : now;
        given += claims[i].processors;
        if (computes && is_overdue(job, now - GRACE_NS)) {
            job->late = true;
            host_runner_kill(runner);
        }
    }
    for (host_graph *graph = host->active; graph; graph = graph->active_next)
        rank_graph(graph, claims, count, processors);
    host->claimed = count > 0;
    host->round_ns = now;
}

int64_t host_next_round(const host_server *host)
{
    return host->claimed || host_workers_busy(host) > 0 ? host->round_ns + ROUND_NS : INT64_MAX;
}
